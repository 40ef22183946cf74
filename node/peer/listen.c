/* node/peer/listen.c - topic subscriptions, and the queue that carries messages from the event loop to the callback
 * thread. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/api/api.h"
#include "node/peer/state.h"

#define MESSAGES_MAX 1024U /* Limits the queue of a slow callback. Each message can be 16 KiB long. */

struct gn_peer_subscription {
    struct gn_list_node node;
    struct gn_peer *peer;
    struct gn_api_call call; /* The API call that stays open for the lifetime of the subscription. */
    gn_peer_message_fn fn;
    void *data;
    uint64_t dropped; /* Messages that were dropped since the last message was queued. */
    enum gn_err err;  /* The error, if the node refused the subscription. */
    char detail[GN_API_DETAIL_MAX];
    char topic[GN_API_TOPIC_MAX + 1U];
};

struct message {
    struct gn_list_node node;
    struct gn_peer_subscription *to;
    struct gn_peer_message content;
    char publisher[GN_ID_TEXT_LEN + 1U];
    char topic[GN_API_TOPIC_MAX + 1U];
    uint8_t data[];
};

/* ---- Message queue ---- */

static struct message *first_message(const struct gn_peer *p)
{
    struct gn_list_node *n = gn_list_first(&p->messages);
    return n ? GN_CONTAINER_OF(n, struct message, node) : NULL;
}

static void drop_message(struct gn_peer *p, struct message *m)
{
    gn_list_remove(&m->node);
    p->messages_len--;
    free(m);
}

static void on_event(struct gn_api_call *call, const void *part)
{
    const struct gn_api_message *from = ((const struct gn_api_topic_event *)part)->message;
    struct gn_peer_subscription *s = call->asker;
    struct gn_peer *p = s->peer;
    struct message *m = from ? malloc(sizeof *m + from->data.len) : NULL;
    if (m) {
        *m = (struct message){.to = s, .content = {.len = from->data.len, .missed = from->missed}};
        gn_id_print(m->publisher, &from->publisher);
        memcpy(m->topic, s->topic, sizeof m->topic);
        if (from->data.len > 0)
            memcpy(m->data, from->data.data, from->data.len);
        m->content.topic = m->topic;
        m->content.publisher = m->publisher;
        m->content.data = m->data;
    }
    GN_CHECK(pthread_mutex_lock(&p->mutex) == 0);
    if (m && p->messages_len < MESSAGES_MAX) {
        m->content.missed += s->dropped;
        s->dropped = 0;
        gn_list_push_back(&p->messages, &m->node);
        p->messages_len++;
        m = NULL;
        GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
    } else if (from) {
        s->dropped += from->missed + 1U;
    }
    GN_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
    free(m);
}

void *gn_peer_deliver_messages(void *peer)
{
    struct gn_peer *p = peer;
    GN_CHECK(pthread_mutex_lock(&p->mutex) == 0);
    while (!p->closing) {
        struct message *m = first_message(p);
        if (!m) {
            GN_CHECK(pthread_cond_wait(&p->changed, &p->mutex) == 0);
            continue;
        }
        const gn_peer_message_fn fn = m->to->fn;
        void *data = m->to->data;
        gn_list_remove(&m->node);
        p->messages_len--;
        p->delivering = m->to;
        GN_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
        fn(data, &m->content);
        free(m);
        GN_CHECK(pthread_mutex_lock(&p->mutex) == 0);
        p->delivering = NULL;
        GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
    }
    GN_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
    return NULL;
}

void gn_peer_free_messages(struct gn_peer *p)
{
    for (struct message *m; (m = first_message(p));)
        drop_message(p, m);
}

/* ---- Functions that run on the event loop's thread ---- */

static struct gn_peer_subscription *find_subscription(const struct gn_peer *p, const char *topic)
{
    GN_LIST_FOR (n, &p->subscriptions) {
        struct gn_peer_subscription *s = GN_CONTAINER_OF(n, struct gn_peer_subscription, node);
        if (strcmp(s->topic, topic) == 0)
            return s;
    }
    return NULL;
}

static void on_end(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_peer_subscription *s = call->asker;
    (void)result;
    s->err = err;
    (void)snprintf(s->detail, sizeof s->detail, "%s", detail ? detail : gn_err_text(err));
}

static void begin_subscribe(struct gn_peer_request *q)
{
    struct gn_peer_subscription *s = q->output;
    const struct gn_slice topic = gn_slice_str(s->topic);
    if (find_subscription(q->peer, s->topic)) {
        gn_api_fail(&q->call, GN_E_EXISTS, "this peer is already subscribed to the topic");
        return;
    }
    s->call = (struct gn_api_call){.finish = on_end, .part = on_event, .asker = s};
    gn_api_topic_subscribe(q->peer->node, &s->call, &topic);
    if (s->err) {
        gn_api_fail(&q->call, s->err, s->detail);
        return;
    }
    gn_list_push_back(&q->peer->subscriptions, &s->node);
    gn_api_done(&q->call, NULL);
}

/* Ends the subscription and discards its queued messages. A callback that is already running is not interrupted. The
 * caller must free `s`. */
static void end_subscription(struct gn_peer_subscription *s)
{
    struct gn_peer *p = s->peer;
    gn_list_remove(&s->node);
    s->call.gone = true;
    if (s->call.cancel)
        s->call.cancel(&s->call);
    GN_CHECK(pthread_mutex_lock(&p->mutex) == 0);
    GN_LIST_FOR_SAFE (n, after, &p->messages) {
        struct message *m = GN_CONTAINER_OF(n, struct message, node);
        if (m->to == s)
            drop_message(p, m);
    }
    GN_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
}

static void begin_unsubscribe(struct gn_peer_request *q)
{
    struct gn_peer_subscription *s = find_subscription(q->peer, q->request);
    if (!s) {
        gn_api_fail(&q->call, GN_E_NOT_FOUND, "this peer is not subscribed to the topic");
        return;
    }
    end_subscription(s);
    q->ended_subscription = s;
    gn_api_done(&q->call, NULL);
}

void gn_peer_end_subscriptions(struct gn_peer *p)
{
    for (struct gn_list_node *n; (n = gn_list_first(&p->subscriptions));) {
        struct gn_peer_subscription *s = GN_CONTAINER_OF(n, struct gn_peer_subscription, node);
        end_subscription(s);
        free(s);
    }
}

/* ---- Functions that any thread may call ---- */

enum gn_err gn_peer_subscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic, gn_peer_message_fn fn,
                              void *data)
{
    struct gn_peer_subscription *s = calloc(1, sizeof *s);
    struct gn_peer_request q = {.begin = begin_subscribe, .output = s};
    enum gn_err err = s ? gn_peer_check_topic(&q, topic) : GN_E_NO_MEMORY;
    if (!err) {
        (void)snprintf(s->topic, sizeof s->topic, "%s", topic);
        s->peer = peer;
        s->fn = fn;
        s->data = data;
        err = gn_peer_query(peer, &q);
    }
    if (err)
        free(s);
    return gn_peer_explain(why, err, "cannot subscribe to", topic, s ? q.detail : gn_err_text(err));
}

enum gn_err gn_peer_unsubscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic)
{
    struct gn_peer_request q = {.begin = begin_unsubscribe, .request = topic};
    const enum gn_err err = gn_peer_query(peer, &q);
    free(q.ended_subscription);
    return gn_peer_explain(why, err, "cannot unsubscribe from", topic, q.detail);
}
