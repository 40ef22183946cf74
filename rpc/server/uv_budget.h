/* rpc/server/uv_budget.h - the memory budget that the buffers of all API and Redis clients share.
 *
 * Each request or connection is a holder, and reports the size of its buffers. Up to GN_RPC_BUDGET_SMALL bytes are not
 * counted, so small requests never wait. A larger request reserves its size, and waits for its turn if it does not fit.
 * The oldest such request may exceed the budget, so holders cannot block each other. Stalled holders are disconnected
 * while others wait, or while the budget is exceeded.
 *
 * Unread messages are entitled to a quarter of the budget, and may also use the space that the holders leave.
 */
#ifndef GN_RPC_SERVER_UV_BUDGET_H
#define GN_RPC_SERVER_UV_BUDGET_H

#include "base/list.h"
#include "base/log.h"
#include "rpc/server/unread.h"

#define GN_RPC_BUDGET_MAX ((size_t)256 << 20U) /* The budget is also at most a third of the node's memory limit. */
#define GN_RPC_BUDGET_SMALL ((size_t)32 << 10U)
#define GN_RPC_BUDGET_TIMED_OUT "the request was not run, because the buffers of all clients have been full for 60 s"

struct gn_rpc_server_config;

/* The owner zeroes this struct, and sets the three callbacks, which are called from the event loop. */
struct gn_rpc_holder {
    void (*disconnect)(struct gn_rpc_holder *h);
    void (*refresh)(struct gn_rpc_holder *h);                 /* Reports the current size and progress. */
    void (*resume)(struct gn_rpc_holder *h, bool is_granted); /* Ends a wait. */
    struct gn_list_node node, waiter_node;
    size_t bytes;
    size_t wanted;  /* The size for which the holder waits, or 0. */
    size_t moved;   /* The bytes that the client has transferred during `ticks`. */
    unsigned ticks; /* The length of the current wait, or the time without sufficient progress. */
    bool is_disconnected;
};

struct gn_rpc_budget {
    const struct gn_rpc_server_config *config;
    struct gn_list holders, waiters;
    const struct gn_rpc_holder *favoured; /* The holder that may exceed the budget, or NULL. */
    size_t held;
    struct gn_unread_pool unread;
    struct uv_timer_s *timer; /* The timer runs while there are holders or waiters. */
    uint64_t tick_ms;         /* The time of the next tick. */
};

void gn_rpc_budget_init(struct gn_rpc_budget *b, const struct gn_rpc_server_config *config); /* Borrows `config`. */
/* Sets the size of a holder's buffers. Before a holder is freed, its size must be 0 and it must not be waiting. */
void gn_rpc_budget_hold(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes);
/* Sets the size and returns true if the holder may have `bytes` bytes now. Otherwise `resume` is called later. */
bool gn_rpc_budget_reserve(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes);
/* Ends the holder's wait, if it has one, without a call of `resume`. */
void gn_rpc_budget_withdraw(struct gn_rpc_budget *b, struct gn_rpc_holder *h);
/* Records that the client has sent or accepted `bytes` bytes. SIZE_MAX means that the client waits for the node. */
void gn_rpc_budget_progress(struct gn_rpc_holder *h, size_t bytes);
/* Discards the unread messages that do not fit. Call this after each gn_unread_push. */
void gn_rpc_budget_trim(struct gn_rpc_budget *b);
/* Applies gn_unread_is_behind to a queue of the budget's pool. */
bool gn_rpc_budget_is_behind(const struct gn_rpc_budget *b, const struct gn_unread *q);
/* Returns true if the holders use at least the budget divided by `divisor`. */
bool gn_rpc_budget_has_used(const struct gn_rpc_budget *b, size_t divisor);
/* Returns true if a holder waits, or if several holders exceed the budget together. */
bool gn_rpc_budget_is_contended(const struct gn_rpc_budget *b);

#endif
