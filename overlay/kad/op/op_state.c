/* overlay/kad/op/op_state.c - emits the events of an operation, and finishes and frees the operation. */
#include <string.h>

#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/publish/region.h"
#include "overlay/kad/server/server.h"

#define WAKE_STARVED_US GN_MS(20)

bool gn_op_are_too_few(const struct gn_kad *k, size_t copies)
{
    const size_t replicas = k->tuning.replicas ? k->tuning.replicas : GN_KAD_K;

    return copies == 0 || 2U * copies < (k->table.len < replicas ? k->table.len : replicas);
}

void gn_op_report_copies(struct gn_kad *k, struct gn_op *op, bool finished)
{
    const struct gn_op_write *w = &op->write;
    const bool most_missed = finished && 2U * (w->missed + w->pending) > w->holders;
    /* A retry does not help if the other nodes are full, or if this node knows no peer. */
    const bool retries =
        k->table.len > 0 && (most_missed || w->remote == 0 || gn_op_are_too_few(k, (size_t)w->remote + w->full));

    if (op->flags & GN_CMDF_WITHDRAW) {
        return;
    }
    gn_publish_note_copies(k->publish, op->kind, &op->target, !most_missed && !gn_op_are_too_few(k, w->remote));
    if (w->remote == 0 && op->lookup.answers == 0) {
        gn_publish_await_peer(k->publish);
    }
    if (retries && !w->flagged) {
        gn_publish_note_under_replicated(k->publish, op->kind, &op->target, k->now);
        op->write.flagged = true;
    }
}

enum gn_err gn_op_request_store(struct gn_kad *k, struct gn_op *op, struct gn_store_request *request)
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

bool gn_op_is_write(const struct gn_op *op)
{
    return op->type == GN_CMD_PUT || op->type == GN_CMD_PROVIDE;
}

struct gn_op *gn_op_at(const struct gn_kad *k, uint32_t handle)
{
    return gn_slab_get(&k->ops, handle);
}

void gn_op_emit(struct gn_kad *k, const struct gn_op *op, struct gn_op_event *event)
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

/* An absent value and a refused condition are correct results, and a cancelled operation has no result. An error of
 * the local store is not the lookup's fault. */
static bool is_failure(const struct gn_op *op, enum gn_err err)
{
    return err != GN_OK && err != GN_E_NOT_FOUND && err != GN_E_CONFLICT && err != GN_E_CANCELLED &&
           err != op->local.keep_err;
}

void gn_op_report_done(struct gn_kad *k, struct gn_op *op, enum gn_err err)
{
    const struct gn_lookup *l = &op->lookup;
    struct gn_contact closest[GN_KAD_K];
    struct gn_op_event event = {.type = GN_OPEV_DONE, .err = err};
    uint8_t slots[GN_KAD_K];

    if (op->reported) {
        return;
    }
    if (op->hooks->has_lookup) {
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
    if (op->type == GN_CMD_GET_PROVIDERS) {
        event.cursor = op->read.cursor;
    }
    gn_op_emit(k, op, &event);
    op->reported = true;
    op->id = 0;
    op->lookup.goal.explain = 0;
}

void gn_op_free(struct gn_kad *k, struct gn_op *op)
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

void gn_op_done(struct gn_kad *k, struct gn_op *op, enum gn_err err)
{
    uint32_t ticket = op->write.ticket;
    unsigned stored = op->write.stored;

    GN_CHECK(gn_op_at(k, op->handle) == op); /* An operation finishes only once. */
    gn_op_report_done(k, op, err);
    if (gn_op_is_write(op) && ticket == 0) {
        /* If many nodes are joining, the record may have been written to the few nodes that were known. */
        (void)gn_growth_check(k);
    }
    if (gn_op_is_write(op) && !(op->flags & GN_CMDF_WITHDRAW) && (stored > 0 || op->write.conflicts == 0)) {
        gn_publish_note_spread(k->publish, op->kind, &op->target, op->write.left_lan);
    }
    /* A compare-and-set that failed has not replaced the record that the publisher owns. */
    if (gn_op_is_write(op) && ((op->flags & GN_CMDF_CAS) == 0 || op->local.cas_kept)) {
        gn_op_report_copies(k, op, true);
    }
    gn_op_free(k, op);
    if (ticket != 0) {
        gn_publish_finished(k->publish, ticket, err, stored, k->now);
    }
}

enum gn_err gn_op_set_record(struct gn_kad *k, struct gn_op *op, struct gn_slice record)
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

void gn_op_await_capacity(struct gn_kad *k, struct gn_op *op)
{
    const gn_time_us deadline = gn_time_add(op->deadline.due_us, WAKE_STARVED_US);

    if (op->awaits_capacity) {
        return;
    }
    op->awaits_capacity = true;
    gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, WAKE_STARVED_US));
    if (op->may_extend && deadline <= gn_time_add(op->began, GN_OP_SLOW_MAX_US)) {
        gn_timer_set(&k->timers, &op->deadline, deadline);
    }
}
