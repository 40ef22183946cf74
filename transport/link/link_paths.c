/* transport/link/link_paths.c - dials the addresses that a path search finds, or migrates a connection to them. */
#include "transport/link/link_paths.h"

#include "transport/link/link_stream.h"

/* An inbound connection may be replaced after it has received nothing for this long. */
#define REPLACE_AFTER GN_SECONDS(8)
/* Minimum time to wait for a response on a new path before migrating to a different path. */
#define MIGRATION_TIMEOUT GN_SECONDS(2)

void gn_links_set_finder(struct gn_links *l, gn_links_finder_fn finder, void *owner)
{
    l->finder = finder;
    l->finder_owner = owner;
}

/* Returns true if this node should dial the peer of a silent inbound connection. Normally the peer migrates a
 * connection that it dialled. If it does not, and a stream that this node opened is waiting, the peer may have
 * restarted at a different address. */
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

/* ---- Connections with held streams ----
 *
 * Each migration uses up one of the peer's eight connection ids, and new ids arrive only on a working path. During an
 * outage, each address therefore gets one attempt, and the connection then returns to its last working path. The return
 * also makes QUIC send immediately, whereas its next retransmission may be due after the idle timeout.
 */

/* Periods of silence after which a connection returns to its last working path. */
static const gn_time_us return_after[] = {GN_SECONDS(12), GN_SECONDS(22)};

static bool restart_path(struct gn_link_conn *c, const struct gn_addr *addr)
{
    const struct gn_addr local = gn_addr_relayed_local(addr);
    const gn_time_us now = gn_links_now(c->links);
    if (gn_qengine_restart_path(c->links->quic, c->conn, addr, gn_addr_is_relayed(addr) ? &local : NULL, now))
        return false;
    c->away = !gn_addr_eq(addr, &c->peer.addr);
    c->next_migration_at = gn_time_add(now, gn_link_conn_timeout(c, MIGRATION_TIMEOUT));
    gn_links_touch(c->links);
    return true;
}

/* Returns false if the connection cannot migrate. */
static bool try_path(struct gn_link_conn *c, const struct gn_addr *addr)
{
    struct gn_link_outage *o = &c->outage;
    bool tried = o->tried_len == GN_ARRAY_LEN(o->tried);
    for (size_t i = 0; i < o->tried_len; i++)
        tried = tried || gn_addr_eq(&o->tried[i], addr);
    if (tried)
        return true;
    if (gn_links_now(c->links) < c->next_migration_at) { /* A search reports each address only once. */
        o->waiting = *addr;
        return true;
    }
    o->tried[o->tried_len++] = *addr;
    return restart_path(c, addr);
}

static void watch_held(struct gn_link_conn *c)
{
    struct gn_link_outage *o = &c->outage;
    struct gn_qengine_info info;
    const gn_time_us now = gn_links_now(c->links);
    if (now < c->next_migration_at || gn_qengine_conn_info(c->links->quic, &info, c->conn))
        return;
    if (info.heard_at != o->heard_at) {
        *o = (struct gn_link_outage){.heard_at = info.heard_at};
        if (c->away) /* The new path would be validated by now, so the packet arrived on the old path. */
            (void)restart_path(c, &c->peer.addr);
    } else if (o->waiting.family != GN_ADDR_NONE) {
        const struct gn_addr addr = o->waiting;
        o->waiting.family = GN_ADDR_NONE;
        (void)try_path(c, &addr);
    } else if (o->returns < GN_ARRAY_LEN(return_after) && gn_time_sub(now, o->heard_at) >= return_after[o->returns]) {
        (void)restart_path(c, &c->peer.addr);
        if (++o->returns == GN_ARRAY_LEN(return_after))
            o->tried_len = 0; /* The remaining connection ids are of no use after the idle timeout. */
    }
}

/* ---- Migration ---- */

/* A direct path is better than a relayed one. IPv4 is better for a connection to a relay, because hole punching needs
 * the address and port that the NAT has assigned, whereas a node knows its IPv6 address without help. */
static bool is_better_path(const struct gn_link_conn *c, const struct gn_addr *addr)
{
    if (gn_addr_is_relayed(&c->peer.addr))
        return !gn_addr_is_relayed(addr);
    if (c->peer.addr.family != GN_ADDR_V6 || addr->family != GN_ADDR_V4 || gn_addr_is_private(addr))
        return false;
    GN_LIST_FOR (n, &c->streams) {
        const struct gn_link_stream *s = GN_CONTAINER_OF(n, struct gn_link_stream, node);
        if (s->kind == GN_LINK_RELAY && !s->inbound)
            return true;
    }
    return false;
}

/* Returns false if the connection is dead and cannot migrate to `addr`. QUIC migrates only to another local address,
 * so a connection without held streams cannot follow a peer that moves within one address family. It also needs a
 * confirmed handshake and a spare connection id. */
static bool move_to(struct gn_link_conn *c, const struct gn_addr *addr)
{
    const struct gn_addr local = gn_addr_relayed_local(addr);
    const gn_time_us now = gn_links_now(c->links);
    const bool relayed = gn_addr_is_relayed(addr), better = is_better_path(c, addr);
    const bool dead = gn_link_conn_is_silent(c);
    if (!c->inbound && dead && c->held_len > 0)
        return try_path(c, addr);
    if (c->inbound || (!better && !dead) || now < c->next_migration_at)
        /* Only the side that dialled may migrate, and only to a better path or away from a failed path. */
        return true;
    if (gn_addr_eq(&c->peer.addr, addr))
        /* If this node's public address has changed before the handshake was confirmed, the peer may keep sending to
         * the old address. */
        return gn_qengine_is_confirmed(c->links->quic, c->conn);
    const enum gn_err err = gn_qengine_migrate(c->links->quic, c->conn, addr, relayed ? &local : NULL, dead, now);

    if (!err && dead)
        /* Delay the next migration, because otherwise each address that the search reports would restart it. */
        c->next_migration_at = gn_time_add(now, gn_link_conn_timeout(c, MIGRATION_TIMEOUT));
    return !dead || !err;
}

/* Migrates to `addr` each connection to `peer` that carries a long-lived stream (see gn_link_hold), such as a login
 * session. Such a stream cannot be restarted on a new connection. */
static void move_held(struct gn_links *l, const struct gn_id *peer, const struct gn_addr *addr)
{
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (!c->closing && c->held_len > 0 && gn_id_eq(&c->peer.id, peer))
            (void)move_to(c, addr);
    }
}

void gn_links_way(struct gn_links *l, const struct gn_id *peer, const struct gn_addr *addr)
{
    const struct gn_contact to = {.id = *peer, .addr = *addr};
    struct gn_link_conn *placeholder = NULL, *added = NULL;
    if (l->stopped || l->draining)
        return;
    move_held(l, peer, addr);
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

/* Moves a connection with held streams to the path of a working connection to the same peer. */
static void follow_other_conn(struct gn_link_conn *c)
{
    GN_LIST_FOR (n, &c->links->conns) {
        const struct gn_link_conn *other = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->held_len > 0 && other->connected && !other->closing && gn_id_eq(&other->peer.id, &c->peer.id) &&
            !gn_link_conn_is_silent(other))
            (void)move_to(c, &other->peer.addr);
    }
}

static bool carries_only_gossip(const struct gn_link_conn *c)
{
    GN_LIST_FOR (n, &c->streams)
        if (GN_CONTAINER_OF(n, struct gn_link_stream, node)->kind != GN_LINK_GOSSIP)
            return false;
    return true;
}

bool gn_links_retry(struct gn_links *l)
{
    bool inbound = false;
    GN_LIST_FOR (n, &l->conns) {
        struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->held_len > 0 && !c->inbound && !c->closing)
            watch_held(c);
        if (c->closing || c->small || !gn_link_conn_is_silent(c))
            continue;
        inbound = inbound || c->inbound;
        /* A search ends as soon as any connection to the peer works, so it would never migrate this connection. */
        follow_other_conn(c);
        if (c->suspected_at == 0 && gn_links_hears(l, &c->peer.id)) {
            gn_link_conn_suspect(c);
            gn_links_touch(l);
        }
        const enum gn_link_kind search = gn_link_conn_choose_search(c);
        if (search == GN_LINK_BRIEF_SEARCH && carries_only_gossip(c))
            continue; /* The topics choose another neighbour instead. */
        if (l->finder && (!c->inbound || needs_replacement(c)))
            gn_links_search(l, &c->peer, search);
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

bool gn_links_has_user_stream(const struct gn_links *l, const struct gn_id *peer)
{
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (!gn_id_eq(&c->peer.id, peer))
            continue;
        GN_LIST_FOR (s, &c->streams) {
            const unsigned kind = GN_CONTAINER_OF(s, struct gn_link_stream, node)->kind;
            if (kind == GN_LINK_FILE || kind == GN_LINK_SERVICE || kind == GN_LINK_INVITATION ||
                kind == GN_LINK_ROTATION)
                return true;
        }
    }
    return false;
}

bool gn_links_hears_addr(const struct gn_links *l, const struct gn_addr *addr)
{
    GN_LIST_FOR (n, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(n, struct gn_link_conn, node);
        if (c->connected && !c->closing && gn_addr_eq(&c->peer.addr, addr) && !gn_link_conn_is_silent(c))
            return true;
    }
    return false;
}
