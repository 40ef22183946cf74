/* node/api/spaces.c - what the control API asks about replicated spaces. */
#include "node/api/api.h"

static struct gn_spaces *spaces_of(void *node)
{
    return ((struct gn_node *)node)->spaces;
}

void gn_api_spaces(void *node, struct gn_api_call *call)
{
    gn_spaces_all(spaces_of(node), call);
}

void gn_api_space_new(void *node, struct gn_api_call *call, const struct gn_api_space_new *req)
{
    gn_spaces_make(spaces_of(node), call, req);
}

void gn_api_space_join(void *node, struct gn_api_call *call, const struct gn_api_space_join *req)
{
    gn_spaces_join(spaces_of(node), call, req);
}

void gn_api_space_export(void *node, struct gn_api_call *call, const struct gn_api_space_export *req)
{
    gn_spaces_export(spaces_of(node), call, req);
}

void gn_api_space_writers(void *node, struct gn_api_call *call, const struct gn_id *space)
{
    gn_spaces_writers(spaces_of(node), call, space);
}

void gn_api_space_revoke(void *node, struct gn_api_call *call, const struct gn_api_space_revoke *req)
{
    gn_spaces_revoke_with(spaces_of(node), call, (const struct gn_api_space_revocation *)req);
}

void gn_api_space_leave(void *node, struct gn_api_call *call, const struct gn_id *space)
{
    gn_spaces_leave(spaces_of(node), call, space);
}

void gn_api_kv_watch(void *node, struct gn_api_call *call, const struct gn_api_kv_watch *req)
{
    gn_spaces_watch(spaces_of(node), call, req);
}
