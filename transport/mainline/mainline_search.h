/* transport/mainline/mainline_search.h - the nodes near one target in one address family, and the iterative lookup
 * that finds them (BEP 5).
 *
 * A storing node has returned a write token, and has a valid id (BEP 42).
 * A lookup is complete when no node before the eighth storing node is left to query or worth waiting for.
 *
 * Crawlers claim ids next to the target, and list each other. A search therefore admits one node of each /24 or /48,
 * and no id that is too near to be random. Nodes with invalid ids only route, and get a third of the slots and queries.
 */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_SEARCH_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_SEARCH_H

#include "transport/mainline/krpc.h"
#include "transport/mainline/mainline_pace.h"

#define GN_MAINLINE_K 8U
/* Maximum number of nodes in a search. When it is full, a nearer node replaces the farthest node. */
#define GN_MAINLINE_CANDIDATES_MAX 96U

enum gn_mainline_progress {
    GN_MAINLINE_UNUSED, /* The current operation has nothing to send to the node. */
    GN_MAINLINE_DUE,
    GN_MAINLINE_SENT,
    GN_MAINLINE_RESPONDED,
    GN_MAINLINE_FAILED,
};

struct gn_mainline_candidate {
    struct gn_mainline_contact contact;
    enum gn_mainline_progress lookup; /* The state of the lookup's query. */
    enum gn_mainline_progress task;   /* The state of the poll or the write. */
    gn_time_us sent_at;
    int64_t seq; /* The verified version that the node has, or GN_KRPC_NO_SEQ. */
    bool valid_id;
    bool is_unread;   /* The node has confirmed the put of `seq`, but has not returned that version yet. */
    bool routes_only; /* The node does not seem to support the lookup's method, so it receives find_node. */
    uint8_t misses;   /* Number of consecutive polls without a response. */
    uint8_t token_len, token[GN_KRPC_TOKEN_MAX];
};

struct gn_mainline_search {
    uint8_t target[GN_MAINLINE_ID];
    struct gn_mainline_candidate candidates[GN_MAINLINE_CANDIDATES_MAX]; /* The nearest node is first. */
    size_t len;
    unsigned queries, responses; /* Totals of the current lookup. */
    unsigned invalid_queries;    /* The number of those queries that went to nodes with invalid ids. */
    gn_time_us first_query_at;
};

/* The next action of a lookup. The lookup is complete if `query` is NULL and `wake_at` is GN_TIME_NEVER. */
struct gn_mainline_move {
    struct gn_mainline_candidate *query; /* A node to query now. */
    gn_time_us wake_at;                  /* Otherwise, the time at which the lookup can continue without a response. */
};

/* Starts a new lookup, which begins with the storing nodes of the previous one. */
void gn_mainline_search_restart(struct gn_mainline_search *s);
/* Adds a node, if the search admits it. This invalidates all pointers to candidates. */
void gn_mainline_search_add(struct gn_mainline_search *s, const struct gn_mainline_contact *c);
/* Returns the node at `addr`, or NULL. */
struct gn_mainline_candidate *gn_mainline_search_find(struct gn_mainline_search *s, const struct gn_addr *addr);
/* Fills `out` with the nearest storing nodes, and returns their number. */
size_t gn_mainline_search_storing(struct gn_mainline_search *s, struct gn_mainline_candidate *out[GN_MAINLINE_K]);
/* Chooses the next action. If it is a query, the search records the query as sent. */
struct gn_mainline_move gn_mainline_search_next(struct gn_mainline_search *s, const struct gn_mainline_pace *pace,
                                                gn_time_us now);
/* Counts a response. The first response may follow an outage, so nodes that were silent before it get another query. */
void gn_mainline_search_count_response(struct gn_mainline_search *s, gn_time_us query_sent_at);
/* Records the response or the error of a node that the lookup queried with `method`. Returns the node, or NULL if the
 * node has failed or is no longer in the search. */
struct gn_mainline_candidate *gn_mainline_search_responded(struct gn_mainline_search *s, const struct gn_addr *from,
                                                           enum gn_krpc_method method,
                                                           const struct gn_krpc_response *r);

#endif
