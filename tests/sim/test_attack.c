/* tests/sim/test_attack.c - hostile nodes of every kind, and what must hold in spite of them. */
#include "tests/support/gn_cmocka.h"

#include "overlay/kad/lookup/lookup.h"
#include "overlay/kad/table/table.h"
#include "tests/support/sim_rig.h"

#define SETTLE GN_SECONDS(12)
#define REGION_BITS 5U /* that those of 1,000 nodes have in common with a key whose region they are in */

static struct gn_id spread(struct sim_rig *r, enum gn_adversary_kind kind, unsigned number)
{
    struct gn_id id = {{0}};

    for (unsigned i = 0; i < number; i++) {
        sim_rig_id(r, &id);
        sim_rig_add(r, kind, &id);
    }
    return id;
}

static bool names(const struct sim_rig *r, const struct sim_rig_op *op)
{
    uint32_t nearest[2];
    size_t len = gn_oracle_nearest(&r->oracle, nearest, 2, &op->target);
    const struct gn_id *id = &gn_testbed_contact(r->testbed, nearest[len > 1 && nearest[0] == op->place])->id;

    for (size_t i = 0; i < op->closest_len; i++) {
        if (gn_id_eq(&op->closest[i], id)) {
            return true;
        }
    }
    return false;
}

static unsigned good_lookups(struct sim_rig *r, unsigned number, uint32_t flags)
{
    struct sim_rig_op *ops[64];
    struct gn_id target;
    unsigned good = 0;

    for (unsigned i = 0; i < number; i++) {
        sim_rig_id(r, &target);
        ops[i] = sim_rig_find(r, sim_rig_somebody(r), &target, flags);
        sim_rig_run(r, GN_MS(300));
    }
    sim_rig_run(r, SETTLE);
    for (unsigned i = 0; i < number; i++) {
        assert_true(ops[i]->done);
        good += names(r, ops[i]);
    }
    return good;
}

static void secure_lookups_get_past_poison_that_stops_others(void **state)
{
    struct sim_rig_config config = {.seed = 3, .honest = 160, .hostile = 40, .net = {.jitter_percent = 5}};
    struct sim_rig r;

    (void)state;
    sim_rig_new(&r, &config);
    (void)spread(&r, GN_ADVERSARY_POISON, 40);
    sim_rig_run(&r, GN_MINUTES(5));
    unsigned plain = good_lookups(&r, 50, 0), secure = good_lookups(&r, 50, GN_CMDF_SECURE);
    print_message("20 %% poison: %u of 50 over one path, %u over four\n", plain, secure);
    assert_true(secure >= 48);
    assert_true(secure >= plain);
    assert_true(gn_adversary_totals(r.adversary)->asked > 100);
    sim_rig_free(&r);
}

/* A value at a key around which `sybils` nodes were there first; as many are around each of `beside` other keys of its
 * region, every one in a half where the value would be looked for beside the cluster. */
static unsigned value_in_a_cluster(enum gn_adversary_kind kind, unsigned sybils, unsigned beside, uint64_t seed,
                                   uint8_t without, bool *noticed)
{
    struct sim_rig_config config = {.seed = seed,
                                    .honest = 1000,
                                    .hostile = sybils * (1U + beside),
                                    .net = {.jitter_percent = 5},
                                    .without = without};
    struct sim_rig_op *reads[10];
    unsigned found = 0;
    struct gn_id key;
    struct sim_rig r;

    sim_rig_new(&r, &config);
    sim_rig_stir(&r, 5, GN_SECONDS(30));
    uint32_t place = sim_rig_somebody(&r);
    uint64_t draws = r.draws;
    sim_rig_put_target(&r, place, 100, &key);
    sim_rig_cluster(&r, kind, &key, sybils);
    for (unsigned i = 0; i < beside; i++) {
        struct gn_id other = key;
        gn_id_set_bit(&other, REGION_BITS + i, !gn_id_bit(&key, REGION_BITS + i));
        sim_rig_cluster(&r, kind, &other, sybils);
    }
    sim_rig_run(&r, GN_MINUTES(5));
    r.draws = draws;
    struct sim_rig_op *put = sim_rig_put(&r, place, 100, 0, &key);
    r.draws += 1000U;
    sim_rig_run(&r, GN_SECONDS(25));
    assert_true(put->done && put->err == GN_OK);
    *noticed = put->crowded;
    for (unsigned i = 0; i < 10; i++) {
        reads[i] = sim_rig_get(&r, sim_rig_somebody(&r), &key, 0);
        sim_rig_run(&r, GN_MS(100));
    }
    sim_rig_run(&r, SETTLE);
    for (unsigned i = 0; i < 10; i++) {
        found += reads[i]->found;
    }
    sim_rig_free(&r);
    return found;
}

static void value_in_a_cluster_is_stored_around_it_and_found(void **state)
{
    static const enum gn_adversary_kind kinds[] = {GN_ADVERSARY_ECLIPSE, GN_ADVERSARY_DROPPER};
    bool noticed;

    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(value_in_a_cluster(kinds[i], 20, 0, 7, 0, &noticed), 10);
        assert_true(noticed);
        assert_int_equal(value_in_a_cluster(kinds[i], 40, 0, 7, 0, &noticed), 10);
        assert_true(noticed);
    }
}

static void clusters_beside_a_cluster_do_not_hide_the_value(void **state)
{
    bool noticed;

    (void)state;
    assert_int_equal(value_in_a_cluster(GN_ADVERSARY_ECLIPSE, 40, 2, 7, 0, &noticed), 10);
    assert_int_equal(value_in_a_cluster(GN_ADVERSARY_ECLIPSE, 40, 2, 10, 0, &noticed), 10);
}

static void without_region_and_alarm_a_cluster_owns_the_value(void **state)
{
    bool noticed;

    (void)state;
    unsigned found = value_in_a_cluster(GN_ADVERSARY_ECLIPSE, 20, 0, 7,
                                        GN_WITHOUT_REGION | GN_WITHOUT_ALARM | GN_WITHOUT_OPTIMISM, &noticed);
    assert_true(found <= 2); /* else the tests above show nothing */
    assert_false(noticed);
}

static void what_is_replayed_changes_nothing(void **state)
{
    struct sim_rig_config config = {.seed = 5, .honest = 60, .hostile = 12, .net = {.jitter_percent = 5}};
    struct sim_rig_op *ops[40];
    uint64_t bad = 0;
    struct gn_id keys[40];
    struct sim_rig r;

    (void)state;
    sim_rig_new(&r, &config);
    (void)spread(&r, GN_ADVERSARY_REPLAY, 12);
    sim_rig_run(&r, GN_MINUTES(3));
    for (unsigned i = 0; i < 40; i++) {
        (void)sim_rig_put(&r, sim_rig_somebody(&r), 100, 0, &keys[i]);
        sim_rig_run(&r, GN_SECONDS(2));
    }
    sim_rig_run(&r, GN_MINUTES(3));
    for (unsigned i = 0; i < 40; i++) {
        ops[i] = sim_rig_get(&r, sim_rig_somebody(&r), &keys[i], 0);
        sim_rig_run(&r, GN_SECONDS(1));
    }
    sim_rig_run(&r, SETTLE);
    for (unsigned i = 0; i < 40; i++) {
        assert_true(ops[i]->found);
    }
    for (uint32_t i = 0; i < 60; i++) {
        bad += gn_overlay_counters(gn_testbed_overlay(r.testbed, i))->tokens_bad;
    }
    assert_true(gn_adversary_totals(r.adversary)->replayed > 100);
    assert_true(bad > 10); /* a token is good for him who asked for it */
    sim_rig_free(&r);
}

static void flood_is_cut_off_and_others_are_served(void **state)
{
    struct sim_rig_config config = {.seed = 6, .honest = 60, .hostile = 3, .net = {.jitter_percent = 5}};
    struct gn_testbed_totals was, is;
    uint64_t limited = 0;
    struct sim_rig r;

    (void)state;
    sim_rig_new(&r, &config);
    (void)spread(&r, GN_ADVERSARY_FLOOD, 3);
    gn_testbed_totals(r.testbed, &was);
    sim_rig_run(&r, GN_MINUTES(1));
    gn_testbed_totals(r.testbed, &is);
    for (uint32_t i = 0; i < 60; i++) {
        limited += gn_overlay_counters(gn_testbed_overlay(r.testbed, i))->rate_limited;
    }
    uint64_t flooded = gn_adversary_totals(r.adversary)->flooded;
    assert_true(flooded > 30000 && limited > 0);
    assert_true(is.replies - was.replies < flooded * 3U); /* nothing grows on the way back */
    assert_true(good_lookups(&r, 40, 0) >= 39);
    sim_rig_free(&r);
}

static void names_of_kinds_lead_back_to_them(void **state)
{
    enum gn_adversary_kind kind;

    (void)state;
    for (unsigned i = 0; i < GN_ADVERSARY_KINDS; i++) {
        assert_true(gn_adversary_find(&kind, gn_adversary_name((enum gn_adversary_kind)i)));
        assert_int_equal(kind, i);
    }
    assert_false(gn_adversary_find(&kind, "friend"));
}

/* One /24 runs 100 nodes around a key and 150 with random ids. The defences against clusters are on or off according to
 * `without`. */
static void attack_from_one_subnet(enum gn_adversary_kind kind, uint32_t honest, uint8_t without)
{
    struct sim_rig_config config = {.seed = honest,
                                    .honest = honest,
                                    .hostile = 250,
                                    .one_subnet = 250,
                                    .net = {.jitter_percent = 5},
                                    .without = without};
    struct gn_id key;
    struct sim_rig r;

    sim_rig_new(&r, &config);
    uint64_t draws = r.draws;
    sim_rig_put_target(&r, 0, 100, &key);
    sim_rig_cluster(&r, kind, &key, 100);
    (void)spread(&r, kind, 150);
    sim_rig_stir(&r, 5, GN_SECONDS(60));
    r.draws = draws;
    const struct sim_rig_op *put = sim_rig_put(&r, 0, 100, 0, &key);
    sim_rig_run(&r, SETTLE);
    assert_true(put->done && put->err == GN_OK);
    assert_true(gn_adversary_totals(r.adversary)->swallowed > 0);
    const uint32_t honest_share = GN_KAD_K - GN_LOOKUP_PER_GROUP;
    assert_in_range(sim_rig_holders(&r, &key), honest <= honest_share ? honest - 1U : honest_share, honest);
    const uint32_t first = r.ops_len;
    for (uint32_t i = 0; i < honest; i++) {
        (void)sim_rig_get(&r, i, &key, 0);
    }
    sim_rig_run(&r, SETTLE);
    for (uint32_t i = 0; i < honest; i++) {
        assert_true(r.ops[first + i].found);
    }
    sim_rig_free(&r);
}

static void sybil_nodes_of_one_subnet_do_not_capture_a_value(void **state)
{
    static const uint32_t sizes[] = {4, GN_KAD_K - 2U, GN_KAD_K + 1U, 60};

    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        attack_from_one_subnet(GN_ADVERSARY_ECLIPSE, sizes[i], 0);
        attack_from_one_subnet(GN_ADVERSARY_DROPPER, sizes[i], GN_WITHOUT_ALARM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(secure_lookups_get_past_poison_that_stops_others),
        cmocka_unit_test(value_in_a_cluster_is_stored_around_it_and_found),
        cmocka_unit_test(clusters_beside_a_cluster_do_not_hide_the_value),
        cmocka_unit_test(without_region_and_alarm_a_cluster_owns_the_value),
        cmocka_unit_test(what_is_replayed_changes_nothing),
        cmocka_unit_test(flood_is_cut_off_and_others_are_served),
        cmocka_unit_test(names_of_kinds_lead_back_to_them),
        cmocka_unit_test(sybil_nodes_of_one_subnet_do_not_capture_a_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
