/* node/api/rekey.c - the operations that rekey a space or a folder, and report which members have followed. */
#include "node/api/rekey.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/api/api.h"
#include "node/spaces/members/members.h"
#include "node/spaces/spaces.h"

static void rekey(void *node, struct gn_api_call *call, const struct gn_api_rekey *req)
{
    gn_spaces_rekey(((struct gn_node *)node)->spaces, call, req);
}

static void rekey_state(void *node, struct gn_api_call *call, const struct gn_id *space)
{
    gn_spaces_rekey_state(((struct gn_node *)node)->spaces, call, space);
}

const struct gn_api_ops gn_api_rekey_ops = {.rekey = rekey, .rekey_state = rekey_state};

struct report_visit {
    gn_api_rekey_visit_fn visit;
    void *data;
    const char *kind;
    enum gn_err err;
};

static void on_visited_report(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct report_visit *v = call->asker;
    (void)detail;
    if (err)
        v->err = err;
    else
        v->visit(v->data, v->kind, result);
}

enum gn_err gn_api_rekey_visit(const struct gn_node *n, gn_api_rekey_visit_fn visit, void *data)
{
    struct report_visit v = {.visit = visit, .data = data, .kind = "space"};
    struct gn_api_call call = {.finish = on_visited_report, .asker = &v};
    struct gn_slice settings;
    struct gn_id folder;
    size_t len = 0;
    struct gn_api_replica *spaces = n->spaces ? gn_spaces_replicas(n->spaces, &len) : NULL;
    if (!spaces)
        return n->spaces ? GN_E_NO_MEMORY : GN_OK;
    for (size_t i = 0; i < len; i++)
        gn_spaces_rekey_state(n->spaces, &call, &spaces[i].id);
    free(spaces);
    v.kind = "folder";
    for (size_t i = 0; gn_spaces_reserved_at(n->spaces, &folder, &settings, i); i++)
        gn_spaces_rekey_state(n->spaces, &call, &folder);
    return v.err;
}

bool gn_api_rekey_has_access(const struct gn_node *n, const struct gn_id *space, const struct gn_api_rekey_member *m)
{
    struct gn_spaces_parts parts;
    if (m->state != GN_API_REKEY_REMOVED || m->role == GN_API_REKEY_OWNER)
        return true;
    const struct gn_member *record =
        gn_spaces_parts(n->spaces, space, &parts) ? gn_members_record(parts.members, &m->id) : NULL;
    return record && (record->flags & GN_ROSTER_INFORMED);
}
