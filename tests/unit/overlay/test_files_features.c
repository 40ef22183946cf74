/* tests/unit/overlay/test_files_features.c - the choice of the old file that a new file resembles. */
#include <string.h>

#include "overlay/files/features.h"
#include "overlay/files/gear.h"
#include "tests/support/gn_cmocka.h"

#define PART ((size_t)8192)
#define NONE UINT32_MAX

/* Each letter stands for PART random bytes, which are the same wherever that letter appears. */
static struct gn_slice content_of(const char *parts)
{
    static uint8_t bytes[16U * PART];
    for (size_t i = 0; i < strlen(parts) * PART; i++)
        bytes[i] = (uint8_t)gn_gear_scramble((uint64_t)parts[i / PART] << 32U | i % PART);
    return gn_slice_of(bytes, strlen(parts) * PART);
}

static uint32_t base_of(struct gn_features *f, struct gn_slice content)
{
    uint32_t file = NONE;
    return gn_features_find(f, &file, content) ? file : NONE;
}

static void the_file_with_the_most_common_parts_wins_and_the_shorter_one_in_a_tie(void **state)
{
    static const char *const old[] = {"abxy", "cabz", "d", "efgh", "ef"};
    (void)state;
    struct gn_features *f = gn_features_new(gn_alloc_default(), 5, 15U * PART);
    for (uint32_t i = 0; i < 5; i++)
        gn_features_add(f, i, content_of(old[i]));
    assert_int_equal(base_of(f, content_of("bcaq")), 1);
    assert_int_equal(base_of(f, content_of("qqd")), 2);
    assert_int_equal(base_of(f, content_of("ef")), 4);
    assert_int_equal(base_of(f, content_of("qrs")), NONE);
    gn_features_free(f);
}

static void a_part_of_17_files_counts_only_if_no_rarer_part_finds_a_base(void **state)
{
    (void)state;
    struct gn_features *f = gn_features_new(gn_alloc_default(), 34, 67U * PART);
    for (uint32_t i = 0; i < 33; i++)
        gn_features_add(f, i, content_of(i < 16 ? "ab" : "cd"));
    gn_features_add(f, 33, content_of("e"));
    assert_in_range(base_of(f, content_of("abe")), 0, 15);
    assert_int_equal(base_of(f, content_of("cde")), 33);
    assert_in_range(base_of(f, content_of("cd")), 16, 32);
    gn_features_free(f);
}

static void a_small_common_part_does_not_pair_large_files(void **state)
{
    static uint8_t large[8U << 20U];
    (void)state;
    struct gn_features *f = gn_features_new(gn_alloc_default(), 1, sizeof large);
    memcpy(large, content_of("a").data, PART);
    gn_features_add(f, 0, gn_slice_of(large, sizeof large));
    assert_int_equal(base_of(f, content_of("a")), NONE);
    gn_features_free(f);
}

static void periodic_data_stays_within_the_limits(void **state)
{
    static uint8_t periodic[8U << 20U];
    (void)state;
    for (size_t i = 0; i < sizeof periodic; i++)
        periodic[i] = i % 2U ? 70 : 226; /* With these two bytes, every offset is a feature. */
    struct gn_features *f = gn_features_new(gn_alloc_default(), 2, sizeof periodic + PART);
    gn_features_add(f, 0, gn_slice_of(periodic, sizeof periodic));
    gn_features_add(f, 1, content_of("a"));
    assert_int_equal(base_of(f, gn_slice_of(periodic, sizeof periodic)), NONE);
    assert_int_equal(base_of(f, content_of("a")), 1);
    gn_features_free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_file_with_the_most_common_parts_wins_and_the_shorter_one_in_a_tie),
        cmocka_unit_test(a_part_of_17_files_counts_only_if_no_rarer_part_finds_a_base),
        cmocka_unit_test(a_small_common_part_does_not_pair_large_files),
        cmocka_unit_test(periodic_data_stays_within_the_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
