/* tests/unit/node/test_rotation_plan.c - the members that a rotation of the network key may leave behind. */
#include "node/rotation/plan.h"
#include "tests/support/gn_cmocka.h"

static void an_offline_member_is_an_obstacle_only_while_it_is_exposed(void **state)
{
    struct gn_api_rotation_member members[] = {{.state = GN_API_ROTATION_READY, .is_exposed = true},
                                               {.state = GN_API_ROTATION_REMOVED},
                                               {.state = GN_API_ROTATION_OFFLINE}};
    (void)state;
    assert_null(gn_rotation_plan_obstacle(members, 3));
    members[2].is_exposed = true;
    assert_true(gn_rotation_plan_strands(members, 3));
    assert_string_equal(gn_rotation_plan_obstacle(members, 3), GN_ROTATION_STRANDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_offline_member_is_an_obstacle_only_while_it_is_exposed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
