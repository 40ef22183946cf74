/* tests/unit/node/test_verifier.c - entries get the same verdicts with and without the tables of their writers. */
#include <sodium.h>

#include "base/check.h"
#include "node/spaces/verifier.h"
#include "overlay/sodium_crypto.h"
#include "tests/support/gn_cmocka.h"

#define WRITERS (GN_VERIFIER_WRITERS_MAX + 2U)
#define ENTRIES 220U
#define ENTRY_BYTES (GN_KV_ENTRY_FIXED + 3U)

static void forged_entries_are_rejected_among_many_writers(void **state)
{
    static uint8_t bytes[WRITERS][ENTRIES][ENTRY_BYTES];
    static struct gn_verifier_item items[WRITERS * ENTRIES];
    const struct gn_id space = {{7}};
    struct gn_sodium_identity writer;
    struct gn_crypto crypto;
    struct gn_verifier *v = gn_verifier_new(gn_alloc_default());
    (void)state;
    assert_true(sodium_init() >= 0 && v != NULL);
    gn_sodium_crypto_init(&crypto, &writer);
    for (size_t w = 0; w < WRITERS; w++) {
        gn_sodium_crypto_identity(&writer, (uint8_t[32]){(uint8_t)w});
        for (size_t i = 0; i < ENTRIES; i++) {
            struct gn_kv_entry e = {.writer = writer.id, .version = i + 1U, .key = gn_slice_str("key")};
            /* One entry in five is signed for another space, and one in five has an altered byte. */
            assert_int_equal(gn_kv_entry_sign(&e, bytes[w][i], ENTRY_BYTES, i % 5U == 0 ? &writer.id : &space, &crypto),
                             GN_OK);
            bytes[w][i][(w * 7U + i) % ENTRY_BYTES] ^= i % 5U == 1U;
            items[w * ENTRIES + i].entry = e.bytes;
        }
    }
    for (unsigned round = 0; round < 2; round++) {
        size_t with_table = 0;
        gn_verifier_prepare(v, items, GN_ARRAY_LEN(items));
        for (size_t w = 0; w < WRITERS; w++)
            with_table += items[w * ENTRIES].writer != NULL;
        assert_int_equal(with_table, round == 1 && sizeof(void *) == 8U ? GN_VERIFIER_WRITERS_MAX : 0);
        gn_verifier_run(items, GN_ARRAY_LEN(items), &space, &crypto);
        for (size_t i = 0; i < GN_ARRAY_LEN(items); i++)
            assert_int_equal(items[i].valid, i % 5U > 1U);
        gn_verifier_count(v, items, GN_ARRAY_LEN(items));
    }
    gn_verifier_free(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(forged_entries_are_rejected_among_many_writers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
