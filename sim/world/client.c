/* sim/world/client.c - writes requests to a virtual connection, and parses the responses. */
#include "sim/world/client.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "sim/world/nodes.h"
#include "sim/world/system/mainline.h"
#include "sim/world/system/streams.h"

#define TARGET_MAX 200U
#define RESPONSE_TIMEOUT GN_MINUTES(5)

/* Only a detached request is freed, when the node has closed its connection. */
struct request {
    struct connection connection;
    struct gn_list_node node;
    struct call call;
    char target[TARGET_MAX];
    unsigned status; /* 0 until the head has been parsed. */
    bool chunked, done;
    size_t length;
    struct gn_buffer body;
    struct response response;
    bool awaited; /* client_wait keeps the response. */
};

static struct gn_list *open_requests(void)
{
    static struct gn_list list;
    static bool initialized;
    if (!initialized)
        gn_list_init(&list);
    initialized = true;
    return &list;
}

const char *text_field(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

uint64_t number_field(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

static void append(struct gn_buffer *b, const void *data, size_t len)
{
    GN_CHECK(len == 0 || gn_buffer_append(b, gn_alloc_default(), data, len));
}

static void release_response(struct request *r)
{
    json_decref(r->response.json);
    gn_buffer_fini(&r->body, gn_alloc_default());
}

static void finish(struct request *r, unsigned status)
{
    const struct gn_slice body = gn_buffer_slice(&r->body);
    r->done = r->connection.client_closed = true;
    gn_list_remove(&r->node);
    machine_wake(machine_at(r->call.node));
    r->response = (struct response){.node = r->call.node, .status = status, .body = body};
    if (body.len > 0 && body.data[0] == '{')
        r->response.json = json_loadb((const char *)body.data, body.len, 0, NULL);
    mainline_add_secret_id(text_field(r->response.json, "id"));
    mainline_add_secret_id(text_field(r->response.json, "root"));
    world_hash(&status, sizeof status);
    world_trace("node %u: %s -> %u %.*s", r->call.node, r->target, status,
                r->response.json ? (int)gn_min(body.len - 1, 400) : 0, body.len ? (const char *)body.data : "");
    if (status == 500 && !r->call.may_fail)
        world_fail("internal-error", "node %u: %s failed with %s: %s", r->call.node, r->target,
                   text_field(r->response.json, "code"), text_field(r->response.json, "detail"));
    if (r->call.on_done)
        r->call.on_done(r->call.context, &r->response);
    gn_buffer_fini(&r->connection.to_client, gn_alloc_default());
    if (!r->awaited)
        release_response(r);
}

/* Returns the length of the text up to and including `end`, or 0 if `end` has not arrived. */
static size_t length_through(struct gn_slice text, const char *end)
{
    const uint8_t *found = text.len > 0 ? memmem(text.data, text.len, end, strlen(end)) : NULL;
    return found ? (size_t)(found - text.data) + strlen(end) : 0;
}

static void parse_head(struct request *r)
{
    struct gn_buffer *input = &r->connection.to_client;
    const size_t len = length_through(gn_buffer_slice(input), "\r\n\r\n");
    if (len == 0)
        return;
    char *head = (char *)input->data + input->at;
    head[len - 1] = '\0';
    const char *length = strcasestr(head, "\r\ncontent-length:");
    r->status = (unsigned)strtoul(head + strlen("HTTP/1.1"), NULL, 10);
    r->chunked = strcasestr(head, "\r\ntransfer-encoding: chunked") != NULL;
    r->length = length ? strtoul(length + strlen("\r\ncontent-length:"), NULL, 10) : 0;
    gn_buffer_consume(input, len);
}

/* Moves the received part of the body to r->body. Returns true if the body is complete. */
static bool parse_body(struct request *r)
{
    struct gn_buffer *input = &r->connection.to_client;
    while (input->len > 0) {
        const struct gn_slice in = gn_buffer_slice(input);
        const size_t head = r->chunked ? length_through(in, "\r\n") : 0, tail = r->chunked ? 2 : 0;
        const size_t len = head > 0 ? strtoul((const char *)in.data, NULL, 16) : in.len;
        if (in.len < head + len + tail)
            return false;
        append(&r->body, in.data + head, len);
        gn_buffer_consume(input, head + len + tail);
        if (len == 0)
            return true;
    }
    return !r->chunked && r->body.len >= r->length;
}

static void deliver_lines(struct request *r)
{
    for (size_t len = 0; (len = length_through(gn_buffer_slice(&r->body), "\n")) > 0;) {
        const char *text = (const char *)gn_buffer_slice(&r->body).data;
        json_t *line = json_loadb(text, len, 0, NULL);
        if (!line)
            world_fail("internal-error", "node %u: %s sent a line that is not JSON", r->call.node, r->target);
        world_trace("node %u: %.24s: %.*s", r->call.node, r->target, (int)gn_min(len - 1, 300), text);
        r->call.on_line(r->call.context, line);
        json_decref(line);
        gn_buffer_consume(&r->body, len);
    }
}

static void read_response(struct request *r)
{
    if (r->status == 0)
        parse_head(r);
    const bool complete = r->status != 0 && parse_body(r);
    if (r->status == 200 && r->call.on_line)
        deliver_lines(r);
    if (complete || r->connection.node_closed)
        finish(r, complete ? r->status : 0);
}

static void on_readable(struct event *e)
{
    struct request *r = GN_CONTAINER_OF(e, struct request, connection.readable);
    if (!r->done)
        read_response(r);
    if (r->call.is_detached && r->connection.node_closed) {
        gn_buffer_fini(&r->connection.to_node, gn_alloc_default());
        free(r);
    }
}

WORLD_PRINTF(2, 0) static struct request *start_request(const struct call *call, const char *format, va_list args)
{
    struct request *r = world_alloc(sizeof *r);
    char head[4 * TARGET_MAX], condition[40] = "", origin[TARGET_MAX] = "localhost",
                               *json = call->json ? json_dumps(call->json, JSON_COMPACT) : NULL;
    const struct gn_slice body = json ? gn_slice_str(json) : call->bytes;
    r->call = *call;
    r->connection.readable.run = on_readable;
    gn_list_push_back(open_requests(), &r->node);
    GN_CHECK(vsnprintf(r->target, sizeof r->target, format, args) < (int)sizeof r->target);
    if (call->if_version > 0)
        snprintf(condition, sizeof condition, "If-Match: \"%llu\"\r\n", (unsigned long long)call->if_version);
    if (call->if_absent)
        snprintf(condition, sizeof condition, "If-None-Match: *\r\n");
    if (call->is_remote)
        snprintf(origin, sizeof origin, "localhost:%d\r\nAuthorization: Bearer %s", STREAMS_API_PORT,
                 nodes_token(call->node));
    snprintf(head, sizeof head,
             "%s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/%s\r\n%s%sContent-Length: %zu\r\n\r\n", r->target,
             origin, json ? "json" : "octet-stream", call->on_line ? "Accept: application/x-ndjson\r\n" : "", condition,
             body.len);
    append(&r->connection.to_node, head, strlen(head));
    append(&r->connection.to_node, body.data, body.len);
    free(json);
    json_decref(call->json);
    if (!streams_connect(machine_at(call->node), &r->connection, call->is_remote)) {
        r->connection.node_closed = true;
        scheduler_add(&r->connection.readable, 0);
    }
    mainline_add_secret(call->bytes);
    return r;
}

struct request *client_send(const struct call *call, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    struct request *r = start_request(call, format, args);
    va_end(args);
    return r;
}

void client_abandon(struct request *r, bool is_silent)
{
    if (r->done)
        return;
    r->done = true;
    gn_list_remove(&r->node);
    r->connection.client_closed = !is_silent;
    if (is_silent && r->call.is_remote)
        r->connection.silent_since = scheduler_now();
    machine_wake(machine_at(r->call.node));
}

const struct response *client_wait(const struct call *call, const char *format, ...)
{
    static struct request *previous;
    const gn_time_us deadline = scheduler_now() + RESPONSE_TIMEOUT;
    va_list args;
    va_start(args, format);
    struct request *r = start_request(call, format, args);
    va_end(args);
    if (previous)
        release_response(previous);
    previous = r;
    r->awaited = true;
    while (!r->done)
        if (!scheduler_step(deadline))
            world_fail("response", "node %u never responded to %s", call->node, r->target);
    return &r->response;
}

const char *client_pending(unsigned *node)
{
    GN_LIST_FOR (at, open_requests()) {
        const struct request *r = GN_CONTAINER_OF(at, struct request, node);
        *node = r->call.node;
        if (!r->call.on_line)
            return r->target;
    }
    return NULL;
}
