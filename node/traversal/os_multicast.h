/* node/traversal/os_multicast.h - the interfaces of this machine, and a socket for Multicast DNS on one of them.
 *
 * Life: plain values; the caller closes the socket. Threads: any. Purity: system.
 */
#ifndef GN_NODE_TRAVERSAL_OS_MULTICAST_H
#define GN_NODE_TRAVERSAL_OS_MULTICAST_H

#include <net/if.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/addr.h"

#define GN_MULTICAST_LINKS_MAX 32U
#define GN_MULTICAST_ADDRS_MAX 8U

struct gn_multicast_addr {
    struct gn_addr addr; /* port 0 */
    unsigned prefix;     /* bits that all addresses of the link have in common */
};

/* An interface that is up and knows multicast; neither loopback nor a tunnel. */
struct gn_multicast_link {
    char name[IF_NAMESIZE];
    unsigned index;
    struct gn_multicast_addr addrs[GN_MULTICAST_ADDRS_MAX]; /* link-local IPv6 only if there are no others */
    size_t addrs_len;
};

/* Returns the number of interfaces. Interfaces without an address or with a public IPv4 address are left out. If there
 * are too many, the uplink comes first and the bridges of containers come last. */
size_t gn_multicast_links(struct gn_multicast_link out[GN_MULTICAST_LINKS_MAX]);
/* `addr` is in a network of this link. */
bool gn_multicast_is_on_link(const struct gn_multicast_link *link, const struct gn_addr *addr);

/* A socket that hears the group of Multicast DNS on this link and nothing else: other programs that do the same keep
 * what is theirs. Returns it, or -1 with errno. */
int gn_multicast_open(const struct gn_multicast_link *link, uint8_t family);
/* To the group. False: it was not sent. */
bool gn_multicast_send(int fd, const struct gn_multicast_link *link, uint8_t family, const uint8_t *data, size_t len);
/* The next datagram; 0 when there is none. `from_port` is the sender's. */
size_t gn_multicast_receive(int fd, uint8_t *out, size_t cap, uint16_t *from_port);

#endif
