/* transport/quic/qscreen.h - keeps packets from ngtcp2 that would make it close the connection or abort the process.
 *
 * ngtcp2 closes a connection when a stream has too many gaps, which a burst of loss or reordering on a long, fast path
 * can cause. Small windows would prevent that, but would also limit the speed. Instead, each packet is inspected after
 * its decryption. A packet that would open one gap too many is reported as undecryptable, so ngtcp2 does not
 * acknowledge it, and the peer sends its data again.
 */
#ifndef GN_QUIC_QSCREEN_H
#define GN_QUIC_QSCREEN_H

#include "transport/quic/state.h"

/* Calls ngtcp2_conn_read_pkt with screening, and returns its result. */
int gn_qscreen_read(struct gn_qengine_link *link, const ngtcp2_path *path, const struct gn_udp_packet *packet,
                    gn_time_us now);
/* Returns ngtcp2's `decrypt` callback, which does the screening. */
ngtcp2_decrypt gn_qscreen_callback(void);
/* Returns true if ngtcp2 may process this decrypted packet, and then records its frames. `header` is a short header
 * that ends with the packet number. The type of an invalid frame is overwritten in `payload`. */
bool gn_qscreen_admit(struct gn_qengine_link *link, struct gn_slice header, uint8_t *payload, size_t len);

#endif
