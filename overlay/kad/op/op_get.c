/* overlay/kad/op/op_get.c - GET, and the steps that it shares with GET_PROVIDERS. */
#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/record.h"

#define LOCAL_WAIT_US GN_MS(50)

/* ---- GET ----
 *
 * A GET of an immutable record finishes with the first valid copy. A GET of a mutable record compares several
 * copies, reports the newest, and then repairs outdated holders in the background.
 */

void gn_op_get_note_local(struct gn_op *op, const struct gn_store_answer *answer)
{
    bool failed = answer && answer->err != GN_OK && answer->err != GN_E_NOT_FOUND;

    op->refusal = failed ? (uint8_t)answer->err : GN_OK;
}

enum gn_err gn_op_get_missing_error(const struct gn_op *op)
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

    gn_op_emit(k, op, &event);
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
    if (gn_op_set_record(k, op, bytes) != GN_OK) {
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
    gn_op_get_note_local(op, answer);
    gn_op_lookup_begin(k, op, GN_MSG_GET, op->kind == GN_RECORD_MUTABLE);
    gn_op_advance(k, op);
}

void gn_op_get_read_local(struct gn_kad *k, struct gn_op *op, enum gn_store_op what, uint32_t limit)
{
    struct gn_store_request request = {.op = what, .limit = limit};

    request.entry.kind = op->kind;
    request.entry.target = op->target;
    op->state = GN_OP_LOCAL;
    if (gn_op_request_store(k, op, &request) != GN_OK) {
        op->hooks->local(k, op, NULL);
        return;
    }
    gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, LOCAL_WAIT_US));
}

static enum gn_err get_start(struct gn_kad *k, struct gn_op *op)
{
    gn_op_get_read_local(k, op, GN_STORE_GET, 1);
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
        if (!gn_op_advance_widen(k, op)) {
            gn_op_done(k, op, gn_op_get_missing_error(op));
        }
        return;
    }
    if (op->kind == GN_RECORD_IMMUTABLE) {
        gn_op_done(k, op, GN_OK);
        return;
    }
    gn_op_report_done(k, op, GN_OK);
    GN_CHECK_SLOW(op->state == GN_OP_LOOKUP);
    op->state = GN_OP_REPAIR;
    gn_op_advance(k, op);
}

static bool get_has_result(const struct gn_op *op)
{
    return op->record != NULL;
}

const struct gn_op_hooks gn_op_get_hooks = {
    .start = get_start,
    .value = get_value,
    .is_enough = get_is_enough,
    .found = get_found,
    .local = get_local,
    .has_result = get_has_result,
    .has_lookup = true,
};
