/* sim/world/system/network.h - the sites of the virtual internet, and the routing of datagrams between machines.
 *
 * A site is a LAN with multicast, a router and an uplink. The router translates IPv4 addresses as sim/testbed/nat.h
 * describes, and is a stateful firewall for IPv6. A site without a NAT gives public addresses to its machines.
 */
#ifndef GN_SIM_WORLD_SYSTEM_NETWORK_H
#define GN_SIM_WORLD_SYSTEM_NETWORK_H

#include "base/list.h"
#include "base/slice.h"
#include "sim/testbed/nat.h"
#include "sim/world/system/machine.h"

#define SITES_MAX MACHINES_MAX
#define NETWORK_LAN_MTU 1500U
#define NETWORK_SEED_NAME "seed.example.org"
#define NETWORK_PODS_NAME "pods.example.org"
#define NETWORK_MAINLINE_NAME "dht.example.org" /* The resolver knows only these three names. */

enum families { FAMILY_V4 = 1, FAMILY_V6 = 2, FAMILY_BOTH = 3 };

struct packet {
    struct event arrival;
    struct gn_list_node node; /* For the receive queue of a socket. */
    struct gn_addr from, to;
    unsigned site;        /* The site at which the packet arrives next. */
    gn_time_us isolation; /* The end of the sender's isolation, or 0. */
    bool may_fragment;
    size_t len;
    uint8_t data[];
};

/* The plan sets these fields directly. Each `..._hits` pointer may be NULL; otherwise the network increments its target
 * for every packet that the setting drops. */
struct uplink {
    enum gn_nat_kind nat;
    bool nat_clashes; /* An unsolicited IPv4 packet takes the port away, as sim/testbed/nat.h describes. */
    bool nat_changes_ports;
    uint32_t nat_timeout_s, nat_rebind_us;
    uint32_t delay_ms; /* The one-way delay to the core of the internet. */
    uint32_t kbit;     /* The bandwidth in each direction. */
    uint32_t loss_ppm, mtu;
    bool down;
    enum gn_addr_family dead_family; /* The uplink drops this IP version, unless it is GN_ADDR_NONE. */
    uint64_t *loss_hits, *mtu_hits, *down_hits;
};

/* `deliver` receives every packet that reaches a machine, and takes the packet. */
void network_init(uint64_t seed, void (*deliver)(struct machine *m, struct packet *p));
void network_trace_packets(bool on);
struct uplink *network_uplink(unsigned site) __attribute__((returns_nonnull));
/* Drops all packets between the sites below `site` and the other sites, and counts them in `hits`. 0 ends the split. */
void network_split(unsigned site, uint64_t *hits);
bool network_is_split(void);
/* Connects the machine to a site. It keeps its addresses if only `families` changes. Packets for an address that it
 * loses are counted in `hits`, which may be NULL. */
void network_attach(struct machine *m, unsigned site, enum families families, uint64_t *hits);
/* Connects the machine to site 0 with this one address. Its packets reach every subnet of the site, and never leave. */
void network_attach_pod(struct machine *m, const struct gn_addr *addr);
/* Until the given time, the pod reaches only the pods whose isolation ends at the same time. With
 * GN_TIME_NEVER, the pod instead reaches all pods. */
void network_isolate_pod(const struct machine *m, gn_time_us until);
/* Gives the site a new public IPv4 address and IPv6 prefix, and clears its NAT. */
void network_renumber(unsigned site, uint64_t *hits);
unsigned network_site_of(const struct machine *m);
enum families network_families_of(const struct machine *m);
/* Sends a datagram. `from` must be an address of `m`. A `ttl` of 0 selects the default. */
void network_send(struct machine *m, const struct gn_addr *from, const struct gn_addr *to, struct gn_slice data,
                  unsigned ttl);
/* `inspect` sees every packet as a machine sends it. `receive` sees the packets that reach a public address outside all
 * sites, after their translation by the sender's router. */
void network_set_outside(void (*inspect)(const struct machine *m, const struct packet *p),
                         void (*receive)(const struct packet *p));
/* Replaces the uplinks and the core of the internet. `carry` takes each packet that leaves the router of site `from`,
 * and frees it or passes it to network_arrive. The packet's site is SITES_MAX if the packet cannot arrive anywhere. */
void network_set_carrier(void (*carry)(unsigned from, struct packet *p));
/* Takes `p`, which reaches the router of its site at the time `at`. GN_TIME_NEVER drops the packet. */
void network_arrive(struct packet *p, gn_time_us at);
/* Returns the number of packets that the routers have refused. */
uint64_t network_refused(void);
/* Sends a datagram, which may be fragmented, from an address outside all sites. It reaches the core of the internet
 * after `delay`. */
void network_send_from_outside(const struct gn_addr *from, const struct gn_addr *to, struct gn_slice data,
                               gn_time_us delay);

/* Points NETWORK_MAINLINE_NAME at an IPv4 and an IPv6 address. */
void network_publish_mainline(const struct gn_addr addrs[2]);
/* Points NETWORK_SEED_NAME at the current addresses of `m`. */
void network_publish_name(const struct machine *m);
/* Makes NETWORK_PODS_NAME follow the addresses of the first `count` machines. */
void network_publish_pods(unsigned count);
/* Makes each response for that name list only this many of the addresses, in rotation. */
void network_limit_responses(unsigned addrs);
/* Gives that name the one address of a load balancer in front of those pods. */
void network_balance_pods(const struct gn_addr *addr);
/* Fills `out` with the addresses of `name` that `m` can use. Returns their number, or -1 if the uplink is down. */
int network_resolve(const struct machine *m, struct gn_addr out[MACHINES_MAX], const char *name);

#endif
