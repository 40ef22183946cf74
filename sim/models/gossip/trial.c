/* sim/models/gossip/trial.c - the built-in topic scenarios, and the code that runs and checks them. */
#include "sim/models/gossip/trial.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/models/gossip/publishers.h"

#define JOIN GN_SECONDS(60)   /* All members join within this time. */
#define SETTLE GN_SECONDS(90) /* Time for the members to find their neighbours after joining. */
#define AFTER GN_SECONDS(5)   /* Minimum time between the last message and the end of the run. */
#define HEAL GN_SECONDS(65)   /* Time reserved for recovery between the end of a partition and the end of the run. */
#define SETTLED \
    GN_SECONDS(10) /* A member is expected to receive a message only if it had been up for this long when the message \
                      was published. */
/* Time for the subscribers to find each other again after the last publisher has left. */
#define REGROUP GN_SECONDS(60)
/* Members publish for this long before the measurement, so that the broadcast tree can form. */
#define TALK GN_SECONDS(20)
#define QUIET_STEPS 10U /* Checks of the deadlines per second if the subscribers do not publish. */
#define NODES_MIN 20U
/* The share of duplicate messages is checked only in topics with at least this many members, because one extra link
 * distorts it in a small topic. */
#define COPIES_NODES 300U
#define DURATION_MIN GN_MINUTES(1)
#define DURATION_MAX GN_HOURS(24 * 7)

const struct gn_gtrial_scenario gn_gtrial_scenarios[] = {
    {.name = "gossip",
     .line = "random members publish to a topic while 1% of the members crash each minute. Nearly all members must "
             "receive every message within 2 s",
     .nodes = 1000,
     .duration = GN_MINUTES(3),
     .talk_per_s = 1,
     GN_GTRIAL_DEFAULTS,
     .churn_ppm_per_min = 10000,
     .within = GN_SECONDS(2),
     .reach_ppm = 999900,
     .lowest_ppm = 990000,
     .copies_ppm = 100000},
    {.name = "chatter",
     .line = "a busy topic with ten messages per second: delivery must stay fast, with few duplicates",
     .nodes = 300,
     .duration = GN_MINUTES(3),
     .talk_per_s = 10,
     GN_GTRIAL_DEFAULTS,
     .churn_ppm_per_min = 10000,
     .within = GN_SECONDS(2),
     .reach_ppm = 999900,
     .lowest_ppm = 990000,
     .copies_ppm = 100000},
    {.name = "islands",
     .line = "a topic runs for a long time without faults. The periodic exchange of neighbours must not disconnect any "
             "group of members",
     .nodes = 1000,
     .duration = GN_MINUTES(25),
     .talk_per_s = 1,
     GN_GTRIAL_DEFAULTS,
     .within = GN_SECONDS(3),
     .reach_ppm = 1000000,
     .lowest_ppm = 1000000,
     .copies_ppm = 100000},
    {.name = "mass-crash",
     .line = "80% of a topic's members crash simultaneously: delivery must recover within three keep-alive intervals",
     .nodes = 1000,
     .duration = GN_MINUTES(2),
     .talk_per_s = 1,
     GN_GTRIAL_DEFAULTS,
     .crash_percent = 80,
     .recover = GN_SECONDS(15),
     .within = GN_SECONDS(2),
     .reach_ppm = 999000,
     .lowest_ppm = 950000},
    {.name = "partition-heal",
     .line = "a topic is split in two for five minutes: a minute later every member must have received every message",
     .nodes = 1000,
     .duration = GN_MINUTES(7),
     .talk_per_s = 1,
     GN_GTRIAL_DEFAULTS,
     .cut_for = GN_MINUTES(5),
     .reach_ppm = 1000000,
     .lowest_ppm = 1000000},
    {.name = "silencer",
     .line = "10% of a topic's members follow the protocol but never forward a message",
     .nodes = 1000,
     .duration = GN_MINUTES(3),
     .talk_per_s = 1,
     GN_GTRIAL_DEFAULTS,
     .hostile_kind = GN_GNET_SILENCER,
     .hostile_percent = 10,
     .within = GN_SECONDS(3),
     .reach_ppm = 999000,
     .lowest_ppm = 950000},
    {.name = "liar",
     .line = "10% of a topic's members alter the messages that they forward, and announce messages that do not exist",
     .nodes = 1000,
     .duration = GN_MINUTES(3),
     .talk_per_s = 1,
     GN_GTRIAL_DEFAULTS,
     .hostile_kind = GN_GNET_MALICIOUS,
     .hostile_percent = 10,
     .within = GN_SECONDS(3),
     .reach_ppm = 999000,
     .lowest_ppm = 950000},
    {.name = NULL},
};

const struct gn_gtrial_scenario *gn_gtrial_find(const char *name)
{
    for (const struct gn_gtrial_scenario *s = gn_gtrial_scenarios; s->name; s++)
        if (strcmp(s->name, name) == 0)
            return s;
    return NULL;
}

struct gn_gtrial {
    const struct gn_gtrial_scenario *scenario;
    struct gn_gnet *net;
    struct gn_gpublishers *publishers;
    struct gn_observer observer;
    /* The hostile subscribers have the lowest indexes, and the publishers have the highest. */
    uint32_t nodes, subscribers, hostile, joined;
    uint64_t seed, draws;
    gn_time_us end, begins, last_message, cut_for;
    gn_time_us duration; /* Length of the measurement. The run is longer if publishers must leave first. */
    /* Time at which the scenario's crash or partition started, and time at which the partition ended. Each is
     * GN_TIME_NEVER until it has happened. */
    gn_time_us broken_at, whole_at;
    uint64_t churn; /* Accumulates the churn rate, in millionths of a member. Each full million crashes one member. */
    size_t judged;  /* Number of messages whose delivery has been checked. */
    struct gn_gnet_totals before; /* Counters at the start of the measurement. */
    uint64_t reach_sum, hops_sum, last_sum;
    uint64_t missed; /* Missed deliveries, summed over all messages. */
    struct gn_gtrial_report report;
};

static uint32_t draw_gossip_below(struct gn_gtrial *t, uint32_t bound)
{
    return gn_draw_below(gn_draw(t->seed, 0, GN_DRAW_WORKLOAD, t->draws++), bound);
}

__attribute__((format(printf, 4, 5))) static void holds(struct gn_gtrial *t, bool claim, const char *invariant,
                                                        const char *format, ...)
{
    char text[GN_SIM_FAILURE_TEXT];
    va_list args;
    if (!claim) {
        va_start(args, format);
        (void)vsnprintf(text, sizeof text, format, args);
        va_end(args);
    }
    gn_sim_claims_add(&t->report.claims, gn_gnet_now(t->net), claim, invariant, text);
}

/* ---- Members ---- */

static enum gn_err start_member(struct gn_gtrial *t, uint32_t place)
{
    return gn_gnet_start(t->net, place,
                         place < t->hostile       ? t->scenario->hostile_kind
                         : place < t->subscribers ? GN_GNET_HONEST
                                                  : GN_GNET_PUBLISHER);
}

/* Starts the members that are due to join, in a scrambled order that mixes hostile and honest members. */
static enum gn_err join_some(struct gn_gtrial *t, gn_time_us now)
{
    uint32_t due = now >= JOIN ? t->nodes : (uint32_t)((uint64_t)t->nodes * now / JOIN) + 1U;
    enum gn_err err = GN_OK;
    for (; t->joined < due && !err; t->joined++)
        err = start_member(t, (uint32_t)((uint64_t)t->joined * 7919U % t->nodes));
    return err;
}

static uint32_t honest_one(struct gn_gtrial *t)
{
    for (;;) {
        uint32_t place = draw_gossip_below(t, t->subscribers);
        if (gn_gnet_since(t->net, place) != GN_TIME_NEVER)
            return place;
    }
}

static enum gn_err churn_members(struct gn_gtrial *t)
{
    enum gn_err err = GN_OK;
    t->churn += (uint64_t)t->subscribers * t->scenario->churn_ppm_per_min / 60U;
    for (; t->churn >= 1000000U && !err; t->churn -= 1000000U) {
        uint32_t place = honest_one(t);
        gn_gnet_stop(t->net, place);
        err = start_member(t, place);
    }
    return err;
}

static void cause_fault(struct gn_gtrial *t, gn_time_us now)
{
    const struct gn_gtrial_scenario *s = t->scenario;
    if (t->broken_at == GN_TIME_NEVER && now >= t->begins + t->duration / 8U &&
        (s->crash_percent > 0 || s->cut_for > 0)) {
        t->broken_at = now;
        for (uint32_t i = 0;
             i < gn_draw_share(t->subscribers, s->crash_percent) && i + t->hostile + 1U < t->subscribers; i++)
            gn_gnet_stop(t->net, honest_one(t));
        if (s->cut_for > 0)
            gn_gnet_cut(t->net, true);
    }
    if (s->cut_for > 0 && t->whole_at == GN_TIME_NEVER && t->broken_at != GN_TIME_NEVER &&
        now >= t->broken_at + t->cut_for) {
        t->whole_at = now;
        gn_gnet_cut(t->net, false);
    }
}

/* ---- Messages ---- */

/* Returns true if the member with index `place` is honest and has been up continuously since `then`. */
static bool is_member_since(const struct gn_gtrial *t, uint32_t place, gn_time_us then)
{
    gn_time_us since = gn_gnet_since(t->net, place);
    return since != GN_TIME_NEVER && since <= then;
}

/* Returns the number of subscribers that should receive a message, and stores the number that have not in *missing. */
static uint32_t count_recipients(const struct gn_gtrial *t, const struct gn_gnet_message *m, uint32_t *missing)
{
    uint32_t there = 0;
    *missing = 0;
    for (uint32_t i = 0; i < t->subscribers; i++) {
        if (!is_member_since(t, i, m->at - SETTLED))
            continue;
        there++;
        *missing += !gn_gnet_has(m, i);
    }
    return there;
}

/* Returns true if a message reached enough members. Unless 100% is required, one missing member is tolerated, so that
 * small topics can pass. This does not apply with publishers, where a single subscriber is common. */
static bool is_reach_enough(const struct gn_gtrial *t, uint32_t reach_ppm, uint32_t least_ppm, uint64_t missing)
{
    return reach_ppm >= least_ppm || (least_ppm < 1000000U && missing <= 1U && t->subscribers == t->nodes);
}

static bool is_message_checked(const struct gn_gtrial *t, const struct gn_gnet_message *m)
{
    if (m->at < t->begins || (m->from < t->subscribers && !is_member_since(t, m->from, m->at)))
        return false;
    return t->scenario->crash_percent == 0 ||
           (t->broken_at != GN_TIME_NEVER && m->at >= t->broken_at + t->scenario->recover);
}

static void judge_message(struct gn_gtrial *t, const struct gn_gnet_message *m, uint32_t number)
{
    struct gn_gtrial_report *r = &t->report;
    const bool checked = is_message_checked(t, m);
    uint32_t missing = 0;
    const uint32_t there = count_recipients(t, m, &missing);
    if (t->observer.op)
        t->observer.op(t->observer.ctx, &(struct gn_observer_op){.began = m->at,
                                                                 .took = m->last - m->at,
                                                                 .name = "publish",
                                                                 .result = !checked      ? "not scored"
                                                                           : missing > 0 ? "incomplete"
                                                                                         : "ok",
                                                                 .place = m->from,
                                                                 .item = number,
                                                                 .queries = GN_OBSERVER_NONE,
                                                                 .timeouts = GN_OBSERVER_NONE,
                                                                 .hops = m->hops,
                                                                 .copies = there - missing,
                                                                 .measured = m->at >= t->begins});
    if (!checked)
        return;
    const uint32_t reach = there > 0 ? (uint32_t)((uint64_t)(there - missing) * 1000000U / there) : 1000000U;
    r->incomplete += missing > 0;
    r->messages++;
    t->reach_sum += reach;
    t->missed += missing;
    t->hops_sum += m->hops;
    t->last_sum += m->last - m->at;
    r->last_max_us = gn_time_max(r->last_max_us, m->last - m->at);
    r->reach_min_ppm = r->messages == 1 || reach < r->reach_min_ppm ? reach : r->reach_min_ppm;
    holds(t, is_reach_enough(t, reach, t->scenario->lowest_ppm, missing), "gossip.reach",
          "a message reached only %.2f%% of the members", (double)reach / 1e4);
}

static void judge_due(struct gn_gtrial *t, bool all)
{
    size_t len = 0;
    const struct gn_gnet_message *m = gn_gnet_messages(t->net, &len);
    gn_time_us now = gn_gnet_now(t->net), within = t->scenario->within;
    for (; t->judged < len && (all || (within > 0 && now >= m[t->judged].at + within)); t->judged++)
        judge_message(t, &m[t->judged], (uint32_t)t->judged);
}

/* ---- Running ---- */

enum gn_err gn_gtrial_run(struct gn_gtrial *t)
{
    gn_time_us now = gn_gnet_now(t->net);
    enum gn_err err = join_some(t, now);
    if (now == t->begins)
        gn_gnet_totals(t->net, &t->before);
    if (!err && now >= t->begins && now <= t->last_message) {
        cause_fault(t, now);
        err = churn_members(t);
    }
    const uint32_t talk = t->scenario->talk_per_s > 0 ? t->scenario->talk_per_s : QUIET_STEPS;
    for (uint32_t i = 1; i <= talk && !err; i++) {
        if (t->scenario->talk_per_s > 0 && now >= t->begins - TALK && now <= t->last_message)
            err = gn_gnet_publish(t->net, honest_one(t), t->scenario->message_bytes);
        if (!err)
            err = gn_gpublishers_run(t->publishers, now + GN_SECONDS(1) * i / talk);
        /* Check deliveries after every step, so that a message does not get more time than its deadline allows. */
        judge_due(t, false);
    }
    return err;
}

/* Creates the publishers, and extends the run until the last of them has left. */
static enum gn_err add_publishers(struct gn_gtrial *t)
{
    const struct gn_gtrial_scenario *s = t->scenario;
    const struct gn_gpublishers_config config = {.seed = t->seed,
                                                 .first = t->subscribers,
                                                 .count = t->nodes - t->subscribers,
                                                 .bytes = s->message_bytes,
                                                 .from = t->begins,
                                                 .until = t->end - 1U,
                                                 .every = s->publish_every,
                                                 .spread = s->publish_spread,
                                                 .stay = s->publisher_stay};
    if (config.count > 0)
        t->end += GN_GPUBLISHERS_WAIT + gn_time_max(s->publisher_stay + REGROUP, s->within);
    return gn_gpublishers_new(&t->publishers, t->net, &config);
}

enum gn_err gn_gtrial_new(struct gn_gtrial **out, const struct gn_gtrial_options *o)
{
    uint32_t nodes = o->nodes > 0 ? o->nodes : o->scenario->nodes;
    gn_time_us duration = o->duration > 0 ? o->duration : o->scenario->duration;
    *out = NULL;
    if (nodes < NODES_MIN || nodes > GN_GNET_PLACES_MAX || duration < DURATION_MIN || duration > DURATION_MAX ||
        o->scenario->subscribers > nodes)
        return GN_E_INVALID;
    struct gn_gtrial *t = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *t);
    if (!t)
        return GN_E_NO_MEMORY;
    t->scenario = o->scenario;
    t->nodes = nodes;
    t->observer = o->observer;
    t->duration = duration;
    t->subscribers = o->scenario->subscribers > 0 ? o->scenario->subscribers : nodes;
    t->hostile = (uint32_t)((uint64_t)t->subscribers * o->scenario->hostile_percent / 100U);
    t->seed = o->seed;
    t->begins = JOIN + SETTLE + TALK;
    t->end = t->begins + duration;
    t->last_message = t->end - gn_time_max(AFTER, o->scenario->within);
    t->cut_for = gn_time_min(o->scenario->cut_for, gn_time_max(gn_time_sub(duration / 8U * 7U, HEAL), duration / 8U));
    t->broken_at = t->whole_at = GN_TIME_NEVER;
    struct gn_gnet_config config = {
        .link = o->scenario->link, .seed = o->seed, .places = nodes, .memory_max = o->memory_max};
    enum gn_err err = gn_gnet_new(&t->net, &config);
    if (!err)
        err = add_publishers(t);
    if (err) {
        gn_gtrial_free(t);
        return err;
    }
    *out = t;
    return GN_OK;
}

void gn_gtrial_free(struct gn_gtrial *t)
{
    if (!t)
        return;
    gn_gpublishers_free(t->publishers);
    gn_gnet_free(t->net);
    gn_alloc_free(gn_alloc_default(), t);
}

bool gn_gtrial_is_over(const struct gn_gtrial *t)
{
    return gn_gnet_now(t->net) >= t->end;
}

gn_time_us gn_gtrial_now(const struct gn_gtrial *t)
{
    return gn_gnet_now(t->net);
}

gn_time_us gn_gtrial_end(const struct gn_gtrial *t)
{
    return t->end;
}

/* ---- Reporting ---- */

/* Fills in the member statistics. *reached receives the number of members that are connected to the first member,
 * and *links the total number of neighbour entries. */
static void count_members(struct gn_gtrial *t, uint32_t *reached, uint32_t *links)
{
    struct gn_gtrial_report *r = &t->report;
    if (gn_gnet_connected(t->net, reached, &r->nodes_up) != GN_OK)
        *reached = r->nodes_up;
    r->lopsided = gn_gnet_asymmetric(t->net, links);
    r->neighbours_milli = r->nodes_up > 0 ? (uint32_t)((uint64_t)*links * 1000U / r->nodes_up) : 0;
}

static void check_end(struct gn_gtrial *t, const struct gn_gnet_totals *totals, uint32_t reached, uint32_t links)
{
    const struct gn_gtrial_scenario *s = t->scenario;
    struct gn_gtrial_report *r = &t->report;
    for (uint32_t i = 0; i < t->nodes; i++)
        if (gn_gnet_engine(t->net, i))
            holds(t, gn_gossip_is_sound(gn_gnet_engine(t->net, i)), "gossip.sound",
                  "the gossip state of member %u is inconsistent", i);
    holds(t, reached == r->nodes_up, "gossip.one_piece", "only %u of %u members are connected to each other", reached,
          r->nodes_up);
    holds(t, (uint64_t)r->lopsided * 50U <= links, "gossip.symmetric",
          "%u of %u neighbour relations are known to only one side", r->lopsided, links);
    holds(t, r->messages > 0, "gossip.checked", "no message was published at a time at which deliveries are checked");
    holds(t, totals->forged == 0, "gossip.signed", "%u forged messages were delivered", (unsigned)totals->forged);
    holds(t, totals->twice == 0, "gossip.once", "%u messages were delivered twice", (unsigned)totals->twice);
    holds(t, is_reach_enough(t, r->reach_mean_ppm, s->reach_ppm, t->missed), "gossip.reach_mean",
          "on average, a message reached only %.3f%% of the members", (double)r->reach_mean_ppm / 1e4);
    holds(t, s->copies_ppm == 0 || t->nodes < COPIES_NODES || r->rmr_ppm <= s->copies_ppm, "gossip.rmr",
          "%.3f redundant copies were sent per delivery", (double)r->rmr_ppm / 1e6);
}

void gn_gtrial_report(struct gn_gtrial *t, struct gn_gtrial_report *out)
{
    struct gn_gtrial_report *r = &t->report;
    struct gn_gnet_totals totals;
    uint32_t reached = 0, links = 0;
    gn_gnet_totals(t->net, &totals);
    judge_due(t, gn_gtrial_is_over(t));
    r->scenario = t->scenario->name;
    r->seed = t->seed;
    r->nodes = t->nodes;
    r->virtual_us = gn_gnet_now(t->net);
    r->events = totals.events;
    r->trace_hash = gn_gnet_hash(t->net);
    r->bytes_per_node = gn_gnet_bytes_most(t->net) / t->nodes;
    r->searches = (uint32_t)totals.searches;
    r->retransmitted = totals.retransmitted;
    r->banned = (uint32_t)totals.banned;
    if (r->messages > 0) {
        r->reach_mean_ppm = (uint32_t)(t->reach_sum / r->messages);
        r->ldh_mean_milli = t->hops_sum * 1000U / r->messages;
        r->last_mean_us = t->last_sum / r->messages;
    }
    uint64_t delivered = totals.delivered - t->before.delivered, copies = totals.duplicates - t->before.duplicates;
    r->rmr_ppm = delivered > 0 ? (uint32_t)(copies * 1000000U / delivered) : 0;
    gn_time_us measured = gn_time_sub(r->virtual_us, t->begins) / GN_SECONDS(1);
    if (measured > 0)
        r->traffic_bytes_per_node_s = (totals.bytes - t->before.bytes) / measured / t->nodes;
    count_members(t, &reached, &links);
    if (gn_gtrial_is_over(t))
        check_end(t, &totals, reached, links);
    *out = *r;
}
