/* sim/world/users.h - the interface of the simulated users, who act on the nodes and are notified of faults. */
#ifndef GN_SIM_WORLD_USERS_H
#define GN_SIM_WORLD_USERS_H

#include <stdint.h>

#include "base/time.h"
#include "sim/run/action.h"

struct action {
    uint32_t at_ms;
    const struct verb *verb;
    uint32_t args[GN_ACTION_OPTIONS_MAX]; /* In the order of the verb's parameters. */
    bool is_packet_fault;                 /* Set during the run if the action took effect and can drop packets. */
    uint64_t hits;                        /* The packets that the fault has dropped. */
};

/* A table of verbs ends with an entry that has no name. */
struct verb {
    const char *name;
    void (*run)(struct action *a);
    /* A first parameter named "node" is the node of the plan's entry. */
    struct gn_action_option parameters[GN_ACTION_OPTIONS_MAX + 1U];
};

/* A promise that has not been fulfilled yet. */
struct problem {
    const char *invariant;
    char detail[400];
};

struct users {
    const struct verb *verbs;
    /* These three functions may be NULL. `backup_at` is the time at which the restored backup was made. */
    void (*node_started)(unsigned node);
    void (*node_restored)(unsigned node, gn_time_us backup_at);
    void (*power_lost)(unsigned node);
    /* Called repeatedly after the last fault has ended, until it returns true or the time is up. May be NULL. */
    bool (*check)(struct problem *out);
};

#endif
