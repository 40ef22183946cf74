/* overlay/kad/op/op_put.c - the operations that write records: PUT, PROVIDE and REPUBLISH. */
#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/table/merge.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/withdrawal.h"

/* Content is announced until it is withdrawn, which is represented as ten years. */
#define PROVIDE_FOR_S ((gn_wall_s)10U * 365U * 86400U)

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

const struct gn_op_hooks gn_op_republish_hooks = {.start = republish_start};

void gn_op_settle_round(struct gn_kad *k)
{
    uint32_t cursor = 0;
    uint32_t h;

    while ((h = gn_slab_next(&k->ops, &cursor)) != 0) {
        struct gn_op *op = gn_op_at(k, h);

        if (op->state == GN_OP_ROUND) {
            gn_op_done(k, op, GN_OK);
        }
    }
}

/* ---- PUT and PROVIDE: a lookup followed by writes ---- */

/* Returns true if the local store may already hold this immutable record for another node, with a later expiry that
 * must be preserved. */
static bool may_be_held(const struct gn_kad *k, const struct gn_op *op)
{
    return op->type == GN_CMD_PUT && (op->flags & GN_CMDF_KEEP) && op->kind == GN_RECORD_IMMUTABLE &&
           !gn_publish_owns(k->publish, op->kind, &op->target);
}

enum gn_err gn_op_put_prepare(struct gn_kad *k, struct gn_op *op, struct gn_slice record)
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
    return err == GN_OK ? gn_op_set_record(k, op, record) : err;
}

/* Creates and signs a provider record. Returns GN_E_AGAIN if this node's addresses are not known yet. */
static enum gn_err provide_prepare(struct gn_kad *k, struct gn_op *op)
{
    bool keep = (op->flags & GN_CMDF_KEEP) != 0;
    gn_wall_s span = !keep && op->write.ttl_s > 0 ? op->write.ttl_s : PROVIDE_FOR_S;
    struct gn_publish_announcement a = {.content = op->target, .end = k->wall + span, .keep = keep};
    enum gn_err err = gn_publish_provide(k->publish, k->out, &a, k->now, k->wall);

    op->kind = GN_RECORD_PROVIDER;
    return err == GN_OK ? gn_op_set_record(k, op, gn_slice_of(a.record, a.record_len)) : err;
}

/* Creates and signs a withdrawal. Returns GN_E_EXISTS if this node provides the content again. */
static enum gn_err withdrawal_prepare(struct gn_kad *k, struct gn_op *op)
{
    struct gn_record r = {.kind = GN_RECORD_PROVIDER,
                          .target = op->target,
                          .owner = k->table.self,
                          .expiry = k->wall + GN_WITHDRAWAL_TTL_S};
    uint8_t bytes[GN_PUBLISH_PROVIDER_BYTES_MAX];
    size_t len = 0;

    op->kind = GN_RECORD_PROVIDER;
    if (gn_publish_owns(k->publish, op->kind, &op->target)) {
        return GN_E_EXISTS;
    }
    gn_withdrawal_mark(&r);
    const enum gn_err err = gn_record_sign(&r, bytes, &len, sizeof bytes, k->env->crypto);
    return err == GN_OK ? gn_op_set_record(k, op, gn_slice_of(bytes, len)) : err;
}

static void find_holders(struct gn_kad *k, struct gn_op *op)
{
    gn_op_lookup_begin(k, op, GN_MSG_FIND_NODE, true);
    gn_op_advance(k, op);
}

/* Handles the local store's response for an immutable record, and keeps the later of the two expiry times. */
static void put_local(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    struct gn_slice record = gn_slice_of(op->record, op->record_len);
    struct gn_record r;
    enum gn_err err = gn_record_decode(&r, record, k->env->crypto);

    GN_CHECK(err == GN_OK && answer != NULL);
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        gn_op_done(k, op, answer->err);
        return;
    }
    if (answer->entries_len > 0 && answer->entries[0].expires_at > r.expiry) {
        r.expiry = answer->entries[0].expires_at;
    }
    err = gn_publish_keep(k->publish, k->out, record, r.expiry, k->now, k->wall);
    if (err == GN_OK) {
        find_holders(k, op);
    } else {
        gn_op_done(k, op, err);
    }
}

static enum gn_err put_start(struct gn_kad *k, struct gn_op *op)
{
    if (op->type == GN_CMD_PROVIDE) {
        enum gn_err err = (op->flags & GN_CMDF_WITHDRAW) ? withdrawal_prepare(k, op) : provide_prepare(k, op);

        if (err == GN_E_AGAIN || err == GN_E_EXISTS) {
            gn_op_done(k, op, err);
            return GN_OK;
        }
        if (err != GN_OK) {
            return err;
        }
    }
    if (may_be_held(k, op)) {
        op->state = GN_OP_LOCAL;
        return gn_op_write_request_local(k, op, GN_STORE_GET);
    }
    find_holders(k, op);
    return GN_OK;
}

static bool put_has_result(const struct gn_op *op)
{
    /* Success is not reported before the local copy is durable. */
    return op->write.stored > 0 && !op->local.awaits_keep && !gn_op_write_is_over_quota(op);
}

const struct gn_op_hooks gn_op_put_hooks = {
    .start = put_start,
    .answered = gn_op_write_early,
    .found = gn_op_write_begin,
    .local = put_local,
    .has_result = put_has_result,
    .has_lookup = true,
};
