/* transport/quic/qwindow.h - flow control for received stream data.
 *
 * Received bytes count only against the window of their own stream, because the connection's window is reopened
 * immediately. A stream whose reader is slow therefore never blocks another stream. The total is still limited: each
 * stream starts with its share of conn_window, may grow while other streams leave capacity unused, and shrinks when
 * they need it.
 *
 * With the default configuration, a stream on a path with a large bandwidth-delay product (BDP) gets an extra window
 * of up to 26 MiB. All streams of an endpoint share 104 MiB of such extra windows.
 */
#ifndef GN_QUIC_QWINDOW_H
#define GN_QUIC_QWINDOW_H

#include "transport/quic/state.h"

/* These functions return the initial window of a bidirectional stream and of a unidirectional stream. */
uint64_t gn_qwindow_share(const struct gn_qengine_config *c);
uint64_t gn_qwindow_share_oneway(const struct gn_qengine_config *c);
/* Gives a new stream its initial window. s->id must be set. */
void gn_qwindow_open(struct gn_qstream *s);
void gn_qwindow_close(struct gn_qstream *s);
/* Enlarges the window to config.stream_window_first, as far as the connection and the budget allow. */
void gn_qwindow_widen(struct gn_qstream *s);
/* Records that `len` bytes have arrived. s->received must already include them. */
void gn_qwindow_received(struct gn_qstream *s, uint64_t len);
/* Records that the application has consumed `len` bytes. */
void gn_qwindow_consumed(struct gn_qstream *s, uint64_t len);
/* Grants the peer credit for consumed bytes, if enough have accumulated and the bandwidth budget allows it. */
void gn_qwindow_resume(struct gn_qstream *s);

#endif
