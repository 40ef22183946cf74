/* sim/run/plan.h - a plan: the network parameters of a run, and the list of starts, faults and operations in it.
 *
 * A scenario and a random seed are expanded into a plan (sim/run/expand.h), and a run executes only that plan. Later
 * random choices, such as latencies, losses and ids, have their own counters, so removing an entry changes only the
 * effects of that entry. Any subset of the entries is a valid plan. An entry that has become impossible, such as the
 * crash of a node that is down, is skipped.
 */
#ifndef GN_SIM_RUN_PLAN_H
#define GN_SIM_RUN_PLAN_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "sim/testbed/testbed.h"

#define GN_PLAN_NAME_MAX 32U
#define GN_PLAN_END_MAX GN_HOURS(24 * 15) /* Maximum virtual duration of a plan. */
#define GN_SIM_WARM_AT \
    GN_SECONDS(1) /* When a run skips the joining phase (a warm start), the nodes that are up at this time get full \
                     routing tables. */
#define GN_PLAN_CONCURRENCY_MAX 1024U
#define GN_PLAN_KEYS_MAX 10000U /* Maximum number of mutable keys. */
#define GN_PLAN_WHY_MAX 240U
#define GN_PLAN_PATH_MAX 256U

/* One action at one point in time. The action (sim/run/action.h) defines the meaning of `word` and `args`. */
struct gn_plan_entry {
    gn_time_us at;  /* Virtual time since the start of the run. */
    uint32_t place; /* Index of the node that the action applies to, or 0 if the action affects the whole network. */
    uint16_t act;   /* An enum gn_action_id. */
    uint16_t word;  /* Index into the action's keywords, or 0 if the action has no keywords. */
    uint64_t args[2];
};

static_assert(sizeof(struct gn_plan_entry) == 32,
              "a plan entry must stay small, because large plans are held in memory");

/* The settings that only whole nodes have. */
struct gn_plan_workload {
    char
        program[GN_PLAN_PATH_MAX]; /* The path of a Python file, the name of a built-in workload, or an empty string. */
    char arguments[GN_PLAN_PATH_MAX];
    char options[GN_PLAN_PATH_MAX]; /* The nodes' settings, as NAME=VALUE words. */
    char measure[GN_PLAN_NAME_MAX]; /* The operation that sweeps and pass criteria use, or an empty string for all. */
    gn_time_us settle;              /* Time between the end of the faults and the program's final checks. */
    uint32_t percent;               /* Percentage of the machines that run the program. */
};

/* The settings of a run, without its entries. Times are relative to the start of the run. */
struct gn_plan_head {
    char scenario[GN_PLAN_NAME_MAX];
    uint64_t seed;
    uint32_t nodes;      /* Number of node indexes. A shrunk plan may leave some indexes unused. */
    gn_time_us begin;    /* Start of the measurement. */
    gn_time_us warm_up;  /* How long churn runs before `begin`. */
    gn_time_us work_end; /* No new operations start after this time. */
    gn_time_us end;      /* End of the run. It can be earlier than `begin` or `work_end` if the run was stopped. */
    struct gn_testbed_net net;
    struct gn_population population;
    char group_options[GN_POPULATION_MAX][GN_PLAN_PATH_MAX]; /* The further settings of each group's whole nodes. */
    gn_time_us recover;                                      /* Grace period after a fault in which lookups may fail. */
    gn_time_us ttl;       /* Lifetime of the records that are put, or 0 for the longest possible lifetime. */
    uint32_t concurrency; /* Number of queued operations that one node runs concurrently. 0 means 1. */
    struct gn_plan_workload workload;
    bool calm;
    bool keep_tables; /* If true, a node that restarts loads its saved routing table. */
    bool providers;   /* If true, puts and gets use provider records instead of values. */
    bool once;        /* If true, a publisher does not renew its records, and losing a record violates no invariant. */
    bool warm;        /* If true, the initial nodes start with full routing tables. */
};

/* Describes one uint32_t field of struct gn_testbed_net, so that plans can refer to the field by name. */
struct gn_plan_net_field {
    const char *name;
    size_t offset; /* Offset of the field in struct gn_testbed_net. */
    uint32_t most;
};
/* The network parameters that a plan can set. The last row has a NULL name. */
extern const struct gn_plan_net_field gn_plan_net_fields[];

uint32_t gn_plan_net_get(const struct gn_testbed_net *net, const struct gn_plan_net_field *field);
void gn_plan_net_set(struct gn_testbed_net *net, const struct gn_plan_net_field *field, uint32_t value);
/* Returns true if each group has its own value of the field at this offset in struct gn_testbed_net. */
bool gn_plan_net_is_per_group(size_t offset);
/* Returns true for a valid name of a group. Such a name is safe in a path, in HTML and in a CSV file. */
bool gn_plan_is_group_name(struct gn_slice name);
#define GN_PLAN_GROUP_NAME_RULE "a letter, followed by up to 30 letters, digits, - or _"

/* The result of running a plan. All fields are zero if the plan has not been run. */
struct gn_plan_result {
    uint64_t hash;     /* Hash of all events of the run. Identical runs have the same hash. */
    uint64_t violated; /* Number of failed invariant checks. */
    gn_time_us failed_at;
    char invariant[GN_PLAN_NAME_MAX]; /* Name of the first violated invariant, or an empty string. */
    char why[GN_PLAN_WHY_MAX];
};

struct gn_plan {
    const struct gn_alloc *alloc;
    /* NULL for gn_actions, or the caller's own table, which ends with a row without a name. Such a plan can be parsed,
     * printed and shrunk, and all of its header fields are optional. */
    const struct gn_action *actions;
    char build[GN_PLAN_NAME_MAX]; /* Build id of the program that wrote the plan. */
    struct gn_plan_head head;
    struct gn_plan_result result;
    struct gn_plan_entry *entries; /* Entries in chronological order. */
    size_t len;
    size_t cap;
};

/* Initializes an empty plan. Borrows `alloc` until gn_plan_fini. */
void gn_plan_init(struct gn_plan *p, const struct gn_alloc *alloc);
void gn_plan_fini(struct gn_plan *p);
/* Appends an entry, which must not be earlier than the last entry. After GN_E_NO_MEMORY the plan is unchanged. */
GN_MUST_CHECK enum gn_err gn_plan_add(struct gn_plan *p, const struct gn_plan_entry *e);
/* Returns the number of distinct node indexes at which the plan starts a node, or SIZE_MAX if allocation fails. */
size_t gn_plan_places(const struct gn_plan *p);

#endif
