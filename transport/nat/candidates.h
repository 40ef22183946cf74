/* transport/nat/candidates.h - the candidate addresses and relays at which a node can be reached.
 *
 * The encoding is a version byte (1), followed by entries of the form kind u8 | length u8 | body. Unknown kinds are
 * skipped. See docs/protocol/connections.md, "How to reach a node".
 *   1 address  6 or 18 bytes: an address that can be dialled directly
 *   2 relay    id 32 | address 6 or 18: a relay at which the node has a reservation
 *   3 seen     6 or 18 bytes: the node's address as a relay sees it (hole punching only)
 *   4 search   turn u8, or empty: the node offers a port search (hole punching only)
 */
#ifndef GN_TRANSPORT_NAT_CANDIDATES_H
#define GN_TRANSPORT_NAT_CANDIDATES_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_NAT_CANDIDATES_ADDRS_MAX 8U
#define GN_NAT_CANDIDATES_RELAYS_MAX 4U
#define GN_NAT_CANDIDATES_SEEN_MAX 4U
#define GN_NAT_CANDIDATES_BYTES_MAX 480U

/* The salt of the mutable DHT record in which a node publishes its addresses and relays. */
#define GN_NAT_CANDIDATES_SALT "ghostnet/reach"

struct gn_nat_candidates {
    struct gn_addr addrs[GN_NAT_CANDIDATES_ADDRS_MAX];
    size_t addrs_len;
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX];
    size_t relays_len;
    /* The node's public addresses as its relays see them, newest last. */
    struct gn_addr seen[GN_NAT_CANDIDATES_SEEN_MAX];
    size_t seen_len;
    bool search;
    /* With `search`, 1 or 2 if the node also searches while the type of a NAT is unknown, and otherwise 0. If both NATs
     * look alike, the initiator holds the ports when its turn is 1. */
    uint8_t turn;
};

/* The mapping behaviour of a NAT (RFC 4787 section 4.1). */
enum gn_nat_candidates_port {
    /* The NAT's behaviour is unknown, because fewer than two public IPv4 addresses have been observed. */
    GN_NAT_CANDIDATES_PORT_UNKNOWN,
    GN_NAT_CANDIDATES_PORT_KEPT,    /* Endpoint-independent: all peers see the same port. */
    GN_NAT_CANDIDATES_PORT_CHANGES, /* Endpoint-dependent: each peer sees a different port. */
};
#define GN_NAT_CANDIDATES_PORTS 3U

/* Encodes the candidates into `out` and returns the length. */
size_t gn_nat_candidates_encode(uint8_t out[GN_NAT_CANDIDATES_BYTES_MAX], const struct gn_nat_candidates *w);
/* Decodes candidates, omitting unusable addresses and entries beyond the limits. Returns GN_E_VERSION or
 * GN_E_MALFORMED on failure. */
GN_MUST_CHECK enum gn_err gn_nat_candidates_decode(struct gn_nat_candidates *out, struct gn_slice bytes);

/* Selects up to `cap` addresses of the peer to probe during hole punching, and returns their number. The result
 * includes `seen`, which is the peer's address as the relay sees it, and other announced or predicted ports at that
 * IP address. The peer's private addresses are included only if `own` has the same public IP address. Other
 * addresses are ignored, because they could belong to an uninvolved host. */
size_t gn_nat_candidates_targets(struct gn_addr *out, size_t cap, const struct gn_nat_candidates *peer,
                                 const struct gn_addr *seen, const struct gn_addr *own);
/* Returns `seen`, unless the relay at `relay` is behind the peer's router. The result is then the address at which
 * another relay sees the peer, or else the peer's port at the relay's public address. The caller must limit the rate of
 * its probes to such an address. */
struct gn_addr gn_nat_candidates_outside(const struct gn_nat_candidates *peer, const struct gn_addr *seen,
                                         const struct gn_addr *relay);
/* Returns a public address of the peer that is not in the family of `seen`, or NULL. No relay has confirmed that
 * address, so the caller must limit the rate of its probes. */
const struct gn_addr *gn_nat_candidates_other_family(const struct gn_nat_candidates *peer, const struct gn_addr *seen);
/* Infers the NAT's mapping behaviour from w->seen. Sets `*step` to the port increment, or to 0 if ports are not
 * sequential. */
enum gn_nat_candidates_port gn_nat_candidates_port(const struct gn_nat_candidates *w, int *step);

/* The evidence that a node's NAT uses a different port for each destination, in ascending order. */
enum gn_nat_candidates_variation {
    GN_NAT_CANDIDATES_UNSEEN,   /* No relay sees the node at a public IPv4 address. */
    GN_NAT_CANDIDATES_STABLE,   /* All relays see the same port, or the only relay sees the node's own port. */
    GN_NAT_CANDIDATES_MAY_VARY, /* The only relay sees a translated port. */
    GN_NAT_CANDIDATES_VARIES,   /* Two relays see different ports. */
};
enum gn_nat_candidates_variation gn_nat_candidates_variation(const struct gn_nat_candidates *w);

#endif
