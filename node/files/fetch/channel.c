/* node/files/fetch/channel.c - sends requests to one provider, and parses its replies incrementally.
 *
 * A range arrives as a proof followed by leaves, which worker threads verify and write. Leaves that have arrived are
 * still verified and written if the stream ends. Each gap of a block needs its own request. Those requests are sent
 * together, their replies form one range, and the owner gets one result for the block.
 */
#include "node/files/fetch/channel.h"

#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/transfer/client.h"
#include "transport/link/link_info.h"

/* Minimum interval between runs of the download scheduler while a reply is still arriving. */
#define PUMP_EVERY GN_MS(5)
#define RECENT GN_MS(500) /* A connection that has delivered data within this time counts as active. */
/* Flow-control credit is withheld once more than BACKLOG_FREE bytes of a channel wait for worker threads, or more
 * than BACKLOG_ALL bytes of all channels. */
#define BACKLOG_FREE (UINT64_C(2) * 1024U * 1024U)
#define BACKLOG_ALL (UINT64_C(32) * 1024U * 1024U)
/* When more buffers than this are in use, each buffer is written as soon as it is full, which limits memory use. */
#define CROWDED_BUFS 64U
/* Maximum memory, over all channels, for prefetched data that the download has not asked for yet. */
#define PREFETCH_ALL ((size_t)16 * 1024U * 1024U)
/* A SUMS request occupies this much of the window for each leaf, so that a round trip covers at least 16 groups. */
#define SUMS_WINDOW_BYTES (GN_MERKLE_LEAF / 8U)
/* A search costs a round trip. A file is not searched if a download at this rate, in bytes per microsecond, would
 * finish within that time. */
#define SEARCH_RATE 1U
/* A provider is not asked for checksums after this many consecutive refusals. The search then ends even if no provider
 * has a complete group. */
#define SUMS_REFUSALS_MAX 16U
/* The further gaps of a block are requested only while fewer requests are pending. The scheduler needs the rest. */
#define GAPS_PENDING_MAX 256U

struct gn_files_channels {
    const struct gn_files_env *env;
    struct gn_files_parts *parts;
    size_t len;
    /* Total capacity of the buffers that hold prefetched data which the download has not asked for yet. */
    size_t prefetch_bytes;
    uint64_t backlog; /* Received bytes of all channels that wait for worker threads. */
};

enum step {
    STEP_REPLY, /* The header of a reply is expected. */
    STEP_INFO,  /* The body of an INFO reply or a progress map is expected. */
    /* The parser expects the body of an ELSEWHERE reply, which names a different peer that has the data. */
    STEP_REFERRAL,
    STEP_PROOF,  /* The parser expects the fixed-size header of a Merkle proof. */
    STEP_HASHES, /* The parser expects the hashes of a Merkle proof. */
    STEP_SUMS,   /* The parser expects the rolling checksums of a group. */
    STEP_DATA,
    STEP_SKIP, /* The bytes of a range that is no longer needed are being skipped. */
};

/* A request whose reply has not been received completely. */
struct expect {
    uint8_t op, flags;
    bool is_map;           /* True if the request asks for a progress map, from the page in `range` on. */
    bool unclaimed;        /* True if this request is a prefetch that the download has not asked for yet. */
    bool tail;             /* True if the requests omit some missing leaves of their range. */
    bool continues;        /* True if the next request is for another gap of the same range. */
    bool is_reported;      /* True if the refusal of an earlier gap has already been reported for the range. */
    uint32_t file, range;  /* The numbers by which the caller identifies the file and the range. */
    uint32_t first, count; /* Index of the first requested leaf (16 KiB piece of the file), and the number of leaves. */
    uint64_t serial; /* Serial number of the file download (struct gn_files_part) that the requested data belongs to. */
};

/* Holds the reply to a prefetch request until the caller's next request shows whether the data is needed. The
 * prefetch is always the newest pending request. */
struct prefetch {
    struct gn_id content;
    uint8_t *bytes; /* The buffered bytes, or NULL if no prefetch is pending. */
    size_t len, cap;
};

struct group {
    /* Serial number of the file download (struct gn_files_part) that this 4 MiB group of leaves belongs to, or 0 if
     * the struct is unused. */
    uint64_t serial;
    uint64_t number;
};

/* Consecutive leaves (16 KiB pieces of a file) that one worker job verifies and writes. */
struct piece {
    struct gn_files_write write;
    struct gn_list_node node; /* The node in range->waiting. */
    struct range *range;
    size_t bytes;
    bool submitted; /* True if this piece's bytes are included in the count of bytes that wait for worker threads. */
};

/* A range that is being received, verified and written. */
struct range {
    struct gn_files_channel *channel;
    uint64_t serial; /* Serial number of the file download (struct gn_files_part) that the range belongs to. */
    uint32_t file, range;
    uint64_t length; /* Length of the whole file. */
    /* Index of the first leaf (16 KiB piece of the file) in the first reply, and the number of leaves. */
    uint64_t first, count;
    uint64_t next; /* Index of the next leaf (16 KiB piece of the file) that will arrive. */
    uint64_t group_first, group_count;
    size_t uncles;
    bool accepted, accepting, complete, reported, tail;
    bool is_refused; /* The provider has refused another gap of the range, so only an error is reported. */
    /* True if the file is so small that one worker job both verifies its Merkle proof and writes its data. */
    bool is_short;
    unsigned pieces; /* Number of pieces that are being filled, waiting for the proof, or being written. */
    enum gn_err err;
    struct gn_list waiting;
    struct piece *filling; /* The piece that is collecting buffers, or NULL. */
    struct gn_files_accept accept;
    /* The sibling hashes of the Merkle proof, followed by the hashes of the leaves that the proof covers. */
    struct gn_merkle_hash hashes[];
};

/* A SUMS reply that is arriving, or whose leaves are being searched for. */
struct sums {
    struct gn_files_search search;
    struct gn_files_channel *channel;
    struct expect request;
};

struct gn_files_channel {
    struct gn_files_channels *all;
    gn_files_channel_fn fn;
    void *owner;
    uint32_t provider;
    struct gn_transfer_client client;
    unsigned ranges; /* Number of ranges that are still being received or written. */
    /* `up` is true once the connection is established. `closed` is true once gn_files_channel_close has been called. */
    bool up, closed;
    bool has_offered; /* True once the offer of frames has been sent. */
    bool is_outdated; /* True if the provider has declined that offer. */
    uint64_t backlog; /* Received bytes that wait for worker threads. */
    enum step step;
    struct expect expects[GN_FILE_WIRE_BLIND_PENDING_MAX]; /* The storage of client.pending. */
    struct gn_file_wire_reply reply;
    uint8_t small[GN_FILE_WIRE_CONTACT_MAX];
    uint8_t *info;
    struct range *range;
    struct gn_transfer_buf *buf; /* The buffer that is being filled with leaves. */
    uint64_t left;               /* Bytes of the current range's data that have not arrived yet. */
    gn_time_us pumped_at;
    struct prefetch prefetch;
    /* The 4 MiB group of leaves whose Merkle proof was last requested, and the group whose proof was last received.
     * A proof covers a whole group, so consecutive requests within a group need it only once. */
    struct group requested, proved;
    struct gn_merkle_hash *proof; /* The Merkle proof for the group of leaves in `proved`, or NULL. */
    bool is_proof_verified;
    struct sums *sums; /* The SUMS reply that is arriving, or NULL. */
    struct gn_delta_backoff backoff;
    unsigned sums_refusals;
    bool has_folder; /* The reply to a request for a progress map has shown that the provider has the folder. */
};

static void send_channel_event(struct gn_files_channel *c, struct gn_files_channel_event ev)
{
    ev.provider = c->provider;
    c->fn(c->owner, &ev);
}

/* Takes the buffer of the prefetch away from the channel. The caller must free its bytes. */
static struct prefetch take_prefetch(struct gn_files_channel *c)
{
    const struct prefetch prefetch = c->prefetch;
    c->all->prefetch_bytes -= prefetch.cap;
    c->prefetch = (struct prefetch){0};
    return prefetch;
}

static void free_channel_if_over(struct gn_files_channel *c)
{
    struct gn_files_channels *all = c->all;
    if (c->client.link || c->ranges > 0)
        return;
    GN_CHECK(all->len > 0 && c->backlog == 0 && !c->range);
    send_channel_event(c, (struct gn_files_channel_event){.type = GN_FILES_CHANNEL_FREED});
    all->len--;
    gn_transfer_client_fini(&c->client);
    gn_transfer_buf_give(all->env->buffers, c->buf);
    gn_alloc_free(all->env->alloc, take_prefetch(c).bytes);
    gn_alloc_free(all->env->alloc, c->info);
    gn_alloc_free(all->env->alloc, c->proof);
    gn_alloc_free(all->env->alloc, c->sums);
    gn_alloc_free(all->env->alloc, c);
    gn_files_ended(all->env);
}

/* ---- ending a range ---- */

static bool is_range_over(const struct range *r)
{
    return r->complete && r->pieces == 0 && !r->accepting;
}

/* Reports `bytes` newly written bytes to the owner. Reports the range's end once, and frees a finished range. */
static void check_range(struct range *r, uint64_t bytes)
{
    struct gn_files_channel *c = r->channel;
    const bool over = is_range_over(r);
    struct gn_files_channel_event ev = {
        .type = GN_FILES_CHANNEL_RANGE, .file = r->file, .range = r->range, .bytes = bytes, .err = r->err};
    ev.tail = r->tail;
    ev.ended = ((over && !r->is_refused) || r->err) && !r->reported;
    r->reported = r->reported || ev.ended;
    if (over) {
        GN_CHECK(c->ranges > 0 && !r->filling);
        c->ranges--;
        gn_alloc_free(c->all->env->alloc, r);
    }
    send_channel_event(c, ev);
    free_channel_if_over(c);
}

static uint64_t excess_backlog(const struct gn_files_channel *c)
{
    const uint64_t allowed = c->all->backlog > BACKLOG_ALL ? 0 : BACKLOG_FREE;
    return c->backlog > allowed ? c->backlog - allowed : 0;
}

/* Gives the provider flow-control credit after `received` bytes have arrived. Credit is withheld only for the
 * backlog of the worker threads, so it is returned without further input. Downloads that share a connection
 * therefore cannot block each other. */
static void give_credit(struct gn_files_channel *c, uint64_t received)
{
    gn_transfer_client_credit(&c->client, received, excess_backlog(c));
}

static void free_piece(struct piece *p)
{
    struct range *r = p->range;
    struct gn_files_channel *c = r->channel;
    if (p->submitted) {
        GN_CHECK(c->backlog >= p->bytes && c->all->backlog >= p->bytes);
        c->backlog -= p->bytes;
        c->all->backlog -= p->bytes;
        give_credit(c, 0);
    }
    GN_CHECK(r->pieces > 0);
    r->pieces--;
    while (p->write.bufs_len > 0)
        gn_transfer_buf_give(c->all->env->buffers, p->write.bufs[--p->write.bufs_len]);
    gn_alloc_free(c->all->env->alloc, p);
}

/* ---- the pieces of a range ---- */

static void on_piece_written(struct gn_files_write *w)
{
    struct piece *p = GN_CONTAINER_OF(w, struct piece, write);
    struct range *r = p->range;
    const uint64_t written = w->written;
    if (w->err && !r->err)
        r->err = w->err;
    free_piece(p);
    check_range(r, written);
}

static void write_piece(struct piece *p)
{
    struct range *r = p->range;
    struct gn_files_part *g = r->err ? NULL : gn_files_part_find(r->channel->all->parts, r->serial);
    if (!g) { /* The range has failed, or its file is no longer being fetched. */
        free_piece(p);
        return;
    }
    p->write.leaves = &r->hashes[r->uncles + (size_t)(p->write.first - r->group_first)];
    p->write.proof = r->is_short ? &r->accept : NULL;
    p->write.is_from_folder = r->channel->has_folder;
    p->write.done = on_piece_written;
    gn_files_part_write(g, &p->write);
}

/* Submits the collected buffers for writing, or queues them until the range's proof has been verified. */
static void submit_piece(struct range *r)
{
    struct piece *p = r->filling;
    r->filling = NULL;
    if (!p)
        return;
    p->submitted = true;
    r->channel->backlog += p->bytes;
    r->channel->all->backlog += p->bytes;
    if (r->accepted)
        write_piece(p);
    else
        gn_list_push_back(&r->waiting, &p->node);
}

/* Starts a new piece at leaf `first`. Returns false if memory has run out. */
static bool begin_piece(struct range *r, uint64_t first)
{
    r->filling = gn_alloc_zeroed(r->channel->all->env->alloc, 1, sizeof *r->filling);
    if (!r->filling)
        return false;
    r->filling->range = r;
    r->filling->write.first = first;
    r->pieces++;
    return true;
}

/* Returns true if any of these leaves is still missing. Another provider may have delivered them first. */
static bool are_leaves_wanted(const struct range *r, uint64_t first, uint64_t count)
{
    const struct gn_files_part *g = r->err ? NULL : gn_files_part_find(r->channel->all->parts, r->serial);
    uint64_t missing = 0, run = 0;
    return g && gn_blob_part_missing(gn_files_part_blob(g), &missing, &run, first, 1) && missing < first + count;
}

/* Returns the number of buffers that are collected before they are written. */
static unsigned bufs_per_piece(const struct range *r)
{
    const struct gn_files_channels *all = r->channel->all;
    const struct gn_files_part *g = gn_files_part_find(all->parts, r->serial);
    return all->env->buffers->used > CROWDED_BUFS || (g && gn_files_part_is_awaited(g)) ? 1U : GN_FILES_WRITE_BUFS;
}

/* Adds the range's next leaves to the current piece, and takes ownership of `buf`. */
static void add_leaves(struct range *r, struct gn_transfer_buf *buf)
{
    const uint64_t first = r->next, count = gn_merkle_leaves(buf->len);
    const bool wanted = are_leaves_wanted(r, first, count);
    r->next += count;
    if (!wanted)
        submit_piece(r);
    if (wanted && !r->filling && !begin_piece(r, first))
        r->err = GN_E_NO_MEMORY;
    if (!r->filling) {
        gn_transfer_buf_give(r->channel->all->env->buffers, buf);
        return;
    }
    struct piece *p = r->filling;
    p->write.bufs[p->write.bufs_len++] = buf;
    p->bytes += buf->len;
    if (p->write.bufs_len >= bufs_per_piece(r))
        submit_piece(r);
}

/* Records that no more data of the range will arrive. The range ends when its last job has finished. */
static void complete_range(struct range *r, enum gn_err err)
{
    /* Submit the data before setting the error, so that the leaves that have arrived are still written. */
    submit_piece(r);
    r->complete = true;
    if (err && !r->err) {
        r->err = err;
        /* Do not report a cancelled range, because the caller already knows that the channel is closed. */
        r->reported = r->reported || err == GN_E_CANCELLED;
    }
    check_range(r, 0);
}

/* ---- starting a range ---- */

static enum gn_err new_range(struct range **out, struct gn_files_channel *c, const struct gn_files_part *g,
                             const struct expect *e)
{
    const uint64_t length = gn_files_part_target(g)->length;
    uint64_t group = 0;
    const uint64_t leaves = gn_merkle_range_at(&group, length, e->first, GN_MERKLE_GROUP_LEAVES);
    const size_t uncles = gn_merkle_uncles(length, group, leaves);
    struct range *r =
        gn_alloc_zeroed(c->all->env->alloc, 1, sizeof *r + (uncles + (size_t)leaves) * sizeof r->hashes[0]);
    *out = r;
    if (!r)
        return GN_E_NO_MEMORY;
    r->channel = c;
    r->serial = e->serial;
    r->file = e->file;
    r->range = e->range;
    r->tail = e->tail;
    r->is_refused = e->is_reported;
    r->length = length;
    r->first = r->next = e->first;
    r->count = e->count;
    r->group_first = group;
    r->group_count = leaves;
    r->uncles = uncles;
    gn_list_init(&r->waiting);
    c->ranges++;
    return GN_OK;
}

static size_t proof_bytes(const struct range *r)
{
    return (r->uncles + (size_t)r->group_count) * sizeof r->hashes[0];
}

static bool has_remembered_proof(const struct range *r)
{
    const struct gn_files_channel *c = r->channel;
    return c->proof && c->proved.serial == r->serial && c->proved.number == r->first / GN_MERKLE_GROUP_LEAVES &&
           memcmp(c->proof, r->hashes, proof_bytes(r)) == 0;
}

/* Returns true if the same proof has been verified and stored for an earlier range. */
static bool has_verified_proof(const struct range *r, const struct gn_files_part *g)
{
    const struct gn_merkle_hash *kept = gn_files_part_proof(g, r->first);
    return kept ? memcmp(kept, r->hashes, proof_bytes(r)) == 0
                : r->channel->is_proof_verified && has_remembered_proof(r);
}

static void on_proof_accepted(struct gn_files_accept *a)
{
    struct range *r = GN_CONTAINER_OF(a, struct range, accept);
    r->accepted = true;
    if (!a->err && has_remembered_proof(r))
        r->channel->is_proof_verified = true;
    if (a->err && !r->err)
        r->err = a->err;
    for (struct gn_list_node *n; (n = gn_list_pop_front(&r->waiting));)
        write_piece(GN_CONTAINER_OF(n, struct piece, node));
    r->accepting = false; /* This flag is cleared last, because it keeps the range from being freed. */
    check_range(r, 0);
}

/* Starts the verification of the range's proof, which has arrived completely. */
static void accept_proof(struct range *r)
{
    struct gn_files_part *g = gn_files_part_find(r->channel->all->parts, r->serial);
    if (!g) {
        r->accepted = true; /* The file is no longer being fetched, so the range's pieces will be discarded. */
        return;
    }
    r->accept = (struct gn_files_accept){.first = r->group_first,
                                         .count = r->group_count,
                                         .leaves = &r->hashes[r->uncles],
                                         .uncles = r->hashes,
                                         .uncles_len = r->uncles,
                                         .done = on_proof_accepted};
    r->is_short = gn_files_part_is_short(g);
    r->accepted = r->is_short || has_verified_proof(r, g);
    r->accepting = !r->accepted;
    if (r->accepting)
        gn_files_part_accept(g, &r->accept);
}

/* ---- replies ---- */

static struct expect *expected_reply(struct gn_files_channel *c)
{
    GN_CHECK(c->client.pending.len > 0);
    return gn_transfer_queue_at(&c->client.pending, 0);
}

static void await_next_reply(struct gn_files_channel *c)
{
    gn_transfer_queue_pop(&c->client.pending, 1);
    c->step = STEP_REPLY;
    gn_collect_begin(&c->client.in, c->small, GN_FILE_WIRE_REPLY);
}

static bool is_same_group(const struct group *group, const struct expect *e)
{
    return group->serial == e->serial && group->number == e->first / GN_MERKLE_GROUP_LEAVES;
}

/* Ends the range of the gaps before a refused gap. That range and the later gaps will report only errors. */
static void silence_other_gaps(struct gn_files_channel *c)
{
    struct expect *e = expected_reply(c);
    for (unsigned i = 1; e->continues && i < c->client.pending.len; i++) {
        e = gn_transfer_queue_at(&c->client.pending, i);
        e->is_reported = true;
    }
    struct range *r = c->range;
    c->range = NULL;
    if (r) {
        r->is_refused = true;
        complete_range(r, GN_OK);
    }
}

static void receive_refusal_reply(struct gn_files_channel *c, const struct gn_contact *other)
{
    const struct expect e = *expected_reply(c);
    if ((e.flags & GN_FILE_WIRE_WANT_PROOF) && is_same_group(&c->requested, &e))
        c->requested.serial = 0;
    c->sums_refusals += e.op == GN_FILE_WIRE_OP_SUMS;
    silence_other_gaps(c);
    await_next_reply(c);
    if (e.unclaimed || e.is_reported)
        return;
    send_channel_event(c, (struct gn_files_channel_event){.type = GN_FILES_CHANNEL_REFUSED,
                                                          .file = e.file,
                                                          .range = e.range,
                                                          .op = e.op,
                                                          .status = c->reply.status,
                                                          .other = other});
}

static enum gn_err begin_info(struct gn_files_channel *c)
{
    c->info = gn_alloc_zeroed(c->all->env->alloc, 1, c->reply.len);
    if (!c->info)
        return GN_E_NO_MEMORY;
    c->step = STEP_INFO;
    gn_collect_begin(&c->client.in, c->info, c->reply.len);
    return GN_OK;
}

static enum gn_err receive_info_reply(struct gn_files_channel *c)
{
    struct gn_file_wire_info info;
    const uint32_t file = expected_reply(c)->file;
    uint8_t *bytes = c->info;
    enum gn_err err = gn_file_wire_info_read(&info, gn_slice_of(bytes, c->reply.len), c->reply.flags);
    c->info = NULL;
    await_next_reply(c);
    if (!err)
        send_channel_event(c,
                           (struct gn_files_channel_event){.type = GN_FILES_CHANNEL_INFO, .file = file, .info = &info});
    gn_alloc_free(c->all->env->alloc, bytes);
    return err == GN_E_LIMIT ? GN_E_MALFORMED : err;
}

static enum gn_err receive_map(struct gn_files_channel *c)
{
    uint8_t *bytes = c->info;
    const struct gn_files_channel_event ev = {.type = GN_FILES_CHANNEL_MAP,
                                              .status = c->reply.status,
                                              .range = expected_reply(c)->range,
                                              .map = gn_slice_of(bytes, c->reply.len)};
    c->info = NULL;
    await_next_reply(c);
    send_channel_event(c, ev);
    gn_alloc_free(c->all->env->alloc, bytes);
    return GN_OK;
}

static enum gn_err begin_map(struct gn_files_channel *c)
{
    c->has_folder = c->reply.status == GN_FILE_WIRE_OK || c->reply.status == GN_FILE_WIRE_BAD_RANGE;
    if (c->reply.status != GN_FILE_WIRE_OK)
        return receive_map(c);
    return c->reply.flags == 0 && c->reply.len == expected_reply(c)->count * GN_FILE_WIRE_PAGE ? begin_info(c)
                                                                                               : GN_E_MALFORMED;
}

static enum gn_err receive_referral(struct gn_files_channel *c)
{
    struct gn_contact other = {0};
    const char *text = (const char *)c->small;
    const bool valid = c->reply.len == GN_ID_TEXT_LEN ? gn_id_parse(&other.id, text, c->reply.len) == GN_OK
                                                      : gn_contact_parse(&other, text, c->reply.len) == GN_OK;
    receive_refusal_reply(c, valid ? &other : NULL);
    return GN_OK;
}

/* Keeps the Merkle proof that has just arrived, because later requests in the same 4 MiB group of leaves need it
 * too. */
static void remember_proof(struct gn_files_channel *c)
{
    const struct range *r = c->range;
    gn_alloc_free(c->all->env->alloc, c->proof);
    c->proof = r->count < r->group_count ? gn_alloc_zeroed(c->all->env->alloc, 1, proof_bytes(r)) : NULL;
    c->is_proof_verified = false;
    c->proved = (struct group){.serial = c->proof ? r->serial : 0, .number = r->first / GN_MERKLE_GROUP_LEAVES};
    if (c->proof)
        memcpy(c->proof, r->hashes, proof_bytes(r));
}

/* Skips the data in the reply. It cannot be verified, because the request for its Merkle proof was refused. */
static void skip_unproved_range(struct gn_files_channel *c)
{
    const struct expect *e = expected_reply(c);
    c->step = STEP_SKIP;
    c->left = c->reply.len;
    if (e->is_reported)
        return;
    silence_other_gaps(c);
    send_channel_event(c, (struct gn_files_channel_event){.type = GN_FILES_CHANNEL_REFUSED,
                                                          .file = e->file,
                                                          .range = e->range,
                                                          .op = e->op,
                                                          .status = GN_FILE_WIRE_OK});
}

static enum gn_err begin_further_gap(struct gn_files_channel *c)
{
    const struct expect *e = expected_reply(c);
    c->range->next = e->first;
    c->left = gn_merkle_range_len(c->range->length, e->first, e->count);
    c->step = STEP_DATA;
    return (c->reply.flags & GN_FILE_WIRE_HAS_PROOF) || c->reply.len != c->left ? GN_E_MALFORMED : GN_OK;
}

static enum gn_err begin_range_reply(struct gn_files_channel *c)
{
    if (c->range)
        return begin_further_gap(c);
    const struct expect *e = expected_reply(c);
    const struct gn_files_part *g = gn_files_part_find(c->all->parts, e->serial);
    if (!g) {
        /* The file was completed or cancelled after the request was sent, or the request is a discarded prefetch. */
        c->step = STEP_SKIP;
        c->left = c->reply.len;
        return GN_OK;
    }
    const bool with_proof = (e->flags & GN_FILE_WIRE_WANT_PROOF) != 0;
    const struct gn_merkle_hash *proof = is_same_group(&c->proved, e) ? c->proof : gn_files_part_proof(g, e->first);
    if (!with_proof && !proof) {
        skip_unproved_range(c);
        return GN_OK;
    }
    enum gn_err err = new_range(&c->range, c, g, e);
    if (err)
        return err;
    const struct range *r = c->range;
    c->left = gn_merkle_range_len(r->length, r->first, r->count);
    const uint64_t want = (with_proof ? GN_FILE_WIRE_PROOF + proof_bytes(r) : 0) + c->left;
    if (((c->reply.flags & GN_FILE_WIRE_HAS_PROOF) != 0) != with_proof || c->reply.len != want)
        return GN_E_MALFORMED;
    if (!with_proof) {
        memcpy(c->range->hashes, proof, proof_bytes(r));
        c->step = STEP_DATA;
        accept_proof(c->range);
        return GN_OK;
    }
    c->step = STEP_PROOF;
    gn_collect_begin(&c->client.in, c->small, GN_FILE_WIRE_PROOF);
    return GN_OK;
}

static enum gn_err begin_hashes(struct gn_files_channel *c)
{
    size_t uncles, leaves;
    struct range *r = c->range;
    enum gn_err err = gn_file_wire_proof_read(&uncles, &leaves, c->small);
    if (err)
        return err;
    if (uncles != r->uncles || leaves != r->group_count)
        return GN_E_MALFORMED;
    c->step = STEP_HASHES;
    gn_collect_begin(&c->client.in, r->hashes[0].b, 32U * (uncles + leaves));
    return GN_OK;
}

static void on_group_searched(struct gn_files_search *search)
{
    struct sums *sums = GN_CONTAINER_OF(search, struct sums, search);
    struct gn_files_channel *c = sums->channel;
    const struct expect e = sums->request;
    gn_os_delta_backoff_record(&c->backoff, e.count, search->found);
    c->backlog -= sizeof *sums;
    give_credit(c, 0);
    gn_alloc_free(c->all->env->alloc, sums);
    send_channel_event(c, (struct gn_files_channel_event){
                              .type = GN_FILES_CHANNEL_RANGE, .file = e.file, .range = e.range, .ended = true});
    c->ranges--;
    free_channel_if_over(c);
}

static enum gn_err begin_sums(struct gn_files_channel *c)
{
    if (c->reply.len != expected_reply(c)->count * GN_FILE_WIRE_SUM)
        return GN_E_MALFORMED;
    c->sums = gn_alloc_zeroed(c->all->env->alloc, 1, sizeof *c->sums);
    if (!c->sums)
        return GN_E_NO_MEMORY;
    c->step = STEP_SUMS;
    gn_collect_begin(&c->client.in, c->sums->search.sums, c->reply.len);
    return GN_OK;
}

static enum gn_err receive_sums(struct gn_files_channel *c)
{
    struct sums *sums = c->sums;
    sums->channel = c;
    sums->request = *expected_reply(c);
    sums->search.first = sums->request.first;
    sums->search.done = on_group_searched;
    c->sums = NULL;
    c->sums_refusals = 0;
    await_next_reply(c);
    struct gn_files_part *g = gn_files_part_find(c->all->parts, sums->request.serial);
    if (!g) {
        gn_alloc_free(c->all->env->alloc, sums);
        return GN_OK;
    }
    c->ranges++;
    c->backlog += sizeof *sums; /* The provider does not count as stalled during the search. */
    gn_files_part_search(g, &sums->search);
    return GN_OK;
}

static enum gn_err begin_reply(struct gn_files_channel *c)
{
    if (c->client.pending.len == 0)
        return GN_E_MALFORMED; /* The provider has sent a reply without a request. */
    enum gn_err err = gn_file_wire_reply_read(&c->reply, c->small);
    if (err)
        return err;
    if (c->reply.op != expected_reply(c)->op)
        return GN_E_MALFORMED;
    if (c->reply.status == GN_FILE_WIRE_ELSEWHERE) {
        c->step = STEP_REFERRAL;
        gn_collect_begin(&c->client.in, c->small, c->reply.len);
        return expected_reply(c)->flags & GN_FILE_WIRE_MAY_REFER ? GN_OK : GN_E_MALFORMED;
    }
    if (expected_reply(c)->is_map)
        return begin_map(c);
    if (c->reply.status != GN_FILE_WIRE_OK) {
        receive_refusal_reply(c, NULL);
        return GN_OK;
    }
    if (c->reply.op == GN_FILE_WIRE_OP_SUMS)
        return begin_sums(c);
    return c->reply.op == GN_FILE_WIRE_OP_INFO ? begin_info(c) : begin_range_reply(c);
}

/* Copies leaves into a buffer, and submits the buffer when it is full. Bytes in a partly filled buffer do not count
 * as backlog, because they wait for the provider and not for a worker thread. */
static enum gn_err receive_leaves(struct gn_files_channel *c, struct gn_slice *data)
{
    if (!c->buf && !(c->buf = gn_transfer_buf_take(c->all->env->buffers)))
        return GN_E_NO_MEMORY;
    size_t room = c->left < GN_TRANSFER_BUF - c->buf->len ? (size_t)c->left : GN_TRANSFER_BUF - c->buf->len;
    size_t n = data->len < room ? data->len : room;
    memcpy(c->buf->data + c->buf->len, data->data, n);
    c->buf->len += n;
    c->left -= n;
    *data = gn_slice_of(data->data + n, data->len - n);
    if (c->buf->len < GN_TRANSFER_BUF && c->left > 0)
        return GN_OK;
    struct gn_transfer_buf *buf = c->buf;
    c->buf = NULL;
    add_leaves(c->range, buf);
    if (c->left > 0)
        return GN_OK;
    struct range *r = c->range;
    const bool continues = expected_reply(c)->continues;
    await_next_reply(c);
    if (continues) {
        submit_piece(r);
    } else {
        c->range = NULL;
        complete_range(r, GN_OK);
    }
    return GN_OK;
}

static void skip_leaves(struct gn_files_channel *c, struct gn_slice *data)
{
    size_t n = c->left < data->len ? (size_t)c->left : data->len;
    *data = gn_slice_of(data->data + n, data->len - n);
    c->left -= n;
    if (c->left == 0)
        await_next_reply(c);
}

static enum gn_err receive_part(struct gn_files_channel *c)
{
    switch (c->step) {
    case STEP_REPLY:
        return begin_reply(c);
    case STEP_INFO:
        return expected_reply(c)->is_map ? receive_map(c) : receive_info_reply(c);
    case STEP_REFERRAL:
        return receive_referral(c);
    case STEP_PROOF:
        return begin_hashes(c);
    case STEP_HASHES:
        c->step = STEP_DATA;
        remember_proof(c);
        accept_proof(c->range);
        return GN_OK;
    case STEP_SUMS:
        return receive_sums(c);
    case STEP_DATA:
    case STEP_SKIP:
        break;
    }
    return GN_OK;
}

static enum gn_err buffer_prefetched(struct prefetch *p, struct gn_slice data)
{
    if (data.len > p->cap - p->len)
        return GN_E_MALFORMED;
    memcpy(p->bytes + p->len, data.data, data.len);
    p->len += data.len;
    return GN_OK;
}

/* Parses `data`. An error of class GN_ERR_CLASS_PEER means that the provider has violated the protocol. */
static enum gn_err receive_bytes(struct gn_files_channel *c, struct gn_slice data)
{
    enum gn_err err = GN_OK;
    while (!err && data.len > 0 && !gn_link_is_over(c->client.link)) {
        if (c->prefetch.bytes && c->client.pending.len == 1U)
            return buffer_prefetched(&c->prefetch, data);
        if (c->step == STEP_DATA) {
            err = receive_leaves(c, &data);
        } else if (c->step == STEP_SKIP) {
            skip_leaves(c, &data);
        } else if (gn_collect_feed(&c->client.in, &data)) {
            err = receive_part(c);
        }
    }
    return err;
}

/* Sends the READ event. An error that is not the provider's fault also aborts the stream. */
static void report_read(struct gn_files_channel *c, enum gn_err err, bool idle)
{
    const bool moving = c->range || gn_frames_expects_compressed(&c->client.decoder);
    if (err && gn_err_class(err) != GN_ERR_CLASS_PEER)
        gn_link_abort(c->client.link, GN_LINK_INTERNAL);
    send_channel_event(
        c,
        (struct gn_files_channel_event){
            .type = GN_FILES_CHANNEL_READ, .err = err, .moving = moving, .idle = idle, .is_outdated = c->is_outdated});
}

/* Parses the buffered reply to the prefetch request like any other reply. The data is skipped if the download has
 * not asked for it. */
static void replay_prefetched(struct gn_files_channel *c)
{
    const struct prefetch prefetch = take_prefetch(c);
    if (prefetch.bytes && prefetch.len > 0)
        report_read(c, receive_bytes(c, gn_slice_of(prefetch.bytes, prefetch.len)), false);
    gn_alloc_free(c->all->env->alloc, prefetch.bytes);
}

/* ---- requests ---- */

/* The offer is a blind request without a proof, to which a provider without frames replies NOT_FOUND. */
static enum gn_err send_offer(struct gn_files_channel *c)
{
    uint8_t bytes[GN_FILE_WIRE_BLIND] = {0};
    struct gn_file_wire_request r = {.op = GN_FILE_WIRE_OP_INFO};
    gn_transfer_client_offer(&c->client, r.content.b, !c->all->env->no_compression);
    gn_file_wire_request_write(bytes, &r);
    bytes[0] = GN_FILE_WIRE_BLIND_VERSION;
    const enum gn_err err = gn_link_write(c->client.link, gn_slice_of(bytes, sizeof bytes), false);
    c->has_offered = !err;
    return err;
}

static enum gn_err send_request(struct gn_files_channel *c, const struct expect *e, const struct gn_id *content,
                                uint8_t flags)
{
    uint8_t bytes[GN_FILE_WIRE_BLIND];
    const struct gn_file_wire_request r = {
        .op = e->op, .flags = flags, .content = *content, .first = e->first, .count = e->count};
    replay_prefetched(c);
    if (c->client.pending.len == GN_FILE_WIRE_BLIND_PENDING_MAX)
        return GN_E_FULL;
    gn_file_wire_blind_write(bytes, &r, gn_host_id(c->all->env->host), &gn_link_peer(c->client.link)->id);
    enum gn_err err = c->has_offered ? GN_OK : send_offer(c);
    if (!err)
        err = gn_link_write(c->client.link, gn_slice_of(bytes, sizeof bytes), false);
    if (err)
        return err;
    struct expect sent = *e;
    sent.flags = flags;
    gn_transfer_queue_push(&c->client.pending, &sent);
    return GN_OK;
}

enum gn_err gn_files_channel_query(struct gn_files_channel *c, uint32_t file, const struct gn_id *content)
{
    return send_request(c, &(struct expect){.op = GN_FILE_WIRE_OP_INFO, .file = file}, content, 0);
}

enum gn_err gn_files_channel_query_blocks(struct gn_files_channel *c, uint32_t file, const struct gn_id *content)
{
    return send_request(c, &(struct expect){.op = GN_FILE_WIRE_OP_INFO, .file = file}, content, GN_FILE_WIRE_IN_BLOCKS);
}

enum gn_err gn_files_channel_query_promise(struct gn_files_channel *c, uint32_t file, const struct gn_id *content)
{
    return send_request(c, &(struct expect){.op = GN_FILE_WIRE_OP_INFO, .file = file}, content,
                        GN_FILE_WIRE_WANT_PROMISE);
}

bool gn_files_channel_info_proves(const struct gn_file_wire_info *info, const struct gn_id *content)
{
    struct gn_merkle_hash root;
    memcpy(root.b, info->root, sizeof root.b);
    return gn_merkle_verify_id(content, info->length, &root) == GN_OK;
}

enum gn_err gn_files_channel_query_map(struct gn_files_channel *c, const struct gn_id *root,
                                       const struct gn_fetch_act *act)
{
    const struct expect e = {.op = GN_FILE_WIRE_OP_RANGE,
                             .is_map = true,
                             .range = act->range,
                             .first = gn_file_wire_map_first(act->range),
                             .count = act->pages};
    return send_request(c, &e, root, 0);
}

void gn_files_channel_prefetch(struct gn_files_channel *c, const struct gn_id *content, uint64_t length)
{
    const uint64_t leaves = gn_merkle_leaves(length), block = gn_file_wire_block_leaves(length);
    const struct expect e = {
        .op = GN_FILE_WIRE_OP_RANGE, .unclaimed = true, .count = (uint32_t)(leaves < block ? leaves : block)};
    const size_t cap = GN_FILE_WIRE_REPLY + GN_FILE_WIRE_PROOF_MAX + (size_t)e.count * GN_MERKLE_LEAF;
    if (e.count == 0 || c->client.pending.len != 1U || c->all->prefetch_bytes + cap > PREFETCH_ALL)
        return;
    const unsigned flags =
        GN_FILE_WIRE_WANT_PROOF | GN_FILE_WIRE_IN_BLOCKS | (leaves > block ? GN_FILE_WIRE_MAY_REFER : 0U);
    uint8_t *bytes = gn_alloc_resize(c->all->env->alloc, NULL, cap);
    if (!bytes || send_request(c, &e, content, (uint8_t)flags)) {
        gn_alloc_free(c->all->env->alloc, bytes);
        return;
    }
    c->prefetch = (struct prefetch){.content = *content, .bytes = bytes, .cap = cap};
    c->all->prefetch_bytes += cap;
}

/* Uses the pending prefetch request in place of the request `e`. Returns GN_E_CANCELLED if the prefetch was for a
 * different range. */
static enum gn_err claim_prefetch(struct gn_files_channel *c, const struct expect *e, const struct gn_id *content)
{
    struct expect *sent = gn_transfer_queue_at(&c->client.pending, c->client.pending.len - 1U);
    const uint8_t flags = sent->flags;
    GN_CHECK(sent->unclaimed);
    if (e->first != sent->first || e->count != sent->count || !gn_id_eq(content, &c->prefetch.content))
        return GN_E_CANCELLED;
    *sent = *e;
    sent->flags = flags;
    replay_prefetched(c);
    return GN_OK;
}

static bool is_worth_searching(struct gn_files_channel *c, const struct gn_files_part *g)
{
    return c->sums_refusals < SUMS_REFUSALS_MAX && !gn_files_part_is_awaited(g) &&
           gn_files_part_target(g)->length >= gn_link_info_min_rtt(c->client.link) * SEARCH_RATE &&
           gn_os_delta_backoff_allows(&c->backoff);
}

/* Requests the checksums of a group. */
static enum gn_err request_sums(struct gn_files_channel *c, const struct gn_files_part *g,
                                const struct gn_fetch_act *act, uint64_t count)
{
    const struct expect e = {.op = GN_FILE_WIRE_OP_SUMS,
                             .file = act->file,
                             .range = act->range,
                             .first = act->range * GN_MERKLE_GROUP_LEAVES,
                             .count = (uint32_t)count,
                             .serial = gn_files_part_serial(g)};
    return send_request(c, &e, &gn_files_part_target(g)->id, 0);
}

/* The runs of missing leaves that are requested for one range. */
struct gaps {
    unsigned len;
    struct {
        uint32_t first, count;
    } runs[GN_MERKLE_GROUP_LEAVES / 2U];
    uint64_t leaves;
    bool tail; /* The range has other missing leaves. */
};

/* Finds up to `most` runs of up to `run_max` missing leaves before leaf `end`. The first run starts at leaf `at`, even
 * if a worker thread has just written that leaf. */
static void find_gaps(struct gaps *out, const struct gn_blob_part *part, uint64_t at, uint64_t end, size_t most,
                      uint64_t run_max)
{
    uint64_t run = 0;
    do {
        const uint64_t first = at++;
        while (at < gn_min(end, first + run_max) && !gn_blob_part_have(part, at))
            at++;
        out->runs[out->len].first = (uint32_t)first;
        out->runs[out->len++].count = (uint32_t)(at - first);
        out->leaves += at - first;
        out->tail = at < end && gn_blob_part_missing(part, &at, &run, at, 1) && at < end;
    } while (out->tail && out->len < gn_min(most, GN_ARRAY_LEN(out->runs)));
}

static size_t gaps_allowed(const struct gn_files_channel *c)
{
    const bool has_space = !c->prefetch.bytes && c->client.pending.len < GAPS_PENDING_MAX;
    return has_space ? GAPS_PENDING_MAX - c->client.pending.len : 1U;
}

static enum gn_err request_gaps(struct gn_files_channel *c, const struct gn_files_part *g,
                                const struct gn_fetch_act *act, const struct gaps *gaps)
{
    const struct gn_id *content = &gn_files_part_target(g)->id;
    const uint64_t size = gn_files_part_range_leaves(g), leaves = gn_blob_part_leaves(gn_files_part_blob(g));
    struct expect e = {.op = GN_FILE_WIRE_OP_RANGE,
                       .tail = gaps->tail,
                       .file = act->file,
                       .range = act->range,
                       .first = gaps->runs[0].first,
                       .count = gaps->runs[0].count,
                       .serial = gn_files_part_serial(g)};
    const bool has_proof = gn_files_part_proof(g, e.first) ||
                           (is_same_group(&c->requested, &e) && (!act->in_swarm || is_same_group(&c->proved, &e)));
    unsigned flags = has_proof && size < leaves && size < GN_MERKLE_GROUP_LEAVES ? 0U : GN_FILE_WIRE_WANT_PROOF;
    if (!e.tail && gn_files_part_pass(g) != GN_FILES_PASS_PROBE && gn_files_part_config(g)->spreads)
        flags |= GN_FILE_WIRE_IN_BLOCKS | (act->may_refer ? GN_FILE_WIRE_MAY_REFER : 0U);
    c->requested = (struct group){.serial = e.serial, .number = e.first / GN_MERKLE_GROUP_LEAVES};
    if (c->prefetch.bytes)
        return claim_prefetch(c, &e, content);
    enum gn_err err = GN_OK;
    for (unsigned i = 0; !err && i < gaps->len; i++, flags &= ~(unsigned)GN_FILE_WIRE_WANT_PROOF) {
        e.first = gaps->runs[i].first;
        e.count = gaps->runs[i].count;
        e.continues = i + 1U < gaps->len;
        err = send_request(c, &e, content, (uint8_t)flags);
    }
    return err;
}

/* Returns true if a leaf from `from` up to but not including `end` is missing, and sets *first to the first one. */
static bool find_missing_leaf(const struct gn_blob_part *part, uint64_t *first, uint64_t from, uint64_t end)
{
    uint64_t run = 0;
    return gn_blob_part_missing(part, first, &run, from, 1) && *first < end;
}

enum gn_err gn_files_channel_request(struct gn_files_channel *c, uint64_t *bytes, const struct gn_files_part *g,
                                     const struct gn_fetch_act *act)
{
    const struct gn_blob_part *part = gn_files_part_blob(g);
    GN_CHECK(part);
    const bool is_probe = gn_files_part_pass(g) == GN_FILES_PASS_PROBE;
    const bool is_search = gn_files_part_pass(g) == GN_FILES_PASS_SEARCH;
    const uint64_t file_leaves = gn_blob_part_leaves(part);
    const uint64_t range_leaves = gn_files_part_range_leaves(g);
    const uint64_t start = act->range * range_leaves;
    const uint64_t end = gn_min(start + range_leaves, file_leaves);

    uint64_t first = 0;
    if (!find_missing_leaf(part, &first, start, end))
        return GN_E_EXISTS;
    if (is_search && !is_worth_searching(c, g))
        return GN_E_EXISTS;

    /* On a new stream, a search first requests one leaf. An outdated provider would reset the stream at a request for
     * checksums, and would then look like a busy provider. */
    if (is_search && c->client.is_extended) {
        *bytes = (end - start) * SUMS_WINDOW_BYTES;
        return request_sums(c, g, act, end - start);
    }

    /* A reader that waits in the middle of the range gets its data first. The skipped leaves follow later. */
    const uint64_t reader_leaf = start + act->skip / GN_MERKLE_LEAF;
    uint64_t first_for_reader = 0;
    const bool skips_to_reader = reader_leaf > first && find_missing_leaf(part, &first_for_reader, reader_leaf, end);
    /* Every leaf arrives with the hashes of its group, through which the other leaves are found in an older version or
     * are recognized as zeros. One leaf is then enough. */
    const bool needs_only_hashes = is_probe || is_search || gn_files_part_expects_zeros(g, first);
    /* A probe may choose any leaf, and a short last leaf must be downloaded anyway. */
    const bool has_short_last_leaf = end == file_leaves && gn_files_part_target(g)->length % GN_MERKLE_LEAF != 0;
    if (skips_to_reader)
        first = first_for_reader;
    else if (is_probe && has_short_last_leaf && !gn_blob_part_have(part, end - 1U))
        first = end - 1U;

    struct gaps gaps = {0};
    if (needs_only_hashes) {
        find_gaps(&gaps, part, first, end, 1, 1);
        *bytes = range_leaves * GN_MERKLE_LEAF; /* The whole range counts, so that the window limits the copying. */
    } else {
        find_gaps(&gaps, part, first, end, gaps_allowed(c), range_leaves);
        *bytes = gaps.leaves * GN_MERKLE_LEAF;
    }
    /* A probe is done with its range after one request, because the later passes fetch the missing leaves. */
    gaps.tail = !is_probe && (skips_to_reader || gaps.tail);
    return request_gaps(c, g, act, &gaps);
}

void gn_files_channel_path(const struct gn_files_channel *c, struct gn_fetch_path *out)
{
    *out = (struct gn_fetch_path){
        .rtt = gn_link_rtt(c->client.link), .pto = gn_link_pto(c->client.link), .requests_max = GN_FETCH_REQUESTS_MOST};
}

/* ---- the stream ---- */

static enum gn_err parse_replies(struct gn_transfer_client *client, struct gn_slice data, bool was_compressed)
{
    struct gn_files_channel *c = GN_CONTAINER_OF(client, struct gn_files_channel, client);
    (void)was_compressed;
    if (client->is_extended)
        return receive_bytes(c, data);
    c->is_outdated = c->has_offered; /* Without the offer, no request has been sent either. */
    return c->is_outdated ? GN_E_VERSION : GN_E_MALFORMED;
}

static bool is_backlog_full(struct gn_transfer_client *client)
{
    return excess_backlog(GN_CONTAINER_OF(client, struct gn_files_channel, client)) > 0;
}

/* The scheduler compares a provider's rate with the sizes of ranges, so the rate must count decoded bytes. */
static void report_saved(struct gn_transfer_client *client, size_t bytes)
{
    send_channel_event(GN_CONTAINER_OF(client, struct gn_files_channel, client),
                       (struct gn_files_channel_event){.type = GN_FILES_CHANNEL_ARRIVED, .bytes = bytes});
}

static const struct gn_transfer_parser parser = {
    .parse = parse_replies, .is_backlog_full = is_backlog_full, .saved = report_saved};

static void on_replies(void *user, struct gn_slice data, bool fin)
{
    struct gn_files_channel *c = user;
    const unsigned pending_before = c->client.pending.len;
    /* A provider that ends its stream with replies outstanding is handled as a stall or as a closed stream. */
    (void)fin;
    const gn_time_us now = gn_os_clock_now();
    if (data.len > 0)
        send_channel_event(c, (struct gn_files_channel_event){
                                  .type = GN_FILES_CHANNEL_ARRIVED, .bytes = data.len, .wire_bytes = data.len});
    enum gn_err err = gn_transfer_client_receive(&c->client, data);
    give_credit(c, err ? 0 : data.len);
    const bool idle = !err && c->client.pending.len == pending_before && gn_time_sub(now, c->pumped_at) < PUMP_EVERY;
    if (!idle)
        c->pumped_at = now;
    report_read(c, err, idle);
}

static void on_resume(void *user)
{
    struct gn_files_channel *c = user;
    if (c->client.link && !gn_link_is_over(c->client.link))
        on_replies(c, gn_slice_of(NULL, 0), false);
}

static void on_channel_writable(void *user)
{
    struct gn_files_channel *c = user;
    if (c->up || c->closed)
        return;
    c->up = true;
    send_channel_event(c, (struct gn_files_channel_event){.type = GN_FILES_CHANNEL_UP});
}

static void on_channel_closed(void *user, enum gn_err err)
{
    struct gn_files_channel *c = user;
    struct range *r = c->range;
    const bool was_rejected = !c->client.is_extended && gn_link_was_bad_request(c->client.link);
    if (!c->closed)
        send_channel_event(c, (struct gn_files_channel_event){
                                  .type = GN_FILES_CHANNEL_LOST, .err = err, .was_rejected = was_rejected});
    c->range = NULL;
    if (r && c->buf && c->buf->len >= GN_MERKLE_LEAF) {
        /* Keep the complete leaves in the buffer, because downloading them again would take long on a slow
         * connection. */
        c->buf->len -= c->buf->len % GN_MERKLE_LEAF;
        add_leaves(r, c->buf);
        c->buf = NULL;
    }
    if (r)
        complete_range(r, GN_E_CANCELLED);
    c->client.link = NULL;
    free_channel_if_over(c);
}

static const struct gn_link_stream_ops stream_ops = {
    .data = on_replies, .writable = on_channel_writable, .closed = on_channel_closed};

enum gn_err gn_files_channel_new(struct gn_files_channel **out, struct gn_files_channels *all,
                                 const struct gn_contact *peer, uint32_t provider, gn_files_channel_fn fn, void *owner)
{
    *out = NULL;
    if (!all->env->links)
        return GN_E_UNSUPPORTED;
    struct gn_files_channel *c = gn_alloc_zeroed(all->env->alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->all = all;
    c->provider = provider;
    c->fn = fn;
    c->owner = owner;
    c->client = (struct gn_transfer_client){
        .parser = &parser,
        .alloc = all->env->alloc,
        .budget = all->env->budget,
        .pending = {.items = c->expects, .item_size = sizeof c->expects[0], .cap = GN_ARRAY_LEN(c->expects)}};
    gn_collect_begin(&c->client.in, c->small, GN_FILE_WIRE_REPLY);
    enum gn_err err = gn_links_open(all->env->links, &c->client.link, peer, GN_LINK_FILE, &stream_ops, c);
    if (err) {
        gn_alloc_free(all->env->alloc, c);
        return err;
    }
    gn_alarm_init(&c->client.resume, all->env->group, on_resume, c);
    c->up = gn_link_stands(c->client.link);
    all->len++;
    gn_group_hold(all->env->group);
    *out = c;
    return GN_OK;
}

void gn_files_channel_close(struct gn_files_channel *c)
{
    GN_CHECK(c->client.link && !c->closed);
    c->closed = true;
    gn_link_abort(c->client.link, GN_LINK_DONE);
}

bool gn_files_channel_up(const struct gn_files_channel *c)
{
    return c->up;
}

static bool owes_reply(const struct gn_files_channel *c, bool range_only)
{
    for (unsigned i = 0; i < c->client.pending.len; i++) {
        const struct expect *e = gn_transfer_queue_at(&c->client.pending, i);
        if (!e->unclaimed && !e->is_map && (!range_only || e->op != GN_FILE_WIRE_OP_INFO))
            return true;
    }
    return false;
}

bool gn_files_channel_owes(const struct gn_files_channel *c)
{
    return owes_reply(c, false);
}

bool gn_files_channel_owes_data(const struct gn_files_channel *c)
{
    return owes_reply(c, true);
}

bool gn_files_channel_is_excused(const struct gn_files_channel *c, gn_time_us now)
{
    return c->backlog > 0 || gn_transfer_client_is_throttled(&c->client, now) ||
           (c->up && gn_transfer_client_peer_is_busy(&c->client, RECENT, now));
}

/* ---- the state that all channels share ---- */

enum gn_err gn_files_channels_new(struct gn_files_channels **out, const struct gn_files_env *env,
                                  struct gn_files_parts *parts)
{
    struct gn_files_channels *all = gn_alloc_zeroed(env->alloc, 1, sizeof *all);
    *out = all;
    if (!all)
        return GN_E_NO_MEMORY;
    *all = (struct gn_files_channels){.env = env, .parts = parts};
    return GN_OK;
}

void gn_files_channels_free(struct gn_files_channels *all)
{
    if (!all)
        return;
    GN_CHECK(all->len == 0 && all->backlog == 0);
    gn_alloc_free(all->env->alloc, all);
}
