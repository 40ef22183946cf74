/* rpc/server/uv_heartbeat.c - one timer that sends and checks the heartbeats of all tasks. */
#include "rpc/server/uv_heartbeat.h"

#include <uv.h>

#include "base/map.h"
#include "base/os_clock.h"
#include "rpc/server/state.h"

/* Silence is counted in ticks instead of time. A node that was suspended therefore reads the waiting heartbeats before
 * it gives up on their holders. */
#define TICK_MS 250U

struct holder {
    uint64_t heard; /* The tick of the last heartbeat. */
    size_t tasks;
};

struct gn_rpc_heartbeats {
    uv_timer_t timer;
    const struct gn_alloc *alloc;
    struct gn_list tasks;
    size_t tasks_len;
    struct gn_map holders;
    uint64_t now; /* Number of ticks so far. */
};

static void send_heartbeat(struct gn_rpc_task *t, uint64_t now)
{
    const uint64_t cursor = t->pending && t->heartbeat.read_cursor ? t->heartbeat.read_cursor(&t->call) : 0;
    t->heartbeat.last = now;
    gn_rpc_feed_send_optional(t, "heartbeat", gn_os_clock_wall_ms(),
                              cursor ? json_pack("{s:o}", "cursor", gn_json_u64(cursor)) : json_object());
}

static void check_task(const struct gn_rpc_heartbeats *all, struct gn_rpc_task *t)
{
    const struct gn_rpc_heartbeat *h = &t->heartbeat;
    const struct holder *holder = h->holder ? gn_map_get(&all->holders, &h->holder) : NULL;
    if (!holder && all->now - h->last >= h->period) {
        send_heartbeat(t, all->now);
    } else if (holder && all->now - holder->heard > h->period) {
        gn_rpc_heartbeat_stop(t);
        gn_rpc_task_fail(t, GN_E_CLOSED, "the key is no longer held, because its holder stopped sending heartbeats");
    }
}

static void on_heartbeat_tick(uv_timer_t *timer)
{
    struct gn_rpc_heartbeats *all = timer->data;
    all->now++;
    /* The list is rotated, because ending one response can remove other tasks of the same connection. */
    size_t left = all->tasks_len;
    for (struct gn_list_node *n; left > 0 && (n = gn_list_first(&all->tasks)); left--) {
        gn_list_remove(n);
        gn_list_push_back(&all->tasks, n);
        check_task(all, GN_CONTAINER_OF(n, struct gn_rpc_task, heartbeat.node));
    }
}

static enum gn_err add_task(struct gn_rpc_task *t, uint64_t ms)
{
    struct gn_rpc_server *s = t->server;
    struct gn_rpc_heartbeats *all = s->heartbeats ? s->heartbeats : gn_alloc_zeroed(s->config.alloc, 1, sizeof *all);
    if (!all)
        return GN_E_NO_MEMORY;
    if (!s->heartbeats) {
        s->heartbeats = all;
        all->alloc = s->config.alloc;
        gn_list_init(&all->tasks);
        gn_map_init(&all->holders, all->alloc, sizeof(uint64_t), sizeof(struct holder), GN_MAP_LIMIT_MAX);
        (void)uv_timer_init(s->config.loop, &all->timer); /* This call cannot fail. */
        all->timer.data = all;
        (void)uv_timer_start(&all->timer, on_heartbeat_tick, TICK_MS, TICK_MS);
    }
    t->heartbeat.period = ms / TICK_MS;
    gn_list_push_back(&all->tasks, &t->heartbeat.node);
    all->tasks_len++;
    return GN_OK;
}

enum gn_err gn_rpc_heartbeat_send(struct gn_rpc_task *t, uint64_t seconds)
{
    const enum gn_err err = add_task(t, seconds * 1000U);
    if (!err)
        send_heartbeat(t, t->server->heartbeats->now);
    return err;
}

enum gn_err gn_rpc_heartbeat_expect(struct gn_rpc_task *t, uint64_t holder, uint64_t ms)
{
    enum gn_err err = add_task(t, ms);
    if (err)
        return err;
    struct gn_rpc_heartbeats *all = t->server->heartbeats;
    const struct holder *known = gn_map_get(&all->holders, &holder);
    err = gn_map_set(&all->holders, &holder,
                     &(struct holder){.heard = all->now, .tasks = known ? known->tasks + 1U : 1U});
    if (err)
        gn_rpc_heartbeat_stop(t);
    else
        t->heartbeat.holder = holder;
    return err;
}

bool gn_rpc_heartbeat_receive(struct gn_rpc_server *s, uint64_t holder)
{
    struct holder *known = s->heartbeats ? gn_map_get(&s->heartbeats->holders, &holder) : NULL;
    if (known)
        known->heard = s->heartbeats->now;
    return known != NULL;
}

static void free_heartbeats(uv_handle_t *timer)
{
    struct gn_rpc_heartbeats *all = timer->data;
    gn_map_fini(&all->holders);
    gn_alloc_free(all->alloc, all);
}

void gn_rpc_heartbeat_stop(struct gn_rpc_task *t)
{
    struct gn_rpc_heartbeats *all = t->server->heartbeats;
    if (!gn_list_is_linked(&t->heartbeat.node))
        return;
    gn_list_remove(&t->heartbeat.node);
    struct holder *holder = gn_map_get(&all->holders, &t->heartbeat.holder);
    if (holder && --holder->tasks == 0)
        (void)gn_map_remove(&all->holders, &t->heartbeat.holder);
    if (--all->tasks_len > 0)
        return;
    t->server->heartbeats = NULL;
    uv_close((uv_handle_t *)&all->timer, free_heartbeats);
}
