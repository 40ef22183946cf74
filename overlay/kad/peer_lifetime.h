/* overlay/kad/peer_lifetime.h - how long the nodes that we know last, as far as our own queries have shown.
 *
 * Life: embedded in the routing table; zeroed memory is ready. Threads: one owner. Purity: pure.
 *
 * Each query to a node that has answered before is a sample: it was silent for some time, and now it answers, or is
 * gone. Time seen by ends seen is the mean life where nodes leave at any age alike (exponential sessions); half of them
 * last ln 2 of that.
 */
#ifndef GN_OVERLAY_KAD_PEER_LIFETIME_H
#define GN_OVERLAY_KAD_PEER_LIFETIME_H

#include <stdbool.h>
#include <stdint.h>

struct gn_lifetime {
    uint32_t seen_s; /* silence of all samples, those of the nodes that had gone by half */
    uint32_t gone;
};

/* A node that had been silent for so long was asked. */
void gn_lifetime_note(struct gn_lifetime *l, uint32_t silent_s, bool gone);
/* The mean life, as far as can be told: it grows with the time in which nobody goes. */
uint32_t gn_lifetime_mean_s(const struct gn_lifetime *l);
/* Half of the nodes are gone after so many seconds. UINT32_MAX: too few have gone to tell. */
uint32_t gn_lifetime_half_s(const struct gn_lifetime *l);

#endif
