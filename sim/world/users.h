/* sim/world/users.h - the interface of the simulated users, who act on the nodes and are notified of faults. */
#ifndef GN_SIM_WORLD_USERS_H
#define GN_SIM_WORLD_USERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/time.h"

#define PARAMETERS_MAX 6U

struct parameter {
    const char *name;
    unsigned max;
    const char *choices; /* Words separated by '|', which stand for 0, 1 and so on. NULL for a number. */
};

struct action {
    uint32_t at_ms;
    const struct verb *verb;
    unsigned args[PARAMETERS_MAX]; /* In the order of the verb's parameters. */
    bool is_packet_fault;          /* Set during the run if the action took effect and can drop packets. */
    uint64_t hits;                 /* The packets that the fault has dropped. */
};

/* A table of verbs ends with an entry that has no name. */
struct verb {
    const char *name;
    void (*run)(struct action *a);
    struct parameter parameters[PARAMETERS_MAX];
};

/* A promise that has not been fulfilled yet. */
struct problem {
    const char *invariant;
    char detail[400];
};

struct users {
    const struct verb *verbs;
    /* These three functions may be NULL. `backup_at` is the time at which the restored backup was requested. */
    void (*node_started)(unsigned node);
    void (*node_restored)(unsigned node, gn_time_us backup_at);
    void (*power_lost)(unsigned node);
    /* Called repeatedly after the last fault has ended, until it returns true or the time is up. May be NULL. */
    bool (*check)(struct problem *out);
};

#endif
