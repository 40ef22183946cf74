/* node/traversal/turn.h - a way out through a TURN server (RFC 8656) of one's own, where the network lets UDP out to no
 * other host.
 *
 * Life: gn_traversal_turn_new .. gn_traversal_turn_close, whose `closed` comes when its last handle is gone; it has
 * freed itself. Threads: the loop's. Purity: none.
 *
 * The server gives us an address; all datagrams leave from there, and each peer that we write to may answer. For the
 * host that is UDP behind a careful NAT.
 */
#ifndef GN_NODE_TRAVERSAL_TURN_H
#define GN_NODE_TRAVERSAL_TURN_H

#include <stdbool.h>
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
    struct gn_uv_udp_pool *pool; /* borrowed until closed, as host */
    struct gn_uv_udp *host;      /* what comes back is delivered there */
    const char *server;          /* HOST:PORT; the host may be a name. Copied, as user and password */
    struct gn_slice user, password;
    void (*changed)(void *owner); /* gn_traversal_turn_url says something else */
    void *owner;
};

/* Sends nothing yet. INVALID: `server` is no HOST:PORT. LIMIT: user or password is too long. */
GN_MUST_CHECK enum gn_err gn_traversal_turn_new(struct gn_traversal_turn **out,
                                                const struct gn_traversal_turn_config *config);
/* An address is wanted. Cheap to repeat: an attempt goes on, and rests for 20 s after a failure. */
void gn_traversal_turn_begin(struct gn_traversal_turn *t);
/* It is not needed any more: the server may take it back. */
void gn_traversal_turn_end(struct gn_traversal_turn *t);
/* False: there is no address. A datagram that the server will not pass on is lost, as on any path. */
bool gn_traversal_turn_send(struct gn_traversal_turn *t, const struct gn_udp_packet *packet);
/* turn:HOST:PORT while there is an address, else NULL. */
const char *gn_traversal_turn_url(const struct gn_traversal_turn *t);
void gn_traversal_turn_close(struct gn_traversal_turn *t, void (*closed)(void *data), void *data);

#endif
