/* node/streams/bridge.c - opens, flow-controls and closes a bridge, which copies data between a stream to a peer and
 * a local endpoint such as a socket. */
#include "node/streams/bridge.h"

#include <stdio.h>
#include <sys/resource.h>

#include "base/os_clock.h"

#define TICK_MS 1000U
#define CONNECT_TIMEOUT GN_SECONDS(10) /* Time limit for connecting to the local socket that a service exposes. */
#define OPEN_TIMEOUT GN_SECONDS(60)    /* Time limit for finding the peer and receiving its response. */
/* Number of inbound streams that a peer may have above the normal limit. The margin is needed because a peer's new
 * stream can arrive before the packet that closes its previous stream. */
#define INBOUND_SLACK 32U
#define BATCH_BYTES ((size_t)96 * 1024) /* A batch is written as soon as it has this size. */
/* Data that is shorter than this did not fill a packet. More data is unlikely to follow, so it ends a batch. */
#define FULL_PACKET_MIN 1000U

static void on_tick(uv_timer_t *timer);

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
    (void)uv_timer_start(&all->timer, on_tick, 0, TICK_MS);
}

static void end_bridge(struct gn_bridge *b, enum gn_err err, const char *why)
{
    if (b->ended)
        return;
    b->ended = true;
    if (!b->declined) {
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
    gn_list_remove(&b->node);
    all->len--;
    if (all->batched == b || all->len == 0) {
        all->batched = NULL;
        gn_buffer_fini(&all->batch, all->alloc);
    }
    all->counters.failed += b->err != GN_OK;
    all->counters.completed += b->err == GN_OK;
    GN_LOG(all->log, b->err ? GN_LOG_INFO : GN_LOG_DEBUG, "stream.closed", GN_F_STR("service", b->request.name),
           GN_F_ID("peer", &b->peer), GN_F_U64("sent", b->sent), GN_F_U64("received", b->received),
           GN_F_STR("why", b->why));
    if (b->ops)
        b->ops->closed(b->end, b);
    notify(b, b->err ? GN_BRIDGE_FAILED : GN_BRIDGE_CLOSED);
    gn_buffer_fini(&b->pending, all->alloc);
    gn_alloc_free(all->alloc, b);
}

/* ---- From the peer to the local endpoint ---- */

/* Writes data from the peer to the local endpoint, such as a socket. Returns the number of bytes that the endpoint
 * accepted. */
static size_t deliver(struct gn_bridge *b, struct gn_slice data)
{
    const size_t len = data.len > 0 && b->open && !b->ended ? b->ops->write(b->end, data) : 0;
    if (b->link)
        gn_link_consume(b->link, len);
    b->received += len;
    b->all->counters.received += len;
    return len;
}

static void finish_if_drained(struct gn_bridge *b)
{
    if (!b->open || b->ended || !b->fin_received || gn_buffer_slice(&b->pending).len > 0)
        return;
    if (!b->fin_delivered)
        b->fin_delivered = b->ops->finish(b->end);
    if (b->fin_delivered && !b->link)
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
        end_bridge(b, GN_E_FULL, "the peer has too many open streams");
    else
        end_bridge(b, GN_E_UNSUPPORTED, "the peer uses a different version of the stream protocol");
}

static void deliver_or_queue(struct gn_bridge *b, struct gn_slice data)
{
    const size_t len = gn_buffer_slice(&b->pending).len == 0 ? deliver(b, data) : 0;
    if (len < data.len && !gn_buffer_append(&b->pending, b->all->alloc, data.data + len, data.len - len))
        end_bridge(b, GN_E_NO_MEMORY, "the node is out of memory");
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

void gn_bridge_receive(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    struct gn_bridges *all = b->all;
    const bool continues = !fin && data.len >= FULL_PACKET_MIN;
    if (b->ended || b->declined)
        return;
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
    b->fin_received = fin;
    finish_if_drained(b);
}

static void on_link_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_bridge *b = user;
    if (!b->inbound && !b->open && data.len == 0) {
        end_bridge(b, GN_E_MALFORMED, "the peer ended the stream without a response");
    } else if (!b->inbound && !b->open) {
        handle_response(b, data.data[0]);
        data = gn_slice_of(data.data + 1, data.len - 1);
    }
    gn_bridge_receive(b, data, fin);
}

static void on_link_writable(void *user)
{
    struct gn_bridge *b = user;
    if (b->ops && !b->declined)
        b->ops->resume(b->end);
}

static void on_link_closed(void *user, enum gn_err err)
{
    struct gn_bridge *b = user;
    const uint64_t code = gn_link_peer_code(b->link);
    b->link = NULL;
    if (b->all->batched == b)
        flush_batch(b->all);
    if (!err && b->open && b->fin_sent && b->fin_received)
        finish_if_drained(b);
    else if (code == GN_LINK_BAD_REQUEST && !b->open && !b->inbound)
        end_bridge(b, GN_E_UNSUPPORTED, "the peer's version of ghostnet is too old for streams. Upgrade the peer");
    else if (code == GN_SERVICE_CODE_REVOKED && !b->inbound)
        end_bridge(b, GN_E_REFUSED, "the peer revoked this node's access or stopped offering the service");
    else if (!err || err == GN_E_REFUSED)
        end_bridge(b, GN_E_IO, "the other side aborted the stream");
    else if (err == GN_E_TIMEOUT)
        end_bridge(b, err, "the connection to the peer timed out");
    else if (err == GN_E_UNREACHABLE || err == GN_E_AUTH)
        end_bridge(b, GN_E_UNREACHABLE, "cannot reach the peer. 'ghostnet connect PEER --explain' shows the reason");
    else
        end_bridge(b, GN_E_IO, "the connection to the peer was closed");
}

/* ---- From the local endpoint to the peer ---- */

uint64_t gn_bridge_room(const struct gn_bridge *b)
{
    /* The side that opened the stream may send data before the peer's response arrives, which saves a round trip. */
    return b->link && !b->fin_sent && (b->open || !b->inbound) ? gn_link_room(b->link) : 0;
}

/* Returns true if `err`, the result of a write to the stream, is GN_OK. Otherwise aborts the bridge. */
static bool check_write(struct gn_bridge *b, enum gn_err err)
{
    /* If the write failed because the stream has already ended, on_link_closed will report the reason later. */
    if (err && !gn_link_is_over(b->link))
        end_bridge(b, err == GN_E_CANCELLED ? GN_E_IO : err,
                   err == GN_E_CANCELLED ? "the other side aborted the stream" : gn_err_text(err));
    return !err;
}

static bool write_link(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    return check_write(b, gn_link_write(b->link, data, fin));
}

bool gn_bridge_lend(struct gn_bridge *b, struct gn_slice data, struct gn_link_lend *lend)
{
    if (!b->link || !check_write(b, gn_link_lend(b->link, data, lend)))
        return false;
    b->sent += data.len;
    b->all->counters.sent += data.len;
    return true;
}

void gn_bridge_send(struct gn_bridge *b, struct gn_slice data, bool fin)
{
    if (!b->link || !write_link(b, data, fin))
        return;
    b->fin_sent = fin;
    b->sent += data.len;
    b->all->counters.sent += data.len;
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
           (b->ended || (b->fin_sent && b->fin_delivered) || (b->link && !b->fin_received && gn_link_is_over(b->link)));
}

bool gn_bridges_has_capacity(const struct gn_bridges *all, const struct gn_id *peer, bool inbound)
{
    const size_t per_peer = GN_BRIDGES_PER_PEER + (inbound ? INBOUND_SLACK : 0);
    size_t same_direction = 0, same_peer = 0, opening = 0;
    GN_LIST_FOR (n, &all->list) {
        const struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        const bool same = b->inbound == inbound && gn_id_eq(&b->peer, peer);
        same_direction += b->inbound == inbound;
        same_peer += same && !is_ending(b);
        opening += same && !b->open && !inbound;
    }
    /* Neither inbound nor outbound streams may use more than three quarters of the total limit, so that neither kind
     * can starve the other. */
    return all->len < all->max && same_direction < all->max - all->max / 4 && same_peer < per_peer &&
           opening < GN_BRIDGES_OPENING_MAX;
}

static enum gn_err new_bridge(struct gn_bridges *all, struct gn_bridge **out, const struct gn_id *peer, bool inbound)
{
    if (!gn_bridges_has_capacity(all, peer, inbound))
        return GN_E_FULL;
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
    if (b->all->len++ == 0)
        schedule_tick(b->all);
}

enum gn_err gn_bridge_dial(struct gn_bridges *all, struct gn_bridge **out, const struct gn_service_remote *remote,
                           const struct gn_bridge_observer *owner)
{
    uint8_t request[GN_SERVICE_REQUEST_MAX];
    struct gn_bridge *b = NULL;
    enum gn_err err = new_bridge(all, &b, &remote->peer, false);
    if (err)
        return err;
    for (size_t i = 0; i < remote->hints_len; i++)
        gn_links_hint(all->links, &(struct gn_contact){.id = remote->peer, .addr = remote->hints[i]});
    err = gn_links_open(all->links, &b->link, &(struct gn_contact){.id = remote->peer}, GN_LINK_SERVICE, &link_ops, b);
    if (err) {
        gn_alloc_free(all->alloc, b);
        return err;
    }
    register_bridge(b, owner);
    (void)snprintf(b->request.name, sizeof b->request.name, "%s", remote->name);
    if (remote->has_key)
        gn_link_service_prove(&b->request, remote->key, &all->self, &remote->peer);
    (void)write_link(b, gn_slice_of(request, gn_link_service_encode(request, &b->request)), false);
    *out = b;
    return GN_OK;
}

enum gn_err gn_bridge_accept(struct gn_bridges *all, struct gn_bridge **out, struct gn_link_stream *link,
                             const struct gn_service_request *request, const struct gn_bridge_observer *owner)
{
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
    b->ops = ops;
    b->end = end;
}

/* ---- The timer ---- */

static void check_deadlines(struct gn_bridge *b, gn_time_us now, gn_wall_s wall)
{
    if (b->expires <= wall)
        end_bridge(b, GN_E_PERMISSION, "the caller's ticket has expired");
    else if (!b->open && now - b->started > OPEN_TIMEOUT)
        end_bridge(b, GN_E_TIMEOUT, "the peer did not respond within 60 s");
    else if (!b->open && b->inbound && now - b->started > CONNECT_TIMEOUT)
        gn_bridge_respond(b, "timed out");
}

static void on_tick(uv_timer_t *timer)
{
    struct gn_bridges *all = timer->data;
    const gn_time_us now = gn_os_clock_now();
    const gn_wall_s wall = gn_os_clock_wall();
    GN_LIST_FOR_SAFE (n, after, &all->list) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        check_deadlines(b, now, wall);
        if (b->ended)
            free_bridge(b);
    }
    if (all->len == 0)
        (void)uv_timer_stop(timer);
    all->on_capacity(all->data);
}

void gn_bridges_init(struct gn_bridges *all)
{
    struct rlimit files;
    const bool low = getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur / 2 < GN_BRIDGES_MAX;
    all->max = low ? (size_t)files.rlim_cur / 2 : GN_BRIDGES_MAX;
    gn_list_init(&all->list);
    (void)uv_timer_init(all->loop, &all->timer);
    (void)uv_idle_init(all->loop, &all->flusher);
    all->timer.data = all->flusher.data = all;
}

static void on_flusher_closed(uv_handle_t *flusher)
{
    struct gn_bridges *all = flusher->data;
    uv_close((uv_handle_t *)&all->timer, all->closed);
}

void gn_bridges_close(struct gn_bridges *all, uv_close_cb closed)
{
    for (struct gn_list_node *n; (n = gn_list_first(&all->list));) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        end_bridge(b, GN_E_CLOSED, "the node is stopping");
        free_bridge(b);
    }
    (void)uv_timer_stop(&all->timer);
    all->closed = closed;
    uv_close((uv_handle_t *)&all->flusher, on_flusher_closed);
}
