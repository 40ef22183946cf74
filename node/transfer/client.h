/* node/transfer/client.h - a stream on which requests are pipelined, and whose replies arrive in the same order.
 *
 * A protocol's channel embeds the struct and parses the replies. All functions must be called on the event loop's
 * thread.
 */
#ifndef GN_NODE_TRANSFER_CLIENT_H
#define GN_NODE_TRANSFER_CLIENT_H

#include "base/collect.h"
#include "node/transfer/queue.h"
#include "transport/budget/budget.h"
#include "transport/link/links.h"

struct gn_transfer_client {
    struct gn_link_stream *link;      /* The stream to the peer, or NULL once it has closed. */
    const struct gn_budget *budget;   /* The bandwidth limits of the connections, or NULL. */
    struct gn_transfer_queue pending; /* The requests whose replies have not been received completely. */
    struct gn_collect in;             /* The part of a reply that is arriving. */
    uint64_t withheld;                /* Received bytes for which the peer has not been given flow-control credit. */
    bool is_extended;                 /* The peer has accepted the extended protocol. */
};

/* Gives the peer flow-control credit after `received` more bytes were parsed, but withholds up to `withheld_max` bytes.
 * The owner must call again when its worker threads have caught up, because the peer may have stopped sending. */
static inline void gn_transfer_client_credit(struct gn_transfer_client *c, uint64_t received, uint64_t withheld_max)
{
    const uint64_t due = c->withheld + received;
    c->withheld = due < withheld_max ? due : withheld_max;
    if (c->link)
        gn_link_consume(c->link, due - c->withheld);
}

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
