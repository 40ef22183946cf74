/* node/files/serve/server.c - parses the requests for shared files, and reads the replies on worker threads.
 *
 * A stream lends QUIC as many buffers as its send buffer holds. One read fills READ_BUFS buffers, because waking a
 * thread costs as much as reading a buffer. Consecutive requests for small files are bundled into one job and one
 * buffer.
 */
#include "node/files/serve/server.h"

#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/transfer/server.h"
#include "overlay/files/upload_slots.h"
#include "overlay/files/wire.h"
#include "storage/blob/rolling.h"

#define READ_BUFS GN_TRANSFER_READ_BUFS /* Number of buffers that one job fills, 1 MiB in total. */

/* Size of the table of recently sent blocks. A block replaces an older block with the same index. */
#define SENT_BLOCKS_MAX 4096U
/* A downloader that gets an upload slot keeps it for this many leaves, which may belong to many small files. */
#define TURN_LEAVES GN_FILE_WIRE_BLOCK_MIN

struct sent_block {
    uint64_t tag;    /* Identifies the swarm, the file and the block. */
    uint64_t stream; /* The serial number of the stream whose peer can pass the block on. */
};

#define BUNDLE_MAX 16U /* Maximum number of replies that one job reads. */

/* The requests for complete small files at the front of a stream's queue, which one job answers. */
struct bundle {
    /* `done` counts the replies that were read. If it is less than `len`, the next file could not be read. */
    unsigned len, done;
    struct gn_blob_entry entries[BUNDLE_MAX];
    bool proofs[BUNDLE_MAX];
};

static_assert(BUNDLE_MAX <= GN_FRAMES_CUTS_MAX, "each bundled file may need its own frame");

struct stream {
    struct gn_transfer_stream base;
    /* True if the next request must be handled by itself instead of being batched with other requests for small
     * files. */
    bool alone;
    struct bundle *bundle; /* The batch of small files that is being read. Its requests are still in the queue. */
    uint64_t serial;       /* Identifies the stream once it has been sent a block. */
    bool in_folder;        /* The peer has asked for a progress map, so it fetches and serves a whole folder. */
    struct gn_id swarm;    /* The id of that folder, or else of the file that was last sent in blocks. */
    struct gn_id listed;   /* The latest named content that was sent, or else the first content. */
    uint64_t sent;         /* Bytes of content that were passed to QUIC. */
    uint32_t turn_left;    /* Number of leaves that the stream may request before it needs an upload slot again. */
    /* The following fields describe the request that is being served. */
    struct gn_file_wire_request now;
    struct gn_files_waiter waiter;
    struct gn_files_open *open;     /* The complete file that is being served, or NULL. */
    struct gn_files_part *download; /* The unfinished download that is being served, or NULL. */
    /* The data of `download`. It stays readable while the download is pinned, even after the download has finished. */
    struct gn_blob_part *part;
    struct gn_merkle_hash root;
    uint64_t length, at, end; /* The file's length, and the byte offsets of the next read and of the range's end. */
    bool begun;               /* The reply's header has been written. */
    enum gn_err err;
    size_t head_len;
    uint8_t head[GN_FILE_WIRE_REPLY + GN_FILE_WIRE_PROOF_MAX];
};

struct gn_files_server {
    struct gn_transfer_server base;
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    struct gn_files_parts *parts;
    struct gn_files_eviction *eviction;
    uint64_t served_bytes;
    struct gn_upload_slots slots;
    uint64_t serials;
    struct sent_block *sent; /* The table of sent blocks, or NULL before the first block. */
};

static struct stream *stream_of(struct gn_transfer_stream *base)
{
    return GN_CONTAINER_OF(base, struct stream, base);
}

static struct gn_files_server *server_of(const struct stream *s)
{
    return GN_CONTAINER_OF(s->base.server, struct gn_files_server, base);
}

#define STREAMS_MAX 512U
#define LISTED_IDLE_MAX GN_SECONDS(5) /* A stream that has been idle for longer is not listed as an upload. */
/* Number of buffers that a stream may always pass to QUIC. With their Merkle proofs, they fit the stream's initial
 * send buffer of 4 MiB. */
#define LENT_ALWAYS 15U
/* Maximum number of buffers for a stream whose send buffer has grown with the bandwidth-delay product. */
#define LENT_MAX 112U
#define HEADS_ROOM ((uint64_t)64 * 1024U)

static_assert(GN_CONTACT_TEXT_MAX <= GN_FILE_WIRE_CONTACT_MAX, "a referral must have space for any contact");

/* Returns true if the stream's send buffer has space for `bufs` more buffers of `bytes` in total. */
static bool can_lend(const struct stream *s, unsigned bufs, uint64_t bytes)
{
    return s->base.lent + bufs <= LENT_ALWAYS ||
           (s->base.lent + bufs <= LENT_MAX && gn_link_room(s->base.link) > bytes + HEADS_ROOM &&
            !gn_transfer_stream_has_compressed_enough(&s->base));
}

static_assert(GN_FILE_WIRE_GROUP == GN_MERKLE_GROUP_LEAVES && GN_FILE_WIRE_LEAF == GN_MERKLE_LEAF, "one shape");

/* ---- ending a request or a stream ---- */

static void end_served_request(struct stream *s)
{
    if (s->open)
        gn_files_open_put(s->open);
    if (s->download)
        gn_files_part_unpin(s->download);
    s->open = NULL;
    s->download = NULL;
    s->base.working = false;
}

static void release_stream(struct gn_transfer_stream *base)
{
    struct stream *s = stream_of(base);
    gn_files_open_cancel(&s->waiter);
    gn_alloc_free(base->server->alloc, s->bundle);
    end_served_request(s);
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

/* Ends the request with a reply that needs no buffer. */
static void send_reply(struct stream *s, const uint8_t *bytes, size_t len)
{
    end_served_request(s);
    if (gn_transfer_stream_is_open(&s->base) && gn_transfer_stream_write(&s->base, gn_slice_of(bytes, len)))
        gn_link_abort(s->base.link, GN_LINK_INTERNAL);
}

static void send_status(struct stream *s, enum gn_err err)
{
    uint8_t bytes[GN_FILE_WIRE_REPLY];
    struct gn_file_wire_reply r = {.op = s->now.op, .status = status_of(err)};
    gn_file_wire_reply_write(bytes, &r);
    send_reply(s, bytes, sizeof bytes);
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
    size_t bits_len = all ? 0 : gn_file_wire_bits_len(s->length, unit);
    size_t len = GN_FILE_WIRE_INFO + bits_len;
    uint8_t *bytes = gn_alloc_zeroed(server_of(s)->env->alloc, 1, GN_FILE_WIRE_REPLY + len);
    if (!bytes) {
        send_status(s, GN_E_NO_MEMORY);
        return;
    }
    struct gn_file_wire_reply r = {
        .op = s->now.op, .status = GN_FILE_WIRE_OK, .flags = all ? GN_FILE_WIRE_ALL : 0U, .len = (uint32_t)len};
    if (by_block)
        r.flags = GN_FILE_WIRE_BY_MEMBER_BLOCK;
    if (all && (s->now.flags & GN_FILE_WIRE_WANT_PROMISE) &&
        gn_files_eviction_promise(server_of(s)->eviction, &s->now.content, &s->base.peer))
        r.flags |= GN_FILE_WIRE_PROMISED;
    gn_file_wire_reply_write(bytes, &r);
    gn_file_wire_info_write(bytes + GN_FILE_WIRE_REPLY, s->length, s->root.b);
    if (!all)
        fill_info_bits(s->part, bytes + GN_FILE_WIRE_REPLY + GN_FILE_WIRE_INFO, gn_merkle_leaves(s->length), unit);
    send_reply(s, bytes, GN_FILE_WIRE_REPLY + len);
    gn_alloc_free(server_of(s)->env->alloc, bytes);
}

static_assert(GN_FILE_WIRE_PAGE_WHOLE * GN_FILE_WIRE_PAGE_ENTRIES >= GN_MANIFEST_ENTRIES_MAX, "no entry has that page");

/* Answers a request for a progress map. `item` is the folder's manifest, or NULL if this node does not have it yet. */
static void send_map(struct stream *s, const struct gn_files_item *item, uint32_t page)
{
    uint8_t reply[GN_FILE_WIRE_REPLY + GN_FILE_WIRE_GROUP * GN_FILE_WIRE_PAGE] = {0};
    const struct gn_files_progress *progress = gn_files_parts_progress(server_of(s)->parts, &s->now.content);
    const uint32_t at = page * GN_FILE_WIRE_PAGE, len = s->now.count * GN_FILE_WIRE_PAGE;
    const bool is_downloading = progress && !(item && item->name && item->changed == 0);
    /* Only this page reveals other gaps, because a downloader would take an empty map for an empty copy. */
    const bool reports_gaps = page == GN_FILE_WIRE_PAGE_WHOLE && item && !gn_files_item_is_whole(item);
    if (!is_downloading && !reports_gaps) {
        send_status(s, item ? GN_E_INVALID : GN_E_NOT_FOUND);
        return;
    }
    if (is_downloading && progress->map && at < progress->len)
        memcpy(reply + GN_FILE_WIRE_REPLY, progress->map + at, progress->len - at < len ? progress->len - at : len);
    gn_file_wire_reply_write(reply, &(struct gn_file_wire_reply){.op = s->now.op, .len = len});
    send_reply(s, reply, GN_FILE_WIRE_REPLY + len);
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

static enum gn_err read_served_bytes(void *stream, uint8_t *out, size_t len, uint64_t offset)
{
    const struct stream *s = stream;
    return s->open ? gn_blob_read(gn_files_open_blob(s->open), out, offset, len)
                   : gn_blob_part_read(s->part, out, offset, len);
}

static void run_read_bufs(struct gn_job *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, base.job);
    s->err = GN_OK;
    if (!s->begun) {
        s->head_len = GN_FILE_WIRE_REPLY;
        if (s->now.flags & GN_FILE_WIRE_WANT_PROOF)
            s->err = write_proof(s->head + GN_FILE_WIRE_REPLY, &s->head_len,
                                 s->open ? gn_files_open_blob(s->open) : NULL, s->part, s->length, s->now.first);
    }
    uint64_t at = s->at;
    for (unsigned i = 0; i < s->base.bufs_len && !s->err; i++) {
        const struct gn_transfer_buf *b = s->base.bufs[i];
        s->err = read_served_bytes(s, b->data, b->len, at);
        at += b->len;
    }
}

static void count_served(struct stream *s, const struct gn_id *content, uint64_t bytes)
{
    const struct gn_files_item *item = gn_files_item_get(server_of(s)->catalog, content);
    if (s->sent == 0 || (item && item->name))
        s->listed = *content;
    s->sent += bytes;
    server_of(s)->served_bytes += bytes;
    gn_files_item_served(server_of(s)->catalog, content, bytes);
}

static void write_reply_head(struct stream *s)
{
    bool proof = s->head_len > GN_FILE_WIRE_REPLY;
    struct gn_file_wire_reply r = {.op = s->now.op,
                                   .status = GN_FILE_WIRE_OK,
                                   .flags = proof ? GN_FILE_WIRE_HAS_PROOF : 0U,
                                   .len = (uint32_t)(s->head_len - GN_FILE_WIRE_REPLY + (s->end - s->at))};
    gn_file_wire_reply_write(s->head, &r);
    s->begun = true;
    s->base.head = gn_slice_of(s->head, s->head_len);
}

static void fail_read(struct stream *s)
{
    gn_transfer_stream_drop_bufs(&s->base);
    if (s->err == GN_E_CHANGED && s->open)
        s->err = gn_files_item_changed(server_of(s)->catalog, &s->now.content, s->err);
    if (s->begun) { /* The header has announced data that cannot be sent, so the stream must be reset. */
        end_served_request(s);
        gn_link_abort(s->base.link, GN_LINK_INTERNAL);
    } else {
        send_status(s, s->err);
    }
}

static void on_bufs_read(struct gn_transfer_stream *base)
{
    struct stream *s = stream_of(base);
    if (s->err) {
        fail_read(s);
        return;
    }
    if (!s->begun)
        write_reply_head(s);
    for (unsigned i = 0; i < base->bufs_len; i++) {
        s->at += base->bufs[i]->len;
        count_served(s, &s->now.content, base->bufs[i]->len);
    }
    if (s->at == s->end)
        end_served_request(s);
}

static_assert(GN_FILE_WIRE_SUM == GN_ROLLING_SUM, "a SUMS reply carries rolling checksums");

static void run_sum_leaves(struct gn_job *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, base.job);
    s->err = gn_rolling_sums(s->head + GN_FILE_WIRE_REPLY, gn_merkle_range_of(s->length, s->now.first, s->now.count),
                             read_served_bytes, s);
}

static void on_leaves_summed(struct gn_transfer_stream *base)
{
    struct stream *s = stream_of(base);
    const struct gn_file_wire_reply r = {.op = s->now.op, .len = s->now.count * GN_FILE_WIRE_SUM};
    gn_file_wire_reply_write(s->head, &r);
    gn_transfer_stream_drop_bufs(base);
    if (s->err)
        fail_read(s);
    else
        send_reply(s, s->head, GN_FILE_WIRE_REPLY + r.len);
}

/* ---- dividing the uplink among the downloaders of a swarm ---- */

/* Returns true if the downloaders serve the requested block to each other. `length` is the length of the file. A
 * downloader that requests a single file as a whole has nothing to exchange, and is never deferred. */
static bool is_swarm_request(const struct stream *s, const struct gn_file_wire_request *r,
                             const struct gn_files_item *item, uint64_t length)
{
    return r->op == GN_FILE_WIRE_OP_RANGE && (r->flags & GN_FILE_WIRE_IN_BLOCKS) &&
           r->first + (uint64_t)r->count <= gn_merkle_leaves(length) &&
           (s->in_folder || r->count < gn_merkle_leaves(length)) &&
           !(item && (item->flags & (GN_BLOB_RESTRICTED | GN_BLOB_UNANNOUNCED)));
}

/* The tag includes the folder, so that a common file does not introduce the downloaders of different folders. */
static uint64_t block_tag(const struct stream *s, const struct gn_file_wire_request *r, uint64_t length)
{
    return gn_load_u64(r->content.b) ^ (s->in_folder ? gn_load_u64(s->swarm.b) : 0) ^
           (r->first / gn_file_wire_block_leaves(length));
}

/* Returns the stream of another downloader to which the request can be referred, or NULL. */
static const struct stream *find_receiver(const struct stream *s, const struct gn_file_wire_request *r, uint64_t length)
{
    const uint64_t tag = block_tag(s, r, length);
    const struct sent_block *sent = server_of(s)->sent ? &server_of(s)->sent[tag % SENT_BLOCKS_MAX] : NULL;
    if (!(r->flags & GN_FILE_WIRE_MAY_REFER) || !sent || sent->tag != tag || sent->stream == 0)
        return NULL;
    GN_LIST_FOR (n, &s->base.server->streams) {
        const struct stream *other = GN_CONTAINER_OF(n, struct stream, base.node);
        if (other->serial == sent->stream && gn_transfer_stream_is_open(&other->base) &&
            !gn_id_eq(&other->base.peer, &s->base.peer))
            return other;
    }
    return NULL;
}

/* Redirects the request to a downloader that was already sent the block. This node then spends its upload bandwidth
 * on blocks that no downloader has, and the two downloaders learn of each other. */
static void refer_request(struct stream *s, const struct stream *other)
{
    uint8_t reply[GN_FILE_WIRE_REPLY + GN_CONTACT_TEXT_MAX];
    char *text = (char *)reply + GN_FILE_WIRE_REPLY;
    const struct gn_contact contact = {.id = other->base.peer, .addr = gn_link_addr(other->base.link)};
    if (gn_addr_is_relayed(&contact.addr))
        gn_id_print(text, &contact.id);
    else
        gn_contact_print(text, &contact);
    const size_t len = strlen(text);
    gn_file_wire_reply_write(
        reply, &(struct gn_file_wire_reply){.op = s->now.op, .status = GN_FILE_WIRE_ELSEWHERE, .len = (uint32_t)len});
    send_reply(s, reply, GN_FILE_WIRE_REPLY + len);
}

/* The requesting stream counts too while it is receiving a block, so that the downloaders take turns. */
static bool has_upload_slot(const struct stream *s)
{
    struct gn_files_server *server = server_of(s);
    uint64_t unacked = 0, in_flight = 0;
    uint32_t busy = 0;
    GN_LIST_FOR (n, &server->base.streams) {
        const struct stream *each = GN_CONTAINER_OF(n, struct stream, base.node);
        if (!gn_transfer_stream_is_open(&each->base) || each->base.lent + each->base.bufs_len == 0)
            continue;
        unacked += gn_link_unacked(each->base.link, &in_flight);
        busy += gn_id_eq(&each->swarm, &s->swarm) && (each != s || each->base.lent > 0);
    }
    const uint64_t undelivered = unacked + server->base.saved_bytes; /* The slots depend on the bytes on the wire. */
    const uint64_t delivered = server->served_bytes > undelivered ? server->served_bytes - undelivered : 0;
    return gn_upload_slots_admit(&server->slots, busy, delivered, gn_os_clock_now());
}

/* Records that the requested block is being sent. Returns false instead if the stream gets no upload slot. */
static bool admit_block(struct stream *s, const struct gn_file_wire_request *r, uint64_t length)
{
    struct gn_files_server *server = server_of(s);
    const uint64_t tag = block_tag(s, r, length);
    if (!s->in_folder)
        s->swarm = r->content;
    if (s->turn_left < r->count) {
        if (!has_upload_slot(s))
            return false;
        s->turn_left = TURN_LEAVES;
    }
    s->turn_left -= r->count < s->turn_left ? r->count : s->turn_left;
    if (s->serial == 0)
        s->serial = ++server->serials;
    if (!server->sent)
        server->sent = gn_alloc_zeroed(server->env->alloc, SENT_BLOCKS_MAX, sizeof *server->sent);
    if (server->sent)
        server->sent[tag % SENT_BLOCKS_MAX] = (struct sent_block){.tag = tag, .stream = s->serial};
    return true;
}

/* Answers the current request with ELSEWHERE or BUSY if the swarm is better served so. Returns true if it did. */
static bool defer_request(struct stream *s, const struct gn_files_item *item)
{
    const uint64_t length = item ? item->length : s->download ? gn_files_part_target(s->download)->length : 0;
    if (!is_swarm_request(s, &s->now, item, length))
        return false;
    const struct stream *other = item ? find_receiver(s, &s->now, length) : NULL;
    if (other)
        refer_request(s, other);
    else if (admit_block(s, &s->now, length))
        return false;
    else
        send_status(s, GN_E_FULL);
    return true;
}

/* ---- serving single requests ---- */

/* A peer that fetches an unrestricted folder passes its files on. It therefore gets no restricted file on that
 * stream, even if it may have the file, because anyone can list a file's id in a manifest. */
static bool may_serve(const struct stream *s, const struct gn_files_item *item)
{
    return !(s->in_folder && (item->flags & GN_BLOB_RESTRICTED)) &&
           gn_files_item_allows(server_of(s)->catalog, item, &s->base.peer);
}

static void begin_served_range(struct stream *s)
{
    if (s->now.first + (uint64_t)s->now.count > gn_merkle_leaves(s->length)) {
        send_status(s, GN_E_INVALID);
        return;
    }
    /* A peer may infer a whole group from its first block. A gap after the reply's header would reset the stream. */
    uint64_t gap = 0, run = 0;
    if (s->download && gn_blob_part_missing(s->part, &gap, &run, s->now.first, 1) &&
        gap < s->now.first + (uint64_t)s->now.count) {
        send_status(s, GN_E_AGAIN);
        return;
    }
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
    serve_open(s, o, err);
    gn_transfer_stream_pump(&s->base);
}

static const struct gn_file_wire_request *queued_request(const struct stream *s, unsigned n)
{
    return gn_transfer_queue_at(&s->base.queue, n);
}

static void begin_next_request(struct stream *s)
{
    struct gn_files_server *server = server_of(s);
    s->now = *queued_request(s, 0);
    gn_transfer_queue_pop(&s->base.queue, 1);
    s->alone = false;
    s->base.working = true;
    const struct gn_files_item *item = gn_files_item_get(server->catalog, &s->now.content);
    const bool allowed = item && may_serve(s, item);
    uint32_t page = 0;
    if (gn_file_wire_map_page(&page, &s->now) && !(allowed && item->length > GN_MANIFEST_BYTES_MAX)) {
        s->in_folder = !(allowed && (item->flags & GN_BLOB_RESTRICTED));
        s->swarm = s->now.content;
        send_map(s, allowed ? item : NULL, page);
        return;
    }
    s->download = item && !item->lost ? NULL : gn_files_part_pin(server->parts, &s->now.content);
    /* A peer without access gets the same reply as for unknown content. */
    if ((item && !allowed) || (s->download && (gn_files_part_target(s->download)->flags & GN_BLOB_RESTRICTED))) {
        send_status(s, GN_E_NOT_FOUND);
        return;
    }
    if (defer_request(s, item))
        return;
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
}

/* ---- bundling requests for small files ---- */

/* Maximum size of the header and the proof in the reply for a small file. */
#define BUNDLE_HEAD \
    (GN_FILE_WIRE_REPLY + GN_FILE_WIRE_PROOF + 32U * (GN_MERKLE_UNCLES_MAX + GN_TRANSFER_SHORT / GN_MERKLE_LEAF))

static_assert(BUNDLE_MAX * BUNDLE_HEAD + 2U * GN_TRANSFER_SHORT <= GN_TRANSFER_BUF,
              "two bundled replies must fit into one buffer");

/* Returns the item if the n-th queued request is for a complete small file, and NULL otherwise. */
static const struct gn_files_item *small_file_wanted(const struct stream *s, unsigned n)
{
    if (n >= s->base.queue.len)
        return NULL;
    const struct gn_file_wire_request *r = queued_request(s, n);
    if (r->op != GN_FILE_WIRE_OP_RANGE || r->first != 0)
        return NULL;
    const struct gn_files_item *item = gn_files_item_get(server_of(s)->catalog, &r->content);
    const bool small = item && item->state == GN_FILES_SHARED && item->length <= GN_TRANSFER_SHORT &&
                       may_serve(s, item) && !find_receiver(s, r, item->length);
    return small && r->count == gn_merkle_leaves(item->length) ? item : NULL;
}

static enum gn_err read_bundled(struct gn_blob_dir *dir, const struct gn_blob_entry *entry, bool proof,
                                struct gn_transfer_buf *buf)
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

static bool needs_own_frame(const struct gn_blob_entry *entry)
{
    return (entry->flags & (GN_BLOB_PRIVATE | GN_BLOB_RESTRICTED | GN_BLOB_UNANNOUNCED)) != 0;
}

static void run_read_bundle(struct gn_job *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, base.job);
    for (struct bundle *b = s->bundle; b->done < b->len; b->done++) {
        const struct gn_blob_entry *entry = &b->entries[b->done];
        if (b->done > 0 && (needs_own_frame(entry - 1) || needs_own_frame(entry)))
            s->base.cuts.at[s->base.cuts.len++] = s->base.bufs[0]->len;
        if (read_bundled(server_of(s)->env->dir, entry, b->proofs[b->done], s->base.bufs[0]))
            return;
    }
}

static void on_bundle_read(struct gn_transfer_stream *base)
{
    struct stream *s = stream_of(base);
    struct bundle *b = s->bundle;
    for (unsigned i = 0; i < b->done; i++)
        count_served(s, &b->entries[i].id, b->entries[i].length);
    gn_transfer_queue_pop(&base->queue, b->done);
    /* The file that failed is read again alone, which determines the error status for its reply. */
    s->alone = b->done < b->len;
    s->bundle = NULL;
    gn_alloc_free(base->server->alloc, b);
}

/* Adds queued requests for small files to the bundle while their replies fit one buffer. */
static void fill_bundle(struct stream *s, struct bundle *b)
{
    const struct gn_files_item *item;
    for (size_t room = GN_TRANSFER_BUF; b->len < BUNDLE_MAX && (item = small_file_wanted(s, b->len)); b->len++) {
        const size_t need = BUNDLE_HEAD + (size_t)item->length;
        const struct gn_id id = item->id;
        if (need > room || gn_files_item_entry(server_of(s)->catalog, &b->entries[b->len], &id))
            break;
        const struct gn_file_wire_request *r = queued_request(s, b->len);
        if (is_swarm_request(s, r, item, item->length) && !admit_block(s, r, item->length))
            break;
        b->proofs[b->len] = r->flags & GN_FILE_WIRE_WANT_PROOF;
        room -= need;
    }
}

/* Starts to read a batch of small files, or waits for a buffer to do so. Returns false if the next request must be
 * handled by itself. */
static bool begin_bundle(struct stream *s)
{
    if (s->alone || !small_file_wanted(s, 0) || !small_file_wanted(s, 1))
        return false;
    if (!can_lend(s, 1, GN_TRANSFER_BUF) || !gn_transfer_stream_take_bufs(&s->base, 1))
        return true; /* The batch of small files is read when a buffer is released. */
    s->base.bufs[0]->len = 0;
    s->bundle = gn_alloc_zeroed(server_of(s)->env->alloc, 1, sizeof *s->bundle);
    if (s->bundle)
        fill_bundle(s, s->bundle);
    if (!s->bundle || s->bundle->len == 0) {
        gn_alloc_free(server_of(s)->env->alloc, s->bundle);
        s->bundle = NULL;
        s->alone = true;
        gn_transfer_stream_drop_bufs(&s->base);
        return false;
    }
    gn_transfer_stream_start_job(&s->base, GN_JOB_SHORT, run_read_bundle, on_bundle_read);
    return true;
}

static bool serve_stream(struct gn_transfer_stream *base)
{
    struct stream *s = stream_of(base);
    if (base->working) {
        /* A SUMS job also occupies buffers, because they limit the number of one peer's concurrent reads. */
        if (gn_list_is_linked(&s->waiter.node) || !can_lend(s, READ_BUFS, READ_BUFS * GN_TRANSFER_BUF) ||
            !gn_transfer_stream_take_bufs(base, s->end - s->at))
            return false;
        if (s->now.op == GN_FILE_WIRE_OP_SUMS)
            gn_transfer_stream_start_job(base, GN_JOB_NORMAL, run_sum_leaves, on_leaves_summed);
        else
            gn_transfer_stream_start_job(base, GN_JOB_NORMAL, run_read_bufs, on_bufs_read);
        return false;
    }
    if (!can_lend(s, 0, 0) || !gn_transfer_stream_may_copy(base) || begin_bundle(s))
        return false;
    begin_next_request(s);
    return true;
}

/* ---- the stream ---- */

/* A request names its content by the discovery key, with a proof that the peer knows the content id. Returns that id
 * if the proof is valid. Otherwise returns an id that no content has, so that a wrong proof gets the same reply as
 * unknown content. */
static struct gn_id proved_content(const struct stream *s, const struct gn_id *key, const uint8_t *proof)
{
    const struct gn_files_server *server = server_of(s);
    const struct gn_files_item *item = gn_files_item_by_key(server->catalog, key);
    const struct gn_id *id = item ? &item->id : gn_files_parts_id_by_key(server->parts, key);
    const bool proved = id && gn_discovery_verify(proof, id, &s->base.peer, gn_host_id(server->env->host));
    return proved ? *id : (struct gn_id){{0}};
}

static enum gn_link_code queue_request(struct gn_transfer_stream *base, const uint8_t *bytes)
{
    struct gn_file_wire_request r;
    if (gn_file_wire_blind_read(&r, bytes))
        return GN_LINK_BAD_REQUEST;
    if (!base->has_offer)
        return gn_transfer_stream_accept_offer(base, r.content.b);
    if (base->queue.len >= GN_FILE_WIRE_BLIND_PENDING_MAX)
        return GN_LINK_BUSY;
    r.content = proved_content(stream_of(base), &r.content, bytes + GN_FILE_WIRE_REQUEST);
    gn_transfer_queue_push(&base->queue, &r);
    return GN_LINK_DONE;
}

static const struct gn_transfer_protocol protocol = {.stream_size = sizeof(struct stream),
                                                     .encoded_size = GN_FILE_WIRE_BLIND,
                                                     .request_size = sizeof(struct gn_file_wire_request),
                                                     .requests_max = GN_FILE_WIRE_BLIND_PENDING_MAX,
                                                     .streams_max = STREAMS_MAX,
                                                     .bufs_max = GN_FILES_SERVER_BUFS,
                                                     .read_bufs = READ_BUFS,
                                                     .parse = queue_request,
                                                     .serve = serve_stream,
                                                     .release = release_stream};

/* ---- life cycle ---- */

enum gn_err gn_files_server_new(struct gn_files_server **out, const struct gn_files_env *env,
                                struct gn_files_catalog *catalog, struct gn_files_parts *parts,
                                struct gn_files_eviction *eviction)
{
    struct gn_files_server *server = gn_alloc_zeroed(env->alloc, 1, sizeof *server);
    *out = server;
    if (!server)
        return GN_E_NO_MEMORY;
    *server = (struct gn_files_server){.env = env, .catalog = catalog, .parts = parts, .eviction = eviction};
    server->base = (struct gn_transfer_server){.protocol = &protocol,
                                               .group = env->group,
                                               .buffers = env->buffers,
                                               .alloc = env->alloc,
                                               .log = env->log,
                                               .no_compression = env->no_compression,
                                               .budget = env->budget};
    gn_transfer_server_init(&server->base);
    return GN_OK;
}

void gn_files_server_start(struct gn_files_server *server)
{
    if (server->env->links)
        gn_transfer_server_listen(&server->base, server->env->links, GN_LINK_FILE);
}

void gn_files_server_close(struct gn_files_server *server)
{
    if (server->env->links)
        gn_links_serve(server->env->links, GN_LINK_FILE, NULL, NULL);
    gn_transfer_server_close(&server->base);
}

bool gn_files_server_is_idle(const struct gn_files_server *server)
{
    return gn_list_is_empty(&server->base.streams);
}

void gn_files_server_free(struct gn_files_server *server)
{
    if (!server)
        return;
    GN_CHECK(gn_list_is_empty(&server->base.streams) && server->base.bufs_lent == 0);
    gn_alloc_free(server->env->alloc, server->sent);
    gn_alloc_free(server->env->alloc, server);
}

size_t gn_files_server_list(const struct gn_files_server *server, struct gn_api_outgoing *out, size_t cap)
{
    size_t len = 0;
    GN_LIST_FOR (n, &server->base.streams) {
        const struct stream *s = GN_CONTAINER_OF(n, struct stream, base.node);
        if (len == cap || s->sent == 0 || !gn_transfer_stream_is_open(&s->base))
            continue;
        const struct gn_id *root = s->in_folder ? &s->swarm : &s->listed;
        const struct gn_files_item *item = gn_files_item_get(server->catalog, root);
        uint64_t in_flight = 0;
        const uint64_t unacked = gn_link_unacked(s->base.link, &in_flight);
        if (unacked > 0 || gn_os_clock_now() < s->base.active_at + LISTED_IDLE_MAX)
            out[len++] = (struct gn_api_outgoing){.peer = s->base.peer,
                                                  .root = *root,
                                                  .name = item ? item->name : NULL,
                                                  .sent = s->sent > unacked ? s->sent - unacked : 0};
    }
    return len;
}

void gn_files_server_stats(const struct gn_files_server *server, struct gn_files_server_stats *out)
{
    *out = (struct gn_files_server_stats){.bytes = server->served_bytes, .bufs_lent = server->base.bufs_lent};
    GN_LIST_FOR (n, &server->base.streams)
        out->streams++;
}
