/* overlay/kad/reach/probe_proofs.c - read-only access to the results of the reachability test. */
#include "overlay/kad/kad.h"
#include "overlay/kad/reach/probe.h"

bool gn_probe_is_inside(const struct gn_reach_probe *p, const struct gn_addr *addr)
{
    uint64_t (*const group_of)(const struct gn_addr *) = p->is_listed ? gn_addr_wide_group : gn_addr_group;

    for (size_t i = 0; p->own_private && addr->family == GN_ADDR_V6 && i < p->own_len; i++) {
        if (p->own[i].family == GN_ADDR_V6 && group_of(&p->own[i]) == group_of(addr)) {
            return true;
        }
    }
    return gn_addr_is_private(addr);
}

bool gn_probe_introduces(const struct gn_kad *k, const struct gn_addr *to)
{
    if (k->mode != GN_MODE_AUTO || !k->probe) {
        return true;
    }
    if (k->all_private) {
        return gn_probe_is_inside(k->probe, to) || k->probe->among_routed;
    }
    for (unsigned i = 0; i < GN_PROBE_PROOFS; i++) {
        if (gn_proof_holds(&k->probe->proofs[i]) && k->probe->proofs[i].addr.family == to->family) {
            return true;
        }
    }
    return false;
}

void gn_probe_reached(const struct gn_kad *k, struct gn_addr *out, const struct gn_addr *to)
{
    const struct gn_reach_probe *p = k->probe;

    out->family = GN_ADDR_NONE;
    if (!p || gn_proof_holds(&p->proofs[gn_probe_seen_at(to->family)])) {
        return;
    }
    for (unsigned i = GN_PROBE_SEEN; i < GN_PROBE_PROOFS; i++) {
        const struct gn_proof *a = &p->proofs[i];

        if (a->addr.family == to->family &&
            (gn_proof_holds(a) || (gn_addr_is_private(&a->addr) && gn_addr_is_private(to)))) {
            *out = a->addr;
            return;
        }
    }
}

bool gn_probe_is_public(const struct gn_kad *k)
{
    for (unsigned i = 0; k->probe && i < GN_PROBE_PROOFS; i++) {
        if (gn_proof_holds(&k->probe->proofs[i])) {
            return true;
        }
    }
    return k->probe && k->probe->is_used;
}

bool gn_probe_is_presumed(const struct gn_kad *k)
{
    for (unsigned i = 0; k->probe && i < GN_PROBE_PROOFS; i++) {
        if (k->probe->proofs[i].proved) {
            return false;
        }
    }
    return k->mode == GN_MODE_AUTO && k->server && !k->all_private;
}

bool gn_probe_is_translated(const struct gn_kad *k, uint8_t family)
{
    return k->probe && !k->probe->is_direct[gn_probe_seen_at(family)];
}

bool gn_probe_is_proved(const struct gn_kad *k, const struct gn_addr *addr)
{
    for (unsigned i = GN_PROBE_SEEN; k->probe && i < GN_PROBE_PROOFS; i++) {
        if (gn_proof_holds(&k->probe->proofs[i]) && gn_addr_eq(&k->probe->proofs[i].addr, addr)) {
            return true;
        }
    }
    return false;
}
