/* rpc/server/auth.c - checks the Host header, the Origin header, the token and passes. */
#include "rpc/server/auth.h"

#include <string.h>

#include "base/hash.h"
#include "rpc/server/session.h"
#include "transport/http/uri.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http_server.h>

/* Parses a host without a port as an IP address. The family is GN_ADDR_NONE if the host is a name. */
static struct gn_addr addr_of_host(struct gn_slice host)
{
    struct gn_addr addr = {.family = GN_ADDR_NONE};
    char text[GN_ADDR_TEXT_MAX];
    if (host.len + 2 < sizeof text) {
        memcpy(text, host.data, host.len);
        memcpy(text + host.len, ":1", 2); /* gn_addr_parse requires a port. */
        if (gn_addr_parse(&addr, text, host.len + 2))
            addr.family = GN_ADDR_NONE;
    }
    return addr;
}

static bool is_own_host(const struct gn_exchange_request *req, const struct gn_tls_cred *cred, struct gn_slice host,
                        uint16_t port)
{
    if (req->secure && cred && gn_tls_cred_is_for(cred, host))
        return true; /* Accept any port, because the listener may be behind port forwarding. */
    /* DNS rebinding cannot produce a loopback host. Such a host may have any port, as at the end of an ssh tunnel. */
    const struct gn_addr addr = addr_of_host(host);
    if (gn_http_slice_like(host, "localhost") || gn_addr_is_loopback(&addr))
        return true;
    const uint16_t default_port = req->secure ? 443 : 80;
    return !req->from_unix && addr.family != GN_ADDR_NONE && gn_addr_same_ip(&addr, &req->local) &&
           (port ? port : default_port) == req->local.port;
}

static bool is_own_origin(const struct gn_exchange_request *req, struct gn_slice origin)
{
    const char *scheme = req->secure ? "https://" : "http://";
    size_t len = strlen(scheme);
    if (origin.len <= len || !gn_http_slice_like(gn_slice_of(origin.data, len), scheme))
        return false;
    struct gn_slice rest = gn_slice_of(origin.data + len, origin.len - len);
    return gn_slice_eq(rest, req->host);
}

enum gn_auth_verdict gn_auth_check_site(const struct gn_exchange_request *req, const struct gn_tls_cred *cred,
                                        bool any_host)
{
    struct gn_slice host, origin;
    uint16_t port;
    /* The length check is needed because a port may have any number of leading zeros. */
    const bool is_valid = req->host.len <= GN_AUTH_HOST_MAX && gn_uri_parse_authority(&host, &port, req->host) == GN_OK;
    /* HAProxy's health checks use HTTP/1.0, and send no Host header. */
    if (any_host ? !is_valid && req->host.len > 0 : !is_valid || !is_own_host(req, cred, host, port))
        return GN_AUTH_WRONG_HOST;
    enum gn_err err = gn_http_headers_one(&origin, req->headers, "origin");
    if (err == GN_E_NOT_FOUND)
        return GN_AUTH_PASS;
    return !err && is_own_origin(req, origin) ? GN_AUTH_PASS : GN_AUTH_WRONG_ORIGIN;
}

/* ---- Token and passes ---- */

void gn_auth_secret(struct gn_auth_secret *out, struct gn_slice token)
{
    gn_hash_256(&out->token_hash, token);
    gn_session_key(&out->pass_key, token);
}

static struct gn_slice text_after(struct gn_slice text, const char *start)
{
    size_t len = strlen(start);
    if (text.len <= len || !gn_http_slice_like(gn_slice_of(text.data, len), start))
        return gn_slice_of(NULL, 0);
    return gn_http_trim(gn_slice_of(text.data + len, text.len - len));
}

/* Returns the API token or short-lived browser credential that the request carries, or an empty slice. */
static struct gn_slice presented_token(const struct gn_exchange_request *req)
{
    struct gn_slice value, element;
    if (gn_http_headers_one(&value, req->headers, "authorization") == GN_OK)
        return text_after(value, "Bearer ");
    if (req->tunnel.len > 0 && gn_http_headers_one(&value, req->headers, "sec-websocket-protocol") == GN_OK)
        while (gn_http_list_next(&element, &value)) {
            struct gn_slice pass = text_after(element, "ghostnet.pass.");
            if (pass.len > 0)
                return pass;
        }
    return gn_slice_of(NULL, 0);
}

/* Returns the query parameter `pass`, which is stored in `buffer`, or an empty slice. */
static struct gn_slice path_pass(const struct gn_exchange_request *req, uint8_t buffer[GN_SESSION_MAX])
{
    size_t len = 0;
    const bool found = (req->method == GN_HTTP_GET || req->method == GN_HTTP_HEAD) &&
                       gn_router_query(buffer, &len, GN_SESSION_MAX, req->query, "pass") == GN_OK;
    return gn_slice_of(buffer, found ? len : 0);
}

static bool has_path_pass(const struct gn_exchange_request *req, const struct gn_id *key, gn_wall_s now)
{
    uint8_t buffer[GN_SESSION_MAX];
    return gn_session_check(key, GN_SESSION_PATH, req->path, path_pass(req, buffer), now) == GN_OK;
}

bool gn_auth_hash_credential(struct gn_id *hash, const struct gn_exchange_request *req)
{
    uint8_t buffer[GN_SESSION_MAX];
    struct gn_slice text = presented_token(req);
    if (text.len == 0)
        text = path_pass(req, buffer);
    gn_hash_256(hash, text);
    return memchr(text.data, '.', text.len) != NULL;
}

enum gn_auth_verdict gn_auth_check_right(const struct gn_exchange_request *req, const struct gn_auth_secret *secret,
                                         gn_wall_s now)
{
    const struct gn_slice nothing = gn_slice_of(NULL, 0);
    struct gn_slice text = presented_token(req);
    struct gn_id hash;
    if (text.len == 0)
        return has_path_pass(req, &secret->pass_key, now) ? GN_AUTH_PASS : GN_AUTH_NO_TOKEN;
    /* Compare fixed-size hashes, so that the timing does not reveal the token's length. */
    gn_hash_256(&hash, text);
    if (gn_hash_equal(hash.b, secret->token_hash.b, sizeof hash.b) ||
        gn_session_check(&secret->pass_key, GN_SESSION_SESSION, nothing, text, now) == GN_OK)
        return GN_AUTH_PASS;
    return gn_session_check(&secret->pass_key, GN_SESSION_LOGIN, nothing, text, now) ? GN_AUTH_NO_TOKEN
                                                                                     : GN_AUTH_LOGIN_ONLY;
}

const char *gn_auth_why_refused(const struct gn_exchange_request *req, gn_wall_s now)
{
    const struct gn_slice text = presented_token(req);
    const char *of_pass = gn_session_why_invalid(text, now);
    if (of_pass)
        return of_pass;
    return text.len > 0
               ? "the token is unknown or revoked. The node's token is in the file api.token in the data folder"
               : "a valid bearer token is required. The token is in the file api.token in the data folder";
}

gn_wall_s gn_auth_last(const struct gn_exchange_request *req, const struct gn_auth_secret *secret, gn_wall_s now)
{
    const struct gn_slice nothing = gn_slice_of(NULL, 0);
    const struct gn_slice text = req->from_unix ? nothing : presented_token(req);
    const bool is_pass = gn_session_check(&secret->pass_key, GN_SESSION_SESSION, nothing, text, now) == GN_OK ||
                         gn_session_check(&secret->pass_key, GN_SESSION_LOGIN, nothing, text, now) == GN_OK;
    const gn_wall_s last = is_pass ? gn_session_last(text) : 0;
    return last ? last : now + GN_SESSION_LAST_S;
}
