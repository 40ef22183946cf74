/* overlay/gossip/eviction.h - keeps the frames of all topics within the engine's budget.
 *
 * This is rule 8 of broadcast.c. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_EVICTION_H
#define GN_OVERLAY_GOSSIP_EVICTION_H

#include "overlay/gossip/core.h"

/* Evicts frames until the others fit. An eviction can cause deliveries, so a large excess takes several steps. */
void gn_gossip_eviction_run(struct gn_gossip_core *core);

#endif
