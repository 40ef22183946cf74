/* transport/quic/qaddr.h - converts socket addresses to and from the format of ngtcp2. */
#ifndef GN_QUIC_QADDR_H
#define GN_QUIC_QADDR_H

#include "transport/quic/state.h"

/* A local and a remote address in ngtcp2's format. */
struct gn_qaddr_path {
    ngtcp2_sockaddr_union local, remote;
    ngtcp2_path path;
};
void gn_qaddr_path_set(struct gn_qaddr_path *out, const struct gn_addr *local, const struct gn_addr *remote);
void gn_qaddr_get(struct gn_addr *out, const ngtcp2_addr *a);

#endif
