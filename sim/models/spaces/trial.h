/* sim/models/spaces/trial.h - the scenario `kv-history`, which checks the consistency of a replicated space.
 *
 * Members write concurrently while they crash, are partitioned and have skewed clocks. Each call of gn_ktrial_run
 * advances the run by one virtual second:
 *
 *     while (!gn_ktrial_is_over(t) && gn_ktrial_run(t) == GN_OK) { show progress }
 */
#ifndef GN_SIM_MODELS_SPACES_TRIAL_H
#define GN_SIM_MODELS_SPACES_TRIAL_H

#include "sim/models/spaces/history.h"

#define GN_KTRIAL_NAME "kv-history"
#define GN_KTRIAL_LINE \
    "a key-value space with concurrent writers, partitions, crashes and clock skew: its history must stay consistent"
#define GN_KTRIAL_NODES 7U
#define GN_KTRIAL_NODES_MAX 64U
#define GN_KTRIAL_DURATION GN_MINUTES(10)

struct gn_ktrial_options {
    uint32_t nodes;      /* Number of members, from 2 to GN_KTRIAL_NODES_MAX, or 0 for GN_KTRIAL_NODES. */
    gn_time_us duration; /* Virtual duration of the run, from 2 minutes to 7 days, or 0 for GN_KTRIAL_DURATION. */
    uint64_t seed;
    uint64_t memory_max; /* Memory limit in bytes, or 0 for no limit. */
};

struct gn_ktrial_report {
    uint64_t seed;
    uint32_t nodes, nodes_up;
    gn_time_us virtual_us;
    uint64_t events, trace_hash, bytes;
    uint64_t writes, acknowledged, reads;
    uint64_t set, outrun; /* Conditional writes that succeeded, and that failed with a version mismatch. */
    uint64_t ties;        /* Received entries that had the same version as another writer's stored entry. */
    uint64_t talks, cut;  /* Syncs that completed, and syncs that were interrupted. */
    uint64_t news, crashes, partitions;
    struct gn_sim_claims claims;
};

struct gn_ktrial;

/* Creates a simulation run. Returns GN_E_INVALID if the node count or duration is out of range. The only other error
 * is GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ktrial_new(struct gn_ktrial **out, const struct gn_ktrial_options *options);
void gn_ktrial_free(struct gn_ktrial *t);
/* Advances the run by one virtual second. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ktrial_run(struct gn_ktrial *t);
bool gn_ktrial_is_over(const struct gn_ktrial *t);
void gn_ktrial_report(const struct gn_ktrial *t, struct gn_ktrial_report *out);

#endif
