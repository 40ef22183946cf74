/* sim/run/queue.c - runs the queued operations of a node, as a program with a fixed number of workers would. */
#include "base/array.h"
#include "sim/run/action.h"
#include "sim/run/state.h"

#define POLL GN_MS(5)             /* How often the program checks for a free worker. */
#define POLL_ABSENT GN_SECONDS(1) /* How often it checks a node that is still joining or is asleep. */

static enum gn_err arm_queue(struct gn_sim *s, uint32_t place, gn_time_us after)
{
    s->queues[place].is_armed = true;
    return gn_sim_alarm(s, gn_testbed_now(s->testbed) + after, place, GN_SIM_RUN_QUEUE, 0);
}

static bool is_queue_abandoned(const struct gn_sim *s, uint32_t place)
{
    return !gn_testbed_is_up(s->testbed, place) || s->queues[place].life != s->places[place].life ||
           gn_sim_now(s) > s->head.work_end;
}

static enum gn_err append_to_queue(struct gn_sim *s, struct gn_sim_queue *q, const struct gn_plan_entry *e)
{
    if (GN_ARRAY_RESERVE(&s->meter.alloc, &q->entries, &q->cap, q->len + 1U, 8U, UINT32_MAX)) {
        return GN_E_NO_MEMORY;
    }
    q->entries[q->len++] = *e;
    return GN_OK;
}

enum gn_err gn_sim_enqueue(struct gn_sim *s, const struct gn_plan_entry *e)
{
    s->queues = s->queues ? s->queues : gn_alloc_zeroed(&s->meter.alloc, s->head.nodes, sizeof *s->queues);
    if (!s->queues) {
        return GN_E_NO_MEMORY;
    }
    struct gn_sim_queue *q = &s->queues[e->place];
    /* A value is added now, because values must be added in the order of their numbers. */
    enum gn_err err = e->act == GN_ACTION_QUEUE_PUT ? gn_sim_add_value(s, (uint32_t)e->args[0]) : GN_OK;

    s->not_started += e->act != GN_ACTION_QUEUE_END;
    if (err != GN_OK) {
        return err == GN_E_EXISTS ? GN_OK : err;
    }
    if (q->next == q->len || is_queue_abandoned(s, e->place)) {
        q->next = q->len = 0;
        q->life = s->places[e->place].life;
    }
    err = append_to_queue(s, q, e);
    return err == GN_OK && !q->is_armed ? arm_queue(s, e->place, POLL) : err;
}

/* Starts a queued entry. Returns GN_E_AGAIN if the entry must wait. */
static enum gn_err start_queued(struct gn_sim *s, const struct gn_plan_entry *e)
{
    uint32_t number = (uint32_t)e->args[0];

    if (e->act == GN_ACTION_QUEUE_END) {
        if (s->queues[e->place].running > 0) {
            return GN_E_AGAIN;
        }
        (e->word == GN_END_CRASH ? gn_sim_crash : gn_sim_leave)(s, e->place);
        return GN_OK;
    }
    enum gn_err err = e->act == GN_ACTION_QUEUE_PUT   ? gn_sim_put_queued(s, e->place, number, (size_t)e->args[1])
                      : e->act == GN_ACTION_QUEUE_GET ? gn_sim_get_queued(s, e->place, number)
                                                      : gn_sim_write_key(s, e->place, number, e->word == GN_KEY_DELETE);
    s->not_started -= err == GN_OK;
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

enum gn_err gn_sim_run_queue(struct gn_sim *s, uint32_t place)
{
    struct gn_sim_queue *q = &s->queues[place];
    const uint32_t workers = s->head.concurrency > 0 ? s->head.concurrency : 1U;
    enum gn_err err = GN_OK;

    q->is_armed = false;
    if (is_queue_abandoned(s, place)) {
        q->next = q->len;
    }
    while (err == GN_OK && q->next < q->len && q->running < workers && gn_sim_is_ready(s, place)) {
        err = start_queued(s, &q->entries[q->next]);
        q->next += err == GN_OK;
    }
    if (err != GN_OK && err != GN_E_AGAIN) {
        return err;
    }
    return q->next < q->len ? arm_queue(s, place, gn_sim_is_ready(s, place) ? POLL : POLL_ABSENT) : GN_OK;
}

void gn_sim_free_queues(struct gn_sim *s)
{
    for (uint32_t place = 0; s->queues && place < s->head.nodes; place++) {
        gn_alloc_free(&s->meter.alloc, s->queues[place].entries);
    }
    gn_alloc_free(&s->meter.alloc, s->queues);
}
