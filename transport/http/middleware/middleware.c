/* transport/http/middleware/middleware.c - runs middleware chains, and intercepts responses to add fields and
 * compress them. */
#include "transport/http/middleware/middleware.h"

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "transport/http/backlog.h"
#include "transport/http/stream.h"
#include <ghostnet/http_server.h>

/* ---- Response compression ---- */

#define PIECE 16384U
#define COMPRESS_MIN 1024U

struct gn_middle_deflate {
    struct gn_encode *encode;
    struct gn_buffer out;
    bool whole; /* True if the body's length is known, so the compressor need not be flushed after each write. */
};

static bool has_prefix(struct gn_slice s, const char *prefix)
{
    size_t len = strlen(prefix);
    return s.len >= len && gn_http_slice_like(gn_slice_of(s.data, len), prefix);
}

static bool is_worth_deflating(struct gn_slice type)
{
    static const char *const good[] = {"text/",           "application/json",         "application/javascript",
                                       "application/xml", "application/problem+json", "image/svg"};
    for (size_t i = 0; i < GN_ARRAY_LEN(good); i++)
        if (has_prefix(type, good[i]))
            return !has_prefix(type, "text/event-stream");
    return false;
}

/* A compressed response needs its own strong entity tag because its bytes differ (RFC 9110 section 8.8.3.3). A weak
 * tag would satisfy caches, but clients could not use it in If-Match. */

#define MARK "--" /* Separates the handler's entity tag from the name of the coding. */

/* Returns the length of the compression suffix, such as "--gzip", at the end of the unquoted entity tag `tag`.
 * Returns 0 if there is no such suffix. */
static size_t mark_length(struct gn_slice tag)
{
    for (unsigned i = GN_ENCODE_ZSTD; i < GN_ENCODE_CODINGS; i++) {
        char mark[16];
        size_t len = (size_t)snprintf(mark, sizeof mark, MARK "%s", gn_encode_name((enum gn_encode_coding)i));
        if (tag.len >= len && memcmp(tag.data + tag.len - len, mark, len) == 0)
            return len;
    }
    return 0;
}

/* Appends a compression suffix such as "--gzip" to the entity tag *value. Returns false if the tag is weak or there
 * is no space. */
static bool mark_tag(struct gn_middle_exchange *m, struct gn_slice *value, enum gn_encode_coding coding)
{
    struct gn_slice tag;
    char *place = (char *)m->text + m->text_len;
    size_t cap = sizeof m->text - m->text_len;
    if (gn_conditional_one_tag(&tag, *value) || tag.len > cap)
        return false;
    int n = snprintf(place, cap, "\"%.*s" MARK "%s\"", (int)tag.len, (const char *)tag.data, gn_encode_name(coding));
    if (n < 0 || (size_t)n >= cap)
        return false;
    *value = gn_slice_of(place, (size_t)n);
    m->text_len += (size_t)n;
    return true;
}

static void weaken_tag(struct gn_middle_exchange *m, struct gn_slice *value)
{
    if (value->len < 2 || value->data[0] == 'W' || value->len + 2 > sizeof m->text - m->text_len)
        return;
    uint8_t *place = m->text + m->text_len;
    memcpy(place, "W/", 2);
    memcpy(place + 2, value->data, value->len);
    *value = gn_slice_of(place, value->len + 2);
    m->text_len += value->len;
}

/* Returns true if compression suffixes such as "--gzip" should be removed from the entity tags in this field.
 * If-Match is left unchanged in a range request, so that a client resuming a compressed download gets 412 instead of
 * uncompressed bytes. */
static bool is_restored(struct gn_slice name, struct gn_http_headers asked)
{
    return gn_http_slice_like(name, "if-none-match") ||
           (gn_http_slice_like(name, "if-match") && !gn_http_headers_find(asked, "range"));
}

/* Copies a list of entity tags without their compression suffixes, such as "--gzip", and returns the new length. */
static size_t restore_tags(uint8_t *out, struct gn_slice list)
{
    size_t len = 0, open = 0; /* `open` is the offset after the current tag's opening quote, or 0 outside a tag. */
    for (size_t i = 0; i < list.len; i++) {
        bool quote = list.data[i] == '"';
        if (quote && open > 0)
            len -= mark_length(gn_slice_of(out + open, len - open));
        out[len++] = list.data[i];
        if (quote)
            open = open > 0 ? 0 : len;
    }
    return len;
}

/* Rewrites the request's preconditions so that the handler sees its own entity tags. Returns false if memory runs
 * out. */
static bool restore_conditions(struct gn_middle_exchange *m)
{
    const struct gn_http_headers asked = m->x->request.headers;
    size_t text = 0;
    for (size_t i = 0; i < asked.len; i++)
        if (is_restored(asked.items[i].name, asked))
            text += asked.items[i].value.len;
    if (text == 0)
        return true;
    struct gn_http_header *fields = gn_alloc_zeroed(m->host->alloc, 1, asked.len * sizeof *fields + text);
    if (!fields)
        return false;
    uint8_t *place = (uint8_t *)(fields + asked.len);
    for (size_t i = 0; i < asked.len; i++) {
        fields[i] = asked.items[i];
        if (!is_restored(fields[i].name, asked))
            continue;
        fields[i].value = gn_slice_of(place, restore_tags(place, asked.items[i].value));
        place += fields[i].value.len;
    }
    m->asked = asked;
    m->restored = fields;
    m->x->request.headers.items = fields;
    return true;
}

/* Adds a compression suffix such as "--gzip" to the ETag of a 304 response if the client's cached copy has that
 * suffix. */
static void mark_known_tag(struct gn_middle_exchange *m, struct gn_slice *value)
{
    for (unsigned i = GN_ENCODE_ZSTD; i < GN_ENCODE_CODINGS; i++) {
        struct gn_slice marked = *value, tag;
        size_t before = m->text_len;
        if (mark_tag(m, &marked, (enum gn_encode_coding)i) && gn_conditional_one_tag(&tag, marked) == GN_OK &&
            gn_conditional_names_tag(m->asked, "if-none-match", tag, true)) {
            *value = marked;
            return;
        }
        m->text_len = before;
    }
}

bool gn_middle_compress(struct gn_exchange *x, const void *config)
{
    const struct gn_middle_compress *c = config;
    if (!gn_middle_require_chain(x))
        return false;
    struct gn_middle_exchange *m = gn_middle_of(x);
    m->coding = gn_encode_choose(x->request.headers);
    if (m->coding != GN_ENCODE_NONE)
        m->compress_min = c && c->min ? c->min : COMPRESS_MIN;
    if (m->may_compress) /* An earlier chain has already run this middleware. */
        return true;
    m->may_compress = true;
    if (restore_conditions(m))
        return true;
    gn_middle_refuse(x, 503, "out of memory");
    return false;
}

bool gn_middle_deflate_begin(struct gn_middle_exchange *m, struct gn_http_header *fields, size_t len, uint64_t length)
{
    const struct gn_http_headers headers = {fields, len};
    const struct gn_http_header *type = gn_http_headers_find(headers, "content-type");
    if (m->compress_min == 0 || length < m->compress_min || !type || !is_worth_deflating(type->value) ||
        gn_http_headers_find(headers, "content-encoding") || gn_http_headers_find(headers, "content-range"))
        return false;
    struct gn_middle_deflate *d = gn_alloc_zeroed(m->host->alloc, 1, sizeof *d);
    if (!d)
        return false;
    if (gn_encode_new(&d->encode, m->host->alloc, m->coding)) {
        gn_alloc_free(m->host->alloc, d);
        return false;
    }
    d->whole = length != GN_EXCHANGE_UNKNOWN;
    m->deflate = d;
    for (size_t i = 0; i < len; i++)
        if (gn_http_slice_like(fields[i].name, "etag") && !mark_tag(m, &fields[i].value, m->coding))
            weaken_tag(m, &fields[i].value);
    return true;
}

enum gn_err gn_middle_deflate_write(struct gn_middle_exchange *m, struct gn_slice data, bool bounded, bool last)
{
    struct gn_middle_deflate *d = m->deflate;
    if (bounded && !gn_http_stream_admit(m->x, data.len))
        return GN_E_FULL;
    enum gn_err err = gn_encode_write(d->encode, &d->out, data,
                                      last       ? GN_ENCODE_END
                                      : d->whole ? GN_ENCODE_GO_ON
                                                 : GN_ENCODE_FLUSH);
    if (err)
        return err;
    if (d->whole && !last && d->out.len < PIECE)
        return GN_OK; /* Buffer the output, to send fewer and larger pieces. */
    struct gn_slice out = gn_buffer_slice(&d->out);
    err = out.len > 0 ? m->carrier->write(m->x, out, false) : GN_OK;
    m->sent += err ? 0 : out.len;
    gn_buffer_clear(&d->out, m->host->alloc);
    return err;
}

void gn_middle_deflate_end(struct gn_middle_exchange *m)
{
    struct gn_middle_deflate *d = m->deflate;
    if (!d)
        return;
    gn_encode_free(d->encode);
    gn_buffer_fini(&d->out, m->host->alloc);
    gn_alloc_free(m->host->alloc, d);
    m->deflate = NULL;
}

/* ---- The wrapping carrier ---- */

static gn_time_us update_time(struct gn_middle_host *host)
{
    if (host->clock)
        host->now = host->clock();
    return host->now;
}

static void record_response(struct gn_exchange *x, unsigned status)
{
    x->middle->status = status;
    x->middle->responded = update_time(x->middle->host);
}

static enum gn_err want_body(struct gn_exchange *x, bool whole, uint64_t max)
{
    struct gn_middle_exchange *m = x->middle;
    return m->carrier->want_body(x, whole, max < m->body_max ? max : m->body_max);
}

static void pause_body(struct gn_exchange *x, bool paused)
{
    x->middle->carrier->pause(x, paused);
}

/* Returns true if "Vary: Accept-Encoding" must be added (RFC 9110 section 12.5.5). Caches need it on uncompressed
 * and 304 responses too. */
static bool needs_vary(const struct gn_middle_exchange *m, struct gn_http_headers fields)
{
    enum gn_http_method method = m->x->request.method;
    if (!m->may_compress || (method != GN_HTTP_GET && method != GN_HTTP_HEAD))
        return false;
    for (size_t i = 0; i < fields.len; i++)
        if (gn_http_slice_like(fields.items[i].name, "vary") &&
            gn_http_list_has(fields.items[i].value, "accept-encoding"))
            return false;
    return true;
}

static enum gn_err start_response_with(struct gn_middle_exchange *m, unsigned status, struct gn_http_headers headers,
                                       uint64_t length, struct gn_http_header *all)
{
    size_t len = 0;
    for (size_t i = 0; i < headers.len; i++)
        all[len++] = headers.items[i];
    for (size_t i = 0; i < m->fields_len; i++)
        all[len++] = m->fields[i];
    bool plain = status == 204 || status == 206 || status == 304 || !gn_middle_deflate_begin(m, all, len, length);
    for (size_t i = 0; status == 304 && m->restored && i < len; i++)
        if (gn_http_slice_like(all[i].name, "etag"))
            mark_known_tag(m, &all[i].value);
    if (!plain)
        all[len++] = gn_http_header_of("Content-Encoding", gn_encode_name(m->coding));
    if (needs_vary(m, (struct gn_http_headers){all, len}))
        all[len++] = gn_http_header_of("Vary", "Accept-Encoding");
    return m->carrier->start(m->x, status, (struct gn_http_headers){all, len}, plain ? length : GN_EXCHANGE_UNKNOWN);
}

static enum gn_err start_response(struct gn_exchange *x, unsigned status, struct gn_http_headers headers,
                                  uint64_t length)
{
    struct gn_middle_exchange *m = x->middle;
    struct gn_http_header *all =
        /* The two extra entries are for Content-Encoding and Vary. */
        gn_alloc_zeroed(m->host->alloc, headers.len + m->fields_len + 2, sizeof *all);
    if (!all)
        return GN_E_NO_MEMORY;
    enum gn_err err = start_response_with(m, status, headers, length, all);
    gn_alloc_free(m->host->alloc, all);
    if (err)
        gn_middle_deflate_end(m);
    else
        record_response(x, status);
    return err;
}

static enum gn_err send_interim(struct gn_exchange *x, unsigned status, struct gn_http_headers headers)
{
    const struct gn_exchange_carrier *real = x->middle->carrier;
    return real->inform ? real->inform(x, status, headers) : GN_OK;
}

static enum gn_err start_tunnel(struct gn_exchange *x, struct gn_http_headers headers)
{
    enum gn_err err = x->middle->carrier->tunnel(x, headers);
    if (!err) {
        record_response(x, 101);
        x->middle->deadline = GN_TIME_NEVER; /* Tunnels are long-lived, so they have no deadline. */
        gn_list_remove(&x->middle->node);    /* Stop checking this exchange for timeouts. */
    }
    return err;
}

static enum gn_err write_body(struct gn_exchange *x, struct gn_slice data, bool bounded)
{
    struct gn_middle_exchange *m = x->middle;
    if (m->deflate)
        return gn_middle_deflate_write(m, data, bounded, false);
    enum gn_err err = m->carrier->write(x, data, bounded);
    m->sent += err ? 0 : data.len;
    return err;
}

static enum gn_err send_file(struct gn_exchange *x, int fd, uint64_t at, uint64_t len)
{
    struct gn_middle_exchange *m = x->middle;
    if (m->deflate || !m->carrier->file)
        return GN_E_UNSUPPORTED; /* The caller falls back to write_body. */
    enum gn_err err = m->carrier->file(x, fd, at, len);
    m->sent += err ? 0 : len;
    return err;
}

static void end_response(struct gn_exchange *x)
{
    struct gn_middle_exchange *m = x->middle;
    if (m->deflate && x->request.method != GN_HTTP_HEAD &&
        gn_middle_deflate_write(m, gn_slice_of(NULL, 0), false, true)) {
        m->carrier->abort(x);
        return;
    }
    m->carrier->end(x);
}

static void abort_response(struct gn_exchange *x)
{
    x->middle->carrier->abort(x);
}

static size_t response_room(const struct gn_exchange *x)
{
    return x->middle->carrier->room(x); /* Assume that compression does not enlarge the data. */
}

static const struct gn_exchange_carrier middle_carrier = {
    .want_body = want_body,
    .pause = pause_body,
    .start = start_response,
    .tunnel = start_tunnel,
    .write = write_body,
    .file = send_file,
    .end = end_response,
    .abort = abort_response,
    .room = response_room,
    .inform = send_interim,
};

/* ---- Creation and destruction ---- */

static void log_exchange(const struct gn_middle_exchange *m, bool complete)
{
    const struct gn_exchange_request *req = &m->x->request;
    char path[129], method[17], id[65];
    (void)snprintf(path, sizeof path, "%.*s", (int)(req->path.len < 128 ? req->path.len : 128),
                   (const char *)req->path.data);
    (void)snprintf(method, sizeof method, "%.*s", (int)(req->method_text.len < 16 ? req->method_text.len : 16),
                   (const char *)req->method_text.data);
    (void)snprintf(id, sizeof id, "%.*s", (int)m->id.len, m->id.len ? (const char *)m->id.data : "");
    GN_LOG(m->host->log, GN_LOG_INFO, "http.request", GN_F_STR("method", method), GN_F_STR("path", path),
           GN_F_U64("status", m->status), GN_F_U64("bytes", m->sent),
           GN_F_U64("took_us", gn_time_sub(update_time(m->host), m->began)), GN_F_ADDR("from", &req->peer),
           GN_F_STR("id", id), GN_F_BOOL("complete", complete));
}

static void on_closed(struct gn_exchange *x, bool complete)
{
    struct gn_middle_exchange *m = x->middle;
    for (struct gn_list_node *node; (node = gn_list_pop_front(&m->watches)) != NULL;) {
        struct gn_middle_watch *watch = GN_CONTAINER_OF(node, struct gn_middle_watch, node);
        watch->on_closed(watch);
    }
    if (m->status == 0)
        record_response(x, 0);
    if (m->owner)
        m->owner->on_closed(m);
    if (m->wants_log)
        log_exchange(m, complete);
    gn_list_remove(&m->node);
    gn_middle_deflate_end(m);
    x->carrier = m->carrier;
    x->middle = NULL;
    x->on_closed = NULL;
    if (m->restored)
        x->request.headers = m->asked;
    gn_alloc_free(m->host->alloc, m->restored);
    gn_alloc_free(m->host->alloc, m);
}

static struct gn_middle_exchange *wrap_exchange(struct gn_middle_host *host, struct gn_exchange *x)
{
    struct gn_middle_exchange *m = gn_alloc_zeroed(host->alloc, 1, sizeof *m);
    if (!m)
        return NULL;
    *m = (struct gn_middle_exchange){.host = host,
                                     .x = x,
                                     .carrier = x->carrier,
                                     .began = host->now,
                                     .deadline = GN_TIME_NEVER,
                                     .body_max = UINT64_MAX};
    gn_list_init(&m->watches);
    x->middle = m;
    x->on_closed = on_closed;
    x->carrier = &middle_carrier;
    return m;
}

bool gn_middle_run(struct gn_middle_host *host, struct gn_exchange *x, const struct gn_middle *chain)
{
    GN_CHECK(x->handler);
    if (!x->middle && !wrap_exchange(host, x)) {
        gn_exchange_respond(x, 503, (struct gn_http_headers){NULL, 0}, gn_slice_of(NULL, 0));
        return false;
    }
    struct gn_middle_exchange *m = x->middle;
    for (const struct gn_middle *link = chain; link && link->run; link++) {
        m->next = link + 1;
        m->handler = x->handler;
        if (!link->run(x, link->config))
            return false;
    }
    return true;
}

bool gn_middle_require_chain(struct gn_exchange *x)
{
    if (x->middle)
        return true;
    gn_exchange_refuse(x, 500, "middleware was called outside an application");
    return false;
}

bool gn_middle_wait(struct gn_exchange *x)
{
    if (gn_middle_require_chain(x)) {
        x->middle->is_waiting = true;
        gn_exchange_pause(x, true);
    }
    return false;
}

void gn_middle_continue(struct gn_exchange *x)
{
    struct gn_middle_exchange *m = x ? x->middle : NULL;
    if (!m || !m->is_waiting || x->started || x->ended)
        return;
    m->is_waiting = false;
    if (m->handler)
        x->handler = m->handler;
    gn_exchange_pause(x, false);
    if (gn_middle_run(m->host, x, m->next) && m->owner)
        m->owner->on_passed(m);
}

static void time_out_response(struct gn_exchange *x)
{
    if (x->ended)
        return; /* The handler responded in time, and only the client is slow. */
    /* Close the handler now instead of after the 504 response is sent. A slow client can delay that response
     * indefinitely, and the handler could try to respond in the meantime. */
    gn_exchange_take(x);
    if (x->started)
        gn_exchange_abort(x);
    else
        gn_middle_refuse(x, 504, "timed out waiting for the handler to respond");
}

gn_time_us gn_middle_sweep(struct gn_middle_host *host)
{
    gn_time_us next = GN_TIME_NEVER;
    struct gn_list late; /* Collect expired exchanges first, because an on_close may end other exchanges. */
    struct gn_list_node *node;
    gn_list_init(&late);
    GN_LIST_FOR_SAFE (at, after, &host->live) {
        const struct gn_middle_exchange *m = GN_CONTAINER_OF(at, struct gn_middle_exchange, node);
        if (m->deadline > host->now) {
            next = gn_time_min(next, m->deadline);
            continue;
        }
        gn_list_remove(at);
        gn_list_push_back(&late, at);
    }
    while ((node = gn_list_pop_front(&late)) != NULL)
        time_out_response(GN_CONTAINER_OF(node, struct gn_middle_exchange, node)->x);
    return next;
}

/* ---- Functions for middleware ---- */

struct gn_middle_exchange *gn_middle_of(const struct gn_exchange *x)
{
    return x->middle;
}

static struct gn_slice store_field_value(struct gn_middle_exchange *m, const char *text)
{
    size_t len = strlen(text);
    uint8_t *place = m->text + m->text_len;
    memcpy(place, text, len);
    m->text_len += len;
    return gn_slice_of(place, len);
}

enum gn_err gn_middle_add(struct gn_exchange *x, const char *name, const char *value)
{
    struct gn_middle_exchange *m = x->middle;
    if (!m || !name || !value || !gn_http_is_token(gn_slice_str(name)) || strpbrk(value, "\r\n"))
        return GN_E_INVALID;
    if (m->fields_len == GN_MIDDLE_FIELDS_MAX || strlen(name) + strlen(value) > sizeof m->text - m->text_len)
        return GN_E_LIMIT;
    struct gn_slice kept = store_field_value(m, name);
    m->fields[m->fields_len++] = (struct gn_http_header){.name = kept, .value = store_field_value(m, value)};
    return GN_OK;
}

void gn_middle_refuse(struct gn_exchange *x, unsigned status, const char *detail)
{
    gn_exchange_refuse(x, status, detail);
}

static const struct gn_exchange_carrier *inner_carrier(const struct gn_exchange *x)
{
    return x->carrier == &middle_carrier ? x->middle->carrier : x->carrier;
}

uint64_t gn_middle_backlog(const struct gn_exchange *x)
{
    return gn_http_stream_backlog(x, inner_carrier(x));
}

struct gn_http_traffic *gn_middle_traffic(const struct gn_exchange *x)
{
    return gn_http_stream_is_carrier(inner_carrier(x)) ? gn_http_stream_traffic(x) : NULL;
}

void gn_middle_limit_queue(struct gn_exchange *x, size_t bytes)
{
    if (gn_http_stream_is_carrier(inner_carrier(x)))
        gn_http_stream_limit_queue(x, bytes);
}
