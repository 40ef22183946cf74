/* tests/unit/node/test_name_cache.c - the cache returns the hashes of recent names, and of no other name. */
#include "tests/support/gn_cmocka.h"

#include "node/topics/name_cache.h"

static void only_the_four_latest_names_are_found(void **state)
{
    static const char text[300] = "names that are prefixes of each other";
    struct gn_name_cache cache = {0};
    struct gn_id hash;
    (void)state;
    assert_false(gn_name_cache_find(&cache, &hash, gn_slice_of(text, 0)));
    for (size_t len = 0; len <= sizeof text; len++)
        gn_name_cache_add(&cache, gn_slice_of(text, len), &(struct gn_id){{(uint8_t)len}});
    for (size_t len = 0; len <= sizeof text; len++) {
        const bool is_found = gn_name_cache_find(&cache, &hash, gn_slice_of(text, len));
        assert_int_equal(is_found, len >= 252U && len <= 255U);
        assert_true(!is_found || hash.b[0] == len);
    }
    assert_false(gn_name_cache_find(&cache, &hash, gn_slice_of(text + 1, 255)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_four_latest_names_are_found)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
