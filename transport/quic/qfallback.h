/* transport/quic/qfallback.h - works around an assertion failure in ngtcp2 when a client quickly returns to its
 * previous network path.
 *
 * While a server validates a client's new path, ngtcp2 remembers an earlier path as its fallback. If the client
 * returns to that path, ngtcp2 0.12 and 1.11 start their own MTU discovery, and abort the process because
 * gn_qpath_init has turned it off. A packet that may have arrived on the fallback path is therefore reported to
 * ngtcp2 as having arrived on the current path. If the current path does not work, its validation fails and ngtcp2
 * falls back by itself. Otherwise the client's return is delayed by a few seconds.
 */
#ifndef GN_QUIC_QFALLBACK_H
#define GN_QUIC_QFALLBACK_H

#include "transport/quic/state.h"

/* Fills `local` and `remote` with the path to report to ngtcp2 for a packet of an inbound connection. */
void gn_qfallback_choose(struct gn_quic_link *link, struct gn_addr *local, struct gn_addr *remote,
                         const struct gn_udp_packet *packet);
/* Call when a path of an inbound connection has been validated, before link->remote is updated. */
void gn_qfallback_validated(struct gn_quic_link *link);
/* Call for every packet that ngtcp2 has written. */
void gn_qfallback_sent(struct gn_quic_link *link, const ngtcp2_path *path);

#endif
