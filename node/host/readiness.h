/* node/host/readiness.h - decides when a starting node is ready, from its DHT and from its bootstrap names.
 *
 * A rollout stops the previous holders of the records as soon as a new server is ready. The server therefore waits
 * until it knows half of the nodes of each bootstrap name, and has fetched its share of the records. That wait ends
 * after 15 s without a record, unless the server is separate or its store has recently failed. It never starts again.
 *
 * A node that is new to its network is a newcomer until a node responds that is not a newcomer. Newcomers that
 * reach only each other found a network if most of their bootstrap name responds. They otherwise have a wrong key, or
 * are behind a firewall, and count as separate.
 */
#ifndef GN_NODE_HOST_READINESS_H
#define GN_NODE_HOST_READINESS_H

#include "node/host/host.h"

/* The current state of the bootstrap names. */
struct gn_readiness_names {
    bool has_joined;       /* Another node has responded. */
    bool is_done;          /* See gn_bootstrap_done. */
    bool has_others;       /* A name leads to another node. */
    bool is_mostly_silent; /* Most of the nodes behind the names have not responded. */
    size_t nodes;          /* See gn_bootstrap_named_nodes. */
};

struct gn_readiness {
    struct gn_host *host;
    bool is_new;              /* The node has not been a member of this network before. */
    bool is_member;           /* gn_readiness_tick has returned true. */
    gn_time_us wait_until;    /* The end of the wait, or 0 if the node became ready earlier. */
    gn_time_us lookup_at;     /* The time of a separate node's next lookup. */
    gn_time_us failing_until; /* The end of the delay that follows a failed write. */
    uint32_t records_fetched; /* The overlay's counter at the last update. */
    uint64_t store_errors;    /* The host's counter at the last update. */
};

/* Starts the wait. Borrows `host`. */
void gn_readiness_init(struct gn_readiness *r, struct gn_host *host, bool is_new);
bool gn_readiness_is_waiting(const struct gn_readiness *r);
/* Returns true if this new server is waiting, its names are mostly silent, and it either is a newcomer or cannot reach
 * the servers that its peers name. */
bool gn_readiness_is_separate(const struct gn_readiness *r, const struct gn_readiness_names *names);
/* Returns true if the node is waiting for more nodes of a bootstrap name. */
bool gn_readiness_awaits_nodes(const struct gn_readiness *r, const struct gn_readiness_names *names);
/* Ends or extends the wait. Returns true if the node is ready. */
bool gn_readiness_update(struct gn_readiness *r, const struct gn_readiness_names *names);
/* Does the periodic work. Returns true once, when a new node is ready and is no longer a newcomer. */
bool gn_readiness_tick(struct gn_readiness *r, const struct gn_readiness_names *names);

#endif
