/* tests/step/test_swarm_departures.c - nodes that have gone cost those who stay as little as can be. */
#include "tests/support/gn_cmocka.h"

#include "overlay/msg/msg.h"
#include "tests/support/step_net.h"

#define NODES 12U
#define STAY 4U

/* All but STAY of them have just gone; those who stay have not noticed. */
static struct step_net *departed(uint64_t seed, void (*go)(struct step_net *n, unsigned node))
{
    struct step_net *n = step_net_new(&(struct step_net_config){.seed = seed, .nodes = NODES});

    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_MINUTES(2));
    for (unsigned i = STAY; i < NODES; i++) {
        go(n, i);
    }
    step_net_run(n, GN_SECONDS(1)); /* what is on its way arrives */
    return n;
}

static struct step_net_op *find(struct step_net *n, unsigned node, uint8_t target)
{
    struct gn_command c = {.type = GN_CMD_FIND, .target = {{target}}, .flags = GN_CMDF_EXPLAIN};
    struct step_net_op *op = step_net_command(n, node, &c);

    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    assert_int_equal(op->err, GN_OK);
    assert_int_equal(op->closest_len, STAY - 1U);
    return op;
}

static void who_says_goodbye_is_never_asked_again(void **state)
{
    struct step_net *n = departed(41, step_net_leave);

    (void)state;
    for (unsigned i = 0; i < STAY; i++) {
        assert_int_equal(find(n, i, (uint8_t)i)->queries, STAY - 1U);
    }
    step_net_free(n);
}

static void who_was_silent_twice_is_not_asked_again_when_others_name_it(void **state)
{
    struct step_net *n = departed(42, step_net_kill);

    (void)state;
    assert_true(find(n, 0, 1)->queries > STAY);
    step_net_run(n, GN_SECONDS(5));
    (void)find(n, 0, 2);
    step_net_run(n, GN_SECONDS(5));
    struct step_net_op *op = find(n, 0, 3);
    assert_int_equal(op->queries, STAY - 1U);
    assert_true(op->elapsed_us < GN_MS(300));
    step_net_free(n);
}

static void the_size_estimate_does_not_outlast_the_halving_of_a_small_fleet(void **state)
{
    struct step_net *n = step_net_new(&(struct step_net_config){.seed = 43, .nodes = NODES, .has_network_key = true});

    (void)state;
    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_MINUTES(10));
    assert_int_equal(gn_overlay_network_size(step_net_overlay(n, 0), NULL), NODES);
    for (unsigned i = NODES / 2U; i < NODES; i++) {
        step_net_leave(n, i);
    }
    step_net_run(n, GN_SECONDS(1));
    assert_in_range(gn_overlay_network_size(step_net_overlay(n, 0), NULL), 0, NODES / 2U);
    step_net_free(n);
}

/* Anybody can get a node's record, and send it with a goodbye: from an address of his own, or with that of the node. */
static void nobody_says_goodbye_for_another(void **state)
{
    struct step_net *n = step_net_new(&(struct step_net_config){.seed = 44, .nodes = NODES});
    uint8_t body[GN_MSG_QUERY_MAX];
    size_t len = 0;

    (void)state;
    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_MINUTES(2));
    struct gn_msg_query q = {.txid = 7, .method = GN_MSG_PING, .flags = GN_MSG_LEAVING};
    assert_int_equal(gn_msg_query_encode(body, &len, sizeof body, &q), GN_OK);
    for (unsigned i = 0; i < 20; i++) {
        struct gn_input in = {.type = GN_IN_QUERY, .now = step_net_now(n), .wall = step_net_wall(n)};
        struct gn_contact victim = step_net_contact(n, 1 + i % (NODES - 1U));
        in.u.query = (struct gn_input_query){
            .addr = victim.addr, .addr_proved = false, .has_self = true, .self = victim, .reply_max = 1000};
        in.u.query.body = gn_slice_of(body, len);
        if (i % 2 == 0) {
            in.u.query.addr.ip[0] ^= 1U;
            in.u.query.addr_proved = true;
        }
        step_net_hear(n, 0, &in);
    }
    struct gn_command c = {.type = GN_CMD_FIND, .target = {{9}}};
    struct step_net_op *op = step_net_command(n, 0, &c);
    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    assert_int_equal(op->closest_len, NODES - 1U);
    step_net_free(n);
}

static void who_comes_back_is_found_again(void **state)
{
    struct step_net *n = departed(43, step_net_leave);

    (void)state;
    (void)find(n, 0, 1);
    assert_true(step_net_restart(n, STAY, true));
    step_net_run(n, GN_SECONDS(5));
    struct gn_command c = {.type = GN_CMD_FIND, .target = step_net_contact(n, STAY).id};
    struct step_net_op *op = step_net_command(n, 0, &c);
    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    assert_true(gn_id_eq(&op->closest[0].id, &c.target));
    step_net_free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_says_goodbye_is_never_asked_again),
        cmocka_unit_test(who_was_silent_twice_is_not_asked_again_when_others_name_it),
        cmocka_unit_test(the_size_estimate_does_not_outlast_the_halving_of_a_small_fleet),
        cmocka_unit_test(nobody_says_goodbye_for_another),
        cmocka_unit_test(who_comes_back_is_found_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
