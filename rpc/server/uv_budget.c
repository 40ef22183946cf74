/* rpc/server/uv_budget.c - adds up the buffers of the clients, admits waiting ones, and disconnects stalled ones. */
#include "rpc/server/uv_budget.h"

#include <uv.h>

#include "base/check.h"
#include "base/minmax.h"
#include "rpc/api/space_topics.h"
#include "rpc/server/server.h"

/* Time is counted in ticks, so that a blocked event loop does not count against a client. */
#define TICK_MS 100U
#define WAIT_TICKS 600U
#define PROGRESS_TICKS 30U /* A client that blocks a request must transfer PROGRESS_BYTES in this time. */
#define PROGRESS_BYTES 65536U

static void on_budget_timer(uv_timer_t *timer);

void gn_rpc_budget_init(struct gn_rpc_budget *b, const struct gn_rpc_server_config *config)
{
    *b = (struct gn_rpc_budget){.config = config};
    gn_list_init(&b->holders);
    gn_list_init(&b->waiters);
    gn_list_init(&b->unread.queues);
}

static size_t budget_limit(const struct gn_rpc_budget *b)
{
    const uint64_t memory = b->config->memory_limit ? b->config->memory_limit(b->config->node) : 0;
    return memory > 0 && memory / 3U < GN_RPC_BUDGET_MAX ? (size_t)(memory / 3U) : GN_RPC_BUDGET_MAX;
}

/* Unread messages beyond their quarter are not counted, because they are discarded when holders need the space. */
static size_t used_bytes(const struct gn_rpc_budget *b)
{
    return b->held + b->unread.sending + (size_t)gn_min(b->unread.waiting, budget_limit(b) / 4U);
}

static bool fits_budget(const struct gn_rpc_budget *b, const struct gn_rpc_holder *h, size_t bytes)
{
    return used_bytes(b) - h->bytes + bytes <= budget_limit(b);
}

/* Returns the oldest waiter if it can be admitted now, and otherwise NULL. */
static struct gn_rpc_holder *next_waiter(const struct gn_rpc_budget *b)
{
    struct gn_list_node *n = gn_list_first(&b->waiters);
    struct gn_rpc_holder *h = n ? GN_CONTAINER_OF(n, struct gn_rpc_holder, waiter_node) : NULL;
    return h && (!b->favoured || fits_budget(b, h, h->wanted)) ? h : NULL;
}

static void free_budget_timer(uv_handle_t *timer)
{
    gn_alloc_free(NULL, timer);
}

static void settle_budget(struct gn_rpc_budget *b)
{
    if (b->favoured && (b->favoured->bytes == 0 || used_bytes(b) <= budget_limit(b)))
        b->favoured = NULL;
    /* One large request must not take the memory that the node needs to serve that request. */
    if (b->config->set_memory_used)
        b->config->set_memory_used(b->config->node, gn_min(used_bytes(b), budget_limit(b)));
    const bool is_idle = b->held == 0 && gn_list_is_empty(&b->waiters);
    if (is_idle && b->timer) {
        uv_close((uv_handle_t *)b->timer, free_budget_timer);
        b->timer = NULL;
    } else if (!is_idle && !b->timer && (b->timer = gn_alloc_zeroed(NULL, 1, sizeof *b->timer))) {
        (void)uv_timer_init(b->config->loop, b->timer); /* This call cannot fail. */
        b->timer->data = b;
        (void)uv_timer_start(b->timer, on_budget_timer, TICK_MS, TICK_MS);
    }
    if (b->timer && next_waiter(b))
        (void)uv_timer_start(b->timer, on_budget_timer, 0, TICK_MS);
}

void gn_rpc_budget_progress(struct gn_rpc_holder *h, size_t bytes)
{
    if (bytes < PROGRESS_BYTES - h->moved)
        h->moved += bytes;
    else if (h->wanted == 0)
        h->moved = h->ticks = 0;
}

void gn_rpc_budget_hold(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes)
{
    bytes = bytes > GN_RPC_BUDGET_SMALL && !h->is_disconnected ? bytes : 0;
    if (bytes == h->bytes)
        return;
    if (bytes == 0) {
        gn_list_remove(&h->node);
        gn_rpc_budget_progress(h, SIZE_MAX);
    } else if (h->bytes == 0) {
        gn_list_push_back(&b->holders, &h->node);
    }
    b->held = b->held - h->bytes + bytes;
    h->bytes = bytes;
    settle_budget(b);
}

void gn_rpc_budget_withdraw(struct gn_rpc_budget *b, struct gn_rpc_holder *h)
{
    if (h->wanted == 0)
        return;
    gn_list_remove(&h->waiter_node);
    h->wanted = h->ticks = 0;
    settle_budget(b);
}

static void grant_bytes(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes)
{
    gn_rpc_budget_hold(b, h, bytes);
    if (!b->favoured && h->bytes > 0 && used_bytes(b) > budget_limit(b))
        b->favoured = h;
    gn_rpc_budget_withdraw(b, h);
}

bool gn_rpc_budget_reserve(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes)
{
    GN_CHECK(h->wanted == 0);
    const bool is_first = gn_list_is_empty(&b->waiters);
    /* A request that has started precedes the waiters, because it releases its memory only when it finishes. */
    if (bytes <= GN_RPC_BUDGET_SMALL || b->favoured == h || (is_first && !b->favoured) ||
        ((is_first || h->bytes > 0) && fits_budget(b, h, bytes))) {
        grant_bytes(b, h, bytes);
        return true;
    }
    h->wanted = bytes;
    h->ticks = 0;
    gn_list_push_back(&b->waiters, &h->waiter_node);
    return false;
}

static size_t unread_limit(const struct gn_rpc_budget *b)
{
    const size_t limit = budget_limit(b), taken = (size_t)gn_min(b->held + b->unread.sending, limit / 4U * 3U);
    return (size_t)gn_min(limit - taken, GN_RPC_BUDGET_MAX / 2U);
}

bool gn_rpc_budget_is_behind(const struct gn_rpc_budget *b, const struct gn_unread *q)
{
    return q->first && gn_unread_is_behind(q, unread_limit(b));
}

void gn_rpc_budget_trim(struct gn_rpc_budget *b)
{
    struct gn_list_node *n = gn_list_first(&b->unread.queues);
    const struct gn_unread *only =
        n && n == gn_list_last(&b->unread.queues) ? GN_CONTAINER_OF(n, struct gn_unread, node) : NULL;
    /* A single client may exceed the budget if the alternative is a disconnection. */
    if (!only || !only->is_loss_fatal || only->bytes > GN_API_TOPIC_UNREAD_MAX)
        gn_unread_trim(&b->unread, unread_limit(b));
}

bool gn_rpc_budget_has_used(const struct gn_rpc_budget *b, size_t divisor)
{
    return b->held >= budget_limit(b) / divisor;
}

bool gn_rpc_budget_is_contended(const struct gn_rpc_budget *b)
{
    return !gn_list_is_empty(&b->waiters) ||
           (gn_list_first(&b->holders) != gn_list_last(&b->holders) && used_bytes(b) > budget_limit(b));
}

/* ---- The timer ---- */

/* Returns false if no holder is stalled. */
static bool disconnect_largest_stalled(struct gn_rpc_budget *b)
{
    struct gn_rpc_holder *largest = NULL;
    GN_LIST_FOR (n, &b->holders) {
        struct gn_rpc_holder *h = GN_CONTAINER_OF(n, struct gn_rpc_holder, node);
        if (h->wanted == 0 && h->ticks > PROGRESS_TICKS && (!largest || h->bytes > largest->bytes))
            largest = h;
    }
    if (!largest)
        return false;
    GN_LOG(b->config->log, GN_LOG_WARN, "api.client.stalled", GN_F_U64("bytes", largest->bytes),
           GN_F_U64("budget", budget_limit(b)),
           GN_F_STR("why", "the buffers of all clients are full, so the largest stalled client was disconnected"));
    largest->is_disconnected = true;
    largest->disconnect(largest);
    gn_rpc_budget_hold(b, largest, 0);
    return true;
}

/* A client on a slow link does no harm while no request is blocked, so any progress is then sufficient. */
static void accept_slow_progress(struct gn_rpc_budget *b)
{
    GN_LIST_FOR (n, &b->holders) {
        struct gn_rpc_holder *h = GN_CONTAINER_OF(n, struct gn_rpc_holder, node);
        gn_rpc_budget_progress(h, h->moved > 0 ? SIZE_MAX : 0);
    }
}

static void tick_budget(struct gn_rpc_budget *b)
{
    struct gn_list due;
    gn_list_init(&due);
    for (struct gn_list_node *n; (n = gn_list_first(&b->holders));)
        gn_list_move_back(&due, n);
    for (struct gn_list_node *n; (n = gn_list_first(&due));) { /* A callback may change any holder. */
        struct gn_rpc_holder *h = GN_CONTAINER_OF(n, struct gn_rpc_holder, node);
        gn_list_move_back(&b->holders, n);
        h->ticks += h->wanted == 0;
        h->refresh(h);
    }
    GN_LIST_FOR_SAFE (n, after, &b->waiters) {
        struct gn_rpc_holder *h = GN_CONTAINER_OF(n, struct gn_rpc_holder, waiter_node);
        if (++h->ticks < WAIT_TICKS) {
            h->refresh(h);
        } else {
            gn_rpc_budget_withdraw(b, h);
            h->resume(h, false);
        }
    }
    gn_rpc_budget_trim(b);
    settle_budget(b);
}

static void on_budget_timer(uv_timer_t *timer)
{
    struct gn_rpc_budget *b = timer->data;
    const bool is_tick = uv_now(timer->loop) >= b->tick_ms;
    if (gn_list_is_empty(&b->waiters) || next_waiter(b))
        accept_slow_progress(b);
    if (is_tick) {
        b->tick_ms = uv_now(timer->loop) + TICK_MS;
        tick_budget(b);
    }
    do {
        for (struct gn_rpc_holder *h; (h = next_waiter(b));) {
            grant_bytes(b, h, h->wanted);
            h->resume(h, true);
        }
    } while (is_tick && gn_rpc_budget_is_contended(b) && disconnect_largest_stalled(b));
}
