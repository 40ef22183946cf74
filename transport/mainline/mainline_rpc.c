/* transport/mainline/mainline_rpc.c - sends Mainline queries and matches their responses. */
#include "transport/mainline/mainline_rpc.h"

#include <string.h>

#include "base/check.h"

#define TIMEOUT GN_SECONDS(GN_MAINLINE_TIMEOUT_S)
/* A node that polls four nodes in 20 s needs no additional query if one of them reports the address. */
#define VOTE_LASTS GN_SECONDS(18)

static size_t bytes_on_wire(const struct gn_addr *addr, size_t payload)
{
    return payload + (addr->family == GN_ADDR_V4 ? 28 : 48);
}

void gn_mainline_rpc_send(struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev, struct gn_krpc_query *q,
                          struct gn_mainline_pending pending, gn_time_us now)
{
    GN_CHECK(rpc->pending_len < GN_MAINLINE_PENDING_MAX);
    gn_rng_bytes(rpc->rng, q->transaction, sizeof q->transaction);
    memcpy(pending.transaction, q->transaction, sizeof q->transaction);
    pending.method = q->method;
    pending.sent_at = now;
    rpc->pending[rpc->pending_len++] = pending;
    gn_mainline_pace_sent(&rpc->pace, &pending.to, now);
    *ev = (struct gn_mainline_event){
        .type = GN_MAINLINE_SEND, .to = pending.to, .packet = gn_slice_of(rpc->packet, gn_krpc_write(rpc->packet, q))};
    rpc->stats.queries++;
    rpc->stats.bytes_sent += bytes_on_wire(&pending.to, ev->packet.len);
}

/* While no lookup may start, these queries must notice the end of an outage even if no voter responds. */
static const struct gn_addr *choose_voter(struct gn_mainline_rpc *rpc, const struct gn_mainline_votes *votes)
{
    const size_t voters = gn_mainline_votes_recent(votes);
    const bool is_starving = rpc->are_refreshes_paused && (voters == 0 || gn_rng_below(rpc->rng, 4) == 0);
    if (is_starving && rpc->bootstrap_len > 0 && (rpc->nodes.len == 0 || gn_rng_below(rpc->rng, 2) == 0))
        return &rpc->bootstrap[gn_rng_below(rpc->rng, rpc->bootstrap_len)];
    if (is_starving && rpc->nodes.len > 0)
        return &rpc->nodes.nodes[gn_rng_below(rpc->rng, rpc->nodes.len)].contact.addr;
    return voters > 0 ? &votes->votes[gn_rng_below(rpc->rng, voters)].by : NULL;
}

void gn_mainline_rpc_request_vote(struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev, gn_time_us now)
{
    for (struct gn_mainline_family *f = rpc->families; f < rpc->families + GN_MAINLINE_FAMILIES; f++) {
        uint8_t ids[2][GN_MAINLINE_ID];
        const bool is_due = f->needs_vote && f->vote_at <= now;
        f->needs_vote = false;
        const struct gn_addr *voter = is_due ? choose_voter(rpc, &f->votes) : NULL;
        if (!voter || !rpc->families[gn_mainline_rpc_index(voter->family)].enabled ||
            now < gn_mainline_pace_ready(&rpc->pace, voter))
            continue;
        gn_rng_bytes(rpc->rng, ids, sizeof ids);
        struct gn_krpc_query q = {
            .method = GN_KRPC_FIND_NODE, .id = ids[0], .target = ids[1], .want = GN_KRPC_WANT_NONE};
        gn_mainline_rpc_send(rpc, ev, &q, (struct gn_mainline_pending){.to = *voter}, now);
        f->vote_at = now + TIMEOUT;
        return;
    }
}

static void remove_pending(struct gn_mainline_rpc *rpc, size_t at)
{
    memmove(&rpc->pending[at], &rpc->pending[at + 1], (--rpc->pending_len - at) * sizeof rpc->pending[0]);
}

static void learn(struct gn_mainline_rpc *rpc, const struct gn_krpc_response *r,
                  const struct gn_mainline_pending *query, gn_time_us now)
{
    const struct gn_addr *from = &query->to;
    struct gn_mainline_family *family = &rpc->families[gn_mainline_rpc_index(from->family)];
    const bool was_known = family->votes.agreed.addr.family != GN_ADDR_NONE;
    struct gn_mainline_vote vote = {.by = *from, .addr = r->seen_as};
    family->responded_at = now;
    /* Most routers preserve the port, and hardly any chooses the swapped number. */
    vote.is_corrected = gn_mainline_votes_swap(vote.addr.port) == rpc->port;
    if (vote.is_corrected)
        vote.addr.port = rpc->port;
    if (gn_mainline_votes_add(&family->votes, &vote)) {
        family->address_is_news = true;
        if (was_known)
            rpc->moved_at = now;
    }
    /* uTorrent reports the address in its response to find_node, but not in its response to get. */
    if (gn_mainline_votes_confirm(&family->votes.agreed, &vote.addr))
        family->vote_at = now + VOTE_LASTS;
    else if (was_known)
        family->needs_vote = true;
    else if (query->method == GN_KRPC_GET && r->seen_as.family == GN_ADDR_NONE)
        family->votes.doubt = GN_MAINLINE_QUORUM;
    if (!r->is_error) {
        struct gn_mainline_contact contact = {.addr = *from};
        memcpy(contact.id, r->id, GN_MAINLINE_ID);
        gn_mainline_nodes_responded(&rpc->nodes, &contact);
    }
}

bool gn_mainline_rpc_receive(struct gn_mainline_rpc *rpc, struct gn_krpc_response *r, struct gn_mainline_pending *query,
                             struct gn_slice datagram, const struct gn_addr *from, gn_time_us now)
{
    if (rpc->pending_len == 0 || !gn_krpc_read(r, datagram))
        return false;
    size_t at = 0;
    while (at < rpc->pending_len && (!gn_addr_eq(&rpc->pending[at].to, from) ||
                                     memcmp(rpc->pending[at].transaction, r->transaction, GN_KRPC_TRANSACTION) != 0))
        at++;
    if (at == rpc->pending_len)
        return false;
    *query = rpc->pending[at];
    remove_pending(rpc, at);
    rpc->responded_at = now;
    rpc->stats.responses++;
    rpc->stats.errors += r->is_error;
    rpc->stats.bytes_received += bytes_on_wire(from, datagram.len);
    gn_mainline_pace_measure(&rpc->pace, gn_time_min(gn_time_sub(now, query->sent_at), TIMEOUT));
    learn(rpc, r, query, now);
    return true;
}

gn_time_us gn_mainline_rpc_expire(struct gn_mainline_rpc *rpc, gn_time_us now)
{
    while (rpc->pending_len > 0 && rpc->pending[0].sent_at + TIMEOUT <= now) {
        gn_mainline_nodes_timed_out(&rpc->nodes, &rpc->pending[0].to);
        rpc->stats.timeouts++;
        remove_pending(rpc, 0);
    }
    return rpc->pending_len ? rpc->pending[0].sent_at + TIMEOUT : GN_TIME_NEVER;
}

void gn_mainline_rpc_detach(struct gn_mainline_rpc *rpc, const struct gn_mainline_target *t)
{
    for (size_t i = 0; i < rpc->pending_len; i++)
        if (rpc->pending[i].target == t)
            rpc->pending[i].target = NULL;
}
