/* sim/run/generate.c - one generator function for each kind of plan entry. */
#include "sim/run/generate.h"

#include "base/check.h"
#include "base/minmax.h"
#include "sim/engine/draw.h"
#include "sim/run/action.h"
#include "sim/run/state.h"
#include "sim/scenario/group.h"

#define JOIN_LEAST GN_SECONDS(30)
#define JOIN_EACH GN_MS(3)
#define VALUE_MIN 32U
#define VALUE_SPAN 900U

/* Each kind of fault passes its own counter value to gn_draw, so that the random choices are independent. Counter 0
 * selects a node's partition group. */
#define DRAW_CRASH 1U
#define DRAW_NAT 2U
#define DRAW_CLOCK 3U
#define DRAW_FULL 6U
#define DRAW_CUT 7U /* The random choices for a partition use this counter value and the next four. */
#define DRAW_BACK 12U
#define DRAW_LEAVE 13U
#define DRAW_GROUP_CRASH 14U
#define DRAW_GROUP_BACK 15U
/* Nodes that should initially be offline leave within the first 1 / LEAVE_WITHIN of the warm-up. */
#define LEAVE_WITHIN 4U
/* First gn_draw counter value for freezes and suspends, which each use a range of 2^33 values. */
#define DRAW_SLEEP (UINT64_C(1) << 33U)
#define DRAW_ROT (UINT64_C(1) << 35U)

static uint64_t draw_fault(const struct gn_generator_view *v, uint32_t place, uint64_t counter)
{
    return gn_draw(v->head.seed, place, GN_DRAW_FAULT, counter);
}

static const struct gn_scenario_group *settings_of(const struct gn_generator_view *v, uint32_t place)
{
    return v->groups[gn_population_find(&v->head.population, place)];
}

static gn_time_us plan_time(const struct gn_generator_view *v, const struct gn_scenario_time *t)
{
    return v->head.begin + gn_scenario_when(t, v->head.work_end - v->head.begin);
}

/* Selects exactly `percent` of all nodes. */
static bool is_chosen(const struct gn_generator_view *v, uint32_t place, uint64_t counter, uint32_t percent)
{
    return percent > 0 &&
           gn_draw_rank(draw_fault(v, 0, counter), place, v->head.nodes) < gn_draw_share(v->head.nodes, percent);
}

/* ---- Churn ---- */

gn_time_us gn_generator_join_span(uint32_t nodes, bool warm)
{
    return warm ? GN_SIM_WARM_AT : JOIN_LEAST + nodes * JOIN_EACH;
}

static bool returns_with_disk(const struct gn_churn *c)
{
    return c->session.kind != GN_DISTRIBUTION_NEVER && c->fresh_percent < 100;
}

bool gn_generator_keeps_tables(const struct gn_scenario *s)
{
    bool back = returns_with_disk(&s->churn);

    for (uint32_t i = 0; i < s->groups_len; i++) {
        const struct gn_scenario_group *g = &s->groups[i];
        back |= returns_with_disk(&g->churn) || g->own.restart_over > 0 || g->own.gone_for > 0;
    }
    return back || s->restart_over > 0 || s->gone_region > 0 || s->trace_file[0] != '\0';
}

gn_time_us gn_generator_warm_up(const struct gn_scenario *s)
{
    gn_time_us by_itself = s->trace_file[0] == '\0' ? gn_churn_warm_up(&s->churn) : 0;

    for (uint32_t i = 0; i < s->groups_len; i++) {
        by_itself = gn_time_max(by_itself, gn_churn_warm_up(&s->groups[i].churn));
    }
    return by_itself > 0 && s->warm_up != GN_SCENARIO_AUTO ? s->warm_up : by_itself;
}

/* Returns the time at which nodes start to leave and return. */
static gn_time_us churn_begins(const struct gn_generator_view *v)
{
    return v->head.begin - v->head.warm_up;
}

/* Returns the number of Sybil nodes around each attacked key. */
static uint32_t cluster_size(const struct gn_generator_view *v)
{
    return v->scenario->sybils < v->head.nodes / 3U ? v->scenario->sybils : v->head.nodes / 3U;
}

static uint32_t count_clusters(const struct gn_generator_view *v)
{
    uint32_t each = cluster_size(v), most = each > 0 ? v->head.nodes / 3U / each : 0;

    return v->scenario->sybil_keys < most ? v->scenario->sybil_keys : most;
}

/* Returns the first node index that is reserved for hostile nodes. Sybil nodes come first, followed by hostile nodes
 * with random ids. */
static uint32_t hostile_from(const struct gn_generator_view *v)
{
    uint64_t share = (uint64_t)v->head.nodes * v->scenario->hostile_percent / 100U;

    return v->head.nodes - (uint32_t)share - cluster_size(v) * count_clusters(v);
}

static bool next_hostile(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    uint32_t from = hostile_from(v), each = cluster_size(v), clustered = each * count_clusters(v);

    if (number > 0 || e->place < from) {
        return false;
    }
    e->at = plan_time(v, &v->scenario->hostile_at);
    e->act = GN_ACTION_HOSTILE;
    e->word = (uint16_t)v->scenario->hostile_kind;
    e->args[0] = e->place - from < clustered ? (e->place - from) / each : GN_SIM_VALUE_NONE;
    return true;
}

/* Returns a node's turn in the joining phase, or in the flash crowd. */
static gn_time_us join_time(const struct gn_generator_view *v, uint32_t place)
{
    const struct gn_scenario *s = v->scenario;
    uint32_t cluster = (uint32_t)((uint64_t)v->head.nodes * s->cluster_percent / 100U), there = v->head.nodes - cluster;

    if (place >= there) {
        return plan_time(v, &s->cluster_at) + s->cluster_over * (place - there) / cluster;
    }
    return gn_generator_join_span(v->head.nodes, v->head.warm) * place / v->head.nodes;
}

static void end_life(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t life)
{
    bool graceful = gn_churn_is_graceful(&settings_of(v, e->place)->churn, v->head.seed, e->place, life);

    e->act = graceful ? GN_ACTION_LEAVE : GN_ACTION_CRASH;
}

/* ---- Outages and cuts of regions and groups ---- */

static bool is_in_region(const struct gn_generator_view *v, uint32_t place, uint32_t number)
{
    return number > 0 &&
           gn_testbed_region_of(&v->head.net, &v->head.population, v->head.seed, place, v->head.nodes) + 1U == number;
}

#define BACK_WITHIN GN_MINUTES(1) /* Nodes restart within this time after an outage ends. */

/* An outage as one node experiences it. All fields are 0 if the node has no such outage. */
struct outage {
    gn_time_us from, to;
    gn_time_us back; /* The time at which the node starts again. */
};

static struct outage make_outage(const struct gn_generator_view *v, const struct gn_scenario_time *at, gn_time_us span,
                                 uint64_t draw)
{
    const gn_time_us from = plan_time(v, at);

    return (struct outage){from, from + span, from + span + gn_draw_below(draw, (uint32_t)BACK_WITHIN)};
}

static struct outage outage_of_region(const struct gn_generator_view *v, uint32_t place)
{
    const struct gn_scenario *s = v->scenario;

    return s->gone_for > 0 && is_in_region(v, place, s->gone_region)
               ? make_outage(v, &s->gone_at, s->gone_for, draw_fault(v, place, DRAW_BACK))
               : (struct outage){0};
}

static struct outage outage_of_group(const struct gn_generator_view *v, uint32_t place)
{
    const struct gn_scenario_own *own = &settings_of(v, place)->own;

    return own->gone_for > 0 ? make_outage(v, &own->gone_at, own->gone_for, draw_fault(v, place, DRAW_GROUP_BACK))
                             : (struct outage){0};
}

/* Returns the start time `at`, or the node's return if that time is within the outage. */
static gn_time_us postpone_start(struct outage o, gn_time_us at)
{
    return at >= o.from && at < o.to ? o.back : at;
}

static gn_time_us when_power_is_back(const struct gn_generator_view *v, uint32_t place, gn_time_us at)
{
    const struct outage region = outage_of_region(v, place);

    return postpone_start(region, postpone_start(outage_of_group(v, place), postpone_start(region, at)));
}

bool gn_generator_is_group_gone(const struct gn_generator_view *v, uint32_t place, gn_time_us at)
{
    return postpone_start(outage_of_group(v, place), at) != at;
}

static bool next_outage(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number, struct outage o)
{
    e->at = number == 0 ? o.from : when_power_is_back(v, e->place, o.back);
    e->act = number == 0 ? GN_ACTION_CRASH : GN_ACTION_START;
    e->word = number == 0 ? 0 : GN_START_AGAIN;
    return number <= 1 && o.to > 0 && e->place < hostile_from(v);
}

static bool next_region_gone(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    return next_outage(v, e, number, outage_of_region(v, e->place));
}

static bool next_group_gone(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    return next_outage(v, e, number, outage_of_group(v, e->place));
}

/* The first node of a group generates the entries for that group. */
static bool next_group_severed(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const uint32_t group = gn_population_find(&v->head.population, e->place);
    const struct gn_scenario_own *own = &v->groups[group]->own;
    const bool is_first = e->place == v->head.population.first[group];

    e->at = plan_time(v, &own->cut_at) + (number == 0 ? 0 : own->cut_for);
    e->place = 0;
    e->act = number == 0 ? GN_ACTION_ISOLATE : GN_ACTION_RECONNECT;
    e->args[0] = group + 1U;
    return number <= 1 && own->cut_for > 0 && is_first;
}

static bool next_region_severed(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario *s = v->scenario;

    e->at = plan_time(v, &s->severed_at) + (number == 0 ? 0 : s->severed_for);
    e->act = number == 0 ? GN_ACTION_SEVER : GN_ACTION_HEAL;
    e->args[0] = number == 0 ? s->severed_region : 0;
    e->args[1] = number == 0 ? s->severed_from : 0;
    return number <= 1 && s->severed_region > 0 && s->severed_for > 0;
}

/* Returns true if the nodes that should be offline at first join and then leave. Without a warm-up, their departure is
 * measured as a mass crash. That is accepted only for a program, which sets up each machine before the measurement. */
static bool do_offline_nodes_join(const struct gn_generator_view *v)
{
    return v->head.warm_up > 0 || v->head.workload.program[0] != '\0';
}

/* Returns the time at which a node starts for the first time. The first node always starts the network. */
static gn_time_us first_start(const struct gn_generator_view *v, uint32_t place)
{
    const struct gn_churn *c = &settings_of(v, place)->churn;
    const gn_time_us usual = join_time(v, place);
    const bool has_churn = gn_churn_warm_up(c) > 0 && !v->trace && place >= gn_scenario_drivers(v->scenario);
    struct gn_churn_turn turn;

    if (do_offline_nodes_join(v) || !has_churn || place == 0 || usual >= v->head.begin) {
        return usual;
    }
    gn_churn_steady(&turn, c, v->head.seed, place);
    return turn.up ? usual : when_power_is_back(v, place, gn_time_add(v->head.begin, turn.left));
}

/* Sets the time of the entry that ends a node's first session or first offline period, so that churn starts in its
 * steady state. Nodes that should be offline in that state leave early in the warm-up, or at the start of a
 * measurement without a warm-up, in which the other nodes have a full first session. Returns false if the entry needs
 * no special time. */
static bool end_first_turn(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    gn_time_us from = churn_begins(v), soon = v->head.warm_up / LEAVE_WITHIN;
    struct gn_churn_turn turn;

    if (!do_offline_nodes_join(v) || number > 2U || first_start(v, e->place) >= from) {
        return false;
    }
    gn_churn_steady(&turn, &settings_of(v, e->place)->churn, v->head.seed, e->place);
    bool stays = turn.up || turn.left <= soon; /* A node that would return almost immediately does not leave at all. */
    if (number == 2U && !stays) {
        e->at = gn_time_add(from, turn.left);
    } else if (number == 1U && turn.up && v->head.warm_up > 0) {
        e->at = gn_time_add(from, turn.left);
    } else if (number == 1U && !stays) {
        e->at = from + gn_draw_below(draw_fault(v, e->place, DRAW_LEAVE), (uint32_t)(soon / GN_MS(1)) + 1U) * GN_MS(1);
    } else {
        return false;
    }
    return true;
}

/* Generates the alternating starts and stops of one simulated node. No session ends before churn starts. Churn
 * starts with the warm-up, or with the measurement if there is no warm-up. */
static bool next_life(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_churn *c = &settings_of(v, e->place)->churn;
    uint32_t life = (number + 1U) / 2U;

    if (e->place >= hostile_from(v)) {
        return false;
    }
    if (number == 0) {
        e->at = first_start(v, e->place);
        e->act = GN_ACTION_START;
        e->word = GN_START_FRESH;
        return !v->trace || e->place >= v->trace->places || !v->trace->absent[e->place];
    }
    if (v->trace || e->place < gn_scenario_drivers(v->scenario)) {
        return false;
    }
    const bool warms_up = gn_churn_warm_up(c) > 0; /* Nodes that never return must outlast another group's warm-up. */
    bool known = warms_up && end_first_turn(v, e, number);
    if (number % 2U == 1U) {
        gn_time_us from = gn_time_max(e->at, warms_up ? churn_begins(v) : v->head.begin);
        e->at = known ? e->at : gn_time_add(from, gn_churn_session(c, v->head.seed, e->place, life));
        end_life(v, e, life);
    } else {
        e->at = known ? e->at : gn_time_add(e->at, gn_churn_offline(c, v->head.seed, e->place, life, e->at));
        e->at = when_power_is_back(v, e->place, e->at);
        e->act = GN_ACTION_START;
        e->word = gn_churn_is_fresh(c, v->head.seed, e->place, life) ? GN_START_FRESH : GN_START_AGAIN;
    }
    return e->at != GN_TIME_NEVER;
}

static bool next_trace(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    if (!v->trace || number >= v->trace->len) {
        return false;
    }
    const struct gn_churn_step *step = &v->trace->steps[number];
    bool starts = step->act == GN_CHURN_UP || step->act == GN_CHURN_NEW;
    e->at = v->head.begin + step->at;
    e->place = step->place;
    e->act = starts ? GN_ACTION_START : step->act == GN_CHURN_CRASH ? GN_ACTION_CRASH : GN_ACTION_LEAVE;
    e->word = step->act == GN_CHURN_UP ? GN_START_AGAIN : 0;
    return e->at < v->head.work_end;
}

/* Proposes a crash of every node. sim/run/expand.c keeps the scenario's share of the nodes that are running. */
static bool next_mass_crash(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->at = plan_time(v, &v->scenario->crash_at);
    e->act = GN_ACTION_CRASH;
    return number == 0 && gn_scenario_is_any(v->scenario->crash);
}

static bool next_group_crash(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario_own *own = &settings_of(v, e->place)->own;

    e->at = plan_time(v, &own->crash_at);
    e->act = GN_ACTION_CRASH;
    e->args[GN_CRASH_LASTING] = v->head.workload.program[0] != '\0';
    return number == 0 && gn_scenario_is_any(own->crash);
}

uint64_t gn_generator_crash_order(const struct gn_generator_view *v, enum gn_generator_crash crash, uint32_t place)
{
    /* A number hits a group's first nodes. The loss of one server thus includes the bootstrap node in every seed. */
    if (crash == GN_GENERATOR_GROUP_CRASH) {
        return settings_of(v, place)->own.crash.nodes > 0 ? place : draw_fault(v, place, DRAW_GROUP_CRASH);
    }
    /* The nodes that drive the workload crash last. */
    return place < gn_scenario_drivers(v->scenario) ? UINT64_MAX - 1U - place : draw_fault(v, place, DRAW_CRASH);
}

/* Returns a node's turn in a rolling restart that lasts `over`. Each group is spread evenly over that time, and so are
 * the nodes that are kept public. The first turn of each such set is delayed by a different part of
 * its interval, so that small groups do not stop together. Multiples of the golden ratio keep those parts far apart. */
static gn_time_us restart_turn(const struct gn_generator_view *v, uint32_t place, gn_time_us over)
{
    const struct gn_population *p = &v->head.population;
    const uint32_t group = gn_population_find(p, place), set = group + (v->kept_public > 0 && place >= v->kept_public);
    uint32_t first = p->first[group], end = first + gn_population_size(p, group, v->head.nodes);

    if (place < v->kept_public) {
        end = (uint32_t)gn_min(end, v->kept_public);
    } else {
        first = (uint32_t)gn_max(first, v->kept_public);
    }
    const gn_time_us interval = over / (end - first);
    return interval * (place - first) + interval / 1000U * (set * 618U % 1000U);
}

static bool next_stop_and_start(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number,
                                gn_time_us stop, gn_time_us down)
{
    e->at = number == 0 ? stop : stop + down;
    if (number == 0) {
        end_life(v, e, UINT32_MAX);
    } else {
        e->act = GN_ACTION_START;
        e->word = GN_START_AGAIN;
    }
    return number <= 1;
}

static bool next_restart(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario *s = v->scenario;

    return s->restart_over > 0 &&
           next_stop_and_start(v, e, number, plan_time(v, &s->restart_at) + restart_turn(v, e->place, s->restart_over),
                               s->restart_down);
}

static bool next_group_restart(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario_own *own = &settings_of(v, e->place)->own;

    if (own->restart_over == 0 || e->place >= hostile_from(v)) {
        return false;
    }
    const struct gn_population *p = &v->head.population;
    const uint32_t group = gn_population_find(p, e->place);
    const gn_time_us interval = own->restart_over / gn_population_size(p, group, v->head.nodes);
    const gn_time_us stop = plan_time(v, &own->restart_at) + interval * (e->place - p->first[group]);
    const gn_time_us start = when_power_is_back(v, e->place, stop + own->restart_down);
    return next_stop_and_start(v, e, number, stop, start - stop);
}

/* ---- Faults ---- */

static bool next_nat(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    uint32_t x = gn_draw_below(draw_fault(v, e->place, DRAW_NAT), 100);

    e->at = 0;
    e->act = GN_ACTION_NAT;
    if (number > 0 || e->place < v->kept_public || e->place >= hostile_from(v)) {
        return false;
    }
    for (uint32_t kind = GN_NAT_NONE + 1U; kind < GN_NAT_KINDS; kind++) {
        uint32_t percent = settings_of(v, e->place)->nat_percent[kind];
        if (x < percent) {
            e->word = (uint16_t)kind;
            return true;
        }
        x -= percent;
    }
    return false;
}

/* Draws a partition duration from one minute to `most` on a logarithmic scale, so that short and long partitions are
 * equally likely. */
static gn_time_us varied_span(const struct gn_generator_view *v, gn_time_us most)
{
    gn_time_us span = GN_MINUTES(1);
    uint32_t doublings = 1;

    while (span << doublings < most) {
        doublings++;
    }
    span <<= gn_draw_below(draw_fault(v, 0, DRAW_CUT), doublings);
    span += span / 1000U * gn_draw_below(draw_fault(v, 0, DRAW_CUT + 1U), 1000);
    return gn_time_min(span, most);
}

static void vary_split(const struct gn_generator_view *v, struct gn_plan_entry *e)
{
    static const uint16_t kinds[] = {GN_GROUPS_ISLANDS, GN_GROUPS_ONE_WAY, GN_GROUPS_CLOGGED};

    e->act = GN_ACTION_SPLIT;
    e->word = kinds[gn_draw_below(draw_fault(v, 0, DRAW_CUT + 2U), sizeof kinds / sizeof kinds[0])];
    e->args[0] = 2U + gn_draw_below(draw_fault(v, 0, DRAW_CUT + 3U), GN_GROUPS_MAX - 1U);
    e->args[1] = e->word == GN_GROUPS_CLOGGED ? GN_SECONDS(2U + gn_draw_below(draw_fault(v, 0, DRAW_CUT + 4U), 9)) : 0;
}

static bool next_cut(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario *s = v->scenario;
    gn_time_us most = gn_scenario_longest_cut(s, v->head.work_end - v->head.begin);

    e->at = plan_time(v, &s->cut_at) + (number == 0 ? 0 : s->cut_varies ? varied_span(v, most) : most);
    if (number == 1) {
        e->act = GN_ACTION_HEAL;
    } else if (s->cut_varies) {
        vary_split(v, e);
    } else if (s->cut_kind == GN_GROUPS_ISLANDS && s->cut_groups == 2) {
        e->act = GN_ACTION_CUT;
    } else {
        e->act = GN_ACTION_SPLIT;
        e->word = (uint16_t)s->cut_kind;
        e->args[0] = s->cut_groups;
        e->args[1] = s->cut_time;
    }
    return number <= 1 && s->cut_for > 0;
}

/* Maps a random number to the range -most to most, in two's complement. */
static uint64_t draw_signed(uint64_t draw, uint64_t most)
{
    return (uint64_t)((int64_t)gn_draw_below(draw, (uint32_t)(2U * most + 1U)) - (int64_t)most);
}

static bool next_drift(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario *s = v->scenario;

    e->at = v->head.begin;
    e->act = GN_ACTION_DRIFT;
    e->args[0] = draw_signed(draw_fault(v, e->place, DRAW_CLOCK + 1U), s->drift_ppm);
    return number == 0 && s->drift_ppm > 0 && is_chosen(v, e->place, DRAW_CLOCK, s->clock_percent);
}

static bool next_jump(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario *s = v->scenario;

    e->at = plan_time(v, &s->clock_at);
    e->act = GN_ACTION_JUMP;
    e->args[0] = draw_signed(draw_fault(v, e->place, DRAW_CLOCK + 2U), s->jump / GN_SECONDS(1)) * GN_SECONDS(1);
    return number == 0 && s->jump > 0 && is_chosen(v, e->place, DRAW_CLOCK, s->clock_percent);
}

static bool next_sleep(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number, gn_time_us every,
                       gn_time_us span)
{
    uint64_t counter = DRAW_SLEEP * (e->act == GN_ACTION_FREEZE ? 1U : 2U) + number;

    e->at = gn_time_max(e->at + (number > 0 ? span : 0), v->head.begin) +
            gn_draw_exponential(draw_fault(v, e->place, counter), every);
    e->args[0] = span;
    return every > 0 && span > 0 && e->at + span < v->head.work_end;
}

static bool next_freeze(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->act = GN_ACTION_FREEZE;
    return next_sleep(v, e, number, v->scenario->freeze_every, v->scenario->freeze_for);
}

static bool next_suspend(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->act = GN_ACTION_SUSPEND;
    return next_sleep(v, e, number, v->scenario->suspend_every, v->scenario->suspend_for);
}

static bool next_full(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario *s = v->scenario;

    e->at = plan_time(v, &s->full_at) + (number == 1 ? s->full_for : 0);
    e->act = GN_ACTION_DISK;
    e->word = number == 0 ? GN_DISK_FULL : GN_DISK_FREE;
    return number <= 1 && s->full_for > 0 && is_chosen(v, e->place, DRAW_FULL, s->full_percent);
}

static bool next_rot(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    gn_time_us every = v->scenario->rot_every;
    uint64_t draw = draw_fault(v, e->place, DRAW_ROT + number);

    e->at = gn_time_max(e->at, v->head.begin) + gn_draw_exponential(draw, every);
    e->act = GN_ACTION_ROT;
    e->args[0] = gn_draw_mix(draw);
    return every > 0 && e->at < v->head.work_end;
}

/* ---- Workload ---- */

/* Returns a random number for a workload entry. Each action has its own range of counters, so adding an action does
 * not change the other actions. */
static uint64_t draw_work(const struct gn_generator_view *v, const struct gn_plan_entry *e, uint32_t number,
                          unsigned which)
{
    uint64_t counter = ((uint64_t)e->act + 1U) << 48U | (uint64_t)number << 4U | which;

    return gn_draw(v->head.seed, e->place, GN_DRAW_WORKLOAD, counter);
}

/* Schedules the next operation of a Poisson process with the mean interval `every`. Lookups already start during the
 * warm-up, because they keep the routing tables fresh. */
static bool next_work(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number, gn_time_us every)
{
    e->at = gn_time_max(e->at, e->act == GN_ACTION_LOOKUP ? churn_begins(v) : v->head.begin) +
            gn_draw_exponential(draw_work(v, e, number, 0), every);
    return every > 0 && e->at < v->head.work_end;
}

static bool next_lookup(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->act = GN_ACTION_LOOKUP;
    e->args[0] = draw_work(v, e, number, 1);
    return next_work(v, e, number, settings_of(v, e->place)->lookup_every);
}

/* Generates a put. With mixed sizes, one value in 16 is too large for a datagram and is sent over a stream. */
static bool next_put(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const uint32_t bytes = settings_of(v, e->place)->value_bytes;

    e->act = GN_ACTION_PUT;
    e->args[1] = bytes > 0 ? bytes
                 : (draw_work(v, e, number, 1) & 15U) == 0
                     ? GN_SIM_VALUE_MAX
                     : VALUE_MIN + gn_draw_below(draw_work(v, e, number, 2), VALUE_SPAN);
    return next_work(v, e, number, settings_of(v, e->place)->put_every);
}

/* Generates a get. The value to read is chosen later, in sim/run/expand.c, when the number of values is known. */
static bool next_get(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->act = GN_ACTION_GET;
    e->args[0] = draw_work(v, e, number, 1);
    return next_work(v, e, number, settings_of(v, e->place)->get_every);
}

static bool next_read_all(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->at = v->head.work_end;
    e->act = GN_ACTION_READ_ALL;
    return number == 0 && gn_scenario_has_values(v->scenario);
}

/* ---- Bursts and mutable keys ---- */

#define KEY_READS_APART GN_MS(20)

/* Generates the puts of all writers in turn, and then the end of each writer. */
static bool next_burst_put(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario_burst *b = &v->scenario->burst;

    if (b->puts == 0) {
        return false;
    }
    e->at = plan_time(v, &b->at);
    e->place = number % b->writers;
    if (number < b->puts) {
        e->act = GN_ACTION_QUEUE_PUT;
        e->args[1] = b->bytes;
        return true;
    }
    e->act = GN_ACTION_QUEUE_END;
    e->word = b->then == GN_SCENARIO_CRASH ? GN_END_CRASH : GN_END_LEAVE;
    return b->then != GN_SCENARIO_STAY && number < b->puts + b->writers;
}

/* Generates gets that read the values in order. sim/run/expand.c wraps the numbers around. */
static bool next_burst_get(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario_burst *b = &v->scenario->burst;

    e->at = plan_time(v, &b->gets_at);
    e->place = b->puts > 0 ? b->writers : 0;
    e->act = GN_ACTION_QUEUE_GET;
    e->args[0] = number;
    return number < b->gets;
}

static bool next_key_write(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->at = plan_time(v, &v->scenario->keys.at);
    e->place = gn_scenario_drivers(v->scenario) - 1U;
    e->act = GN_ACTION_QUEUE_KEY;
    e->args[0] = number;
    return number < v->scenario->keys.count;
}

static bool next_key_update(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    const struct gn_scenario_keys *k = &v->scenario->keys;
    bool exists = next_key_write(v, e, number);

    e->at = plan_time(v, &k->update_at);
    e->word = number + gn_draw_share(k->count, k->delete_percent) >= k->count ? GN_KEY_DELETE : GN_KEY_WRITE;
    return exists;
}

static bool next_key_read(const struct gn_generator_view *v, struct gn_plan_entry *e, uint32_t number)
{
    e->at = plan_time(v, &v->scenario->keys.read_at) + KEY_READS_APART * number;
    e->at = gn_time_min(e->at, v->head.work_end); /* A read at the end is counted as not started. */
    e->act = GN_ACTION_READ_KEY;
    e->args[0] = number;
    return number < v->scenario->keys.count;
}

const struct gn_generator gn_generators[GN_GENERATORS] = {
    {.next = next_nat},
    {.next = next_life},
    {.next = next_mass_crash, .crash = GN_GENERATOR_MASS_CRASH},
    {.next = next_trace, .worldwide = true},
    {.next = next_restart, .interrupts = true},
    {.next = next_cut, .worldwide = true},
    {.next = next_drift},
    {.next = next_jump},
    {.next = next_freeze},
    {.next = next_suspend},
    {.next = next_full},
    {.next = next_rot},
    {.next = next_lookup},
    {.next = next_put},
    {.next = next_get},
    {.next = next_read_all, .worldwide = true},
    {.next = next_hostile},
    {.next = next_region_gone, .interrupts = true},
    {.next = next_region_severed, .worldwide = true},
    {.next = next_burst_put, .worldwide = true},
    {.next = next_burst_get, .worldwide = true},
    {.next = next_key_write, .worldwide = true},
    {.next = next_key_update, .worldwide = true},
    {.next = next_key_read, .worldwide = true},
    {.next = next_group_restart, .interrupts = true},
    {.next = next_group_gone, .interrupts = true},
    {.next = next_group_severed},
    {.next = next_group_crash, .crash = GN_GENERATOR_GROUP_CRASH},
};
