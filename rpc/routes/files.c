/* rpc/routes/files.c - routes that share a path, upload a file, list files and stop sharing a file. */
#include <string.h>

#include "base/utf8.h"
#include "rpc/api/files.h"
#include "rpc/routes/common.h"
#include "rpc/server/access.h"
#include "rpc/server/state.h"

#define NAME_MAX_BYTES 255U
#define SINCE_MAX_BYTES 4096U
#define UMASK_MAX_BYTES 4U
#define BASE_MAX_BYTES 4095U
#define TO_MAX_BYTES 3400U /* Enough for GN_API_SHARE_PEERS_MAX ids and their commas. */

static GN_JSON_TABLE(renamed_json, struct gn_api_renamed, NULL, GN_FIELD(from), GN_FIELD(to));

GN_JSON_TABLE(gn_rpc_file_json, struct gn_api_file, "File", GN_FIELD(root), GN_FIELD(name),
              GN_FIELD(path, GN_NULLABLE, .write = gn_rpc_path_write), GN_FIELD(kind, .choices = "file|folder"),
              GN_FIELD(state), GN_FIELD(link, GN_NULLABLE), GN_FIELD(size), GN_FIELD(have), GN_FIELD(served),
              GN_FIELD(kept), GN_FIELD(pinned), GN_FIELD_AS("public", is_public), GN_FIELD(restricted),
              GN_FIELD(exposed), GN_FIELD_COMPUTED("skipped", GN_TYPE_UINT, GN_OPTIONAL),
              GN_FIELD_COMPUTED("unreadable", GN_TYPE_UINT, GN_OPTIONAL),
              GN_FIELD_COMPUTED("omitted", GN_TYPE_UINT, GN_OPTIONAL),
              GN_FIELD_COMPUTED("warning", GN_TYPE_STRING, GN_OPTIONAL),
              GN_FIELD_COMPUTED("renamed", GN_TYPE_OBJECT, GN_OPTIONAL, .list = true, .table = renamed_json),
              GN_FIELD_COMPUTED("renamed_total", GN_TYPE_UINT, GN_OPTIONAL),
              GN_FIELD_COMPUTED("unmatched", GN_TYPE_STRING, GN_OPTIONAL, .list = true));

static GN_JSON_TABLE(files_json, struct gn_api_files, NULL, GN_FIELD_LIST("files", items, len, gn_rpc_file_json));

static GN_JSON_TABLE(root_json, struct gn_id, NULL, GN_FIELD_SELF("root", GN_AS_PATH));

static GN_JSON_TABLE(file_peer_json, struct gn_api_file_peer, NULL, GN_FIELD(id), GN_FIELD(name, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(file_peers_json, struct gn_api_file_peers, NULL, GN_FIELD_LIST("to", items, len, file_peer_json));

struct share_request {
    struct gn_rpc_path path;
    const struct gn_slice *to; /* NULL if the request has no such field. */
    size_t to_len;
    enum gn_api_symlinks symlinks;
    bool all;
    struct gn_slice since;
    const struct gn_slice *exclude;
    size_t exclude_len;
    struct gn_slice exclude_text, exclude_base, exclude_own, umask;
};

struct upload_request {
    struct gn_slice name;
    struct gn_slice to; /* The peers, separated by commas. */
    struct gn_slice since, exclude_base, exclude_own, umask;
};

/* An upload uses the same route as a shared path, so this table also documents the upload's name and body.
 * `exclude_own` and `umask` are in the query, because a bundle has no JSON, and earlier releases reject unknown fields.
 */
static GN_JSON_TABLE(share_json, struct share_request, NULL, GN_FIELD_AS("path", path.path),
                     GN_FIELD_AS("escaped", path.escaped, GN_OPTIONAL),
                     GN_FIELD_VALUES("to", to, to_len, GN_OPTIONAL, .max = GN_API_SHARE_PEERS_MAX),
                     GN_FIELD(symlinks, GN_OPTIONAL, .choices = "safe|skip|keep|follow"), GN_FIELD(all, GN_OPTIONAL),
                     GN_FIELD(since, GN_OPTIONAL, .max = SINCE_MAX_BYTES),
                     GN_FIELD_VALUES("exclude", exclude, exclude_len, GN_OPTIONAL, .max = GN_API_EXCLUDE_MAX),
                     GN_FIELD(exclude_text, GN_OPTIONAL), GN_FIELD(exclude_base, GN_OPTIONAL, .max = BASE_MAX_BYTES),
                     GN_FIELD(exclude_own, GN_AS_QUERY, .max = GN_API_EXCLUDE_OWN_MAX),
                     GN_FIELD(umask, GN_AS_QUERY, .max = UMASK_MAX_BYTES),
                     GN_FIELD_COMPUTED("since", GN_TYPE_STRING, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("to", GN_TYPE_STRING, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("name", GN_TYPE_STRING, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("bytes", GN_TYPE_SLICE, GN_AS_BYTES));

static GN_JSON_TABLE(patterns_json, struct share_request, NULL, GN_FIELD_AS("path", path.path),
                     GN_FIELD_AS("escaped", path.escaped, GN_OPTIONAL),
                     GN_FIELD_VALUES("exclude", exclude, exclude_len, .max = GN_API_EXCLUDE_MAX));

static GN_JSON_TABLE(unmatched_json, struct gn_api_shared, NULL,
                     GN_FIELD_VALUES("unmatched", unmatched, unmatched_len));

static GN_JSON_TABLE(upload_json, struct upload_request, NULL, GN_FIELD(name, GN_AS_QUERY, .max = NAME_MAX_BYTES),
                     GN_FIELD(to, GN_AS_QUERY, .max = TO_MAX_BYTES),
                     GN_FIELD(since, GN_AS_QUERY, .max = SINCE_MAX_BYTES),
                     GN_FIELD(exclude_base, GN_AS_QUERY, .max = BASE_MAX_BYTES),
                     GN_FIELD(exclude_own, GN_AS_QUERY, .max = GN_API_EXCLUDE_OWN_MAX),
                     GN_FIELD(umask, GN_AS_QUERY, .max = UMASK_MAX_BYTES));

static GN_JSON_TABLE(bundle_json, struct upload_request, NULL, GN_FIELD(name, GN_AS_QUERY, .max = NAME_MAX_BYTES),
                     GN_FIELD(to, GN_AS_QUERY, .max = TO_MAX_BYTES),
                     GN_FIELD(since, GN_AS_QUERY, .max = SINCE_MAX_BYTES),
                     GN_FIELD(exclude_base, GN_AS_QUERY, .max = BASE_MAX_BYTES),
                     GN_FIELD(exclude_own, GN_AS_QUERY, .max = GN_API_EXCLUDE_OWN_MAX),
                     GN_FIELD(umask, GN_AS_QUERY, .max = UMASK_MAX_BYTES),
                     GN_FIELD_COMPUTED("bytes", GN_TYPE_SLICE, GN_AS_BYTES));

static GN_JSON_TABLE(progress_json, struct gn_api_progress, NULL, GN_FIELD(stage), GN_FIELD(name, GN_NULLABLE),
                     GN_FIELD(done), GN_FIELD(total), GN_FIELD(files));

#define ONLY_MAX_BYTES 4096U

static GN_JSON_TABLE(entries_request_json, struct gn_api_entries_request, NULL, GN_FIELD(root, GN_AS_PATH),
                     GN_FIELD(only, GN_AS_QUERY, .max = ONLY_MAX_BYTES), GN_FIELD(offset, GN_AS_QUERY),
                     GN_FIELD(limit, GN_AS_QUERY, .default_number = GN_API_ENTRIES_MAX));

static GN_JSON_TABLE(entry_json, struct gn_api_entry, "Entry", GN_FIELD(path),
                     GN_FIELD(kind, .choices = "file|executable|folder|symlink"), GN_FIELD(size),
                     GN_FIELD(id, GN_NULL_IF_ZERO), GN_FIELD(local));

static GN_JSON_TABLE(entries_json, struct gn_api_entries, NULL, GN_FIELD_LIST("entries", items, len, entry_json),
                     GN_FIELD(count), GN_FIELD(size), GN_FIELD(next, GN_NULL_IF_ZERO));

static void begin_entries(struct gn_rpc_task *t, void *request)
{
    struct gn_api_entries_request *req = request;
    req->unrestricted_only = !gn_rpc_access_allows(t, GN_RPC_RIGHT_READ);
    gn_rpc_request_run(t, req, false);
}

/* An upload passes one piece at a time to the node. The request is paused until that piece has been written, so the
 * client cannot send faster than the disk writes. */

static void free_upload_piece(struct gn_rpc_task *t)
{
    gn_alloc_free(t->server->config.alloc, t->stream.piece);
    t->stream.piece = NULL;
}

static void abort_upload(struct gn_rpc_task *t)
{
    void *self;
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &self, GN_RPC_OP(upload_abort));
    free_upload_piece(t);
    if (t->stream.open && ops)
        ops->upload_abort(self, t->stream.handle);
    t->stream.open = false;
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

static struct gn_json write_shared(const struct gn_api_shared *shared)
{
    struct gn_json j = {.object = gn_json_write(gn_rpc_file_json, &shared->file)};
    if (shared->warning && shared->warning[0])
        gn_json_set(&j, "warning", gn_json_text(shared->warning));
    if (shared->renamed_total > 0) {
        json_t *pairs = json_array();
        for (size_t i = 0; i < shared->renamed_len; i++)
            (void)json_array_append_new(pairs, gn_json_write(renamed_json, &shared->renamed[i]));
        gn_json_set(&j, "renamed", pairs);
        gn_json_set(&j, "renamed_total", json_integer((json_int_t)shared->renamed_total));
    }
    return j;
}

static void on_committed(struct gn_rpc_task *t, const void *result)
{
    struct gn_json j = write_shared(result);
    gn_rpc_task_result(t, t->route->status, gn_json_end(&j));
}

static void commit_upload(struct gn_rpc_task *t)
{
    const struct gn_api_handle req = {.handle = t->stream.handle};
    t->stream.open = false; /* The commit closes the handle, even if it fails. */
    GN_RPC_CALL(t, upload_commit, &req, on_committed, NULL);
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
    GN_CHECK(!t->pending && t->stream.open); /* The request stays paused until the node can accept data. */
    t->stream.piece = gn_alloc_zeroed(t->server->config.alloc, 1, data.len);
    if (!t->stream.piece) {
        on_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    memcpy(t->stream.piece, data.data, data.len);
    gn_exchange_pause(x, true);
    const struct gn_api_chunk req = {.handle = t->stream.handle, .data = {t->stream.piece, data.len}};
    GN_RPC_CALL(t, upload_write, &req, on_written, NULL);
}

static void on_end(struct gn_exchange *x)
{
    struct gn_rpc_task *t = x->app;
    if (!t->stream.failed && !t->answered)
        commit_upload(t);
}

static void on_close(struct gn_exchange *x, bool complete)
{
    (void)complete;
    gn_rpc_task_closed(x->app);
}

static const struct gn_exchange_handler upload_handler = {.on_data = on_data, .on_end = on_end, .on_close = on_close};

/* Splits the query parameter `to` at its commas. The operation reports a list that is too long. */
static size_t split_peers(struct gn_slice out[GN_API_SHARE_PEERS_MAX + 1U], struct gn_slice list)
{
    size_t count = 0;
    while (list.len > 0 && count <= GN_API_SHARE_PEERS_MAX) {
        const uint8_t *comma = memchr(list.data, ',', list.len);
        const size_t len = comma ? (size_t)(comma - list.data) : list.len, used = comma ? len + 1U : len;
        out[count++] = gn_slice_of(list.data, len);
        list = gn_slice_of(list.data + used, list.len - used);
    }
    return count;
}

static bool has_query(const struct gn_rpc_task *t, const char *name)
{
    uint8_t first;
    size_t len = 0;
    return gn_router_query(&first, &len, 1, t->x->request.query, name) != GN_E_NOT_FOUND;
}

static void open_upload(struct gn_rpc_task *t, const struct upload_request *upload, bool bundle)
{
    const struct gn_slice *text = &upload->name;
    char name[NAME_MAX_BYTES + 1];
    memcpy(name, text->data, text->len);
    name[text->len] = '\0';
    if (text->len == 0 || !gn_utf8_is_text(text->data, text->len) || strchr(name, '/') || strcmp(name, ".") == 0 ||
        strcmp(name, "..") == 0) {
        gn_rpc_task_fail(t, GN_E_INVALID,
                         "invalid query parameter \"name\": expected a UTF-8 file name without slashes");
        return;
    }
    t->lines = false;
    t->on_free = abort_upload;
    t->on_fail = on_fail;
    t->x->handler = &upload_handler;
    gn_exchange_pause(t->x, true);
    if (gn_exchange_stream(t->x, UINT64_MAX)) {
        on_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    struct gn_slice peers[GN_API_SHARE_PEERS_MAX + 1U];
    /* An empty `to` is an error, and must not share the upload without restriction. */
    const bool restricted = has_query(t, "to");
    const struct gn_api_upload req = {.name = name,
                                      .to = restricted ? peers : NULL,
                                      .to_len = restricted ? split_peers(peers, upload->to) : 0,
                                      .since = upload->since,
                                      .exclude_base = upload->exclude_base,
                                      .exclude_own = upload->exclude_own,
                                      .umask = upload->umask,
                                      .is_bundle = bundle,
                                      .is_limited = t->limited};
    if (restricted && t->limited)
        on_fail(t, GN_E_PERMISSION, "a limited token cannot share with named peers");
    else
        GN_RPC_CALL(t, upload_open, &req, on_opened, NULL);
}

static void begin_upload(struct gn_rpc_task *t, void *request)
{
    open_upload(t, request, false);
}

static void begin_bundle(struct gn_rpc_task *t, void *request)
{
    open_upload(t, request, true);
}

static void on_bundle_head(struct gn_rpc_task *t)
{
    if (!gn_rpc_task_type_is(t, GN_RPC_BYTES))
        gn_rpc_task_fail_as(t, 415, GN_E_INVALID, "Content-Type must be application/octet-stream");
    else if (gn_rpc_task_require(t, GN_RPC_OP(upload_open)))
        gn_rpc_request_parse(t, upload_json, gn_slice_of(NULL, 0), begin_bundle);
}

static void on_shared(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_shared *shared = result;
    struct gn_json j = write_shared(shared);
    gn_json_set(&j, "skipped", json_integer((json_int_t)shared->skipped));
    if (shared->unreadable > 0)
        gn_json_set(&j, "unreadable", json_integer((json_int_t)shared->unreadable));
    if (shared->omitted > 0)
        gn_json_set(&j, "omitted", json_integer((json_int_t)shared->omitted));
    if (shared->unmatched_len > 0) {
        json_t *patterns = json_array();
        for (size_t i = 0; i < shared->unmatched_len; i++)
            (void)json_array_append_new(
                patterns, json_stringn((const char *)shared->unmatched[i].data, shared->unmatched[i].len));
        gn_json_set(&j, "unmatched", patterns);
    }
    gn_rpc_task_result(t, t->route->status, gn_json_end(&j));
}

static void begin_share(struct gn_rpc_task *t, void *request)
{
    char buffer[GN_RPC_PATH_MAX];
    const struct share_request *share = request;
    struct gn_api_share_request req = {.to = share->to,
                                       .to_len = share->to_len,
                                       .symlinks = share->symlinks,
                                       .all = share->all,
                                       .since = share->since,
                                       .exclude = share->exclude,
                                       .exclude_len = share->exclude_len,
                                       .exclude_text = share->exclude_text,
                                       .exclude_base = share->exclude_base,
                                       .exclude_own = share->exclude_own,
                                       .umask = share->umask};
    if (req.symlinks == GN_API_SYMLINKS_FOLLOW && !t->x->request.from_unix)
        gn_rpc_task_fail(t, GN_E_PERMISSION, "\"symlinks\": \"follow\" is accepted only on the Unix socket");
    else if (has_query(t, "exclude") || has_query(t, "exclude_text") || (has_query(t, "to") && !req.to))
        gn_rpc_task_fail(
            t, GN_E_INVALID,
            "to share a path, put the patterns to exclude and \"to\" into the JSON body instead of the query");
    else if (gn_rpc_path_decode(t, &req.path, buffer, &share->path, GN_RPC_PATH_CONTENT))
        GN_RPC_CALL(t, share, &req, on_shared, t->lines ? gn_rpc_respond_part : NULL);
}

static void begin_patterns(struct gn_rpc_task *t, void *request)
{
    char buffer[GN_RPC_PATH_MAX];
    const struct share_request *share = request;
    struct gn_api_share_request req = {
        .all = true, .exclude = share->exclude, .exclude_len = share->exclude_len, .dry_run = true};
    if (gn_rpc_path_decode(t, &req.path, buffer, &share->path, GN_RPC_PATH_CONTENT))
        GN_RPC_CALL(t, share, &req, gn_rpc_respond, NULL);
}

/* Chooses between sharing a local path and receiving an upload, according to the Content-Type. */
static void on_post_head(struct gn_rpc_task *t)
{
    if (gn_rpc_task_type_is(t, "application/json"))
        gn_rpc_task_collect(t, GN_RPC_JSON_MAX);
    else if (!gn_rpc_task_type_is(t, GN_RPC_BYTES))
        gn_rpc_task_fail_as(
            t, 415, GN_E_INVALID,
            "Content-Type must be application/json to share a path, or application/octet-stream to upload");
    else if (gn_rpc_task_require(t, GN_RPC_OP(upload_open)))
        gn_rpc_request_parse(t, upload_json, gn_slice_of(NULL, 0), begin_upload);
}

const struct gn_rpc_route gn_rpc_files_routes[] = {
    {GN_HTTP_POST, "/v1/files", "shareFile",
     "Share an uploaded file or a local file or folder. Anyone who has the link can fetch the "
     "content, unless \"to\" names the peers",
     .right = GN_RPC_RIGHT_FILE_WRITE, .op = GN_RPC_OP(share), .request = share_json, .response = gn_rpc_file_json,
     .status = 201, .part_name = "progress", .part = progress_json, .on_head = on_post_head, .begin = begin_share},
    {GN_HTTP_POST, "/v1/bundles", "shareBundle",
     "Share a copy of a file or folder that is uploaded as one stream of records. Anyone who has the link can fetch "
     "the content, unless \"to\" names the peers",
     .op = GN_RPC_OP(upload_open), .request = bundle_json, .response = gn_rpc_file_json, .status = 201,
     .on_head = on_bundle_head, .begin = begin_bundle},
    {GN_HTTP_POST, "/v1/exclusions/check", "checkExclusions",
     "List the patterns that would exclude nothing from a local path, without sharing the path", .op = GN_RPC_OP(share),
     .request = patterns_json, .response = unmatched_json, .begin = begin_patterns},
    {GN_HTTP_GET, "/v1/files", "listFiles", "List the shared and downloaded files", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(files, gn_json_none, files_json)},
    {GN_HTTP_GET, "/v1/files/{root}/peers", "listFilePeers",
     "List the peers that may download a restricted file or folder", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(file_peers, root_json, file_peers_json)},
    {GN_HTTP_GET, "/v1/files/{root}/entries", "listFileEntries", "List the entries of a folder",
     .right = GN_RPC_RIGHT_FILE_READ, GN_RPC_PLAIN(entries, entries_request_json, entries_json),
     .begin = begin_entries},
    {GN_HTTP_DELETE, "/v1/files/{root}", "unshareFile",
     "Stop sharing a file, and delete the file if it is stored in the data folder",
     GN_RPC_PLAIN(unshare, root_json, gn_json_none), .status = 204},
    {.pattern = NULL},
};
