/* node/files/server.c - reads requested ranges on worker threads, and lends the buffers to QUIC.
 *
 * A stream has one read in progress, and lends QUIC as many buffers as its send buffer holds. The next data is
 * therefore read while earlier data is in flight. One read fills READ_BUFS buffers, because waking a thread costs as
 * much as reading a buffer. Consecutive requests for small files are bundled into one job and one buffer.
 *
 * All streams together may use GN_FILES_SERVER_BUFS buffers, and the streams of one peer may use half of them.
 * Streams wait for free buffers in FIFO order, so that every download makes progress. A stream whose peer stops
 * reading is reset.
 */
#include "node/files/server.h"

#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "overlay/files/wire.h"
#include "transport/budget/budget.h"

#define READ_BUFS 4U /* Number of buffers that one job fills, 1 MiB in total. */

/* Maximum number of blocks of a file, 16 GiB in total, for which the server remembers who received them. Requests
 * for later blocks are never redirected to other downloaders. */
#define SENT_BLOCKS_MAX 4096U

#define BUNDLE_MAX 16U /* Maximum number of replies that one job reads. */

/* The requests for complete small files at the front of a stream's queue, which one job answers. */
struct bundle {
    /* `done` counts the replies that were read. If it is less than `len`, the next file could not be read. */
    unsigned len, done;
    struct gn_blob_entry entries[BUNDLE_MAX];
    bool proofs[BUNDLE_MAX];
};

struct stream {
    struct gn_list_node node;    /* The node in server->streams. */
    struct gn_list_node starved; /* The node in server->starved or server->held_back. */
    struct gn_id peer;
    /* True if the stream was just removed from server->starved, so it may get buffers before the other waiting
     * streams. */
    bool fed;
    /* True if the stream was just removed from server->held_back, so it may get buffers before the other streams of
     * its peer. */
    bool turn;
    uint64_t room; /* Free space in the stream's send buffer at the last tick. */
    /* Time at which the peer last read any data, or sent a request while none of its data was waiting to be sent. */
    gn_time_us active_at;
    /* Time at which the peer last read fast enough. Unlike for active_at, reads count only once they add up to PACE
     * bytes for each buffer that is waiting to be sent. */
    gn_time_us paced_at;
    uint64_t read; /* Bytes that the peer has read since paced_at. */
    struct gn_files_server *server;
    struct gn_link_stream *stream; /* The QUIC stream, or NULL once it has closed. */
    bool busy;                     /* A worker thread is opening or reading a file for this stream. */
    bool ended;                    /* The peer has finished sending requests. */
    /* True if the next request must be handled by itself instead of being batched with other requests for small
     * files. */
    bool alone;
    struct bundle *bundle; /* The batch of small files that is being read. Its requests are still in the queue. */
    unsigned lent;
    uint8_t in_bytes[GN_FILE_WIRE_BLIND];
    struct gn_collect in;
    /* A ring buffer of pending requests. It points to first_queue or to a larger allocation. */
    struct gn_file_wire_request *queue;
    struct gn_file_wire_request first_queue[GN_FILE_WIRE_PENDING_MAX];
    unsigned queue_first, queue_len, queue_cap;
    /* The completion callback of a read whose buffers wait for space in the send buffer, or NULL. */
    void (*parked)(struct gn_files_work *w);
    /* Identifies a file and, in `sent_blocks`, the blocks of it that were sent on this stream. The peer can serve
     * these blocks to other downloaders. */
    struct gn_id sent_content;
    uint8_t sent_blocks[SENT_BLOCKS_MAX / 8U];
    /* The following fields describe the request that is being served. */
    bool working;
    struct gn_file_wire_request now;
    struct gn_files_waiter waiter;
    struct gn_files_open *open;     /* The complete file that is being served, or NULL. */
    struct gn_files_part *download; /* The unfinished download that is being served, or NULL. */
    /* The data of `download`. It stays readable while the download is pinned, even after the download has finished. */
    struct gn_blob_part *part;
    struct gn_merkle_hash root;
    uint64_t length, at, end; /* The file's length, and the byte offsets of the next read and of the range's end. */
    bool begun;               /* The reply's header has been sent. */
    struct gn_files_work work;
    struct gn_files_buf *bufs[READ_BUFS]; /* The buffers of the current read, in file order. */
    unsigned bufs_len;
    enum gn_err err;
    size_t head_len;
    uint8_t head[GN_FILE_WIRE_REPLY + GN_FILE_WIRE_PROOF_MAX];
};

struct gn_files_server {
    const struct gn_files_env *env;
    struct gn_files_pool *pool;
    struct gn_files_catalog *catalog;
    struct gn_files_parts *parts;
    struct gn_files_eviction *eviction;
    struct gn_list streams;   /* All streams, with the least recently active stream first. */
    struct gn_list starved;   /* The streams that wait for any buffer to be released. */
    struct gn_list held_back; /* The streams that wait because their peer has reached PEER_MAX buffers. */
    size_t bufs_lent;         /* Number of buffers that are being filled or that QUIC is still sending. */
    uint64_t served_bytes;
    bool closing;
};

static void feed_starved(struct gn_files_server *server);
static void abort_stream(struct stream *s, enum gn_link_code code);
static bool is_stream_open(const struct stream *s);
static void pump_stream(struct stream *s);

#define PEER_MAX (GN_FILES_SERVER_BUFS / 2U) /* Maximum number of buffers for all streams of one peer. */
#define UNREAD_TIMEOUT GN_SECONDS(20)        /* A stream whose peer reads nothing for this long is reset. */

#define UNREAD_TIMEOUT_LIMITED GN_MINUTES(5)

/* While other streams wait for buffers, a peer has this long to read PACE bytes for each buffer that it occupies. */
#define SLOW_READ_TIMEOUT GN_SECONDS(5)
#define PACE ((uint64_t)8U * 1024U)

/* ---- distributing buffers among streams ---- */

/* Returns the number of buffers that all streams of the stream's peer hold. */
static size_t count_peer_bufs(const struct stream *s)
{
    size_t n = 0;
    GN_LIST_FOR (at, &s->server->streams) {
        const struct stream *other = GN_CONTAINER_OF(at, struct stream, node);
        if (gn_id_eq(&other->peer, &s->peer))
            n += other->lent + other->bufs_len;
    }
    return n;
}

static struct stream *find_held_back(const struct stream *s)
{
    GN_LIST_FOR (at, &s->server->held_back) {
        struct stream *other = GN_CONTAINER_OF(at, struct stream, starved);
        if (gn_id_eq(&other->peer, &s->peer))
            return other;
    }
    return NULL;
}

/* Resumes the streams that wait because of the peer's buffer limit, as long as the peer may use at least `least`
 * more buffers. */
static void feed_peer(const struct stream *s, size_t least)
{
    for (struct stream *next; (next = find_held_back(s)) && count_peer_bufs(s) + least <= PEER_MAX;) {
        gn_list_remove(&next->starved);
        next->turn = true;
        pump_stream(next);
        next->turn = false;
    }
}

/* Continues the peer's other streams after `s` has released buffers. */
static void feed_peer_streams(const struct stream *s)
{
    /* Wait until READ_BUFS buffers are available, because a smaller read costs just as much. */
    feed_peer(s, READ_BUFS);
}

/* Returns the stream's unsent buffers to the pool, and continues the streams that wait for buffers. */
static void drop_bufs(struct stream *s)
{
    if (s->bufs_len == 0)
        return;
    s->server->bufs_lent -= s->bufs_len;
    while (s->bufs_len > 0)
        gn_files_buf_give(s->server->pool, s->bufs[--s->bufs_len]);
    feed_peer_streams(s);
    feed_starved(s->server);
}

/* Takes buffers for up to `left` bytes into s->bufs. Returns false if the stream was queued to wait for a buffer. */
static bool take_bufs(struct stream *s, uint64_t left)
{
    struct gn_files_server *server = s->server;
    const bool others_first = !s->fed && !gn_list_is_empty(&server->starved);
    const size_t own = count_peer_bufs(s);
    if (own >= PEER_MAX || (!s->turn && !s->fed && find_held_back(s))) {
        gn_list_push_back(&server->held_back, &s->starved);
        return false;
    }
    const size_t most = PEER_MAX - own < READ_BUFS ? PEER_MAX - own : READ_BUFS;
    while (!others_first && s->bufs_len < most && left > 0 && server->bufs_lent < GN_FILES_SERVER_BUFS) {
        struct gn_files_buf *b = gn_files_buf_take(server->pool);
        if (!b)
            break;
        b->len = left < GN_FILES_BUF ? (size_t)left : GN_FILES_BUF;
        left -= b->len;
        s->bufs[s->bufs_len++] = b;
        server->bufs_lent++;
    }
    if (s->bufs_len > 0)
        return true;
    if (!gn_list_is_linked(&s->starved))
        gn_list_push_back(&server->starved, &s->starved);
    gn_files_tick_start(server->pool);
    return false;
}

static void feed_starved(struct gn_files_server *server)
{
    while (server->bufs_lent < GN_FILES_SERVER_BUFS) {
        struct gn_list_node *n = gn_list_pop_front(&server->starved);
        if (!n)
            return;
        struct stream *s = GN_CONTAINER_OF(n, struct stream, starved);
        s->fed = true;
        pump_stream(s);
        s->fed = false;
        if (gn_list_last(&server->starved) == &s->starved)
            /* The stream was queued again although the buffer limit was not reached, which means that memory has run
             * out. */
            return;
    }
}

/* ---- peers that do not read ---- */

static void note_active(struct stream *s)
{
    s->active_at = gn_os_clock_now();
    gn_list_move_back(&s->server->streams, &s->node);
}

/* Records that the peer is reading fast enough, or has nothing to read. */
static void note_progress(struct stream *s)
{
    note_active(s);
    s->paced_at = s->active_at;
    s->read = 0;
}

/* Detects that peers are reading by checking whether each stream's send buffer has more free space. Waiting for
 * released buffers is not enough, because a slow peer can take minutes to read one. */
static void note_readers(struct gn_files_server *server)
{
    GN_LIST_FOR_SAFE (n, after, &server->streams) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        const uint64_t room = s->stream ? gn_link_room(s->stream) : 0;
        if (room > s->room) {
            s->read += room - s->room;
            note_active(s);
            if (s->read >= s->lent * PACE)
                note_progress(s);
        }
        s->room = room;
    }
}

/* Returns true if the peer reads nothing, or reads too slowly while other streams wait. The timeout is longer while
 * this node's upload limit delays the data, because the peer's speed cannot be measured then. */
static bool is_not_reading(const struct stream *s, gn_time_us now)
{
    const struct gn_budget *budget = s->server->env->budget;
    const bool crowded = !gn_list_is_empty(&s->server->starved);
    if (budget && gn_budget_binds(budget, GN_BUDGET_UP, now))
        return is_stream_open(s) && s->lent > 0 && gn_time_sub(now, s->active_at) >= UNREAD_TIMEOUT_LIMITED;
    return is_stream_open(s) && s->lent > 0 &&
           (gn_time_sub(now, s->active_at) >= UNREAD_TIMEOUT ||
            (crowded && gn_time_sub(now, s->paced_at) >= SLOW_READ_TIMEOUT));
}

/* Resets at most one stream that is not being read, because its buffers may be enough for the waiting streams. */
static void end_unread_stream(struct gn_files_server *server)
{
    gn_time_us now = gn_os_clock_now();
    GN_LIST_FOR (n, &server->streams) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (is_not_reading(s, now)) {
            GN_LOG(server->env->log, GN_LOG_INFO, "files.serve.deaf", GN_F_ID("peer", &gn_link_peer(s->stream)->id));
            abort_stream(s, GN_LINK_BUSY);
            return;
        }
    }
}

bool gn_files_server_tick(struct gn_files_server *server)
{
    note_readers(server);
    end_unread_stream(server);
    feed_starved(server);
    GN_LIST_FOR (n, &server->held_back) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, starved);
        if (count_peer_bufs(s) >= PEER_MAX)
            continue;
        feed_peer(s, 1);
        break; /* feed_peer has changed the list, so other peers wait for the next tick. */
    }
    return server->bufs_lent > 0 || !gn_list_is_empty(&server->starved);
}

/* Resets the least recently active stream to make space for a new stream. */
static void end_oldest_stream(struct gn_files_server *server)
{
    GN_LIST_FOR (n, &server->streams) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (is_stream_open(s)) {
            abort_stream(s, GN_LINK_BUSY);
            return;
        }
    }
}

#define STREAMS_MAX 512U
/* Number of buffers that a stream may always pass to QUIC. With their Merkle proofs, they fit the stream's initial
 * send buffer of 4 MiB. */
#define LENT_ALWAYS 15U
/* Maximum number of buffers for a stream whose send buffer has grown with the bandwidth-delay product. */
#define LENT_MAX 112U
#define HEADS_ROOM ((uint64_t)64 * 1024U)

_Static_assert(GN_CONTACT_TEXT_MAX <= GN_FILE_WIRE_CONTACT_MAX, "a referral must have space for any contact");

/* Returns true if the stream's send buffer has space for `bufs` more buffers of `bytes` in total. */
static bool can_lend(const struct stream *s, unsigned bufs, uint64_t bytes)
{
    return s->lent + bufs <= LENT_ALWAYS ||
           (s->lent + bufs <= LENT_MAX && gn_link_room(s->stream) > bytes + HEADS_ROOM);
}

/* Postpones `done` until a buffer is released if the send buffer has shrunk during the read. Returns true in that
 * case. */
static bool park_read(struct stream *s, void (*done)(struct gn_files_work *))
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < s->bufs_len; i++)
        bytes += s->bufs[i]->len;
    s->parked = is_stream_open(s) && !can_lend(s, s->bufs_len, bytes) ? done : NULL;
    return s->parked != NULL;
}

_Static_assert(GN_FILE_WIRE_GROUP == GN_MERKLE_GROUP_LEAVES && GN_FILE_WIRE_LEAF == GN_MERKLE_LEAF, "one shape");

/* ---- ending a request or a stream ---- */

static void release_source(struct stream *s)
{
    if (s->open)
        gn_files_open_put(s->open);
    if (s->download)
        gn_files_part_unpin(s->download);
    s->open = NULL;
    s->download = NULL;
}

/* Frees the stream if it has closed, no job is running for it, and QUIC has released its buffers. */
static void free_stream_if_over(struct stream *s)
{
    struct gn_files_server *server = s->server;
    if (s->stream || s->busy || s->lent > 0)
        return;
    GN_CHECK(s->bufs_len == 0);
    release_source(s);
    gn_list_remove(&s->node);
    gn_list_remove(&s->starved);
    if (s->queue != s->first_queue)
        gn_alloc_free(server->env->alloc, s->queue);
    gn_alloc_free(server->env->alloc, s);
    gn_files_ended(server->pool);
}

static void abort_stream(struct stream *s, enum gn_link_code code)
{
    if (s->stream)
        gn_link_abort(s->stream, code); /* on_stream_closed cleans up later. */
}

/* Returns false if the stream was reset or has closed. Its jobs and lent buffers may still be outstanding. */
static bool is_stream_open(const struct stream *s)
{
    return s->stream && !gn_link_is_over(s->stream);
}

static void end_served_request(struct stream *s)
{
    release_source(s);
    s->working = false;
}

/* ---- replies ---- */

static uint8_t status_of(enum gn_err err)
{
    if (err == GN_E_NOT_FOUND)
        return GN_FILE_WIRE_NOT_FOUND;
    if (err == GN_E_AGAIN)
        return GN_FILE_WIRE_NOT_HERE;
    if (err == GN_E_CHANGED)
        return GN_FILE_WIRE_CHANGED;
    if (err == GN_E_INVALID)
        return GN_FILE_WIRE_BAD_RANGE;
    if (err == GN_E_DESCRIPTORS || err == GN_E_NO_MEMORY || err == GN_E_FULL || err == GN_E_CLOSED)
        return GN_FILE_WIRE_BUSY;
    return GN_FILE_WIRE_FAILED;
}

static void write_or_abort(struct stream *s, struct gn_slice bytes, bool fin)
{
    if (is_stream_open(s) && gn_link_write(s->stream, bytes, fin))
        abort_stream(s, GN_LINK_INTERNAL);
}

static void send_status(struct stream *s, enum gn_err err)
{
    uint8_t bytes[GN_FILE_WIRE_REPLY];
    struct gn_file_wire_reply r = {.op = s->now.op, .status = status_of(err)};
    gn_file_wire_reply_write(bytes, &r);
    end_served_request(s);
    write_or_abort(s, gn_slice_of(bytes, sizeof bytes), false);
}

/* Sets a bit for each complete run of `unit` leaves of a file that is being fetched. */
static void fill_info_bits(const struct gn_blob_part *p, uint8_t *bits, uint64_t leaves, uint32_t unit)
{
    uint64_t at, run; /* `at` is the next missing leaf. It is kept across groups to avoid a search for each group. */
    (void)gn_blob_part_missing(p, &at, &run, 0, 1);
    for (uint64_t first = 0, group = 0; first < leaves; first += unit, group++) {
        uint64_t count = leaves - first < unit ? leaves - first : unit;
        if (at < first)
            (void)gn_blob_part_missing(p, &at, &run, first, 1);
        if (at >= first + count)
            gn_file_wire_bit_set(bits, group);
    }
}

static void send_info(struct stream *s)
{
    bool all = s->open != NULL;
    const bool by_block = !all && (s->now.flags & GN_FILE_WIRE_IN_BLOCKS);
    const uint32_t unit = by_block ? gn_file_wire_block_leaves(s->length) : GN_MERKLE_GROUP_LEAVES;
    size_t bits_len = all ? 0 : gn_file_wire_bits_len_by(s->length, unit);
    size_t len = GN_FILE_WIRE_INFO + bits_len;
    uint8_t *bytes = gn_alloc_zeroed(s->server->env->alloc, 1, GN_FILE_WIRE_REPLY + len);
    if (!bytes) {
        send_status(s, GN_E_NO_MEMORY);
        return;
    }
    struct gn_file_wire_reply r = {
        .op = s->now.op, .status = GN_FILE_WIRE_OK, .flags = all ? GN_FILE_WIRE_ALL : 0U, .len = (uint32_t)len};
    if (by_block)
        r.flags = GN_FILE_WIRE_BY_BLOCK;
    if (all && (s->now.flags & GN_FILE_WIRE_WANT_PROMISE) &&
        gn_files_eviction_promise(s->server->eviction, &s->now.content, &s->peer))
        r.flags |= GN_FILE_WIRE_PROMISED;
    gn_file_wire_reply_write(bytes, &r);
    gn_file_wire_info_write(bytes + GN_FILE_WIRE_REPLY, s->length, s->root.b);
    if (!all)
        fill_info_bits(s->part, bytes + GN_FILE_WIRE_REPLY + GN_FILE_WIRE_INFO, gn_merkle_leaves(s->length), unit);
    end_served_request(s);
    write_or_abort(s, gn_slice_of(bytes, GN_FILE_WIRE_REPLY + len), false);
    gn_alloc_free(s->server->env->alloc, bytes);
}

/* ---- reading on a worker thread ---- */

/* Writes the proof of the group that contains leaf `at`, and adds its length to *len. The hashes come from `blob`,
 * or from `part` if `blob` is NULL. */
static enum gn_err write_proof(uint8_t *out, size_t *len, struct gn_blob *blob, struct gn_blob_part *part,
                               uint64_t length, uint64_t at)
{
    struct gn_merkle_hash hashes[GN_MERKLE_UNCLES_MAX + GN_MERKLE_GROUP_LEAVES], leaves[GN_MERKLE_GROUP_LEAVES];
    uint64_t first = 0;
    size_t uncles = 0;
    uint64_t count = gn_merkle_range_at(&first, length, at, GN_MERKLE_GROUP_LEAVES);
    enum gn_err err = blob ? gn_blob_prove(blob, leaves, hashes, &uncles, first, count)
                           : gn_blob_part_prove(part, leaves, hashes, &uncles, first, count);
    if (err)
        return err;
    gn_file_wire_proof_write(out, uncles, (size_t)count);
    memcpy(out + GN_FILE_WIRE_PROOF, hashes, uncles * sizeof hashes[0]);
    memcpy(out + GN_FILE_WIRE_PROOF + uncles * sizeof hashes[0], leaves, (size_t)count * sizeof leaves[0]);
    *len += GN_FILE_WIRE_PROOF + (uncles + (size_t)count) * sizeof hashes[0];
    return GN_OK;
}

static void run_read_bufs(struct gn_files_work *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, work);
    s->err = GN_OK;
    if (!s->begun) {
        s->head_len = GN_FILE_WIRE_REPLY;
        if (s->now.flags & GN_FILE_WIRE_WANT_PROOF)
            s->err = write_proof(s->head + GN_FILE_WIRE_REPLY, &s->head_len,
                                 s->open ? gn_files_open_blob(s->open) : NULL, s->part, s->length, s->now.first);
    }
    uint64_t at = s->at;
    for (unsigned i = 0; i < s->bufs_len && !s->err; i++) {
        const struct gn_files_buf *b = s->bufs[i];
        s->err = s->open ? gn_blob_read(gn_files_open_blob(s->open), b->data, at, b->len)
                         : gn_blob_part_read(s->part, b->data, at, b->len);
        at += b->len;
    }
}

static void on_released(struct gn_link_lend *lend)
{
    struct gn_files_buf *b = GN_CONTAINER_OF(lend, struct gn_files_buf, lend);
    struct stream *s = b->owner;
    struct gn_files_server *server = s->server;
    GN_CHECK(s->lent > 0 && server->bufs_lent > 0);
    gn_files_buf_give(server->pool, b);
    server->bufs_lent--;
    if (s->stream)
        note_progress(s);
    s->lent--;
    if (s->parked) {
        s->parked(&s->work); /* This call may free the stream. */
        feed_starved(server);
        return;
    }
    pump_stream(s);
    feed_peer_streams(s);
    free_stream_if_over(s);
    feed_starved(server);
}

static void count_served(struct stream *s, const struct gn_id *content, uint64_t bytes)
{
    s->server->served_bytes += bytes;
    gn_files_item_served(s->server->catalog, content, bytes);
}

static void send_reply_head(struct stream *s)
{
    bool proof = s->head_len > GN_FILE_WIRE_REPLY;
    struct gn_file_wire_reply r = {.op = s->now.op,
                                   .status = GN_FILE_WIRE_OK,
                                   .flags = proof ? GN_FILE_WIRE_HAS_PROOF : 0U,
                                   .len = (uint32_t)(s->head_len - GN_FILE_WIRE_REPLY + (s->end - s->at))};
    gn_file_wire_reply_write(s->head, &r);
    s->begun = true;
    write_or_abort(s, gn_slice_of(s->head, s->head_len), false);
}

/* Passes the buffer to QUIC without copying it. Resets the stream and returns false if QUIC refuses the buffer. */
static bool lend_buf(struct stream *s, struct gn_files_buf *b)
{
    b->owner = s;
    b->lend.released = on_released;
    if (gn_link_lend(s->stream, gn_slice_of(b->data, b->len), &b->lend)) {
        abort_stream(s, GN_LINK_INTERNAL);
        return false;
    }
    s->lent++;
    return true;
}

/* Sends the buffers that were read. Any buffer that QUIC refuses stays in s->bufs. */
static void send_bufs(struct stream *s)
{
    unsigned sent = 0;
    if (s->lent == 0)
        note_progress(s);
    if (!s->begun)
        send_reply_head(s);
    for (; sent < s->bufs_len && is_stream_open(s); sent++) {
        const size_t len = s->bufs[sent]->len;
        if (!lend_buf(s, s->bufs[sent]))
            break;
        s->at += len;
        count_served(s, &s->now.content, len);
    }
    s->bufs_len -= sent;
    memmove(s->bufs, s->bufs + sent, s->bufs_len * sizeof s->bufs[0]);
    if (s->at == s->end)
        end_served_request(s);
}

static void fail_read(struct stream *s)
{
    if (s->err == GN_E_CHANGED && s->open)
        s->err = gn_files_item_changed(s->server->catalog, &s->now.content, s->err);
    if (s->begun) { /* The header has announced data that cannot be sent, so the stream must be reset. */
        end_served_request(s);
        abort_stream(s, GN_LINK_INTERNAL);
    } else {
        send_status(s, s->err);
    }
}

static void on_bufs_read(struct gn_files_work *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, work);
    if (park_read(s, on_bufs_read))
        return;
    s->busy = false;
    if (is_stream_open(s) && s->err)
        fail_read(s);
    else if (is_stream_open(s))
        send_bufs(s);
    drop_bufs(s); /* This releases the buffers that were not lent to QUIC. */
    pump_stream(s);
    free_stream_if_over(s);
}

/* ---- serving single requests ---- */

/* Returns the stream of another downloader that was sent this block of the current request's file, or NULL. */
static const struct stream *find_receiver(const struct stream *s, uint32_t block)
{
    GN_LIST_FOR (n, &s->server->streams) {
        const struct stream *other = GN_CONTAINER_OF(n, struct stream, node);
        if (gn_file_wire_bit(gn_slice_of(other->sent_blocks, sizeof other->sent_blocks), block) &&
            gn_id_eq(&other->sent_content, &s->now.content) && is_stream_open(other) &&
            !gn_id_eq(&other->peer, &s->peer))
            return other;
    }
    return NULL;
}

/* Redirects the request to a downloader that was already sent the block, and returns true if it did so. This node
 * then spends its upload bandwidth on blocks that no downloader has, and the two downloaders learn of each other. */
static bool refer_request(struct stream *s, uint32_t block)
{
    uint8_t reply[GN_FILE_WIRE_REPLY + GN_CONTACT_TEXT_MAX];
    char *text = (char *)reply + GN_FILE_WIRE_REPLY;
    const struct stream *other = s->open && (s->now.flags & GN_FILE_WIRE_MAY_REFER) ? find_receiver(s, block) : NULL;
    const struct gn_files_item *item = other ? gn_files_item_get(s->server->catalog, &s->now.content) : NULL;
    /* The downloaders of restricted content do not serve it. */
    if (!item || (item->flags & (GN_BLOB_RESTRICTED | GN_BLOB_UNANNOUNCED)))
        return false;
    const struct gn_contact contact = {.id = other->peer, .addr = gn_link_addr(other->stream)};
    if (gn_addr_is_relayed(&contact.addr))
        gn_id_print(text, &contact.id);
    else
        gn_contact_print(text, &contact);
    const size_t len = strlen(text);
    gn_file_wire_reply_write(
        reply, &(struct gn_file_wire_reply){.op = s->now.op, .status = GN_FILE_WIRE_ELSEWHERE, .len = (uint32_t)len});
    end_served_request(s);
    write_or_abort(s, gn_slice_of(reply, GN_FILE_WIRE_REPLY + len), false);
    return true;
}

static void note_block_sent(struct stream *s, uint32_t block)
{
    if (!(s->now.flags & GN_FILE_WIRE_IN_BLOCKS) || block >= SENT_BLOCKS_MAX)
        return;
    if (!gn_id_eq(&s->sent_content, &s->now.content))
        memset(s->sent_blocks, 0, sizeof s->sent_blocks);
    s->sent_content = s->now.content;
    gn_file_wire_bit_set(s->sent_blocks, block);
}

static void begin_served_range(struct stream *s)
{
    if (s->now.first + (uint64_t)s->now.count > gn_merkle_leaves(s->length)) {
        send_status(s, GN_E_INVALID);
        return;
    }
    const uint32_t block = s->now.first / gn_file_wire_block_leaves(s->length);
    if (refer_request(s, block))
        return;
    note_block_sent(s, block);
    s->at = (uint64_t)s->now.first * GN_MERKLE_LEAF;
    s->end = s->at + gn_merkle_range_len(s->length, s->now.first, s->now.count);
    s->begun = false;
}

static void serve_source(struct stream *s)
{
    if (s->now.op == GN_FILE_WIRE_OP_INFO)
        send_info(s);
    else
        begin_served_range(s);
}

static void serve_open(struct stream *s, struct gn_files_open *o, enum gn_err err)
{
    s->open = o;
    if (err) {
        send_status(s, err);
        return;
    }
    s->length = gn_blob_length(gn_files_open_blob(o));
    s->root = *gn_blob_root(gn_files_open_blob(o));
    serve_source(s);
}

static void on_source_open(struct gn_files_waiter *w, struct gn_files_open *o, enum gn_err err)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, waiter);
    s->busy = false;
    serve_open(s, o, err);
    pump_stream(s);
}

static const struct gn_file_wire_request *queued_request(const struct stream *s, unsigned n)
{
    return &s->queue[(s->queue_first + n) % s->queue_cap];
}

static void drop_queued_requests(struct stream *s, unsigned n)
{
    GN_CHECK(n <= s->queue_len);
    s->queue_first = (s->queue_first + n) % s->queue_cap;
    s->queue_len -= n;
}

static void begin_next_request(struct stream *s)
{
    struct gn_files_server *server = s->server;
    s->now = *queued_request(s, 0);
    drop_queued_requests(s, 1);
    s->alone = false;
    s->working = true;
    const struct gn_files_item *item = gn_files_item_get(server->catalog, &s->now.content);
    s->download = item ? NULL : gn_files_part_pin(server->parts, &s->now.content);
    /* A peer without access gets the same reply as for unknown content. */
    if ((item && !gn_files_item_allows(server->catalog, item, &s->peer)) ||
        (s->download && (gn_files_part_target(s->download)->flags & GN_BLOB_RESTRICTED))) {
        send_status(s, GN_E_NOT_FOUND);
        return;
    }
    if (s->download) {
        s->part = gn_files_part_blob(s->download);
        s->length = gn_files_part_target(s->download)->length;
        s->root = gn_files_part_target(s->download)->root;
        serve_source(s);
        return;
    }
    struct gn_files_open *open = NULL;
    s->waiter.ready = on_source_open;
    enum gn_err err = gn_files_item_open(server->catalog, &open, &s->waiter, &s->now.content);
    if (err || open)
        serve_open(s, open, err);
    else
        s->busy = true;
}

/* ---- bundling requests for small files ---- */

/* Maximum size of the header and the proof in the reply for a small file. */
#define BUNDLE_HEAD \
    (GN_FILE_WIRE_REPLY + GN_FILE_WIRE_PROOF + 32U * (GN_MERKLE_UNCLES_MAX + GN_FILES_SHORT / GN_MERKLE_LEAF))

_Static_assert(BUNDLE_MAX *BUNDLE_HEAD + 2U * GN_FILES_SHORT <= GN_FILES_BUF,
               "two bundled replies must fit into one buffer");

/* Returns the item if the n-th queued request is for a complete small file, and NULL otherwise. */
static const struct gn_files_item *small_file_wanted(const struct stream *s, unsigned n)
{
    if (n >= s->queue_len)
        return NULL;
    const struct gn_file_wire_request *r = queued_request(s, n);
    if (r->op != GN_FILE_WIRE_OP_RANGE || r->first != 0)
        return NULL;
    const struct gn_files_item *item = gn_files_item_get(s->server->catalog, &r->content);
    const bool small = item && item->state == GN_FILES_SHARED && item->length <= GN_FILES_SHORT &&
                       gn_files_item_allows(s->server->catalog, item, &s->peer);
    return small && r->count == gn_merkle_leaves(item->length) ? item : NULL;
}

static enum gn_err read_bundled(struct gn_blob_dir *dir, const struct gn_blob_entry *entry, bool proof,
                                struct gn_files_buf *buf)
{
    struct gn_blob *blob = NULL;
    uint8_t *out = buf->data + buf->len;
    size_t len = GN_FILE_WIRE_REPLY;
    enum gn_err err = gn_blob_open(&blob, dir, entry);
    if (!err && proof)
        err = write_proof(out + len, &len, blob, NULL, entry->length, 0);
    if (!err)
        err = gn_blob_read(blob, out + len, 0, (size_t)entry->length);
    gn_blob_close(blob);
    if (err)
        return err;
    len += (size_t)entry->length;
    const struct gn_file_wire_reply r = {.op = GN_FILE_WIRE_OP_RANGE,
                                         .status = GN_FILE_WIRE_OK,
                                         .flags = proof ? GN_FILE_WIRE_HAS_PROOF : 0U,
                                         .len = (uint32_t)(len - GN_FILE_WIRE_REPLY)};
    gn_file_wire_reply_write(out, &r);
    buf->len += len;
    return GN_OK;
}

static void run_read_bundle(struct gn_files_work *w)
{
    const struct stream *s = GN_CONTAINER_OF(w, struct stream, work);
    struct bundle *b = s->bundle;
    while (b->done < b->len && !read_bundled(s->server->env->dir, &b->entries[b->done], b->proofs[b->done], s->bufs[0]))
        b->done++;
}

static void on_bundle_read(struct gn_files_work *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, work);
    struct bundle *b = s->bundle;
    if (park_read(s, on_bundle_read))
        return;
    s->bundle = NULL;
    s->busy = false;
    if (is_stream_open(s)) {
        if (s->lent == 0)
            note_progress(s);
        for (unsigned i = 0; i < b->done; i++)
            count_served(s, &b->entries[i].id, b->entries[i].length);
        drop_queued_requests(s, b->done);
        /* The file that failed is read again alone, which determines the error status for its reply. */
        s->alone = b->done < b->len;
        if (b->done > 0 && lend_buf(s, s->bufs[0]))
            s->bufs_len = 0;
    }
    gn_alloc_free(s->server->env->alloc, b);
    drop_bufs(s); /* This releases the buffer if it was not lent to QUIC. */
    pump_stream(s);
    free_stream_if_over(s);
}

/* Adds queued requests for small files to the bundle while their replies fit one buffer. */
static void fill_bundle(const struct stream *s, struct bundle *b)
{
    const struct gn_files_item *item;
    for (size_t room = GN_FILES_BUF; b->len < BUNDLE_MAX && (item = small_file_wanted(s, b->len)); b->len++) {
        const size_t need = BUNDLE_HEAD + (size_t)item->length;
        const struct gn_id id = item->id;
        if (need > room || gn_files_item_entry(s->server->catalog, &b->entries[b->len], &id))
            break;
        b->proofs[b->len] = queued_request(s, b->len)->flags & GN_FILE_WIRE_WANT_PROOF;
        room -= need;
    }
}

/* Starts to read a batch of small files, or waits for a buffer to do so. Returns false if the next request must be
 * handled by itself. */
static bool begin_bundle(struct stream *s)
{
    if (s->alone || !small_file_wanted(s, 0) || !small_file_wanted(s, 1))
        return false;
    if (!can_lend(s, 1, GN_FILES_BUF) || !take_bufs(s, 1))
        return true; /* The batch of small files is read when a buffer is released. */
    s->bufs[0]->len = 0;
    s->bundle = gn_alloc_zeroed(s->server->env->alloc, 1, sizeof *s->bundle);
    if (s->bundle)
        fill_bundle(s, s->bundle);
    if (!s->bundle || s->bundle->len == 0) {
        gn_alloc_free(s->server->env->alloc, s->bundle);
        s->bundle = NULL;
        s->alone = true;
        drop_bufs(s);
        return false;
    }
    s->busy = true;
    gn_files_work_short(s->server->pool, &s->work, run_read_bundle, on_bundle_read);
    return true;
}

static void read_next_bufs(struct stream *s)
{
    if (!take_bufs(s, s->end - s->at))
        return;
    s->busy = true;
    gn_files_work(s->server->pool, &s->work, run_read_bufs, on_bufs_read);
}

/* Serves the stream's queued requests until it has to wait for a job, a buffer or the peer. */
static void pump_stream(struct stream *s)
{
    while (is_stream_open(s) && !s->busy && !s->working && s->queue_len > 0 && !gn_list_is_linked(&s->starved)) {
        if (!can_lend(s, 0, 0) || begin_bundle(s))
            break;
        begin_next_request(s);
    }
    if (!is_stream_open(s))
        return;
    if (!s->busy && s->working && can_lend(s, READ_BUFS, READ_BUFS * GN_FILES_BUF) && !gn_list_is_linked(&s->starved))
        read_next_bufs(s);
    if (s->ended && !s->busy && !s->working && s->queue_len == 0) {
        s->ended = false;
        write_or_abort(s, gn_slice_of(NULL, 0), true);
    }
}

/* ---- the stream ---- */

/* Decodes the request in s->in_bytes. A request may name the content only by a hash, with a proof that the peer
 * knows the content id. If that proof is valid, the request gets the real id. Otherwise it gets an id that no
 * content has, so a wrong proof gets the same reply as unknown content. */
static enum gn_err read_request(const struct stream *s, struct gn_file_wire_request *out)
{
    const struct gn_files_server *server = s->server;
    if (s->in_bytes[0] != GN_FILE_WIRE_BLIND_VERSION)
        return gn_file_wire_request_read(out, s->in_bytes);
    const enum gn_err err = gn_file_wire_blind_read(out, s->in_bytes);
    if (err)
        return err;
    const struct gn_files_item *item = gn_files_item_by_key(server->catalog, &out->content);
    const struct gn_id *id = item ? &item->id : gn_files_parts_id_by_key(server->parts, &out->content);
    const bool proved =
        id && gn_discovery_verify(s->in_bytes + GN_FILE_WIRE_REQUEST, id, &s->peer, gn_host_id(server->env->host));
    out->content = proved ? *id : (struct gn_id){{0}};
    return GN_OK;
}

/* Returns false if the peer has too many requests pending, or memory has run out. */
static bool reserve_queue_slot(struct stream *s)
{
    if (s->queue_len < s->queue_cap)
        return true;
    if (s->in_bytes[0] != GN_FILE_WIRE_BLIND_VERSION || s->queue != s->first_queue)
        return false;
    struct gn_file_wire_request *queue =
        gn_alloc_zeroed(s->server->env->alloc, GN_FILE_WIRE_BLIND_PENDING_MAX, sizeof *queue);
    if (!queue)
        return false;
    for (unsigned i = 0; i < s->queue_len; i++)
        queue[i] = *queued_request(s, i);
    s->queue = queue;
    s->queue_first = 0;
    s->queue_cap = GN_FILE_WIRE_BLIND_PENDING_MAX;
    return true;
}

/* Queues the requests in `data`. Resets the stream and returns false if a request is malformed or the queue is full. */
static bool receive_requests(struct stream *s, struct gn_slice data)
{
    while (data.len > 0 && gn_file_wire_collect_request(&s->in, &data)) {
        struct gn_file_wire_request r;
        if (!reserve_queue_slot(s) || read_request(s, &r)) {
            /* If the queue is full and the request has a hashed content id, send BUSY. BAD_REQUEST would make the
             * peer assume that this node runs an earlier release. */
            const bool full = s->queue_len == s->queue_cap && s->in_bytes[0] == GN_FILE_WIRE_BLIND_VERSION;
            abort_stream(s, full ? GN_LINK_BUSY : GN_LINK_BAD_REQUEST);
            return false;
        }
        s->queue[(s->queue_first + s->queue_len++) % s->queue_cap] = r;
        gn_collect_begin(&s->in, s->in_bytes, sizeof s->in_bytes);
    }
    return true;
}

static void on_requests(void *user, struct gn_slice data, bool fin)
{
    struct stream *s = user;
    if (!receive_requests(s, data))
        return;
    if (s->lent == 0)
        note_progress(s);
    gn_link_consume(s->stream, data.len);
    s->ended = s->ended || fin;
    if (fin && s->in.got > 0)
        abort_stream(s, GN_LINK_BAD_REQUEST);
    pump_stream(s);
}

static void on_stream_closed(void *user, enum gn_err err)
{
    struct stream *s = user;
    (void)err;
    s->stream = NULL;
    s->queue_len = 0;
    if (gn_list_is_linked(&s->waiter.node)) {
        gn_files_open_cancel(&s->waiter);
        s->busy = false;
    }
    gn_list_remove(&s->starved);
    free_stream_if_over(s);
}

static const struct gn_link_stream_ops stream_ops = {.data = on_requests, .closed = on_stream_closed};

static void *on_stream_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                              const struct gn_link_stream_ops **ops)
{
    struct gn_files_server *server = owner;
    size_t n = 0;
    GN_LIST_FOR (at, &server->streams)
        n += is_stream_open(GN_CONTAINER_OF(at, struct stream, node));
    if (n >= STREAMS_MAX)
        end_oldest_stream(server);
    struct stream *s = server->closing ? NULL : gn_alloc_zeroed(server->env->alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    s->server = server;
    s->stream = stream;
    s->peer = peer->id;
    s->queue = s->first_queue;
    s->queue_cap = GN_FILE_WIRE_PENDING_MAX;
    gn_collect_begin(&s->in, s->in_bytes, sizeof s->in_bytes);
    gn_list_push_back(&server->streams, &s->node);
    gn_files_begun(server->pool);
    note_progress(s);
    *ops = &stream_ops;
    return s;
}

/* ---- life cycle ---- */

enum gn_err gn_files_server_new(struct gn_files_server **out, const struct gn_files_env *env,
                                struct gn_files_pool *pool, struct gn_files_catalog *catalog,
                                struct gn_files_parts *parts, struct gn_files_eviction *eviction)
{
    struct gn_files_server *server = gn_alloc_zeroed(env->alloc, 1, sizeof *server);
    *out = server;
    if (!server)
        return GN_E_NO_MEMORY;
    *server =
        (struct gn_files_server){.env = env, .pool = pool, .catalog = catalog, .parts = parts, .eviction = eviction};
    gn_list_init(&server->streams);
    gn_list_init(&server->starved);
    gn_list_init(&server->held_back);
    return GN_OK;
}

void gn_files_server_start(struct gn_files_server *server)
{
    if (server->env->links)
        gn_links_serve(server->env->links, GN_LINK_FILE, on_stream_accept, server);
}

void gn_files_server_close(struct gn_files_server *server)
{
    server->closing = true;
    if (server->env->links)
        gn_links_serve(server->env->links, GN_LINK_FILE, NULL, NULL);
    GN_LIST_FOR (n, &server->streams)
        abort_stream(GN_CONTAINER_OF(n, struct stream, node), GN_LINK_SHUTDOWN);
}

bool gn_files_server_is_idle(const struct gn_files_server *server)
{
    return gn_list_is_empty(&server->streams);
}

void gn_files_server_free(struct gn_files_server *server)
{
    if (!server)
        return;
    GN_CHECK(gn_list_is_empty(&server->streams) && server->bufs_lent == 0);
    gn_alloc_free(server->env->alloc, server);
}

void gn_files_server_stats(const struct gn_files_server *server, struct gn_files_server_stats *out)
{
    *out = (struct gn_files_server_stats){.bytes = server->served_bytes, .bufs_lent = server->bufs_lent};
    GN_LIST_FOR (n, &server->streams)
        out->streams++;
}
