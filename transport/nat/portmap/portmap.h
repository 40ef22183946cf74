/* transport/nat/portmap/portmap.h - the state machine that obtains and renews a UDP port mapping at the router.
 *
 * This module implements PCP (RFC 6887). For NAT-PMP (RFC 6886) and UPnP IGD, it asks the driver (uv_portmap.h) to
 * call a library. The protocols are tried in turn, and again after ten minutes if all fail.
 *
 * A router forgets its mappings when it restarts. PCP therefore checks the router's epoch every two minutes and
 * renews at half of the lifetime. The other protocols renew at least every ten minutes.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_PORTMAP_H
#define GN_TRANSPORT_NAT_PORTMAP_PORTMAP_H

#include "base/rng.h"
#include "base/time.h"
#include "transport/nat/portmap/portmap_pcp.h"

#define GN_PORTMAP_LIFETIME_S 7200U

enum gn_portmap_way { GN_PORTMAP_PCP, GN_PORTMAP_NATPMP, GN_PORTMAP_UPNP, GN_PORTMAP_WAYS };

enum gn_portmap_state {
    GN_PORTMAP_ASKING,
    GN_PORTMAP_MAPPED,      /* The router forwards a public address to this node. */
    GN_PORTMAP_CARRIER_NAT, /* The router itself has no public address. */
    GN_PORTMAP_REFUSED,     /* The router has a mapping service but refused the request. */
    GN_PORTMAP_NO_SERVICE,  /* The router responds to none of the protocols. */
    GN_PORTMAP_NOT_NEEDED,  /* The node has a public address or listens only on loopback. */
};

/* The current result of port mapping. */
struct gn_portmap_news {
    enum gn_portmap_state state;
    enum gn_portmap_way way; /* The protocol in use, in the states MAPPED and CARRIER_NAT. */
    struct gn_addr external; /* The mapped address. The family is GN_ADDR_NONE if nothing was granted. */
    uint32_t lifetime_s;     /* Lifetime of the mapping, or 0 if it is permanent. */
};

/* A NAT-PMP or UPnP request that the caller must send to the router. */
struct gn_portmap_question {
    struct gn_addr client;  /* This node's address on the gateway's LAN. */
    struct gn_addr gateway; /* The router. The request is sent to no other host. */
    uint16_t port;          /* The external port to request or to delete. */
    uint32_t lifetime_s;    /* Requested lifetime, or 0 to delete the mapping. */
};

/* The router's response to a NAT-PMP or UPnP request. */
struct gn_portmap_answer {
    enum gn_err err; /* GN_OK if granted, GN_E_REFUSED if refused, or GN_E_UNREACHABLE if no router responded. */
    /* The router's external address, even after a refusal. It is 0.0.0.0 if the router has none, and has the family
     * GN_ADDR_NONE if the router did not report it. */
    struct gn_addr external;
    uint32_t lifetime_s; /* Lifetime of the mapping, or 0 if it is permanent. */
};

enum gn_portmap_event_type {
    GN_PORTMAP_NOTHING,
    GN_PORTMAP_SEND, /* Send the event's PCP packet to the gateway. */
    GN_PORTMAP_ASK,  /* Request a mapping with the protocol `way`, and then call gn_portmap_answered. */
    GN_PORTMAP_TELL, /* The state, protocol or external address has changed. */
    GN_PORTMAP_GONE, /* The deletion that gn_portmap_remove started has finished or timed out. */
};

struct gn_portmap_event {
    enum gn_portmap_event_type type;
    uint8_t packet[GN_PCP_MAP];
    size_t len;
    enum gn_portmap_way way;
    uint16_t port;       /* The requested or current external port. */
    uint32_t lifetime_s; /* Requested lifetime, or 0 to delete the mapping. */
    struct gn_portmap_news news;
};

enum gn_portmap_phase { GN_PORTMAP_ASKS, GN_PORTMAP_HOLDS, GN_PORTMAP_RESTS, GN_PORTMAP_REMOVES, GN_PORTMAP_ENDED };

struct gn_portmap {
    struct gn_pcp_map map; /* The requested or current mapping. */
    struct gn_portmap_news news;
    enum gn_portmap_phase phase;
    enum gn_portmap_way way; /* The protocol that is being tried or has granted the mapping. */
    unsigned tries;
    bool granted;
    bool refused;  /* True if any protocol refused the request. */
    bool carrier;  /* True if the router reported that it has no public address, which suggests carrier-grade NAT. */
    bool waiting;  /* True while a NAT-PMP or UPnP request is pending, until gn_portmap_answered is called. */
    bool stale;    /* True if the pending response is outdated and must be ignored. */
    bool news_due; /* True if `news` has not been reported yet. */
    gn_time_us due;
    gn_time_us rest;     /* Delay before the next try if all protocols fail to obtain a mapping. */
    gn_time_us check_at; /* Time of the next check of whether the PCP server has restarted. */
    gn_time_us ends_at;  /* Time at which the mapping expires. */
    uint32_t epoch_s;
    gn_time_us epoch_at; /* Time at which epoch_s was received, or 0 if it never was. */
};

/* Initializes the state. No request is made before gn_portmap_again. */
void gn_portmap_init(struct gn_portmap *p, struct gn_rng *rng);
/* Requests a mapping now. Call this function at startup and after a network change. `client` is this node's LAN
 * address and port, or NULL if no mapping is needed. */
void gn_portmap_again(struct gn_portmap *p, const struct gn_addr *client, gn_time_us now);
/* Writes the next action to `ev`. Call repeatedly until the type is GN_PORTMAP_NOTHING. */
void gn_portmap_step(struct gn_portmap *p, struct gn_portmap_event *ev, gn_time_us now);
/* Handles a datagram from the gateway's PCP port. */
void gn_portmap_receive(struct gn_portmap *p, const uint8_t *data, size_t len, gn_time_us now);
/* Handles an ICMP error which shows that the gateway does not run PCP. */
void gn_portmap_unreachable(struct gn_portmap *p, gn_time_us now);
/* Delivers the result of a GN_PORTMAP_ASK event. */
void gn_portmap_answered(struct gn_portmap *p, const struct gn_portmap_answer *answer, gn_time_us now);
/* Starts deleting the mapping, after any pending request has completed. GN_PORTMAP_GONE follows when the router
 * confirms, or after two seconds of silence. */
void gn_portmap_remove(struct gn_portmap *p, gn_time_us now);
gn_time_us gn_portmap_deadline(const struct gn_portmap *p);
/* Returns "pcp", "nat-pmp" or "upnp". */
const char *gn_portmap_way_name(enum gn_portmap_way way);

#endif
