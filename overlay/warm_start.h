/* overlay/warm_start.h - lets the simulator initialize a node's DHT state as if the node had been running for hours. */
#ifndef GN_OVERLAY_WARM_START_H
#define GN_OVERLAY_WARM_START_H

#include <stdint.h>

#include "base/time.h"

struct gn_overlay;

/* Sets the estimate of the network size, as if recent lookups had measured `nodes` DHT servers. */
void gn_overlay_assume_size(struct gn_overlay *o, uint32_t nodes, gn_time_us now);

#endif
