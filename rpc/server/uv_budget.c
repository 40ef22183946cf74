/* rpc/server/uv_budget.c - adds up the buffers of the clients, and disconnects stalled clients. */
#include "rpc/server/uv_budget.h"

#include <uv.h>

#include "base/os_clock.h"
#include "rpc/server/server.h"

#define TICK_MS 100U

void gn_rpc_budget_init(struct gn_rpc_budget *b, const struct gn_rpc_server_config *config)
{
    *b = (struct gn_rpc_budget){.config = config};
    gn_list_init(&b->holders);
}

static size_t budget_limit(const struct gn_rpc_budget *b)
{
    const uint64_t memory = b->config->memory_limit ? b->config->memory_limit(b->config->node) : 0;
    return memory > 0 && memory / 3U < GN_RPC_BUDGET_MAX ? (size_t)(memory / 3U) : GN_RPC_BUDGET_MAX;
}

static void free_budget_timer(uv_handle_t *timer)
{
    gn_alloc_free(NULL, timer);
}

static void set_held_bytes(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes)
{
    if (bytes == 0)
        gn_list_remove(&h->node);
    else if (h->bytes == 0)
        gn_list_push_back(&b->holders, &h->node);
    b->used = b->used - h->bytes + bytes;
    h->bytes = bytes;
    if (b->used == 0 && b->timer) {
        uv_close((uv_handle_t *)b->timer, free_budget_timer);
        b->timer = NULL;
        b->refused = 0;
    }
    /* One large request must not take the memory that the node needs to serve that request. */
    if (b->config->set_memory_used)
        b->config->set_memory_used(b->config->node, gn_time_min(b->used, budget_limit(b)));
}

static struct gn_rpc_holder *largest_stalled_holder(const struct gn_rpc_budget *b, gn_time_us now)
{
    struct gn_rpc_holder *largest = NULL;
    GN_LIST_FOR (n, &b->holders) {
        struct gn_rpc_holder *h = GN_CONTAINER_OF(n, struct gn_rpc_holder, node);
        if (h->stalled_at <= now && (!largest || h->bytes > largest->bytes))
            largest = h;
    }
    return largest;
}

static void make_room(struct gn_rpc_budget *b, size_t wanted, gn_time_us now)
{
    for (struct gn_rpc_holder *h; b->used + wanted > budget_limit(b) && (h = largest_stalled_holder(b, now));) {
        if (h->bytes == b->used && wanted == 0)
            break;
        GN_LOG(b->config->log, GN_LOG_WARN, "api.client.stalled", GN_F_U64("bytes", h->bytes),
               GN_F_U64("budget", budget_limit(b)),
               GN_F_STR("why", "the buffers of all clients are full, so the largest stalled client was disconnected"));
        set_held_bytes(b, h, 0);
        h->is_disconnected = true;
        h->disconnect(h);
    }
}

void gn_rpc_budget_enforce(struct gn_rpc_budget *b)
{
    make_room(b, 0, 0);
}

static void on_budget_tick(uv_timer_t *timer)
{
    struct gn_rpc_budget *b = timer->data;
    struct gn_list due;
    gn_list_init(&due);
    for (struct gn_list_node *n; (n = gn_list_first(&b->holders));)
        gn_list_move_back(&due, n);
    for (struct gn_list_node *n; (n = gn_list_first(&due));) { /* A callback may change any holder. */
        struct gn_rpc_holder *h = GN_CONTAINER_OF(n, struct gn_rpc_holder, node);
        gn_list_move_back(&b->holders, n);
        if (h->refresh)
            h->refresh(h);
    }
    make_room(b, b->refused, gn_os_clock_now());
    b->refused = 0;
}

void gn_rpc_budget_hold(struct gn_rpc_budget *b, struct gn_rpc_holder *h, size_t bytes)
{
    bytes = bytes > GN_RPC_BUDGET_SMALL && !h->is_disconnected ? bytes : 0;
    if (bytes == h->bytes)
        return;
    set_held_bytes(b, h, bytes);
    if (b->used == 0 || b->timer || !(b->timer = gn_alloc_zeroed(NULL, 1, sizeof *b->timer)))
        return;
    (void)uv_timer_init(b->config->loop, b->timer); /* This call cannot fail. */
    b->timer->data = b;
    (void)uv_timer_start(b->timer, on_budget_tick, TICK_MS, TICK_MS);
}

bool gn_rpc_budget_is_half_used(const struct gn_rpc_budget *b)
{
    return b->used >= budget_limit(b) / 2U;
}

bool gn_rpc_budget_has_full_backlogs(const struct gn_rpc_budget *b)
{
    return gn_rpc_budget_is_half_used(b) && b->backlogs >= budget_limit(b) / 4U;
}

bool gn_rpc_budget_is_exceeded(const struct gn_rpc_budget *b)
{
    return gn_list_first(&b->holders) != gn_list_last(&b->holders) && b->used > budget_limit(b);
}

bool gn_rpc_budget_admits(struct gn_rpc_budget *b, const struct gn_rpc_holder *h, size_t bytes)
{
    if (bytes <= GN_RPC_BUDGET_SMALL || b->used == h->bytes || b->used - h->bytes + bytes <= budget_limit(b))
        return true;
    b->refused = (size_t)gn_time_max(b->refused, gn_time_sub(bytes, h->bytes));
    return false;
}
