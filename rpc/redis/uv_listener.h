/* rpc/redis/uv_listener.h - serves the Redis protocol on a TCP port or a Unix socket.
 *
 * The listener accepts as many connections as a listener of the control API. At that limit, a new connection replaces
 * the oldest one that has not authenticated, or is refused. All functions run on the event loop's thread.
 */
#ifndef GN_RPC_REDIS_UV_LISTENER_H
#define GN_RPC_REDIS_UV_LISTENER_H

#include "rpc/server/server.h"

struct gn_redis_listener;

/* Listens on `address`, which is HOST:PORT or an absolute path. Borrows `api`. `default_space` may be empty. Returns
 * GN_E_NO_MEMORY, or an error of transport/http/uv_http_socket.h. */
GN_MUST_CHECK enum gn_err gn_redis_listener_new(struct gn_redis_listener **out, struct gn_rpc_server *api,
                                                const char *address, const char *default_space, bool is_primary);
/* Returns the path, or the address with the actual port. */
const char *gn_redis_listener_address(const struct gn_redis_listener *l);
/* Stops accepting, and closes each connection after its pending commit. `l` may be NULL or already closed. */
void gn_redis_listener_close(struct gn_redis_listener *l);
/* Frees a closed listener after the event loop has ended. `l` may be NULL. */
void gn_redis_listener_free(struct gn_redis_listener *l);

#endif
