/* transport/link/link_paths.c - dials the addresses that the finder reports, or migrates a connection to them. */
#include "transport/link/link_paths.h"

#include "transport/link/link_stream.h"

#define REPLACE_AFTER GN_SECONDS(8) /* An inbound connection may be replaced after this much silence. */
/* Minimum time that a new path gets to respond before another one is tried. */
#define MIGRATION_TIMEOUT GN_SECONDS(2)

void gn_links_set_finder(struct gn_links *l, gn_links_finder_fn finder, void *owner)
{
    l->finder = finder;
    l->finder_owner = owner;
}

/* Peers move the connections that they dialled. If that does not happen and a stream of this node is waiting, the peer
 * may have restarted elsewhere, and this node has to dial it. */
static bool needs_replacement(const struct gn_link_conn *c)
{
    const gn_time_us since = gn_time_sub(gn_links_now(c->links), REPLACE_AFTER);

    if (!c->inbound || !gn_link_conn_is_silent(c) || !gn_link_conn_waits(c, since))
        return false;
    GN_LIST_FOR (n, &c->streams)
        if (!GN_CONTAINER_OF(n, struct gn_link_stream, node)->inbound)
            return true;
    return false;
}

/* Returns false if the connection is dead and cannot migrate to `addr`. QUIC migrates only to another local address,
 * so a connection cannot follow a peer that moves within one address family. It also needs a confirmed handshake and a
 * spare connection id. */
static bool move_to(struct gn_link_conn *c, const struct gn_addr *addr)
{
    const struct gn_addr local = gn_addr_relayed_local(addr);
    const gn_time_us now = gn_links_now(c->links);
    const bool relayed = gn_addr_is_relayed(addr), better = gn_addr_is_relayed(&c->peer.addr) && !relayed;
    const bool dead = gn_link_conn_is_silent(c);
    if (c->inbound || gn_addr_eq(&c->peer.addr, addr) || (!better && !dead) || now < c->next_migration_at)
        return true; /* Only the dialling side migrates, and only to improve or replace its path. */
    const enum gn_err err = gn_quic_migrate(c->links->quic, c->conn, addr, relayed ? &local : NULL, dead, now);

    if (!err && dead)
        /* Without this delay, repeated searches would restart the migration. */
        c->next_migration_at = gn_time_add(now, gn_link_conn_timeout(c, MIGRATION_TIMEOUT));
    return !dead || !err;
}

void gn_links_way(struct gn_links *l, const struct gn_id *peer, const struct gn_addr *addr)
{
    const struct gn_contact to = {.id = *peer, .addr = *addr};
    struct gn_link_conn *placeholder = NULL, *added = NULL;
    if (l->stopped || l->draining)
        return;
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->closing || c->small || !gn_id_eq(&c->peer.id, peer))
            continue;
        if (c->connected && !needs_replacement(c) && move_to(c, addr)) {
            gn_links_touch(l);
            return;
        }
        if (!c->connected && c->conn && gn_addr_eq(&c->peer.addr, addr))
            return;
        if (c->searching && !c->conn)
            placeholder = c;
        added = c;
    }
    enum gn_err err = GN_OK;
    if (placeholder)
        err = gn_link_conn_dial_placeholder(placeholder, addr);
    else if (added) /* Streams are waiting, and other addresses are already being dialled. */
        err = gn_link_conn_dial(l, &added, &to, false);
    (void)err; /* Another address may work. gn_links_ways_over reports the failure if none does. */
    gn_links_touch(l);
}

void gn_links_ways_over(struct gn_links *l, const struct gn_id *peer)
{
    GN_LIST_FOR_SAFE (n, after, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (!c->searching || !gn_id_eq(&c->peer.id, peer))
            continue;
        c->searching = false;
        if (!c->conn && !c->closing)
            gn_link_conn_lost(c, GN_E_UNREACHABLE);
    }
}

bool gn_links_retry(struct gn_links *l)
{
    bool inbound = false;
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->closing || c->small || !gn_link_conn_is_silent(c))
            continue;
        inbound = inbound || c->inbound;
        /* A search ends as soon as any connection to the peer works, so it would never migrate this connection. */
        if (c->suspected_at == 0 && gn_links_hears(l, &c->peer.id)) {
            gn_link_conn_suspect(c);
            gn_links_touch(l);
        }
        if (l->finder && (!c->inbound || needs_replacement(c)))
            gn_links_search(l, &c->peer, GN_LINK_FILE);
    }
    return inbound;
}

bool gn_links_uses(const struct gn_links *l, const struct gn_addr *addr)
{
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->conn && gn_addr_eq(&c->peer.addr, addr))
            return true;
    }
    return false;
}

bool gn_links_hears(const struct gn_links *l, const struct gn_id *peer)
{
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->connected && !c->closing && !c->small && gn_id_eq(&c->peer.id, peer) && !gn_link_conn_is_silent(c))
            return true;
    }
    return false;
}
