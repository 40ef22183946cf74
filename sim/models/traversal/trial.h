/* sim/models/traversal/trial.h - the scenario `home-files`: most nodes are at home, and strangers fetch from each
 * other.
 *
 * Life: gn_rtrial_new .. gn_rtrial_free. Threads: one owner. Purity: as sim/models/traversal/lab.h.
 *
 *     while (!gn_rtrial_is_over(t) && gn_rtrial_run(t) == GN_OK) { show progress }     a virtual second each
 */
#ifndef GN_SIM_MODELS_TRAVERSAL_TRIAL_H
#define GN_SIM_MODELS_TRAVERSAL_TRIAL_H

#include "sim/models/traversal/lab.h"
#include "sim/report/invariants.h"

#define GN_RTRIAL_NAME "home-files"
#define GN_RTRIAL_LINE \
    "91% of the nodes are behind various NATs and fetch files from random peers: every fetch must succeed"
#define GN_RTRIAL_NODES 1000U
#define GN_RTRIAL_NODES_MAX 10000U
#define GN_RTRIAL_DURATION GN_MINUTES(5)

struct gn_rtrial_options {
    uint32_t nodes;      /* 0 = GN_RTRIAL_NODES; 20 .. GN_RTRIAL_NODES_MAX */
    gn_time_us duration; /* 0 = GN_RTRIAL_DURATION; 1 min .. 7 days */
    uint64_t seed;
    uint64_t memory_max; /* bytes; 0 = no limit */
};

struct gn_rtrial_report {
    uint64_t seed;
    uint32_t nodes, homes;
    gn_time_us virtual_us;
    uint64_t events, trace_hash, bytes_per_node;
    uint32_t fetches, served, direct;      /* direct: for a part of them at least */
    gn_time_us first_p50, first_p95;       /* from the request to the first byte */
    gn_time_us direct_p50, direct_p95;     /* to the first byte over a direct path */
    size_t reservations_max, circuits_max; /* of any one relay, at any time */
    uint64_t relay_bytes_per_s_max;        /* over a second */
    struct gn_sim_claims claims;
};

struct gn_rtrial;

/* INVALID: nodes or duration out of range. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_rtrial_new(struct gn_rtrial **out, const struct gn_rtrial_options *options);
void gn_rtrial_free(struct gn_rtrial *t); /* NULL is fine */
/* One virtual second more. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_rtrial_run(struct gn_rtrial *t);
bool gn_rtrial_is_over(const struct gn_rtrial *t);
void gn_rtrial_report(const struct gn_rtrial *t, struct gn_rtrial_report *out);

#endif
