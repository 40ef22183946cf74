/* node/folders/staging.c - assembles content group by group, and verifies each group against the root.
 *
 * A file of more than one group (4 MiB) first needs the hashes of its groups. Each group is then prefilled with the
 * bytes that the staging file or the old version has at that offset. If the group's hash differs, its leaf hashes
 * show which leaves must be fetched. A group records the hashes of the bytes that were actually written, and counts
 * only when they produce its hash. A staging file may therefore hold wrong bytes, but never when it is DONE.
 *
 * Missing leaves that are zero, or that have moved within the old version, are filled in before any data is requested.
 *
 * No descriptor stays open between jobs, because thousands of files are built concurrently.
 */
#include "node/folders/staging.h"

#include <fcntl.h>
#include <stdatomic.h>

#include "node/folders/group_cache.h"
#include "node/folders/os_content.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_sparse.h"

#define OPEN_GROUPS_MAX 16U /* Maximum number of unfinished groups of a file. */
#define PREFILLS_MAX 2U     /* Maximum number of concurrent jobs that prefill groups of a file. */
/* A search costs a round trip, so it must be able to save this many bytes for each microsecond of that time. */
#define SEARCH_BYTES_PER_US 4U
/* One job hashes and writes replies with up to this many leaves, so that small files fill the lanes of SHA-256. */
#define JOB_LEAVES_MAX ((size_t)2 * GN_FOLDER_WIRE_DATA_LEAVES)

static_assert(GN_FOLDER_WIRE_BODY_MAX == GN_TRANSFER_BUF, "a reply must fit into a buffer of the pool");

enum group_step {
    GROUP_PREFILLING,
    GROUP_NEEDS_LEAVES, /* The prefilled bytes differ, and the leaf hashes have not been requested yet. */
    GROUP_AWAITS_LEAVES,
    GROUP_COMPARED, /* The missing leaves are known. */
    GROUP_AWAITS_SUMS,
    GROUP_FILLING,
    GROUP_FETCHING,
};

struct group {
    struct gn_list_node node;
    struct gn_job work;
    struct gn_folder_staging *staging;
    uint64_t number;
    enum group_step step;
    enum gn_err err;
    size_t count;     /* Number of leaves in the group. */
    size_t next;      /* Leaves below this index are present or have been requested. */
    size_t unwritten; /* Number of missing leaves that have not been written yet. */
    bool missing[GN_MERKLE_GROUP_LEAVES];
    struct gn_folder_reply *sums; /* The checksums for the job that fills the group, or NULL. */
    size_t moved;                 /* Number of leaves that this job has found with the checksums. */
    /* The hashes of the bytes in the staging file. A missing leaf has its expected hash, or zeros if that is unknown.
     */
    struct gn_merkle_hash leaves[];
};

/* A reply that must be written. */
struct piece {
    struct gn_folder_reply reply;
    struct gn_transfer_buf *buf; /* The buffer of a large body. A small body follows this struct. */
    struct gn_list_node node;    /* The node in shared->unflushed, and then in `job_pieces` of its job's last piece. */
    struct gn_job work;          /* Only the last piece of a job uses this field and the next. */
    struct gn_list job_pieces;
    struct gn_folder_staging *staging;
    struct group *group; /* NULL if the reply is the entire file. */
    enum gn_err err;
};

enum step {
    STEP_NEEDS_ALL, /* The file is fetched with one request, which has not been sent yet. */
    STEP_AWAITS_ALL,
    STEP_NEEDS_SAMPLE,
    STEP_AWAITS_SAMPLE,
    STEP_UNOPENED,
    STEP_OPENING,
    STEP_GROUPS,
};

struct gn_folder_staging {
    struct gn_folder_shared *shared;
    struct gn_folder_staging_config config;
    enum gn_folder_staging_state state;
    enum gn_err err;
    enum step step;
    atomic_bool stopped; /* True after the attempt has ended, so that queued jobs do nothing. */
    unsigned jobs, prefills;
    struct gn_job work; /* The job that opens the file, with its result in `work_err`. */
    enum gn_err work_err;
    uint64_t staged_size, old_size;
    uint64_t groups_len;
    uint64_t zero_groups;          /* Number of groups that have only zeros. */
    struct gn_merkle_hash *groups; /* The hashes of all groups. For a file of one group, it points to the root. */
    /* Numbers of group hashes that were requested, and that are stored. The hashes are verified once all are stored. */
    uint64_t hashes_requested, hashes_len;
    uint64_t next_group; /* Groups below this number are verified, unless they are in `open`. */
    struct gn_list open; /* The unfinished groups in ascending order. */
    unsigned open_len;
    char paths[];
};

/* ---- replies ---- */

struct gn_folder_reply *gn_folder_reply_new(struct gn_folder_shared *shared, const struct gn_folder_wire_request *r)
{
    const size_t len = gn_folder_wire_body_len(r);
    const bool small = len <= GN_TRANSFER_SHORT;
    struct piece *p = gn_alloc_resize(shared->env.alloc, NULL, sizeof *p + (small ? len : 0));
    if (!p)
        return NULL;
    *p = (struct piece){.reply = {.request = *r, .body = (uint8_t *)(p + 1), .len = len}};
    if (small)
        return &p->reply;
    p->buf = gn_transfer_buf_take(&shared->buffers);
    if (!p->buf) {
        gn_alloc_free(shared->env.alloc, p);
        return NULL;
    }
    p->reply.body = p->buf->data;
    return &p->reply;
}

void gn_folder_reply_free(struct gn_folder_shared *shared, struct gn_folder_reply *reply)
{
    if (!reply)
        return;
    struct piece *p = GN_CONTAINER_OF(reply, struct piece, reply);
    gn_transfer_buf_give(&shared->buffers, p->buf);
    gn_alloc_free(shared->env.alloc, p);
}

/* ---- attempts ---- */

static void end_attempt(struct gn_folder_staging *s, enum gn_folder_staging_state state, enum gn_err err)
{
    if (s->state != GN_FOLDER_STAGING_RUNNING)
        return;
    s->state = state;
    s->err = err;
    atomic_store(&s->stopped, true);
}

/* Accounts for a finished job. GN_E_AUTH means that the source had other content. Returns true if the attempt
 * continues. */
static bool end_job(struct gn_folder_staging *s, enum gn_err err)
{
    GN_CHECK(s->jobs > 0);
    s->jobs--;
    if (err)
        end_attempt(s, err == GN_E_AUTH ? GN_FOLDER_STAGING_MISMATCH : GN_FOLDER_STAGING_FAILED, err);
    s->config.changed(s->config.data);
    return s->state == GN_FOLDER_STAGING_RUNNING;
}

/* Opens the staging file on a worker thread. Returns GN_E_CANCELLED if the attempt has ended. */
static enum gn_err open_staging(struct gn_folder_staging *s, int *fd, int flags)
{
    *fd = -1;
    return atomic_load(&s->stopped) ? GN_E_CANCELLED
                                    : gn_blob_folder_open_file(fd, s->config.folder, s->config.path, flags);
}

static void free_group(struct group *g)
{
    GN_CHECK(g->staging->open_len > 0);
    gn_list_remove(&g->node);
    g->staging->open_len--;
    gn_alloc_free(g->staging->shared->env.alloc, g);
}

/* Discards the unfinished groups, so that the next attempt starts at the first of them. */
static void discard_open_groups(struct gn_folder_staging *s)
{
    for (struct gn_list_node *n; (n = gn_list_last(&s->open));) {
        struct group *g = GN_CONTAINER_OF(n, struct group, node);
        s->next_group = g->number;
        free_group(g);
    }
}

/* ---- opening the file ---- */

static void run_open(struct gn_job *w)
{
    struct gn_folder_staging *s = GN_CONTAINER_OF(w, struct gn_folder_staging, work);
    int fd, old;
    enum gn_err err = open_staging(s, &fd, O_WRONLY | O_CREAT);
    if (!err)
        err = gn_folder_content_reserve(fd, &s->staged_size, s->config.length);
    s->work_err = gn_folder_content_close(fd, err);
    if (err || !s->config.old || gn_folder_content_open(&old, &s->old_size, s->config.folder, s->config.old) ||
        gn_folder_content_close(old, GN_OK))
        s->old_size = 0;
}

static void on_opened(struct gn_job *w)
{
    struct gn_folder_staging *s = GN_CONTAINER_OF(w, struct gn_folder_staging, work);
    if (!end_job(s, s->work_err))
        return;
    s->step = STEP_GROUPS;
    if (s->staged_size < s->next_group * GN_FOLDER_CONTENT_GROUP)
        s->next_group = 0; /* The file was removed or truncated since the previous attempt. */
    if (!s->groups && !(s->groups = gn_alloc_zeroed(s->shared->env.alloc, (size_t)s->groups_len, sizeof *s->groups)))
        end_attempt(s, GN_FOLDER_STAGING_FAILED, GN_E_NO_MEMORY);
}

/* ---- groups ---- */

static bool has_group_hash(const struct group *g, const struct gn_merkle_hash *leaves)
{
    struct gn_merkle_hash hash;
    gn_folder_content_group_hash(&hash, g->staging->config.length, leaves, g->count, g->staging->shared->sha256);
    return gn_merkle_hash_eq(&hash, &g->staging->groups[g->number]);
}

static void complete_group(struct group *g)
{
    struct gn_folder_staging *s = g->staging;
    GN_CHECK(g->unwritten == 0 && s->state == GN_FOLDER_STAGING_RUNNING);
    free_group(g);
    if (s->open_len == 0 && s->next_group == s->groups_len)
        end_attempt(s, GN_FOLDER_STAGING_DONE, GN_OK);
}

/* Returns how many leaves at the start of the group lie completely within a file of `size` bytes. */
static size_t leaves_within(const struct group *g, uint64_t size)
{
    const uint64_t start = g->number * GN_FOLDER_CONTENT_GROUP;
    if (size >= g->staging->config.length || size >= start + GN_FOLDER_CONTENT_GROUP)
        return g->count;
    return size > start ? (size_t)((size - start) / GN_MERKLE_LEAF) : 0;
}

/* Copies the group's leaves from index `from` on out of the old version. Only a write error is a failure, because
 * the leaves that could not be read are fetched. */
static enum gn_err copy_old_leaves(struct group *g, int fd, size_t from)
{
    const struct gn_folder_staging *s = g->staging;
    struct gn_folder_content_source old = {.copy_fd = fd, .length = s->config.length, .sha256 = s->shared->sha256};
    const size_t end = leaves_within(g, s->old_size);
    uint64_t size;
    if (end <= from || gn_folder_content_open(&old.fd, &size, s->config.folder, s->config.old))
        return GN_OK;
    const uint64_t first = g->number * GN_MERKLE_GROUP_LEAVES + from;
    const enum gn_err err = gn_folder_content_hash_leaves(&old, g->leaves + from, first, end - from);
    return gn_folder_content_close(old.fd, err) ? old.copy_err : GN_OK;
}

static void run_prefill(struct gn_job *w)
{
    struct group *g = GN_CONTAINER_OF(w, struct group, work);
    struct gn_folder_staging *s = g->staging;
    struct gn_folder_content_source own = {.copy_fd = -1, .length = s->config.length, .sha256 = s->shared->sha256};
    const size_t staged = leaves_within(g, s->staged_size);
    enum gn_err err = open_staging(s, &own.fd, O_RDWR);
    if (!err)
        err = gn_folder_content_hash_leaves(&own, g->leaves, g->number * GN_MERKLE_GROUP_LEAVES, staged);
    if (!err)
        err = copy_old_leaves(g, own.fd, staged);
    if (!err && s->groups_len > 1)
        gn_folder_content_start_writeback(own.fd, g->number);
    g->err = gn_folder_content_close(own.fd, err);
}

static void on_prefilled(struct gn_job *w)
{
    struct group *g = GN_CONTAINER_OF(w, struct group, work);
    GN_CHECK(g->step == GROUP_PREFILLING && g->staging->prefills > 0);
    g->staging->prefills--;
    if (!end_job(g->staging, g->err))
        return;
    if (has_group_hash(g, g->leaves))
        complete_group(g);
    else
        g->step = GROUP_NEEDS_LEAVES;
}

static struct gn_merkle_range range_of_group(const struct group *g)
{
    return gn_merkle_range_of(g->staging->config.length, g->number * GN_MERKLE_GROUP_LEAVES, g->count);
}

static bool may_have_moved(const struct group *g)
{
    return gn_os_delta_may_have_moved(range_of_group(g), g->missing, g->staging->old_size);
}

static enum gn_err write_moved_leaves(const struct gn_delta *d, size_t index, struct gn_slice bytes)
{
    return gn_os_sparse_write(*(int *)d->data, d->group.first + index, bytes);
}

static void run_fill(struct gn_job *w)
{
    struct group *g = GN_CONTAINER_OF(w, struct group, work);
    struct gn_folder_staging *s = g->staging;
    int fd;
    struct gn_delta d = {.group = range_of_group(g),
                         .hashes = g->leaves,
                         .missing = g->missing,
                         .sha256 = s->shared->sha256,
                         .write = write_moved_leaves,
                         .data = &fd};
    enum gn_err err = open_staging(s, &fd, O_WRONLY);
    for (size_t i = 0, run; !err && i < g->count; i += run + 1U) {
        run = g->missing[i] ? gn_os_sparse_run(d.group, g->leaves, i) : 0;
        err = run > 0 ? gn_os_sparse_clear(fd, d.group.first + i, run) : GN_OK;
        memset(&g->missing[i], false, run);
    }
    if (!err && g->sums && !gn_folder_content_open(&d.old_fd, &d.old_length, s->config.folder, s->config.old)) {
        g->moved = gn_os_delta_copy(&d, g->sums->body);
        (void)!gn_folder_content_close(d.old_fd, GN_OK);
    }
    g->err = gn_folder_content_close(fd, err);
}

static size_t count_missing(const struct group *g)
{
    size_t count = 0;
    for (size_t i = 0; i < g->count; i++)
        count += g->missing[i];
    return count;
}

static void begin_fetching(struct group *g)
{
    g->step = GROUP_FETCHING;
    g->unwritten = count_missing(g);
}

static void on_filled(struct gn_job *w)
{
    struct group *g = GN_CONTAINER_OF(w, struct group, work);
    struct gn_folder_staging *s = g->staging;
    if (g->sums)
        gn_os_delta_backoff_record(&s->shared->backoff, g->count, g->moved);
    gn_folder_reply_free(s->shared, g->sums);
    g->sums = NULL;
    if (!end_job(s, g->err))
        return;
    begin_fetching(g);
    if (g->unwritten == 0)
        complete_group(g);
}

/* Fills in the missing leaves that need no download. g->leaves must have the verified hashes. Takes `sums`, which may
 * be NULL. */
static void fill_group(struct group *g, struct gn_folder_reply *sums)
{
    bool has_work = sums != NULL;
    for (size_t i = 0; !has_work && i < g->count; i++)
        has_work = g->missing[i] && gn_os_sparse_run(range_of_group(g), g->leaves, i) > 0;
    if (!has_work) {
        begin_fetching(g);
        return;
    }
    g->step = GROUP_FILLING;
    g->sums = sums;
    g->staging->jobs++;
    gn_job_start(&g->work, &g->staging->shared->group, GN_JOB_NORMAL, run_fill, on_filled);
}

/* Returns the number of full groups of zeros from group `first` up to `end`. */
static uint64_t count_zero_groups(const struct gn_folder_staging *s, uint64_t first, uint64_t end)
{
    struct gn_merkle_hash zero;
    uint64_t count = 0;
    gn_os_sparse_hash(&zero, GN_MERKLE_GROUP_LEVEL);
    for (uint64_t i = first; i < end && i < s->config.length / GN_FOLDER_CONTENT_GROUP; i++)
        count += gn_merkle_hash_eq(&s->groups[i], &zero);
    return count;
}

/* Adds the next group to the unfinished groups. Returns false if no group can be started now. */
static bool start_group(struct gn_folder_staging *s)
{
    if (s->next_group == s->groups_len || s->open_len == OPEN_GROUPS_MAX || s->prefills == PREFILLS_MAX)
        return false;
    const size_t count = gn_folder_content_group_leaves(s->config.length, s->next_group);
    struct group *g = gn_alloc_zeroed(s->shared->env.alloc, 1, sizeof *g + count * sizeof g->leaves[0]);
    if (!g) {
        end_attempt(s, GN_FOLDER_STAGING_FAILED, GN_E_NO_MEMORY);
        return false;
    }
    g->staging = s;
    g->number = s->next_group++;
    g->count = count;
    gn_list_push_back(&s->open, &g->node);
    s->open_len++;
    memset(g->missing, true, count);
    if (count_zero_groups(s, g->number, g->number + 1U) > 0) {
        for (size_t i = 0; i < count; i++)
            gn_merkle_zero_leaf_hash(&g->leaves[i]);
        fill_group(g, NULL);
    } else if (leaves_within(g, s->staged_size) > 0 || leaves_within(g, s->old_size) > 0) {
        s->jobs++;
        s->prefills++;
        gn_job_start(&g->work, &s->shared->group, GN_JOB_HEAVY, run_prefill, on_prefilled);
    } else if (s->zero_groups * GN_SPARSE_RATIO >= s->groups_len || may_have_moved(g)) {
        g->step = GROUP_NEEDS_LEAVES;
    } else {
        begin_fetching(g);
    }
    return true;
}

/* ---- requests ---- */

static bool make_request(const struct gn_folder_staging *s, struct gn_folder_wire_request *out,
                         enum gn_folder_wire_op op, uint64_t first, uint64_t count)
{
    *out = (struct gn_folder_wire_request){
        .op = (uint8_t)op, .count = (uint16_t)count, .first = (uint32_t)first, .length = s->config.length};
    memcpy(out->root, s->config.root.b, sizeof out->root);
    return true;
}

static bool next_of_group(struct group *g, struct gn_folder_wire_request *out, struct gn_folder_staging_source source)
{
    const uint64_t base = g->number * GN_MERKLE_GROUP_LEAVES;
    if (g->step == GROUP_NEEDS_LEAVES) {
        g->step = GROUP_AWAITS_LEAVES;
        return make_request(g->staging, out, GN_FOLDER_WIRE_LEAVES, base, g->count);
    }
    if (g->step == GROUP_COMPARED) {
        g->step = GROUP_AWAITS_SUMS;
        if (source.has_sums && may_have_moved(g) &&
            count_missing(g) * GN_MERKLE_LEAF >= source.rtt * SEARCH_BYTES_PER_US &&
            (!source.is_fast || gn_os_delta_backoff_allows(&g->staging->shared->backoff)))
            return make_request(g->staging, out, GN_FOLDER_WIRE_SUMS, base, g->count);
        fill_group(g, NULL);
    }
    if (g->step != GROUP_FETCHING)
        return false;
    while (g->next < g->count && !g->missing[g->next])
        g->next++;
    const size_t first = g->next;
    while (g->next < g->count && g->missing[g->next] && g->next - first < GN_FOLDER_WIRE_DATA_LEAVES)
        g->next++;
    return g->next > first && make_request(g->staging, out, GN_FOLDER_WIRE_DATA, base + first, g->next - first);
}

static bool next_of_groups(struct gn_folder_staging *s, struct gn_folder_wire_request *out,
                           struct gn_folder_staging_source source)
{
    if (s->hashes_requested < s->groups_len) {
        const uint64_t first = s->hashes_requested, left = s->groups_len - first;
        s->hashes_requested += left < GN_FOLDER_WIRE_GROUPS_MAX ? left : GN_FOLDER_WIRE_GROUPS_MAX;
        return make_request(s, out, GN_FOLDER_WIRE_GROUPS, first, s->hashes_requested - first);
    }
    if (s->hashes_len < s->groups_len)
        return false;
    do {
        GN_LIST_FOR (n, &s->open)
            if (next_of_group(GN_CONTAINER_OF(n, struct group, node), out, source))
                return true;
    } while (start_group(s));
    return false;
}

bool gn_folder_staging_next(struct gn_folder_staging *s, struct gn_folder_wire_request *out,
                            struct gn_folder_staging_source source)
{
    if (s->state != GN_FOLDER_STAGING_RUNNING)
        return false;
    if (s->step == STEP_NEEDS_ALL) {
        s->step = STEP_AWAITS_ALL;
        return make_request(s, out, GN_FOLDER_WIRE_DATA, 0, gn_merkle_leaves(s->config.length));
    }
    if (s->step == STEP_NEEDS_SAMPLE) {
        s->step = STEP_AWAITS_SAMPLE;
        return make_request(s, out, GN_FOLDER_WIRE_LEAVES, 0, 1);
    }
    if (s->step == STEP_UNOPENED) {
        s->step = STEP_OPENING;
        s->jobs++;
        gn_job_start(&s->work, &s->shared->group, GN_JOB_SHORT, run_open, on_opened);
    }
    return s->step == STEP_GROUPS && next_of_groups(s, out, source);
}

void gn_folder_staging_start(struct gn_folder_staging *s)
{
    /* Comparing a small file with its old version would cost a round trip and save little. */
    const bool single_request = s->config.length <= (s->config.old ? GN_TRANSFER_SHORT : GN_FOLDER_WIRE_BODY_MAX);
    GN_CHECK(s->jobs == 0);
    discard_open_groups(s);
    if (s->hashes_len < s->groups_len)
        s->hashes_len = 0; /* An incomplete list of group hashes was never verified. */
    s->hashes_requested = s->hashes_len;
    s->state = GN_FOLDER_STAGING_RUNNING;
    s->step = !*s->config.path ? STEP_NEEDS_SAMPLE : single_request ? STEP_NEEDS_ALL : STEP_UNOPENED;
    atomic_store(&s->stopped, false);
}

/* ---- received data ---- */

static enum gn_err write_piece(const struct piece *p, const struct gn_merkle_hash *leaves)
{
    struct gn_folder_staging *s = p->staging;
    const struct gn_folder_wire_request *r = &p->reply.request;
    if (p->group) {
        memcpy(&p->group->leaves[r->first % GN_MERKLE_GROUP_LEAVES], leaves, r->count * sizeof *leaves);
    } else {
        struct gn_merkle_hash root;
        gn_folder_content_group_hash(&root, r->length, leaves, r->count, s->shared->sha256);
        if (!gn_merkle_hash_eq(&root, &s->config.root))
            return GN_E_AUTH;
    }
    int fd;
    enum gn_err err = open_staging(s, &fd, O_WRONLY | (p->group ? 0 : O_CREAT | O_TRUNC));
    if (!err)
        err = gn_os_sparse_write(fd, r->first, gn_slice_of(p->reply.body, p->reply.len));
    if (!err && p->group && (r->first + r->count) % GN_MERKLE_GROUP_LEAVES == 0)
        gn_folder_content_start_writeback(fd, p->group->number);
    return gn_folder_content_close(fd, err);
}

static void run_write(struct gn_job *w)
{
    const struct piece *last = GN_CONTAINER_OF(w, struct piece, work);
    struct gn_sha256_message messages[JOB_LEAVES_MAX];
    struct gn_merkle_hash leaves[JOB_LEAVES_MAX];
    size_t count = 0;
    GN_LIST_FOR (n, &last->job_pieces) {
        const struct gn_folder_reply *reply = &GN_CONTAINER_OF(n, struct piece, node)->reply;
        count += gn_sha256_split(&messages[count], (uint8_t *)&leaves[count], gn_slice_of(reply->body, reply->len),
                                 GN_MERKLE_LEAF);
    }
    gn_sha256_each(last->staging->shared->sha256, messages, count);
    count = 0;
    GN_LIST_FOR (n, &last->job_pieces) {
        struct piece *p = GN_CONTAINER_OF(n, struct piece, node);
        p->err = write_piece(p, &leaves[count]);
        count += p->reply.request.count;
    }
}

static void finish_piece(struct piece *p)
{
    struct gn_folder_staging *s = p->staging;
    struct group *g = p->group;
    const size_t leaves = p->reply.request.count;
    const bool running = end_job(s, p->err);
    GN_CHECK(s->shared->backlog >= p->reply.len && (!g || g->unwritten >= leaves));
    s->shared->backlog -= p->reply.len;
    gn_folder_reply_free(s->shared, &p->reply);
    if (!running || (g && (g->unwritten -= leaves) > 0))
        return;
    if (!g)
        end_attempt(s, GN_FOLDER_STAGING_DONE, GN_OK);
    else if (has_group_hash(g, g->leaves))
        complete_group(g);
    else
        end_attempt(s, GN_FOLDER_STAGING_MISMATCH, GN_E_AUTH);
}

static void on_written(struct gn_job *w)
{
    struct piece *last = GN_CONTAINER_OF(w, struct piece, work);
    for (struct gn_list_node *n; (n = gn_list_pop_front(&last->job_pieces)) != &last->node;)
        finish_piece(GN_CONTAINER_OF(n, struct piece, node));
    finish_piece(last);
}

void gn_folder_staging_flush(struct gn_folder_shared *shared)
{
    struct gn_list_node *n = gn_list_last(&shared->unflushed);
    if (!n)
        return;
    struct piece *last = GN_CONTAINER_OF(n, struct piece, node);
    gn_list_init(&last->job_pieces);
    while ((n = gn_list_pop_front(&shared->unflushed)))
        gn_list_push_back(&last->job_pieces, n);
    shared->unflushed_leaves = 0;
    gn_job_start(&last->work, &shared->group, GN_JOB_SHORT, run_write, on_written);
}

static void queue_piece(struct gn_folder_shared *shared, struct piece *p)
{
    const size_t leaves = p->reply.request.count;
    GN_CHECK(leaves <= JOB_LEAVES_MAX && leaves == gn_merkle_leaves(p->reply.len));
    if (shared->unflushed_leaves + leaves > JOB_LEAVES_MAX)
        gn_folder_staging_flush(shared);
    gn_list_push_back(&shared->unflushed, &p->node);
    shared->unflushed_leaves += leaves;
    shared->backlog += p->reply.len;
}

static struct group *find_group(const struct gn_folder_staging *s, uint64_t leaf)
{
    GN_LIST_FOR (n, &s->open) {
        struct group *g = GN_CONTAINER_OF(n, struct group, node);
        if (g->number == leaf / GN_MERKLE_GROUP_LEAVES)
            return g;
    }
    return NULL;
}

static void receive_group_hashes(struct gn_folder_staging *s, const struct gn_folder_reply *reply)
{
    GN_CHECK(reply->request.first == s->hashes_len && s->hashes_len + reply->request.count <= s->groups_len);
    memcpy(&s->groups[reply->request.first], reply->body, reply->len);
    s->hashes_len += reply->request.count;
    if (s->hashes_len < s->groups_len)
        return;
    if (gn_folder_content_has_root(&s->config.root, s->config.length, s->groups)) {
        s->zero_groups = count_zero_groups(s, 0, s->groups_len);
        gn_group_cache_put(s->shared->env.group_cache, &s->config.root, s->config.length, s->groups);
    } else {
        s->hashes_len = 0;
        end_attempt(s, GN_FOLDER_STAGING_MISMATCH, GN_E_AUTH);
    }
}

static void receive_leaf_hashes(struct gn_folder_staging *s, const struct gn_folder_reply *reply)
{
    const struct gn_merkle_hash *leaves = (const struct gn_merkle_hash *)reply->body;
    struct group *g = find_group(s, reply->request.first);
    GN_CHECK(g && g->step == GROUP_AWAITS_LEAVES);
    if (!has_group_hash(g, leaves)) {
        end_attempt(s, GN_FOLDER_STAGING_MISMATCH, GN_E_AUTH);
        return;
    }
    g->step = GROUP_COMPARED;
    for (size_t i = 0; i < g->count; i++) {
        g->missing[i] = !gn_merkle_hash_eq(&leaves[i], &g->leaves[i]);
        g->leaves[i] = leaves[i];
    }
}

void gn_folder_staging_receive(struct gn_folder_staging *s, struct gn_folder_reply *reply)
{
    const bool running = s->state == GN_FOLDER_STAGING_RUNNING;
    if (running && reply->request.op == GN_FOLDER_WIRE_DATA) {
        struct piece *p = GN_CONTAINER_OF(reply, struct piece, reply);
        p->staging = s;
        p->group = find_group(s, reply->request.first);
        GN_CHECK(p->group ? p->group->step == GROUP_FETCHING : s->step == STEP_AWAITS_ALL);
        s->jobs++;
        queue_piece(s->shared, p);
        return;
    }
    if (running && reply->request.op == GN_FOLDER_WIRE_SUMS) {
        struct group *g = find_group(s, reply->request.first);
        GN_CHECK(g && g->step == GROUP_AWAITS_SUMS);
        fill_group(g, reply);
        return;
    }
    if (s->step == STEP_AWAITS_SAMPLE)
        end_attempt(s, GN_FOLDER_STAGING_DONE, GN_OK);
    else if (running && reply->request.op == GN_FOLDER_WIRE_GROUPS)
        receive_group_hashes(s, reply);
    else if (running)
        receive_leaf_hashes(s, reply);
    gn_folder_reply_free(s->shared, reply);
}

/* ---- life cycle ---- */

struct gn_folder_staging *gn_folder_staging_new(struct gn_folder_shared *shared,
                                                const struct gn_folder_staging_config *config)
{
    const size_t folder = strlen(config->folder) + 1U, path = strlen(config->path) + 1U;
    const size_t old = config->old ? strlen(config->old) + 1U : 0;
    struct gn_folder_staging *s = gn_alloc_zeroed(shared->env.alloc, 1, sizeof *s + folder + path + old);
    if (!s)
        return NULL;
    s->shared = shared;
    s->config = *config;
    s->config.folder = memcpy(s->paths, config->folder, folder);
    s->config.path = memcpy(s->paths + folder, config->path, path);
    if (config->old)
        s->config.old = memcpy(s->paths + folder + path, config->old, old);
    s->groups_len = gn_folder_content_groups(config->length);
    if (s->groups_len == 1) {
        s->groups = &s->config.root;
        s->hashes_len = 1;
    }
    atomic_init(&s->stopped, true);
    gn_list_init(&s->open);
    return s;
}

void gn_folder_staging_free(struct gn_folder_staging *s)
{
    GN_CHECK(s->jobs == 0);
    discard_open_groups(s);
    if (s->groups_len > 1)
        gn_alloc_free(s->shared->env.alloc, s->groups);
    gn_alloc_free(s->shared->env.alloc, s);
}

enum gn_folder_staging_state gn_folder_staging_state(const struct gn_folder_staging *s, enum gn_err *err)
{
    *err = s->err;
    return s->state;
}

bool gn_folder_staging_is_busy(const struct gn_folder_staging *s)
{
    return s->jobs > 0;
}

void gn_folder_staging_stop(struct gn_folder_staging *s)
{
    end_attempt(s, GN_FOLDER_STAGING_STOPPED, GN_OK);
}
