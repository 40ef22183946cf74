/* node/streams/forwards.c - listens on forwarded local ports, and opens a stream to a peer's service for each TCP
 * connection. */
#include "node/streams/forwards.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/streams/socket.h"
#include "transport/udp/os_sockaddr.h"

#define RETRY_MS 500U
#define LISTEN_RETRY GN_SECONDS(2)
#define REPORT_DELAY GN_SECONDS(1) /* A shorter wait for a free stream is normal in a burst of connections. */

/* Reports once that connections have been waiting for a free stream. */
static void report_delay(struct gn_forward *f)
{
    static const char why[] =
        "new connections are waiting, because too many streams are open. 'ghostnet streams' lists them";
    const gn_time_us now = gn_os_clock_now();
    if (f->report_at == 0)
        f->report_at = now + REPORT_DELAY;
    if (now < f->report_at)
        return;
    f->report_at = GN_TIME_NEVER;
    GN_LOG(f->bridges->log, GN_LOG_WARN, "forward.delayed", GN_F_STR("service", f->spec.remote.name),
           GN_F_ID("peer", &f->spec.remote.peer), GN_F_STR("why", why));
    if (f->observer.notify)
        f->observer.notify(f->observer.data, GN_BRIDGE_DELAYED, &f->spec.remote.peer, why);
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct gn_forward *f = poll->data;
    struct gn_bridge *b = NULL;
    (void)events;
    if (!gn_bridges_has_capacity(f->bridges, &f->spec.remote.peer, f->spec.remote.name, false)) {
        (void)uv_poll_stop(poll);
        report_delay(f);
        return;
    }
    f->report_at = 0;
    const int fd = accept4(f->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (status < 0 || (fd < 0 && errno != EAGAIN && errno != EINTR && errno != ECONNABORTED)) {
        (void)uv_poll_stop(poll);
        gn_alarm_after(&f->retry, GN_MS(RETRY_MS));
    }
    if (fd < 0)
        return;
    const enum gn_err err = gn_bridge_dial(f->bridges, &b, &f->spec.remote, &f->observer);
    if (!err) {
        gn_bridge_socket_adopt(b, fd);
        return;
    }
    gn_bridge_socket_reset_on_close(fd, true);
    (void)close(fd);
    if (f->observer.notify)
        f->observer.notify(f->observer.data, GN_BRIDGE_FAILED, &f->spec.remote.peer, gn_err_text(err));
}

void gn_forwards_resume(struct gn_forwards *all)
{
    GN_LIST_FOR (n, &all->list) {
        struct gn_forward *f = GN_CONTAINER_OF(n, struct gn_forward, node);
        if (f->fd >= 0 && !uv_is_active((uv_handle_t *)&f->poll))
            (void)uv_poll_start(&f->poll, UV_READABLE, on_connection);
    }
}

/* Opens the listening socket, and starts to accept connections. Returns 0 or an errno value. */
static int open_listener(struct gn_forward *f)
{
    struct sockaddr_storage addr;
    const int on = 1;
    socklen_t len = gn_os_sockaddr_set(&addr, &f->spec.listen);
    const int fd = socket(addr.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    const bool listening = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                           bind(fd, (struct sockaddr *)&addr, len) == 0 && listen(fd, SOMAXCONN) == 0 &&
                           getsockname(fd, (struct sockaddr *)&addr, &len) == 0;
    const int error = listening ? -uv_poll_init(f->bridges->loop, &f->poll, fd) : errno;
    if (error) {
        (void)close(fd);
        return error;
    }
    (void)gn_os_sockaddr_get(&f->bound, &addr);
    f->fd = fd;
    f->poll.data = f;
    (void)uv_poll_start(&f->poll, UV_READABLE, on_connection);
    return 0;
}

static void on_retry(void *data)
{
    struct gn_forward *f = data;
    if (f->fd >= 0)
        (void)uv_poll_start(&f->poll, UV_READABLE, on_connection);
    else
        f->listen_error = open_listener(f);
    if (f->listen_error)
        gn_alarm_after(&f->retry, LISTEN_RETRY);
}

static void free_forward(void *data)
{
    struct gn_forward *f = data;
    sodium_memzero(&f->spec, sizeof f->spec);
    gn_alloc_free(f->alloc, f);
}

/* Sets `*out` even if the forward cannot listen. */
static enum gn_err create_forward(struct gn_forwards *all, struct gn_forward **out, char why[GN_SPEC_WHY_MAX],
                                  const struct gn_forward_spec *spec)
{
    char text[GN_ADDR_TEXT_MAX];
    gn_addr_print(text, &spec->listen);
    if (gn_id_eq(&spec->remote.peer, &all->bridges->self)) {
        (void)snprintf(why, GN_SPEC_WHY_MAX, "cannot forward %s: the peer is this node itself", text);
        return GN_E_INVALID;
    }
    if (all->len == GN_FORWARDS_MAX) {
        (void)snprintf(why, GN_SPEC_WHY_MAX, "cannot forward %s: a node can have at most 128 forwards", text);
        return GN_E_FULL;
    }
    struct gn_forward *f = gn_alloc_zeroed(all->bridges->alloc, 1, sizeof *f);
    if (!f) {
        (void)snprintf(why, GN_SPEC_WHY_MAX, "cannot forward %s: out of memory", text);
        return GN_E_NO_MEMORY;
    }
    *f = (struct gn_forward){
        .spec = *spec, .bound = spec->listen, .bridges = all->bridges, .alloc = all->bridges->alloc, .fd = -1};
    gn_group_init(&f->group, all->bridges->loop, NULL, free_forward, f);
    gn_alarm_init(&f->retry, &f->group, on_retry, f);
    gn_list_push_back(&all->list, &f->node);
    all->len++;
    *out = f;
    f->listen_error = open_listener(f);
    if (!f->listen_error)
        return GN_OK;
    (void)snprintf(why, GN_SPEC_WHY_MAX, "cannot listen on %s: %s", text, uv_strerror(-f->listen_error));
    return gn_err_from_errno(f->listen_error);
}

enum gn_err gn_forwards_add(struct gn_forwards *all, struct gn_forward **out, char why[GN_SPEC_WHY_MAX],
                            const struct gn_forward_spec *spec)
{
    struct gn_forward *f = NULL;
    const enum gn_err err = create_forward(all, &f, why, spec);
    if (!err)
        *out = f;
    else if (f)
        gn_forwards_remove(all, f);
    return err;
}

enum gn_err gn_forwards_add_permanent(struct gn_forwards *all, char why[GN_SPEC_WHY_MAX],
                                      const struct gn_forward_spec *spec)
{
    struct gn_forward *f = NULL;
    const enum gn_err err = create_forward(all, &f, why, spec);
    if (!f)
        return err;
    f->permanent = true;
    if (f->listen_error == EADDRINUSE || f->listen_error == EADDRNOTAVAIL) {
        GN_LOG(all->bridges->log, GN_LOG_WARN, "forward.delayed", GN_F_STR("service", spec->remote.name),
               GN_F_ID("peer", &spec->remote.peer), GN_F_STR("why", why));
        gn_alarm_after(&f->retry, LISTEN_RETRY);
        return GN_E_IN_USE;
    }
    if (err)
        gn_forwards_remove(all, f);
    return err;
}

void gn_forwards_remove(struct gn_forwards *all, struct gn_forward *f)
{
    gn_bridges_abort_owned(all->bridges, &f->observer, "the forward was closed");
    GN_CHECK(all->len > 0 && gn_list_is_linked(&f->node));
    gn_list_remove(&f->node);
    all->len--;
    if (f->fd >= 0) {
        gn_group_close_handle(&f->group, &f->poll);
        (void)close(f->fd);
    }
    gn_group_close(&f->group, NULL, NULL);
}
