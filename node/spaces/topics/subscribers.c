/* node/spaces/topics/subscribers.c - matches messages against names and patterns, and reports them to the calls. */
#include "node/spaces/topics/subscribers.h"

#include <string.h>

#include "base/hash.h"
#include "node/spaces/topics/envelope.h"
#include "rpc/redis/pattern.h"

#define SUBSCRIBERS_MAX 81920U
#define SUBSCRIBERS_RESERVE 16384U /* A few clients with many subscriptions must not lock out the other clients. */

/* A topic's name, with its subscriptions. */
struct name {
    struct gn_list_node node;
    struct gn_list subscribers;
    struct gn_id hash;
    uint64_t interest; /* The cached result of gn_envelope_interest, or 0. */
    uint64_t key_mark; /* The first bytes of the key of that result. */
};

struct subscriber {
    struct gn_list_node node, ended, behind;
    struct gn_list_node match; /* The subscription's node in name->subscribers, or in all->patterns. */
    struct gn_subscribers *all;
    struct name *name;        /* NULL for a pattern. */
    struct gn_api_call *call; /* NULL once the subscription has ended. */
    uint64_t missed;          /* The value of all->missed at this subscriber's last message. */
    bool wants_losses;
    struct gn_slice topic;
    uint8_t bytes[];
};

static struct subscriber *subscriber_at(struct gn_list_node *node)
{
    return GN_CONTAINER_OF(node, struct subscriber, node);
}

static struct subscriber *match_at(struct gn_list_node *node)
{
    return GN_CONTAINER_OF(node, struct subscriber, match);
}

void gn_subscribers_init(struct gn_subscribers *all, const struct gn_spaces_env *env, struct gn_alarm *changed)
{
    *all = (struct gn_subscribers){.env = env, .changed = changed};
    gn_list_init(&all->list);
    gn_list_init(&all->ended);
    gn_list_init(&all->behind);
    gn_list_init(&all->patterns);
    gn_list_init(&all->names);
    gn_map_init(&all->by_hash, env->alloc, GN_ID_BYTES, sizeof(void *), 0);
}

/* ---- The names ---- */

/* Fills `hash`. Returns NULL if the topic has no subscription by name. */
static struct name *find_name(struct gn_subscribers *all, struct gn_id *hash, struct gn_slice topic)
{
    if (!gn_name_cache_find(&all->hashes, hash, topic)) {
        gn_hash_256(hash, topic);
        gn_name_cache_add(&all->hashes, topic, hash);
    }
    struct name *const *found = gn_map_get(&all->by_hash, hash);
    return found ? *found : NULL;
}

/* Returns NULL if there is no memory. */
static struct name *find_or_add_name(struct gn_subscribers *all, struct gn_slice topic)
{
    struct gn_id hash;
    struct name *name = find_name(all, &hash, topic);
    if (name)
        return name;
    name = gn_alloc_zeroed(all->env->alloc, 1, sizeof *name);
    if (!name || gn_map_set(&all->by_hash, &hash, &name)) {
        gn_alloc_free(all->env->alloc, name);
        return NULL;
    }
    name->hash = hash;
    gn_list_init(&name->subscribers);
    gn_list_push_back(&all->names, &name->node);
    return name;
}

static void free_name(struct gn_subscribers *all, struct name *name)
{
    (void)gn_map_remove(&all->by_hash, &name->hash);
    gn_list_remove(&name->node);
    gn_alloc_free(all->env->alloc, name);
}

/* ---- The subscriptions ---- */

static void end_subscriber(struct subscriber *s, enum gn_err err, const char *detail)
{
    struct gn_api_call *call = s->call;
    s->call = NULL;
    s->all->len--;
    gn_list_remove(&s->behind);
    gn_list_push_back(&s->all->ended, &s->ended);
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
    if (all->len >= SUBSCRIBERS_MAX - (req->is_bulk ? SUBSCRIBERS_RESERVE : 0)) {
        gn_api_fail(call, GN_E_FULL,
                    req->is_bulk ? "the remaining subscriptions in the space are reserved for smaller clients"
                                 : "this node already has 81920 subscriptions in the space, which is the limit");
        return false;
    }
    const bool is_pattern = !req->is_literal && gn_redis_pattern_prefix(req->topic).len < req->topic.len;
    struct subscriber *s = gn_alloc_zeroed(all->env->alloc, 1, sizeof *s + req->topic.len);
    struct name *name = s && !is_pattern ? find_or_add_name(all, req->topic) : NULL;
    if (!s || (!is_pattern && !name)) {
        gn_alloc_free(all->env->alloc, s);
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return false;
    }
    *s = (struct subscriber){
        .all = all, .name = name, .call = call, .missed = all->missed, .wants_losses = req->wants_losses};
    s->topic = gn_slice_of(memcpy(s->bytes, req->topic.data, req->topic.len), req->topic.len);
    gn_list_push_back(&all->list, &s->node);
    gn_list_push_back(name ? &name->subscribers : &all->patterns, &s->match);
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
    for (struct gn_list_node *n; (n = gn_list_pop_front(&all->ended));) {
        struct subscriber *s = GN_CONTAINER_OF(n, struct subscriber, ended);
        gn_list_remove(&s->node);
        gn_list_remove(&s->match);
        if (s->name && gn_list_is_empty(&s->name->subscribers))
            free_name(all, s->name);
        gn_alloc_free(all->env->alloc, s);
    }
    if (gn_list_is_empty(&all->names))
        gn_map_fini(&all->by_hash);
}

/* ---- The messages ---- */

/* `s` must be a pattern, or a subscription to the name `topic`. */
static bool wants_topic(const struct subscriber *s, struct gn_slice topic)
{
    return s->call && (s->name || gn_slice_eq(s->topic, topic) || gn_redis_pattern_matches(s->topic, topic));
}

static void deliver_to_matches(const struct gn_list *matches, const struct gn_api_message *message, uint64_t at_ms)
{
    struct gn_api_message copy = *message;
    const struct gn_api_topic_event event = {.at_ms = at_ms, .message = &copy};
    GN_LIST_FOR (n, matches) {
        struct subscriber *s = match_at(n);
        if (!wants_topic(s, message->topic))
            continue;
        copy.missed = s->all->missed - s->missed;
        s->missed = s->all->missed;
        gn_api_part(s->call, &event);
        if (s->call && s->call->full && !gn_list_is_linked(&s->behind))
            gn_list_push_back(&s->all->behind, &s->behind);
    }
}

bool gn_subscribers_poll(struct gn_subscribers *all)
{
    for (struct gn_list_node *n; (n = gn_list_first(&all->behind)); gn_list_remove(n)) {
        struct gn_api_call *call = GN_CONTAINER_OF(n, struct subscriber, behind)->call;
        gn_api_part(call, &(struct gn_api_topic_event){.is_poll = true});
        if (call->full)
            return true;
    }
    return false;
}

/* The next message of a quiet topic, whose `missed` would report the loss, may never arrive. */
static void report_loss(const struct gn_subscribers *all, uint64_t missed, uint64_t at_ms)
{
    const struct gn_api_topic_event event = {.at_ms = at_ms, .missed = missed};
    GN_LIST_FOR (n, &all->list)
        if (subscriber_at(n)->call && subscriber_at(n)->wants_losses)
            gn_api_part(subscriber_at(n)->call, &event);
}

void gn_subscribers_deliver(struct gn_subscribers *all, const struct gn_api_message *message, uint64_t at_ms)
{
    struct gn_id hash;
    const struct name *name = find_name(all, &hash, message->topic);
    all->missed += message->missed; /* The topic of a lost message is unknown, so it counts for every subscriber. */
    if (name)
        deliver_to_matches(&name->subscribers, message, at_ms);
    deliver_to_matches(&all->patterns, message, at_ms);
    if (message->missed > 0)
        report_loss(all, message->missed, at_ms);
}

void gn_subscribers_notify(struct gn_subscribers *all, const struct gn_api_topic_event *event)
{
    GN_LIST_FOR (n, &all->list)
        if (subscriber_at(n)->call)
            gn_api_part(subscriber_at(n)->call, event);
}

static size_t count_matches(const struct gn_list *matches, struct gn_slice topic)
{
    size_t count = 0;
    GN_LIST_FOR (n, matches)
        count += wants_topic(match_at(n), topic);
    return count;
}

size_t gn_subscribers_count(struct gn_subscribers *all, struct gn_slice topic)
{
    struct gn_id hash;
    const struct name *name = find_name(all, &hash, topic);
    return (name ? count_matches(&name->subscribers, topic) : 0) + count_matches(&all->patterns, topic);
}

uint64_t gn_subscribers_interest(struct gn_subscribers *all, const struct gn_id *key)
{
    const uint64_t key_mark = gn_load_u64(key->b);
    uint64_t interest = gn_list_is_empty(&all->patterns) ? 0 : GN_GOSSIP_INTEREST_ALL;
    GN_LIST_FOR (n, &all->names) {
        struct name *name = GN_CONTAINER_OF(n, struct name, node);
        if (interest == GN_GOSSIP_INTEREST_ALL) /* About a hundred names set all bits. */
            break;
        if (name->interest == 0 || name->key_mark != key_mark)
            name->interest = gn_envelope_interest(key, match_at(name->subscribers.ends.next)->topic);
        name->key_mark = key_mark;
        interest |= name->interest;
    }
    return interest;
}
