/* rpc/server/session.c - signs and verifies passes with a keyed hash of their kind, expiry and path. */
#include "rpc/server/session.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "transport/http/http.h"

gn_wall_s gn_session_ttl(enum gn_session_kind kind)
{
    switch (kind) {
    case GN_SESSION_LOGIN:
        return 600;
    case GN_SESSION_SESSION:
        return 86400; /* The dashboard renews its session while the page is open. */
    case GN_SESSION_PATH:
        return 3600; /* One hour allows the browser to resume a download. */
    }
    return 0;
}

void gn_session_key(struct gn_id *out, struct gn_slice token)
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 pass"), token};
    gn_hash_pieces(out->b, sizeof out->b, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
}

static void make_pass(char out[GN_SESSION_MAX], const struct gn_id *key, enum gn_session_kind kind,
                      struct gn_slice path, gn_wall_s expires, gn_wall_s last)
{
    struct gn_id mac;
    char hash[GN_ID_TEXT_LEN + 1];
    int len = last ? snprintf(out, GN_SESSION_MAX, "%c%" PRIu64 "-%" PRIu64 ".", (char)kind, expires, last)
                   : snprintf(out, GN_SESSION_MAX, "%c%" PRIu64 ".", (char)kind, expires);
    GN_CHECK(len > 0 && (size_t)len + sizeof hash <= GN_SESSION_MAX);
    const struct gn_slice pieces[] = {gn_slice_of(out, (size_t)len), path};
    gn_hash_pieces(mac.b, sizeof mac.b, key->b, sizeof key->b, pieces, GN_ARRAY_LEN(pieces));
    gn_id_print(hash, &mac);
    memcpy(out + len, hash, sizeof hash);
}

void gn_session_make(char out[GN_SESSION_MAX], const struct gn_id *key, enum gn_session_kind kind, struct gn_slice path,
                     gn_wall_s expires)
{
    make_pass(out, key, kind, path, expires, 0);
}

void gn_session_make_first(char out[GN_SESSION_MAX], const struct gn_id *key, enum gn_session_kind kind,
                           gn_wall_s expires, gn_wall_s last)
{
    GN_CHECK(last > 0);
    make_pass(out, key, kind, gn_slice_of(NULL, 0), expires < last ? expires : last, last);
}

/* Parses the timestamps before the dot in a browser credential. Returns false if the credential is malformed. */
static bool read_times(gn_wall_s *expires, gn_wall_s *last, struct gn_slice pass)
{
    const uint8_t *dot = pass.len > 1 ? memchr(pass.data, '.', pass.len) : NULL;
    *expires = *last = 0;
    if (!dot || dot == pass.data)
        return false;
    const uint8_t *at = pass.data + 1, *dash = memchr(at, '-', (size_t)(dot - at));
    const uint8_t *end = dash ? dash : dot;
    return gn_http_number(expires, gn_slice_of(at, (size_t)(end - at))) == GN_OK &&
           (!dash || (gn_http_number(last, gn_slice_of(dash + 1, (size_t)(dot - dash) - 1U)) == GN_OK && *last > 0));
}

gn_wall_s gn_session_last(struct gn_slice pass)
{
    gn_wall_s expires = 0, last = 0;
    return read_times(&expires, &last, pass) ? last : 0;
}

const char *gn_session_why_invalid(struct gn_slice pass, gn_wall_s now)
{
    gn_wall_s expires = 0, last = 0;
    if (!read_times(&expires, &last, pass))
        return NULL;
    if (pass.data[0] == GN_SESSION_LOGIN)
        return now >= expires ? "the login link has expired. Run 'ghostnet dashboard' to get a new link"
                              : "the login link belongs to another node, or its token has been revoked or replaced";
    if (pass.data[0] == GN_SESSION_SESSION)
        return now >= expires ? "the session has expired" : "the token of this session has been revoked or replaced";
    return NULL;
}

enum gn_err gn_session_check(const struct gn_id *key, enum gn_session_kind kind, struct gn_slice path,
                             struct gn_slice pass, gn_wall_s now)
{
    char good[GN_SESSION_MAX];
    gn_wall_s expires = 0, last = 0;
    if (!read_times(&expires, &last, pass) || pass.data[0] != (uint8_t)kind)
        return GN_E_AUTH;
    make_pass(good, key, kind, path, expires, last);
    if (strlen(good) != pass.len || !gn_hash_equal(good, pass.data, pass.len))
        return GN_E_AUTH;
    return now < expires ? GN_OK : GN_E_EXPIRED;
}
