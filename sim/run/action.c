/* sim/run/action.c - the table of plan actions, and the function that executes each action. */
#include "sim/run/action.h"

#include <string.h>

#include "base/check.h"
#include "sim/run/state.h"

static const char *const start_words[] = {
    [GN_START_FRESH] = "fresh",
    [GN_START_AGAIN] = "again",
    NULL,
};

/* The names in gn_plan_net_fields, in the same order. */
static const char *const net_words[] = {"loss",       "duplicate",    "reorder",         "corrupt",    "jitter",
                                        "latency",    "burst-gap",    "burst",           "burst-loss", "up",
                                        "down",       "queue",        "narrow",          "mtu",        "nat-timeout",
                                        "nat-rebind", "nat-preserve", "nat-hairpin",     "disk-slow",  "disk-delay",
                                        "disk-error", "disk-forget",  "disk-torn",       "disk-spare", "fidelity",
                                        "k",          "alpha",        "replicas",        "slow",       "timeout",
                                        "refresh",    "region1",      "region2",         "region3",    "region4",
                                        "region5",    "region6",      "no-key-transfer", "private",    NULL};

/* These lists follow the order of enum gn_groups_kind, enum gn_adversary_kind and enum gn_nat_kind. */
static const char *const split_words[] = {"islands", "one-way", "flapping", "clogged", "chain", NULL};
static const char *const hostile_words[] = {"dropper", "eclipse", "poison", "replay", "flood", NULL};
static_assert(sizeof hostile_words / sizeof *hostile_words == GN_ADVERSARY_KINDS + 1U, "every kind must have a name");

static const char *const nat_words[] = {"none",    "full-cone", "address", "port", "symmetric",
                                        "carrier", "blocked",   "open",    NULL};
static const char *const key_words[] = {[GN_KEY_WRITE] = "write", [GN_KEY_DELETE] = "delete", NULL};
static const char *const end_words[] = {[GN_END_LEAVE] = "leave", [GN_END_CRASH] = "crash", NULL};
static const char *const disk_words[] = {[GN_DISK_FULL] = "full", [GN_DISK_FREE] = "free", NULL};

static_assert(sizeof split_words / sizeof *split_words == GN_GROUPS_KINDS + 1U, "every kind must have a name");
static_assert(sizeof nat_words / sizeof *nat_words == GN_NAT_KINDS + 1U, "every kind must have a name");

static enum gn_err run_start(struct gn_sim *s, const struct gn_plan_entry *e)
{
    return gn_testbed_is_up(s->testbed, e->place) || gn_testbed_is_hostile(s->testbed, e->place)
               ? GN_OK
               : gn_sim_start(s, e->place, e->word == GN_START_FRESH);
}

static enum gn_err run_crash(struct gn_sim *s, const struct gn_plan_entry *e)
{
    if (gn_testbed_is_up(s->testbed, e->place)) {
        gn_sim_crash(s, e->place);
    }
    return GN_OK;
}

static enum gn_err run_leave(struct gn_sim *s, const struct gn_plan_entry *e)
{
    if (gn_testbed_is_up(s->testbed, e->place)) {
        gn_sim_leave(s, e->place);
    }
    return GN_OK;
}

struct gn_groups gn_action_groups(const struct gn_plan_entry *e, gn_time_us now)
{
    struct gn_groups groups = {0};

    if (e->act == GN_ACTION_SPLIT) {
        gn_groups_make(&groups, (enum gn_groups_kind)e->word, (unsigned)e->args[0],
                       (uint32_t)(e->args[1] > 0 ? e->args[1] : GN_SECONDS(1)), now);
    } else if (e->act == GN_ACTION_SEVER) {
        gn_groups_sever(&groups, (uint32_t)e->args[0] - 1U, e->args[1] > 0 ? (uint32_t)e->args[1] - 1U : GN_GROUPS_ALL,
                        now);
    } else if (e->act == GN_ACTION_CUT) {
        gn_groups_make(&groups, GN_GROUPS_ISLANDS, 2, 0, now);
    }
    return groups;
}

static enum gn_err run_cut(struct gn_sim *s, const struct gn_plan_entry *e)
{
    struct gn_groups groups = gn_action_groups(e, gn_testbed_now(s->testbed));

    gn_sim_cut(s, e->act == GN_ACTION_HEAL ? NULL : &groups);
    return GN_OK;
}

static enum gn_err run_isolation(struct gn_sim *s, const struct gn_plan_entry *e)
{
    if (e->args[0] <= s->head.population.len) {
        gn_sim_isolate(s, (uint32_t)e->args[0] - 1U, e->act == GN_ACTION_ISOLATE);
    }
    return GN_OK;
}

static enum gn_err run_nat(struct gn_sim *s, const struct gn_plan_entry *e)
{
    s->has_nats = true;
    return gn_testbed_is_up(s->testbed, e->place) ? GN_OK
                                                  : gn_testbed_set_nat(s->testbed, e->place, (enum gn_nat_kind)e->word);
}

static enum gn_err run_clock(struct gn_sim *s, const struct gn_plan_entry *e)
{
    s->has_clock_jumps |= e->act == GN_ACTION_JUMP;
    gn_sim_disturbed(s);
    /* The deadlines of the node's running operations were computed with the old clock, so those operations are not
     * checked. */
    gn_sim_op_excuse(s, e->place);
    return e->act == GN_ACTION_DRIFT ? gn_testbed_drift(s->testbed, e->place, (int32_t)(int64_t)e->args[0])
                                     : gn_testbed_jump(s->testbed, e->place, (int64_t)e->args[0]);
}

static enum gn_err run_sleep(struct gn_sim *s, const struct gn_plan_entry *e)
{
    enum gn_clock_sleep sleep = e->act == GN_ACTION_FREEZE ? GN_CLOCK_FROZEN : GN_CLOCK_SUSPENDED;

    return gn_testbed_is_up(s->testbed, e->place) ? gn_sim_sleep(s, e->place, sleep, e->args[0]) : GN_OK;
}

static enum gn_err run_disk(struct gn_sim *s, const struct gn_plan_entry *e)
{
    gn_testbed_set_full(s->testbed, e->place, e->word == GN_DISK_FULL);
    return GN_OK;
}

static enum gn_err run_rot(struct gn_sim *s, const struct gn_plan_entry *e)
{
    return gn_testbed_rot(s->testbed, e->place, e->args[0]);
}

static enum gn_err run_reseed(struct gn_sim *s, const struct gn_plan_entry *e)
{
    gn_testbed_reseed(s->testbed, e->args[0]);
    return GN_OK;
}

/* Starts a hostile node at an unoccupied node index. Does nothing if the value to attack was never stored. */
static enum gn_err run_hostile(struct gn_sim *s, const struct gn_plan_entry *e)
{
    bool here = gn_testbed_is_up(s->testbed, e->place) || gn_testbed_is_hostile(s->testbed, e->place);

    return here ? GN_OK : gn_sim_hostile(s, e->place, (enum gn_adversary_kind)e->word, (uint32_t)e->args[0]);
}

static enum gn_err run_net(struct gn_sim *s, const struct gn_plan_entry *e)
{
    const struct gn_plan_net_field *field = &gn_plan_net_fields[e->word];
    struct gn_testbed_net net = s->head.net;

    gn_plan_net_set(&net, field, (uint32_t)(e->args[0] < field->most ? e->args[0] : field->most));
    if (!gn_testbed_net_is_usable(&net) || net.fidelity == GN_TESTBED_WHOLE) {
        /* Skip this change of the network parameters, because no node could work with the result. */
        return GN_OK;
    }
    s->head.net = net;
    for (uint32_t i = 0; i < s->head.population.len; i++) {
        gn_plan_net_set(&s->head.population.nets[i], field, gn_plan_net_get(&net, field));
    }
    gn_testbed_set_net(s->testbed, &s->head.net);
    gn_testbed_set_population(s->testbed, &s->head.population);
    gn_sim_disturbed(s);
    return GN_OK;
}

static enum gn_err run_lookup(struct gn_sim *s, const struct gn_plan_entry *e)
{
    return gn_sim_lookup(s, e->place, e->args[0]);
}

static enum gn_err run_put(struct gn_sim *s, const struct gn_plan_entry *e)
{
    return gn_sim_put(s, e->place, (uint32_t)e->args[0], (size_t)e->args[1]);
}

static enum gn_err run_get(struct gn_sim *s, const struct gn_plan_entry *e)
{
    return gn_sim_get(s, e->place, (uint32_t)e->args[0]);
}

static enum gn_err run_read_all(struct gn_sim *s, const struct gn_plan_entry *e)
{
    (void)e;
    return gn_sim_read_all(s);
}

static enum gn_err run_read_key(struct gn_sim *s, const struct gn_plan_entry *e)
{
    if (e->at == s->head.work_end) {
        s->not_started++;
        return GN_OK;
    }
    return gn_sim_read_key(s, (uint32_t)e->args[0]);
}

const struct gn_action gn_actions[GN_ACTIONS] = {
    [GN_ACTION_START] = {"start",
                         "starts a new node, or restarts the previous node with this number from its saved data",
                         GN_ACTION_NODE, .words = start_words, .run = run_start},
    [GN_ACTION_CRASH] = {"crash", "crashes the node without notifying its peers", GN_ACTION_FAULT,
                         .args = {[GN_CRASH_LASTING] = {"lasting", GN_SHAPE_FLAG, 0, 1}}, .run = run_crash},
    [GN_ACTION_CUT] = {"cut", "partitions the network into two halves", GN_ACTION_FAULT, .worldwide = true,
                       .run = run_cut},
    [GN_ACTION_HEAL] = {"heal", "ends the partition", GN_ACTION_FAULT, .worldwide = true, .run = run_cut},
    [GN_ACTION_NET] = {"net", "changes a network parameter for all nodes", GN_ACTION_FAULT, .worldwide = true,
                       .words = net_words, .args = {{"to", GN_SHAPE_NUMBER, 0, UINT32_MAX}}, .run = run_net},
    [GN_ACTION_LOOKUP] = {"lookup", "looks up an id that starts with the given 8 bytes", GN_ACTION_WORK,
                          .args = {{"target", GN_SHAPE_HEX, 0, 0}}, .run = run_lookup},
    [GN_ACTION_PUT] = {"put", "stores a value of the given size; values are numbered in chronological order",
                       GN_ACTION_WORK,
                       .args = {{"value", GN_SHAPE_NUMBER, 0, UINT32_MAX},
                                {"bytes", GN_SHAPE_NUMBER, 1, GN_SIM_VALUE_MAX}},
                       .run = run_put},
    [GN_ACTION_GET] = {"get", "reads a value, or a random value if the given value is unacknowledged or expired",
                       GN_ACTION_WORK, .args = {{"value", GN_SHAPE_NUMBER, 0, UINT32_MAX}}, .run = run_get},
    [GN_ACTION_READ_ALL] = {"read-all", "reads every acknowledged value within 30 seconds", GN_ACTION_WORK,
                            .worldwide = true, .run = run_read_all},
    [GN_ACTION_LEAVE] = {"leave", "shuts the node down after it has saved its routing table", GN_ACTION_FAULT,
                         .run = run_leave},
    [GN_ACTION_SPLIT] = {"split", "partitions the network into the given number of groups", GN_ACTION_FAULT,
                         .worldwide = true, .words = split_words,
                         .args = {{"groups", GN_SHAPE_NUMBER, 2, GN_GROUPS_MAX},
                                  {"time", GN_SHAPE_TIME, 0, UINT32_MAX}},
                         .run = run_cut},
    [GN_ACTION_NAT] = {"nat", "places the next node that starts with this number behind a NAT", GN_ACTION_FAULT,
                       .words = nat_words, .run = run_nat},
    [GN_ACTION_DRIFT] = {"drift", "makes the node's clocks run fast by the given parts per million", GN_ACTION_FAULT,
                         .args = {{"ppm", GN_SHAPE_SIGNED, 0, GN_CLOCK_DRIFT_MAX}}, .run = run_clock},
    [GN_ACTION_JUMP] = {"jump", "moves the node's wall clock forward by the given microseconds", GN_ACTION_FAULT,
                        .args = {{"us", GN_SHAPE_SIGNED, 0, GN_HOURS(24 * 365)}}, .run = run_clock},
    [GN_ACTION_FREEZE] = {"freeze", "pauses the node's process for the given time; incoming packets are queued",
                          GN_ACTION_FAULT, .args = {{"for", GN_SHAPE_TIME, 1, GN_HOURS(24 * 14)}}, .run = run_sleep},
    [GN_ACTION_SUSPEND] = {"suspend", "suspends the machine for the given time; incoming packets are lost",
                           GN_ACTION_FAULT, .args = {{"for", GN_SHAPE_TIME, 1, GN_HOURS(24 * 14)}}, .run = run_sleep},
    [GN_ACTION_DISK] = {"disk", "fills the node's disk, or frees it again", GN_ACTION_FAULT, .words = disk_words,
                        .run = run_disk},
    [GN_ACTION_ROT] = {"rot", "flips one bit of a stored record; the argument selects the bit", GN_ACTION_FAULT,
                       .args = {{"draw", GN_SHAPE_HEX, 0, 0}}, .run = run_rot},
    [GN_ACTION_HOSTILE] = {"hostile", "starts a hostile node that is closer to the given value than any honest node",
                           GN_ACTION_FAULT, .words = hostile_words,
                           .args = {{"value", GN_SHAPE_NUMBER, 0, GN_SIM_VALUE_NONE}}, .run = run_hostile},
    [GN_ACTION_SEVER] = {"sever", "disconnects a region from another region. The argument 0 means all other regions",
                         GN_ACTION_FAULT, .worldwide = true,
                         .args = {{"region", GN_SHAPE_NUMBER, 1, GN_REGIONS_MAX},
                                  {"from", GN_SHAPE_NUMBER, 0, GN_REGIONS_MAX}},
                         .run = run_cut},
    [GN_ACTION_RESEED] = {"reseed", "changes the random seed, so that later losses, delays and node decisions differ",
                          GN_ACTION_FAULT, .worldwide = true, .args = {{"branch", GN_SHAPE_NUMBER, 0, UINT32_MAX}},
                          .run = run_reseed},
    [GN_ACTION_QUEUE_PUT] = {"queue-put", "appends a put to the node's queue of operations", GN_ACTION_WORK,
                             .args = {{"value", GN_SHAPE_NUMBER, 0, UINT32_MAX},
                                      {"bytes", GN_SHAPE_NUMBER, 1, GN_SIM_VALUE_MAX}},
                             .run = gn_sim_enqueue},
    [GN_ACTION_QUEUE_GET] = {"queue-get", "appends a get to the node's queue of operations", GN_ACTION_WORK,
                             .args = {{"value", GN_SHAPE_NUMBER, 0, UINT32_MAX}}, .run = gn_sim_enqueue},
    [GN_ACTION_QUEUE_KEY] = {"queue-key", "appends the next version of a mutable key to the node's queue of operations",
                             GN_ACTION_WORK, .words = key_words,
                             .args = {{"key", GN_SHAPE_NUMBER, 0, GN_PLAN_KEYS_MAX - 1U}}, .run = gn_sim_enqueue},
    [GN_ACTION_QUEUE_END] = {"queue-end", "stops the node when the earlier operations in its queue have finished",
                             GN_ACTION_WORK, .words = end_words, .run = gn_sim_enqueue},
    [GN_ACTION_READ_KEY] = {"read-key", "reads a mutable key on a random node other than its owner", GN_ACTION_WORK,
                            .worldwide = true, .args = {{"key", GN_SHAPE_NUMBER, 0, GN_PLAN_KEYS_MAX - 1U}},
                            .run = run_read_key},
    [GN_ACTION_ISOLATE] = {"isolate", "cuts a group off from all other nodes; groups are numbered from 1",
                           GN_ACTION_FAULT, .worldwide = true,
                           .args = {{"group", GN_SHAPE_NUMBER, 1, GN_POPULATION_MAX}}, .run = run_isolation},
    [GN_ACTION_RECONNECT] = {"reconnect", "ends the isolation of a group", GN_ACTION_FAULT, .worldwide = true,
                             .args = {{"group", GN_SHAPE_NUMBER, 1, GN_POPULATION_MAX}}, .run = run_isolation},
};

bool gn_action_find(uint16_t *out, const struct gn_plan *p, struct gn_slice name)
{
    for (*out = 0; p->actions ? p->actions[*out].name != NULL : *out < GN_ACTIONS; ++*out) {
        if (gn_slice_eq(name, gn_slice_str(gn_action_of(p, *out)->name))) {
            return true;
        }
    }
    return false;
}

struct gn_slice gn_action_choice(const struct gn_action_option *option, uint64_t value)
{
    const char *word = option->choices;

    for (; word && value > 0; value--) {
        word = strchr(word, '|');
        word = word ? word + 1 : NULL;
    }
    return word ? gn_slice_of(word, strcspn(word, "|")) : gn_slice_str("");
}

/* Each of an entry's two arguments holds three options, as the digits of a number with these bases. */
static uint64_t option_base(const struct gn_action_option *option)
{
    return option->choices ? strlen(option->choices) : option->most + UINT64_C(1);
}

void gn_action_pack(struct gn_plan_entry *e, const struct gn_action *a, const uint32_t *values)
{
    uint64_t units[2] = {1, 1};

    e->args[0] = e->args[1] = 0;
    for (size_t i = 0; a->options[i].name; i++) {
        const uint64_t base = option_base(&a->options[i]);
        GN_CHECK(i < GN_ACTION_OPTIONS_MAX && values[i] < base && units[i / 3U] <= UINT64_MAX / base);
        e->args[i / 3U] += values[i] * units[i / 3U];
        units[i / 3U] *= base;
    }
}

void gn_action_unpack(uint32_t *values, const struct gn_action *a, const struct gn_plan_entry *e)
{
    uint64_t rest[2] = {e->args[0], e->args[1]};

    for (size_t i = 0; i < GN_ACTION_OPTIONS_MAX && a->options[i].name; i++) {
        values[i] = (uint32_t)(rest[i / 3U] % option_base(&a->options[i]));
        rest[i / 3U] /= option_base(&a->options[i]);
    }
}

static bool arg_fits(const struct gn_action_arg *arg, uint64_t value)
{
    switch (arg->shape) {
    case GN_SHAPE_NONE:
        return value == 0;
    case GN_SHAPE_NUMBER:
    case GN_SHAPE_FLAG:
    case GN_SHAPE_TIME:
        return value >= arg->least && value <= arg->most;
    case GN_SHAPE_SIGNED:
        return (value >> 63U ? 0 - value : value) <= arg->most;
    case GN_SHAPE_HEX:
        return true;
    }
    return false;
}

bool gn_action_is_valid(const struct gn_plan_entry *e, uint32_t nodes)
{
    size_t words = 0;

    if (e->act >= GN_ACTIONS || e->place >= nodes) {
        return false;
    }
    const struct gn_action *a = &gn_actions[e->act];
    while (a->words && a->words[words]) {
        words++;
    }
    return (a->words ? e->word < words : e->word == 0) && !(a->worldwide && e->place != 0) &&
           arg_fits(&a->args[0], e->args[0]) && arg_fits(&a->args[1], e->args[1]);
}
