/* node/transfer/client.h - a stream on which requests are pipelined, and whose replies arrive in the same order.
 *
 * A protocol's channel embeds the struct and parses the replies. All functions must be called on the event loop's
 * thread.
 */
#ifndef GN_NODE_TRANSFER_CLIENT_H
#define GN_NODE_TRANSFER_CLIENT_H

#include "base/collect.h"
#include "node/loop/loop.h"
#include "node/transfer/frames.h"
#include "node/transfer/queue.h"
#include "transport/budget/budget.h"
#include "transport/link/links.h"

struct gn_transfer_client;

/* The callbacks may abort the stream, but must not free the client. */
struct gn_transfer_parser {
    /* Parses the next decoded bytes of the replies. */
    enum gn_err (*parse)(struct gn_transfer_client *c, struct gn_slice data, bool was_compressed);
    /* Returns true if too many parsed bytes wait for worker threads. */
    bool (*is_backlog_full)(struct gn_transfer_client *c);
    /* Reports that the received bytes stand for `bytes` further bytes, even in an incomplete frame. May be NULL. */
    void (*saved)(struct gn_transfer_client *c, size_t bytes);
    /* Returns true if the reply with this header does not end its request. May be NULL. */
    bool (*is_interim)(const uint8_t *header);
};

/* The owner sets the fields up to `in`, and may read the others. */
struct gn_transfer_client {
    const struct gn_transfer_parser *parser;
    const struct gn_alloc *alloc;
    struct gn_alarm resume;         /* Fires when the owner should call gn_transfer_client_receive without new data. */
    struct gn_link_stream *link;    /* The stream to the peer, or NULL once it has closed. */
    const struct gn_budget *budget; /* The bandwidth limits of the connections, or NULL. */
    struct gn_transfer_queue pending; /* The requests whose replies have not been received completely. */
    struct gn_collect in;             /* The part of a reply that is arriving. */
    uint64_t withheld;                /* Received bytes for which the peer has not been given flow-control credit. */
    bool is_extended;                 /* The peer has accepted the extended protocol. */
    bool is_negotiating;              /* The reply to the offer is outstanding. */
    struct gn_collect offer_reply;
    uint8_t offer_reply_bytes[GN_FRAMES_ACCEPT_LEN];
    struct gn_frames_decoder decoder;
    /* The last `deferred` bytes in `storage` wait until the backlog has shrunk. The peer gets no credit for these
     * bytes, so the stream's flow-control window limits them. */
    uint8_t *storage;
    size_t storage_len, storage_cap, deferred;
    enum gn_err err;
};

/* Writes the name of the content that offers frames. The owner must send a request for that content before any other
 * request, and must not add the request to `pending`. */
void gn_transfer_client_offer(struct gn_transfer_client *c, uint8_t name[32], bool allows_compression);
/* Decodes received bytes for the parser. Returns the first error of the parser or of gn_frames_decode, and ignores
 * all data after that error. */
GN_MUST_CHECK enum gn_err gn_transfer_client_receive(struct gn_transfer_client *c, struct gn_slice data);
void gn_transfer_client_fini(struct gn_transfer_client *c);

/* Gives the peer flow-control credit after `received` more bytes arrived, but withholds up to `withheld_max` bytes.
 * The owner must call again when its worker threads have caught up, because the peer may have stopped sending. */
void gn_transfer_client_credit(struct gn_transfer_client *c, uint64_t received, uint64_t withheld_max);

/* Returns true if this node is the cause of a delay, because it withholds credit or has reached its bandwidth limit. */
static inline bool gn_transfer_client_is_throttled(const struct gn_transfer_client *c, gn_time_us now)
{
    return c->withheld > 0 || (c->budget && gn_budget_binds(c->budget, GN_BUDGET_DOWN, now));
}

/* Returns true if the connection has delivered data for this protocol within `period`. A peer with little bandwidth
 * may serve its streams in turn, so such data excuses a delay on this stream. */
static inline bool gn_transfer_client_peer_is_busy(const struct gn_transfer_client *c, gn_time_us period,
                                                   gn_time_us now)
{
    const gn_time_us received_at = gn_link_brought_at(c->link);
    return received_at > 0 && gn_time_sub(now, received_at) < period;
}

#endif
