/* sim/run/sim.h - one run of a scenario: nodes join, users work, faults happen, invariants are checked, figures are
 * kept.
 *
 * Life: gn_sim_new .. gn_sim_free. Threads: one owner. Purity: pure: the caller measures real time.
 *
 *     gn_sim_new(&sim, &options);
 *     while (!gn_sim_is_over(sim) && gn_sim_run(sim, gn_sim_now(sim) + GN_SECONDS(1)) == GN_OK) { show progress }
 *     gn_sim_report(sim, &report);
 */
#ifndef GN_SIM_RUN_SIM_H
#define GN_SIM_RUN_SIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"
#include "sim/report/invariants.h"
#include "sim/run/plan.h"
#include "sim/scenario/scenario.h"

struct gn_recorder;

#define GN_SIM_NODES_MIN 20U
#define GN_SIM_DURATION_MIN GN_MINUTES(1)
#define GN_SIM_DURATION_MAX GN_HOURS(24 * 31)
#define GN_SIM_VALUE_NONE UINT32_MAX /* of a hostile node that is near no value */
#define GN_SIM_VALUE_MAX 5000U       /* bytes: such a value travels on a stream */

struct gn_sim_options {
    const struct gn_scenario *scenario;
    const struct gn_churn_trace *trace;     /* of churn, when the scenario has one; borrowed */
    const struct gn_latency_matrix *matrix; /* of latency, when the scenario or plan needs one; borrowed */
    uint32_t nodes;                         /* 0 = the scenario's; GN_SIM_NODES_MIN .. GN_WORLD_PLACES_MAX */
    uint64_t seed;
    gn_time_us duration;        /* of the measured part; 0 = the scenario's */
    uint64_t memory_max;        /* bytes; 0 = no limit */
    bool warm;                  /* begins with a network that has grown, instead of one node after the other */
    const struct gn_plan *plan; /* NULL, or what is run instead of the above but memory_max: borrowed by the run */
    const struct gn_world_watch *watch;     /* told of each event; NULL: none; borrowed */
    const struct gn_world_threads *threads; /* run parts of it at the same time; NULL: the caller does; borrowed */
    struct gn_recorder *recorder;           /* borrowed; filled for a report; NULL: none is wanted */
};

/* Partitions that ended. */
struct gn_sim_heals {
    uint32_t ended;
    uint32_t whole;     /* after so many of them all found each other again: */
    gn_time_us most_us; /* how long that took, */
    uint64_t bytes;     /* and what a node sent until then, at most */
};

struct gn_sim_report {
    char scenario[GN_PLAN_NAME_MAX];
    uint32_t nodes;
    uint32_t nodes_up;
    unsigned shards; /* parts that ran at the same time */
    uint64_t seed;
    gn_time_us virtual_us; /* so far, joining included */
    uint64_t events;
    uint64_t trace_hash;
    uint64_t bytes_per_node; /* at most, everything that the simulation holds */
    struct gn_sim_claims claims;
    /* Of the measured part. Each that was started is judged, or its node went or slept, or there was no other node;
     * those that the end of the run cut short are the rest. Of the judged ones the others named another node. */
    uint64_t lookups_started, lookups_succeeded, lookups_judged;
    uint64_t lookups_failed; /* judged, and ended without a node: timed out */
    uint64_t lookups_died, lookups_slept, lookups_alone;
    uint64_t lookups_unjoined; /* not started: their nodes were up, but had not joined */
    uint64_t lookups_early;    /* of the warm-up: in no other figure */
    uint64_t lookups_exact;    /* where nothing fails: found all of the 16 closest, though some answer late */
    gn_time_us p50_us, p95_us;
    gn_time_us read_p50_us, read_p95_us; /* until the first copy of the value came */
    uint64_t mean_hops_milli;
    uint64_t traffic_bytes_per_node_s; /* while measured */
    uint64_t traffic_for[GN_WHYS];     /* the same in thousandths of a byte, by what it was for */
    uint64_t puts_started, gets_started, gets_succeeded;
    uint64_t gets_died; /* their nodes went, or slept */
    struct gn_sim_heals heals;
    gn_time_us duration_us; /* of the measured part, as it was asked for */
    gn_time_us warm_up_us;  /* before it, in which nodes came and went */
    bool warm;
    uint32_t fidelity; /* enum gn_world_fidelity; of sealed worlds, as in struct gn_world_totals: */
    uint64_t rekeys, retries, repeated, agreed, epochs, unsealed, forged;
    struct gn_world_streams streams; /* of worlds with real QUIC */
    uint64_t stream_queries;
    uint32_t hostile; /* nodes */
    uint64_t hostile_asked, hostile_swallowed, hostile_denied, density_alarms;
    uint64_t values_acknowledged, values_lost;
    uint64_t replicas_there, replicas_wanted; /* at the end: of the k nodes closest to each value, those that hold it */
    uint64_t values_orphaned;                 /* every node that held them crashed before another one did, and none
                                               * has come back with them */
    uint64_t burst_lost, overflowed, narrowed, nat_refused, slept; /* packets, by what lies in their way */
    uint64_t disk_errors, disk_forgotten, disk_torn, disk_rotten, disk_spared;
    uint64_t starts, stops, sent, lost, duplicated, corrupted, refused, cut;
};

struct gn_sim;

/* The head of the plan that the options stand for. INVALID: nodes or duration outside of their limits. */
GN_MUST_CHECK enum gn_err gn_sim_head(struct gn_plan_head *out, const struct gn_sim_options *options);
/* INVALID: as gn_sim_head. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_sim_new(struct gn_sim **out, const struct gn_sim_options *options);
void gn_sim_free(struct gn_sim *s);
/* Runs until this virtual time, or the end. Times are since the beginning. NO_MEMORY: the limit is reached; the report
 * so far can still be read. */
GN_MUST_CHECK enum gn_err gn_sim_run(struct gn_sim *s, gn_time_us until);
gn_time_us gn_sim_now(const struct gn_sim *s);
/* How many parts of it run at the same time. One with hostile nodes, a watch or real seals has one. */
unsigned gn_sim_shards(const struct gn_sim *s);
/* When the measured part begins. */
gn_time_us gn_sim_begins(const struct gn_sim *s);
/* So far. */
uint64_t gn_sim_events(const struct gn_sim *s);
gn_time_us gn_sim_end(const struct gn_sim *s);
bool gn_sim_is_over(const struct gn_sim *s);
/* So far; borrowed until the next call of gn_sim_run. */
const struct gn_sim_claims *gn_sim_claims(const struct gn_sim *s);
void gn_sim_report(struct gn_sim *s, struct gn_sim_report *out);
/* The last of what the recorder is told: tables and graph as they are now. Once, when the run is over or given up;
 * nothing happens without a recorder. */
void gn_sim_record_end(struct gn_sim *s);

#endif
