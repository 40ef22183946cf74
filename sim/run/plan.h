/* sim/run/plan.h - an explicit plan: which nodes start, crash, look up and store when, and the network that it happens
 * in.
 *
 * Life: gn_plan_init .. gn_plan_fini; heads and entries are plain values. Threads: one owner. Purity: pure.
 *
 * A scenario and a seed are expanded into a plan (sim/run/expand.h); a run does what the plan says and nothing else.
 * All that is drawn later (latencies, losses, ids) follows from the seed and counters of its own, so that an entry that
 * is left out changes nothing but what follows from it. Any selection of entries is a plan again: what cannot be done
 * any more (a crash of a node that is not up, a lookup at a place where no node is) is passed over.
 */
#ifndef GN_SIM_RUN_PLAN_H
#define GN_SIM_RUN_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/time.h"
#include "sim/world/world.h"

#define GN_PLAN_NAME_MAX 32U
#define GN_PLAN_END_MAX GN_HOURS(24 * 15) /* no plan lasts longer */
#define GN_SIM_WARM_AT GN_SECONDS(1)      /* in a warm run nodes that are up by then know each other */
#define GN_PLAN_WHY_MAX 240U

/* Something that is done at a time, by the action `act` (sim/run/action.h), which knows what word and args mean. */
struct gn_plan_entry {
    gn_time_us at;  /* since the beginning of the run */
    uint32_t place; /* 0 when the action is worldwide */
    uint16_t act;   /* enum gn_action_id */
    uint16_t word;  /* number of one of the action's words; 0 when it has none */
    uint64_t args[2];
};

_Static_assert(sizeof(struct gn_plan_entry) == 32, "plans of big worlds are held in memory");

/* What a run is, apart from what happens in it. Times are since the beginning of the run. */
struct gn_plan_head {
    char scenario[GN_PLAN_NAME_MAX];
    uint64_t seed;
    uint32_t nodes;      /* places; a shrunk plan starts nodes at some of them */
    gn_time_us begin;    /* of the measured part */
    gn_time_us warm_up;  /* so long before it nodes come and go already */
    gn_time_us work_end; /* nothing new is asked after this */
    gn_time_us end;      /* a run that was broken off may have ended before the others */
    struct gn_world_net net;
    gn_time_us recover; /* as in struct gn_scenario */
    bool calm;
    bool keep_tables; /* nodes that come back find their saved tables */
    bool warm;        /* the first nodes know each other, as in a network that has grown long ago */
};

/* The parameters of the network that a plan names: all of struct gn_world_net, each a uint32_t. */
struct gn_plan_net_field {
    const char *name;
    size_t offset; /* in struct gn_world_net */
    uint32_t most;
};
extern const struct gn_plan_net_field gn_plan_net_fields[]; /* ended by a name of NULL */

uint32_t gn_plan_net_get(const struct gn_world_net *net, const struct gn_plan_net_field *field);
void gn_plan_net_set(struct gn_world_net *net, const struct gn_plan_net_field *field, uint32_t value);

/* What came of a plan when it was run; all zero: it was not. */
struct gn_plan_result {
    uint64_t hash;     /* of the trace */
    uint64_t violated; /* invariants */
    gn_time_us failed_at;
    char invariant[GN_PLAN_NAME_MAX]; /* the first one violated; empty: none */
    char why[GN_PLAN_WHY_MAX];
};

struct gn_plan {
    const struct gn_alloc *alloc;
    char build[GN_PLAN_NAME_MAX]; /* of the program that wrote it */
    struct gn_plan_head head;
    struct gn_plan_result result;
    struct gn_plan_entry *entries; /* in the order of time */
    size_t len;
    size_t cap;
};

/* An empty plan. Borrows alloc until gn_plan_fini. */
void gn_plan_init(struct gn_plan *p, const struct gn_alloc *alloc);
void gn_plan_fini(struct gn_plan *p);
/* Appends: not earlier than the last one (checked). NO_MEMORY: the plan is unchanged. */
GN_MUST_CHECK enum gn_err gn_plan_add(struct gn_plan *p, const struct gn_plan_entry *e);
/* How many places ever have a node. NO_MEMORY gives SIZE_MAX. */
size_t gn_plan_places(const struct gn_plan *p);

#endif
