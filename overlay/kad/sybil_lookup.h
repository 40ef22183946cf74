/* overlay/kad/sybil_lookup.h - lookups beside a target that a cluster of nodes crowds.
 *
 * Life: embedded in an operation; gn_sybil_lookup_end frees what it holds. Threads: one owner. Purity: pure.
 *
 * An attacker that wants to hide or to own a value needs the nodes nearest to it, so it makes ids there, more than k,
 * nearer than any honest one. A node that is asked for the target then names that cluster and no other node, and the
 * honest ones of the region are not even heard of. So a lookup that finds more nodes than chance allows looks for two
 * ids beside the target, in the halves of its region that the cluster is not in, and asks the nodes of the region that
 * it learns of (arXiv 2307.12212; that looking for the target alone does not help: arXiv 2505.01139).
 */
#ifndef GN_OVERLAY_KAD_SYBIL_LOOKUP_H
#define GN_OVERLAY_KAD_SYBIL_LOOKUP_H

#include <stdbool.h>
#include <stdint.h>

#include "overlay/kad/lookup.h"

struct gn_sybil_lookup {
    struct gn_lookup *lookup; /* the one that runs; owned; NULL: none */
    uint8_t started;
    bool crowded; /* more nodes are near the target than chance allows */
};

/* The lookup `l` of the target is over: sets `crowded`, and tells the log. */
void gn_sybil_lookup_detect(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_lookup *l);
/* Begins the next lookup beside a crowded target. False: none is needed any more, or there is no memory. */
bool gn_sybil_lookup_widen(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_lookup *l);
/* Goes on with it; when it is over its nodes join `l`. True: one is running. */
bool gn_sybil_lookup_pump(struct gn_kad *k, struct gn_sybil_lookup *b, struct gn_lookup *l);
/* A query of it could not be sent now: pump again soon. */
bool gn_sybil_lookup_is_starved(const struct gn_sybil_lookup *b);
/* `reply` NULL: the answer was false. Pump afterwards, as after gn_sybil_lookup_stalled. */
void gn_sybil_lookup_replied(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_call *call,
                             const struct gn_msg_reply *reply);
void gn_sybil_lookup_stalled(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_call *call);
void gn_sybil_lookup_end(struct gn_kad *k, struct gn_sybil_lookup *b);

#endif
