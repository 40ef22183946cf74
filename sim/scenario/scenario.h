/* sim/scenario/scenario.h - a scenario: the network, workload, churn and faults of a simulation.
 *
 * A scenario is either built in or read from a file (sim/scenario/parse.h). Both forms have the same settings.
 */
#ifndef GN_SIM_SCENARIO_SCENARIO_H
#define GN_SIM_SCENARIO_SCENARIO_H

#include <stdint.h>

#include "base/time.h"
#include "sim/adversary/adversary.h"
#include "sim/models/gossip/trial.h"
#include "sim/run/plan.h"
#include "sim/scenario/churn.h"
#include "sim/scenario/trace.h"
#include "sim/testbed/testbed.h"

#define GN_SCENARIO_NAME_MAX 32U
#define GN_SCENARIO_LINE_MAX 160U
#define GN_SCENARIO_PATH_MAX 256U

/* A point in time during the measurement. */
struct gn_scenario_time {
    uint32_t percent; /* Percentage of the measurement's duration, or 0 to use `at`. */
    gn_time_us at;    /* Time since the start of the measurement. */
};

/* The size of a crash. At least one of the fields is 0. */
struct gn_scenario_amount {
    uint32_t percent; /* The share of the running nodes. */
    uint32_t nodes;
};

/* The share that a latency limit implies for its operations, and the value of a share of 0% that waives this rule. */
#define GN_SCENARIO_IMPLIED_PPM 950000U
#define GN_SCENARIO_WAIVED UINT32_MAX

/* The criteria that a run must meet to pass. A criterion of 0 is not checked. */
struct gn_scenario_pass {
    uint32_t lookups_right; /* This field and the next four are minimum success rates, in parts per million. */
    uint32_t reads_found;
    uint32_t puts_ok;
    uint32_t values_kept;
    uint32_t reads_fresh;
    gn_time_us lookup_p50; /* Upper limits for the median and the p95 of the lookup latency. */
    gn_time_us lookup_p95;
    gn_time_us read_p95, put_p95; /* Upper limits for the p95 of the successful reads and puts. */
    uint32_t traffic;             /* Maximum bytes sent per node per second. */
    uint32_t operations_ok;       /* The minimum success rate of the operations on whole nodes, in parts per million. */
    gn_time_us operation_p95;
};

enum gn_scenario_renew { GN_SCENARIO_RENEW, GN_SCENARIO_ONCE };

enum gn_scenario_then { GN_SCENARIO_STAY, GN_SCENARIO_STOP, GN_SCENARIO_CRASH };

/* Many puts and gets that a few nodes issue as fast as they can. */
struct gn_scenario_burst {
    uint32_t puts; /* Number of values that all writers together put, or 0 for none. */
    struct gn_scenario_time at;
    uint32_t writers;
    uint32_t bytes;       /* Size of each value. */
    uint32_t then;        /* An enum gn_scenario_then, which says how a writer ends after its last put. */
    uint32_t concurrency; /* Operations that one writer, reader or owner of keys runs concurrently. */
    uint32_t gets;        /* Number of gets of one reader, or 0 for none. */
    struct gn_scenario_time gets_at;
};

/* Mutable keys that one node writes and later changes, and that other nodes then read. */
struct gn_scenario_keys {
    uint32_t count; /* Number of keys, or 0 for none. */
    struct gn_scenario_time at, update_at, read_at;
    uint32_t delete_percent; /* Percentage of the keys that the update deletes instead of replacing. */
};

/* The settings that only a group has. Its events add to those of the whole network. */
struct gn_scenario_own {
    uint32_t location; /* The index of a city, or of a row of the latency table, plus 1. 0 means random locations. */
    struct gn_scenario_time gone_at, cut_at, crash_at, restart_at;
    gn_time_us gone_for, cut_for;
    struct gn_scenario_amount crash;
    gn_time_us restart_over, restart_down;
    char options[GN_PLAN_PATH_MAX]; /* The settings that whole nodes get after those of [nodes]. */
};

#define GN_SCENARIO_WORK_DEFAULTS \
    .own = {.gone_at = {.percent = 25}, \
            .cut_at = {.percent = 25}, \
            .crash_at = {.percent = 25}, \
            .restart_at = {.percent = 25}}, \
    .burst = {.at = {.percent = 10}, .writers = 1, .bytes = 256, .concurrency = 64, .gets_at = {.percent = 75}}, \
    .keys = {.update_at = {.percent = 25}, .read_at = {.percent = 75}}, \
    .workload = {.percent = 100, .settle = GN_MINUTES(2)}, \
    .topic = {GN_GTRIAL_DEFAULTS, .talk_per_s = 1, .reach_ppm = 1000000, .lowest_ppm = 1000000}

#define GN_SCENARIO_AUTO GN_TIME_NEVER

#define GN_SCENARIO_GROUPS_MAX (GN_POPULATION_MAX - 1U)
#define GN_SCENARIO_OTHER "other" /* The name under which the nodes outside all groups are reported. */

/* Nodes with their own settings (sim/scenario/group.h). */
struct gn_scenario_group {
    char name[GN_POPULATION_NAME_MAX];
    uint32_t nodes, nodes_ppm; /* The size as a number or as a share of all nodes. At least one of them is 0. */
    bool is_rest;              /* The group has the nodes that the other groups leave over, and both sizes are 0. */
    unsigned line;             /* The line of the file to which errors about the whole group refer. */
    /* These fields replace those of the scenario, and include the inherited values. `pass` is not inherited. */
    uint32_t nat_percent[GN_NAT_KINDS];
    struct gn_testbed_net net;
    gn_time_us lookup_every, put_every, get_every;
    uint32_t value_bytes;
    struct gn_churn churn;
    struct gn_scenario_pass pass;
    struct gn_scenario_own own;
};

struct gn_scenario {
    char name[GN_SCENARIO_NAME_MAX];
    char line[GN_SCENARIO_LINE_MAX]; /* One-line description that `sim list` prints. */
    uint32_t nodes;                  /* Defaults for --nodes and --duration. */
    gn_time_us duration;
    gn_time_us recover; /* Grace period after a fault in which lookups may fail. GN_TIME_NEVER disables the check. */
    bool calm;          /* If true, there are no faults, and every lookup must learn of all k closest nodes. */

    gn_time_us lookup_every; /* Mean time between the lookups of one node, or 0 for no lookups. */
    gn_time_us put_every;    /* Mean time between the puts of one node, or 0 for no puts. */
    gn_time_us get_every;    /* Mean time between the gets of one node, or 0 for no gets. */
    uint32_t value_bytes;    /* Size of the values of `put_every`, or 0 for mixed sizes. */
    uint32_t providers;      /* 1 if puts and gets use provider records instead of values. */
    uint32_t renew;          /* An enum gn_scenario_renew. */
    gn_time_us ttl;          /* Lifetime of a record, or 0 for the longest possible lifetime. */
    struct gn_scenario_burst burst;
    struct gn_scenario_keys keys;
    struct gn_plan_workload workload;

    struct gn_testbed_net net;               /* Network and disk parameters that apply to all nodes. */
    char latency_file[GN_SCENARIO_PATH_MAX]; /* Path of the latency table, which the caller must load. */

    struct gn_churn churn;
    gn_time_us warm_up; /* How long churn runs before the measurement. GN_SCENARIO_AUTO uses gn_churn_warm_up. */
    char trace_file[GN_SCENARIO_PATH_MAX]; /* Path of the churn trace, which the caller must load. */
    gn_time_us trace_from;                 /* The time in the trace at which the measurement starts. */
    uint32_t spares_none;                  /* 1 if churn can also stop the bootstrap node of whole nodes. */
    uint32_t cluster_percent;              /* Percentage of nodes that join late, as a flash crowd at `cluster_at`. */
    struct gn_scenario_time cluster_at;
    gn_time_us cluster_over;         /* The flash crowd joins within this time. */
    struct gn_scenario_amount crash; /* The nodes that crash simultaneously at `crash_at`. */
    struct gn_scenario_time crash_at;
    gn_time_us restart_over; /* Duration of a rolling restart of all nodes, or 0 for no restart. */
    struct gn_scenario_time restart_at;
    gn_time_us restart_down; /* How long each node is down during the rolling restart. */

    gn_time_us cut_for; /* Duration of the partition, or 0 for none. gn_scenario_longest_cut applies a limit. */
    struct gn_scenario_time cut_at;
    uint32_t cut_kind;   /* An enum gn_groups_kind. */
    uint32_t cut_groups; /* Number of groups in the partition, 2 to GN_GROUPS_MAX. */
    /* For a flapping partition, how long it stays on and off in turn. For a clogged partition, the extra delay of
     * packets between groups. */
    gn_time_us cut_time;
    /* If set, the seed chooses the kind of partition and a duration from one minute to `cut_for`. */
    uint32_t cut_varies;

    /* Region whose nodes all crash at `gone_at`. Regions are numbered from 1, and 0 means none. */
    uint32_t gone_region;
    struct gn_scenario_time gone_at;
    gn_time_us gone_for;     /* Duration of the regional outage. */
    uint32_t severed_region; /* Region that is disconnected while its nodes keep running, or 0 for none. */
    uint32_t severed_from;   /* Region from which `severed_region` is disconnected, or 0 for all other regions. */
    struct gn_scenario_time severed_at;
    gn_time_us severed_for;

    struct gn_scenario_pass pass;

    /* Percentage of nodes behind each kind of NAT. The remaining nodes have no NAT. */
    uint32_t nat_percent[GN_NAT_KINDS];

    uint32_t clock_percent; /* Percentage of nodes whose clocks drift and jump. */
    uint32_t drift_ppm;     /* Maximum clock drift in either direction, in parts per million. */
    gn_time_us jump;        /* Maximum jump of the wall clock in either direction, applied at `clock_at`. */
    struct gn_scenario_time clock_at;
    gn_time_us freeze_every; /* Mean time between the freezes of one node, or 0 for no freezes. */
    gn_time_us freeze_for;
    gn_time_us suspend_every;
    gn_time_us suspend_for;

    uint32_t full_percent; /* Percentage of disks that become full at `full_at`. */
    struct gn_scenario_time full_at;
    gn_time_us full_for;
    gn_time_us rot_every; /* Mean time between bit flips on one disk, or 0 for no bit flips. */

    /* The behaviour of the hostile nodes (enum gn_adversary_kind). Hostile nodes have the highest node indexes. */
    uint32_t hostile_kind;
    uint32_t hostile_percent; /* Percentage of nodes that are hostile and have random ids. */
    /* Number of Sybil nodes around each attacked key. Sybil nodes make up at most a third of all nodes. */
    uint32_t sybils;
    uint32_t sybil_keys; /* Number of attacked keys. The attack targets the first values that are put. */
    struct gn_scenario_time hostile_at;

    /* If true, the scenario simulates a topic instead of the DHT. Use gn_scenario_topic to get its complete settings.
     */
    bool is_topic;
    struct gn_gtrial_scenario topic;

    struct gn_scenario_own own; /* This field has its defaults, except in the result of gn_group_as_scenario. */
    uint32_t groups_len;
    struct gn_scenario_group groups[GN_SCENARIO_GROUPS_MAX];
};

extern const struct gn_scenario gn_scenarios[]; /* The built-in scenarios. The last row has an empty name. */

/* The built-in study of whole nodes. It is the text of a scenario file, because only the parser derives groups. */
#define GN_SCENARIO_TEAM "team"
extern const char gn_scenario_team[];

/* Returns the built-in scenario with this name, or NULL if the name is unknown. */
const struct gn_scenario *gn_scenario_find(const char *name);
/* Returns true for a valid name of a scenario. Such a name is safe in a path, in a terminal and in a CSV file. */
bool gn_scenario_is_name(const char *name);
/* Returns the settings of a topic scenario. The result borrows the name and the description from `s`. */
struct gn_gtrial_scenario gn_scenario_topic(const struct gn_scenario *s);
/* Returns true if the scenario puts values or provider records. */
static inline bool gn_scenario_has_values(const struct gn_scenario *s)
{
    bool found = s->put_every > 0 || s->burst.puts > 0;

    for (uint32_t i = 0; i < s->groups_len; i++) {
        found |= s->groups[i].put_every > 0;
    }
    return found;
}
/* Returns the number of nodes that drive bursts and keys. The writers have the lowest indexes. They are followed by the
 * reader, and then by the owner of the keys. Among whole nodes, the only such node is a spared bootstrap node. */
static inline uint32_t gn_scenario_drivers(const struct gn_scenario *s)
{
    return (s->burst.puts > 0 ? s->burst.writers : 0U) + (s->burst.gets > 0) + (s->keys.count > 0) +
           (s->net.fidelity == GN_TESTBED_WHOLE && !s->spares_none);
}
static inline bool gn_scenario_is_any(struct gn_scenario_amount a)
{
    return a.percent > 0 || a.nodes > 0;
}
bool gn_scenario_has_nats(const struct gn_scenario *s);
/* Converts `t` to a time since the start of a measurement that lasts `duration`. The result is at most `duration`. */
gn_time_us gn_scenario_when(const struct gn_scenario_time *t, gn_time_us duration);
/* Finds an event that the scenario schedules after its duration. Returns true and describes the event in `e` if there
 * is such an event. */
bool gn_scenario_find_late(const struct gn_scenario *s, struct gn_text_error *e);
/* Returns true, and describes the setting in `e`, if the scenario has a setting that whole nodes cannot honour. */
bool gn_scenario_find_unsupported(const struct gn_scenario *s, struct gn_text_error *e);
/* Returns the longest time that the partition can last in a measurement of `duration`. The limit leaves enough time to
 * observe the recovery. */
gn_time_us gn_scenario_longest_cut(const struct gn_scenario *s, gn_time_us duration);

#endif
