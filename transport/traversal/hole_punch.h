/* transport/traversal/hole_punch.h - upgrades relayed connections to direct paths.
 *
 * Both peers exchange candidates over the relayed connection and then send probes (transport/nat/punch_attempt.h). When
 * a path responds, the connection migrates to it with all its streams.
 *
 * Probes are sent to the IP address at which the relay sees the peer, although the port may differ. Probes to other
 * public addresses are rate-limited. LAN addresses are probed only if both peers have the same public address.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_HOLE_PUNCH_H
#define GN_TRANSPORT_TRAVERSAL_HOLE_PUNCH_H

#include <stdint.h>

#include "transport/traversal/env.h"

struct gn_traversal_hole_punch;

struct gn_traversal_hole_punch_config {
    const struct gn_traversal_env *env; /* The shared traversal state, which must outlive this object. */
    /* Fills `out` with this node's addresses as its relays see them, newest last, and returns their number. */
    size_t (*seen)(void *owner, struct gn_addr out[GN_NAT_CANDIDATES_SEEN_MAX]);
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_hole_punch_new(struct gn_traversal_hole_punch **out,
                                                      const struct gn_traversal_hole_punch_config *config);
void gn_traversal_hole_punch_free(
    struct gn_traversal_hole_punch *d); /* Frees `d`, which may be NULL. Call this function after gn_links_stop. */
/* Handles a GN_DEMUX_PROBE packet. Returns true if it belongs to a running attempt. */
bool gn_traversal_hole_punch_packet(struct gn_traversal_hole_punch *d, const struct gn_udp_packet *packet);
/* Starts attempts for relayed connections and sends the probes that are due. Returns the time of the next call. */
gn_time_us gn_traversal_hole_punch_tick(struct gn_traversal_hole_punch *d);

#endif
