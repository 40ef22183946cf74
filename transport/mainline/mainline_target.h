/* transport/mainline/mainline_target.h - the operations on one item or swarm.
 *
 * An operation has up to two phases. The lookup finds the storing nodes. The task then sends one query to some of those
 * nodes, to poll them or to write to them.
 */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_TARGET_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_TARGET_H

#include "transport/mainline/mainline_lookup.h"

enum gn_mainline_phase { GN_MAINLINE_IDLE, GN_MAINLINE_LOOKUP, GN_MAINLINE_TASK, GN_MAINLINE_ENDED };

/* An operation and its arguments. */
struct gn_mainline_request {
    enum gn_mainline_op op;
    unsigned count;  /* For a poll. */
    bool cas;        /* For a put. */
    int64_t seq_min; /* For a put. */
    uint16_t port;   /* For an announce. */
};

/* The state of the current operation. */
struct gn_mainline_operation {
    struct gn_mainline_request request;
    enum gn_mainline_phase phase;
    enum gn_err err; /* The result, in the phase GN_MAINLINE_ENDED. */
    gn_time_us ends_at;
    bool looked_up;                        /* The operation has started a lookup. */
    bool found_item;                       /* A node has returned a valid version. */
    unsigned spare_polls;                  /* Number of silent nodes that the poll may still replace. */
    unsigned responses;                    /* Number of responses to the task. */
    bool has_ipv4;                         /* An IPv4 node has responded. */
    uint64_t bytes;                        /* The traffic in both directions. */
    unsigned copies[GN_MAINLINE_FAMILIES]; /* Number of nodes that have returned the value of the latest put. */
    unsigned accepted[GN_MAINLINE_FAMILIES], conflicts[GN_MAINLINE_FAMILIES];
    size_t peers_len, peers_confirmed, peers_replaced;
};

struct gn_mainline_target {
    void *user;
    enum gn_krpc_method method; /* The method of the target's lookups. */
    struct gn_mainline_operation current;
    struct gn_mainline_lookup lookup;
    /* The last lookup ended at `looked_up_at` with `storing` storing nodes. It has failed if there were none. */
    gn_time_us looked_up_at;
    unsigned storing;
    unsigned refreshes; /* Number of scheduled lookups since the polled nodes were last in doubt. */
    bool has_lookup, tokens_valid;
    gn_time_us budget_full_at; /* Time at which the budget for failures has recovered completely. */
    uint64_t bytes;            /* The traffic since gn_mainline_take_bytes. */
    unsigned polls, poll_next[GN_MAINLINE_FAMILIES];
    union {
        struct gn_mainline_versions versions;
        struct gn_addr peers[GN_MAINLINE_PEERS_MAX];
    };
};

/* Forgets the nodes of the family with the index `f`, and makes the next operation start with a lookup. */
void gn_mainline_target_reset_family(struct gn_mainline_target *t, size_t f);
/* Starts an operation, which replaces the current one. */
void gn_mainline_target_start(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc,
                              const struct gn_mainline_request *request, gn_time_us now);
/* Continues the operation. Either sets `ev` to a query or to the result, or lowers `*wake_at` to the time of the next
 * call. Returns true if the operation needs bootstrap addresses. */
bool gn_mainline_target_step(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev,
                             gn_time_us *wake_at, gn_time_us now);
/* Handles the response to one of the operation's queries, and sets `ev` if the response has a version to report. */
void gn_mainline_target_receive(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev,
                                const struct gn_mainline_pending *query, const struct gn_krpc_response *r);

#endif
