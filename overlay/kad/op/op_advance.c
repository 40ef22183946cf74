/* overlay/kad/op/op_advance.c - continues an operation's lookup after each event, and decides when the lookup has
 * ended.
 */
#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/publish/region.h"
#include "overlay/msg/msg.h"

#define PACE_WAIT_US GN_MS(50)

static void end_lookup(struct gn_kad *k, struct gn_op *op)
{
    GN_CHECK(op->hooks->found);
    op->hooks->found(k, op);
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
            op->lookup.goal.reach = gn_op_lookup_reach(k, op);
        }
    }
    if (op->write.fills_region && !op->sybil.crowded) {
        gn_region_fill(k, &op->lookup);
    }
    if (!gn_sybil_lookup_widen(k, &op->sybil, &op->lookup) || !gn_sybil_lookup_pump(k, &op->sybil, &op->lookup)) {
        end_lookup(k, op);
    }
}

bool gn_op_advance_widen(struct gn_kad *k, struct gn_op *op)
{
    if (op->lookup.goal.farther || (op->flags & GN_CMDF_NARROW) || !(gn_growth_is_recent(k) || gn_growth_check(k))) {
        return false;
    }
    op->lookup.goal.farther = true;
    gn_op_advance(k, op);
    return true;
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

/* A read that has found nothing waits for late nodes, because one of them may hold the only copy. A put
 * waits for them while too few nodes have replied. */
static bool awaits_late_holder(struct gn_kad *k, const struct gn_op *op)
{
    const bool reads = op->type == GN_CMD_GET || op->type == GN_CMD_GET_PROVIDERS;
    const bool waits = reads ? !op->hooks->has_result(op) : gn_op_write_needs_copies(k, op, op->lookup.answers);

    return waits && gn_lookup_await_late(k, &op->lookup);
}

/* Sends the next queries. A caller's write first passes over the nodes that are much slower than the other holders. */
static void pump_lookup(struct gn_kad *k, struct gn_op *op)
{
    const bool hurries = gn_op_is_write(op) && (op->flags & GN_CMDF_BACKGROUND) == 0 && gn_op_may_write_early(k, op) &&
                         k->tuning.slow_us == 0 && !op->sybil.crowded && !op->awaits_capacity;

    if (hurries) {
        (void)gn_lookup_hurry(k, &op->lookup, GN_OP_ENOUGH_PERCENT);
    }
    gn_lookup_refill(k, &op->lookup);
    gn_lookup_pump(k, &op->lookup);
    /* The timer must also cover the queries that have just been sent. */
    const gn_time_us due = hurries ? gn_lookup_hurry(k, &op->lookup, GN_OP_ENOUGH_PERCENT) : GN_TIME_NEVER;
    if (due != GN_TIME_NEVER) {
        gn_timer_set(&k->timers, &op->wake, due);
    }
}

void gn_op_advance(struct gn_kad *k, struct gn_op *op)
{
    if (op->state == GN_OP_REPAIR) {
        if (gn_lookup_is_quiet(&op->lookup)) {
            gn_op_write_repair(k, op);
        }
        return;
    }
    if (op->state != GN_OP_LOOKUP) {
        return;
    }
    if (!op->lookup.nodes) {
        gn_op_done(k, op, GN_E_NO_MEMORY);
        return;
    }
    if (op->hooks->is_enough && op->hooks->is_enough(op)) {
        op->hooks->found(k, op);
        return;
    }
    if (op->lookup.queries == 0 && k->pace.each && waits_for_pace(k, op)) {
        return;
    }
    if (op->lookup.queries == 0 && !gn_rpc_admits(&k->rpc, gn_time_sub(k->now, op->began))) {
        gn_op_await_capacity(k, op);
        return;
    }
    bool is_side = gn_sybil_lookup_pump(k, &op->sybil, &op->lookup);
    pump_lookup(k, op);
    const bool late = awaits_late_holder(k, op);
    if (op->lookup.starved || gn_sybil_lookup_is_starved(&op->sybil)) {
        gn_op_await_capacity(k, op);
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
        gn_op_advance(k, op);
        return;
    }
    if (writes && n->holds == GN_LOOKUP_HOLDS_UNKNOWN && n->state != GN_LOOKUP_DEAD &&
        (n->distance < op->lookup.goal.reach ||
         (op->lookup.has_hurried && n->distance < op->lookup.goal.writes_nearest))) {
        /* Marking the node as answered keeps it from being evicted from the shortlist. */
        n->state = GN_LOOKUP_ANSWERED;
        gn_op_write_to(k, op, slot);
    }
    gn_op_write_settle(k, op);
}

void gn_op_advance_replied(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                           const struct gn_msg_reply *reply)
{
    struct gn_lookup *l = &op->lookup;
    unsigned slot = call->purpose.slot;
    enum gn_op_value value = GN_OP_VALUE_INVALID;

    gn_op_write_lookup_replied(k, op, slot, reply);
    if (reply) {
        value = op->hooks->value ? op->hooks->value(k, op, slot, reply) : GN_OP_VALUE_NONE;
    }
    if (value == GN_OP_VALUE_INVALID) {
        gn_lookup_invalid_reply(k, l, slot);
    } else if (value != GN_OP_VALUE_BIG || !gn_lookup_by_stream(k, l, slot)) {
        gn_lookup_answered(k, l, slot, call, reply, value == GN_OP_VALUE_GOOD);
        if (op->hooks->answered && op->state == GN_OP_LOOKUP) {
            op->hooks->answered(k, op, slot);
        }
    }
    continue_after_reply(k, op, slot);
}
