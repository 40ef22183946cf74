/* base/os_io.c - the loops around read(2), pread(2), write(2) and pwrite(2). */
#include "base/os_io.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* In both loops, `offset` is NULL to use the position of the file. */
static enum gn_err read_loop(int fd, uint8_t *out, size_t cap, size_t *len, const uint64_t *offset)
{
    for (*len = 0; *len < cap;) {
        const ssize_t n =
            offset ? pread(fd, out + *len, cap - *len, (off_t)(*offset + *len)) : read(fd, out + *len, cap - *len);
        if (n == 0)
            break;
        if (n > 0)
            *len += (size_t)n;
        else if (errno != EINTR)
            return gn_err_from_errno(errno);
    }
    return GN_OK;
}

static enum gn_err write_loop(int fd, const uint8_t *data, size_t len, const uint64_t *offset)
{
    for (size_t at = 0; at < len;) {
        const ssize_t n =
            offset ? pwrite(fd, data + at, len - at, (off_t)(*offset + at)) : write(fd, data + at, len - at);
        if (n == 0)
            errno = EIO; /* A write that makes no progress would otherwise be repeated forever. */
        if (n > 0)
            at += (size_t)n;
        else if (errno != EINTR)
            return gn_err_from_errno(errno);
    }
    return GN_OK;
}

enum gn_err gn_os_io_read(int fd, void *out, size_t cap, size_t *len)
{
    return read_loop(fd, out, cap, len, NULL);
}

enum gn_err gn_os_io_read_at(int fd, void *out, size_t cap, size_t *len, uint64_t offset)
{
    return read_loop(fd, out, cap, len, &offset);
}

enum gn_err gn_os_io_write(int fd, const void *data, size_t len)
{
    return write_loop(fd, data, len, NULL);
}

enum gn_err gn_os_io_write_at(int fd, const void *data, size_t len, uint64_t offset)
{
    return write_loop(fd, data, len, &offset);
}

void gn_os_io_reserve_standard_streams(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) >= 0 || errno != EBADF)
            continue;
        /* open() returns the lowest free descriptor, which is `fd` unless another thread has taken that number. */
        int placeholder = open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
        if (placeholder < 0) /* A daemon's chroot may lack /dev. */
            placeholder = open("/", O_RDONLY);
        if (placeholder > STDERR_FILENO)
            (void)close(placeholder);
    }
}
