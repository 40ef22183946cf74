/* base/os_log.c - a log sink that writes to a file descriptor without blocking. */
#include "base/os_log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"

#define COLOUR_MAX 16U

/* Opens a separate, non-blocking descriptor for the terminal or pipe `fd`, so that a stalled reader cannot block the
 * program. The flags of `fd` itself are not changed, because other processes may share them. Returns -1 if `fd` is
 * another kind of file or cannot be reopened. */
static int reopen_nonblocking(int fd)
{
    char path[32];
    struct stat st;

    if (fstat(fd, &st) != 0 || (!S_ISFIFO(st.st_mode) && !isatty(fd))) {
        return -1;
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

enum gn_err gn_os_log_init(struct gn_os_log *l, int fd, enum gn_os_log_format format, bool colours)
{
    *l = (struct gn_os_log){
        .fd = fd, .own_fd = reopen_nonblocking(fd), .format = format, .colours = colours && format == GN_OS_LOG_TEXT};
    return pthread_mutex_init(&l->mutex, NULL) == 0 ? GN_OK : GN_E_SYSTEM;
}

void gn_os_log_fini(struct gn_os_log *l)
{
    GN_CHECK(pthread_mutex_destroy(&l->mutex) == 0);
    if (l->own_fd >= 0) {
        (void)close(l->own_fd);
    }
    l->fd = l->own_fd = -1;
}

static void lock_os_log(struct gn_os_log *l)
{
    GN_CHECK(pthread_mutex_lock(&l->mutex) == 0);
}

static void unlock_os_log(struct gn_os_log *l)
{
    GN_CHECK(pthread_mutex_unlock(&l->mutex) == 0);
}

static const char *colour_of(enum gn_log_level level)
{
    switch (level) {
    case GN_LOG_ERROR:
        return "\033[31m";
    case GN_LOG_WARN:
        return "\033[33m";
    case GN_LOG_INFO:
        return "\033[32m";
    case GN_LOG_DEBUG:
    case GN_LOG_OFF:
        break;
    }
    return "\033[2m";
}

static size_t append_text(char *out, size_t at, const char *s)
{
    size_t len = strlen(s);

    memcpy(out + at, s, len + 1U);
    return at + len;
}

/* Writes `stamp` and `line` to `out`, with ANSI colour codes around the level name. `line` must start with the level
 * name. */
static size_t colour_level(char *out, const char *stamp, enum gn_log_level level, const char *line)
{
    const char *name = gn_log_level_name(level);
    size_t at = append_text(out, 0, stamp);

    at = append_text(out, at, " ");
    at = append_text(out, at, colour_of(level));
    at = append_text(out, at, name);
    at = append_text(out, at, "\033[0m");
    return append_text(out, at, line + strlen(name));
}

/* Returns true if a write to `fd` would not block. */
static bool has_room(int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLOUT};
    int n;

    do {
        n = poll(&p, 1, 0);
    } while (n < 0 && errno == EINTR);
    return n > 0; /* An error also counts as ready, and the write then reports it. */
}

static bool write_line(int fd, const char *line, size_t len)
{
    while (len > 0) {
        ssize_t n = has_room(fd) ? write(fd, line, len) : 0;

        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            return false;
        }
        line += n;
        len -= (size_t)n;
    }
    return true;
}

static bool write_event(const struct gn_os_log *l, enum gn_log_level level, const char *event,
                        const struct gn_field *fields, size_t fields_len)
{
    char line[GN_LOG_LINE_MAX];
    char painted[GN_LOG_LINE_MAX + GN_STAMP_MAX + 2U * COLOUR_MAX];
    char stamp[GN_STAMP_MAX];

    gn_os_clock_stamp(stamp);
    if (l->format == GN_OS_LOG_JSON) {
        return write_line(l->own_fd >= 0 ? l->own_fd : l->fd, line,
                          gn_log_format_json(line, stamp, level, event, fields, fields_len));
    }
    if (!l->colours) {
        return write_line(l->own_fd >= 0 ? l->own_fd : l->fd, line,
                          gn_log_format_text(line, stamp, level, event, fields, fields_len));
    }
    (void)gn_log_format_text(line, "", level, event, fields, fields_len);
    return write_line(l->own_fd >= 0 ? l->own_fd : l->fd, painted, colour_level(painted, stamp, level, line));
}

/* Writes a log.lost event if lines have been dropped since the last such event. */
static void log_lost_lines(struct gn_os_log *l)
{
    const struct gn_field lines = GN_F_U64("lines", l->lost - l->lost_told);

    if (l->lost > l->lost_told && write_event(l, GN_LOG_WARN, "log.lost", &lines, 1)) {
        l->lost_told = l->lost;
    }
}

void gn_os_log_sink(void *sink, enum gn_log_level level, const char *event, const struct gn_field *fields,
                    size_t fields_len)
{
    struct gn_os_log *l = (struct gn_os_log *)sink;
    int saved = errno; /* Logging must preserve errno, which the caller may not have read yet. */

    lock_os_log(l); /* Lock before reading the clock, so that timestamps appear in order. */
    log_lost_lines(l);
    if (!write_event(l, level, event, fields, fields_len)) {
        l->lost++;
    }
    unlock_os_log(l);
    errno = saved;
}

void gn_os_log_set_fd(struct gn_os_log *l, int fd)
{
    int own = reopen_nonblocking(fd), old;

    lock_os_log(l);
    old = l->own_fd;
    l->fd = fd;
    l->own_fd = own;
    unlock_os_log(l);
    if (old >= 0) {
        (void)close(old);
    }
}

uint64_t gn_os_log_lost(struct gn_os_log *l)
{
    uint64_t lost;

    lock_os_log(l);
    lost = l->lost;
    unlock_os_log(l);
    return lost;
}
