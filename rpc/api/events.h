/* rpc/api/events.h - what a node tells while it happens: the parts of the op `events`, and its short history.
 *
 * Life: an event and all it points to are borrowed by the listener only during the call. Threads: the loop's thread.
 * Purity: declarations only.
 */
#ifndef GN_RPC_API_EVENTS_H
#define GN_RPC_API_EVENTS_H

#include "rpc/api/api.h"

enum gn_api_event_type {
    GN_API_PEER_ADDED,     /* peer: known from now on */
    GN_API_PEER_CHANGED,   /* peer: its state, whether a connection is open, or the path of that */
    GN_API_PEER_REMOVED,   /* peer, as it was */
    GN_API_LOOKUP_STARTED, /* lookup */
    GN_API_LOOKUP_HOP,     /* lookup (id only), hop */
    GN_API_LOOKUP_DONE,    /* lookup, its end filled in */
    GN_API_RECORD_STORED,  /* record: kept on this node's disk, for others or for itself */
    GN_API_TRANSFER,       /* transfer: as it is now; once more when it has ended */
    GN_API_NODE_CHANGED,   /* node: something of these numbers differs */
    GN_API_NETWORK,        /* network: how others reach us has changed */
    GN_API_SAMPLE,         /* sample: the next one of the history */
    GN_API_LOG,            /* log: from info up */
};

struct gn_api_lookup {
    uint32_t id;
    const char *kind; /* "find", "get", "put", "providers", "provide", "bootstrap" */
    struct gn_id target;
    /* its end */
    enum gn_err err;
    uint32_t asked;
    uint32_t answered;
    uint32_t timeouts;
    uint32_t depth;
    uint32_t stored; /* acknowledgements of a put */
    gn_time_us took_us;
};

struct gn_api_stored_record {
    struct gn_id key;
    const char *kind; /* "immutable", "mutable", "provider" */
    uint64_t size;
    gn_wall_s expires;
    bool own; /* by this node's owner */
};

/* The numbers of struct gn_api_node that change, without the addresses. */
struct gn_api_brief {
    bool ready;
    uint64_t peers;
    uint64_t network_size;
    uint64_t connections;
    uint64_t records;
    uint64_t record_bytes;
    uint64_t files;
};

struct gn_api_network {
    const char *reachability; /* as in struct gn_api_nat */
    const struct gn_addr *external;
    size_t external_len;
    const struct gn_contact *relays;
    size_t relays_len;
};

/* Every GN_API_SAMPLE_S seconds. Counters go up from the start of the node. */
#define GN_API_SAMPLE_S 5U
struct gn_api_sample {
    gn_wall_s at;
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t lookups;     /* ended */
    gn_time_us lookup_us; /* mean duration of those of this interval; 0: there was none */
    gn_time_us rtt_us;    /* median of the peers; 0: none is measured */
    uint32_t peers;
};
struct gn_api_history { /* oldest first */
    const struct gn_api_sample *items;
    size_t len;
};

struct gn_api_event {
    enum gn_api_event_type type;
    uint64_t at_ms; /* wall clock */
    union {
        struct gn_api_peer peer;
        struct {
            struct gn_api_lookup lookup;
            struct gn_api_hop hop;
        };
        struct gn_api_stored_record record;
        struct gn_api_transfer transfer;
        struct gn_api_brief node;
        struct gn_api_network network;
        struct gn_api_sample sample;
        const char *log; /* one JSON object, as gn_log_format_json writes it */
    } u;
};

#endif
