/* rpc/server/access.h - authenticates a request, and decides what the request's token permits. */
#ifndef GN_RPC_SERVER_ACCESS_H
#define GN_RPC_SERVER_ACCESS_H

#include "rpc/server/auth.h"
#include "rpc/server/route.h"
#include "rpc/server/tokens.h"

/* Checks the request's API token or browser session token. If the credential belongs to a token with limited
 * permissions, records that token in the task. An expired token gives GN_AUTH_NO_TOKEN, and sets t->token_expires. */
enum gn_auth_verdict gn_rpc_access_authenticate(struct gn_rpc_task *t);
/* Returns the request's Origin if any token lists that origin, and NULL otherwise. The text is valid until the tokens
 * change. */
const char *gn_rpc_access_listed_origin(const struct gn_rpc_task *t);
/* Works like gn_rpc_access_authenticate for a page of another site. A valid credential gives GN_AUTH_WRONG_ORIGIN
 * unless it belongs to a limited token that lists `origin`. */
enum gn_auth_verdict gn_rpc_access_authenticate_page(struct gn_rpc_task *t, const char *origin);
/* Returns true if the request's token has origins. */
bool gn_rpc_access_has_origins(const struct gn_rpc_task *t);
/* Returns the secret of the API token that authenticated the request. Browser session tokens for that client must be
 * signed with this secret. */
struct gn_auth_secret gn_rpc_access_secret(const struct gn_rpc_task *t);

/* Returns true if the request's API token has the permission `right` for the space or topic in the request's path.
 * Returns false if the token has been revoked or has expired since the request arrived. */
bool gn_rpc_access_allows(const struct gn_rpc_task *t, enum gn_rpc_right right);
/* Returns true if the API token of request `t` may read `space`. */
bool gn_rpc_access_may_read(const struct gn_rpc_task *t, const struct gn_id *space);
/* Returns true if the request's API token has the permission that the route requires. Otherwise responds with 403
 * and returns false. */
bool gn_rpc_access_require(struct gn_rpc_task *t);

/* Ends all requests, watches and WebSockets that were authenticated by the token with this hash. */
void gn_rpc_access_disconnect(struct gn_rpc_server *s, const struct gn_id *hash);
/* Replaces the shared tokens with copies of `shared`, and disconnects the clients of removed and changed tokens. After
 * GN_E_NO_MEMORY, the tokens are unchanged. */
GN_MUST_CHECK enum gn_err gn_rpc_access_set_shared(struct gn_rpc_server *s, const struct gn_tokens *shared);
/* Ends all requests, watches and WebSockets whose token has expired. Returns true if other tasks have a token that will
 * expire. */
bool gn_rpc_access_disconnect_expired(struct gn_rpc_server *s);

#endif
