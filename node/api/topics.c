/* node/api/topics.c - lists topics, publishes messages and manages subscriptions for the control API. */
#include <stdlib.h>
#include <time.h>

#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/loop/wait.h"
#include "node/spaces/spaces.h"
#include "node/spaces/topics/space_topics.h"
#include "node/topics/topics.h"
#include "rpc/api/topics.h"

static void fail_publish(struct gn_api_call *call, enum gn_err err)
{
    const char *detail = err == GN_E_LIMIT
                             ? "the message is larger than the limit of 16 KiB. Share it as a file instead"
                         : err == GN_E_FULL  ? "too many messages are waiting to be published: the limits are 1024 "
                                               "messages, and 256 new topics at a time. Try again later"
                         : err == GN_E_AGAIN ? "the message was not published within 18 s, because a subscriber is "
                                               "slow or unreachable, or this node publishes too fast. Try again later"
                                             : NULL;
    gn_api_fail(call, err, detail);
}

/* ---- Publishing ---- */

/* The state of a call whose message waits. */
struct publication {
    struct gn_api_call *call;
    struct gn_topics *topics;
    struct gn_topics_post *post;
    struct gn_id target;
};

/* Frees `p`, and returns its call, which the caller must finish. */
static struct gn_api_call *end_publication(struct publication *p)
{
    struct gn_api_call *call = p->call;
    call->cancel = NULL;
    free(p);
    return call;
}

static void on_posted(void *user, enum gn_err err, size_t neighbours)
{
    struct publication *p = user;
    const struct gn_api_published result = {.neighbours = neighbours,
                                            .evicted = gn_gossip_evicted(gn_topics_gossip(p->topics), &p->target)};
    if (err)
        fail_publish(end_publication(p), err);
    else
        gn_api_done(end_publication(p), &result);
}

static void on_publish_cancel(struct gn_api_call *call)
{
    struct publication *p = call->work;
    gn_topics_post_cancel(p->post);
    gn_api_fail(end_publication(p), GN_E_CANCELLED, NULL);
}

static void start_publication(struct gn_topics *topics, struct gn_api_call *call, const struct gn_api_publish *req)
{
    struct publication *p = calloc(1, sizeof *p);
    const enum gn_err err = p ? gn_topics_post(topics, &p->post, req->topic, req->data, on_posted, p) : GN_E_NO_MEMORY;
    if (err) {
        free(p);
        fail_publish(call, err);
        return;
    }
    p->call = call;
    p->topics = topics;
    gn_topics_target(topics, &p->target, req->topic);
    call->work = p;
    call->cancel = on_publish_cancel;
}

static uint64_t count_evicted(const struct gn_topics *topics, struct gn_slice name)
{
    const struct gn_gossip *gossip = gn_topics_gossip(topics);
    struct gn_id target;
    if (gn_gossip_counters(gossip)->evicted == 0) /* The hash of the name would slow every burst. */
        return 0;
    gn_topics_target(topics, &target, name);
    return gn_gossip_evicted(gossip, &target);
}

void gn_api_topic_publish(void *node, struct gn_api_call *call, const struct gn_api_publish *req)
{
    struct gn_node *n = node;
    size_t neighbours = 0;
    if (gn_topics_try_post(n->topics, &neighbours, req->topic, req->data))
        gn_api_done(call, &(struct gn_api_published){.neighbours = neighbours,
                                                     .evicted = count_evicted(n->topics, req->topic)});
    else
        start_publication(n->topics, call, req);
}

/* ---- Confirming ---- */

#define CONFIRM_STALL GN_SECONDS(18)
#define CONFIRM_TIMEOUT GN_MINUTES(10)

/* A space has several gossip topics after a rekey. The last of them is the current one. */
struct confirmation {
    struct gn_wait wait;
    struct gn_topics *topics;
    struct gn_id targets[GN_SPACE_TOPICS_TARGETS_MAX];
    uint64_t posted[GN_SPACE_TOPICS_TARGETS_MAX]; /* The messages of each topic that precede the call. */
    size_t len;
    uint64_t unconfirmed;
    gn_time_us progress_at;
};

static void check_confirmation(struct gn_wait *w)
{
    struct confirmation *c = GN_CONTAINER_OF(w, struct confirmation, wait);
    struct gn_api_confirmed result = {};
    for (size_t i = 0; i < c->len; i++) {
        gn_topics_await_confirmation(c->topics, &c->targets[i]);
        result.unconfirmed += gn_topics_unconfirmed(c->topics, &c->targets[i], c->posted[i]);
        result.evicted = gn_gossip_evicted(gn_topics_gossip(c->topics), &c->targets[i]);
    }
    if (result.unconfirmed != c->unconfirmed)
        c->progress_at = gn_os_clock_now();
    c->unconfirmed = result.unconfirmed;
    if (result.unconfirmed == 0 || gn_os_clock_now() - c->progress_at >= CONFIRM_STALL || gn_wait_is_overdue(w))
        gn_api_done(gn_wait_end(w), &result);
}

static void topic_confirm(void *node, struct gn_api_call *call, const struct gn_api_confirm *req)
{
    static const struct gn_wait_kind kind = {
        .size = sizeof(struct confirmation), .interval = GN_MS(5), .check = check_confirmation};
    struct gn_node *n = node;
    const struct gn_space_topics *space = req->is_in_space ? gn_spaces_need_topics(n->spaces, call, &req->space) : NULL;
    struct confirmation *c = space || !req->is_in_space ? gn_wait_new(&n->waits, call, &kind, CONFIRM_TIMEOUT) : NULL;
    if (!c)
        return;
    c->topics = n->topics;
    if (space)
        c->len = gn_space_topics_targets(space, c->targets);
    else
        gn_topics_target(n->topics, &c->targets[c->len++], req->topic);
    for (size_t i = 0; i < c->len; i++)
        c->posted[i] = gn_topics_posted(n->topics, &c->targets[i]);
}

/* ---- Subscribing ---- */

struct subscriber {
    struct gn_node *node;
    struct gn_api_call *call;
    struct gn_topics_subscription *subscription;
    struct gn_id target;
    uint64_t outages; /* The topic's outages that precede the subscription or were reported. */
};

static uint64_t now_ms(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000U + (uint64_t)now.tv_nsec / 1000000U;
}

static void on_message(void *data, const struct gn_gossip_message *message)
{
    const struct subscriber *l = data;
    const struct gn_api_message m = {.id = message->id,
                                     .publisher = message->publisher,
                                     .number = message->number,
                                     .session = message->session,
                                     .at = message->at,
                                     .missed = message->missed,
                                     .data = message->data};
    gn_api_part(l->call, &(struct gn_api_topic_event){.at_ms = gn_topics_delivery_ms(l->node->topics), .message = &m});
}

static bool is_behind(void *data)
{
    const struct subscriber *l = data;
    if (l->call->full)
        gn_api_part(l->call, &(struct gn_api_topic_event){.is_poll = true});
    return l->call->full;
}

static void report_neighbours(const struct subscriber *l)
{
    size_t len = gn_gossip_neighbours(gn_topics_gossip(l->node->topics), &l->target, NULL, 0);
    gn_api_part(l->call, &(struct gn_api_topic_event){.at_ms = now_ms(), .neighbours = len});
}

static void report_trouble(const struct subscriber *l, const char *why)
{
    gn_api_part(l->call, &(struct gn_api_topic_event){.at_ms = now_ms(), .trouble = why});
}

static uint64_t count_outages(const struct subscriber *l)
{
    return gn_gossip_outages(gn_topics_gossip(l->node->topics), &l->target);
}

/* Only a later message of the same publisher shows a gap, so each outage is reported too. */
static void on_neighbour(void *data, const struct gn_contact *peer, bool up)
{
    struct subscriber *l = data;
    const uint64_t reported = l->outages;
    (void)peer;
    (void)up;
    l->outages = count_outages(l);
    if (l->outages > reported)
        report_trouble(l, GN_API_TOPIC_OUTAGE);
    else
        report_neighbours(l);
}

static void on_alone(void *data, enum gn_topics_alone why)
{
    static const char *const texts[] = {
        [GN_TOPICS_NOT_ALONE] = "",
        [GN_TOPICS_OFFLINE] = ("this node has not joined a network yet. Topics need a running bootstrap node, "
                               "'public = join', or a network key with 'mainline = on'"),
        [GN_TOPICS_NOBODY] = "no other node is subscribed to this topic yet",
        [GN_TOPICS_SILENT] =
            "other nodes are subscribed, but none of them responds. Check that they are running and reachable",
        [GN_TOPICS_REFUSED] = "the subscribers that were found have left the topic",
    };
    report_trouble(data, texts[why]);
}

static void on_subscriber_cancel(struct gn_api_call *call)
{
    struct subscriber *l = call->work;
    gn_topics_unsubscribe(l->subscription);
    free(l);
    call->cancel = NULL;
    gn_api_fail(call, GN_E_CANCELLED, NULL);
}

void gn_api_topic_subscribe(void *node, struct gn_api_call *call, const struct gn_slice *topic)
{
    static const struct gn_topics_listener listener = {
        .message = on_message, .neighbour = on_neighbour, .alone = on_alone, .is_behind = is_behind};
    struct gn_node *n = node;
    struct subscriber *l = calloc(1, sizeof *l);
    enum gn_err err = l ? GN_OK : GN_E_NO_MEMORY;
    if (!err) {
        *l = (struct subscriber){.node = n, .call = call};
        gn_topics_target(n->topics, &l->target, *topic);
        err = gn_topics_subscribe(n->topics, &l->subscription, &l->target, *topic, &listener, l);
    }
    if (err) {
        free(l);
        gn_api_fail(call, err,
                    err == GN_E_FULL
                        ? "this node has reached the limit of 256 subscribed topics. End a subscription first"
                        : NULL);
        return;
    }
    call->work = l;
    call->cancel = on_subscriber_cancel;
    l->outages = count_outages(l);
    report_neighbours(l);
}

static enum gn_err topic_say(void *node, struct gn_api_call *subscription, struct gn_slice data)
{
    struct gn_node *n = node;
    const struct subscriber *l = subscription->work;
    return l ? gn_topics_publish(n->topics, &l->target, data) : GN_E_CLOSED;
}

/* ---- The topics of a space ---- */

static void space_publish(void *node, struct gn_api_call *call, const struct gn_api_space_publish *req)
{
    struct gn_space_topics *topics = gn_spaces_need_topics(((struct gn_node *)node)->spaces, call, &req->space);
    if (topics)
        gn_space_topics_publish(topics, call, req);
}

static void space_audience(void *node, struct gn_api_call *call, const struct gn_api_space_publish *req)
{
    struct gn_space_topics *topics = gn_spaces_need_topics(((struct gn_node *)node)->spaces, call, &req->space);
    if (topics)
        gn_space_topics_audience(topics, call, req);
}

static void space_subscribe(void *node, struct gn_api_call *call, const struct gn_api_space_subscribe *req)
{
    struct gn_space_topics *topics = gn_spaces_need_topics(((struct gn_node *)node)->spaces, call, &req->space);
    if (topics)
        gn_space_topics_subscribe(topics, call, req);
}

/* ---- Listing ---- */

void gn_api_topics(void *node, struct gn_api_call *call)
{
    const struct gn_node *n = node;
    const struct gn_gossip *gossip = gn_topics_gossip(n->topics);
    struct gn_topics_info info;
    size_t len = 0;
    while (gn_topics_at(n->topics, &info, len))
        len++;
    struct gn_api_topic *items = calloc(len + 1U, sizeof *items);
    if (!items) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    size_t named = 0;
    for (size_t i = 0; i < len && gn_topics_at(n->topics, &info, i); i++) {
        struct gn_gossip_neighbour neighbours[GN_API_TOPIC_NEIGHBOURS];
        if (!*info.name)
            continue; /* Hide the unnamed topics through which the members of a space find each other. */
        struct gn_api_topic *t = &items[named++];
        *t = (struct gn_api_topic){.name = info.name,
                                   .id = info.gossip.topic,
                                   .subscribers = info.subscribers,
                                   .known = info.gossip.passive,
                                   .published = info.gossip.published,
                                   .delivered = info.gossip.delivered,
                                   .received = info.gossip.received,
                                   .duplicates = info.gossip.duplicates,
                                   .missed = info.gossip.missed};
        t->neighbours_len = gn_gossip_neighbours(gossip, &info.gossip.topic, neighbours, GN_API_TOPIC_NEIGHBOURS);
        for (size_t j = 0; j < t->neighbours_len; j++)
            t->neighbours[j] = (struct gn_api_topic_neighbour){
                .contact = neighbours[j].contact, .rtt_us = neighbours[j].srtt_us, .eager = neighbours[j].eager};
    }
    gn_api_done(call, &(struct gn_api_topics){.items = items, .len = named});
    free(items);
}

const struct gn_api_ops gn_api_topics_ops = {
    .topics = gn_api_topics,
    .topic_publish = gn_api_topic_publish,
    .topic_confirm = topic_confirm,
    .topic_subscribe = gn_api_topic_subscribe,
    .topic_say = topic_say,
    .space_publish = space_publish,
    .space_audience = space_audience,
    .space_subscribe = space_subscribe,
};
