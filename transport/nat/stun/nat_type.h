/* transport/nat/stun/nat_type.h - infers the NAT's mapping behaviour (RFC 4787 section 4.1) from peers'
 * observations.
 *
 * Each sealed reply reports the address from which its query arrived. Four reports from different networks within a
 * minute give one result. The first result applies immediately. Changing it takes three contrary results in a row,
 * because a peer may lie and a NAT may drop a mapping.
 *
 * The caller owns the struct and zeroes it initially. Only one thread may use it at a time.
 */
#ifndef GN_TRANSPORT_NAT_STUN_NAT_TYPE_H
#define GN_TRANSPORT_NAT_STUN_NAT_TYPE_H

#include "base/addr.h"
#include "base/time.h"

#define GN_NAT_TYPE_PEERS 4U
#define GN_NAT_TYPE_WINDOW GN_SECONDS(60)
#define GN_NAT_TYPE_AGREE 3U

enum gn_nat_mapping {
    GN_NAT_UNKNOWN,
    GN_NAT_INDEPENDENT, /* Endpoint-independent mapping: all peers see the same address and port. */
    GN_NAT_DEPENDENT,   /* Endpoint-dependent mapping: each peer sees a different address or port. */
};

struct gn_nat_seen {
    uint64_t group; /* The reporting peer's network (gn_addr_wide_group). */
    struct gn_addr addr;
    gn_time_us at;
};

struct gn_nat_type {
    enum gn_nat_mapping mapping;
    /* The address reports from which the last result was computed. Their family is GN_ADDR_NONE before the first
     * result. */
    struct gn_nat_seen last[GN_NAT_TYPE_PEERS];
    struct gn_nat_seen seen[GN_NAT_TYPE_PEERS]; /* The address reports that have been collected for the next result. */
    uint8_t seen_len;
    uint8_t against; /* Number of consecutive results that contradict `mapping`. */
};

/* Records that the peer at `by` sees this node at `addr`. Only public IPv4 addresses are counted. */
void gn_nat_type_hear(struct gn_nat_type *t, const struct gn_addr *by, const struct gn_addr *addr, gn_time_us now);
/* Sets the NAT's mapping behaviour as STUN servers have determined it. `seen` is this node's public address. The
 * setting applies until three consecutive results from peers contradict it. */
void gn_nat_type_set(struct gn_nat_type *t, enum gn_nat_mapping mapping, const struct gn_addr *seen, gn_time_us now);
/* Discards all observations. Call this function after a network change. */
void gn_nat_type_reset(struct gn_nat_type *t);

#endif
