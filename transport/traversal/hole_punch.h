/* transport/traversal/hole_punch.h - from a relay to a direct path: both ends agree over the connection that they have,
 * and probe.
 *
 * Life: gn_traversal_direct_new .. gn_traversal_direct_free, after the links have stopped. Threads: one owner. Purity:
 * pure. Which probe goes when: transport/nat/punch.h. The connection moves when a path has answered, with all its
 * streams.
 *
 * Probes go only to where the relay sees the peer's live connection; the port may be another one, and addresses of a
 * LAN count only when both are seen at one public address.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_HOLE_PUNCH_H
#define GN_TRANSPORT_TRAVERSAL_HOLE_PUNCH_H

#include <stdint.h>

#include "transport/traversal/env.h"

struct gn_traversal_direct;

struct gn_traversal_direct_config {
    const struct gn_traversal_env *env; /* borrowed */
    size_t (*seen)(void *owner,
                   struct gn_addr out[GN_NAT_CANDIDATES_SEEN_MAX]); /* where relays see us, the latest last */
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_direct_new(struct gn_traversal_direct **out,
                                                  const struct gn_traversal_direct_config *config);
void gn_traversal_direct_free(struct gn_traversal_direct *d); /* NULL is fine */
/* A packet of kind PROBE. True: it is of an attempt of ours. */
bool gn_traversal_direct_packet(struct gn_traversal_direct *d, const struct gn_udp_packet *packet);
/* Begins attempts where a circuit is in use, sends what is due. Returns when to be called next. */
gn_time_us gn_traversal_direct_tick(struct gn_traversal_direct *d);

#endif
