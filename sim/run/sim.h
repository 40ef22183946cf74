/* sim/run/sim.h - one run of a scenario or plan, with its invariant checks and metrics.
 *
 * A run must be used by one thread at a time. It never reads the real clock.
 *
 *     gn_sim_new(&sim, &options);
 *     while (!gn_sim_is_over(sim) && gn_sim_run(sim, gn_sim_now(sim) + GN_SECONDS(1)) == GN_OK) { show progress }
 *     gn_sim_report(sim, &report);
 */
#ifndef GN_SIM_RUN_SIM_H
#define GN_SIM_RUN_SIM_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"
#include "sim/report/group_stats.h"
#include "sim/report/invariants.h"
#include "sim/report/observer.h"
#include "sim/run/plan.h"
#include "sim/scenario/scenario.h"

struct gn_recorder;

#define GN_SIM_NODES_MIN 20U
/* If every group has NATs, this many nodes, and at least 1/16 of all nodes, are kept public. */
#define GN_SIM_PUBLIC_NODES_MIN 4U
#define GN_SIM_WHOLE_NODES_MIN 2U /* This minimum also applies to a scenario with groups. */
#define GN_SIM_WHOLE_NODES_MAX 1000U
#define GN_SIM_NAMES_MAX \
    32U /* The number of different operations, and of different checks, in a run of whole nodes. \
         */
#define GN_SIM_DURATION_MIN GN_MINUTES(1)
#define GN_SIM_DURATION_MAX GN_HOURS(24 * 31)
/* A value is lost if this many reads by well-connected nodes fail. After the measurement, the first reads of all values
 * are spread over one interval, and each read is repeated after that interval. */
#define GN_SIM_PROBES 4U
#define GN_SIM_PROBE_INTERVAL GN_SECONDS(30)
#define GN_SIM_VERDICT_SPAN ((GN_SIM_PROBES + 1U) * GN_SIM_PROBE_INTERVAL)
/* A node that stops after this long without a reply has failed to join. An earlier stop may just precede the reply. */
#define GN_SIM_JOIN_SILENCE GN_SECONDS(1)
/* The results of a user's operation that has failed without being sent. */
#define GN_SIM_NOT_JOINED "not joined"
#define GN_SIM_NO_VALUE "no value"
#define GN_SIM_VALUE_NONE UINT32_MAX /* The value number of an attack or an operation that concerns no value. */
#define GN_SIM_VALUE_MAX 5000U       /* Largest value in bytes. A value of this size is sent over a stream. */

struct gn_sim_options {
    const struct gn_scenario *scenario;
    const struct gn_churn_trace *trace;     /* Borrowed churn trace, if the scenario uses one. */
    const struct gn_latency_matrix *matrix; /* Borrowed latency table, if the scenario or plan needs one. */
    /* Number of nodes, from gn_sim_nodes_min to GN_TESTBED_PLACES_MAX, or 0 for the scenario's default. */
    uint32_t nodes;
    uint64_t seed;
    gn_time_us duration; /* Length of the measurement, or 0 for the scenario's default. */
    uint64_t memory_max; /* Memory limit in bytes, or 0 for no limit. */
    bool warm;           /* If true, nodes start with full routing tables instead of joining one by one. */
    /* Borrowed plan to run, or NULL. A plan replaces all fields above except `matrix` and `memory_max`. */
    const struct gn_plan *plan;
    const struct gn_testbed_watch *watch; /* Borrowed observer that is notified of every event, or NULL. */
    /* Borrowed thread pool that runs groups of nodes in parallel, or NULL to run on the calling thread. */
    const struct gn_testbed_threads *threads;
    struct gn_recorder *recorder; /* Borrowed recorder that collects data for a report, or NULL. */
    struct gn_observer observer;  /* Receives the raw data of the run. */
};

/* Statistics about the recovery from partitions. */
struct gn_sim_heals {
    uint32_t ended;
    uint32_t whole;     /* Number of times that the network fully reconnected after a partition had ended. */
    gn_time_us most_us; /* Longest time that the network needed to reconnect after a partition had ended. */
    /* Bytes sent per node while the network was reconnecting, for the partition that cost the most traffic. */
    uint64_t bytes;
};

/* Counts of the operations on mutable keys. */
struct gn_sim_key_counts {
    uint64_t writes, acknowledged;
    /* Finished reads. A fresh read returns at least the version that was acknowledged when the read started, and a
     * stale read returns an older version. All other reads found nothing or failed. */
    uint64_t reads, fresh, stale;
};

/* The operations or checks that have the same name. Only successful operations count towards the durations. */
struct gn_sim_metric {
    char name[GN_PLAN_NAME_MAX]; /* An empty name marks an unused element. */
    uint64_t count, ok;
    gn_time_us p50_us, p95_us, max_us;
};

struct gn_sim_report {
    char scenario[GN_PLAN_NAME_MAX];
    uint32_t nodes;
    uint32_t nodes_up;
    unsigned shards; /* Number of node groups (shards) that ran in parallel. */
    uint64_t seed;
    gn_time_us virtual_us; /* Virtual time so far, including the joining phase. */
    uint64_t events;
    uint64_t trace_hash;
    uint64_t bytes_per_node; /* Peak memory of the whole simulation, divided by the number of nodes. */
    struct gn_sim_claims claims;
    /* Counts of lookups during the measurement. `lookups_judged` counts those whose result was checked. A lookup is
     * not checked if its node stopped or was the only server, or if the run ended first. A checked lookup that
     * neither succeeded nor failed returned the wrong node. */
    uint64_t lookups_started, lookups_succeeded, lookups_judged;
    uint64_t lookups_failed; /* Checked lookups that ended with an error, such as a timeout. */
    uint64_t lookups_died, lookups_alone;
    uint64_t lookups_unjoined; /* Lookups that were skipped during a first attempt to join that did not fail. */
    uint64_t lookups_early;    /* Lookups during the warm-up, which no other metric includes. */
    uint64_t lookups_exact;    /* Lookups that returned all 16 closest nodes. */
    bool is_recovery_untested; /* The plan sets `recover`, but no lookup was checked after the latest fault. */
    bool has_empty_crash;      /* A crash has selected none of the running nodes. */
    gn_time_us p50_us, p95_us;
    /* Median and p95 of the time that a read took to receive the first copy of its value. */
    gn_time_us read_p50_us, read_p95_us;
    gn_time_us put_p50_us, put_p95_us; /* Median and p95 of the time until a put was acknowledged. */
    uint64_t mean_hops_milli;
    uint64_t traffic_bytes_per_node_s; /* Bytes sent per node per second during the measurement. */
    uint64_t traffic_for[GN_WHYS];     /* Traffic by purpose, in thousandths of a byte per node per second. */
    uint64_t puts_started, gets_started, gets_succeeded;
    uint64_t puts_died, gets_died; /* Operations whose node stopped before the result. */
    uint64_t gets_skipped;         /* Gets that had no value to read, although the latest put had not failed. */
    uint64_t not_started; /* Queued operations that never started, because their node stopped or the time ran out. */
    struct gn_sim_key_counts keys;
    struct gn_sim_heals heals;
    gn_time_us duration_us; /* Requested length of the measurement. */
    gn_time_us warm_up_us;  /* How long churn ran before the measurement. */
    bool warm;
    struct gn_testbed_net net; /* The network parameters at the start of the run. */
    /* An enum gn_testbed_fidelity. The counters on the next line are copied from struct gn_testbed_totals. */
    uint32_t fidelity;
    uint64_t rekeys, retries, repeated, agreed, epochs, unsealed, forged;
    struct gn_testbed_streams streams; /* QUIC counters, which are zero unless the fidelity is `quic`. */
    uint64_t stream_queries;
    uint32_t hostile; /* Number of hostile nodes. */
    uint64_t hostile_asked, hostile_swallowed, hostile_denied, density_alarms;
    uint64_t values_acknowledged, values_lost;
    /* Values that were acknowledged before the first node stopped during the measurement, and the number of those that
     * were lost or orphaned. */
    uint64_t values_before_crash, values_before_crash_gone;
    uint64_t values_expired; /* Acknowledged values that expired before they were lost or orphaned. */
    /* Counted at the end of the run over the k closest nodes of every value: the copies that exist, and the copies
     * that should exist. */
    uint64_t replicas_there, replicas_wanted;
    uint64_t values_orphaned; /* Values that were lost because all nodes that stored them crashed and none returned. */
    uint64_t burst_lost, overflowed, narrowed, nat_refused, slept; /* Dropped packets, by cause. */
    uint64_t disk_errors, disk_forgotten, disk_torn, disk_rotten, disk_spared;
    uint64_t starts, stops, sent, lost, duplicated, corrupted, refused, cut;
    /* Only whole nodes have these metrics. `measured` covers the operations that [workload] measure selects. */
    struct gn_sim_metric operations[GN_SIM_NAMES_MAX], checks[GN_SIM_NAMES_MAX], measured;
    struct gn_group_results groups;
};

struct gn_sim;

static inline uint32_t gn_sim_nodes_min(const struct gn_scenario *s)
{
    return s->net.fidelity == GN_TESTBED_WHOLE || s->groups_len > 0 ? GN_SIM_WHOLE_NODES_MIN : GN_SIM_NODES_MIN;
}

/* Computes the plan header for these options. Returns GN_E_INVALID if the node count or the duration is out of
 * range. */
GN_MUST_CHECK enum gn_err gn_sim_head(struct gn_plan_head *out, const struct gn_sim_options *options);
/* Creates a run. Returns GN_E_INVALID if the options are out of range or unusable, and GN_E_NO_MEMORY if allocation
 * fails. */
GN_MUST_CHECK enum gn_err gn_sim_new(struct gn_sim **out, const struct gn_sim_options *options);
void gn_sim_free(struct gn_sim *s);
/* Runs until the virtual time `until`, counted from the start of the run, or until the run ends. Returns
 * GN_E_NO_MEMORY if the memory limit is reached. gn_sim_report still works after that error. */
GN_MUST_CHECK enum gn_err gn_sim_run(struct gn_sim *s, gn_time_us until);
gn_time_us gn_sim_now(const struct gn_sim *s);
/* Returns the number of node groups (shards) that run in parallel. It is 1 for a run with hostile nodes, an observer
 * or real encryption. */
unsigned gn_sim_shards(const struct gn_sim *s);
/* Returns the virtual time at which the measurement starts. */
gn_time_us gn_sim_begins(const struct gn_sim *s);
/* Returns the number of events processed so far. */
uint64_t gn_sim_events(const struct gn_sim *s);
gn_time_us gn_sim_end(const struct gn_sim *s);
bool gn_sim_is_over(const struct gn_sim *s);
/* Returns the invariant results so far. The pointer is valid until the next call of gn_sim_run. */
const struct gn_sim_claims *gn_sim_claims(const struct gn_sim *s);
void gn_sim_report(struct gn_sim *s, struct gn_sim_report *out);
/* Records the final routing tables and graph for the report. Call it once, after the run has finished or was
 * stopped. Also reports the unfinished operations to the observer. */
void gn_sim_record_end(struct gn_sim *s);

#endif
