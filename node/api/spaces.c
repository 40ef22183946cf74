/* node/api/spaces.c - adapts the functions of node/spaces/spaces.h to the signatures of the control API. */
#include <stdlib.h>

#include "node/api/api.h"
#include "node/spaces/spaces.h"

static struct gn_spaces *spaces_of(void *node)
{
    return ((struct gn_node *)node)->spaces;
}

void gn_api_spaces(void *node, struct gn_api_call *call)
{
    gn_spaces_all(spaces_of(node), call);
}

static void spaces_reclaim(void *node, struct gn_api_call *call)
{
    gn_spaces_reclaim(spaces_of(node));
    gn_api_done(call, NULL);
}

static struct gn_id default_space(void *node)
{
    return gn_spaces_default(spaces_of(node));
}

static enum gn_err default_space_create(void *node, char *why)
{
    return gn_spaces_create_default(spaces_of(node), why);
}

static void space_writers(void *node, struct gn_api_call *call, const struct gn_id *space)
{
    gn_spaces_writers(spaces_of(node), call, space);
}

static void space_revoke(void *node, struct gn_api_call *call, const struct gn_api_space_revoke_request *req)
{
    gn_spaces_revoke_writer(spaces_of(node), call, req);
}

struct leave_request {
    struct gn_api_call inner, *call;
    struct gn_node *node;
    struct gn_id space;
    bool was_member;
};

static void on_space_left(struct gn_api_call *inner, enum gn_err err, const char *detail, const void *result)
{
    struct leave_request *r = inner->asker;
    if (r->was_member && !gn_spaces_has(r->node->spaces, &r->space))
        (void)!gn_names_remove(r->node->names, &r->space); /* After a failure, the user can remove the name. */
    if (err)
        gn_api_fail(r->call, err, detail);
    else
        gn_api_done(r->call, result);
    free(r);
}

static void space_leave(void *node, struct gn_api_call *call, const struct gn_api_space_leave *req)
{
    struct leave_request *r = calloc(1, sizeof *r);
    if (!r) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *r = (struct leave_request){.inner = {.finish = on_space_left, .asker = r},
                                .call = call,
                                .node = node,
                                .space = req->space,
                                .was_member = gn_spaces_has(spaces_of(node), &req->space)};
    gn_spaces_leave(spaces_of(node), &r->inner, req);
}

static void kv_count_replicas(void *node, struct gn_api_call *call, const struct gn_api_kv_count_replicas *req)
{
    gn_spaces_count_replicas(spaces_of(node), call, req);
}

static void kv_scan(void *node, struct gn_api_call *call, const struct gn_api_kv_scan *req)
{
    gn_spaces_scan(spaces_of(node), call, req);
}

static enum gn_err kv_revision(void *node, uint64_t *out, const struct gn_api_kv_get_request *key)
{
    return gn_spaces_revision(spaces_of(node), out, key);
}

static bool kv_hold_turn(void *node, const struct gn_api_kv_turn *turn)
{
    return gn_spaces_hold_turn(spaces_of(node), turn);
}

static void kv_await_turn(void *node, struct gn_api_call *call, const struct gn_api_kv_turn *req)
{
    gn_spaces_await_turn(spaces_of(node), call, req);
}

const struct gn_api_ops gn_api_spaces_ops = {
    .spaces = gn_api_spaces,
    .spaces_reclaim = spaces_reclaim,
    .default_space = default_space,
    .default_space_create = default_space_create,
    .space_export = gn_api_export_ticket,
    .space_writers = space_writers,
    .space_revoke = space_revoke,
    .space_leave = space_leave,
    .kv_count_replicas = kv_count_replicas,
    .kv_scan = kv_scan,
    .kv_revision = kv_revision,
    .kv_hold_turn = kv_hold_turn,
    .kv_await_turn = kv_await_turn,
};
