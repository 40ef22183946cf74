/* sim/scenario/scenario.h - what the network, its nodes and its users do; the scenarios that are built in.
 *
 * Life: constants and plain values. Threads: any. Purity: pure.
 *
 * A scenario is a row of the table here, or a file (sim/scenario/parse.h) that names the same knobs.
 */
#ifndef GN_SIM_SCENARIO_SCENARIO_H
#define GN_SIM_SCENARIO_SCENARIO_H

#include <stdbool.h>
#include <stdint.h>

#include "base/time.h"
#include "sim/adversary/adversary.h"
#include "sim/scenario/churn.h"
#include "sim/world/world.h"

#define GN_SCENARIO_NAME_MAX 32U
#define GN_SCENARIO_LINE_MAX 160U
#define GN_SCENARIO_PATH_MAX 256U

/* A time in the measured part. */
struct gn_scenario_time {
    uint32_t percent; /* of its duration; else */
    gn_time_us at;    /* since its beginning */
};

/* What a run must show at its end; 0: it need not. Shares in ppm. */
struct gn_scenario_pass {
    uint32_t lookups_right; /* at least; of those that were judged */
    uint32_t reads_found;
    uint32_t values_kept;
    gn_time_us lookup_p50; /* at most */
    gn_time_us lookup_p95;
    uint32_t traffic; /* at most; bytes of a node in a second */
};

#define GN_SCENARIO_AUTO GN_TIME_NEVER

struct gn_scenario {
    char name[GN_SCENARIO_NAME_MAX];
    char line[GN_SCENARIO_LINE_MAX]; /* what it is, for `sim list` */
    uint32_t nodes;                  /* defaults of --nodes and --duration */
    gn_time_us duration;
    gn_time_us recover; /* so long after the last fault lookups may go wrong; GN_TIME_NEVER: always */
    bool calm;          /* nothing fails: every lookup hears of all of the k closest */

    gn_time_us lookup_every; /* mean time between two lookups of one node; 0 = none */
    gn_time_us put_every;    /* mean time between two values stored by one node; 0 = none */
    gn_time_us get_every;    /* mean time between two values read by one node */

    struct gn_world_net net;                 /* what goes wrong everywhere */
    char latency_file[GN_SCENARIO_PATH_MAX]; /* net.latency is a matrix: read by the caller */

    struct gn_churn churn;
    gn_time_us warm_up;                    /* of churn; GN_SCENARIO_AUTO: gn_churn_warm_up */
    char trace_file[GN_SCENARIO_PATH_MAX]; /* of churn: read by the caller */
    uint32_t cluster_percent;              /* of the places are empty until cluster_at, */
    struct gn_scenario_time cluster_at;
    gn_time_us cluster_over; /* and are taken within this time */
    uint32_t crash_percent;  /* so many crash at once */
    struct gn_scenario_time crash_at;
    gn_time_us restart_over; /* all nodes are restarted, one after the other, within this time; 0 = not */
    struct gn_scenario_time restart_at;
    gn_time_us restart_down; /* each is away for so long */

    gn_time_us cut_for; /* so long the network is in pieces, for a quarter of the duration at most; 0 = not */
    struct gn_scenario_time cut_at;
    uint32_t cut_kind;   /* enum gn_groups_kind */
    uint32_t cut_groups; /* 2 .. GN_GROUPS_MAX */
    gn_time_us cut_time; /* of flapping and clogged links */
    uint32_t cut_varies; /* kind, groups and time follow from the seed, and it lasts for a minute to cut_for */

    uint32_t gone_region; /* from 1, as the next two; 0: none: all its nodes crash */
    struct gn_scenario_time gone_at;
    gn_time_us gone_for;     /* then they are back */
    uint32_t severed_region; /* cut off, but alive: */
    uint32_t severed_from;   /* from this one; 0: from all others */
    struct gn_scenario_time severed_at;
    gn_time_us severed_for;

    struct gn_scenario_pass pass;

    uint32_t nat_percent[GN_NAT_KINDS]; /* of the places, by kind; the rest has no NAT */

    uint32_t clock_percent; /* of the places have clocks that are wrong: */
    uint32_t drift_ppm;     /* by at most so much too fast or too slow, */
    gn_time_us jump;        /* and set by at most so much at clock_at */
    struct gn_scenario_time clock_at;
    gn_time_us freeze_every; /* mean time between two sleeps of one node; 0 = none */
    gn_time_us freeze_for;
    gn_time_us suspend_every;
    gn_time_us suspend_for;

    uint32_t full_percent; /* of the disks are full */
    struct gn_scenario_time full_at;
    gn_time_us full_for;
    gn_time_us rot_every; /* mean time between two bits that turn over on one disk; 0 = never */

    uint32_t hostile_kind;    /* enum gn_adversary_kind; of the last places, a third at most: */
    uint32_t hostile_percent; /* so many have random ids; */
    uint32_t sybils;          /* so many cluster around each of */
    uint32_t sybil_keys;      /* the first values that were put */
    struct gn_scenario_time hostile_at;
};

extern const struct gn_scenario gn_scenarios[]; /* ended by an empty name */

/* NULL: there is none of this name. */
const struct gn_scenario *gn_scenario_find(const char *name);
/* A time as time since the beginning of a measured part of this duration; never after its end. */
gn_time_us gn_scenario_when(const struct gn_scenario_time *t, gn_time_us duration);

#endif
