/* cli/code/spool.c - copies between a file and a standard stream, which other processes may share and which therefore
 * stays in blocking mode. */
#include "cli/code/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define POLL_MS 20
#define BUFFER_BYTES 65536U

static bool is_ready(int fd, short events)
{
    return poll(&(struct pollfd){.fd = fd, .events = events}, 1, POLL_MS) > 0;
}

static bool has_failed(ssize_t result)
{
    return result < 0 && errno != EAGAIN && errno != EINTR;
}

/* `piece` is the largest write that cannot block once `fd` is writable. */
static int write_all(struct gn_temp_node *t, int fd, const char *name, struct gn_slice data, size_t piece)
{
    int code = GN_EXIT_DONE;
    while (!code && data.len > 0) {
        const ssize_t len = is_ready(fd, POLLOUT) ? write(fd, data.data, data.len < piece ? data.len : piece) : 0;
        if (has_failed(len))
            return gn_cli_fail(GN_EXIT_FAILED, "cannot write to %s: %s", name, strerror(errno));
        if (len > 0)
            data = gn_slice_of(data.data + len, data.len - (size_t)len);
        code = gn_temp_node_yield(t);
    }
    return code;
}

static int copy_all(struct gn_temp_node *t, int from, const char *from_name, int to, const char *to_name)
{
    uint8_t buffer[BUFFER_BYTES];
    struct stat st;
    const size_t piece = fstat(to, &st) == 0 && S_ISREG(st.st_mode) ? sizeof buffer : PIPE_BUF;
    int code = GN_EXIT_DONE;
    while (!code) {
        const bool ready = is_ready(from, POLLIN);
        const ssize_t len = ready ? read(from, buffer, sizeof buffer) : 0;
        if (has_failed(len))
            return gn_cli_fail(GN_EXIT_FAILED, "cannot read from %s: %s", from_name, strerror(errno));
        if (ready && len == 0)
            break;
        code = len > 0 ? write_all(t, to, to_name, gn_slice_of(buffer, (size_t)len), piece) : gn_temp_node_yield(t);
    }
    return code;
}

/* Some file systems report a failed write only when a descriptor is closed. */
static int close_output(int fd, const char *name, int code)
{
    const bool closed = close(fd) == 0;
    return code || closed ? code : gn_cli_fail(GN_EXIT_FAILED, "cannot write to %s: %s", name, strerror(errno));
}

int gn_spool_fill(struct gn_temp_node *t, const char *path, const char *text)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, text ? 0600 : 0666);
    if (fd < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot create %s: %s", path, strerror(errno));
    if (!text && isatty(STDIN_FILENO))
        gn_cli_say(t->cli, "Type the data, then press Ctrl-D on an empty line. Press Ctrl-C to cancel.");
    return close_output(fd, path,
                        text ? write_all(t, fd, path, gn_slice_str(text), BUFFER_BYTES)
                             : copy_all(t, STDIN_FILENO, "stdin", fd, path));
}

int gn_spool_print(struct gn_temp_node *t, const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read from %s: %s", path, strerror(errno));
    const int code = copy_all(t, fd, path, STDOUT_FILENO, "stdout");
    (void)close(fd);
    return close_output(dup(STDOUT_FILENO), "stdout", code);
}
