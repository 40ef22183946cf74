/* rpc/api/events.h - the events that the operation `events` reports, and the samples of the operation `history`.
 *
 * An event and the data that it points to are valid only during the callback, which runs on the event loop's thread.
 */
#ifndef GN_RPC_API_EVENTS_H
#define GN_RPC_API_EVENTS_H

#include "rpc/api/api.h"

enum gn_api_event_type {
    GN_API_PEER_ADDED,     /* `peer` has become known. */
    GN_API_PEER_CHANGED,   /* The state, connection or path of `peer` has changed. */
    GN_API_PEER_REMOVED,   /* `peer` holds the last known state of the removed peer. */
    GN_API_LOOKUP_STARTED, /* `lookup` has started. */
    GN_API_LOOKUP_HOP,     /* `hop` belongs to the lookup `lookup.id`. */
    GN_API_LOOKUP_DONE,    /* `lookup` has finished, and its result fields are set. */
    GN_API_RECORD_STORED,  /* `record` was written to this node's store. */
    GN_API_TRANSFER,       /* `transfer` has progressed or ended. */
    GN_API_NODE_CHANGED,   /* One of the node statistics in `node` has changed. */
    GN_API_NETWORK,        /* The reachability in `network` has changed. */
    GN_API_SAMPLE,         /* `sample` was added to the history. */
    GN_API_LOG,            /* `log` holds a log line of level info or higher. */
};

struct gn_api_lookup {
    uint32_t id;
    const char *kind; /* One of "find", "get", "put", "providers", "provide" or "bootstrap". */
    struct gn_id target;
    /* The following fields are set when the lookup has finished. */
    enum gn_err err;
    uint32_t asked;
    uint32_t answered;
    uint32_t timeouts;
    uint32_t depth;
    uint32_t stored; /* Number of nodes that acknowledged a put. */
    gn_time_us took_us;
};

struct gn_api_stored_record {
    struct gn_id key;
    const char *kind; /* One of "immutable", "mutable" or "provider". */
    uint64_t size;
    gn_wall_s expires;
    bool own; /* This node published the record. */
};

/* The frequently changing numbers of struct gn_api_node. */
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
    /* The node's reachability, with the same values as the field of that name in struct gn_api_nat. */
    const char *reachability;
    const struct gn_addr *external;
    size_t external_len;
    const struct gn_contact *relays;
    size_t relays_len;
};

/* Seconds between two samples. The counters in a sample are totals since the node started. */
#define GN_API_SAMPLE_S 5U
struct gn_api_sample {
    gn_wall_s at;
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t lookups;     /* Number of finished lookups. */
    gn_time_us lookup_us; /* Mean lookup duration in this interval, or 0 if no lookup finished. */
    gn_time_us rtt_us;    /* Median round-trip time of the peers, or 0 if none is measured. */
    uint32_t peers;
};
struct gn_api_history { /* The node's recent statistics samples, sorted from oldest to newest. */
    const struct gn_api_sample *items;
    size_t len;
};

struct gn_api_event {
    enum gn_api_event_type type;
    uint64_t at_ms; /* Wall-clock time in milliseconds since 1970. */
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
        const char *log; /* One JSON object in the format of gn_log_format_json. */
    } u;
};

#endif
