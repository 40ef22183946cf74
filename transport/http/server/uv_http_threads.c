/* transport/http/server/uv_http_threads.c - runs one event loop and HTTP server per thread. */
#include <ghostnet/http_server.h>
#include <sched.h>

#include <stdatomic.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_io.h"
#include "base/time.h"
#include "transport/http/middleware/app.h"
#include "transport/http/server/os_ring.h"
#include "transport/http/server/threads.h"
#include "transport/http/server/uv_http_base.h"
#include "transport/http/server/uv_http_stop.h"

struct worker {
    struct gn_uv_http_thread thread; /* The context that handlers receive as x->server_app. */
    struct gn_uv_http_threads *all;
    struct gn_uv_app *app; /* This thread's copy of the application, or NULL. */
    uv_loop_t loop;
    uv_async_t wake;
    uv_thread_t id;
    _Atomic(struct gn_tls_cred *) next; /* New credentials that the thread has not installed yet. */
    bool has_loop;
    bool runs;
};

struct gn_uv_http_threads {
    const struct gn_alloc *alloc;
    unsigned count;
    atomic_bool batching;
    atomic_bool stopping;
    atomic_uint running; /* The number of threads that have not finished their shutdown. */
    gn_time_us deadline;
    const struct gn_log *log;
    struct gn_uv_http_threads_hooks hooks;
    struct gn_http_traffic_sum traffic;
    struct worker workers[];
};

static unsigned count_usable_cores(void)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    if (sched_getaffinity(0, sizeof set, &set) != 0)
        return 1;
    const unsigned count = (unsigned)CPU_COUNT(&set);
    return count < GN_UV_HTTP_THREADS_MAX ? count : GN_UV_HTTP_THREADS_MAX;
}

static void on_wake(uv_async_t *handle)
{
    struct worker *w = handle->data;
    struct gn_tls_cred *cred = atomic_exchange(&w->next, NULL);
    if (cred) {
        gn_uv_http_server_set_tls(w->thread.server, cred);
        gn_tls_cred_free(cred);
    }
    const enum gn_err err = atomic_load(&w->all->batching) ? gn_uv_http_server_batch(w->thread.server) : GN_OK;
    (void)err; /* If batching fails, the server continues without it. */
    if (atomic_load(&w->all->stopping))
        uv_stop(&w->loop);
}

static void close_worker(struct worker *w, void (*on_stop)(uv_loop_t *loop, void *data))
{
    const struct gn_uv_http_threads *t = w->all;
    if (w->wake.data)
        uv_close((uv_handle_t *)&w->wake, NULL);
    gn_uv_http_stop_server(&w->loop, w->thread.server, w->app, t->deadline);
    w->thread.server = NULL;
    if (on_stop)
        on_stop(&w->loop, t->hooks.data);
    gn_uv_http_stop_loop(&w->loop, t->log, t->deadline);
}

static void run_server_worker(void *data)
{
    struct worker *w = data;
    struct gn_uv_http_threads *t = w->all;
    if (t->hooks.on_start)
        t->hooks.on_start(&w->loop, t->hooks.data);
    do
        (void)uv_run(&w->loop, UV_RUN_DEFAULT);
    while (!atomic_load(&t->stopping));
    close_worker(w, t->hooks.on_stop);
    atomic_fetch_sub(&t->running, 1U);
}

/* Creates a worker's loop and listening server. The thread is started later. */
static enum gn_err prepare_worker(struct worker *w, const struct gn_uv_http_threads_config *config,
                                  struct gn_uv_http_listen *listen, size_t listen_len)
{
    struct gn_uv_http_server_config server = config->server;
    gn_os_io_reserve_standard_streams();
    if (uv_loop_init(&w->loop) != 0)
        return GN_E_DESCRIPTORS;
    w->has_loop = true;
    w->thread.loop = &w->loop;
    w->thread.app = config->server.app;
    server.loop = &w->loop;
    server.app = &w->thread;
    server.share_ports = true;
    if (uv_async_init(&w->loop, &w->wake, on_wake) != 0)
        return GN_E_DESCRIPTORS;
    w->wake.data = w;
    enum gn_err err = GN_OK;
    if (server.on_request == gn_uv_app_on_request) {
        err = config->server.app ? gn_uv_app_copy(&w->app, config->server.app, &w->loop) : GN_E_INVALID;
        server.app = w->app;
    }
    if (!err)
        err = gn_uv_http_server_new(&w->thread.server, &server);
    if (!err)
        gn_uv_http_server_set_thread(w->thread.server, w->thread.index, &w->all->traffic);
    if (!err && config->tls) {
        struct gn_tls_cred *cred;
        err = gn_tls_cred_new(&cred, config->tls);
        if (!err) {
            gn_uv_http_server_set_tls(w->thread.server, cred);
            gn_tls_cred_free(cred);
        }
    }
    for (size_t i = 0; i < listen_len && !err; i++) {
        struct gn_addr addr = listen[i].addr; /* Later threads reuse the port that the first thread bound. */
        err = listen[i].quic  ? gn_uv_http_server_listen_https(w->thread.server, &listen[i].addr, &addr)
              : listen[i].tls ? gn_uv_http_server_listen_tls(w->thread.server, &listen[i].addr, &addr)
                              : gn_uv_http_server_listen_tcp(w->thread.server, &listen[i].addr, &addr);
    }
    return err;
}

enum gn_err gn_uv_http_threads_new(struct gn_uv_http_threads **out, const struct gn_uv_http_threads_config *config,
                                   struct gn_uv_http_listen *listen, size_t listen_len)
{
    const struct gn_alloc *alloc = config->server.alloc;
    unsigned count = config->threads ? config->threads : count_usable_cores();
    *out = NULL;
    if (count > GN_UV_HTTP_THREADS_MAX)
        return GN_E_LIMIT;
    struct gn_uv_http_threads *t = gn_alloc_zeroed(alloc, 1, sizeof *t + count * sizeof t->workers[0]);
    if (!t)
        return GN_E_NO_MEMORY;
    t->alloc = alloc;
    t->log = config->server.log;
    t->count = count;
    enum gn_err err = GN_OK;
    for (unsigned i = 0; i < count && !err; i++) {
        t->workers[i].all = t;
        t->workers[i].thread.index = i;
        err = prepare_worker(&t->workers[i], config, listen, listen_len);
    }
    if (err) {
        gn_uv_http_threads_stop(t, 0);
        return err;
    }
    *out = t;
    return GN_OK;
}

enum gn_err gn_uv_http_threads_run(struct gn_uv_http_threads *t, struct gn_uv_http_threads_hooks hooks)
{
    t->hooks = hooks;
    for (unsigned i = 0; i < t->count; i++) {
        if (uv_thread_create(&t->workers[i].id, run_server_worker, &t->workers[i]) != 0)
            return GN_E_NO_MEMORY;
        t->workers[i].runs = true;
        atomic_fetch_add(&t->running, 1U);
    }
    return GN_OK;
}

enum gn_err gn_uv_http_threads_start(struct gn_uv_http_threads **out, const struct gn_uv_http_threads_config *config,
                                     struct gn_uv_http_listen *listen, size_t listen_len)
{
    enum gn_err err = gn_uv_http_threads_new(out, config, listen, listen_len);
    if (!err)
        err = gn_uv_http_threads_run(*out, (struct gn_uv_http_threads_hooks){NULL, NULL, NULL});
    if (err) {
        gn_uv_http_threads_stop(*out, 0);
        *out = NULL;
    }
    return err;
}

unsigned gn_uv_http_threads_count(const struct gn_uv_http_threads *t)
{
    return t->count;
}

enum gn_err gn_uv_http_threads_set_tls(struct gn_uv_http_threads *t, const struct gn_tls_cred_config *config)
{
    for (unsigned i = 0; i < t->count; i++) {
        struct gn_tls_cred *cred;
        enum gn_err err = gn_tls_cred_new(&cred, config);
        /* Invalid settings already cause an error for the first thread, so an error for a later thread means that
         * memory ran out. */
        if (err)
            return err;
        gn_tls_cred_free(atomic_exchange(&t->workers[i].next, cred));
        (void)uv_async_send(&t->workers[i].wake);
    }
    return GN_OK;
}

enum gn_err gn_uv_http_threads_batch(struct gn_uv_http_threads *t)
{
    struct gn_os_ring *trial;
    const enum gn_err err = gn_os_ring_new(&trial, t->alloc);
    if (err)
        return err;
    gn_os_ring_free(trial);
    atomic_store(&t->batching, true);
    for (unsigned i = 0; i < t->count; i++)
        (void)uv_async_send(&t->workers[i].wake);
    return GN_OK;
}

/* Returns false if the program still has a handle or a request on the worker's loop. */
static bool join_worker(struct worker *w)
{
    if (w->runs)
        (void)uv_thread_join(&w->id);
    else if (w->has_loop)
        close_worker(w, NULL);
    gn_tls_cred_free(atomic_exchange(&w->next, NULL));
    return !w->has_loop || uv_loop_close(&w->loop) == 0;
}

static bool have_threads_ended(void *data)
{
    struct gn_uv_http_threads *t = data;
    return atomic_load(&t->running) == 0;
}

void gn_uv_http_threads_finish(struct gn_uv_http_threads *t, struct uv_loop_s *loop, gn_time_us deadline)
{
    if (!t)
        return;
    t->deadline = deadline;
    atomic_store(&t->stopping, true);
    for (unsigned i = 0; i < t->count; i++)
        if (t->workers[i].runs)
            (void)uv_async_send(&t->workers[i].wake);
    if (loop)
        gn_uv_http_stop_wait(loop, GN_TIME_NEVER, have_threads_ended, t);
    bool are_loops_closed = true;
    for (unsigned i = 0; i < t->count; i++)
        are_loops_closed &= join_worker(&t->workers[i]);
    if (are_loops_closed) /* Otherwise, the program's handles still point into this memory. */
        gn_alloc_free(t->alloc, t);
}

void gn_uv_http_threads_stop(struct gn_uv_http_threads *t, gn_time_us timeout_us)
{
    gn_uv_http_threads_finish(t, NULL, gn_time_add(gn_os_clock_now(), timeout_us));
}
