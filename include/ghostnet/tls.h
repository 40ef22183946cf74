/* include/ghostnet/tls.h - certificates and TLS credentials. */
#ifndef GN_GHOSTNET_TLS_H
#define GN_GHOSTNET_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gn_exchange;
struct gn_tls_cred;

/* ---- Certificates ---- */

struct gn_tls_cert {
    struct gn_slice chain;  /* The leaf certificate followed by its intermediates, as PEM. */
    struct gn_slice key;    /* The private key as PEM. */
    struct gn_slice staple; /* Optional OCSP response (DER) to staple. The caller sets and owns it. */
    gn_wall_s from, until;  /* Validity period of the leaf certificate. */
    const struct gn_alloc *alloc;
};

#define GN_TLS_CERT_NAMES_MAX 32U

/* Generates a key and a self-signed certificate. The key uses P-256 because browsers reject Ed25519. `names` holds 1
 * to GN_TLS_CERT_NAMES_MAX DNS names or IP addresses, such as "localhost" and "::1". The certificate is valid from
 * one day before `now` until `days` days after `now`. Returns GN_E_INVALID for an invalid name or number of names.
 * Other errors are GN_E_NO_MEMORY and GN_E_CRYPTO. Call gn_tls_cert_fini only after success. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_tls_cert_make(struct gn_tls_cert *out, const struct gn_alloc *alloc,
                                                     const char *const *names, size_t names_len, gn_wall_s now,
                                                     unsigned days);
/* Validates and copies a PEM certificate chain and private key. Returns GN_E_MALFORMED if either is invalid or the
 * key is encrypted, GN_E_CONFLICT if the key does not match the first certificate, or GN_E_NO_MEMORY. Call
 * gn_tls_cert_fini only after success. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_tls_cert_read(struct gn_tls_cert *out, const struct gn_alloc *alloc,
                                                     struct gn_slice chain, struct gn_slice key);
/* Wipes the private key and frees the certificate's memory. */
GN_EXPORT void gn_tls_cert_fini(struct gn_tls_cert *c);
/* Returns the number of full days until the certificate expires, or 0 if it has expired. */
GN_EXPORT unsigned gn_tls_cert_days_left(const struct gn_tls_cert *c, gn_wall_s now);

/* ---- Certificate files ---- */

/* Loads certificates from PEM files and maintains a self-signed certificate.
 *
 * After a successful call, release *out with gn_tls_cert_fini. The functions may be called from any thread.
 */

/* Loads a certificate chain and its private key from PEM files of up to 1 MiB. Returns the errors of
 * gn_tls_cert_read, GN_E_LIMIT if a file is too long, or a file error such as GN_E_NOT_FOUND or GN_E_PERMISSION. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_os_cert_read(struct gn_tls_cert *out, const struct gn_alloc *alloc,
                                                    const char *chain_path, const char *key_path);
/* Works like gn_os_cert_read, but creates a self-signed certificate for `names` if the certificate file is missing.
 * That certificate is valid for 13 months, and is renewed if it expires within 30 days or does not match the key. A
 * missing key is generated and saved with mode 0600. The two paths must differ for files to be created.
 *
 * An existing key is never replaced. A certificate that the library did not generate is only read, even if it has
 * expired. Use gn_tls_cert_days_left to warn about such a certificate.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_os_cert_keep(struct gn_tls_cert *out, const struct gn_alloc *alloc,
                                                    const char *chain_path, const char *key_path,
                                                    const char *const *names, size_t names_len);

/* ---- Credentials ---- */

#define GN_TLS_CRED_TICKET_KEY 64U
#define GN_TLS_CRED_ALPN_MAX 8U
#define GN_TLS_CRED_ALPN_LEN_MAX 31U /* Maximum length of an ALPN name in bytes. */

enum gn_tls_cred_clients {
    GN_TLS_CRED_CLIENTS_ANY,    /* Clients are not asked for a certificate. */
    GN_TLS_CRED_CLIENTS_ASKED,  /* A client certificate is optional, but must be valid if it is presented. */
    GN_TLS_CRED_CLIENTS_PROVEN, /* Clients must present a valid certificate. */
};

struct gn_tls_cred_config {
    const struct gn_alloc *alloc; /* The allocator, which must outlive the credentials. */
    bool server;
    /* The certificates, which are copied. A server needs at least one. The client's SNI selects among them, and the
     * first is the default. */
    const struct gn_tls_cert *certs;
    size_t certs_len;
    /* PEM certificates of the trusted authorities. A server uses them to verify clients. A client uses them to
     * verify servers, and uses the system's authorities if this is empty. */
    struct gn_slice trust;
    enum gn_tls_cred_clients clients;
    bool insecure; /* Client only: disables certificate verification. Use this only in tests. */
    /* Up to GN_TLS_CRED_ALPN_MAX ALPN names in order of preference, such as "h2" and "http/1.1". If the list is
     * empty, an HTTP server fills in its own protocols, and other users do not use ALPN. */
    const char *const *alpn;
    size_t alpn_len;
    /* Server only: a secret key of GN_TLS_CRED_TICKET_KEY random bytes. Using the same key keeps session tickets
     * valid across threads, reloads and restarts. If this is empty, a key is generated. */
    struct gn_slice ticket_key;
};

/* Creates credentials with one reference. Returns GN_E_INVALID if a server has no certificate or requires client
 * certificates without `trust`, or if `clients`, the ALPN list or ticket key is invalid. Returns GN_E_MALFORMED if
 * `trust` is not valid PEM or a staple does not match its certificate. Returns GN_E_NOT_FOUND if the system has no
 * trusted authorities. Other errors are GN_E_NO_MEMORY and GN_E_CRYPTO. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_tls_cred_new(struct gn_tls_cred **out, const struct gn_tls_cred_config *config);
/* Adds a reference and returns `c`. */
GN_EXPORT struct gn_tls_cred *gn_tls_cred_share(struct gn_tls_cred *c);
/* Drops a reference, and frees the credentials with the last one. `c` may be NULL. */
GN_EXPORT void gn_tls_cred_free(struct gn_tls_cred *c);

/* ---- Client certificates ---- */

/* The owner of a verified certificate. A name is empty if it is absent, does not fit or contains a NUL byte. */
struct gn_tls_identity {
    struct gn_slice der;   /* The certificate in DER. It lives as long as the exchange or connection. */
    char subject[1024];    /* The distinguished name (RFC 4514), such as "CN=alice,O=Example". */
    char common_name[256]; /* The subject's first common name, such as "alice". */
    char alt_name[256];    /* The first subject alternative name that is a DNS name, an email address or a URI. */
    char fingerprint[65];  /* The SHA-256 hash of `der` in lower-case hexadecimal. */
};

/* Fills *out from the certificate that the client of `x` presented, in any HTTP version. The server requests and
 * verifies client certificates if `clients` and `trust` are set in its gn_tls_cred_config. Returns GN_E_NOT_FOUND if
 * the client presented no certificate, or GN_E_NO_MEMORY. After an error, all fields of *out are empty. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_client_cert(const struct gn_exchange *x, struct gn_tls_identity *out);

#ifdef __cplusplus
}
#endif

#endif
