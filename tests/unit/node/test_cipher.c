/* tests/unit/node/test_cipher.c - names and values of a sealed space: the bytes of tests/vectors/spaces.json, limits,
 * and everything that must not open. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "node/spaces/replica/cipher.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/kv_replica.h"

static const uint8_t seal_key[32] = {'k'};
static struct gn_cipher cipher;
static uint8_t hidden[GN_KV_LARGE_STORED_MAX], shown[GN_KV_LARGE_STORED_MAX], plain[GN_KV_LARGE_VALUE_MAX + 1U];

static int setup(void **state)
{
    struct gn_kv_replica owner;
    (void)state;
    gn_kv_replica_init(&owner, 's');
    gn_cipher_init(&cipher, &owner.writers.space, seal_key);
    gn_kv_replica_fini(&owner);
    return 0;
}

static void check_bytes(const char *name, struct gn_slice data)
{
    static char json[16384];
    char quoted[128], want[512];
    FILE *f = fopen(GN_SOURCE_DIR "/tests/vectors/spaces.json", "rb");
    assert_non_null(f);
    json[fread(json, 1, sizeof json - 1, f)] = '\0';
    (void)fclose(f);
    (void)snprintf(quoted, sizeof quoted, "\"name\": \"%s\"", name);
    const char *at = strstr(json, quoted);
    assert_non_null(at);
    const char *bytes = strstr(at, "\"bytes\": \"") + strlen("\"bytes\": \"");
    assert_true(data.len * 2U < sizeof want);
    for (size_t i = 0; i < data.len; i++)
        (void)snprintf(want + i * 2U, 3, "%02x", data.data[i]);
    assert_int_equal(strcspn(bytes, "\""), data.len * 2U);
    assert_memory_equal(bytes, want, data.len * 2U);
}

static void names_and_values_have_the_bytes_of_the_vectors(void **state)
{
    static uint8_t value[GN_KV_ENTRY_VALUE_MAX];
    struct gn_slice name, out;
    uint8_t random[GN_CIPHER_NONCE];
    (void)state;
    for (uint8_t i = 0; i < sizeof random; i++)
        random[i] = i;
    assert_int_equal(gn_cipher_hide_name(&cipher, hidden, &name, gn_slice_str("0123456789abcdef0123456789abcdef")), 0);
    check_bytes("a hidden name of 32 bytes", name);
    assert_int_equal(gn_cipher_hide_name(&cipher, hidden, &name, gn_slice_str("key")), 0);
    check_bytes("a hidden name", name);
    assert_int_equal(gn_cipher_hide_value(&cipher, value, &out, name, gn_slice_str("value"), random), 0);
    check_bytes("a hidden value, random bytes 00..17", out);
    assert_int_equal(gn_cipher_show_value(&cipher, shown, &out, name, out), 0);
    assert_true(gn_slice_eq(out, gn_slice_str("value")));
}

static void every_length_comes_back_and_tells_only_its_block(void **state)
{
    static const uint8_t random[GN_CIPHER_NONCE];
    struct gn_slice out, back;
    (void)state;
    for (size_t i = 0; i < sizeof plain; i++)
        plain[i] = (uint8_t)(i * 7U + 0x80U);
    for (size_t len = 1; len <= GN_CIPHER_NAME_MAX; len++) {
        const struct gn_slice name = gn_slice_of(plain, len);
        assert_int_equal(gn_cipher_hide_name(&cipher, hidden, &out, name), 0);
        assert_int_equal((out.len - GN_CIPHER_NONCE) % GN_CIPHER_BLOCK, 0);
        assert_int_equal(gn_cipher_show_name(&cipher, shown, &back, out), 0);
        assert_true(gn_slice_eq(back, name));
    }
    assert_int_equal(gn_cipher_hide_name(&cipher, hidden, &out, gn_slice_of(plain, 0)), GN_E_INVALID);
    assert_int_equal(gn_cipher_hide_name(&cipher, hidden, &out, gn_slice_of(plain, GN_CIPHER_NAME_MAX + 1U)),
                     GN_E_LIMIT);
    static const size_t lengths[] = {0, 1, 31, 32, 33, 4096, GN_CIPHER_VALUE_MAX, GN_KV_LARGE_VALUE_MAX};
    for (size_t i = 0; i < GN_ARRAY_LEN(lengths); i++) {
        const struct gn_slice value = gn_slice_of(plain, lengths[i]), key = gn_slice_str("key");
        assert_int_equal(gn_cipher_hide_value(&cipher, hidden, &out, key, value, random), 0);
        assert_int_equal(gn_cipher_show_value(&cipher, shown, &back, key, out), 0);
        assert_true(gn_slice_eq(back, value));
    }
    const struct gn_slice large = gn_slice_of(plain, sizeof plain);
    assert_int_equal(gn_cipher_hide_value(&cipher, hidden, &out, large, large, random), GN_E_LIMIT);
}

static void what_was_changed_or_moved_does_not_open(void **state)
{
    static const uint8_t random[GN_CIPHER_NONCE], other_key[32] = {'x'};
    static uint8_t value[GN_KV_ENTRY_VALUE_MAX];
    struct gn_slice name, sealed, out;
    struct gn_cipher other = cipher;
    (void)state;
    assert_int_equal(gn_cipher_hide_name(&cipher, hidden, &name, gn_slice_str("status")), 0);
    assert_int_equal(gn_cipher_hide_value(&cipher, value, &sealed, name, gn_slice_str("green"), random), 0);
    for (size_t i = 0; i < name.len; i++) {
        hidden[i] ^= 1U;
        assert_int_equal(gn_cipher_show_name(&cipher, shown, &out, name), GN_E_AUTH);
        assert_int_equal(gn_cipher_show_value(&cipher, shown, &out, name, sealed), GN_E_AUTH);
        hidden[i] ^= 1U;
        assert_int_equal(gn_cipher_show_name(&cipher, shown, &out, gn_slice_of(name.data, i)), GN_E_AUTH);
    }
    for (size_t i = 0; i < sealed.len; i++) {
        value[i] ^= 1U;
        assert_int_equal(gn_cipher_show_value(&cipher, shown, &out, name, sealed), GN_E_AUTH);
        value[i] ^= 1U;
        assert_int_equal(gn_cipher_show_value(&cipher, shown, &out, name, gn_slice_of(value, i)), GN_E_AUTH);
    }
    gn_cipher_init(&other, &(struct gn_id){{1}}, seal_key); /* the key of one space is of no use in another */
    assert_int_equal(gn_cipher_show_name(&other, shown, &out, name), GN_E_AUTH);
    gn_cipher_init(&other, &(struct gn_id){{0}}, other_key);
    assert_int_equal(gn_cipher_show_value(&other, shown, &out, name, sealed), GN_E_AUTH);
    assert_int_equal(gn_cipher_show_value(&cipher, shown, &out, name, sealed), GN_OK);
}

static void the_same_random_bytes_seal_two_values_under_two_nonces(void **state)
{
    static const uint8_t random[GN_CIPHER_NONCE];
    static const struct {
        const char *name, *value;
    } cases[] = {{"status", "green"}, {"status", "grey"}, {"state", "green"}, {"statu", "sgreen"}};
    uint8_t nonces[GN_ARRAY_LEN(cases)][GN_CIPHER_NONCE];
    struct gn_slice sealed;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        const struct gn_slice name = gn_slice_str(cases[i].name), value = gn_slice_str(cases[i].value);
        assert_int_equal(gn_cipher_hide_value(&cipher, hidden, &sealed, name, value, random), 0);
        memcpy(nonces[i], sealed.data, GN_CIPHER_NONCE);
        for (size_t j = 0; j < i; j++)
            assert_memory_not_equal(nonces[i], nonces[j], GN_CIPHER_NONCE);
    }
}

/* `name` hidden as by hide_name, but filled up to `len` bytes. */
static struct gn_slice hide_longer(const char *name, size_t len)
{
    struct gn_slice out;
    assert_int_equal(gn_cipher_hide_name(&cipher, hidden, &out, gn_slice_str(name)), 0);
    memset(hidden + GN_CIPHER_NONCE, 0, len);
    memcpy(hidden + GN_CIPHER_NONCE, name, strlen(name));
    hidden[GN_CIPHER_NONCE + strlen(name)] = 0x80;
    (void)crypto_stream_xchacha20_xor(hidden + GN_CIPHER_NONCE, hidden + GN_CIPHER_NONCE, len, hidden, cipher.name_key);
    return gn_slice_of(hidden, GN_CIPHER_NONCE + len);
}

static void a_name_has_one_hidden_form(void **state)
{
    struct gn_slice out;
    (void)state;
    for (size_t len = GN_CIPHER_BLOCK; len <= 3U * GN_CIPHER_BLOCK; len++)
        assert_int_equal(gn_cipher_show_name(&cipher, shown, &out, hide_longer("status", len)),
                         len == GN_CIPHER_BLOCK ? GN_OK : GN_E_AUTH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_and_values_have_the_bytes_of_the_vectors),
        cmocka_unit_test(every_length_comes_back_and_tells_only_its_block),
        cmocka_unit_test(what_was_changed_or_moved_does_not_open),
        cmocka_unit_test(the_same_random_bytes_seal_two_values_under_two_nonces),
        cmocka_unit_test(a_name_has_one_hidden_form),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
