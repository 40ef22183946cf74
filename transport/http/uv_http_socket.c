/* transport/http/uv_http_socket.c - creates listening sockets. */
#include "transport/http/uv_http_socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum gn_err gn_uv_http_socket_err(int uv_result)
{
    /* On Linux, libuv's error codes are negated errno values. */
    return uv_result < 0 ? gn_err_from_errno(-uv_result) : GN_OK;
}

static void set_socket_option(int fd, int level, int name, unsigned value)
{
    const int number = (int)value;
    (void)setsockopt(fd, level, name, &number, sizeof number);
}

void gn_uv_http_socket_probe(int fd, unsigned seconds, bool strict)
{
    const unsigned limit = seconds < 2U ? 2U : seconds > 86400U ? 86400U : seconds;
    const unsigned interval = limit < 8U ? 1U : limit / 4U;
    set_socket_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_socket_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, interval);
    set_socket_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, interval);
    set_socket_option(fd, IPPROTO_TCP, TCP_KEEPCNT, limit / interval - 1U);
    if (strict) /* The kernel checks this time only when a probe is due. */
        set_socket_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, limit / interval * interval * 1000U - 200U);
}

void gn_uv_http_socket_limit_unsent(int fd, unsigned bytes)
{
    set_socket_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes);
}

void gn_uv_http_socket_reset_on_close(int fd)
{
    const struct linger linger = {.l_onoff = 1, .l_linger = 0};
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
}

void gn_uv_http_socket_ignore_sigpipe(void)
{
    struct sigaction now;
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigset_t blocked;
    if (pthread_sigmask(SIG_BLOCK, NULL, &blocked) == 0 && sigismember(&blocked, SIGPIPE) == 1)
        return;
    if (sigaction(SIGPIPE, NULL, &now) == 0 && !(now.sa_flags & SA_SIGINFO) && now.sa_handler == SIG_DFL)
        (void)sigaction(SIGPIPE, &ignore, NULL);
}

/* Checks whether a process is listening on the socket file `sun`. */
static enum gn_err probe_socket_file(const struct sockaddr_un *sun, bool *listening)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return gn_err_from_errno(errno);
    int rc = connect(fd, (const struct sockaddr *)sun, sizeof *sun);
    int code = errno;
    (void)close(fd);
    /* EAGAIN means that the listener's backlog is full. */
    *listening = rc == 0 || code == EAGAIN || code == EINPROGRESS;
    if (rc != 0 && code == EACCES)
        return GN_E_PERMISSION;
    return GN_OK;
}

static enum gn_err clear_stale(const struct sockaddr_un *sun)
{
    struct stat st;
    bool listening = false;
    if (lstat(sun->sun_path, &st) != 0)
        return errno == ENOENT ? GN_OK : gn_err_from_errno(errno);
    if (!S_ISSOCK(st.st_mode))
        return GN_E_INVALID;
    enum gn_err err = probe_socket_file(sun, &listening);
    if (err)
        return err;
    if (listening)
        return GN_E_IN_USE;
    if (unlink(sun->sun_path) != 0 && errno != ENOENT)
        return gn_err_from_errno(errno);
    return GN_OK;
}

enum gn_err gn_uv_http_socket_unix(int *fd, uint64_t *dev, uint64_t *ino, const char *path)
{
    struct sockaddr_un sun = {.sun_family = AF_UNIX};
    struct stat st;
    size_t len = strlen(path);
    *fd = -1;
    if (len == 0 || len >= sizeof sun.sun_path)
        return GN_E_INVALID;
    memcpy(sun.sun_path, path, len + 1);
    enum gn_err err = clear_stale(&sun);
    if (err)
        return err;
    int s = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (s < 0)
        return gn_err_from_errno(errno);
    /* On Linux, bind gives the file the socket's mode. Calling fchmod first means that other users can never
     * connect, without changing the umask. */
    if (fchmod(s, 0600) != 0 || bind(s, (const struct sockaddr *)&sun, sizeof sun) != 0 || lstat(path, &st) != 0 ||
        listen(s, SOMAXCONN) != 0) {
        err = gn_err_from_errno(errno);
        (void)close(s);
        return err;
    }
    *fd = s;
    *dev = (uint64_t)st.st_dev;
    *ino = (uint64_t)st.st_ino;
    return GN_OK;
}

enum gn_err gn_uv_http_socket_tcp(int *fd, struct gn_addr *bound, const struct gn_addr *addr, bool shared)
{
    struct sockaddr_storage sys;
    socklen_t len = addr->family == GN_ADDR_V6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int on = 1;
    *fd = -1;
    if (addr->family == GN_ADDR_NONE)
        return GN_E_INVALID;
    gn_uv_http_socket_to_sys(&sys, addr);
    int s = socket(sys.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (s < 0)
        return gn_err_from_errno(errno);
    /* Without SO_REUSEADDR, a restarted server would have to wait for old connections to leave TIME_WAIT. */
    if (setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        (shared && setsockopt(s, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) != 0) ||
        (addr->family == GN_ADDR_V6 && setsockopt(s, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) != 0) ||
        bind(s, (const struct sockaddr *)&sys, len) != 0 || listen(s, SOMAXCONN) != 0) {
        enum gn_err err = errno == EADDRNOTAVAIL ? GN_E_INVALID : gn_err_from_errno(errno);
        (void)close(s);
        return err;
    }
    len = sizeof sys;
    if (getsockname(s, (struct sockaddr *)&sys, &len) != 0) {
        (void)close(s);
        return GN_E_SYSTEM;
    }
    gn_uv_http_socket_from_sys(bound, &sys);
    *fd = s;
    return GN_OK;
}

struct gn_uv_http_socket_delivery gn_uv_http_socket_delivery(int fd)
{
    struct tcp_info info;
    socklen_t len = sizeof info;
    int queued = 0;
    if (ioctl(fd, TIOCOUTQ, &queued) != 0 || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0)
        return (struct gn_uv_http_socket_delivery){.is_broken = true};
    const uint32_t ack_ms = info.tcpi_last_ack_recv, sent_ms = info.tcpi_last_data_sent;
    return (struct gn_uv_http_socket_delivery){.unacknowledged = (uint64_t)queued,
                                               .quiet_ms = ack_ms > sent_ms ? ack_ms : sent_ms,
                                               .unanswered_ms =
                                                   info.tcpi_retransmits > 0 || info.tcpi_probes > 1 ? ack_ms : 0,
                                               .is_finished = info.tcpi_state == TCP_CLOSE_WAIT,
                                               .is_broken = info.tcpi_state == TCP_CLOSE};
}

bool gn_uv_http_socket_has_hung_up(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLRDHUP}, 1, 0) > 0;
}

void gn_uv_http_socket_remove(const char *path, uint64_t dev, uint64_t ino)
{
    struct stat st;
    if (lstat(path, &st) == 0 && (uint64_t)st.st_dev == dev && (uint64_t)st.st_ino == ino)
        (void)unlink(path);
}

void gn_uv_http_socket_to_sys(struct sockaddr_storage *out, const struct gn_addr *addr)
{
    memset(out, 0, sizeof *out);
    if (addr->family == GN_ADDR_V6) {
        struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(addr->port)};
        memcpy(&in6.sin6_addr, addr->ip, 16);
        memcpy(out, &in6, sizeof in6);
    } else {
        struct sockaddr_in in4 = {.sin_family = AF_INET, .sin_port = htons(addr->port)};
        memcpy(&in4.sin_addr, addr->ip, 4);
        memcpy(out, &in4, sizeof in4);
    }
}

void gn_uv_http_socket_from_sys(struct gn_addr *out, const struct sockaddr_storage *sys)
{
    memset(out, 0, sizeof *out);
    if (sys->ss_family == AF_INET6) {
        struct sockaddr_in6 in6;
        memcpy(&in6, sys, sizeof in6);
        out->family = GN_ADDR_V6;
        out->port = ntohs(in6.sin6_port);
        memcpy(out->ip, &in6.sin6_addr, 16);
    } else if (sys->ss_family == AF_INET) {
        struct sockaddr_in in4;
        memcpy(&in4, sys, sizeof in4);
        out->family = GN_ADDR_V4;
        out->port = ntohs(in4.sin_port);
        memcpy(out->ip, &in4.sin_addr, 4);
    }
}
