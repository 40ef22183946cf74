/* rpc/redis/subscriber.c - keeps the channels of a session, and matches each change against them. */
#include "rpc/redis/subscriber.h"

#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "rpc/api/kv_conflicts.h"
#include "rpc/api/kv_watch.h"
#include "rpc/api/space_topics.h"
#include "rpc/redis/pattern.h"
#include "rpc/redis/publisher.h"

#define KEYSPACE "__keyspace@0__:"
#define KEYEVENT "__keyevent@0__:"
#define SHARED_MIN 64U    /* A copy of a shorter payload needs less memory than a reference to it. */
#define BULK_FROM 256U    /* A session with this many subscriptions cannot use the reserve of the space. */
#define UNSENT_MAX 65536U /* The watch pauses while the client has this much output to read. */

struct gn_redis_channel {
    struct gn_list_node node;
    struct gn_api_call topic; /* The subscription to the topics of the space. It is running if `cancel` is set. */
    struct gn_id hash;
    bool is_pattern;
    size_t len;
    uint8_t name[];
};

void gn_redis_subscriber_init(struct gn_redis_subscriber *s)
{
    gn_list_init(&s->names);
    gn_list_init(&s->patterns);
    gn_map_init(&s->by_hash, NULL, GN_ID_BYTES, sizeof(void *), GN_REDIS_CHANNELS_MAX);
}

static struct gn_slice channel_name(const struct gn_redis_channel *channel)
{
    return gn_slice_of(channel->name, channel->len);
}

static struct gn_redis_channel *channel_at(struct gn_list_node *node)
{
    return GN_CONTAINER_OF(node, struct gn_redis_channel, node);
}

static struct gn_id hash_channel(struct gn_slice name, bool is_pattern)
{
    struct gn_id hash;
    gn_hash_256(&hash, name);
    hash.b[0] = is_pattern;
    return hash;
}

/* Returns NULL if the session has no such subscription. */
static struct gn_redis_channel *find_channel(const struct gn_redis_subscriber *s, struct gn_slice name, bool is_pattern)
{
    const struct gn_id hash = hash_channel(name, is_pattern);
    struct gn_redis_channel *const *found = gn_map_get(&s->by_hash, &hash);
    return found ? *found : NULL;
}

/* ---- The output ---- */

void gn_redis_subscriber_discard(struct gn_redis_subscriber *s)
{
    s->output->overflow = true;
    gn_buffer_fini(&s->output->bytes, NULL);
    gn_buffer_fini(&s->wire, NULL);
    gn_unread_clear(&s->unread);
}

/* The Redis protocol can report a loss only by closing the connection. */
static void on_message_lost(struct gn_unread *q, const void *head)
{
    struct gn_redis_subscriber *s = GN_CONTAINER_OF(q, struct gn_redis_subscriber, unread);
    (void)head;
    GN_LOG(s->context->backend->api->config.log, GN_LOG_WARN, "api.client.stalled", GN_F_U64("bytes", q->bytes),
           GN_F_STR("why", "a Redis subscriber was disconnected, because there is no space for its unread messages"));
    gn_redis_subscriber_discard(s);
    s->wake(s->owner);
}

/* A full `wire` and the last CRLF make the connection a holder, which the budget can disconnect if it stalls. */
struct gn_buffer *gn_redis_subscriber_output(struct gn_redis_subscriber *s)
{
    while (s->unread.first && s->wire.len < GN_RPC_BUDGET_SMALL) {
        const struct gn_unread_entry *e = s->unread.first;
        const struct gn_slice rest = gn_unread_peek(&s->unread);
        const size_t len = (size_t)gn_min(rest.len, GN_RPC_BUDGET_SMALL - s->wire.len);
        if (!gn_buffer_append(&s->wire, NULL, e->head, s->unread.offset == 0 ? e->head_len : 0) ||
            !gn_buffer_append(&s->wire, NULL, rest.data, len))
            on_message_lost(&s->unread, NULL);
        else if (len == rest.len)
            gn_unread_pop(&s->unread);
        else
            gn_unread_advance(&s->unread, len);
    }
    return s->wire.len > 0 ? &s->wire : &s->output->bytes;
}

static size_t unsent_output(const struct gn_redis_subscriber *s)
{
    return s->wire.len + s->unread.bytes + s->output->bytes.len;
}

static void queue_payload(struct gn_redis_subscriber *s, struct gn_slice payload, uint64_t number)
{
    struct gn_rpc_budget *budget = &s->context->backend->api->budget;
    s->unread.pool = &budget->unread;
    s->unread.on_lost = on_message_lost;
    s->unread.is_loss_fatal = true;
    gn_resp_string_header(s->output, payload.len);
    s->output->overflow =
        s->output->overflow || !gn_unread_push(&s->unread, gn_buffer_slice(&s->output->bytes), payload, number);
    gn_buffer_clear(&s->output->bytes, NULL);
    gn_resp_raw(s->output, gn_slice_str("\r\n"));
    gn_rpc_budget_trim(budget);
}

/* Writes a message except for its payload. */
static void start_message(struct gn_redis_subscriber *s, const struct gn_redis_channel *channel, struct gn_slice name)
{
    gn_resp_push(s->output, channel->is_pattern ? 4U : 3U);
    gn_resp_text(s->output, channel->is_pattern ? "pmessage" : "message");
    if (channel->is_pattern)
        gn_resp_string(s->output, channel_name(channel));
    gn_resp_string(s->output, name);
    s->wake(s->owner);
}

static void end_connection(struct gn_redis_subscriber *s, enum gn_err err, const char *detail)
{
    if (s->len == 0) /* The error is the reply to SUBSCRIBE. Otherwise the client expects none. */
        gn_resp_error(s->output, "NOPERM cannot subscribe: %s", detail ? detail : gn_err_text(err));
    s->has_ended = true;
    s->wake(s->owner);
}

/* ---- The topics ---- */

/* The client receives the earlier messages first, and learns from the closed connection that it must reload. */
static void end_after_loss(struct gn_redis_subscriber *s, uint64_t missed)
{
    struct gn_redis_backend *b = s->context->backend;
    s->has_ended = true;
    s->wake(s->owner);
    if (gn_os_clock_now() < b->warn_after)
        return;
    b->warn_after = gn_os_clock_now() + GN_MINUTES(1);
    GN_LOG(
        b->api->config.log, GN_LOG_WARN, "redis.messages.lost", GN_F_U64("messages", missed),
        GN_F_STR("why", "messages of the space did not reach this node, so its Redis subscribers were disconnected"));
}

static void on_topic_event(struct gn_api_call *call, const void *part)
{
    struct gn_redis_subscriber *s = call->asker;
    const struct gn_api_topic_event *event = part;
    const struct gn_api_message *message = event->message;
    call->full = gn_rpc_budget_is_behind(&s->context->backend->api->budget, &s->unread);
    if (event->missed > 0)
        end_after_loss(s, event->missed);
    if (!message || s->has_ended || gn_redis_publisher_is_reserved(message->topic) ||
        !gn_redis_backend_allows(s->context->backend, &s->context->login, false))
        return;
    start_message(s, GN_CONTAINER_OF(call, struct gn_redis_channel, topic), message->topic);
    if (s->output->bytes.len + message->data.len <= GN_RPC_BUDGET_SMALL &&
        (!s->unread.first || message->data.len < SHARED_MIN))
        gn_resp_string(s->output, message->data);
    else
        queue_payload(s, message->data, message->number);
}

static void on_topic_ended(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)result;
    if (!call->gone)
        end_connection(call->asker, err, detail);
}

static void free_channel(struct gn_redis_subscriber *s, struct gn_redis_channel *channel)
{
    (void)gn_map_remove(&s->by_hash, &channel->hash);
    gn_list_remove(&channel->node);
    s->len--;
    s->patterns_len -= channel->is_pattern;
    s->context->backend->subscriptions--;
    channel->topic.gone = true;
    if (channel->topic.cancel)
        channel->topic.cancel(&channel->topic);
    gn_alloc_free(NULL, channel);
}

/* ---- The watch ---- */

static void notify_channel(struct gn_redis_subscriber *s, const char *prefix, struct gn_slice suffix,
                           struct gn_slice message)
{
    char text[sizeof KEYSPACE + GN_API_KV_KEY_MAX];
    (void)snprintf(text, sizeof text, "%s%.*s", prefix, (int)suffix.len, (const char *)suffix.data);
    const struct gn_slice name = gn_slice_str(text);
    const struct gn_redis_channel *named = gn_list_is_empty(&s->names) ? NULL : find_channel(s, name, false);
    if (named) {
        start_message(s, named, name);
        gn_resp_string(s->output, message);
    }
    GN_LIST_FOR (n, &s->patterns) {
        if (gn_redis_pattern_matches(channel_name(channel_at(n)), name)) {
            start_message(s, channel_at(n), name);
            gn_resp_string(s->output, message);
        }
    }
}

static void on_key_changed(struct gn_api_call *call, const void *part)
{
    struct gn_redis_subscriber *s = call->asker;
    const struct gn_api_kv_event *change = part;
    const struct gn_slice event = gn_slice_str(change->expired ? "expired" : change->base.deleted ? "del" : "set");
    call->full = unsent_output(s) >= UNSENT_MAX;
    if (call->full || !gn_redis_backend_allows(s->context->backend, &s->context->login, false))
        return;
    notify_channel(s, KEYSPACE, change->base.key, event);
    notify_channel(s, KEYEVENT, event, change->base.key);
}

static void on_watch_ended(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_subscriber *s = call->asker;
    (void)result;
    GN_CHECK(s->is_watching);
    s->is_watching = false;
    if (!call->gone)
        end_connection(s, err, detail);
}

static void start_watching(struct gn_redis_subscriber *s)
{
    const struct gn_redis_context *c = s->context;
    s->is_watching = true;
    s->watch = (struct gn_api_call){.finish = on_watch_ended, .part = on_key_changed, .asker = s};
    c->backend->ops.kv_watch(c->backend->node, &s->watch,
                             &(struct gn_api_kv_watch_request){.space = c->login.space, .local_only = true});
}

void gn_redis_subscriber_resume(struct gn_redis_subscriber *s)
{
    if (!s->is_watching || !s->watch.full || unsent_output(s) >= UNSENT_MAX)
        return;
    s->watch.full = false;
    s->watch.on_room(&s->watch);
}

void gn_redis_subscriber_clear(struct gn_redis_subscriber *s)
{
    s->watch.gone = true;
    if (s->is_watching)
        s->watch.cancel(&s->watch);
    GN_CHECK(!s->is_watching);
    GN_LIST_FOR_SAFE (n, after, &s->names)
        free_channel(s, channel_at(n));
    GN_LIST_FOR_SAFE (n, after, &s->patterns)
        free_channel(s, channel_at(n));
    gn_map_fini(&s->by_hash);
}

/* ---- The commands ---- */

static bool uses_patterns(const struct gn_redis_subscriber *s)
{
    return (s->context->command->flags & GN_REDIS_PATTERNS) != 0;
}

static void confirm_channel(struct gn_redis_context *c, const struct gn_slice *name, size_t remaining)
{
    gn_resp_push(&c->reply, 3);
    gn_resp_text(&c->reply, c->command->name);
    if (name)
        gn_resp_string(&c->reply, *name);
    else
        gn_resp_null(&c->reply);
    gn_resp_integer(&c->reply, (int64_t)remaining);
}

static bool can_notify(struct gn_slice name, bool is_pattern)
{
    const size_t literal = is_pattern ? gn_redis_pattern_prefix(name).len : name.len;
    const size_t len = literal < strlen(KEYSPACE) ? literal : strlen(KEYSPACE);
    return name.len > len && (memcmp(name.data, KEYSPACE, len) == 0 || memcmp(name.data, KEYEVENT, len) == 0);
}

/* The common pattern `__key*__:*` could match a topic too, but its subscriber wants notifications, which are not lost.
 */
static bool is_for_notifications(struct gn_slice name, bool is_pattern)
{
    return can_notify(name, is_pattern) && gn_redis_pattern_matches(gn_slice_str("__key*"), name);
}

static bool can_be_topic(struct gn_slice name)
{
    return gn_api_space_topic_is_valid(name) && !gn_redis_publisher_is_reserved(name);
}

static void add_channel(struct gn_redis_subscriber *s, struct gn_slice name)
{
    const struct gn_redis_context *c = s->context;
    const struct gn_api_space_subscribe req = {.space = c->login.space,
                                               .topic = name,
                                               .is_literal = !uses_patterns(s),
                                               .is_bulk = s->len >= BULK_FROM,
                                               .wants_losses = !is_for_notifications(name, uses_patterns(s))};
    const struct gn_id hash = hash_channel(name, uses_patterns(s));
    struct gn_redis_channel *channel = gn_alloc_zeroed(NULL, 1, sizeof *channel + name.len);
    if (!channel || gn_map_set(&s->by_hash, &hash, &channel)) {
        gn_alloc_free(NULL, channel);
        end_connection(s, GN_E_NO_MEMORY, NULL);
        return;
    }
    channel->topic = (struct gn_api_call){.finish = on_topic_ended, .part = on_topic_event, .asker = s};
    channel->hash = hash;
    channel->is_pattern = uses_patterns(s);
    channel->len = name.len;
    memcpy(channel->name, name.data, name.len);
    if (!s->is_watching && can_notify(name, channel->is_pattern))
        start_watching(s);
    if (!s->has_ended && can_be_topic(name))
        c->backend->ops.space_subscribe(c->backend->node, &channel->topic, &req);
    gn_list_push_back(channel->is_pattern ? &s->patterns : &s->names, &channel->node);
    s->len++;
    s->patterns_len += channel->is_pattern;
    c->backend->subscriptions++;
}

/* Returns the limit that the command's new channels would exceed, or NULL. */
static const char *exceeded_limit(const struct gn_redis_subscriber *s)
{
    const struct gn_redis_context *c = s->context;
    size_t added = 0;
    for (size_t i = 1; i < c->len; i++)
        added += !find_channel(s, c->args[i], uses_patterns(s));
    if (uses_patterns(s) && s->patterns_len + added > GN_REDIS_PATTERNS_MAX)
        return "a connection can subscribe to at most 256 patterns";
    if (s->len + added > GN_REDIS_CHANNELS_MAX)
        return "a connection can subscribe to at most 16384 channels and patterns";
    if (c->backend->subscriptions + added > GN_REDIS_SUBSCRIPTIONS_MAX)
        return "all connections together can subscribe to at most 262144 channels and patterns";
    return NULL;
}

void gn_redis_subscriber_add(struct gn_redis_subscriber *s)
{
    struct gn_redis_context *c = s->context;
    for (size_t i = 1; i < c->len; i++) {
        if (can_be_topic(c->args[i]) ||
            (c->args[i].len <= GN_REDIS_PATTERN_MAX && can_notify(c->args[i], uses_patterns(s))))
            continue;
        gn_resp_error(&c->reply,
                      "NOPERM invalid channel '%.*s': expected 1 to 255 bytes of UTF-8, " KEYSPACE "KEY or " KEYEVENT
                      "EVENT",
                      GN_RESP_QUOTE(c->args[i]));
        return;
    }
    const char *limit = exceeded_limit(s);
    if (limit) {
        gn_resp_error(&c->reply, "NOPERM %s", limit);
        return;
    }
    for (size_t i = 1; i < c->len; i++) {
        if (!find_channel(s, c->args[i], uses_patterns(s)))
            add_channel(s, c->args[i]);
        if (s->has_ended)
            return;
        confirm_channel(c, &c->args[i], s->len);
    }
}

static void remove_channel(struct gn_redis_subscriber *s, struct gn_slice name)
{
    struct gn_redis_channel *channel = find_channel(s, name, uses_patterns(s));
    confirm_channel(s->context, &name, s->len - (channel != NULL));
    if (channel)
        free_channel(s, channel);
}

static void remove_all_channels(struct gn_redis_subscriber *s)
{
    const struct gn_list *list = uses_patterns(s) ? &s->patterns : &s->names;
    if (gn_list_is_empty(list))
        confirm_channel(s->context, NULL, s->len);
    GN_LIST_FOR_SAFE (n, after, list)
        remove_channel(s, channel_name(channel_at(n)));
}

void gn_redis_subscriber_remove(struct gn_redis_subscriber *s)
{
    const struct gn_redis_context *c = s->context;
    for (size_t i = 1; i < c->len; i++)
        remove_channel(s, c->args[i]);
    if (c->len == 1U)
        remove_all_channels(s);
    if (s->len == 0)
        gn_redis_subscriber_clear(s);
}
