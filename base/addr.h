/* base/addr.h - an IP address with a UDP or TCP port, independent of the system's socket types.
 *
 * A struct gn_addr is a plain value that can be copied. All functions are thread-safe.
 */
#ifndef GN_BASE_ADDR_H
#define GN_BASE_ADDR_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/types.h>

#include "base/err.h"

/* Maximum size of an address in the wire format. */
#define GN_ADDR_WIRE_MAX 18U
/* Returns true if `a` and `b` have the same family and IP address. The ports are ignored. */
bool gn_addr_same_ip(const struct gn_addr *a, const struct gn_addr *b);
/* Encodes the IP address followed by the big-endian port. Returns the length, which is 6 for IPv4, 18 for IPv6 and 0
 * for GN_ADDR_NONE. */
size_t gn_addr_to_wire(uint8_t out[GN_ADDR_WIRE_MAX], const struct gn_addr *a);
/* Decodes the format of gn_addr_to_wire. An IPv4-mapped IPv6 address is converted to IPv4, so that it cannot bypass
 * checks on IPv4 addresses. Returns GN_E_INVALID unless `len` is 6 or 18. */
GN_MUST_CHECK enum gn_err gn_addr_from_wire(struct gn_addr *out, const uint8_t *data, size_t len);
/* Returns a number that identifies the address's subnet, which is its /24 for IPv4 or its /48 for IPv6. The code
 * calls such a subnet an address group, and uses it to limit the peers from one network. IPv4 and IPv6 subnets never
 * have the same number. */
uint64_t gn_addr_group(const struct gn_addr *a);
/* Converts an IPv6 subnet number from gn_addr_group to the next wider subnet: the /40 for a /48, and the /32 for a
 * /40. Returns 0 for any other subnet. Wider subnets are needed because one party can easily own many adjacent /48
 * prefixes. */
uint64_t gn_addr_group_wider(uint64_t group);
/* Returns a number that identifies one client. This is the entire address for IPv4, and the /64 for IPv6, because a
 * machine can use any address in its /64. */
uint64_t gn_addr_client(const struct gn_addr *a);
/* Returns a number that identifies the entire IP address. For IPv6 it is a hash, which an attacker can make collide. */
uint64_t gn_addr_host(const struct gn_addr *a);
/* Returns the number under which a limit counts the address. That is the subnet, because one attacker may own all of
 * it. In a network with a key, all peers are members, so each IP address counts separately. */
uint64_t gn_addr_limit_group(const struct gn_addr *a, bool has_network_key);
/* Returns a number that identifies the address's /16 for IPv4 or its /32 for IPv6. Peers that confirm that a node is
 * reachable must be in different networks of this size. */
uint64_t gn_addr_wide_group(const struct gn_addr *a);
/* Returns true for an address in 127.0.0.0/8 and for ::1. */
bool gn_addr_is_loopback(const struct gn_addr *a);
/* Returns true for an address in 240.0.0.0/4 other than the broadcast address. Only private networks route these. */
bool gn_addr_is_reserved(const struct gn_addr *a);
/* Returns true for an RFC 1918, RFC 6598 (100.64/10), reserved, link-local, unique local or loopback address. */
bool gn_addr_is_private(const struct gn_addr *a);
/* Returns true if `a` is private, or is in the subnet of one of this machine's addresses `own`. A neighbour on the LAN
 * may have a public IPv6 address. */
bool gn_addr_is_on_lan(const struct gn_addr *a, const struct gn_addr *own, size_t own_len);
/* Returns true if a peer at `source` can know that `offered` is reachable from this machine. Only a peer with a private
 * address can offer a private address, and only a peer on loopback can offer a loopback address. */
bool gn_addr_is_in_scope(const struct gn_addr *offered, const struct gn_addr *source);
/* Returns true if packets may be sent to the address. Returns false for port 0, and for unspecified, multicast,
 * broadcast and relayed addresses. Link-local IPv6 addresses are also unusable, because they need a zone
 * that struct gn_addr cannot hold. */
bool gn_addr_is_usable(const struct gn_addr *a);

/* Returns a pseudo-address for a path through a relay (transport/nat/relay/circuits.h), so that connection tables
 * can treat the path like any other address. The address is in the discard prefix 100::/64 (RFC 6666), and is
 * meaningful only within this process. `group` identifies the network of the peer behind the relay, and determines
 * the result of gn_addr_group. `number` identifies the path. */
struct gn_addr gn_addr_relayed(uint32_t group, uint32_t number);
/* Returns true if `a` is a pseudo-address from gn_addr_relayed. */
bool gn_addr_is_relayed(const struct gn_addr *a);
/* Returns the local pseudo-address that QUIC uses for the relayed path `a`. It differs from the local address of
 * every direct path. */
struct gn_addr gn_addr_relayed_local(const struct gn_addr *a);
/* Returns the `number` that was passed to gn_addr_relayed to create `a`. */
uint32_t gn_addr_relayed_number(const struct gn_addr *a);

#endif
