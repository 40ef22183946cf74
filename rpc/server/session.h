/* rpc/server/session.h - passes, which are signed, short-lived credentials that a browser sends instead of the API
 * token.
 *
 * The server verifies a pass without storing it. A pass consists of a letter for its kind, its expiry time in
 * seconds, a dot and a keyed hash, as in "s1766003600.4k2…". A pass that can obtain further passes also has a final
 * deadline for all of them, as in "s1766003600-1766600000.4k2…". The key is derived from the token, so a new token
 * invalidates all passes. docs/design/http.md explains why a pass is not a cookie.
 */
#ifndef GN_RPC_SERVER_SESSION_H
#define GN_RPC_SERVER_SESSION_H

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_SESSION_MAX 100U /* Buffer size for a short-lived browser credential (pass), including the NUL. */
#define GN_SESSION_LAST_S ((gn_wall_s)7U * 86400U) /* Seconds after which a new login is required. */

enum gn_session_kind {
    /* The credential in the link from `ghostnet dashboard`. It can only be exchanged for a session credential. */
    GN_SESSION_LOGIN = 'l',
    GN_SESSION_SESSION = 's', /* Grants the same access as the token that obtained the pass. */
    GN_SESSION_PATH = 'p',    /* Allows GET on one path, so that the browser can download a file. */
};

/* Returns the lifetime in seconds of a browser credential (pass) of the given kind. */
gn_wall_s gn_session_ttl(enum gn_session_kind kind);
void gn_session_key(struct gn_id *out, struct gn_slice token);
/* Creates a short-lived browser credential (pass). `path` is the encoded request path for GN_SESSION_PATH, and empty
 * for the other kinds. */
void gn_session_make(char out[GN_SESSION_MAX], const struct gn_id *key, enum gn_session_kind kind, struct gn_slice path,
                     gn_wall_s expires);
/* Creates a browser credential (pass) that can be used to obtain further credentials. All of them expire by `last`,
 * which must not be 0. */
void gn_session_make_first(char out[GN_SESSION_MAX], const struct gn_id *key, enum gn_session_kind kind,
                           gn_wall_s expires, gn_wall_s last);
/* Returns the time by which all credentials obtained with this verified credential expire, or 0 if it sets no such
 * deadline. */
gn_wall_s gn_session_last(struct gn_slice pass);
/* Returns the reason why a credential that has failed verification is invalid, or NULL if it does not have the form of
 * a pass. The reason depends only on the credential's own text, so it reveals nothing. */
const char *gn_session_why_invalid(struct gn_slice pass, gn_wall_s now);
/* Verifies a browser credential (pass) in constant time. Returns GN_E_AUTH if it was made for a different key, kind
 * or path, and GN_E_EXPIRED if it has expired. */
GN_MUST_CHECK enum gn_err gn_session_check(const struct gn_id *key, enum gn_session_kind kind, struct gn_slice path,
                                           struct gn_slice pass, gn_wall_s now);

#endif
