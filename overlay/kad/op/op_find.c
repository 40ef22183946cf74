/* overlay/kad/op/op_find.c - the operations that find nodes: FIND, PING and BOOTSTRAP. */
#include <string.h>

#include "overlay/kad/kad.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/table/failed_peers.h"
#include "overlay/kad/table/merge.h"
#include "overlay/msg/msg.h"

#define RETRY_FIRST_US GN_MS(500)
#define RETRY_CAP_US GN_SECONDS(4)
/* A peer is assumed to be in another partition if it returns more unknown neighbours than 1 / UNKNOWN_FRACTION of
 * the known neighbours. */
#define UNKNOWN_FRACTION 4U

/* ---- FIND: the k nodes closest to a target ---- */

static enum gn_err find_start(struct gn_kad *k, struct gn_op *op)
{
    gn_op_lookup_begin(k, op, GN_MSG_FIND_NODE, false);
    gn_op_advance(k, op);
    return GN_OK;
}

static void find_found(struct gn_kad *k, struct gn_op *op)
{
    const struct gn_lookup *l = &op->lookup;

    if (l->answers > 0) {
        gn_op_done(k, op, GN_OK);
    } else {
        gn_op_done(k, op, l->queries > 0 ? GN_E_TIMEOUT : GN_E_UNREACHABLE);
    }
}

const struct gn_op_hooks gn_op_find_hooks = {.start = find_start, .found = find_found, .has_lookup = true};

/* ---- PING, and BOOTSTRAP: one query to a given contact, then a lookup of our own id ---- */

/* Adds fingerprints of this node's closest contacts to the query, so that the reply omits them. */
static void mark_near(const struct gn_kad *k, struct gn_msg_query *q)
{
    struct gn_table_filter filter = {.target = &k->table.self, .which = GN_TABLE_ANY, .now = k->now};
    gn_book_handle near[GN_MSG_MARKS_MAX];
    size_t len = gn_table_closest(&k->table, near, GN_MSG_MARKS_MAX, &filter);

    for (size_t i = 0; i < len; i++) {
        q->marks[q->marks_len++] = gn_msg_mark(q->txid, gn_book_get(k->book, near[i]));
    }
}

static void fill_single_query(const struct gn_kad *k, const struct gn_op *op, struct gn_msg_query *q)
{
    memset(q, 0, sizeof *q);
    q->method = op->type == GN_CMD_PING ? GN_MSG_PING : GN_MSG_FIND_NODE;
    if (op->type == GN_CMD_BOOTSTRAP) {
        q->target = k->table.self;
    }
}

static enum gn_err send_single_query(struct gn_kad *k, struct gn_op *op)
{
    struct gn_msg_query q;
    struct gn_call_for purpose = {.owner = GN_CALL_PING, .why = op->why, .op = op->handle};

    fill_single_query(k, op, &q);
    if (op->single.is_check) {
        q.txid = (uint64_t)gn_rng_u32(k->env->rng) << 32U;
        mark_near(k, &q);
    }
    op->lookup.queries++;
    return gn_rpc_send(k, &op->single.call, op->single.contact, GN_VIA_DATAGRAM, &q, purpose);
}

static enum gn_err ping_start(struct gn_kad *k, struct gn_op *op)
{
    op->state = GN_OP_SINGLE;
    return send_single_query(k, op);
}

/* Retransmits a slow query once. A periodic check is not retransmitted, because it will be repeated anyway. */
static void on_slow(struct gn_kad *k, struct gn_op *op, const struct gn_call *call)
{
    struct gn_msg_query q;

    if (call->stage == GN_CALL_SLOW && !op->single.is_check) {
        fill_single_query(k, op, &q);
        /* If the retransmission fails, the original query is still pending. */
        (void)gn_rpc_resend(k, op->single.call, &q);
    }
}

static void ping_single(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                        const struct gn_msg_reply *reply)
{
    if (!call) {
        return;
    }
    if (reply) {
        op->lookup.answers = 1;
        op->single.rtt_us = gn_time_max(gn_time_sub(k->now, call->sent_at), 1);
        gn_op_done(k, op, GN_OK);
    } else if (op->single.call != 0) {
        on_slow(k, op, call);
    } else {
        op->lookup.timeouts = 1;
        gn_op_done(k, op, call->stage == GN_CALL_DEAD ? (enum gn_err)call->err : GN_E_MALFORMED);
    }
}

const struct gn_op_hooks gn_op_ping_hooks = {.start = ping_start, .single = ping_single};

/* ---- Bootstrap ---- */

static void retry_after_backoff(struct gn_kad *k, struct gn_op *op)
{
    gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, gn_backoff_next(&op->single.backoff, k->env->rng)));
}

static enum gn_err bootstrap_start(struct gn_kad *k, struct gn_op *op)
{
    op->state = GN_OP_SINGLE;
    op->target = k->table.self;
    gn_backoff_init(&op->single.backoff, RETRY_FIRST_US, RETRY_CAP_US);
    if (send_single_query(k, op) != GN_OK) {
        retry_after_backoff(k, op);
    }
    return GN_OK;
}

/* Returns true if the reply lists many neighbours that the routing table lacks. One or two could simply be new
 * nodes. */
static bool lists_unknown_neighbours(const struct gn_kad *k, const struct gn_msg_reply *reply)
{
    struct gn_table_filter filter = {.target = &k->table.self, .which = GN_TABLE_LIVE, .now = k->now};
    gn_book_handle near[GN_KAD_K];
    size_t len = gn_table_closest(&k->table, near, GN_KAD_K, &filter), found = 0;
    const struct gn_id *last = len == GN_KAD_K ? &gn_book_get(k->book, near[len - 1U])->id : NULL;

    for (size_t i = 0; i < reply->contacts_len; i++) {
        const struct gn_contact *c = &reply->contacts[i];

        found += (!last || gn_id_closer(&k->table.self, &c->id, last) < 0) && gn_table_wants(&k->table, c, k->now);
    }
    return found * UNKNOWN_FRACTION > len;
}

/* Handles the result of a check for a partition. Returns true if the operation has finished, because there was no
 * reply or the reply showed no unknown neighbours. */
static bool finish_peer_check(struct gn_kad *k, struct gn_op *op, const struct gn_msg_reply *reply)
{
    bool found_new = reply && lists_unknown_neighbours(k, reply);

    if (reply) {
        gn_lost_peers_checked(k, found_new);
    }
    for (size_t i = 0; reply && !found_new && i < reply->contacts_len; i++) {
        gn_candidates_offer(k, &reply->contacts[i], false);
    }
    if (found_new) {
        gn_failed_peers_fini(k); /* The recent timeouts were caused by a partition, so those peers may be alive. */
        gn_merge_note_rejoined(k);
    } else {
        gn_op_done(k, op, reply ? GN_OK : GN_E_TIMEOUT);
    }
    return !found_new;
}

/* Handles the reply or timeout of the first bootstrap query. `call` is NULL when the retry timer has fired. */
static void bootstrap_single(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                             const struct gn_msg_reply *reply)
{
    if (op->single.is_check && call && (reply || op->single.call == 0) && finish_peer_check(k, op, reply)) {
        return;
    }
    if (reply) {
        op->single.answered = true;
        gn_op_lookup_begin(k, op, GN_MSG_FIND_NODE, false);
        for (size_t i = 0; i < reply->contacts_len; i++) {
            gn_lookup_offer(k, &op->lookup, &reply->contacts[i]);
        }
        gn_op_advance(k, op);
    } else if (!call) {
        if (send_single_query(k, op) != GN_OK) {
            retry_after_backoff(k, op);
        }
    } else if (op->single.call != 0) {
        on_slow(k, op, call);
    } else {
        retry_after_backoff(k, op);
    }
}

static void bootstrap_found(struct gn_kad *k, struct gn_op *op)
{
    gn_op_done(k, op, GN_OK); /* The bootstrap succeeds even if only the bootstrap node replied. */
}

static bool bootstrap_has_result(const struct gn_op *op)
{
    return op->single.answered;
}

const struct gn_op_hooks gn_op_bootstrap_hooks = {
    .start = bootstrap_start,
    .single = bootstrap_single,
    .found = bootstrap_found,
    .has_result = bootstrap_has_result,
    .has_lookup = true,
};
