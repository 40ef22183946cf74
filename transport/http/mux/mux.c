/* transport/http/mux/mux.c - request heads and response queues for HTTP/2 and HTTP/3 streams. */
#include "transport/http/mux/mux.h"

#include <string.h>

#include "base/check.h"
#include "transport/http/uri.h"

#define FIELD_OVERHEAD 32U
#define WASTE_BURST ((uint64_t)1 << 20)
#define WASTE_RATE 65536U

struct gn_mux_stream *gn_mux_stream_new(struct gn_http_streams *all, int64_t id)
{
    const struct gn_alloc *alloc = all->config.alloc;
    struct gn_mux_stream *m = gn_alloc_zeroed(alloc, 1, sizeof *m);
    if (!m)
        return NULL;
    m->all = all;
    m->id = id;
    m->s = gn_http_stream_new(all, m);
    if (m->s)
        return m;
    gn_alloc_free(alloc, m);
    return NULL;
}

void gn_mux_stream_free(struct gn_mux_stream *m, bool complete)
{
    const struct gn_alloc *alloc = m->all->config.alloc;
    gn_list_remove(&m->whole);
    gn_http_stream_free(m->s, complete);
    gn_window_fini(&m->window, m->all->config.window_growth);
    gn_http_fields_fini(&m->head, alloc);
    gn_buffer_fini(&m->cookies, alloc);
    gn_buffer_fini(&m->out, alloc);
    gn_alloc_free(alloc, m);
}

void gn_mux_free_all(struct gn_http_streams *all)
{
    struct gn_http_stream *s;
    gn_http_streams_enter(all, all->now_ms);
    while ((s = gn_http_streams_next(all, NULL)) != NULL)
        gn_mux_stream_free(gn_http_stream_wire(s), false);
    gn_http_streams_leave(all);
}

/* ---- Request head ---- */

/* Joins Cookie fields, which clients split to improve compression (RFC 9113 section 8.2.3). */
static bool add_cookie(struct gn_mux_stream *m, struct gn_slice value)
{
    const struct gn_alloc *alloc = m->all->config.alloc;
    return (m->cookies.len == 0 || gn_buffer_append(&m->cookies, alloc, "; ", 2)) &&
           gn_buffer_append(&m->cookies, alloc, value.data, value.len);
}

void gn_mux_waste_init(struct gn_ratelimit *waste)
{
    gn_ratelimit_init(waste, WASTE_RATE, WASTE_BURST, 0);
}

/* Counts a field against the header size limit. An oversized header section is still decoded, to keep the header
 * compression state in sync. Its fields are discarded and count against the rate limit `waste`. */
static enum gn_err count_field(struct gn_mux_stream *m, struct gn_ratelimit *waste, struct gn_slice name,
                               struct gn_slice value)
{
    const size_t cost = name.len + value.len + FIELD_OVERHEAD;
    m->head_cost += cost;
    if (m->head_cost > m->all->config.head_max || m->head.len - m->pseudo_len == GN_MUX_FIELDS_MAX)
        m->head_too_big = true;
    return !m->head_too_big || gn_ratelimit_take(waste, cost, m->all->now_ms * 1000) ? GN_OK : GN_E_LIMIT;
}

enum gn_err gn_mux_stream_field(struct gn_mux_stream *m, struct gn_ratelimit *waste, struct gn_slice name,
                                struct gn_slice value)
{
    const struct gn_alloc *alloc = m->all->config.alloc;
    enum gn_err err = count_field(m, waste, name, value);
    if (err || m->head_too_big)
        return err;
    if (gn_http_slice_like(name, "cookie"))
        return add_cookie(m, value) ? GN_OK : GN_E_NO_MEMORY;
    if (!gn_http_fields_add(&m->head, alloc, name, value))
        return GN_E_NO_MEMORY;
    if (name.len > 0 && name.data[0] == ':' && m->pseudo_len + 1 == m->head.len)
        m->pseudo_len++;
    return GN_OK;
}

enum gn_err gn_mux_stream_trailer(struct gn_mux_stream *m, struct gn_ratelimit *waste, struct gn_slice name,
                                  struct gn_slice value)
{
    return count_field(m, waste, name, value);
}

/* Returns the value of a pseudo-header field. nghttp2 and nghttp3 have already rejected duplicates and uppercase
 * names. */
static inline struct gn_slice pseudo_of(const struct gn_mux_stream *m, const char *name)
{
    const size_t len = strlen(name);
    for (size_t i = 0; i < m->pseudo_len; i++) {
        const struct gn_http_header *field = &m->head.items[i];
        if (field->name.len == len && memcmp(field->name.data, name, len) == 0)
            return field->value;
    }
    return gn_slice_of(NULL, 0);
}

/* Sets r->host from :authority, or from Host if :authority is absent. Returns false if the two differ or the host is
 * invalid. */
static bool read_host(const struct gn_mux_stream *m, struct gn_exchange_request *r)
{
    struct gn_slice host, name;
    uint16_t port;
    enum gn_err err = gn_http_headers_one(&host, r->headers, "host");
    r->host = pseudo_of(m, ":authority");
    if (err == GN_E_INVALID || (!err && r->host.len > 0 && !gn_slice_eq(host, r->host)))
        return false;
    if (r->host.len == 0 && !err)
        r->host = host;
    return gn_uri_parse_authority(&name, &port, r->host) == GN_OK;
}

static bool read_length(struct gn_exchange_request *r)
{
    struct gn_slice length;
    enum gn_err err = gn_http_headers_one(&length, r->headers, "content-length");
    r->body_len = r->has_body ? GN_EXCHANGE_UNKNOWN : 0;
    if (err == GN_E_NOT_FOUND)
        return true;
    uint64_t n;
    if (err || gn_http_number(&n, length) || (!r->has_body && n > 0))
        return false;
    r->body_len = n;
    return true;
}

/* Returns false if the request has an Expect field other than 100-continue. */
static bool read_expect(bool *awaits_continue, const struct gn_exchange_request *r)
{
    struct gn_slice value;
    enum gn_err err = gn_http_headers_one(&value, r->headers, "expect");
    *awaits_continue = err == GN_OK && r->has_body;
    return err == GN_E_NOT_FOUND || (!err && gn_http_slice_like(value, "100-continue"));
}

/* Fills *r from the received fields. Returns 0, or the status with which to reject the request, with the reason in
 * *why. */
static unsigned finish_head(struct gn_mux_stream *m, struct gn_exchange_request *r, const char **why)
{
    struct gn_uri_target target;
    if (m->head_too_big) {
        *why = "the header section is too large";
        return 431;
    }
    if (m->cookies.len > 0 &&
        !gn_http_fields_add(&m->head, m->all->config.alloc, gn_slice_str("cookie"), gn_buffer_slice(&m->cookies))) {
        *why = "out of memory";
        return 503;
    }
    gn_buffer_fini(&m->cookies, m->all->config.alloc);
    r->headers = gn_http_fields_all(&m->head);
    if (m->pseudo_len > 0)
        r->headers = (struct gn_http_headers){r->headers.items + m->pseudo_len, r->headers.len - m->pseudo_len};
    r->method_text = pseudo_of(m, ":method");
    r->method = gn_http_method_parse(r->method_text);
    r->target = pseudo_of(m, ":path");
    r->tunnel = pseudo_of(m, ":protocol");
    r->tunnel_is_connect = r->tunnel.len > 0;
    if (r->tunnel_is_connect)
        /* Treat the request as GET, as a WebSocket request is in HTTP/1.1, so that the same routes match in all
         * versions. */
        r->method = GN_HTTP_GET;
    *why = "CONNECT is not supported because this server is not a forward proxy";
    if (gn_http_slice_is(r->method_text, "CONNECT") && !r->tunnel_is_connect)
        return 501;
    *why = "the request target is too long";
    if (r->target.len > m->all->config.target_max)
        return 414;
    *why = "invalid :path field: expected a percent-encoded path";
    if (gn_uri_parse_target(&target, r->target) || target.authority.len > 0)
        return 400;
    r->path = target.path;
    r->query = target.query;
    *why = "the :authority or Host field is missing, invalid or ambiguous";
    if (!read_host(m, r))
        return 400;
    *why = "invalid Content-Length: expected one decimal number that matches the body";
    return read_length(r) ? 0 : 400;
}

void gn_mux_stream_begin(struct gn_mux_stream *m, const char *version, bool has_body)
{
    struct gn_exchange_request *r = &gn_http_stream_exchange(m->s)->request;
    const char *why;
    bool awaits_continue;
    r->version = version;
    r->has_body = has_body;
    unsigned status = finish_head(m, r, &why);
    if (status)
        gn_http_stream_refuse(m->s, status, why);
    else if (!read_expect(&awaits_continue, r))
        gn_http_stream_refuse(m->s, 417, "unsupported Expect field: expected 100-continue");
    else
        gn_http_stream_begin(m->s, awaits_continue);
}

/* ---- Response ---- */

/* Adds Date, Server, Alt-Svc and Content-Length to the response. Returns the new number of fields. */
static size_t add_own_fields(struct gn_mux_response *out, const struct gn_http_streams_config *config,
                             struct gn_http_headers headers, unsigned status, uint64_t length)
{
    struct gn_http_header *fields = out->fields;
    size_t n = out->len;
    if (config->date && !gn_http_headers_find(headers, "date"))
        fields[n++] = gn_http_header_of("date", config->date(config->ctx));
    if (config->server && !gn_http_headers_find(headers, "server"))
        fields[n++] = gn_http_header_of("server", config->server);
    if (config->alt_svc)
        fields[n++] = gn_http_header_of("alt-svc", config->alt_svc);
    if (length != GN_EXCHANGE_UNKNOWN && status != 204 && status != 304) {
        fields[n] = gn_http_header_of("content-length", "");
        fields[n++].value = gn_http_write_number(out->length, length);
    }
    return n;
}

enum gn_err gn_mux_response_head(struct gn_mux_response *out, const struct gn_mux_stream *m, unsigned status,
                                 struct gn_http_headers headers, uint64_t length)
{
    if (status == 101) /* Extended CONNECT accepts a tunnel with 200 instead of 101. */
        status = 200;
    if (status < 100 || status > 599 || headers.len > GN_MUX_FIELDS_MAX || !gn_http_headers_are_sendable(headers))
        return GN_E_INVALID;
    out->fields[0] = gn_http_header_of(":status", "");
    out->fields[0].value = gn_http_write_number(out->status, status);
    out->len = 1;
    if (status >= 200)
        out->len = add_own_fields(out, &m->all->config, headers, status, length);
    out->own = out->len;
    for (size_t i = 0; i < headers.len; i++)
        /* HTTP/2 and HTTP/3 forbid Upgrade (RFC 9113 section 8.2.2). */
        if (!gn_http_slice_like(headers.items[i].name, "upgrade"))
            out->fields[out->len++] = headers.items[i];
    return GN_OK;
}

bool gn_mux_response_is_realtime(unsigned status, struct gn_http_headers headers, uint64_t length)
{
    static const char events[] = "text/event-stream";
    if (length != GN_EXCHANGE_UNKNOWN)
        return false;
    const struct gn_http_header *type = gn_http_headers_find(headers, "content-type");
    return status == 101 || (type && type->value.len >= sizeof events - 1 &&
                             gn_http_slice_like(gn_slice_of(type->value.data, sizeof events - 1), events));
}

bool gn_mux_stream_write(struct gn_mux_stream *m, struct gn_slice data)
{
    return gn_buffer_append(&m->out, m->all->config.alloc, data.data, data.len);
}

void gn_mux_stream_sent(struct gn_mux_stream *m, size_t len)
{
    if (len > 0)
        gn_buffer_consume(&m->out, len);
    if (m->out.len == 0)
        gn_buffer_clear(&m->out, m->all->config.alloc);
    gn_http_stream_waits(m->s, m->out.len);
}
