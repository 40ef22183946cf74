/* tests/unit/node/test_spaces_memory.c - a failed allocation during the creation of a space causes no crash or leak. */
#include "tests/support/gn_cmocka.h"

#include "tests/support/failing_alloc.h"
#include "tests/support/spaces_world.h"

static void creating_a_space_survives_any_failed_allocation(void **state)
{
    static struct spaces_world sw;
    static struct gn_failing_alloc failing;
    struct spaces_answer a;
    (void)state;
    spaces_world_start(&sw, NULL);
    spaces_member_stop(&sw, 0);
    sw.alloc = &failing.alloc;
    uint64_t n = 0;
    do {
        world_remove(world_path(&sw.w, "spaces0"));
        gn_failing_alloc_init(&failing, 0);
        spaces_member_start(&sw, 0);
        failing.fail_at = failing.calls + ++n;
        const enum gn_err err = spaces_make(&sw, 0, &a, true);
        failing.fail_at = 0;
        assert_true(err == GN_OK || (err == GN_E_NO_MEMORY && failing.failed > 0));
        if (err)
            assert_int_equal(spaces_make(&sw, 0, &a, true), GN_OK);
        spaces_member_stop(&sw, 0);
        assert_int_equal(failing.live, 0);
    } while (failing.failed > 0);
    assert_true(n > GN_REPLICA_MODULES);
    sw.alloc = NULL;
    spaces_member_start(&sw, 0);
    spaces_world_end(&sw);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(creating_a_space_survives_any_failed_allocation)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
