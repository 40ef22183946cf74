/* node/folders/serve.c - parses the requests of members, and reads the replies on worker threads.
 *
 * One job writes the replies to many requests into one block. The server does not hash the data that it sends, because
 * the client verifies every byte and reports a mismatch.
 */
#include "node/folders/serve.h"

#include "node/folders/group_cache.h"
#include "node/folders/os_content.h"
#include "node/transfer/server.h"
#include "overlay/folder/wire.h"
#include "storage/blob/os_blob_guard.h"
#include "storage/blob/os_blob_tree.h"
#include "storage/blob/os_sha256.h"
#include "storage/blob/rolling.h"
#include "transport/link/link_admission.h"

#define STREAMS_MAX 128U /* Maximum number of admitted streams. */
#define BLOCK_BYTES (GN_QENGINE_WRITE_MAX - GN_FRAMES_HEADER)
#define BLOCKS_MAX 64U           /* Maximum number of blocks of all streams. */
#define LENT_ALWAYS 5U           /* Number of compressed blocks that a stream may always pass to QUIC. */
#define COPY_MAX ((size_t)65536) /* Replies up to this total size are copied to QUIC, which frees their block. */
#define BATCH_MAX 256U           /* Maximum number of requests that one job answers. */
#define BATCH_PATH_BYTES ((size_t)32768)
#define WAIT_INTERVAL GN_SECONDS(2) /* Interval of WAIT messages while a reply is being prepared. */

static_assert(GN_FOLDER_WIRE_REPLY + GN_FOLDER_WIRE_BODY_MAX <= BLOCK_BYTES, "a reply must fit into a block");

/* The hashes of all groups of one content. */
struct tree {
    struct gn_merkle_hash root;
    uint64_t length;
    uint64_t hashed; /* Number of groups that have been hashed. */
    struct gn_merkle_hash groups[];
};

struct stream {
    struct gn_transfer_stream base;
    struct gn_folder_served *folder; /* NULL after the folder was detached, which resets the stream. */
    struct gn_folder_wire_session session;
    unsigned copy;                     /* Number of the local copy that is tried for the first request. */
    enum gn_folder_wire_status status; /* The reply to the first request if there are no more copies. */
    struct tree *tree;                 /* The tree that is being computed for the first request, or NULL. */
    gn_time_us waited_at;              /* Time of the last WAIT message. */
    /* The job's input: the paths of the first `batch_len` requests, each with a terminating NUL. */
    char paths[BATCH_PATH_BYTES];
    unsigned batch_len;
    /* The job's result: the number of requests that it answered, and the error of the next request. */
    unsigned answered;
    enum gn_err err;
    /* Copies of the folder's fields, because the folder may be detached during a job. */
    struct gn_blob_guard *guard;
    char root_path[PATH_MAX];
};

struct gn_folder_served {
    struct gn_list_node node;
    struct gn_folder_server *server;
    struct gn_folder_copies copies;
    uint64_t bytes;
    char path[];
};

struct gn_folder_server {
    struct gn_transfer_server base;
    struct gn_folder_transfer_env env;
    struct gn_group group;
    struct gn_transfer_buffers blocks;
    struct gn_link_admission admission;
    enum gn_sha256_variant sha256;
    struct gn_list folders;
};

static struct stream *stream_of(struct gn_transfer_stream *base)
{
    return GN_CONTAINER_OF(base, struct stream, base);
}

static struct gn_folder_server *server_of(const struct stream *s)
{
    return GN_CONTAINER_OF(s->base.server, struct gn_folder_server, base);
}

static struct gn_merkle_hash root_of(const struct gn_folder_wire_request *r)
{
    struct gn_merkle_hash root;
    memcpy(root.b, r->root, sizeof root.b);
    return root;
}

static const struct gn_folder_wire_request *request_at(const struct stream *s, unsigned n)
{
    return gn_transfer_queue_at(&s->base.queue, n);
}

static void pop_requests(struct stream *s, unsigned n)
{
    if (n == 0)
        return;
    gn_transfer_queue_pop(&s->base.queue, n);
    s->copy = 0;
    s->status = GN_FOLDER_WIRE_NOT_FOUND;
}

/* This request asks whether the member keeps the content, so neither the trash nor a longer file counts. */
static bool is_sample(const struct gn_folder_wire_request *r)
{
    return r->op == GN_FOLDER_WIRE_LEAVES && r->first == 0 && r->count == 1;
}

static bool locate_copy(const struct stream *s, char *path, const struct gn_folder_wire_request *r, unsigned nth)
{
    const struct gn_folder_copies *copies = &s->folder->copies;
    const struct gn_merkle_hash root = root_of(r);
    return nth < GN_FOLDER_COPIES_MAX &&
           copies->locate(copies->data, path, &root, is_sample(r) || r->op == GN_FOLDER_WIRE_MISMATCH, nth);
}

/* ---- jobs ---- */

static enum gn_err read_descriptor(void *fd, uint8_t *out, size_t len, uint64_t offset)
{
    return gn_blob_tree_pread(*(int *)fd, out, len, offset);
}

static enum gn_err read_body(const struct stream *s, uint8_t *out, const struct gn_folder_wire_request *r, int fd)
{
    if (r->op == GN_FOLDER_WIRE_DATA)
        return gn_blob_tree_pread(fd, out, gn_folder_wire_body_len(r), (uint64_t)r->first * GN_MERKLE_LEAF);
    if (r->op == GN_FOLDER_WIRE_SUMS)
        return gn_rolling_sums(out, gn_merkle_range_of(r->length, r->first, r->count), read_descriptor, &fd);
    struct gn_folder_content_source source = {
        .fd = fd, .copy_fd = -1, .length = r->length, .sha256 = server_of(s)->sha256};
    return gn_folder_content_hash_leaves(&source, (struct gn_merkle_hash *)out, r->first, r->count);
}

/* The database may list a file from before it became one of the node's secrets. */
static enum gn_err open_served_file(const struct stream *s, int *fd, const struct gn_folder_wire_request *r,
                                    const char *path)
{
    struct stat st;
    const enum gn_err err = gn_folder_content_open_prefix(fd, r->length, s->root_path, path);
    if (!err && fstat(*fd, &st) == 0 &&
        (gn_blob_guard_is_secret(s->guard, &st) || (is_sample(r) && (uint64_t)st.st_size != r->length)))
        return gn_folder_content_close(*fd, GN_E_CHANGED);
    return err;
}

static void run_batch(struct gn_job *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, base.job);
    struct gn_transfer_buf *b = s->base.bufs[0];
    for (const char *path = s->paths; s->answered < s->batch_len; path += strlen(path) + 1U, s->answered++) {
        const struct gn_folder_wire_request *r = request_at(s, s->answered);
        int fd = -1;
        GN_CHECK(b->len + GN_FOLDER_WIRE_REPLY + gn_folder_wire_body_len(r) <= BLOCK_BYTES);
        s->err = open_served_file(s, &fd, r, path);
        if (!s->err)
            s->err = gn_folder_content_close(fd, read_body(s, b->data + b->len + GN_FOLDER_WIRE_REPLY, r, fd));
        if (s->err)
            return;
        gn_folder_wire_reply_write(b->data + b->len, GN_FOLDER_WIRE_OK, gn_folder_wire_body_len(r));
        b->len += GN_FOLDER_WIRE_REPLY + gn_folder_wire_body_len(r);
    }
}

static void run_tree_step(struct gn_job *w)
{
    struct stream *s = GN_CONTAINER_OF(w, struct stream, base.job);
    struct tree *t = s->tree;
    struct gn_folder_content_source source = {.copy_fd = -1, .length = t->length, .sha256 = server_of(s)->sha256};
    s->err = open_served_file(s, &source.fd, request_at(s, 0), s->paths);
    if (!s->err)
        s->err = gn_folder_content_close(source.fd, gn_folder_content_hash_groups(&source, t->groups, &t->hashed));
    if (!s->err && t->hashed == gn_folder_content_groups(t->length) &&
        !gn_folder_content_has_root(&t->root, t->length, t->groups))
        s->err = GN_E_CHANGED;
}

/* Moves on to the next local copy after the job has failed for the first unanswered request. */
static void skip_failed_copy(struct stream *s)
{
    const char *path = s->paths;
    for (unsigned i = 0; i < s->answered; i++)
        path += strlen(path) + 1U;
    s->copy++;
    s->status = s->err == GN_E_CHANGED ? GN_FOLDER_WIRE_CHANGED : GN_FOLDER_WIRE_FAILED;
    if (s->err == GN_E_CHANGED || s->err == GN_E_IO)
        s->folder->copies.changed(s->folder->copies.data, path);
}

static void on_job_done(struct gn_transfer_stream *base)
{
    struct stream *s = stream_of(base);
    GN_CHECK(s->tree ? s->answered == 0 : s->answered == s->batch_len || s->err);
    s->folder->bytes += base->bufs_len > 0 ? base->bufs[0]->len : 0;
    pop_requests(s, s->answered);
    if (s->err) {
        skip_failed_copy(s);
    } else if (s->tree && s->tree->hashed == gn_folder_content_groups(s->tree->length)) {
        gn_group_cache_put(server_of(s)->env.group_cache, &s->tree->root, s->tree->length, s->tree->groups);
    }
    if (s->err && s->tree)
        s->tree->hashed = 0;
}

/* ---- replies ---- */

/* Gives the stream an empty block. Returns false if it must wait for one. */
static bool acquire_block(struct stream *s)
{
    if (!gn_transfer_stream_take_bufs(&s->base, 1))
        return false;
    s->base.bufs[0]->len = 0;
    return true;
}

/* Answers the first request from memory. Does nothing if the stream must wait for a block. */
static void append_reply(struct stream *s, enum gn_folder_wire_status status, struct gn_slice body)
{
    if (!acquire_block(s))
        return;
    struct gn_transfer_buf *b = s->base.bufs[0];
    gn_folder_wire_reply_write(b->data, status, body.len);
    if (body.len > 0)
        memcpy(b->data + GN_FOLDER_WIRE_REPLY, body.data, body.len);
    b->len = GN_FOLDER_WIRE_REPLY + body.len;
    s->folder->bytes += b->len;
    pop_requests(s, 1);
    gn_alloc_free(server_of(s)->env.alloc, s->tree);
    s->tree = NULL;
}

static bool serve_cached_groups(struct stream *s, const struct gn_folder_wire_request *r)
{
    const struct gn_folder_transfer_env *env = &server_of(s)->env;
    const struct gn_merkle_hash root = root_of(r);
    struct gn_merkle_hash *groups = gn_alloc_zeroed(env->alloc, r->count, sizeof *groups);
    const bool is_cached = groups && gn_group_cache_get(env->group_cache, groups, &root, r->length, r->first, r->count);
    if (is_cached)
        append_reply(s, GN_FOLDER_WIRE_OK, gn_slice_of(groups, gn_folder_wire_body_len(r)));
    gn_alloc_free(env->alloc, groups);
    return is_cached;
}

/* Answers a GROUPS request if the hashes are known, or starts to hash the next part of the file. */
static void serve_groups(struct stream *s, const struct gn_folder_wire_request *r)
{
    if (serve_cached_groups(s, r))
        return;
    if (s->tree && s->tree->hashed == gn_folder_content_groups(r->length)) {
        append_reply(s, GN_FOLDER_WIRE_OK, gn_slice_of(&s->tree->groups[r->first], gn_folder_wire_body_len(r)));
        return;
    }
    const size_t bytes = sizeof *s->tree + (size_t)gn_folder_content_groups(r->length) * sizeof s->tree->groups[0];
    if (!s->tree && !(s->tree = gn_alloc_zeroed(server_of(s)->env.alloc, 1, bytes))) {
        append_reply(s, GN_FOLDER_WIRE_FAILED, gn_slice_of(NULL, 0));
        return;
    }
    s->tree->root = root_of(r);
    s->tree->length = r->length;
    gn_transfer_stream_start_job(&s->base, GN_JOB_HEAVY, run_tree_step, on_job_done);
}

/* Starts a job for the first request, whose path is known, and for as many following requests as fit. */
static void serve_batch(struct stream *s)
{
    size_t paths_len = strlen(s->paths) + 1U, bytes = gn_folder_wire_body_len(request_at(s, 0));
    /* A LEAVES or SUMS request is answered alone, because it needs far more work than its size suggests. */
    const unsigned most = request_at(s, 0)->op == GN_FOLDER_WIRE_DATA ? BATCH_MAX : 1U;
    for (s->batch_len = 1; s->batch_len < s->base.queue.len && s->batch_len < most; s->batch_len++) {
        const struct gn_folder_wire_request *r = request_at(s, s->batch_len);
        bytes += GN_FOLDER_WIRE_REPLY + gn_folder_wire_body_len(r);
        if (r->op != GN_FOLDER_WIRE_DATA || GN_FOLDER_WIRE_REPLY + bytes > BLOCK_BYTES ||
            paths_len + GN_FOLDER_COPY_PATH_MAX >= sizeof s->paths || !locate_copy(s, s->paths + paths_len, r, 0))
            break;
        paths_len += strlen(s->paths + paths_len) + 1U;
    }
    gn_transfer_stream_start_job(&s->base, GN_JOB_NORMAL, run_batch, on_job_done);
}

static bool serve_next(struct gn_transfer_stream *base)
{
    struct stream *s = stream_of(base);
    const struct gn_folder_wire_request *r = request_at(s, 0);
    if (base->lent >= LENT_ALWAYS && gn_transfer_stream_has_compressed_enough(base))
        return false; /* The stream continues when QUIC releases a block. */
    s->answered = 0;
    if (!locate_copy(s, s->paths, r, s->copy))
        append_reply(s, s->status, gn_slice_of(NULL, 0));
    else if (r->op == GN_FOLDER_WIRE_GROUPS)
        serve_groups(s, r);
    else if (acquire_block(s))
        serve_batch(s);
    return true;
}

/* Sends WAIT, so that the client does not take a long job or a wait for a block for silence. */
static void send_wait(struct gn_transfer_stream *base, gn_time_us now)
{
    struct stream *s = stream_of(base);
    uint8_t bytes[GN_FOLDER_WIRE_REPLY];
    if ((!base->done && !gn_list_is_linked(&base->starved)) ||
        gn_time_sub(now, gn_time_max(base->active_at, s->waited_at)) < WAIT_INTERVAL)
        return;
    GN_CHECK(base->queue.len > 0 || base->bufs_len > 0);
    gn_folder_wire_reply_write(bytes, GN_FOLDER_WIRE_WAIT, 0);
    if (gn_transfer_stream_write(base, gn_slice_of(bytes, sizeof bytes)) == GN_OK)
        s->waited_at = now;
}

/* ---- requests ---- */

static enum gn_link_code queue_request(struct gn_transfer_stream *base, const uint8_t *bytes)
{
    struct stream *s = stream_of(base);
    struct gn_folder_wire_request r;
    if (gn_folder_wire_request_read(&r, &s->session, bytes))
        return GN_LINK_BAD_REQUEST;
    if (!base->has_offer)
        return gn_transfer_stream_accept_offer(base, r.root);
    if (r.op == GN_FOLDER_WIRE_MISMATCH) {
        char path[GN_FOLDER_COPY_PATH_MAX + 1U];
        for (unsigned nth = 0; locate_copy(s, path, &r, nth); nth++)
            s->folder->copies.changed(s->folder->copies.data, path);
        return GN_LINK_DONE;
    }
    if (base->queue.len == GN_FOLDER_WIRE_PENDING_MAX)
        return GN_LINK_BAD_REQUEST;
    gn_transfer_queue_push(&base->queue, &r);
    return GN_LINK_DONE;
}

static void release_stream(struct gn_transfer_stream *base)
{
    gn_alloc_free(base->server->alloc, stream_of(base)->tree);
}

static const struct gn_transfer_protocol protocol = {.stream_size = sizeof(struct stream),
                                                     .encoded_size = GN_FOLDER_WIRE_REQUEST,
                                                     .request_size = sizeof(struct gn_folder_wire_request),
                                                     .requests_max = GN_FOLDER_WIRE_PENDING_MAX,
                                                     .streams_max = STREAMS_MAX,
                                                     .bufs_max = BLOCKS_MAX,
                                                     .read_bufs = 1,
                                                     .copy_max = COPY_MAX,
                                                     .parse = queue_request,
                                                     .serve = serve_next,
                                                     .release = release_stream,
                                                     .tick = send_wait};

/* Attaches the stream to the folder whose seal key the greeting proves. */
static void admit_stream(void *owner, struct gn_link_stream *link, struct gn_slice greeting)
{
    struct gn_folder_server *server = owner;
    GN_CHECK(greeting.len == GN_FOLDER_WIRE_GREETING);
    GN_LIST_FOR (n, &server->folders) {
        struct gn_folder_served *folder = GN_CONTAINER_OF(n, struct gn_folder_served, node);
        const struct gn_folder_wire_parties parties = {
            .seal_key = folder->copies.seal_key, .client = &gn_link_peer(link)->id, .server = &server->env.self};
        struct gn_folder_wire_session session;
        if (!gn_folder_wire_accept(&session, &parties, greeting.data) ||
            folder->copies.refuses(folder->copies.data, parties.client))
            continue;
        struct gn_transfer_stream *base = gn_transfer_server_adopt(&server->base, link);
        if (!base)
            return;
        struct stream *s = stream_of(base);
        s->folder = folder;
        s->session = session;
        s->status = GN_FOLDER_WIRE_NOT_FOUND;
        s->guard = folder->copies.guard;
        memcpy(s->root_path, folder->path, strlen(folder->path) + 1U);
        return;
    }
    gn_link_abort(link, GN_LINK_BAD_REQUEST);
}

static const struct gn_link_protocol greetings = {
    .kind = GN_LINK_FOLDER, .message_max = GN_FOLDER_WIRE_GREETING, .admit = admit_stream};

/* ---- life cycle ---- */

static void destroy_server(void *data)
{
    struct gn_folder_server *server = data;
    GN_CHECK(gn_list_is_empty(&server->base.streams) && server->base.bufs_lent == 0);
    gn_transfer_buffers_fini(&server->blocks);
    gn_alloc_free(server->env.alloc, server);
}

enum gn_err gn_folder_server_new(struct gn_folder_server **out, const struct gn_folder_transfer_env *env)
{
    struct gn_folder_server *server = gn_alloc_zeroed(env->alloc, 1, sizeof *server);
    *out = server;
    if (!server)
        return GN_E_NO_MEMORY;
    *server = (struct gn_folder_server){.env = *env, .sha256 = gn_os_sha256_choose()};
    server->base = (struct gn_transfer_server){.protocol = &protocol,
                                               .group = &server->group,
                                               .buffers = &server->blocks,
                                               .alloc = env->alloc,
                                               .log = env->log,
                                               .no_compression = env->no_compression,
                                               .budget = env->budget};
    gn_group_init(&server->group, env->loop, env->workers, destroy_server, server);
    gn_transfer_buffers_init(&server->blocks, &server->group, env->alloc, BLOCK_BYTES);
    gn_transfer_server_init(&server->base);
    gn_list_init(&server->folders);
    if (env->links)
        gn_link_admission_start(&server->admission, env->links, &greetings, server);
    return GN_OK;
}

void gn_folder_server_close(struct gn_folder_server *server, void (*closed)(void *data), void *data)
{
    GN_CHECK(gn_list_is_empty(&server->folders));
    gn_link_admission_stop(&server->admission);
    gn_transfer_server_close(&server->base);
    gn_group_close(&server->group, closed, data);
}

enum gn_err gn_folder_serve_attach(struct gn_folder_served **out, struct gn_folder_server *server,
                                   const struct gn_folder_copies *copies)
{
    const size_t path_size = strlen(copies->path) + 1U;
    struct gn_folder_served *served =
        path_size <= PATH_MAX ? gn_alloc_zeroed(server->env.alloc, 1, sizeof *served + path_size) : NULL;
    *out = served;
    if (!served)
        return path_size <= PATH_MAX ? GN_E_NO_MEMORY : GN_E_LIMIT;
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
    GN_LIST_FOR (n, &served->server->base.streams) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, base.node);
        if (s->folder != served)
            continue;
        s->folder = NULL;
        if (s->base.link)
            gn_link_abort(s->base.link, GN_LINK_SHUTDOWN);
    }
    gn_list_remove(&served->node);
    gn_alloc_free(served->server->env.alloc, served);
}

uint64_t gn_folder_serve_bytes(const struct gn_folder_served *served)
{
    return served->bytes;
}
