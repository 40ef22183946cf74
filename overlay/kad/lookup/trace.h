/* overlay/kad/lookup/trace.h - reports the steps of a lookup as events, for commands with the flag GN_CMDF_EXPLAIN. */
#ifndef GN_OVERLAY_KAD_LOOKUP_TRACE_H
#define GN_OVERLAY_KAD_LOOKUP_TRACE_H

#include "overlay/io.h"

struct gn_kad;
struct gn_lookup;

struct gn_trace_answer {
    gn_time_us rtt_us;
    unsigned contacts;
    unsigned closer; /* Number of returned contacts that were closer than every node known before. */
    bool has_value;
};

/* Emits GN_OPEV_HOP for the node in `slot` if the lookup is being traced. `answer` may be NULL. */
void gn_trace_hop(struct gn_kad *k, const struct gn_lookup *l, unsigned slot, enum gn_hop_status status,
                  const struct gn_trace_answer *answer);

#endif
