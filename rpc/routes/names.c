/* rpc/routes/names.c - routes for the local names of peers and spaces. */
#include "rpc/routes/common.h"

#define KIND_FIELD GN_FIELD(kind, .choices = "peer|space")

static GN_JSON_TABLE(name_json, struct gn_api_name, "Name", GN_FIELD(name), KIND_FIELD, GN_FIELD(id));
static GN_JSON_TABLE(names_json, struct gn_api_names, NULL, GN_FIELD_LIST("names", items, len, name_json),
                     GN_FIELD_LIST("former", former, former_len, name_json));
static GN_JSON_TABLE(set_json, struct gn_api_name, NULL, GN_FIELD(name, GN_AS_PATH), KIND_FIELD, GN_FIELD(id));
static GN_JSON_TABLE(remove_json, struct gn_slice, NULL, GN_FIELD_SELF("name", GN_AS_PATH));

void gn_rpc_name_add(const struct gn_rpc_task *t, json_t *object)
{
    void *self;
    struct gn_id id;
    const json_t *text = json_object_get(object, "id");
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &self, GN_RPC_OP(name_of));
    if (!ops || !json_is_string(text) || gn_id_parse(&id, json_string_value(text), json_string_length(text)))
        return;
    const struct gn_slice name = ops->name_of(self, &id);
    if (name.len > 0)
        (void)json_object_set_new(object, "name", gn_json_bytes(name));
}

void gn_rpc_name_respond(struct gn_rpc_task *t, const void *result)
{
    const struct gn_rpc_route *r = t->route;
    json_t *doc = gn_json_write(r->response, result);
    const json_t *list = json_object_get(doc, r->response()->fields[0].name);
    gn_rpc_name_add(t, doc);
    for (size_t i = 0; i < json_array_size(list); i++)
        gn_rpc_name_add(t, json_array_get(list, i));
    gn_rpc_task_json(t, r->status ? r->status : 200, doc, NULL, 0);
}

const struct gn_rpc_route gn_rpc_names_routes[] = {
    {GN_HTTP_GET, "/v1/names", "listNames", "List the local names of peers and spaces", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(names, gn_json_none, names_json)},
    {GN_HTTP_PUT, "/v1/names/{name}", "setName", "Give a peer or space a local name, which replaces its previous name",
     GN_RPC_PLAIN(name_set, set_json, name_json)},
    {GN_HTTP_DELETE, "/v1/names/{name}", "removeName", "Remove a local name",
     GN_RPC_PLAIN(name_remove, remove_json, gn_json_none), .status = 204},
    {.pattern = NULL},
};
