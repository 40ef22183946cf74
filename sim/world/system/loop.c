/* sim/world/system/loop.c - runs the phases of a loop iteration, and implements timers and the simple handles. */
#include "sim/world/system/loop.h"

#include <stdlib.h>

#include "base/check.h"
#include "sim/world/system/tcp.h"

#define ITERATION_COST 50U          /* The virtual microseconds between two iterations that do not sleep. */
#define BUSY_ITERATIONS_MAX 100000U /* A loop that runs this often without input and without sleeping is spinning. */

struct loop {
    uv_loop_t *uv; /* NULL while the machine runs no program. */
    struct gn_list phases[PHASES], completions;
    uint64_t now_ms, timers_started;
    unsigned busy_iterations;
    gn_time_us blocked_until; /* The end of the syncs of the last iteration. */
};

static struct loop loops[MACHINES_MAX];

static struct loop *current_loop(void)
{
    return &loops[machine_caller()->index];
}

static struct watcher *watcher_at(struct gn_list_node *node)
{
    return GN_CONTAINER_OF(node, struct watcher, node);
}

/* ---- Iterations ---- */

static gn_time_us ready_at(const struct watcher *w)
{
    if (!w->active)
        return GN_TIME_NEVER;
    const struct descriptor *d = descriptor_find(w->fd);
    if (d && d->kind == DESCRIPTOR_TCP)
        return tcp_ready_events(d) & w->events ? 0 : GN_TIME_NEVER;
    return w->signalled ? 0 : d ? descriptor_readable_at(d) : GN_TIME_NEVER;
}

static void run_poll(struct loop *l, gn_time_us monotonic)
{
    GN_LIST_FOR (at, &l->phases[PHASE_POLL]) {
        struct watcher *w = watcher_at(at);
        if (ready_at(w) > scheduler_now())
            continue;
        if (w->fd >= 0)
            l->busy_iterations = 0;
        w->dispatch(w);
    }
    const struct gn_list_node *last = gn_list_last(&l->completions);
    for (struct gn_list_node *at = gn_list_first(&l->completions), *next = NULL; at; at = next) {
        struct completion *c = GN_CONTAINER_OF(at, struct completion, node);
        next = at == last ? NULL : gn_list_next(&l->completions, at);
        if (c->due > monotonic)
            continue;
        gn_list_remove(at);
        c->complete(c);
        free(c);
    }
}

static void run_active(struct loop *l, enum phase phase)
{
    GN_LIST_FOR (at, &l->phases[phase])
        if (watcher_at(at)->active)
            watcher_at(at)->dispatch(watcher_at(at));
}

static void run_closing(struct loop *l)
{
    const struct gn_list_node *last = gn_list_last(&l->phases[PHASE_CLOSING]);
    for (bool more = last != NULL; more;) {
        struct gn_list_node *at = gn_list_pop_front(&l->phases[PHASE_CLOSING]);
        GN_CHECK(at);
        struct watcher *w = GN_CONTAINER_OF(at, struct watcher, closing_node);
        more = at != last;
        gn_list_remove(&w->node);
        if (w->on_closed)
            w->on_closed(w->handle);
        free(w);
    }
}

static struct watcher *first_timer(struct loop *l)
{
    struct watcher *first = NULL;
    GN_LIST_FOR (at, &l->phases[PHASE_TIMER]) {
        struct watcher *w = watcher_at(at);
        if (w->active && (!first || w->due_ms < first->due_ms ||
                          (w->due_ms == first->due_ms && w->start_number < first->start_number)))
            first = w;
    }
    return first;
}

/* As in libuv 1.45 and later, a timer that a timer's callback starts does not run in the same iteration. */
static void run_timers(struct loop *l)
{
    const uint64_t started = l->timers_started;
    for (struct watcher *w = first_timer(l); w && w->due_ms <= l->now_ms && w->start_number <= started;
         w = first_timer(l)) {
        w->active = w->repeat_ms > 0;
        w->due_ms = l->now_ms + w->repeat_ms;
        w->start_number = ++l->timers_started;
        w->dispatch(w);
    }
}

/* Returns the time for which libuv would block in epoll_wait. */
static gn_time_us sleep_duration(struct loop *l, gn_time_us monotonic)
{
    const struct watcher *timer = first_timer(l);
    gn_time_us sleep = GN_HOURS(1);
    if (timer)
        sleep = GN_MS(gn_time_min(gn_time_sub(timer->due_ms, l->now_ms), sleep / 1000U));
    if (!gn_list_is_empty(&l->phases[PHASE_CLOSING]))
        return 0;
    GN_LIST_FOR (at, &l->phases[PHASE_IDLE])
        if (watcher_at(at)->active)
            return 0;
    GN_LIST_FOR (at, &l->phases[PHASE_POLL])
        sleep = gn_time_min(sleep, gn_time_sub(ready_at(watcher_at(at)), scheduler_now()));
    GN_LIST_FOR (at, &l->completions)
        sleep = gn_time_min(sleep, gn_time_sub(GN_CONTAINER_OF(at, struct completion, node)->due, monotonic));
    return sleep;
}

static void run_iteration(struct event *e)
{
    struct machine *m = GN_CONTAINER_OF(e, struct machine, iteration);
    struct loop *l = &loops[m->index];
    const gn_time_us monotonic = machine_monotonic(m);
    machine_enter(m);
    l->now_ms = monotonic / 1000U;
    run_poll(l, monotonic);
    run_active(l, PHASE_CHECK);
    run_closing(l);
    run_timers(l);
    run_active(l, PHASE_IDLE);
    run_active(l, PHASE_PREPARE);
    const gn_time_us sleep = sleep_duration(l, monotonic);
    l->busy_iterations = sleep > 0 ? 0 : l->busy_iterations + 1;
    if (l->busy_iterations > BUSY_ITERATIONS_MAX)
        world_fail("busy", "the event loop of node %u has not slept for %u iterations", m->index, BUSY_ITERATIONS_MAX);
    scheduler_add(e, scheduler_now() + sleep + ITERATION_COST);
    machine_enter(NULL);
}

static void run_unless_blocked(struct event *e)
{
    struct machine *m = GN_CONTAINER_OF(e, struct machine, iteration);
    struct loop *l = &loops[m->index];
    const gn_time_us free_at = gn_time_max(l->blocked_until, m->paused_until);
    if (scheduler_now() < free_at) {
        scheduler_add(e, free_at);
        return;
    }
    run_iteration(e);
    m->disk.loop_stalls += m->disk.owed > 0;
    l->blocked_until = scheduler_now() + machine_take_sync_time(m);
}

gn_time_us loop_stalled_until(const struct machine *m)
{
    const gn_time_us until = gn_time_min(loops[m->index].blocked_until, m->disk.stalled_until);
    return scheduler_now() < until ? until : 0;
}

/* ---- The life of a loop ---- */

int uv_loop_init(uv_loop_t *loop)
{
    struct loop *l = current_loop();
    if (l->uv)
        world_fail("unsupported", "a node created a second event loop, which the virtual system does not provide");
    *l = (struct loop){.uv = loop};
    for (unsigned i = 0; i < PHASES; i++)
        gn_list_init(&l->phases[i]);
    gn_list_init(&l->completions);
    uv_update_time(loop);
    machine_caller()->iteration.run = run_unless_blocked;
    machine_wake(machine_caller());
    return 0;
}

bool loop_is_alive(const struct machine *m)
{
    const struct loop *l = &loops[m->index];
    if (!gn_list_is_empty(&l->completions) || !gn_list_is_empty(&l->phases[PHASE_CLOSING]))
        return true;
    for (unsigned i = 0; i < PHASES; i++)
        GN_LIST_FOR (at, &l->phases[i])
            if (watcher_at(at)->active && !watcher_at(at)->unreferenced)
                return true;
    return false;
}

/* The scheduler runs the loops. A node calls uv_run itself only to close the services after its startup has failed. */
int uv_run(uv_loop_t *loop, uv_run_mode mode)
{
    struct machine *m = machine_caller();
    (void)loop;
    (void)mode;
    for (unsigned i = 0; loop_is_alive(m); i++) {
        if (i == BUSY_ITERATIONS_MAX / 2)
            world_fail("unsupported", "node %u blocked in uv_run", m->index);
        run_iteration(&m->iteration);
        machine_enter(m);
    }
    return 0;
}

int uv_loop_close(uv_loop_t *loop)
{
    (void)loop;
    for (unsigned i = 0; i < PHASES; i++)
        if (!gn_list_is_empty(&current_loop()->phases[i]))
            return UV_EBUSY;
    return 0;
}

void loop_kill(struct machine *m)
{
    scheduler_cancel(&m->iteration);
    m->iteration.run = NULL;
    loops[m->index].uv = NULL;
    GN_LIST_FOR_SAFE (at, next, descriptors_of(m))
        descriptor_close(GN_CONTAINER_OF(at, struct descriptor, node));
}

/* libuv's header leaves many parameters unnamed. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

void uv_update_time(uv_loop_t *loop)
{
    (void)loop;
    current_loop()->now_ms = machine_monotonic(machine_caller()) / 1000U;
}

uint64_t uv_now(const uv_loop_t *loop)
{
    (void)loop;
    return current_loop()->now_ms;
}

uint64_t uv_hrtime(void)
{
    return machine_monotonic(machine_caller()) * 1000U;
}

/* Only one thread runs at a time. */
unsigned uv_available_parallelism(void)
{
    return 1;
}

/* ---- Handles and requests ---- */

struct watcher *loop_add_handle(uv_handle_t *handle, uv_handle_type type, enum phase phase,
                                void (*dispatch)(struct watcher *w))
{
    struct watcher *w = world_alloc(sizeof *w);
    *w = (struct watcher){.handle = handle, .dispatch = dispatch, .fd = -1};
    handle->loop = current_loop()->uv;
    handle->type = type;
    handle->u.reserved[0] = w;
    gn_list_push_back(&current_loop()->phases[phase], &w->node);
    return w;
}

struct watcher *loop_watcher_of(const void *handle)
{
    struct watcher *w = ((const uv_handle_t *)handle)->u.reserved[0];
    GN_CHECK(w);
    return w;
}

struct completion *loop_add_completion(void *request, gn_time_us delay, void (*complete)(struct completion *c))
{
    struct completion *c = world_alloc(sizeof *c);
    *c = (struct completion){.request = request, .complete = complete};
    c->due = machine_monotonic(machine_caller()) + delay;
    gn_list_push_back(&current_loop()->completions, &c->node);
    return c;
}

int uv_cancel(uv_req_t *req)
{
    GN_LIST_FOR (at, &current_loop()->completions) {
        struct completion *c = GN_CONTAINER_OF(at, struct completion, node);
        if (c->request != req)
            continue;
        c->status = UV_ECANCELED;
        c->due = 0;
        return 0;
    }
    return UV_EBUSY;
}

void uv_close(uv_handle_t *handle, uv_close_cb close_cb)
{
    struct watcher *w = loop_watcher_of(handle);
    GN_CHECK(!w->closing);
    if (w->close)
        w->close(w);
    w->active = false;
    w->closing = true;
    w->on_closed = close_cb;
    gn_list_push_back(&current_loop()->phases[PHASE_CLOSING], &w->closing_node);
}

int uv_is_active(const uv_handle_t *handle)
{
    return loop_watcher_of(handle)->active;
}

int uv_is_closing(const uv_handle_t *handle)
{
    return loop_watcher_of(handle)->closing;
}

void uv_ref(uv_handle_t *handle)
{
    loop_watcher_of(handle)->unreferenced = false;
}

void uv_unref(uv_handle_t *handle)
{
    loop_watcher_of(handle)->unreferenced = true;
}

static int start_handle(void *handle, void (*callback)(void))
{
    struct watcher *w = loop_watcher_of(handle);
    if (w->closing || !callback)
        return UV_EINVAL;
    w->callback = callback;
    w->active = true;
    return 0;
}

/* Defines uv_NAME_stop, and the function that calls a callback whose only argument is the handle. */
#define DEFINE_HANDLE(name) \
    static void dispatch_##name(struct watcher *w) \
    { \
        ((uv_##name##_cb)w->callback)((uv_##name##_t *)w->handle); \
    } \
    int uv_##name##_stop(uv_##name##_t *handle) \
    { \
        loop_watcher_of(handle)->active = false; \
        return 0; \
    }

#define DEFINE_INIT(name, NAME) \
    int uv_##name##_init(uv_loop_t *loop, uv_##name##_t *handle) \
    { \
        (void)loop; \
        loop_add_handle((uv_handle_t *)handle, UV_##NAME, PHASE_##NAME, dispatch_##name); \
        return 0; \
    }

#define DEFINE_PHASE_HANDLE(name, NAME) \
    DEFINE_HANDLE(name) \
    DEFINE_INIT(name, NAME) \
    int uv_##name##_start(uv_##name##_t *handle, uv_##name##_cb cb) \
    { \
        return start_handle(handle, (void (*)(void))cb); \
    }

DEFINE_PHASE_HANDLE(idle, IDLE)
DEFINE_PHASE_HANDLE(prepare, PREPARE)
DEFINE_PHASE_HANDLE(check, CHECK)
DEFINE_HANDLE(timer)
DEFINE_INIT(timer, TIMER)

int uv_timer_start(uv_timer_t *handle, uv_timer_cb cb, uint64_t timeout, uint64_t repeat)
{
    struct watcher *w = loop_watcher_of(handle);
    w->due_ms = gn_time_add(current_loop()->now_ms, timeout);
    w->repeat_ms = repeat;
    w->start_number = ++current_loop()->timers_started;
    return start_handle(handle, (void (*)(void))cb);
}

uint64_t uv_timer_get_due_in(const uv_timer_t *handle)
{
    return gn_time_sub(loop_watcher_of(handle)->due_ms, current_loop()->now_ms);
}

static void dispatch_poll(struct watcher *w)
{
    const struct descriptor *d = descriptor_find(w->fd);
    GN_CHECK(d);
    ((uv_poll_cb)w->callback)((uv_poll_t *)w->handle, 0,
                              d->kind == DESCRIPTOR_TCP ? tcp_ready_events(d) & w->events : UV_READABLE);
}

int uv_poll_init(uv_loop_t *loop, uv_poll_t *handle, int fd)
{
    (void)loop;
    if (!descriptor_find(fd))
        world_fail("unsupported", "a node called uv_poll_init with a real descriptor");
    loop_add_handle((uv_handle_t *)handle, UV_POLL, PHASE_POLL, dispatch_poll)->fd = fd;
    return 0;
}

/* A virtual socket never refuses a datagram with EAGAIN, so only TCP sockets wait for UV_WRITABLE. */
int uv_poll_start(uv_poll_t *handle, int events, uv_poll_cb cb)
{
    struct watcher *w = loop_watcher_of(handle);
    const struct descriptor *d = descriptor_find(w->fd);
    GN_CHECK(d && (events == UV_READABLE || d->kind == DESCRIPTOR_TCP));
    w->events = events;
    return events == 0 ? uv_poll_stop(handle) : start_handle(handle, (void (*)(void))cb);
}

int uv_poll_stop(uv_poll_t *handle)
{
    loop_watcher_of(handle)->active = false;
    return 0;
}

static void dispatch_async(struct watcher *w)
{
    w->signalled = false;
    ((uv_async_cb)w->callback)((uv_async_t *)w->handle);
}

int uv_async_init(uv_loop_t *loop, uv_async_t *async, uv_async_cb async_cb)
{
    (void)loop;
    loop_add_handle((uv_handle_t *)async, UV_ASYNC, PHASE_POLL, dispatch_async);
    return start_handle(async, (void (*)(void))async_cb);
}

int uv_async_send(uv_async_t *async)
{
    loop_watcher_of(async)->signalled = true;
    return 0;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
