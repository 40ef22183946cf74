/* sim/run/lifecycle.c - nodes join, leave, crash and sleep, and partitions start and end. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "sim/run/state.h"

#define RETRY_JOIN_AFTER GN_SECONDS(5)
#define JOINED_WITHIN GN_MINUTES(1)
#define RELIST_EVERY_S 5U
/* These three values are those of node/host/bootstrap.c. */
#define CHECK_EVERY GN_SECONDS(15)
#define HEALTHY_PEERS 16U
#define PEERS_SAMPLED 64U

/* Adds a node to the reference list against which lookups are checked (the oracle), or removes it. The list has only
 * nodes that a lookup can find, so it excludes DHT clients and sleeping nodes. */
static enum gn_err set_listed(struct gn_sim *s, uint32_t place, bool listed)
{
    struct gn_sim_place *p = &s->places[place];
    const struct gn_id *id = &gn_testbed_contact(s->testbed, place)->id;

    GN_CHECK(!listed || p->joined);
    if (p->listed == listed) {
        return GN_OK;
    }
    p->listed = listed;
    if (!listed) {
        gn_oracle_remove(&s->oracle, id);
        return GN_OK;
    }
    return gn_oracle_add(&s->oracle, id, place);
}

static bool is_server(struct gn_sim *s, uint32_t place)
{
    return gn_overlay_is_server(gn_testbed_overlay(s->testbed, place));
}

static void finish_join(struct gn_sim *s, uint32_t place, enum gn_err err)
{
    struct gn_sim_place *p = &s->places[place];
    GN_CHECK(gn_testbed_is_up(s->testbed, place));

    if (!p->has_tried) {
        gn_sim_op_end_held(s, place, err != GN_OK);
    }
    p->has_tried = true;
    if (err == GN_OK) {
        s->joined += !p->joined;
        p->joined = true;
        err = set_listed(s, place, is_server(s, place));
    } else {
        err = gn_sim_alarm(s, gn_testbed_now(s->testbed) + RETRY_JOIN_AFTER, place, GN_SIM_RETRY_JOIN, p->life);
    }
    s->err = s->err != GN_OK ? s->err : err;
}

/* ---- The stand-in for node/host/bootstrap.c ----
 *
 * A simulated node has one configured bootstrap name. The name resolves to a random reachable node, and to another
 * one after that node has stopped. A successful join does not prove that the node is connected to the network, because
 * the bootstrap node may have been the only peer that replied. The node therefore keeps checking its bootstrap node
 * until it has HEALTHY_PEERS live peers. A real node also resumes the checks if it loses those peers later.
 */

/* Returns the number of live peers in a sample of the routing table, and stores whether the bootstrap node is among
 * them. */
static unsigned count_live_peers(struct gn_sim *s, uint32_t place, bool *has_bootstrap)
{
    struct gn_peer_info *peers = s->inspectors[0].peers;
    size_t len = gn_overlay_peers(gn_testbed_overlay(s->testbed, place), peers, PEERS_SAMPLED);
    unsigned live = 0;

    *has_bootstrap = false;
    for (size_t i = 0; i < len && i < PEERS_SAMPLED; i++) {
        live += peers[i].live;
        *has_bootstrap |= peers[i].live && (uint32_t)gn_sim_id_hash(&peers[i].contact.id) == s->places[place].via_hash;
    }
    return live;
}

static void schedule_check(struct gn_sim *s, uint32_t place)
{
    enum gn_err err =
        gn_sim_alarm(s, gn_testbed_now(s->testbed) + CHECK_EVERY, place, GN_SIM_CHECK_BOOTSTRAP, s->places[place].life);

    s->err = s->err != GN_OK ? s->err : err;
}

static void on_bootstrapped(struct gn_sim *s, uint32_t place, enum gn_err err)
{
    const struct gn_sim_place *p = &s->places[place];
    bool is_first = !p->joined && !p->asleep;

    if (is_first) {
        finish_join(s, place, err);
    }
    if (!is_first || err == GN_OK) {
        schedule_check(s, place);
    }
}

static enum gn_err join_through(struct gn_sim *s, uint32_t place, uint32_t other)
{
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = *gn_testbed_contact(s->testbed, other)};
    struct gn_sim_op *op = gn_sim_op_take(s, GN_SIM_OP_JOIN, place, 0);

    if (!op) {
        return GN_E_NO_MEMORY;
    }
    op->on_joined = on_bootstrapped;
    s->places[place].via = other;
    s->places[place].via_hash = (uint32_t)gn_sim_id_hash(&c.contact.id);
    return gn_sim_op_start(s, op, &c);
}

static enum gn_err bootstrap_node(struct gn_sim *s, uint32_t place)
{
    uint32_t other = gn_sim_random_node(s, place, true);

    if (other == place) { /* The first node has no peer to bootstrap from. */
        finish_join(s, place, GN_OK);
        if (s->measuring && !is_server(s, place)) { /* All servers are down, and none of them can find this client. */
            schedule_check(s, place);
        }
        return s->err;
    }
    return join_through(s, place, other);
}

enum gn_err gn_sim_check_bootstrap(struct gn_sim *s, uint32_t place, uint32_t life)
{
    const struct gn_sim_place *p = &s->places[place];
    bool has_bootstrap = false;

    if (life != p->life || !gn_testbed_is_up(s->testbed, place)) {
        return GN_OK;
    }
    if (p->joined && count_live_peers(s, place, &has_bootstrap) >= HEALTHY_PEERS) {
        return GN_OK;
    }
    if (p->joined && !has_bootstrap) {
        bool is_same = gn_testbed_is_up(s->testbed, p->via) &&
                       (uint32_t)gn_sim_id_hash(&gn_testbed_contact(s->testbed, p->via)->id) == p->via_hash;
        uint32_t other = is_same ? p->via : gn_sim_random_node(s, place, true);
        if (other != place) {
            return join_through(s, place, other);
        }
    }
    schedule_check(s, place);
    return s->err;
}

/* ---- Starting, stopping and sleeping ---- */

enum gn_err gn_sim_relist(struct gn_sim *s)
{
    uint32_t first = (uint32_t)(gn_sim_now(s) / GN_SECONDS(1) % RELIST_EVERY_S);
    enum gn_err err = GN_OK;

    for (uint32_t i = first; err == GN_OK && s->has_nats && i < s->head.nodes; i += RELIST_EVERY_S) {
        if (s->places[i].joined && gn_testbed_nat(s->testbed, i) != GN_NAT_NONE) {
            bool server = is_server(s, i), hidden = gn_nat_hides(gn_testbed_nat(s->testbed, i));
            (void)gn_sim_holds(s, !server || !hidden, "nat.client",
                               "node %u acts as a DHT server, but is unreachable behind a NAT", i);
            err = set_listed(s, i, server && !hidden);
        }
    }
    return err;
}

enum gn_err gn_sim_start(struct gn_sim *s, uint32_t place, bool fresh)
{
    GN_CHECK(!s->places[place].joined && !s->places[place].listed && !s->places[place].asleep);
    gn_sim_record_life(s, place, true);
    gn_group_stats_add_life(&s->groups, place, true);
    enum gn_err err = gn_testbed_start(s->testbed, place, fresh || s->places[place].life == 0);

    s->places[place].life++;
    s->places[place].was_open |= !gn_nat_hides(gn_testbed_nat(s->testbed, place));
    s->places[place].since = gn_testbed_now(s->testbed);
    if (err == GN_OK && s->head.warm && gn_sim_now(s) < GN_SIM_WARM_AT) {
        return GN_OK; /* gn_sim_warm will fill the routing table and mark the node as joined. */
    }
    return err == GN_OK ? bootstrap_node(s, place) : err;
}

enum gn_err gn_sim_retry_join(struct gn_sim *s, uint32_t place, uint32_t life)
{
    const struct gn_sim_place *p = &s->places[place];

    if (life != p->life || !gn_testbed_is_up(s->testbed, place) || p->joined || p->asleep) {
        return GN_OK;
    }
    return gn_testbed_is_awake(s->testbed, place)
               ? bootstrap_node(s, place)
               : gn_sim_alarm(s, gn_testbed_now(s->testbed) + RETRY_JOIN_AFTER, place, GN_SIM_RETRY_JOIN, life);
}

enum gn_err gn_sim_grown(struct gn_sim *s, uint32_t place)
{
    if (gn_testbed_is_awake(s->testbed, place)) {
        finish_join(s, place, GN_OK);
    } else {
        s->places[place].asleep = true;
    }
    return s->err;
}

/* Marks a node as no longer joined, because it has stopped or is asleep. */
static void withdraw_node(struct gn_sim *s, uint32_t place)
{
    struct gn_sim_place *p = &s->places[place];

    GN_CHECK(!p->joined || s->joined > 0);
    s->joined -= p->joined;
    p->joined = false;
    (void)set_listed(s, place, false); /* Removing a node from the oracle cannot fail. */
}

/* A short job stops before its attempt to join times out, so the attempt is judged by the replies so far. */
static bool has_join_stalled(struct gn_sim *s, uint32_t place)
{
    bool has_bootstrap;

    return gn_testbed_now(s->testbed) >= s->places[place].since + GN_SIM_JOIN_SILENCE &&
           count_live_peers(s, place, &has_bootstrap) == 0;
}

static void forget_node(struct gn_sim *s, uint32_t place)
{
    if (!s->places[place].has_tried) {
        gn_sim_op_end_held(s, place, has_join_stalled(s, place));
    }
    withdraw_node(s, place);
    s->places[place].asleep = s->places[place].has_tried = false;
    gn_sim_op_forget(s, place);
    gn_sim_orphan_values(s, place);
    s->crashed_at = gn_testbed_now(s->testbed);
    gn_sim_record_life(s, place, false);
    gn_group_stats_add_life(&s->groups, place, false);
}

void gn_sim_crash(struct gn_sim *s, uint32_t place)
{
    forget_node(s, place);
    gn_testbed_stop(s->testbed, place);
    gn_sim_disturbed(s);
}

void gn_sim_leave(struct gn_sim *s, uint32_t place)
{
    forget_node(s, place);
    gn_testbed_leave(s->testbed, place);
    gn_sim_disturbed(s);
}

enum gn_err gn_sim_sleep(struct gn_sim *s, uint32_t place, enum gn_clock_sleep sleep, gn_time_us span)
{
    struct gn_sim_place *p = &s->places[place];
    enum gn_err err = GN_OK;

    if (!gn_testbed_is_awake(s->testbed, place)) {
        return GN_OK;
    }
    gn_sim_op_excuse(s, place);
    p->asleep = p->joined;
    withdraw_node(s, place);
    err = gn_testbed_sleep(s->testbed, place, sleep, span);
    gn_sim_disturbed(s);
    return err == GN_OK ? gn_sim_alarm(s, gn_testbed_now(s->testbed) + span, place, GN_SIM_WAKE, p->life) : err;
}

enum gn_err gn_sim_wake(struct gn_sim *s, uint32_t place, uint32_t life)
{
    struct gn_sim_place *p = &s->places[place];

    if (life != p->life || !gn_testbed_is_up(s->testbed, place) || !p->asleep || p->joined) {
        return GN_OK;
    }
    p->asleep = false;
    finish_join(s, place, GN_OK);
    return s->err;
}

static uint32_t count_joined(const struct gn_sim *s)
{
    uint32_t joined = 0;
    for (uint32_t i = 0; i < s->head.nodes; i++) {
        joined += s->places[i].joined;
    }
    return joined;
}

void gn_sim_begin(struct gn_sim *s)
{
    struct gn_testbed_totals totals;
    gn_time_us now = gn_testbed_now(s->testbed);
    uint32_t up = 0, joined = 0;

    GN_CHECK(!s->measuring);
    GN_CHECK_SLOW(count_joined(s) == s->joined);
    gn_testbed_totals(s->testbed, &totals);
    s->bytes_at_begin = totals.bytes;
    memcpy(s->bytes_for_at_begin, totals.bytes_for, sizeof s->bytes_for_at_begin);
    s->up_at_begin = totals.up_us;
    s->measuring = true;
    /* The measurement starts with a grace period in which lookups may fail, because lookups were not checked before
     * it. */
    gn_sim_disturbed(s);
    for (uint32_t i = 0; i < s->head.nodes; i++) {
        bool judged = gn_testbed_is_up(s->testbed, i) && gn_testbed_nat(s->testbed, i) != GN_NAT_BLOCKED &&
                      !s->places[i].asleep && s->places[i].since + JOINED_WITHIN <= now;
        up += judged;
        joined += judged && s->places[i].joined;
    }
    (void)gn_sim_holds(s, joined == up || s->cut, "join.all",
                       "only %u of %u nodes had joined when the measurement started", joined, up);
}

static void update_cut(struct gn_sim *s)
{
    const bool cut = s->is_partitioned || s->isolated != 0;

    gn_sim_partition_changes(s, cut);
    s->cut = cut;
    gn_sim_disturbed(s);
}

void gn_sim_cut(struct gn_sim *s, const struct gn_groups *groups)
{
    gn_sim_record_fault(s, "partition", groups != NULL);
    gn_testbed_set_groups(s->testbed, groups);
    s->is_partitioned = groups != NULL;
    update_cut(s);
}

void gn_sim_isolate(struct gn_sim *s, uint32_t group, bool begins)
{
    char label[GN_POPULATION_NAME_MAX + sizeof " cut off"];

    if (begins == ((s->isolated >> group & 1U) != 0)) {
        return;
    }
    (void)snprintf(label, sizeof label, "%s cut off", s->head.population.names[group]);
    gn_sim_record_fault(s, label, begins);
    s->isolated ^= 1U << group;
    gn_testbed_set_isolated(s->testbed, s->isolated);
    update_cut(s);
}
