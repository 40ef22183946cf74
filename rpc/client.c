/* rpc/client.c - a blocking client for the control API of a running node. */
#include "rpc/client.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "rpc/json/problem.h"
#include "transport/http/client/uv_http_call.h"
#include "transport/http/fields.h"
#include "transport/http/uri.h"

#define LINE_MAX_BYTES ((size_t)1024 * 1024)
#define EXTRA_HEADERS 2U
#define HEADERS_MAX 16U
#define SERVER_PREFIX "ghostnet/"
#define SERVER_TEXT_MAX 64U

struct gn_rpc_client {
    const struct gn_alloc *alloc;
    struct gn_uv_http_call *call;
    const struct gn_rpc_request *req; /* The request that is being sent. Set only during a call. */
    unsigned status;
    bool is_lines;
    bool no_node;
    bool interrupted;
    struct gn_http_fields fields;
    struct gn_buffer body;
    struct gn_buffer line;
    enum gn_err stream_err; /* The error that the server reported in the last line of a streamed response. */
    char detail[GN_RPC_DETAIL_MAX];
    char outdated[SERVER_TEXT_MAX]; /* The result of gn_rpc_client_outdated, or an empty string. */
};

static void set_detail(struct gn_rpc_client *c, const char *text)
{
    (void)snprintf(c->detail, sizeof c->detail, "%s", text);
}

/* ---- Receiving the response ---- */

static bool is_success(const struct gn_rpc_client *c)
{
    return c->status >= 200 && c->status < 300;
}

/* Compares two versions that consist of numbers and dots. */
static bool is_older(const char *version, const char *other)
{
    while (*version && *other) {
        char *rest = NULL, *other_rest = NULL;
        const unsigned long number = strtoul(version, &rest, 10), other_number = strtoul(other, &other_rest, 10);
        if (number != other_number)
            return number < other_number;
        version = rest + (*rest == '.');
        other = other_rest + (*other_rest == '.');
    }
    return false;
}

/* Every release names itself in the Server header. A response without that name counts as current. */
static void note_version(struct gn_rpc_client *c, struct gn_http_headers headers)
{
    const size_t prefix_len = strlen(SERVER_PREFIX);
    char text[SERVER_TEXT_MAX] = "";
    struct gn_slice server;
    if (gn_http_headers_one(&server, headers, "server") == GN_OK && server.len > prefix_len &&
        memcmp(server.data, SERVER_PREFIX, prefix_len) == 0)
        (void)snprintf(text, sizeof text, "%.*s", (int)(server.len - prefix_len),
                       (const char *)server.data + prefix_len);
    text[strspn(text, "0123456789.")] = '\0';
    const bool is_outdated = strchr(text, '.') && is_older(text, GN_RPC_OLDEST_NODE);
    (void)snprintf(c->outdated, sizeof c->outdated, "%s", is_outdated ? text : "");
}

static bool refuses_node(const struct gn_rpc_client *c)
{
    return c->req->refuses_outdated && c->outdated[0] != '\0';
}

static enum gn_err on_head(void *data, unsigned status, struct gn_http_headers headers)
{
    struct gn_rpc_client *c = data;
    struct gn_slice type;
    c->status = status;
    note_version(c, headers);
    if (refuses_node(c))
        return GN_E_VERSION;
    c->is_lines =
        !gn_http_headers_one(&type, headers, "content-type") && gn_http_slice_like(type, "application/x-ndjson");
    /* Copy the headers, because their memory is freed when the HTTP request ends. */
    return gn_http_fields_copy(&c->fields, c->alloc, headers) ? GN_OK : GN_E_NO_MEMORY;
}

/* Returns true and records the error if `line` is {"error": problem}. */
static bool parse_error_line(struct gn_rpc_client *c, struct gn_slice line)
{
    static const char start[] = "{\"error\":";
    if (line.len < sizeof start || memcmp(line.data, start, sizeof start - 1) != 0)
        return false;
    json_t *doc = json_loadb((const char *)line.data, line.len, 0, NULL);
    json_t *problem = json_object_get(doc, "error");
    json_int_t status = json_integer_value(json_object_get(problem, "status"));
    char *text = problem ? json_dumps(problem, JSON_COMPACT) : NULL;
    if (text) {
        unsigned code = status >= 400 && status < 600 ? (unsigned)status : 500;
        if (gn_problem_read(&c->stream_err, c->detail, sizeof c->detail, code, gn_slice_str(text)))
            set_detail(c, "the node reported an error without details");
        json_free_t release;
        json_get_alloc_funcs(NULL, &release);
        release(text);
    }
    json_decref(doc);
    return text != NULL;
}

static enum gn_err handle_line(struct gn_rpc_client *c, struct gn_slice line)
{
    if (c->stream_err)
        return c->stream_err; /* No line may follow an error line. */
    if (line.len == 0 || parse_error_line(c, line))
        return GN_OK;
    return c->req->on_line(c->req->data, line);
}

static enum gn_err split_lines(struct gn_rpc_client *c, struct gn_slice bytes)
{
    while (bytes.len > 0) {
        const uint8_t *end = memchr(bytes.data, '\n', bytes.len);
        size_t len = end ? (size_t)(end - bytes.data) : bytes.len;
        if (c->line.len + len > LINE_MAX_BYTES)
            return GN_E_LIMIT;
        if (!gn_buffer_append(&c->line, c->alloc, bytes.data, len))
            return GN_E_NO_MEMORY;
        bytes.data += end ? len + 1 : len;
        bytes.len -= end ? len + 1 : len;
        if (!end)
            break;
        enum gn_err err = handle_line(c, gn_buffer_slice(&c->line));
        gn_buffer_clear(&c->line, c->alloc);
        if (err)
            return err;
    }
    return GN_OK;
}

static enum gn_err on_bytes(void *data, struct gn_slice bytes)
{
    struct gn_rpc_client *c = data;
    if (is_success(c) && c->req->on_line && c->is_lines)
        return split_lines(c, bytes);
    if (is_success(c) && c->req->on_bytes)
        return c->req->on_bytes(c->req->data, bytes);
    if (c->body.len + bytes.len > GN_RPC_BODY_MAX)
        return GN_E_LIMIT;
    return gn_buffer_append(&c->body, c->alloc, bytes.data, bytes.len) ? GN_OK : GN_E_NO_MEMORY;
}

static enum gn_err on_source(void *data, uint8_t *out, size_t *len, size_t cap)
{
    struct gn_rpc_client *c = data;
    return c->req->source(c->req->data, out, len, cap);
}

/* ---- Reporting the result ---- */

static enum gn_err explain_status(struct gn_rpc_client *c)
{
    enum gn_err err;
    enum gn_err read = gn_problem_read(&err, c->detail, sizeof c->detail, c->status, gn_buffer_slice(&c->body));
    if (read || c->detail[0] == '\0')
        (void)snprintf(c->detail, sizeof c->detail, "the node responded with %u %s", c->status,
                       gn_http_reason(c->status));
    return err ? err : GN_E_MALFORMED; /* The API never responds with a 3xx status. */
}

static enum gn_err explain_failure(struct gn_rpc_client *c, enum gn_err err)
{
    c->no_node = err == GN_E_UNREACHABLE && c->status == 0;
    if (c->detail[0] != '\0')
        return err;
    if (c->no_node)
        set_detail(c, "no node is running on this data folder");
    else if (err == GN_E_TIMEOUT)
        set_detail(c, "the node did not respond in time");
    else if (err == GN_E_CLOSED)
        set_detail(c, "the node closed the connection before its response was complete");
    else if (err == GN_E_PERMISSION && c->status == 0)
        set_detail(c, "the node's socket belongs to another user");
    else
        set_detail(c, gn_err_text(err));
    return err;
}

static enum gn_err conclude_request(struct gn_rpc_client *c, enum gn_err err)
{
    c->interrupted = err == GN_E_CANCELLED && !c->stream_err;
    if (!err && c->line.len > 0)
        err = GN_E_CLOSED; /* The stream ended in the middle of a line. */
    if (c->stream_err)
        err = c->stream_err;
    if (err)
        return explain_failure(c, err);
    return is_success(c) ? GN_OK : explain_status(c);
}

static void fill_response(struct gn_rpc_client *c, struct gn_rpc_response *out)
{
    /* Append the NUL that follows the body. If that allocation fails, return an empty body. */
    if (!gn_buffer_append(&c->body, c->alloc, "", 1))
        gn_buffer_clear(&c->body, c->alloc);
    else
        c->body.len--;
    out->status = c->status;
    out->headers = gn_http_fields_all(&c->fields);
    out->body = c->body.data ? gn_slice_of(c->body.data + c->body.at, c->body.len) : gn_slice_of("", 0);
    out->detail = c->detail;
}

/* ---- Calls ---- */

static void reset_response(struct gn_rpc_client *c, const struct gn_rpc_request *req)
{
    c->req = req;
    c->status = 0;
    c->is_lines = false;
    c->no_node = false;
    c->interrupted = false;
    gn_http_fields_clear(&c->fields);
    c->stream_err = GN_OK;
    c->detail[0] = '\0';
    gn_buffer_clear(&c->body, c->alloc);
    gn_buffer_clear(&c->line, c->alloc);
}

static enum gn_err run_request(struct gn_rpc_client *c, const struct gn_rpc_request *req)
{
    struct gn_http_header headers[HEADERS_MAX + EXTRA_HEADERS];
    size_t n = 0;
    bool streams = req->source != NULL;
    if (req->headers_len > HEADERS_MAX || strlen(req->target) + 1 >= GN_RPC_TARGET_MAX)
        return GN_E_LIMIT;
    /* A GET is harmless, and its response shows whether the node has been upgraded meanwhile. */
    if (refuses_node(c) && strcmp(req->method, "GET") != 0)
        return GN_E_VERSION;
    for (size_t i = 0; i < req->headers_len; i++)
        headers[n++] = req->headers[i];
    if (req->content_type || req->body.len > 0 || streams) {
        const char *type = streams ? "application/octet-stream" : "application/json";
        headers[n++] = gn_http_header_of("Content-Type", req->content_type ? req->content_type : type);
    }
    if (req->on_line)
        headers[n++] = gn_http_header_of("Accept", "application/x-ndjson");
    const struct gn_uv_http_call_request request = {
        .method = gn_slice_str(req->method),
        .target = gn_slice_str(req->target),
        .headers = {.items = headers, .len = n},
        .body = req->body,
        .timeout_us = req->timeout_us,
        .idle_timeout_us = req->idle_timeout_us,
        .interruptible = req->interruptible,
        .on_head = on_head,
        .on_bytes = on_bytes,
        .source = streams ? on_source : NULL,
        .data = c,
    };
    return gn_uv_http_call_run(c->call, &request);
}

enum gn_err gn_rpc_call(struct gn_rpc_client *c, struct gn_rpc_response *out, const struct gn_rpc_request *req)
{
    GN_CHECK(req->method && req->target);
    reset_response(c, req);
    enum gn_err err = conclude_request(c, run_request(c, req));
    c->req = NULL;
    fill_response(c, out);
    return err;
}

bool gn_rpc_client_no_node(const struct gn_rpc_client *c)
{
    return c->no_node;
}

bool gn_rpc_client_interrupted(const struct gn_rpc_client *c)
{
    return c->interrupted;
}

const char *gn_rpc_client_outdated(const struct gn_rpc_client *c)
{
    return c->outdated[0] != '\0' ? c->outdated : NULL;
}

enum gn_err gn_rpc_client_new(struct gn_rpc_client **out, const struct gn_alloc *alloc, const char *socket_path)
{
    *out = NULL;
    struct gn_rpc_client *c = gn_alloc_zeroed(alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->alloc = alloc;
    enum gn_err err = gn_uv_http_call_new(&c->call, alloc, socket_path);
    if (err) {
        gn_alloc_free(alloc, c);
        return err;
    }
    *out = c;
    return GN_OK;
}

void gn_rpc_client_free(struct gn_rpc_client *c)
{
    if (!c)
        return;
    gn_uv_http_call_free(c->call);
    gn_http_fields_fini(&c->fields, c->alloc);
    gn_buffer_fini(&c->body, c->alloc);
    gn_buffer_fini(&c->line, c->alloc);
    gn_alloc_free(c->alloc, c);
}

/* ---- Request targets ---- */

static void append_to_target(struct gn_rpc_target *t, const void *bytes, size_t len)
{
    if (t->overflow || len >= sizeof t->text - t->len) {
        t->overflow = true;
        /* Fill the buffer so that gn_rpc_call rejects the target. A truncated target could name a different
         * resource. */
        memset(t->text, 'x', sizeof t->text - 1);
        t->text[sizeof t->text - 1] = '\0';
        t->len = sizeof t->text - 1;
        return;
    }
    memcpy(t->text + t->len, bytes, len);
    t->len += len;
    t->text[t->len] = '\0';
}

static void append_encoded(struct gn_rpc_target *t, struct gn_slice bytes)
{
    for (size_t i = 0; i < bytes.len && !t->overflow; i++) {
        uint8_t one[3];
        struct gn_writer w;
        gn_writer_init(&w, one, sizeof one);
        gn_uri_encode(&w, gn_slice_of(bytes.data + i, 1));
        append_to_target(t, one, w.len);
    }
}

void gn_rpc_target_init(struct gn_rpc_target *t, const char *path)
{
    t->len = 0;
    t->overflow = false;
    t->text[0] = '\0';
    gn_rpc_target_raw(t, path);
}

void gn_rpc_target_raw(struct gn_rpc_target *t, const char *text)
{
    append_to_target(t, text, strlen(text));
}

void gn_rpc_target_segment(struct gn_rpc_target *t, struct gn_slice bytes)
{
    append_encoded(t, bytes);
}

void gn_rpc_target_query(struct gn_rpc_target *t, const char *name, struct gn_slice value)
{
    append_to_target(t, strchr(t->text, '?') ? "&" : "?", 1);
    append_to_target(t, name, strlen(name));
    append_to_target(t, "=", 1);
    append_encoded(t, value);
}
