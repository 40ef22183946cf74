/* transport/quic/qforeign.h - TLS with X.509 certificates, for endpoints that speak standard QUIC to other programs. */
#ifndef GN_QUIC_QFOREIGN_H
#define GN_QUIC_QFOREIGN_H

#include "base/err.h"
#include "transport/quic/state.h"

/* Sets up the TLS priorities and the ticket key, and takes a reference to the credentials. gn_qtls_fini releases
 * them. Returns GN_E_CRYPTO on failure. */
GN_MUST_CHECK enum gn_err gn_qforeign_init(struct gn_qengine *q);
/* Returns the endpoint's credentials. The connection holds a reference to them until its TLS session is freed. */
gnutls_certificate_credentials_t gn_qforeign_credentials(struct gn_qengine_link *link);
/* Configures a new TLS session with certificate verification, and with the server name (client) or session tickets
 * (server). Returns false on failure. */
bool gn_qforeign_configure(struct gn_qengine_link *link);

#endif
