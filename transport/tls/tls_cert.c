#include "transport/tls/tls_cert.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "transport/tls/tls_state.h"

#define DAY_S UINT64_C(86400)
#define SERIAL_LEN 16U
#define KEY_ID_LEN 20U
#define COMMON_NAME "ghostnet"
#define CHAIN_MAX 16U

static bool copy_pem(struct gn_slice *out, const struct gn_alloc *alloc, const void *data, size_t len)
{
    uint8_t *bytes = gn_alloc_zeroed(alloc, 1, len + 1);
    if (!bytes)
        return false;
    memcpy(bytes, data, len);
    *out = gn_slice_of(bytes, len);
    return true;
}

static void wipe_pem(const struct gn_alloc *alloc, struct gn_slice *s)
{
    union {
        const uint8_t *in;
        uint8_t *out;
    } bytes = {.in = s->data}; /* The slice is const only for callers. This module owns the memory. */
    if (bytes.out)
        sodium_memzero(bytes.out, s->len);
    gn_alloc_free(alloc, bytes.out);
    *s = gn_slice_of(NULL, 0);
}

void gn_tls_cert_fini(struct gn_tls_cert *c)
{
    if (!c->alloc)
        return;
    wipe_pem(c->alloc, &c->chain);
    wipe_pem(c->alloc, &c->key);
    memset(c, 0, sizeof *c);
}

unsigned gn_tls_cert_days_left(const struct gn_tls_cert *c, gn_wall_s now)
{
    return now >= c->until ? 0 : (unsigned)((c->until - now) / DAY_S);
}

/* ---- Generating ---- */

bool gn_tls_cert_address(struct gn_addr *out, const char *name)
{
    char text[GN_ADDR_TEXT_MAX];
    int n = snprintf(text, sizeof text, strchr(name, ':') ? "[%s]:1" : "%s:1", name);
    return n > 0 && (size_t)n < sizeof text && gn_addr_parse(out, text, (size_t)n) == GN_OK;
}

static bool is_dns_name(const char *name)
{
    size_t len = strlen(name);
    if (len == 0 || len > 253)
        return false;
    return strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.*") == len;
}

static enum gn_err add_name(gnutls_x509_crt_t crt, const char *name)
{
    struct gn_addr addr;
    int rc;
    if (gn_tls_cert_address(&addr, name)) { /* IP addresses are encoded in binary (RFC 5280 section 4.2.1.6). */
        rc = gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_IPADDRESS, addr.ip,
                                                  addr.family == GN_ADDR_V6 ? 16U : 4U, GNUTLS_FSAN_APPEND);
    } else if (is_dns_name(name)) {
        rc = gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_DNSNAME, name, (unsigned)strlen(name),
                                                  GNUTLS_FSAN_APPEND);
    } else {
        return GN_E_INVALID;
    }
    return rc < 0 ? GN_E_CRYPTO : GN_OK;
}

/* Turns the SHA-256 hash of a public key into the subject key identifier of a generated certificate. The identifier
 * also serves as the base of the serial number, which must be positive and of fixed length. */
static void mark_key_id(uint8_t *id)
{
    id[0] = (uint8_t)((id[0] & 0x3f) | 0x40);
}

/* Fills in the certificate's fields. The serial number is derived from the key and the time, because browsers reject
 * two certificates with the same name and serial number. */
static bool describe_cert(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key, gn_wall_s now, unsigned days)
{
    uint8_t id[64], serial[SERIAL_LEN];
    size_t id_len = sizeof id;
    static const char name[] = COMMON_NAME;
    if (gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, id, &id_len) < 0 || id_len < KEY_ID_LEN)
        return false;
    mark_key_id(id);
    memcpy(serial, id, SERIAL_LEN);
    gn_store_u64(serial + SERIAL_LEN - sizeof(uint64_t), now);
    return gnutls_x509_crt_set_version(crt, 3) >= 0 && gnutls_x509_crt_set_serial(crt, serial, SERIAL_LEN) >= 0 &&
           gnutls_x509_crt_set_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, name, sizeof name - 1) >= 0 &&
           gnutls_x509_crt_set_activation_time(crt, (time_t)(now > DAY_S ? now - DAY_S : 0)) >= 0 &&
           gnutls_x509_crt_set_expiration_time(crt, (time_t)(now + days * DAY_S)) >= 0 &&
           gnutls_x509_crt_set_basic_constraints(crt, 0, -1) >= 0 &&
           gnutls_x509_crt_set_key_usage(crt, GNUTLS_KEY_DIGITAL_SIGNATURE) >= 0 &&
           gnutls_x509_crt_set_key_purpose_oid(crt, GNUTLS_KP_TLS_WWW_SERVER, 0) >= 0 &&
           gnutls_x509_crt_set_key_purpose_oid(crt, GNUTLS_KP_TLS_WWW_CLIENT, 0) >= 0 &&
           gnutls_x509_crt_set_subject_key_id(crt, id, KEY_ID_LEN) >= 0 && gnutls_x509_crt_set_key(crt, key) >= 0;
}

static enum gn_err to_pem(struct gn_tls_cert *out, const struct gn_alloc *alloc, gnutls_x509_crt_t crt,
                          gnutls_x509_privkey_t key)
{
    gnutls_datum_t chain = {.data = NULL};
    gnutls_datum_t secret = {.data = NULL};
    enum gn_err err = GN_E_NO_MEMORY;
    if (gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &chain) >= 0 &&
        gnutls_x509_privkey_export2_pkcs8(key, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN, &secret) >= 0) {
        err = gn_tls_cert_read(out, alloc, gn_slice_of(chain.data, chain.size), gn_slice_of(secret.data, secret.size));
    }
    if (secret.data)
        gnutls_memset(secret.data, 0, secret.size);
    gnutls_free(secret.data);
    gnutls_free(chain.data);
    return err;
}

static enum gn_err import_or_generate_key(gnutls_x509_privkey_t key, struct gn_slice pem)
{
    const gnutls_datum_t datum = gn_tls_datum(pem);
    const unsigned bits = GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1);
    if (pem.data)
        return gnutls_x509_privkey_import2(key, &datum, GNUTLS_X509_FMT_PEM, NULL, 0) < 0 ? GN_E_MALFORMED : GN_OK;
    return gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, bits, 0) < 0 ? GN_E_CRYPTO : GN_OK;
}

enum gn_err gn_tls_cert_sign(struct gn_tls_cert *out, const struct gn_alloc *alloc,
                             const struct gn_tls_cert_template *t)
{
    gnutls_x509_crt_t crt = NULL;
    gnutls_x509_privkey_t key = NULL;
    enum gn_err err = GN_E_CRYPTO;
    memset(out, 0, sizeof *out);
    if (t->names_len == 0 || t->names_len > GN_TLS_CERT_NAMES_MAX)
        return GN_E_INVALID;
    if (gnutls_x509_crt_init(&crt) < 0)
        return GN_E_NO_MEMORY;
    if (gnutls_x509_privkey_init(&key) < 0)
        goto free_crt;
    err = import_or_generate_key(key, t->key);
    if (!err && !describe_cert(crt, key, t->now, t->days))
        err = GN_E_CRYPTO;
    for (size_t i = 0; !err && i < t->names_len; i++)
        err = add_name(crt, t->names[i]);
    if (!err) /* GnuTLS selects the hash function that suits the key. */
        err = gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_UNKNOWN, 0) < 0 ? GN_E_CRYPTO
                                                                              : to_pem(out, alloc, crt, key);
    gnutls_x509_privkey_deinit(key);
free_crt:
    gnutls_x509_crt_deinit(crt);
    return err;
}

enum gn_err gn_tls_cert_make(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *const *names,
                             size_t names_len, gn_wall_s now, unsigned days)
{
    const struct gn_tls_cert_template t = {.names = names, .names_len = names_len, .now = now, .days = days};
    return gn_tls_cert_sign(out, alloc, &t);
}

static bool has_generated_fields(gnutls_x509_crt_t crt)
{
    uint8_t expected[64], id[KEY_ID_LEN];
    char issuer[64];
    size_t expected_len = sizeof expected, id_len = sizeof id, issuer_len = sizeof issuer;
    if (gnutls_x509_crt_get_key_id(crt, GNUTLS_KEYID_USE_SHA256, expected, &expected_len) < 0 ||
        gnutls_x509_crt_get_subject_key_id(crt, id, &id_len, NULL) < 0 || id_len != KEY_ID_LEN ||
        gnutls_x509_crt_get_issuer_dn(crt, issuer, &issuer_len) < 0)
        return false;
    mark_key_id(expected);
    return memcmp(id, expected, KEY_ID_LEN) == 0 && strcmp(issuer, "CN=" COMMON_NAME) == 0;
}

bool gn_tls_cert_is_generated(const char *pem)
{
    const gnutls_datum_t datum = gn_tls_datum(gn_slice_str(pem));
    const char *first = strstr(pem, "-----BEGIN");
    gnutls_x509_crt_t crt;
    if (!first || strstr(first + 1, "-----BEGIN") || gnutls_x509_crt_init(&crt) < 0)
        return false;
    const bool is_generated =
        gnutls_x509_crt_import(crt, &datum, GNUTLS_X509_FMT_PEM) >= 0 && has_generated_fields(crt);
    gnutls_x509_crt_deinit(crt);
    return is_generated;
}

/* ---- Reading ---- */

static bool same_key(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key)
{
    uint8_t a[64];
    uint8_t b[64];
    size_t a_len = sizeof a;
    size_t b_len = sizeof b;
    return gnutls_x509_crt_get_key_id(crt, GNUTLS_KEYID_USE_SHA256, a, &a_len) >= 0 &&
           gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, b, &b_len) >= 0 && a_len == b_len &&
           memcmp(a, b, a_len) == 0;
}

/* Checks that the chain and key are valid PEM and match each other, and stores the validity period in *out. */
static enum gn_err check_cert_pair(struct gn_tls_cert *out, struct gn_slice chain, struct gn_slice secret)
{
    gnutls_x509_crt_t list[CHAIN_MAX];
    unsigned count = CHAIN_MAX;
    gnutls_x509_privkey_t key = NULL;
    const gnutls_datum_t chain_datum = gn_tls_datum(chain);
    const gnutls_datum_t key_datum = gn_tls_datum(secret);
    enum gn_err err = GN_E_MALFORMED;
    if (chain.len == 0 || secret.len == 0 || chain.len > UINT32_MAX || secret.len > UINT32_MAX ||
        gnutls_x509_crt_list_import(list, &count, &chain_datum, GNUTLS_X509_FMT_PEM,
                                    GNUTLS_X509_CRT_LIST_IMPORT_FAIL_IF_EXCEED) < 0)
        return GN_E_MALFORMED;
    if (count == 0)
        return GN_E_MALFORMED;
    if (gnutls_x509_privkey_init(&key) < 0) {
        err = GN_E_NO_MEMORY;
        goto free_list;
    }
    if (gnutls_x509_privkey_import2(key, &key_datum, GNUTLS_X509_FMT_PEM, NULL, 0) < 0)
        goto free_key;
    err = same_key(list[0], key) ? GN_OK : GN_E_CONFLICT;
    out->from = (gn_wall_s)gnutls_x509_crt_get_activation_time(list[0]);
    out->until = (gn_wall_s)gnutls_x509_crt_get_expiration_time(list[0]);
free_key:
    gnutls_x509_privkey_deinit(key);
free_list:
    for (unsigned i = 0; i < count; i++)
        gnutls_x509_crt_deinit(list[i]);
    return err;
}

enum gn_err gn_tls_cert_read(struct gn_tls_cert *out, const struct gn_alloc *alloc, struct gn_slice chain,
                             struct gn_slice key)
{
    memset(out, 0, sizeof *out);
    enum gn_err err = check_cert_pair(out, chain, key);
    if (err)
        return err;
    out->alloc = alloc ? alloc : gn_alloc_default();
    if (!copy_pem(&out->chain, alloc, chain.data, chain.len) || !copy_pem(&out->key, alloc, key.data, key.len)) {
        gn_tls_cert_fini(out);
        return GN_E_NO_MEMORY;
    }
    return GN_OK;
}

static void find_first_host(char out[GN_TLS_CERT_HOST_MAX], gnutls_x509_crt_t crt)
{
    static const char host_chars[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-";
    for (unsigned i = 0; !out[0]; i++) {
        char name[GN_TLS_CERT_HOST_MAX] = "";
        size_t len = sizeof name - 1U;
        struct gn_addr addr;
        const int type = gnutls_x509_crt_get_subject_alt_name(crt, i, name, &len, NULL);
        if (type < 0)
            return;
        if (type == GNUTLS_SAN_DNSNAME && strspn(name, host_chars) == len)
            memcpy(out, name, len + 1U);
        if (type == GNUTLS_SAN_IPADDRESS && gn_addr_from_wire(&addr, (const uint8_t *)name, len + 2U) == GN_OK) {
            gn_addr_print(name, &addr);
            (void)snprintf(out, GN_TLS_CERT_HOST_MAX, "%.*s", (int)(strrchr(name, ':') - name), name);
        }
    }
}

enum gn_err gn_tls_cert_summarize(struct gn_tls_cert_summary *out, const struct gn_tls_cert *c)
{
    const gnutls_datum_t chain = gn_tls_datum(c->chain);
    gnutls_x509_crt_t crt;
    uint8_t hash[32];
    size_t len = sizeof hash;
    memset(out, 0, sizeof *out);
    if (gnutls_x509_crt_init(&crt) < 0)
        return GN_E_NO_MEMORY;
    const bool is_valid = gnutls_x509_crt_import(crt, &chain, GNUTLS_X509_FMT_PEM) >= 0 &&
                          gnutls_x509_crt_get_fingerprint(crt, GNUTLS_DIG_SHA256, hash, &len) >= 0;
    for (size_t i = 0; is_valid && i < sizeof hash; i++)
        (void)snprintf(out->fingerprint + 3U * i, sizeof out->fingerprint - 3U * i, "%02X:", hash[i]);
    if (is_valid)
        find_first_host(out->host, crt);
    gnutls_x509_crt_deinit(crt);
    return is_valid ? GN_OK : GN_E_MALFORMED;
}
