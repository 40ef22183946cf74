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

#define GN_ADDRS_MAX 64U

/* An address of an interface; port 0. */
struct gn_addrs_entry {
    struct gn_addr addr;
    bool is_routed; /* the default route of its family goes over this interface */
    bool is_weak;   /* IPv6, temporary or deprecated: it ends soon */
    bool is_inner;  /* a bridge to containers or virtual machines, or the end of one: no other node is there */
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
bool gn_addrs_has_way_out(const struct gn_addrs_entry *list, size_t len);

/* Equal as long as no node would dial another address: an address that is only confirmed for longer changes nothing,
 * nor does the bridge of a container that begins. */
uint64_t gn_addrs_digest(const struct gn_addrs_entry *list, size_t len);

#endif
