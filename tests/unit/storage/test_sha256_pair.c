/* tests/unit/storage/test_sha256_pair.c - two hashes at once are the hashes that nettle makes one by one. */
#include "storage/blob/sha256_pair.h"

#include <nettle/sha2.h>

#include "base/hex.h"
#include "base/nettle_digest.h"
#include "base/rng.h"
#include "storage/blob/merkle.h"
#include "tests/unit/storage/fixtures.h"

static void expect_nettle(const uint8_t got[32], const uint8_t *data, size_t len)
{
    uint8_t want[32];
    struct sha256_ctx sha;
    sha256_init(&sha);
    sha256_update(&sha, len, data);
    GN_NETTLE_DIGEST(sha256_digest, &sha, sizeof want, want);
    assert_memory_equal(got, want, sizeof want);
}

static void empty_messages_have_the_digest_of_the_standard(void **state)
{
    (void)state;
    uint8_t a[32], b[32];
    char text[65];
    gn_sha256_pair(a, b, (const uint8_t *)"", (const uint8_t *)"", 0);
    gn_hex_encode(text, sizeof text, a, sizeof a);
    assert_string_equal(text, "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    assert_memory_equal(a, b, sizeof a);
}

static void each_of_two_messages_gets_its_own_digest_at_any_length_and_alignment(void **state)
{
    (void)state;
    struct gn_rng rng;
    gn_rng_init_test(&rng, 7, 1);
    const size_t size = (size_t)64 * 300 + 64;
    uint8_t *first = malloc(size), *second = malloc(size);
    assert_true(first && second);
    gn_rng_bytes(&rng, first, size);
    gn_rng_bytes(&rng, second, size);
    for (size_t blocks = 0; blocks < 300; blocks++) {
        const uint8_t *a = first + blocks % 17, *b = second + blocks % 31;
        uint8_t out_a[32], out_b[32];
        gn_sha256_pair(out_a, out_b, a, b, blocks * 64);
        expect_nettle(out_a, a, blocks * 64);
        expect_nettle(out_b, b, blocks * 64);
    }
    free(first);
    free(second);
}

static void an_odd_number_of_leaves_and_a_short_last_one_hash_as_one_by_one(void **state)
{
    (void)state;
    const bool supported = gn_sha256_pair_supported();
    struct gn_rng rng;
    gn_rng_init_test(&rng, 8, 1);
    const size_t size = (size_t)5 * GN_MERKLE_LEAF;
    uint8_t *data = malloc(size);
    assert_non_null(data);
    gn_rng_bytes(&rng, data, size);
    static const size_t lens[] = {0,     1,     16383, 16384, 16385, 32767,          32768,
                                  32769, 49152, 49153, 65535, 65536, 65536 + 16383U, 81920};
    for (size_t i = 0; i < sizeof lens / sizeof lens[0]; i++) {
        for (int pairs = 0; pairs <= (supported ? 1 : 0); pairs++) {
            struct gn_merkle_hash got[6];
            memset(got, 0xee, sizeof got);
            gn_merkle_leaf_hashes(got, gn_slice_of(data, lens[i]), pairs == 1);
            const size_t leaves = (size_t)gn_merkle_leaves(lens[i]);
            for (size_t j = 0; j < leaves; j++)
                expect_nettle(got[j].b, data + j * GN_MERKLE_LEAF, gn_merkle_leaf_len(lens[i], j));
            assert_int_equal(got[leaves].b[0], 0xee); /* not one hash more than there are leaves */
        }
    }
    free(data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(empty_messages_have_the_digest_of_the_standard),
        cmocka_unit_test(each_of_two_messages_gets_its_own_digest_at_any_length_and_alignment),
        cmocka_unit_test(an_odd_number_of_leaves_and_a_short_last_one_hash_as_one_by_one),
    };
    if (!gn_sha256_pair_supported()) {
        print_message("This processor has no SHA instructions, so only the fallback is tested.\n");
        cmocka_set_test_filter("an_odd_number_of_leaves_*");
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
