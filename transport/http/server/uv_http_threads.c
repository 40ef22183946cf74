/* transport/http/server/uv_http_threads.c - runs one event loop and HTTP server per thread. */
#include <ghostnet/http_server.h>

#include <stdatomic.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_compat.h"
#include "transport/http/server/os_ring.h"
#include "transport/http/server/uv_http_base.h"

struct worker {
    struct gn_uv_http_thread thread; /* The context that handlers receive as x->server_app. */
    struct gn_uv_http_threads *all;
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
    gn_time_us timeout_us;
    struct worker workers[];
};

static unsigned count_usable_cores(void)
{
    const int n = gn_os_processor_count();
    return n > 0 ? (unsigned)n : 1;
}

static void on_drained(void *data)
{
    struct worker *w = data;
    gn_uv_http_server_free(w->thread.server);
    w->thread.server = NULL;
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
    if (atomic_load(&w->all->stopping) && !uv_is_closing((const uv_handle_t *)&w->wake)) {
        /* Close the wake handle so that the loop ends once the server has drained. */
        uv_close((uv_handle_t *)&w->wake, NULL);
        gn_uv_http_server_drain(w->thread.server, w->all->timeout_us, on_drained, w);
    }
}

static void run_server_worker(void *data)
{
    struct worker *w = data;
    (void)uv_run(&w->loop, UV_RUN_DEFAULT);
}

/* Creates a worker's loop and listening server. The thread is started later. */
static enum gn_err prepare_worker(struct worker *w, const struct gn_uv_http_threads_config *config,
                                  struct gn_uv_http_listen *listen, size_t listen_len)
{
    struct gn_uv_http_server_config server = config->server;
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
    enum gn_err err = gn_uv_http_server_new(&w->thread.server, &server);
    if (!err)
        gn_uv_http_server_set_thread(w->thread.server, w->thread.index);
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

enum gn_err gn_uv_http_threads_start(struct gn_uv_http_threads **out, const struct gn_uv_http_threads_config *config,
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
    t->count = count;
    enum gn_err err = GN_OK;
    for (unsigned i = 0; i < count && !err; i++) {
        t->workers[i].all = t;
        t->workers[i].thread.index = i;
        err = prepare_worker(&t->workers[i], config, listen, listen_len);
    }
    for (unsigned i = 0; i < count && !err; i++) {
        t->workers[i].runs = uv_thread_create(&t->workers[i].id, run_server_worker, &t->workers[i]) == 0;
        err = t->workers[i].runs ? GN_OK : GN_E_NO_MEMORY;
    }
    if (err) {
        gn_uv_http_threads_stop(t, 0);
        return err;
    }
    *out = t;
    return GN_OK;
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

static void stop_worker(struct worker *w)
{
    if (w->runs) {
        (void)uv_thread_join(&w->id);
    } else if (w->wake.data) {
        if (w->thread.server)
            on_wake(&w->wake);
        else
            uv_close((uv_handle_t *)&w->wake, NULL);
    }
    if (w->has_loop) {
        (void)uv_run(&w->loop, UV_RUN_DEFAULT); /* If the thread never started, this closes the loop's handles. */
        GN_CHECK(uv_loop_close(&w->loop) == 0);
    }
    gn_tls_cred_free(atomic_exchange(&w->next, NULL));
}

void gn_uv_http_threads_stop(struct gn_uv_http_threads *t, gn_time_us timeout_us)
{
    if (!t)
        return;
    t->timeout_us = timeout_us;
    atomic_store(&t->stopping, true);
    for (unsigned i = 0; i < t->count; i++)
        if (t->workers[i].runs)
            (void)uv_async_send(&t->workers[i].wake);
    for (unsigned i = 0; i < t->count; i++)
        stop_worker(&t->workers[i]);
    gn_alloc_free(t->alloc, t);
}
