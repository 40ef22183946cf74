/* rpc/routes/files.c - shared and fetched files: share a path, upload, list, stop sharing. */
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "rpc/json/json.h"
#include "rpc/server/route.h"
#include "rpc/server/state.h"

/* ---- A file shared by sending its bytes, at the pace of the node's disk.  One piece is with the node at a time;
 * meanwhile the request is paused, and the client slowed down ---- */

#define NAME_MAX_BYTES 255U

static void free_upload_piece(struct gn_rpc_task *t)
{
    gn_alloc_free(t->server->config.alloc, t->stream.piece);
    t->stream.piece = NULL;
    t->stream.piece_len = 0;
}

static void on_over(struct gn_rpc_task *t)
{
    free_upload_piece(t);
    if (!t->stream.open)
        return;
    t->stream.open = false;
    gn_rpc_task_ops(t)->upload_abort(gn_rpc_task_node(t), t->stream.handle);
}

static void resume_upload(struct gn_rpc_task *t)
{
    if (t->x)
        gn_exchange_pause(t->x, false);
}

static void on_fail(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    t->stream.failed = true;
    gn_rpc_task_fail(t, err, detail);
}

static void on_committed(struct gn_rpc_task *t, const void *result)
{
    gn_rpc_task_json(t, 201, gn_rpc_route_file_json(result), NULL, 0);
}

static void commit_upload(struct gn_rpc_task *t)
{
    const struct gn_api_handle req = {.handle = t->stream.handle};
    t->stream.open = false; /* the commit takes the handle, also on error */
    gn_rpc_task_ops(t)->upload_commit(gn_rpc_task_node(t), gn_rpc_task_call(t, on_committed, NULL), &req);
}

static void on_written(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    free_upload_piece(t);
    resume_upload(t);
}

static void on_opened(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_handle *h = result;
    t->stream.handle = h->handle;
    t->stream.open = true;
    resume_upload(t);
}

static void on_data(struct gn_exchange *x, struct gn_slice data)
{
    struct gn_rpc_task *t = x->app;
    if (t->stream.failed || t->answered)
        return;
    GN_CHECK(!t->pending && t->stream.open); /* paused until the node is ready */
    t->stream.piece = gn_alloc_zeroed(t->server->config.alloc, 1, data.len);
    if (!t->stream.piece) {
        on_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    memcpy(t->stream.piece, data.data, data.len);
    t->stream.piece_len = data.len;
    gn_exchange_pause(x, true);
    const struct gn_api_chunk req = {.handle = t->stream.handle, .data = {t->stream.piece, data.len}};
    gn_rpc_task_ops(t)->upload_write(gn_rpc_task_node(t), gn_rpc_task_call(t, on_written, NULL), &req);
}

static void on_end(struct gn_exchange *x)
{
    struct gn_rpc_task *t = x->app;
    t->stream.eof = true;
    if (!t->stream.failed && !t->answered)
        commit_upload(t);
}

static void on_close(struct gn_exchange *x, bool complete)
{
    (void)complete;
    gn_rpc_task_closed(x->app);
}

static const struct gn_exchange_handler upload_handler = {.on_data = on_data, .on_end = on_end, .on_close = on_close};

/* A name to show, never a path. */
static bool read_name(struct gn_rpc_task *t, char name[NAME_MAX_BYTES + 1])
{
    size_t len;
    if (!gn_rpc_task_text(t, (uint8_t *)name, &len, NAME_MAX_BYTES, "name"))
        return false;
    name[len] = '\0';
    bool plain = len > 0 && !memchr(name, 0, len) && !memchr(name, '/', len) && strcmp(name, ".") != 0 &&
                 strcmp(name, "..") != 0 && gn_utf8_is_valid((const uint8_t *)name, len);
    if (!plain)
        gn_rpc_task_fail(t, GN_E_INVALID, "query parameter \"name\" must be a file name without slashes");
    return plain;
}

void gn_rpc_route_upload(struct gn_rpc_task *t)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    char name[NAME_MAX_BYTES + 1];
    if (!gn_rpc_task_has(t, ops->upload_open && ops->upload_write && ops->upload_commit && ops->upload_abort) ||
        !read_name(t, name))
        return;
    t->lines = false;
    t->on_over = on_over;
    t->on_fail = on_fail;
    t->x->handler = &upload_handler;
    gn_exchange_pause(t->x, true);
    if (gn_exchange_stream(t->x, UINT64_MAX)) {
        on_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    const struct gn_api_share req = {.path = name};
    ops->upload_open(gn_rpc_task_node(t), gn_rpc_task_call(t, on_opened, NULL), &req);
}

json_t *gn_rpc_route_file_json(const struct gn_api_file *f)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "root", gn_json_id(&f->root));
    gn_json_set(&j, "name", gn_json_text(f->name));
    gn_json_set(&j, "path", gn_rpc_route_path_json(f->path));
    gn_json_set(&j, "kind", gn_json_text(f->kind));
    gn_json_set(&j, "state", gn_json_text(f->state));
    gn_json_set(&j, "link", gn_json_text(f->link));
    gn_json_set(&j, "size", gn_json_u64(f->size));
    gn_json_set(&j, "have", gn_json_u64(f->have));
    gn_json_set(&j, "served", gn_json_u64(f->served));
    gn_json_set(&j, "kept", json_boolean(f->kept));
    gn_json_set(&j, "pinned", json_boolean(f->pinned));
    gn_json_set(&j, "public", json_boolean(f->is_public));
    return gn_json_end(&j);
}

static void on_progress(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_progress *p = part;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "stage", gn_json_text(p->stage));
    gn_json_set(&j, "name", gn_json_text(p->name));
    gn_json_set(&j, "done", gn_json_u64(p->done));
    gn_json_set(&j, "total", gn_json_u64(p->total));
    gn_json_set(&j, "files", gn_json_u64(p->files));
    gn_rpc_task_line(t, "progress", gn_json_end(&j), true);
}

static void on_shared(struct gn_rpc_task *t, const void *result)
{
    gn_rpc_task_result(t, 201, gn_rpc_route_file_json(result));
}

static void share_path(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_share req = {.path = NULL};
    bool escaped = false;
    const struct gn_json_member members[] = {
        {.name = "path", .kind = GN_JSON_STRING, .required = true, .string = &req.path},
        {.name = "escaped", .kind = GN_JSON_BOOL, .boolean = &escaped},
    };
    char detail[GN_JSON_DETAIL_MAX], path[GN_RPC_PATH_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->share != NULL))
        return;
    if (!t->x->request.from_unix) { /* a token is not a right to read any file of this machine */
        gn_rpc_task_fail(t, GN_E_PERMISSION, "a path can be shared through the Unix socket only: send the bytes");
        return;
    }
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    if (gn_rpc_route_path_read(path, &req.path, escaped))
        gn_rpc_task_fail(t, GN_E_INVALID, "member \"path\" is too long, or not escaped as %XX");
    else if (req.path[0] == '/')
        ops->share(gn_rpc_task_node(t), gn_rpc_task_call(t, on_shared, t->lines ? on_progress : NULL), &req);
    else
        gn_rpc_task_fail(t, GN_E_INVALID, "member \"path\" must be absolute");
    json_decref(doc);
}

/* The only route with two kinds of body: a path to share, or the bytes themselves. */
void gn_rpc_route_files_post(struct gn_rpc_task *t, struct gn_slice body)
{
    if (body.data)
        share_path(t, body);
    else if (gn_rpc_task_type_is(t, "application/json"))
        gn_rpc_task_collect(t, GN_RPC_JSON_MAX);
    else if (gn_rpc_task_type_is(t, "application/octet-stream"))
        gn_rpc_route_upload(t);
    else
        gn_rpc_task_fail_as(t, 415, GN_E_INVALID,
                            "Content-Type must be application/json (a path) or application/octet-stream (the bytes)");
}

static void on_files(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_files *files = result;
    struct gn_json j;
    json_t *array = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < files->len; i++)
        j.bad |= !gn_json_append(array, gn_rpc_route_file_json(&files->items[i]));
    gn_json_set(&j, "files", array);
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_files(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    (void)body;
    if (gn_rpc_task_has(t, ops->files != NULL))
        ops->files(gn_rpc_task_node(t), gn_rpc_task_call(t, on_files, NULL));
}

static void on_unshared(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_task_empty(t, 204);
}

void gn_rpc_route_unshare(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_id root;
    (void)body;
    if (gn_rpc_task_has(t, ops->unshare != NULL) && gn_rpc_task_id(t, &root, 0, "the root"))
        ops->unshare(gn_rpc_task_node(t), gn_rpc_task_call(t, on_unshared, NULL), &root);
}
