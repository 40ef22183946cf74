/* rpc/routes/limits.c - the limits of the node, and how to change one while it runs. */
#include "rpc/json/json.h"
#include "rpc/server/route.h"

static json_t *limit_json(const struct gn_api_limit *l)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "name", gn_json_text(l->name));
    gn_json_set(&j, "value", gn_json_u64(l->value));
    gn_json_set(&j, "unit", gn_json_text(l->unit));
    gn_json_set(&j, "used", l->used == UINT64_MAX ? json_null() : gn_json_u64(l->used));
    gn_json_set(&j, "binds", json_boolean(l->binds));
    gn_json_set(&j, "scheduled", json_boolean(l->scheduled));
    gn_json_set(&j, "help", gn_json_text(l->help));
    return gn_json_end(&j);
}

static void on_limits(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_limits *limits = result;
    struct gn_json j;
    json_t *array = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < limits->len; i++)
        j.bad |= !gn_json_append(array, limit_json(&limits->items[i]));
    gn_json_set(&j, "limits", array);
    gn_json_set(&j, "idle_month", limits->idle_month > 0 ? gn_json_u64(limits->idle_month) : json_null());
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_limits(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    (void)body;
    if (gn_rpc_task_has(t, ops->limits != NULL))
        ops->limits(gn_rpc_task_node(t), gn_rpc_task_call(t, on_limits, NULL));
}

void gn_rpc_route_limit_set(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_limit_set req = {.name = NULL};
    const struct gn_json_member members[] = {
        {.name = "name", .kind = GN_JSON_STRING, .required = true, .string = &req.name},
        {.name = "value", .kind = GN_JSON_STRING, .required = true, .string = &req.value},
    };
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->limit_set != NULL))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    ops->limit_set(gn_rpc_task_node(t), gn_rpc_task_call(t, on_limits, NULL), &req);
    json_decref(doc);
}
