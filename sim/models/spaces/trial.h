/* sim/models/spaces/trial.h - the scenario `kv-history`: members of a replicated space write at the same time, are cut
 * off from each other, crash, and have clocks that differ; what their users were promised is checked.
 *
 * Life: gn_ktrial_new .. gn_ktrial_free. Threads: one owner. Purity: pure; everything follows from the options.
 *
 *     while (!gn_ktrial_is_over(t) && gn_ktrial_run(t) == GN_OK) { show progress }     a virtual second each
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
    uint32_t nodes;      /* 0 = GN_KTRIAL_NODES; 2 .. GN_KTRIAL_NODES_MAX */
    gn_time_us duration; /* 0 = GN_KTRIAL_DURATION; 2 min .. 24 h */
    uint64_t seed;
    uint64_t memory_max; /* bytes; 0 = no limit */
};

struct gn_ktrial_report {
    uint64_t seed;
    uint32_t nodes, nodes_up;
    gn_time_us virtual_us;
    uint64_t events, trace_hash, bytes;
    uint64_t writes, acknowledged, reads;
    uint64_t set, outrun; /* writes that named a version: took place, were told that it is another one */
    uint64_t ties;        /* entries that met one of the same version, of another writer */
    uint64_t talks, cut;  /* conversations that came to their end; that did not */
    uint64_t news, crashes, partitions;
    struct gn_sim_claims claims;
};

struct gn_ktrial;

/* INVALID: nodes or duration out of range. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ktrial_new(struct gn_ktrial **out, const struct gn_ktrial_options *options);
void gn_ktrial_free(struct gn_ktrial *t);
/* One virtual second more. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ktrial_run(struct gn_ktrial *t);
bool gn_ktrial_is_over(const struct gn_ktrial *t);
void gn_ktrial_report(const struct gn_ktrial *t, struct gn_ktrial_report *out);

#endif
