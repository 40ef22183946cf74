/* transport/mainline/mainline_votes.c - the agreement on this node's public address. */
#include "transport/mainline/mainline_votes.h"

#include <string.h>

#include "transport/mainline/mainline_id.h"

static bool confirms(const struct gn_mainline_address *agreed, const struct gn_addr *addr)
{
    return agreed->ports_vary ? gn_addr_same_ip(&agreed->addr, addr) : gn_addr_eq(&agreed->addr, addr);
}

/* Returns the IP address that reaches the quorum first when the votes are read from the newest, or NULL. */
static const struct gn_addr *elect_ip(const struct gn_mainline_votes *v)
{
    for (size_t i = 0; i < v->len; i++) {
        unsigned count = 0;
        for (size_t j = 0; j <= i; j++)
            count += gn_addr_same_ip(&v->votes[i].addr, &v->votes[j].addr);
        if (count == GN_MAINLINE_QUORUM)
            return &v->votes[i].addr;
    }
    return NULL;
}

/* Reads the votes for `ip` from the newest, until a quorum of them has the same port or has different ports. Returns
 * false if neither happens. */
static bool elect_port(const struct gn_mainline_votes *v, struct gn_mainline_address *out, const struct gn_addr *ip)
{
    unsigned ports = 0;
    for (size_t i = 0; i < v->len; i++) {
        if (!gn_addr_same_ip(&v->votes[i].addr, ip))
            continue;
        unsigned count = 0;
        for (size_t j = 0; j <= i; j++)
            count += gn_addr_eq(&v->votes[i].addr, &v->votes[j].addr);
        ports += count == 1;
        *out = (struct gn_mainline_address){.addr = v->votes[i].addr, .ports_vary = ports == GN_MAINLINE_QUORUM};
        if (out->ports_vary || count == GN_MAINLINE_QUORUM)
            return true;
    }
    return false;
}

static void record(struct gn_mainline_votes *v, uint64_t network, const struct gn_addr *addr)
{
    size_t at = 0;
    while (at < v->len && v->votes[at].network != network)
        at++;
    if (confirms(&v->agreed, addr))
        v->doubt -= v->doubt > 0;
    else if (v->agreed.addr.family != GN_ADDR_NONE && (at == v->len || confirms(&v->agreed, &v->votes[at].addr)))
        v->doubt = GN_MAINLINE_QUORUM;
    if (at == GN_MAINLINE_VOTES_MAX)
        at--;
    else if (at == v->len)
        v->len++;
    memmove(&v->votes[1], &v->votes[0], at * sizeof v->votes[0]);
    v->votes[0] = (struct gn_mainline_vote){.network = network, .addr = *addr};
}

bool gn_mainline_votes_add(struct gn_mainline_votes *v, const struct gn_addr *by, const struct gn_addr *addr)
{
    struct gn_mainline_address elected;
    if (addr->family != by->family || !gn_mainline_id_is_public(addr))
        return false;
    record(v, gn_addr_wide_group(by), addr);
    const struct gn_addr *ip = elect_ip(v);
    if (!ip || !elect_port(v, &elected, ip))
        return false;
    if (elected.ports_vary == v->agreed.ports_vary && confirms(&v->agreed, &elected.addr))
        return false;
    v->agreed = elected;
    v->doubt = 0;
    /* Votes for an earlier address are dropped, so that their networks can raise the next doubt. */
    const size_t len = v->len;
    v->len = 0;
    for (size_t i = 0; i < len; i++)
        if (confirms(&elected, &v->votes[i].addr))
            v->votes[v->len++] = v->votes[i];
    return true;
}
