/* node/topics/streams.c - frames, buffers and the life cycle of the gossip streams. */
#include "node/topics/streams.h"

#include <string.h>

#include "base/check.h"
#include "base/slice.h"

#define LENGTH_BYTES 2U
#define FULL_AT (256U * 1024U)         /* bytes that wait: the engine only announces messages from here on */
#define QUEUE_MAX (2048U * 1024U)      /* more: the peer is as good as gone */
#define ENDED_QUEUE_MAX (512U * 1024U) /* and so with less when it never ends the last stream, as strangers may */
#define WRITE_MAX 16384U               /* that is offered to QUIC at once */
#define IDLE_BUFFER_MAX 4096U          /* of an empty buffer */

/* One direction. Those that we send on are in t->streams, one for each peer, until both sides have ended them: a peer
 * that never does, or allows us no streams, cannot make us open more. */
struct stream {
    struct gn_list_node node;
    struct gn_list_node unsent; /* has bytes that were not offered to QUIC yet */
    struct gn_topic_streams *set;
    struct gn_link_stream *link;
    struct gn_contact peer;
    bool open;     /* inbound: the peer has said something on it, and not ended it */
    bool replaced; /* the peer has begun anew on another connection: whatever becomes of this one is no news */
    bool ending;   /* the engine needs it no more */
    bool ended;    /* we have ended it: what waits goes on the next one */
    bool full;
    uint8_t *bytes; /* outbound: what waits, from `at` on; inbound: a frame that has begun */
    size_t len, cap, at;
};

static bool reserve_stream_bytes(struct stream *s, size_t more)
{
    if (s->at > 0 && s->len + more > s->cap) {
        memmove(s->bytes, s->bytes + s->at, s->len - s->at);
        s->len -= s->at;
        s->at = 0;
    }
    if (s->len + more <= s->cap)
        return true;
    size_t cap = s->cap ? s->cap : 1024U;
    while (cap < s->len + more)
        cap *= 2U;
    uint8_t *bytes = gn_alloc_resize(s->set->config.alloc, s->bytes, cap);
    if (!bytes)
        return false;
    s->bytes = bytes;
    s->cap = cap;
    return true;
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

/* Tells the engine: it does not hear of streams, only of peers. */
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
    if (lost) /* a peer that refuses is there */
        set->config.on_contact(set->config.owner, &peer.id, err == GN_E_REFUSED);
    if (wanted || lost)
        input_peer_event(set, GN_GOSSIP_IN_DOWN, &peer);
}

/* ---- Sending ---- */

static void end_when_sent(struct stream *s)
{
    if (!s->ending || s->ended || s->at < s->len)
        return;
    /* FULL: we are called again. After other errors its end comes all the same. */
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
            return; /* FULL: we are called again */
        s->at += n;
    }
    s->at = s->len = 0;
    if (s->cap > IDLE_BUFFER_MAX)
        free_buffer(s);
    end_when_sent(s);
    if (s->full) {
        s->full = false;
        input_peer_event(s->set, GN_GOSSIP_IN_ROOM, &s->peer);
    }
}

/* The side that opened a stream reads nothing from it but its end. */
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

/* The next stream for what came after the end of the last one. */
static bool reopen_stream(struct stream *s)
{
    if (s->set->closing || open_link(s) != GN_OK)
        return false;
    s->ended = false;
    on_writable(s);
    return true;
}

/* NULL: it cannot be. */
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
        gn_link_abort(s->link, GN_LINK_BUSY); /* its end tells the engine */
    } else if (!s->full && s->len - s->at > FULL_AT) {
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

/* ---- Receiving ---- */

/* Gives the whole frames at the front of *data to the engine. False: the peer broke the rules. */
static bool input_frames(struct stream *s, struct gn_slice *data)
{
    while (data->len >= LENGTH_BYTES) {
        size_t len = gn_load_u16(data->data);
        if (len == 0 || len > GN_GOSSIP_FRAME_MAX)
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

/* What waited for the node of before is dropped. The end is said all the same: that node may live, and only its
 * connection be lost. */
static void retire_stream(struct stream *s)
{
    s->replaced = s->ending = true;
    s->full = false;
    gn_list_remove(&s->unsent);
    free_buffer(s);
    end_when_sent(s);
}

/* A peer sends on one stream at a time. When it begins another on a new connection before the end of the last one, it
 * has crashed, or lost that connection: it does not know any more what we were to each other. */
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

static void on_frames(void *user, struct gn_slice data, bool fin)
{
    struct stream *s = user;
    gn_link_consume(s->link, data.len);
    if (!s->open && data.len > 0) {
        retire_older_streams(s);
        s->open = true;
        s->set->config.on_contact(s->set->config.owner, &s->peer.id, true);
    }
    bool in_place = s->len == 0; /* nearly always: nothing is copied */
    if (!in_place && reserve_stream_bytes(s, data.len)) {
        memcpy(s->bytes + s->len, data.data, data.len);
        s->len += data.len;
        data = gn_slice_of(s->bytes, s->len);
    } else if (!in_place) {
        refuse_stream(s); /* no memory: what follows would make no sense */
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
    if (data.len > 0)
        memmove(s->bytes, data.data, data.len);
    s->len = data.len;
    if (s->len == 0 && s->cap > IDLE_BUFFER_MAX)
        free_buffer(s);
    if (fin) {
        s->open = false;
        (void)!gn_link_write(s->link, gn_slice_of(NULL, 0), true); /* so that it ends on both sides */
    }
}

static const struct gn_link_stream_ops inbound_ops = {.data = on_frames, .closed = on_closed};

static void *on_accept(void *owner, struct gn_link_stream *link, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **ops)
{
    struct gn_topic_streams *set = owner;
    struct stream *s = set->closing ? NULL : stream_new(set, peer);
    if (s)
        s->link = link;
    *ops = &inbound_ops;
    return s;
}

void gn_topic_streams_init(struct gn_topic_streams *set, const struct gn_topic_streams_config *config)
{
    *set = (struct gn_topic_streams){.config = *config};
    gn_list_init(&set->all);
    gn_list_init(&set->unsent);
    gn_map_init(&set->outbound, set->config.alloc, GN_ID_BYTES, sizeof(struct stream *), 0);
    gn_links_serve(set->config.links, GN_LINK_GOSSIP, on_accept, set);
}

void gn_topic_streams_close(struct gn_topic_streams *set)
{
    set->closing = true;
    gn_links_serve(set->config.links, GN_LINK_GOSSIP, NULL, NULL);
    gn_links_pump(set->config.links); /* goodbyes leave before the streams end */
    for (struct gn_list_node *n; (n = gn_list_first(&set->all));) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        gn_link_drop(s->link, GN_LINK_SHUTDOWN);
        free_buffer(s);
        stream_free(s);
    }
    gn_map_fini(&set->outbound);
}
