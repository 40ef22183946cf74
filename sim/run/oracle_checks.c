/* sim/run/oracle_checks.c - checks lookups and routing tables against the oracle, which knows all nodes.
 *
 * A lookup is correct if its first result is the closest node among those that had joined when the lookup started or
 * when it finished. An even closer node that is still joining is also accepted. The requesting node is excluded, and
 * so are nodes on the other side of a partition.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/slice.h"
#include "overlay/kad/table/table.h"
#include "sim/run/state.h"

/* ---- Routing table invariants ---- */

#define ROUND 300U /* Every routing table is checked once in this many virtual seconds. */

bool gn_sim_holds(struct gn_sim *s, bool claim, const char *invariant, const char *format, ...)
{
    char text[GN_SIM_FAILURE_TEXT];
    va_list args;

    if (!claim) {
        va_start(args, format);
        (void)vsnprintf(text, sizeof text, format, args);
        va_end(args);
    }
    gn_sim_claims_add(&s->claims, gn_testbed_now(s->testbed) - s->origin, claim, invariant, text);
    gn_sim_record_claim(s, invariant, claim ? NULL : text);
    return claim;
}

/* Counts one occurrence of `key` and returns its count in the current round. Entries from earlier rounds are treated
 * as free. */
static uint32_t count_tally_key(struct gn_sim_tally *t, uint64_t key)
{
    uint32_t at = (uint32_t)((key * UINT64_C(0x9e3779b97f4a7c15) >> 32U) % GN_SIM_TALLY);

    while (t->places[at].round == t->round && t->places[at].key != key) {
        at = (at + 1U) % GN_SIM_TALLY;
    }
    if (t->places[at].round != t->round) {
        t->places[at] = (struct gn_sim_tally_place){.key = key, .round = t->round};
    }
    return ++t->places[at].count;
}

/* Returns the largest number of contacts in a bucket that share a /24 subnet, including replacement contacts. */
static uint32_t most_alike(struct gn_sim_inspector *l, size_t len)
{
    uint32_t most = 0;

    l->tally.round++;
    for (size_t i = 0; i < len; i++) {
        uint32_t alike = count_tally_key(&l->tally, gn_addr_group(&l->contacts[i]->addr));
        most = alike > most ? alike : most;
    }
    return most;
}

/* Returns true if the contact is behind a NAT that blocks unsolicited packets, and so must not be in a routing
 * table. A node whose address was reachable earlier is exempt, because peers keep such a contact until it stops
 * responding. */
static bool is_client(const struct gn_sim *s, const struct gn_contact *c)
{
    uint32_t place = s->has_nats ? gn_testbed_place_at(s->testbed, &c->addr) : GN_TESTBED_PLACES_MAX;

    return place < s->head.nodes && gn_nat_hides(gn_testbed_nat(s->testbed, place)) && !s->places[place].was_open;
}

static void inspect_bucket(const struct gn_sim *s, struct gn_sim_inspector *l, struct gn_sim_check *out, uint32_t place,
                           unsigned bucket)
{
    const struct gn_id *self = &gn_testbed_contact(s->testbed, place)->id;
    size_t waiting, len = gn_overlay_contacts(gn_testbed_overlay(s->testbed, place), bucket, l->contacts,
                                              GN_SIM_PEERS_MAX, &waiting);
    uint32_t held = (uint32_t)(len - waiting);

    len = len < GN_SIM_PEERS_MAX ? len : GN_SIM_PEERS_MAX;
    l->tally.round++;
    for (size_t i = 0; i < len; i++) {
        const struct gn_contact *c = l->contacts[i];
        out->twice += count_tally_key(&l->tally, gn_sim_id_hash(&c->id)) > 1U;
        /* Checking each contact's bucket also ensures that no contact is in two buckets. */
        out->wrong += bucket != gn_id_common_bits(self, &c->id);
        out->own += gn_id_eq(self, &c->id);
        out->clients += is_client(s, c);
    }
    out->crowded += held > gn_table_bucket_cap(bucket) ? held - gn_table_bucket_cap(bucket) : 0;
    uint32_t alike = most_alike(l, len);
    out->alike = alike > out->alike ? alike : out->alike;
}

static void inspect_table(const struct gn_sim *s, struct gn_sim_inspector *l, struct gn_sim_check *out, uint32_t place)
{
    const struct gn_overlay *o = gn_testbed_overlay(s->testbed, place);

    for (unsigned i = 0; i < gn_overlay_buckets_len(o); i++) {
        inspect_bucket(s, l, out, place, i);
    }
    out->sound = gn_overlay_is_sound(o);
}

static uint32_t place_to_check(const struct gn_sim *s, uint32_t i)
{
    return (s->check_at + i) % s->head.nodes;
}

static void inspect_tables(void *ctx, unsigned shard)
{
    const struct gn_sim *s = ctx;

    for (uint32_t i = 0; i < s->checks_len; i++) {
        uint32_t place = place_to_check(s, i);
        if (gn_testbed_shard_of(s->testbed, place) == shard && gn_testbed_is_up(s->testbed, place)) {
            s->checks[i] = (struct gn_sim_check){0};
            inspect_table(s, &s->inspectors[shard], &s->checks[i], place);
        }
    }
}

static void judge_table(struct gn_sim *s, const struct gn_sim_check *l, uint32_t place)
{
    (void)gn_sim_holds(s, l->wrong == 0, "table.right_bucket", "node %u has %u contacts in the wrong bucket", place,
                       l->wrong);
    (void)gn_sim_holds(s, l->crowded == 0, "table.bucket_size", "node %u has %u more contacts than its buckets allow",
                       place, l->crowded);
    (void)gn_sim_holds(s, l->own == 0, "table.no_self", "node %u is listed in its own routing table", place);
    (void)gn_sim_holds(s, l->clients == 0, "table.no_client",
                       "node %u has %u contacts that are unreachable behind a NAT", place, l->clients);
    (void)gn_sim_holds(s, l->twice == 0, "table.no_duplicate", "node %u has %u duplicate contacts", place, l->twice);
    (void)gn_sim_holds(s, l->sound, "table.sound", "node %u has an inconsistent routing table or timers", place);
    (void)gn_sim_holds(s, l->alike <= GN_TABLE_BUCKET_PER_GROUP || s->head.net.is_private, "table.diversity",
                       "node %u has %u contacts from the same subnet in one bucket", place, l->alike);
}

void gn_sim_check_tables(struct gn_sim *s)
{
    gn_testbed_share(s->testbed, inspect_tables, s);
    for (uint32_t i = 0; i < s->checks_len; i++) {
        uint32_t place = place_to_check(s, i);
        if (gn_testbed_is_up(s->testbed, place)) {
            judge_table(s, &s->checks[i], place);
        }
    }
    s->check_at = place_to_check(s, s->checks_len);
}

enum gn_err gn_sim_inspectors_new(struct gn_sim *s)
{
    s->checks_len = s->head.nodes / ROUND + 1U;
    s->checks = gn_alloc_zeroed(&s->meter.alloc, s->checks_len, sizeof *s->checks);
    s->inspectors = gn_alloc_zeroed(&s->meter.alloc, gn_testbed_shards(s->testbed), sizeof *s->inspectors);
    s->check_at = 1;
    return s->checks && s->inspectors ? GN_OK : GN_E_NO_MEMORY;
}

uint64_t gn_sim_id_hash(const struct gn_id *id)
{
    uint64_t mark = 0;

    for (size_t i = 0; i < GN_ID_BYTES; i += 8U) {
        mark ^= gn_load_u64(id->b + i);
    }
    return mark;
}

bool gn_sim_is_calm(const struct gn_sim *s)
{
    return s->measuring && !s->cut && s->head.recover != GN_TIME_NEVER &&
           gn_testbed_now(s->testbed) >= gn_time_add(s->calm_from, s->head.recover);
}

/* Finds up to `cap` nodes that are closest to `target` and reachable from `requester`. Writes their indexes to `out`
 * and returns their number. */
static size_t nearest_reachable(struct gn_sim *s, uint32_t *out, size_t cap, uint32_t requester,
                                const struct gn_id *target)
{
    uint32_t places[GN_ORACLE_MOST];
    /* Request one extra node, because the result may include the requester. */
    size_t most = s->cut || cap >= GN_ORACLE_MOST ? GN_ORACLE_MOST : cap + 1U;
    size_t found = gn_oracle_nearest(&s->oracle, places, most, target), len = 0;

    for (size_t i = 0; i < found && len < cap; i++) {
        bool apart = s->cut && (!gn_testbed_reaches(s->testbed, places[i], requester) ||
                                !gn_testbed_reaches(s->testbed, requester, places[i]));
        if (places[i] != requester && !apart) {
            out[len++] = places[i];
        }
    }
    return len;
}

void gn_sim_nearest(struct gn_sim *s, struct gn_id *out, uint32_t requester, const struct gn_id *target)
{
    uint32_t place;

    memset(out, 0, sizeof *out);
    if (nearest_reachable(s, &place, 1, requester, target) == 1) {
        *out = gn_testbed_contact(s->testbed, place)->id;
    }
}

static bool is_right(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event)
{
    struct gn_id nearest;
    size_t at = 0;

    while (at < event->closest_len && gn_adversary_has(s->adversary, &event->closest[at].id)) {
        at++; /* Skip hostile nodes. They do exist, so returning them is not an error. */
    }
    if (event->err != GN_OK || at == event->closest_len) {
        return false;
    }
    const struct gn_id *first = &event->closest[at].id;
    gn_sim_nearest(s, &nearest, op->place, &op->target);
    return gn_id_eq(first, &op->nearest) || gn_id_is_zero(&nearest) || gn_id_closer(&op->target, first, &nearest) <= 0;
}

static bool was_asked(const struct gn_sim_op *op, const struct gn_id *id)
{
    uint64_t mark = gn_sim_id_hash(id);

    for (uint32_t i = 0; i < op->asked_len; i++) {
        if (op->asked[i].mark == mark) {
            return true;
        }
    }
    return false;
}

/* Counts a lookup that returned all k closest nodes. If `is_required`, a node may be missing from the result only if it
 * was queried and responded late, because a lookup waits for at most twice the soft timeout (docs/design/dht.md,
 * "Lookups"). */
static void check_true_k(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event,
                         bool is_required)
{
    uint32_t places[GN_SIM_K];
    size_t len = nearest_reachable(s, places, GN_SIM_K, op->place, &op->target), found = 0, late = 0;

    for (size_t i = 0; i < len; i++) {
        const struct gn_id *id = &gn_testbed_contact(s->testbed, places[i])->id;
        bool there = false;
        for (size_t j = 0; j < event->closest_len && !there; j++) {
            there = gn_id_eq(&event->closest[j].id, id);
        }
        found += there;
        late += !there && was_asked(op, id);
    }
    s->lookups_exact += found == len && (len > 0 || event->err == GN_OK);
    if (is_required) {
        (void)gn_sim_holds(s, found + late == len, "lookup.true_k",
                           "node %u never learned of %zu of the %zu closest nodes", op->place, len - found - late, len);
    }
}

void gn_sim_keep_time(struct gn_sim *s, const struct gn_sim_op *op, gn_time_us elapsed)
{
    const bool is_get = op->type == GN_SIM_OP_GET, is_put = op->type == GN_SIM_OP_PUT;
    const enum gn_group_op kind = is_get ? GN_GROUP_GET : is_put ? GN_GROUP_PUT : GN_GROUP_LOOKUP;
    struct gn_sim_times *t = is_get ? &s->reads : is_put ? &s->puts : &s->latencies;

    if (!gn_group_stats_add_duration(&s->groups, op->place, kind, elapsed)) {
        s->err = GN_E_NO_MEMORY;
    }
    if (t->len == t->cap) {
        size_t cap = t->cap + t->cap / 2U + 1024U;
        uint32_t *us = gn_alloc_resize(&s->meter.alloc, t->us, cap * sizeof *us);
        if (!us) {
            s->err = GN_E_NO_MEMORY;
            return;
        }
        t->us = us;
        t->cap = cap;
    }
    t->us[t->len++] = (uint32_t)gn_time_min(elapsed, UINT32_MAX);
}

/* Adds a lookup's hop count to the totals and returns it. Returns 0 if the closest result was never queried. */
static unsigned count_hops(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event)
{
    uint64_t mark = event->closest_len > 0 ? gn_sim_id_hash(&event->closest[0].id) : 0;

    for (uint32_t i = 0; i < op->asked_len; i++) {
        if (op->asked[i].mark == mark && event->closest_len > 0) {
            s->hops += op->asked[i].depth;
            s->hops_of++;
            return op->asked[i].depth;
        }
    }
    return 0;
}

/* Returns true if the node had no reachable peer when the lookup started, and still has none. */
static bool is_alone(struct gn_sim *s, const struct gn_sim_op *op)
{
    struct gn_id nearest;

    gn_sim_nearest(s, &nearest, op->place, &op->target);
    return gn_id_is_zero(&op->nearest) && gn_id_is_zero(&nearest);
}

bool gn_sim_is_only_server(struct gn_sim *s, const struct gn_sim_op *op)
{
    return s->oracle.len == 1U && s->places[op->place].listed && is_alone(s, op);
}

bool gn_sim_judge(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event)
{
    bool right = is_right(s, op, event);
    const gn_time_us took = gn_testbed_now(s->testbed) - op->began; /* The node's own clock omits a suspend. */
    bool calm = op->strict && !op->excused && gn_sim_is_calm(s) && !is_alone(s, op);

    if (!op->counted) {
        return right;
    }
    s->lookups_judged++;
    GN_CHECK(s->lookups_judged + s->lookups_died <= s->lookups_started);
    s->lookups_succeeded += right;
    s->lookups_failed += event->err != GN_OK;
    gn_sim_record_lookup(s, took, count_hops(s, op, event));
    gn_group_stats_add_op(&s->groups, op->place, GN_GROUP_LOOKUP, right);
    gn_sim_keep_time(s, op, took);
    if (calm) {
        s->is_recovery_checked = true;
        (void)gn_sim_holds(s, right, "lookup.right",
                           "node %u did not find the node closest to the target (lookup result: %s)", op->place,
                           gn_err_text(event->err));
    }
    check_true_k(s, op, event, calm && s->head.calm);
    return right;
}
