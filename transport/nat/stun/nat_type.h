/* transport/nat/stun/nat_type.h - what a NAT before us does with our port, from how peers see us (RFC 4787
 * section 4.1).
 *
 * Life: plain value, zeroed at the start. Threads: one owner. Purity: pure.
 *
 * Each sealed reply tells under which address its sender sees us. Those of four peers in different wide groups, heard
 * within a minute, make a result: one port for all of them, or one for each. The first result counts at once; three in
 * a row that say the other change it, since one peer may lie and a NAT may forget a mapping in between.
 */
#ifndef GN_TRANSPORT_NAT_STUN_NAT_TYPE_H
#define GN_TRANSPORT_NAT_STUN_NAT_TYPE_H

#include <stdbool.h>

#include "base/addr.h"
#include "base/time.h"

#define GN_NAT_TYPE_PEERS 4U
#define GN_NAT_TYPE_WINDOW GN_SECONDS(60)
#define GN_NAT_TYPE_AGREE 3U

enum gn_nat_mapping {
    GN_NAT_UNKNOWN,
    GN_NAT_INDEPENDENT, /* all see the same address and port: it can be told to others */
    GN_NAT_DEPENDENT,   /* each peer sees another one */
};

struct gn_nat_seen {
    uint64_t group; /* of the peer that says so: gn_addr_wide_group */
    struct gn_addr addr;
    gn_time_us at;
};

struct gn_nat_type {
    enum gn_nat_mapping mapping;
    struct gn_nat_seen last[GN_NAT_TYPE_PEERS]; /* what the last result was made of; family NONE: none yet */
    struct gn_nat_seen seen[GN_NAT_TYPE_PEERS]; /* of the next one */
    uint8_t seen_len;
    uint8_t against; /* results in a row that say the other */
};

/* A peer at `by` sees us at `addr`. Only IPv4 counts, and only what public peers say. */
void gn_nat_type_hear(struct gn_nat_type *t, const struct gn_addr *by, const struct gn_addr *addr, gn_time_us now);
/* Found out in another way, with servers of the owner's: counts at once, and until three results in a row say the
 * other. */
void gn_nat_type_set(struct gn_nat_type *t, enum gn_nat_mapping mapping, const struct gn_addr *seen, gn_time_us now);
/* Another network: nothing is known. */
void gn_nat_type_reset(struct gn_nat_type *t);

#endif
