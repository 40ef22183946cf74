/* rpc/api/dht.h - requests and results for DHT lookups and records. */
#ifndef GN_RPC_API_DHT_H
#define GN_RPC_API_DHT_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_api_find {
    struct gn_id target;
    bool explain; /* Report each hop with gn_api_part as it happens. */
    bool secure;  /* Use disjoint paths, so that a malicious node can mislead only one path. */
    /* The kind of result to look up: "nodes" (the default), "value", "providers" or "public-providers". */
    const char *want;
};
struct gn_api_hop {
    uint32_t seq;     /* Position of the hop in the lookup, starting at 0. */
    uint32_t round;   /* Lookup depth. Round 0 queries contacts from the local routing table. */
    gn_time_us at_us; /* Time since the lookup started. */
    struct gn_contact peer;
    unsigned common_bits; /* Leading bits that the peer's id shares with the target. */
    gn_time_us rtt_us;    /* Round-trip time, or 0 if the peer did not respond. */
    /* The outcome of the query: "answered", "value", "slow", "late", "timeout", "lied" or "refused". It is "asked"
     * while the query is pending. */
    const char *outcome;
    const char *reason; /* Why the lookup queried this peer. */
    uint32_t learned;   /* Number of contacts in the peer's response. */
};
struct gn_api_found_peer {
    struct gn_contact contact;
    unsigned common_bits;
    gn_time_us rtt_us; /* Round-trip time, or 0 if the peer is not in the routing table. */
};
struct gn_api_found {
    struct gn_id target;
    /* The peers that were found, sorted by distance to the target, nearest first. */
    const struct gn_api_found_peer *nearest;
    size_t nearest_len;
    const struct gn_contact *providers;
    size_t providers_len;
    bool value_found;
    uint32_t hops; /* Lookup depth at which the nearest node was found. */
    uint32_t asked;
    uint32_t answered;
    uint32_t timeouts;
    gn_time_us took_us;
};

struct gn_api_republish {
    uint64_t timeout_s; /* Timeout in seconds. 0 selects the default. */
};
struct gn_api_republished {
    uint64_t published;  /* Keys that at least one node accepted. */
    uint64_t failed;     /* Keys that no node accepted. They are retried later. */
    uint64_t copies;     /* Total acknowledgements for all keys. */
    uint64_t copies_min; /* The lowest number of acknowledgements for any published key. */
    gn_time_us took_us;
};

struct gn_api_record_put_request {
    struct gn_slice value;
    uint64_t ttl_s;  /* Time to live. 0 selects the default. */
    bool is_mutable; /* Store a mutable record that this node signs under `salt`. */
    /* Distinguishes this node's mutable records from each other. At most 64 bytes, and unused for immutable records. */
    struct gn_slice salt;
    uint64_t wait; /* Fail with GN_E_TIMEOUT unless this many replicas acknowledge. 0 sets no minimum. */
    /* If true, the write fails with GN_E_CONFLICT unless the stored sequence number is `seq`. A missing record
     * counts as 0. */
    bool has_seq;
    uint64_t seq;
};
struct gn_api_stored {
    struct gn_id key; /* The key under which the record can be read. */
    uint64_t seq;     /* The new sequence number of a mutable record. */
    gn_wall_s expires;
    uint32_t replicas; /* Nodes that acknowledged the record, including this node. */
};
struct gn_api_record {
    struct gn_slice value;
    bool is_mutable;
    struct gn_id owner; /* The id of the node that signed the record. Set only for mutable records. */
    struct gn_slice salt;
    uint64_t seq;
    gn_wall_s expires;
};

#endif
