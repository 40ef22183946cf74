/* overlay/kad/op/op.c - starts operations, and passes replies, timers and store responses to them. */
#include "overlay/kad/op/op.h"

#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/publish/region.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/record.h"

static const struct gn_op_hooks *hooks_of(enum gn_command_type type)
{
    switch (type) {
    case GN_CMD_PING:
        return &gn_op_ping_hooks;
    case GN_CMD_BOOTSTRAP:
        return &gn_op_bootstrap_hooks;
    case GN_CMD_FIND:
        return &gn_op_find_hooks;
    case GN_CMD_GET:
        return &gn_op_get_hooks;
    case GN_CMD_GET_PROVIDERS:
        return &gn_op_providers_hooks;
    case GN_CMD_PUT:
    case GN_CMD_PROVIDE:
        return &gn_op_put_hooks;
    case GN_CMD_REPUBLISH:
        return &gn_op_republish_hooks;
    case GN_CMD_UNPROVIDE:
    case GN_CMD_FORGET:
        break; /* These commands complete immediately and never become operations. */
    }
    GN_CHECK(false);
    return NULL;
}

static void handle_local_response(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    GN_CHECK(op->hooks->local);
    op->hooks->local(k, op, answer);
}

static void handle_single_reply(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                                const struct gn_msg_reply *reply)
{
    GN_CHECK(op->hooks->single);
    op->hooks->single(k, op, call, reply);
}

static struct gn_op *find_by_id(const struct gn_kad *k, gn_op_id id)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = gn_op_at(k, h);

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
        n += gn_op_at(k, h)->id != 0;
    }
    return n;
}

bool gn_op_is_bootstrap(const struct gn_kad *k, uint32_t handle)
{
    const struct gn_op *op = gn_op_at(k, handle);

    return op && op->type == GN_CMD_BOOTSTRAP;
}

bool gn_op_bootstraps(const struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        const struct gn_op *op = gn_op_at(k, h);

        if (op->type == GN_CMD_BOOTSTRAP && op->state == GN_OP_LOOKUP) {
            return true;
        }
    }
    return false;
}

/* Emits the DONE event for a command that completed immediately. */
static void op_report(struct gn_kad *k, gn_op_id id, enum gn_err err)
{
    struct gn_op_event event = {.type = GN_OPEV_DONE, .err = err};
    struct gn_op no_op = {.id = id};

    gn_op_emit(k, &no_op, &event);
}

void gn_op_fini(struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        gn_op_free(k, gn_op_at(k, h));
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
    op->hooks = hooks_of(type);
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
    } else if (c->type == GN_CMD_GET_PROVIDERS && (c->flags & GN_CMDF_NEXT_PAGES)) {
        op->hooks = &gn_op_providers_page_hooks;
        op->read.cursor = (struct gn_provider_cursor){.holder = c->contact, .position = c->position};
    } else if (c->type == GN_CMD_PUT) {
        err = gn_op_put_prepare(k, op, c->record);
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
        err = op->hooks->start(k, op);
    }
    if (err != GN_OK && gn_op_at(k, handle)) {
        gn_op_free(k, op);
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
        err = op->hooks->start(k, op);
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
        err = op->hooks->start(k, op);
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
        err = op->hooks->start(k, op);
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
    gn_op_lookup_begin(k, op, GN_MSG_FIND_NODE, true);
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
    err = gn_op_set_record(k, op, put->record);
    if (err != GN_OK) {
        gn_op_free(k, op);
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
    gn_op_done(k, op, GN_E_CANCELLED);
    return GN_OK;
}

void gn_op_replied(struct gn_kad *k, const struct gn_call *call, const struct gn_msg_reply *reply)
{
    struct gn_op *op = gn_op_at(k, call->purpose.op);

    GN_CHECK(op != NULL);
    if (call->purpose.owner == GN_CALL_LOOKUP) {
        gn_op_advance_replied(k, op, call, reply);
    } else if (call->purpose.owner == GN_CALL_SIDE) {
        gn_sybil_lookup_replied(k, &op->sybil, call, reply);
        gn_op_advance(k, op);
    } else if (call->purpose.owner == GN_CALL_STORE) {
        gn_op_write_replied(k, op, call->purpose.slot, reply);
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
        gn_op_write_unsent(k, op, &op->lookup.nodes[slot], (enum gn_err)call->err);
        return;
    }
    gn_lookup_unsent(call->purpose.owner == GN_CALL_SIDE ? op->sybil.lookup : &op->lookup, slot);
    gn_op_await_capacity(k, op);
}

void gn_op_stalled(struct gn_kad *k, const struct gn_call *call)
{
    struct gn_op *op = gn_op_at(k, call->purpose.op);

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
            gn_op_write_settle(k, op);
        } else {
            gn_op_advance(k, op);
        }
    } else if (call->purpose.owner == GN_CALL_SIDE) {
        gn_sybil_lookup_stalled(k, &op->sybil, call);
        gn_op_advance(k, op);
    } else if (call->purpose.owner == GN_CALL_STORE) {
        gn_op_write_stalled(k, op, call->purpose.slot, call);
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
    bool has_result = op->hooks->has_result && op->hooks->has_result(op);
    const gn_time_us stretched =
        gn_time_add(op->began, gn_time_min(gn_rpc_stretch(&k->rpc, GN_OP_TIMEOUT_US), GN_OP_SLOW_MAX_US));
    const bool may_stretch = op->id == 0 || ((op->flags & GN_CMDF_STRETCH) != 0 && !has_result);

    if (op->may_extend && may_stretch && stretched > k->now) {
        gn_timer_set(&k->timers, &op->deadline, stretched);
        return;
    }
    /* Some nodes have already stored the record, so report success now and finish the other writes in the
     * background. */
    if (has_result && gn_op_is_write(op) && !op->reported && op->write.ticket == 0 && (op->flags & GN_CMDF_CAS) == 0) {
        gn_op_report_copies(k, op, false);
        gn_op_report_done(k, op, GN_OK);
        gn_timer_set(&k->timers, &op->deadline, gn_time_add(k->now, 2U * GN_OP_TIMEOUT_US));
        return;
    }
    /* One copy does not decide a compare-and-set, because other nodes may have reported a conflict. */
    const bool is_undecided = has_result && gn_op_is_write(op) && (op->flags & GN_CMDF_CAS) != 0 && !op->reported;

    if (is_undecided && op->write.pending > 0) {
        gn_timer_set(&k->timers, &op->deadline, gn_time_add(k->now, GN_OP_TIMEOUT_US));
        gn_op_write_give_up(k, op);
        return;
    }
    gn_op_done(k, op, has_result && !is_undecided ? GN_OK : op->awaits_capacity ? GN_E_FULL : GN_E_TIMEOUT);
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
        gn_op_write_resume(k, op);
        gn_op_write_settle(k, op);
    } else {
        gn_op_write_resume(k, op);
        gn_op_advance(k, op);
    }
}

void gn_op_stored(struct gn_kad *k, const struct gn_store_answer *answer)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = gn_op_at(k, h);

        if (op->req == answer->req) {
            op->req = 0;
            if (op->state == GN_OP_LOCAL) {
                gn_timer_cancel(&k->timers, &op->wake);
                handle_local_response(k, op, answer);
            } else {
                gn_op_write_local_replied(k, op, answer);
            }
            return;
        }
    }
}
