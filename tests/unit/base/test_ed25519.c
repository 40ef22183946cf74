/* tests/unit/base/test_ed25519.c - verification with tables gives the same results as libsodium. */
#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/ed25519.h"
#include "base/field25519.h"
#include "base/rng.h"
#include "tests/support/gn_cmocka.h"

#ifdef __SIZEOF_INT128__

static struct gn_rng rng;
static struct gn_ed25519_table *base;

static int setup(void **state)
{
    (void)state;
    gn_rng_init_test(&rng, 33, 1);
    base = sodium_init() < 0 ? NULL : gn_ed25519_table_new(gn_alloc_default(), NULL);
    return base ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    gn_alloc_free(gn_alloc_default(), base);
    return 0;
}

static void assert_element(const struct gn_fe *a, const struct gn_fe *b)
{
    uint8_t left[32], right[32];
    gn_field25519_encode(left, a);
    gn_field25519_encode(right, b);
    assert_memory_equal(left, right, sizeof left);
}

static void numbers_around_the_modulus_are_encoded_canonically(void **state)
{
    uint8_t found[32];
    (void)state;
    for (uint8_t n = 0; n < 40U; n++) {
        const struct gn_fe p_plus_n = {
            {GN_FIELD_MASK - 18U + n, GN_FIELD_MASK, GN_FIELD_MASK, GN_FIELD_MASK, GN_FIELD_MASK}};
        const uint8_t expected[32] = {n};
        gn_field25519_encode(found, &p_plus_n);
        assert_memory_equal(found, expected, sizeof found);
    }
    gn_field25519_encode(
        found, &(struct gn_fe){{GN_FIELD_MASK - 19U, GN_FIELD_MASK, GN_FIELD_MASK, GN_FIELD_MASK, GN_FIELD_MASK}});
    assert_true(found[0] == 0xec && found[15] == 0xff && found[31] == 0x7f);
}

static void extreme_limbs_do_not_overflow_a_multiplication(void **state)
{
    static const uint64_t limbs[] = {0, 1, GN_FIELD_MASK, GN_FIELD_MASK + 1U, (UINT64_C(1) << 54U) - 1U};
    (void)state;
    for (unsigned round = 0; round < 5000U; round++) {
        struct gn_fe factors[2], reduced[2], found, expected;
        uint8_t bytes[32];
        for (size_t f = 0; f < 2; f++) {
            for (size_t i = 0; i < 5; i++)
                factors[f].v[i] = limbs[round == 0 ? 4U : gn_rng_below(&rng, GN_ARRAY_LEN(limbs))];
            gn_field25519_encode(bytes, &factors[f]);
            gn_field25519_decode(&reduced[f], bytes);
        }
        gn_field25519_mul(&found, &factors[0], &factors[1]);
        gn_field25519_mul(&expected, &reduced[1], &reduced[0]);
        assert_element(&found, &expected);
        for (size_t i = 0; i < 5; i++)
            assert_true(found.v[i] < GN_FIELD_MASK + (1U << 20U));
    }
}

static void valid_and_altered_signatures_get_the_verdicts_of_libsodium(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 16U; round++) {
        uint8_t seed[32], secret[64], signed_messages[GN_ED25519_CHECKS_MAX][64 + 8];
        struct gn_ed25519_check checks[GN_ED25519_CHECKS_MAX];
        struct gn_id key;
        gn_rng_bytes(&rng, seed, sizeof seed);
        assert_int_equal(crypto_sign_seed_keypair(key.b, secret, seed), 0);
        struct gn_ed25519_table *table = gn_ed25519_table_new(gn_alloc_default(), &key);
        assert_non_null(table);
        for (unsigned i = 0; i < GN_ED25519_CHECKS_MAX; i++) {
            uint8_t *bytes = signed_messages[i];
            gn_rng_bytes(&rng, bytes + 64, 8);
            assert_int_equal(crypto_sign_detached(bytes, NULL, bytes + 64, 8, secret), 0);
            const unsigned bit = round * 36U + i; /* All rounds together alter each bit of the 72 bytes once. */
            if (i < 36U)
                bytes[bit / 8U] ^= (uint8_t)(1U << bit % 8U);
            checks[i] = (struct gn_ed25519_check){.key = table, .sig = bytes, .message = gn_slice_of(bytes + 64, 8)};
        }
        gn_ed25519_verify(checks, GN_ED25519_CHECKS_MAX, base);
        for (unsigned i = 0; i < GN_ED25519_CHECKS_MAX; i++) {
            assert_int_equal(checks[i].valid, i >= 36U);
            assert_int_equal(checks[i].valid,
                             crypto_sign_verify_detached(checks[i].sig, checks[i].message.data, 8, key.b) == 0);
        }
        gn_alloc_free(gn_alloc_default(), table);
    }
}

/* Points of order 1 and 4. */
static const uint8_t neutral[32] = {1}, order_four[32] = {0};

/* Completes a signature of the empty message whose R is `r` times the base point, apart from a point of small order. */
static void finish_signature(uint8_t sig[64], const uint8_t r[32], const uint8_t secret[32], const struct gn_id *key)
{
    uint8_t hashed[64], hash[64], k[32];
    memcpy(hashed, sig, 32);
    memcpy(hashed + 32, key->b, 32);
    assert_int_equal(crypto_hash_sha512(hash, hashed, sizeof hashed), 0);
    crypto_core_ed25519_scalar_reduce(k, hash);
    crypto_core_ed25519_scalar_mul(k, k, secret);
    crypto_core_ed25519_scalar_add(sig + 32, r, k);
}

static void crafted_signatures_of_a_dishonest_signer_are_rejected(void **state)
{
    static const uint8_t secret[32] = {7, 7, 7}, r[32] = {9, 9}, zero[32], one[32] = {1};
    uint8_t sigs[4][64], order[32];
    struct gn_ed25519_check checks[4];
    struct gn_id key;
    (void)state;
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(key.b, secret), 0);
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(sigs[0], r), 0);
    finish_signature(sigs[0], r, secret, &key); /* This signature is honest. */
    memcpy(sigs[1], sigs[0], 64);               /* The order of the group is added to S. */
    crypto_core_ed25519_scalar_negate(order, one);
    sodium_increment(order, sizeof order);
    sodium_add(sigs[1] + 32, order, sizeof order);
    memcpy(sigs[2], neutral, 32); /* R is the neutral point. */
    finish_signature(sigs[2], zero, secret, &key);
    assert_int_equal(crypto_core_ed25519_add(sigs[3], sigs[0], order_four), 0); /* A batch verifier accepts this R. */
    finish_signature(sigs[3], r, secret, &key);
    struct gn_ed25519_table *table = gn_ed25519_table_new(gn_alloc_default(), &key);
    for (size_t i = 0; i < 4; i++)
        checks[i] = (struct gn_ed25519_check){.key = table, .sig = sigs[i], .message = gn_slice_str("")};
    gn_ed25519_verify(checks, 4, base);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(checks[i].valid, i == 0);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(crypto_sign_verify_detached(sigs[i], zero, 0, key.b) == 0, i == 0);
    gn_alloc_free(gn_alloc_default(), table);
}

static void a_key_without_prime_order_gets_no_table(void **state)
{
    static const uint8_t secret[32] = {5};
    struct gn_id keys[4] = {{{1}}, {{0}}, {{2}}}; /* The third key is not on the curve. */
    (void)state;
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(keys[3].b, secret), 0);
    assert_int_equal(crypto_core_ed25519_add(keys[3].b, keys[3].b, order_four), 0);
    for (size_t i = 0; i < GN_ARRAY_LEN(keys); i++)
        assert_null(gn_ed25519_table_new(gn_alloc_default(), &keys[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_around_the_modulus_are_encoded_canonically),
        cmocka_unit_test(extreme_limbs_do_not_overflow_a_multiplication),
        cmocka_unit_test(valid_and_altered_signatures_get_the_verdicts_of_libsodium),
        cmocka_unit_test(crafted_signatures_of_a_dishonest_signer_are_rejected),
        cmocka_unit_test(a_key_without_prime_order_gets_no_table),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

#else

int main(void)
{
    return gn_ed25519_table_new(gn_alloc_default(), NULL) != NULL;
}

#endif
