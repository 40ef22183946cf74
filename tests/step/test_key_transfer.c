/* tests/step/test_key_transfer.c - who is new to a neighbourhood is given what it is to hold, whole and once. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>

#include "overlay/kad/server/key_transfer.h"
#include "overlay/msg/record.h"
#include "overlay/overlay.h"
#include "tests/support/step_net.h"

#define NODES 80U
#define VALUES 60U
#define NEWCOMER 33U
#define SMALL 10
#define LARGE 1500 /* fits no datagram */

static uint8_t bytes[GN_RECORD_BYTES_MAX];
static struct gn_id targets[VALUES];

/* Values of `len` bytes. */
static struct step_net *net_with_values(unsigned loss, int len)
{
    struct step_net *n = step_net_new(&(struct step_net_config){.seed = 11, .nodes = NODES});

    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_MINUTES(2));
    for (unsigned i = 0; i < VALUES; i++) {
        struct gn_command c = {.type = GN_CMD_PUT};
        struct gn_record r;
        struct gn_crypto crypto;
        char text[LARGE + 1];

        (void)snprintf(text, sizeof text, "%*u", len, i);
        c.record = gn_slice_of(bytes, step_net_record(n, i, bytes, 0, text, 7200));
        step_net_crypto(n, i, &crypto);
        assert_int_equal(gn_record_decode(&r, c.record, &crypto), GN_OK);
        targets[i] = r.target;
        struct step_net_op *op = step_net_command(n, i, &c);
        assert_true(step_net_finish(n, op, GN_SECONDS(30)));
        assert_int_equal(op->err, GN_OK);
    }
    step_net_set_loss(n, loss);
    return n;
}

/* Values of which `node` is one of the 16 nearest; *held: those that it holds. */
static unsigned near_values(struct step_net *n, unsigned node, unsigned *held)
{
    struct gn_id self = step_net_contact(n, node).id, closest[16];
    unsigned near = 0;

    *held = 0;
    for (unsigned i = 0; i < VALUES; i++) {
        size_t len = step_net_oracle(n, closest, 16, &targets[i], UINT32_MAX);

        for (size_t j = 0; j < len; j++) {
            if (gn_id_eq(&closest[j], &self)) {
                near++;
                *held += step_net_holds(n, node, &targets[i]);
            }
        }
    }
    return near;
}

static void newcomer_gets_its_values(unsigned loss, int len)
{
    struct step_net *n = net_with_values(loss, len);
    unsigned held, near;

    step_net_run(n, GN_MINUTES(7)); /* its table is saved */
    step_net_kill(n, NEWCOMER);
    step_net_drop_store(n, NEWCOMER);
    step_net_run(n, GN_SECONDS(10));
    assert_true(step_net_restart(n, NEWCOMER, true));
    near = near_values(n, NEWCOMER, &held);
    assert_int_equal(held, 0);
    assert_true(near >= 5);
    step_net_run(n, GN_MINUTES(2));
    near = near_values(n, NEWCOMER, &held);
    print_message("%u %% loss, %d bytes: %u of %u values, %zu held in all\n", loss, len, held, near,
                  step_net_stored(n, NEWCOMER));
    assert_true(held * 100U >= near * 95U);
    step_net_free(n);
}

static void a_newcomer_gets_its_values_within_two_minutes(void **state)
{
    (void)state;
    newcomer_gets_its_values(0, SMALL);
}

static void so_does_one_whose_packets_are_lost(void **state)
{
    (void)state;
    newcomer_gets_its_values(10, SMALL);
}

static void large_values_come_on_streams(void **state)
{
    (void)state;
    newcomer_gets_its_values(0, LARGE);
}

static void who_lacks_nothing_is_sent_nothing(void **state)
{
    struct step_net *n = net_with_values(0, SMALL);
    unsigned before = 0, after = 0, queries;

    (void)state;
    step_net_run(n, GN_MINUTES(25)); /* by now all have what is theirs */
    for (unsigned i = 0; i < NODES; i++) {
        before += (unsigned)step_net_stored(n, i);
    }
    queries = (unsigned)step_net_queries(n);
    step_net_run(n, GN_MINUTES(6));
    for (unsigned i = 0; i < NODES; i++) {
        after += (unsigned)step_net_stored(n, i);
    }
    print_message("%u copies of %u values, then %u; %u queries a node in 6 min\n", before, VALUES, after,
                  ((unsigned)step_net_queries(n) - queries) / NODES);
    assert_in_range(after, before, before + before / 50U);
    step_net_free(n);
}

static void a_server_of_a_fleet_awaits_more_records_than_three_ordinary_transfers_fetch(void **state)
{
    enum { MANY = 3U * GN_KEY_TRANSFER_RECORDS + 100U, LAST = 3 };
    struct step_net *n =
        step_net_new(&(struct step_net_config){.seed = 11, .nodes = LAST + 1, .has_network_key = true});
    struct gn_overlay_health health = {0};

    (void)state;
    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_MINUTES(7));
    step_net_kill(n, LAST);
    for (unsigned i = 0; i < MANY; i++) {
        struct gn_command c = {.type = GN_CMD_PUT};
        char text[16];

        (void)snprintf(text, sizeof text, "%u", i);
        c.record = gn_slice_of(bytes, step_net_record(n, 0, bytes, 0, text, 7200));
        assert_true(step_net_finish(n, step_net_command(n, 0, &c), GN_SECONDS(30)));
    }
    step_net_kill(n, 0);
    assert_true(step_net_restart(n, LAST, true));
    for (unsigned s = 0; s < 600 && !health.has_fetched; s++) {
        step_net_run(n, GN_SECONDS(1));
        gn_overlay_health(step_net_overlay(n, LAST), &health);
    }
    assert_true(health.has_fetched);
    assert_int_equal(step_net_stored(n, LAST), MANY);
    step_net_free(n);
}

static void a_public_server_has_fetched_only_after_asking_three_different_neighbours(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= 20; seed++) {
        struct step_net *n = step_net_new(&(struct step_net_config){.seed = seed, .nodes = 4});
        struct gn_command put = {.type = GN_CMD_PUT};
        struct gn_overlay_health health = {0};
        struct gn_crypto crypto;
        struct gn_record r;

        step_net_join_all(n, GN_MS(20));
        step_net_run(n, GN_MINUTES(7));
        put.record = gn_slice_of(bytes, step_net_record(n, 0, bytes, 0, "value", 7200));
        step_net_crypto(n, 0, &crypto);
        assert_int_equal(gn_record_decode(&r, put.record, &crypto), GN_OK);
        assert_true(step_net_finish(n, step_net_command(n, 0, &put), GN_SECONDS(30)));
        for (unsigned i = 1; i < 4; i++) {
            step_net_kill(n, i);
            step_net_drop_store(n, i);
            assert_true(step_net_restart(n, i, true));
        }
        for (unsigned i = 0; i < 300 && !health.has_fetched; i++) {
            step_net_run(n, GN_MS(100));
            gn_overlay_health(step_net_overlay(n, 3), &health);
        }
        assert_true(health.has_fetched && step_net_holds(n, 3, &r.target));
        step_net_free(n);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_newcomer_gets_its_values_within_two_minutes),
        cmocka_unit_test(so_does_one_whose_packets_are_lost),
        cmocka_unit_test(large_values_come_on_streams),
        cmocka_unit_test(who_lacks_nothing_is_sent_nothing),
        cmocka_unit_test(a_server_of_a_fleet_awaits_more_records_than_three_ordinary_transfers_fetch),
        cmocka_unit_test(a_public_server_has_fetched_only_after_asking_three_different_neighbours),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
