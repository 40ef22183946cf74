/* tests/unit/storage/test_sha256.c - every variant that the processor supports gives Nettle's digests. */
#include <nettle/sha2.h>
#include <stdlib.h>
#include <string.h>

#include "base/nettle_digest.h"
#include "storage/blob/os_sha256.h"
#include "tests/support/gn_cmocka.h"

#define LEAF ((size_t)16384)
#define MESSAGES_MAX ((size_t)2 * GN_SHA256_LANES_MAX + 1U)

static bool supported[GN_SHA256_VARIANTS];

static uint8_t next_noise(uint32_t *noise)
{
    *noise = *noise * 1664525U + 1013904223U;
    return (uint8_t)(*noise >> 24U);
}

/* The data ends where its allocation ends, so that a sanitizer detects a read beyond it. */
static void compare_with_nettle(size_t len, size_t size)
{
    uint8_t expected[(MESSAGES_MAX + 1U) * GN_SHA256_DIGEST] = {0};
    const size_t misalignment = 1U + len % 31U;
    uint8_t *allocation = malloc(misalignment + len);
    assert_non_null(allocation);
    uint8_t *data = allocation + misalignment;
    uint32_t noise = (uint32_t)len;
    for (size_t i = 0; i < len; i++)
        data[i] = next_noise(&noise);
    for (size_t at = 0; at < len; at += size) {
        struct sha256_ctx sha;
        sha256_init(&sha);
        sha256_update(&sha, len - at < size ? len - at : size, data + at);
        GN_NETTLE_DIGEST(sha256_digest, &sha, GN_SHA256_DIGEST, expected + at / size * GN_SHA256_DIGEST);
    }
    for (enum gn_sha256_variant variant = 0; variant < GN_SHA256_VARIANTS; variant++) {
        uint8_t digests[sizeof expected] = {0};
        if (!supported[variant])
            continue;
        gn_sha256_many(variant, digests, gn_slice_of(data, len), size);
        if (memcmp(digests, expected, sizeof expected) != 0)
            fail_msg("%s is wrong for %zu bytes in messages of %zu", gn_os_sha256_name(variant), len, size);
    }
    free(allocation);
}

static void the_last_message_may_have_any_length_and_any_lane(void **state)
{
    (void)state;
    for (size_t size = 64; size <= 128; size += 64)
        for (size_t len = 0; len <= MESSAGES_MAX * size; len++)
            compare_with_nettle(len, size);
}

static void any_number_of_merkle_leaves_is_hashed(void **state)
{
    (void)state;
    for (size_t count = 1; count <= MESSAGES_MAX; count++) {
        compare_with_nettle(count * LEAF, LEAF);
        compare_with_nettle(count * (LEAF - 901U), LEAF);
    }
}

static void messages_of_different_lengths_share_the_lanes(void **state)
{
    uint8_t data[1024], expected[MESSAGES_MAX][GN_SHA256_DIGEST], digests[MESSAGES_MAX][GN_SHA256_DIGEST];
    struct gn_sha256_message messages[MESSAGES_MAX];
    uint32_t noise = 1;
    (void)state;
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = next_noise(&noise);
    for (size_t round = 0; round < 20U * MESSAGES_MAX; round++) {
        const size_t count = 1U + round % MESSAGES_MAX;
        for (size_t i = 0; i < count; i++) { /* Only equal multiples of 64 bytes form pairs for the SHA instructions. */
            const size_t len = next_noise(&noise) & (round % 2U ? 0xffU : 0xc0U);
            messages[i] = (struct gn_sha256_message){gn_slice_of(data + next_noise(&noise), 3U * len), digests[i]};
            gn_sha256_one(expected[i], messages[i].data);
        }
        for (enum gn_sha256_variant variant = 0; variant < GN_SHA256_VARIANTS; variant++) {
            if (!supported[variant])
                continue;
            memset(digests, 0, sizeof digests);
            gn_sha256_each(variant, messages, count);
            assert_memory_equal(digests, expected, count * GN_SHA256_DIGEST);
        }
    }
}

static void the_environment_can_force_only_a_supported_variant(void **state)
{
    (void)state;
    assert_int_equal(unsetenv("GHOSTNET_SHA256"), 0);
    const enum gn_sha256_variant fastest = gn_os_sha256_choose();
    assert_true(supported[fastest]);
    for (enum gn_sha256_variant variant = 0; variant < GN_SHA256_VARIANTS; variant++) {
        assert_true(variant <= fastest || !supported[variant]);
        assert_int_equal(setenv("GHOSTNET_SHA256", gn_os_sha256_name(variant), 1), 0);
        assert_int_equal(gn_os_sha256_choose(), supported[variant] ? variant : fastest);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_message_may_have_any_length_and_any_lane),
        cmocka_unit_test(any_number_of_merkle_leaves_is_hashed),
        cmocka_unit_test(messages_of_different_lengths_share_the_lanes),
        cmocka_unit_test(the_environment_can_force_only_a_supported_variant),
    };
    for (enum gn_sha256_variant variant = 0; variant < GN_SHA256_VARIANTS; variant++) {
        supported[variant] = gn_os_sha256_is_supported(variant);
        if (supported[variant])
            print_message("This processor supports %s.\n", gn_os_sha256_name(variant));
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
