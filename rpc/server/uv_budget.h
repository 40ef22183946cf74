/* rpc/server/uv_budget.h - the memory budget that the buffers of all API and Redis clients share.
 *
 * Each request or connection reports the size of its buffers. The first GN_RPC_BUDGET_SMALL bytes are its reserve, so
 * small requests never depend on the budget. As the usage grows:
 *
 * 1. At half of the budget, the largest backlogs lose events, and event streams that are behind stop buffering.
 * 2. A large body or response that does not fit is refused, and large Redis pipelines take turns.
 * 3. After such a refusal, or above the budget, the stalled clients that hold the most are disconnected.
 */
#ifndef GN_RPC_SERVER_UV_BUDGET_H
#define GN_RPC_SERVER_UV_BUDGET_H

#include "base/list.h"
#include "base/log.h"
#include "base/time.h"

#define GN_RPC_BUDGET_MAX ((size_t)256 << 20U) /* The budget is also at most a third of the node's memory limit. */
#define GN_RPC_BUDGET_SMALL ((size_t)32 << 10U)
#define GN_RPC_BUDGET_PATIENCE GN_SECONDS(3) /* A client without progress for this long is stalled. */

struct gn_rpc_server_config;

/* The owner zeroes this struct, and sets the first three fields. */
struct gn_rpc_holder {
    void (*disconnect)(struct gn_rpc_holder *h);
    void (*refresh)(struct gn_rpc_holder *h); /* Reports the current size. May be NULL. */
    gn_time_us stalled_at;                    /* The client counts as stalled from this time on. */
    struct gn_list_node node;
    size_t bytes;
    bool is_disconnected;
};

struct gn_rpc_budget {
    const struct gn_rpc_server_config *config;
    struct gn_list holders; /* The holders that exceed their reserve. */
    size_t used;
    size_t backlogs;          /* The total size of the backlogs, which feed.c maintains. */
    size_t refused;           /* The largest amount that was refused since the timer last fired. */
    struct uv_timer_s *timer; /* The timer runs while there are holders. */
};

void gn_rpc_budget_init(struct gn_rpc_budget *b, const struct gn_rpc_server_config *config); /* Borrows `config`. */
/* Sets the size of a holder's buffers. The size must be 0 before the holder is freed. */
void gn_rpc_budget_hold(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes);
bool gn_rpc_budget_is_half_used(const struct gn_rpc_budget *b);
/* The backlogs always have a quarter of the budget, because other buffers of stalled clients can occupy half of it. */
bool gn_rpc_budget_has_full_backlogs(const struct gn_rpc_budget *b);
bool gn_rpc_budget_is_exceeded(const struct gn_rpc_budget *b); /* Returns false if there is only one holder. */
/* Returns true if the holder may have `bytes` bytes. The only holder may exceed the budget, so that a small budget
 * permits every request. */
bool gn_rpc_budget_admits(struct gn_rpc_budget *b, const struct gn_rpc_holder *h, size_t bytes);
/* Applies the third rule to the holders whose `stalled_at` is 0. A timer applies that rule to all holders. */
void gn_rpc_budget_enforce(struct gn_rpc_budget *b);

#endif
