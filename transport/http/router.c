/* transport/http/router.c - matches paths against route patterns and decodes their parameters. */
#include <ghostnet/http_server.h>

#include <string.h>

#include "base/check.h"
#include "transport/http/http.h"
#include "transport/http/uri.h"

/* Removes the next slash-separated segment from *rest. Returns false at the end of the path. */
static bool next_segment(struct gn_slice *segment, struct gn_slice *rest, bool *more)
{
    if (!*more)
        return false;
    const uint8_t *slash = rest->len ? memchr(rest->data, '/', rest->len) : NULL;
    size_t len = slash ? (size_t)(slash - rest->data) : rest->len;
    *segment = gn_slice_of(rest->data, len);
    *more = slash != NULL;
    size_t skip = slash ? len + 1 : len;
    if (skip) {
        rest->data += skip;
        rest->len -= skip;
    }
    return true;
}

static bool is_param(struct gn_slice segment)
{
    return segment.len > 2 && segment.data[0] == '{';
}

static bool is_subtree(struct gn_slice segment)
{
    return segment.len >= 5 && is_param(segment) && memcmp(segment.data + segment.len - 4, "...}", 4) == 0;
}

/* Returns true if a decoded subtree could name a file outside the folder to which a handler appends it. */
static bool is_unsafe_subtree(struct gn_slice rest)
{
    struct gn_slice segment;
    bool more = true;
    if (rest.len > 0 && (rest.data[0] == '/' || memchr(rest.data, '\0', rest.len)))
        return true;
    while (next_segment(&segment, &rest, &more))
        if (gn_http_slice_is(segment, ".."))
            return true;
    return false;
}

/* Decodes a parameter into out->text at the offset *used. The size of out->params is frozen, so each further parameter
 * is stored in the text after its length, which is a uint16_t. */
static void store_param(struct gn_router_match *out, size_t *used, struct gn_slice raw, bool subtree)
{
    const bool has_slot = out->params_len < GN_ROUTER_PARAMS_MAX;
    const size_t at = *used + (has_slot ? 0 : sizeof(uint16_t));
    size_t len = 0;
    const enum gn_err err =
        at > sizeof out->text ? GN_E_LIMIT : gn_uri_decode(out->text + at, &len, sizeof out->text - at, raw, false);
    if (err || (subtree && is_unsafe_subtree(gn_slice_of(out->text + at, len)))) {
        out->status = err == GN_E_LIMIT ? 414 : 400;
        out->params_len = 0;
        return;
    }
    if (has_slot)
        out->params[out->params_len++] = gn_slice_of(out->text + at, len);
    else
        memcpy(out->text + *used, &(uint16_t){(uint16_t)len}, sizeof(uint16_t));
    *used = at + len;
}

static struct gn_slice load_param(const struct gn_router_match *match, size_t index)
{
    struct gn_slice param = match->params[index < GN_ROUTER_PARAMS_MAX ? index : GN_ROUTER_PARAMS_MAX - 1];
    for (size_t i = GN_ROUTER_PARAMS_MAX; i <= index; i++) {
        uint16_t len;
        memcpy(&len, param.data + param.len, sizeof len);
        param = gn_slice_of(param.data + param.len + sizeof len, len);
    }
    return param;
}

/* Returns true if `path` matches `pattern`. Stores the parameters in *out, unless `out` is NULL. */
static bool match_pattern(struct gn_router_match *out, const char *pattern, struct gn_slice path)
{
    /* Most routes of a large table differ from the path within a few bytes. */
    for (size_t i = 0; i < path.len && path.data[i] != '%' && pattern[i] && pattern[i] != '{' && pattern[i] != '%'; i++)
        if (path.data[i] != (uint8_t)pattern[i])
            return false;
    struct gn_slice p = gn_slice_of(pattern, strlen(pattern));
    struct gn_slice want;
    struct gn_slice have;
    bool more_p = true;
    bool more_path = true;
    size_t used = 0;
    while (next_segment(&want, &p, &more_p)) {
        const struct gn_slice rest = path;
        const bool subtree = !more_p && is_subtree(want);
        if (!next_segment(&have, &path, &more_path))
            return false;
        if (!subtree && (is_param(want) ? have.len == 0 : !gn_slice_eq(want, have) && !gn_uri_eq_decoded(want, have)))
            return false;
        if (out && out->status == 200 && is_param(want))
            store_param(out, &used, subtree ? rest : have, subtree);
        if (subtree)
            return true;
    }
    return !more_path;
}

static void write_allow(struct gn_router_match *out, const bool have[GN_HTTP_METHODS])
{
    struct gn_writer w;
    gn_writer_init(&w, (uint8_t *)out->allow, sizeof out->allow - 1);
    for (unsigned m = GN_HTTP_GET; m < GN_HTTP_METHODS; m++) {
        if (!have[m])
            continue;
        if (w.len > 0)
            gn_writer_bytes(&w, ", ", 2);
        const char *name = gn_http_method_name((enum gn_http_method)m);
        gn_writer_bytes(&w, name, strlen(name));
    }
    GN_CHECK(!w.overflow); /* The buffer is large enough for all seven method names. */
    out->allow[w.len] = '\0';
}

void gn_router_find(struct gn_router_match *out, const struct gn_route *routes, size_t routes_len,
                    enum gn_http_method method, struct gn_slice path)
{
    bool have[GN_HTTP_METHODS] = {false};
    bool any = false;
    out->status = 404;
    out->route = NULL;
    out->params_len = 0;
    out->allow[0] = '\0';
    for (size_t i = 0; i < routes_len; i++) {
        const struct gn_route *r = &routes[i];
        if (!r->pattern || (unsigned)r->method >= GN_HTTP_METHODS || !match_pattern(NULL, r->pattern, path))
            continue;
        if (r->method == method || (r->method == GN_HTTP_GET && method == GN_HTTP_HEAD)) {
            out->status = 200;
            out->route = r;
            if (strchr(r->pattern, '{'))
                (void)match_pattern(out, r->pattern, path);
            return;
        }
        any = true;
        have[r->method] = true;
        if (r->method == GN_HTTP_GET)
            have[GN_HTTP_HEAD] = true;
    }
    if (method == GN_HTTP_OTHER) {
        out->status = 501; /* No resource supports this method (RFC 9110 section 9.1). */
        return;
    }
    if (any) {
        out->status = 405;
        write_allow(out, have);
    }
}

struct gn_slice gn_router_param(const struct gn_router_match *match, const char *name)
{
    bool more = match->status == 200 && name;
    struct gn_slice segment, pattern = gn_slice_str(more ? match->route->pattern : "");
    for (size_t index = 0; next_segment(&segment, &pattern, &more);) {
        if (!is_param(segment))
            continue;
        if (gn_http_slice_is(gn_slice_of(segment.data + 1, segment.len - (is_subtree(segment) ? 5 : 2)), name))
            return load_param(match, index);
        index++;
    }
    return gn_slice_of(NULL, 0);
}

struct gn_slice gn_router_subpath(const struct gn_router_match *match, struct gn_slice path)
{
    size_t slashes = 0;
    for (const char *c = match->route ? match->route->pattern : ""; *c; c++)
        slashes += *c == '/';
    for (size_t i = 0; i < path.len && slashes > 0; i++)
        if (path.data[i] == '/' && --slashes == 0)
            return gn_slice_of(path.data + i, path.len - i);
    return gn_slice_of(NULL, 0);
}

/* Returns true if `name` is the encoded or the decoded form of `key`. */
static bool is_query_name(struct gn_slice key, const char *name)
{
    uint8_t decoded[GN_ROUTER_TEXT_MAX];
    size_t len;
    return gn_http_slice_is(key, name) || (gn_uri_decode(decoded, &len, sizeof decoded, key, true) == GN_OK &&
                                           gn_http_slice_is(gn_slice_of(decoded, len), name));
}

enum gn_err gn_router_query(uint8_t *out, size_t *len, size_t cap, struct gn_slice query, const char *name)
{
    struct gn_slice key;
    struct gn_slice value;
    struct gn_slice found = {NULL, 0};
    bool seen = false;
    *len = 0;
    while (gn_uri_query_next(&key, &value, &query)) {
        if (!is_query_name(key, name))
            continue;
        if (seen)
            return GN_E_INVALID;
        seen = true;
        found = value;
    }
    return seen ? gn_uri_decode(out, len, cap, found, true) : GN_E_NOT_FOUND;
}
