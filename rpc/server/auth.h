/* rpc/server/auth.h - decides from a request's Host, Origin and bearer token whether the request may use the API. */
#ifndef GN_RPC_SERVER_AUTH_H
#define GN_RPC_SERVER_AUTH_H

#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/exchange.h"

struct gn_tls_cred;

/* Maximum length of the Host header. It fits a DNS name of 253 characters, a colon and a port. */
#define GN_AUTH_HOST_MAX 259U

enum gn_auth_verdict {
    GN_AUTH_PASS,
    GN_AUTH_WRONG_HOST,   /* Status 421. The Host does not name this listener, as in a DNS rebinding attack. */
    GN_AUTH_WRONG_ORIGIN, /* Status 403. The request comes from a page of another site. */
    GN_AUTH_NO_TOKEN,     /* Status 401. The token is missing or invalid. */
    /* The request carries the credential from a dashboard login link, which can only be exchanged for a session
     * credential. */
    GN_AUTH_LOGIN_ONLY,
};

/* Values derived from the API token, which the server keeps instead of the token. */
struct gn_auth_secret {
    struct gn_id token_hash; /* BLAKE2b-256 hash of the token. */
    struct gn_id pass_key;   /* The key that signs the short-lived browser credentials (see rpc/server/session.h). */
};
void gn_auth_secret(struct gn_auth_secret *out, struct gn_slice token);

/* Checks the Host and Origin headers. The Host must be localhost, a loopback address or the connection's local
 * address, and at most GN_AUTH_HOST_MAX bytes long. On TCP, its port must be the listener's port. Other names are
 * rejected, because anyone can point a DNS name at this machine. Over TLS, the names in the certificates of `cred`
 * are also accepted, because the browser has verified them. `cred` may be NULL. The Origin must be absent or match
 * the Host exactly. With `any_host`, the Host need only be well-formed. */
enum gn_auth_verdict gn_auth_check_site(const struct gn_exchange_request *req, const struct gn_tls_cred *cred,
                                        bool any_host);
/* Checks the API token or short-lived browser credential (pass) in the Authorization header, in constant time. A
 * browser cannot add that header to a WebSocket or a download, so the subprotocol "ghostnet.pass.PASS" and the query
 * parameter `pass` are also accepted. */
enum gn_auth_verdict gn_auth_check_right(const struct gn_exchange_request *req, const struct gn_auth_secret *secret,
                                         gn_wall_s now);
/* Returns the message for a request whose verdict is GN_AUTH_NO_TOKEN. */
const char *gn_auth_why_refused(const struct gn_exchange_request *req, gn_wall_s now);
/* Fills `hash` with the hash of the request's credential, which is not verified. Returns true if the credential has
 * the form of a pass. */
bool gn_auth_hash_credential(struct gn_id *hash, const struct gn_exchange_request *req);
/* Returns the latest allowed expiry time for browser credentials that are issued to this request. If the request
 * carries the API token, that is GN_SESSION_LAST_S from now. Otherwise it is the final deadline in the request's own
 * credential. */
gn_wall_s gn_auth_last(const struct gn_exchange_request *req, const struct gn_auth_secret *secret, gn_wall_s now);

#endif
