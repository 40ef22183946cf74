/* transport/quic/qtls.h - TLS 1.3 for QUIC connections.
 *
 * Nodes authenticate each other with raw public keys (RFC 7250). Foreign endpoints use X.509 (qforeign.h).
 */
#ifndef GN_QUIC_QTLS_H
#define GN_QUIC_QTLS_H

#include "base/err.h"
#include "transport/quic/state.h"

/* Derives q->id and the credentials from q->config.seed, and sets up the TLS priorities and the ticket key. Returns
 * GN_E_CRYPTO or GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_qtls_init(struct gn_qengine *q);
void gn_qtls_fini(struct gn_qengine *q);
/* Creates link->session, as a server for an inbound connection and otherwise as a client. A client resumes with a
 * stored ticket if it has one. link->ref must be set and must outlive the session. Returns GN_E_CRYPTO on failure. */
GN_MUST_CHECK enum gn_err gn_qtls_open(struct gn_qengine_link *link);
/* Reads the peer's id from its raw public key. This also works after resumption, when the verify callback does not
 * run. For standard QUIC (config.foreign), the id is zero. Returns GN_E_AUTH if the key is missing, differs from the
 * dialled id, or is this node's own key. */
GN_MUST_CHECK enum gn_err gn_qtls_peer(const struct gn_qengine_link *link, struct gn_id *out);
/* Sends one session ticket to the client after the handshake. A failure is ignored, because tickets are optional. */
void gn_qtls_send_ticket(struct gn_qengine_link *link);
/* Copies the negotiated protocol to link->alpn, which outlives the TLS session. */
void gn_qtls_keep_alpn(struct gn_qengine_link *link);

#endif
