/* node/peer/streams.c - library functions that dial, offer and accept streams. The application gets one end of a socket
 * pair, and the event loop copies between the other end and the stream. */
#include "node/api/streams.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/peer/entry.h"
#include "node/peer/fork.h"
#include "node/peer/op.h"
#include "node/streams/services.h"
#include "node/streams/socket.h"

/* ---- Streams. op->args.number is the node's end of the socket pair. ---- */

static void on_opened(void *op)
{
    gn_peer_op_establish(op);
}

static void on_input_complete(void *op)
{
    gn_peer_op_complete_input(op);
}

static bool is_aborted(void *data)
{
    const struct gn_peer_op *op = data;
    gn_peer_lock(op->peer);
    const bool aborted = op->stop_requested;
    gn_peer_unlock(op->peer);
    return aborted;
}

static void on_closed(void *data, const struct gn_bridge *b)
{
    struct gn_peer_op *op = data;
    if (b->err)
        gn_api_fail(&op->call, b->err, b->why);
    else
        gn_api_done(&op->call, NULL);
}

/* Connects `b` to the operation's socket, or closes the socket if `b` is NULL. Returns false if the operation has
 * failed. */
static bool attach_socket(struct gn_peer_op *op, struct gn_bridge *b)
{
    static const struct gn_bridge_socket_watcher watcher = {
        .opened = on_opened, .input_complete = on_input_complete, .is_aborted = is_aborted, .closed = on_closed};
    const int fd = (int)op->args.number;
    if (!b) {
        (void)close(fd);
        return false;
    }
    if (gn_bridge_socket_adopt_pair(b, fd, &watcher, op))
        return true;
    gn_api_fail(&op->call, GN_E_NO_MEMORY, NULL);
    return false;
}

static void begin_dial(struct gn_peer_op *op)
{
    const struct gn_api_stream_open request = {.peer = gn_slice_str(op->args.text),
                                               .service = gn_slice_str(op->args.subject)};
    (void)attach_socket(op, gn_api_stream_dial(op->peer->node, &op->call, &request, true));
}

static void begin_accept(struct gn_peer_op *op)
{
    struct gn_api_stream_open request = {.service = gn_slice_str(op->args.subject)};
    memcpy(&request.number, op->args.data.data, sizeof request.number);
    struct gn_bridge *b = gn_api_stream_claim(op->peer->node, &op->call, &request);
    if (attach_socket(op, b))
        gn_bridge_respond(b, NULL);
}

static const struct gn_peer_op_type dial_op = {.failure = "cannot use the service", .begin = begin_dial};
static const struct gn_peer_op_type accept_op = {.failure = "cannot serve a caller of", .begin = begin_accept};

/* Creates a socket pair and starts the operation that serves it. The operation is private until it is handed over. */
static enum gn_err start_stream(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **stream, int *fd,
                                const struct gn_peer_op_type *type, struct gn_peer_args args)
{
    int pair[2];
    *stream = NULL;
    *fd = -1;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        const enum gn_err err = gn_err_from_errno(errno);
        return gn_peer_explain(why, err, type->failure, args.subject, gn_err_text(err));
    }
    gn_peer_fork_guard_socket(pair[1]);
    (void)fcntl(pair[1], F_SETFL, O_NONBLOCK);
    args.number = (uint64_t)pair[1];
    const enum gn_err err = gn_peer_op_start_private(p, why, stream, type, &args);
    if (err) {
        (void)close(pair[0]);
        (void)close(pair[1]);
        return err;
    }
    *fd = pair[0];
    return GN_OK;
}

/* Waits until a stream from start_stream is open. Releases the stream and its socket if it fails instead. */
static enum gn_err await_stream(char why[GN_PEER_WHY_MAX], struct gn_peer_op **stream, int *fd)
{
    const enum gn_err err = gn_peer_op_await_established(why, stream);
    if (err) {
        (void)close(*fd);
        *fd = -1;
    }
    return err;
}

/* Error messages quote the service instead of `remote`, because `remote` can be a secret ticket. */
static struct gn_peer_args dial_args(const char *remote, const char *service)
{
    return (struct gn_peer_args){.subject = service, .text = remote};
}

enum gn_err gn_peer_dial(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **stream, int *fd,
                         const char *remote, const char *service)
{
    const enum gn_err err = start_stream(peer, why, stream, fd, &dial_op, dial_args(remote, service));
    return err ? err : await_stream(why, stream, fd);
}

enum gn_err gn_peer_start_dial(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **stream, int *fd,
                               const char *remote, const char *service)
{
    const enum gn_err err = start_stream(peer, why, stream, fd, &dial_op, dial_args(remote, service));
    if (!err)
        gn_peer_op_hand_over(*stream);
    return err;
}

/* ---- Listeners. Each waiting caller is queued as an entry whose key is the caller's id, and whose version is the
 * number of the stream. ---- */

static void on_service_event(struct gn_peer_op *op, const void *part)
{
    const struct gn_api_stream_event *event = part;
    char id[GN_PEER_KEY_MAX];
    if (strcmp(event->type, "ready") == 0)
        gn_peer_op_establish(op);
    if (event->stream == 0)
        return;
    gn_id_print(id, &event->peer);
    /* If the queue is full, the stream is never accepted, and the node reports a failure to the caller. */
    (void)!gn_peer_op_push_change(
        op, gn_peer_entry_new(&(struct gn_peer_entry){.version = event->stream}, gn_slice_str(id), NULL));
}

static void begin_listen(struct gn_peer_op *op)
{
    const uint64_t flags = op->args.number;
    const char *const *names = *(const char *const **)op->args.pointer;
    struct gn_slice allow[GN_SPEC_ALLOW_MAX];
    struct gn_api_expose request = {.name = gn_slice_str(op->args.subject),
                                    .allow = allow,
                                    .tickets = flags & GN_PEER_LISTEN_TICKETS,
                                    .anyone = flags & GN_PEER_LISTEN_ANYONE,
                                    .accept = true};
    for (; names && *names && request.allow_len < GN_SPEC_ALLOW_MAX; names++)
        allow[request.allow_len++] = gn_slice_str(*names);
    if (names && *names)
        gn_api_fail(&op->call, GN_E_INVALID, "a service can allow at most 64 peers. Use tickets for more");
    else if (flags & ~(uint64_t)(GN_PEER_LISTEN_TICKETS | GN_PEER_LISTEN_ANYONE))
        gn_api_fail(&op->call, GN_E_INVALID, "unknown flags: expected GN_PEER_LISTEN_TICKETS or GN_PEER_LISTEN_ANYONE");
    else
        gn_api_streams_ops.expose(op->peer->node, &op->call, &request);
}

static const struct gn_peer_op_type listen_op = {.failure = "cannot offer the service",
                                                 .begin = begin_listen,
                                                 .part = on_service_event,
                                                 .changes_max = GN_BRIDGES_MAX};

enum gn_err gn_peer_listen(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **listener,
                           const char *service, const char *const *allow, unsigned flags)
{
    const struct gn_peer_args args = {.subject = service, .number = flags, .pointer = &allow};
    return gn_peer_op_open(peer, why, listener, &listen_op, &args);
}

/* Returns the part of `timeout_ms` that remains after the time `started`. A negative timeout stays negative. */
static int remaining_ms(int timeout_ms, gn_time_us started)
{
    const uint64_t passed = (gn_os_clock_now() - started) / 1000U;
    return timeout_ms < 0 ? timeout_ms : passed < (uint64_t)timeout_ms ? timeout_ms - (int)passed : 0;
}

enum gn_err gn_peer_accept(struct gn_peer_op *listener, char why[GN_PEER_WHY_MAX], struct gn_peer_op **stream, int *fd,
                           char caller[GN_PEER_KEY_MAX], int timeout_ms)
{
    const gn_time_us started = gn_os_clock_now();
    *stream = NULL;
    *fd = -1;
    if (listener->type != &listen_op)
        return gn_peer_explain(why, GN_E_INVALID, "cannot accept a stream", NULL, "the operation is not a listener");
    for (;;) {
        struct gn_peer_entry *waiting = NULL;
        enum gn_err err = gn_peer_watch_next(listener, why, &waiting, remaining_ms(timeout_ms, started));
        if (err == GN_E_AGAIN)
            return gn_peer_explain(why, err, "no stream yet", NULL, "no caller is waiting");
        if (err)
            return err;
        const struct gn_peer_args args = {.subject = listener->args.subject,
                                          .data = gn_slice_of(&waiting->version, sizeof waiting->version)};
        err = start_stream(listener->peer, why, stream, fd, &accept_op, args);
        /* A stream that fails before it is open has lost its caller or its access, and is skipped. */
        const bool skipped = !err && await_stream(why, stream, fd) != GN_OK;
        if (*stream && caller)
            memcpy(caller, waiting->key, GN_PEER_KEY_MAX);
        free(waiting);
        if (!skipped)
            return err;
    }
}

/* ---- Tickets and revocation ---- */

static struct gn_api_service_access access_of(const struct gn_peer_op *op)
{
    return (struct gn_api_service_access){.service = gn_slice_str(op->args.subject),
                                          .name = gn_slice_str(op->args.text)};
}

static void begin_issue(struct gn_peer_op *op)
{
    const struct gn_api_service_issue request = {.service = gn_slice_str(op->args.subject),
                                                 .name = gn_slice_str(op->args.text),
                                                 .ttl_s = (uint32_t)op->args.number};
    gn_api_streams_ops.service_issue(op->peer->node, &op->call, &request);
}

static void *copy_ticket(struct gn_peer_op *op, const void *result)
{
    (void)op;
    return strdup(((const struct gn_api_service_ticket *)result)->text);
}

enum gn_err gn_peer_service_ticket(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **ticket, const char *service,
                                   const char *name, uint32_t ttl_s)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot create a ticket for", .begin = begin_issue, .copy_result = copy_ticket};
    const struct gn_peer_args args = {.subject = service, .text = name, .number = ttl_s};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &args);
    *ticket = result;
    return err;
}

static void begin_revoke_ticket(struct gn_peer_op *op)
{
    const struct gn_api_service_access request = access_of(op);
    gn_api_streams_ops.service_revoke_ticket(op->peer->node, &op->call, &request);
}

enum gn_err gn_peer_service_revoke_ticket(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *service,
                                          const char *name)
{
    static const struct gn_peer_op_type type = {.failure = "cannot revoke a ticket for", .begin = begin_revoke_ticket};
    return gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.subject = service, .text = name});
}

static void begin_revoke_peer(struct gn_peer_op *op)
{
    const struct gn_api_service_access request = access_of(op);
    gn_api_streams_ops.service_revoke_peer(op->peer->node, &op->call, &request);
}

enum gn_err gn_peer_service_revoke_peer(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *service,
                                        const char *remote)
{
    static const struct gn_peer_op_type type = {.failure = "cannot revoke access to", .begin = begin_revoke_peer};
    return gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.subject = service, .text = remote});
}
