/* transport/quic/peer_cert.h - the X.509 certificate of the peer of a standard QUIC connection. */
#ifndef GN_QUIC_PEER_CERT_H
#define GN_QUIC_PEER_CERT_H

#include "transport/quic/qengine.h"

/* Returns the peer's leaf certificate in DER, or an empty slice if the peer presented none or the connection has
 * closed. The bytes are valid until the next call on `q`. */
struct gn_slice gn_qengine_peer_cert(const struct gn_qengine *q, gn_qengine_conn conn);

#endif
