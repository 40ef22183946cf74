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

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/tls.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/tls/tls_cert.h"

struct gnutls_certificate_credentials_st; /* Forward declarations of two GnuTLS types. */
struct gnutls_session_int;
/* Sets the ALPN names if the configuration had none. Aborts if there are more than GN_TLS_CRED_ALPN_MAX names or a
 * name is empty or too long. */
void gn_tls_cred_default_alpn(struct gn_tls_cred *c, const char *const *names, size_t len);
/* Makes `session` offer the ALPN names, or choose among them in their order. Returns false on failure. */
bool gn_tls_cred_apply_alpn(const struct gn_tls_cred *c, struct gnutls_session_int *session);
bool gn_tls_cred_has_alpn(const struct gn_tls_cred *c);
bool gn_tls_cred_is_server(const struct gn_tls_cred *c);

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
