/* transport/tls/tls_cred.h - TLS credentials: the certificates, trusted authorities, ALPN names and ticket key that
 * sessions share.
 *
 * Credentials are reference-counted. Each session holds a reference, so credentials can be replaced while
 * connections continue. They are not thread-safe, so each thread must create its own.
 *
 * Only TLS 1.2 and 1.3 with forward secrecy and authenticated ciphers are enabled, as HTTP/2 requires (RFC 9113
 * section 9.2).
 */
#ifndef GN_TRANSPORT_TLS_TLS_CRED_H
#define GN_TRANSPORT_TLS_TLS_CRED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/tls/tls_cert.h"

struct gn_tls_cred;
struct gnutls_certificate_credentials_st; /* This struct and the next one are GnuTLS types. */
struct gnutls_session_int;

#define GN_TLS_CRED_TICKET_KEY 64U
#define GN_TLS_CRED_ALPN_MAX 8U

enum gn_tls_cred_clients {
    GN_TLS_CRED_CLIENTS_ANY,    /* Clients are not asked for a certificate. */
    GN_TLS_CRED_CLIENTS_ASKED,  /* A client certificate is optional, but must be valid if it is presented. */
    GN_TLS_CRED_CLIENTS_PROVEN, /* Clients must present a valid certificate. */
};

struct gn_tls_cred_config {
    const struct gn_alloc *alloc; /* Borrowed. It must outlive the credentials. */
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
    /* Server only: GN_TLS_CRED_TICKET_KEY secret random bytes, which keep session tickets valid across threads,
     * reloads and restarts. If empty, a key is generated. */
    struct gn_slice ticket_key;
};

/* Creates credentials with one reference. Returns GN_E_INVALID if a server has no certificate or if the ALPN list or
 * ticket key is invalid. Returns GN_E_MALFORMED if `trust` is not valid PEM or a staple does not match its
 * certificate. Returns GN_E_NOT_FOUND if the system has no trusted authorities. Other errors are GN_E_NO_MEMORY and
 * GN_E_CRYPTO. */
GN_MUST_CHECK enum gn_err gn_tls_cred_new(struct gn_tls_cred **out, const struct gn_tls_cred_config *config);
/* Adds a reference and returns `c`. */
struct gn_tls_cred *gn_tls_cred_share(struct gn_tls_cred *c);
/* Drops a reference, and frees the credentials with the last one. `c` may be NULL. */
void gn_tls_cred_free(struct gn_tls_cred *c);
/* Sets the ALPN names if the configuration had none. Aborts if there are more than GN_TLS_CRED_ALPN_MAX names or a
 * name is not 1 to 15 bytes long. */
void gn_tls_cred_default_alpn(struct gn_tls_cred *c, const char *const *names, size_t len);

/* Returns true if one of the server's certificates is valid for `host`, by the rules that clients use (RFC 6125).
 * `host` is a DNS name or an IP address without brackets. */
bool gn_tls_cred_is_for(const struct gn_tls_cred *c, struct gn_slice host);

/* Returns the underlying GnuTLS credentials, for sessions that are created elsewhere, such as in QUIC. `c` keeps
 * ownership. */
struct gnutls_certificate_credentials_st *gn_tls_cred_x509(const struct gn_tls_cred *c);
/* Makes the server `session` request a client certificate if the configuration calls for one. Returns true if it
 * does. */
bool gn_tls_cred_ask_client(const struct gn_tls_cred *c, struct gnutls_session_int *session);
/* Derives a secret from the first certificate's private key and `purpose`. The secret stays the same across restarts
 * as long as the key does. Returns GN_E_CRYPTO if there is no certificate. */
GN_MUST_CHECK enum gn_err gn_tls_cred_secret(const struct gn_tls_cred *c, uint8_t out[32], const char *purpose);
/* Verifies the peer's certificate against the configuration, and a server's certificate also against `host`. Returns
 * 0 or a GnuTLS error code, for use as the result of the session's verify callback. On failure, writes a
 * human-readable reason of up to `cap` bytes to `why`. */
int gn_tls_cred_verify(const struct gn_tls_cred *c, struct gnutls_session_int *session, const char *host, char *why,
                       size_t cap);

#endif
