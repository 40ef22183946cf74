/* transport/traversal/relay_server.h - this node as a relay: takes reservations, makes circuits, hands packets on.
 *
 * Life: gn_traversal_serve_new .. gn_traversal_serve_free, after the links have stopped. Threads: one owner. Purity:
 * pure. The book and its limits are transport/nat/relay/relay.h.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_RELAY_SERVER_H
#define GN_TRANSPORT_TRAVERSAL_RELAY_SERVER_H

#include <stdbool.h>
#include <stdint.h>

#include "transport/nat/relay/relay.h"
#include "transport/traversal/env.h"

#define GN_TRAVERSAL_RESERVATION GN_SECONDS(3600) /* then it has to be asked for again */

struct gn_traversal_serve;

struct gn_traversal_serve_config {
    const struct gn_traversal_env *env; /* borrowed */
    struct gn_relay_config relay;       /* alloc and rng_seed are filled in */
    bool (*willing)(void *owner);       /* is this node one to relay for others now? */
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_serve_new(struct gn_traversal_serve **out,
                                                 const struct gn_traversal_serve_config *config);
void gn_traversal_serve_free(struct gn_traversal_serve *s); /* NULL is fine */
/* A packet with a relay's header. False: it belongs to no circuit of ours. */
bool gn_traversal_serve_packet(struct gn_traversal_serve *s, const struct gn_udp_packet *packet);
/* Every second or so: what has idled or expired ends. */
void gn_traversal_serve_tick(struct gn_traversal_serve *s);
struct gn_relay *gn_traversal_serve_book(const struct gn_traversal_serve *s);

#endif
