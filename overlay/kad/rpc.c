/* overlay/kad/rpc.c - sends queries, matches replies to them, and handles their timeouts. */
#include "overlay/kad/rpc.h"

#include "base/check.h"
#include "base/minmax.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/reach/probe.h"
#include "overlay/msg/msg.h"

#define CHUNK_CALLS 4U
#define SAMPLES_MIN 32U
/* The network is lossy if this percentage of round trips fails, which is just under 4% packet loss in each
 * direction. */
#define LOSSY_PERCENT 7U
/* The counts of replies and timeouts are halved after this many queries, so that old failures decay. */
#define RECENT_MAX 1024U
#define UNHEARD_MAX 16U /* More consecutive timeouts than this indicate a local outage instead of failed peers. */
/* Minimum time before the reply to a write counts as slow. A write has to wait for the peer's disk. */
#define SOFT_WRITE_US GN_MS(500)
/* Like SOFT_WRITE_US, for a write that is part of a lookup query. It is shorter, so that the lookup can move on. */
#define SOFT_LOOKUP_WRITE_US GN_MS(100)
#define SOFT_STREAM_US GN_MS(1500)
/* A reply counts as late after twice the query's soft timeout, but not before this time has passed. */
#define LATE_MIN_US GN_MS(300)
#define LATE_STREAM_US GN_MS(3000)
/* The extended timeout of a query on which a "not found" result or a needed copy depends. A saturated uplink can add
 * seconds to the round trip without warning. */
#define EXTENDED_US GN_SECONDS(4)
#define EXPIRED_MS 30000U
/* A new operation starts while fewer queries than ADMIT_CALLS are pending. The threshold rises by one for each
 * ADMIT_STEP_US that the operation has waited, up to ADMIT_CALLS_MAX. */
#define ADMIT_CALLS (GN_RPC_CALLS_MAX / 2U)
#define ADMIT_CALLS_MAX (GN_RPC_CALLS_MAX * 3U / 4U)
#define ADMIT_STEP_US GN_MS(4)
#define STALL_US GN_MS(500)    /* A timer that fires this late shows that the node was stalled. */
#define POSTPONE_US GN_MS(100) /* Time for reading the replies that arrived during a stall. */

void gn_rpc_init(struct gn_rpc *rpc, const struct gn_alloc *alloc)
{
    gn_slab_init(&rpc->calls, alloc, sizeof(struct gn_call), CHUNK_CALLS, GN_RPC_CALLS_MAX);
}

void gn_rpc_fini(struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->rpc.calls, &cursor)) != 0) {
        gn_rpc_end(k, gn_slab_get(&k->rpc.calls, h));
    }
    gn_slab_fini(&k->rpc.calls);
}

void gn_rpc_note_answer(struct gn_rpc *rpc)
{
    rpc->answered++;
    rpc->lookup_unanswered = false;
    if (rpc->unheard <= UNHEARD_MAX) {
        rpc->silent = (uint16_t)(rpc->silent + rpc->unheard);
    }
    rpc->unheard = 0;
    if (rpc->answered + rpc->silent >= RECENT_MAX) {
        rpc->answered /= 2U;
        rpc->silent /= 2U;
        rpc->lost /= 2U;
    }
}

void gn_rpc_note_lost(struct gn_rpc *rpc, unsigned silences)
{
    rpc->lost = (uint16_t)(rpc->lost + silences);
    rpc->silent = (uint16_t)(rpc->silent > silences ? rpc->silent - silences : 0U);
}

void gn_rpc_note_silence(struct gn_rpc *rpc)
{
    rpc->unheard = (uint16_t)(rpc->unheard + (rpc->unheard <= UNHEARD_MAX));
}

bool gn_rpc_was_lost(const struct gn_call *call, gn_time_us now)
{
    return call->again_us != 0 && gn_time_sub(now, call->sent_at) >= call->again_us + call->soft_us / 3U &&
           gn_rpc_sample_of(call, now) == 0;
}

gn_time_us gn_rpc_sample_of(const struct gn_call *call, gn_time_us now)
{
    const gn_time_us took = gn_time_sub(now, call->sent_at), since_resend = gn_time_sub(took, call->again_us);

    if (call->measured) {
        return took;
    }
    /* The reply may belong to either transmission (Karn), but the round trip is at least the time since the second.
     * Without this sample, a peer that has become slower than its soft timeout would never be measured again. */
    return call->read && since_resend > gn_time_max(call->soft_us, LATE_MIN_US) ? since_resend : 0;
}

gn_time_us gn_rpc_stretch(const struct gn_rpc *rpc, gn_time_us timeout)
{
    return gn_rtt_stretch(&rpc->path, timeout);
}

static void remember_expired(struct gn_kad *k, const struct gn_call *call)
{
    if (call->via != GN_VIA_DATAGRAM) {
        return;
    }
    k->rpc.expired[k->rpc.expired_next] =
        (struct gn_rpc_expired){.salt = (uint32_t)(call->txid >> 32U),
                                .sent_ms = (uint32_t)(call->sent_at / GN_MS(1)),
                                .peer = gn_load_u16(gn_book_get(k->book, call->to)->id.b),
                                .owner = call->why == GN_WHY_JOIN ? (uint8_t)GN_CALL_LOOKUP : call->purpose.owner,
                                .used = true};
    k->rpc.expired_next = (uint8_t)((k->rpc.expired_next + 1U) % GN_RPC_EXPIRED);
}

gn_time_us gn_rpc_take_expired(struct gn_kad *k, uint8_t *owner, uint64_t txid, const struct gn_id *from)
{
    for (unsigned i = 0; i < GN_RPC_EXPIRED; i++) {
        struct gn_rpc_expired *e = &k->rpc.expired[i];
        const uint32_t took_ms = (uint32_t)(k->now / GN_MS(1)) - e->sent_ms;

        if (e->used && e->salt == txid >> 32U && (e->peer == 0 || e->peer == gn_load_u16(from->b)) &&
            took_ms <= EXPIRED_MS) {
            e->used = false;
            *owner = e->owner;
            return GN_MS((gn_time_us)took_ms);
        }
    }
    return 0;
}

bool gn_rpc_is_high_churn(const struct gn_rpc *rpc)
{
    unsigned asked = (unsigned)rpc->answered + rpc->silent;

    return asked >= SAMPLES_MIN && rpc->silent * 10U > asked;
}

bool gn_rpc_is_lossy(const struct gn_rpc *rpc)
{
    return rpc->answered >= SAMPLES_MIN && rpc->lost * 100U > rpc->answered * LOSSY_PERCENT;
}

bool gn_rpc_is_shortage(enum gn_err err)
{
    return err == GN_E_FULL || err == GN_E_NO_MEMORY || err == GN_E_DESCRIPTORS;
}

bool gn_rpc_admits(const struct gn_rpc *rpc, gn_time_us waited)
{
    return gn_slab_len(&rpc->calls) < gn_min(ADMIT_CALLS + waited / ADMIT_STEP_US, ADMIT_CALLS_MAX);
}

static bool is_write(const struct gn_msg_query *q)
{
    return q->method == GN_MSG_PUT || q->method == GN_MSG_ADD_PROVIDER;
}

/* Returns true for a routine PING that maintains the routing table. Such a PING omits this node's contact, so that
 * it triggers no PING in return. */
static bool is_brief(const struct gn_call *call)
{
    return call->why == GN_WHY_LIVENESS || call->why == GN_WHY_SUSPECT || call->why == GN_WHY_CANDIDATE;
}

/* Adds the destination address to a query, and this node's external address if the peer cannot observe it. */
static void fill_address_fields(const struct gn_kad *k, const struct gn_call *call, struct gn_msg_query *q)
{
    const struct gn_addr *to = &gn_book_get(k->book, call->to)->addr;

    /* A write with a token omits the destination address to save space, because the lookup has verified that
     * address. A write that is part of a lookup query includes it, because the address may belong to a node that
     * forwards queries. */
    if (!is_write(q) || (q->flags & GN_MSG_LOOKS) != 0) {
        q->dialled = *to;
    }
    if (k->server && q->method != GN_MSG_PROBE_ME) {
        gn_probe_reached(k, &q->reached, to);
    }
}

static enum gn_err push_query(struct gn_kad *k, const struct gn_call *call, struct gn_msg_query *q)
{
    uint8_t small[GN_DATAGRAM_BODY_MAX];
    uint8_t *body = small;
    size_t cap = sizeof small;
    size_t len = 0;
    enum gn_err err = GN_OK;

    q->txid = call->txid;
    if (call->via == GN_VIA_DATAGRAM) {
        fill_address_fields(k, call, q);
    }
    if (call->via == GN_VIA_STREAM && q->record.len > 0) {
        cap = GN_MSG_QUERY_MAX;
        body = gn_alloc_zeroed(k->env->alloc, 1, cap); /* The buffer is temporary, because large values are rare. */
    }
    if (!body) {
        return GN_E_NO_MEMORY;
    }
    err = gn_msg_query_encode(body, &len, cap, q);
    if (err == GN_OK) {
        struct gn_effect fx = {.type = GN_FX_QUERY};

        fx.u.query.txid = call->txid;
        fx.u.query.to = *gn_book_get(k->book, call->to);
        fx.u.query.via = (enum gn_via)call->via;
        fx.u.query.why = (enum gn_query_why)call->why;
        fx.u.query.brief = is_brief(call);
        /* A PROBE_ME always carries this node's contact, even if the node is not a server yet. */
        fx.u.query.is_dial_back = call->why == GN_WHY_PROBE && q->method == GN_MSG_PING;
        fx.u.query.introduce = q->method == GN_MSG_PROBE_ME ||
                               (k->server && (!k->has_left || call->why == GN_WHY_LEAVE) && !fx.u.query.brief &&
                                !fx.u.query.is_dial_back && gn_probe_introduces(k, &fx.u.query.to.addr));
        fx.u.query.body = gn_slice_of(body, len);
        err = gn_outbox_push(k->out, &fx);
        k->counters->queries_for[call->why] += err == GN_OK;
        if (err == GN_OK && call->via == GN_VIA_DATAGRAM) {
            gn_pace_note(k, &fx.u.query.to.addr);
        }
        if (err == GN_OK && k->sent) {
            gn_recent_sends_note(k->sent, &fx.u.query.to.addr, k->now);
        }
    }
    if (body != small) {
        gn_alloc_free(k->env->alloc, body);
    }
    if (err == GN_E_FULL) {
        k->counters->outbox_full++;
    }
    return err;
}

static void set_soft_timeout(struct gn_kad *k, struct gn_call *call, const struct gn_msg_query *q)
{
    struct gn_rtt rtt = gn_rtt_of(gn_table_find(&k->table, &gn_book_get(k->book, call->to)->id).rtt);
    gn_time_us soft;

    call->first = rtt.srtt_us == 0;
    call->read = call->via == GN_VIA_DATAGRAM && !is_write(q);
    call->measured = call->read;
    if (call->via == GN_VIA_STREAM) {
        soft = gn_rpc_stretch(&k->rpc, SOFT_STREAM_US);
    } else {
        soft = call->first ? gn_rtt_first_soft(&k->first) : gn_rtt_soft(&rtt);
        if (call->first && k->rpc.path.srtt_us > soft) {
            soft = gn_time_min(k->rpc.path.srtt_us + k->rpc.path.srtt_us / 4U, GN_RTT_STRETCH_MAX_US);
        } else if (soft == GN_RTT_SOFT_MAX_US) { /* The routing table cannot store round-trip times above one second. */
            soft = gn_time_max(soft, gn_rpc_stretch(&k->rpc, soft) * 5U / 8U);
        }
        soft = k->tuning.slow_us != 0 ? k->tuning.slow_us : soft;
        if (is_write(q)) {
            soft = gn_time_max(soft, (q->flags & GN_MSG_LOOKS) != 0 ? SOFT_LOOKUP_WRITE_US : SOFT_WRITE_US);
        }
    }
    call->soft_us = (uint32_t)soft;
}

enum gn_err gn_rpc_send(struct gn_kad *k, uint32_t *call, gn_book_handle to, enum gn_via via, struct gn_msg_query *q,
                        struct gn_call_for purpose)
{
    /* The caller may have chosen the upper half of the txid, to salt the fingerprints in the query. The lower half
     * is the handle of the pending query. */
    uint64_t salt = q->txid >> 32U;
    void *object;
    enum gn_err err = gn_slab_take(&k->rpc.calls, call, &object);

    if (err != GN_OK) {
        return err;
    }
    struct gn_call *c = object;
    GN_CHECK(to != 0 && k->out != NULL); /* Queries may be sent only during a step. */
    gn_timer_init(&c->timer, GN_KAD_TIMER_CALL);
    GN_CHECK(purpose.why < GN_WHYS);
    c->txid = (salt != 0 ? salt : gn_rng_u32(k->env->rng)) << 32U | *call;
    c->sent_at = k->now;
    c->to = gn_book_hold(k->book, to);
    c->purpose = purpose;
    c->why = purpose.why;
    c->via = (uint8_t)via;
    set_soft_timeout(k, c, q);
    err = push_query(k, c, q);
    if (err != GN_OK) {
        gn_rpc_end(k, c);
        *call = 0;
        return err;
    }
    gn_timer_set(&k->timers, &c->timer, gn_time_add(k->now, c->soft_us));
    k->counters->queries_sent++;
    return GN_OK;
}

enum gn_err gn_rpc_resend(struct gn_kad *k, uint32_t call, struct gn_msg_query *q)
{
    struct gn_call *c = gn_rpc_get(k, call);

    if (!c) {
        return GN_E_NOT_FOUND;
    }
    c->measured = false; /* A reply could now belong to either transmission (Karn's algorithm). */
    c->again_us = (uint32_t)gn_time_sub(k->now, c->sent_at);
    k->counters->retransmits++;
    return push_query(k, c, q);
}

struct gn_call *gn_rpc_get(const struct gn_kad *k, uint32_t call)
{
    return gn_slab_get(&k->rpc.calls, call);
}

void gn_rpc_disown(struct gn_kad *k, uint32_t call)
{
    struct gn_call *c = gn_rpc_get(k, call);

    if (c) {
        c->purpose = (struct gn_call_for){.owner = GN_CALL_NO_OWNER};
    }
}

/* Returns the time after which a query is given up. It is recomputed at each stage, so a query benefits from
 * round-trip times that were measured after it was sent. */
static gn_time_us hard_timeout(struct gn_kad *k, const struct gn_call *call, bool lossy)
{
    const bool stream = call->via == GN_VIA_STREAM;
    const gn_time_us usual = stream ? GN_RTT_STREAM_US : lossy ? GN_RTT_LOSSY_US : GN_RTT_HARD_US;
    const struct gn_rtt peer = gn_rtt_of(gn_table_find(&k->table, &gn_book_get(k->book, call->to)->id).rtt);
    const gn_time_us hard = gn_time_max(gn_rpc_stretch(&k->rpc, usual), gn_rtt_stretch(&peer, usual));

    if (!stream && k->tuning.timeout_us != 0) {
        return k->tuning.timeout_us;
    }
    return call->extended ? gn_time_max(hard, EXTENDED_US) : hard;
}

bool gn_rpc_postpone(struct gn_kad *k, struct gn_call *call)
{
    if (call->postponed || gn_time_sub(k->now, call->timer.due_us) < STALL_US) {
        return false;
    }
    call->postponed = true;
    call->measured = false; /* The stall is not part of the round-trip time. */
    call->read = false;
    gn_timer_set(&k->timers, &call->timer, gn_time_add(k->now, POSTPONE_US));
    return true;
}

void gn_rpc_advance(struct gn_kad *k, struct gn_call *call)
{
    bool stream = call->via == GN_VIA_STREAM;
    bool lossy = !stream && gn_rpc_is_lossy(&k->rpc);
    gn_time_us hard = hard_timeout(k, call, lossy);
    gn_time_us next;

    GN_CHECK(call->stage != GN_CALL_DEAD);
    if (call->stage == GN_CALL_WAITING) {
        k->counters->timeouts_soft++;
        call->stage = GN_CALL_SLOW;
        next =
            stream ? gn_rpc_stretch(&k->rpc, LATE_STREAM_US) : gn_time_max(2U * (gn_time_us)call->soft_us, LATE_MIN_US);
    } else if (call->stage == GN_CALL_SLOW || gn_time_sub(k->now, call->sent_at) < hard) {
        call->stage = GN_CALL_LATE;
        next = lossy ? gn_time_sub(k->now, call->sent_at) + gn_time_max(call->soft_us, LATE_MIN_US) : hard;
    } else {
        if (call->purpose.owner != GN_CALL_PROVIDER) {
            k->counters->timeouts_hard++;
            gn_rpc_note_silence(&k->rpc);
            remember_expired(k, call);
        }
        call->stage = GN_CALL_DEAD;
        call->err = GN_E_TIMEOUT;
        return;
    }
    gn_timer_set(&k->timers, &call->timer, gn_time_add(call->sent_at, gn_time_min(next, hard)));
}

struct gn_call *gn_rpc_by_txid(const struct gn_kad *k, uint64_t txid)
{
    struct gn_call *c = gn_slab_get(&k->rpc.calls, (uint32_t)txid);

    return c && c->txid == txid ? c : NULL;
}

struct gn_call *gn_rpc_match(const struct gn_kad *k, uint64_t txid, const struct gn_id *from)
{
    struct gn_call *c = gn_rpc_by_txid(k, txid);

    if (!c) {
        return NULL;
    }
    const struct gn_id *wanted = &gn_book_get(k->book, c->to)->id;
    return gn_id_is_zero(wanted) || gn_id_eq(wanted, from) ? c : NULL;
}

void gn_rpc_end(struct gn_kad *k, struct gn_call *call)
{
    GN_CHECK(call->to != 0); /* A query must not be ended twice. */
    gn_timer_cancel(&k->timers, &call->timer);
    gn_book_drop(k->book, call->to);
    gn_book_drop(k->book, call->instead);
    (void)gn_slab_release(&k->rpc.calls, gn_slab_handle(call));
    /* Release unused memory, because most nodes have no pending queries most of the time. */
    gn_slab_trim(&k->rpc.calls);
}
