/* sim/run/action.h - what a plan can have done: one table of actions with their names, arguments and functions.
 *
 * Life: constants. Threads: any; the functions belong to the run that they are given. Purity: pure.
 *
 * A new fault is a name in enum gn_action_id, a row in the table, a function, and a source that puts it into plans
 * (sim/run/expand.c). Text (sim/replay/plan_text.h), replay and shrinking follow from the row:
 *
 *     312.500000 17 nat symmetric timeout=30.000000
 *     ^ at       ^  ^   ^ word    ^ args[0]
 *       place ---+  +-- action
 */
#ifndef GN_SIM_RUN_ACTION_H
#define GN_SIM_RUN_ACTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "sim/run/plan.h"

struct gn_sim;

enum gn_action_id {
    GN_ACTION_START,
    GN_ACTION_CRASH,
    GN_ACTION_CUT,
    GN_ACTION_HEAL,
    GN_ACTION_NET,
    GN_ACTION_LOOKUP,
    GN_ACTION_PUT,
    GN_ACTION_GET,
    GN_ACTION_READ_ALL,
    GN_ACTION_LEAVE, /* new ones stand at the end: draws about users are counted by number of action */
    GN_ACTION_SPLIT,
    GN_ACTION_NAT,
    GN_ACTION_DRIFT,
    GN_ACTION_JUMP,
    GN_ACTION_FREEZE,
    GN_ACTION_SUSPEND,
    GN_ACTION_DISK,
    GN_ACTION_ROT,
    GN_ACTION_HOSTILE,
    GN_ACTION_SEVER,
    GN_ACTION_RESEED,
    GN_ACTIONS,
};

/* In this order the shrinker tries to do without them. */
enum gn_action_kind {
    GN_ACTION_FAULT, /* something fails or recovers */
    GN_ACTION_NODE,  /* a node begins */
    GN_ACTION_WORK,  /* a user or the run itself wants something */
};

enum gn_action_shape {
    GN_SHAPE_NONE,   /* no argument */
    GN_SHAPE_NUMBER, /* decimal, least .. most */
    GN_SHAPE_SIGNED, /* decimal, kept as two's complement; its size is at most `most` */
    GN_SHAPE_HEX,    /* 16 digits; no limits */
    GN_SHAPE_TIME,   /* seconds with six digits after the point; least and most in microseconds */
};

struct gn_action_arg {
    const char *name;
    enum gn_action_shape shape;
    uint64_t least, most;
};

struct gn_action {
    const char *name;
    const char *line; /* for people */
    enum gn_action_kind kind;
    bool worldwide;           /* has no place */
    const char *const *words; /* ended by NULL; NULL: the action has none */
    struct gn_action_arg args[2];
    enum gn_err (*run)(struct gn_sim *s, const struct gn_plan_entry *e);
};

enum gn_action_start_word { GN_START_FRESH, GN_START_AGAIN };
enum gn_action_disk_word { GN_DISK_FULL, GN_DISK_FREE };

extern const struct gn_action gn_actions[GN_ACTIONS];

/* NULL: there is none of this name. */
const struct gn_action *gn_action_find(const char *name, size_t len);
enum gn_action_id gn_action_id(const struct gn_action *a);
/* May a run be given this? Place, word and arguments are within the limits of the row. */
bool gn_action_is_valid(const struct gn_plan_entry *e, uint32_t nodes);

#endif
