/* rpc/api/node.h - requests and results for the node's status, settings, limits and NAT diagnostics. */
#ifndef GN_RPC_API_NODE_H
#define GN_RPC_API_NODE_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/id.h"
#include "base/time.h"

/* The local clock, compared with the clocks of peers. */
struct gn_api_clock {
    const char *state; /* "right", "wrong", or "unknown" if too few peers agree on the time. */
    int64_t ahead_s;   /* Seconds by which the local clock is ahead of the peers. Negative if it is behind. */
    uint64_t peers;
};

struct gn_api_health {
    bool isolated; /* True if the node knows peers, but none of them responds. */
    uint64_t peers_responding;
    uint64_t peers_missing;    /* Number of expected peers that the node lacks, or 0 if it has at least half of them. */
    uint64_t shrunk_percent;   /* Share of the network that has recently disappeared, or 0 if the fall is small. */
    uint64_t under_replicated; /* Number of this node's records that too few peers have stored. */
    uint64_t messages_lost;    /* Number of topic messages that subscribers on this node did not receive. */
    uint64_t messages_unheard; /* Number of messages that were published while their topic had no neighbour. */
    bool lost_recently;        /* True if `messages_lost` has grown in the last hour. */
};

struct gn_api_node {
    struct gn_id id;
    const char *version;  /* The program version, such as "0.1.0". */
    const char *network;  /* The network name, or "" for the public network. */
    const char *mode;     /* The node's DHT role, "server" or "client". */
    const char *data_dir; /* Absolute path of the data folder. */
    const char *api_url;  /* URL of the API's TCP listener, or NULL if there is only the Unix socket. */
    uint64_t pid;
    gn_time_us uptime_us;
    bool ready; /* True if the node has joined the network, or if it has no bootstrap peer to join through. */
    const struct gn_addr *listen; /* Local addresses that the node's sockets are bound to. */
    size_t listen_len;
    const struct gn_addr *external; /* Addresses at which peers see this node, most reliable first. */
    size_t external_len;
    uint64_t peers;        /* Number of contacts in the routing table. */
    uint64_t network_size; /* Estimated number of nodes in the network, or 0 if unknown. */
    uint64_t connections;  /* Number of open QUIC connections. */
    uint64_t records;      /* Number of stored records, including this node's own. */
    uint64_t record_bytes;
    uint64_t files; /* Number of shared and downloaded files. */
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t messages_evicted; /* This node's messages in all topics and spaces that were evicted unsent. */
    struct gn_api_clock clock;
    const char *reachability; /* This field, `tunnel` and `relays` have the same meaning as in struct gn_api_nat. */
    const char *tunnel;
    const struct gn_contact *relays;
    size_t relays_len;
    bool network_key; /* True if the node runs with a network key, so that only holders of the key can connect. */
    struct gn_api_health health;
    const char *host;                     /* The machine's host name. */
    const char *not_ready;                /* The reason why /readyz fails, or NULL. */
    struct gn_id network_key_fingerprint; /* Identifies the key with which the node was started. Zero without a key. */
};

struct gn_api_setting {
    const char *section;
    const char *name;
    const char *value;  /* The setting's value as text. It is empty if the setting is a secret. */
    const char *source; /* Origin of the value: "default", "profile", "file", "saved", "environment" or "flag". */
};
struct gn_api_settings {
    const struct gn_api_setting *items;
    size_t len;
};

struct gn_api_limit {
    const char *name; /* The limit's name, such as "up", "peer-up" or "month". */
    uint64_t value;   /* The current limit, or 0 for unlimited. */
    const char *unit; /* One of "bytes/s", "bytes", "connections" or "peers/s". */
    uint64_t used;    /* Current usage, or UINT64_MAX if usage is not reported. */
    bool binds;       /* The limit has delayed or refused some traffic or request in the last minute. */
    bool scheduled;   /* The value comes from the time-of-day schedule. */
    const char *help;
};
struct gn_api_limits {
    const struct gn_api_limit *items;
    size_t len;
    uint64_t idle_month; /* Idle traffic in bytes per month, projected from the last day. 0 if not measured yet. */
};
struct gn_api_limit_set_request {
    const char *name;
    /* The new value of the limit, as unvalidated text in the syntax of config.ini, such as "200kB". */
    const char *value;
    bool save; /* Also save the limit in the configuration file. */
};
struct gn_api_limit_saved {
    struct gn_api_limits limits;
    bool needs_restart; /* The saved value takes effect only when the node starts again. */
};

/* A setting whose value changed when the configuration was reloaded. */
struct gn_api_change {
    const char *section;
    const char *name;
    bool applied; /* False if the change requires a restart. */
};
struct gn_api_changes {
    const struct gn_api_change *items;
    size_t len;
};

/* The result of one `ghostnet doctor` check. */
struct gn_api_check {
    const char *name;   /* The check's name, such as "udp4", "reachability" or "clock". */
    const char *status; /* One of "ok", "warn", "fail" or "unknown". */
    const char *text;   /* Human-readable description of the finding. */
    const char *advice; /* How to fix the problem, or NULL. */
};
/* This node's activity as a relay for other nodes. */
struct gn_api_relaying {
    bool on; /* The node accepts relay requests. */
    uint64_t reservations, circuits;
    uint64_t bytes; /* Bytes relayed since the node started. */
    uint64_t exits; /* Number of nodes that tunnel through this node because their network blocks UDP. */
};
/* The state of the port mapping that the node requests from its router. */
struct gn_api_portmap {
    const char *state; /* One of "asking", "mapped", "carrier-nat", "refused", "no-service", "not-needed" or "off". */
    const char *by;    /* The protocol ("pcp", "nat-pmp" or "upnp"), or NULL if there is no mapping. */
    struct gn_addr external; /* The mapped address. The family is GN_ADDR_NONE if there is no mapping. */
    bool reached;            /* A peer has reached this node through the mapping. */
};
/* The node's use of the BitTorrent Mainline DHT. */
struct gn_api_mainline {
    const char *state;         /* One of "off", "publishing", "published" or "unreachable". */
    const char *problem;       /* The reason for the state "unreachable", or NULL. */
    const char *public_role;   /* The value of the setting `public`. */
    struct gn_addr ipv4, ipv6; /* The addresses that Mainline nodes see. The family is GN_ADDR_NONE if unknown. */
    bool ports_vary;           /* The router uses a different port for each destination. */
    bool polling;              /* The node polls its mailbox, because callers cannot reach it otherwise. */
    bool announced;            /* The node is announced as a volunteer. */
    uint64_t nodes;            /* Number of known Mainline nodes that respond. */
    uint64_t members;          /* Number of connected members from the member list of a private network. */
    uint64_t volunteers;       /* Number of volunteers that the latest lookup has found. */
    uint64_t bytes_in, bytes_out;
};
struct gn_api_nat {
    /* One of "public" (confirmed by dial-backs), "relayed", "private", "unproved", "behind-nat" or "unknown". */
    const char *reachability;
    const char *mapping; /* How the NAT maps the port: "port-preserving", "port-changed" or "unknown". */
    const struct gn_addr *external;
    size_t external_len;
    const char *nat;  /* The NAT type: "unknown", "none", "endpoint-independent" or "endpoint-dependent". */
    bool carrier_nat; /* The internet provider runs a second NAT beyond the local router. */
    struct gn_api_portmap portmap;
    const struct gn_contact *neighbours; /* Nodes that were discovered on the LAN. */
    size_t neighbours_len;
    const struct gn_contact *relays; /* Relays through which peers reach this node. */
    size_t relays_len;
    const char *tunnel; /* URL of the node that tunnels this node's traffic while UDP is blocked, or NULL. */
    struct gn_api_relaying relaying;
    struct gn_api_mainline mainline;
    const struct gn_api_check *checks;
    size_t checks_len;
};

#endif
