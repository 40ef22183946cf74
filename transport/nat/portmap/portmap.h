/* transport/nat/portmap/portmap.h - asks the home router to pass a UDP port on to us: which protocol, when again, what
 * it means.
 *
 * Life: gn_portmap_init, then plain calls; caller's memory, nothing to free. Threads: one owner. Purity: pure.
 *
 * PCP (RFC 6887) is spoken here; NAT-PMP (RFC 6886) and UPnP IGD are spoken by libraries, which the driver calls when
 * gn_portmap_step says so (uv_portmap.h). One after the other is asked until a mapping is granted; after ten minutes
 * all are asked again. A restarted router has forgotten the mapping: PCP renews at half of its life and asks for the
 * router's epoch every two minutes; the others, which have no such question, renew every ten minutes at the latest.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_PORTMAP_H
#define GN_TRANSPORT_NAT_PORTMAP_PORTMAP_H

#include <stdbool.h>

#include "base/rng.h"
#include "base/time.h"
#include "transport/nat/portmap/portmap_pcp.h"

#define GN_PORTMAP_LIFETIME_S 7200U

enum gn_portmap_way { GN_PORTMAP_PCP, GN_PORTMAP_NATPMP, GN_PORTMAP_UPNP, GN_PORTMAP_WAYS };

enum gn_portmap_state {
    GN_PORTMAP_ASKING,
    GN_PORTMAP_MAPPED,      /* external is reached from everywhere, as far as this router knows */
    GN_PORTMAP_CARRIER_NAT, /* the router itself has no public address */
    GN_PORTMAP_REFUSED,     /* a service is there and grants nothing */
    GN_PORTMAP_NO_SERVICE,  /* the router speaks none of the protocols, or they are switched off */
    GN_PORTMAP_NOT_NEEDED,  /* no router to ask: our address is public, or we listen on loopback */
};

/* What is known. */
struct gn_portmap_news {
    enum gn_portmap_state state;
    enum gn_portmap_way way; /* with MAPPED and CARRIER_NAT */
    struct gn_addr external; /* the same; family NONE when it granted nothing */
    uint32_t lifetime_s;     /* 0: until it is removed */
};

/* What the driver asks by NAT-PMP or UPnP. */
struct gn_portmap_question {
    struct gn_addr client;  /* we, as the gateway sees us */
    struct gn_addr gateway; /* no other host is talked to */
    uint16_t port;          /* the external one that we would like, or that is removed */
    uint32_t lifetime_s;    /* 0: remove the mapping */
};

/* What a router said to the driver's NAT-PMP or UPnP. */
struct gn_portmap_answer {
    enum gn_err err;         /* OK: granted; REFUSED: it does not want to; UNREACHABLE: no router knows the protocol */
    struct gn_addr external; /* also with REFUSED, if the router told its address: 0.0.0.0 when it has none that it
                              * could give; family NONE when it did not tell */
    uint32_t lifetime_s;     /* 0: until it is removed */
};

enum gn_portmap_event_type {
    GN_PORTMAP_NOTHING,
    GN_PORTMAP_SEND, /* this PCP packet to the gateway */
    GN_PORTMAP_ASK,  /* for a mapping by `way`, then gn_portmap_answered */
    GN_PORTMAP_TELL, /* another state, way or external address */
    GN_PORTMAP_GONE, /* after gn_portmap_remove: the mapping is removed, or no answer comes any more */
};

struct gn_portmap_event {
    enum gn_portmap_event_type type;
    uint8_t packet[GN_PCP_MAP];
    size_t len;
    enum gn_portmap_way way;
    uint16_t port;       /* the external one that we would like, or have */
    uint32_t lifetime_s; /* 0: remove it */
    struct gn_portmap_news news;
};

enum gn_portmap_phase { GN_PORTMAP_ASKS, GN_PORTMAP_HOLDS, GN_PORTMAP_RESTS, GN_PORTMAP_REMOVES, GN_PORTMAP_ENDED };

struct gn_portmap {
    struct gn_pcp_map map; /* with the external address that we would like, or have */
    struct gn_portmap_news news;
    enum gn_portmap_phase phase;
    enum gn_portmap_way way; /* that is tried now, or has granted it */
    unsigned tries;
    bool granted;
    bool refused;  /* some service has said no */
    bool carrier;  /* and has no public address itself */
    bool waiting;  /* for gn_portmap_answered */
    bool stale;    /* and what it says will be of no use */
    bool news_due; /* not told yet */
    gn_time_us due;
    gn_time_us rest;     /* the wait after the next round in which no protocol grants a mapping */
    gn_time_us check_at; /* the next question for the epoch */
    gn_time_us ends_at;  /* the mapping's life */
    uint32_t epoch_s;
    gn_time_us epoch_at; /* when it was told; 0: never */
};

/* Asks nothing before gn_portmap_again. */
void gn_portmap_init(struct gn_portmap *p, struct gn_rng *rng);
/* At the start, and when the network may have changed: asks now. client: our address and port, as the gateway sees
 * them; NULL: there is no gateway that needs to be asked. */
void gn_portmap_again(struct gn_portmap *p, const struct gn_addr *client, gn_time_us now);
/* Fills ev with what is to be done next. Call until GN_PORTMAP_NOTHING. */
void gn_portmap_step(struct gn_portmap *p, struct gn_portmap_event *ev, gn_time_us now);
/* A datagram from the gateway's PCP port. */
void gn_portmap_receive(struct gn_portmap *p, const uint8_t *data, size_t len, gn_time_us now);
/* The gateway has no PCP port (ICMP). */
void gn_portmap_unreachable(struct gn_portmap *p, gn_time_us now);
/* Of GN_PORTMAP_ASK. */
void gn_portmap_answered(struct gn_portmap *p, const struct gn_portmap_answer *answer, gn_time_us now);
/* The mapping is not wanted any more: GN_PORTMAP_GONE comes when it is removed, after two seconds of silence at the
 * latest, and after gn_portmap_answered where that is due. */
void gn_portmap_remove(struct gn_portmap *p, gn_time_us now);
gn_time_us gn_portmap_deadline(const struct gn_portmap *p);
/* "pcp", "nat-pmp", "upnp". */
const char *gn_portmap_way_name(enum gn_portmap_way way);

#endif
