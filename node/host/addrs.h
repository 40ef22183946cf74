/* node/host/addrs.h - the addresses of this machine, and which of them are worth telling others.
 *
 * Life: plain values. Threads: any. Purity: gn_addrs_read asks the system, the rest is pure.
 */
#ifndef GN_NODE_HOST_ADDRS_H
#define GN_NODE_HOST_ADDRS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "overlay/overlay.h"

#define GN_ADDRS_MAX 64U

/* An address of an interface; port 0. */
struct gn_addrs_entry {
    struct gn_addr addr;
    bool is_routed;    /* the default route of its family goes over this interface */
    bool is_temporary; /* IPv6, temporary or deprecated: it ends soon */
    bool is_virtual;   /* a bridge to containers or virtual machines, or the end of one: no other node is there */
};

/* Fills at most GN_ADDRS_MAX. Link-local addresses of IPv6 are left out: they need a zone. */
size_t gn_addrs_read(struct gn_addrs_entry out[GN_ADDRS_MAX]);

/* Fills at most cap addresses of one family, best first. Public addresses precede private ones, stable addresses
 * precede temporary ones, and the interface of the default route precedes others, such as a VPN. Container bridges are
 * left out. Loopback is returned only if the family has no other address. */
size_t gn_addrs_choose(struct gn_addr *out, size_t cap, const struct gn_addrs_entry *list, size_t len, uint8_t family);

/* Puts addresses of both families into the order in which they are handed out, and returns their number, at most cap.
 * Public IPv6, public IPv4, private IPv4 and private IPv6 addresses take turns, so that even a short list covers every
 * kind of network. Loopback is last. Addresses of the same kind keep their order. */
size_t gn_addrs_order(struct gn_addr *out, size_t cap, const struct gn_addr *addrs, size_t len);

/* Does a way lead out of the networks that these belong to? */
bool gn_addrs_has_default_route(const struct gn_addrs_entry *list, size_t len);

/* Equal as long as no node would dial another address: an address that is only confirmed for longer changes nothing,
 * nor does the bridge of a container that begins. */
uint64_t gn_addrs_digest(const struct gn_addrs_entry *list, size_t len);

/* The addresses of one host. */
struct gn_addrs_self {
    struct gn_addr advertised[GN_SELF_ADDRS_MAX]; /* The addresses that are given to peers, best first. */
    struct gn_addr own[GN_SELF_ADDRS_MAX];        /* The addresses of the machine's interfaces, with the host's port. */
    /* External addresses. The first `announced_len` come from the settings, and the rest from gn_addrs_offer. */
    struct gn_addr outer[GN_SELF_OUTER_MAX];
    size_t advertised_len, own_len, outer_len, announced_len;
    struct gn_addr observed; /* The address at which most peers see the host. */
    uint8_t proved;          /* Bit i is set if a dial-back has reached outer[i]. */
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
