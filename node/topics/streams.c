/* node/topics/streams.c - frames, buffers and the life cycle of the gossip streams. */
#include "node/topics/streams.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "base/slice.h"
#include "overlay/gossip/frame.h"

#define LENGTH_BYTES 2U
/* A stream is full while this many bytes have not been sent. Further messages stay in the gossip engine, so that they
 * do not delay control frames, and are omitted if the peer receives them from another node. */
#define FULL_AT ((uint64_t)64 << 10)
#define POLL_INTERVAL GN_MS(4)
#define QUEUE_MAX (2048U * 1024U) /* A peer with more queued bytes than this is disconnected. */
/* Maximum number of queued bytes while the peer has not yet closed the previous stream. It is lower than QUEUE_MAX. */
#define ENDED_QUEUE_MAX (512U * 1024U)
#define WRITE_MAX 16384U            /* The most bytes that are passed to QUIC in one write. */
#define IDLE_BUFFER_MAX 4096U       /* An empty buffer is freed if its capacity exceeds this size. */
#define PARTIAL_INTERVAL GN_MS(500) /* While a frame takes longer to arrive, its progress is reported this often. */

/* One inbound or outbound stream. An outbound stream stays in `set->outbound` until both sides have ended it, so a
 * peer that never ends its streams cannot make this node open more of them. */
struct stream {
    struct gn_list_node node;
    struct gn_list_node unsent; /* Linked into `set->unsent` while queued bytes await the next flush. */
    struct gn_topic_streams *set;
    struct gn_link_stream *link;
    struct gn_contact peer;
    bool inbound;
    bool open;     /* True if this inbound stream has received data and the peer has not ended it. */
    bool replaced; /* True if the peer has moved to a new connection. The end of this stream is then not reported. */
    bool ending;   /* True if the gossip engine no longer needs this outbound stream. */
    bool ended;    /* True if this node has ended the stream. Frames queued since then wait for the next stream. */
    bool full;
    uint64_t queued_total;  /* Number of bytes that have ever been queued on this outbound stream. */
    uint64_t message_end;   /* The value of `queued_total` after the latest MESSAGE or BATCH frame. */
    uint64_t acked;         /* The number of bytes that the peer had acknowledged at the last check. */
    gn_time_us acked_at;    /* The time of the last check at which `acked` had grown. */
    gn_time_us partial_due; /* Further bytes of the incomplete frame are reported from this time on. */
    /* For an outbound stream, the queued bytes, starting at `at`. For an inbound stream, an incomplete frame. */
    uint8_t *bytes;
    size_t len, cap, at;
};

static bool reserve_stream_bytes(struct stream *s, size_t more)
{
    if (s->at > 0 && s->len + more > s->cap) {
        memmove(s->bytes, s->bytes + s->at, s->len - s->at);
        s->len -= s->at;
        s->at = 0;
    }
    return GN_ARRAY_RESERVE(s->set->config.alloc, &s->bytes, &s->cap, s->len + more, 1024U, SIZE_MAX) == GN_OK;
}

static void free_buffer(struct stream *s)
{
    gn_alloc_free(s->set->config.alloc, s->bytes);
    s->bytes = NULL;
    s->len = s->cap = s->at = 0;
}

static struct stream *stream_of(const struct gn_topic_streams *set, const struct gn_id *peer)
{
    struct stream **s = gn_map_get(&set->outbound, peer);
    return s ? *s : NULL;
}

/* Reports an event about `peer` to the gossip engine, which tracks peers and not streams. */
static void input_peer_event(struct gn_topic_streams *set, enum gn_gossip_input_type type,
                             const struct gn_contact *peer)
{
    struct gn_gossip_input in = {.type = type, .peer = *peer};
    if (!set->closing)
        (void)set->config.step(set->config.owner, &in);
}

static bool reopen_stream(struct stream *s);

static void on_closed(void *user, enum gn_err err)
{
    struct stream *s = user;
    struct gn_topic_streams *set = s->set;
    struct gn_contact peer = s->peer;
    bool current = stream_of(set, &peer.id) == s, wanted = current && !s->ending;
    if (err == GN_OK && !s->replaced && s->ended && s->at < s->len && reopen_stream(s))
        return;
    if (current)
        (void)gn_map_remove(&set->outbound, &peer.id);
    gn_list_remove(&s->node);
    gn_list_remove(&s->unsent);
    free_buffer(s);
    bool lost = !s->replaced && err != GN_OK && err != GN_E_CANCELLED;
    gn_alloc_free(set->config.alloc, s);
    if (lost) /* If the peer refused the stream, that still shows that it is alive. */
        set->config.on_contact(set->config.owner, &peer.id, err == GN_E_REFUSED);
    if (wanted || lost)
        input_peer_event(set, GN_GOSSIP_IN_DOWN, &peer);
}

/* ---- Sending ---- */

static void check_progress(struct stream *s)
{
    uint64_t in_flight = 0;
    const uint64_t unacked = s->len - s->at + gn_link_unacked(s->link, &in_flight);
    if (gn_link_stands(s->link) && s->acked + unacked < s->queued_total) {
        s->acked = s->queued_total - unacked;
        s->acked_at = gn_os_clock_now();
    }
}

static bool is_stream_full(const struct stream *s)
{
    uint64_t in_flight = 0;
    const uint64_t unacked = gn_link_unacked(s->link, &in_flight);
    return s->len - s->at + unacked > in_flight + FULL_AT;
}

static void end_when_sent(struct stream *s)
{
    if (!s->ending || s->ended || s->at < s->len)
        return;
    /* After GN_E_FULL, on_writable retries. After any other error, the stream is closed anyway. */
    s->ended = gn_link_write(s->link, gn_slice_of(NULL, 0), true) != GN_E_FULL;
}

static void on_writable(void *user)
{
    struct stream *s = user;
    if (s->ended)
        return;
    while (s->at < s->len) {
        size_t n = s->len - s->at < WRITE_MAX ? s->len - s->at : WRITE_MAX;
        if (gn_link_write(s->link, gn_slice_of(s->bytes + s->at, n), false))
            return; /* If the error is GN_E_FULL, QUIC calls this function again when there is capacity. */
        s->at += n;
    }
    s->at = s->len = 0;
    if (s->cap > IDLE_BUFFER_MAX)
        free_buffer(s);
    end_when_sent(s);
    if (s->full && is_stream_full(s)) {
        gn_alarm_within(&s->set->poll, POLL_INTERVAL);
    } else if (s->full) {
        s->full = false;
        input_peer_event(s->set, GN_GOSSIP_IN_ROOM, &s->peer);
    }
}

static void poll_full_streams(void *data)
{
    struct gn_topic_streams *set = data;
    GN_LIST_FOR (n, &set->all) { /* Streams are freed only by later callbacks of the event loop. */
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (s->full)
            on_writable(s);
    }
}

/* Aborts an outbound stream on which the peer sends data, because the protocol allows only an end of stream there. */
static void on_outbound_data(void *user, struct gn_slice data, bool fin)
{
    struct stream *s = user;
    (void)fin;
    if (data.len > 0)
        gn_link_abort(s->link, GN_LINK_BAD_REQUEST);
}

static const struct gn_link_stream_ops outbound_ops = {
    .data = on_outbound_data, .writable = on_writable, .closed = on_closed};

static struct stream *stream_new(struct gn_topic_streams *set, const struct gn_contact *peer)
{
    struct stream *s = gn_alloc_zeroed(set->config.alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    s->set = set;
    s->peer = *peer;
    gn_list_push_back(&set->all, &s->node);
    return s;
}

static void stream_free(struct stream *s)
{
    gn_list_remove(&s->node);
    gn_alloc_free(s->set->config.alloc, s);
}

static enum gn_err open_link(struct stream *s)
{
    return gn_links_open(s->set->config.links, &s->link, &s->peer, GN_LINK_GOSSIP, &outbound_ops, s);
}

/* Opens a new QUIC stream for the frames that were queued after the previous stream was ended. */
static bool reopen_stream(struct stream *s)
{
    if (s->set->closing || open_link(s) != GN_OK)
        return false;
    s->ended = false;
    on_writable(s);
    return true;
}

/* Opens an outbound stream to a peer. Returns NULL on failure. */
static struct stream *open_stream(struct gn_topic_streams *set, const struct gn_contact *to)
{
    struct stream *s = stream_new(set, to);
    if (!s)
        return NULL;
    enum gn_err err = gn_map_set(&set->outbound, &to->id, &s);
    if (!err) {
        err = open_link(s);
        if (err)
            (void)gn_map_remove(&set->outbound, &to->id);
    }
    if (!err)
        return s;
    GN_LOG(set->config.log, GN_LOG_DEBUG, "topics.open", GN_F_ID("peer", &to->id), GN_F_ERR("err", err));
    stream_free(s);
    return NULL;
}

static enum gn_err enqueue_frame(struct stream *s, struct gn_slice frame)
{
    uint8_t head[LENGTH_BYTES];
    if (s->len - s->at + LENGTH_BYTES + frame.len > (s->ended ? ENDED_QUEUE_MAX : QUEUE_MAX))
        return GN_E_FULL;
    if (!reserve_stream_bytes(s, LENGTH_BYTES + frame.len))
        return GN_E_NO_MEMORY;
    gn_store_u16(head, (uint16_t)frame.len);
    memcpy(s->bytes + s->len, head, LENGTH_BYTES);
    memcpy(s->bytes + s->len + LENGTH_BYTES, frame.data, frame.len);
    s->len += LENGTH_BYTES + frame.len;
    s->queued_total += LENGTH_BYTES + frame.len;
    if (frame.data[0] == GN_GOSSIP_MESSAGE || frame.data[0] == GN_GOSSIP_BATCH)
        s->message_end = s->queued_total;
    if (!gn_list_is_linked(&s->unsent))
        gn_list_push_back(&s->set->unsent, &s->unsent);
    return GN_OK;
}

void gn_topic_streams_send(struct gn_topic_streams *set, const struct gn_contact *to, struct gn_slice frame)
{
    struct stream *s = stream_of(set, &to->id);
    GN_CHECK(frame.len <= UINT16_MAX);
    if (!s)
        s = open_stream(set, to);
    if (s)
        s->ending = false;
    if (!s) {
        input_peer_event(set, GN_GOSSIP_IN_DOWN, to);
    } else if (enqueue_frame(s, frame) != GN_OK) {
        gn_link_abort(s->link, GN_LINK_BUSY); /* on_closed then reports the peer as down. */
    } else if (is_stream_full(s)) {
        /* Every frame repeats the report, because the engine forgets it when the peer stops being a neighbour. */
        s->full = true;
        input_peer_event(set, GN_GOSSIP_IN_FULL, to);
    }
}

void gn_topic_streams_flush(struct gn_topic_streams *set)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&set->unsent));)
        on_writable(GN_CONTAINER_OF(n, struct stream, unsent));
}

void gn_topic_streams_finish(struct gn_topic_streams *set, const struct gn_id *peer)
{
    struct stream *s = stream_of(set, peer);
    if (!s)
        return;
    s->ending = true;
    end_when_sent(s);
}

size_t gn_topic_streams_count_behind(const struct gn_topic_streams *set)
{
    size_t behind = 0;
    GN_LIST_FOR (n, &set->all) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (s->message_end == 0 || s->replaced)
            continue;
        check_progress(s);
        behind += s->acked < s->message_end;
    }
    return behind;
}

gn_time_us gn_topic_streams_progress_time(struct gn_topic_streams *set, const struct gn_id *peer)
{
    struct stream *s = stream_of(set, peer);
    if (s)
        check_progress(s);
    return s ? s->acked_at : 0;
}

/* ---- Receiving ---- */

/* Passes the complete frames at the start of *data to the gossip engine, and advances *data past them. Returns false
 * if a frame is malformed. */
static bool input_frames(struct stream *s, struct gn_slice *data)
{
    while (data->len >= LENGTH_BYTES) {
        size_t len = gn_load_u16(data->data);
        if (len == 0 || len > GN_GOSSIP_LONG_FRAME_MAX)
            return false;
        if (data->len < LENGTH_BYTES + len)
            return true;
        struct gn_gossip_input in = {
            .type = GN_GOSSIP_IN_FRAME, .peer = s->peer, .data = gn_slice_of(data->data + LENGTH_BYTES, len)};
        if (s->set->config.step(s->set->config.owner, &in) == GN_E_MALFORMED)
            return false;
        *data = gn_slice_of(data->data + LENGTH_BYTES + len, data->len - LENGTH_BYTES - len);
    }
    return true;
}

static void refuse_stream(struct stream *s)
{
    struct gn_topic_streams *set = s->set;
    struct gn_contact peer = s->peer;
    GN_LOG(set->config.log, GN_LOG_INFO, "topics.malformed", GN_F_ID("peer", &peer.id));
    gn_link_abort(s->link, GN_LINK_BAD_REQUEST);
    input_peer_event(set, GN_GOSSIP_IN_DOWN, &peer);
}

/* Drops the frames that were queued for the peer's previous connection. The stream is still ended properly, because
 * the peer may have lost only the connection and not its state. */
static void retire_stream(struct stream *s)
{
    s->replaced = s->ending = true;
    s->full = false;
    gn_list_remove(&s->unsent);
    free_buffer(s);
    end_when_sent(s);
}

/* Closes the peer's streams on connections other than that of `latest`. A peer sends on only one stream at a time.
 * If it starts a stream on a new connection without ending the old one, it has restarted or lost that connection,
 * and no longer treats this node as a neighbour. */
static void retire_older_streams(const struct stream *latest)
{
    struct gn_topic_streams *set = latest->set;
    struct gn_contact peer = latest->peer;
    bool restarted = false;
    GN_LIST_FOR_SAFE (n, after, &set->all) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (!s->open || s->replaced || !gn_id_eq(&s->peer.id, &peer.id) || gn_link_is_beside(s->link, latest->link))
            continue;
        s->replaced = restarted = true;
        gn_link_abort(s->link, GN_LINK_DONE);
    }
    struct stream *ours = stream_of(set, &peer.id);
    if (ours && (restarted || ours->ended) && !gn_link_is_beside(ours->link, latest->link)) {
        (void)gn_map_remove(&set->outbound, &peer.id);
        retire_stream(ours);
    }
    if (restarted)
        input_peer_event(set, GN_GOSSIP_IN_DOWN, &peer);
}

/* A long frame can take longer to arrive than the engine waits for a silent peer. */
static void report_partial_frame(struct stream *s, bool is_new)
{
    const gn_time_us now = gn_os_clock_now();
    if (!is_new && now < s->partial_due)
        return;
    s->partial_due = gn_time_add(now, PARTIAL_INTERVAL);
    if (!is_new)
        input_peer_event(s->set, GN_GOSSIP_IN_PARTIAL, &s->peer);
}

static void on_frames(void *user, struct gn_slice data, bool fin)
{
    struct stream *s = user;
    gn_link_consume(s->link, data.len);
    if (!s->open && data.len > 0) {
        retire_older_streams(s);
        s->open = true;
        s->set->config.on_contact(s->set->config.owner, &s->peer.id, true);
    }
    bool in_place = s->len == 0; /* Usually no partial frame is buffered, so the data can be parsed without a copy. */
    if (!in_place && reserve_stream_bytes(s, data.len)) {
        memcpy(s->bytes + s->len, data.data, data.len);
        s->len += data.len;
        data = gn_slice_of(s->bytes, s->len);
    } else if (!in_place) {
        refuse_stream(s); /* Memory ran out, and the stream cannot be parsed once bytes are missing. */
        return;
    }
    if (!input_frames(s, &data)) {
        refuse_stream(s);
        return;
    }
    if (in_place && data.len > 0 && !reserve_stream_bytes(s, data.len)) {
        refuse_stream(s);
        return;
    }
    const bool is_new_frame = data.len != s->len;
    if (data.len > 0 && is_new_frame)
        memmove(s->bytes, data.data, data.len);
    s->len = data.len;
    if (s->len > 0)
        report_partial_frame(s, is_new_frame);
    if (s->len == 0 && s->cap > IDLE_BUFFER_MAX)
        free_buffer(s);
    if (fin) {
        s->open = false;
        /* End this side too, so that the stream is closed. */
        (void)!gn_link_write(s->link, gn_slice_of(NULL, 0), true);
    }
}

static const struct gn_link_stream_ops inbound_ops = {.data = on_frames, .closed = on_closed};

/* Leaves only the newest inbound stream on the connection of `link`, because each can hold an unfinished frame. A peer
 * sends on one stream at a time, but the end of its previous stream may still be in flight. */
static void abort_surplus_streams(struct gn_topic_streams *set, const struct gn_link_stream *link)
{
    const struct stream *previous = NULL;
    GN_LIST_FOR (n, &set->all) {
        const struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (!s->inbound || !gn_link_is_beside(s->link, link))
            continue;
        if (previous)
            gn_link_abort(previous->link, GN_LINK_BUSY);
        previous = s;
    }
}

static void *on_accept(void *owner, struct gn_link_stream *link, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **ops)
{
    struct gn_topic_streams *set = owner;
    struct stream *s = set->closing ? NULL : stream_new(set, peer);
    if (s) {
        abort_surplus_streams(set, link);
        s->link = link;
        s->inbound = true;
    }
    *ops = &inbound_ops;
    return s;
}

void gn_topic_streams_init(struct gn_topic_streams *set, const struct gn_topic_streams_config *config)
{
    *set = (struct gn_topic_streams){.config = *config};
    gn_list_init(&set->all);
    gn_list_init(&set->unsent);
    gn_alarm_init(&set->poll, config->group, poll_full_streams, set);
    gn_map_init(&set->outbound, set->config.alloc, GN_ID_BYTES, sizeof(struct stream *), 0);
    gn_links_serve(set->config.links, GN_LINK_GOSSIP, on_accept, set);
}

void gn_topic_streams_close(struct gn_topic_streams *set)
{
    set->closing = true;
    gn_links_serve(set->config.links, GN_LINK_GOSSIP, NULL, NULL);
    /* Send the pending frames, which announce that this node leaves its topics, before the streams are dropped. */
    gn_links_pump(set->config.links);
    for (struct gn_list_node *n; (n = gn_list_first(&set->all));) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        gn_link_drop(s->link, GN_LINK_SHUTDOWN);
        free_buffer(s);
        stream_free(s);
    }
    gn_map_fini(&set->outbound);
}
