/* tests/unit/transport/tls/test_os_cert.c - gn_os_cert_keep replaces only the certificates that the library generated.
 */
#include <gnutls/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/os_file.h"
#include "tests/support/gn_cmocka.h"
#include "transport/tls/tls_state.h"

static const char *const names[] = {"localhost"};
static char folder[64], chain_path[80], key_path[80];
static struct gn_tls_cert expiring, other;

static void save(const char *path, struct gn_slice text)
{
    assert_int_equal(gn_os_file_write(path, text.data, text.len, 0600), GN_OK);
}

static bool contains(const char *path, struct gn_slice text)
{
    uint8_t *data = NULL;
    size_t len = 0;
    const bool is_equal = !gn_os_file_read(NULL, &data, &len, path, 65536) && gn_slice_eq(gn_slice_of(data, len), text);
    gn_alloc_free(NULL, data);
    return is_equal;
}

/* Returns the number of days that the resulting certificate has left. */
static unsigned keep(enum gn_err expected)
{
    struct gn_tls_cert c;
    assert_int_equal(gn_os_cert_keep(&c, NULL, chain_path, key_path, names, 1), expected);
    if (expected)
        return 0;
    const unsigned days = gn_tls_cert_days_left(&c, gn_os_clock_wall());
    assert_true(contains(chain_path, c.chain));
    gn_tls_cert_fini(&c);
    return days;
}

static int set_up(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof folder, "/tmp/gn-cert-XXXXXX");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(chain_path, sizeof chain_path, "%s/cert.pem", folder);
    (void)snprintf(key_path, sizeof key_path, "%s/key.pem", folder);
    assert_int_equal(gn_tls_cert_make(&expiring, NULL, names, 1, gn_os_clock_wall(), 10), GN_OK);
    assert_int_equal(gn_tls_cert_make(&other, NULL, names, 1, gn_os_clock_wall(), 10), GN_OK);
    save(chain_path, expiring.chain);
    save(key_path, expiring.key);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gn_tls_cert_fini(&expiring);
    gn_tls_cert_fini(&other);
    (void)unlink(chain_path);
    (void)unlink(key_path);
    return rmdir(folder);
}

static void a_generated_certificate_is_renewed_with_the_existing_key(void **state)
{
    (void)state;
    assert_true(keep(GN_OK) > 390 && contains(key_path, expiring.key));
    save(key_path, other.key);
    assert_true(keep(GN_OK) > 390 && contains(key_path, other.key));
    assert_int_equal(unlink(chain_path), 0);
    assert_true(keep(GN_OK) > 390 && contains(key_path, other.key));
    assert_int_equal(unlink(key_path), 0);
    assert_true(keep(GN_OK) > 390 && access(key_path, F_OK) == 0);
}

/* Returns `expiring` with a different subject and issuer. The caller frees the result with gnutls_free. */
static gnutls_datum_t issue_foreign_certificate(void)
{
    const gnutls_datum_t chain = gn_tls_datum(expiring.chain), secret = gn_tls_datum(expiring.key);
    gnutls_datum_t pem;
    gnutls_x509_crt_t crt;
    gnutls_x509_privkey_t key;
    assert_int_equal(gnutls_x509_crt_init(&crt), 0);
    assert_int_equal(gnutls_x509_privkey_init(&key), 0);
    assert_int_equal(gnutls_x509_crt_import(crt, &chain, GNUTLS_X509_FMT_PEM), 0);
    assert_int_equal(gnutls_x509_privkey_import2(key, &secret, GNUTLS_X509_FMT_PEM, NULL, 0), 0);
    assert_int_equal(gnutls_x509_crt_set_dn(crt, "O=Shop", NULL), 0);
    assert_int_equal(gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_SHA256, 0), 0);
    assert_int_equal(gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &pem), 0);
    gnutls_x509_privkey_deinit(key);
    gnutls_x509_crt_deinit(crt);
    return pem;
}

static void a_foreign_certificate_is_only_read(void **state)
{
    gnutls_datum_t pem = issue_foreign_certificate();
    const struct gn_slice foreign = gn_slice_of(pem.data, pem.size);
    (void)state;
    save(chain_path, foreign);
    assert_true(keep(GN_OK) <= 10 && contains(key_path, expiring.key));
    save(key_path, other.key);
    (void)keep(GN_E_CONFLICT);
    assert_true(contains(key_path, other.key));
    assert_int_equal(unlink(key_path), 0);
    (void)keep(GN_E_NOT_FOUND);
    assert_true(contains(chain_path, foreign) && access(key_path, F_OK) != 0);
    gnutls_free(pem.data);
}

static void an_unreadable_key_is_not_replaced(void **state)
{
    (void)state;
    assert_int_equal(unlink(chain_path), 0);
    save(key_path, gn_slice_str("an encrypted key"));
    (void)keep(GN_E_MALFORMED);
    assert_true(contains(key_path, gn_slice_str("an encrypted key")));
    assert_int_equal(unlink(key_path), 0);
    assert_int_equal(symlink("unmounted/key.pem", key_path), 0);
    (void)keep(GN_E_NOT_FOUND);
    assert_int_not_equal(access(key_path, F_OK), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_generated_certificate_is_renewed_with_the_existing_key, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_foreign_certificate_is_only_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unreadable_key_is_not_replaced, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
