/* transport/mdns/mdns.h - finds others of one kind on a link without any server, and is found: DNS-SD over Multicast
 * DNS (RFC 6763, RFC 6762).
 *
 * Life: gn_mdns_init, then plain calls; caller's memory, nothing to free. Threads: one owner. Purity: pure.
 *
 * One object for each link (a network interface). Everything that it sends goes to the group and port 5353, never to
 * one address: it cannot be made to write to a third party. What is told about a service stands in one message, and
 * from others only such messages count. Its names come from a key or from random bits, so no other node has them, and
 * they are not asked for before (RFC 6762 section 8.1).
 */
#ifndef GN_TRANSPORT_MDNS_MDNS_H
#define GN_TRANSPORT_MDNS_MDNS_H

#include "base/rng.h"
#include "base/time.h"
#include "transport/mdns/mdns_wire.h"

#define GN_MDNS_PORT 5353U
#define GN_MDNS_PACKET_MAX 1232U /* of ours: it fits every link */
#define GN_MDNS_TXT_MAX 160U
#define GN_MDNS_SERVICE_MAX 16U /* 15 characters behind the underscore (RFC 6335 section 5.1) */
#define GN_MDNS_ADDRS_MAX 4U
#define GN_MDNS_NEIGHBOURS_MAX 32U /* the one that was silent for longest makes room */

struct gn_mdns_config {
    const char *service;  /* "_ghostnet": the rest of the type is ._udp.local */
    const char *instance; /* our name among them, and "NAME.local" our host's */
    struct gn_slice txt;  /* strings after their lengths (RFC 6763 section 6) */
    uint16_t port;        /* 0: nothing but txt is told, no port and no address */
    bool listed;          /* named in answers to the question which services there are */
};

/* A node that offers the service. */
struct gn_mdns_neighbour {
    uint8_t instance[GN_MDNS_LABEL_MAX];
    uint8_t instance_len;
    uint8_t txt[GN_MDNS_TXT_MAX];
    uint8_t txt_len;
    uint16_t port; /* 0: not told */
    uint8_t addrs_len;
    struct gn_addr addrs[GN_MDNS_ADDRS_MAX]; /* with the port; IPv4 first, no link-local ones of IPv6 */
};

struct gn_mdns_entry {
    struct gn_mdns_neighbour who;
    gn_time_us ends_at; /* 0: the place is free */
    gn_time_us heard_at;
    bool is_news;
};

enum gn_mdns_event_type {
    GN_MDNS_NOTHING,
    GN_MDNS_SEND,  /* this packet to the group */
    GN_MDNS_FOUND, /* a neighbour, or it tells something else than before */
    GN_MDNS_LOST,  /* it said goodbye, or nothing for more than an hour */
};

struct gn_mdns_event {
    enum gn_mdns_event_type type;
    uint8_t packet[GN_MDNS_PACKET_MAX];
    size_t len;
    struct gn_mdns_neighbour who;
};

struct gn_mdns {
    struct gn_rng *rng;
    struct gn_mdns_name type, services, instance, host;
    uint8_t txt[GN_MDNS_TXT_MAX];
    uint8_t txt_len;
    uint16_t port;
    bool listed;
    struct gn_addr addrs[GN_MDNS_ADDRS_MAX];
    size_t addrs_len;
    gn_time_us tell_at, told_at;
    unsigned tells; /* announcements that are left */
    gn_time_us ask_at, ask_wait;
    struct gn_mdns_entry entries[GN_MDNS_NEIGHBOURS_MAX];
};

/* Copies config, borrows rng. Silent until gn_mdns_begin. INVALID: a name or txt is too long. */
GN_MUST_CHECK enum gn_err gn_mdns_init(struct gn_mdns *m, const struct gn_mdns_config *config, struct gn_rng *rng);
/* At the start, and when the link's addresses have changed: tells and asks anew. The port of addrs does not count. */
void gn_mdns_begin(struct gn_mdns *m, const struct gn_addr *addrs, size_t len, gn_time_us now);
/* A datagram to the group. */
void gn_mdns_receive(struct gn_mdns *m, const uint8_t *data, size_t len, gn_time_us now);
/* Fills ev with what is due. Call until GN_MDNS_NOTHING. */
void gn_mdns_step(struct gn_mdns *m, struct gn_mdns_event *ev, gn_time_us now);
gn_time_us gn_mdns_deadline(const struct gn_mdns *m);
/* The last packet: we are gone. Returns its length. */
size_t gn_mdns_goodbye(const struct gn_mdns *m, uint8_t out[GN_MDNS_PACKET_MAX]);

#endif
