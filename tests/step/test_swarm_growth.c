/* tests/step/test_swarm_growth.c - a network that grows to twenty times its size within a second keeps its values. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>

#include "overlay/msg/record.h"
#include "tests/support/step_net.h"

#define OLD 3U
#define NODES 60U
#define VALUES 12U

static uint8_t bytes[GN_RECORD_BYTES_MAX];

static void bootstrap(struct step_net *n, unsigned node, unsigned seed)
{
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = step_net_contact(n, seed)};

    (void)step_net_command(n, node, &c);
}

static struct gn_id put(struct step_net *n, unsigned node, unsigned number, uint32_t flags)
{
    struct gn_command c = {.type = GN_CMD_PUT, .flags = flags};
    struct gn_record r;
    struct gn_crypto crypto;
    char text[16];

    (void)snprintf(text, sizeof text, "%u", number);
    c.record = gn_slice_of(bytes, step_net_record(n, node, bytes, 0, text, 7200));
    step_net_crypto(n, node, &crypto);
    assert_int_equal(gn_record_decode(&r, c.record, &crypto), GN_OK);
    struct step_net_op *op = step_net_command(n, node, &c);
    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    assert_int_equal(op->err, GN_OK);
    return r.target;
}

/* How many of them are found, each by another newcomer. */
static unsigned count_found(struct step_net *n, const struct gn_id *targets, unsigned first_reader)
{
    unsigned found = 0;

    for (unsigned i = 0; i < VALUES; i++) {
        struct gn_command c = {.type = GN_CMD_GET, .kind = GN_RECORD_IMMUTABLE, .target = targets[i]};
        struct step_net_op *op = step_net_command(n, first_reader + 2U * i, &c);

        assert_true(step_net_finish(n, op, GN_SECONDS(30)));
        found += op->err == GN_OK;
    }
    return found;
}

static void values_are_found_while_the_network_grows_and_when_the_old_nodes_are_gone(void **state)
{
    struct step_net_config config = {.seed = 60, .nodes = NODES};
    struct step_net *n = step_net_new(&config);
    struct gn_id targets[VALUES];

    (void)state;
    for (unsigned i = 1; i < OLD; i++) {
        bootstrap(n, i, 0);
    }
    step_net_run(n, GN_MINUTES(2));
    for (unsigned i = 0; i < VALUES; i++) { /* some have an owner who publishes them again, others have not */
        targets[i] = put(n, i % OLD, i, i % 2 == 0 ? GN_CMDF_KEEP : 0);
    }
    for (unsigned i = OLD; i < NODES; i++) {
        bootstrap(n, i, i % OLD);
        step_net_run(n, GN_MS(15));
    }
    step_net_run(n, GN_SECONDS(1));
    assert_int_equal(count_found(n, targets, OLD), VALUES);
    step_net_run(n, GN_MINUTES(12));
    for (unsigned i = 0; i < OLD; i++) {
        step_net_kill(n, i);
    }
    step_net_run(n, GN_MINUTES(1));
    assert_int_equal(count_found(n, targets, OLD + 1U), VALUES);
    step_net_free(n);
}

/* Nobody has counted the nodes yet when the first values are put. */
static void values_of_the_first_second_move_when_the_network_has_grown(void **state)
{
    struct step_net_config config = {.seed = 61, .nodes = NODES};
    struct step_net *n = step_net_new(&config);
    struct gn_id targets[VALUES];

    (void)state;
    for (unsigned i = 1; i < OLD; i++) {
        bootstrap(n, i, 0);
    }
    step_net_run(n, GN_SECONDS(1));
    for (unsigned i = 0; i < VALUES; i++) {
        targets[i] = put(n, i % OLD, i, GN_CMDF_KEEP);
    }
    for (unsigned i = OLD; i < NODES; i++) {
        bootstrap(n, i, i % OLD);
        step_net_run(n, GN_MS(15));
    }
    step_net_run(n, GN_SECONDS(60));
    for (unsigned i = 0; i < OLD; i++) {
        step_net_kill(n, i);
    }
    step_net_run(n, GN_SECONDS(10));
    assert_int_equal(count_found(n, targets, OLD), VALUES);
    step_net_free(n);
}

/* Those that joined first have looked for themselves among few nodes: that says nothing of the network of now. */
static void young_network_is_not_taken_for_an_attack(void **state)
{
    struct step_net_config config = {.seed = 62, .nodes = 200, .local = true, .latency_max_us = GN_MS(10)};
    struct step_net *n = step_net_new(&config);
    uint64_t alarms = 0, queries = 0;

    (void)state;
    for (unsigned i = 1; i < config.nodes; i++) {
        bootstrap(n, i, 0);
        step_net_run(n, GN_MS(40));
    }
    step_net_run(n, GN_SECONDS(10));
    for (unsigned i = 0; i < 50; i++) {
        for (unsigned again = 0; again < 3; again++) {
            (void)put(n, i, 100U + 3U * i + again, 0);
        }
    }
    for (unsigned i = 0; i < config.nodes; i++) {
        const struct gn_overlay_counters *c = gn_overlay_counters(step_net_overlay(n, i));

        alarms += c->density_alarms;
        queries += c->queries_for[GN_WHY_USER];
    }
    print_message("%u alarms, %u queries for 150 puts\n", (unsigned)alarms, (unsigned)queries);
    assert_int_equal(alarms, 0);
    step_net_free(n);
}

static uint64_t count_queries_for_missing_key(struct step_net *n, unsigned node, uint32_t flags)
{
    const struct gn_overlay_counters *counters = gn_overlay_counters(step_net_overlay(n, node));
    const uint64_t before = counters->queries_for[GN_WHY_USER];
    struct gn_command c = {.type = GN_CMD_GET, .flags = flags, .kind = GN_RECORD_IMMUTABLE, .target.b = {7}};
    struct step_net_op *op = step_net_command(n, node, &c);

    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    assert_int_equal(op->err, GN_E_NOT_FOUND);
    return counters->queries_for[GN_WHY_USER] - before;
}

static void a_new_node_does_not_widen_a_narrow_read(void **state)
{
    struct step_net *n = step_net_new(&(struct step_net_config){.seed = 63, .nodes = NODES});

    (void)state;
    for (unsigned i = 1; i < NODES; i++) {
        bootstrap(n, i, 0);
        step_net_run(n, GN_MS(100));
    }
    step_net_run(n, GN_SECONDS(10));
    const uint64_t narrow = count_queries_for_missing_key(n, 1, GN_CMDF_NARROW);
    assert_true(count_queries_for_missing_key(n, 1, 0) > narrow + 10U);
    step_net_free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_found_while_the_network_grows_and_when_the_old_nodes_are_gone),
        cmocka_unit_test(a_new_node_does_not_widen_a_narrow_read),
        cmocka_unit_test(values_of_the_first_second_move_when_the_network_has_grown),
        cmocka_unit_test(young_network_is_not_taken_for_an_attack),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
