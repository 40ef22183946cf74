/* transport/mainline/mainline_lookup.h - one lookup in both address families, which uses the bootstrap addresses if the
 * known nodes fail. */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_LOOKUP_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_LOOKUP_H

#include "transport/mainline/mainline_rpc.h"
#include "transport/mainline/mainline_search.h"

/* The part of a lookup that concerns one address family. */
struct gn_mainline_side {
    struct gn_mainline_search search;
    uint8_t own_id[GN_MAINLINE_ID];       /* It changes only when a lookup starts, because tokens may be tied to it. */
    size_t bootstrap_next;                /* Index of the next bootstrap address. */
    unsigned bootstrap_queries;           /* Number of bootstrap queries in this lookup. */
    gn_time_us bootstrap_at;              /* Earliest time of the next bootstrap query. */
    unsigned bootstrap_responses;         /* Number of responses to those queries. */
    uint8_t bootstrap_id[GN_MAINLINE_ID]; /* The id in the latest of those responses. */
    unsigned votes;                       /* Number of responses in this lookup that reported the public address. */
};

struct gn_mainline_lookup {
    struct gn_mainline_side sides[GN_MAINLINE_FAMILIES];
    /* With GN_KRPC_FIND_NODE, the lookup only collects enough responses to confirm the public address. */
    enum gn_krpc_method method;
    bool all_values; /* If false, nodes are asked to omit a value that they have returned before. */
    gn_time_us started_at;
    gn_time_us ends_at; /* Set when one family is complete, to limit the wait for the other family. */
};

enum gn_mainline_lookup_state {
    GN_MAINLINE_LOOKUP_RUNS,
    GN_MAINLINE_LOOKUP_STARVES, /* The lookup runs, but no known node has responded. */
    GN_MAINLINE_LOOKUP_FOUND,   /* The lookup is complete, and there is at least one storing node. */
    GN_MAINLINE_LOOKUP_FAILED,
};

/* Sets the target and forgets all nodes. */
void gn_mainline_lookup_init(struct gn_mainline_lookup *l, const uint8_t target[GN_MAINLINE_ID]);
void gn_mainline_lookup_start(struct gn_mainline_lookup *l, struct gn_mainline_rpc *rpc, enum gn_krpc_method method,
                              bool all_values, gn_time_us now);
/* Continues the lookup. Either sets `ev` to a query on behalf of `owner`, or lowers `*wake_at` to the time of the next
 * call. */
enum gn_mainline_lookup_state gn_mainline_lookup_step(struct gn_mainline_lookup *l, struct gn_mainline_rpc *rpc,
                                                      struct gn_mainline_event *ev, gn_time_us *wake_at,
                                                      struct gn_mainline_target *owner, gn_time_us now);
/* Handles the response to one of the lookup's queries. Returns the responding node, or NULL if it is of no use. */
struct gn_mainline_candidate *gn_mainline_lookup_receive(struct gn_mainline_lookup *l,
                                                         const struct gn_mainline_rpc *rpc,
                                                         const struct gn_mainline_pending *query,
                                                         const struct gn_krpc_response *r);
/* Returns the number of storing nodes in both families. */
unsigned gn_mainline_lookup_storing(struct gn_mainline_lookup *l);
/* Returns true if the lookup has found fewer than four storing nodes in IPv4, or in IPv6 if IPv4 is silent. */
bool gn_mainline_lookup_is_scarce(struct gn_mainline_lookup *l);

#endif
