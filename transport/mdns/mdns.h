/* transport/mdns/mdns.h - service discovery on a LAN with DNS-SD over Multicast DNS (RFC 6763, RFC 6762).
 *
 * Each network interface has one object. All packets go to the multicast group, so a forged query cannot direct
 * traffic at a third party. A service must be described completely in one message. Names are derived from a key or
 * from random bits, so they are not probed for conflicts (RFC 6762 section 8.1).
 */
#ifndef GN_TRANSPORT_MDNS_MDNS_H
#define GN_TRANSPORT_MDNS_MDNS_H

#include "base/rng.h"
#include "base/time.h"
#include "transport/mdns/mdns_wire.h"

#define GN_MDNS_PORT 5353U
#define GN_MDNS_PACKET_MAX 1232U /* Maximum size of a packet that this module sends. It fits the minimum IPv6 MTU. */
#define GN_MDNS_TXT_MAX 160U
/* Maximum length of a service name, which is an underscore and up to 15 characters (RFC 6335 section 5.1). */
#define GN_MDNS_SERVICE_MAX 16U
#define GN_MDNS_ADDRS_MAX 4U
/* Maximum number of known neighbours. When the table is full, the neighbour that has been silent longest is evicted. */
#define GN_MDNS_NEIGHBOURS_MAX 32U

struct gn_mdns_config {
    const char *service;  /* The service name such as "_ghostnet", to which "._udp.local" is appended. */
    const char *instance; /* The instance name, which also forms the host name "NAME.local". */
    struct gn_slice txt;  /* The TXT data, as length-prefixed strings (RFC 6763 section 6). */
    uint16_t port;        /* The service's port. If it is 0, no SRV or address records are announced. */
    bool listed; /* If true, the service type is included when a client lists all service types on the network. */
};

/* A node that offers the service. */
struct gn_mdns_neighbour {
    uint8_t instance[GN_MDNS_LABEL_MAX];
    uint8_t instance_len;
    uint8_t txt[GN_MDNS_TXT_MAX];
    uint8_t txt_len;
    uint16_t port; /* The neighbour's port, or 0 if it announced none. */
    uint8_t addrs_len;
    struct gn_addr addrs[GN_MDNS_ADDRS_MAX]; /* The neighbour's addresses with its port, IPv4 first. */
};

struct gn_mdns_entry {
    struct gn_mdns_neighbour who;
    gn_time_us ends_at; /* Expiry time of the entry, or 0 if the slot is free. */
    gn_time_us heard_at;
    bool is_news, is_repeat; /* A GN_MDNS_FOUND or a GN_MDNS_REPEATED is pending. */
};

enum gn_mdns_event_type {
    GN_MDNS_NOTHING,
    GN_MDNS_SEND,     /* Send the event's packet to the multicast group. */
    GN_MDNS_FOUND,    /* A neighbour has appeared or changed its records. */
    GN_MDNS_LOST,     /* A neighbour has sent a goodbye, or its records have expired. */
    GN_MDNS_REPEATED, /* A neighbour has announced its unchanged records again. */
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
    unsigned tells; /* Number of initial announcements still to send. */
    gn_time_us ask_at;
    unsigned asks;
    struct gn_mdns_entry entries[GN_MDNS_NEIGHBOURS_MAX];
};

/* Initializes the state from `config` and borrows `rng`. Nothing is sent before gn_mdns_begin. Returns GN_E_INVALID
 * if a name or the TXT data is too long. */
GN_MUST_CHECK enum gn_err gn_mdns_init(struct gn_mdns *m, const struct gn_mdns_config *config, struct gn_rng *rng);
/* Starts announcing and querying. Call again when the interface's addresses change. The ports in `addrs` are
 * ignored. */
void gn_mdns_begin(struct gn_mdns *m, const struct gn_addr *addrs, size_t len, gn_time_us now);
/* Schedules one more announcement, at least a second after the previous one. */
void gn_mdns_announce(struct gn_mdns *m, gn_time_us now);
/* Handles a datagram that was sent to the multicast group. */
void gn_mdns_receive(struct gn_mdns *m, const uint8_t *data, size_t len, gn_time_us now);
/* Writes the next event to `ev`. Call repeatedly until the type is GN_MDNS_NOTHING. */
void gn_mdns_step(struct gn_mdns *m, struct gn_mdns_event *ev, gn_time_us now);
gn_time_us gn_mdns_deadline(const struct gn_mdns *m);
/* Writes the goodbye packet that withdraws this node's records, and returns its length. */
size_t gn_mdns_goodbye(const struct gn_mdns *m, uint8_t out[GN_MDNS_PACKET_MAX]);

#endif
