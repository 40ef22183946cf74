/* transport/tls/tls_identity.c - reads the names in a peer's certificate. */
#include "transport/tls/tls_identity.h"

#include <gnutls/x509.h>
#include <sodium.h>
#include <string.h>

#include "transport/tls/tls_state.h"

/* Copies a name completely or not at all, because a truncated name could equal the name of a different client. */
static void copy_name(char *out, size_t cap, const void *name, size_t len)
{
    if (len > 0 && len < cap && !memchr(name, '\0', len))
        memcpy(out, name, len);
}

static void read_subject(struct gn_tls_identity *out, gnutls_x509_crt_t crt)
{
    gnutls_datum_t subject = {.data = NULL};
    char name[sizeof out->common_name];
    size_t len = sizeof name;
    if (gnutls_x509_crt_get_dn3(crt, &subject, 0) >= 0)
        copy_name(out->subject, sizeof out->subject, subject.data, subject.size);
    gnutls_free(subject.data);
    if (gnutls_x509_crt_get_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &len) >= 0)
        copy_name(out->common_name, sizeof out->common_name, name, len);
}

static void read_alt_name(struct gn_tls_identity *out, gnutls_x509_crt_t crt)
{
    int type = 0;
    for (unsigned i = 0; type >= 0; i++) {
        char name[sizeof out->alt_name];
        size_t len = sizeof name;
        type = gnutls_x509_crt_get_subject_alt_name(crt, i, name, &len, NULL);
        if (type == GNUTLS_SAN_DNSNAME || type == GNUTLS_SAN_RFC822NAME || type == GNUTLS_SAN_URI) {
            copy_name(out->alt_name, sizeof out->alt_name, name, len);
            return;
        }
    }
}

enum gn_err gn_tls_identity_read(struct gn_tls_identity *out, struct gn_slice der)
{
    const gnutls_datum_t datum = gn_tls_datum(der);
    uint8_t hash[crypto_hash_sha256_BYTES];
    gnutls_x509_crt_t crt;
    memset(out, 0, sizeof *out);
    if (der.len == 0)
        return GN_E_NOT_FOUND;
    if (gnutls_x509_crt_init(&crt) < 0)
        return GN_E_NO_MEMORY;
    const bool is_parsed = gnutls_x509_crt_import(crt, &datum, GNUTLS_X509_FMT_DER) >= 0;
    if (is_parsed) {
        out->der = der;
        read_subject(out, crt);
        read_alt_name(out, crt);
        (void)crypto_hash_sha256(hash, der.data, der.len);
        (void)sodium_bin2hex(out->fingerprint, sizeof out->fingerprint, hash, sizeof hash);
    }
    gnutls_x509_crt_deinit(crt);
    return is_parsed ? GN_OK : GN_E_NO_MEMORY;
}
