/* tests/sim/test_reach_trial.c - a small swarm at home: all fetch, and no relay carries more than it may. */
#include "tests/support/gn_cmocka.h"

#include "sim/models/traversal/trial.h"

static void strangers_at_home_fetch_from_each_other(void **state)
{
    const struct gn_rtrial_options o = {.nodes = 60, .duration = GN_SECONDS(70), .seed = 5};
    struct gn_rtrial_report r;
    struct gn_rtrial *t = NULL;

    (void)state;
    assert_int_equal(gn_rtrial_new(&t, &o), GN_OK);
    while (!gn_rtrial_is_over(t))
        assert_int_equal(gn_rtrial_run(t), GN_OK);
    gn_rtrial_report(t, &r);
    gn_rtrial_free(t);
    assert_int_equal(r.claims.violated, 0);
    assert_in_range(r.fetches, 3, 40);
    assert_int_equal(r.served, r.fetches);
    assert_true(r.direct > r.fetches / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(strangers_at_home_fetch_from_each_other)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
