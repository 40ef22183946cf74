/* tests/step/test_slow_paths.c - the DHT works when round trips take seconds, or suddenly become that long. */
#include "tests/support/gn_cmocka.h"

#include "base/check.h"
#include "overlay/msg/record.h"
#include "tests/support/step_net.h"

static const gn_time_us round_trips[] = {GN_MS(600), GN_MS(2500)};

static struct step_net_op *run_command(struct step_net *n, unsigned node, struct gn_command command)
{
    command.flags |= GN_CMDF_STRETCH;
    struct step_net_op *op = step_net_command(n, node, &command);
    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    return op;
}

static struct gn_id put_value(struct step_net *n, unsigned node, unsigned copies_min)
{
    static uint8_t bytes[GN_RECORD_BYTES_MAX];
    struct gn_crypto crypto;
    struct gn_record record;
    const struct gn_slice encoded = gn_slice_of(bytes, step_net_record(n, node, bytes, 0, "value", 7200));
    const struct step_net_op *op = run_command(n, node, (struct gn_command){.type = GN_CMD_PUT, .record = encoded});
    assert_int_equal(op->err, GN_OK);
    assert_true(op->stored >= copies_min);
    step_net_crypto(n, node, &crypto);
    assert_int_equal(gn_record_decode(&record, encoded, &crypto), GN_OK);
    return record.target;
}

static enum gn_err get_value(struct step_net *n, unsigned node, struct gn_id key)
{
    return run_command(n, node, (struct gn_command){.type = GN_CMD_GET, .kind = GN_RECORD_IMMUTABLE, .target = key})
        ->err;
}

static void get_waits_for_the_only_holder_when_it_becomes_slow(void **state)
{
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(round_trips); i++) {
        struct step_net *n =
            step_net_new(&(struct step_net_config){.seed = 1, .nodes = 3, .latency_max_us = GN_MS(15)});
        step_net_join_all(n, GN_MS(20));
        step_net_run(n, GN_SECONDS(90));
        const struct gn_id key = put_value(n, 0, 3);
        step_net_drop_store(n, 1);
        step_net_drop_store(n, 2);
        step_net_slow_down(n, 0, round_trips[i]);
        for (unsigned round = 0; round < 6; round++)
            assert_int_equal(get_value(n, 2, key), GN_OK);
        step_net_free(n);
    }
}

static void put_waits_for_a_slow_holder_if_the_caller_needs_its_copy(void **state)
{
    static uint8_t bytes[GN_RECORD_BYTES_MAX];

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(round_trips); i++) {
        for (uint8_t copies = 3; copies <= 4; copies++) {
            struct step_net *n =
                step_net_new(&(struct step_net_config){.seed = 1, .nodes = 4, .latency_max_us = GN_MS(1)});
            step_net_join_all(n, GN_MS(20));
            step_net_run(n, GN_SECONDS(90));
            step_net_slow_down(n, 3, round_trips[i]);
            const struct gn_slice record = gn_slice_of(bytes, step_net_record(n, 0, bytes, 0, "value", 7200));
            const struct step_net_op *op =
                run_command(n, 0, (struct gn_command){.type = GN_CMD_PUT, .record = record, .replies_min = copies});
            assert_int_equal(op->err, GN_OK);
            assert_int_equal(op->stored, copies);
            step_net_free(n);
        }
    }
}

static void nodes_join_put_and_get_over_long_round_trips(void **state)
{
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(round_trips); i++) {
        const gn_time_us one_way = round_trips[i] / 2U;
        struct step_net *n = step_net_new(&(struct step_net_config){
            .seed = 2, .nodes = 40, .latency_min_us = one_way, .latency_max_us = one_way + GN_MS(10)});
        step_net_join_all(n, GN_MS(500));
        step_net_run(n, GN_SECONDS(120));
        const struct gn_id key = put_value(n, 7, 8), unknown = {{1}};
        for (unsigned node = 0; node < 40; node += 5)
            assert_int_equal(get_value(n, node, key), GN_OK);
        assert_int_equal(get_value(n, 3, unknown), GN_E_NOT_FOUND);
        step_net_free(n);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(get_waits_for_the_only_holder_when_it_becomes_slow),
        cmocka_unit_test(put_waits_for_a_slow_holder_if_the_caller_needs_its_copy),
        cmocka_unit_test(nodes_join_put_and_get_over_long_round_trips),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
