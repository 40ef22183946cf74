/* transport/link/links.c - dials, shares and closes connections, and dispatches QUIC events to streams. */
#include "transport/link/links.h"

#include <sodium.h>
#include <stddef.h>
#include <string.h>

#include "base/check.h"
#include "base/fair_pool.h"
#include "transport/link/link_info.h"
#include "transport/link/link_stream.h"
#include "transport/quic/qengine_stream.h"

/* Keep-alive interval of a connection with held streams or a download. It is shorter than SILENCE_TIMEOUT, so that a
 * keep-alive in flight does not look like an outage. */
#define HELD_KEEP_ALIVE GN_SECONDS(2)
/* Unacknowledged bytes per connection above which every stream gets only a small send buffer. */
#define CONN_SEND_BUFFER (UINT64_C(64) << 20)

/* ---- Streams ----
 *
 * A stream can end during a call by its owner, or when its connection fails. The end is therefore only recorded at
 * first, and the owner is notified in a later iteration of the event loop.
 */

static struct gn_qengine *quic_of(const struct gn_link_stream *s)
{
    return s->conn->links->quic;
}

enum gn_err gn_link_stream_new(struct gn_link_stream **out, struct gn_link_conn *conn)
{
    struct gn_link_stream *s = gn_alloc_zeroed(conn->links->alloc, 1, sizeof *s);
    *out = s;
    if (!s)
        return GN_E_NO_MEMORY;
    s->id = -1;
    s->conn = conn;
    s->peer = conn->peer;
    gn_list_push_back(&conn->streams, &s->node);
    conn->streams_len++;
    return GN_OK;
}

/* A download that waits for data has nothing in flight, so only a keep-alive reveals that its path has failed. */
static bool is_download(const struct gn_link_stream *s)
{
    return s->kind == GN_LINK_FILE && !s->inbound;
}

static bool carries_download(const struct gn_link_conn *c)
{
    GN_LIST_FOR (n, &c->streams)
        if (is_download(GN_CONTAINER_OF(n, struct gn_link_stream, node)))
            return true;
    return false;
}

static void apply_keep_alive(struct gn_link_conn *c)
{
    const bool held = (c->held_len > 0 || c->relays_held || carries_download(c)) &&
                      (c->keep_alive == 0 || c->keep_alive > HELD_KEEP_ALIVE);
    const gn_time_us usual = held ? HELD_KEEP_ALIVE : c->keep_alive;
    (void)gn_qengine_set_keep_alive(c->links->quic, c->conn, c->is_urged ? GN_LINK_URGE_INTERVAL : usual);
}

static void detach_stream(struct gn_link_stream *s, enum gn_link_code code)
{
    struct gn_link_conn *c = s->conn;
    if (s->id >= 0) {
        (void)gn_qengine_stream_set_user(quic_of(s), c->conn, s->id, NULL);
        (void)gn_qengine_stream_reset(quic_of(s), c->conn, s->id, code);
        (void)gn_qengine_stream_stop(quic_of(s), c->conn, s->id, code);
        gn_links_touch(c->links);
    }
    gn_list_remove(&s->node);
    c->streams_len--;
    if (((s->held && --c->held_len == 0) || (is_download(s) && c->connected)) && c->suspected_at == 0)
        apply_keep_alive(c);
    c->idle_since = gn_links_now(c->links);
    s->conn = NULL;
    gn_list_push_back(&c->links->ended, &s->node);
    gn_links_touch(c->links);
}

static void end_stream_with(struct gn_link_stream *s, enum gn_err err, enum gn_link_code code)
{
    if (s->ended)
        return;
    if (err == GN_OK)
        s->id = -1; /* QUIC has already closed the stream, so no reset is needed. */
    s->ended = true;
    s->why = err;
    detach_stream(s, code);
}

void gn_link_stream_end(struct gn_link_stream *s, enum gn_err err)
{
    /* For a service, the code 0 would let the peer mistake the failure for a complete exchange. */
    end_stream_with(s, err, s->kind == GN_LINK_SERVICE ? GN_LINK_INTERNAL : GN_LINK_DONE);
}

void gn_link_drop(struct gn_link_stream *s, enum gn_link_code code)
{
    s->ops = NULL;
    end_stream_with(s, GN_E_CANCELLED, code);
}

void gn_link_abort(struct gn_link_stream *s, enum gn_link_code code)
{
    end_stream_with(s, GN_E_CANCELLED, code);
}

enum gn_err gn_link_stream_start(struct gn_link_stream *s)
{
    struct gn_link_conn *c = s->conn;
    if (s->id >= 0 || s->inbound)
        return GN_OK;
    int64_t id = -1;
    enum gn_err err = gn_qengine_stream_open(quic_of(s), &id, c->conn);
    if (err)
        return err;
    s->id = id;
    (void)gn_qengine_stream_set_user(quic_of(s), c->conn, s->id, s);
    err = gn_qengine_stream_write(quic_of(s), c->conn, s->id, gn_slice_of(s->early, s->early_len), s->early_fin);
    if (err)
        return err;
    gn_alloc_free(c->links->alloc, s->early);
    s->early = NULL;
    s->early_len = 0;
    if (is_download(s) && c->suspected_at == 0)
        apply_keep_alive(c);
    gn_links_touch(c->links);
    return GN_OK;
}

bool gn_link_is_over(const struct gn_link_stream *s)
{
    return s->ended;
}

bool gn_link_stands(const struct gn_link_stream *s)
{
    return !s->ended && s->id >= 0;
}

uint64_t gn_link_room(const struct gn_link_stream *s)
{
    return gn_link_stands(s) ? gn_qengine_stream_room(quic_of(s), s->conn->conn, s->id) : 0;
}

uint64_t gn_link_unacked(const struct gn_link_stream *s, uint64_t *in_flight)
{
    *in_flight = 0;
    return gn_link_stands(s) ? gn_qengine_stream_unacked(quic_of(s), in_flight, s->conn->conn, s->id) : 0;
}

static enum gn_err write_early(struct gn_link_stream *s, struct gn_slice data, bool fin)
{
    if (data.len > GN_LINK_EARLY_MAX - s->early_len)
        return GN_E_FULL;
    uint8_t *early = gn_alloc_resize(s->conn->links->alloc, s->early, s->early_len + data.len + 1);
    if (!early)
        return GN_E_NO_MEMORY;
    if (data.len)
        memcpy(early + s->early_len, data.data, data.len);
    s->early = early;
    s->early_len += data.len;
    s->early_fin = fin;
    return GN_OK;
}

enum gn_err gn_link_write(struct gn_link_stream *s, struct gn_slice data, bool fin)
{
    if (s->ended)
        return GN_E_CLOSED;
    if (s->id < 0)
        return write_early(s, data, fin);
    gn_links_touch(s->conn->links);
    return gn_qengine_stream_write(quic_of(s), s->conn->conn, s->id, data, fin);
}

static uint64_t count_unacked(const struct gn_link_conn *c, uint8_t kind)
{
    uint64_t bytes = 0, in_flight = 0;
    GN_LIST_FOR (n, &c->streams) {
        const struct gn_link_stream *s = GN_CONTAINER_OF(n, struct gn_link_stream, node);
        bytes += s->kind == kind ? gn_link_unacked(s, &in_flight) : 0;
    }
    return bytes;
}

enum gn_err gn_link_write_control(struct gn_link_stream *s, struct gn_slice data, bool fin)
{
    if (s->ended)
        return GN_E_CLOSED;
    struct gn_link_conn *c = s->conn;
    if (c->uncounted_control >= GN_LINK_CONTROL_MAX) { /* Counting at every write would be too expensive. */
        if (count_unacked(c, s->kind) >= GN_LINK_CONTROL_MAX)
            return GN_E_FULL;
        c->uncounted_control = 0;
    }
    c->uncounted_control += data.len;
    return gn_link_write(s, data, fin);
}

enum gn_err gn_link_lend(struct gn_link_stream *s, struct gn_slice data, struct gn_link_lend *lend)
{
    if (s->ended)
        return GN_E_CLOSED;
    GN_CHECK(s->id >= 0);
    gn_links_touch(s->conn->links);
    return gn_qengine_stream_lend(quic_of(s), s->conn->conn, s->id, data, lend);
}

void gn_link_consume(struct gn_link_stream *s, uint64_t bytes)
{
    if (s->ended || s->id < 0 || bytes == 0)
        return;
    gn_links_touch(s->conn->links);
    (void)gn_qengine_stream_consume(quic_of(s), s->conn->conn, s->id, bytes);
}

gn_time_us gn_link_brought_at(const struct gn_link_stream *s)
{
    return s->ended ? 0 : s->conn->received_at[s->kind];
}

const struct gn_contact *gn_link_peer(const struct gn_link_stream *s)
{
    return &s->peer;
}

bool gn_link_is_beside(const struct gn_link_stream *s, const struct gn_link_stream *other)
{
    return s->conn && s->conn == other->conn;
}

struct gn_addr gn_link_addr(const struct gn_link_stream *s)
{
    return s->conn ? s->conn->peer.addr : (struct gn_addr){.family = GN_ADDR_NONE};
}

void gn_link_keep_alive(struct gn_link_stream *s, gn_time_us interval)
{
    if (s->conn) {
        s->conn->keep_alive = interval;
        apply_keep_alive(s->conn);
    }
}

void gn_link_hold(struct gn_link_stream *s)
{
    if (s->held || !gn_link_stands(s))
        return;
    s->held = true;
    if (s->conn->held_len++ == 0 && s->conn->suspected_at == 0)
        apply_keep_alive(s->conn);
}

void gn_link_hand_over(struct gn_link_stream *s, const struct gn_link_stream_ops *ops, void *user)
{
    s->ops = ops;
    s->user = user;
}

uint64_t gn_link_peer_code(const struct gn_link_stream *s)
{
    return s->peer_code;
}

/* Passes an inbound stream to the service for `kind`, which is the stream's first byte. Returns false if the stream
 * was rejected or has ended. */
static bool dispatch_stream(struct gn_link_stream *s, uint8_t kind)
{
    struct gn_links *l = s->conn->links;
    s->kind_known = true;
    gn_link_consume(s, 1);
    if (kind < GN_LINK_KINDS && l->served[kind].accept) {
        const struct gn_link_stream_ops *ops = NULL;
        void *user = l->served[kind].accept(l->served[kind].owner, s, &s->peer, &ops);
        if (user) {
            s->kind = kind;
            s->user = user;
            s->ops = ops;
            return !s->ended;
        }
    }
    gn_link_abort(s, GN_LINK_BAD_REQUEST);
    return false;
}

void gn_link_stream_data(struct gn_link_stream *s, struct gn_slice data, bool fin)
{
    if (s->inbound && !s->kind_known && data.len > 0) {
        uint8_t kind = data.data[0];
        data = gn_slice_of(data.data + 1, data.len - 1);
        if (!dispatch_stream(s, kind))
            return;
    }
    if (s->inbound && !s->kind_known) {
        if (fin)
            gn_link_abort(s, GN_LINK_BAD_REQUEST);
        return;
    }
    if (!s->inbound)
        s->conn->received_at[s->kind] = gn_links_now(s->conn->links);
    if ((data.len > 0 || fin) && s->ops->data)
        s->ops->data(s->user, data, fin);
}

void gn_link_stream_writable(struct gn_link_stream *s)
{
    if (!s->ended && s->ops && s->ops->writable)
        s->ops->writable(s->user);
}

static void finish_stream(struct gn_links *l, struct gn_link_stream *s)
{
    if (s->ops && s->ops->closed)
        s->ops->closed(s->user, s->why);
    gn_alloc_free(l->alloc, s->early);
    gn_alloc_free(l->alloc, s);
}

void gn_link_streams_finish(struct gn_links *l)
{
    struct gn_list now; /* Streams that end during these callbacks are handled by the next call. */
    gn_list_init(&now);
    for (struct gn_list_node *n; (n = gn_list_pop_front(&l->ended));)
        gn_list_push_back(&now, n);
    for (struct gn_list_node *n; (n = gn_list_pop_front(&now));)
        finish_stream(l, GN_CONTAINER_OF(n, struct gn_link_stream, node));
}

#define LIVENESS_INTERVAL GN_MS(500) /* Interval between keep-alives while checking whether a peer is still alive. */
/* After this long without an acknowledgement, a search for another path starts. */
#define SILENCE_TIMEOUT GN_SECONDS(3)
/* An idle connection that sends again gets at least this long for the acknowledgement, before it counts as silent. */
#define RESPONSE_TIMEOUT GN_MS(100)
/* Maximum time that a placeholder connection waits for the peer's address. It is longer than any path search. */
#define SEARCH_TIMEOUT GN_SECONDS(40)
/* Time limit for checking whether a peer is still alive. It allows for a long round trip and one or two lost
 * packets. */
#define LIVENESS_TIMEOUT GN_SECONDS(3)
#define WELL_CONNECTED 3U /* Number of working gossip connections with which a node searches only briefly. */

/* ---- Connections ----------------------------------------------------------------------------------------------- */

static gn_time_us heard_at(const struct gn_link_conn *c)
{
    struct gn_qengine_info info;
    return gn_qengine_conn_info(c->links->quic, &info, c->conn) ? 0 : info.heard_at;
}

/* Returns a connection to `peer` that can carry streams of type `kind`, or NULL. The connection that received a
 * packet most recently is preferred, because older connections are dead if the peer has restarted. */
static struct gn_link_conn *conn_find(struct gn_links *l, const struct gn_id *peer, enum gn_link_kind kind)
{
    struct gn_link_conn *dialling = NULL, *established = NULL;
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        bool fits = kind == GN_LINK_QUERY ? c->conn != 0 : !c->small;
        if (c->closing || !fits || !gn_id_eq(&c->peer.id, peer))
            continue;
        if (!c->connected)
            dialling = c;
        else if (!established || heard_at(c) > heard_at(established))
            established = c;
    }
    return established ? established : dialling;
}

static enum gn_err conn_new(struct gn_links *l, struct gn_link_conn **out, gn_qengine_conn conn)
{
    struct gn_link_conn *c = gn_alloc_zeroed(l->alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->links = l;
    c->conn = conn;
    c->idle_since = gn_links_now(l);
    gn_list_init(&c->streams);
    gn_list_push_back(&l->conns, &c->node);
    l->len++;
    (void)gn_qengine_set_user(l->quic, conn, c);
    *out = c;
    return GN_OK;
}

static enum gn_err dial_contact(struct gn_links *l, gn_qengine_conn *out, const struct gn_contact *peer, bool small)
{
    const struct gn_addr local = gn_addr_relayed_local(&peer->addr);
    if (gn_addr_is_relayed(&peer->addr))
        return gn_qengine_dial(l->quic, out, &peer->id, &peer->addr, &local, gn_links_now(l));
    if (!gn_addr_is_usable(&peer->addr))
        return GN_E_UNREACHABLE;
    return small ? gn_qengine_dial_small(l->quic, out, &peer->id, &peer->addr, gn_links_now(l))
                 : gn_qengine_dial(l->quic, out, &peer->id, &peer->addr, NULL, gn_links_now(l));
}

enum gn_err gn_link_conn_dial_placeholder(struct gn_link_conn *c, const struct gn_addr *addr)
{
    const struct gn_contact to = {.id = c->peer.id, .addr = *addr};
    enum gn_err err = dial_contact(c->links, &c->conn, &to, false);
    if (err)
        return err;
    c->peer.addr = *addr;
    return gn_qengine_set_user(c->links->quic, c->conn, c);
}

void gn_links_search(struct gn_links *l, const struct gn_contact *peer, enum gn_link_kind kind)
{
    struct gn_addr hints[GN_LINK_HINTS_PER_PEER];
    const size_t len = gn_link_hints_get(&l->hints, hints, &peer->id);

    l->finder(l->finder_owner, peer, kind);
    for (size_t i = 0; i < len; i++)
        if (!gn_addr_eq(&hints[i], &peer->addr))
            l->finder(l->finder_owner, &(struct gn_contact){.id = peer->id, .addr = hints[i]}, kind);
}

static bool carries_gossip(const struct gn_link_conn *c)
{
    GN_LIST_FOR (n, &c->streams)
        if (GN_CONTAINER_OF(n, struct gn_link_stream, node)->kind == GN_LINK_GOSSIP)
            return true;
    return false;
}

/* Topics and spaces often dial departed members, and repeat a failed dial themselves. They get a full search only while
 * this node has few neighbours, and few other members to try. */
static bool is_background(unsigned kind)
{
    return kind == GN_LINK_GOSSIP || kind == GN_LINK_SPACE || kind == GN_LINK_EPOCH;
}

static bool is_well_connected(const struct gn_links *l)
{
    size_t neighbours = 0;
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        neighbours += c->connected && !c->closing && carries_gossip(c) && !gn_link_conn_is_silent(c);
    }
    return neighbours >= WELL_CONNECTED || l->has_many_members;
}

void gn_links_set_many_members(struct gn_links *l, bool has_many)
{
    l->has_many_members = has_many;
}

/* Returns the kind of search for a new stream. */
static enum gn_link_kind choose_search(const struct gn_links *l, enum gn_link_kind kind)
{
    if (is_background(kind) && is_well_connected(l))
        return GN_LINK_BRIEF_SEARCH;
    return kind >= GN_LINK_SERVICE ? GN_LINK_FILE : kind;
}

enum gn_link_kind gn_link_conn_choose_search(const struct gn_link_conn *c)
{
    GN_LIST_FOR (n, &c->streams)
        if (!is_background(GN_CONTAINER_OF(n, struct gn_link_stream, node)->kind))
            return GN_LINK_FILE;
    return is_well_connected(c->links) ? GN_LINK_BRIEF_SEARCH : GN_LINK_FILE;
}

/* Creates a placeholder connection that queues streams until the path search finds an address of the peer. */
static enum gn_err conn_await_addr(struct gn_links *l, struct gn_link_conn **out, const struct gn_contact *peer,
                                   enum gn_link_kind kind)
{
    enum gn_err err = conn_new(l, out, 0);
    if (err)
        return err;
    (*out)->peer = *peer;
    (*out)->dialled_at = gn_links_now(l);
    (*out)->searching = true;
    gn_links_search(l, peer, choose_search(l, kind));
    return GN_OK;
}

enum gn_err gn_link_conn_dial(struct gn_links *l, struct gn_link_conn **out, const struct gn_contact *peer, bool small)
{
    gn_qengine_conn conn = 0;
    enum gn_err err = dial_contact(l, &conn, peer, small);
    if (err)
        return err;
    err = conn_new(l, out, conn);
    if (err) {
        (void)gn_qengine_close(l->quic, conn, GN_LINK_INTERNAL, gn_links_now(l));
        return err;
    }
    (*out)->peer = *peer;
    (*out)->small = small;
    (*out)->dialled_at = gn_links_now(l);
    gn_links_touch(l);
    return GN_OK;
}

static bool is_dialling(const struct gn_links *l, const struct gn_contact *peer)
{
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (!c->closing && !c->small && gn_id_eq(&c->peer.id, &peer->id) && gn_addr_eq(&c->peer.addr, &peer->addr))
            return true;
    }
    return false;
}

void gn_links_set_directory(struct gn_links *l, gn_links_directory_fn directory, void *owner)
{
    l->directory = directory;
    l->directory_owner = owner;
}

size_t gn_links_verified(const struct gn_links *l, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer)
{
    return l->directory ? l->directory(l->directory_owner, out, peer) : 0;
}

/* If no path search (finder) is set, all known addresses are dialled concurrently. The first connection that
 * succeeds takes over the waiting streams. */
static enum gn_err dial_known_addrs(struct gn_links *l, struct gn_link_conn **out, const struct gn_contact *peer)
{
    struct gn_addr addrs[GN_LINKS_VERIFIED_MAX + GN_LINK_HINTS_PER_PEER];
    size_t len = gn_links_verified(l, addrs, &peer->id);
    enum gn_err err = gn_link_conn_dial(l, out, peer, false);

    len += gn_link_hints_get(&l->hints, addrs + len, &peer->id);
    for (size_t i = 0; i < len; i++) {
        const struct gn_contact other = {.id = peer->id, .addr = addrs[i]};
        if (!is_dialling(l, &other) && gn_link_conn_dial(l, out, &other, false) == GN_OK)
            err = GN_OK;
    }
    return err;
}

void gn_links_hint(struct gn_links *l, const struct gn_contact *peer)
{
    if (l->stopped || l->draining || !gn_link_hints_add(&l->hints, l->alloc, &peer->id, &peer->addr))
        return;
    struct gn_link_conn *c = conn_find(l, &peer->id, GN_LINK_FILE);

    if (!c || (c->connected && !gn_link_conn_is_silent(c)))
        return;
    if (l->finder)
        l->finder(l->finder_owner, peer, !c->conn ? GN_LINK_BRIEF_SEARCH : gn_link_conn_choose_search(c));
    else if (!c->connected && !is_dialling(l, peer))
        /* A failure is ignored, because the earlier dial may still succeed. */
        (void)!gn_link_conn_dial(l, &c, peer, false);
}

void gn_links_search_fully(struct gn_links *l, const struct gn_id *peer)
{
    const struct gn_link_conn *c = conn_find(l, peer, GN_LINK_FILE);

    if (l->finder && c && !c->conn)
        l->finder(l->finder_owner, &c->peer, GN_LINK_FILE);
}

/* Ends all streams of the connection with `err`, and frees the connection. */
static void conn_end(struct gn_link_conn *c, enum gn_err err)
{
    struct gn_links *l = c->links;
    c->closing = true;
    for (struct gn_list_node *n; (n = gn_list_first(&c->streams));)
        gn_link_stream_end(GN_CONTAINER_OF(n, struct gn_link_stream, node), err);
    gn_list_remove(&c->node);
    l->len--;
    gn_alloc_free(l->alloc, c);
}

/* Closes the QUIC connection and detaches it, so that its remaining events are ignored. */
static void abandon_conn(struct gn_link_conn *c)
{
    struct gn_links *l = c->links;
    (void)gn_qengine_set_user(l->quic, c->conn, NULL);
    (void)gn_qengine_close(l->quic, c->conn, GN_LINK_DONE, gn_links_now(l));
}

/* Gives up on a connection that has stopped responding. If the connection has held streams, only its other streams
 * end, because their owners can start them again. */
static void time_out_conn(struct gn_link_conn *c)
{
    if (c->held_len == 0) {
        abandon_conn(c);
        conn_end(c, GN_E_TIMEOUT);
        return;
    }
    GN_LIST_FOR_SAFE (n, after, &c->streams) {
        struct gn_link_stream *s = GN_CONTAINER_OF(n, struct gn_link_stream, node);
        if (!s->held)
            end_stream_with(s, GN_E_TIMEOUT, GN_LINK_INTERNAL);
    }
    c->suspected_at = 0;
    apply_keep_alive(c);
}

static void redial(struct gn_link_conn *c, const struct gn_contact *peer)
{
    gn_qengine_conn conn = 0;
    if (dial_contact(c->links, &conn, peer, c->small))
        return; /* The new attempt could not start, so keep the earlier attempt, which may still succeed. */
    abandon_conn(c);
    c->conn = conn;
    c->peer = *peer;
    c->dialled_at = gn_links_now(c->links);
    (void)gn_qengine_set_user(c->links->quic, conn, c);
}

bool gn_link_conn_waits(const struct gn_link_conn *c, gn_time_us since)
{
    struct gn_qengine_info info;
    if (!c->connected)
        return c->dialled_at < since;
    return !gn_qengine_conn_info(c->links->quic, &info, c->conn) && info.in_flight > 0 && info.heard_at < since;
}

gn_time_us gn_link_conn_timeout(const struct gn_link_conn *c, gn_time_us least)
{
    struct gn_qengine_info info;

    return gn_qengine_conn_info(c->links->quic, &info, c->conn) || 3U * info.rtt < least ? least : 3U * info.rtt;
}

bool gn_link_conn_is_silent(const struct gn_link_conn *c)
{
    const gn_time_us now = gn_links_now(c->links);

    return c->connected && gn_link_conn_waits(c, gn_time_sub(now, gn_link_conn_timeout(c, SILENCE_TIMEOUT))) &&
           gn_time_sub(now, gn_qengine_awaited_at(c->links->quic, c->conn)) >=
               gn_link_conn_timeout(c, RESPONSE_TIMEOUT);
}

/* The acknowledgement of a keep-alive makes QUIC repeat the lost packets. Returns true while a short outage may last.
 */
static bool urge_established(struct gn_link_conn *c)
{
    const gn_time_us awaited_at = gn_qengine_awaited_at(c->links->quic, c->conn);
    const gn_time_us waited = gn_time_sub(gn_links_now(c->links), awaited_at);
    const bool may_return_soon = awaited_at != 0 && waited < GN_LINK_SHORT_OUTAGE + GN_SECONDS(1);
    const bool is_overdue = may_return_soon && waited >= gn_link_conn_timeout(c, GN_LINK_URGE_INTERVAL);
    if (is_overdue != c->is_urged) {
        c->is_urged = is_overdue;
        apply_keep_alive(c);
        gn_links_touch(c->links);
    }
    return may_return_soon;
}

/* A handshake is repeated after one, three and seven seconds, so a second dial follows the longest short outage. */
static bool urge_dial(struct gn_link_conn *c)
{
    struct gn_link_conn *second = NULL;
    if (gn_links_now(c->links) - c->dialled_at < GN_LINK_SHORT_OUTAGE)
        return true;
    if (c->conn && !c->is_repeated && gn_link_conn_dial(c->links, &second, &c->peer, c->small) == GN_OK)
        c->is_repeated = second->is_repeated = true;
    return false;
}

bool gn_link_urge(struct gn_link_stream *s)
{
    struct gn_link_conn *c = s->conn;
    if (!c || c->closing)
        return false;
    return c->connected ? urge_established(c) : urge_dial(c);
}

bool gn_links_hurry(struct gn_links *l, const struct gn_contact *peer, gn_time_us since)
{
    bool any = false;
    GN_LIST_FOR_SAFE (n, after, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->closing || !gn_id_eq(&c->peer.id, &peer->id) || !gn_link_conn_waits(c, since))
            continue;
        /* An idle connection that has only just sent something is not stalled. */
        if (c->connected && gn_qengine_awaited_at(l->quic, c->conn) >= since)
            continue;
        any = true;
        if (c->connected)
            time_out_conn(c);
        else
            redial(c, peer);
    }
    gn_links_touch(l);
    return any;
}

/* Converts the error that ended a connection to the error that its streams report. */
static enum gn_err conn_reason(enum gn_err err, bool was_connected)
{
    if (err == GN_E_TIMEOUT && !was_connected)
        return GN_E_UNREACHABLE;
    return err == GN_OK ? GN_E_CLOSED : err;
}

static struct gn_link_stream *first_waiting_stream(const struct gn_link_conn *c)
{
    GN_LIST_FOR (n, &c->streams) {
        struct gn_link_stream *s = GN_CONTAINER_OF(n, struct gn_link_stream, node);
        if (s->id < 0 && !s->inbound)
            return s;
    }
    return NULL;
}

static void conn_open_waiting(struct gn_link_conn *c)
{
    /* Restart from the head of the list each time, because a stream's callback may end any other stream. */
    for (struct gn_link_stream *s; (s = first_waiting_stream(c));) {
        enum gn_err err = gn_link_stream_start(s);
        if (err == GN_E_FULL)
            return; /* GN_QENGINE_STREAMS_MORE will signal when more streams can be opened. */
        if (err)
            gn_link_stream_end(s, err);
        else
            gn_link_stream_writable(s);
    }
}

static size_t count_waiting_streams(const struct gn_link_conn *c)
{
    size_t len = 0;
    GN_LIST_FOR (n, &c->streams) {
        const struct gn_link_stream *s = GN_CONTAINER_OF(n, struct gn_link_stream, node);
        len += s->id < 0 && !s->inbound;
    }
    return len;
}

/* ---- Events of the endpoint ------------------------------------------------------------------------------------ */

/* Returns the number of inbound connections, and writes them to the array unless it is NULL. The newest connection
 * without held streams has the highest rank. */
static size_t list_inbound(const struct gn_links *l, struct gn_fair_place *places)
{
    size_t len = 0;
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (!c->inbound || c->closing)
            continue;
        if (places)
            places[len] = (struct gn_fair_place){
                .holder = c->group, .size = 1, .rank = c->held_len > 0 ? len : l->len + len, .item = c};
        len++;
    }
    return len;
}

/* If there are too many inbound connections, closes the newest connection from the subnet (/24 or /48) that has the
 * most connections. One host can create many peer ids but cannot use many subnets, so it cannot crowd out other
 * peers. */
static void evict_inbound(struct gn_links *l, struct gn_link_conn *latest)
{
    const size_t len = list_inbound(l, NULL);
    if (len <= l->inbound_max)
        return;
    struct gn_fair_place *places = gn_alloc_zeroed(l->alloc, len, sizeof *places);
    struct gn_link_conn *c = places ? gn_fair_pool_choose(places, list_inbound(l, places)) : latest;
    gn_alloc_free(l->alloc, places);
    c->closing = true;
    (void)gn_qengine_close(l->quic, c->conn, GN_LINK_BUSY, gn_links_now(l));
}

/* Moves the waiting streams of the unfinished dial `from` to the connection `to`, and frees `from`. */
static void adopt_waiting_streams(struct gn_link_conn *to, struct gn_link_conn *from)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&from->streams));) {
        struct gn_link_stream *s = GN_CONTAINER_OF(n, struct gn_link_stream, node);
        s->conn = to;
        s->peer = to->peer;
        gn_list_push_back(&to->streams, n);
    }
    to->streams_len += from->streams_len;
    from->streams_len = 0;
    abandon_conn(from);
    conn_end(from, GN_E_CANCELLED);
}

void gn_link_conn_suspect(struct gn_link_conn *c)
{
    c->suspected_at = gn_links_now(c->links);
    (void)gn_qengine_set_keep_alive(c->links->quic, c->conn, LIVENESS_INTERVAL);
}

/* Handles the other connections to a peer that has just connected to this node. Unfinished outbound attempts hand
 * their streams to the new connection. Established connections are checked with keep-alives, because the peer may
 * have restarted and QUIC would need 30 s to notice that. */
static void replace_others(struct gn_links *l, struct gn_link_conn *latest)
{
    GN_LIST_FOR_SAFE (n, after, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c == latest || c->closing || !gn_id_eq(&c->peer.id, &latest->peer.id))
            continue;
        if (!c->connected && (c->small || !latest->small)) {
            adopt_waiting_streams(latest, c);
        } else if (c->connected) {
            gn_link_conn_suspect(c);
        }
    }
    gn_links_touch(l);
}

/* Returns false if the peer has not responded in time to the keep-alives that check whether it is still alive. */
static bool conn_still_lives(struct gn_link_conn *c, gn_time_us now)
{
    if (c->suspected_at == 0)
        return true;
    if (heard_at(c) > c->suspected_at) {
        c->suspected_at = 0;
        apply_keep_alive(c);
        return true;
    }
    return gn_time_sub(now, c->suspected_at) < gn_link_conn_timeout(c, LIVENESS_TIMEOUT);
}

/* Cancels the other dials to the peer after the dial `first` has succeeded, and checks the peer's unresponsive
 * connections. */
static void cancel_other_dials(struct gn_links *l, struct gn_link_conn *first)
{
    GN_LIST_FOR_SAFE (n, after, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c == first || c->closing || c->small || !gn_id_eq(&c->peer.id, &first->peer.id))
            continue;
        if (!c->connected)
            adopt_waiting_streams(first, c);
        else if (gn_link_conn_is_silent(c))
            gn_link_conn_suspect(c);
    }
}

static void on_connected(struct gn_links *l, const struct gn_qengine_event *ev)
{
    struct gn_link_conn *c = ev->conn_user;
    if (!c) {
        if (conn_new(l, &c, ev->conn)) {
            (void)gn_qengine_close(l->quic, ev->conn, GN_LINK_BUSY, gn_links_now(l));
            return;
        }
        c->inbound = true;
        c->small = ev->small; /* Outbound connections have this flag set when they are dialled. */
        c->group = gn_addr_group(&ev->addr);
    }
    c->connected = true;
    c->peer.id = ev->peer;
    gn_link_info_moved(c, &ev->addr, gn_links_now(l));
    if (l->on_connected)
        l->on_connected(l->on_connected_owner, &c->peer.id);
    if (c->inbound)
        evict_inbound(l, c);
    if (c->inbound && !c->closing)
        replace_others(l, c);
    if (!c->inbound && !c->small)
        cancel_other_dials(l, c);
    if (!c->inbound && l->finder && gn_addr_is_relayed(&c->peer.addr))
        l->finder(l->finder_owner, &c->peer, GN_LINK_PUNCH);
    if (!c->closing)
        conn_open_waiting(c);
}

/* Returns another general (not query-only) connection or dial to the same peer, or NULL. */
static struct gn_link_conn *other_conn_to_peer(const struct gn_link_conn *c)
{
    GN_LIST_FOR (n, &c->links->conns) {
        struct gn_link_conn *other = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (other != c && !other->closing && !other->small && gn_id_eq(&other->peer.id, &c->peer.id))
            return other;
    }
    return NULL;
}

void gn_link_conn_lost(struct gn_link_conn *c, enum gn_err err)
{
    struct gn_link_conn *other = c->connected || c->small || c->closing ? NULL : other_conn_to_peer(c);
    if (c->searching && !c->connected) {
        /* Keep the connection as a placeholder, because the path search may still find a different address. */
        c->conn = 0;
        return;
    }
    if (other)
        adopt_waiting_streams(other, c);
    else
        conn_end(c, conn_reason(err, c->connected));
    if (other && other->connected)
        conn_open_waiting(other);
}

static void on_stream_opened(struct gn_links *l, const struct gn_qengine_event *ev)
{
    struct gn_link_stream *s = NULL;
    struct gn_link_conn *c = ev->conn_user;
    if (!c || gn_link_stream_new(&s, c)) {
        (void)gn_qengine_stream_reset(l->quic, ev->conn, ev->stream, GN_LINK_BUSY);
        (void)gn_qengine_stream_stop(l->quic, ev->conn, ev->stream, GN_LINK_BUSY);
        return;
    }
    s->id = ev->stream;
    s->inbound = true;
    (void)gn_qengine_stream_set_user(l->quic, ev->conn, ev->stream, s);
}

static void on_stream_event(const struct gn_qengine_event *ev)
{
    struct gn_link_stream *s = ev->stream_user;
    if (!s)
        return; /* The stream's owner has already ended it. */
    if (ev->type == GN_QENGINE_STREAM_RESET || ev->type == GN_QENGINE_STREAM_STOPPED)
        s->bad_request = ev->app_error == GN_LINK_BAD_REQUEST;
    if (ev->type != GN_QENGINE_STREAM_DATA && ev->type != GN_QENGINE_WRITABLE)
        s->peer_code = ev->app_error;
    if (ev->type == GN_QENGINE_STREAM_DATA)
        gn_link_stream_data(s, ev->data, ev->fin);
    else if (ev->type == GN_QENGINE_WRITABLE)
        gn_link_stream_writable(s);
    /* If the peer stops a stream on which nothing is being sent, the only sign is the code in STREAM_CLOSED. */
    else if (ev->type == GN_QENGINE_STREAM_CLOSED && (s->kind != GN_LINK_SERVICE || ev->app_error == 0))
        gn_link_stream_end(s, GN_OK);
    else
        gn_link_stream_end(s, GN_E_REFUSED);
}

void gn_links_event(struct gn_links *l, const struct gn_qengine_event *ev)
{
    switch (ev->type) {
    case GN_QENGINE_CONNECTED:
        on_connected(l, ev);
        return;
    case GN_QENGINE_CLOSED:
        if (ev->conn_user)
            gn_link_conn_lost(ev->conn_user, ev->err);
        return;
    case GN_QENGINE_STREAM_OPENED:
        on_stream_opened(l, ev);
        return;
    case GN_QENGINE_STREAM_DATA:
    case GN_QENGINE_WRITABLE:
    case GN_QENGINE_STREAM_RESET:
    case GN_QENGINE_STREAM_STOPPED:
    case GN_QENGINE_STREAM_CLOSED:
        on_stream_event(ev);
        return;
    case GN_QENGINE_RELEASED: {
        struct gn_link_lend *lend = ev->token;
        lend->released(lend);
        return;
    }
    case GN_QENGINE_STREAMS_MORE:
        if (ev->conn_user)
            conn_open_waiting(ev->conn_user);
        return;
    case GN_QENGINE_DATAGRAM: /* Nodes accept no datagrams. */
        return;
    case GN_QENGINE_PATH_CHANGED:
        if (ev->conn_user)
            gn_link_info_moved(ev->conn_user, &ev->addr, gn_links_now(l));
        return;
    }
}

/* ---- The driver ------------------------------------------------------------------------------------------------ */

gn_time_us gn_links_now(const struct gn_links *l)
{
    return l->driver->now(l->ctx);
}

void gn_links_touch(struct gn_links *l)
{
    if (!l->stopped)
        l->driver->wake(l->ctx);
}

void gn_links_pump(struct gn_links *l)
{
    if (!l->stopped)
        l->driver->pump(l->ctx);
}

struct gn_qengine *gn_links_quic(const struct gn_links *l)
{
    return l->quic;
}

void gn_links_rest(struct gn_links *l)
{
    gn_link_streams_finish(l);
}

/* Returns the first connection whose search or liveness check has timed out, or NULL. */
static struct gn_link_conn *first_dead(struct gn_links *l, gn_time_us now)
{
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        bool expired = c->searching && !c->conn && gn_time_sub(now, c->dialled_at) > SEARCH_TIMEOUT;
        if (!c->closing && (expired || (c->connected && !conn_still_lives(c, now))))
            return c;
    }
    return NULL;
}

/* A relayed path ends with the connections to its relay, so those connections must outlast an outage too. */
static void keep_relays_alive(struct gn_links *l)
{
    bool needed = false;
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        needed = needed || (c->held_len > 0 && gn_addr_is_relayed(&c->peer.addr));
    }
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        const bool before = c->relays_held;
        c->relays_held = false;
        for (struct gn_list_node *at = needed ? gn_list_first(&c->streams) : NULL; at;
             at = gn_list_next(&c->streams, at)) {
            const struct gn_link_stream *s = GN_CONTAINER_OF(at, struct gn_link_stream, node);
            c->relays_held = c->relays_held || (s->kind == GN_LINK_RELAY && !s->inbound);
        }
        if (c->relays_held != before && c->suspected_at == 0)
            apply_keep_alive(c);
    }
}

static void end_expired_streams(struct gn_link_conn *c, gn_time_us now)
{
    GN_LIST_FOR_SAFE (n, after, &c->streams) {
        struct gn_link_stream *s = GN_CONTAINER_OF(n, struct gn_link_stream, node);
        if (s->expires_at && now >= s->expires_at)
            gn_link_abort(s, GN_LINK_BUSY);
    }
}

void gn_links_sweep(struct gn_links *l)
{
    keep_relays_alive(l);
    gn_time_us now = gn_links_now(l);
    for (struct gn_link_conn *dead; (dead = first_dead(l, now));)
        time_out_conn(dead);
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        end_expired_streams(c, now);
        if (c->is_urged) /* The stream that has urged the connection may have ended. */
            (void)urge_established(c);
        const bool is_idle = gn_list_is_empty(&c->streams) && gn_time_sub(now, c->idle_since) >= GN_LINKS_IDLE;
        if (c->connected && !c->closing && (is_idle || gn_qengine_has_stuck_stream(l->quic, c->conn, now))) {
            c->closing = true;
            (void)gn_qengine_close(l->quic, c->conn, is_idle ? GN_LINK_DONE : GN_LINK_BUSY, now);
        }
    }
    gn_links_touch(l);
}

/* ---- Public interface ---- */

enum gn_err gn_links_new(struct gn_links **out, const struct gn_links_config *config)
{
    *out = NULL;
    struct gn_links *l = gn_alloc_zeroed(config->quic.alloc, 1, sizeof *l);
    if (!l)
        return GN_E_NO_MEMORY;
    l->alloc = config->quic.alloc;
    l->driver = config->driver;
    l->ctx = config->ctx;
    uint32_t max = config->quic.conns_max ? config->quic.conns_max : GN_QENGINE_CONNS_DEFAULT;
    l->inbound_max = max - max / 4U;
    gn_list_init(&l->conns);
    gn_list_init(&l->ended);
    struct gn_qengine_config quic = config->quic;
    if (quic.conn_send_buffer == 0)
        quic.conn_send_buffer = CONN_SEND_BUFFER;
    enum gn_err err = gn_qengine_new(&l->quic, &quic, gn_links_now(l));
    sodium_memzero(&quic, sizeof quic);
    if (err) {
        gn_alloc_free(l->alloc, l);
        return err;
    }
    *out = l;
    return GN_OK;
}

void gn_links_serve(struct gn_links *l, enum gn_link_kind kind, gn_link_accept_fn accept, void *owner)
{
    GN_CHECK((unsigned)kind < GN_LINK_KINDS && (!accept || !l->served[kind].accept));
    l->served[kind].accept = accept;
    l->served[kind].owner = owner;
}

enum gn_err gn_links_open(struct gn_links *l, struct gn_link_stream **out, const struct gn_contact *peer,
                          enum gn_link_kind kind, const struct gn_link_stream_ops *ops, void *user)
{
    *out = NULL;
    if (l->stopped || l->draining)
        return GN_E_CLOSED;
    if (kind != GN_LINK_QUERY)
        gn_links_hint(l, peer);
    struct gn_link_conn *c = conn_find(l, &peer->id, kind);
    enum gn_err err = GN_OK;
    if (!c && kind == GN_LINK_QUERY)
        err = gn_link_conn_dial(l, &c, peer, true);
    else if (!c)
        err = l->finder ? conn_await_addr(l, &c, peer, kind) : dial_known_addrs(l, &c, peer);
    else if (!c->conn && l->finder) /* This stream may need a longer search than the one that is running. */
        l->finder(l->finder_owner, peer, choose_search(l, kind));
    if (err)
        return err;
    if (!c->connected && c->streams_len >= GN_LINKS_WAITING_MAX)
        return GN_E_FULL;
    struct gn_link_stream *s = NULL;
    err = gn_link_stream_new(&s, c);
    if (err)
        return err;
    s->ops = ops;
    s->user = user;
    s->kind = (uint8_t)kind;
    uint8_t first = (uint8_t)kind;
    err = gn_link_write(s, gn_slice_of(&first, 1), false);
    if (err) {
        gn_link_drop(s, GN_LINK_INTERNAL);
        return err;
    }
    if (c->connected)
        err = gn_link_stream_start(s);
    if (err && (err != GN_E_FULL || count_waiting_streams(c) > GN_LINKS_WAITING_MAX)) {
        gn_link_drop(s, GN_LINK_INTERNAL);
        return err;
    }
    *out = s;
    return GN_OK;
}

bool gn_links_connected(const struct gn_links *l, const struct gn_id *peer)
{
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->connected && !c->closing && gn_id_eq(&c->peer.id, peer))
            return true;
    }
    return false;
}

size_t gn_links_len(const struct gn_links *l)
{
    return l->len;
}

void gn_links_counters(const struct gn_links *l, struct gn_qengine_counters *out)
{
    gn_qengine_counters(l->quic, out);
}

void gn_links_drain(struct gn_links *l)
{
    if (l->draining)
        return;
    l->draining = true;
    gn_qengine_drain(l->quic, GN_LINK_SHUTDOWN, gn_links_now(l));
    gn_links_pump(l);
}

void gn_links_stop(struct gn_links *l)
{
    l->stopped = true;
    for (struct gn_list_node *n; (n = gn_list_first(&l->conns));)
        conn_end(GN_CONTAINER_OF(n, struct gn_link_conn, node), GN_E_CANCELLED);
    while (!gn_list_is_empty(&l->ended))
        gn_link_streams_finish(l);
}

void gn_links_free(struct gn_links *l)
{
    if (!l)
        return;
    GN_CHECK(gn_list_is_empty(&l->conns) && gn_list_is_empty(&l->ended));
    gn_qengine_free(l->quic);
    gn_link_hints_fini(&l->hints, l->alloc);
    gn_alloc_free(l->alloc, l);
}
