/* tests/unit/overlay/test_rpc.c - do nodes come and go? A dead network does not tell. */
#include "tests/support/gn_cmocka.h"

#include "overlay/kad/rpc.h"

/* Every `nth` of so many queries is not answered. */
static void ask(struct gn_rpc *rpc, unsigned times, unsigned nth)
{
    for (unsigned i = 1; i <= times; i++) {
        if (i % nth == 0) {
            gn_rpc_note_silence(rpc);
        } else {
            gn_rpc_note_answer(rpc);
        }
    }
}

static void one_silent_peer_in_ten_is_calm_and_one_in_eight_is_not(void **state)
{
    struct gn_rpc calm = {0};
    struct gn_rpc restless = {0};

    (void)state;
    ask(&restless, 24, 8);
    assert_false(gn_rpc_is_high_churn(&restless)); /* too few to tell */
    for (unsigned i = 0; i < 100; i++) {
        ask(&calm, 80, 11);
        ask(&restless, 80, 8);
        assert_false(gn_rpc_is_high_churn(&calm));
        assert_true(gn_rpc_is_high_churn(&restless));
    }
}

static void a_night_without_network_says_nothing_about_the_others(void **state)
{
    struct gn_rpc rpc = {0};

    (void)state;
    ask(&rpc, 2000, 100);
    for (unsigned i = 0; i < 100000; i++) {
        gn_rpc_note_silence(&rpc);
    }
    assert_false(gn_rpc_is_high_churn(&rpc));
    ask(&rpc, 10, 100);
    assert_false(gn_rpc_is_high_churn(&rpc));
}

static void what_was_long_ago_is_forgotten(void **state)
{
    struct gn_rpc rpc = {0};

    (void)state;
    ask(&rpc, 100000, 2);
    assert_true(gn_rpc_is_high_churn(&rpc));
    ask(&rpc, 3000, 100);
    assert_false(gn_rpc_is_high_churn(&rpc));
    ask(&rpc, 1000, 4);
    assert_true(gn_rpc_is_high_churn(&rpc));
}

/* Of so many queries every `nth` is lost, and answered when it is sent again. */
static void lose(struct gn_rpc *rpc, unsigned times, unsigned nth)
{
    for (unsigned i = 1; i <= times; i++) {
        gn_rpc_note_answer(rpc);
        if (i % nth == 0) {
            gn_rpc_note_lost(rpc, 1);
        }
    }
}

static void lost_packets_are_not_taken_for_nodes_that_go(void **state)
{
    struct gn_rpc rpc = {0};

    (void)state;
    lose(&rpc, 20, 2);
    assert_false(gn_rpc_is_lossy(&rpc)); /* too few to tell */
    lose(&rpc, 5000, 8);
    assert_true(gn_rpc_is_lossy(&rpc));
    lose(&rpc, 5000, 20);
    assert_false(gn_rpc_is_lossy(&rpc));
    ask(&rpc, 1000, 4); /* they do not answer, */
    assert_true(gn_rpc_is_high_churn(&rpc));
    gn_rpc_note_lost(&rpc, 240); /* but come back later */
    assert_false(gn_rpc_is_high_churn(&rpc));
    assert_true(gn_rpc_is_lossy(&rpc));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_silent_peer_in_ten_is_calm_and_one_in_eight_is_not),
        cmocka_unit_test(a_night_without_network_says_nothing_about_the_others),
        cmocka_unit_test(what_was_long_ago_is_forgotten),
        cmocka_unit_test(lost_packets_are_not_taken_for_nodes_that_go),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
