#include "transport/quic/qaddr.h"

#include <string.h>

static ngtcp2_socklen put_addr(ngtcp2_sockaddr_union *out, const struct gn_addr *a)
{
    uint8_t port[2];

    memset(out, 0, sizeof *out);
    gn_store_u16(port, a->port);
    if (a->family == GN_ADDR_V4) {
        out->in.sin_family = AF_INET;
        memcpy(&out->in.sin_port, port, sizeof port);
        memcpy(&out->in.sin_addr, a->ip, sizeof out->in.sin_addr);
        return (ngtcp2_socklen)sizeof out->in;
    }
    out->in6.sin6_family = AF_INET6;
    memcpy(&out->in6.sin6_port, port, sizeof port);
    memcpy(&out->in6.sin6_addr, a->ip, sizeof out->in6.sin6_addr);
    return (ngtcp2_socklen)sizeof out->in6;
}

void gn_qaddr_path_set(struct gn_qaddr_path *out, const struct gn_addr *local, const struct gn_addr *remote)
{
    memset(&out->path, 0, sizeof out->path);
    out->path.local = (ngtcp2_addr){.addr = &out->local.sa, .addrlen = put_addr(&out->local, local)};
    out->path.remote = (ngtcp2_addr){.addr = &out->remote.sa, .addrlen = put_addr(&out->remote, remote)};
}

void gn_qaddr_get(struct gn_addr *out, const ngtcp2_addr *a)
{
    ngtcp2_sockaddr_union u = {0};
    uint8_t port[2];

    memset(out, 0, sizeof *out);
    memcpy(&u, a->addr, a->addrlen < sizeof u ? a->addrlen : sizeof u);
    if (u.sa.sa_family == AF_INET) {
        out->family = GN_ADDR_V4;
        memcpy(port, &u.in.sin_port, sizeof port);
        memcpy(out->ip, &u.in.sin_addr, sizeof u.in.sin_addr);
    } else {
        out->family = GN_ADDR_V6;
        memcpy(port, &u.in6.sin6_port, sizeof port);
        memcpy(out->ip, &u.in6.sin6_addr, sizeof u.in6.sin6_addr);
    }
    out->port = gn_load_u16(port);
}
