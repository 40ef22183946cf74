/* sim/models/gossip/trial.h - scenarios of topics: members join, talk, crash, are cut off or lie; what do they hear,
 * and when?
 *
 * Life: gn_gtrial_new .. gn_gtrial_free. Threads: one owner. Purity: pure: the caller measures real time.
 *
 *     while (!gn_gtrial_is_over(t) && gn_gtrial_run(t) == GN_OK) { show progress }     a virtual second each
 */
#ifndef GN_SIM_MODELS_GOSSIP_TRIAL_H
#define GN_SIM_MODELS_GOSSIP_TRIAL_H

#include "sim/models/gossip/net.h"
#include "sim/report/invariants.h"

struct gn_gtrial_scenario {
    const char *name; /* NULL: the end of the table */
    const char *line; /* what it is, for `sim list` */
    uint32_t nodes;   /* defaults of --nodes and --duration */
    gn_time_us duration;
    uint32_t talk_per_s;        /* messages a second, of random members; 0: one */
    uint32_t churn_ppm_per_min; /* of the members crash each minute; new ones take their places */
    uint32_t crash_percent;     /* crash at once when a quarter of the time is over */
    gn_time_us cut_for;         /* then, too: the network is in two halves for so long */
    enum gn_gnet_kind hostile_kind;
    uint32_t hostile_percent;
    gn_time_us recover;  /* messages are judged when so much time has passed since the crash */
    gn_time_us within;   /* a message counts for those that got it within this time; 0: by the end of the run */
    uint32_t reach_ppm;  /* at least so many of them, on average */
    uint32_t lowest_ppm; /* and for each message */
    uint32_t copies_ppm; /* copies too many for each delivery, at most; 0: any */
};

extern const struct gn_gtrial_scenario gn_gtrial_scenarios[];
/* NULL: there is none of this name. */
const struct gn_gtrial_scenario *gn_gtrial_find(const char *name);

struct gn_gtrial_options {
    const struct gn_gtrial_scenario *scenario;
    uint32_t nodes;      /* 0 = the scenario's; 20 .. GN_GNET_PLACES_MAX */
    gn_time_us duration; /* 0 = the scenario's */
    uint64_t seed;
    uint64_t memory_max; /* bytes; 0 = no limit */
};

struct gn_gtrial_report {
    const char *scenario;
    uint64_t seed;
    uint32_t nodes, nodes_up;
    gn_time_us virtual_us;
    uint64_t events, trace_hash, bytes_per_node;
    struct gn_sim_claims claims;
    uint64_t messages;                      /* that were judged */
    uint32_t reach_mean_ppm, reach_min_ppm; /* of the honest members that were there all the time */
    uint32_t rmr_ppm;                       /* relative message redundancy: copies for each delivery, less 1 */
    uint64_t ldh_mean_milli;                /* hops of the last delivery */
    gn_time_us last_mean_us, last_max_us;   /* until the last one had it */
    uint64_t traffic_bytes_per_node_s;      /* of frames, while measured */
    uint32_t neighbours_milli, lopsided, searches, banned;
};

struct gn_gtrial;

/* INVALID: nodes or duration out of range. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gtrial_new(struct gn_gtrial **out, const struct gn_gtrial_options *options);
void gn_gtrial_free(struct gn_gtrial *t);
/* One virtual second more. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gtrial_run(struct gn_gtrial *t);
bool gn_gtrial_is_over(const struct gn_gtrial *t);
gn_time_us gn_gtrial_now(const struct gn_gtrial *t);
gn_time_us gn_gtrial_end(const struct gn_gtrial *t);
/* After the end: with the last checks. */
void gn_gtrial_report(struct gn_gtrial *t, struct gn_gtrial_report *out);

#endif
