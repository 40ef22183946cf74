/* rpc/routes/topics.c - gossip topics: publish, subscribe, list. */
#include <stdlib.h>

#include "base/hex.h"
#include "base/utf8.h"
#include "rpc/api/topics.h"
#include "rpc/json/json.h"
#include "rpc/server/route.h"

/* The topic's name in the path. False: answered. */
static bool take_topic(struct gn_rpc_task *t, struct gn_slice *out)
{
    *out = t->match.params[0];
    if (out->len >= 1 && out->len <= GN_API_TOPIC_MAX && gn_utf8_is_valid(out->data, out->len))
        return true;
    gn_rpc_task_fail(t, GN_E_INVALID, "a topic's name has 1 to 255 bytes of UTF-8");
    return false;
}

/* ---- publish ---- */

static void on_published(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_published *p = result;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "neighbours", gn_json_u64(p->neighbours));
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_topic_publish(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_publish req = {.data = body};
    if (gn_rpc_task_has(t, ops->topic_publish != NULL) && take_topic(t, &req.topic))
        ops->topic_publish(gn_rpc_task_node(t), gn_rpc_task_call(t, on_published, NULL), &req);
}

/* ---- subscribe ---- */

/* As text where it is one, else in hexadecimal. */
static void set_message_data(struct gn_json *j, struct gn_slice data)
{
    if (gn_utf8_is_text(data.data, data.len)) {
        gn_json_set(j, "text", gn_json_bytes(data));
        return;
    }
    char *hex = malloc(2U * data.len + 1U);
    if (hex)
        gn_hex_encode(hex, 2U * data.len + 1U, data.data, data.len);
    gn_json_set(j, "hex", hex ? gn_json_text(hex) : NULL);
    free(hex);
}

static json_t *message_json(const struct gn_api_message *m)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "id", gn_json_id(&m->id));
    gn_json_set(&j, "publisher", gn_json_id(&m->publisher));
    gn_json_set(&j, "session", gn_json_u64(m->session));
    gn_json_set(&j, "number", gn_json_u64(m->number));
    gn_json_set(&j, "at", gn_json_u64(m->at));
    gn_json_set(&j, "missed", gn_json_u64(m->missed));
    gn_json_set(&j, "late", json_boolean(m->late));
    set_message_data(&j, m->data);
    return gn_json_end(&j);
}

static void on_event(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_topic_event *e = part;
    struct gn_json j;
    if (e->message) {
        gn_rpc_feed_send(t, "message", e->at_ms, message_json(e->message));
        return;
    }
    gn_json_begin(&j);
    const bool alone = e->neighbours == GN_API_TOPIC_ALONE;
    gn_json_set(&j, "count", gn_json_u64(alone ? 0 : e->neighbours));
    if (alone)
        gn_json_set(&j, "trouble", gn_json_text(GN_CONTAINER_OF_CONST(e, struct gn_api_topic_alone, event)->why));
    gn_rpc_feed_send(t, "neighbours", e->at_ms, gn_json_end(&j));
}

static void on_over(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_feed_end(t);
}

static void on_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "error", gn_json_text(gn_err_name(err)));
    gn_json_set(&j, "detail", gn_json_text(detail ? detail : gn_err_text(err)));
    gn_rpc_feed_send(t, "refused", 0, gn_json_end(&j));
    gn_rpc_feed_end(t);
}

/* What a client of the WebSocket sends is published. */
static void on_said(struct gn_rpc_task *t, struct gn_slice text)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    enum gn_err err = t->pending && ops->topic_say ? ops->topic_say(gn_rpc_task_node(t), &t->call, text) : GN_E_CLOSED;
    struct gn_json j;
    if (!err)
        return;
    gn_json_begin(&j);
    gn_json_set(&j, "error", gn_json_text(gn_err_name(err)));
    gn_json_set(&j, "detail", gn_json_text(err == GN_E_LIMIT ? "a message has at most 16 KiB" : gn_err_text(err)));
    gn_rpc_feed_send(t, "refused", 0, gn_json_end(&j));
}

void gn_rpc_route_topic_subscribe(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_slice topic;
    (void)body;
    if (!gn_rpc_task_has(t, ops->topic_subscribe != NULL) || !take_topic(t, &topic) || !gn_rpc_feed_open(t, on_said))
        return;
    t->on_fail = on_failed;
    ops->topic_subscribe(gn_rpc_task_node(t), gn_rpc_task_call(t, on_over, on_event), &topic);
}

/* ---- list ---- */

static json_t *neighbour_json(const struct gn_api_topic_neighbour *n)
{
    json_t *object = gn_rpc_route_contact_json(&n->contact);
    if (object && (json_object_set_new(object, "rtt_ms", gn_json_ms_or_null(n->rtt_us)) != 0 ||
                   json_object_set_new(object, "eager", json_boolean(n->eager)) != 0)) {
        json_decref(object);
        return NULL;
    }
    return object;
}

static json_t *topic_json(const struct gn_api_topic *t)
{
    struct gn_json j;
    json_t *neighbours = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < t->neighbours_len; i++)
        j.bad |= !gn_json_append(neighbours, neighbour_json(&t->neighbours[i]));
    gn_json_set(&j, "name", gn_json_text(t->name));
    gn_json_set(&j, "id", gn_json_id(&t->id));
    gn_json_set(&j, "subscribers", gn_json_u64(t->subscribers));
    gn_json_set(&j, "neighbours", neighbours);
    gn_json_set(&j, "known", gn_json_u64(t->known));
    gn_json_set(&j, "published", gn_json_u64(t->published));
    gn_json_set(&j, "delivered", gn_json_u64(t->delivered));
    gn_json_set(&j, "received", gn_json_u64(t->received));
    gn_json_set(&j, "duplicates", gn_json_u64(t->duplicates));
    gn_json_set(&j, "missed", gn_json_u64(t->missed));
    return gn_json_end(&j);
}

static void on_topics(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_topics *topics = result;
    struct gn_json j;
    json_t *array = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < topics->len; i++)
        j.bad |= !gn_json_append(array, topic_json(&topics->items[i]));
    gn_json_set(&j, "topics", array);
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_topics(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    (void)body;
    if (gn_rpc_task_has(t, ops->topics != NULL))
        ops->topics(gn_rpc_task_node(t), gn_rpc_task_call(t, on_topics, NULL));
}
