/* tests/unit/node/test_spaces_turns.c - large batches wait for the network, on a real event loop. */
#include "base/os_clock.h"
#include "node/spaces/write/batch_queue.h"
#include "tests/support/gn_cmocka.h"

#define BATCHES 3U

static struct fixture {
    uv_loop_t loop;
    struct gn_group group;
    struct gn_batch_queue turns;
    struct gn_list_node batches[BATCHES];
    bool is_sending;
    unsigned begun;
} f;

static bool is_sending(void *owner)
{
    (void)owner;
    return f.is_sending;
}

static void begin_batch(struct gn_list_node *batch)
{
    assert_ptr_equal(batch, &f.batches[f.begun]);
    f.begun++;
}

static int set_up(void **state)
{
    (void)state;
    f = (struct fixture){.is_sending = true};
    assert_int_equal(uv_loop_init(&f.loop), 0);
    gn_group_init(&f.group, &f.loop, NULL, NULL, NULL);
    gn_batch_queue_init(&f.turns, &f.group, is_sending, begin_batch, NULL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (!gn_group_is_closing(&f.group))
        gn_group_close(&f.group, NULL, NULL);
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    return uv_loop_close(&f.loop);
}

static void a_batch_waits_for_one_turn_the_network_and_earlier_batches(void **state)
{
    (void)state;
    f.is_sending = false;
    gn_batch_queue_add(&f.turns, &f.batches[0]);
    assert_int_equal(f.begun, 0);
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(f.begun, 1);
    f.is_sending = true;
    gn_batch_queue_add(&f.turns, &f.batches[1]);
    f.is_sending = false;
    gn_batch_queue_add(&f.turns, &f.batches[2]);
    assert_int_equal(f.begun, 1);
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(f.begun, BATCHES);
}

static void a_stalled_network_delays_each_batch_but_blocks_none(void **state)
{
    const gn_time_us began = gn_os_clock_now();
    (void)state;
    for (unsigned i = 0; i < BATCHES; i++)
        gn_batch_queue_add(&f.turns, &f.batches[i]);
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(f.begun, BATCHES);
    assert_true(gn_os_clock_now() - began >= BATCHES * GN_MS(30));
}

static void no_batch_waits_after_the_shutdown_has_begun(void **state)
{
    (void)state;
    gn_batch_queue_add(&f.turns, &f.batches[0]);
    gn_group_close(&f.group, NULL, NULL);
    gn_batch_queue_close(&f.turns);
    assert_int_equal(f.begun, 1);
    gn_batch_queue_add(&f.turns, &f.batches[1]);
    assert_int_equal(f.begun, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_batch_waits_for_one_turn_the_network_and_earlier_batches, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stalled_network_delays_each_batch_but_blocks_none, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_batch_waits_after_the_shutdown_has_begun, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
