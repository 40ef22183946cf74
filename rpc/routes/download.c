/* rpc/routes/download.c - streams a file, or a range of it, to the client.
 *
 * The next piece is read only when the connection's send buffer has space, so a slow client uses at most one buffer
 * of memory. The headers are sent with the first piece, so that the client receives an error document if the data of a
 * file that is still downloading does not arrive.
 */
#include <stdio.h>
#include <string.h>

#include "rpc/routes/common.h"
#include "rpc/server/access.h"
#include "rpc/server/state.h"
#include "transport/http/conditional.h"
#include "transport/http/uri.h"

#define FIRST_PIECE ((size_t)16 * 1024)
#define PIECE_MIN ((size_t)64 * 1024)
#define NAME_MAX_BYTES 255U
#define ENTRY_PATH_MAX 4096U

/* The status and the headers of a download, with storage for their values. */
struct fields {
    unsigned status;
    char etag[GN_ID_TEXT_LEN + 3];
    char range[GN_CONTENT_RANGE_MAX];
    char disposition[3 * NAME_MAX_BYTES + 64];
    struct gn_http_header items[8];
    size_t len;
};

static void close_file(struct gn_rpc_task *t)
{
    void *self;
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &self, GN_RPC_OP(file_close));
    if (t->stream.open && ops)
        ops->file_close(self, t->stream.handle);
    t->stream.open = false;
    gn_alloc_free(t->server->config.alloc, t->route_state);
    t->route_state = NULL;
}

/* Sends the headers unless they have been sent. Returns false if the response has failed. */
static bool send_headers(struct gn_rpc_task *t)
{
    const struct fields *f = t->route_state;
    if (t->started)
        return true;
    const enum gn_err err =
        gn_exchange_start(t->x, f->status, (struct gn_http_headers){.items = f->items, .len = f->len}, t->stream.left);
    if (err)
        gn_rpc_task_fail(t, err, NULL);
    t->started = !err;
    return !err;
}

static void pump_download(struct gn_rpc_task *t);

static void on_piece(struct gn_rpc_task *t, const void *result)
{
    const struct gn_slice *piece = result;
    if (!t->x || t->answered)
        return;
    if (piece->len == 0 || piece->len > t->stream.left) {
        gn_rpc_task_fail(t, GN_E_IO, "the file is shorter than its recorded size");
        return;
    }
    if (!send_headers(t))
        return;
    enum gn_err err = gn_exchange_write(t->x, *piece);
    if (err) {
        gn_rpc_task_fail(t, err, NULL);
        return;
    }
    t->stream.at += piece->len;
    t->stream.left -= piece->len;
    if (!t->stream.working)
        pump_download(t);
}

/* Reads and sends pieces until a read is pending, the send buffer is full, or the download is complete. */
static void pump_download(struct gn_rpc_task *t)
{
    t->stream.working = true;
    while (t->x && !t->answered && !t->pending && t->stream.left > 0) {
        size_t room = t->started ? gn_exchange_room(t->x) : FIRST_PIECE;
        if (t->started && room < PIECE_MIN && room < t->stream.left)
            break; /* The send buffer is full. The on_room callback resumes the download. */
        size_t len = room < GN_API_READ_MAX ? room : GN_API_READ_MAX;
        const struct gn_api_read req = {
            .handle = t->stream.handle,
            .offset = t->stream.at,
            .len = t->stream.left < len ? (size_t)t->stream.left : len,
        };
        GN_RPC_CALL(t, file_read, &req, on_piece, NULL);
    }
    t->stream.working = false;
    if (t->x && !t->answered && !t->pending && t->stream.left == 0) {
        t->answered = true;
        gn_exchange_end(t->x);
    }
}

static void on_room(struct gn_exchange *x)
{
    struct gn_rpc_task *t = x->app;
    if (t->started && !t->pending && !t->answered && !t->stream.working)
        pump_download(t);
}

static void on_close(struct gn_exchange *x, bool complete)
{
    (void)complete;
    gn_rpc_task_closed(x->app);
}

static const struct gn_exchange_handler download_handler = {.on_room = on_room, .on_close = on_close};

static void add_field(struct fields *f, const char *name, const char *value)
{
    GN_CHECK(f->len < GN_ARRAY_LEN(f->items));
    f->items[f->len++] = gn_http_header_of(name, value);
}

static void add_disposition(struct fields *f, const char *name)
{
    static const char start[] = "attachment; filename*=UTF-8''";
    struct gn_writer w;
    size_t len = strlen(name);
    gn_writer_init(&w, (uint8_t *)f->disposition, sizeof f->disposition - 1);
    gn_writer_bytes(&w, start, sizeof start - 1);
    gn_uri_encode(&w, gn_slice_of(name, len < NAME_MAX_BYTES ? len : NAME_MAX_BYTES));
    f->disposition[w.len] = '\0';
    add_field(f, "Content-Disposition", f->disposition);
}

static void start_download(struct gn_rpc_task *t)
{
    const bool head = t->x->request.method == GN_HTTP_HEAD;
    if ((head || t->stream.left == 0) && !send_headers(t))
        return;
    if (head)
        t->stream.left = 0;
    pump_download(t);
}

static void on_opened(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_open_file *file = result;
    t->stream.handle = file->handle;
    t->stream.open = true;
    if (!t->x)
        return; /* The client has disconnected. close_file releases the handle. */
    struct fields *f = t->route_state;
    struct gn_range range = {.len = 0};
    char root[GN_ID_TEXT_LEN + 1] = "";
    size_t root_len = t->match.params[0].len < GN_ID_TEXT_LEN ? t->match.params[0].len : GN_ID_TEXT_LEN;
    memcpy(root, t->match.params[0].data, root_len);
    const struct gn_slice tag = gn_slice_of(root, root_len);
    (void)snprintf(f->etag, sizeof f->etag, "\"%s\"", root);
    add_field(f, "ETag", f->etag);
    add_field(f, "Accept-Ranges", "bytes");
    const struct gn_exchange_request *r = &t->x->request;
    const struct gn_validators v = {.tag = tag};
    enum gn_condition condition = gn_conditional_check(r->method, r->headers, &v);
    if (condition == GN_CONDITION_FAILED) {
        gn_rpc_task_fail(t, GN_E_CONFLICT, "the file's ETag does not match the If-Match header");
        return;
    }
    f->status = condition == GN_CONDITION_UNCHANGED ? 304 : gn_conditional_select(&range, f->range, r, file->size, &v);
    if (f->status == 206 || f->status == 416)
        add_field(f, "Content-Range", f->range);
    if (f->status >= 300) {
        t->answered = true;
        gn_exchange_respond(t->x, f->status, (struct gn_http_headers){f->items, f->len}, gn_slice_of(NULL, 0));
        return;
    }
    /* The content may come from a peer, so a browser must never run it as a page or a script of this origin. The
     * elements <img> and <video> still display it. */
    add_field(f, "Content-Type", "application/octet-stream");
    add_field(f, "X-Content-Type-Options", "nosniff");
    add_field(f, "Content-Security-Policy", "default-src 'none'; sandbox");
    add_disposition(f, file->name ? file->name : "file");
    t->stream.at = range.first;
    t->stream.left = range.len;
    start_download(t);
}

static void begin_download(struct gn_rpc_task *t, void *request)
{
    struct gn_api_file_open *req = request;
    req->unrestricted_only = !gn_rpc_access_allows(t, GN_RPC_RIGHT_READ);
    t->lines = false;
    t->on_free = close_file;
    t->x->handler = &download_handler;
    t->route_state = gn_alloc_zeroed(t->server->config.alloc, 1, sizeof(struct fields));
    if (!t->route_state)
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
    else if (req->timeout_s > GN_API_READ_TIMEOUT_MAX_S)
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid query parameter \"timeout\": expected at most 600 seconds");
    else
        GN_RPC_CALL(t, file_open, req, on_opened, NULL);
}

static GN_JSON_TABLE(download_json, struct gn_api_file_open, NULL, GN_FIELD(root, GN_AS_PATH),
                     GN_FIELD(path, GN_AS_QUERY, .max = ENTRY_PATH_MAX), GN_FIELD_AS("timeout", timeout_s, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("pass", GN_TYPE_STRING, GN_AS_QUERY), GN_RPC_HEADER("Range"),
                     GN_RPC_HEADER("If-Range"), GN_RPC_HEADER("If-None-Match"));

const struct gn_rpc_route gn_rpc_download_routes[] = {
    {GN_HTTP_GET, "/v1/files/{root}", "readFile", "Read a file or an entry of a folder, even while it is downloading",
     .right = GN_RPC_RIGHT_FILE_READ, .op = GN_RPC_OP(file_open), .request = download_json, .media = GN_RPC_BYTES,
     .begin = begin_download},
    {.pattern = NULL},
};
