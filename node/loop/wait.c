/* node/loop/wait.c - keeps the waiting calls, and ends each of them exactly once. */
#include "node/loop/wait.h"

#include "base/os_clock.h"

bool gn_wait_is_overdue(const struct gn_wait *w)
{
    return gn_os_clock_now() >= w->deadline;
}

struct gn_api_call *gn_wait_end(struct gn_wait *w)
{
    struct gn_waits *set = w->set;
    struct gn_api_call *call = w->call;
    GN_CHECK(call->work == w && set->len > 0);

    call->cancel = NULL;
    call->work = NULL;
    if (set->next_visit == &w->node)
        set->next_visit = gn_list_next(&set->list, &w->node);
    gn_list_remove(&w->node);
    set->len--;
    if (set->len == 0)
        gn_alarm_stop(&set->alarm);

    if (w->kind->release)
        w->kind->release(w);
    gn_alloc_free(set->config.alloc, w);
    return call;
}

static void interrupt_wait(struct gn_wait *w, enum gn_err reason)
{
    if (w->interruption)
        return;
    w->interruption = reason;
    if (w->kind->interrupt) {
        w->kind->interrupt(w, reason);
        return;
    }
    const char *detail = reason == GN_E_CLOSED ? w->set->config.closed : NULL;
    gn_api_fail(gn_wait_end(w), reason, detail);
}

static void on_wait_cancel(struct gn_api_call *call)
{
    interrupt_wait(call->work, GN_E_CANCELLED);
}

static void schedule_check(struct gn_waits *set, gn_time_us due, gn_time_us now)
{
    if (due != GN_TIME_NEVER)
        gn_alarm_within(&set->alarm, gn_time_sub(due, now));
}

void *gn_wait_new(struct gn_waits *set, struct gn_api_call *call, const struct gn_wait_kind *kind, gn_time_us timeout)
{
    GN_CHECK(kind->size >= sizeof(struct gn_wait));
    if (set->is_closed) {
        gn_api_fail(call, GN_E_CLOSED, set->config.closed);
        return NULL;
    }
    if (set->len == set->config.max) {
        gn_api_fail(call, GN_E_FULL, set->config.too_many);
        return NULL;
    }
    struct gn_wait *w = gn_alloc_zeroed(set->config.alloc, 1, kind->size);
    if (!w) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return NULL;
    }

    const gn_time_us now = gn_os_clock_now();
    const gn_time_us deadline = gn_time_add(now, timeout);
    *w = (struct gn_wait){
        .set = set, .kind = kind, .call = call, .due = kind->interval ? now : deadline, .deadline = deadline};
    gn_list_push_back(&set->list, &w->node);
    set->len++;
    call->work = w;
    call->cancel = on_wait_cancel;
    schedule_check(set, w->due, now);
    return w;
}

/* Calls `visit` for every wait. The callback of a finished call can end any other wait, so the position is kept in the
 * set, where gn_wait_end corrects it. If that callback starts another visit, the inner visit covers the whole list, and
 * the outer visit ends with it. */
static void visit_waits(struct gn_waits *set, void (*visit)(struct gn_wait *w))
{
    set->next_visit = gn_list_first(&set->list);
    while (set->next_visit) {
        struct gn_wait *w = GN_CONTAINER_OF(set->next_visit, struct gn_wait, node);
        set->next_visit = gn_list_next(&set->list, &w->node);
        visit(w);
    }
}

static void check_wait(struct gn_wait *w)
{
    if (w->kind->check && !w->interruption)
        w->kind->check(w);
}

static void check_wait_if_due(struct gn_wait *w)
{
    const gn_time_us now = gn_os_clock_now();
    if (now < w->due)
        return;
    /* The next time is chosen first, because the check can free the wait. */
    const gn_time_us next_poll = w->kind->interval ? gn_time_add(now, w->kind->interval) : GN_TIME_NEVER;
    w->due = now < w->deadline ? gn_time_min(next_poll, w->deadline) : next_poll;
    check_wait(w);
}

static void on_waits_alarm(void *waits)
{
    struct gn_waits *set = waits;
    visit_waits(set, check_wait_if_due);

    gn_time_us first_due = GN_TIME_NEVER;
    GN_LIST_EACH (struct gn_wait, w, node, &set->list)
        first_due = gn_time_min(first_due, w->due);
    schedule_check(set, first_due, gn_os_clock_now());
}

void gn_waits_init(struct gn_waits *set, const struct gn_waits_config *config)
{
    GN_CHECK(config->max > 0 && config->too_many);
    *set = (struct gn_waits){.config = *config};
    gn_list_init(&set->list);
    gn_alarm_init(&set->alarm, config->group, on_waits_alarm, set);
}

void gn_waits_check(struct gn_waits *set)
{
    /* A check that a callback starts during gn_waits_close would end that function's visit. */
    if (!set->is_closed)
        visit_waits(set, check_wait);
}

static void close_wait(struct gn_wait *w)
{
    interrupt_wait(w, GN_E_CLOSED);
}

void gn_waits_close(struct gn_waits *set)
{
    set->is_closed = true;
    visit_waits(set, close_wait);
}
