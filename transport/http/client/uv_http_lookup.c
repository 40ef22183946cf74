/* transport/http/client/uv_http_lookup.c - resolves host names on a bounded number of detached threads.
 *
 * A query is one call of getaddrinfo, and a lookup is one caller that waits for a query. All memory comes from the C
 * library, because a thread may outlive the caller's allocator.
 */
#include "transport/http/client/uv_http_lookup.h"

#include <gnutls/gnutls.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>

#include "base/alloc.h"
#include "base/list.h"

struct gn_http_resolver {
    uv_mutex_t lock; /* Protects the resolver and its queries. */
    struct gn_list waiting, running;
    unsigned threads;
    unsigned owners; /* The client or node owns a reference, and so does each lookup. */
};

struct name_query {
    struct gn_list_node node; /* Entry in `waiting` or `running`, until the query has a result. */
    struct gn_list lookups;   /* The lookups that must be woken. */
    unsigned owners;          /* Each lookup owns a reference, and so does the thread that runs the query. */
    struct addrinfo *results;
    int status;
    char host[];
};

struct gn_http_lookup {
    uv_async_t finished;
    struct gn_list_node node;
    struct gn_http_resolver *resolver;
    struct name_query *query;
    bool has_result;
    gn_http_lookup_fn *done;
    void *data;
};

/* ---- Queries. Except for the thread's own functions, the caller holds the lock. ---- */

static void unlock_resolver(struct gn_http_resolver *r)
{
    const bool is_unused = r->owners == 0 && r->threads == 0;
    uv_mutex_unlock(&r->lock);
    if (!is_unused)
        return;
    uv_mutex_destroy(&r->lock);
    gn_alloc_free(gn_alloc_default(), r);
}

static void release_name_query(struct name_query *q)
{
    if (--q->owners > 0)
        return;
    gn_list_remove(&q->node);
    if (q->results)
        freeaddrinfo(q->results);
    gn_alloc_free(gn_alloc_default(), q);
}

/* Converts an internationalized name to ASCII, and blocks until the system has resolved the name. */
static int query_system(struct addrinfo **out, const char *host)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    gnutls_datum_t ascii = {.data = NULL};
    if (gnutls_idna_map(host, (unsigned)strlen(host), &ascii, 0) < 0)
        return EAI_NONAME;
    const int status = getaddrinfo((const char *)ascii.data, NULL, &hints, out);
    gnutls_free(ascii.data);
    return status;
}

static void *run_name_queries(void *data)
{
    struct gn_http_resolver *r = data;
    uv_mutex_lock(&r->lock);
    for (struct gn_list_node *next; (next = gn_list_pop_front(&r->waiting)) != NULL;) {
        struct name_query *q = GN_CONTAINER_OF(next, struct name_query, node);
        struct addrinfo *results = NULL;
        gn_list_push_back(&r->running, next);
        q->owners++;
        uv_mutex_unlock(&r->lock);
        const int status = query_system(&results, q->host);
        uv_mutex_lock(&r->lock);
        gn_list_remove(next);
        q->status = status;
        q->results = status == 0 ? results : NULL;
        GN_LIST_FOR (node, &q->lookups)
            (void)uv_async_send(&GN_CONTAINER_OF(node, struct gn_http_lookup, node)->finished);
        release_name_query(q);
    }
    r->threads--;
    unlock_resolver(r);
    return NULL;
}

/* The thread blocks all signals, so that they reach the application's threads. */
static void add_resolver_thread(struct gn_http_resolver *r)
{
    sigset_t all, before;
    pthread_t thread;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, run_name_queries, r) == 0) {
        (void)pthread_detach(thread);
        r->threads++;
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

static struct name_query *find_name_query(const struct gn_list *queries, const char *host)
{
    GN_LIST_FOR (node, queries) {
        struct name_query *q = GN_CONTAINER_OF(node, struct name_query, node);
        if (strcmp(q->host, host) == 0)
            return q;
    }
    return NULL;
}

/* Returns the unfinished query for `host`, which is created if necessary. Returns NULL if memory runs out. */
static struct name_query *get_name_query(struct gn_http_resolver *r, const char *host)
{
    struct name_query *q = find_name_query(&r->running, host);
    q = q ? q : find_name_query(&r->waiting, host);
    if (q)
        return q;
    q = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *q + strlen(host) + 1);
    if (!q)
        return NULL;
    memcpy(q->host, host, strlen(host) + 1);
    gn_list_init(&q->lookups);
    gn_list_push_back(&r->waiting, &q->node);
    if (r->threads < GN_HTTP_RESOLVER_THREADS)
        add_resolver_thread(r);
    return q;
}

/* ---- Lookups ---- */

static void on_lookup_closed(uv_handle_t *handle)
{
    struct gn_http_lookup *l = handle->data;
    struct gn_http_resolver *r = l->resolver;
    l->done(l->data, l->has_result ? l->query->results : NULL, l->has_result ? l->query->status : EAI_AGAIN);
    uv_mutex_lock(&r->lock);
    release_name_query(l->query);
    r->owners--;
    unlock_resolver(r);
    gn_alloc_free(gn_alloc_default(), l);
}

void gn_http_lookup_abandon(struct gn_http_lookup *l)
{
    if (uv_is_closing((uv_handle_t *)&l->finished))
        return;
    uv_mutex_lock(&l->resolver->lock);
    gn_list_remove(&l->node);
    l->has_result = !gn_list_is_linked(&l->query->node);
    uv_mutex_unlock(&l->resolver->lock);
    uv_close((uv_handle_t *)&l->finished, on_lookup_closed);
}

static void on_lookup_finished(uv_async_t *handle)
{
    gn_http_lookup_abandon(handle->data);
}

/* The caller holds the lock. */
static enum gn_err attach_lookup(struct gn_http_lookup *l, uv_loop_t *loop, const char *host)
{
    l->query = get_name_query(l->resolver, host);
    if (!l->query)
        return GN_E_NO_MEMORY;
    l->query->owners++;
    if (l->resolver->threads == 0 || uv_async_init(loop, &l->finished, on_lookup_finished) != 0) {
        release_name_query(l->query);
        return GN_E_SYSTEM;
    }
    gn_list_push_back(&l->query->lookups, &l->node);
    l->resolver->owners++;
    return GN_OK;
}

static struct gn_http_resolver *new_resolver(void)
{
    struct gn_http_resolver *r = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *r);
    if (!r || uv_mutex_init(&r->lock) != 0) {
        gn_alloc_free(gn_alloc_default(), r);
        return NULL;
    }
    gn_list_init(&r->waiting);
    gn_list_init(&r->running);
    r->owners = 1;
    return r;
}

enum gn_err gn_http_lookup_start(struct gn_http_lookup **out, struct gn_http_resolver **resolver, uv_loop_t *loop,
                                 const char *host, gn_http_lookup_fn *done, void *data)
{
    *resolver = *resolver ? *resolver : new_resolver();
    struct gn_http_lookup *l = *resolver ? gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *l) : NULL;
    if (!l)
        return GN_E_NO_MEMORY;
    *l = (struct gn_http_lookup){.finished.data = l, .resolver = *resolver, .done = done, .data = data};
    uv_mutex_lock(&l->resolver->lock);
    const enum gn_err err = attach_lookup(l, loop, host);
    uv_mutex_unlock(&l->resolver->lock);
    if (err)
        gn_alloc_free(gn_alloc_default(), l);
    else
        *out = l;
    return err;
}

void gn_http_resolver_release(struct gn_http_resolver *r)
{
    if (!r)
        return;
    uv_mutex_lock(&r->lock);
    r->owners--;
    unlock_resolver(r);
}
