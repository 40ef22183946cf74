/* overlay/kad/op/op.c - the DHT operations: first the behaviour of each kind, then the life cycle that all kinds share.
 */
#include "overlay/kad/op/op.h"

#include <string.h>

#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/lookup/holders.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/publish/region.h"
#include "overlay/kad/server/server.h"
#include "overlay/kad/table/failed_peers.h"
#include "overlay/kad/table/merge.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/record.h"

/* An operation's assessment of the value in a lookup reply. */
enum gn_op_value {
    GN_OP_VALUE_NONE,
    GN_OP_VALUE_GOOD,
    GN_OP_VALUE_INVALID, /* The reply is malformed or contains an invalid record. */
    GN_OP_VALUE_BIG,     /* The value is too large for a datagram and must be requested on a stream. */
};

struct gn_op_kind {
    enum gn_err (*start)(struct gn_kad *k, struct gn_op *op);
    enum gn_op_value (*value)(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply);
    /* Called after the node in `slot` has replied to the lookup. May be NULL. */
    void (*answered)(struct gn_kad *k, struct gn_op *op, unsigned slot);
    /* Returns true if the lookup may finish early. Called after each reply and timeout. May be NULL. */
    bool (*is_enough)(const struct gn_op *op);
    void (*found)(struct gn_kad *k, struct gn_op *op); /* Called when the lookup has finished. */
    void (*local)(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer);
    void (*single)(struct gn_kad *k, struct gn_op *op, const struct gn_call *call, const struct gn_msg_reply *reply);
    /* Returns true if the operation succeeds when it reaches its deadline. */
    bool (*has_result)(const struct gn_op *op);
    bool has_lookup; /* The DONE event lists the closest nodes. */
};

static bool are_acks_enough(const struct gn_kad *k, const struct gn_op *op);
static bool needs_more_copies(const struct gn_kad *k, const struct gn_op *op, size_t copies);
static void report_copies(struct gn_kad *k, struct gn_op *op, bool finished);
static struct gn_op *op_get(const struct gn_kad *k, uint32_t handle);
static void op_emit(struct gn_kad *k, const struct gn_op *op, struct gn_op_event *event);
static void op_report_done(struct gn_kad *k, struct gn_op *op, enum gn_err err);
static void op_done(struct gn_kad *k, struct gn_op *op, enum gn_err err);
static enum gn_err op_set_record(struct gn_kad *k, struct gn_op *op, struct gn_slice record);
static void op_begin_lookup(struct gn_kad *k, struct gn_op *op, uint8_t method, bool want_token);
static bool op_widen_lookup(struct gn_kad *k, struct gn_op *op);
static void op_restart_lookup(struct gn_kad *k, struct gn_op *op);
static void op_advance(struct gn_kad *k, struct gn_op *op);
static void op_await_capacity(struct gn_kad *k, struct gn_op *op);

/* ---- FIND: the k nodes closest to a target ---- */

static enum gn_err find_start(struct gn_kad *k, struct gn_op *op)
{
    op_begin_lookup(k, op, GN_MSG_FIND_NODE, false);
    op_advance(k, op);
    return GN_OK;
}

static void find_found(struct gn_kad *k, struct gn_op *op)
{
    const struct gn_lookup *l = &op->lookup;

    if (l->answers > 0) {
        op_done(k, op, GN_OK);
    } else {
        op_done(k, op, l->queries > 0 ? GN_E_TIMEOUT : GN_E_UNREACHABLE);
    }
}

static const struct gn_op_kind op_find_kind = {.start = find_start, .found = find_found, .has_lookup = true};

/* ---- PING, and BOOTSTRAP: one query to a given contact, then a lookup of our own id ---- */

#define RETRY_FIRST_US GN_MS(500)
#define RETRY_CAP_US GN_SECONDS(4)
/* A peer is assumed to be in another partition if it returns more unknown neighbours than 1 / UNKNOWN_FRACTION of
 * the known neighbours. */
#define UNKNOWN_FRACTION 4U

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
        op_done(k, op, GN_OK);
    } else if (op->single.call != 0) {
        on_slow(k, op, call);
    } else {
        op->lookup.timeouts = 1;
        op_done(k, op, call->stage == GN_CALL_DEAD ? (enum gn_err)call->err : GN_E_MALFORMED);
    }
}

static const struct gn_op_kind op_ping_kind = {.start = ping_start, .single = ping_single};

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
        op_done(k, op, reply ? GN_OK : GN_E_TIMEOUT);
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
        op_begin_lookup(k, op, GN_MSG_FIND_NODE, false);
        for (size_t i = 0; i < reply->contacts_len; i++) {
            gn_lookup_offer(k, &op->lookup, &reply->contacts[i]);
        }
        op_advance(k, op);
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
    op_done(k, op, GN_OK); /* The bootstrap succeeds even if only the bootstrap node replied. */
}

static bool bootstrap_has_result(const struct gn_op *op)
{
    return op->single.answered;
}

static const struct gn_op_kind op_bootstrap_kind = {
    .start = bootstrap_start,
    .single = bootstrap_single,
    .found = bootstrap_found,
    .has_result = bootstrap_has_result,
    .has_lookup = true,
};

/* ---- REPUBLISH ----
 *
 * The operation waits until the publisher has attempted every owned record. A timeout or cancellation ends only the
 * wait, and the publisher continues.
 */

static enum gn_err republish_start(struct gn_kad *k, struct gn_op *op)
{
    op->state = GN_OP_ROUND;
    if (op->flags & GN_CMDF_HAND_OVER) {
        gn_publish_hand_over(k->publish, k->has_left, k->now);
    } else {
        gn_publish_all(k->publish, k->now);
    }
    return GN_OK;
}

static const struct gn_op_kind op_republish_kind = {.start = republish_start};

void gn_op_settle_round(struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = op_get(k, h);

        if (op->state == GN_OP_ROUND) {
            op_done(k, op, GN_OK);
        }
    }
}

/* ---- The write phase: one write to each holder and to the local store ---- */

static bool is_put_pending(const struct gn_lookup_node *n)
{
    return n->holds == GN_LOOKUP_TOKEN_ASKED || n->holds == GN_LOOKUP_PUT_SENT || n->holds == GN_LOOKUP_PUT_DEFERRED;
}

static void count_stored(struct gn_kad *k, struct gn_op *op, const struct gn_contact *by)
{
    struct gn_op_event event = {.type = GN_OPEV_STORED, .stored_by = *by};

    op->write.stored++;
    op_emit(k, op, &event);
}

static enum gn_err put_result(const struct gn_op *op)
{
    bool cas = (op->flags & GN_CMDF_CAS) != 0;

    if (op->write.conflicts > 0 && (op->write.stored == 0 || (cas && op->write.conflicts >= op->write.stored))) {
        return GN_E_CONFLICT;
    }
    if (op->write.stored > 0) {
        return GN_OK;
    }
    if (op->refusal != GN_OK) {
        return (enum gn_err)op->refusal;
    }
    return op->lookup.queries > 0 ? GN_E_TIMEOUT : GN_E_UNREACHABLE;
}

/* Returns true if the publisher's local copy is not durable yet. The operation must wait, so that an acknowledged
 * write survives a crash. */
static bool is_keeping(const struct gn_kad *k, struct gn_op *op)
{
    op->local.awaits_keep = (op->flags & GN_CMDF_KEEP) != 0 && gn_publish_is_keeping(k->publish, op->kind, &op->target);
    return op->local.awaits_keep;
}

/* Passes the record to the publisher after a compare-and-set, whose outcome depends on the versions that other nodes
 * store. */
static enum gn_err keep_after_cas(struct gn_kad *k, struct gn_op *op)
{
    struct gn_slice record = gn_slice_of(op->record, op->record_len);
    struct gn_record r;
    enum gn_err err = gn_record_decode(&r, record, k->env->crypto);

    GN_CHECK(err == GN_OK);
    op->local.cas_kept = true;
    return gn_publish_keep(k->publish, k->out, record, r.expiry, k->now, k->wall);
}

/* Returns true if at least one node has stored the record, and the only pending writes are overdue lookup queries
 * that carry the record. */
static bool are_others_late(const struct gn_op *op)
{
    return op->write.pending == 0 && (op->write.stored > 0 || op->local.counts_as_copy) &&
           gn_lookup_is_writing_late(&op->lookup);
}

/* Returns true if the write can be reported as done without waiting for the slowest quarter of the storing nodes.
 * This is not allowed for a compare-and-set or near a Sybil cluster. */
static bool are_acks_enough(const struct gn_kad *k, const struct gn_op *op)
{
    bool may = op->write.ticket == 0 && op->id != 0 && !op->sybil.crowded && (op->flags & GN_CMDF_CAS) == 0 &&
               (k->without & GN_WITHOUT_OPTIMISM) == 0;

    if (!may || op->write.conflicts > 0 || op->local.keep_err != GN_OK) {
        return false;
    }
    return (are_others_late(op) && !needs_more_copies(k, op, (size_t)op->write.remote + op->write.full)) ||
           (op->write.holders >= (k->tuning.replicas ? k->tuning.replicas : GN_KAD_K) &&
            op->write.stored * 100U >= op->write.holders * GN_OP_ENOUGH_PERCENT && op->write.stored >= op->replies_min);
}

/* Returns the number of pending writes, including lookup queries that carry the record. */
static unsigned count_open_puts(const struct gn_op *op)
{
    return op->write.pending + op->lookup.writing;
}

/* Returns true if the count of pending writes matches the states of the shortlist entries. */
static bool puts_are_sound(const struct gn_op *op)
{
    unsigned pending = 0;
    for (unsigned i = 0; i < op->lookup.len; i++) {
        pending += is_put_pending(&op->lookup.nodes[op->lookup.order[i]]);
    }
    return pending == op->write.pending;
}

static void end_if_settled(struct gn_kad *k, struct gn_op *op)
{
    GN_CHECK_SLOW(puts_are_sound(op));
    if (op->state != GN_OP_STORE || op->local.pending || (count_open_puts(op) > 0 && !are_acks_enough(k, op)) ||
        is_keeping(k, op)) {
        return;
    }
    if (op->write.used_region && op->write.stored * 100U < op->write.holders * GN_OP_ENOUGH_PERCENT) {
        op_restart_lookup(k, op);
        return;
    }
    if (op->local.counts_as_copy && op->local.keep_err == GN_OK) {
        count_stored(k, op, &(struct gn_contact){.id = k->table.self, .addr = k->addr});
    }
    op->local.counts_as_copy = false;
    if (count_open_puts(op) > 0) {
        report_copies(k, op, false);
        op_report_done(k, op, GN_OK);
        return;
    }
    enum gn_err err = put_result(op);
    if (err == GN_OK && (op->flags & GN_CMDF_CAS) && (op->flags & GN_CMDF_KEEP) && !op->local.cas_kept) {
        err = keep_after_cas(k, op);
        if (err == GN_OK && is_keeping(k, op)) {
            return;
        }
    }
    op_done(k, op, op->local.keep_err != GN_OK ? (enum gn_err)op->local.keep_err : err);
}

static void settle_holder(struct gn_op *op, struct gn_lookup_node *n)
{
    GN_CHECK(op->write.pending > 0);
    GN_CHECK_SLOW(is_put_pending(n));
    n->holds = GN_LOOKUP_SETTLED;
    n->call = 0;
    op->write.pending--;
}

static void count_missed_holder(struct gn_op *op, struct gn_lookup_node *n)
{
    op->write.missed++;
    settle_holder(op, n);
}

/* Handles a write that could not be sent. After a shortage of this node's own resources, the write stays pending. */
static void handle_unsent_write(struct gn_kad *k, struct gn_op *op, struct gn_lookup_node *n, enum gn_err err)
{
    if (gn_rpc_is_shortage(err)) {
        n->holds = GN_LOOKUP_PUT_DEFERRED;
        n->call = 0;
        op_await_capacity(k, op);
    } else {
        op->refusal = (uint8_t)err;
        count_missed_holder(op, n);
    }
}

/* Returns true if `copies` is less than half of the number of other nodes that should store a record. That number is
 * derived from the routing table, because a lookup during an outage finds too few nodes. */
static bool are_too_few(const struct gn_kad *k, size_t copies)
{
    const size_t replicas = k->tuning.replicas ? k->tuning.replicas : GN_KAD_K;

    return copies == 0 || 2U * copies < (k->table.len < replicas ? k->table.len : replicas);
}

/* Returns true if this node should store the record itself, because it is among the k closest nodes or close enough
 * to the key. */
static bool is_local_holder(const struct gn_kad *k, const struct gn_op *op)
{
    const struct gn_lookup *l = &op->lookup;
    uint8_t slots[GN_KAD_K];
    size_t len = gn_lookup_closest(l, slots, GN_KAD_K);
    uint32_t distance = gn_load_u32(k->table.self.b) ^ gn_load_u32(op->target.b);

    if (!k->server || op->write.ticket != 0 || op->type == GN_CMD_GET) {
        return false;
    }
    return len < GN_KAD_K || distance < l->goal.reach ||
           gn_id_closer(&op->target, &k->table.self, &gn_book_get(k->book, l->nodes[slots[len - 1U]].contact)->id) < 0;
}

/* Returns true if a caller's put must wait for slow nodes, because the `copies` on other nodes are too few for the
 * network or for the caller. An isolated node does not wait. */
static bool needs_more_copies(const struct gn_kad *k, const struct gn_op *op, size_t copies)
{
    if (op->type != GN_CMD_PUT || op->id == 0 || op->reported || op->write.ticket != 0 || k->rpc.lookup_unanswered) {
        return false;
    }
    return are_too_few(k, copies) || (copies < op->replies_min && copies + is_local_holder(k, op) < op->replies_min);
}

/* Reports to the publisher whether enough nodes store the record. This happens when the caller gets its result,
 * because the node may be stopped right afterwards, and again when the last write has finished. */
static void report_copies(struct gn_kad *k, struct gn_op *op, bool finished)
{
    const struct gn_op_write *w = &op->write;
    const bool most_missed = finished && 2U * (w->missed + w->pending) > w->holders;
    /* A retry does not help if the other nodes are full, or if this node knows no peer. */
    const bool retries =
        k->table.len > 0 && (most_missed || w->remote == 0 || are_too_few(k, (size_t)w->remote + w->full));

    gn_publish_note_copies(k->publish, op->kind, &op->target, !most_missed && !are_too_few(k, w->remote));
    if (w->remote == 0 && op->lookup.answers == 0) {
        gn_publish_await_peer(k->publish);
    }
    if (retries && !w->flagged) {
        gn_publish_note_under_replicated(k->publish, op->kind, &op->target, k->now);
        op->write.flagged = true;
    }
}

/* ---- Writes to other nodes ---- */

#define RESUMED_WRITES_MAX 2U

static void fill_put(const struct gn_op *op, unsigned slot, struct gn_msg_query *q)
{
    memset(q, 0, sizeof *q);
    q->method = op->kind == GN_RECORD_PROVIDER ? GN_MSG_ADD_PROVIDER : GN_MSG_PUT;
    q->target = op->target;
    GN_CHECK(op->lookup.tokens != NULL);
    memcpy(q->token, op->lookup.tokens[slot], sizeof q->token);
    q->record = gn_slice_of(op->record, op->record_len);
    q->has_cas = (op->flags & GN_CMDF_CAS) != 0 && op->type == GN_CMD_PUT;
    q->cas_seq = op->write.cas_seq;
}

static void fill_token(const struct gn_op *op, struct gn_msg_query *q)
{
    memset(q, 0, sizeof *q);
    q->method = GN_MSG_FIND_NODE;
    q->flags = GN_MSG_WANT_TOKEN | GN_MSG_NO_CONTACTS;
    q->target = op->target;
}

static enum gn_err store_send(struct gn_kad *k, struct gn_op *op, unsigned slot, struct gn_msg_query *q)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];
    struct gn_call_for purpose = {.owner = GN_CALL_STORE, .slot = (uint8_t)slot, .why = op->why, .op = op->handle};
    enum gn_err err = gn_rpc_send(k, &n->call, n->contact, n->by_stream ? GN_VIA_STREAM : GN_VIA_DATAGRAM, q, purpose);

    if (err == GN_OK) {
        op->lookup.queries++;
    }
    return err;
}

/* Requests a write token. Tokens are bound to their transport, so a write on a stream needs a token from a stream. */
static enum gn_err request_token(struct gn_kad *k, struct gn_op *op, unsigned slot)
{
    struct gn_msg_query q;

    fill_token(op, &q);
    op->lookup.nodes[slot].holds = GN_LOOKUP_TOKEN_ASKED;
    return store_send(k, op, slot, &q);
}

static enum gn_err send_put(struct gn_kad *k, struct gn_op *op, unsigned slot)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];
    struct gn_msg_query q;

    fill_put(op, slot, &q);
    n->holds = GN_LOOKUP_PUT_SENT;
    enum gn_err err = store_send(k, op, slot, &q);
    if (err == GN_E_LIMIT && !n->by_stream) {
        n->by_stream = true;
        err = request_token(k, op, slot);
    }
    return err;
}

static void start_write(struct gn_kad *k, struct gn_op *op, unsigned slot)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];

    GN_CHECK(!is_put_pending(n)); /* Each node has at most one pending write. */
    op->write.pending++;
    gn_rpc_disown(k, n->call);
    n->call = 0;
    n->by_stream = false;
    n->resent = false;
    enum gn_err err = n->has_token ? send_put(k, op, slot) : request_token(k, op, slot);
    if (err != GN_OK) {
        handle_unsent_write(k, op, n, err);
    }
}

/* Sends a few of the deferred writes. Each reply releases more, so the rate follows the capacity that becomes free. */
static void resume_writes(struct gn_kad *k, struct gn_op *op)
{
    unsigned resumed = 0;

    for (unsigned i = 0; op->write.pending > 0 && i < op->lookup.len; i++) {
        const unsigned slot = op->lookup.order[i];
        struct gn_lookup_node *n = &op->lookup.nodes[slot];

        if (n->holds != GN_LOOKUP_PUT_DEFERRED) {
            continue;
        }
        if (resumed++ == RESUMED_WRITES_MAX) {
            op_await_capacity(k, op);
            return;
        }
        enum gn_err err = n->has_token && !n->by_stream ? send_put(k, op, slot) : request_token(k, op, slot);
        if (err != GN_OK) {
            handle_unsent_write(k, op, n, err);
        }
    }
}

static void count_put_reply(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply)
{
    const struct gn_lookup_node *n = &op->lookup.nodes[slot];

    if (reply->status == GN_MSG_OK) {
        const struct gn_contact *holder = gn_book_get(k->book, n->contact);

        op->write.left_lan = op->write.left_lan || !gn_publish_is_on_lan(k->publish, &holder->addr);
        op->write.remote++;
        count_stored(k, op, holder);
    } else if (reply->status == GN_MSG_STALE || reply->status == GN_MSG_CONFLICT) {
        op->write.remote++;
        op->write.conflicts++;
    } else {
        op->refusal = (uint8_t)gn_msg_status_err(reply->status);
        op->write.missed = (uint8_t)(op->write.missed + (reply->status == GN_MSG_BUSY));
        op->write.full = (uint8_t)(op->write.full + (reply->status == GN_MSG_QUOTA));
    }
}

/* Handles the write status in a lookup reply, if the query carried the record. `reply` is NULL if it was invalid.
 * Returns true if the node does not support writes during a lookup. */
static bool handle_lookup_write_reply(struct gn_kad *k, struct gn_op *op, unsigned slot,
                                      const struct gn_msg_reply *reply)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];

    if (!gn_lookup_end_write(&op->lookup, slot) || (reply && reply->status == GN_MSG_UNPROVED)) {
        return false; /* Treat the reply as an ordinary lookup reply. If it has a token, a separate write follows. */
    }
    if (reply && reply->status == GN_MSG_BAD_TOKEN) {
        return true;
    }
    n->holds = GN_LOOKUP_SETTLED;
    if (reply) {
        count_put_reply(k, op, slot, reply);
    } else {
        op->refusal = GN_E_MALFORMED;
    }
    return false;
}

static void op_store_replied(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];
    enum gn_err err = GN_OK;

    GN_CHECK_SLOW(is_put_pending(n));
    op->lookup.answers++;
    if (!reply) {
        op->refusal = GN_E_MALFORMED;
        settle_holder(op, n);
    } else if (n->holds == GN_LOOKUP_TOKEN_ASKED && reply->has_token) {
        gn_lookup_set_token(k, &op->lookup, slot, reply->token);
        err = n->has_token ? send_put(k, op, slot) : GN_E_NO_MEMORY;
    } else if (reply->status == GN_MSG_BAD_TOKEN && !n->token_renewed) {
        n->token_renewed = true; /* This node's address or client key may have changed since the token was issued. */
        err = request_token(k, op, slot);
    } else if (reply->status == GN_MSG_TOO_BIG && !n->by_stream) {
        n->by_stream = true;
        err = request_token(k, op, slot);
    } else if (n->holds == GN_LOOKUP_TOKEN_ASKED) {
        op->refusal = GN_E_REFUSED; /* The node did not issue a write token. */
        settle_holder(op, n);
    } else {
        count_put_reply(k, op, slot, reply);
        settle_holder(op, n);
    }
    if (err != GN_OK) {
        handle_unsent_write(k, op, n, err);
    } else if (op->awaits_capacity) {
        resume_writes(k, op);
    }
    end_if_settled(k, op);
}

static void op_store_stalled(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_call *call)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];
    struct gn_msg_query q;

    bool repeats = call->stage == GN_CALL_SLOW || (call->stage == GN_CALL_LATE && gn_rpc_is_lossy(&k->rpc));

    if (call->stage != GN_CALL_DEAD && needs_more_copies(k, op, (size_t)op->write.remote + op->write.full)) {
        gn_rpc_get(k, n->call)->extended = true;
    }
    if (repeats && call->via == GN_VIA_DATAGRAM) {
        if (n->holds == GN_LOOKUP_TOKEN_ASKED) {
            fill_token(op, &q);
        } else {
            fill_put(op, slot, &q);
        }
        /* Repeating the write is safe, because the same record with the same token is idempotent. */
        (void)gn_rpc_resend(k, n->call, &q);
    } else if (call->stage == GN_CALL_DEAD) {
        bool too_long = call->err == GN_E_LIMIT && !n->by_stream;

        n->by_stream = n->by_stream || too_long;
        op->lookup.timeouts++;
        if (too_long) {
            enum gn_err err = request_token(k, op, slot);

            if (err != GN_OK) {
                handle_unsent_write(k, op, n, err);
            }
        } else {
            count_missed_holder(op, n);
        }
        end_if_settled(k, op);
    }
}

/* ---- The local store ---- */

/* Sends a request to the local store, and saves its number in op->req. Returns GN_E_FULL or GN_E_NO_MEMORY on
 * failure. */
static enum gn_err op_request_store(struct gn_kad *k, struct gn_op *op, struct gn_store_request *request)
{
    struct gn_effect fx = {.type = GN_FX_STORE};

    k->next_req = (k->next_req + 1U) & GN_REQ_NUMBER_MAX;
    request->req = GN_REQ_MAKE(GN_REQ_CORE, k->next_req);
    request->wall = k->wall;
    fx.u.store = *request;
    enum gn_err err = gn_outbox_push(k->out, &fx);
    op->req = err == GN_OK ? request->req : 0;
    return err;
}

void gn_op_kept(struct gn_kad *k, uint8_t kind, const struct gn_id *target, enum gn_err err)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = op_get(k, h);

        if ((op->flags & GN_CMDF_KEEP) && op->kind == kind && gn_id_eq(&op->target, target)) {
            op->local.keep_err = (uint8_t)err;
        }
    }
}

void gn_op_settle_kept(struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = op_get(k, h);

        if (op->local.awaits_keep) {
            end_if_settled(k, op);
        }
    }
}

/* Sends a request to read or write the operation's record in the local store. */
static enum gn_err op_request_local(struct gn_kad *k, struct gn_op *op, enum gn_store_op what)
{
    struct gn_store_request request = {.op = what, .limit = 1};
    struct gn_store_entry *e = &request.entry;
    struct gn_slice record = gn_slice_of(op->record, op->record_len);
    struct gn_record r;
    enum gn_err err = gn_record_decode(&r, record, k->env->crypto);

    GN_CHECK(err == GN_OK);
    e->kind = op->kind;
    e->target = op->target;
    if (op->kind == GN_RECORD_PROVIDER) {
        e->sub = r.owner;
    }
    if (what == GN_STORE_PUT) {
        e->seq = r.seq;
        e->expires_at = gn_record_expiry(&r, k->wall);
        e->stored_at = k->wall;
        e->record = record;
    }
    return op_request_store(k, op, &request);
}

static void start_local_write(struct gn_kad *k, struct gn_op *op)
{
    if (gn_publish_owns(k->publish, op->kind, &op->target)) {
        op->local.counts_as_copy = true;
        return;
    }
    op->local.compared = false;
    op->local.pending = op_request_local(k, op, GN_STORE_GET) == GN_OK;
}

/* Returns true if the operation's record may replace the locally stored record, by the rules that a remote node
 * applies. Sets `same` if the store already has an equivalent record. */
static bool may_replace(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer, bool *same)
{
    bool held = answer->err == GN_OK && answer->entries_len > 0;
    bool cas = (op->flags & GN_CMDF_CAS) != 0;
    struct gn_record ours;
    struct gn_record theirs;

    *same = false;
    if (!held || gn_record_decode(&theirs, answer->entries[0].record, k->env->crypto) != GN_OK) {
        return !cas || op->write.cas_seq == 0;
    }
    enum gn_err err = gn_record_decode(&ours, gn_slice_of(op->record, op->record_len), k->env->crypto);
    GN_CHECK(err == GN_OK);
    int order = gn_record_compare(&ours, &theirs, k->env->crypto);
    *same = order == 0 || (order < 0 && op->kind == GN_RECORD_IMMUTABLE);
    return order > 0 && (!cas || theirs.seq == op->write.cas_seq);
}

static void op_store_local(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    bool same = false;

    if (!op->local.pending) {
        return;
    }
    if (!op->local.compared && answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        /* The record that could not be read may be newer, so it is not overwritten. */
        op->refusal = (uint8_t)answer->err;
    } else if (!op->local.compared) {
        bool wins = may_replace(k, op, answer, &same);

        op->local.compared = true;
        if (wins && op_request_local(k, op, GN_STORE_PUT) == GN_OK) {
            return; /* The next store response reports the result of the write. */
        }
        if (!wins && !same) {
            op->write.conflicts++;
        }
    } else {
        same = answer->err == GN_OK;
        op->refusal = same ? op->refusal : (uint8_t)answer->err;
    }
    op->local.pending = false;
    if (same) {
        count_stored(k, op, &(struct gn_contact){.id = k->table.self, .addr = k->addr});
    }
    end_if_settled(k, op);
}

/* ---- Starting the writes ---- */

/* Starts a write to each node that should store the record and has not been sent it yet. */
static void op_store_begin(struct gn_kad *k, struct gn_op *op)
{
    uint8_t slots[GN_HOLDERS_MAX];
    size_t n = gn_holders_of(k, &op->lookup, slots);

    GN_CHECK(op->state == GN_OP_LOOKUP && op->record != NULL);
    op->state = GN_OP_STORE;
    op->write.holders = (uint8_t)n;
    if (is_local_holder(k, op)) {
        start_local_write(k, op);
    }
    for (size_t i = 0; i < n; i++) {
        if (op->lookup.nodes[slots[i]].holds == GN_LOOKUP_HOLDS_UNKNOWN) {
            start_write(k, op, slots[i]);
        }
    }
    end_if_settled(k, op);
}

/* Returns true if writes may start before the lookup has finished. A compare-and-set or a fixed number of replicas
 * rules this out. */
static bool may_write_early(const struct gn_kad *k, const struct gn_op *op)
{
    return (op->flags & GN_CMDF_CAS) == 0 && (k->without & GN_WITHOUT_OPTIMISM) == 0 && k->tuning.replicas == 0;
}

/* Writes the record to a node that has just replied to the running lookup, if the node is very likely to be among
 * those that store it. */
static void op_store_early(struct gn_kad *k, struct gn_op *op, unsigned slot)
{
    const struct gn_lookup_node *n = &op->lookup.nodes[slot];

    if (may_write_early(k, op) && n->has_token && n->holds == GN_LOOKUP_HOLDS_UNKNOWN &&
        (n->distance < op->lookup.goal.writes || n->distance < gn_netsize_reach(&k->size, GN_OP_EARLY_TENTHS))) {
        start_write(k, op, slot);
    }
}

/* Starts the read repair, which writes the best record to those of the k closest nodes that have an older record or
 * none. */
static void op_repair_begin(struct gn_kad *k, struct gn_op *op)
{
    uint8_t slots[GN_KAD_K];
    size_t n = gn_lookup_closest(&op->lookup, slots, GN_KAD_K);

    GN_CHECK(op->reported && op->record != NULL); /* The caller does not wait for the read repair. */
    op->state = GN_OP_STORE;
    for (size_t i = 0; i < n; i++) {
        const struct gn_lookup_node *node = &op->lookup.nodes[slots[i]];

        if (node->holds == GN_LOOKUP_HOLDS_OLDER || node->holds == GN_LOOKUP_HOLDS_NOTHING) {
            start_write(k, op, slots[i]);
        }
    }
    end_if_settled(k, op);
}

/* ---- GET ----
 *
 * A GET of an immutable record finishes with the first valid copy. A GET of a mutable record compares several
 * copies, reports the newest, and then repairs outdated holders in the background.
 */

#define LOCAL_WAIT_US GN_MS(50)

/* Records a read error of the local store, so that it is not reported as "not found". `answer` is NULL if the store
 * was too slow. */
static void op_note_local(struct gn_op *op, const struct gn_store_answer *answer)
{
    bool failed = answer && answer->err != GN_OK && answer->err != GN_E_NOT_FOUND;

    op->refusal = failed ? (uint8_t)answer->err : GN_OK;
}

/* Returns the error for a read that found nothing. The result is GN_E_NOT_FOUND only if the local store and the
 * closest nodes were able to check. */
static enum gn_err op_not_found_error(const struct gn_op *op)
{
    const struct gn_lookup *l = &op->lookup;

    if (op->refusal != GN_OK) {
        return (enum gn_err)op->refusal;
    }
    if (l->answers > 0) {
        return gn_lookup_is_unsure(l) ? GN_E_AGAIN : GN_E_NOT_FOUND;
    }
    return l->queries > 0 ? GN_E_TIMEOUT : GN_E_UNREACHABLE;
}

/* ---- Comparing copies ---- */

static void report_record(struct gn_kad *k, struct gn_op *op, struct gn_slice record)
{
    struct gn_op_event event = {.type = GN_OPEV_RECORD, .record = record};

    op_emit(k, op, &event);
}

static bool is_best(const struct gn_op *op, struct gn_slice bytes)
{
    return op->record && gn_slice_eq(gn_slice_of(op->record, op->record_len), bytes);
}

/* Marks the nodes that had the best record as outdated, because a newer record has been found. */
static void outdate_nodes(struct gn_lookup *l)
{
    for (unsigned i = 0; i < l->len; i++) {
        struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (n->holds == GN_LOOKUP_HOLDS_BEST) {
            n->holds = GN_LOOKUP_HOLDS_OLDER;
        }
    }
}

/* Saves and reports a valid record if it is newer than the best so far. Returns true in that case. */
static bool accept_if_better(struct gn_kad *k, struct gn_op *op, const struct gn_record *r, struct gn_slice bytes)
{
    struct gn_record best;

    if (op->record) {
        enum gn_err err = gn_record_decode(&best, gn_slice_of(op->record, op->record_len), k->env->crypto);

        GN_CHECK(err == GN_OK);
        if (gn_record_compare(r, &best, k->env->crypto) <= 0) {
            return false;
        }
    }
    if (op_set_record(k, op, bytes) != GN_OK) {
        op->refusal = GN_E_NO_MEMORY; /* The record exists, so the result must not be "not found". */
        return false;
    }
    outdate_nodes(&op->lookup);
    report_record(k, op, bytes);
    return true;
}

/* Validates a copy of the record, and sets `holds` for the node that returned it. The errors are those of
 * gn_record_open. */
static enum gn_err accept_found_record(struct gn_kad *k, struct gn_op *op, struct gn_slice bytes, uint8_t *holds)
{
    struct gn_record r;

    *holds = GN_LOOKUP_HOLDS_BEST;
    if (!is_best(op, bytes)) {
        enum gn_err err = gn_record_open(&r, bytes, op->kind, &op->target, k->env->crypto, k->wall);

        if (err != GN_OK) {
            *holds = GN_LOOKUP_HOLDS_UNKNOWN;
            return err;
        }
        if (!accept_if_better(k, op, &r, bytes)) {
            *holds = GN_LOOKUP_HOLDS_OLDER;
        }
    }
    return GN_OK;
}

/* A read of a mutable record counts only the copies on the k closest nodes, because updates no longer reach a former
 * holder. Surplus nodes do not count either, so that one subnet cannot end the read with an old version. */
static bool get_is_enough(const struct gn_op *op)
{
    const struct gn_lookup *l = &op->lookup;
    unsigned copies = 0, rank = 0, i = 0;

    if (op->kind == GN_RECORD_IMMUTABLE) {
        return op->record != NULL;
    }
    for (; i < l->len && rank < GN_KAD_K; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (!n->is_surplus && n->state != GN_LOOKUP_DEAD) {
            rank++;
            copies += n->holds == GN_LOOKUP_HOLDS_BEST || n->holds == GN_LOOKUP_HOLDS_OLDER;
        }
    }
    copies += op->read.has_local && (rank < GN_KAD_K || op->read.local_distance < l->nodes[l->order[i - 1U]].distance);
    return copies >= op->replies_min;
}

static void get_local(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    uint8_t holds;

    if (answer && answer->err == GN_OK && answer->entries_len > 0) {
        /* An expired or corrupt local copy is ignored. */
        op->read.has_local = accept_found_record(k, op, answer->entries[0].record, &holds) == GN_OK;
        op->read.local_distance = gn_load_u32(k->table.self.b) ^ gn_load_u32(op->target.b);
    }
    op_note_local(op, answer);
    op_begin_lookup(k, op, GN_MSG_GET, op->kind == GN_RECORD_MUTABLE);
    op_advance(k, op);
}

static enum gn_err get_start(struct gn_kad *k, struct gn_op *op)
{
    struct gn_store_request request = {.op = GN_STORE_GET, .limit = 1};

    request.entry.kind = op->kind;
    request.entry.target = op->target;
    op->state = GN_OP_LOCAL;
    if (op_request_store(k, op, &request) != GN_OK) {
        get_local(k, op, NULL);
        return GN_OK;
    }
    gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, LOCAL_WAIT_US));
    return GN_OK;
}

static enum gn_op_value get_value(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];
    uint8_t holds;

    if (reply->status == GN_MSG_TOO_BIG) {
        return GN_OP_VALUE_BIG;
    }
    if (reply->values_len == 0) {
        n->holds = reply->status == GN_MSG_NOT_FOUND ? GN_LOOKUP_HOLDS_NOTHING : GN_LOOKUP_HOLDS_UNKNOWN;
        return GN_OP_VALUE_NONE;
    }
    enum gn_err err = accept_found_record(k, op, reply->values[0], &holds);
    n->holds = holds;
    if (err == GN_OK) {
        return GN_OP_VALUE_GOOD;
    }
    if (err == GN_E_EXPIRED) { /* An expired record is not an attack, because the clocks may differ. */
        return GN_OP_VALUE_NONE;
    }
    k->counters->records_bad++;
    return GN_OP_VALUE_INVALID;
}

static void get_found(struct gn_kad *k, struct gn_op *op)
{
    if (!op->record) {
        if (!op_widen_lookup(k, op)) {
            op_done(k, op, op_not_found_error(op));
        }
        return;
    }
    if (op->kind == GN_RECORD_IMMUTABLE) {
        op_done(k, op, GN_OK);
        return;
    }
    op_report_done(k, op, GN_OK);
    GN_CHECK_SLOW(op->state == GN_OP_LOOKUP);
    op->state = GN_OP_REPAIR;
    op_advance(k, op);
}

static bool get_has_result(const struct gn_op *op)
{
    return op->record != NULL;
}

static const struct gn_op_kind op_get_kind = {
    .start = get_start,
    .value = get_value,
    .is_enough = get_is_enough,
    .found = get_found,
    .local = get_local,
    .has_result = get_has_result,
    .has_lookup = true,
};

/* ---- GET_PROVIDERS: reports each provider as soon as it is found ---- */

/* Returns the entry for a provider, or an unused entry if the provider is new. Returns NULL if the list is full or
 * memory runs out. */
static struct gn_op_provider *provider_entry(struct gn_kad *k, struct gn_op *op, const struct gn_id *node)
{
    uint64_t tag = gn_load_u64(node->b);

    for (unsigned i = 0; i < op->read.providers_len; i++) {
        if (op->read.providers[i].tag == tag) {
            return &op->read.providers[i];
        }
    }
    if (!op->read.providers) {
        op->read.providers = gn_alloc_zeroed(k->env->alloc, GN_OP_PROVIDERS_MAX, sizeof *op->read.providers);
    }
    if (!op->read.providers || op->read.providers_len == GN_OP_PROVIDERS_MAX) {
        return NULL;
    }
    op->read.providers[op->read.providers_len] = (struct gn_op_provider){.tag = tag};
    return &op->read.providers[op->read.providers_len];
}

/* Reports a provider record unless it is already known or has expired. Returns false if the record is invalid or is
 * for other content. */
static bool accept_provider(struct gn_kad *k, struct gn_op *op, struct gn_slice bytes)
{
    struct gn_record r;
    struct gn_op_event event = {.type = GN_OPEV_RECORD, .record = bytes};

    if (gn_record_decode(&r, bytes, k->env->crypto) != GN_OK || r.kind != GN_RECORD_PROVIDER ||
        !gn_id_eq(&r.target, &op->target)) {
        return false;
    }
    struct gn_op_provider *p = provider_entry(k, op, &r.owner);
    if (!p || p->expiry >= r.expiry) {
        return true; /* Skip the record before the expensive signature check. */
    }
    enum gn_err err = gn_record_verify(&r, k->env->crypto, k->wall);
    if (err != GN_OK) {
        return err == GN_E_EXPIRED;
    }
    if (p->expiry == 0) {
        op->read.providers_len++;
    }
    p->expiry = r.expiry;
    op_emit(k, op, &event);
    return true;
}

static void providers_local(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    for (size_t i = 0; answer && answer->err == GN_OK && i < answer->entries_len; i++) {
        (void)accept_provider(k, op, answer->entries[i].record); /* A corrupt local copy is ignored. */
    }
    op_note_local(op, answer);
    op_begin_lookup(k, op, GN_MSG_GET_PROVIDERS, false);
    op_advance(k, op);
}

static enum gn_err providers_start(struct gn_kad *k, struct gn_op *op)
{
    struct gn_store_request request = {.op = GN_STORE_LIST, .limit = GN_OP_PROVIDERS_MAX};

    op->kind = GN_RECORD_PROVIDER;
    request.entry.kind = op->kind;
    request.entry.target = op->target;
    op->state = GN_OP_LOCAL;
    if (op_request_store(k, op, &request) != GN_OK) {
        providers_local(k, op, NULL);
        return GN_OK;
    }
    gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, LOCAL_WAIT_US));
    return GN_OK;
}

static enum gn_op_value providers_value(struct gn_kad *k, struct gn_op *op, unsigned slot,
                                        const struct gn_msg_reply *reply)
{
    (void)slot;
    if (reply->status == GN_MSG_TOO_BIG) {
        return GN_OP_VALUE_BIG;
    }
    for (size_t i = 0; i < reply->values_len; i++) {
        if (!accept_provider(k, op, reply->values[i])) {
            k->counters->records_bad++;
            return GN_OP_VALUE_INVALID;
        }
    }
    return reply->values_len > 0 ? GN_OP_VALUE_GOOD : GN_OP_VALUE_NONE;
}

static bool providers_is_enough(const struct gn_op *op)
{
    return op->read.providers_len == GN_OP_PROVIDERS_MAX;
}

static bool providers_has_result(const struct gn_op *op)
{
    return op->read.providers_len > 0;
}

static void providers_found(struct gn_kad *k, struct gn_op *op)
{
    if (providers_has_result(op)) {
        op_done(k, op, GN_OK);
    } else if (!op_widen_lookup(k, op)) {
        op_done(k, op, op_not_found_error(op));
    }
}

static const struct gn_op_kind op_providers_kind = {
    .start = providers_start,
    .value = providers_value,
    .is_enough = providers_is_enough,
    .found = providers_found,
    .local = providers_local,
    .has_result = providers_has_result,
    .has_lookup = true,
};

/* ---- PUT and PROVIDE: a lookup followed by writes ---- */

/* Content is announced until it is withdrawn, which is represented as ten years. */
#define PROVIDE_FOR_S ((gn_wall_s)10U * 365U * 86400U)

/* Returns true if the local store may already hold this immutable record for another node, with a later expiry that
 * must be preserved. */
static bool may_be_held(const struct gn_kad *k, const struct gn_op *op)
{
    return op->type == GN_CMD_PUT && (op->flags & GN_CMDF_KEEP) && op->kind == GN_RECORD_IMMUTABLE &&
           !gn_publish_owns(k->publish, op->kind, &op->target);
}

/* Validates the record of a PUT and copies it into the operation. With GN_CMDF_KEEP, it may also be passed to the
 * publisher. */
static enum gn_err op_put_prepare(struct gn_kad *k, struct gn_op *op, struct gn_slice record)
{
    struct gn_record r;
    enum gn_err err = gn_record_open(&r, record, 0, NULL, k->env->crypto, k->wall);

    if (err != GN_OK) {
        return err;
    }
    op->kind = r.kind;
    op->target = r.target;
    if ((op->flags & GN_CMDF_CAS) && r.kind != GN_RECORD_MUTABLE) {
        return GN_E_INVALID;
    }
    if (r.kind == GN_RECORD_MUTABLE && r.seq > 1U) {
        gn_merge_note_update(k, false);
    }
    if ((op->flags & GN_CMDF_KEEP) && !(op->flags & GN_CMDF_CAS) && !may_be_held(k, op)) {
        err = gn_publish_keep(k->publish, k->out, record, r.expiry, k->now, k->wall);
    }
    return err == GN_OK ? op_set_record(k, op, record) : err;
}

/* Creates and signs a provider record. Returns GN_E_AGAIN if this node's addresses are not known yet. */
static enum gn_err provide_prepare(struct gn_kad *k, struct gn_op *op)
{
    bool keep = (op->flags & GN_CMDF_KEEP) != 0;
    gn_wall_s span = !keep && op->write.ttl_s > 0 ? op->write.ttl_s : PROVIDE_FOR_S;
    struct gn_publish_announcement a = {.content = op->target, .end = k->wall + span, .keep = keep};
    enum gn_err err = gn_publish_provide(k->publish, k->out, &a, k->now, k->wall);

    op->kind = GN_RECORD_PROVIDER;
    return err == GN_OK ? op_set_record(k, op, gn_slice_of(a.record, a.record_len)) : err;
}

static void find_holders(struct gn_kad *k, struct gn_op *op)
{
    op_begin_lookup(k, op, GN_MSG_FIND_NODE, true);
    op_advance(k, op);
}

/* Handles the local store's response for an immutable record, and keeps the later of the two expiry times. */
static void put_local(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    struct gn_slice record = gn_slice_of(op->record, op->record_len);
    struct gn_record r;
    enum gn_err err = gn_record_decode(&r, record, k->env->crypto);

    GN_CHECK(err == GN_OK && answer != NULL);
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        op_done(k, op, answer->err);
        return;
    }
    if (answer->entries_len > 0 && answer->entries[0].expires_at > r.expiry) {
        r.expiry = answer->entries[0].expires_at;
    }
    err = gn_publish_keep(k->publish, k->out, record, r.expiry, k->now, k->wall);
    if (err == GN_OK) {
        find_holders(k, op);
    } else {
        op_done(k, op, err);
    }
}

static enum gn_err put_start(struct gn_kad *k, struct gn_op *op)
{
    if (op->type == GN_CMD_PROVIDE) {
        enum gn_err err = provide_prepare(k, op);

        if (err == GN_E_AGAIN) {
            op_done(k, op, err);
            return GN_OK;
        }
        if (err != GN_OK) {
            return err;
        }
    }
    if (may_be_held(k, op)) {
        op->state = GN_OP_LOCAL;
        return op_request_local(k, op, GN_STORE_GET);
    }
    find_holders(k, op);
    return GN_OK;
}

static void put_found(struct gn_kad *k, struct gn_op *op)
{
    op_store_begin(k, op);
}

static bool put_has_result(const struct gn_op *op)
{
    /* Success is not reported before the local copy is durable. */
    return op->write.stored > 0 && !op->local.awaits_keep;
}

static const struct gn_op_kind op_put_kind = {
    .start = put_start,
    .answered = op_store_early,
    .found = put_found,
    .local = put_local,
    .has_result = put_has_result,
    .has_lookup = true,
};

#define WAKE_STARVED_US GN_MS(20)
#define PACE_WAIT_US GN_MS(50)
#define LARGE_NODES 4096U
/* Upper limit of an operation's timeout on a slow network. It is below the 30 s for which the command line waits for
 * a result. */
#define SLOW_OP_MAX_US GN_SECONDS(28)

static const struct gn_op_kind *op_kind_of(const struct gn_op *op)
{
    switch ((enum gn_command_type)op->type) {
    case GN_CMD_PING:
        return &op_ping_kind;
    case GN_CMD_BOOTSTRAP:
        return &op_bootstrap_kind;
    case GN_CMD_FIND:
        return &op_find_kind;
    case GN_CMD_GET:
        return &op_get_kind;
    case GN_CMD_GET_PROVIDERS:
        return &op_providers_kind;
    case GN_CMD_PUT:
    case GN_CMD_PROVIDE:
        return &op_put_kind;
    case GN_CMD_REPUBLISH:
        return &op_republish_kind;
    case GN_CMD_UNPROVIDE:
    case GN_CMD_FORGET:
        break; /* These commands complete immediately and never become operations. */
    }
    GN_CHECK(false);
    return NULL;
}

/* The next three functions call the hooks of an operation's kind. Only kinds that define a hook reach the state that
 * calls it. */
static void end_lookup(struct gn_kad *k, struct gn_op *op)
{
    const struct gn_op_kind *kind = op_kind_of(op);

    GN_CHECK(kind->found);
    kind->found(k, op);
}

static void handle_local_response(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    const struct gn_op_kind *kind = op_kind_of(op);

    GN_CHECK(kind->local);
    kind->local(k, op, answer);
}

static void handle_single_reply(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                                const struct gn_msg_reply *reply)
{
    const struct gn_op_kind *kind = op_kind_of(op);

    GN_CHECK(kind->single);
    kind->single(k, op, call, reply);
}

static bool is_write(const struct gn_op *op)
{
    return op->type == GN_CMD_PUT || op->type == GN_CMD_PROVIDE;
}

/* ---- Finding operations ---- */
static struct gn_op *op_get(const struct gn_kad *k, uint32_t handle)
{
    return gn_slab_get(&k->ops, handle);
}

static struct gn_op *find_by_id(const struct gn_kad *k, gn_op_id id)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = op_get(k, h);

        if (op->id == id) {
            return op;
        }
    }
    return NULL;
}

size_t gn_op_len(const struct gn_kad *k)
{
    size_t n = 0;
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        n += op_get(k, h)->id != 0;
    }
    return n;
}

bool gn_op_is_bootstrap(const struct gn_kad *k, uint32_t handle)
{
    const struct gn_op *op = op_get(k, handle);

    return op && op->type == GN_CMD_BOOTSTRAP;
}

bool gn_op_bootstraps(const struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        const struct gn_op *op = op_get(k, h);

        if (op->type == GN_CMD_BOOTSTRAP && op->state == GN_OP_LOOKUP) {
            return true;
        }
    }
    return false;
}

/* ---- Events ---- */

/* Emits an event for the operation's caller. Does nothing if the operation has no id. */
static void op_emit(struct gn_kad *k, const struct gn_op *op, struct gn_op_event *event)
{
    struct gn_effect fx = {.type = GN_FX_OP};

    if (op->id == 0) {
        return;
    }
    event->op = op->id;
    fx.u.op = *event;
    if (gn_outbox_push(k->out, &fx) != GN_OK) {
        k->counters->outbox_full++;
    }
}

/* Emits the DONE event for a command that completed immediately. */
static void op_report(struct gn_kad *k, gn_op_id id, enum gn_err err)
{
    struct gn_op_event event = {.type = GN_OPEV_DONE, .err = err};
    struct gn_op no_op = {.id = id};

    op_emit(k, &no_op, &event);
}

/* An absent value and a refused condition are correct results, and a cancelled operation has no result. An error of
 * the local store is not the lookup's fault. */
static bool is_failure(const struct gn_op *op, enum gn_err err)
{
    return err != GN_OK && err != GN_E_NOT_FOUND && err != GN_E_CONFLICT && err != GN_E_CANCELLED &&
           err != op->local.keep_err;
}

/* Emits the DONE event, at most once. The operation can continue in the background without an id. */
static void op_report_done(struct gn_kad *k, struct gn_op *op, enum gn_err err)
{
    const struct gn_lookup *l = &op->lookup;
    struct gn_contact closest[GN_KAD_K];
    struct gn_op_event event = {.type = GN_OPEV_DONE, .err = err};
    uint8_t slots[GN_KAD_K];

    if (op->reported) {
        return;
    }
    if (op_kind_of(op)->has_lookup) {
        event.closest_len = l->nodes ? gn_lookup_closest(l, slots, GN_KAD_K) : 0;
        for (size_t i = 0; i < event.closest_len; i++) {
            closest[i] = *gn_book_get(k->book, l->nodes[slots[i]].contact);
        }
        event.closest = closest;
        k->counters->lookups_done++;
        k->counters->lookups_failed += is_failure(op, err);
        if (l->nodes && l->answers == 0 && l->timeouts > 0 && err != GN_E_CANCELLED && !op->single.answered &&
            k->table.heard_s <= gn_time_seconds(op->began)) {
            k->rpc.lookup_unanswered = true;
        }
        if (l->nodes && l->answers > 0 && (op->type == GN_CMD_FIND || err == GN_E_NOT_FOUND)) {
            k->rpc.unreached = (uint8_t)gn_lookup_unreached(l);
        }
    }
    event.stored = op->write.stored;
    event.conflicts = op->write.conflicts;
    event.queries = l->queries;
    event.answers = l->answers;
    event.timeouts = l->timeouts;
    event.hops_max = l->hops_max;
    event.elapsed_us = gn_time_sub(k->now, op->began);
    GN_LOG(k->env->log, GN_LOG_DEBUG, "kad.op.done", GN_F_U64("type", op->type), GN_F_ID("target", &op->target),
           GN_F_ERR("err", err), GN_F_U64("queries", l->queries), GN_F_U64("answers", l->answers),
           GN_F_U64("stored", op->write.stored), GN_F_U64("us", event.elapsed_us));
    event.rtt_us = op->single.rtt_us;
    event.crowded = op->sybil.crowded;
    if (op->type == GN_CMD_REPUBLISH) {
        event.round = *gn_publish_round(k->publish);
    }
    op_emit(k, op, &event);
    op->reported = true;
    op->id = 0;
    op->lookup.goal.explain = 0;
}

static void free_op(struct gn_kad *k, struct gn_op *op)
{
    gn_timer_cancel(&k->timers, &op->deadline);
    gn_timer_cancel(&k->timers, &op->wake);
    gn_rpc_disown(k, op->single.call);
    if (op->write.fills_region && gn_region_is_awaited(k, &op->target)) {
        gn_region_drop(k); /* The lookup failed or found a Sybil cluster, so the nodes of this region are not cached. */
    }
    gn_sybil_lookup_end(k, &op->sybil);
    gn_lookup_end(k, &op->lookup);
    gn_book_drop(k->book, op->single.contact);
    gn_alloc_free(k->env->alloc, op->record);
    gn_alloc_free(k->env->alloc, op->read.providers);
    (void)gn_slab_release(&k->ops, op->handle);
    gn_slab_trim(&k->ops);
}

/* Finishes an operation: emits the DONE event if necessary, notifies the publisher, and frees the operation. */
static void op_done(struct gn_kad *k, struct gn_op *op, enum gn_err err)
{
    uint32_t ticket = op->write.ticket;
    unsigned stored = op->write.stored;

    GN_CHECK(op_get(k, op->handle) == op); /* An operation finishes only once. */
    op_report_done(k, op, err);
    if (is_write(op) && ticket == 0) {
        /* If many nodes are joining, the record may have been written to the few nodes that were known. */
        (void)gn_growth_check(k);
    }
    if (is_write(op) && (stored > 0 || op->write.conflicts == 0)) {
        gn_publish_note_spread(k->publish, op->kind, &op->target, op->write.left_lan);
    }
    /* A compare-and-set that failed has not replaced the record that the publisher owns. */
    if (is_write(op) && ((op->flags & GN_CMDF_CAS) == 0 || op->local.cas_kept)) {
        report_copies(k, op, true);
    }
    free_op(k, op);
    if (ticket != 0) {
        gn_publish_finished(k->publish, ticket, err, stored, k->now);
    }
}

void gn_op_fini(struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        free_op(k, op_get(k, h));
    }
    gn_slab_fini(&k->ops);
}

/* ---- Start ---- */

static enum gn_err allocate_op(struct gn_kad *k, struct gn_op **out, enum gn_command_type type, gn_time_us timeout_us)
{
    void *object;
    uint32_t handle;
    enum gn_err err = gn_slab_take(&k->ops, &handle, &object);

    *out = object;
    if (err != GN_OK) {
        return err;
    }
    struct gn_op *op = object;
    op->handle = handle;
    op->type = (uint8_t)type;
    op->began = k->now;
    op->may_extend = timeout_us == 0;
    gn_timer_init(&op->deadline, GN_KAD_TIMER_OP_DEADLINE);
    gn_timer_init(&op->wake, GN_KAD_TIMER_OP_WAKE);
    gn_timer_set(&k->timers, &op->deadline, gn_time_add(k->now, timeout_us ? timeout_us : GN_OP_TIMEOUT_US));
    return GN_OK;
}

static enum gn_err run_immediate_command(struct gn_kad *k, const struct gn_command *c)
{
    enum gn_err err = GN_OK;

    /* Without an id, GN_CMD_FORGET ends the retries of an address. */
    if (c->type == GN_CMD_FORGET && gn_id_is_zero(&c->contact.id)) {
        err = gn_lost_peers_forget(k, &c->contact.addr) ? GN_OK : GN_E_NOT_FOUND;
    } else if (c->type == GN_CMD_FORGET) {
        err = gn_table_forget(&k->table, &c->contact.id) ? GN_OK : GN_E_NOT_FOUND;
    } else {
        err = gn_publish_drop(k->publish, k->out, GN_RECORD_PROVIDER, &c->target);
    }
    op_report(k, c->op, err);
    return GN_OK;
}

/* Validates the parameters of a command and copies them into the operation. */
static enum gn_err copy_command(struct gn_kad *k, struct gn_op *op, const struct gn_command *c)
{
    enum gn_err err = GN_OK;

    op->id = c->op;
    op->flags = c->flags;
    op->target = c->target;
    op->kind = c->kind;
    op->write.cas_seq = c->cas_seq;
    op->write.ttl_s = c->ttl_s;
    op->replies_min = c->replies_min == 0 && c->type == GN_CMD_GET ? 3 : c->replies_min;
    if (c->type == GN_CMD_PING || c->type == GN_CMD_BOOTSTRAP) {
        if (!gn_addr_is_usable(&c->contact.addr)) {
            return GN_E_INVALID;
        }
        op->why = c->type == GN_CMD_BOOTSTRAP ? GN_WHY_JOIN : GN_WHY_USER;
        err = gn_book_take(k->book, &op->single.contact, &c->contact);
    } else if (c->type == GN_CMD_PUT) {
        err = op_put_prepare(k, op, c->record);
    } else if (c->type == GN_CMD_GET && c->kind != GN_RECORD_IMMUTABLE && c->kind != GN_RECORD_MUTABLE) {
        err = GN_E_INVALID;
    }
    return err;
}

enum gn_err gn_op_command(struct gn_kad *k, const struct gn_command *c)
{
    struct gn_op *op;

    if (c->op == 0 || (unsigned)c->type > GN_CMD_FORGET) {
        return GN_E_INVALID;
    }
    if (find_by_id(k, c->op)) {
        return GN_E_EXISTS;
    }
    if (c->type == GN_CMD_FORGET || c->type == GN_CMD_UNPROVIDE) {
        return run_immediate_command(k, c);
    }
    if (gn_op_len(k) >= k->lookups_max) {
        return GN_E_FULL;
    }
    enum gn_err err = allocate_op(k, &op, c->type, c->timeout_us);
    if (err != GN_OK) {
        return err;
    }
    uint32_t handle = op->handle;
    err = copy_command(k, op, c);
    if (err == GN_OK) {
        err = op_kind_of(op)->start(k, op);
    }
    if (err != GN_OK && op_get(k, handle)) {
        free_op(k, op);
    }
    return err;
}

enum gn_err gn_op_find_own(struct gn_kad *k, const struct gn_id *target, enum gn_query_why why)
{
    struct gn_op *op;
    enum gn_err err = allocate_op(k, &op, GN_CMD_FIND, 0);

    if (err == GN_OK) {
        op->target = *target;
        op->flags = GN_CMDF_BACKGROUND;
        op->why = (uint8_t)why;
        err = op_find_kind.start(k, op);
    }
    return err;
}

enum gn_err gn_op_bootstrap_own(struct gn_kad *k, gn_book_handle contact)
{
    struct gn_op *op;
    enum gn_err err = allocate_op(k, &op, GN_CMD_BOOTSTRAP, 0);

    if (err == GN_OK) {
        op->single.contact = gn_book_hold(k->book, contact);
        op->why = GN_WHY_JOIN;
        err = op_bootstrap_kind.start(k, op);
    }
    return err;
}

enum gn_err gn_op_check_own(struct gn_kad *k, gn_book_handle contact)
{
    struct gn_op *op;
    enum gn_err err = allocate_op(k, &op, GN_CMD_BOOTSTRAP, 0);

    if (err == GN_OK) {
        op->single.contact = gn_book_hold(k->book, contact);
        op->why = GN_WHY_JOIN;
        op->flags = GN_CMDF_BACKGROUND;
        op->single.is_check = true;
        err = op_bootstrap_kind.start(k, op);
    }
    return err;
}

/* Finds the nodes that should store a record for the publisher. It uses the cached nodes of the key's region if
 * possible, and otherwise starts a lookup. With `sweep`, that lookup finds all nodes of the region. */
static void begin_own_lookup(struct gn_kad *k, struct gn_op *op, bool sweep)
{
    struct gn_lookup_goal goal = {.target = op->target, .method = GN_MSG_FIND_NODE, .want_token = true};

    goal.op = op->handle;
    goal.why = op->why;
    if ((k->without & GN_WITHOUT_SWEEP) == 0 && gn_region_serve(k, &op->lookup, &goal)) {
        op->write.used_region = true;
        op->state = GN_OP_LOOKUP;
        return;
    }
    op->write.fills_region = sweep && gn_region_begin(k, &op->target) > 0;
    op_begin_lookup(k, op, GN_MSG_FIND_NODE, true);
}

enum gn_err gn_op_put_own(struct gn_kad *k, const struct gn_publish_put *put)
{
    struct gn_op *op;

    if (gn_region_is_awaited(k, &put->target)) {
        return GN_E_FULL;
    }
    enum gn_err err = allocate_op(k, &op, GN_CMD_PUT, 2U * GN_OP_TIMEOUT_US);
    if (err != GN_OK) {
        return err;
    }
    op->target = put->target;
    op->flags = GN_CMDF_BACKGROUND;
    op->why = GN_WHY_PUBLISH;
    op->kind = put->kind;
    op->may_extend = true;
    err = op_set_record(k, op, put->record);
    if (err != GN_OK) {
        free_op(k, op);
        return err;
    }
    begin_own_lookup(k, op, put->sweep);
    /* The operation continues from a timer, so that it does not call back into the publisher while the publisher is
     * calling this function. */
    op->write.ticket = put->ticket;
    gn_timer_set(&k->timers, &op->wake, k->now);
    return GN_OK;
}

enum gn_err gn_op_cancel(struct gn_kad *k, gn_op_id id)
{
    struct gn_op *op = id != 0 ? find_by_id(k, id) : NULL;

    if (!op) {
        return GN_E_NOT_FOUND;
    }
    op_done(k, op, GN_E_CANCELLED);
    return GN_OK;
}

/* Replaces the operation's record with a copy of `record`. On GN_E_NO_MEMORY, the previous record remains. */
static enum gn_err op_set_record(struct gn_kad *k, struct gn_op *op, struct gn_slice record)
{
    uint8_t *copy = gn_alloc_zeroed(k->env->alloc, 1, record.len > 0 ? record.len : 1U);

    if (!copy) {
        return GN_E_NO_MEMORY;
    }
    if (record.len > 0) {
        memcpy(copy, record.data, record.len);
    }
    gn_alloc_free(k->env->alloc, op->record);
    op->record = copy;
    op->record_len = record.len;
    return GN_OK;
}

/* ---- The lookup ---- */

/* Returns the number of disjoint paths. Writes and secure lookups use several, so that one malicious node cannot
 * mislead them. */
static uint8_t paths_of(const struct gn_kad *k, const struct gn_op *op)
{
    uint8_t several = k->paths > 0 && k->paths <= GN_LOOKUP_PATHS_MAX ? k->paths : GN_LOOKUP_PATHS;

    return is_write(op) || (op->flags & GN_CMDF_SECURE) ? several : 1U;
}

/* Returns the radius within which the lookup queries every node. It is 0 for a FIND, which needs only the closest
 * nodes. */
static uint32_t reach_of(const struct gn_kad *k, const struct gn_op *op)
{
    bool region = (is_write(op) || op->type == GN_CMD_GET || op->type == GN_CMD_GET_PROVIDERS) &&
                  (k->without & GN_WITHOUT_REGION) == 0 && k->tuning.replicas == 0;

    return region ? gn_netsize_reach(&k->size, GN_HOLDERS_REGION_TENTHS) : 0;
}

/* Returns true if the network is large enough to need an extra hop, which higher concurrency compensates for. */
static bool is_large(const struct gn_kad *k)
{
    return gn_netsize_is_trusted(&k->size) && gn_netsize_estimate(&k->size) >= LARGE_NODES;
}

/* Returns the concurrency of a lookup. It is lower under high churn, where waiting for replies avoids many queries
 * to dead nodes. */
static uint8_t alpha_of(const struct gn_kad *k)
{
    if (k->tuning.alpha != 0) {
        return k->tuning.alpha;
    }
    if (gn_rpc_is_high_churn(&k->rpc)) {
        return GN_LOOKUP_ALPHA_HIGH_CHURN;
    }
    return is_large(k) ? GN_LOOKUP_ALPHA_LARGE : GN_LOOKUP_ALPHA;
}

/* Configures and starts the lookup of op->target. */
static void op_begin_lookup(struct gn_kad *k, struct gn_op *op, uint8_t method, bool want_token)
{
    struct gn_lookup_goal goal = {
        .target = op->target, .method = method, .kind = op->kind, .why = op->why, .want_token = want_token};

    gn_growth_outgrow_size(k);
    goal.alpha = (op->flags & GN_CMDF_FAST) ? GN_LOOKUP_ALPHA_FAST : alpha_of(k);
    goal.alpha = (op->flags & GN_CMDF_BACKGROUND) ? GN_LOOKUP_ALPHA_BACKGROUND : goal.alpha;
    bool near = method == GN_MSG_GET && !(op->flags & GN_CMDF_FAST) && gn_lookup_is_near(k, &op->target);
    goal.alpha_first = near ? GN_LOOKUP_ALPHA_NEAR : 0;
    goal.explain = (op->flags & GN_CMDF_EXPLAIN) ? op->id : 0;
    goal.op = op->handle;
    goal.paths = paths_of(k, op);
    if (goal.paths > 1) {
        goal.alpha = (uint8_t)(goal.paths * ((op->flags & GN_CMDF_BACKGROUND) ? 1U : GN_LOOKUP_ALPHA_PATH));
        goal.alpha_first = gn_lookup_is_near(k, &op->target) ? 1U : 0U;
    }
    goal.reach = op->write.fills_region ? k->region->reach : reach_of(k, op);
    if (k->tuning.k != 0 || k->tuning.replicas > GN_KAD_K) {
        goal.wanted = k->tuning.k > k->tuning.replicas ? k->tuning.k : k->tuning.replicas;
    }
    if (!near && (op->flags & GN_CMDF_BACKGROUND) == 0 && k->tuning.alpha == 0) {
        uint32_t sure =
            gn_netsize_reach(&k->size, gn_rpc_is_high_churn(&k->rpc) ? GN_OP_SURE_TENTHS : GN_HOLDERS_REGION_TENTHS);
        goal.sure = method == GN_MSG_FIND_NODE || is_large(k) ? sure : 0;
        goal.quick = goal.paths == 1 ? sure : 0;
    }
    goal.crawls = op->write.fills_region;
    if (method == GN_MSG_FIND_NODE && want_token && may_write_early(k, op)) {
        goal.record = gn_slice_of(op->record, op->record_len);
        goal.writes = goal.reach != 0 ? goal.reach : gn_growth_reach(k, GN_OP_EARLY_TENTHS);
        goal.writes_nearest = goal.reach != 0 ? gn_netsize_reach(&k->size, GN_OP_NEAREST_TENTHS)
                                              : gn_growth_reach(k, GN_OP_NEAREST_TENTHS);
        if (goal.sure == 0 && (op->flags & GN_CMDF_BACKGROUND) == 0 && k->tuning.alpha == 0) {
            goal.sure = goal.writes;
        }
    }
    goal.exact = op->type == GN_CMD_FIND;
    GN_CHECK(op->lookup.nodes == NULL); /* The previous lookup must have ended. */
    op->state = GN_OP_LOOKUP;
    k->counters->lookups_started++;
    gn_lookup_start(k, &op->lookup, &goal);
}

/* Adds the result of a completed lookup to the estimate of the network size. */
static void learn_size(struct gn_kad *k, const struct gn_lookup *l)
{
    struct gn_netsize_found found = {.target = &l->goal.target};
    uint8_t slots[GN_NETSIZE_RANK];
    uint32_t ours = gn_load_u32(k->table.self.b) ^ gn_load_u32(l->goal.target.b);

    found.answered = (unsigned)gn_lookup_closest(l, slots, GN_NETSIZE_RANK);
    if (found.answered < GN_NETSIZE_RANK && l->timeouts >= l->answers) {
        /* This many timeouts suggest a local network problem rather than a small network, so no size sample is
         * taken. */
        return;
    }
    if (found.answered > 0) {
        found.distance = l->nodes[slots[found.answered - 1U]].distance;
        found.self_inside = k->server && ours != 0 && ours < found.distance;
        gn_netsize_add(&k->size, &found, k->now);
    }
}

static void lookup_ended(struct gn_kad *k, struct gn_op *op)
{
    if (op->sybil.started == 0 && !op->write.used_region) {
        learn_size(k, &op->lookup);
        gn_sybil_lookup_detect(k, &op->sybil, &op->lookup);
        if (op->sybil.crowded && op->lookup.goal.reach == 0) {
            /* The network size was unknown when the lookup started. */
            op->lookup.goal.reach = reach_of(k, op);
        }
    }
    if (op->write.fills_region && !op->sybil.crowded) {
        gn_region_fill(k, &op->lookup);
    }
    if (!gn_sybil_lookup_widen(k, &op->sybil, &op->lookup) || !gn_sybil_lookup_pump(k, &op->sybil, &op->lookup)) {
        end_lookup(k, op);
    }
}

/* Extends an unsuccessful read to more distant nodes, once, if the network has grown recently (growth.h). Returns
 * false if the lookup is not extended. */
static bool op_widen_lookup(struct gn_kad *k, struct gn_op *op)
{
    if (op->lookup.goal.farther || (op->flags & GN_CMDF_NARROW) || !(gn_growth_is_recent(k) || gn_growth_check(k))) {
        return false;
    }
    op->lookup.goal.farther = true;
    op_advance(k, op);
    return true;
}

/* Discards the cached nodes of the key's region, which are outdated, and starts a normal lookup for the key. */
static void op_restart_lookup(struct gn_kad *k, struct gn_op *op)
{
    gn_region_drop(k);
    gn_lookup_end(k, &op->lookup);
    op->write.used_region = false;
    op->write.stored = 0;
    op->write.remote = 0;
    op->write.full = 0;
    op_begin_lookup(k, op, GN_MSG_FIND_NODE, true);
    gn_timer_set(&k->timers, &op->wake, k->now);
}

/* Returns true, and schedules a retry, if starting now would exceed the rate limits of the closest nodes. */
static bool waits_for_pace(struct gn_kad *k, struct gn_op *op)
{
    const struct gn_lookup *l = &op->lookup;
    gn_time_us wait = PACE_WAIT_US + gn_rng_below(k->env->rng, PACE_WAIT_US);
    bool allowed = true;

    for (unsigned i = 0; i < l->len && i < GN_KAD_K && allowed; i++) {
        allowed = gn_pace_allows(k, &gn_book_get(k->book, l->nodes[l->order[i]].contact)->addr,
                                 gn_time_sub(k->now, op->began));
    }
    if (!allowed) {
        gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, wait));
        if (op->may_extend) {
            gn_timer_set(&k->timers, &op->deadline, gn_time_add(op->deadline.due_us, wait));
        }
    }
    return !allowed;
}

/* Retries shortly, because this node lacks the resources to send a query. The wait extends a default timeout. */
static void op_await_capacity(struct gn_kad *k, struct gn_op *op)
{
    const gn_time_us deadline = gn_time_add(op->deadline.due_us, WAKE_STARVED_US);

    if (op->awaits_capacity) {
        return;
    }
    op->awaits_capacity = true;
    gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, WAKE_STARVED_US));
    if (op->may_extend && deadline <= gn_time_add(op->began, SLOW_OP_MAX_US)) {
        gn_timer_set(&k->timers, &op->deadline, deadline);
    }
}

/* A read that has found nothing waits for late nodes, because one of them may hold the only copy. A put
 * waits for them while too few nodes have replied. */
static bool awaits_late_holder(struct gn_kad *k, const struct gn_op *op)
{
    const bool reads = op->type == GN_CMD_GET || op->type == GN_CMD_GET_PROVIDERS;
    const bool waits = reads ? !op_kind_of(op)->has_result(op) : needs_more_copies(k, op, op->lookup.answers);

    return waits && gn_lookup_await_late(k, &op->lookup);
}

/* Sends the next queries of the lookup, or finishes the lookup. */
static void op_advance(struct gn_kad *k, struct gn_op *op)
{
    const struct gn_op_kind *kind = op_kind_of(op);

    if (op->state == GN_OP_REPAIR) {
        if (gn_lookup_is_quiet(&op->lookup)) {
            op_repair_begin(k, op);
        }
        return;
    }
    if (op->state != GN_OP_LOOKUP) {
        return;
    }
    if (!op->lookup.nodes) {
        op_done(k, op, GN_E_NO_MEMORY);
        return;
    }
    if (kind->is_enough && kind->is_enough(op)) {
        kind->found(k, op);
        return;
    }
    if (op->lookup.queries == 0 && k->pace.each && waits_for_pace(k, op)) {
        return;
    }
    if (op->lookup.queries == 0 && !gn_rpc_admits(&k->rpc, gn_time_sub(k->now, op->began))) {
        op_await_capacity(k, op);
        return;
    }
    bool is_side = gn_sybil_lookup_pump(k, &op->sybil, &op->lookup);
    gn_lookup_refill(k, &op->lookup);
    gn_lookup_pump(k, &op->lookup);
    const bool late = awaits_late_holder(k, op);
    if (op->lookup.starved || gn_sybil_lookup_is_starved(&op->sybil)) {
        op_await_capacity(k, op);
    } else if (!is_side && !late && gn_lookup_is_finished(&op->lookup)) {
        lookup_ended(k, op);
    }
}

/* Continues the operation after a lookup reply. If the write phase has already started and the node is within the
 * key's region, the record is also written to that node. */
static void continue_after_reply(struct gn_kad *k, struct gn_op *op, unsigned slot)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];
    bool writes = op->lookup.goal.record.len > 0;

    if (op->state != GN_OP_STORE) {
        op_advance(k, op);
        return;
    }
    if (writes && n->holds == GN_LOOKUP_HOLDS_UNKNOWN && n->state != GN_LOOKUP_DEAD &&
        n->distance < op->lookup.goal.reach) {
        /* Marking the node as answered keeps it from being evicted from the shortlist. */
        n->state = GN_LOOKUP_ANSWERED;
        start_write(k, op, slot);
    }
    end_if_settled(k, op);
}

static void lookup_replied(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                           const struct gn_msg_reply *reply)
{
    const struct gn_op_kind *kind = op_kind_of(op);
    struct gn_lookup *l = &op->lookup;
    unsigned slot = call->purpose.slot;
    enum gn_op_value value = GN_OP_VALUE_INVALID;

    if (handle_lookup_write_reply(k, op, slot, reply)) {
        gn_lookup_without_writes(l, slot);
        continue_after_reply(k, op, slot);
        return;
    }
    if (reply) {
        value = kind->value ? kind->value(k, op, slot, reply) : GN_OP_VALUE_NONE;
    }
    if (value == GN_OP_VALUE_INVALID) {
        gn_lookup_invalid_reply(k, l, slot);
    } else if (value != GN_OP_VALUE_BIG || !gn_lookup_by_stream(k, l, slot)) {
        gn_lookup_answered(k, l, slot, call, reply, value == GN_OP_VALUE_GOOD);
        if (kind->answered && op->state == GN_OP_LOOKUP) {
            kind->answered(k, op, slot);
        }
    }
    continue_after_reply(k, op, slot);
}

void gn_op_replied(struct gn_kad *k, const struct gn_call *call, const struct gn_msg_reply *reply)
{
    struct gn_op *op = op_get(k, call->purpose.op);

    GN_CHECK(op != NULL);
    if (call->purpose.owner == GN_CALL_LOOKUP) {
        lookup_replied(k, op, call, reply);
    } else if (call->purpose.owner == GN_CALL_SIDE) {
        gn_sybil_lookup_replied(k, &op->sybil, call, reply);
        op_advance(k, op);
    } else if (call->purpose.owner == GN_CALL_STORE) {
        op_store_replied(k, op, call->purpose.slot, reply);
    } else {
        op->single.call = 0;
        handle_single_reply(k, op, call, reply);
    }
}

/* Arranges to repeat a query that the transport lacked the resources to send. */
static void defer_query(struct gn_kad *k, struct gn_op *op, const struct gn_call *call)
{
    const unsigned slot = call->purpose.slot;

    if (call->purpose.owner == GN_CALL_STORE) {
        handle_unsent_write(k, op, &op->lookup.nodes[slot], (enum gn_err)call->err);
        return;
    }
    gn_lookup_unsent(call->purpose.owner == GN_CALL_SIDE ? op->sybil.lookup : &op->lookup, slot);
    op_await_capacity(k, op);
}

void gn_op_stalled(struct gn_kad *k, const struct gn_call *call)
{
    struct gn_op *op = op_get(k, call->purpose.op);

    GN_CHECK(op != NULL);
    if (call->stage == GN_CALL_DEAD && gn_rpc_is_shortage((enum gn_err)call->err) &&
        call->purpose.owner != GN_CALL_PING) {
        defer_query(k, op, call);
    } else if (call->purpose.owner == GN_CALL_LOOKUP) {
        gn_lookup_stalled(k, &op->lookup, call->purpose.slot, call);
        if (call->stage == GN_CALL_DEAD) {
            /* A node that has timed out is not counted among the nodes that should store the record. */
            (void)gn_lookup_end_write(&op->lookup, call->purpose.slot);
        }
        if (op->state == GN_OP_STORE) {
            end_if_settled(k, op);
        } else {
            op_advance(k, op);
        }
    } else if (call->purpose.owner == GN_CALL_SIDE) {
        gn_sybil_lookup_stalled(k, &op->sybil, call);
        op_advance(k, op);
    } else if (call->purpose.owner == GN_CALL_STORE) {
        op_store_stalled(k, op, call->purpose.slot, call);
    } else {
        if (call->stage == GN_CALL_DEAD) {
            op->single.call = 0;
        }
        handle_single_reply(k, op, call, NULL);
    }
}

/* ---- Timers and store responses ---- */

void gn_op_deadline(struct gn_kad *k, struct gn_op *op)
{
    const struct gn_op_kind *kind = op_kind_of(op);
    bool has_result = kind->has_result && kind->has_result(op);
    const gn_time_us stretched =
        gn_time_add(op->began, gn_time_min(gn_rpc_stretch(&k->rpc, GN_OP_TIMEOUT_US), SLOW_OP_MAX_US));
    const bool may_stretch = op->id == 0 || ((op->flags & GN_CMDF_STRETCH) != 0 && !has_result);

    if (op->may_extend && may_stretch && stretched > k->now) {
        gn_timer_set(&k->timers, &op->deadline, stretched);
        return;
    }
    /* Some nodes have already stored the record, so report success now and finish the other writes in the
     * background. */
    if (has_result && is_write(op) && !op->reported && op->write.ticket == 0 && (op->flags & GN_CMDF_CAS) == 0) {
        report_copies(k, op, false);
        op_report_done(k, op, GN_OK);
        gn_timer_set(&k->timers, &op->deadline, gn_time_add(k->now, 2U * GN_OP_TIMEOUT_US));
        return;
    }
    op_done(k, op, has_result ? GN_OK : op->awaits_capacity ? GN_E_FULL : GN_E_TIMEOUT);
}

void gn_op_wake(struct gn_kad *k, struct gn_op *op)
{
    op->awaits_capacity = false;
    if (op->state == GN_OP_LOCAL) {
        op->req = 0; /* The lookup does not wait for a slow disk, and the store's response will be ignored. */
        handle_local_response(k, op, NULL);
    } else if (op->state == GN_OP_SINGLE) {
        handle_single_reply(k, op, NULL, NULL);
    } else if (op->state == GN_OP_STORE) {
        resume_writes(k, op);
        end_if_settled(k, op);
    } else {
        resume_writes(k, op);
        op_advance(k, op);
    }
}

void gn_op_stored(struct gn_kad *k, const struct gn_store_answer *answer)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = op_get(k, h);

        if (op->req == answer->req) {
            op->req = 0;
            if (op->state == GN_OP_LOCAL) {
                gn_timer_cancel(&k->timers, &op->wake);
                handle_local_response(k, op, answer);
            } else {
                op_store_local(k, op, answer);
            }
            return;
        }
    }
}
