/* overlay/kad/reach/public_address.c - chooses the peers that are asked to confirm this node's public address. */
#include "overlay/kad/reach/public_address.h"

#include "overlay/kad/kad.h"
#include "overlay/kad/reach/probe.h"
#include "overlay/kad/table/candidates.h"

#define RECOUNT_US GN_MINUTES(1)
/* Number of peers that are pinged to confirm a new public address. It is one more than a majority needs, in case one
 * does not reply. */
#define ASKED (GN_OBSERVED_MIN + 1U)

static size_t pick_live_contacts(struct gn_kad *k, gn_book_handle out[GN_KAD_K])
{
    struct gn_id near;
    struct gn_table_filter filter = {.target = &near, .which = GN_TABLE_LIVE, .now = k->now};

    gn_rng_bytes(k->env->rng, near.b, sizeof near.b);
    return gn_table_closest(&k->table, out, GN_KAD_K, &filter);
}

/* Pings peers in distinct /16 or /32 networks other than `voter`, so that their replies report this node's address. */
static void ask_other_groups(struct gn_kad *k, uint64_t voter, uint8_t family)
{
    gn_book_handle live[GN_KAD_K];
    uint64_t groups[ASKED + 1U] = {voter};
    size_t len = pick_live_contacts(k, live);
    unsigned asked = 0;

    for (size_t i = 0; i < len && asked < ASKED; i++) {
        const struct gn_addr *addr = &gn_book_get(k->book, live[i])->addr;
        uint64_t group = gn_addr_wide_group(addr);
        bool is_new = addr->family == family;

        for (unsigned j = 0; j <= asked; j++) {
            is_new = is_new && groups[j] != group;
        }
        if (is_new && gn_candidates_ping(k, live[i], GN_WHY_CHECK)) {
            groups[++asked] = group;
        }
    }
}

void gn_public_address_heard(struct gn_kad *k, struct gn_observed *o, uint64_t voter, const struct gn_addr *addr)
{
    if (!k->all_private && gn_observed_differs(o, addr) &&
        gn_observed_recount(o, voter, gn_time_add(k->now, RECOUNT_US), k->now)) {
        ask_other_groups(k, voter, addr->family);
    }
    gn_observed_vote(o, voter, addr, k->now);
}

void gn_public_address_check(struct gn_kad *k, const struct gn_observed *o)
{
    gn_book_handle live[GN_KAD_K];

    if (o->majority.family == GN_ADDR_NONE || gn_addr_is_private(&o->majority) ||
        !gn_probe_is_translated(k, o->majority.family) ||
        gn_time_seconds(k->now) - k->table.heard_s < GN_PUBLIC_ADDRESS_SILENCE_S) {
        return;
    }
    if (pick_live_contacts(k, live) > 0) {
        /* If the ping cannot be sent, the next check tries again. */
        (void)gn_candidates_ping(k, live[0], GN_WHY_LIVENESS);
    }
}
