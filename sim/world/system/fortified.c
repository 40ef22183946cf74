/* sim/world/system/fortified.c - redirects the variants that _FORTIFY_SOURCE substitutes for the replaced calls. */
#undef _FORTIFY_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "sim/world/system/machine.h"

WRAP(int, __openat_2, (int dir, const char *path, int flags))
{
    return openat(dir, path, flags);
}

WRAP(int, __poll_chk, (struct pollfd * fds, nfds_t len, int timeout_ms, size_t cap))
{
    GN_CHECK(len <= cap / sizeof *fds);
    return poll(fds, len, timeout_ms);
}

WRAP(ssize_t, __read_chk, (int fd, void *out, size_t len, size_t cap))
{
    GN_CHECK(len <= cap);
    return read(fd, out, len);
}

WRAP(ssize_t, __pread_chk, (int fd, void *out, size_t len, off_t offset, size_t cap))
{
    GN_CHECK(len <= cap);
    return pread(fd, out, len, offset);
}

WRAP(ssize_t, __recv_chk, (int fd, void *out, size_t len, size_t cap, int flags))
{
    GN_CHECK(len <= cap);
    return recv(fd, out, len, flags);
}

/* NOLINTNEXTLINE(readability-function-size) */
WRAP(ssize_t, __recvfrom_chk, (int fd, void *out, size_t len, size_t cap, int flags, struct sockaddr *a, socklen_t *n))
{
    GN_CHECK(len <= cap);
    return recvfrom(fd, out, len, flags, a, n);
}
