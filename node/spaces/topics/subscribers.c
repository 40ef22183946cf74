/* node/spaces/topics/subscribers.c - matches messages against names and patterns, and reports them to the calls. */
#include "node/spaces/topics/subscribers.h"

#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/topics/envelope.h"
#include "rpc/redis/pattern.h"

#define SUBSCRIBERS_MAX 16384U

struct subscriber {
    struct gn_list_node node;
    struct gn_subscribers *all;
    struct gn_api_call *call; /* NULL once the subscription has ended. */
    uint64_t missed;          /* The value of all->missed at this subscriber's last message. */
    bool is_pattern;
    struct gn_slice topic;
    uint8_t bytes[];
};

static struct subscriber *subscriber_at(struct gn_list_node *node)
{
    return GN_CONTAINER_OF(node, struct subscriber, node);
}

static void end_subscriber(struct subscriber *s, enum gn_err err, const char *detail)
{
    struct gn_api_call *call = s->call;
    s->call = NULL;
    s->all->len--;
    gn_alarm_soon(s->all->changed);
    call->cancel = NULL;
    gn_api_fail(call, err, detail);
}

static void on_unsubscribe(struct gn_api_call *call)
{
    end_subscriber(call->work, GN_E_CANCELLED, NULL);
}

bool gn_subscribers_add(struct gn_subscribers *all, struct gn_api_call *call, const struct gn_api_space_subscribe *req)
{
    if (!gn_api_space_topic_is_valid(req->topic)) {
        gn_api_fail(call, GN_E_INVALID, GN_API_TOPIC_INVALID);
        return false;
    }
    if (all->len == SUBSCRIBERS_MAX) {
        gn_api_fail(call, GN_E_FULL, "this node already has 16384 subscriptions in the space, which is the limit");
        return false;
    }
    struct subscriber *s = gn_alloc_zeroed(all->env->alloc, 1, sizeof *s + req->topic.len);
    if (!s) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return false;
    }
    *s = (struct subscriber){.all = all, .call = call, .missed = all->missed};
    s->is_pattern = !req->is_literal && gn_redis_pattern_prefix(req->topic).len < req->topic.len;
    s->topic = gn_slice_of(memcpy(s->bytes, req->topic.data, req->topic.len), req->topic.len);
    gn_list_push_back(&all->list, &s->node);
    all->len++;
    gn_alarm_soon(all->changed);
    call->work = s;
    call->cancel = on_unsubscribe;
    return true;
}

void gn_subscribers_fail(struct gn_subscribers *all, enum gn_err err, const char *detail)
{
    GN_LIST_FOR (n, &all->list)
        if (subscriber_at(n)->call)
            end_subscriber(subscriber_at(n), err, detail);
}

void gn_subscribers_sweep(struct gn_subscribers *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->list) {
        if (subscriber_at(n)->call)
            continue;
        gn_list_remove(n);
        gn_alloc_free(all->env->alloc, subscriber_at(n));
    }
}

static bool wants_topic(const struct subscriber *s, struct gn_slice topic)
{
    return s->call && (gn_slice_eq(s->topic, topic) || (s->is_pattern && gn_redis_pattern_matches(s->topic, topic)));
}

void gn_subscribers_deliver(struct gn_subscribers *all, const struct gn_api_message *message)
{
    struct gn_api_message copy = *message;
    const struct gn_api_topic_event event = {.at_ms = gn_os_clock_wall_ms(), .message = &copy};
    all->missed += message->missed; /* The topic of a lost message is unknown, so it counts for every subscriber. */
    GN_LIST_FOR (n, &all->list) {
        struct subscriber *s = subscriber_at(n);
        if (!wants_topic(s, message->topic))
            continue;
        copy.missed = all->missed - s->missed;
        s->missed = all->missed;
        gn_api_part(s->call, &event);
    }
}

void gn_subscribers_notify(struct gn_subscribers *all, const struct gn_api_topic_event *event)
{
    GN_LIST_FOR (n, &all->list)
        if (subscriber_at(n)->call)
            gn_api_part(subscriber_at(n)->call, event);
}

size_t gn_subscribers_count(const struct gn_subscribers *all, struct gn_slice topic)
{
    size_t count = 0;
    GN_LIST_FOR (n, &all->list)
        count += wants_topic(subscriber_at(n), topic);
    return count;
}

uint64_t gn_subscribers_interest(const struct gn_subscribers *all, const struct gn_id *key)
{
    uint64_t interest = 0;
    GN_LIST_FOR (n, &all->list) {
        const struct subscriber *s = subscriber_at(n);
        if (s->call && interest != GN_GOSSIP_INTEREST_ALL)
            interest |= s->is_pattern ? GN_GOSSIP_INTEREST_ALL : gn_envelope_interest(key, s->topic);
    }
    return interest;
}
