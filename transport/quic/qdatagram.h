/* transport/quic/qdatagram.h - the queues of a connection's unreliable datagrams (RFC 9221). */
#ifndef GN_QUIC_QDATAGRAM_H
#define GN_QUIC_QDATAGRAM_H

#include "transport/quic/state.h"

#define GN_QDATAGRAM_FRAME_OVERHEAD 3U /* The frame's type and length. */

/* Returns the size of the largest datagram that the live connection can send, or 0 if it can send none. */
size_t gn_qdatagram_max(const struct gn_qengine_link *link);
/* Adds a copy of `data`, and drops the oldest datagram if the queue would exceed `len_max`. Returns false if memory is
 * exhausted. */
bool gn_qdatagram_push(struct gn_qengine_datagrams *queue, const struct gn_alloc *alloc, struct gn_slice data,
                       uint32_t len_max);
/* Returns the oldest datagram, or NULL. */
struct gn_qengine_datagram *gn_qdatagram_peek(const struct gn_qengine_datagrams *queue);
/* Removes the oldest datagram and gives it to the caller. Returns NULL if the queue is empty. */
struct gn_qengine_datagram *gn_qdatagram_take(struct gn_qengine_datagrams *queue);
void gn_qdatagram_clear(struct gn_qengine_datagrams *queue, const struct gn_alloc *alloc);

#endif
