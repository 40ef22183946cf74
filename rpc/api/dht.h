/* rpc/api/dht.h - requests and results for DHT lookups and records. */
#ifndef GN_RPC_API_DHT_H
#define GN_RPC_API_DHT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_api_find {
    struct gn_id target;
    bool explain;     /* report each hop as a part, as it happens */
    bool secure;      /* over disjoint paths: a malicious node on the way spoils one of them */
    const char *want; /* "nodes" (default), "value", "providers" */
};
struct gn_api_hop {
    uint32_t seq;     /* 0, 1, 2.. */
    uint32_t round;   /* depth: 0 = from our own table */
    gn_time_us at_us; /* since the start of the lookup */
    struct gn_contact peer;
    unsigned common_bits; /* of the peer's id with the target */
    gn_time_us rtt_us;    /* 0 = no answer */
    const char *outcome;  /* "answered", "value", "slow", "late", "timeout", "lied", "refused"; "asked": none yet */
    const char *reason;   /* why this peer was asked, or why not */
    uint32_t learned;     /* contacts that the answer brought */
};
struct gn_api_found_peer {
    struct gn_contact contact;
    unsigned common_bits;
    gn_time_us rtt_us; /* 0 = it is not in the routing table */
};
struct gn_api_found {
    struct gn_id target;
    const struct gn_api_found_peer *nearest; /* nearest first */
    size_t nearest_len;
    const struct gn_contact *providers;
    size_t providers_len;
    bool value_found;
    uint32_t hops; /* depth that found the nearest */
    uint32_t asked;
    uint32_t answered;
    uint32_t timeouts;
    gn_time_us took_us;
};

struct gn_api_republish {
    uint64_t timeout_s; /* 0 = the default */
};
struct gn_api_republished {
    uint64_t published;  /* keys that at least one node took */
    uint64_t failed;     /* keys that no node took; they are tried again later */
    uint64_t copies;     /* acknowledgements of all keys together */
    uint64_t copies_min; /* of the published key that the fewest nodes took */
    gn_time_us took_us;
};

struct gn_api_record_put {
    struct gn_slice value;
    uint64_t ttl_s;       /* 0 = the default */
    bool is_mutable;      /* signed by this node under `salt` */
    struct gn_slice salt; /* mutable only, at most 64 bytes */
    uint64_t wait;        /* replicas that must acknowledge, else TIMEOUT; 0 = any */
    bool has_seq;         /* compare-and-set: only if the stored seq is `seq` (0 = none stored), else CONFLICT */
    uint64_t seq;
};
struct gn_api_stored {
    struct gn_id key; /* what to GET */
    uint64_t seq;     /* mutable: the new one */
    gn_wall_s expires;
    uint32_t replicas; /* nodes that acknowledged, ourselves included */
};
struct gn_api_record {
    struct gn_slice value;
    bool is_mutable;
    struct gn_id owner; /* mutable only */
    struct gn_slice salt;
    uint64_t seq;
    gn_wall_s expires;
};

#endif
