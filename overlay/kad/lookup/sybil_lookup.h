/* overlay/kad/lookup/sybil_lookup.h - side lookups, which find the honest nodes near a target that a Sybil cluster
 * surrounds.
 *
 * An attacker can hide a value by creating more than k ids that are closer to its key than any honest node. Every
 * query for the key then returns only the attacker's nodes. A lookup that finds improbably many close nodes
 * therefore looks up two more ids, in parts of the key's region away from the cluster. It then queries the nodes
 * that those lookups found.
 *
 * The defence follows arXiv 2307.12212. arXiv 2505.01139 shows that looking up only the target is not enough.
 */
#ifndef GN_OVERLAY_KAD_LOOKUP_SYBIL_LOOKUP_H
#define GN_OVERLAY_KAD_LOOKUP_SYBIL_LOOKUP_H

#include <stdint.h>

#include "overlay/kad/lookup/lookup.h"

struct gn_sybil_lookup {
    /* The running auxiliary lookup, which searches around the suspected Sybil cluster, or NULL. */
    struct gn_lookup *lookup;
    uint8_t started;
    bool crowded; /* Improbably many nodes are close to the target. */
};

/* Tests the result of the main lookup `l` for a Sybil cluster. If it finds one, sets `crowded` and logs a warning. */
void gn_sybil_lookup_detect(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_lookup *l);
/* Starts the next auxiliary lookup around a target that a Sybil cluster surrounds. Returns false if no more are
 * needed or memory runs out. */
bool gn_sybil_lookup_widen(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_lookup *l);
/* Advances the auxiliary lookup, and merges its nodes into the main lookup `l` when it finishes. Returns true while
 * an auxiliary lookup is running. */
bool gn_sybil_lookup_pump(struct gn_kad *k, struct gn_sybil_lookup *b, struct gn_lookup *l);
/* Returns true if the auxiliary lookup could not send a query, so gn_sybil_lookup_pump must be called again soon. */
bool gn_sybil_lookup_is_starved(const struct gn_sybil_lookup *b);
/* These functions handle a reply or a timeout in the auxiliary lookup. `reply` is NULL if it was invalid. Call
 * gn_sybil_lookup_pump afterwards. */
void gn_sybil_lookup_replied(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_call *call,
                             const struct gn_msg_reply *reply);
void gn_sybil_lookup_stalled(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_call *call);
void gn_sybil_lookup_end(struct gn_kad *k, struct gn_sybil_lookup *b);

#endif
