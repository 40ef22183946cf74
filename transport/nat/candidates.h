/* transport/nat/candidates.h - how a node can be reached: its addresses and its relays, as it tells others in a signed
 * record.
 *
 * Life: plain values. Threads: any. Purity: pure. Format: docs/reference/protocol.md, "How to reach a node":
 *   version 1 u8, then entries: kind u8 | length u8 | body; unknown kinds are skipped
 *     1 address  6 or 18 bytes, dialled directly      2 relay  id 32 | address 6 or 18
 *     3 seen     address 6 or 18: as a relay sees the node; only between two that open a path, as
 *     4 search   nothing: would look for a path among many ports
 * Where a relay is named the node holds a reservation there (transport/nat/relay/relay.h).
 */
#ifndef GN_TRANSPORT_NAT_CANDIDATES_H
#define GN_TRANSPORT_NAT_CANDIDATES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_NAT_CANDIDATES_ADDRS_MAX 8U
#define GN_NAT_CANDIDATES_RELAYS_MAX 4U
#define GN_NAT_CANDIDATES_SEEN_MAX 4U
#define GN_NAT_CANDIDATES_BYTES_MAX 480U

/* The salt of the mutable record that holds them; its owner is the node. */
#define GN_NAT_CANDIDATES_SALT "ghostnet/reach"

struct gn_nat_candidates {
    struct gn_addr addrs[GN_NAT_CANDIDATES_ADDRS_MAX];
    size_t addrs_len;
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX];
    size_t relays_len;
    struct gn_addr seen[GN_NAT_CANDIDATES_SEEN_MAX]; /* the latest last */
    size_t seen_len;
    bool search;
};

/* What a NAT does with the port, as different nodes see it. */
enum gn_nat_candidates_port {
    GN_NAT_CANDIDATES_PORT_UNKNOWN, /* fewer than two have told */
    GN_NAT_CANDIDATES_PORT_KEPT,    /* one for all */
    GN_NAT_CANDIDATES_PORT_CHANGES, /* another one for each */
};
#define GN_NAT_CANDIDATES_PORTS 3U

/* Returns the length. */
size_t gn_nat_candidates_encode(uint8_t out[GN_NAT_CANDIDATES_BYTES_MAX], const struct gn_nat_candidates *w);
/* Addresses that no packet may be sent to are left out, and what is beyond the limits. VERSION. MALFORMED. */
GN_MUST_CHECK enum gn_err gn_nat_candidates_decode(struct gn_nat_candidates *out, struct gn_slice bytes);

/* Which addresses of a peer probes may go to, as it tells them: `seen`, where a relay has its connection; other ports
 * of that host, those that its NAT is likely to give next among them; private ones if we (`own`) are seen at the same
 * address. Any other address that it names may be a host that knows nothing of it. Returns how many of cap. */
size_t gn_nat_candidates_targets(struct gn_addr *out, size_t cap, const struct gn_nat_candidates *peer,
                                 const struct gn_addr *seen, const struct gn_addr *own);
/* From `seen`. Fills *step: by how much the port has grown from one to the next, 0: it does not say. */
enum gn_nat_candidates_port gn_nat_candidates_port(const struct gn_nat_candidates *w, int *step);

#endif
