/* transport/quic/peer_cert.h - the X.509 certificate of the peer of a standard QUIC connection. */
#ifndef GN_QUIC_PEER_CERT_H
#define GN_QUIC_PEER_CERT_H

#include "transport/quic/quic.h"

/* Returns the peer's leaf certificate in DER, or an empty slice if the peer presented none or the connection has
 * closed. The bytes are valid until the next call on `q`. */
struct gn_slice gn_quic_peer_cert(const struct gn_quic *q, gn_quic_conn conn);

#endif
