/* node/host/addrs.h - finds this machine's addresses and chooses which of them to advertise to peers. */
#ifndef GN_NODE_HOST_ADDRS_H
#define GN_NODE_HOST_ADDRS_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "overlay/overlay.h"

#define GN_ADDRS_MAX 64U

/* One address of a network interface. The port is 0. */
struct gn_addrs_entry {
    struct gn_addr addr;
    bool is_routed;    /* True if the default route of the address's family uses this interface. */
    bool is_temporary; /* True for a temporary or deprecated IPv6 address, which expires soon. */
    bool is_virtual;   /* True for a bridge or other interface that leads only to containers or virtual machines. */
};

/* Fills `out` with the addresses of the interfaces and returns their number. Link-local IPv6 addresses are omitted,
 * because they are unusable without a zone. */
size_t gn_addrs_read(struct gn_addrs_entry out[GN_ADDRS_MAX]);

/* Fills `out` with at most `cap` addresses of one family, best first, and returns their number. Public addresses
 * precede private ones, stable addresses precede temporary ones, and the interface of the default route precedes
 * others, such as a VPN. Container bridges are omitted. Loopback is returned only if the family has no other
 * address. */
size_t gn_addrs_choose(struct gn_addr *out, size_t cap, const struct gn_addrs_entry *list, size_t len, uint8_t family);

/* Copies at most `cap` addresses to `out` in the order in which they are advertised, and returns their number.
 * Public IPv6, public IPv4, private IPv4 and private IPv6 addresses alternate, so that even a short list covers
 * every kind of network. Loopback is last. Addresses of the same kind keep their order. */
size_t gn_addrs_order(struct gn_addr *out, size_t cap, const struct gn_addr *addrs, size_t len);

/* Returns true if one of the addresses is on an interface with a default route. */
bool gn_addrs_has_default_route(const struct gn_addrs_entry *list, size_t len);

/* Returns a hash of the addresses that peers could use and of their routing. Loopback and virtual interfaces are
 * ignored, so starting a container does not change the hash. */
uint64_t gn_addrs_digest(const struct gn_addrs_entry *list, size_t len);

/* The addresses of one host. */
struct gn_addrs_self {
    struct gn_addr advertised[GN_SELF_ADDRS_MAX]; /* The addresses that are given to peers, best first. */
    struct gn_addr own[GN_SELF_ADDRS_MAX];        /* The addresses of the machine's interfaces, with the host's port. */
    /* External addresses. The first `announced_len` come from the settings, and the rest from gn_addrs_offer. */
    struct gn_addr outer[GN_SELF_OUTER_MAX];
    size_t advertised_len, own_len, outer_len, announced_len;
    struct gn_addr observed; /* The address at which most peers see the host. */
    uint8_t proved;          /* Bit i is set if a peer has confirmed that it can reach this host at outer[i]. */
    bool is_local;           /* True if the host listens only on loopback, or the machine has no default route. */
};

/* Reads the interfaces and recomputes `advertised`, `own` and `is_local` for sockets at the addresses in `bound`. */
void gn_addrs_refresh(struct gn_addrs_self *s, const struct gn_overlay *overlay, const struct gn_addr *bound,
                      size_t len);
/* Updates `observed` and `proved` from the overlay. Returns true if either field changed. */
bool gn_addrs_poll(struct gn_addrs_self *s, const struct gn_overlay *overlay);
/* Adds an external address. Returns GN_E_EXISTS if the address is listed already, or an error of gn_host_offer_addr. */
GN_MUST_CHECK enum gn_err gn_addrs_offer(struct gn_addrs_self *s, const struct gn_addr *addr);
/* Removes an address that gn_addrs_offer added. Returns false if there is no such address. */
bool gn_addrs_withdraw(struct gn_addrs_self *s, const struct gn_addr *addr);

#endif
