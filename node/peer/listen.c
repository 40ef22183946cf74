/* node/peer/listen.c - publishing and subscribing, and the queue that carries messages from the event loop to the
 * callback thread. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "node/api/api.h"
#include "node/peer/spaces.h"
#include "rpc/api/space_topics.h"

extern const struct gn_api_ops gn_api_topics_ops;

struct gn_peer_subscription {
    struct gn_list_node node;
    struct gn_peer *peer;
    struct gn_api_call call; /* The API call that stays open for the lifetime of the subscription. */
    gn_peer_message_fn fn;
    void *data;
    uint64_t dropped; /* Messages that were dropped and have not been added to `missed` yet. */
    size_t waiting;   /* The size of the queued messages, without the first message of the queue. */
    enum gn_err err;  /* The error, if the node refused the subscription. */
    char detail[GN_API_DETAIL_MAX];
    struct gn_id space; /* The space of the topic, or zero for a public topic. */
    char topic[GN_API_TOPIC_MAX + 1U];
};

/* The head of a queued message. */
struct message {
    struct gn_peer_subscription *to; /* NULL if the subscription has ended. */
    uint64_t missed;
    size_t size; /* The share of this message in to->waiting. */
    char publisher[GN_ID_TEXT_LEN + 1U];
    char topic[GN_API_TOPIC_MAX + 1U]; /* The queue stores this field only up to its NUL. */
};

/* ---- Message queue ---- */

static void count_lost_message(struct gn_unread *q, const void *head)
{
    const struct message *m = head;
    (void)q;
    if (m->to) {
        m->to->dropped += m->missed + 1U;
        m->to->waiting -= m->size;
    }
}

/* Call this for each new first message. Later losses follow that message, so they belong to its successor. */
static void prepare_first_message(struct gn_peer *p)
{
    struct message *m = p->messages.first ? (void *)p->messages.first->head : NULL;
    if (m && m->to) {
        m->missed += m->to->dropped;
        m->to->dropped = 0;
        m->to->waiting -= m->size;
    }
}

/* The messages of an ended subscription are discarded first. */
static size_t backlog_of(const struct gn_unread_entry *e)
{
    const struct message *m = (const void *)e->head;
    return m->to ? m->to->waiting : SIZE_MAX;
}

/* Applies the rule of gn_unread_trim to the subscriptions, which share one queue to keep the order of arrival. */
static void trim_messages(struct gn_peer *p)
{
    while (p->unread.waiting > GN_API_TOPIC_UNREAD_MAX) {
        size_t longest = 0;
        for (const struct gn_unread_entry *e = p->messages.first->next; e; e = e->next)
            longest = (size_t)gn_max(longest, backlog_of(e));
        for (struct gn_unread_entry *e = p->messages.first; e; e = e->next)
            while (e->next && backlog_of(e->next) > longest / 16U * 15U)
                gn_unread_drop_next(&p->messages, e);
    }
}

static void queue_message(struct gn_peer_subscription *s, const struct gn_api_message *from)
{
    struct gn_peer *p = s->peer;
    struct message m = {.to = s, .missed = from->missed, .size = offsetof(struct message, topic) + from->data.len};
    const struct gn_slice topic = gn_id_is_zero(&s->space) ? gn_slice_str(s->topic) : from->topic;
    gn_id_print(m.publisher, &from->publisher);
    memcpy(m.topic, topic.data, topic.len);
    s->waiting += m.size;
    p->messages.pool = &p->unread;
    p->messages.on_lost = count_lost_message;
    if (!gn_unread_push(&p->messages, gn_slice_of(&m, offsetof(struct message, topic) + topic.len + 1U), from->data,
                        from->number))
        count_lost_message(&p->messages, &m);
    else if (p->messages.first == p->messages.last)
        prepare_first_message(p);
    trim_messages(p);
    GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
}

static void on_event(struct gn_api_call *call, const void *part)
{
    const struct gn_api_topic_event *event = part;
    struct gn_peer_subscription *s = call->asker;
    gn_peer_lock(s->peer);
    if (event->message)
        queue_message(s, event->message);
    call->full = gn_unread_is_behind(&s->peer->messages, GN_API_TOPIC_UNREAD_MAX);
    gn_peer_unlock(s->peer);
}

/* Releases the lock during the callback. */
static void deliver_first_message(struct gn_peer *p, const struct message *m)
{
    const struct gn_slice payload = gn_unread_peek(&p->messages);
    const struct gn_peer_message content = {m->topic, m->publisher, payload.data, payload.len, m->missed};
    const gn_peer_message_fn fn = m->to->fn;
    void *data = m->to->data;
    p->delivering = m->to;
    gn_peer_unlock(p);
    fn(data, &content);
    gn_peer_lock(p);
    p->delivering = NULL;
    GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
}

void *gn_peer_deliver_messages(void *peer)
{
    struct gn_peer *p = peer;
    gn_peer_lock(p);
    while (!p->closing) {
        if (!p->messages.first) {
            GN_CHECK(pthread_cond_wait(&p->changed, &p->mutex) == 0);
            continue;
        }
        const struct message *m = (void *)p->messages.first->head;
        if (m->to)
            deliver_first_message(p, m);
        gn_unread_pop(&p->messages);
        prepare_first_message(p);
    }
    gn_peer_unlock(p);
    return NULL;
}

void gn_peer_free_messages(struct gn_peer *p)
{
    gn_unread_clear(&p->messages);
}

/* ---- Functions that run on the event loop's thread ---- */

static struct gn_peer_subscription *find_subscription(const struct gn_peer *p, const struct gn_id *space,
                                                      const char *topic)
{
    GN_LIST_FOR (n, &p->subscriptions) {
        struct gn_peer_subscription *s = GN_CONTAINER_OF(n, struct gn_peer_subscription, node);
        if (gn_id_eq(&s->space, space) && strcmp(s->topic, topic) == 0)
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

/* Fails the operation and returns false if its topic name is invalid. */
static bool check_topic(struct gn_peer_op *op)
{
    const struct gn_slice topic = gn_slice_str(op->args.subject);
    if (topic.len > 0 && topic.len <= GN_API_TOPIC_MAX && gn_utf8_is_valid(topic.data, topic.len))
        return true;
    gn_api_fail(&op->call, GN_E_INVALID, GN_API_TOPIC_INVALID);
    return false;
}

static void begin_publish(struct gn_peer_op *op)
{
    const struct gn_api_publish request = {.topic = gn_slice_str(op->args.subject), .data = op->args.data};
    if (check_topic(op))
        gn_api_topic_publish(op->peer->node, &op->call, &request);
}

static void begin_space_publish(struct gn_peer_op *op)
{
    struct gn_api_space_publish request = {.topic = gn_slice_str(op->args.subject), .data = op->args.data};
    if (gn_peer_resolve_space(op, &request.space))
        gn_api_topics_ops.space_publish(op->peer->node, &op->call, &request);
}

static void begin_count_neighbours(struct gn_peer_op *op)
{
    struct gn_node *n = op->peer->node;
    struct gn_api_space_publish request = {.topic = gn_slice_str(op->args.subject)};
    struct gn_id target;
    if (!check_topic(op) || !gn_peer_resolve_space(op, &request.space))
        return;
    if (op->args.space) {
        gn_api_topics_ops.space_audience(n, &op->call, &request);
        return;
    }
    gn_topics_target(n->topics, &target, request.topic);
    const struct gn_gossip_reach reach = gn_gossip_reach(gn_topics_gossip(n->topics), &target, GN_GOSSIP_INTEREST_ALL);
    gn_api_done(&op->call, &(struct gn_api_audience){.neighbours = reach.neighbours});
}

static void *copy_neighbour_count(struct gn_peer_op *op, const void *result)
{
    size_t *count = malloc(sizeof *count);
    (void)op;
    if (count)
        *count = ((const struct gn_api_audience *)result)->neighbours;
    return count;
}

static void begin_subscribe(struct gn_peer_op *op)
{
    struct gn_peer_subscription *s = op->args.pointer;
    const struct gn_slice topic = gn_slice_str(op->args.subject);
    if (!check_topic(op) || !gn_peer_resolve_space(op, &s->space))
        return;
    if (find_subscription(op->peer, &s->space, op->args.subject)) {
        gn_api_fail(&op->call, GN_E_EXISTS, "this peer is already subscribed to the topic");
        return;
    }
    memcpy(s->topic, topic.data, topic.len);
    s->call = (struct gn_api_call){.finish = on_end, .part = on_event, .asker = s};
    if (op->args.space)
        gn_api_topics_ops.space_subscribe(op->peer->node, &s->call,
                                          &(struct gn_api_space_subscribe){.space = s->space, .topic = topic});
    else
        gn_api_topic_subscribe(op->peer->node, &s->call, &topic);
    if (s->err) {
        gn_api_fail(&op->call, s->err, s->detail);
        return;
    }
    gn_list_push_back(&op->peer->subscriptions, &s->node);
    gn_api_done(&op->call, NULL);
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
    gn_peer_lock(p);
    for (struct gn_unread_entry *e = p->messages.first; e; e = e->next) {
        struct message *m = (void *)e->head;
        m->to = m->to == s ? NULL : m->to;
    }
    gn_peer_unlock(p);
}

/* Ends the subscription to the topic. The subscription struct is stored in op->result, so that it is freed together
 * with the operation. */
static void begin_unsubscribe(struct gn_peer_op *op)
{
    struct gn_id space;
    if (!gn_peer_resolve_space(op, &space))
        return;
    struct gn_peer_subscription *s = find_subscription(op->peer, &space, op->args.subject);
    if (!s) {
        gn_api_fail(&op->call, GN_E_NOT_FOUND, "this peer is not subscribed to the topic");
        return;
    }
    end_subscription(s);
    op->result = s;
    gn_api_done(&op->call, NULL);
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

static const struct gn_peer_op_type publish_op = {.failure = "cannot publish to", .begin = begin_publish};

enum gn_err gn_peer_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic, const void *data,
                            size_t len)
{
    const struct gn_peer_args args = {.subject = topic, .data = gn_slice_of(data, len)};
    return gn_peer_op_run(peer, why, NULL, &publish_op, &args);
}

enum gn_err gn_peer_start_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                                  const char *topic, const void *data, size_t len)
{
    const struct gn_peer_args args = {.subject = topic, .data = gn_slice_of(data, len)};
    return gn_peer_op_start(peer, why, op, &publish_op, &args);
}

/* In the next three functions, a NULL `space` selects a public topic. */
static enum gn_err count_topic_neighbours(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], size_t *count,
                                          const char *space, const char *topic)
{
    static const struct gn_peer_op_type type = {.failure = "cannot count the neighbours in",
                                                .begin = begin_count_neighbours,
                                                .copy_result = copy_neighbour_count};
    void *result = NULL;
    const enum gn_err err =
        gn_peer_op_run(peer, why, &result, &type, &(struct gn_peer_args){.subject = topic, .space = space});
    *count = result ? *(const size_t *)result : 0;
    free(result);
    return err;
}

static enum gn_err subscribe_to_topic(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                      const char *topic, gn_peer_message_fn fn, void *data)
{
    static const struct gn_peer_op_type type = {.failure = "cannot subscribe to", .begin = begin_subscribe};
    if (!fn)
        return gn_peer_explain(why, GN_E_INVALID, type.failure, topic, "expected a callback, got NULL");
    struct gn_peer_subscription *s = malloc(sizeof *s);
    if (!s)
        return gn_peer_explain(why, GN_E_NO_MEMORY, type.failure, topic, gn_err_text(GN_E_NO_MEMORY));
    *s = (struct gn_peer_subscription){.peer = peer, .fn = fn, .data = data};
    const enum gn_err err =
        gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.subject = topic, .space = space, .pointer = s});
    if (err)
        free(s);
    return err;
}

static enum gn_err unsubscribe_from_topic(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                          const char *topic)
{
    static const struct gn_peer_op_type type = {.failure = "cannot unsubscribe from", .begin = begin_unsubscribe};
    struct gn_peer_op *op = NULL;
    enum gn_err err =
        gn_peer_op_start_private(peer, why, &op, &type, &(struct gn_peer_args){.subject = topic, .space = space});
    if (err)
        return err;
    err = gn_peer_op_wait(op, why, -1);
    /* If the subscription's callback is running, wait until it returns. Do not wait if this function was called from
     * that callback. */
    gn_peer_lock(peer);
    while (!err && peer->delivering == op->result && !pthread_equal(pthread_self(), peer->callback_thread))
        GN_CHECK(pthread_cond_wait(&peer->changed, &peer->mutex) == 0);
    gn_peer_unlock(peer);
    gn_peer_op_free(op);
    return err;
}

enum gn_err gn_peer_topic_neighbours(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], size_t *count, const char *topic)
{
    return count_topic_neighbours(peer, why, count, NULL, topic);
}

enum gn_err gn_peer_subscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic, gn_peer_message_fn fn,
                              void *data)
{
    return subscribe_to_topic(peer, why, NULL, topic, fn, data);
}

enum gn_err gn_peer_unsubscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic)
{
    return unsubscribe_from_topic(peer, why, NULL, topic);
}

/* ---- The topics of a space ---- */

/* Turns NULL into an invalid name, so that a missing space never selects a public topic. */
static const char *required_space(const char *space)
{
    return space ? space : "";
}

enum gn_err gn_peer_space_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space, const char *topic,
                                  const void *data, size_t len)
{
    static const struct gn_peer_op_type type = {.failure = "cannot publish to", .begin = begin_space_publish};
    const struct gn_peer_args args = {.subject = topic, .space = required_space(space), .data = gn_slice_of(data, len)};
    return gn_peer_op_run(peer, why, NULL, &type, &args);
}

enum gn_err gn_peer_space_topic_neighbours(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], size_t *count,
                                           const char *space, const char *topic)
{
    return count_topic_neighbours(peer, why, count, required_space(space), topic);
}

enum gn_err gn_peer_space_subscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                    const char *topic, gn_peer_message_fn fn, void *data)
{
    return subscribe_to_topic(peer, why, required_space(space), topic, fn, data);
}

enum gn_err gn_peer_space_unsubscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                      const char *topic)
{
    return unsubscribe_from_topic(peer, why, required_space(space), topic);
}
