/* transport/link/link_query.h - overlay queries that are too large for a datagram.
 *
 * Each query uses its own stream. The request and the response each end with FIN. The daemon and the simulator both
 * use this module.
 */
#ifndef GN_LINK_LINK_QUERY_H
#define GN_LINK_LINK_QUERY_H

#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/list.h"
#include "base/slice.h"
#include "transport/link/links.h"

/* Maximum size of a query body in bytes. It is enough for a value of 64 KiB plus the other fields of the message. */
#define GN_LINK_QUERY_BODY_MAX 73728U
#define GN_LINK_QUERIES_MAX 256U /* Maximum number of concurrent queries in each direction. */
/* Queries older than this are aborted whenever a new query starts. The DHT's own query timeout is half as long. */
#define GN_LINK_QUERY_AGE GN_SECONDS(10)

struct gn_link_query;

/* Callbacks to the owner. `body` and `peer` are valid only during the call. A callback may send queries and
 * responses. */
struct gn_link_queries_ops {
    /* Delivers a request, to which the owner responds with gn_link_query_answer. If the callback returns an error,
     * the stream is aborted with GN_LINK_BUSY. */
    enum gn_err (*asked)(void *owner, struct gn_link_query *q, const struct gn_contact *peer, struct gn_slice body);
    /* Reports that the stream of a delivered request has closed. The owner must not use `q` afterwards. */
    void (*forget)(void *owner, struct gn_link_query *q);
    /* Each gn_link_queries_send leads to exactly one call of `answered` or `failed`, possibly before it returns. */
    void (*answered)(void *owner, uint64_t txid, const struct gn_contact *peer, struct gn_slice body);
    void (*failed)(void *owner, uint64_t txid, enum gn_err err);
};

struct gn_link_queries {
    struct gn_links *links;
    const struct gn_alloc *alloc;
    const struct gn_link_queries_ops *ops;
    void *owner;
    struct gn_list list;
    uint32_t len[2]; /* Number of inbound queries (index 0) and outbound queries (index 1). */
};

/* Starts serving GN_LINK_QUERY streams. Borrows all arguments. `queries` must not move afterwards. */
void gn_link_queries_init(struct gn_link_queries *queries, struct gn_links *links, const struct gn_alloc *alloc,
                          const struct gn_link_queries_ops *ops, void *owner);
/* Sends a copy of `body` as a request to the peer `to`. The callbacks receive `txid` with the result. */
void gn_link_queries_send(struct gn_link_queries *queries, uint64_t txid, const struct gn_contact *to,
                          struct gn_slice body);
/* Sends a copy of `body` as the response. Call this function at most once per query. */
void gn_link_query_answer(struct gn_link_query *q, struct gn_slice body);

#endif
