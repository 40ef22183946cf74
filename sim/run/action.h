/* sim/run/action.h - the actions that a plan can contain, with their names, arguments and functions.
 *
 * To add a fault, add a name to enum gn_action_id, a row to gn_actions, and a generator that puts the action into
 * plans (sim/run/generate.c). Printing, parsing, replay and shrinking are all driven by the row. In a plan file, an
 * entry consists of a time, a node slot, the action's name, an optional keyword and the arguments:
 *
 *     312.500000 17 nat symmetric
 *     315.000000 17 put value=0 bytes=258
 */
#ifndef GN_SIM_RUN_ACTION_H
#define GN_SIM_RUN_ACTION_H

#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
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
    GN_ACTION_LEAVE, /* Add new actions at the end, because the workload's random numbers depend on the action ids. */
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
    GN_ACTION_QUEUE_PUT,
    GN_ACTION_QUEUE_GET,
    GN_ACTION_QUEUE_KEY,
    GN_ACTION_QUEUE_END,
    GN_ACTION_READ_KEY,
    GN_ACTION_ISOLATE,
    GN_ACTION_RECONNECT,
    GN_ACTIONS,
};

/* Categories of actions. The shrinker tries to remove them in this order. */
enum gn_action_kind {
    GN_ACTION_FAULT, /* A component fails or recovers. */
    GN_ACTION_NODE,  /* A node starts. */
    GN_ACTION_WORK,  /* A node performs a lookup, put or get. */
};

enum gn_action_shape {
    GN_SHAPE_NONE,   /* The argument is unused. */
    GN_SHAPE_NUMBER, /* A decimal number from `least` to `most`. */
    GN_SHAPE_SIGNED, /* A decimal number from -`most` to `most`, stored in two's complement. */
    GN_SHAPE_HEX,    /* Any 16 hexadecimal digits. */
    GN_SHAPE_FLAG,   /* The argument's name alone stands for 1, and its absence for 0. It must be the last word. */
    GN_SHAPE_TIME,   /* Seconds with six decimal places. `least` and `most` are in microseconds. */
};

struct gn_action_arg {
    const char *name;
    enum gn_action_shape shape;
    uint64_t least, most;
};

/* An argument that may be omitted, and is then 0. The shrinker does not change it. */
struct gn_action_option {
    const char *name;
    uint32_t most;
    const char *choices; /* Words separated by '|', which stand for 0, 1 and so on. NULL for a number. */
};
#define GN_ACTION_OPTIONS_MAX 6U

struct gn_action {
    const char *name;
    const char *line; /* Human-readable description of the action. */
    enum gn_action_kind kind;
    bool worldwide;           /* True if the action affects the whole network instead of one node. */
    const char *const *words; /* NULL-terminated list of allowed keywords, or NULL if the action has none. */
    struct gn_action_arg args[2];
    const struct gn_action_option *options; /* NULL, or a list that replaces `args` and ends with a NULL name. */
    enum gn_err (*run)(struct gn_sim *s, const struct gn_plan_entry *e);
};

enum gn_action_start_word { GN_START_FRESH, GN_START_AGAIN };
/* The argument of `crash` that keeps a whole node off when the other stopped machines start after the measurement. */
#define GN_CRASH_LASTING 1U
enum gn_action_key_word { GN_KEY_WRITE, GN_KEY_DELETE };
enum gn_action_end_word { GN_END_LEAVE, GN_END_CRASH };
enum gn_action_disk_word { GN_DISK_FULL, GN_DISK_FREE };

extern const struct gn_action gn_actions[GN_ACTIONS];

static inline const struct gn_action *gn_action_of(const struct gn_plan *p, size_t act)
{
    return &(p->actions ? p->actions : gn_actions)[act];
}
/* Stores the index of the plan's action with this name. Returns false if the name is unknown. */
bool gn_action_find(uint16_t *out, const struct gn_plan *p, struct gn_slice name);
/* Returns the word of an option's value, or an empty slice if the option has no such word. */
struct gn_slice gn_action_choice(const struct gn_action_option *option, uint64_t value);
/* These two functions convert between the values of an action's options and the `args` of an entry. */
void gn_action_pack(struct gn_plan_entry *e, const struct gn_action *a, const uint32_t *values);
void gn_action_unpack(uint32_t *values, const struct gn_action *a, const struct gn_plan_entry *e);
/* Returns the partition that the entry starts at the time `now`. The result is zeroed for any other entry. */
struct gn_groups gn_action_groups(const struct gn_plan_entry *e, gn_time_us now);
/* Returns true if the entry's node index, keyword and arguments are within the limits of its action. */
bool gn_action_is_valid(const struct gn_plan_entry *e, uint32_t nodes);

#endif
