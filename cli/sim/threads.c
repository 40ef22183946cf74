/* cli/sim/threads.c - the threads that run the shards of a world (sim/world/world_shards.c).
 *
 * They meet a thousand times a virtual second, for less time than a thread takes to fall asleep: so a thread that waits
 * looks again and again at first, and sleeps only when it takes longer. Where there is too little to do, or other
 * programs need the processors, one thread is faster: that is tried out now and then.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "cli/sim/cli_sim.h"

#define THREADED_NODES_MIN 20000U /* nodes: fewer have too little to do in a window */
#define SPINS 4000U               /* some tens of microseconds */
#define TRIAL 64U                 /* brief jobs */
#define PERIOD_FIRST 1024U
#define PERIOD_LAST 65536U

struct worker {
    struct gn_cli_sim_threads *threads;
    pthread_t thread;
    unsigned number;
};

/* How brief jobs are done: for a period in the way that was faster, then a trial of the other one. */
struct choice {
    bool together;
    bool trying;
    uint32_t left; /* jobs until the next decision */
    uint32_t period;
    uint32_t jobs;
    uint64_t took_ns;  /* for these */
    uint64_t usual_ns; /* for a job in the way that was faster so far */
};

struct gn_cli_sim_threads {
    struct gn_world_threads world;
    struct choice choice;
    void (*job)(void *ctx, unsigned i);
    void *job_ctx;
    atomic_uint round; /* jobs so far */
    atomic_uint busy;  /* workers that have not ended the latest one */
    atomic_uint asleep;
    atomic_bool over;
    pthread_mutex_t lock;
    pthread_cond_t changed; /* round, busy or over */
    unsigned started;
    struct worker workers[];
};

/* ---- Meeting ---- */

static void pause_cpu(void)
{
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#endif
}

/* Until *value is (equal) or is not (!equal) `other`. */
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

/* After a change. A thread that is about to sleep has said so before it looked for the last time. */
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

/* ---- Together, or one after the other ---- */

static uint64_t now_ns(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000U + (uint64_t)now.tv_nsec;
}

static void choose_threading(struct choice *c)
{
    uint64_t each_ns = c->jobs > 0 ? c->took_ns / c->jobs : 0;

    if (!c->trying) { /* a period is over */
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
        for (unsigned i = 0; i < c->world.size; i++) {
            job(job_ctx, i);
        }
    }
    c->choice.took_ns += now_ns() - began;
    c->choice.jobs++;
    if (--c->choice.left == 0) {
        choose_threading(&c->choice);
    }
}

/* ---- Life ---- */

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
    c->world = (struct gn_world_threads){.ctx = c, .run = run_on_workers, .run_brief = run_brief, .size = size};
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
    size = size < GN_WORLD_SHARDS_MAX ? size : GN_WORLD_SHARDS_MAX;
    if (!gn_cli_sim_parse_number(cli, "threads", &size, 1, GN_WORLD_SHARDS_MAX)) {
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

const struct gn_world_threads *gn_cli_sim_threads_world(const struct gn_cli_sim_threads *c)
{
    return c ? &c->world : NULL;
}
