/* tests/unit/overlay/test_private.c - which files only their owner may read, as a word. */
#include "overlay/files/private.h"

#include <string.h>

#include "base/rng.h"
#include "tests/support/gn_cmocka.h"

static char text[GN_PRIVATE_MAX + 1U];

static void neighbours_are_one_range(void **state)
{
    (void)state;
    text[0] = '\0';
    gn_private_add(text, 50, false);
    assert_string_equal(text, "50");
    gn_private_add(text, 100, true);
    gn_private_add(text, 151, true);
    gn_private_add(text, 400, false);
    assert_string_equal(text, "50-151.400");
    assert_true(gn_private_has(text, 50) && gn_private_has(text, 100) && gn_private_has(text, 400));
    assert_false(gn_private_has(text, 49) || gn_private_has(text, 200) || gn_private_has(text, 401));
    assert_false(gn_private_has("", 1));
}

/* Never one less than there are, and no other one while there is room. */
static void what_finds_no_room_is_private_with_its_neighbours(void **state)
{
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 3, 0);
    for (unsigned round = 0; round < 50; round++) {
        static bool wanted[3000];
        bool before = false;
        text[0] = '\0';
        for (uint64_t i = 0; i < 3000; i++) {
            wanted[i] = gn_rng_below(&rng, 2U + round * 10U) == 0;
            if (wanted[i])
                gn_private_add(text, 100000000U + i * 50U, before);
            before = wanted[i];
        }
        const size_t len = strlen(text);
        assert_true(len > 0 && len <= GN_PRIVATE_MAX);
        for (uint64_t i = 0; i < 3000; i++) {
            const bool has = gn_private_has(text, 100000000U + i * 50U);
            assert_true(has || !wanted[i]);
            assert_true(has == wanted[i] || text[len - 1U] == '-');
        }
    }
}

static void what_is_not_understood_keeps_everything_private(void **state)
{
    static const char *const odd[] = {"x", "1,2", "1..2", "1.", "-5", "1-2-3", "99999999999999999999999", "1 "};
    static const char *const good[] = {"1", "5-", "7-9.12", ""};
    static uint8_t many[GN_PRIVATE_MAX + 1U];
    (void)state;
    for (size_t i = 0; i < sizeof odd / sizeof odd[0]; i++) {
        gn_private_read(text, gn_slice_str(odd[i]));
        assert_string_equal(text, "0-");
    }
    memset(many, '1', sizeof many);
    gn_private_read(text, gn_slice_of(many, sizeof many));
    assert_true(gn_private_has(text, 77));
    gn_private_read(text, gn_slice_of((const uint8_t *)"1\0002", 3));
    assert_string_equal(text, "0-");
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        gn_private_read(text, gn_slice_str(good[i]));
        assert_string_equal(text, good[i]);
    }
}

static void a_bitmap_has_format_1_and_fits_only_its_folder(void **state)
{
    static const uint8_t expected[] = {'G', 'N', 'P', 'B', 1, 7, [37] = 0x40, 0x80};
    const struct gn_id folder = {{7}}, other = {{8}};
    uint8_t bytes[sizeof expected] = {0};
    const struct gn_slice bitmap = gn_slice_of(bytes, sizeof bytes);
    (void)state;
    gn_private_bitmap_bind(bytes, &folder);
    gn_private_bitmap_set(bytes, 1);
    gn_private_bitmap_set(bytes, 8);
    assert_memory_equal(bytes, expected, sizeof expected);
    assert_true(gn_private_bitmap_is_valid(bitmap, &folder, 9));
    assert_false(gn_private_bitmap_is_valid(bitmap, &folder, 8) || gn_private_bitmap_is_valid(bitmap, &other, 9));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bitmap_has_format_1_and_fits_only_its_folder),
        cmocka_unit_test(neighbours_are_one_range),
        cmocka_unit_test(what_finds_no_room_is_private_with_its_neighbours),
        cmocka_unit_test(what_is_not_understood_keeps_everything_private),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
