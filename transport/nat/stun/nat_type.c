#include "transport/nat/stun/nat_type.h"

#include <string.h>

void gn_nat_type_reset(struct gn_nat_type *t)
{
    memset(t, 0, sizeof *t);
}

/* Returns the largest number of peers that have reported the same address for this node. */
static unsigned count_agreeing(const struct gn_nat_seen seen[GN_NAT_TYPE_PEERS])
{
    unsigned most = 0;
    for (size_t i = 0; i < GN_NAT_TYPE_PEERS; i++) {
        unsigned same = 0;
        for (size_t j = 0; j < GN_NAT_TYPE_PEERS; j++)
            same += gn_addr_eq(&seen[i].addr, &seen[j].addr);
        most = same > most ? same : most;
    }
    return most;
}

static void update_mapping(struct gn_nat_type *t)
{
    const unsigned same = count_agreeing(t->seen);
    /* One peer may disagree, because it could be lying. */
    const enum gn_nat_mapping result = same + 1 >= GN_NAT_TYPE_PEERS ? GN_NAT_INDEPENDENT
                                       : same == 1                   ? GN_NAT_DEPENDENT
                                                                     : GN_NAT_UNKNOWN;
    memcpy(t->last, t->seen, sizeof t->last);
    t->seen_len = 0;
    if (result == t->mapping)
        t->against = 0;
    else if (result != GN_NAT_UNKNOWN && (t->mapping == GN_NAT_UNKNOWN || ++t->against == GN_NAT_TYPE_AGREE)) {
        t->mapping = result;
        t->against = 0;
    }
}

static void forget_old_sightings(struct gn_nat_type *t, uint64_t group, gn_time_us now)
{
    uint8_t len = 0;
    for (uint8_t i = 0; i < t->seen_len; i++)
        if (t->seen[i].group != group && gn_time_sub(now, t->seen[i].at) <= GN_NAT_TYPE_WINDOW)
            t->seen[len++] = t->seen[i];
    t->seen_len = len;
}

void gn_nat_type_hear(struct gn_nat_type *t, const struct gn_addr *by, const struct gn_addr *addr, gn_time_us now)
{
    if (by->family != GN_ADDR_V4 || addr->family != GN_ADDR_V4 || gn_addr_is_private(by) || gn_addr_is_private(addr))
        return;
    const uint64_t group = gn_addr_wide_group(by);
    forget_old_sightings(t, group, now);
    t->seen[t->seen_len++] = (struct gn_nat_seen){.group = group, .addr = *addr, .at = now};
    if (t->seen_len == GN_NAT_TYPE_PEERS)
        update_mapping(t);
}

void gn_nat_type_set(struct gn_nat_type *t, enum gn_nat_mapping mapping, const struct gn_addr *seen, gn_time_us now)
{
    t->mapping = mapping;
    t->against = 0;
    t->last[0] = (struct gn_nat_seen){.addr = *seen, .at = now};
}
