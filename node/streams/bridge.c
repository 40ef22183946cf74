/* node/streams/bridge.c - opens, flow-controls and closes a bridge, which copies data between a stream to a peer and
 * a local endpoint such as a socket. */
#include "node/streams/bridge.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "base/minmax.h"
#include "base/os_clock.h"
#include "transport/traversal/obstacle.h"

#define TICK_MS 1000U
#define FAST_TICK_MS 10U /* The interval while a bridge waits for a state that causes no event. */
/* Time limits for delivering the last data of a failed side while the receiver accepts nothing. The long limit applies
 * if that side had finished sending and has missed no data. */
#define STALL_TIMEOUT GN_SECONDS(3)
#define STALL_TIMEOUT_FINISHED GN_MINUTES(5)
#define REDIALS_MAX 3U
#define PIECE_MAX ((size_t)65536)
#define FEW_STREAMS 4U                 /* A service with fewer streams than this may use GN_BRIDGES_RESERVE. */
#define CONNECT_TIMEOUT GN_SECONDS(10) /* Time limit for connecting to the local socket that a service exposes. */
#define OPEN_TIMEOUT GN_SECONDS(60)    /* Time limit for finding the peer and receiving its response. */
/* Number of inbound streams that a peer may have above the normal limit. The margin is needed because a peer's new
 * stream can arrive before the packet that closes its previous stream. */
#define INBOUND_SLACK 32U
#define BATCH_BYTES ((size_t)96 * 1024) /* A batch is written as soon as it has this size. */
/* Data that is shorter than this did not fill a packet. More data is unlikely to follow, so it ends a batch. */
#define FULL_PACKET_MIN 1000U

static void redial(struct gn_bridge *b);

/* Records that the sender of a direction has finished. A repeated report changes nothing. */
static void end_source(enum gn_bridge_flow *flow)
{
    if (*flow == GN_BRIDGE_FLOWING)
        *flow = GN_BRIDGE_SOURCE_ENDED;
}

static void finish_flow(enum gn_bridge_flow *flow)
{
    GN_CHECK(*flow != GN_BRIDGE_FLOWING);
    *flow = GN_BRIDGE_FINISHED;
}

/* ---- Closing ---- */

static void notify(const struct gn_bridge *b, enum gn_bridge_event_type type)
{
    if (b->owner && b->owner->notify)
        b->owner->notify(b->owner->data, type, &b->peer, b->why);
}

/* Runs on_tick in the next event loop iteration, to free the bridges that have ended and to let paused listeners
 * accept connections again. */
static void schedule_tick(struct gn_bridges *all)
{
    gn_alarm_repeat(&all->timer, 0, GN_MS(TICK_MS));
}

/* Returns the known reason why the peer cannot be reached, or else `why`. */
static const char *blame_relay(const struct gn_bridge *b, const char *why)
{
    const char *limit = gn_traversal_obstacle(b->all->trace, &b->peer, gn_os_clock_now());
    return limit ? limit : why;
}

static void end_bridge(struct gn_bridge *b, enum gn_err err, const char *why)
{
    if (b->ended)
        return;
    b->ended = true;
    if (!b->declined && (!b->failure || !err)) {
        b->err = err;
        (void)snprintf(b->why, sizeof b->why, "%s", why);
    }
    if (b->link)
        gn_link_drop(b->link, err == GN_E_PERMISSION ? (enum gn_link_code)GN_SERVICE_CODE_REVOKED : GN_LINK_INTERNAL);
    b->link = NULL;
    schedule_tick(b->all);
}

void gn_bridge_abort(struct gn_bridge *b, enum gn_err err, const char *why)
{
    GN_CHECK(err != GN_OK);
    end_bridge(b, err, why);
}

static void start_failure(struct gn_bridge *b, enum gn_bridge_failure side, enum gn_err err, const char *why)
{
    if (b->ended)
        return;
    if (b->failure || (side == GN_BRIDGE_LOCAL_FAILED && !b->link)) { /* Neither side can receive data. */
        end_bridge(b, err, why);
        return;
    }
    b->failure = side;
    b->err = err;
    (void)snprintf(b->why, sizeof b->why, "%s", why);
    b->failed_at = b->progress_at = gn_os_clock_now();
    schedule_tick(b->all);
}

void gn_bridge_fail(struct gn_bridge *b, enum gn_err err, const char *why)
{
    GN_CHECK(err != GN_OK);
    start_failure(b, GN_BRIDGE_LOCAL_FAILED, err, why);
}

void gn_bridges_abort_owned(struct gn_bridges *all, const struct gn_bridge_observer *owner, const char *why)
{
    GN_LIST_FOR (n, &all->list) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        if (b->owner != owner)
            continue;
        b->owner = NULL;
        end_bridge(b, GN_E_PERMISSION, why);
    }
}

static void free_bridge(struct gn_bridge *b)
{
    struct gn_bridges *all = b->all;
    GN_CHECK(b->ended && !b->link && all->len > 0);
    gn_list_remove(&b->node);
    all->len--;
    all->inbound_len -= b->inbound;
    if (all->batched == b || all->len == 0) {
        all->batched = NULL;
        gn_buffer_fini(&all->batch, all->alloc);
    }
    if (b->err && b->inbound && b->open)
        memcpy(all->nonces[all->nonces_added++ % GN_BRIDGES_NONCES], b->request.nonce, GN_SERVICE_NONCE_BYTES);
    all->counters.failed += b->err != GN_OK;
    all->counters.completed += b->err == GN_OK;
    GN_LOG(all->log, b->err ? GN_LOG_INFO : GN_LOG_DEBUG, "stream.closed", GN_F_STR("service", b->request.name),
           GN_F_ID("peer", &b->peer), GN_F_U64("sent", b->sent), GN_F_U64("received", b->received),
           GN_F_STR("why", b->why));
    if (b->ops)
        b->ops->closed(b->end, b);
    notify(b, b->err ? GN_BRIDGE_FAILED : GN_BRIDGE_CLOSED);
    gn_buffer_fini(&b->pending, all->alloc);
    gn_buffer_fini(&b->unsent, all->alloc);
    gn_buffer_fini(&b->early, all->alloc);
    gn_alloc_free(all->alloc, b);
}

/* ---- Writing to the stream ---- */

static void append(struct gn_bridge *b, struct gn_buffer *buffer, struct gn_slice data)
{
    if (data.len > 0 && !gn_buffer_append(buffer, b->all->alloc, data.data, data.len))
        end_bridge(b, GN_E_NO_MEMORY, "the node is out of memory");
}

/* Returns true if `err`, the result of a write to the stream, is GN_OK. After GN_E_FULL, on_link_writable follows. If
 * the peer has aborted the stream, on_link_closed follows. Any other error aborts the bridge. */
static bool check_write(struct gn_bridge *b, enum gn_err err)
{
    if (err && err != GN_E_FULL && err != GN_E_CANCELLED && !gn_link_is_over(b->link))
        end_bridge(b, err, gn_err_text(err));
    return !err;
}

static bool write_link(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    return b->link && check_write(b, gn_link_write(b->link, data, fin));
}

static void write_or_queue(struct gn_bridge *b, struct gn_slice data)
{
    if (data.len > 0 && (b->unsent.len > 0 || data.len > 2U * PIECE_MAX || !write_link(b, data, false)))
        append(b, &b->unsent, data);
}

static void write_header(struct gn_bridge *b, size_t len)
{
    uint8_t header[GN_SERVICE_HEADER_BYTES];
    gn_link_service_frame(header, (uint32_t)len);
    write_or_queue(b, gn_slice_of(header, sizeof header));
}

/* Returns true if both directions have ended, but the target has not acknowledged all data. The confirmation must wait,
 * because the target can still reset the connection. The kernel counts FIN as one byte. */
static bool awaits_target(const struct gn_bridge *b)
{
    return b->inbound && b->link && b->outgoing == GN_BRIDGE_SOURCE_ENDED && b->incoming == GN_BRIDGE_FINISHED &&
           b->ops->unflushed && b->ops->unflushed(b->end) > 1U;
}

/* Writes the queued bytes, and then FIN if it is due. */
static void flush_link(struct gn_bridge *b)
{
    for (struct gn_slice rest; (rest = gn_buffer_slice(&b->unsent)).len > 0;) {
        rest.len = rest.len < PIECE_MAX ? rest.len : PIECE_MAX;
        if (!write_link(b, rest, false))
            return;
        gn_buffer_consume(&b->unsent, rest.len);
    }
    gn_buffer_fini(&b->unsent, b->all->alloc);
    const bool waits = awaits_target(b);
    if (waits && !b->finished_at) {
        b->finished_at = gn_os_clock_now();
        schedule_tick(b->all);
    }
    if (!waits && b->outgoing == GN_BRIDGE_SOURCE_ENDED && b->incoming == GN_BRIDGE_FINISHED &&
        write_link(b, gn_slice_str(""), true))
        finish_flow(&b->outgoing);
}

static void write_payload(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    if (data.len > 0)
        write_header(b, data.len);
    write_or_queue(b, data);
    if (fin)
        write_header(b, 0);
    flush_link(b);
}

/* ---- From the peer to the local endpoint ---- */

/* Writes data from the peer to the local endpoint, such as a socket. Returns the number of bytes that the endpoint
 * accepted. */
static size_t deliver(struct gn_bridge *b, struct gn_slice data)
{
    const size_t len = data.len > 0 && b->open && !b->ended ? b->ops->write(b->end, data) : 0;
    if (b->link)
        gn_link_consume(b->link, len);
    GN_CHECK(len <= data.len);
    b->received += len;
    b->all->counters.received += len;
    return len;
}

static void finish_if_drained(struct gn_bridge *b)
{
    if (!b->open || b->ended || b->incoming == GN_BRIDGE_FLOWING || gn_buffer_slice(&b->pending).len > 0)
        return;
    if (b->incoming == GN_BRIDGE_SOURCE_ENDED && b->ops->finish(b->end))
        finish_flow(&b->incoming);
    flush_link(b);
    if (b->incoming == GN_BRIDGE_FINISHED && !b->link && !b->failure)
        end_bridge(b, GN_OK, "complete");
}

void gn_bridge_flush(struct gn_bridge *b)
{
    gn_buffer_consume(&b->pending, deliver(b, gn_buffer_slice(&b->pending)));
    if (gn_buffer_slice(&b->pending).len == 0)
        gn_buffer_fini(&b->pending, b->all->alloc);
    finish_if_drained(b);
}

static void mark_open(struct gn_bridge *b)
{
    b->open = true;
    gn_buffer_fini(&b->early, b->all->alloc);
    gn_link_hold(b->link);
    GN_LOG(b->all->log, b->inbound ? GN_LOG_INFO : GN_LOG_DEBUG, "stream.opened", GN_F_STR("service", b->request.name),
           GN_F_ID("peer", &b->peer), GN_F_BOOL("inbound", b->inbound));
    notify(b, GN_BRIDGE_OPENED);
    schedule_tick(b->all);
    if (b->ops->opened)
        b->ops->opened(b->end);
    b->ops->resume(b->end);
}

static void handle_response(struct gn_bridge *b, uint8_t status)
{
    gn_link_consume(b->link, 1);
    if (status == GN_SERVICE_OPEN)
        mark_open(b);
    else if (status == GN_SERVICE_DENIED)
        end_bridge(b, GN_E_REFUSED,
                   b->request.has_proof
                       ? "access denied: the ticket was revoked or has expired, or the service is not exposed"
                       : "access denied: the peer has no such service, or does not allow this node");
    else if (status == GN_SERVICE_UNREACHABLE)
        end_bridge(b, GN_E_UNREACHABLE, "the peer cannot connect to the target of the service");
    else if (status == GN_SERVICE_BUSY)
        end_bridge(b, GN_E_FULL, "the peer has too many open streams, or cannot store the use of the ticket");
    else if (status == GN_SERVICE_REPEATED)
        end_bridge(b, GN_E_IO, "the connection to the peer was lost while the stream was opening");
    else
        end_bridge(b, GN_E_UNSUPPORTED, "the peer uses a different version of the stream protocol. Upgrade both nodes");
}

static void deliver_or_queue(struct gn_bridge *b, struct gn_slice data)
{
    const size_t len = gn_buffer_slice(&b->pending).len == 0 ? deliver(b, data) : 0;
    if (len < data.len)
        append(b, &b->pending, gn_slice_of(data.data + len, data.len - len));
}

static void flush_batch(struct gn_bridges *all)
{
    struct gn_bridge *b = all->batched;
    all->batched = NULL;
    if (b)
        deliver_or_queue(b, gn_buffer_slice(&all->batch));
    gn_buffer_consume(&all->batch, gn_buffer_slice(&all->batch).len);
}

static void on_flusher(uv_idle_t *flusher)
{
    (void)uv_idle_stop(flusher);
    flush_batch(flusher->data);
}

/* `continues` is true if more payload is likely to follow immediately. */
static void receive_payload(struct gn_bridge *b, struct gn_slice data, bool continues)
{
    struct gn_bridges *all = b->all;
    if (continues && all->batched != b)
        flush_batch(all);
    if ((continues || all->batched == b) && gn_buffer_append(&all->batch, all->alloc, data.data, data.len)) {
        all->batched = b;
        data = gn_slice_of(NULL, 0);
        if (continues && gn_buffer_slice(&all->batch).len < BATCH_BYTES) {
            (void)uv_idle_start(&all->flusher, on_flusher);
            return;
        }
    }
    if (all->batched == b)
        flush_batch(all);
    deliver_or_queue(b, data);
}

static void receive_frames(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    const bool continues = !fin && data.len >= FULL_PACKET_MIN;
    enum gn_err err = GN_OK;
    while (!err && data.len > 0 && b->link) {
        struct gn_slice payload;
        const size_t before = data.len;
        err = gn_link_service_unframe(&b->frames, &payload, &data);
        gn_link_consume(b->link, before - data.len - payload.len);
        receive_payload(b, payload, continues && !b->frames.ended);
    }
    if (err || (fin && !b->frames.ended))
        end_bridge(b, GN_E_MALFORMED, "the peer sent an invalid frame");
    if (b->frames.ended)
        end_source(&b->incoming);
    b->confirmed = fin && b->outgoing != GN_BRIDGE_FLOWING;
}

static void receive_data(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    if (b->ended || b->declined)
        return;
    receive_frames(b, data, fin);
    finish_if_drained(b);
}

static void on_link_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_bridge *b = user;
    if (b->inbound || b->open) {
        receive_data(b, data, fin);
    } else if (data.len == 0) {
        end_bridge(b, GN_E_MALFORMED, "the peer ended the stream without a response");
    } else {
        handle_response(b, data.data[0]);
        receive_data(b, gn_slice_of(data.data + 1, data.len - 1), fin);
    }
}

static void on_link_writable(void *user)
{
    struct gn_bridge *b = user;
    flush_link(b);
    if (b->ops && !b->declined)
        b->ops->resume(b->end);
}

static void fail_peer(struct gn_bridge *b, enum gn_err err, const char *why)
{
    if (!b->open) {
        end_bridge(b, err, why);
        return;
    }
    start_failure(b, GN_BRIDGE_PEER_FAILED, err, why);
    b->ops->resume(b->end);
}

/* Returns true if the request may be sent again after its connection has ended with `err`. The peer may have
 * restarted. If it has not, it recognizes the nonce of the request, so that no data reaches the target twice. */
static bool may_redial(const struct gn_bridge *b, enum gn_err err)
{
    return !b->inbound && !b->open && !b->ended && (err == GN_E_CLOSED || err == GN_E_TIMEOUT) &&
           b->redials < REDIALS_MAX;
}

static void on_link_closed(void *user, enum gn_err err)
{
    struct gn_bridge *b = user;
    const uint64_t code = gn_link_peer_code(b->link);
    b->link = NULL;
    if (b->all->batched == b)
        flush_batch(b->all);
    if (b->confirmed && b->incoming == GN_BRIDGE_FINISHED)
        end_bridge(b, GN_OK, "complete");
    else if (b->confirmed && !b->failure)
        finish_if_drained(b);
    else if (may_redial(b, err))
        redial(b);
    else if (code == GN_LINK_BAD_REQUEST && !b->open && !b->inbound)
        end_bridge(b, GN_E_UNSUPPORTED, "the peer's version of ghostnet is too old for streams. Upgrade the peer");
    else if (code == GN_SERVICE_CODE_REVOKED && !b->inbound)
        end_bridge(b, GN_E_REFUSED, "the peer revoked this node's access or stopped offering the service");
    else if (!err || err == GN_E_REFUSED)
        fail_peer(b, GN_E_IO, "the other side aborted the stream");
    else if (err == GN_E_TIMEOUT)
        fail_peer(b, err, blame_relay(b, "the connection to the peer timed out"));
    else if (err == GN_E_UNREACHABLE || err == GN_E_AUTH)
        end_bridge(b, GN_E_UNREACHABLE,
                   blame_relay(b, "cannot reach the peer. 'ghostnet connect PEER --explain' shows the reason"));
    else
        fail_peer(b, GN_E_IO, "the connection to the peer was closed");
}

/* ---- From the local endpoint to the peer ---- */

uint64_t gn_bridge_room(const struct gn_bridge *b)
{
    if (b->outgoing != GN_BRIDGE_FLOWING || b->ended)
        return 0;
    /* After the peer's failure, the endpoint is read only to notice that it is sending data that cannot arrive. */
    if (b->failure)
        return b->failure == GN_BRIDGE_PEER_FAILED && !b->refused_data;
    /* The side that opened the stream may send data before the peer's response arrives, which saves a round trip. */
    const bool may_send = b->open || (!b->inbound && b->early.len < PIECE_MAX);
    return b->link && may_send && b->unsent.len == 0 ? gn_link_room(b->link) : 0;
}

static void count_sent(struct gn_bridge *b, struct gn_slice data)
{
    b->sent += data.len;
    b->all->counters.sent += data.len;
    if (!b->open)
        append(b, &b->early, data);
}

bool gn_bridge_lend(struct gn_bridge *b, struct gn_slice data, struct gn_link_lend *lend)
{
    if (!b->link || !gn_link_stands(b->link)) {
        gn_bridge_send(b, data, false);
        return false;
    }
    count_sent(b, data);
    write_header(b, data.len);
    if (b->link && b->unsent.len == 0 && check_write(b, gn_link_lend(b->link, data, lend)))
        return true;
    append(b, &b->unsent, data);
    return false;
}

void gn_bridge_send(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    if (fin)
        end_source(&b->outgoing);
    if (!b->link) {
        b->refused_data = b->refused_data || data.len > 0;
        return;
    }
    count_sent(b, data);
    write_payload(b, data, fin);
}

void gn_bridge_respond(struct gn_bridge *b, const char *failure)
{
    const uint8_t status = failure ? GN_SERVICE_UNREACHABLE : GN_SERVICE_OPEN;
    if (!b->link || b->declined || !write_link(b, gn_slice_of(&status, 1), failure != NULL))
        return;
    if (failure) {
        b->declined = true;
        b->err = GN_E_UNREACHABLE;
        (void)snprintf(b->why, sizeof b->why, "cannot connect to the target: %s", failure);
        return;
    }
    mark_open(b);
    /* The response leaves before the target gets any data. Otherwise a crash of this node at that moment would make the
     * caller send the same data again. */
    if (b->pending.len > 0)
        gn_links_pump(b->all->links);
    gn_bridge_flush(b);
}

/* ---- Creating bridges ---- */

static const struct gn_link_stream_ops link_ops = {
    .data = on_link_data, .writable = on_link_writable, .closed = on_link_closed};

/* Returns true if an inbound stream has finished and needs only a final acknowledgement or cleanup. Such a stream
 * does not count towards the limit per peer, because the peer considers it closed and may already be opening
 * another. */
static bool is_ending(const struct gn_bridge *b)
{
    return b->inbound &&
           (b->ended || (b->outgoing != GN_BRIDGE_FLOWING && b->incoming == GN_BRIDGE_FINISHED && b->confirmed) ||
            (b->link && b->incoming == GN_BRIDGE_FLOWING && gn_link_is_over(b->link)));
}

/* Neither inbound nor outbound streams may use more than three quarters of the total limit, so that neither kind can
 * starve the other. */
static bool node_has_capacity(const struct gn_bridges *all, bool inbound, size_t reserve)
{
    const size_t same_direction = inbound ? all->inbound_len : all->len - all->inbound_len;
    return all->len < all->max + reserve && same_direction < all->max - all->max / 4 + reserve;
}

bool gn_bridges_has_capacity(const struct gn_bridges *all, const struct gn_id *peer, const char *service, bool inbound)
{
    const size_t per_peer = GN_BRIDGES_PER_PEER + (inbound ? INBOUND_SLACK : 0);
    const size_t node_reserve = (size_t)gn_min(GN_BRIDGES_RESERVE, all->max / 8U);
    size_t same_peer = 0, same_service = 0, all_callers = 0, opening = 0;
    if (!node_has_capacity(all, inbound, node_reserve))
        return false;
    GN_LIST_FOR (n, &all->list) {
        const struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        const bool same = b->inbound == inbound && gn_id_eq(&b->peer, peer);
        same_peer += same && !is_ending(b);
        same_service += same && !is_ending(b) && strcmp(b->request.name, service) == 0;
        all_callers += inbound && b->inbound && strcmp(b->request.name, service) == 0;
        opening += same && !b->open && !inbound;
    }
    /* One ticket admits any number of ids, so the node's reserve counts the streams of all callers of a service. */
    if ((inbound ? all_callers : same_service) >= FEW_STREAMS && !node_has_capacity(all, inbound, 0))
        return false;
    const size_t reserve = same_service < FEW_STREAMS ? GN_BRIDGES_RESERVE : 0;
    return same_peer < per_peer + reserve && opening < GN_BRIDGES_OPENING_MAX + reserve;
}

static enum gn_err new_bridge(struct gn_bridges *all, struct gn_bridge **out, const struct gn_id *peer, bool inbound)
{
    *out = gn_alloc_zeroed(all->alloc, 1, sizeof **out);
    if (!*out)
        return GN_E_NO_MEMORY;
    **out = (struct gn_bridge){
        .all = all, .peer = *peer, .inbound = inbound, .started = gn_os_clock_now(), .expires = UINT64_MAX};
    return GN_OK;
}

static void register_bridge(struct gn_bridge *b, const struct gn_bridge_observer *owner)
{
    b->owner = owner;
    b->number = ++b->all->last_number;
    gn_list_push_back(&b->all->list, &b->node);
    b->all->inbound_len += b->inbound;
    if (b->all->len++ == 0)
        schedule_tick(b->all);
}

/* Opens a stream, and sends the request and the payload that an earlier attempt has sent. */
static enum gn_err send_request(struct gn_bridge *b)
{
    uint8_t request[GN_SERVICE_REQUEST_MAX];
    for (size_t i = 0; i < b->hints_len; i++)
        gn_links_hint(b->all->links, &(struct gn_contact){.id = b->peer, .addr = b->hints[i]});
    b->hints_len = 0;
    const enum gn_err err =
        gn_links_open(b->all->links, &b->link, &(struct gn_contact){.id = b->peer}, GN_LINK_SERVICE, &link_ops, b);
    if (err)
        return err;
    if (b->outgoing == GN_BRIDGE_FINISHED) /* The new stream needs its own FIN. */
        b->outgoing = GN_BRIDGE_SOURCE_ENDED;
    gn_buffer_fini(&b->unsent, b->all->alloc);
    write_or_queue(b, gn_slice_of(request, gn_link_service_encode(request, &b->request)));
    write_payload(b, gn_buffer_slice(&b->early), b->outgoing != GN_BRIDGE_FLOWING);
    return GN_OK;
}

/* Sends the request of a bridge whose endpoint may already be attached. */
static void resume_dial(struct gn_bridge *b)
{
    GN_CHECK(!b->inbound && !b->open);
    const enum gn_err err = send_request(b);
    if (err)
        end_bridge(b, err, err == GN_E_CLOSED ? "the node is stopping" : gn_err_text(err));
    else if (b->ops)
        b->ops->resume(b->end);
}

static void redial(struct gn_bridge *b)
{
    b->redials++;
    resume_dial(b);
}

static enum gn_err new_dial(struct gn_bridges *all, struct gn_bridge **out, const struct gn_service_remote *remote)
{
    const enum gn_err err = new_bridge(all, out, &remote->peer, false);
    if (err)
        return err;
    struct gn_service_request *request = &(*out)->request;
    memcpy((*out)->hints, remote->hints, sizeof remote->hints);
    (*out)->hints_len = remote->hints_len;
    (void)snprintf(request->name, sizeof request->name, "%s", remote->name);
    request->framed = true;
    randombytes_buf(request->nonce, sizeof request->nonce);
    if (remote->has_key)
        gn_link_service_prove(request, remote->key, &all->self, &remote->peer);
    return GN_OK;
}

enum gn_err gn_bridge_dial(struct gn_bridges *all, struct gn_bridge **out, const struct gn_service_remote *remote,
                           const struct gn_bridge_observer *owner)
{
    struct gn_bridge *b = NULL;
    if (!gn_bridges_has_capacity(all, &remote->peer, remote->name, false))
        return GN_E_FULL;
    enum gn_err err = new_dial(all, &b, remote);
    if (!err)
        err = send_request(b);
    if (err) {
        gn_alloc_free(all->alloc, b);
        return err;
    }
    register_bridge(b, owner);
    *out = b;
    return GN_OK;
}

static bool was_admitted(const struct gn_bridges *all, const uint8_t nonce[GN_SERVICE_NONCE_BYTES])
{
    GN_LIST_FOR (n, &all->list) {
        const struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        if (b->inbound && memcmp(b->request.nonce, nonce, GN_SERVICE_NONCE_BYTES) == 0)
            return true;
    }
    for (size_t i = 0; i < all->nonces_added && i < GN_BRIDGES_NONCES; i++)
        if (memcmp(all->nonces[i], nonce, GN_SERVICE_NONCE_BYTES) == 0)
            return true;
    return false;
}

enum gn_err gn_bridge_accept(struct gn_bridges *all, struct gn_bridge **out, struct gn_link_stream *link,
                             const struct gn_service_request *request, const struct gn_bridge_observer *owner)
{
    GN_CHECK(request->framed);
    if (was_admitted(all, request->nonce))
        return GN_E_EXISTS;
    if (!gn_bridges_has_capacity(all, &gn_link_peer(link)->id, request->name, true))
        return GN_E_FULL;
    const enum gn_err err = new_bridge(all, out, &gn_link_peer(link)->id, true);
    if (err)
        return err;
    (*out)->link = link;
    (*out)->request = *request;
    gn_link_hand_over(link, &link_ops, *out);
    register_bridge(*out, owner);
    return GN_OK;
}

void gn_bridge_attach(struct gn_bridge *b, const struct gn_bridge_end *ops, void *end)
{
    GN_CHECK(!ops || !b->ops); /* An endpoint must be detached before another is attached. */
    b->ops = ops;
    b->end = end;
}

/* ---- Dials that wait for capacity ---- */

enum gn_err gn_bridge_dial_or_wait(struct gn_bridges *all, struct gn_bridge **out,
                                   const struct gn_service_remote *remote)
{
    /* A full queue must not block the dials to other peers. */
    if (all->waiting_len == GN_BRIDGES_WAITING_MAX ||
        (all->waiting_len == 0 && gn_bridges_has_capacity(all, &remote->peer, remote->name, false)))
        return gn_bridge_dial(all, out, remote, NULL);
    const enum gn_err err = new_dial(all, out, remote);
    if (err)
        return err;
    gn_list_push_back(&all->waiting, &(*out)->node);
    all->waiting_len++;
    schedule_tick(all);
    return GN_OK;
}

static void stop_waiting(struct gn_bridge *b)
{
    gn_list_remove(&b->node);
    b->all->waiting_len--;
    register_bridge(b, NULL);
}

/* Some destinations that have no capacity, so that their streams are not counted again for each waiting dial. */
struct busy_services {
    const struct gn_bridge *dials[16];
    size_t len;
};

static bool must_wait(struct busy_services *busy, const struct gn_bridge *b)
{
    for (size_t i = 0; i < busy->len; i++)
        if (gn_id_eq(&busy->dials[i]->peer, &b->peer) && strcmp(busy->dials[i]->request.name, b->request.name) == 0)
            return true;
    if (gn_bridges_has_capacity(b->all, &b->peer, b->request.name, false))
        return false;
    if (busy->len < GN_ARRAY_LEN(busy->dials))
        busy->dials[busy->len++] = b;
    return true;
}

static void check_waiting(struct gn_bridges *all, gn_time_us now)
{
    struct busy_services busy = {0};
    GN_LIST_FOR_SAFE (n, after, &all->waiting) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        if (gn_time_sub(now, b->started) > OPEN_TIMEOUT)
            end_bridge(b, GN_E_TIMEOUT, "this node has too many open streams, and the dial has waited for 60 s");
        if (!b->ended && must_wait(&busy, b))
            continue;
        stop_waiting(b);
        if (b->ended)
            free_bridge(b);
        else
            resume_dial(b);
    }
}

/* ---- The timer ---- */

/* Ends a failed bridge when its last data has been delivered, or when the receiver has stopped accepting that data. */
static void check_failure(struct gn_bridge *b, gn_time_us now)
{
    uint64_t in_flight = 0;
    const bool local = b->failure == GN_BRIDGE_LOCAL_FAILED;
    const uint64_t left = local ? b->unsent.len + gn_link_unacked(b->link, &in_flight)
                                : b->pending.len + (b->ops && b->ops->unflushed ? b->ops->unflushed(b->end) : 0);
    const bool finished = local ? b->outgoing != GN_BRIDGE_FLOWING && b->pending.len == 0
                                : b->incoming != GN_BRIDGE_FLOWING && !b->refused_data;
    if (left != b->undelivered || in_flight > 0)
        b->progress_at = now;
    b->undelivered = left;
    if (left == 0 || now - b->progress_at > (finished ? STALL_TIMEOUT_FINISHED : STALL_TIMEOUT))
        end_bridge(b, b->err, "");
}

/* Applies the time limits. Returns true if the bridge needs another check within milliseconds. */
static bool check_bridge(struct gn_bridge *b, gn_time_us now, gn_wall_s wall)
{
    const bool queued = !b->declined && b->ops && b->ops->check && b->ops->check(b->end, now);
    if (b->expires <= wall)
        end_bridge(b, GN_E_PERMISSION, "the caller's ticket has expired");
    else if (!b->open && gn_time_sub(now, b->started) > OPEN_TIMEOUT)
        end_bridge(b, GN_E_TIMEOUT, blame_relay(b, "the peer did not respond within 60 s"));
    else if (!b->open && b->inbound && !queued && gn_time_sub(now, b->started) > CONNECT_TIMEOUT)
        gn_bridge_respond(b, "timed out");
    else if (b->failure && b->open && !b->ended)
        check_failure(b, gn_os_clock_now());
    else if (b->finished_at && b->outgoing != GN_BRIDGE_FINISHED && !b->ended)
        flush_link(b);
    if (b->finished_at && b->outgoing != GN_BRIDGE_FINISHED && gn_time_sub(now, b->finished_at) < GN_MS(TICK_MS))
        return true;
    return queued || (b->failure && gn_time_sub(now, b->failed_at) < GN_MS(TICK_MS));
}

static void on_tick(void *data)
{
    struct gn_bridges *all = data;
    const gn_time_us now = gn_os_clock_now();
    const gn_wall_s wall = gn_os_clock_wall();
    bool soon = false;
    GN_LIST_FOR_SAFE (n, after, &all->list) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        soon = (!b->ended && check_bridge(b, now, wall)) || soon;
        if (b->ended)
            free_bridge(b);
    }
    check_waiting(all, now);
    if (all->len == 0)
        gn_alarm_stop(&all->timer);
    else if (soon)
        gn_alarm_repeat(&all->timer, GN_MS(FAST_TICK_MS), GN_MS(TICK_MS));
    all->on_capacity(all->data);
}

void gn_bridges_init(struct gn_bridges *all)
{
    struct rlimit files;
    const bool low = getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur / 2 < GN_BRIDGES_MAX;
    all->max = low ? (size_t)files.rlim_cur / 2 : GN_BRIDGES_MAX;
    gn_list_init(&all->list);
    gn_list_init(&all->waiting);
    gn_group_init(&all->group, all->loop, NULL, NULL, NULL);
    gn_alarm_init(&all->timer, &all->group, on_tick, all);
    (void)uv_idle_init(all->loop, &all->flusher);
    all->flusher.data = all;
}

void gn_bridges_close(struct gn_bridges *all, void (*closed)(void *data), void *data)
{
    for (struct gn_list_node *n; (n = gn_list_first(&all->waiting));)
        stop_waiting(GN_CONTAINER_OF(n, struct gn_bridge, node));
    for (struct gn_list_node *n; (n = gn_list_first(&all->list));) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        end_bridge(b, GN_E_CLOSED, "the node is stopping");
        free_bridge(b);
    }
    gn_group_close_handle(&all->group, &all->flusher);
    gn_group_close(&all->group, closed, data);
}
