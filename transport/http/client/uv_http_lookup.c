/* transport/http/client/uv_http_lookup.c - resolves a host name on a detached thread. */
#include "transport/http/client/uv_http_lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>

#include "base/alloc.h"

/* A lookup uses the C library's allocator, because its thread may outlive the client's allocator. */
struct gn_http_lookup {
    uv_async_t finished;
    gn_http_lookup_fn *done;
    void *data;
    uv_mutex_t lock; /* Protects the next four fields. */
    unsigned owners; /* The event loop and the thread each own one reference. */
    bool is_closing; /* The thread must no longer use `finished` or store a result. */
    struct addrinfo *results;
    const char *why;
    char host[];
};

static void release_lookup(struct gn_http_lookup *l)
{
    uv_mutex_lock(&l->lock);
    const bool is_last = --l->owners == 0;
    uv_mutex_unlock(&l->lock);
    if (!is_last)
        return;
    if (l->results)
        freeaddrinfo(l->results);
    uv_mutex_destroy(&l->lock);
    gn_alloc_free(gn_alloc_default(), l);
}

static void *run_lookup(void *data)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    struct gn_http_lookup *l = data;
    struct addrinfo *results = NULL;
    const int rc = getaddrinfo(l->host, NULL, &hints, &results);
    uv_mutex_lock(&l->lock);
    if (!l->is_closing) {
        l->results = rc == 0 ? results : NULL;
        l->why = gai_strerror(rc);
        (void)uv_async_send(&l->finished);
    } else if (rc == 0) {
        freeaddrinfo(results);
    }
    uv_mutex_unlock(&l->lock);
    release_lookup(l);
    return NULL;
}

static void on_lookup_closed(uv_handle_t *handle)
{
    struct gn_http_lookup *l = handle->data;
    l->done(l->data, l->results, l->why ? l->why : "the name lookup was cancelled");
    release_lookup(l);
}

void gn_http_lookup_abandon(struct gn_http_lookup *l)
{
    uv_mutex_lock(&l->lock);
    const bool was_closing = l->is_closing;
    l->is_closing = true;
    uv_mutex_unlock(&l->lock);
    if (!was_closing)
        uv_close((uv_handle_t *)&l->finished, on_lookup_closed);
}

void gn_http_lookup_unref(struct gn_http_lookup *l)
{
    uv_unref((uv_handle_t *)&l->finished);
}

static void on_lookup_finished(uv_async_t *handle)
{
    gn_http_lookup_abandon(handle->data);
}

/* The thread blocks all signals, so that they reach the application's threads. */
static bool start_lookup_thread(struct gn_http_lookup *l)
{
    sigset_t all, before;
    pthread_t thread;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool has_started = pthread_create(&thread, NULL, run_lookup, l) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (has_started)
        (void)pthread_detach(thread);
    return has_started;
}

enum gn_err gn_http_lookup_start(struct gn_http_lookup **out, uv_loop_t *loop, const char *host,
                                 gn_http_lookup_fn *done, void *data)
{
    const size_t size = strlen(host) + 1;
    struct gn_http_lookup *l = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *l + size);
    if (!l || uv_mutex_init(&l->lock) != 0) {
        gn_alloc_free(gn_alloc_default(), l);
        return GN_E_NO_MEMORY;
    }
    l->owners = 1;
    if (uv_async_init(loop, &l->finished, on_lookup_finished) != 0) {
        release_lookup(l);
        return GN_E_SYSTEM;
    }
    memcpy(l->host, host, size);
    l->finished.data = l;
    l->done = done;
    l->data = data;
    l->owners++;
    if (!start_lookup_thread(l)) {
        l->owners--;
        l->why = "cannot start a thread for the name lookup";
        gn_http_lookup_abandon(l);
    }
    *out = l;
    return GN_OK;
}
