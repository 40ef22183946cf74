/* node/spaces/sync/stream.h - buffers the input and output of one sync session, and withholds flow-control credit.
 *
 * Input is gathered while the store is congested or the owner has paused. The peer gets no credit for those bytes, so
 * it waits, and the flow-control window limits the buffer. Other streams of the connection continue. All functions must
 * be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_SYNC_STREAM_H
#define GN_NODE_SPACES_SYNC_STREAM_H

#include "node/spaces/replica/commit.h"
#include "overlay/spaces/session.h"
#include "transport/link/links.h"

/* This reset code asks a member to try again soon, because another member is delivering the same entries, or because
 * another space needs the slot. */
#define GN_SYNC_POSTPONED ((enum gn_link_code)5)

struct gn_sync_stream;

/* Passes bytes from the front of `*in` to the session. Sets `*has_paused` if it must be called again later, which can
 * be the case even if `*in` is empty. Must not free the stream. */
typedef enum gn_err (*gn_sync_stream_feed_fn)(void *owner, bool *has_paused, struct gn_slice *in);

/* Borrows `env` and `store`. `compressed` reports the end of gn_sync_stream_compress, and may free the stream. Returns
 * NULL if there is no memory. */
struct gn_sync_stream *gn_sync_stream_new(const struct gn_spaces_env *env, struct gn_spaces_store *store,
                                          gn_sync_stream_feed_fn feed, void (*compressed)(void *owner), void *owner);
/* Frees `s` and its buffers. `s` may be NULL, and must not be compressing. */
void gn_sync_stream_free(struct gn_sync_stream *s);

/* Keeps `data` for a later read. The caller gives the credit for `data` immediately. Returns false, and keeps nothing,
 * if the buffer would exceed 1 MiB or there is no memory. */
bool gn_sync_stream_gather(struct gn_sync_stream *s, struct gn_slice data);
/* Feeds the gathered bytes and then `data`, and gathers the bytes that cannot be fed yet. Always sets
 * `*credit` to the number of bytes for gn_link_consume. Returns GN_E_NO_MEMORY or the error of `feed`. */
GN_MUST_CHECK enum gn_err gn_sync_stream_read(struct gn_sync_stream *s, size_t *credit, struct gn_slice data);
/* Returns true if gathered bytes are waiting for a read. */
bool gn_sync_stream_has_input(const struct gn_sync_stream *s);
/* Returns true if the last read has left work, so that the owner must read again. */
bool gn_sync_stream_is_paused(const struct gn_sync_stream *s);
/* Returns true if the reason for that pause is the congested store. */
bool gn_sync_stream_awaits_store(const struct gn_sync_stream *s);

/* Allocates the output buffer. Call this once, when the session opens. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_sync_stream_open_output(struct gn_sync_stream *s, bool has_large_values);
/* Fills the output buffer, which must be empty. Returns the errors of gn_kv_session_write. */
GN_MUST_CHECK enum gn_err gn_sync_stream_fill(struct gn_sync_stream *s, struct gn_kv_session *session);
/* Starts to compress the newly filled output on a worker thread, unless that would not help on `link`. */
void gn_sync_stream_compress(struct gn_sync_stream *s, const struct gn_link_stream *link);
/* Returns true while a worker thread has the output, which must not be sent meanwhile. */
bool gn_sync_stream_is_compressing(const struct gn_sync_stream *s);
/* Compares the compression that has just ended with the speed of `link`, and pauses compression if it is too slow. */
void gn_sync_stream_measure(struct gn_sync_stream *s, const struct gn_link_stream *link);
/* Writes the next `*len` bytes of output to `link`, and returns the result of gn_link_write. Those bytes stay in the
 * buffer only after GN_E_FULL. */
GN_MUST_CHECK enum gn_err gn_sync_stream_send(struct gn_sync_stream *s, size_t *len, struct gn_link_stream *link);
/* Returns true if the output buffer has unsent bytes. */
bool gn_sync_stream_has_output(const struct gn_sync_stream *s);

#endif
