/* tests/unit/sim/test_sealed.c - testbeds whose datagrams are really sealed: keys turn over, damage and repetition do
 * nothing, nodes that come back are reached, and everything follows from the seed. */
#include "tests/support/gn_cmocka.h"

#include <sodium.h>
#include <string.h>

#include "overlay/sodium_crypto.h"
#include "sim/engine/meter.h"
#include "sim/testbed/testbed.h"

#define NODES 12U
#define FLOOD 100U

struct rig {
    struct gn_testbed *w;
    struct gn_meter memory;
    unsigned done, good; /* operations that have ended, and well */
};

static void on_op(void *ctx, uint32_t place, const struct gn_op_event *event)
{
    struct rig *r = ctx;

    (void)place;
    if (event->type == GN_OPEV_DONE) {
        r->done++;
        r->good += event->err == GN_OK;
    }
}

static enum gn_err on_alarm(void *ctx, uint32_t place, uint32_t what)
{
    (void)ctx;
    (void)place;
    (void)what;
    return GN_OK;
}

static void on_hostile(void *ctx, uint32_t place, const struct gn_input *in)
{
    (void)ctx;
    (void)place;
    (void)in;
}

static const struct gn_testbed_net quiet = {
    .jitter_percent = 5, .nat_timeout_us = 60000000, .disk_spare = 1, .fidelity = GN_TESTBED_SEALED};

static enum gn_err try_to_begin(struct rig *r, const struct gn_testbed_net *net, uint64_t seed, uint64_t memory)
{
    struct gn_testbed_config config = {
        .seed = seed, .places = NODES, .net = *net, .store_us = GN_MS(2), .keep_tables = true, .meter = &r->memory};
    struct gn_testbed_hooks hooks = {.ctx = r, .op = on_op, .alarm = on_alarm, .hostile = on_hostile};

    *r = (struct rig){0};
    gn_meter_init(&r->memory, memory);
    return gn_testbed_new(&r->w, &config, &hooks);
}

static void begin(struct rig *r, const struct gn_testbed_net *net)
{
    assert_int_equal(try_to_begin(r, net, 3, 0), GN_OK);
}

static void run_for(struct rig *r, gn_time_us span)
{
    assert_int_equal(gn_testbed_run(r->w, gn_testbed_now(r->w) + span), GN_OK);
}

static struct gn_testbed_totals totals(const struct rig *r)
{
    struct gn_testbed_totals t;

    gn_testbed_totals(r->w, &t);
    return t;
}

static bool ping(struct rig *r, uint32_t from, const struct gn_contact *to)
{
    struct gn_command c = {.type = GN_CMD_PING, .op = 1, .contact = *to};
    unsigned done = r->done, good = r->good;

    assert_int_equal(gn_testbed_command(r->w, from, &c), GN_OK);
    for (unsigned i = 0; i < 120 && r->done == done; i++) {
        run_for(r, GN_MS(100));
    }
    assert_int_equal(r->done, done + 1U); /* it ends once */
    return r->good == good + 1U;
}

static void join(struct rig *r, uint32_t end)
{
    for (uint32_t i = 0; i < end; i++) {
        struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .op = 1};
        assert_int_equal(gn_testbed_start(r->w, i, true), GN_OK);
        if (i > 0) {
            c.contact = *gn_testbed_contact(r->w, 0);
            assert_int_equal(gn_testbed_command(r->w, i, &c), GN_OK);
            run_for(r, GN_SECONDS(5));
        }
    }
    assert_int_equal(r->good, end - 1U);
}

static uint64_t hash_of(const struct gn_testbed_net *net, uint64_t seed)
{
    struct rig r;

    assert_int_equal(try_to_begin(&r, net, seed, 0), GN_OK);
    join(&r, NODES);
    run_for(&r, GN_MINUTES(70));
    assert_true(net->fidelity == GN_TESTBED_SEALED ? totals(&r).epochs >= NODES : totals(&r).epochs == 0);
    assert_true(net->fidelity == GN_TESTBED_SEALED ? totals(&r).agreed > NODES : totals(&r).agreed == 0);
    uint64_t hash = gn_testbed_hash(r.w);
    gn_testbed_free(r.w);
    return hash;
}

static void every_byte_follows_from_the_seed(void **state)
{
    struct gn_testbed_net modelled = quiet;
    uint64_t hash = hash_of(&quiet, 3);

    (void)state;
    modelled.fidelity = GN_TESTBED_MODEL;
    assert_true(hash_of(&quiet, 3) == hash);
    assert_false(hash_of(&quiet, 4) == hash);
    assert_false(hash_of(&modelled, 3) == hash);
}

static void identities_are_key_pairs_and_sign(void **state)
{
    struct gn_slice text = gn_slice_str("what node 1 says");
    uint8_t sig[64];
    struct rig r;

    (void)state;
    begin(&r, &quiet);
    join(&r, 3);
    struct gn_crypto one = gn_testbed_crypto(r.w, 1), two = gn_testbed_crypto(r.w, 2);
    one.sign(one.ctx, sig, text);
    assert_int_equal(crypto_sign_verify_detached(sig, text.data, text.len, gn_testbed_contact(r.w, 1)->id.b), 0);
    assert_true(two.verify(two.ctx, sig, text, &gn_testbed_contact(r.w, 1)->id));
    assert_false(two.verify(two.ctx, sig, text, &gn_testbed_contact(r.w, 2)->id));
    gn_testbed_free(r.w);
}

static void a_bit_that_turns_over_is_refused_by_the_seal(void **state)
{
    struct gn_testbed_net net = quiet;
    struct rig r;

    (void)state;
    begin(&r, &quiet);
    join(&r, NODES);
    assert_int_equal(totals(&r).refused, 0);
    net.corrupt_ppm = 1000000;
    gn_testbed_set_net(r.w, &net);
    for (unsigned i = 0; i < 40; i++) { /* whichever bit it is */
        assert_false(ping(&r, 1 + i % 5, gn_testbed_contact(r.w, 6 + i % 5)));
    }
    net.corrupt_ppm = 0;
    gn_testbed_set_net(r.w, &net);
    run_for(&r, GN_SECONDS(5));
    struct gn_testbed_totals t = totals(&r);
    assert_true(t.corrupted > 100);
    assert_int_equal(t.refused, t.corrupted);
    assert_int_equal(t.forged, 0);
    assert_true(ping(&r, 1, gn_testbed_contact(r.w, 2)));
    gn_testbed_free(r.w);
}

/* Each datagram arrives twice: the node that is asked answers both, the one that asks takes one, and nothing else comes
 * of it. */
static void what_is_repeated_does_no_harm(void **state)
{
    struct gn_testbed_net net = quiet;
    struct rig r;

    (void)state;
    net.duplicate_ppm = 1000000;
    begin(&r, &net);
    join(&r, NODES);
    for (unsigned i = 0; i < 20; i++) {
        assert_true(ping(&r, 1 + i % 5, gn_testbed_contact(r.w, 6 + i % 5)));
    }
    run_for(&r, GN_MINUTES(70));
    struct gn_testbed_totals t = totals(&r);
    assert_int_equal(t.duplicated, t.queries + t.replies + t.rekeys + t.retries + t.repeated);
    assert_true(t.replies > t.queries);
    assert_int_equal(t.refused + t.forged, 0);
    gn_testbed_free(r.w);
}

static void a_contact_of_four_hours_ago_costs_a_rekey(void **state)
{
    struct rig r;

    (void)state;
    begin(&r, &quiet);
    join(&r, 4);
    struct gn_contact old = *gn_testbed_contact(r.w, 1);
    run_for(&r, GN_HOURS(4)); /* three epochs are kept */
    assert_true(totals(&r).epochs >= 4U * 3U);
    assert_memory_not_equal(gn_testbed_contact(r.w, 1)->epk, old.epk, 32);
    assert_true(gn_id_eq(&gn_testbed_contact(r.w, 1)->id, &old.id));
    uint64_t rekeys = totals(&r).rekeys;
    assert_true(ping(&r, 2, &old)); /* it has heard of the new key meanwhile */
    assert_int_equal(totals(&r).rekeys, rekeys);
    assert_int_equal(gn_testbed_start(r.w, 5, true), GN_OK);
    assert_true(ping(&r, 5, &old)); /* it has not */
    assert_int_equal(totals(&r).rekeys, rekeys + 1U);
    assert_true(totals(&r).repeated > 0);
    assert_true(ping(&r, 5, &old)); /* once is enough */
    assert_int_equal(totals(&r).rekeys, rekeys + 1U);
    gn_testbed_free(r.w);
}

static void a_node_that_comes_back_is_reached_again(void **state)
{
    struct rig r;

    (void)state;
    begin(&r, &quiet);
    join(&r, 4);
    struct gn_contact before = *gn_testbed_contact(r.w, 1);
    assert_true(ping(&r, 2, &before));
    gn_testbed_stop(r.w, 1);
    assert_false(ping(&r, 2, &before));
    run_for(&r, GN_SECONDS(90));
    assert_int_equal(gn_testbed_start(r.w, 1, false), GN_OK);
    assert_true(gn_id_eq(&gn_testbed_contact(r.w, 1)->id, &before.id));
    assert_memory_not_equal(gn_testbed_contact(r.w, 1)->epk, before.epk, 32);
    uint64_t rekeys = totals(&r).rekeys;
    assert_true(ping(&r, 2, &before));
    assert_true(totals(&r).rekeys > rekeys);
    gn_testbed_stop(r.w, 1);
    assert_int_equal(gn_testbed_start(r.w, 1, true), GN_OK); /* another machine at this address */
    assert_false(gn_id_eq(&gn_testbed_contact(r.w, 1)->id, &before.id));
    assert_false(ping(&r, 2, &before));
    gn_testbed_free(r.w);
}

/* More than forty at once from one /24 that has shown no token: the rest must show one. */
static void a_flood_from_an_unproved_address_costs_a_retry(void **state)
{
    struct rig r;

    (void)state;
    begin(&r, &quiet);
    assert_int_equal(gn_testbed_start(r.w, 0, true), GN_OK);
    assert_int_equal(gn_testbed_start(r.w, 1, true), GN_OK);
    for (unsigned i = 0; i < FLOOD; i++) {
        struct gn_command c = {.type = GN_CMD_PING, .op = 1U + i, .contact = *gn_testbed_contact(r.w, 0)};
        assert_int_equal(gn_testbed_command(r.w, 1, &c), GN_OK);
    }
    run_for(&r, GN_SECONDS(10));
    assert_int_equal(r.done, FLOOD);
    /* the seal let forty pass and asked sixty for a token; then the overlay has a limit of its own */
    assert_in_range(totals(&r).retries, FLOOD - 45U, FLOOD - 40U);
    assert_int_equal(totals(&r).repeated, totals(&r).retries);
    assert_true(r.good > 45);
    gn_testbed_free(r.w);
}

static void hostile_nodes_cannot_choose_ids_here(void **state)
{
    struct gn_id id = {.b = {1}};
    struct rig r;

    (void)state;
    begin(&r, &quiet);
    assert_int_equal(gn_testbed_start_hostile(r.w, 0, &id), GN_E_UNSUPPORTED);
    assert_false(gn_testbed_is_hostile(r.w, 0));
    gn_testbed_free(r.w);
}

/* Whatever fails to be allocated, the testbed says so once and gives everything back (gn_testbed_free checks). */
static void any_limit_of_memory_ends_a_run_cleanly(void **state)
{
    unsigned ended = 0, built = 0;

    (void)state;
    for (uint64_t memory = 3000; memory < 600000; memory += 1 + memory / 37U) {
        struct rig r;
        enum gn_err err = try_to_begin(&r, &quiet, 3, memory);
        built += err == GN_OK;
        for (uint32_t i = 0; err == GN_OK && i < 4; i++) {
            err = gn_testbed_start(r.w, i, true);
            struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .op = 1, .contact = *gn_testbed_contact(r.w, 0)};
            if (err == GN_OK && i > 0) {
                err = gn_testbed_command(r.w, i, &c);
            }
            if (err == GN_OK) {
                err = gn_testbed_run(r.w, gn_testbed_now(r.w) + GN_SECONDS(3));
            }
        }
        assert_true(err == GN_OK || err == GN_E_NO_MEMORY);
        ended += err == GN_E_NO_MEMORY;
        gn_testbed_free(r.w);
    }
    assert_true(built > 10 && ended > 20);
}

static int begin_crypto(void **state)
{
    (void)state;
    return sodium_init() < 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_byte_follows_from_the_seed),
        cmocka_unit_test(identities_are_key_pairs_and_sign),
        cmocka_unit_test(a_bit_that_turns_over_is_refused_by_the_seal),
        cmocka_unit_test(what_is_repeated_does_no_harm),
        cmocka_unit_test(a_contact_of_four_hours_ago_costs_a_rekey),
        cmocka_unit_test(a_node_that_comes_back_is_reached_again),
        cmocka_unit_test(a_flood_from_an_unproved_address_costs_a_retry),
        cmocka_unit_test(hostile_nodes_cannot_choose_ids_here),
        cmocka_unit_test(any_limit_of_memory_ends_a_run_cleanly),
    };

    return cmocka_run_group_tests(tests, begin_crypto, NULL);
}
