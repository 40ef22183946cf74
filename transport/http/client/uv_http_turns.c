#include "transport/http/client/uv_http_turns.h"

#define ROUNDS_MAX 8U /* Maximum rounds of deferred work before the event loop polls its sockets again. */

gn_time_us gn_http_turns_now(const struct gn_http_turns *t)
{
    return GN_MS(uv_now(t->loop));
}

static void on_clock(uv_timer_t *clock);

static void rearm_clock(struct gn_http_turns *t)
{
    gn_time_us now = gn_http_turns_now(t), next = gn_timer_next(&t->timers);
    if (t->closing || t->running)
        return;
    if (!gn_list_is_empty(&t->due))
        next = 0;
    if (next == GN_TIME_NEVER)
        (void)uv_timer_stop(&t->clock);
    else
        (void)uv_timer_start(&t->clock, on_clock, gn_time_add(gn_time_sub(next, now), 999) / 1000, 0);
}

void gn_http_turns_later(struct gn_http_turns *t, struct gn_http_turn *turn)
{
    if (gn_list_is_linked(&turn->node))
        return;
    gn_list_push_back(&t->due, &turn->node);
    rearm_clock(t);
}

void gn_http_turns_set(struct gn_http_turns *t, struct gn_http_timer *timer, gn_time_us due_us)
{
    gn_time_us before = gn_timer_next(&t->timers);
    gn_timer_set(&t->timers, &timer->timer, due_us);
    if (gn_timer_next(&t->timers) != before)
        rearm_clock(t);
}

void gn_http_turns_cancel(struct gn_http_turns *t, struct gn_http_timer *timer)
{
    gn_timer_cancel(&t->timers, &timer->timer);
}

static void take_turns(struct gn_http_turns *t)
{
    for (unsigned round = 0; round < ROUNDS_MAX && !gn_list_is_empty(&t->due); round++) {
        struct gn_list now;
        struct gn_list_node *node;
        gn_list_init(&now);
        while ((node = gn_list_pop_front(&t->due)) != NULL)
            gn_list_push_back(&now, node);
        while ((node = gn_list_pop_front(&now)) != NULL) {
            struct gn_http_turn *turn = GN_CONTAINER_OF(node, struct gn_http_turn, node);
            turn->run(turn);
        }
    }
}

static void on_clock(uv_timer_t *clock)
{
    struct gn_http_turns *t = clock->data;
    struct gn_timer *due;
    gn_time_us now = gn_http_turns_now(t);
    t->running = true;
    while ((due = gn_timer_pop(&t->timers, now)) != NULL) {
        struct gn_http_timer *timer = GN_CONTAINER_OF(due, struct gn_http_timer, timer);
        timer->fire(timer);
    }
    take_turns(t);
    t->running = false;
    rearm_clock(t);
}

void gn_http_turns_ref(struct gn_http_turns *t, bool wanted)
{
    if (wanted)
        uv_ref((uv_handle_t *)&t->clock);
    else
        uv_unref((uv_handle_t *)&t->clock);
}

void gn_http_turns_move(struct gn_http_turns *t, uv_loop_t *loop)
{
    t->loop = loop;
    (void)uv_timer_init(loop, &t->clock); /* This call cannot fail. */
    t->clock.data = t;
    gn_http_turns_ref(t, false);
    rearm_clock(t);
}

void gn_http_turns_init(struct gn_http_turns *t, uv_loop_t *loop)
{
    gn_timer_queue_init(&t->timers);
    gn_list_init(&t->due);
    gn_http_turns_move(t, loop);
}

static void on_clock_closed(uv_handle_t *handle)
{
    struct gn_http_turns *t = handle->data;
    t->closed(t);
}

void gn_http_turns_close(struct gn_http_turns *t, void (*closed)(struct gn_http_turns *t))
{
    t->closing = true;
    t->closed = closed;
    uv_close((uv_handle_t *)&t->clock, on_clock_closed);
}
