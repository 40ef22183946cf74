/* node/api/rekey.c - the operations that rekey a space or a folder, and report which members have followed. */
#include "node/api/rekey.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/api/api.h"
#include "node/spaces/members/members.h"
#include "node/spaces/reserve.h"
#include "node/spaces/service.h"

#define WARNINGS_MAX 6U
#define LIST_MAX 130U /* The list of members must fit into the text of a check. */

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

/* ---- The check of `ghostnet doctor` ---- */

struct rekey_check {
    struct gn_machine_report *report;
    const struct gn_node *node;
    unsigned warnings;
};

/* A node that is not an owner may never meet some members, so it counts only those that cannot follow. */
static bool lacks_rekey(const struct gn_api_rekey_report *r, const struct gn_api_rekey_member *m)
{
    return m->state == GN_API_REKEY_PENDING && !m->is_forgotten && (!r->refusal || m->needs_upgrade);
}

static bool is_overlooked(const struct gn_api_rekey_report *r, const struct gn_api_rekey_member *m)
{
    return m->is_overlooked && !r->refusal;
}

/* Lists the members for which `matches` is true, and returns their number. */
static size_t list_members(char out[LIST_MAX + 32U], const struct gn_node *n, const struct gn_api_rekey_report *r,
                           bool (*matches)(const struct gn_api_rekey_report *, const struct gn_api_rekey_member *))
{
    size_t count = 0, omitted = 0, len = 0;
    out[0] = '\0';
    for (const struct gn_api_rekey_member *m = r->members; m < r->members + r->members_len; m++) {
        char id[GN_ID_TEXT_LEN + 1U];
        if (!matches(r, m))
            continue;
        const struct gn_slice name = gn_names_of(n->names, &m->id);
        gn_id_print(id, &m->id);
        if (len + name.len + 11U > LIST_MAX)
            omitted++;
        else
            len += (size_t)snprintf(out + len, LIST_MAX + 1U - len, "%s%.8s%s%.*s", len ? ", " : "", id,
                                    name.len ? " " : "", (int)name.len, name.len ? (const char *)name.data : "");
        count++;
    }
    if (omitted > 0)
        (void)snprintf(out + len, 32U, " and %zu more", omitted);
    return count;
}

static void warn_about_rekey(void *data, const char *kind, const struct gn_api_rekey_report *r)
{
    struct rekey_check *c = data;
    char id[GN_ID_TEXT_LEN + 1U], device[GN_ID_TEXT_LEN + 1U] = "", members[LIST_MAX + 32U];
    const size_t pending = list_members(members, c->node, r, lacks_rekey);
    for (const struct gn_api_rekey_member *m = r->members; m < r->members + r->members_len; m++)
        if (gn_api_rekey_has_access(c->node, &r->space, m) &&
            (gn_names_is_removed(c->node->names, &m->id) ||
             (m->state == GN_API_REKEY_REMOVED && m->role != GN_API_REKEY_OWNER)))
            gn_id_print(device, &m->id);
    if (!(r->is_removed || r->is_merged || pending > 0 || *device) || c->warnings++ >= WARNINGS_MAX)
        return;
    gn_id_print(id, &r->space);
    if (r->is_removed)
        gn_machine_say(c->report, "rekey", "warn",
                       "ask the owner for 'rekey --with'. Unless this device was removed, a new ticket works too",
                       "the %s %.8s was rekeyed without this node", kind, id);
    else if (*device)
        gn_machine_say(c->report, "rekey", "warn",
                       "run 'ghostnet access remove' on the owner's machine, or readmit the device with 'rekey --with'",
                       "the removed device %.8s is still a member of the %s %.8s", device, kind, id);
    else if (r->is_merged)
        gn_machine_say(c->report, "rekey", "warn", "on the owner's machine, run 'rekey' with --old-tickets",
                       "two machines of the owner have rekeyed the %s %.8s at the same time", kind, id);
    if (pending > 0 && !r->is_removed)
        gn_machine_say(c->report, "rekey", "warn",
                       "start or upgrade those members, or remove retired ones. A removed device can read and write "
                       "through them",
                       "%zu member%s of the %s %.8s %s not learned of the rekey: %s", pending, pending == 1 ? "" : "s",
                       kind, id, pending == 1 ? "has" : "have", members);
    if (!r->is_removed && list_members(members, c->node, r, is_overlooked) > 0)
        gn_machine_say(c->report, "rekey", "warn", "add --with PEER to that 'rekey' for each member that should stay",
                       "the rekeys of the %s %.8s disagree about these members, so they have no key: %s", kind, id,
                       members);
}

void gn_api_rekey_check(struct gn_node *n, struct gn_machine_report *report)
{
    struct rekey_check c = {.report = report, .node = n};
    (void)gn_api_rekey_visit(n, warn_about_rekey, &c);
    if (c.warnings > WARNINGS_MAX)
        gn_machine_say(report, "rekey", "warn", "'ghostnet status' names the members that have not learned of a rekey",
                       "the rekeys of %u more folders and spaces need attention", c.warnings - WARNINGS_MAX);
}
