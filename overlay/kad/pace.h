/* overlay/kad/pace.h - do we ask a node more than it answers?
 *
 * Life: embedded in struct gn_kad. Threads: one owner. Purity: pure.
 *
 * A node takes so many queries a second from one address (GN_SERVER_RATE_IP in kad/server.h), drops the rest, and bans
 * who goes on. In a small network each write goes to every node, so a flood of them would end there. We count as the
 * others do, and an operation begins when those that it will ask have room for it; one that has begun is not held up.
 * As long as all queries together would be too few for one node to mind, nothing is kept but their number.
 */
#ifndef GN_OVERLAY_KAD_PACE_H
#define GN_OVERLAY_KAD_PACE_H

#include <stdbool.h>

#include "base/addr.h"
#include "base/ratelimit.h"

struct gn_kad;

#define GN_PACE_PEERS_MAX 1024U

struct gn_pace {
    struct gn_ratelimit all;         /* half of what one node allows at once */
    struct gn_ratelimit_table *each; /* owned: the other half, by address; NULL: `all` has not run out */
    gn_time_us review_at;            /* when it may be over */
};

void gn_pace_init(struct gn_kad *k);
void gn_pace_fini(struct gn_kad *k);
/* A query goes there. */
void gn_pace_note(struct gn_kad *k, const struct gn_addr *to);
/* May an operation begin that will ask this node, once or twice? It has waited for this long: who came first comes
 * first.
 */
bool gn_pace_allows(const struct gn_kad *k, const struct gn_addr *to, gn_time_us waited);

#endif
