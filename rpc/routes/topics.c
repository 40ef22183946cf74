/* rpc/routes/topics.c - routes that list gossip topics, publish to a topic and subscribe to a topic. */
#include <stdio.h>
#include <string.h>

#include "base/base32.h"
#include "base/utf8.h"
#include "rpc/api/space_topics.h"
#include "rpc/routes/common.h"
#include "rpc/server/access.h"
#include "rpc/server/lasting.h"
#include "rpc/server/state.h"
#include "transport/ws/uv_ws.h"

static const char *check_topic(const void *member)
{
    const struct gn_slice *name = member;
    const bool valid = name->len >= 1 && name->len <= GN_API_TOPIC_MAX && gn_utf8_is_valid(name->data, name->len);
    return valid ? NULL : GN_API_TOPIC_INVALID;
}

static GN_JSON_TABLE(neighbour_json, struct gn_api_topic_neighbour, NULL, GN_RPC_CONTACT_FIELDS(contact),
                     GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO), GN_FIELD(eager));

static GN_JSON_TABLE(topic_json, struct gn_api_topic, "Topic", GN_FIELD(name), GN_FIELD(id), GN_FIELD(subscribers),
                     GN_FIELD_LIST("neighbours", neighbours, neighbours_len, neighbour_json), GN_FIELD(known),
                     GN_FIELD(published), GN_FIELD(delivered), GN_FIELD(received), GN_FIELD(duplicates),
                     GN_FIELD(missed));

static GN_JSON_TABLE(topics_json, struct gn_api_topics, NULL, GN_FIELD_LIST("topics", items, len, topic_json));

static GN_JSON_TABLE(publish_json, struct gn_api_publish, NULL, GN_FIELD(topic, GN_AS_PATH, .check = check_topic),
                     GN_FIELD(data, GN_AS_BYTES));

static GN_JSON_TABLE(published_json, struct gn_api_published, NULL, GN_FIELD(neighbours), GN_FIELD(evicted));

static GN_JSON_TABLE(space_publish_json, struct gn_api_space_publish, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD(topic, GN_AS_PATH), GN_FIELD(data, GN_AS_BYTES));

struct subscribe_request {
    struct gn_id space;
    struct gn_slice topic;
    uint64_t heartbeat;
    bool raw;
};

static GN_JSON_TABLE(subscribe_json, struct subscribe_request, NULL, GN_FIELD(topic, GN_AS_PATH, .check = check_topic),
                     GN_FIELD(heartbeat, GN_AS_QUERY), GN_FIELD(raw, GN_AS_QUERY));

static GN_JSON_TABLE(space_subscribe_json, struct subscribe_request, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD(topic, GN_AS_PATH), GN_FIELD(heartbeat, GN_AS_QUERY), GN_FIELD(raw, GN_AS_QUERY));

GN_JSON_TABLE(gn_rpc_message_json, struct gn_api_message, "Message", GN_FIELD(id), GN_FIELD(publisher),
              GN_FIELD(session), GN_FIELD(number), GN_FIELD(at), GN_FIELD(missed),
              GN_FIELD_COMPUTED("late", GN_TYPE_BOOL), GN_FIELD_COMPUTED("topic", GN_TYPE_STRING, GN_OPTIONAL),
              GN_FIELD_COMPUTED("text", GN_TYPE_STRING, GN_OPTIONAL),
              GN_FIELD_COMPUTED("hex", GN_TYPE_STRING, GN_OPTIONAL),
              GN_FIELD_COMPUTED("raw_size", GN_TYPE_UINT, GN_OPTIONAL));

#define SHORT_TEXT_MAX 1024U /* Longer text costs less as raw bytes than as a JSON string. */

#define ID_START "{\"id\":"
#define ID_OWN_BYTES 5U /* These bytes are exactly the first eight characters of an id. */
#define ID_OWN_CHARS 8U

static bool is_of_frame(const struct gn_rpc_frame_fields *f, const struct gn_api_message *m)
{
    return memcmp(f->id.b + ID_OWN_BYTES, m->id.b + ID_OWN_BYTES, GN_ID_BYTES - ID_OWN_BYTES) == 0 &&
           gn_id_eq(&f->publisher, &m->publisher) && f->session == m->session && f->at == m->at;
}

static void print_frame_fields(struct gn_rpc_frame_fields *f, const struct gn_api_message *m)
{
    f->id = m->id;
    f->publisher = m->publisher;
    f->session = m->session;
    f->at = m->at;
    gn_json_printer_clear(&f->text);
    gn_json_printer_id(&f->text, ID_START, &m->id);
    gn_json_printer_id(&f->text, ",\"publisher\":", &m->publisher);
    gn_json_printer_u64(&f->text, ",\"session\":", m->session);
    gn_json_printer_raw(&f->text, gn_slice_str(",\"number\":"));
    f->number_at = f->text.text.len;
    gn_json_printer_u64(&f->text, ",\"at\":", m->at);
}

/* Prints the fields up to the date. Most of them are encoded only once for all messages of a frame. */
static void print_message_start(struct gn_json_printer *p, struct gn_rpc_frame_fields *f,
                                const struct gn_api_message *m)
{
    char id_start[ID_OWN_CHARS + 1U];
    if (f->text.text.len == 0 || f->text.has_failed || !is_of_frame(f, m))
        print_frame_fields(f, m);
    p->has_failed |= f->text.has_failed;
    if (p->has_failed)
        return;
    uint8_t *text = f->text.text.data + f->text.text.at;
    gn_base32_encode(id_start, sizeof id_start, m->id.b, ID_OWN_BYTES);
    memcpy(text + strlen(ID_START "\""), id_start, ID_OWN_CHARS);
    gn_json_printer_raw(p, gn_slice_of(text, f->number_at));
    gn_json_printer_u64(p, "", m->number);
    gn_json_printer_raw(p, gn_slice_of(text + f->number_at, f->text.text.len - f->number_at));
}

/* Prints the fields of gn_rpc_message_json. The payload is "text" if it is UTF-8 without NUL, and "hex" otherwise.
 * With `is_raw`, the payload follows the line instead. */
static void print_message(struct gn_rpc_server *s, const struct gn_api_message *m, bool has_topic, bool is_raw)
{
    struct gn_json_printer *p = &s->event_cache.data;
    print_message_start(p, &s->frame_fields, m);
    gn_json_printer_u64(p, ",\"missed\":", m->missed);
    gn_json_printer_raw(p, gn_slice_str(",\"late\":false")); /* Programs that were written for 0.9.0 read this field. */
    if (is_raw)
        gn_json_printer_u64(p, ",\"raw_size\":", m->data.len);
    else if (gn_utf8_is_text(m->data.data, m->data.len))
        gn_json_printer_text(p, ",\"text\":", m->data);
    else
        gn_json_printer_hex(p, ",\"hex\":", m->data);
    if (has_topic)
        gn_json_printer_text(p, ",\"topic\":", m->topic);
    gn_json_printer_raw(p, gn_slice_str(is_raw ? "}}\n" : "}"));
    if (is_raw)
        gn_json_printer_raw(p, m->data);
}

/* The state of a subscriber, which may publish over its WebSocket. */
struct socket_publisher {
    struct gn_api_call call; /* The call of a message that waits. The socket is not read meanwhile. */
    uint64_t messages;       /* The number of messages that the client has sent. */
    bool wants_raw;          /* The client reads binary and long messages as raw bytes after their lines. */
    size_t topic_len;
    uint8_t topic[];
};

static bool is_in_space(const struct gn_rpc_task *t)
{
    return t->route->op == GN_RPC_OP(space_subscribe);
}

static void on_client_message(struct gn_rpc_task *t, struct gn_slice text);

static void send_message(struct gn_rpc_task *t, const struct gn_api_message *m, uint64_t at_ms)
{
    struct gn_rpc_event_cache *cache = &t->server->event_cache;
    const struct socket_publisher *subscriber = t->route_state;
    const bool is_raw = subscriber->wants_raw && !t->feed.ws &&
                        (m->data.len > SHORT_TEXT_MAX || !gn_utf8_is_text(m->data.data, m->data.len));
    const uint64_t details[] = {m->number, m->missed, is_in_space(t), is_raw};
    const struct gn_slice key[] = {gn_slice_of(m->id.b, GN_ID_BYTES), gn_slice_of(details, sizeof details)};
    if (!gn_rpc_event_cache_select(cache, key, GN_ARRAY_LEN(key)))
        print_message(t->server, m, is_in_space(t), is_raw);
    (is_raw ? gn_rpc_feed_send_cached_raw : gn_rpc_feed_send_cached)(t, "message", at_ms);
}

/* The response starts with the first event, so that a refused subscription gets a normal HTTP error. */
static void on_event(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_topic_event *e = part;
    t->call.full = gn_rpc_budget_is_behind(&t->server->budget, &t->feed.backlog);
    if (e->is_poll || (!t->feed.open && !gn_rpc_feed_open(t, on_client_message)))
        return;
    if (e->message)
        send_message(t, e->message, e->at_ms);
    else if (e->trouble)
        gn_rpc_feed_send_state(t, "neighbours", e->at_ms, json_pack("{s:i, s:s}", "count", 0, "trouble", e->trouble));
    else
        gn_rpc_feed_send_state(t, "neighbours", e->at_ms, json_pack("{s:o}", "count", gn_json_u64(e->neighbours)));
}

/* Takes `number`, which identifies the client's message, and is NULL if the subscription has ended. */
static void send_refusal(struct gn_rpc_task *t, enum gn_err err, const char *detail, json_t *number)
{
    json_t *text = gn_json_text(detail ? detail : gn_err_text(err));
    gn_rpc_feed_send(t, "refused", 0,
                     json_pack("{s:s, s:o, s:o*}", "error", gn_err_name(err), "detail", text, "number", number));
}

static void on_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    if (!t->answered) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    send_refusal(t, err, detail, NULL);
    gn_rpc_feed_end(t);
}

static void on_socket_published(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_rpc_task *t = call->asker;
    (void)result;
    if (err)
        send_refusal(t, err, detail, gn_json_u64(GN_CONTAINER_OF(call, struct socket_publisher, call)->messages));
    if (t->feed.ws)
        gn_uv_ws_pause(t->feed.ws, false);
}

static void free_socket_publisher(struct gn_rpc_task *t)
{
    struct socket_publisher *p = t->route_state;
    if (p->call.cancel)
        p->call.cancel(&p->call);
    gn_alloc_free(t->server->config.alloc, p);
}

/* Publishes a message that the WebSocket client has sent. */
static void on_client_message(struct gn_rpc_task *t, struct gn_slice text)
{
    struct socket_publisher *p = t->route_state;
    void *self;
    p->call = (struct gn_api_call){.finish = on_socket_published, .asker = t};
    p->messages++;
    if (is_in_space(t)) {
        gn_api_fail(&p->call, GN_E_UNSUPPORTED, "a subscription in a space cannot publish. Use POST on the same path");
        return;
    }
    if (!gn_rpc_access_allows(t, GN_RPC_RIGHT_TOPIC_WRITE)) {
        gn_api_fail(&p->call, GN_E_PERMISSION, "this token may not publish to the topic");
        return;
    }
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &self, GN_RPC_OP(topic_say));
    const enum gn_err err = t->pending && ops ? ops->topic_say(self, &t->call, text) : GN_E_CLOSED;
    if (err == GN_E_AGAIN && ops->topic_publish) {
        gn_uv_ws_pause(t->feed.ws, true);
        ops->topic_publish(self, &p->call,
                           &(struct gn_api_publish){.topic = gn_slice_of(p->topic, p->topic_len), .data = text});
    } else if (err) {
        gn_api_fail(&p->call, err, err == GN_E_LIMIT ? "the message is larger than the limit of 16 KiB" : NULL);
    }
}

static void begin_subscribe(struct gn_rpc_task *t, void *request)
{
    const struct subscribe_request *req = request;
    struct socket_publisher *p = gn_alloc_zeroed(t->server->config.alloc, 1, sizeof *p + req->topic.len);
    if (!p) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    p->wants_raw = req->raw;
    p->topic_len = req->topic.len;
    if (p->topic_len > 0)
        memcpy(p->topic, req->topic.data, p->topic_len);
    t->route_state = p;
    t->on_free = free_socket_publisher;
    if (!gn_rpc_lasting_begin(t))
        return;
    t->on_fail = on_failed;
    t->feed.has_backlog = true;
    const struct gn_api_space_subscribe in_space = {.space = req->space, .topic = req->topic};
    if (is_in_space(t))
        GN_RPC_CALL(t, space_subscribe, &in_space, gn_rpc_feed_on_result, on_event);
    else
        GN_RPC_CALL(t, topic_subscribe, &req->topic, gn_rpc_feed_on_result, on_event);
    if (t->pending)
        (void)gn_rpc_lasting_open_feed(t, req->heartbeat, on_client_message);
}

/* ---- Publishing ---- */

#define LINES_BYTES_MAX 65536U /* This limit bounds the time for which one request occupies the event loop. */

struct lines_request {
    struct gn_id space;
    struct gn_slice topic, data;
    bool confirm;
};

struct lines_result {
    size_t neighbours;
    uint64_t evicted, unconfirmed;
};

struct line_publisher {
    struct gn_api_space_publish rest; /* Its `data` has the lines that have not been submitted. */
    struct gn_api_published result;
    size_t line;
    bool is_looping, wants_confirmation;
    uint8_t bytes[];
};

static GN_JSON_TABLE(lines_json, struct lines_request, NULL, GN_FIELD(topic, GN_AS_PATH, .check = check_topic),
                     GN_FIELD(data, GN_AS_BYTES), GN_FIELD(confirm, GN_AS_QUERY));

static GN_JSON_TABLE(space_lines_json, struct lines_request, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD(topic, GN_AS_PATH), GN_FIELD(data, GN_AS_BYTES), GN_FIELD(confirm, GN_AS_QUERY));

static GN_JSON_TABLE(lines_result_json, struct lines_result, NULL, GN_FIELD(neighbours), GN_FIELD(evicted),
                     GN_FIELD(unconfirmed));

static void on_lines_confirmed(struct gn_rpc_task *t, const void *result)
{
    const struct line_publisher *p = t->route_state;
    const struct gn_api_confirmed *confirmed = result;
    const struct lines_result response = {
        .neighbours = p->result.neighbours, .evicted = confirmed->evicted, .unconfirmed = confirmed->unconfirmed};
    gn_rpc_task_json(t, 200, gn_json_write(lines_result_json, &response), NULL, 0);
}

static void finish_lines(struct gn_rpc_task *t)
{
    const struct line_publisher *p = t->route_state;
    const struct gn_api_confirm request = {
        .space = p->rest.space, .topic = p->rest.topic, .is_in_space = t->route->op == GN_RPC_OP(space_publish)};
    if (!p->wants_confirmation || !t->x) {
        on_lines_confirmed(t, &(struct gn_api_confirmed){.evicted = p->result.evicted});
        return;
    }
    t->on_fail = NULL; /* A failure no longer concerns a line. */
    GN_RPC_CALL(t, topic_confirm, &request, on_lines_confirmed, NULL);
}

/* Receives the result of a line, and submits the following lines until one of them has to wait. */
static void publish_next_lines(struct gn_rpc_task *t, const void *result)
{
    struct line_publisher *p = t->route_state;
    p->result = *(const struct gn_api_published *)result;
    if (p->is_looping)
        return;
    p->is_looping = true;
    while (t->x && !t->pending && !t->answered && p->rest.data.len > 0) {
        struct gn_api_space_publish req = p->rest;
        req.data = gn_api_take_line(&p->rest.data);
        const struct gn_api_publish public_req = {.topic = req.topic, .data = req.data};
        p->line++;
        if (t->route->op == GN_RPC_OP(space_publish))
            GN_RPC_CALL(t, space_publish, &req, publish_next_lines, NULL);
        else
            GN_RPC_CALL(t, topic_publish, &public_req, publish_next_lines, NULL);
    }
    p->is_looping = false;
    if (!t->pending && !t->answered)
        finish_lines(t);
}

static void on_line_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    char text[GN_API_DETAIL_MAX];
    (void)snprintf(text, sizeof text, "line %zu: %s", ((const struct line_publisher *)t->route_state)->line,
                   detail ? detail : gn_err_text(err));
    gn_rpc_task_fail(t, err, text);
}

static void free_line_publisher(struct gn_rpc_task *t)
{
    gn_alloc_free(t->server->config.alloc, t->route_state);
}

static void begin_publish_lines(struct gn_rpc_task *t, void *request)
{
    const struct lines_request *req = request;
    if (req->data.len > LINES_BYTES_MAX) {
        gn_rpc_task_fail(t, GN_E_LIMIT, "the body is too large: expected at most 64 KiB of lines");
        return;
    }
    struct line_publisher *p = gn_alloc_zeroed(t->server->config.alloc, 1, sizeof *p + req->topic.len + req->data.len);
    if (!p) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    p->rest = (struct gn_api_space_publish){.space = req->space, .topic = req->topic, .data = req->data};
    p->wants_confirmation = req->confirm;
    if (req->topic.len > 0)
        p->rest.topic.data = memcpy(p->bytes, req->topic.data, req->topic.len);
    if (req->data.len > 0)
        p->rest.data.data = memcpy(p->bytes + req->topic.len, req->data.data, req->data.len);
    t->route_state = p;
    t->on_free = free_line_publisher;
    t->on_fail = on_line_failed;
    publish_next_lines(t, &(struct gn_api_published){0});
}

const struct gn_rpc_route gn_rpc_topics_routes[] = {
    {GN_HTTP_GET, "/v1/topics", "listTopics",
     "List the topics that this node has joined, with their neighbours and counters", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(topics, gn_json_none, topics_json)},
    {GN_HTTP_POST, "/v1/topics/{topic}", "publish",
     "Publish a message to all subscribers of a topic. Any node of the network can read the message",
     .right = GN_RPC_RIGHT_TOPIC_WRITE, GN_RPC_PLAIN(topic_publish, publish_json, published_json)},
    {GN_HTTP_POST, "/v1/topics/{topic}/lines", "publishLines",
     "Publish each line of the body as a message, and stop at the first failure. Any node of the network can read the "
     "messages",
     .right = GN_RPC_RIGHT_TOPIC_WRITE, .op = GN_RPC_OP(topic_publish), .request = lines_json,
     .response = lines_result_json, .begin = begin_publish_lines},
    {GN_HTTP_GET, "/v1/topics/{topic}", "subscribe",
     "Subscribe to a topic as JSON lines, or over a WebSocket that can also publish. Any node of the network can read "
     "the messages",
     .right = GN_RPC_RIGHT_TOPIC_READ, .op = GN_RPC_OP(topic_subscribe), .request = subscribe_json,
     .response = gn_json_none, .status = 101, .feed = gn_rpc_event_json, .begin = begin_subscribe},
    {GN_HTTP_POST, "/v1/spaces/{space}/topics/{topic}", "publishToSpace",
     "Publish a message to a topic of a space. Only members can read the message", .right = GN_RPC_RIGHT_SPACE_WRITE,
     GN_RPC_PLAIN(space_publish, space_publish_json, published_json)},
    {GN_HTTP_POST, "/v1/spaces/{space}/topics/{topic}/lines", "publishLinesToSpace",
     "Publish each line of the body as a message to a topic of a space, and stop at the first failure. Only "
     "members can read the messages",
     .right = GN_RPC_RIGHT_SPACE_WRITE, .op = GN_RPC_OP(space_publish), .request = space_lines_json,
     .response = lines_result_json, .begin = begin_publish_lines},
    {GN_HTTP_GET, "/v1/spaces/{space}/topics/{topic}", "subscribeToSpace",
     "Subscribe to the topics of a space that match a name or a pattern, as JSON lines or over a WebSocket",
     .right = GN_RPC_RIGHT_SPACE_READ, .op = GN_RPC_OP(space_subscribe), .request = space_subscribe_json,
     .response = gn_json_none, .status = 101, .feed = gn_rpc_event_json, .begin = begin_subscribe},
    {.pattern = NULL},
};
