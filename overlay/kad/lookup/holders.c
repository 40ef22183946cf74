/* overlay/kad/lookup/holders.c - selects the nodes that should store a value. */
#include "overlay/kad/lookup/holders.h"

#include <string.h>

#include "overlay/kad/kad.h"

/* The nodes that store a value should span at least this many /16 (IPv4) or /32 (IPv6) networks, if enough are
 * available. */
#define NETWORKS_MIN 6U

static bool is_new_network(const struct gn_kad *k, const struct gn_lookup *l, const uint8_t *slots, size_t len,
                           unsigned slot)
{
    uint64_t group = gn_addr_wide_group(&gn_book_get(k->book, l->nodes[slot].contact)->addr);

    for (size_t i = 0; i < len; i++) {
        if (gn_addr_wide_group(&gn_book_get(k->book, l->nodes[slots[i]].contact)->addr) == group) {
            return false;
        }
    }
    return true;
}

static unsigned count_new_networks(const struct gn_kad *k, const struct gn_lookup *l, const uint8_t *slots, size_t len)
{
    unsigned n = 0;

    for (size_t i = 0; i < len; i++) {
        n += is_new_network(k, l, slots, i, slots[i]);
    }
    return n;
}

/* Removes the surplus nodes (lookup.h) from `slots`, and returns the new length. */
static size_t remove_surplus(const struct gn_lookup *l, uint8_t *slots, size_t len)
{
    size_t kept = 0;

    for (size_t i = 0; i < len; i++) {
        if (!l->nodes[slots[i]].is_surplus) {
            slots[kept++] = slots[i];
        }
    }
    return kept;
}

size_t gn_holders_of(const struct gn_kad *k, const struct gn_lookup *l, uint8_t out[GN_HOLDERS_MAX])
{
    uint8_t all[GN_LOOKUP_NODES_WIDE];
    size_t len = gn_lookup_closest(l, all, GN_LOOKUP_NODES_WIDE);
    size_t wanted = k->tuning.replicas ? k->tuning.replicas : GN_KAD_K;
    size_t n = len < wanted ? len : wanted, end = n;
    uint32_t reach = gn_netsize_reach(&k->size, GN_HOLDERS_REGION_TENTHS);

    memcpy(out, all, n);
    if ((k->without & GN_WITHOUT_REGION) != 0 || k->tuning.replicas != 0) {
        return n;
    }
    /* Each surplus node among the closest is backed by one more node that is not surplus. */
    for (size_t i = 0; i < n; i++) {
        wanted += l->nodes[all[i]].is_surplus;
    }
    len = n + remove_surplus(l, all + n, len - n);
    while (end < len && (end < wanted || l->nodes[all[end]].distance < reach)) {
        end++;
    }
    /* If too many nodes are near the key, take the farthest of them, because the nodes of a Sybil attack would be
     * the closest. */
    for (size_t i = end - n > GN_HOLDERS_MAX - n ? end - (GN_HOLDERS_MAX - n) : n; i < end; i++) {
        out[n++] = all[i];
    }
    for (unsigned have = count_new_networks(k, l, out, n); end < len && n < GN_HOLDERS_MAX && have < NETWORKS_MIN;
         end++) {
        if (!k->all_private && is_new_network(k, l, out, n, all[end])) {
            out[n++] = all[end];
            have++;
        }
    }
    return n;
}
