/* node/web/gate.c - checks the secret path and the cookie, and serves the first page. */
#include "node/web/gate.h"

#include <stdio.h>

#include "base/base32.h"
#include "base/hash.h"
#include "base/os_random.h"
#include "node/web/page.h"
#include "transport/http/http.h"
#include "transport/http/uri.h"

#define COOKIE_NAME "visitor"
#define COOKIE_AGE_S 604800U /* A phone may end its browser at any time, which would delete a session cookie. */

enum gn_err gn_web_gate_token(char out[GN_WEB_TOKEN_LEN + 1U])
{
    uint8_t bits[16];
    const enum gn_err err = gn_os_random_fill(bits, sizeof bits);
    gn_base32_encode(out, GN_WEB_TOKEN_LEN + 1U, bits, sizeof bits);
    return err;
}

static bool copy_token(char out[GN_WEB_TOKEN_LEN + 1U], struct gn_slice text)
{
    uint8_t bits[16];
    size_t len = 0;
    if (text.len != GN_WEB_TOKEN_LEN || gn_base32_decode(bits, sizeof bits, &len, (const char *)text.data, text.len))
        return false;
    gn_base32_encode(out, GN_WEB_TOKEN_LEN + 1U, bits, sizeof bits);
    return true;
}

static bool is_bound_to(const struct gn_web_gate *g, const char token[GN_WEB_TOKEN_LEN + 1U])
{
    return g->visitor[0] && gn_hash_equal(g->visitor, token, GN_WEB_TOKEN_LEN);
}

/* A browser sends the cookie with the longest path first, so a cookie of another program on this host cannot hide it.
 */
static void read_visitor_cookie(char out[GN_WEB_TOKEN_LEN + 1U], struct gn_http_headers headers)
{
    const size_t prefix_len = strlen(COOKIE_NAME "=");
    for (size_t i = 0; i < headers.len; i++) {
        struct gn_slice rest = headers.items[i].value;
        while (rest.len > 0 && gn_http_slice_like(headers.items[i].name, "cookie")) {
            const uint8_t *end = memchr(rest.data, ';', rest.len);
            const size_t len = end ? (size_t)(end - rest.data) + 1U : rest.len;
            const struct gn_slice pair = gn_http_trim(gn_slice_of(rest.data, end ? len - 1U : len));
            if (pair.len > prefix_len && memcmp(pair.data, COOKIE_NAME "=", prefix_len) == 0 &&
                copy_token(out, gn_slice_of(pair.data + prefix_len, pair.len - prefix_len)))
                return;
            rest = gn_slice_of(rest.data + len, rest.len - len);
        }
    }
}

static struct gn_slice field_value(const struct gn_exchange *x, const char *name)
{
    const struct gn_http_header *field = gn_http_headers_find(x->request.headers, name);
    return field ? field->value : gn_slice_str("");
}

static void read_address(char out[GN_ADDR_TEXT_MAX], const struct gn_web_gate *g, const struct gn_exchange *x)
{
    const struct gn_slice forwarded = field_value(x, "x-forwarded-for");
    gn_addr_print(out, &x->request.peer);
    if (g->is_behind_gateway && forwarded.len > 0)
        (void)snprintf(out, GN_ADDR_TEXT_MAX, "%.*s", (int)forwarded.len, (const char *)forwarded.data);
    else if (strrchr(out, ':'))
        *strrchr(out, ':') = '\0';
}

static bool is_https(const struct gn_web_gate *g)
{
    return strncmp(g->origin, "https:", 6) == 0;
}

/* Accepts the link's host, localhost and every IP address. No other site can make one of these its own. */
static bool is_expected_host(const struct gn_web_gate *g, struct gn_slice authority)
{
    char text[GN_WEB_ORIGIN_MAX];
    struct gn_slice host, own;
    struct gn_addr addr;
    uint16_t port = 0;
    if (gn_uri_parse_authority(&host, &port, authority) ||
        gn_uri_parse_authority(&own, &port, gn_slice_str(g->origin + strlen(is_https(g) ? "https://" : "http://"))))
        return false;
    (void)snprintf(text, sizeof text, "%.*s:1", (int)host.len, (const char *)host.data);
    return (host.len == own.len && gn_http_same_letters(host, (const char *)own.data)) ||
           gn_http_slice_like(host, "localhost") || gn_addr_parse(&addr, text, strlen(text)) == GN_OK;
}

static bool is_same_site(const struct gn_web_gate *g, const struct gn_web_request *r)
{
    char own[GN_WEB_ORIGIN_MAX];
    const struct gn_slice host = g->is_behind_gateway ? field_value(r->x, "x-forwarded-host") : r->x->request.host;
    const struct gn_slice origin = field_value(r->x, "origin");
    (void)snprintf(own, sizeof own, "%s://%.*s", is_https(g) ? "https" : "http", (int)host.len,
                   (const char *)host.data);
    /* The referrer policy makes a browser send the origin "null" with the form of the first page. */
    return is_expected_host(g, host) && (origin.len == 0 || gn_http_slice_like(origin, own) ||
                                         (r->path.len == 1 && gn_http_slice_is(origin, "null")));
}

static const char *notice_of(const struct gn_web_gate *g)
{
    if (g->is_behind_gateway)
        return "<p class=\"notice\">The files pass through this server, and its operator can read them.</p>";
    return is_https(g) ? ""
                       : "<p class=\"notice\"><strong>This link is not encrypted.</strong> Others in this network can "
                         "read and change the files in transit. Use it only on a network that you trust.</p>";
}

static void redirect_to_page(const struct gn_web_gate *g, struct gn_exchange *x, const char *visitor)
{
    char path[GN_WEB_TOKEN_LEN + 3U], cookie[192];
    struct gn_web_fields fields;
    (void)snprintf(path, sizeof path, "/%s/", g->secret);
    gn_web_fields_init(&fields, "text/plain; charset=utf-8");
    gn_web_fields_add(&fields, "Location", path);
    if (visitor) {
        (void)snprintf(cookie, sizeof cookie, COOKIE_NAME "=%s; Path=%s; Max-Age=%u; HttpOnly; SameSite=Lax%s", visitor,
                       path, COOKIE_AGE_S, is_https(g) ? "; Secure" : "");
        gn_web_fields_add(&fields, "Set-Cookie", cookie);
    }
    gn_web_respond(x, 303, &fields, gn_slice_str(""));
}

/* A browser uses plain HTTP if its user omits the scheme. Only the page is redirected, because `curl -f` would take the
 * redirect of a download for a success. */
static void redirect_to_https(const struct gn_web_gate *g, const struct gn_web_request *r)
{
    char url[2U * GN_WEB_ORIGIN_MAX];
    struct gn_web_fields fields;
    const struct gn_exchange_request *request = &r->x->request;
    const bool opens_page = r->path.len <= 1 && (request->method == GN_HTTP_GET || request->method == GN_HTTP_HEAD);
    if (!opens_page) {
        gn_web_respond_error(r->x, 400, "This link is encrypted. Write https:// at the start of the address.\n");
        return;
    }
    (void)snprintf(url, sizeof url, "https://%.*s/%s/", (int)request->host.len, (const char *)request->host.data,
                   g->secret);
    gn_web_fields_init(&fields, "text/plain; charset=utf-8");
    gn_web_fields_add(&fields, "Location", url);
    gn_web_respond(r->x, 307, &fields, gn_slice_str(""));
}

static void refuse_visitor(struct gn_exchange *x)
{
    struct gn_web_page page;
    gn_web_page_init(&page, "This link is already in use");
    gn_web_page_markup(&page,
                       "<p>The link works only in the browser that opened it first, and that browser must accept "
                       "cookies. Ask for a new link.</p>\n");
    gn_web_page_respond(&page, x, 403, "");
}

/* The form carries the future cookie, so that a second press of the button is not mistaken for a second visitor. */
static void show_first_page(const struct gn_web_gate *g, struct gn_exchange *x)
{
    char token[GN_WEB_TOKEN_LEN + 1U];
    struct gn_web_page page;
    if (gn_web_gate_token(token)) {
        gn_web_respond_error(x, 503, "The other computer has no random numbers.\n");
        return;
    }
    gn_web_page_init(&page, g->title);
    gn_web_page_markup(
        &page, "<p>%s%s</p>\n<form method=\"post\" action=\"?visitor=%s\"><button>Continue</button></form>\n",
        g->invitation, g->admits_many ? "" : " After you continue, the link works only in this browser.", token);
    gn_web_page_respond(&page, x, 200, notice_of(g));
}

static void bind_visitor(struct gn_web_gate *g, struct gn_web_request *r)
{
    uint8_t text[GN_WEB_TOKEN_LEN];
    size_t len = 0;
    const bool is_known = g->admits_many ? r->visitor[0] != '\0' : is_bound_to(g, r->visitor);
    const bool has_token =
        is_known || (gn_router_query(text, &len, sizeof text, r->x->request.query, "visitor") == GN_OK &&
                     copy_token(r->visitor, gn_slice_of(text, len)));
    if (!has_token && gn_web_gate_token(r->visitor)) {
        gn_web_respond_error(r->x, 503, "The other computer has no random numbers.\n");
        return;
    }
    const bool is_repeated = is_known || is_bound_to(g, r->visitor);
    const bool is_admitted = is_repeated || g->admits_many || !g->visitor[0];
    if (!is_repeated)
        g->on_visitor(g->data, r->address, is_admitted);
    if (!is_admitted) {
        refuse_visitor(r->x);
        return;
    }
    memcpy(g->visitor, r->visitor, sizeof g->visitor);
    redirect_to_page(g, r->x, r->visitor);
}

static bool admit_visitor(struct gn_web_gate *g, struct gn_web_request *r)
{
    struct gn_web_fields fields;
    const struct gn_rpc_asset *asset = gn_web_find_asset(gn_slice_of(r->path.data + 1, r->path.len - 1U));
    const bool is_page = r->path.len == 1;
    if (asset) {
        gn_web_fields_init(&fields, asset->type);
        gn_web_respond(r->x, 200, &fields, asset->plain);
    } else if (is_page && r->x->request.method == GN_HTTP_POST) {
        bind_visitor(g, r);
    } else if (g->admits_many ? !is_page || r->visitor[0] : is_bound_to(g, r->visitor)) {
        return true;
    } else if (!is_page && !g->visitor[0]) {
        gn_web_respond_error(r->x, 403,
                             "Open the link in a browser first, and press Continue. For curl, 'ghostnet send --web' "
                             "prints the commands.\n");
    } else if (!is_page) {
        gn_web_respond_error(r->x, 403, "Only the browser that opened the link first can use it.\n");
    } else if (g->admits_many || !g->visitor[0]) {
        show_first_page(g, r->x);
    } else {
        g->on_visitor(g->data, r->address, false);
        refuse_visitor(r->x);
    }
    return false;
}

bool gn_web_gate_admit(struct gn_web_gate *g, struct gn_web_request *out, struct gn_exchange *x)
{
    static const struct gn_exchange_handler no_handler = {.on_close = NULL};
    const struct gn_slice path = x->request.path;
    const size_t prefix_len = 1U + GN_WEB_TOKEN_LEN;
    x->handler = &no_handler;
    if (path.len < prefix_len || !gn_hash_equal(path.data + 1, g->secret, GN_WEB_TOKEN_LEN) ||
        (path.len > prefix_len && path.data[prefix_len] != '/')) {
        gn_web_respond_ended(x, 404);
        return false;
    }
    *out = (struct gn_web_request){
        .x = x, .path = gn_slice_of(path.data + prefix_len, path.len - prefix_len), .notice = notice_of(g)};
    /* The link ends in a slash, and a user who appends a path often types another one. */
    if (out->path.len > 2 && out->path.data[1] == '/')
        out->path = gn_slice_of(out->path.data + 1, out->path.len - 1U);
    read_visitor_cookie(out->visitor, x->request.headers);
    read_address(out->address, g, x);
    const bool lacks_tls = is_https(g) && !g->is_behind_gateway && !x->request.secure;
    g->was_reached |= !lacks_tls;
    if (!is_same_site(g, out))
        gn_web_respond_error(x, 403, "The request names another host, or comes from another site.\n");
    else if (lacks_tls)
        redirect_to_https(g, out);
    else if (out->path.len == 0)
        redirect_to_page(g, x, NULL);
    else
        return admit_visitor(g, out);
    return false;
}
