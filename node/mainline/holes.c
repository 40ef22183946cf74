/* node/mainline/holes.c - a table of recently used paths. */
#include "node/mainline/holes.h"

/* Linux routers keep an idle mapping for 120 s. A later probe could make such a router change its port. */
#define HOLE_LASTS GN_SECONDS(100)

void gn_holes_add(struct gn_holes *h, const struct gn_contact *peer, gn_time_us now)
{
    struct gn_hole *hole = &h->holes[0];

    for (size_t i = 1; i < GN_HOLES_MAX && !gn_id_eq(&hole->peer.id, &peer->id); i++)
        if (gn_id_eq(&h->holes[i].peer.id, &peer->id) || h->holes[i].closes_at < hole->closes_at)
            hole = &h->holes[i];
    *hole = (struct gn_hole){.peer = *peer, .closes_at = gn_time_add(now, HOLE_LASTS)};
}

void gn_holes_refresh(struct gn_holes *h, const struct gn_links *links, gn_time_us now)
{
    for (size_t i = 0; i < GN_HOLES_MAX; i++) {
        struct gn_hole *hole = &h->holes[i];
        if (hole->closes_at > now && gn_links_uses(links, &hole->peer.addr) && gn_links_hears(links, &hole->peer.id))
            hole->closes_at = gn_time_add(now, HOLE_LASTS);
    }
}

bool gn_holes_find(const struct gn_holes *h, struct gn_addr *out, const struct gn_id *peer, gn_time_us now)
{
    for (size_t i = 0; i < GN_HOLES_MAX; i++) {
        if (h->holes[i].closes_at > now && gn_id_eq(&h->holes[i].peer.id, peer)) {
            *out = h->holes[i].peer.addr;
            return true;
        }
    }
    return false;
}
