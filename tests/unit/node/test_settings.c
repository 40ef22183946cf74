/* tests/unit/node/test_settings.c - key files that other programs have changed, and certificates that do not fit. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "node/config/validate.h"
#include "tests/support/gn_cmocka.h"
#include "transport/tls/tls_cert.h"

#define KEY "aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypq"
#define BYTES(s) (s), sizeof(s) - 1U

static char path_a[64], path_b[64];

static void write_file(char path[64], const void *data, size_t len)
{
    (void)snprintf(path, 64, "/tmp/gn-settings-XXXXXX");
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, data, len), (ssize_t)len);
    (void)close(fd);
}

static void a_changed_key_is_refused_with_what_was_done_to_it(void **state)
{
    static const struct {
        const char *bytes;
        size_t len;
        const char *why; /* NULL: it is good */
    } keys[] = {
        {BYTES(KEY "\n"), NULL},
        {BYTES(KEY "\r\n"), NULL},
        {BYTES("correct horse battery staple"), NULL},
        {BYTES("\x01\x02\xff\xfe\x00\x09 random bytes \r\n with all"), NULL},
        {BYTES("k7Jq2mXw9PzRt4vLd8Yc1nHs6bGf3eKa5uTo0iWxQjZyMvNrBpClDhFgSaEkUwOt\n"
               "q8Lm3ZxV7cRt1YpKd5Ws9nJh2bGf\n"),
         NULL}, /* as openssl writes 64 random bytes */
        {BYTES("\xef\xbb\xbf" KEY "\n"), "byte order mark"},
        {BYTES("\xff\xfe"
               "a\0b\0c\0d\0e\0f\0g\0h\0\n\0"),
         "UTF-16"},
        {BYTES("\0a\0b\0c\0d\0e\0f\0g\0h"), "UTF-16"},
        {BYTES("aaaqeayeaudaocajbifqydiob4i\nbceqtcqkrmfyydenbwha5dypq\n"), "several lines"},
        {BYTES("aaaqeayeaudaocajbifqydiob4i\r\nbceqtcqkrmfyydenbwha5dypq\r\n"), "Windows line endings"},
        {BYTES(" " KEY "\n"), "with a space"},
        {BYTES(KEY " \n"), "with a space"},
        {BYTES(KEY "\xc2\xa0"), "no-break space"},
        {BYTES("aaaqeayeaudaocajbifqydiob4i bceqtcqkrmfyydenbwha5dypq"), "extra characters or capital letters"},
        {BYTES("\"" KEY "\""), "extra characters or capital letters"},
        {BYTES("Aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypq"), "extra characters or capital letters"},
        {BYTES("q83vASNFZ4mrze8BI0Vnia vN7wEjRWeJq83vASNFZ4k="), "contains spaces"},
        {BYTES("too short\n"), "16 to 4096"},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(keys); i++) {
        char why[GN_WHY_MAX] = "";
        uint8_t *secret = NULL;
        size_t len = 0;
        write_file(path_a, keys[i].bytes, keys[i].len);
        enum gn_err err = gn_settings_read_secret(&secret, &len, why, path_a);
        (void)unlink(path_a);
        if (err != (keys[i].why ? GN_E_INVALID : GN_OK) || (keys[i].why && !strstr(why, keys[i].why)))
            fail_msg("key %zu: %s", i, why);
        assert_true(keys[i].why ? !secret && len == 0 : len > 0 && memcmp(secret, keys[i].bytes, len) == 0);
        gn_alloc_free(gn_alloc_default(), secret);
    }
}

/* What a start with these two files says. */
static void check_pair(struct gn_slice cert, struct gn_slice key, const char *wanted)
{
    struct gn_config c;
    char why[GN_WHY_MAX] = "";
    write_file(path_a, cert.data, cert.len);
    write_file(path_b, key.data, key.len);
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_API_CERT, path_a, GN_CONF_FROM_FILE), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_API_KEY, path_b, GN_CONF_FROM_FILE), GN_OK);
    enum gn_err err = gn_settings_check(why, &c, GN_CONF_API_CERT);
    (void)unlink(path_a);
    (void)unlink(path_b);
    gn_config_fini(&c);
    if ((err == GN_OK) != (wanted == NULL) || (wanted && !strstr(why, wanted)))
        fail_msg("%s, not %s", why, wanted ? wanted : "fine");
}

static void a_certificate_and_a_key_that_do_not_fit_are_told_apart(void **state)
{
    static const char *const names[] = {"localhost"};
    struct gn_tls_cert a, b;
    (void)state;
    assert_int_equal(gn_tls_cert_make(&a, gn_alloc_default(), names, 1, 1800000000, 30), GN_OK);
    assert_int_equal(gn_tls_cert_make(&b, gn_alloc_default(), names, 1, 1800000000, 30), GN_OK);
    check_pair(a.chain, a.key, NULL);
    check_pair(a.chain, b.key, "is not the private key of the first certificate");
    check_pair(a.key, a.chain, "swapped");
    check_pair(a.chain, a.chain, "swapped");
    check_pair(gn_slice_str("\x30\x82"), a.key, "DER or PKCS#12");
    check_pair(a.chain, gn_slice_str("-----BEGIN ENCRYPTED PRIVATE KEY-----\n"), "passphrase");
    check_pair(gn_slice_str("-----BEGIN CERTIFICATE REQUEST-----\n"), a.key, "authority");
    gn_tls_cert_fini(&a);
    gn_tls_cert_fini(&b);
}

static void settings_that_contradict_each_other_are_told(void **state)
{
    static const struct {
        enum gn_config_key set;
        const char *value;
        enum gn_config_key check;
        const char *why;
    } cases[] = {
        {GN_CONF_NETWORK_HIDDEN, "yes", GN_CONF_NETWORK_HIDDEN, "--network-key"},
        {GN_CONF_NETWORK_KEY, "/nonexistent/k", GN_CONF_NETWORK_KEY, "network key /nonexistent/k"},
        {GN_CONF_API_KEY, "/nonexistent/k", GN_CONF_API_CERT, "--api-key requires --api-cert"},
        {GN_CONF_ANNOUNCE, "224.0.0.5:4747", GN_CONF_ANNOUNCE, "unicast IP address"},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        struct gn_config c;
        char why[GN_WHY_MAX] = "";
        assert_int_equal(gn_config_init(&c), GN_OK);
        for (size_t k = 0; k < GN_CONF_KEYS; k++)
            assert_int_equal(gn_settings_check(why, &c, (enum gn_config_key)k), GN_OK);
        assert_int_equal(gn_config_set(&c, why, cases[i].set, cases[i].value, GN_CONF_FROM_FILE), GN_OK);
        assert_int_not_equal(gn_settings_check(why, &c, cases[i].check), GN_OK);
        assert_non_null(strstr(why, cases[i].why));
        gn_config_fini(&c);
    }
}

static void only_a_private_network_may_announce_a_private_address(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct gn_config c;
        char why[GN_WHY_MAX] = "";
        assert_int_equal(gn_config_init(&c), GN_OK);
        assert_int_equal(gn_config_set(&c, why, GN_CONF_ANNOUNCE, "192.168.1.5:24747", GN_CONF_FROM_FILE), GN_OK);
        assert_int_equal(gn_settings_check(why, &c, GN_CONF_ANNOUNCE), GN_OK);
        assert_int_equal(
            gn_config_set(&c, why, i ? GN_CONF_PUBLIC : GN_CONF_PRIVATE, i ? "join" : "no", GN_CONF_FROM_FILE), GN_OK);
        assert_int_not_equal(gn_settings_check(why, &c, GN_CONF_ANNOUNCE), GN_OK);
        assert_non_null(strstr(why, "public IP address"));
        gn_config_fini(&c);
    }
}

static void two_listeners_on_one_port_are_told(void **state)
{
    static const struct {
        const char *listen, *api, *tls;
        bool good;
    } cases[] = {
        {"0.0.0.0:443", "127.0.0.1:443", "127.0.0.1:0", true},   /* UDP and TCP */
        {"0.0.0.0:443", "127.0.0.1:80", "127.0.0.1:443", false}, /* HTTP/3 is UDP, too */
        {"0.0.0.0:4747", "127.0.0.1:443", "0.0.0.0:443", false}, {"0.0.0.0:4747", "127.0.0.1:443", "[::1]:443", true},
        {"0.0.0.0:0", "127.0.0.1:0", "127.0.0.1:0", true},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        struct gn_config c;
        char why[GN_WHY_MAX] = "";
        assert_int_equal(gn_config_init(&c), GN_OK);
        assert_int_equal(gn_config_set(&c, why, GN_CONF_LISTEN, cases[i].listen, GN_CONF_FROM_FILE), GN_OK);
        assert_int_equal(gn_config_set(&c, why, GN_CONF_API, cases[i].api, GN_CONF_FROM_FILE), GN_OK);
        assert_int_equal(gn_config_set(&c, why, GN_CONF_API_TLS, cases[i].tls, GN_CONF_FROM_FILE), GN_OK);
        enum gn_err err = gn_settings_check(why, &c, GN_CONF_API);
        err = err ? err : gn_settings_check(why, &c, GN_CONF_API_TLS);
        assert_int_equal(err, cases[i].good ? GN_OK : GN_E_IN_USE);
        assert_true(cases[i].good || strstr(why, "Choose another port"));
        gn_config_fini(&c);
    }
}

static void a_certificate_that_nothing_uses_may_be_gone(void **state)
{
    struct gn_config c;
    char why[GN_WHY_MAX] = "";
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_API_CERT, "/nonexistent/c", GN_CONF_FROM_FILE), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_API_KEY, "/nonexistent/k", GN_CONF_FROM_FILE), GN_OK);
    assert_int_equal(gn_settings_check_start(why, &c), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_API_TLS, "127.0.0.1:0", GN_CONF_FROM_FILE), GN_OK);
    assert_int_equal(gn_settings_check_start(why, &c), GN_E_NOT_FOUND);
    assert_non_null(strstr(why, "/nonexistent/c"));
    gn_config_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_changed_key_is_refused_with_what_was_done_to_it),
        cmocka_unit_test(a_certificate_and_a_key_that_do_not_fit_are_told_apart),
        cmocka_unit_test(settings_that_contradict_each_other_are_told),
        cmocka_unit_test(only_a_private_network_may_announce_a_private_address),
        cmocka_unit_test(two_listeners_on_one_port_are_told),
        cmocka_unit_test(a_certificate_that_nothing_uses_may_be_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
