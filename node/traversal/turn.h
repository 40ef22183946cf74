/* node/traversal/turn.h - sends the host's datagrams through a TURN server (RFC 8656), for a network that allows UDP
 * only to that server.
 *
 * The server allocates an address from which all datagrams leave, and any peer that the node has sent to can reply.
 * To the host, this looks like UDP behind a restrictive NAT. All functions must be called on the event loop's
 * thread. gn_traversal_turn_close frees the client asynchronously and then calls `closed`.
 */
#ifndef GN_NODE_TRAVERSAL_TURN_H
#define GN_NODE_TRAVERSAL_TURN_H

#include <uv.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/slice.h"
#include "transport/udp/uv_udp.h"

struct gn_traversal_turn;

struct gn_traversal_turn_config {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_uv_udp_pool *pool; /* The UDP buffer pool, which must stay open until gn_traversal_turn_close. */
    struct gn_uv_udp *host;      /* The host's socket, to which datagrams from the TURN server are delivered. */
    /* The server as HOST:PORT, where HOST may be a name. The server, user and password are copied. */
    const char *server;
    struct gn_slice user, password;
    void (*changed)(void *owner); /* Called when the allocation becomes ready or is lost. */
    void *owner;
};

/* Creates the client without contacting the server. Returns GN_E_INVALID if `server` is not HOST:PORT, and
 * GN_E_LIMIT if the user name or password is too long. */
GN_MUST_CHECK enum gn_err gn_traversal_turn_new(struct gn_traversal_turn **out,
                                                const struct gn_traversal_turn_config *config);
/* Requests an allocation, unless one exists or is pending. Call this repeatedly while a tunnel is needed. After all
 * of the server's addresses have failed, calls have no effect for 20 seconds. */
void gn_traversal_turn_begin(struct gn_traversal_turn *t);
/* Releases the allocation on the server. */
void gn_traversal_turn_end(struct gn_traversal_turn *t);
/* Sends a datagram through the server. Returns false if there is no allocation. A datagram that the server does not
 * forward is lost without an error. */
bool gn_traversal_turn_send(struct gn_traversal_turn *t, const struct gn_udp_packet *packet);
/* Returns "turn:HOST:PORT" while there is an allocation, and NULL otherwise. */
const char *gn_traversal_turn_url(const struct gn_traversal_turn *t);
void gn_traversal_turn_close(struct gn_traversal_turn *t, void (*closed)(void *data), void *data);

#endif
