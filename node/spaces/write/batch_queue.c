/* node/spaces/write/batch_queue.c - the queue of large batches that wait for the network. */
#include "node/spaces/write/batch_queue.h"

#include "base/os_clock.h"

#define WAIT_MAX GN_MS(30) /* A slow line thus delays an import by only about a third. */
#define POLL_INTERVAL GN_MS(1)

static void on_turn_alarm(void *data)
{
    struct gn_batch_queue *t = data;
    if (t->must_yield) {
        t->must_yield = false;
    } else if (gn_os_clock_now() >= t->until || !t->is_sending(t->owner)) {
        t->begin(gn_list_pop_front(&t->waiting));
        t->until = gn_os_clock_now() + WAIT_MAX;
    }
    if (!gn_list_is_empty(&t->waiting))
        gn_alarm_after(&t->alarm, POLL_INTERVAL);
}

void gn_batch_queue_init(struct gn_batch_queue *t, struct gn_group *group, bool (*is_sending)(void *owner),
                         void (*begin)(struct gn_list_node *batch), void *owner)
{
    *t = (struct gn_batch_queue){.is_sending = is_sending, .begin = begin, .owner = owner};
    gn_list_init(&t->waiting);
    gn_alarm_init(&t->alarm, group, on_turn_alarm, t);
}

void gn_batch_queue_add(struct gn_batch_queue *t, struct gn_list_node *batch)
{
    const bool is_first = gn_list_is_empty(&t->waiting);
    if (gn_group_is_closing(t->alarm.group)) {
        t->begin(batch);
        return;
    }
    gn_list_push_back(&t->waiting, batch);
    if (is_first) {
        t->until = gn_os_clock_now() + WAIT_MAX;
        t->must_yield = true;
        gn_alarm_soon(&t->alarm);
    }
}

void gn_batch_queue_close(struct gn_batch_queue *t)
{
    for (struct gn_list_node *batch; (batch = gn_list_pop_front(&t->waiting));)
        t->begin(batch);
}
