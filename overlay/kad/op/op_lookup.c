/* overlay/kad/op/op_lookup.c - chooses the parameters of an operation's lookup, and starts the lookup. */
#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/lookup/holders.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/publish/region.h"
#include "overlay/msg/msg.h"

#define LARGE_NODES 4096U

bool gn_op_may_write_early(const struct gn_kad *k, const struct gn_op *op)
{
    return (op->flags & GN_CMDF_CAS) == 0 && (k->without & GN_WITHOUT_OPTIMISM) == 0 && k->tuning.replicas == 0;
}

/* Returns the number of disjoint paths. Writes and secure lookups use several, so that one malicious node cannot
 * mislead them. */
static uint8_t paths_of(const struct gn_kad *k, const struct gn_op *op)
{
    uint8_t several = k->paths > 0 && k->paths <= GN_LOOKUP_PATHS_MAX ? k->paths : GN_LOOKUP_PATHS;

    return gn_op_is_write(op) || (op->flags & GN_CMDF_SECURE) ? several : 1U;
}

uint32_t gn_op_lookup_reach(const struct gn_kad *k, const struct gn_op *op)
{
    bool region = (gn_op_is_write(op) || op->type == GN_CMD_GET || op->type == GN_CMD_GET_PROVIDERS) &&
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

void gn_op_lookup_begin(struct gn_kad *k, struct gn_op *op, uint8_t method, bool want_token)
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
    goal.reach = op->write.fills_region ? k->region->reach : gn_op_lookup_reach(k, op);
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
    if (method == GN_MSG_FIND_NODE && want_token && gn_op_may_write_early(k, op)) {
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

void gn_op_lookup_restart(struct gn_kad *k, struct gn_op *op)
{
    gn_region_drop(k);
    gn_lookup_end(k, &op->lookup);
    op->write.used_region = false;
    op->write.stored = 0;
    op->write.remote = 0;
    op->write.full = 0;
    gn_op_lookup_begin(k, op, GN_MSG_FIND_NODE, true);
    gn_timer_set(&k->timers, &op->wake, k->now);
}
