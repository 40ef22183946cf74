/* transport/quic/qwhy.h - the text that explains why a standard QUIC connection has closed. */
#ifndef GN_QUIC_QWHY_H
#define GN_QUIC_QWHY_H

#include "transport/quic/state.h"

/* Copies `text` to link->why, unless an earlier cause is stored. Each byte that is not printable UTF-8 becomes a
 * question mark, because the text may come from the peer. The text is lost if memory is exhausted. */
void gn_qwhy_set(struct gn_qengine_link *link, struct gn_slice text);
/* Describes a TLS alert (RFC 8446 section 6) that ended the handshake. `reason` is the peer's text, and may be empty.
 */
void gn_qwhy_alert(struct gn_qengine_link *link, uint8_t alert, bool from_peer, struct gn_slice reason);

#endif
