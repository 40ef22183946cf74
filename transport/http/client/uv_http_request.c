/* transport/http/client/uv_http_request.c - copies a request, updates it for redirects and submits it to a session. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "transport/http/client/rules/redirect.h"
#include "transport/http/client/rules/retry.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/cookie/cookie_jar.h"

/* Maximum number of header fields in a request. It allows for the 100 fields that a server accepts, plus the fields
 * that a proxy adds. */
#define FIELDS_MAX 128U
#define EXTRA_FIELDS 5U
#define COOKIES_MAX 8192U
#define TIMEOUT GN_SECONDS(60)
#define BODY_MAX ((size_t)16 * 1024 * 1024)
#define REDIRECTS_MAX 10U
#define TRIES_MAX 3U

bool gn_http_request_streams(const struct gn_http_transfer_state *a)
{
    return a->request.streams && !a->bodyless;
}

bool gn_http_request_is_replayable(const struct gn_http_transfer_state *a)
{
    return !gn_http_request_streams(a) || (!a->refused && a->body.len == a->written);
}

bool gn_http_request_is_repeatable(const struct gn_http_transfer_state *a)
{
    return gn_http_request_is_replayable(a) &&
           gn_retry_is_idempotent(gn_slice_str(a->method), gn_http_fields_all(&a->fields));
}

/* ---- Sending ---- */

static bool is_one_of(const char *method, const char *const *methods, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (strcmp(method, methods[i]) == 0)
            return true;
    return false;
}

/* Returns the request body length to pass to the HTTP session. An empty body gets Content-Length: 0 only if the
 * method normally has a body (RFC 9110 section 8.6). */
static uint64_t length_of(const struct gn_http_transfer_state *a)
{
    static const char *const bodyless[] = {"GET", "HEAD", "DELETE", "OPTIONS", "TRACE"};
    if (gn_http_request_streams(a))
        return a->request.length > 0 ? a->request.length : GN_SESSION_STREAMED;
    return a->body.len == 0 && is_one_of(a->method, bodyless, GN_ARRAY_LEN(bodyless)) ? GN_SESSION_NO_BODY
                                                                                      : a->body.len;
}

void gn_http_request_store_cookies(struct gn_http_transfer_state *a)
{
    struct gn_cookie_jar *jar = a->client->config.cookies;
    for (size_t i = 0; i < a->pub.headers.len && jar; i++) {
        const struct gn_http_header *h = &a->pub.headers.items[i];
        if (gn_http_slice_like(h->name, "set-cookie")) {
            enum gn_err err = gn_cookie_jar_take(jar, &a->at, h->value, gn_os_clock_wall());
            (void)err; /* A rejected cookie must not fail the response. */
        }
    }
}

/* Writes the jar's matching cookies to `w`, unless the request has its own Cookie field. Returns true if any were
 * written. */
static bool put_cookies(struct gn_writer *w, const struct gn_http_transfer_state *a)
{
    const struct gn_cookie_request how = {.cross_site = a->cross_site,
                                          .safe = strcmp(a->method, "GET") == 0 || strcmp(a->method, "HEAD") == 0};
    if (a->client->config.cookies && !gn_http_headers_find(gn_http_fields_all(&a->fields), "cookie"))
        gn_cookie_jar_write(a->client->config.cookies, w, &a->at, &how, gn_os_clock_wall());
    return w->len > 0;
}

enum gn_err gn_http_request_send(struct gn_http_transfer_state *a, const struct gn_http_link *l)
{
    uint8_t cookies[COOKIES_MAX];
    struct gn_writer w;
    struct gn_http_header fields[FIELDS_MAX + EXTRA_FIELDS];
    char authority[GN_URL_ORIGIN_MAX];
    size_t n = 0;
    gn_url_authority(authority, &a->at);
    for (size_t i = 0; i < a->fields.len; i++)
        fields[n++] = a->fields.items[i];
    if (a->client->user_agent[0] && !gn_http_headers_find(gn_http_fields_all(&a->fields), "user-agent"))
        fields[n++] = gn_http_header_of("User-Agent", a->client->user_agent);
    if (a->request.decompress && !gn_http_headers_find(gn_http_fields_all(&a->fields), "accept-encoding"))
        fields[n++] = gn_http_header_of("Accept-Encoding", GN_DECODE_ACCEPTED);
    gn_writer_init(&w, cookies, sizeof cookies);
    if (put_cookies(&w, a))
        fields[n++] = (struct gn_http_header){gn_slice_str("Cookie"), gn_slice_of(cookies, w.len)};
    /* A request that a proxy forwards has the full URL as its target (RFC 9112 section 3.2.2). */
    bool via_proxy = a->origin->proxy && !a->origin->tunnels;
    if (via_proxy && a->origin->proxy->login[0])
        fields[n++] = gn_http_header_of("Proxy-Authorization", a->origin->proxy->login);
    const struct gn_session_request request_head = {
        .method = gn_slice_str(a->method),
        .target = via_proxy ? gn_buffer_slice(&a->url) : a->at.target,
        .authority = gn_slice_str(a->host[0] ? a->host : authority),
        .headers = {.items = fields, .len = n},
        .length = length_of(a),
        .secure = gn_url_is_secure(&a->at),
        .tunnel = a->request.upgrade,
    };
    gn_http_trace_request(a, l, &request_head);
    return l->session->type->request(l->session, &a->stream, &request_head);
}

/* ---- Redirects ---- */

/* Copies the request fields that may be sent to the redirect target. */
static enum gn_err choose_fields(struct gn_http_fields *out, const struct gn_http_transfer_state *a,
                                 bool keeps_credentials, bool to_get)
{
    for (size_t i = 0; i < a->fields.len; i++) {
        const struct gn_http_header *h = &a->fields.items[i];
        if ((keeps_credentials || gn_redirect_keeps_field(h->name)) && !(to_get && gn_redirect_is_of_body(h->name)) &&
            !gn_http_fields_add(out, a->client->config.alloc, h->name, h->value))
            return GN_E_NO_MEMORY;
    }
    return GN_OK;
}

enum gn_err gn_http_request_redirect(struct gn_http_transfer_state *a, struct gn_slice location)
{
    const struct gn_alloc *alloc = a->client->config.alloc;
    struct gn_buffer url = {0};
    struct gn_http_fields fields = {0};
    struct gn_url next = {0};
    struct gn_writer w;
    bool cross_origin = false;
    bool to_get = gn_redirect_changes_method(a->pub.status, gn_slice_str(a->method));
    uint8_t *room = gn_buffer_room(&url, alloc, GN_URL_MAX);
    if (!room)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, room, GN_URL_MAX);
    enum gn_err err = gn_redirect_follow(&cross_origin, &w, &a->at, location, a->request.downgrade);
    if (!err)
        err = gn_url_parse(&next, gn_slice_of(room, w.len));
    if (!err)
        err = choose_fields(&fields, a, gn_redirect_keeps_credentials(&a->at, &next), to_get);
    if (err) {
        gn_buffer_fini(&url, alloc);
        gn_http_fields_fini(&fields, alloc);
        return err;
    }
    a->cross_site = a->cross_site || (cross_origin && !gn_cookie_jar_same_site(&a->at, &next));
    gn_buffer_grow(&url, w.len);
    gn_buffer_fini(&a->url, alloc);
    gn_http_fields_fini(&a->fields, alloc);
    a->url = url;
    a->at = next;
    a->fields = fields;
    if (cross_origin)
        a->host[0] = '\0';
    if (to_get) {
        memcpy(a->method, "GET", sizeof "GET");
        a->bodyless = true;
        gn_buffer_fini(&a->body, alloc);
    }
    return GN_OK;
}

/* ---- Setup ---- */

static const char *method_of(const struct gn_http_request *r)
{
    return r->method ? r->method : r->body.len > 0 || r->streams ? "POST" : "GET";
}

/* Writes the normalized URL to `w`, and parses that text into *out. Returns an error message or NULL. */
static const char *read_request_url(struct gn_url *out, struct gn_writer *w, const struct gn_http_request *r)
{
    if (!r->url)
        return "the request has no URL";
    const enum gn_err err = gn_url_resolve(w, NULL, gn_slice_str(r->url));
    const char *slashes = err ? strstr(r->url, "//") : NULL;
    if (slashes && slashes[2 + strcspn(slashes + 2, "/?#@")] == '@')
        return "the URL contains a user name or password. Send them in an Authorization field (gn_http_basic_auth)";
    if (err == GN_E_LIMIT)
        return "the URL is too long: expected at most 8,192 bytes, and a host of at most 330 bytes";
    if (err || gn_url_parse(out, gn_slice_of(w->data, w->len)))
        return "invalid URL: expected SCHEME://HOST[:PORT]/PATH with http, https, ws or wss, or unix:SOCKET:/PATH";
    const bool is_ws = out->scheme == GN_URL_WS || out->scheme == GN_URL_WSS;
    return is_ws && !r->upgrade ? "a ws or wss URL requires a WebSocket client" : NULL;
}

/* Checks everything except the URL. Returns an error message or NULL. */
static const char *check_request_contents(const struct gn_http_request *r)
{
    const struct gn_slice method = gn_slice_str(method_of(r));
    struct gn_slice host;
    if (method.len >= GN_HTTP_METHOD_MAX || !gn_http_is_token(method) || gn_http_slice_is(method, "CONNECT"))
        return "invalid method: expected a token of at most 31 characters, other than CONNECT";
    if ((r->streams || r->upgrade) && r->body.len > 0)
        return "a request with `streams` or `upgrade` cannot also have `body`";
    if (r->headers.len > FIELDS_MAX)
        return "too many header fields: expected at most 128";
    if (!gn_http_headers_are_sendable(r->headers)) {
        for (size_t i = 0; i < r->headers.len; i++)
            if (!gn_http_is_token(r->headers.items[i].name) || !gn_http_is_field_value(r->headers.items[i].value))
                return "invalid header field: expected a token as its name, and a value without control characters";
        return "the client sets Connection, Keep-Alive, Content-Length and Transfer-Encoding itself. Remove that field";
    }
    const enum gn_err err = gn_http_headers_one(&host, r->headers, "host");
    if (err != GN_E_NOT_FOUND && (err || host.len == 0 || host.len >= GN_URL_ORIGIN_MAX))
        return "invalid Host field: expected one field of 1 to 351 bytes";
    return NULL;
}

const char *gn_http_request_check(const struct gn_http_request *request)
{
    uint8_t text[GN_URL_MAX];
    struct gn_writer w;
    struct gn_url url;
    gn_writer_init(&w, text, sizeof text);
    const char *why = read_request_url(&url, &w, request);
    return why ? why : check_request_contents(request);
}

static enum gn_err copy_url(struct gn_http_transfer_state *a, const struct gn_http_request *r)
{
    struct gn_writer w;
    uint8_t *room = gn_buffer_room(&a->url, a->client->config.alloc, GN_URL_MAX);
    if (!room)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, room, GN_URL_MAX);
    if (read_request_url(&a->at, &w, r))
        return GN_E_INVALID;
    gn_buffer_grow(&a->url, w.len);
    return GN_OK;
}

static enum gn_err copy_fields(struct gn_http_transfer_state *a, struct gn_http_headers headers)
{
    for (size_t i = 0; i < headers.len; i++) {
        const struct gn_http_header *h = &headers.items[i];
        if (gn_http_slice_like(h->name, "host"))
            memcpy(a->host, h->value.data, h->value.len);
        else if (!gn_http_fields_add(&a->fields, a->client->config.alloc, h->name, h->value))
            return GN_E_NO_MEMORY;
    }
    return GN_OK;
}

static void fill_defaults(struct gn_http_request *r)
{
    if (r->upgrade) {
        r->version = GN_HTTP_1;
        r->no_redirects = true;
    }
    if (!r->streams || r->length > INT64_MAX) /* A handler may pass on GN_EXCHANGE_UNKNOWN. */
        r->length = 0;
    r->timeout_us = r->timeout_us ? r->timeout_us : TIMEOUT;
    r->body_max = r->body_max ? r->body_max : BODY_MAX;
    r->redirects_max = r->redirects_max ? r->redirects_max : REDIRECTS_MAX;
    r->tries_max = r->tries_max ? r->tries_max : TRIES_MAX;
}

enum gn_err gn_http_request_copy(struct gn_http_transfer_state *a, const struct gn_http_request *r)
{
    const char *method = method_of(r);
    if (!r->on_done || check_request_contents(r))
        return GN_E_INVALID;
    memcpy(a->method, method, strlen(method) + 1);
    a->request = *r;
    fill_defaults(&a->request);
    enum gn_err err = copy_url(a, r);
    if (!err)
        err = copy_fields(a, r->headers);
    if (!err && !gn_buffer_append(&a->body, a->client->config.alloc, r->body.data, r->body.len))
        err = GN_E_NO_MEMORY;
    return err;
}
