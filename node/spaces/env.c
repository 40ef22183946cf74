/* node/spaces/env.c - a group of libuv timers that are closed together. */
#include "node/spaces/env.h"

#include "base/check.h"

struct gn_alarm {
    struct gn_alarms *all;
    uv_timer_t timer;
    void (*fire)(void *owner);
    void *owner;
};

struct gn_alarms {
    const struct gn_alloc *alloc;
    uv_loop_t *loop;
    struct gn_alarm items[GN_ALARMS_MAX];
    unsigned len;
    unsigned open; /* Number of timer handles that are still closing. */
    unsigned held;
    bool closing;
    void (*closed)(void *data);
    void *closed_data;
};

struct gn_alarms *gn_alarms_new(const struct gn_alloc *alloc, uv_loop_t *loop)
{
    struct gn_alarms *all = gn_alloc_zeroed(alloc, 1, sizeof *all);
    if (!all)
        return NULL;
    all->alloc = alloc;
    all->loop = loop;
    return all;
}

struct gn_alarm *gn_alarms_add(struct gn_alarms *all, void (*fire)(void *owner), void *owner)
{
    GN_CHECK(all->len < GN_ALARMS_MAX && !all->closing);
    struct gn_alarm *a = &all->items[all->len++];
    *a = (struct gn_alarm){.all = all, .fire = fire, .owner = owner};
    GN_CHECK(uv_timer_init(all->loop, &a->timer) == 0);
    a->timer.data = a;
    return a;
}

static void on_alarm_timer(uv_timer_t *timer)
{
    struct gn_alarm *a = timer->data;
    a->fire(a->owner);
}

void gn_alarm_within(struct gn_alarm *a, uint64_t ms)
{
    const bool fires_earlier = uv_is_active((const uv_handle_t *)&a->timer) && uv_timer_get_due_in(&a->timer) <= ms;
    if (!a->all->closing && !fires_earlier)
        (void)uv_timer_start(&a->timer, on_alarm_timer, ms, 0);
}

void gn_alarm_stop(struct gn_alarm *a)
{
    (void)uv_timer_stop(&a->timer);
}

/* ---- Shutdown ---- */

static void on_alarm_closed(uv_handle_t *handle)
{
    struct gn_alarms *all = ((struct gn_alarm *)handle->data)->all;
    GN_CHECK(all->open > 0 && all->held == 0);
    if (--all->open > 0)
        return;
    void (*closed)(void *data) = all->closed;
    void *data = all->closed_data;
    gn_alloc_free(all->alloc, all);
    closed(data);
}

static void close_timers(struct gn_alarms *all)
{
    all->open = all->len;
    for (unsigned i = 0; i < all->len; i++)
        uv_close((uv_handle_t *)&all->items[i].timer, on_alarm_closed);
}

void gn_alarms_hold(struct gn_alarms *all)
{
    GN_CHECK(all->open == 0);
    all->held++;
}

void gn_alarms_release(struct gn_alarms *all)
{
    GN_CHECK(all->held > 0);
    all->held--;
    if (all->closing && all->held == 0)
        close_timers(all);
}

void gn_alarms_close(struct gn_alarms *all, void (*closed)(void *data), void *data)
{
    GN_CHECK(!all->closing && all->len > 0);
    all->closing = true;
    all->closed = closed;
    all->closed_data = data;
    for (unsigned i = 0; i < all->len; i++)
        gn_alarm_stop(&all->items[i]);
    if (all->held == 0)
        close_timers(all);
}

bool gn_alarms_are_closing(const struct gn_alarms *all)
{
    return all->closing;
}
