/* transport/link/link_info.c - reports the state and the round-trip time of connections. */
#include "transport/link/link_info.h"

#include "transport/link/link_stream.h"

/* Probe timeout to use before the round-trip time has been measured (RFC 9002 section 6.2.2). */
#define INITIAL_PTO GN_SECONDS(1)

void gn_link_info_watch(struct gn_links *l, void (*on_connected)(void *owner, const struct gn_id *peer), void *owner)
{
    l->on_connected = on_connected;
    l->on_connected_owner = owner;
}

void gn_link_info_moved(struct gn_link_conn *c, const struct gn_addr *addr, gn_time_us now)
{
    if (c->since == 0)
        c->since = now;
    if (c->since == now || gn_addr_is_relayed(&c->peer.addr) != gn_addr_is_relayed(addr))
        c->path_since = now;
    c->peer.addr = *addr;
    c->away = false;
}

static bool fill_link_info(const struct gn_links *l, struct gn_link_info *out, const struct gn_link_conn *c)
{
    struct gn_qengine_info quic;

    if (!c->connected || c->closing || gn_qengine_conn_info(l->quic, &quic, c->conn))
        return false;
    *out = (struct gn_link_info){
        .peer = c->peer,
        .inbound = c->inbound,
        .small = c->small,
        .since = c->since,
        .path_since = c->path_since,
        .rtt = quic.min_rtt > 0 ? quic.rtt : 0,
        .heard_at = quic.heard_at,
    };
    return true;
}

size_t gn_link_info_list(const struct gn_links *l, struct gn_link_info *out, size_t cap)
{
    size_t len = 0;
    struct gn_link_info info;

    GN_LIST_FOR (n, &l->conns) {
        if (!fill_link_info(l, &info, GN_CONTAINER_OF(n, struct gn_link_conn, node)))
            continue;
        if (len < cap)
            out[len] = info;
        len++;
    }
    return len;
}

size_t gn_link_info_count(const struct gn_links *l, bool relayed)
{
    size_t len = 0;

    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        len += c->connected && !c->closing && gn_addr_is_relayed(&c->peer.addr) == relayed;
    }
    return len;
}

bool gn_link_info_is_better(const struct gn_link_info *a, const struct gn_link_info *b)
{
    return a->small != b->small ? b->small : a->heard_at > b->heard_at;
}

bool gn_link_info_find(const struct gn_links *l, struct gn_link_info *out, const struct gn_id *peer)
{
    struct gn_link_info info;
    bool found = false;

    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (!gn_id_eq(&c->peer.id, peer) || !fill_link_info(l, &info, c) ||
            (found && !gn_link_info_is_better(&info, out)))
            continue;
        *out = info;
        found = true;
    }
    return found;
}

gn_time_us gn_link_rtt(const struct gn_link_stream *s)
{
    struct gn_qengine_info quic;

    if (s->ended || gn_qengine_conn_info(s->conn->links->quic, &quic, s->conn->conn))
        return 0;
    /* Until a round trip has been measured, the smoothed RTT is only QUIC's initial guess, so return 0. */
    return quic.min_rtt > 0 ? quic.rtt : 0;
}

gn_time_us gn_link_info_min_rtt(const struct gn_link_stream *s)
{
    struct gn_qengine_info quic;

    return s->ended || gn_qengine_conn_info(s->conn->links->quic, &quic, s->conn->conn) ? 0 : quic.min_rtt;
}

gn_time_us gn_link_pto(const struct gn_link_stream *s)
{
    gn_time_us pto = s->ended ? 0 : gn_qengine_pto(s->conn->links->quic, s->conn->conn);

    return pto > 0 ? pto : INITIAL_PTO;
}

bool gn_link_was_bad_request(const struct gn_link_stream *s)
{
    return s->bad_request;
}
