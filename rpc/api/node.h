/* rpc/api/node.h - requests and results for the node's status, settings, limits and NAT diagnostics. */
#ifndef GN_RPC_API_NODE_H
#define GN_RPC_API_NODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/id.h"
#include "base/time.h"

/* This machine's clock, as others see it. */
struct gn_api_clock {
    const char *state; /* "right", "wrong", "unknown": too few have told the time, or they do not agree */
    int64_t ahead_s;   /* of the clock that `peers` share; negative: behind */
    uint64_t peers;
};

struct gn_api_node {
    struct gn_id id;
    const char *version;  /* "0.1.0" */
    const char *network;  /* its name; "" = the public one */
    const char *mode;     /* "server" or "client" of the DHT */
    const char *data_dir; /* absolute */
    const char *api_url;  /* "http://127.0.0.1:1234"; NULL: only the Unix socket */
    uint64_t pid;
    gn_time_us uptime_us;
    bool ready;                   /* bootstrapped, or no peer to bootstrap from */
    const struct gn_addr *listen; /* as bound */
    size_t listen_len;
    const struct gn_addr *external; /* as others see us, most certain first */
    size_t external_len;
    uint64_t peers;        /* contacts in the table */
    uint64_t network_size; /* nodes there are, estimated; 0: not known yet */
    uint64_t connections;  /* open QUIC connections */
    uint64_t records;      /* records held for others and for us */
    uint64_t record_bytes;
    uint64_t files; /* shared and fetched */
    uint64_t bytes_in;
    uint64_t bytes_out;
    struct gn_api_clock clock;
    const char *reachability; /* this and the rest as in struct gn_api_nat */
    const char *tunnel;
    const struct gn_contact *relays;
    size_t relays_len;
};

struct gn_api_setting {
    const char *section;
    const char *name;
    const char *value;  /* "" when secret */
    const char *source; /* "default", "file", "flag" */
};
struct gn_api_settings {
    const struct gn_api_setting *items;
    size_t len;
};

struct gn_api_limit {
    const char *name; /* "up", "peer-up", "month", ... */
    uint64_t value;   /* in force now; 0: none */
    const char *unit; /* "bytes/s", "bytes", "connections", "peers/s" */
    uint64_t used;    /* UINT64_MAX: nothing to say */
    bool binds;       /* something had to wait, or was refused, in the last minute */
    bool scheduled;   /* the hour has set it */
    const char *help;
};
struct gn_api_limits {
    const struct gn_api_limit *items;
    size_t len;
    uint64_t idle_month; /* bytes that a month of idling takes, at the pace of the last day; 0: not known yet */
};
struct gn_api_limit_set {
    const char *name;
    const char *value; /* as in the settings: "200kB"; not checked yet */
};

/* A setting that differs from what was in force. */
struct gn_api_change {
    const char *section;
    const char *name;
    bool applied; /* else it needs a restart */
};
struct gn_api_changes {
    const struct gn_api_change *items;
    size_t len;
};

/* One finding of the doctor. */
struct gn_api_check {
    const char *name;   /* "udp4", "reachability", "clock" */
    const char *status; /* "ok", "warn", "fail", "unknown" */
    const char *text;   /* what was found */
    const char *advice; /* what to do; NULL: nothing */
};
/* What this node does as a relay of others. */
struct gn_api_relaying {
    bool on; /* it would, if a node asked */
    uint64_t reservations, circuits;
    uint64_t bytes; /* handed on since the start */
    uint64_t exits; /* nodes whose network blocks UDP, and that are let out here */
};
/* What the router said when it was asked to pass the node's port on. */
struct gn_api_portmap {
    const char *state;       /* "asking", "mapped", "carrier-nat", "refused", "no-service", "not-needed", "off" */
    const char *by;          /* "pcp", "nat-pmp", "upnp"; NULL: it grants nothing */
    struct gn_addr external; /* family NONE: the same */
    bool reached;            /* others got through to it */
};
struct gn_api_nat {
    /* "public" (dial-backs prove it), "relayed" (through relays), "private", "unproved", "behind-nat", "unknown" */
    const char *reachability;
    const char *mapping; /* of the port: "port-preserving", "port-changed", "unknown" */
    const struct gn_addr *external;
    size_t external_len;
    const char *nat;  /* "unknown", "none", "endpoint-independent", "endpoint-dependent" */
    bool carrier_nat; /* there is another one behind the router */
    struct gn_api_portmap portmap;
    const struct gn_contact *neighbours; /* in the LAN */
    size_t neighbours_len;
    const struct gn_contact *relays; /* through which others reach us */
    size_t relays_len;
    const char *tunnel; /* UDP is blocked, and the node at this URL lets us out; NULL: it is not */
    struct gn_api_relaying relaying;
    const struct gn_api_check *checks;
    size_t checks_len;
};

#endif
