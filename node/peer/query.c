/* node/peer/query.c - passes a request from an application thread to the event loop and waits for the result. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "node/peer/state.h"

static void lock_peer(struct gn_peer *p)
{
    GN_CHECK(pthread_mutex_lock(&p->mutex) == 0);
}

static void unlock_peer(struct gn_peer *p)
{
    GN_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
}

static void on_finish(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_peer_request *q = call->asker;
    struct gn_peer *p = q->peer;
    q->err = err;
    if (err)
        (void)snprintf(q->detail, sizeof q->detail, "%s", detail ? detail : gn_err_text(err));
    else if (q->on_result)
        q->err = q->on_result(q, result);
    gn_list_remove(&q->node);
    lock_peer(p);
    q->done = true; /* The waiting thread may free `q` as soon as the mutex is released. */
    GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
    unlock_peer(p);
}

static void on_part(struct gn_api_call *call, const void *part)
{
    struct gn_peer_request *q = call->asker;
    if (q->part)
        q->part(q, part);
}

/* Returns true if the thread that waits for `q` may continue. An unsubscribe request also waits for the
 * subscription's running callback, unless that callback made the request. */
static bool is_finished(const struct gn_peer *p, const struct gn_peer_request *q)
{
    const bool delivered = !q->ended_subscription || p->delivering != q->ended_subscription ||
                           pthread_equal(pthread_self(), p->callback_thread);
    return q->done && delivered;
}

enum gn_err gn_peer_query(struct gn_peer *p, struct gn_peer_request *q)
{
    q->peer = p;
    q->call = (struct gn_api_call){.finish = on_finish, .part = on_part, .asker = q};
    lock_peer(p);
    const bool own = pthread_equal(pthread_self(), p->loop_thread) != 0;
    if (own || p->closing) {
        unlock_peer(p);
        q->err = own ? GN_E_REFUSED : GN_E_CLOSED;
        (void)snprintf(q->detail, sizeof q->detail, "%s",
                       own ? "the log callback must not call gn_peer functions" : "the peer is being closed");
        return q->err;
    }
    p->waiting_threads++;
    gn_list_push_back(&p->queued, &q->node);
    (void)uv_async_send(&p->wake);
    while (!is_finished(p, q))
        GN_CHECK(pthread_cond_wait(&p->changed, &p->mutex) == 0);
    p->waiting_threads--;
    GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
    unlock_peer(p);
    return q->err;
}

static struct gn_peer_request *pop_request(struct gn_peer *p)
{
    lock_peer(p);
    struct gn_list_node *n = gn_list_first(&p->queued);
    if (n)
        gn_list_remove(n);
    unlock_peer(p);
    return n ? GN_CONTAINER_OF(n, struct gn_peer_request, node) : NULL;
}

/* Returns the first running request that is marked `to_stop`, or, if `to_stop` is false, that is not cancelled yet.
 * Callers search again after each request, because stopping one request can finish others. */
static struct gn_peer_request *find_running(const struct gn_peer *p, bool to_stop)
{
    GN_LIST_FOR (n, &p->running) {
        struct gn_peer_request *q = GN_CONTAINER_OF(n, struct gn_peer_request, node);
        if (to_stop ? q->to_stop : !q->call.gone)
            return q;
    }
    return NULL;
}

void gn_peer_stop_soon(struct gn_peer_request *q)
{
    q->to_stop = true;
    /* The handle is still open, because closing cancels all calls and ends their progress reports. */
    (void)uv_async_send(&q->peer->wake);
}

void gn_peer_begin_queries(struct gn_peer *p)
{
    for (struct gn_peer_request *q; (q = pop_request(p));) {
        gn_list_push_back(&p->running, &q->node);
        q->begin(q);
    }
    for (struct gn_peer_request *q; (q = find_running(p, true));) {
        q->to_stop = false;
        q->stop(q);
    }
}

void gn_peer_cancel_running(struct gn_peer *p)
{
    for (struct gn_peer_request *q; (q = find_running(p, false));) {
        q->call.gone = true;
        if (q->call.cancel)
            q->call.cancel(&q->call);
    }
}

void gn_peer_fail_running(struct gn_peer *p)
{
    for (struct gn_peer_request *q; (q = pop_request(p));)
        gn_list_push_back(&p->running, &q->node);
    for (struct gn_list_node *n; (n = gn_list_first(&p->running));)
        gn_api_fail(&GN_CONTAINER_OF(n, struct gn_peer_request, node)->call, GN_E_CANCELLED, NULL);
}

enum gn_err gn_peer_check_topic(struct gn_peer_request *q, const char *topic)
{
    const size_t len = strlen(topic);
    if (len > 0 && len <= GN_API_TOPIC_MAX && gn_utf8_is_valid((const uint8_t *)topic, len))
        return GN_OK;
    (void)snprintf(q->detail, sizeof q->detail, "invalid topic name: expected 1 to %u bytes of UTF-8",
                   GN_API_TOPIC_MAX);
    return GN_E_INVALID;
}

enum gn_err gn_peer_explain(char why[GN_PEER_WHY_MAX], enum gn_err err, const char *what, const char *subject,
                            const char *detail)
{
    /* Remove advice to run a `ghostnet` command. Those commands need the control API, which an embedded peer does
     * not serve. */
    static const char *const advice[] = {": see 'ghostnet ", ". See 'ghostnet ", ". Run 'ghostnet "};
    const char *command = NULL;
    for (size_t i = 0; !command && i < GN_ARRAY_LEN(advice); i++)
        command = strstr(detail, advice[i]);
    const int shown = (int)(command ? (size_t)(command - detail) : strlen(detail));
    const size_t len = strlen(subject);
    const bool named = len == 0 || (strncmp(detail, subject, len) == 0 && detail[len] == ':');
    if (why && !err)
        why[0] = '\0';
    else if (why)
        (void)snprintf(why, GN_PEER_WHY_MAX, "%s%s%.160s: %.*s", what, named ? "" : " ", named ? "" : subject, shown,
                       detail);
    return err;
}
