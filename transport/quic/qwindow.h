/* transport/quic/qwindow.h - how much a peer may send before the application has taken what came.
 *
 * Life: part of a stream. Threads: one at a time. Purity: pure.
 *
 * Bytes that have come count against the window of their own stream alone: the connection's is opened again at once. So
 * a stream whose bytes wait, for a disk, for a reader, for more of them, stops no other, however many do. What all hold
 * together has a limit all the same: a stream begins with its share of conn_window, has more while others leave it, and
 * gives it back when they want it.
 *
 * With the default configuration, a stream on a path with a large bandwidth-delay product (BDP) gets an extra window of
 * up to 26 MiB. All streams of an endpoint share 104 MiB of such extra windows.
 */
#ifndef GN_QUIC_QWINDOW_H
#define GN_QUIC_QWINDOW_H

#include "transport/quic/state.h"

/* What each stream begins with: of one that goes both ways, of a one-way one. */
uint64_t gn_qwindow_share(const struct gn_quic_config *c);
uint64_t gn_qwindow_share_oneway(const struct gn_quic_config *c);
/* A new stream, whose id is set. */
void gn_qwindow_open(struct gn_quic_stream *s);
void gn_qwindow_close(struct gn_quic_stream *s);
/* `len` bytes came, counted in s->received. */
void gn_qwindow_came(struct gn_quic_stream *s, uint64_t len);
/* The application is done with `len` of them. */
void gn_qwindow_taken(struct gn_quic_stream *s, uint64_t len);
/* The budget let the peer send no more when they were taken, and may now. */
void gn_qwindow_resume(struct gn_quic_stream *s);

#endif
