/* rpc/redis/publisher.c - checks, queues and sends the messages of PUBLISH. */
#include "rpc/redis/publisher.h"

#include <string.h>

#include "rpc/api/space_topics.h"
#include "rpc/redis/pattern.h"

#define NO_REPLY UINT32_MAX /* The position of a reply that only a script has received. */

bool gn_redis_publisher_is_reserved(struct gn_slice channel)
{
    return gn_redis_pattern_matches(gn_slice_str("__keyspace@*"), channel) ||
           gn_redis_pattern_matches(gn_slice_str("__keyevent@*"), channel);
}

/* The number of subscribers on other members is unknown, but a reply of 0 must mean that there is no subscriber. */
static void reply_with_audience(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_context *c = call->asker;
    const struct gn_api_audience *audience = result;
    if (err)
        gn_redis_batch_fail(&c->batch, err, detail);
    else
        gn_resp_integer(&c->reply,
                        audience->subscribers > 0 ? (int64_t)audience->subscribers : audience->neighbours > 0);
}

static bool append_field(struct gn_buffer *queue, struct gn_slice field)
{
    uint8_t len[4];
    gn_store_u32(len, (uint32_t)field.len);
    return gn_buffer_append(queue, NULL, len, sizeof len) && gn_buffer_append(queue, NULL, field.data, field.len);
}

void gn_redis_publisher_add(struct gn_redis_context *c, struct gn_buffer *queue)
{
    const struct gn_api_space_publish req = {
        .space = c->login.space, .topic = c->args[1], .data = c->args[2], .is_prompt = true};
    struct gn_api_call check = {.finish = reply_with_audience, .asker = c};
    uint8_t reply_at[4];
    c->publisher = (struct gn_redis_publisher){.context = c};
    gn_store_u32(reply_at, c->batch.is_scripted ? NO_REPLY : (uint32_t)c->reply.bytes.len);
    if (gn_redis_publisher_is_reserved(req.topic))
        gn_redis_batch_fail(&c->batch, GN_E_REFUSED, "cannot publish to a channel of keyspace notifications");
    else
        c->backend->ops.space_audience(c->backend->node, &check, &req);
    if (!c->batch.error[0] && !(gn_buffer_append(queue, NULL, reply_at, sizeof reply_at) &&
                                append_field(queue, req.topic) && append_field(queue, req.data)))
        gn_redis_batch_fail(&c->batch, GN_E_NO_MEMORY, NULL);
}

static void replace_count_with_zero(struct gn_redis_context *c)
{
    const size_t reply_at = c->publisher.reply_at - c->publisher.shortened;
    uint8_t *count = c->reply.bytes.data + reply_at + 1;
    size_t excess = 0;
    while (count[excess + 1U] != '\r')
        excess++;
    c->reply.bytes.len -= excess;
    c->publisher.shortened += excess;
    memmove(count, count + excess, c->reply.bytes.len - reply_at - 1U);
    *count = '0';
}

static void on_message_sent(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_context *c = GN_CONTAINER_OF(call, struct gn_redis_publisher, call)->context;
    struct gn_api_call *outer = call->asker;
    if (err && c->batch.len > 0) { /* An error would make the client repeat writes that are already stored. */
        if (c->publisher.reply_at != NO_REPLY)
            replace_count_with_zero(c);
        err = GN_OK;
    }
    outer->finish(outer, err, detail, result);
}

void gn_redis_publisher_send(const struct gn_redis_context *context, struct gn_buffer *queue, struct gn_api_call *call)
{
    struct gn_redis_context *c = context->publisher.context;
    struct gn_api_space_publish req = {.space = c->login.space, .is_prompt = true};
    struct gn_reader in;
    gn_reader_init(&in, gn_buffer_slice(queue));
    c->publisher.call = (struct gn_api_call){.finish = on_message_sent, .asker = call};
    c->publisher.reply_at = gn_reader_u32(&in);
    req.topic = gn_reader_take(&in, gn_reader_u32(&in));
    req.data = gn_reader_take(&in, gn_reader_u32(&in));
    GN_CHECK(!in.failed);
    c->backend->ops.space_publish(c->backend->node, &c->publisher.call, &req);
    gn_buffer_consume(queue, queue->len - gn_reader_left(&in));
}
