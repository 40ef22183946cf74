/* node/traversal/os_multicast.h - lists the interfaces that are suitable for mDNS, and opens mDNS sockets on them. */
#ifndef GN_NODE_TRAVERSAL_OS_MULTICAST_H
#define GN_NODE_TRAVERSAL_OS_MULTICAST_H

#include <net/if.h>
#include <stddef.h>

#include "base/addr.h"

#define GN_MULTICAST_LINKS_MAX 32U
#define GN_MULTICAST_ADDRS_MAX 8U

struct gn_multicast_addr {
    struct gn_addr addr; /* The interface's IP address. The port is 0. */
    unsigned prefix;     /* The length of the subnet prefix, in bits. */
};

/* An interface that is up and supports multicast. Loopback and point-to-point interfaces are excluded. */
struct gn_multicast_link {
    char name[IF_NAMESIZE];
    unsigned index;
    /* The interface's addresses. Link-local IPv6 addresses are included only if the interface has no other address. */
    struct gn_multicast_addr addrs[GN_MULTICAST_ADDRS_MAX];
    size_t addrs_len;
};

/* Fills `out` with the suitable interfaces and returns their number. Interfaces without an address or with a public
 * IPv4 address are omitted. If there are too many, the uplink is preferred and container bridges are dropped first. */
size_t gn_multicast_links(struct gn_multicast_link out[GN_MULTICAST_LINKS_MAX]);
/* Returns true if `addr` is in one of the interface's subnets. */
bool gn_multicast_is_on_link(const struct gn_multicast_link *link, const struct gn_addr *addr);

/* Opens a socket that receives only the mDNS multicast packets of one interface, and can coexist with other mDNS
 * programs. Returns the descriptor, which the caller closes, or -1 with errno set. */
int gn_multicast_open(const struct gn_multicast_link *link, uint8_t family);
/* Sends a datagram to the mDNS group. Returns false if it could not be sent. */
bool gn_multicast_send(int fd, const struct gn_multicast_link *link, uint8_t family, const uint8_t *data, size_t len);
/* Reads the next datagram and its source port. Returns its length, or 0 if no datagram is waiting. */
size_t gn_multicast_receive(int fd, uint8_t *out, size_t cap, uint16_t *from_port);

#endif
