/* transport/quic/qengine_stream.h - further operations on the engine's streams. */
#ifndef GN_QUIC_QENGINE_STREAM_H
#define GN_QUIC_QENGINE_STREAM_H

#include "transport/quic/qengine.h"

/* Enlarges the stream's receive window to config.stream_window_first before the peer has used its initial window.
 * Does nothing if the peer has ended the stream. */
void gn_qengine_stream_widen(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream);
/* Returns true if a stream that the peer opened was reset, but has kept its send buffer for longer than the idle
 * timeout. Only closing the connection releases that buffer. The time runs from the first call that finds the stream.
 */
bool gn_qengine_has_stuck_stream(struct gn_qengine *q, gn_qengine_conn conn, gn_time_us now);

#endif
