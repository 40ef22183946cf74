/* rpc/api/peers.h - requests and results for listing peers and connecting to them. */
#ifndef GN_RPC_API_PEERS_H
#define GN_RPC_API_PEERS_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/id.h"
#include "base/time.h"

struct gn_api_peer {
    struct gn_contact contact;
    const char *state;      /* One of "good", "questionable", "silent" or "spare". */
    gn_time_us rtt_us;      /* Round-trip time, or 0 if not measured. */
    gn_time_us seen_ago_us; /* Time since the peer was last seen, or GN_TIME_NEVER. */
    gn_time_us known_us;    /* Time since this node learned of the peer. */
    unsigned common_bits;   /* Leading bits shared with this node's id, which is the bucket index. */
    bool connected;         /* A QUIC connection to the peer is open. */
    bool bootstrap;         /* The peer is a configured bootstrap node. */
    bool in_table;          /* False if the peer is connected but not in the routing table. */
    const char *path;       /* Either "direct" or "relayed". */
    /* Time since the connection started to use its current path, or GN_TIME_NEVER if there is no connection. */
    gn_time_us path_us;
    struct gn_contact relay; /* The relay of a relayed path. The id is zero for a direct path. */
};
struct gn_api_peers {
    const struct gn_api_peer *items;
    size_t len;
};
struct gn_api_connect {
    const char *address; /* Unvalidated "ID@HOST:PORT" or "HOST:PORT". HOST may be a DNS name. */
    uint64_t timeout_s;  /* 0 selects the default timeout. */
};
struct gn_api_pong {
    struct gn_contact contact;
    gn_time_us rtt_us;
};
struct gn_api_reach_request {
    const char *peer;   /* Unvalidated text: an id, "ID@HOST:PORT", "HOST:PORT" or a link. */
    uint64_t timeout_s; /* 0 selects the default timeout. */
};
/* One step of a connection attempt. */
struct gn_api_reach_step {
    /* Time of the step relative to the request. It is negative if the step belongs to a connection that existed
     * before the request. */
    int64_t at_us;
    const char *what;       /* The step's name, such as "asked", "answered", "relay-ready" or "open". */
    const char *text;       /* Human-readable description of the step. */
    const char *why;        /* The reason for a failed step, or NULL. */
    struct gn_addr address; /* The address that the step involves. Its family is GN_ADDR_NONE if there is none. */
    struct gn_id relay;     /* The id of the relay that the step involves, or zero if there is none. */
};
struct gn_api_reached {
    struct gn_api_peer peer;
    gn_time_us took_us;
    const char *why, *advice; /* Why the path is relayed and how to make it direct. Both are NULL for a direct path. */
};

#endif
