/* transport/tls/tls_identity.h - reads the names in a peer's certificate. */
#ifndef GN_TRANSPORT_TLS_TLS_IDENTITY_H
#define GN_TRANSPORT_TLS_TLS_IDENTITY_H

#include <ghostnet/tls.h>

/* Fills *out, which borrows `der`, from a certificate that a handshake has verified. Returns GN_E_NOT_FOUND if `der` is
 * empty, or GN_E_NO_MEMORY. After an error, *out is zeroed. */
GN_MUST_CHECK enum gn_err gn_tls_identity_read(struct gn_tls_identity *out, struct gn_slice der);

#endif
