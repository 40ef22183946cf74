/* rpc/routes/watch.c - changes of a replicated space as they come: a WebSocket, or lines of JSON. */
#include "base/os_clock.h"
#include "base/utf8.h"
#include "rpc/api/spaces.h"
#include "rpc/json/json.h"
#include "rpc/json/problem.h"
#include "rpc/server/route.h"

#define VALUE_SHOWN 4096U /* bytes; a longer value is asked for by its key */

static json_t *value_json(const struct gn_api_kv_change *c)
{
    const bool shown = !c->deleted && c->value.len <= VALUE_SHOWN && gn_utf8_is_text(c->value.data, c->value.len);
    return shown ? gn_json_bytes(c->value) : json_null();
}

static void on_change(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_kv_change *c = part;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "cursor", gn_json_u64(c->cursor));
    gn_json_set(&j, "key", gn_json_bytes(c->key));
    gn_json_set(&j, "deleted", json_boolean(c->deleted));
    gn_json_set(&j, "version", gn_json_u64(c->version));
    gn_json_set(&j, "expires", gn_json_u64(c->expires));
    gn_json_set(&j, "writer", gn_json_id(&c->writer));
    gn_json_set(&j, "size", gn_json_u64(c->value.len));
    gn_json_set(&j, "value", value_json(c));
    gn_rpc_feed_send(t, "kv.changed", c->at_ms, gn_json_end(&j));
}

static void on_over(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_feed_end(t);
}

static void on_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    char problem[GN_PROBLEM_MAX];
    if (t->feed.open && !t->feed.ws && err != GN_E_CANCELLED) { /* The last line of the stream is the error. */
        t->feed.open = false;
        t->answered = false;
    }
    if (!t->feed.open) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    if (err != GN_E_CANCELLED) {
        (void)gn_problem_write(problem, err, 0, detail);
        gn_rpc_feed_send(t, "error", gn_os_clock_wall_ms(), json_loads(problem, 0, NULL));
    }
    gn_rpc_feed_end(t);
}

void gn_rpc_route_kv_watch(struct gn_rpc_task *t)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_kv_watch req = {.after = UINT64_MAX};
    uint8_t prefix[GN_API_KV_KEY_MAX];
    const bool own = gn_http_slice_is(t->match.params[0], "own");
    if (!gn_rpc_task_has(t, ops->kv_watch != NULL) || (!own && !gn_rpc_task_id(t, &req.space, 0, "the space")) ||
        !gn_rpc_task_text(t, prefix, &req.prefix.len, sizeof prefix, "prefix") ||
        !gn_rpc_task_number(t, &req.after, "after"))
        return;
    req.prefix.data = prefix;
    req.resume = req.after != UINT64_MAX;
    t->on_fail = on_failed;
    ops->kv_watch(gn_rpc_task_node(t), gn_rpc_task_call(t, on_over, on_change), &req);
    if (t->pending)
        (void)gn_rpc_feed_open(t, NULL);
}
