/* transport/http/middleware/access.c - middleware for authentication and CORS. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "transport/http/http.h"
#include <ghostnet/http_server.h>

#define BASIC_MAX 128U

/* Extracts the credentials that follow `scheme` in the Authorization field. Returns false if the field is missing,
 * is repeated or uses another scheme. */
static bool read_credentials(struct gn_slice *out, const struct gn_exchange *x, const char *scheme)
{
    struct gn_slice value;
    size_t len = strlen(scheme);
    if (gn_http_headers_one(&value, x->request.headers, "authorization") || value.len <= len ||
        !gn_http_slice_like(gn_slice_of(value.data, len), scheme))
        return false;
    *out = gn_http_trim(gn_slice_of(value.data + len, value.len - len));
    return true;
}

/* Compares hashes in constant time, so that the timing does not reveal even the secret's length. */
static bool is_secret(struct gn_slice presented, struct gn_slice secret)
{
    struct gn_id a, b;
    gn_hash_256(&a, presented);
    gn_hash_256(&b, secret);
    return gn_hash_equal(a.b, b.b, sizeof a.b);
}

static bool demand_login(struct gn_exchange *x, const char *challenge)
{
    if (gn_middle_add(x, "WWW-Authenticate", challenge))
        gn_middle_refuse(x, 500, "the configured WWW-Authenticate challenge is invalid or too long");
    else
        gn_middle_refuse(x, 401, "authentication is required: the credentials are missing or wrong");
    return false;
}

bool gn_middle_bearer(struct gn_exchange *x, const void *config)
{
    const struct gn_middle_bearer *c = config;
    struct gn_slice presented;
    bool good = false;
    if (read_credentials(&presented, x, "Bearer "))
        for (const char *const *token = c->tokens; *token; token++)
            /* Check every token, so that the timing does not reveal which one matched. */
            good |= is_secret(presented, gn_slice_str(*token));
    return good || demand_login(x, "Bearer");
}

bool gn_middle_basic(struct gn_exchange *x, const void *config)
{
    const struct gn_middle_basic *c = config;
    char text[sodium_base64_ENCODED_LEN(BASIC_MAX, sodium_base64_VARIANT_ORIGINAL)];
    char challenge[256];
    struct gn_slice presented;
    bool good = false;
    if (read_credentials(&presented, x, "Basic "))
        for (const char *const *user = c->users; *user; user++) {
            size_t len = strlen(*user);
            if (len > BASIC_MAX)
                continue;
            (void)sodium_bin2base64(text, sizeof text, (const unsigned char *)*user, len,
                                    sodium_base64_VARIANT_ORIGINAL);
            good |= is_secret(presented, gn_slice_str(text));
        }
    (void)snprintf(challenge, sizeof challenge, "Basic realm=\"%s\", charset=\"UTF-8\"", c->realm ? c->realm : "");
    return good || demand_login(x, challenge);
}

bool gn_middle_auth(struct gn_exchange *x, const void *config)
{
    const struct gn_middle_auth *c = config;
    return c->allows(x, c->data) || demand_login(x, c->challenge ? c->challenge : "Bearer");
}

/* ---- CORS ---- */

static bool has_text(const char *const *texts, struct gn_slice text)
{
    for (; *texts; texts++)
        if (gn_http_slice_is(text, *texts))
            return true;
    return false;
}

static enum gn_err add_slice(struct gn_exchange *x, const char *name, struct gn_slice value)
{
    char text[256];
    if (value.len >= sizeof text)
        return GN_E_LIMIT;
    memcpy(text, value.data, value.len);
    text[value.len] = '\0';
    return gn_middle_add(x, name, text);
}

/* Adds the CORS response fields. Even a same-origin response gets "Vary: Origin" or the wildcard, because a cache
 * may reuse it for a request from another origin. */
static enum gn_err add_response(struct gn_exchange *x, const struct gn_middle_cors *c, struct gn_slice origin, bool all,
                                bool allowed)
{
    enum gn_err err = all ? gn_middle_add(x, "Access-Control-Allow-Origin", "*") : gn_middle_add(x, "Vary", "Origin");
    if (!err && allowed && !all)
        err = add_slice(x, "Access-Control-Allow-Origin", origin);
    if (!err && allowed && !all && c->credentials)
        err = gn_middle_add(x, "Access-Control-Allow-Credentials", "true");
    if (!err && allowed && c->expose)
        err = gn_middle_add(x, "Access-Control-Expose-Headers", c->expose);
    return err;
}

static enum gn_err add_preflight_response(struct gn_exchange *x, const struct gn_middle_cors *c)
{
    enum gn_err err = gn_middle_add(x, "Access-Control-Allow-Methods", c->methods ? c->methods : "GET, HEAD, POST");
    if (!err && c->headers)
        err = gn_middle_add(x, "Access-Control-Allow-Headers", c->headers);
    return err ? err : gn_middle_add(x, "Access-Control-Max-Age", "600");
}

bool gn_middle_cors(struct gn_exchange *x, const void *config)
{
    const struct gn_middle_cors *c = config;
    const struct gn_http_header *field = gn_http_headers_find(x->request.headers, "origin");
    const struct gn_slice origin = field ? field->value : gn_slice_str("");
    bool all = has_text(c->origins, gn_slice_str("*"));
    /* If the origin is not allowed, the browser hides the response from the page. */
    bool allowed = all || has_text(c->origins, origin);
    bool preflight = field && allowed && x->request.method == GN_HTTP_OPTIONS &&
                     gn_http_headers_find(x->request.headers, "access-control-request-method");
    enum gn_err err = add_response(x, c, origin, all, allowed);
    if (!err && preflight)
        err = add_preflight_response(x, c);
    if (err)
        gn_middle_refuse(x, 500, "the CORS response fields are invalid or too long");
    else if (preflight)
        gn_exchange_respond(x, 204, (struct gn_http_headers){NULL, 0}, gn_slice_of(NULL, 0));
    return !err && !preflight;
}
