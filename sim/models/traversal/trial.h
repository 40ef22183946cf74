/* sim/models/traversal/trial.h - the scenario `home-files`, in which nodes behind NATs fetch files from random
 * peers.
 *
 * Each call of gn_rtrial_run advances the run by one virtual second:
 *
 *     while (!gn_rtrial_is_over(t) && gn_rtrial_run(t) == GN_OK) { show progress }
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
    uint32_t nodes;      /* Number of nodes, from 20 to GN_RTRIAL_NODES_MAX, or 0 for GN_RTRIAL_NODES. */
    gn_time_us duration; /* Virtual duration of the run, from 1 minute to 7 days, or 0 for GN_RTRIAL_DURATION. */
    uint64_t seed;
    uint64_t memory_max; /* Memory limit in bytes, or 0 for no limit. */
};

struct gn_rtrial_report {
    uint64_t seed;
    uint32_t nodes, homes;
    gn_time_us virtual_us;
    uint64_t events, trace_hash, bytes_per_node;
    uint32_t fetches, served, direct;  /* `direct` counts the fetches that received any data over a direct path. */
    gn_time_us first_p50, first_p95;   /* Time from the request to the first byte. */
    gn_time_us direct_p50, direct_p95; /* Time from the request to the first byte over a direct path. */
    /* The highest numbers of reservations and of relayed connections that any single relay had at one time. */
    size_t reservations_max, circuits_max;
    uint64_t relay_bytes_per_s_max; /* Most bytes that any relay forwarded in one second. */
    struct gn_sim_claims claims;
};

struct gn_rtrial;

/* Creates a simulation run. Returns GN_E_INVALID if the node count is out of range. The only other error is
 * GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_rtrial_new(struct gn_rtrial **out, const struct gn_rtrial_options *options);
void gn_rtrial_free(struct gn_rtrial *t); /* Frees the run. `t` may be NULL. */
/* Advances the run by one virtual second. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_rtrial_run(struct gn_rtrial *t);
bool gn_rtrial_is_over(const struct gn_rtrial *t);
void gn_rtrial_report(const struct gn_rtrial *t, struct gn_rtrial_report *out);

#endif
