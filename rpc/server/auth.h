/* rpc/server/auth.h - who may use the API: Host, Origin and bearer token of a request.
 *
 * Life: plain calls. Threads: any. Purity: pure.
 */
#ifndef GN_RPC_SERVER_AUTH_H
#define GN_RPC_SERVER_AUTH_H

#include <stdbool.h>

#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/exchange.h"

struct gn_tls_cred;

#define GN_AUTH_HOST_MAX 259U /* a DNS name of 253 characters, a colon and a port */

enum gn_auth_verdict {
    GN_AUTH_PASS,
    GN_AUTH_WRONG_HOST,   /* 421: a name that this listener does not go by, as after DNS rebinding */
    GN_AUTH_WRONG_ORIGIN, /* 403: a web page of another site */
    GN_AUTH_NO_TOKEN,     /* 401 */
    GN_AUTH_LOGIN_ONLY,   /* a login link's pass: good for getting a session, for nothing else */
};

/* What is kept of the token. */
struct gn_auth_secret {
    struct gn_id token_hash; /* BLAKE2b-256 */
    struct gn_id pass_key;   /* rpc/server/session.h */
};
void gn_auth_secret(struct gn_auth_secret *out, struct gn_slice token);

/* Host: from a Unix socket localhost or a loopback address; on TCP the connection's own address, a loopback address or
 * localhost, always with the listener's port. Other names do not count, because anybody can let one point here; but
 * over TLS those of cred's certificates do, because a browser has checked them: cred may be NULL. Never more than
 * GN_AUTH_HOST_MAX bytes. Origin: absent, or http(s) with exactly that host. */
enum gn_auth_verdict gn_auth_check_site(const struct gn_exchange_request *req, const struct gn_tls_cred *cred);
/* Authorization: Bearer with the token or a pass; a WebSocket, to which a browser cannot add fields, may offer the
 * subprotocol "ghostnet.pass.PASS" instead, and a download has ?pass=PASS. All are compared in constant time. */
enum gn_auth_verdict gn_auth_check_right(const struct gn_exchange_request *req, const struct gn_auth_secret *secret,
                                         gn_wall_s now);
/* Until when passes may be good that a request asks for which has this right: GN_SESSION_LAST_S from now with the
 * token, and the end that it has itself with a pass. */
gn_wall_s gn_auth_last(const struct gn_exchange_request *req, const struct gn_auth_secret *secret, gn_wall_s now);

#endif
