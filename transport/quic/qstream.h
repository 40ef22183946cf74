/* transport/quic/qstream.h - the send buffer and the receive buffer of a QUIC stream. */
#ifndef GN_QUIC_QSTREAM_H
#define GN_QUIC_QSTREAM_H

#include "base/err.h"
#include "transport/quic/state.h"

GN_MUST_CHECK enum gn_err gn_qstream_new(struct gn_qengine_link *link, struct gn_qstream **out, int64_t id);
/* Returns the stream with the given id, or NULL if there is none. */
struct gn_qstream *gn_qstream_find(const struct gn_qengine_link *link, int64_t id);
/* Frees the stream. Buffers that the application passed without copying move to q->released, so that their release
 * is reported. */
void gn_qstream_free(struct gn_qstream *s);
/* Sets event bits, and queues the stream and its connection for gn_qengine_next_event. `bits` is 0 if only data or FIN
 * arrived. */
void gn_qstream_notify(struct gn_qstream *s, uint32_t bits);

/* Adds `data` to the send buffer. gn_qstream_append copies the bytes, and gn_qstream_lend borrows them. Both add
 * nothing if they return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_qstream_append(struct gn_qstream *s, struct gn_slice data);
GN_MUST_CHECK enum gn_err gn_qstream_lend(struct gn_qstream *s, struct gn_slice data, void *token);
/* Adds the stream to its connection's send list if the stream has data or a FIN to send. */
void gn_qstream_wake(struct gn_qstream *s);
/* Adds the stream to link->sendable, after all streams that are at least as urgent. */
void gn_qstream_enqueue(struct gn_qstream *s);
void gn_qstream_set_urgency(struct gn_qstream *s, uint32_t urgency);
/* Fills up to `max` vectors with about `limit` unsent bytes, and returns the number of vectors. Sets `*fin` if these
 * bytes end the stream. */
size_t gn_qstream_gather(const struct gn_qstream *s, ngtcp2_vec *vectors, size_t max, size_t limit, bool *fin);
/* Records that `len` bytes were written to a packet, followed by a FIN if `fin` is true. */
void gn_qstream_sent(struct gn_qstream *s, size_t len, bool fin);
void gn_qstream_acked(struct gn_qstream *s, uint64_t len);
/* Returns how many unacknowledged bytes the stream should hold at most, given the load on its connection. */
uint64_t gn_qstream_send_max(const struct gn_qstream *s);
/* Stops sending after a reset, and frees the copied bytes that ngtcp2 has not seen. */
void gn_qstream_end_output(struct gn_qstream *s);
/* Returns true if the peer is known to have acknowledged all data and the FIN. */
static inline bool gn_qstream_is_delivered(const struct gn_qstream *s)
{
    return s->acked == s->queued && (s->fin_has_data || s->fin_acked);
}
/* Handles the peer's STOP_SENDING, to which ngtcp2 responds with RESET_STREAM (RFC 9000 section 3.5). */
void gn_qstream_stopped(struct gn_qstream *s, uint64_t app_error);
/* Releases the whole send buffer. Call this function only after ngtcp2 has closed the stream. */
void gn_qstream_drop_output(struct gn_qstream *s);

/* Appends in-order data from ngtcp2 to the receive buffer. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_qstream_received(struct gn_qstream *s, const uint8_t *data, size_t len, bool fin);
/* Returns true if received data or a FIN awaits its event. */
bool gn_qstream_has_input(const struct gn_qstream *s);
/* Removes the next received chunk and stores it in q->lent_chunk. Returns the chunk, or NULL if there is none. */
struct gn_qengine_chunk *gn_qstream_take(struct gn_qstream *s);
/* Frees the receive buffer, and discards all data that arrives later. */
void gn_qstream_drop_input(struct gn_qstream *s);

/* Returns a chunk to the free list of q, or to the allocator. */
void gn_qstream_recycle(struct gn_qengine *q, struct gn_qengine_chunk *chunk);
/* Frees the cached receive chunks, so that an endpoint without connections holds no buffers. */
void gn_qstream_trim(struct gn_qengine *q);
/* Returns how many unacknowledged bytes one stream may hold. This is config.send_buffer, or more on a path with a
 * large bandwidth-delay product. */
uint64_t gn_qstream_send_buffer(const struct gn_qengine_link *link);

#endif
