/* tests/unit/storage/test_os_delta.c - the search for moved leaves, and zeros with and without holes. */
#include <stdio.h>
#include <unistd.h>

#include "storage/blob/os_delta.h"
#include "storage/blob/os_sparse.h"
#include "tests/support/failing_disk.h"
#include "tests/support/gn_cmocka.h"

#define LEAF ((size_t)GN_MERKLE_LEAF)
#define MIB (UINT64_C(1) << 20U)
#define LEAVES 40U
#define LENGTH (LEAVES * LEAF - 5U)

static uint8_t old[2U * LENGTH], content[LENGTH], sums[GN_DELTA_SUMS_MAX];
static FILE *file;

static int create_old_file(void **state)
{
    (void)state;
    for (uint32_t i = 0, x = 1; i < sizeof old; i++, x = x * 1664525U + 1013904223U)
        old[i] = (uint8_t)(x >> 24U);
    file = tmpfile();
    return !file || write(fileno(file), old, sizeof old) != sizeof old;
}

static int close_old_file(void **state)
{
    (void)state;
    return fclose(file);
}

static enum gn_err read_memory(void *data, uint8_t *out, size_t len, uint64_t offset)
{
    memcpy(out, (uint8_t *)data + offset, len);
    return GN_OK;
}

static enum gn_err check_copy(const struct gn_delta *d, size_t index, struct gn_slice bytes)
{
    assert_true(d->missing[index] && memcmp(bytes.data, content + index * LEAF, bytes.len) == 0);
    return GN_OK;
}

/* Searches for `content` with the checksums of `claimed`, or without checksums if `claimed` is NULL. Returns the number
 * of copied leaves. */
static size_t search(uint8_t *claimed)
{
    struct gn_merkle_hash hashes[LEAVES];
    bool missing[LEAVES];
    const struct gn_delta d = {.group = gn_merkle_range_of(LENGTH, 0, LEAVES),
                               .hashes = hashes,
                               .missing = missing,
                               .old_fd = fileno(file),
                               .old_length = sizeof old,
                               .sha256 = GN_SHA256_NETTLE,
                               .write = check_copy};
    memset(missing, true, sizeof missing);
    gn_merkle_leaf_hashes(hashes, gn_slice_of(content, LENGTH), d.sha256);
    assert_true(!claimed || gn_rolling_sums(sums, d.group, read_memory, claimed) == GN_OK);
    return gn_os_delta_copy(&d, claimed ? sums : NULL);
}

static void the_checksum_matches_the_vector_of_the_protocol(void **state)
{
    char text[] = "ghostnet!";
    (void)state;
    assert_int_equal(gn_rolling_sums(sums, gn_merkle_range_of(9, 0, 1), read_memory, text), GN_OK);
    assert_int_equal(gn_load_u64(sums), UINT64_C(0xdd57a01b82becdd5));
}

static void every_leaf_is_found_after_a_shift(void **state)
{
    static const size_t shifts[] = {1, LEAF - 1U, LEAF, LEAF + 1U, LENGTH};
    (void)state;
    for (size_t i = 0; i < sizeof shifts / sizeof shifts[0]; i++) {
        memcpy(content, old + shifts[i], LENGTH);
        assert_int_equal(search(content), LEAVES);
    }
}

static void swapped_halves_lose_only_the_leaf_between_them(void **state)
{
    (void)state;
    memcpy(content, old + LENGTH, LENGTH);
    memcpy(content + LENGTH / 2U, old, LENGTH - LENGTH / 2U);
    assert_int_equal(search(content), LEAVES - 1U);
}

static void false_checksums_that_match_the_old_file_copy_nothing(void **state)
{
    (void)state;
    memcpy(content, old + 1, LENGTH);
    assert_int_equal(search(old + 2), 0);
}

static void a_short_leaf_is_not_compared_without_a_search(void **state)
{
    (void)state;
    memcpy(content, old, LENGTH);
    assert_int_equal(search(NULL), LEAVES - 1U);
}

static enum gn_err check_far_copy(const struct gn_delta *d, size_t index, struct gn_slice bytes)
{
    assert_memory_equal(bytes.data, (uint8_t *)d->data + index * LEAF, bytes.len);
    return GN_OK;
}

/* Returns the copied leaves of a group of `count` leaves at `new_mib` MiB, which the old file has at `old_offset`. */
static size_t search_far(size_t count, uint64_t new_mib, uint64_t old_offset)
{
    static uint8_t data[GN_MERKLE_GROUP_LEAVES * LEAF];
    struct gn_merkle_hash hashes[GN_MERKLE_GROUP_LEAVES];
    bool missing[GN_MERKLE_GROUP_LEAVES];
    FILE *sparse = tmpfile();
    assert_non_null(sparse);
    const struct gn_delta d = {.group = gn_merkle_range_of(new_mib * MIB + count * LEAF, new_mib * MIB / LEAF, count),
                               .hashes = hashes,
                               .missing = missing,
                               .old_fd = fileno(sparse),
                               .old_length = old_offset + count * LEAF,
                               .sha256 = GN_SHA256_NETTLE,
                               .write = check_far_copy,
                               .data = data};
    for (uint64_t i = 0, x = 1; i < count * LEAF; i++, x = x * UINT64_C(6364136223846793005) + 1U)
        data[i] = (uint8_t)(x >> 56U);
    assert_int_equal(pwrite(d.old_fd, data, count * LEAF, (off_t)old_offset), count * LEAF);
    memset(missing, true, sizeof missing);
    gn_merkle_leaf_hashes(hashes, gn_slice_of(data, count * LEAF), d.sha256);
    assert_int_equal(gn_rolling_sums(sums, gn_merkle_range_of(count * LEAF, 0, count), read_memory, data), GN_OK);
    const size_t copied = gn_os_delta_copy(&d, sums);
    assert_int_equal(fclose(sparse), 0);
    return copied;
}

static void a_long_run_is_found_far_away_in_both_directions(void **state)
{
    (void)state;
    assert_int_equal(search_far(70, 0, 8U * MIB + 1U), 70);
    assert_int_equal(search_far(70, 4, 250U * MIB + 12345U), 70);
    assert_int_equal(search_far(70, 256, 7), 70);
    assert_int_equal(search_far(256, 12, 3U * MIB + 7U), 256);
}

static void the_far_search_is_limited(void **state)
{
    (void)state;
    assert_int_equal(search_far(70, 0, 262U * MIB), 0);
    assert_int_equal(search_far(70, 260, 0), 0);
    assert_int_equal(search_far(63, 0, 20U * MIB), 0);
}

static void fruitless_searches_become_rare_until_one_succeeds(void **state)
{
    struct gn_delta_backoff b = {0};
    unsigned searches = 0;
    (void)state;
    for (unsigned i = 0; i < 162; i++) {
        if (!gn_os_delta_backoff_allows(&b))
            continue;
        searches++;
        gn_os_delta_backoff_record(&b, GN_MERKLE_GROUP_LEAVES, 0);
    }
    assert_int_equal(searches, 12);
    gn_os_delta_backoff_record(&b, GN_MERKLE_GROUP_LEAVES, 1);
    assert_true(gn_os_delta_backoff_allows(&b));
}

static void zeros_replace_stale_bytes_on_a_file_system_without_holes(void **state)
{
    (void)state;
    gn_failing_disk_old(true, false);
    memset(old + LEAF, 0, 2U * LEAF);
    memset(old + 5U * LEAF, 0, 11U * LEAF);
    assert_int_equal(gn_os_sparse_write(fileno(file), 0, gn_slice_of(old, 3U * LEAF + 1U)), GN_OK);
    assert_int_equal(gn_os_sparse_clear(fileno(file), 5, 11), GN_OK);
    assert_int_equal(pread(fileno(file), content, LENGTH, 0), LENGTH);
    assert_true(memcmp(content, old, LENGTH) == 0);
    assert_int_equal(gn_os_sparse_clear(fileno(file), 99, 1), GN_OK);
    assert_int_equal(lseek(fileno(file), 0, SEEK_END), 100U * LEAF);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_checksum_matches_the_vector_of_the_protocol),
        cmocka_unit_test(every_leaf_is_found_after_a_shift),
        cmocka_unit_test(swapped_halves_lose_only_the_leaf_between_them),
        cmocka_unit_test(false_checksums_that_match_the_old_file_copy_nothing),
        cmocka_unit_test(a_short_leaf_is_not_compared_without_a_search),
        cmocka_unit_test(a_long_run_is_found_far_away_in_both_directions),
        cmocka_unit_test(the_far_search_is_limited),
        cmocka_unit_test(fruitless_searches_become_rare_until_one_succeeds),
        cmocka_unit_test(zeros_replace_stale_bytes_on_a_file_system_without_holes),
    };
    return cmocka_run_group_tests(tests, create_old_file, close_old_file);
}
