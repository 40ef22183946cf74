/* rpc/api/peers.h - requests and results for listing peers and connecting to them. */
#ifndef GN_RPC_API_PEERS_H
#define GN_RPC_API_PEERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/id.h"
#include "base/time.h"

struct gn_api_peer {
    struct gn_contact contact;
    const char *state;       /* "good", "questionable", "silent", "spare" */
    gn_time_us rtt_us;       /* 0 = not measured */
    gn_time_us seen_ago_us;  /* GN_TIME_NEVER = never heard */
    gn_time_us known_us;     /* for how long */
    unsigned common_bits;    /* shared with our id: the bucket */
    bool connected;          /* a QUIC connection is open */
    bool bootstrap;          /* from the configuration */
    bool in_table;           /* else only a connection says that it is there */
    const char *path;        /* "direct", "relayed" */
    gn_time_us path_us;      /* for how long so; GN_TIME_NEVER: no connection is open */
    struct gn_contact relay; /* of a relayed one; id zero: none */
};
struct gn_api_peers {
    const struct gn_api_peer *items;
    size_t len;
};
struct gn_api_connect {
    const char *address; /* "ID@HOST:PORT" or "HOST:PORT", not checked yet; host may be a name */
    uint64_t timeout_s;  /* 0 = the default */
};
struct gn_api_pong {
    struct gn_contact contact;
    gn_time_us rtt_us;
};
struct gn_api_reach {
    const char *peer;   /* an id, "ID@HOST:PORT", "HOST:PORT" or a link, not checked yet */
    uint64_t timeout_s; /* 0 = the default */
};
/* Something that was tried to reach it, or came of it. */
struct gn_api_reach_step {
    int64_t at_us;          /* since the question; negative: it led to a connection that was there already */
    const char *what;       /* "asked", "answered", "relay-ready", "open", ... */
    const char *text;       /* the same for people */
    const char *why;        /* of a failure; NULL: nothing to say */
    struct gn_addr address; /* family NONE: none is meant */
    struct gn_id relay;     /* zero: none is meant */
};
struct gn_api_reached {
    struct gn_api_peer peer; /* with its path */
    gn_time_us took_us;
    const char *why, *advice; /* it is not direct, and what would make it so; NULL: it is */
};

#endif
