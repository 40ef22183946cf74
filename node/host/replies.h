/* node/host/replies.h - remembers where to send the reply to each DHT query that the overlay is processing.
 *
 * The overlay replies within one step or one store commit, so an old entry belongs to a query that the overlay has
 * decided to ignore. When the ring is full, a new entry overwrites an old entry.
 */
#ifndef GN_NODE_HOST_REPLIES_H
#define GN_NODE_HOST_REPLIES_H

#include "transport/seal/seal.h"

struct gn_link_query;

struct gn_reply_route {
    uint64_t token; /* Identifies the query that awaits a reply. It is 0 if this entry is unused. */
    gn_time_us since;
    struct gn_link_query *stream; /* The stream that carried the query, or NULL if the query arrived in a datagram. */
    struct gn_seal_reply_key key; /* The key and address for a reply by datagram. */
};

/* To initialize the ring, set `alloc` and zero the other fields. */
struct gn_replies {
    const struct gn_alloc *alloc;
    struct gn_reply_route *slots;
    uint32_t cap, next;
    uint64_t last_token;
};

void gn_replies_fini(struct gn_replies *ring);
/* Records a query that arrived with `key` or on `stream`. Returns the query's token, or 0 if memory ran out. */
uint64_t gn_replies_add(struct gn_replies *ring, const struct gn_seal_reply_key *key, struct gn_link_query *stream);
/* Moves the entry for `token` to `out`. Returns false if the entry was overwritten or its stream was closed. */
bool gn_replies_take(struct gn_replies *ring, struct gn_reply_route *out, uint64_t token);
/* Removes the entry for a stream that was closed. */
void gn_replies_forget_stream(struct gn_replies *ring, const struct gn_link_query *stream);

#endif
