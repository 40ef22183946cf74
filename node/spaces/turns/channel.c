/* node/spaces/turns/channel.c - opens, admits and frames the streams between members.
 *
 * After HELLO, each frame is `type u8 | length u24 | body`. A frame of an unknown type is ignored.
 */
#include "node/spaces/turns/channel.h"

#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "overlay/turns/hello.h"
#include "transport/link/link_admission.h"

#define FRAME_HEADER 4U
#define WRITE_BYTES 16384U
#define SMALL_BACKLOG 16384U /* A stream may always buffer this much, so that other streams cannot silence it. */
#define WRITER_UNREAD_MAX ((size_t)8 << 20U)
#define OPENER_IDLE GN_SECONDS(15)
#define RESPONDER_IDLE GN_SECONDS(60) /* The opener normally ends the stream, so that no request crosses the end. */
#define SWEEP_INTERVAL GN_SECONDS(5)
#define PROGRESS_INTERVAL GN_MS(200) /* While a long message arrives, its sender gets a PONG this often. */

enum frame_type { FRAME_PING = 1, FRAME_PONG = 2, FRAME_FIRST_PROTOCOL = 16 };

struct gn_channel_server {
    const struct gn_spaces_env *env;
    struct gn_list channels;
    struct gn_list streams; /* All streams, with the least recently used one first. */
    size_t streams_len, backlog;
    struct gn_link_admission admission;
    struct gn_alarm sweep, urge;
};

struct gn_channel {
    struct gn_list_node node;
    struct gn_channel_server *server;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_list streams; /* The stream that was used last is first. */
    struct gn_channel_listener listeners[GN_CHANNEL_PROTOCOLS];
    bool is_closed;
};

struct channel_stream {
    struct gn_list_node node, server_node;
    struct gn_channel *channel;
    struct gn_link_stream *link;
    struct gn_channel_peer peer;
    struct gn_id writer;     /* The key that the peer has proved, or zero. */
    struct gn_id own_writer; /* The key that this node has proved, or zero. */
    struct gn_buffer in, out;
    gn_time_us heard_at, sent_at;
    gn_time_us flushed_at; /* When this node last had frames to send, or 0 if they no longer need urging. */
    bool is_idle;          /* True if this node has ended the stream because nobody uses it. */
};

static bool is_stream_live(const struct channel_stream *st)
{
    return !gn_link_is_over(st->link);
}

static struct channel_stream *find_stream(const struct gn_channel *c, const struct gn_id *peer, bool is_opener)
{
    GN_LIST_FOR (n, &c->streams) {
        struct channel_stream *st = GN_CONTAINER_OF(n, struct channel_stream, node);
        if (st->peer.is_opener == is_opener && gn_id_eq(&st->peer.id, peer))
            return st;
    }
    return NULL;
}

static void mark_stream_used(struct channel_stream *st)
{
    gn_list_remove(&st->node);
    gn_list_push_front(&st->channel->streams, &st->node);
    gn_list_move_back(&st->channel->server->streams, &st->server_node);
}

/* ---- Ending a stream ---- */

static void free_stream(struct channel_stream *st)
{
    struct gn_channel_server *s = st->channel->server;
    s->streams_len--;
    s->backlog -= st->out.len;
    gn_list_remove(&st->node);
    gn_list_remove(&st->server_node);
    gn_buffer_fini(&st->in, s->env->alloc);
    gn_buffer_fini(&st->out, s->env->alloc);
    gn_alloc_free(s->env->alloc, st);
}

static void report_closed(struct channel_stream *st, enum gn_err err)
{
    const struct gn_channel *c = st->channel;
    const struct gn_channel_peer peer = st->peer;
    free_stream(st);
    for (size_t i = 0; i < GN_CHANNEL_PROTOCOLS && !c->is_closed; i++)
        if (c->listeners[i].closed)
            c->listeners[i].closed(c->listeners[i].owner, &peer, err);
}

static void on_stream_closed(void *user, enum gn_err err)
{
    struct channel_stream *st = user;
    const bool is_reset = err == GN_E_REFUSED;
    if (st->is_idle || (is_reset && st->peer.is_member && gn_link_peer_code(st->link) == GN_LINK_DONE))
        err = GN_OK;
    else if (is_reset && gn_link_was_bad_request(st->link))
        err = GN_E_UNSUPPORTED;
    else if (is_reset && gn_link_peer_code(st->link) == GN_LINK_BUSY)
        err = GN_E_FULL;
    report_closed(st, err);
}

static void sweep_idle_streams(void *owner)
{
    struct gn_channel_server *s = owner;
    const gn_time_us now = gn_os_clock_now();
    GN_LIST_FOR (n, &s->streams) {
        struct channel_stream *st = GN_CONTAINER_OF(n, struct channel_stream, server_node);
        const gn_time_us used_at = st->peer.is_opener ? st->heard_at : gn_time_max(st->heard_at, st->sent_at);
        /* The link layer ends a dial that fails. */
        if (!gn_link_stands(st->link) || now - used_at < (st->peer.is_opener ? RESPONDER_IDLE : OPENER_IDLE))
            continue;
        st->is_idle = true;
        gn_link_abort(st->link, GN_LINK_DONE);
    }
    if (s->streams_len > 0)
        gn_alarm_within(&s->sweep, SWEEP_INTERVAL);
}

/* ---- Sending ---- */

/* Turns and locks have deadlines, which must not pass while QUIC backs off after a short outage. */
static void urge_streams(void *owner)
{
    struct gn_channel_server *s = owner;
    GN_LIST_FOR (n, &s->streams) {
        struct channel_stream *st = GN_CONTAINER_OF(n, struct channel_stream, server_node);
        if (st->flushed_at == 0)
            continue;
        const bool may_be_unsent = gn_os_clock_now() - st->flushed_at < GN_LINK_URGE_INTERVAL / 2U;
        if (gn_link_urge(st->link) || may_be_unsent)
            gn_alarm_within(&s->urge, GN_LINK_URGE_INTERVAL);
        else
            st->flushed_at = 0;
    }
}

static void flush_stream(void *user)
{
    struct channel_stream *st = user;
    struct gn_channel_server *s = st->channel->server;
    st->flushed_at = gn_os_clock_now();
    if (!gn_alarm_is_set(&s->urge))
        gn_alarm_after(&s->urge, GN_LINK_URGE_INTERVAL);
    while (st->out.len > 0 && st->peer.is_member && is_stream_live(st)) {
        const size_t len = (size_t)gn_min(st->out.len, WRITE_BYTES);
        const struct gn_slice part = gn_slice_of(gn_buffer_slice(&st->out).data, len);
        const enum gn_err err = gn_link_write(st->link, part, false);
        if (err == GN_E_FULL)
            return;
        if (err)
            gn_link_abort(st->link, GN_LINK_BUSY);
        gn_buffer_consume(&st->out, part.len);
        s->backlog -= part.len;
    }
    if (st->out.len == 0 && st->out.cap > WRITE_BYTES)
        gn_buffer_fini(&st->out, s->env->alloc);
}

static size_t message_max(const struct gn_channel *c)
{
    return GN_KV_LIMIT(GN_CHANNEL_MESSAGE_MAX, gn_replica_ticket(c->replica)->has_large_values);
}

static enum gn_err send_frame(struct channel_stream *st, unsigned type, struct gn_slice body)
{
    struct gn_channel_server *s = st->channel->server;
    const size_t len = FRAME_HEADER + body.len;
    GN_CHECK(body.len <= message_max(st->channel));
    const bool is_node_full = s->backlog + len > 2U * GN_CHANNEL_BACKLOG_MAX;
    if (st->out.len + len > (is_node_full ? SMALL_BACKLOG : GN_CHANNEL_BACKLOG_MAX))
        return GN_E_FULL;
    uint8_t *room = gn_buffer_room(&st->out, s->env->alloc, len);
    if (!room)
        return GN_E_NO_MEMORY;
    gn_store_u32(room, (uint32_t)type << 24U | (uint32_t)body.len);
    if (body.len > 0)
        memcpy(room + FRAME_HEADER, body.data, body.len);
    gn_buffer_grow(&st->out, len);
    s->backlog += len;
    st->sent_at = gn_os_clock_now();
    mark_stream_used(st);
    flush_stream(st);
    return GN_OK;
}

static struct gn_turn_hello_context hello_context(const struct gn_channel *c, const struct gn_id *peer, bool is_own)
{
    const struct gn_id *self = gn_host_id(c->server->env->host);
    return (struct gn_turn_hello_context){.crypto = gn_replica_crypto(c->replica),
                                          .read_key = gn_replica_traffic_key(c->replica, peer),
                                          .space = gn_replica_ticket(c->replica)->space,
                                          .sender = is_own ? *self : *peer,
                                          .receiver = is_own ? *peer : *self};
}

static void send_hello(struct channel_stream *st)
{
    uint8_t hello[GN_TURN_HELLO];
    const struct gn_turn_hello_context context = hello_context(st->channel, &st->peer.id, true);
    st->own_writer = *gn_replica_writer(st->channel->replica);
    gn_turn_hello_encode(hello, &context, &st->own_writer);
    if (gn_link_write(st->link, gn_slice_of(hello, sizeof hello), false))
        gn_link_abort(st->link, GN_LINK_BUSY);
}

/* ---- Receiving ---- */

static bool is_valid_writer(const struct gn_channel *c, const struct gn_id *writer)
{
    const uint64_t version = gn_kv_version_at(gn_os_clock_wall_ms());
    return !gn_id_is_zero(writer) && gn_kv_writers_check(gn_replica_writers(c->replica), writer, version) == GN_OK;
}

static void send_pong(struct channel_stream *st)
{
    if (st->out.len == 0) /* Any other bytes serve the same purpose. */
        (void)!send_frame(st, FRAME_PONG, gn_slice_of(NULL, 0));
}

static void handle_frame(struct channel_stream *st, unsigned type, struct gn_slice body)
{
    const struct gn_channel *c = st->channel;
    const unsigned protocol = type - FRAME_FIRST_PROTOCOL;
    if (type == FRAME_PING)
        send_pong(st);
    if (type < FRAME_FIRST_PROTOCOL || protocol >= GN_CHANNEL_PROTOCOLS || !c->listeners[protocol].received)
        return;
    st->peer.is_writer = is_valid_writer(c, &st->writer);
    /* A member that asks and never reads would otherwise fill the backlog that all spaces share. */
    if (st->peer.is_opener && st->out.len > (st->peer.is_writer ? WRITER_UNREAD_MAX : SMALL_BACKLOG))
        gn_link_abort(st->link, GN_LINK_BUSY);
    else
        c->listeners[protocol].received(c->listeners[protocol].owner, &st->peer, body);
}

static enum gn_err read_response_hello(struct channel_stream *st)
{
    const struct gn_turn_hello_context context = hello_context(st->channel, &st->peer.id, false);
    const enum gn_err err = gn_turn_hello_check(&st->writer, gn_buffer_slice(&st->in).data, &context);
    if (err)
        return err;
    gn_buffer_consume(&st->in, GN_TURN_HELLO);
    st->peer.is_member = true;
    flush_stream(st);
    return GN_OK;
}

static enum gn_err read_frames(struct channel_stream *st)
{
    if (gn_replica_refuses(st->channel->replica, &st->peer.id))
        return GN_E_AUTH;
    const enum gn_err err = !st->peer.is_member && st->in.len >= GN_TURN_HELLO ? read_response_hello(st) : GN_OK;
    while (st->peer.is_member && st->in.len >= FRAME_HEADER && is_stream_live(st)) {
        const uint8_t *frame = gn_buffer_slice(&st->in).data;
        const size_t len = gn_load_u32(frame) & 0xffffffU;
        if (len > message_max(st->channel))
            return GN_E_LIMIT;
        if (st->in.len < FRAME_HEADER + len)
            break;
        handle_frame(st, frame[0], gn_slice_of(frame + FRAME_HEADER, len));
        gn_buffer_consume(&st->in, FRAME_HEADER + len);
    }
    return err;
}

static void on_stream_data(void *user, struct gn_slice data, bool fin)
{
    struct channel_stream *st = user;
    const struct gn_alloc *alloc = st->channel->server->env->alloc;
    st->heard_at = gn_os_clock_now();
    mark_stream_used(st);
    gn_link_consume(st->link, data.len);
    if (!gn_buffer_append(&st->in, alloc, data.data, data.len) || read_frames(st) || fin)
        gn_link_abort(st->link, GN_LINK_INTERNAL);
    else if (st->peer.is_member && st->in.len > 0 &&
             st->heard_at - gn_min(st->sent_at, st->heard_at) >= PROGRESS_INTERVAL)
        send_pong(st);
    if (st->in.len == 0 && st->in.cap > WRITE_BYTES)
        gn_buffer_fini(&st->in, alloc);
}

/* ---- Opening a stream ---- */

static const struct gn_link_stream_ops channel_stream_ops = {
    .data = on_stream_data, .writable = flush_stream, .closed = on_stream_closed};

static struct channel_stream *new_stream(struct gn_channel *c, const struct gn_id *peer)
{
    struct gn_channel_server *s = c->server;
    if (s->streams_len >= GN_CHANNEL_STREAMS_MAX) {
        struct gn_list_node *first = gn_list_first(&s->streams);
        GN_CHECK(first != NULL);
        struct channel_stream *oldest = GN_CONTAINER_OF(first, struct channel_stream, server_node);
        gn_link_abort(oldest->link, GN_LINK_BUSY);
        gn_list_move_back(&s->streams, &oldest->server_node);
    }
    struct channel_stream *st = gn_alloc_zeroed(s->env->alloc, 1, sizeof *st);
    if (!st)
        return NULL;
    *st = (struct channel_stream){.channel = c, .peer.id = *peer};
    gn_list_push_front(&c->streams, &st->node);
    gn_list_push_back(&s->streams, &st->server_node);
    s->streams_len++;
    gn_alarm_within(&s->sweep, SWEEP_INTERVAL);
    return st;
}

static struct gn_channel *identify_channel(const struct gn_channel_server *s, struct gn_id *writer,
                                           const struct gn_id *peer, const uint8_t hello[GN_TURN_HELLO])
{
    GN_LIST_FOR (n, &s->channels) {
        struct gn_channel *c = GN_CONTAINER_OF(n, struct gn_channel, node);
        const struct gn_turn_hello_context context = hello_context(c, peer, false);
        if (!c->is_closed && gn_turn_hello_check(writer, hello, &context) == GN_OK)
            return c;
    }
    return NULL;
}

static void admit_stream(void *owner, struct gn_link_stream *link, struct gn_slice hello)
{
    const struct gn_id *peer = &gn_link_peer(link)->id;
    struct gn_id writer;
    struct gn_channel *c = identify_channel(owner, &writer, peer, hello.data);
    struct channel_stream *st = c ? find_stream(c, peer, true) : NULL;
    if (st) { /* The peer has abandoned that stream, and the listeners must learn of that before the next message. */
        gn_link_drop(st->link, GN_LINK_DONE);
        report_closed(st, GN_E_CLOSED);
    }
    st = c ? new_stream(c, peer) : NULL;
    if (!st) { /* GN_LINK_BAD_REQUEST would mean that this node does not know the kind of the stream. */
        gn_link_abort(link, c ? GN_LINK_BUSY : GN_LINK_INTERNAL);
        return;
    }
    st->link = link;
    st->writer = writer;
    st->peer.is_opener = st->peer.is_member = true;
    st->heard_at = st->sent_at = gn_os_clock_now();
    gn_link_hand_over(link, &channel_stream_ops, st);
    send_hello(st);
}

static enum gn_err open_stream(struct gn_channel *c, struct channel_stream **out, const struct gn_id *to)
{
    const struct gn_member *member = gn_members_record(c->members, to);
    const struct gn_contact contact = {.id = *to,
                                       .addr = member ? member->addr : (struct gn_addr){.family = GN_ADDR_NONE}};
    struct channel_stream *st = new_stream(c, to);
    if (!st)
        return GN_E_NO_MEMORY;
    struct gn_links *links = gn_host_links(c->server->env->host);
    const enum gn_err err = gn_links_open(links, &st->link, &contact, GN_LINK_MEMBER, &channel_stream_ops, st);
    if (err) {
        free_stream(st);
        return err;
    }
    send_hello(st);
    *out = st;
    return GN_OK;
}

/* A stream that has ended is used until its `closed` callback, which then also reports the loss of these frames. */
static enum gn_err send_request(struct gn_channel *c, const struct gn_id *to, unsigned type, struct gn_slice body)
{
    GN_CHECK(!gn_id_eq(to, gn_host_id(c->server->env->host)));
    if (c->is_closed)
        return GN_E_CLOSED;
    if (gn_replica_refuses(c->replica, to))
        return GN_E_REFUSED;
    struct channel_stream *st = find_stream(c, to, false);
    /* After a new ticket, the peer would judge the requests of a busy stream by the old key for ever. */
    if (st && !gn_id_eq(&st->own_writer, gn_replica_writer(c->replica)))
        gn_link_abort(st->link, GN_LINK_DONE);
    const enum gn_err err = st ? GN_OK : open_stream(c, &st, to);
    return err ? err : send_frame(st, type, body);
}

enum gn_err gn_channel_send(struct gn_channel *c, const struct gn_id *to, enum gn_channel_protocol protocol,
                            struct gn_slice message)
{
    return send_request(c, to, FRAME_FIRST_PROTOCOL + (unsigned)protocol, message);
}

enum gn_err gn_channel_ping(struct gn_channel *c, const struct gn_id *to)
{
    return send_request(c, to, FRAME_PING, gn_slice_of(NULL, 0));
}

enum gn_err gn_channel_reply(struct gn_channel *c, const struct gn_id *to, enum gn_channel_protocol protocol,
                             struct gn_slice message)
{
    struct channel_stream *st = find_stream(c, to, true);
    return st ? send_frame(st, FRAME_FIRST_PROTOCOL + (unsigned)protocol, message) : GN_E_CLOSED;
}

struct gn_channel_status gn_channel_status(const struct gn_channel *c, const struct gn_id *peer, bool is_opener)
{
    const struct channel_stream *st = find_stream(c, peer, is_opener);
    if (!st)
        return (struct gn_channel_status){0};
    const bool is_open = st->peer.is_member && is_stream_live(st);
    return (struct gn_channel_status){.is_open = is_open,
                                      .heard_at = st->heard_at,
                                      .rtt = is_open ? gn_link_rtt(st->link) : 0,
                                      .pto = is_open ? gn_link_pto(st->link) : 0,
                                      .backlog = st->out.len};
}

/* ---- Startup and shutdown ---- */

struct gn_channel *gn_channel_new(struct gn_channel_server *s, struct gn_replica *replica, struct gn_members *members)
{
    struct gn_channel *c = gn_alloc_zeroed(s->env->alloc, 1, sizeof *c);
    if (!c)
        return NULL;
    *c = (struct gn_channel){.server = s, .replica = replica, .members = members};
    gn_list_init(&c->streams);
    gn_list_push_back(&s->channels, &c->node);
    return c;
}

void gn_channel_listen(struct gn_channel *c, enum gn_channel_protocol protocol,
                       const struct gn_channel_listener *listener)
{
    c->listeners[protocol] = *listener;
}

void gn_channel_interrupt(struct gn_channel *c)
{
    GN_LIST_FOR (n, &c->streams)
        gn_link_abort(GN_CONTAINER_OF(n, struct channel_stream, node)->link, GN_LINK_BUSY);
}

void gn_channel_close(struct gn_channel *c)
{
    c->is_closed = true;
    GN_LIST_FOR_SAFE (n, after, &c->streams) {
        struct channel_stream *st = GN_CONTAINER_OF(n, struct channel_stream, node);
        gn_link_drop(st->link, GN_LINK_SHUTDOWN);
        free_stream(st);
    }
}

void gn_channel_free(struct gn_channel *c)
{
    if (!c)
        return;
    gn_channel_close(c);
    gn_list_remove(&c->node);
    gn_alloc_free(c->server->env->alloc, c);
}

struct gn_channel_server *gn_channel_server_new(const struct gn_spaces_env *env)
{
    static const struct gn_link_protocol protocol = {
        .kind = GN_LINK_MEMBER, .is_bulk = true, .message_max = GN_TURN_HELLO, .admit = admit_stream};
    struct gn_channel_server *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    s->env = env;
    gn_list_init(&s->channels);
    gn_list_init(&s->streams);
    gn_alarm_init(&s->sweep, env->group, sweep_idle_streams, s);
    gn_alarm_init(&s->urge, env->group, urge_streams, s);
    gn_link_admission_start(&s->admission, gn_host_links(env->host), &protocol, s);
    return s;
}

void gn_channel_server_close(struct gn_channel_server *s)
{
    gn_link_admission_stop(&s->admission);
    GN_LIST_FOR (n, &s->channels)
        gn_channel_close(GN_CONTAINER_OF(n, struct gn_channel, node));
}

void gn_channel_server_free(struct gn_channel_server *s)
{
    if (!s)
        return;
    GN_CHECK(gn_list_is_empty(&s->channels) && s->streams_len == 0 && s->backlog == 0);
    gn_alloc_free(s->env->alloc, s);
}
