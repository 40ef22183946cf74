/* rpc/routes/names.c - routes for the local names of peers and spaces, and for the numbers of a local swarm. */
#include <stdlib.h>

#include "rpc/routes/common.h"
#include "rpc/server/os_swarm_ids.h"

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
    struct gn_id default_space;
    if (gn_rpc_request_space(t, &default_space, gn_slice_str(GN_API_DEFAULT_SPACE)) && gn_id_eq(&id, &default_space))
        (void)json_object_set_new(object, "default", json_true());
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

struct swarm_number {
    uint64_t node;
    struct gn_id id;
    bool replaced;
};
struct swarm_numbers {
    struct swarm_number *items;
    size_t len;
};

static GN_JSON_TABLE(swarm_number_json, struct swarm_number, NULL, GN_FIELD(node), GN_FIELD(id), GN_FIELD(replaced));
static GN_JSON_TABLE(swarm_json, struct swarm_numbers, NULL, GN_FIELD_LIST("nodes", items, len, swarm_number_json));

static void begin_swarm(struct gn_rpc_task *t, void *request)
{
    struct gn_swarm_ids *nodes;
    size_t len;
    (void)request;
    const enum gn_err err = gn_os_swarm_ids_read(gn_alloc_default(), &nodes, &len);
    if (err) {
        gn_rpc_task_fail(t, err, "cannot read the file node0/" GN_SWARM_IDS_FILE " in the swarm's folder");
        return;
    }
    struct swarm_numbers list = {.items = calloc(len * GN_SWARM_IDS_KEPT + 1U, sizeof *list.items)};
    for (size_t node = 0; list.items && node < len; node++)
        for (size_t i = 0; i < GN_SWARM_IDS_KEPT && !gn_id_is_zero(&nodes[node].ids[i]); i++)
            list.items[list.len++] = (struct swarm_number){.node = node, .id = nodes[node].ids[i], .replaced = i > 0};
    if (list.items)
        gn_rpc_respond(t, &list);
    else
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
    free(list.items);
    gn_alloc_free(gn_alloc_default(), nodes);
}

const struct gn_rpc_route gn_rpc_names_routes[] = {
    {GN_HTTP_GET, "/v1/names", "listNames", "List the local names of peers and spaces", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(names, gn_json_none, names_json)},
    {GN_HTTP_PUT, "/v1/names/{name}", "setName", "Give a peer or space a local name, which replaces its previous name",
     GN_RPC_PLAIN(name_set, set_json, name_json)},
    {GN_HTTP_DELETE, "/v1/names/{name}", "removeName", "Remove a local name",
     GN_RPC_PLAIN(name_remove, remove_json, gn_json_none), .status = 204},
    {GN_HTTP_GET, "/v1/swarm", "listSwarmNodes", "List the nodes' numbers, if 'ghostnet swarm' has started this node",
     .right = GN_RPC_RIGHT_READ, .response = swarm_json, .begin = begin_swarm},
    {.pattern = NULL},
};
