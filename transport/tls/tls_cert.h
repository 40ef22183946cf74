/* transport/tls/tls_cert.h - an X.509 certificate with its private key, either generated or read from PEM.
 *
 * Several threads may read a certificate at the same time. To save a certificate, write `chain` and `key` with
 * gn_os_file_write, using mode 0600 for the key.
 */
#ifndef GN_TRANSPORT_TLS_TLS_CERT_H
#define GN_TRANSPORT_TLS_TLS_CERT_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/tls.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"

/* Returns true if `name` is an IP address such as "::1", and stores it in *out with an arbitrary port. */
bool gn_tls_cert_address(struct gn_addr *out, const char *name);

#define GN_TLS_CERT_HOST_MAX 256U
#define GN_TLS_CERT_FINGERPRINT_MAX 96U

struct gn_tls_cert_summary {
    /* The first host that the certificate is valid for, as a URL writes it. Empty if there are only wildcards. */
    char host[GN_TLS_CERT_HOST_MAX];
    char fingerprint[GN_TLS_CERT_FINGERPRINT_MAX]; /* The SHA-256 hash, as hex bytes that colons separate. */
};

/* Describes the leaf certificate of `c`. Returns GN_E_MALFORMED or GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_tls_cert_summarize(struct gn_tls_cert_summary *out, const struct gn_tls_cert *c);

#endif
