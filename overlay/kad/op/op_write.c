/* overlay/kad/op/op_write.c - the write phase of an operation: one write to each holder and to the local store. */
#include <string.h>

#include "base/check.h"
#include "overlay/io.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/lookup/holders.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/record.h"

#define RESUMED_WRITES_MAX 2U

static bool is_put_pending(const struct gn_lookup_node *n)
{
    return n->holds == GN_LOOKUP_TOKEN_ASKED || n->holds == GN_LOOKUP_PUT_SENT || n->holds == GN_LOOKUP_PUT_DEFERRED;
}

static void count_stored(struct gn_kad *k, struct gn_op *op, const struct gn_contact *by)
{
    struct gn_op_event event = {.type = GN_OPEV_STORED, .stored_by = *by};

    op->write.stored++;
    gn_op_emit(k, op, &event);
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

bool gn_op_write_is_over_quota(const struct gn_op *op)
{
    const bool has_caller = op->type == GN_CMD_PUT && op->id != 0 && op->write.ticket == 0;
    return has_caller && op->write.remote == 0 && op->write.full > 0;
}

static bool relies_on_publisher(const struct gn_op *op)
{
    return (op->flags & GN_CMDF_KEEP) != 0 || op->local.counts_as_copy;
}

/* Returns true if the publisher's local copy is not durable yet. The operation must wait, so that an acknowledged
 * write survives a crash. */
static bool is_keeping(const struct gn_kad *k, struct gn_op *op)
{
    op->local.awaits_keep = relies_on_publisher(op) && gn_publish_is_keeping(k->publish, op->kind, &op->target);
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

    if (!may || op->write.conflicts > 0 || op->local.keep_err != GN_OK || gn_op_write_is_over_quota(op)) {
        return false;
    }
    return (are_others_late(op) && !gn_op_write_needs_copies(k, op, (size_t)op->write.remote + op->write.full)) ||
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

/* A successful write continues in the background while a node that its lookup has passed over may still reply. */
static bool awaits_passed_node(struct gn_kad *k, const struct gn_op *op)
{
    return op->lookup.has_hurried && put_result(op) == GN_OK && op->local.keep_err == GN_OK &&
           !gn_op_write_is_over_quota(op) && gn_lookup_await_late(k, &op->lookup);
}

void gn_op_write_settle(struct gn_kad *k, struct gn_op *op)
{
    GN_CHECK_SLOW(puts_are_sound(op));
    if (op->state != GN_OP_STORE || op->local.pending || (count_open_puts(op) > 0 && !are_acks_enough(k, op)) ||
        is_keeping(k, op)) {
        return;
    }
    if (op->write.used_region && op->write.stored * 100U < op->write.holders * GN_OP_ENOUGH_PERCENT) {
        gn_op_lookup_restart(k, op);
        return;
    }
    if (op->local.counts_as_copy && op->local.keep_err == GN_OK) {
        count_stored(k, op, &(struct gn_contact){.id = k->table.self, .addr = k->addr});
    }
    op->local.counts_as_copy = false;
    if (count_open_puts(op) > 0 || awaits_passed_node(k, op)) {
        gn_op_report_copies(k, op, false);
        gn_op_report_done(k, op, GN_OK);
        return;
    }
    enum gn_err err = put_result(op);
    if (err == GN_OK && (op->flags & GN_CMDF_CAS) && (op->flags & GN_CMDF_KEEP) && !op->local.cas_kept) {
        err = keep_after_cas(k, op);
        if (err == GN_OK && is_keeping(k, op)) {
            return;
        }
    }
    if (err == GN_OK && gn_op_write_is_over_quota(op)) {
        err = GN_E_QUOTA;
    }
    gn_op_done(k, op, op->local.keep_err != GN_OK ? (enum gn_err)op->local.keep_err : err);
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

void gn_op_write_give_up(struct gn_kad *k, struct gn_op *op)
{
    for (unsigned i = 0; i < op->lookup.len; i++) {
        struct gn_lookup_node *n = &op->lookup.nodes[op->lookup.order[i]];

        if (is_put_pending(n)) {
            gn_rpc_disown(k, n->call);
            count_missed_holder(op, n);
        }
    }
    gn_op_write_settle(k, op);
}

void gn_op_write_unsent(struct gn_kad *k, struct gn_op *op, struct gn_lookup_node *n, enum gn_err err)
{
    if (gn_rpc_is_shortage(err)) {
        n->holds = GN_LOOKUP_PUT_DEFERRED;
        n->call = 0;
        gn_op_await_capacity(k, op);
    } else {
        op->refusal = (uint8_t)err;
        count_missed_holder(op, n);
    }
}

/* Returns true if this node should store the record itself, because it is among the k closest nodes or close enough
 * to the key. */
static bool is_local_holder(const struct gn_kad *k, const struct gn_op *op)
{
    const struct gn_lookup *l = &op->lookup;
    uint8_t slots[GN_KAD_K];
    size_t len = gn_lookup_closest(l, slots, GN_KAD_K);
    uint32_t distance = gn_load_u32(k->table.self.b) ^ gn_load_u32(op->target.b);

    if (!k->server || op->write.ticket != 0 || op->type == GN_CMD_GET || (op->flags & GN_CMDF_WITHDRAW)) {
        return false;
    }
    return len < GN_KAD_K || distance < l->goal.reach ||
           gn_id_closer(&op->target, &k->table.self, &gn_book_get(k->book, l->nodes[slots[len - 1U]].contact)->id) < 0;
}

bool gn_op_write_needs_copies(const struct gn_kad *k, const struct gn_op *op, size_t copies)
{
    if (op->type != GN_CMD_PUT || op->id == 0 || op->reported || op->write.ticket != 0 || k->rpc.lookup_unanswered) {
        return false;
    }
    return gn_op_are_too_few(k, copies) ||
           (copies < op->replies_min && copies + is_local_holder(k, op) < op->replies_min);
}

/* ---- Writes to other nodes ---- */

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

void gn_op_write_to(struct gn_kad *k, struct gn_op *op, unsigned slot)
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
        gn_op_write_unsent(k, op, n, err);
    }
}

void gn_op_write_resume(struct gn_kad *k, struct gn_op *op)
{
    unsigned resumed = 0;

    for (unsigned i = 0; op->write.pending > 0 && i < op->lookup.len; i++) {
        const unsigned slot = op->lookup.order[i];
        struct gn_lookup_node *n = &op->lookup.nodes[slot];

        if (n->holds != GN_LOOKUP_PUT_DEFERRED) {
            continue;
        }
        if (resumed++ == RESUMED_WRITES_MAX) {
            gn_op_await_capacity(k, op);
            return;
        }
        enum gn_err err = n->has_token && !n->by_stream ? send_put(k, op, slot) : request_token(k, op, slot);
        if (err != GN_OK) {
            gn_op_write_unsent(k, op, n, err);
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

void gn_op_write_lookup_replied(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];

    if (!gn_lookup_end_write(&op->lookup, slot) || (reply && reply->status == GN_MSG_UNPROVED)) {
        return; /* Treat the reply as an ordinary lookup reply. If it has a token, a separate write follows. */
    }
    n->holds = GN_LOOKUP_SETTLED;
    if (reply) {
        count_put_reply(k, op, slot, reply);
    } else {
        op->refusal = GN_E_MALFORMED;
    }
}

void gn_op_write_replied(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_msg_reply *reply)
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
        gn_op_write_unsent(k, op, n, err);
    } else if (op->awaits_capacity) {
        gn_op_write_resume(k, op);
    }
    gn_op_write_settle(k, op);
}

void gn_op_write_stalled(struct gn_kad *k, struct gn_op *op, unsigned slot, const struct gn_call *call)
{
    struct gn_lookup_node *n = &op->lookup.nodes[slot];
    struct gn_msg_query q;

    bool repeats = call->stage == GN_CALL_SLOW || (call->stage == GN_CALL_LATE && gn_rpc_is_lossy(&k->rpc));

    if (call->stage != GN_CALL_DEAD && gn_op_write_needs_copies(k, op, (size_t)op->write.remote + op->write.full)) {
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
                gn_op_write_unsent(k, op, n, err);
            }
        } else {
            count_missed_holder(op, n);
        }
        gn_op_write_settle(k, op);
    }
}

/* ---- The local store ---- */

void gn_op_kept(struct gn_kad *k, uint8_t kind, const struct gn_id *target, enum gn_err err)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = gn_op_at(k, h);

        if (relies_on_publisher(op) && op->kind == kind && gn_id_eq(&op->target, target)) {
            op->local.keep_err = (uint8_t)err;
        }
    }
}

void gn_op_settle_kept(struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = gn_op_at(k, h);

        if (op->local.awaits_keep) {
            gn_op_write_settle(k, op);
        }
    }
}

enum gn_err gn_op_write_request_local(struct gn_kad *k, struct gn_op *op, enum gn_store_op what)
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
    return gn_op_request_store(k, op, &request);
}

static void start_local_write(struct gn_kad *k, struct gn_op *op)
{
    if (gn_publish_owns(k->publish, op->kind, &op->target)) {
        op->local.counts_as_copy = true;
        return;
    }
    op->local.compared = false;
    op->local.pending = gn_op_write_request_local(k, op, GN_STORE_GET) == GN_OK;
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

void gn_op_write_local_replied(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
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
        if (wins && gn_op_write_request_local(k, op, GN_STORE_PUT) == GN_OK) {
            return; /* The next store response reports the result of the write. */
        }
        if (same && answer->has_unsynced) {
            struct gn_store_request barrier = gn_store_barrier(&answer->entries[0]);

            if (gn_op_request_store(k, op, &barrier) == GN_OK) {
                return;
            }
            same = false;
        } else if (!wins && !same) {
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
    gn_op_write_settle(k, op);
}

/* ---- Starting the writes ---- */

void gn_op_write_begin(struct gn_kad *k, struct gn_op *op)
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
            gn_op_write_to(k, op, slots[i]);
        }
    }
    gn_op_write_settle(k, op);
}

void gn_op_write_early(struct gn_kad *k, struct gn_op *op, unsigned slot)
{
    const struct gn_lookup_node *n = &op->lookup.nodes[slot];

    /* A dead node may be queried again at another address, and a slot can track only one query. */
    if (gn_op_may_write_early(k, op) && n->state == GN_LOOKUP_ANSWERED && n->has_token &&
        n->holds == GN_LOOKUP_HOLDS_UNKNOWN &&
        (n->distance < op->lookup.goal.writes || n->distance < gn_netsize_reach(&k->size, GN_OP_EARLY_TENTHS))) {
        gn_op_write_to(k, op, slot);
    }
}

void gn_op_write_repair(struct gn_kad *k, struct gn_op *op)
{
    uint8_t slots[GN_KAD_K];
    size_t n = gn_lookup_closest(&op->lookup, slots, GN_KAD_K);

    GN_CHECK(op->reported && op->record != NULL); /* The caller does not wait for the read repair. */
    op->state = GN_OP_STORE;
    for (size_t i = 0; i < n; i++) {
        const struct gn_lookup_node *node = &op->lookup.nodes[slots[i]];

        if (node->holds == GN_LOOKUP_HOLDS_OLDER || node->holds == GN_LOOKUP_HOLDS_NOTHING) {
            gn_op_write_to(k, op, slots[i]);
        }
    }
    gn_op_write_settle(k, op);
}
