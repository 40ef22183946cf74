/* transport/quic/peer_cert.c - the X.509 certificate of the peer of a standard QUIC connection. */
#include "transport/quic/peer_cert.h"

#include "transport/quic/qconn.h"

struct gn_slice gn_qengine_peer_cert(const struct gn_qengine *q, gn_qengine_conn conn)
{
    const struct gn_qengine_link *link = gn_qconn_find(q, conn);
    unsigned count = 0;
    const gnutls_datum_t *chain = link && link->session ? gnutls_certificate_get_peers(link->session, &count) : NULL;

    return chain && count > 0 ? gn_slice_of(chain[0].data, chain[0].size) : gn_slice_of(NULL, 0);
}
