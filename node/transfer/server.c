/* node/transfer/server.c - distributes buffers among streams, sends them, and resets the streams that are not read. */
#include "node/transfer/server.h"

#include "base/os_clock.h"
#include "transport/budget/budget.h"

#define TICK GN_MS(100)
#define UNREAD_TIMEOUT GN_SECONDS(20) /* A stream whose peer reads nothing for this long is reset. */
#define UNREAD_TIMEOUT_LIMITED GN_MINUTES(5)
/* While other streams wait for buffers, a peer has this long to read PACE bytes for each buffer that it occupies. */
#define SLOW_READ_TIMEOUT GN_SECONDS(5)
#define PACE ((uint64_t)8U * 1024U)
#define COPIED_MAX ((uint64_t)64U * 1024U) /* Unacknowledged bytes that a stream may have without lending a buffer. */

bool gn_transfer_stream_is_open(const struct gn_transfer_stream *s)
{
    return s->link && !gn_link_is_over(s->link);
}

/* ---- distributing buffers among streams ---- */

/* Returns the number of further buffers that the streams of the stream's peer may take. */
static size_t peer_allowance(const struct gn_transfer_stream *s)
{
    size_t left = s->server->protocol->bufs_max / 2U;
    GN_LIST_FOR (at, &s->server->streams) {
        const struct gn_transfer_stream *other = GN_CONTAINER_OF(at, struct gn_transfer_stream, node);
        const size_t held = gn_id_eq(&other->peer, &s->peer) ? other->lent + other->bufs_len : 0;
        GN_CHECK(held <= left);
        left -= held;
    }
    return left;
}

static struct gn_transfer_stream *find_held_back(const struct gn_transfer_stream *s)
{
    GN_LIST_FOR (at, &s->server->held_back) {
        struct gn_transfer_stream *other = GN_CONTAINER_OF(at, struct gn_transfer_stream, starved);
        if (gn_id_eq(&other->peer, &s->peer))
            return other;
    }
    return NULL;
}

/* Resumes the streams that wait because of the peer's buffer limit, as long as the peer may use at least `least`
 * more buffers. */
static void feed_peer(const struct gn_transfer_stream *s, size_t least)
{
    for (struct gn_transfer_stream *next; (next = find_held_back(s)) && peer_allowance(s) >= least;) {
        gn_list_remove(&next->starved);
        next->turn = true;
        gn_transfer_stream_pump(next);
        next->turn = false;
    }
}

static void feed_starved(struct gn_transfer_server *server)
{
    while (server->bufs_lent < server->protocol->bufs_max) {
        struct gn_list_node *n = gn_list_pop_front(&server->starved);
        if (!n)
            return;
        struct gn_transfer_stream *s = GN_CONTAINER_OF(n, struct gn_transfer_stream, starved);
        s->fed = true;
        gn_transfer_stream_pump(s);
        s->fed = false;
        if (gn_list_last(&server->starved) == &s->starved)
            /* The stream was queued again although the buffer limit was not reached, which means that memory has run
             * out. */
            return;
    }
}

/* Continues the waiting streams after `s` has released buffers. */
static void feed_waiting(const struct gn_transfer_stream *s)
{
    /* The peer's streams wait until a whole read is possible, because a smaller read costs just as much. */
    feed_peer(s, s->server->protocol->read_bufs);
    feed_starved(s->server);
}

static void give_buf(struct gn_transfer_server *server, struct gn_transfer_buf *b)
{
    GN_CHECK(server->bufs_lent > 0);
    server->bufs_lent--;
    gn_transfer_buf_give(server->buffers, b);
}

void gn_transfer_stream_drop_bufs(struct gn_transfer_stream *s)
{
    GN_CHECK(!s->done);
    if (s->bufs_len == 0)
        return;
    while (s->bufs_len > 0)
        give_buf(s->server, s->bufs[--s->bufs_len]);
    feed_waiting(s);
}

bool gn_transfer_stream_take_bufs(struct gn_transfer_stream *s, uint64_t left)
{
    struct gn_transfer_server *server = s->server;
    const bool others_first = !s->fed && !gn_list_is_empty(&server->starved);
    const size_t allowance = peer_allowance(s);
    GN_CHECK(s->bufs_len == 0 && !s->done);
    gn_alarm_within(&server->tick, TICK);
    if (allowance == 0 || (!s->turn && !s->fed && find_held_back(s))) {
        gn_list_push_back(&server->held_back, &s->starved);
        return false;
    }
    const size_t most = allowance < server->protocol->read_bufs ? allowance : server->protocol->read_bufs;
    while (!others_first && s->bufs_len < most && left > 0 && server->bufs_lent < server->protocol->bufs_max) {
        struct gn_transfer_buf *b = gn_transfer_buf_take(server->buffers);
        if (!b)
            break;
        b->len = left < server->buffers->size ? (size_t)left : server->buffers->size;
        left -= b->len;
        s->bufs[s->bufs_len++] = b;
        server->bufs_lent++;
    }
    if (s->bufs_len == 0)
        gn_list_push_back(&server->starved, &s->starved);
    return s->bufs_len > 0;
}

/* ---- peers that do not read ---- */

/* Returns the number of the stream's buffers that wait for the peer. */
static unsigned count_unread(const struct gn_transfer_stream *s)
{
    return s->lent + (s->done ? 0 : s->bufs_len);
}

static void note_active(struct gn_transfer_stream *s)
{
    s->active_at = gn_os_clock_now();
    gn_list_move_back(&s->server->streams, &s->node);
}

/* Records that the peer is reading fast enough, or has nothing to read. */
static void note_progress(struct gn_transfer_stream *s)
{
    note_active(s);
    s->paced_at = s->active_at;
    s->read = 0;
}

/* Records that `len` bytes were passed to QUIC. The peer's time starts now if it had nothing to read. */
static void note_sent(struct gn_transfer_stream *s, size_t len)
{
    if (s->unacked == 0)
        s->active_at = gn_os_clock_now();
    s->unacked += len;
    gn_alarm_within(&s->server->tick, TICK);
}

bool gn_transfer_stream_may_copy(const struct gn_transfer_stream *s)
{
    uint64_t in_flight = 0;
    const uint64_t size = s->server->buffers->size;
    /* The additional eighth covers the heads of the lent buffers. */
    return gn_link_unacked(s->link, &in_flight) < COPIED_MAX + s->lent * (size + size / 8U);
}

/* Detects that peers are reading by checking whether each stream has fewer unacknowledged bytes. Waiting for
 * released buffers is not enough, because a slow peer can take minutes to read one. */
static void note_readers(struct gn_transfer_server *server)
{
    GN_LIST_FOR_SAFE (n, after, &server->streams) {
        struct gn_transfer_stream *s = GN_CONTAINER_OF(n, struct gn_transfer_stream, node);
        uint64_t in_flight = 0;
        const uint64_t unacked = s->link ? gn_link_unacked(s->link, &in_flight) : 0;
        if (unacked < s->unacked) {
            s->read += s->unacked - unacked;
            note_active(s);
            if (s->read >= s->lent * PACE)
                note_progress(s);
        }
        s->unacked = unacked;
    }
}

/* Returns true if the peer reads nothing, or reads too slowly while other streams wait. The timeout is longer while
 * this node's upload limit delays the data, because the peer's speed cannot be measured then. */
static bool is_not_reading(const struct gn_transfer_stream *s, gn_time_us now)
{
    const struct gn_budget *budget = s->server->budget;
    if (!gn_transfer_stream_is_open(s) || (count_unread(s) == 0 && s->unacked == 0))
        return false;
    if (budget && gn_budget_binds(budget, GN_BUDGET_UP, now))
        return gn_time_sub(now, s->active_at) >= UNREAD_TIMEOUT_LIMITED;
    const bool crowded = count_unread(s) > 0 && !gn_list_is_empty(&s->server->starved);
    return gn_time_sub(now, s->active_at) >= UNREAD_TIMEOUT ||
           (crowded && gn_time_sub(now, s->paced_at) >= SLOW_READ_TIMEOUT);
}

/* Resets at most one stream that is not being read, because its buffers may be enough for the waiting streams. */
static void end_unread_stream(struct gn_transfer_server *server, gn_time_us now)
{
    GN_LIST_FOR (n, &server->streams) {
        struct gn_transfer_stream *s = GN_CONTAINER_OF(n, struct gn_transfer_stream, node);
        if (is_not_reading(s, now)) {
            GN_LOG(server->log, GN_LOG_INFO, "files.serve.deaf", GN_F_ID("peer", &s->peer));
            gn_link_abort(s->link, GN_LINK_BUSY);
            return;
        }
    }
}

static void on_server_tick(void *data)
{
    struct gn_transfer_server *server = data;
    const gn_time_us now = gn_os_clock_now();
    note_readers(server);
    end_unread_stream(server, now);
    feed_starved(server);
    GN_LIST_FOR (n, &server->held_back) {
        struct gn_transfer_stream *s = GN_CONTAINER_OF(n, struct gn_transfer_stream, starved);
        if (peer_allowance(s) == 0)
            continue;
        feed_peer(s, 1);
        break; /* feed_peer has changed the list, so other peers wait for the next tick. */
    }
    GN_LIST_FOR_SAFE (n, after, &server->streams) {
        struct gn_transfer_stream *s = GN_CONTAINER_OF(n, struct gn_transfer_stream, node);
        gn_transfer_stream_pump(s); /* No event reports that copied replies were acknowledged. */
        if (server->protocol->tick && gn_transfer_stream_is_open(s))
            server->protocol->tick(s, now);
        if (s->done || count_unread(s) > 0 || s->unacked > 0 || gn_list_is_linked(&s->starved))
            gn_alarm_within(&server->tick, TICK);
    }
}

/* ---- ending a stream ---- */

/* Releases the resources of a closed stream without a job. Frees the stream once QUIC has released its buffers. */
static void free_stream_if_over(struct gn_transfer_stream *s)
{
    const struct gn_transfer_server *server = s->server;
    if (s->link || s->done)
        return;
    gn_list_remove(&s->starved);
    gn_transfer_stream_drop_bufs(s);
    if (s->queue.items)
        server->protocol->release(s);
    gn_alloc_free(server->alloc, s->queue.items);
    s->queue.items = NULL;
    if (s->lent > 0)
        return;
    gn_list_remove(&s->node);
    gn_alloc_free(server->alloc, s);
}

/* Updates the field `siblings` of all streams of the stream's peer. */
static void count_siblings(const struct gn_transfer_stream *s)
{
    unsigned count = 0;
    GN_LIST_FOR (n, &s->server->streams) {
        const struct gn_transfer_stream *other = GN_CONTAINER_OF(n, struct gn_transfer_stream, node);
        count += gn_transfer_stream_is_open(other) && gn_id_eq(&other->peer, &s->peer);
    }
    GN_LIST_FOR (n, &s->server->streams) {
        struct gn_transfer_stream *other = GN_CONTAINER_OF(n, struct gn_transfer_stream, node);
        if (gn_id_eq(&other->peer, &s->peer))
            other->siblings = count;
    }
}

static void on_stream_closed(void *user, enum gn_err err)
{
    struct gn_transfer_stream *s = user;
    (void)err;
    s->link = NULL;
    count_siblings(s);
    free_stream_if_over(s);
}

void gn_transfer_server_close(struct gn_transfer_server *server)
{
    GN_LIST_FOR (n, &server->streams) {
        struct gn_transfer_stream *s = GN_CONTAINER_OF(n, struct gn_transfer_stream, node);
        if (s->link)
            gn_link_drop(s->link, GN_LINK_SHUTDOWN);
        s->link = NULL;
        /* The shutdown does not wait for these buffers, because a dead peer would never acknowledge them. */
        for (struct gn_list_node *b; (b = gn_list_pop_front(&s->lent_bufs)); s->lent--, server->bufs_lent--)
            gn_transfer_buf_abandon(server->buffers, GN_CONTAINER_OF(b, struct gn_transfer_buf, node));
    }
    GN_LIST_FOR_SAFE (n, after, &server->streams)
        free_stream_if_over(GN_CONTAINER_OF(n, struct gn_transfer_stream, node));
}

/* ---- frames ---- */

static enum gn_err copy_to_quic(struct gn_transfer_stream *s, struct gn_slice bytes)
{
    const enum gn_err err = gn_link_write(s->link, bytes, false);
    if (!err)
        note_sent(s, bytes.len);
    return err;
}

enum gn_link_code gn_transfer_stream_accept_offer(struct gn_transfer_stream *s, const uint8_t name[32])
{
    GN_CHECK(!s->has_offer);
    if (memcmp(name, GN_FRAMES_OFFER, GN_FRAMES_OFFER_FLAGS_AT) != 0)
        return GN_LINK_BAD_REQUEST;
    s->has_offer = true;
    s->allows_compression = !s->server->no_compression && (name[GN_FRAMES_OFFER_FLAGS_AT] & GN_FRAMES_OFFER_ZSTD);
    return copy_to_quic(s, gn_slice_str(GN_FRAMES_ACCEPT)) ? GN_LINK_INTERNAL : GN_LINK_DONE;
}

enum gn_err gn_transfer_stream_write(struct gn_transfer_stream *s, struct gn_slice bytes)
{
    GN_CHECK(s->has_offer);
    /* The frame needs a single write, because the header alone could fill the send buffer. */
    uint8_t *frame = gn_alloc_resize(s->server->alloc, NULL, GN_FRAMES_HEADER + bytes.len);
    if (!frame)
        return GN_E_NO_MEMORY;
    gn_frames_write_header(frame, bytes.len, bytes.len);
    memcpy(frame + GN_FRAMES_HEADER, bytes.data, bytes.len);
    const enum gn_err err = copy_to_quic(s, gn_slice_of(frame, GN_FRAMES_HEADER + bytes.len));
    gn_alloc_free(s->server->alloc, frame);
    return err;
}

bool gn_transfer_stream_has_compressed_enough(const struct gn_transfer_stream *s)
{
    uint64_t in_flight = 0;
    const uint64_t unacked = s->has_shrunk ? gn_link_unacked(s->link, &in_flight) : 0;
    return unacked > 3U * in_flight;
}

static void run_compression(struct gn_job *job)
{
    const struct gn_transfer_stream *s = GN_CONTAINER_OF(job, struct gn_transfer_stream, job);
    for (unsigned i = 0; i < s->bufs_len; i++) {
        struct gn_transfer_buf *b = s->bufs[i];
        b->framed_len = gn_frames_compress(b->data - GN_FRAMES_HEADER, b->framed_len, &s->cuts, s->server->alloc);
    }
}

static void on_compressed(struct gn_transfer_stream *s)
{
    uint64_t in_flight = 0;
    const uint64_t unacked = gn_link_unacked(s->link, &in_flight);
    struct gn_transfer_backoff_sample job = {.started_at = s->compress_at,
                                             .ended_at = gn_os_clock_now(),
                                             .acked = s->compress_unacked > unacked ? s->compress_unacked - unacked : 0,
                                             .unsent = unacked - in_flight};
    for (unsigned i = 0; i < s->bufs_len; i++) {
        const size_t saved = GN_FRAMES_HEADER + s->bufs[i]->len - s->bufs[i]->framed_len;
        job.input += s->bufs[i]->len;
        s->server->saved_bytes += saved;
        s->has_shrunk = s->has_shrunk || saved > 0;
    }
    gn_transfer_backoff_record(&s->backoff, &job);
}

/* Turns newly filled buffers into frames. Returns false if the stream must wait for their compression. */
static bool frame_bufs(struct gn_transfer_stream *s)
{
    if (s->bufs_len == 0 || s->bufs[0]->len == 0 || s->bufs[0]->framed_len > 0)
        return true;
    const bool may_compress =
        s->allows_compression && !gn_transfer_backoff_is_local(gn_link_addr(s->link), s->server->budget);
    bool may_shrink = false;
    uint64_t bytes = 0, in_flight = 0;
    for (unsigned i = 0; i < s->bufs_len; i++) {
        struct gn_transfer_buf *b = s->bufs[i];
        gn_frames_write_header(b->data - GN_FRAMES_HEADER, b->len, b->len);
        b->framed_len = GN_FRAMES_HEADER + b->len;
        bytes += b->len;
        /* A sample across a cut would let one file decide whether another file is compressed. */
        may_shrink =
            may_shrink || (may_compress && (s->cuts.len > 0 || gn_frames_may_shrink(gn_slice_of(b->data, b->len))));
    }
    s->has_shrunk = false;
    if (!gn_transfer_backoff_admit(&s->backoff, bytes) || !may_shrink)
        return true;
    s->compress_at = gn_os_clock_now();
    s->compress_unacked = gn_link_unacked(s->link, &in_flight);
    gn_transfer_stream_start_job(s, GN_JOB_NORMAL, run_compression, on_compressed);
    return false;
}

/* ---- replies ---- */

static void on_released(struct gn_link_lend *lend)
{
    struct gn_transfer_buf *b = GN_CONTAINER_OF(lend, struct gn_transfer_buf, lend);
    struct gn_transfer_stream *s = b->owner;
    GN_CHECK(s->lent > 0);
    s->lent--;
    gn_list_remove(&b->node);
    give_buf(s->server, b);
    if (s->link)
        note_progress(s);
    gn_transfer_stream_pump(s);
    feed_waiting(s);
    free_stream_if_over(s);
}

/* Passes the stream's first buffer to QUIC. */
static enum gn_err send_first_buf(struct gn_transfer_stream *s)
{
    struct gn_transfer_buf *b = s->bufs[0];
    const struct gn_slice bytes =
        b->framed_len > 0 ? gn_slice_of(b->data - GN_FRAMES_HEADER, b->framed_len) : gn_slice_of(b->data, b->len);
    const bool copy = b->len <= s->server->protocol->copy_max && gn_transfer_stream_may_copy(s);
    b->owner = s;
    b->lend.released = on_released;
    const enum gn_err err = copy ? gn_link_write(s->link, bytes, false) : gn_link_lend(s->link, bytes, &b->lend);
    if (err)
        return err;
    if (s->lent == 0)
        note_progress(s);
    note_sent(s, bytes.len);
    memmove(s->bufs, s->bufs + 1, --s->bufs_len * sizeof s->bufs[0]);
    if (copy) {
        give_buf(s->server, b);
        feed_waiting(s);
    } else {
        gn_list_push_back(&s->lent_bufs, &b->node);
        s->lent++;
    }
    return GN_OK;
}

/* Passes the head and the buffers to QUIC. Returns false if the stream has failed, or must wait for compression or
 * for space in its send buffer. */
static bool send_replies(struct gn_transfer_stream *s)
{
    if (!frame_bufs(s))
        return false;
    s->cuts.len = 0;
    enum gn_err err = s->head.len > 0 ? gn_transfer_stream_write(s, s->head) : GN_OK;
    if (!err)
        s->head.len = 0;
    while (!err && s->bufs_len > 0)
        err = send_first_buf(s);
    if (err && err != GN_E_FULL)
        gn_link_abort(s->link, GN_LINK_INTERNAL);
    return !err;
}

void gn_transfer_stream_pump(struct gn_transfer_stream *s)
{
    while (gn_transfer_stream_is_open(s) && !s->done && !gn_list_is_linked(&s->starved) && send_replies(s)) {
        if (s->working || s->queue.len > 0) {
            if (s->server->protocol->serve(s))
                continue;
        } else if (s->ended) {
            const enum gn_err err = gn_link_write(s->link, gn_slice_of(NULL, 0), true);
            s->ended = err == GN_E_FULL;
            if (err && err != GN_E_FULL)
                gn_link_abort(s->link, GN_LINK_INTERNAL);
        }
        return;
    }
}

static void on_job_done(struct gn_job *job)
{
    struct gn_transfer_stream *s = GN_CONTAINER_OF(job, struct gn_transfer_stream, job);
    void (*done)(struct gn_transfer_stream *) = s->done;
    s->done = NULL;
    if (gn_transfer_stream_is_open(s))
        done(s);
    gn_transfer_stream_pump(s);
    free_stream_if_over(s);
}

void gn_transfer_stream_start_job(struct gn_transfer_stream *s, enum gn_job_class job_class,
                                  void (*run)(struct gn_job *), void (*done)(struct gn_transfer_stream *))
{
    GN_CHECK(!s->done && gn_transfer_stream_is_open(s));
    s->done = done;
    gn_alarm_within(&s->server->tick, TICK);
    gn_job_start(&s->job, s->server->group, job_class, run, on_job_done);
}

/* ---- requests ---- */

static void on_requests(void *user, struct gn_slice data, bool fin)
{
    struct gn_transfer_stream *s = user;
    const struct gn_transfer_protocol *protocol = s->server->protocol;
    enum gn_link_code code = GN_LINK_DONE;
    gn_link_consume(s->link, data.len);
    while (code == GN_LINK_DONE && data.len > 0 && gn_collect_feed(&s->in, &data)) {
        code = protocol->parse(s, s->in_bytes);
        gn_collect_begin(&s->in, s->in_bytes, protocol->encoded_size);
    }
    if (count_unread(s) == 0 && s->unacked == 0)
        note_progress(s);
    s->ended = s->ended || fin;
    if (code != GN_LINK_DONE || (fin && s->in.got > 0))
        gn_link_abort(s->link, code != GN_LINK_DONE ? code : GN_LINK_BAD_REQUEST);
    gn_transfer_stream_pump(s);
}

static void on_stream_writable(void *user)
{
    gn_transfer_stream_pump(user);
}

/* Resets the least recently active stream if there are too many. If another peer has clearly more streams than that
 * stream's peer, the peer with the most streams loses its least recently active stream instead. */
static void end_surplus_stream(struct gn_transfer_server *server)
{
    const struct gn_transfer_stream *oldest = NULL, *largest = NULL;
    size_t open = 0;
    GN_LIST_FOR (n, &server->streams) {
        const struct gn_transfer_stream *s = GN_CONTAINER_OF(n, struct gn_transfer_stream, node);
        if (!gn_transfer_stream_is_open(s))
            continue;
        if (open++ == 0)
            oldest = s;
        if (!largest || s->siblings > largest->siblings)
            largest = s;
    }
    if (oldest && open > server->protocol->streams_max)
        gn_link_abort((largest->siblings >= oldest->siblings + 2U ? largest : oldest)->link, GN_LINK_BUSY);
}

static const struct gn_link_stream_ops stream_ops = {
    .data = on_requests, .writable = on_stream_writable, .closed = on_stream_closed};

struct gn_transfer_stream *gn_transfer_server_adopt(struct gn_transfer_server *server, struct gn_link_stream *link)
{
    const struct gn_transfer_protocol *protocol = server->protocol;
    struct gn_transfer_stream *s = gn_alloc_zeroed(server->alloc, 1, protocol->stream_size);
    void *items = s ? gn_alloc_resize(server->alloc, NULL, protocol->requests_max * protocol->request_size) : NULL;
    if (!items) {
        gn_alloc_free(server->alloc, s);
        gn_link_abort(link, GN_LINK_BUSY);
        return NULL;
    }
    *s = (struct gn_transfer_stream){
        .queue = {.items = items, .item_size = protocol->request_size, .cap = protocol->requests_max},
        .server = server,
        .link = link,
        .peer = gn_link_peer(link)->id};
    gn_list_init(&s->lent_bufs);
    gn_collect_begin(&s->in, s->in_bytes, protocol->encoded_size);
    note_progress(s);
    gn_link_hand_over(link, &stream_ops, s);
    count_siblings(s);
    end_surplus_stream(server);
    return s;
}

static void *accept_stream(void *server, struct gn_link_stream *link, const struct gn_contact *peer,
                           const struct gn_link_stream_ops **ops)
{
    (void)peer;
    *ops = &stream_ops;
    return gn_transfer_server_adopt(server, link);
}

void gn_transfer_server_listen(struct gn_transfer_server *server, struct gn_links *links, enum gn_link_kind kind)
{
    gn_links_serve(links, kind, accept_stream, server);
}

void gn_transfer_server_init(struct gn_transfer_server *server)
{
    GN_CHECK(server->protocol->encoded_size <= GN_TRANSFER_REQUEST_MAX &&
             server->protocol->read_bufs <= GN_TRANSFER_READ_BUFS);
    gn_list_init(&server->streams);
    gn_list_init(&server->starved);
    gn_list_init(&server->held_back);
    gn_alarm_init(&server->tick, server->group, on_server_tick, server);
}
