/* transport/mainline/mainline_rpc.h - the state that all operations of a Mainline client share: the pending queries,
 * the rate limits, the known nodes, the bootstrap addresses and the public addresses. */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_RPC_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_RPC_H

#include "transport/mainline/krpc.h"
#include "transport/mainline/mainline_nodes.h"
#include "transport/mainline/mainline_pace.h"
#include "transport/mainline/mainline_votes.h"

#define GN_MAINLINE_FAMILIES 2U /* Arrays of this size have IPv4 first. */
/* The rate limit and the timeout keep the number of pending queries below this number. */
#define GN_MAINLINE_PENDING_MAX (GN_MAINLINE_RATE * GN_MAINLINE_TIMEOUT_S + 1)

enum gn_mainline_purpose { GN_MAINLINE_FOR_BOOTSTRAP, GN_MAINLINE_FOR_LOOKUP, GN_MAINLINE_FOR_TASK };

struct gn_mainline_pending {
    struct gn_mainline_target *target; /* NULL if the operation has ended. */
    enum gn_mainline_purpose purpose;
    struct gn_addr to;
    enum gn_krpc_method method;
    uint8_t transaction[GN_KRPC_TRANSACTION];
    gn_time_us sent_at;
};

struct gn_mainline_family {
    bool enabled;
    bool address_is_news; /* The agreed address has changed, and the owner has not been notified. */
    struct gn_mainline_votes votes;
    bool needs_vote;         /* An earlier voter is to be queried for the public address. */
    gn_time_us vote_at;      /* Earliest time of that query. A vote for the agreed address postpones it. */
    gn_time_us responded_at; /* Time of the latest response in this family. */
};

struct gn_mainline_rpc {
    struct gn_rng *rng;
    struct gn_mainline_family families[GN_MAINLINE_FAMILIES];
    struct gn_mainline_pace pace;
    struct gn_mainline_nodes nodes;
    struct gn_addr bootstrap[GN_MAINLINE_BOOTSTRAP_MAX];
    size_t bootstrap_len;
    struct gn_mainline_pending pending[GN_MAINLINE_PENDING_MAX]; /* The oldest query is first. */
    size_t pending_len;
    gn_time_us responded_at;   /* Time of the latest response. */
    gn_time_us moved_at;       /* The last change of the network or of a known address, which voids all write tokens. */
    bool are_refreshes_paused; /* Polls start no lookup. */
    uint16_t port;             /* The local UDP port, or 0. */
    struct gn_mainline_stats stats;
    uint8_t packet[GN_KRPC_QUERY_MAX];
};

static inline size_t gn_mainline_rpc_index(enum gn_addr_family family)
{
    return family == GN_ADDR_V6;
}

static inline enum gn_addr_family gn_mainline_rpc_family(size_t index)
{
    return index ? GN_ADDR_V6 : GN_ADDR_V4;
}

/* Sets `ev` to a GN_MAINLINE_SEND event for `q`. `pending` gives the target, the purpose and the destination. The rate
 * limits must allow the query, and gn_mainline_rpc_expire must have been called with the same time. */
void gn_mainline_rpc_send(struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev, struct gn_krpc_query *q,
                          struct gn_mainline_pending pending, gn_time_us now);
/* Returns true if `datagram` is the response to a pending query, and then fills `r` and `query`. */
bool gn_mainline_rpc_receive(struct gn_mainline_rpc *rpc, struct gn_krpc_response *r, struct gn_mainline_pending *query,
                             struct gn_slice datagram, const struct gn_addr *from, gn_time_us now);
/* Sets `ev` to a query for the public address, if a family needs a vote and the rate limits allow the query. */
void gn_mainline_rpc_request_vote(struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev, gn_time_us now);
/* Removes the queries that have timed out. Returns the time of the next timeout. */
gn_time_us gn_mainline_rpc_expire(struct gn_mainline_rpc *rpc, gn_time_us now);
/* Detaches the pending queries from `t`. Their responses still count for the known nodes and the public address. */
void gn_mainline_rpc_detach(struct gn_mainline_rpc *rpc, const struct gn_mainline_target *t);

#endif
