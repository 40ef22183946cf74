/* transport/mainline/mainline_rpc.c - sends Mainline queries and matches their responses. */
#include "transport/mainline/mainline_rpc.h"

#include <string.h>

#include "base/check.h"

#define TIMEOUT GN_SECONDS(GN_MAINLINE_TIMEOUT_S)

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

static void remove_pending(struct gn_mainline_rpc *rpc, size_t at)
{
    memmove(&rpc->pending[at], &rpc->pending[at + 1], (--rpc->pending_len - at) * sizeof rpc->pending[0]);
}

static void learn(struct gn_mainline_rpc *rpc, const struct gn_krpc_response *r, const struct gn_addr *from,
                  gn_time_us now)
{
    struct gn_mainline_family *family = &rpc->families[gn_mainline_rpc_index(from->family)];
    const bool was_known = family->votes.agreed.addr.family != GN_ADDR_NONE;
    if (gn_mainline_votes_add(&family->votes, from, &r->seen_as)) {
        family->address_is_news = true;
        if (was_known)
            rpc->moved_at = now;
    }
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
    learn(rpc, r, from, now);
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
