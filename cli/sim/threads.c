/* cli/sim/threads.c - the thread pool that runs the shards of a simulation (sim/testbed/testbed_shards.c).
 *
 * The threads synchronize up to a thousand times per virtual second, which is too often to sleep each time. A
 * waiting thread therefore spins first, and sleeps only if the wait is long. A single thread is faster when there is
 * little work or the CPUs are busy, so the pool periodically times both modes and keeps the faster one.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "cli/sim/cli_sim.h"

/* Minimum number of nodes for using threads by default. Smaller networks have too little work between
 * synchronizations to benefit. */
#define THREADED_NODES_MIN 20000U
#define SPINS 4000U /* Spin iterations before sleeping, which take some tens of microseconds. */
#define TRIAL 64U   /* Number of jobs for which the currently unused mode (parallel or serial) is tried and timed. */
#define PERIOD_FIRST 1024U
#define PERIOD_LAST 65536U

struct worker {
    struct gn_cli_sim_threads *threads;
    pthread_t thread;
    unsigned number;
};

/* Chooses between parallel and serial execution of short jobs. It uses the faster mode for a period, and then times
 * the other mode. */
struct choice {
    bool together;
    bool trying;
    uint32_t left; /* Jobs remaining until the next choice between parallel and serial execution. */
    uint32_t period;
    uint32_t jobs;
    uint64_t took_ns;  /* Total time of the jobs since the last choice between parallel and serial execution. */
    uint64_t usual_ns; /* Mean time per job in the mode (parallel or serial) that has been faster so far. */
};

struct gn_cli_sim_threads {
    struct gn_testbed_threads testbed;
    struct choice choice;
    void (*job)(void *ctx, unsigned i);
    void *job_ctx;
    atomic_uint round; /* Number of jobs started so far. */
    atomic_uint busy;  /* Workers that have not finished the current job. */
    atomic_uint asleep;
    atomic_bool over;
    pthread_mutex_t lock;
    pthread_cond_t changed; /* Signalled when `round`, `busy` or `over` changes. */
    unsigned started;
    struct worker workers[];
};

/* ---- Synchronization ---- */

static void pause_cpu(void)
{
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#endif
}

/* Waits until *value equals `other` if `equal` is true, or until it differs from `other` if `equal` is false. */
static void await_value(struct gn_cli_sim_threads *c, const atomic_uint *value, unsigned other, bool equal)
{
    for (unsigned i = 0; i < SPINS; i++) {
        if ((atomic_load_explicit(value, memory_order_acquire) == other) == equal) {
            return;
        }
        pause_cpu();
    }
    (void)pthread_mutex_lock(&c->lock);
    atomic_fetch_add(&c->asleep, 1U);
    while ((atomic_load(value) == other) != equal) {
        (void)pthread_cond_wait(&c->changed, &c->lock);
    }
    atomic_fetch_sub(&c->asleep, 1U);
    (void)pthread_mutex_unlock(&c->lock);
}

/* Wakes the sleeping threads after a change. No wake-up is lost, because a thread increments `asleep` before its
 * final check. */
static void wake_all(struct gn_cli_sim_threads *c)
{
    if (atomic_load(&c->asleep) > 0) {
        (void)pthread_mutex_lock(&c->lock);
        (void)pthread_cond_broadcast(&c->changed);
        (void)pthread_mutex_unlock(&c->lock);
    }
}

static void *run_sim_worker(void *arg)
{
    struct worker *w = arg;
    struct gn_cli_sim_threads *c = w->threads;

    for (unsigned round = 0;; round++) {
        await_value(c, &c->round, round, false);
        if (atomic_load(&c->over)) {
            return NULL;
        }
        c->job(c->job_ctx, w->number);
        if (atomic_fetch_sub(&c->busy, 1U) == 1U) {
            wake_all(c);
        }
    }
}

static void run_on_workers(void *ctx, void (*job)(void *job_ctx, unsigned i), void *job_ctx)
{
    struct gn_cli_sim_threads *c = ctx;

    c->job = job;
    c->job_ctx = job_ctx;
    atomic_store(&c->busy, c->started);
    atomic_fetch_add(&c->round, 1U);
    wake_all(c);
    job(job_ctx, 0);
    await_value(c, &c->busy, 0, true);
}

/* ---- Choosing between parallel and serial execution ---- */

static uint64_t now_ns(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000U + (uint64_t)now.tv_nsec;
}

static void choose_threading(struct choice *c)
{
    uint64_t each_ns = c->jobs > 0 ? c->took_ns / c->jobs : 0;

    if (!c->trying) {
        /* The period in the faster mode has ended, so start timing the other mode (parallel or serial). */
        c->usual_ns = each_ns;
        c->trying = true;
        c->together = !c->together;
        c->left = TRIAL;
    } else {
        bool better = each_ns < c->usual_ns;
        c->trying = false;
        c->together = better == c->together;
        c->period = better ? PERIOD_FIRST : c->period < PERIOD_LAST ? 2U * c->period : PERIOD_LAST;
        c->left = c->period;
    }
    c->jobs = 0;
    c->took_ns = 0;
}

static void run_brief(void *ctx, void (*job)(void *job_ctx, unsigned i), void *job_ctx)
{
    struct gn_cli_sim_threads *c = ctx;
    uint64_t began = now_ns();

    if (c->choice.together) {
        run_on_workers(c, job, job_ctx);
    } else {
        for (unsigned i = 0; i < c->testbed.size; i++) {
            job(job_ctx, i);
        }
    }
    c->choice.took_ns += now_ns() - began;
    c->choice.jobs++;
    if (--c->choice.left == 0) {
        choose_threading(&c->choice);
    }
}

/* ---- Setup and teardown ---- */

void gn_cli_sim_threads_free(struct gn_cli_sim_threads *c)
{
    if (!c) {
        return;
    }
    atomic_store(&c->over, true);
    atomic_fetch_add(&c->round, 1U);
    wake_all(c);
    for (unsigned i = 0; i < c->started; i++) {
        (void)pthread_join(c->workers[i].thread, NULL);
    }
    (void)pthread_cond_destroy(&c->changed);
    (void)pthread_mutex_destroy(&c->lock);
    free(c);
}

static struct gn_cli_sim_threads *new_threads(unsigned size)
{
    struct gn_cli_sim_threads *c = calloc(1, sizeof *c + size * sizeof c->workers[0]);

    if (!c) {
        return NULL;
    }
    c->testbed = (struct gn_testbed_threads){.ctx = c, .run = run_on_workers, .run_brief = run_brief, .size = size};
    c->choice = (struct choice){.together = true, .left = PERIOD_FIRST, .period = PERIOD_FIRST};
    (void)pthread_mutex_init(&c->lock, NULL);
    (void)pthread_cond_init(&c->changed, NULL);
    for (unsigned i = 1; i < size; i++) {
        struct worker *w = &c->workers[i - 1U];
        *w = (struct worker){.threads = c, .number = i};
        if (pthread_create(&w->thread, NULL, run_sim_worker, w) != 0) {
            gn_cli_sim_threads_free(c);
            return NULL;
        }
        c->started++;
    }
    return c;
}

bool gn_cli_sim_start_threads(const struct gn_cli *cli, struct gn_cli_sim_threads **out, uint32_t nodes)
{
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    uint64_t size = nodes >= THREADED_NODES_MIN && processors > 0 ? (uint64_t)processors : 1;

    *out = NULL;
    size = size < GN_TESTBED_SHARDS_MAX ? size : GN_TESTBED_SHARDS_MAX;
    if (!gn_cli_sim_parse_number(cli, "threads", &size, 1, GN_TESTBED_SHARDS_MAX)) {
        return false;
    }
    if (size > 1) {
        *out = new_threads((unsigned)size);
        if (!*out) {
            (void)fprintf(stderr, "cannot start %u threads; continuing with one thread\n", (unsigned)size);
        }
    }
    return true;
}

const struct gn_testbed_threads *gn_cli_sim_threads_testbed(const struct gn_cli_sim_threads *c)
{
    return c ? &c->testbed : NULL;
}
