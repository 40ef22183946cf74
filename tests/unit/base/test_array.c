/* tests/unit/base/test_array.c - the growth, the limit and the failures of base/array.h. */
#include "tests/support/gn_cmocka.h"

#include "base/array.h"
#include "tests/support/failing_alloc.h"

static void an_array_doubles_up_to_its_limit_and_keeps_its_elements(void **state)
{
    static const size_t caps[] = {3, 3, 3, 6, 6, 6, 10, 10, 10, 10};
    size_t *items = NULL, cap = 0;

    (void)state;
    for (size_t i = 0; i < 10U; i++) {
        assert_int_equal(GN_ARRAY_RESERVE(NULL, &items, &cap, i + 1U, 3U, 10U), GN_OK);
        assert_int_equal(cap, caps[i]);
        items[i] = i;
    }
    assert_int_equal(GN_ARRAY_RESERVE(NULL, &items, &cap, 11U, 3U, 10U), GN_E_FULL);
    for (size_t i = 0; i < 10U; i++)
        assert_int_equal(items[i], i);
    gn_alloc_free(NULL, items);
}

static void an_overflow_or_a_failed_allocation_leaves_the_array_unchanged(void **state)
{
    struct gn_failing_alloc fa;
    uint64_t *items = NULL;
    size_t cap = 0;

    (void)state;
    gn_failing_alloc_init(&fa, 2);
    assert_int_equal(GN_ARRAY_RESERVE(&fa.alloc, &items, &cap, 9U, 4U, SIZE_MAX), GN_OK);
    const uint64_t *before = items;
    assert_int_equal(GN_ARRAY_RESERVE(&fa.alloc, &items, &cap, 17U, 4U, SIZE_MAX), GN_E_NO_MEMORY);
    assert_int_equal(GN_ARRAY_RESERVE(&fa.alloc, &items, &cap, SIZE_MAX / 8U + 1U, 4U, SIZE_MAX), GN_E_NO_MEMORY);
    assert_int_equal(GN_ARRAY_RESERVE(&fa.alloc, &items, &cap, SIZE_MAX, 4U, SIZE_MAX), GN_E_NO_MEMORY);
    assert_int_equal(fa.calls, 2);
    assert_ptr_equal(items, before);
    assert_int_equal(cap, 16);
    gn_alloc_free(&fa.alloc, items);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_array_doubles_up_to_its_limit_and_keeps_its_elements),
        cmocka_unit_test(an_overflow_or_a_failed_allocation_leaves_the_array_unchanged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
