/* transport/quic/quic_stream.h - the operations on streams that are not part of the installed interface in quic.h. */
#ifndef GN_QUIC_QUIC_STREAM_H
#define GN_QUIC_QUIC_STREAM_H

#include "transport/quic/quic.h"

/* Enlarges the stream's receive window to config.stream_window_first before the peer has used its initial window.
 * Does nothing if the peer has ended the stream. */
void gn_quic_stream_widen(struct gn_quic *q, gn_quic_conn conn, int64_t stream);
/* Returns true if a stream that the peer opened was reset, but has kept its send buffer for longer than the idle
 * timeout. Only closing the connection releases that buffer. The time runs from the first call that finds the stream.
 */
bool gn_quic_has_stuck_stream(struct gn_quic *q, gn_quic_conn conn, gn_time_us now);

#endif
