/* transport/http/client/session/session_h3.h - an HTTP/3 client session (RFC 9114), built on nghttp3.
 *
 * The session implements the stream operations of session.h and `eof`. Instead of moving bytes, the driver passes
 * QUIC events to gn_session_h3_event. It calls gn_session_h3_write after each event and after each `kick`.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_H3_H
#define GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_H3_H

#include "base/err.h"
#include "transport/http/client/session/session.h"
#include "transport/http/h3/h3_quic.h"

/* Creates a session on an established QUIC connection. Returns GN_E_REFUSED if the server does not allow the streams
 * that HTTP/3 needs. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_session_h3(struct gn_session **out, const struct gn_session_config *config,
                                        const struct gn_h3_quic *quic);
void gn_session_h3_event(struct gn_session *base, const struct gn_qengine_event *event);
/* Writes as much pending output as QUIC accepts, and calls on_room for streams that have queue space again. */
void gn_session_h3_write(struct gn_session *base);

#endif
