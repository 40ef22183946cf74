/* transport/http/server/admission.h - optional policies that decide which connections a server admits. */
#ifndef GN_TRANSPORT_HTTP_SERVER_ADMISSION_H
#define GN_TRANSPORT_HTTP_SERVER_ADMISSION_H

#include <ghostnet/http_server.h>

/* When connections_max is reached, closes the connection that has been idle longest in favour of a new one. */
void gn_uv_http_server_evict_idle(struct gn_uv_http_server *s);
/* Prepares a server for untrusted clients. When connections_max is reached, a client (gn_addr_client) with more than a
 * sixteenth of the connections cannot evict the connections of other clients. If no connection is idle, that client
 * loses a busy one to a smaller client. Otherwise, gn_uv_http_server_evict_idle applies. An HTTP/2 connection also
 * refuses new streams while its open streams hold 640 KiB of header fields. */
void gn_uv_http_server_share_fairly(struct gn_uv_http_server *s);
/* Allows `count` connections of one kind in addition to connections_max, for responses that the owner limits itself. */
void gn_uv_http_server_set_exempt(struct gn_uv_http_server *s, bool is_unix, size_t count);
/* Makes the TLS listeners also serve clients that start with plain HTTP, so that the owner can redirect them. The owner
 * must then check the field `secure` of every request. */
void gn_uv_http_server_admit_plaintext(struct gn_uv_http_server *s);

#endif
