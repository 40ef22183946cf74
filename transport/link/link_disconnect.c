/* transport/link/link_disconnect.c - closes the connections with one peer. */
#include "transport/link/link_disconnect.h"

#include "transport/link/link_stream.h"

void gn_link_disconnect(struct gn_links *l, const struct gn_id *peer)
{
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (!c->connected || c->closing || !gn_id_eq(&c->peer.id, peer))
            continue;
        c->closing = true;
        (void)gn_qengine_close(l->quic, c->conn, GN_LINK_DONE, gn_links_now(l));
    }
    gn_links_touch(l);
}
