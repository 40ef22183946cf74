/* transport/mainline/mainline_votes.c - the agreement on this node's public address. */
#include "transport/mainline/mainline_votes.h"

#include <string.h>

#include "transport/mainline/mainline_id.h"

/* A router rarely chooses the swapped local port, so that port needs this many votes for each vote against it. */
#define SWAPPED_ODDS 8U

bool gn_mainline_votes_confirm(const struct gn_mainline_address *agreed, const struct gn_addr *addr)
{
    if (addr->family == GN_ADDR_NONE)
        return false;
    return gn_addr_same_ip(&agreed->second, addr) ||
           (agreed->ports_vary ? gn_addr_same_ip(&agreed->addr, addr) : gn_addr_eq(&agreed->addr, addr));
}

/* Counts the votes for the IP address of `ip` among the `len` newest votes. */
static unsigned count_votes(const struct gn_mainline_votes *v, const struct gn_addr *ip, size_t len)
{
    unsigned count = 0;
    for (size_t i = 0; i < len; i++)
        count += gn_addr_same_ip(&v->votes[i].addr, ip);
    return count;
}

/* Reads the votes from the newest, until a quorum for `ip` has the same port or has different ports. Returns the number
 * of votes that were read, or 0 if there is no such quorum. */
static size_t find_quorum(const struct gn_mainline_votes *v, struct gn_mainline_address *out, const struct gn_addr *ip)
{
    unsigned ports = 0;
    for (size_t i = 0; i < gn_mainline_votes_recent(v); i++) {
        if (!gn_addr_same_ip(&v->votes[i].addr, ip))
            continue;
        unsigned count = 0;
        for (size_t j = 0; j <= i; j++)
            count += gn_addr_eq(&v->votes[i].addr, &v->votes[j].addr);
        ports += count == 1;
        *out = (struct gn_mainline_address){.addr = v->votes[i].addr, .ports_vary = ports == GN_MAINLINE_QUORUM};
        if (out->ports_vary || count == GN_MAINLINE_QUORUM)
            return i + 1;
    }
    return 0;
}

static void record(struct gn_mainline_votes *v, const struct gn_mainline_vote *vote)
{
    size_t at = 0;
    while (at < v->len && gn_addr_wide_group(&v->votes[at].by) != gn_addr_wide_group(&vote->by))
        at++;
    if (gn_mainline_votes_confirm(&v->agreed, &vote->addr))
        v->doubt -= v->doubt > 0;
    else if (v->agreed.addr.family != GN_ADDR_NONE &&
             (at == v->len || gn_mainline_votes_confirm(&v->agreed, &v->votes[at].addr)))
        v->doubt = GN_MAINLINE_QUORUM;
    if (at == GN_MAINLINE_VOTES_MAX)
        at--;
    else if (at == v->len)
        v->len++;
    memmove(&v->votes[1], &v->votes[0], at * sizeof v->votes[0]);
    v->votes[0] = *vote;
}

/* The few nodes near a key can all swap the port's bytes, so all votes decide on the byte order. */
static void elect_byte_order(const struct gn_mainline_votes *v, struct gn_addr *addr)
{
    struct gn_addr swapped = *addr;
    int lead = 0;
    swapped.port = gn_mainline_votes_swap(addr->port);
    for (size_t i = 0; i < v->len; i++)
        lead += gn_addr_eq(&v->votes[i].addr, &swapped) - gn_addr_eq(&v->votes[i].addr, addr);
    if (lead > 0)
        *addr = swapped;
}

/* A quorum for another IP address shows a move if the agreed addresses got no vote meanwhile. If they got several
 * votes, the router uses two uplinks at the same time. */
static void elect(struct gn_mainline_votes *v, const struct gn_addr *ip)
{
    struct gn_mainline_address *agreed = &v->agreed, elected;
    const size_t len = find_quorum(v, &elected, ip);
    if (len == 0)
        return;
    elect_byte_order(v, &elected.addr);
    const unsigned rivals = count_votes(v, &agreed->addr, len) + count_votes(v, &agreed->second, len);
    if (gn_addr_same_ip(ip, &agreed->addr)) {
        elected.second = agreed->second;
        elected.second_varies = agreed->second_varies;
        if (!elected.ports_vary || !agreed->ports_vary)
            *agreed = elected;
    } else if (rivals == 0) {
        *agreed = elected;
    } else if (gn_addr_same_ip(ip, &agreed->second) ? !elected.ports_vary || !agreed->second_varies
                                                    : rivals > 1 && agreed->second.family == GN_ADDR_NONE) {
        agreed->second = elected.addr;
        agreed->second_varies = elected.ports_vary;
    }
}

/* A second uplink only gets probes, so two networks suffice. Unlike a move, it alternates with the agreed address. */
static void elect_rare_uplink(struct gn_mainline_votes *v, const struct gn_addr *addr)
{
    struct gn_mainline_address *agreed = &v->agreed;
    for (size_t i = 1; i < v->len && agreed->second.family == GN_ADDR_NONE && !gn_addr_same_ip(addr, &agreed->addr);
         i++)
        if (gn_addr_same_ip(&v->votes[i].addr, addr) && count_votes(v, &agreed->addr, i) >= GN_MAINLINE_QUORUM) {
            agreed->second = *addr;
            agreed->second_varies = v->votes[i].addr.port != addr->port;
        }
}

static void drop_unused_uplink(struct gn_mainline_votes *v)
{
    struct gn_mainline_address *agreed = &v->agreed;
    if (count_votes(v, &agreed->second, v->len) == 0)
        *agreed = (struct gn_mainline_address){.addr = agreed->addr, .ports_vary = agreed->ports_vary};
    else if (count_votes(v, &agreed->addr, gn_mainline_votes_recent(v)) == 0)
        *agreed = (struct gn_mainline_address){.addr = agreed->second, .ports_vary = agreed->second_varies};
}

struct gn_mainline_address gn_mainline_votes_result(const struct gn_mainline_votes *v)
{
    struct gn_mainline_address result = v->agreed;
    unsigned corrected = 0, against = 2; /* The first few voters can all swap the bytes. */
    for (size_t i = 0; i < v->len; i++)
        if (gn_addr_eq(&v->votes[i].addr, &result.addr))
            ++*(v->votes[i].is_corrected ? &corrected : &against);
    if (corrected > SWAPPED_ODDS * against)
        result.addr.port = gn_mainline_votes_swap(result.addr.port);
    return result;
}

bool gn_mainline_votes_add(struct gn_mainline_votes *v, const struct gn_mainline_vote *vote)
{
    const struct gn_mainline_address old = v->agreed;
    const uint16_t old_port = gn_mainline_votes_result(v).addr.port;
    const struct gn_addr *addr = &vote->addr;
    if (addr->family != vote->by.family || !gn_mainline_id_is_public(addr))
        return false;
    record(v, vote);
    drop_unused_uplink(v);
    elect(v, addr);
    elect_rare_uplink(v, addr);
    if (old.ports_vary == v->agreed.ports_vary && gn_addr_eq(&old.addr, &v->agreed.addr) &&
        gn_addr_eq(&old.second, &v->agreed.second) && old.second_varies == v->agreed.second_varies)
        return gn_mainline_votes_result(v).addr.port != old_port;
    v->doubt = 0;
    /* Votes for an earlier address are dropped, so that their networks can raise the next doubt. */
    const size_t len = v->len;
    v->len = 0;
    for (size_t i = 0; i < len; i++)
        if (gn_mainline_votes_confirm(&v->agreed, &v->votes[i].addr) ||
            !gn_mainline_votes_confirm(&old, &v->votes[i].addr))
            v->votes[v->len++] = v->votes[i];
    return true;
}
