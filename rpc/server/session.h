/* rpc/server/session.h - what a browser shows instead of the API's token: signed, short-lived, checked without a table.
 *
 * Life: plain values. Threads: any. Purity: pure; the time is an argument.
 *
 * A pass is a letter, the second it expires, a dot and a keyed hash: "s1766003600.4k2…". What makes further passes also
 * has the second at which all of them end: "s1766003600-1766600000.4k2…". The key comes from the token: a new token
 * makes all passes void. docs/design/http.md says why it is no cookie.
 */
#ifndef GN_RPC_SERVER_SESSION_H
#define GN_RPC_SERVER_SESSION_H

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_SESSION_MAX 100U                        /* with its NUL */
#define GN_SESSION_LAST_S ((gn_wall_s)7U * 86400U) /* from the login: then it takes another */

enum gn_session_kind {
    GN_SESSION_LOGIN = 'l',   /* in the link that `ghostnet dashboard` prints: good for a session pass, nothing else */
    GN_SESSION_SESSION = 's', /* good for everything that the token is */
    GN_SESSION_PATH = 'p',    /* GET of one path: a download that the browser does itself */
};

/* How long each is good, in seconds. */
gn_wall_s gn_session_ttl(enum gn_session_kind kind);
void gn_session_key(struct gn_id *out, struct gn_slice token);
/* path: of a PATH pass, as it stands in the request; else empty. */
void gn_session_make(char out[GN_SESSION_MAX], const struct gn_id *key, enum gn_session_kind kind, struct gn_slice path,
                     gn_wall_s expires);
/* One that can be used to get others: none of them is good at `last` or later, which is not 0. */
void gn_session_make_first(char out[GN_SESSION_MAX], const struct gn_id *key, enum gn_session_kind kind,
                           gn_wall_s expires, gn_wall_s last);
/* `last` of a pass that was checked; 0: it has none. */
gn_wall_s gn_session_last(struct gn_slice pass);
/* AUTH: not made with this key, or for something else. EXPIRED. The hash is compared in constant time. */
GN_MUST_CHECK enum gn_err gn_session_check(const struct gn_id *key, enum gn_session_kind kind, struct gn_slice path,
                                           struct gn_slice pass, gn_wall_s now);

#endif
