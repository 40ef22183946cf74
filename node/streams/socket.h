/* node/streams/socket.h - a TCP or Unix socket as the local end of a bridge.
 *
 * The peer's FIN becomes a shutdown of the socket. A TCP socket is reset if the bridge fails or the process dies. A
 * Unix socket has no reset, so its other end sees only the end of the data.
 */
#ifndef GN_NODE_STREAMS_SOCKET_H
#define GN_NODE_STREAMS_SOCKET_H

#include "node/streams/bridge.h"

/* Attaches an accepted, non-blocking TCP socket to an outbound bridge, and takes `fd`. An error aborts the bridge. */
void gn_bridge_socket_adopt(struct gn_bridge *b, int fd);
/* Connects an inbound bridge to `target`, and sends the response when the outcome is known. A Unix socket on which
 * this process listens counts as unreachable, so that no link or rename can lead to the control API. */
void gn_bridge_socket_connect(struct gn_bridge *b, const struct gn_service_target *target);
/* Makes closing the TCP socket `fd` send a reset instead of FIN, or restores the normal behaviour. */
void gn_bridge_socket_reset_on_close(int fd, bool reset);

#endif
