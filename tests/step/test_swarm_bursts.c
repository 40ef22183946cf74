/* tests/step/test_swarm_bursts.c - bursts and local shortages slow operations down, but do not change their results. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/msg/record.h"
#include "tests/support/step_net.h"

#define NODES 50U
#define WRITER 40U
#define READER 41U
#define TIMEOUT GN_SECONDS(25)

static struct step_net *new_swarm(uint64_t seed)
{
    struct step_net *n = step_net_new(&(struct step_net_config){.seed = seed, .nodes = NODES, .local = true});

    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_SECONDS(90));
    return n;
}

/* Starts a put of a value that has `len` bytes and depends on `number`. */
static struct step_net_op *start_put(struct step_net *n, struct gn_id *key, unsigned number, int len)
{
    static uint8_t bytes[GN_RECORD_BYTES_MAX];
    char text[4096];
    struct gn_crypto crypto;
    struct gn_record record;
    struct gn_command c = {.type = GN_CMD_PUT, .flags = GN_CMDF_KEEP, .timeout_us = TIMEOUT};

    (void)snprintf(text, sizeof text, "%*u", len, number);
    c.record = gn_slice_of(bytes, step_net_record(n, WRITER, bytes, 0, text, 7200));
    step_net_crypto(n, WRITER, &crypto);
    assert_int_equal(gn_record_decode(&record, c.record, &crypto), GN_OK);
    *key = record.target;
    return step_net_command(n, WRITER, &c);
}

static struct step_net_op *start_get(struct step_net *n, const struct gn_id *key)
{
    return step_net_command(
        n, READER,
        &(struct gn_command){.type = GN_CMD_GET, .kind = GN_RECORD_IMMUTABLE, .target = *key, .timeout_us = TIMEOUT});
}

static enum gn_err result_of(struct step_net *n, const struct step_net_op *op)
{
    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    return op->err;
}

static size_t count_under_replicated(struct step_net *n)
{
    struct gn_publish_stats stats;

    gn_overlay_publish_stats(step_net_overlay(n, WRITER), &stats);
    return stats.under_replicated;
}

static unsigned count_copies(const struct step_net *n, const struct gn_id *key)
{
    unsigned copies = 0;

    for (unsigned i = 0; i < NODES; i++) {
        copies += i != WRITER && step_net_is_up(n, i) && step_net_holds(n, i, key);
    }
    return copies;
}

static void a_burst_of_puts_after_a_crash_stores_every_value_on_many_nodes(void **state)
{
    struct step_net *n = new_swarm(1);
    struct step_net_op *ops[250];
    struct gn_id keys[250];

    (void)state;
    for (unsigned i = 1; i <= 15; i++) {
        step_net_kill(n, i);
    }
    for (unsigned i = 0; i < GN_ARRAY_LEN(ops); i++) {
        ops[i] = start_put(n, &keys[i], i, i % 2 ? 10 : 900);
    }
    for (unsigned i = 0; i < GN_ARRAY_LEN(ops); i++) {
        assert_int_equal(result_of(n, ops[i]), GN_OK);
        assert_in_range(count_copies(n, &keys[i]), 11, NODES);
    }
    step_net_free(n);
}

static void queries_that_the_transport_refuses_are_sent_later(void **state)
{
    static const int lengths[] = {10, 900, 3000}; /* These are written during the lookup, after it, and on a stream. */
    struct step_net *n = new_swarm(2);
    struct gn_id key;

    (void)state;
    step_net_refuse_queries(n, WRITER, 90);
    step_net_refuse_queries(n, READER, 90);
    for (unsigned i = 0; i < 30; i++) {
        assert_int_equal(result_of(n, start_put(n, &key, i, lengths[i % 3])), GN_OK);
        assert_in_range(count_copies(n, &key), 11, NODES);
        assert_int_equal(result_of(n, start_get(n, &key)), GN_OK);
    }
    step_net_free(n);
}

static void a_lasting_shortage_is_reported_as_a_shortage(void **state)
{
    struct step_net *n = new_swarm(3);
    struct gn_id key;

    (void)state;
    step_net_refuse_queries(n, WRITER, 100);
    step_net_refuse_queries(n, READER, 100);
    assert_int_equal(result_of(n, start_put(n, &key, 1, 10)), GN_E_FULL);
    assert_int_equal(result_of(n, start_get(n, &key)), GN_E_FULL);
    step_net_free(n);
}

static void values_written_during_an_outage_are_replicated_when_it_ends(void **state)
{
    struct step_net *n = new_swarm(4);
    struct gn_id key;

    (void)state;
    step_net_mute(n, WRITER, true);
    assert_int_equal(result_of(n, start_put(n, &key, 1, 10)), GN_OK);
    step_net_run(n, GN_MINUTES(20));
    assert_int_equal(count_under_replicated(n), 1);
    step_net_mute(n, WRITER, false);
    step_net_run(n, GN_SECONDS(75));
    assert_int_equal(count_under_replicated(n), 0);
    assert_in_range(count_copies(n, &key), 8, NODES);
    step_net_free(n);
}

static void a_hand_over_republishes_only_the_values_with_too_few_copies(void **state)
{
    struct step_net *n = new_swarm(5);
    struct step_net_op *ops[100];
    struct gn_id keys[100];

    (void)state;
    assert_int_equal(result_of(n, start_put(n, &keys[0], 1000, 10)), GN_OK);
    step_net_run(n, GN_SECONDS(2));
    step_net_mute(n, WRITER, true);
    for (unsigned i = 0; i < GN_ARRAY_LEN(ops); i++) {
        ops[i] = start_put(n, &keys[i], i, 10);
    }
    for (unsigned i = 0; i < GN_ARRAY_LEN(ops); i++) {
        assert_int_equal(result_of(n, ops[i]), GN_OK);
    }
    assert_int_equal(count_under_replicated(n), 100);
    step_net_mute(n, WRITER, false);
    struct step_net_op *round =
        step_net_command(n, WRITER, &(struct gn_command){.type = GN_CMD_REPUBLISH, .flags = GN_CMDF_HAND_OVER});
    assert_int_equal(result_of(n, round), GN_OK);
    assert_int_equal(round->round.published + round->round.failed, 100);
    assert_in_range(round->round.published, 97, 100); /* Three retries may have started during the outage. */
    step_net_free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_burst_of_puts_after_a_crash_stores_every_value_on_many_nodes),
        cmocka_unit_test(queries_that_the_transport_refuses_are_sent_later),
        cmocka_unit_test(a_lasting_shortage_is_reported_as_a_shortage),
        cmocka_unit_test(values_written_during_an_outage_are_replicated_when_it_ends),
        cmocka_unit_test(a_hand_over_republishes_only_the_values_with_too_few_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
