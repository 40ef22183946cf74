/* transport/tls/tls_cert.h - an X.509 certificate with its private key, either generated or read from PEM.
 *
 * Several threads may read a certificate at the same time. To save a certificate, write `chain` and `key` with
 * gn_os_file_write, using mode 0600 for the key.
 */
#ifndef GN_TRANSPORT_TLS_TLS_CERT_H
#define GN_TRANSPORT_TLS_TLS_CERT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"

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
 * one day before `now` until `days` days after `now`.
 *
 * Returns GN_E_INVALID for an invalid name or number of names, GN_E_NO_MEMORY or GN_E_CRYPTO. Call gn_tls_cert_fini
 * only after success.
 */
GN_MUST_CHECK enum gn_err gn_tls_cert_make(struct gn_tls_cert *out, const struct gn_alloc *alloc,
                                           const char *const *names, size_t names_len, gn_wall_s now, unsigned days);
/* Validates and copies a PEM certificate chain and private key. Returns GN_E_MALFORMED if either is invalid or the
 * key is encrypted, GN_E_CONFLICT if the key does not match the first certificate, or GN_E_NO_MEMORY. Call
 * gn_tls_cert_fini only after success. */
GN_MUST_CHECK enum gn_err gn_tls_cert_read(struct gn_tls_cert *out, const struct gn_alloc *alloc, struct gn_slice chain,
                                           struct gn_slice key);
/* Wipes the private key and frees the certificate's memory. */
void gn_tls_cert_fini(struct gn_tls_cert *c);
/* Returns the number of full days until the certificate expires, or 0 if it has expired. */
unsigned gn_tls_cert_days_left(const struct gn_tls_cert *c, gn_wall_s now);
/* Returns true if `name` is an IP address such as "::1", and stores it in *out with an arbitrary port. */
bool gn_tls_cert_address(struct gn_addr *out, const char *name);

#endif
