/* sim/models/gossip/trial.h - topic scenarios, which measure message delivery under crashes, partitions and attacks.
 *
 * Each call of gn_gtrial_run advances the run by one virtual second:
 *
 *     while (!gn_gtrial_is_over(t) && gn_gtrial_run(t) == GN_OK) { show progress }
 */
#ifndef GN_SIM_MODELS_GOSSIP_TRIAL_H
#define GN_SIM_MODELS_GOSSIP_TRIAL_H

#include "sim/models/gossip/net.h"
#include "sim/report/invariants.h"
#include "sim/report/observer.h"

struct gn_gtrial_scenario {
    const char *name; /* The scenario's name. A NULL name marks the end of the table. */
    const char *line; /* One-line description that `sim list` prints. */
    uint32_t nodes;   /* Defaults for --nodes and --duration. */
    gn_time_us duration;
    /* Number of messages that random subscribers publish per second in total. */
    uint32_t talk_per_s;
    uint32_t message_bytes;
    /* Number of nodes that subscribe, or 0 for all. The other nodes are publishers (sim/models/gossip/publishers.h). */
    uint32_t subscribers;
    gn_time_us publish_every, publish_spread, publisher_stay;
    struct gn_gnet_link link;
    uint32_t churn_ppm_per_min; /* Fraction of the members that crash and are replaced each minute. */
    uint32_t crash_percent;     /* Percentage of the members that crash together, one eighth into the measurement. */
    gn_time_us cut_for; /* Duration of a partition into two halves, which starts one eighth into the measurement. */
    enum gn_gnet_kind hostile_kind;
    uint32_t hostile_percent;
    gn_time_us recover;  /* After a mass crash, only messages published at least this much later are checked. */
    gn_time_us within;   /* Deadline for delivering a message. 0 means the end of the run. */
    uint32_t reach_ppm;  /* Minimum fraction of members that a message must reach on average. */
    uint32_t lowest_ppm; /* Minimum fraction of members that every single message must reach. */
    /* Maximum allowed duplicate copies per delivered message, in parts per million, or 0 for no limit. */
    uint32_t copies_ppm;
};

#define GN_GTRIAL_DEFAULTS .message_bytes = 64, .publish_every = GN_MINUTES(2), .publisher_stay = GN_MINUTES(1)

extern const struct gn_gtrial_scenario gn_gtrial_scenarios[];
/* Returns the topic scenario with this name, or NULL if the name is unknown. */
const struct gn_gtrial_scenario *gn_gtrial_find(const char *name);

struct gn_gtrial_options {
    const struct gn_gtrial_scenario *scenario;
    uint32_t nodes;      /* Number of members, from 20 to GN_GNET_PLACES_MAX, or 0 for the scenario's default. */
    gn_time_us duration; /* Length of the measurement, or 0 for the scenario's default. */
    uint64_t seed;
    uint64_t memory_max;         /* Memory limit in bytes, or 0 for no limit. */
    struct gn_observer observer; /* Receives each message as an operation. */
};

struct gn_gtrial_report {
    const char *scenario;
    uint64_t seed;
    uint32_t nodes, nodes_up;
    gn_time_us virtual_us;
    uint64_t events, trace_hash, bytes_per_node;
    struct gn_sim_claims claims;
    uint64_t messages;      /* Number of messages whose delivery was checked. */
    uint64_t incomplete;    /* Number of those messages that a subscriber missed. */
    uint64_t retransmitted; /* Packets that were lost and sent again. */
    /* Mean and minimum fraction of members that a message reached, among the honest members that stayed up. */
    uint32_t reach_mean_ppm, reach_min_ppm;
    uint32_t rmr_ppm;        /* Relative message redundancy: copies received per delivery, minus 1. */
    uint64_t ldh_mean_milli; /* Mean of each message's highest hop count, in thousandths. */
    /* Mean and maximum time that a message took to reach the last member that received it. */
    gn_time_us last_mean_us, last_max_us;
    uint64_t traffic_bytes_per_node_s; /* Frame bytes sent per member per second during the measurement. */
    uint32_t neighbours_milli, lopsided, searches, banned;
};

struct gn_gtrial;

/* Creates a simulation run. Returns GN_E_INVALID if the node count or duration is out of range, or if there are more
 * subscribers than nodes. The only other error is GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gtrial_new(struct gn_gtrial **out, const struct gn_gtrial_options *options);
void gn_gtrial_free(struct gn_gtrial *t);
/* Advances the run by one virtual second. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gtrial_run(struct gn_gtrial *t);
bool gn_gtrial_is_over(const struct gn_gtrial *t);
gn_time_us gn_gtrial_now(const struct gn_gtrial *t);
gn_time_us gn_gtrial_end(const struct gn_gtrial *t);
/* Fills in the report. If the run is over, also performs the final invariant checks. */
void gn_gtrial_report(struct gn_gtrial *t, struct gn_gtrial_report *out);

#endif
