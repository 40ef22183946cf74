/* node/observe/sample.c - collects the peers that are currently online from the routing table and the open
 * connections. */
#include "node/observe/sample.h"

#include <stdlib.h>

#include "base/os_clock.h"
#include "node/host/host.h"
#include "node/observe/history.h"
#include "overlay/overlay.h"
#include "transport/link/link_info.h"

#define CONTACTS_MAX 2048U
#define LINKS_MAX 512U
#define MISSES_MAX 1U /* A peer that has left more requests than this unanswered is treated as offline. */

struct sample {
    struct gn_peer_info contacts[CONTACTS_MAX];
    struct gn_link_info links[LINKS_MAX];
    struct gn_peer_sighting peers[CONTACTS_MAX + LINKS_MAX];
};

void gn_peer_history_observe(struct gn_peer_history *h, struct gn_host *host)
{
    struct sample *s = malloc(sizeof *s);
    size_t len = 0;

    if (!s)
        return;
    const size_t contacts = gn_overlay_peers(gn_host_overlay(host), s->contacts, CONTACTS_MAX);
    for (size_t i = 0; i < contacts && i < CONTACTS_MAX; i++) {
        const struct gn_peer_info *p = &s->contacts[i];
        /* Skip the routing table's replacement candidates, because the node does not check whether they are still
         * online. */
        if (!p->replacement && p->last_seen != 0 && p->misses <= MISSES_MAX)
            s->peers[len++] = (struct gn_peer_sighting){p->contact.id, p->contact.addr, p->srtt_us, GN_PEER_SERVER};
    }
    const size_t links = gn_link_info_list(gn_host_links(host), s->links, LINKS_MAX);
    for (size_t i = 0; i < links && i < LINKS_MAX; i++) {
        const struct gn_link_info *l = &s->links[i];
        const enum gn_peer_reach reach = gn_addr_is_relayed(&l->peer.addr) ? GN_PEER_RELAYED : GN_PEER_CLIENT;
        s->peers[len++] = (struct gn_peer_sighting){l->peer.id, l->peer.addr, l->rtt, reach};
    }
    gn_peer_history_sample(h, s->peers, len, gn_os_clock_now());
    free(s);
}
