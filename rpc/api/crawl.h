/* rpc/api/crawl.h - the request, progress and result of a crawl of the DHT. */
#ifndef GN_RPC_API_CRAWL_H
#define GN_RPC_API_CRAWL_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/id.h"
#include "base/time.h"

#define GN_API_CRAWL_NODES_DEFAULT 10000U
#define GN_API_CRAWL_NODES_MAX 20000U
#define GN_API_CRAWL_TIMEOUT_S_DEFAULT 300U
#define GN_API_CRAWL_TIMEOUT_S_MAX 3600U

struct gn_api_crawl {
    uint64_t max_nodes; /* The crawl ends when it finds more than this many reachable nodes. */
    uint64_t timeout_s; /* The crawl ends after this time, and returns the nodes that it has found. */
};

struct gn_api_crawl_progress {
    uint32_t size;        /* Number of nodes that replied. It includes this node if this node is a DHT server. */
    uint32_t unreachable; /* Number of nodes that peers have listed, but that have not replied. */
    uint32_t lookups;
};

struct gn_api_crawl_node {
    struct gn_contact contact;
    struct gn_id via;  /* The node that first listed this node, or zero if it came from the local routing table. */
    gn_time_us rtt_us; /* The shortest measured round-trip time, or 0. */
    bool reachable;
    bool self;
};

/* The distribution of the round-trip times of all reachable peers. Every field is 0 if no peer replied. */
struct gn_api_crawl_rtt {
    gn_time_us min_us, median_us, p90_us, max_us;
};

struct gn_api_crawled {
    struct gn_api_crawl_progress counts;
    bool complete;
    const char *ended; /* "complete", "node-limit", "lookup-limit", "timeout" or "lookups-failed". */
    uint32_t queries;
    gn_time_us took_us;
    struct gn_api_crawl_rtt rtt;
    struct gn_api_crawl_node *nodes; /* The nodes, sorted by id. */
    size_t nodes_len;
};

#endif
