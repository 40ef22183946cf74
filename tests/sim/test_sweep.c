/* tests/sim/test_sweep.c - what one node owns is published again region by region, to the nodes that are really
 * closest. */
#include "tests/support/gn_cmocka.h"

#include "overlay/msg/record.h"
#include "tests/support/sim_rig.h"

#define KEYS 120U

static struct gn_id keys[KEYS];

static void put_all(struct sim_rig *r)
{
    for (unsigned i = 0; i < KEYS; i++) {
        (void)sim_rig_put(r, 0, 60, GN_CMDF_KEEP, &keys[i]);
        sim_rig_run(r, GN_MS(150));
    }
    sim_rig_run(r, GN_SECONDS(21));
}

static const struct sim_rig_op *publish_again(struct sim_rig *r)
{
    struct gn_command again = {.type = GN_CMD_REPUBLISH, .timeout_us = GN_HOURS(1)};
    struct sim_rig_op *op = sim_rig_command(r, 0, &again);

    while (!op->done) {
        sim_rig_run(r, GN_MS(200));
    }
    assert_int_equal(op->err, GN_OK);
    assert_int_equal(op->round.published, KEYS);
    return op;
}

static uint64_t lookups(const struct sim_rig *r)
{
    return gn_overlay_counters(gn_testbed_overlay(r->testbed, 0))->lookups_started;
}

/* Of the 16 nodes that are closest to each key, how many hold it? In thousandths. */
static unsigned overlap(const struct sim_rig *r)
{
    unsigned held = 0;

    for (unsigned i = 0; i < KEYS; i++) {
        uint32_t places[16];
        size_t len = gn_oracle_nearest(&r->oracle, places, 16, &keys[i]);

        for (size_t j = 0; j < len; j++) {
            held += gn_testbed_is_up(r->testbed, places[j]) &&
                    gn_testbed_holds(r->testbed, places[j], GN_RECORD_IMMUTABLE, &keys[i]);
        }
    }
    return held * 1000U / (KEYS * 16U);
}

/* Honest newcomers, some of them nearer to the keys than who holds them. */
static void add_newcomers(struct sim_rig *r, uint32_t number)
{
    for (uint32_t i = 0; i < number; i++) {
        struct gn_command c = {.type = GN_CMD_BOOTSTRAP};
        uint32_t place = r->config.honest + i;

        assert_int_equal(gn_testbed_start(r->testbed, place, true), GN_OK);
        c.contact = *gn_testbed_contact(r->testbed, i);
        (void)sim_rig_command(r, place, &c);
        assert_int_equal(gn_oracle_add(&r->oracle, &gn_testbed_contact(r->testbed, place)->id, place), GN_OK);
        sim_rig_run(r, GN_MS(50));
    }
    sim_rig_run(r, GN_MINUTES(3));
}

static void one_lookup_serves_all_keys_of_a_region(void **state)
{
    struct sim_rig_config config = {
        .seed = 4, .honest = 200, .hostile = 100, .net = {.jitter_percent = 5}, .without = GN_WITHOUT_KEY_TRANSFER};
    struct sim_rig r;

    (void)state;
    sim_rig_new(&r, &config);
    sim_rig_stir(&r, 5, GN_SECONDS(30));
    put_all(&r);
    add_newcomers(&r, 100);
    unsigned was = overlap(&r);
    assert_true(was < 850); /* what follows is the work of the sweep */
    uint64_t before = lookups(&r);
    const struct sim_rig_op *op = publish_again(&r);
    uint64_t asked = lookups(&r) - before;
    print_message("%u keys: %u lookups, %u copies at least; of 1000 closest nodes %u held theirs, now %u\n", KEYS,
                  (unsigned)asked, op->round.copies_min, was, overlap(&r));
    assert_true(asked * 4U < KEYS);
    assert_true(op->round.copies_min >= 15);
    assert_true(overlap(&r) >= 985);
    sim_rig_free(&r);
}

static void without_it_each_key_has_its_lookup(void **state)
{
    struct sim_rig_config config = {
        .seed = 4, .honest = 200, .net = {.jitter_percent = 5}, .without = GN_WITHOUT_SWEEP};
    struct sim_rig r;

    (void)state;
    sim_rig_new(&r, &config);
    sim_rig_stir(&r, 5, GN_SECONDS(30));
    put_all(&r);
    uint64_t before = lookups(&r);
    (void)publish_again(&r);
    assert_true(lookups(&r) - before >= KEYS);
    sim_rig_free(&r);
}

static void region_that_died_meanwhile_is_looked_up_again(void **state)
{
    struct sim_rig_config config = {.seed = 9, .honest = 200, .net = {.jitter_percent = 5}};
    struct gn_command again = {.type = GN_CMD_REPUBLISH, .timeout_us = GN_HOURS(1)};
    unsigned gone = 0;
    struct sim_rig r;

    (void)state;
    sim_rig_new(&r, &config);
    sim_rig_stir(&r, 5, GN_SECONDS(30));
    put_all(&r);
    struct sim_rig_op *op = sim_rig_command(&r, 0, &again);
    sim_rig_run(&r, GN_SECONDS(5)); /* a region is known, its keys are on their way */
    assert_false(op->done);
    for (uint32_t i = 1; i < config.honest; i += 2) {
        gn_oracle_remove(&r.oracle, &gn_testbed_contact(r.testbed, i)->id);
        gn_testbed_stop(r.testbed, i);
        gone++;
    }
    while (!op->done) {
        sim_rig_run(&r, GN_SECONDS(1));
    }
    assert_int_equal(gone, 100);
    assert_int_equal(op->round.published, KEYS);
    sim_rig_run(&r, GN_SECONDS(5));
    (void)publish_again(&r);
    print_message("after half of the nodes died: %u of 1000 closest nodes hold theirs\n", overlap(&r));
    assert_true(overlap(&r) >= 950);
    sim_rig_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_lookup_serves_all_keys_of_a_region),
        cmocka_unit_test(without_it_each_key_has_its_lookup),
        cmocka_unit_test(region_that_died_meanwhile_is_looked_up_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
