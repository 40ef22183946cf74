/* sim/world/system/threads.c - replaces pthread_create and poll, and passes control between the threads. */
#include "sim/world/system/threads.h"

#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/list.h"

#define BUSY_RUNS_MAX 20000U /* A thread that runs this often without sleeping is spinning. */

struct thread {
    struct event wakeup;
    struct thread *next;
    struct machine *machine;
    void *(*function)(void *data);
    void *data;
    sem_t resumed;
    struct pollfd *fds;
    nfds_t fds_len;
    gn_time_us deadline; /* On the machine's monotonic clock. */
    unsigned busy_runs;
    gn_time_us blocked_until; /* The end of the syncs of the last run. */
    pthread_t id;
    bool has_ended, is_killed;
};

static struct thread *threads[MACHINES_MAX], *running;
static sem_t yielded;

static void acquire(sem_t *semaphore)
{
    while (sem_wait(semaphore) != 0) {
    }
}

static void await_turn(struct thread *t)
{
    acquire(&t->resumed);
    if (t->is_killed)
        pthread_exit(NULL);
}

static void wake_soon(struct thread *t)
{
    if (!t->has_ended && t != running)
        scheduler_add(&t->wakeup, scheduler_now() + machine_work_delay(t->machine));
}

WRAP(int, poll, (struct pollfd * fds, nfds_t len, int timeout_ms))
{
    struct thread *t = running;
    if (!t)
        return real_poll(fds, len, timeout_ms);
    t->fds = fds;
    t->fds_len = len;
    t->deadline = machine_monotonic(t->machine) + (timeout_ms < 0 ? GN_HOURS(1) : GN_MS(timeout_ms));
    t->busy_runs = timeout_ms == 0 ? t->busy_runs + 1 : 0;
    if (t->busy_runs > BUSY_RUNS_MAX)
        world_fail("busy", "a thread of node %u has not slept for %u iterations", t->machine->index, BUSY_RUNS_MAX);
    sem_post(&yielded);
    await_turn(t);
    return real_poll(fds, len, 0);
}

static bool is_ready(const struct thread *t)
{
    return t->deadline <= machine_monotonic(t->machine) || real_poll(t->fds, t->fds_len, 0) > 0;
}

static void on_wakeup(struct event *e)
{
    struct thread *t = GN_CONTAINER_OF(e, struct thread, wakeup);
    const gn_time_us free_at = gn_time_max(t->blocked_until, t->machine->paused_until);
    if (t->machine->suspended || scheduler_now() < free_at) {
        scheduler_add(e, t->machine->suspended ? scheduler_now() + GN_MS(100) : free_at);
        return;
    }
    if (is_ready(t)) {
        running = t;
        machine_enter(t->machine);
        sem_post(&t->resumed);
        acquire(&yielded);
        t->blocked_until = scheduler_now() + machine_take_sync_time(t->machine);
        machine_enter(NULL);
        running = NULL;
        machine_wake(t->machine); /* The thread may have called uv_async_send. */
    }
    if (!t->has_ended && is_ready(t))
        wake_soon(t);
    else if (!t->has_ended)
        scheduler_add(e, scheduler_now() + t->deadline - machine_monotonic(t->machine));
}

static void *run_thread(void *data)
{
    struct thread *t = data;
    await_turn(t);
    void *result = t->function(t->data);
    t->has_ended = true;
    sem_post(&yielded);
    return result;
}

WRAP(int, pthread_create, (pthread_t * out, const pthread_attr_t *attributes, void *(*function)(void *), void *data))
{
    static bool initialized;
    struct machine *m = machine_caller();
    struct thread *t = world_alloc(sizeof *t);
    *t = (struct thread){
        .wakeup.run = on_wakeup, .next = threads[m->index], .machine = m, .function = function, .data = data};
    GN_CHECK(sem_init(&t->resumed, 0, 0) == 0 && (initialized || sem_init(&yielded, 0, 0) == 0));
    initialized = true;
    GN_CHECK(real_pthread_create(out, attributes, run_thread, t) == 0);
    t->id = *out;
    threads[m->index] = t;
    wake_soon(t);
    return 0;
}

WRAP(int, eventfd_write, (int fd, eventfd_t value))
{
    threads_notify(machine_caller());
    return real_eventfd_write(fd, value);
}

void threads_notify(struct machine *m)
{
    for (struct thread *t = threads[m->index]; t; t = t->next)
        wake_soon(t);
}

void threads_kill(const struct machine *m)
{
    for (struct thread *t = threads[m->index]; t; t = t->next) {
        scheduler_cancel(&t->wakeup);
        for (nfds_t i = 0; !t->has_ended && i < t->fds_len; i++)
            if (t->fds[i].fd >= 0)
                close(t->fds[i].fd);
        t->is_killed = true;
        GN_CHECK(t->has_ended || (sem_post(&t->resumed) == 0 && pthread_join(t->id, NULL) == 0));
    }
    threads[m->index] = NULL;
}
