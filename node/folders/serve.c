/* node/folders/serve.c - answers the requests of members, and lends the replies to QUIC.
 *
 * A stream has one job at a time, which writes the replies to many requests into one block. The next block is read
 * while earlier blocks are in flight. The server does not hash the data that it sends, because the client verifies
 * every byte and reports a mismatch.
 */
#include "node/folders/serve.h"

#include "base/os_clock.h"
#include "node/files/pool.h"
#include "node/folders/os_content.h"
#include "overlay/folder/wire.h"
#include "storage/blob/os_blob_guard.h"
#include "storage/blob/os_blob_tree.h"
#include "storage/blob/sha256_pair.h"
#include "transport/link/link_admission.h"

#define STREAMS_MAX 128U /* Maximum number of admitted streams. */
#define BLOCK_BYTES GN_QUIC_WRITE_MAX
#define BLOCKS_MAX 64U           /* Maximum number of blocks of all streams, apart from BLOCKS_ALWAYS. */
#define BLOCKS_ALWAYS 2U         /* Number of blocks that a stream gets even if other streams hold all blocks. */
#define STREAM_BLOCKS_MAX 32U    /* Maximum number of blocks of one stream. */
#define COPY_MAX ((size_t)65536) /* Replies up to this total size are copied to QUIC, which frees their block. */
#define BATCH_MAX 256U           /* Maximum number of requests that one job answers. */
#define BATCH_PATH_BYTES ((size_t)32768)
#define TREES_MAX 16U               /* Maximum number of contents whose group hashes are cached. */
#define TREES_GROUPS_MAX 131072U    /* Maximum number of cached hashes (4 MiB), apart from those of the newest tree. */
#define WAIT_INTERVAL GN_SECONDS(2) /* Interval of WAIT messages while a reply is being prepared. */
#define IDLE_TIMEOUT GN_MINUTES(5)  /* A stream that neither requests nor reads for this long is reset. */

_Static_assert(GN_FOLDER_WIRE_REPLY + GN_FOLDER_WIRE_BODY_MAX <= BLOCK_BYTES, "a reply must fit into a block");

/* The hashes of all groups of one content. */
struct tree {
    struct gn_list_node node;
    struct gn_merkle_hash root;
    uint64_t length;
    uint64_t hashed; /* Number of groups that have been hashed. */
    struct gn_merkle_hash groups[];
};

struct block {
    struct gn_link_lend lend;
    struct gn_list_node node; /* The node in stream->lent or stream->spare. */
    struct stream *stream;    /* NULL if the stream has ended while QUIC still holds the block. */
    const struct gn_alloc *alloc;
    size_t len;
    uint8_t data[];
};

/* The state that a stream needs after its greeting was accepted. */
struct requests {
    struct gn_folder_wire_request ring[GN_FOLDER_WIRE_PENDING_MAX];
    unsigned first, len;
    unsigned copy;                     /* Number of the local copy that is tried for the first request. */
    enum gn_folder_wire_status status; /* The reply to the first request if there are no more copies. */
    /* The job's input: the paths of the first `batch_len` requests, each with a terminating NUL. */
    char paths[BATCH_PATH_BYTES];
    unsigned batch_len;
    /* The job's result: the number of requests that it answered, and the error of the next request. */
    unsigned answered;
    enum gn_err err;
    struct gn_blob_guard *guard;
    char root_path[];
};

struct stream {
    struct gn_list_node node;
    struct gn_folder_server *server;
    struct gn_folder_served *folder; /* NULL before the greeting, and after the stream has ended. */
    struct gn_link_stream *link;     /* NULL after the stream has ended. */
    struct gn_folder_wire_session session;
    struct gn_collect in;
    uint8_t in_bytes[GN_FOLDER_WIRE_REQUEST];
    struct requests *requests;
    struct gn_files_work work;
    bool busy;           /* A worker thread is using `requests`, and `block` or `tree`. */
    struct block *block; /* The block that is being filled or waits for space in the send buffer, or NULL. */
    struct tree *tree;   /* The tree that is being computed for the first request, or NULL. */
    struct gn_list lent, spare;
    unsigned blocks;
    gn_time_us active_at; /* Time of the last request or progress. */
};

struct gn_folder_served {
    struct gn_list_node node;
    struct gn_folder_server *server;
    struct gn_folder_copies copies;
    uint64_t bytes;
    char path[];
};

struct gn_folder_server {
    struct gn_folder_transfer_env env;
    struct gn_files_env pool_env;
    struct gn_files_pool *pool;
    struct gn_link_admission admission;
    bool pairs;
    struct gn_list folders, streams;
    struct gn_list trees; /* The cache of complete trees, with the most recently used tree first. */
    unsigned streams_len, blocks;
    bool closing;
    void (*closed)(void *data);
    void *closed_data;
};

static struct gn_merkle_hash root_of(const struct gn_folder_wire_request *r)
{
    struct gn_merkle_hash root;
    memcpy(root.b, r->root, sizeof root.b);
    return root;
}

static const struct gn_folder_wire_request *request_at(const struct requests *q, unsigned n)
{
    return &q->ring[(q->first + n) % GN_FOLDER_WIRE_PENDING_MAX];
}

static void pop_requests(struct requests *q, unsigned n)
{
    if (n == 0)
        return;
    q->first = (q->first + n) % GN_FOLDER_WIRE_PENDING_MAX;
    q->len -= n;
    q->copy = 0;
    q->status = GN_FOLDER_WIRE_NOT_FOUND;
}

static bool locate_copy(const struct stream *s, char *path, const struct gn_folder_wire_request *r, unsigned nth)
{
    const struct gn_folder_copies *copies = &s->folder->copies;
    const struct gn_merkle_hash root = root_of(r);
    return nth < GN_FOLDER_COPIES_MAX && copies->locate(copies->data, path, &root, r->length, nth);
}

/* ---- ending a stream ---- */

static void free_block(struct stream *s, struct block *b)
{
    gn_alloc_free(b->alloc, b);
    s->blocks--;
    s->server->blocks--;
}

static void free_stream_if_ended(struct stream *s)
{
    struct gn_folder_server *server = s->server;
    if (s->link || s->busy)
        return;
    if (s->block)
        free_block(s, s->block);
    for (struct gn_list_node *n; (n = gn_list_pop_front(&s->spare));)
        free_block(s, GN_CONTAINER_OF(n, struct block, node));
    for (struct gn_list_node *n; (n = gn_list_pop_front(&s->lent)); server->blocks--)
        GN_CONTAINER_OF(n, struct block, node)->stream = NULL;
    gn_list_remove(&s->node);
    server->streams_len--;
    gn_alloc_free(server->env.alloc, s->tree);
    gn_alloc_free(server->env.alloc, s->requests);
    gn_alloc_free(server->env.alloc, s);
}

static void on_closed(void *user, enum gn_err err)
{
    struct stream *s = user;
    (void)err;
    s->link = NULL;
    s->folder = NULL;
    free_stream_if_ended(s);
}

/* Resets the stream, and frees it unless a job is running. */
static void drop_stream(struct stream *s, enum gn_link_code code)
{
    if (s->link)
        gn_link_drop(s->link, code);
    on_closed(s, GN_E_CANCELLED);
}

static bool is_serving(const struct stream *s)
{
    return s->folder && s->requests && !gn_link_is_over(s->link);
}

/* ---- the cache of group hashes ---- */

static struct tree *find_tree(struct gn_folder_server *server, const struct gn_folder_wire_request *r)
{
    GN_LIST_FOR (n, &server->trees) {
        struct tree *t = GN_CONTAINER_OF(n, struct tree, node);
        if (t->length == r->length && memcmp(t->root.b, r->root, sizeof r->root) == 0) {
            gn_list_remove(n);
            gn_list_push_front(&server->trees, n);
            return t;
        }
    }
    return NULL;
}

/* Adds a verified tree to the cache. It never becomes stale, because the root determines all of its hashes. */
static void cache_tree(struct gn_folder_server *server, struct tree *newest)
{
    uint64_t trees = 1, groups = 0;
    GN_LIST_FOR_SAFE (n, after, &server->trees) {
        struct tree *t = GN_CONTAINER_OF(n, struct tree, node);
        groups += t->hashed;
        if (++trees > TREES_MAX || groups > TREES_GROUPS_MAX) {
            gn_list_remove(n);
            gn_alloc_free(server->env.alloc, t);
        }
    }
    gn_list_push_front(&server->trees, &newest->node);
}

/* ---- jobs ---- */

static enum gn_err read_body(const struct stream *s, uint8_t *out, const struct gn_folder_wire_request *r, int fd)
{
    if (r->op == GN_FOLDER_WIRE_DATA)
        return gn_blob_tree_pread(fd, out, gn_folder_wire_body_len(r), (uint64_t)r->first * GN_MERKLE_LEAF);
    struct gn_folder_content_source source = {.fd = fd, .copy_fd = -1, .length = r->length, .pairs = s->server->pairs};
    return gn_folder_content_hash_leaves(&source, (struct gn_merkle_hash *)out, r->first, r->count);
}

/* The database may list a file from before it became one of the node's secrets. */
static enum gn_err open_served_file(const struct requests *q, int *fd, uint64_t length, const char *path)
{
    struct stat st;
    const enum gn_err err = gn_folder_content_open_exact(fd, length, q->root_path, path);
    if (!err && fstat(*fd, &st) == 0 && gn_blob_guard_is_secret(q->guard, &st))
        return gn_folder_content_close(*fd, GN_E_CHANGED);
    return err;
}

static void run_batch(struct gn_files_work *w)
{
    const struct stream *s = GN_CONTAINER_OF(w, struct stream, work);
    struct requests *q = s->requests;
    struct block *b = s->block;
    for (const char *path = q->paths; q->answered < q->batch_len; path += strlen(path) + 1U, q->answered++) {
        const struct gn_folder_wire_request *r = request_at(q, q->answered);
        int fd = -1;
        q->err = open_served_file(q, &fd, r->length, path);
        if (!q->err)
            q->err = gn_folder_content_close(fd, read_body(s, b->data + b->len + GN_FOLDER_WIRE_REPLY, r, fd));
        if (q->err)
            return;
        gn_folder_wire_reply_write(b->data + b->len, GN_FOLDER_WIRE_OK, gn_folder_wire_body_len(r));
        b->len += GN_FOLDER_WIRE_REPLY + gn_folder_wire_body_len(r);
    }
}

static void run_tree_step(struct gn_files_work *w)
{
    const struct stream *s = GN_CONTAINER_OF(w, struct stream, work);
    struct requests *q = s->requests;
    struct tree *t = s->tree;
    struct gn_folder_content_source source = {.copy_fd = -1, .length = t->length, .pairs = s->server->pairs};
    q->err = open_served_file(q, &source.fd, t->length, q->paths);
    if (!q->err)
        q->err = gn_folder_content_close(source.fd, gn_folder_content_hash_groups(&source, t->groups, &t->hashed));
    if (!q->err && t->hashed == gn_folder_content_groups(t->length) &&
        !gn_folder_content_has_root(&t->root, t->length, t->groups))
        q->err = GN_E_CHANGED;
}

/* Moves on to the next local copy after the job has failed for the first unanswered request. */
static void skip_failed_copy(struct stream *s)
{
    struct requests *q = s->requests;
    const char *path = q->paths;
    for (unsigned i = 0; i < q->answered; i++)
        path += strlen(path) + 1U;
    q->copy++;
    q->status = q->err == GN_E_CHANGED ? GN_FOLDER_WIRE_CHANGED : GN_FOLDER_WIRE_FAILED;
    if (q->err == GN_E_CHANGED || q->err == GN_E_IO)
        s->folder->copies.changed(s->folder->copies.data, path);
}

static void pump_stream(struct stream *s);

static void on_job_done(struct gn_files_work *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, work);
    s->busy = false;
    if (!is_serving(s)) {
        free_stream_if_ended(s);
        return;
    }
    pop_requests(s->requests, s->requests->answered);
    if (s->requests->err) {
        skip_failed_copy(s);
    } else if (s->tree && s->tree->hashed == gn_folder_content_groups(s->tree->length)) {
        cache_tree(s->server, s->tree);
        s->tree = NULL;
    }
    if (s->requests->err && s->tree)
        s->tree->hashed = 0;
    pump_stream(s);
}

/* ---- replies ---- */

static bool has_space_for(const struct block *b, size_t len)
{
    return b->len + GN_FOLDER_WIRE_REPLY + len <= BLOCK_BYTES;
}

/* Answers the first request from memory. The stream's block must be empty or have space for the reply. */
static void append_reply(struct stream *s, enum gn_folder_wire_status status, struct gn_slice body)
{
    struct block *b = s->block;
    gn_folder_wire_reply_write(b->data + b->len, status, body.len);
    if (body.len > 0)
        memcpy(b->data + b->len + GN_FOLDER_WIRE_REPLY, body.data, body.len);
    b->len += GN_FOLDER_WIRE_REPLY + body.len;
    pop_requests(s->requests, 1);
    gn_alloc_free(s->server->env.alloc, s->tree);
    s->tree = NULL;
}

/* Answers a GROUPS request from the cache, or starts to hash the next part of the file. */
static void serve_groups(struct stream *s, const struct gn_folder_wire_request *r)
{
    const struct tree *cached = find_tree(s->server, r);
    if (cached) {
        append_reply(s, GN_FOLDER_WIRE_OK, gn_slice_of(&cached->groups[r->first], gn_folder_wire_body_len(r)));
        return;
    }
    const size_t bytes = sizeof *s->tree + (size_t)gn_folder_content_groups(r->length) * sizeof s->tree->groups[0];
    if (!s->tree && !(s->tree = gn_alloc_zeroed(s->server->env.alloc, 1, bytes))) {
        append_reply(s, GN_FOLDER_WIRE_FAILED, gn_slice_of(NULL, 0));
        return;
    }
    s->tree->root = root_of(r);
    s->tree->length = r->length;
    s->busy = true;
    gn_files_work_heavy(s->server->pool, &s->work, run_tree_step, on_job_done);
}

/* Starts a job for the first request, whose path is known, and for as many following requests as fit. */
static void serve_batch(struct stream *s)
{
    struct requests *q = s->requests;
    size_t paths_len = strlen(q->paths) + 1U, bytes = gn_folder_wire_body_len(request_at(q, 0));
    /* A LEAVES request is answered alone, because it needs far more work than its size suggests. */
    const unsigned most = request_at(q, 0)->op == GN_FOLDER_WIRE_DATA ? BATCH_MAX : 1U;
    for (q->batch_len = 1; q->batch_len < q->len && q->batch_len < most; q->batch_len++) {
        const struct gn_folder_wire_request *r = request_at(q, q->batch_len);
        bytes += GN_FOLDER_WIRE_REPLY + gn_folder_wire_body_len(r);
        if (r->op != GN_FOLDER_WIRE_DATA || !has_space_for(s->block, bytes) ||
            paths_len + GN_FOLDER_COPY_PATH_MAX >= sizeof q->paths || !locate_copy(s, q->paths + paths_len, r, 0))
            break;
        paths_len += strlen(q->paths + paths_len) + 1U;
    }
    s->busy = true;
    gn_files_work(s->server->pool, &s->work, run_batch, on_job_done);
}

static void serve_next(struct stream *s)
{
    struct requests *q = s->requests;
    const struct gn_folder_wire_request *r = request_at(q, 0);
    q->answered = 0;
    if (!locate_copy(s, q->paths, r, q->copy))
        append_reply(s, q->status, gn_slice_of(NULL, 0));
    else if (r->op == GN_FOLDER_WIRE_GROUPS)
        serve_groups(s, r);
    else
        serve_batch(s);
}

static void on_released(struct gn_link_lend *lend)
{
    struct block *b = GN_CONTAINER_OF(lend, struct block, lend);
    struct stream *s = b->stream;
    if (!s) {
        gn_alloc_free(b->alloc, b);
        return;
    }
    gn_list_remove(&b->node);
    gn_list_push_front(&s->spare, &b->node);
    s->active_at = gn_os_clock_now();
    pump_stream(s);
}

/* Passes the replies in the stream's block to QUIC. Returns false if the stream must wait or has failed. */
static bool send_block(struct stream *s)
{
    struct block *b = s->block;
    if (!b || b->len == 0)
        return true;
    const struct gn_slice bytes = gn_slice_of(b->data, b->len);
    const bool copy = b->len <= COPY_MAX;
    const enum gn_err err = copy ? gn_link_write(s->link, bytes, false) : gn_link_lend(s->link, bytes, &b->lend);
    if (err && err != GN_E_FULL)
        gn_link_abort(s->link, GN_LINK_INTERNAL);
    if (err)
        return false;
    s->folder->bytes += b->len;
    s->active_at = gn_os_clock_now();
    b->len = 0;
    if (!copy) {
        gn_list_push_back(&s->lent, &b->node);
        s->block = NULL;
    }
    return true;
}

/* Gives the stream an empty block. Returns false if it must wait for one. */
static bool acquire_block(struct stream *s)
{
    struct gn_folder_server *server = s->server;
    if (s->block)
        return true;
    struct gn_list_node *spare = gn_list_pop_front(&s->spare);
    if (spare) {
        s->block = GN_CONTAINER_OF(spare, struct block, node);
        return true;
    }
    if (s->blocks >= STREAM_BLOCKS_MAX || (s->blocks >= BLOCKS_ALWAYS && server->blocks >= BLOCKS_MAX))
        return false;
    s->block = gn_alloc_resize(server->env.alloc, NULL, sizeof *s->block + BLOCK_BYTES);
    if (!s->block)
        return false;
    *s->block = (struct block){.lend.released = on_released, .stream = s, .alloc = server->env.alloc};
    s->blocks++;
    server->blocks++;
    return true;
}

/* Answers requests until the stream has to wait for a job, a block or the peer. */
static void pump_stream(struct stream *s)
{
    while (is_serving(s) && !s->busy && send_block(s) && s->requests->len > 0 && acquire_block(s))
        serve_next(s);
}

/* ---- requests ---- */

/* Attaches the stream to the folder whose seal key the greeting proves. */
static enum gn_err accept_greeting(struct stream *s, const uint8_t *greeting)
{
    struct gn_folder_server *server = s->server;
    GN_LIST_FOR (n, &server->folders) {
        struct gn_folder_served *folder = GN_CONTAINER_OF(n, struct gn_folder_served, node);
        const struct gn_folder_wire_parties parties = {
            .seal_key = folder->copies.seal_key, .client = &gn_link_peer(s->link)->id, .server = &server->env.self};
        if (!gn_folder_wire_accept(&s->session, &parties, greeting))
            continue;
        const size_t path_size = strlen(folder->path) + 1U;
        s->requests = gn_alloc_zeroed(server->env.alloc, 1, sizeof *s->requests + path_size);
        if (!s->requests)
            return GN_E_NO_MEMORY;
        memcpy(s->requests->root_path, folder->path, path_size);
        s->requests->guard = folder->copies.guard;
        s->requests->status = GN_FOLDER_WIRE_NOT_FOUND;
        s->folder = folder;
        return GN_OK;
    }
    return GN_E_AUTH;
}

static enum gn_err accept_request(struct stream *s)
{
    struct requests *q = s->requests;
    struct gn_folder_wire_request r;
    const enum gn_err err = gn_folder_wire_request_read(&r, &s->session, s->in_bytes);
    if (err)
        return err;
    if (r.op == GN_FOLDER_WIRE_MISMATCH) {
        char path[GN_FOLDER_COPY_PATH_MAX + 1U];
        for (unsigned nth = 0; locate_copy(s, path, &r, nth); nth++)
            s->folder->copies.changed(s->folder->copies.data, path);
        return GN_OK;
    }
    if (q->len == GN_FOLDER_WIRE_PENDING_MAX)
        return GN_E_FULL;
    q->ring[(q->first + q->len++) % GN_FOLDER_WIRE_PENDING_MAX] = r;
    return GN_OK;
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct stream *s = user;
    enum gn_err err = GN_OK;
    gn_link_consume(s->link, data.len);
    while (!err && data.len > 0 && gn_collect_feed(&s->in, &data)) {
        err = accept_request(s);
        gn_collect_begin(&s->in, s->in_bytes, GN_FOLDER_WIRE_REQUEST);
        s->active_at = gn_os_clock_now();
    }
    if (err || fin)
        gn_link_abort(s->link, err ? GN_LINK_BAD_REQUEST : GN_LINK_DONE);
    pump_stream(s);
}

static void on_writable(void *user)
{
    pump_stream(user);
}

static void admit_stream(void *owner, struct gn_link_stream *link, struct gn_slice greeting)
{
    static const struct gn_link_stream_ops stream_ops = {.data = on_data, .writable = on_writable, .closed = on_closed};
    struct gn_folder_server *server = owner;
    struct stream *s = server->streams_len < STREAMS_MAX ? gn_alloc_zeroed(server->env.alloc, 1, sizeof *s) : NULL;
    if (!s) {
        gn_link_abort(link, GN_LINK_BUSY);
        return;
    }
    *s = (struct stream){.server = server, .link = link, .active_at = gn_os_clock_now()};
    gn_list_init(&s->lent);
    gn_list_init(&s->spare);
    gn_collect_begin(&s->in, s->in_bytes, sizeof s->in_bytes);
    gn_list_push_back(&server->streams, &s->node);
    server->streams_len++;
    gn_files_tick_start(server->pool);
    gn_link_hand_over(link, &stream_ops, s);
    if (accept_greeting(s, greeting.data))
        gn_link_abort(link, GN_LINK_BAD_REQUEST);
}

static const struct gn_link_protocol protocol = {
    .kind = GN_LINK_FOLDER, .message_max = GN_FOLDER_WIRE_GREETING, .admit = admit_stream};

/* ---- timeouts ---- */

/* Sends WAIT, so that the client does not take a long job for silence. */
static void send_wait(struct stream *s, gn_time_us now)
{
    uint8_t bytes[GN_FOLDER_WIRE_REPLY];
    gn_folder_wire_reply_write(bytes, GN_FOLDER_WIRE_WAIT, 0);
    if (gn_link_write(s->link, gn_slice_of(bytes, sizeof bytes), false) == GN_OK)
        s->active_at = now;
}

static void on_tick(void *data, bool rested)
{
    struct gn_folder_server *server = data;
    const gn_time_us now = gn_os_clock_now();
    (void)rested;
    GN_LIST_FOR_SAFE (n, after, &server->streams) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        const gn_time_us quiet = gn_time_sub(now, s->active_at);
        if (quiet >= IDLE_TIMEOUT)
            drop_stream(s, GN_LINK_BUSY);
        else if (is_serving(s) && s->busy && quiet >= WAIT_INTERVAL)
            send_wait(s, now);
        else
            pump_stream(s); /* Another stream may have freed blocks. */
    }
    if (gn_list_is_empty(&server->streams))
        gn_files_tick_rest(server->pool, 0);
}

/* ---- life cycle ---- */

static void on_pool_closed(void *data)
{
    struct gn_folder_server *server = data;
    void (*closed)(void *) = server->closed;
    void *closed_data = server->closed_data;
    for (struct gn_list_node *n; (n = gn_list_pop_front(&server->trees));)
        gn_alloc_free(server->env.alloc, GN_CONTAINER_OF(n, struct tree, node));
    gn_files_pool_free(server->pool);
    gn_alloc_free(server->env.alloc, server);
    closed(closed_data);
}

static void close_pool_if_idle(void *data)
{
    struct gn_folder_server *server = data;
    if (!server->closing || !gn_files_pool_is_idle(server->pool))
        return;
    server->closing = false;
    gn_files_pool_close(server->pool, on_pool_closed, server);
}

enum gn_err gn_folder_server_new(struct gn_folder_server **out, const struct gn_folder_transfer_env *env)
{
    struct gn_folder_server *server = gn_alloc_zeroed(env->alloc, 1, sizeof *server);
    *out = NULL;
    if (!server)
        return GN_E_NO_MEMORY;
    *server = (struct gn_folder_server){
        .env = *env, .pool_env = {.loop = env->loop, .alloc = env->alloc}, .pairs = gn_sha256_pair_supported()};
    const struct gn_files_pool_owner owner = {.data = server, .ended = close_pool_if_idle, .tick = on_tick};
    const enum gn_err err = gn_files_pool_new(&server->pool, &server->pool_env, &owner, 0);
    if (err) {
        gn_alloc_free(env->alloc, server);
        return err;
    }
    gn_list_init(&server->folders);
    gn_list_init(&server->streams);
    gn_list_init(&server->trees);
    gn_files_pool_start(server->pool);
    if (env->links)
        gn_link_admission_start(&server->admission, env->links, &protocol, server);
    *out = server;
    return GN_OK;
}

void gn_folder_server_close(struct gn_folder_server *server, void (*closed)(void *data), void *data)
{
    GN_CHECK(gn_list_is_empty(&server->folders));
    gn_link_admission_stop(&server->admission);
    GN_LIST_FOR_SAFE (n, after, &server->streams)
        drop_stream(GN_CONTAINER_OF(n, struct stream, node), GN_LINK_SHUTDOWN);
    server->closing = true;
    server->closed = closed;
    server->closed_data = data;
    gn_files_pool_wind_down(server->pool);
    close_pool_if_idle(server);
}

enum gn_err gn_folder_serve_attach(struct gn_folder_served **out, struct gn_folder_server *server,
                                   const struct gn_folder_copies *copies)
{
    const size_t path_size = strlen(copies->path) + 1U;
    struct gn_folder_served *served = gn_alloc_zeroed(server->env.alloc, 1, sizeof *served + path_size);
    *out = served;
    if (!served)
        return GN_E_NO_MEMORY;
    served->server = server;
    served->copies = *copies;
    served->copies.path = memcpy(served->path, copies->path, path_size);
    gn_list_push_back(&server->folders, &served->node);
    return GN_OK;
}

void gn_folder_serve_detach(struct gn_folder_served *served)
{
    if (!served)
        return;
    GN_LIST_FOR_SAFE (n, after, &served->server->streams) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (s->folder == served)
            drop_stream(s, GN_LINK_SHUTDOWN);
    }
    gn_list_remove(&served->node);
    gn_alloc_free(served->server->env.alloc, served);
}

uint64_t gn_folder_serve_bytes(const struct gn_folder_served *served)
{
    return served->bytes;
}
