/* tests/unit/base/test_fair_pool.c - the place that an overfull pool takes away. */
#include <string.h>

#include "base/fair_pool.h"
#include "tests/support/gn_cmocka.h"

/* Each letter is a place of that holder, in the order of the ranks. Returns the position of the chosen letter. */
static size_t choose(const char *holders, const uint64_t *sizes)
{
    struct gn_fair_place places[16];
    size_t positions[16];
    const size_t len = strlen(holders);

    for (size_t i = 0; i < len; i++) {
        positions[i] = i;
        places[i] = (struct gn_fair_place){
            .holder = (uint8_t)holders[i], .size = sizes ? sizes[i] : 1, .rank = i, .item = &positions[i]};
    }
    return *(const size_t *)gn_fair_pool_choose(places, len);
}

static void a_newcomer_displaces_only_a_holder_with_two_more_places(void **state)
{
    (void)state;
    assert_int_equal(choose("a", NULL), 0);
    assert_int_equal(choose("bca", NULL), 2);
    assert_int_equal(choose("bbca", NULL), 1);
    assert_int_equal(choose("babca", NULL), 4);
    assert_int_equal(choose("babcba", NULL), 4);
    assert_int_equal(choose("aabca", NULL), 4);
}

static void the_sizes_of_a_holders_places_are_added(void **state)
{
    (void)state;
    assert_int_equal(choose("abab", (const uint64_t[]){30, 1, 30, 50}), 2);
    assert_int_equal(choose("abab", (const uint64_t[]){30, 11, 30, 50}), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_newcomer_displaces_only_a_holder_with_two_more_places),
        cmocka_unit_test(the_sizes_of_a_holders_places_are_added),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
