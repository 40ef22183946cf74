/* node/peer/spaces.c - library functions that create, join, list, name and leave replicated spaces, and manage their
 * writers. */
#include "node/peer/spaces.h"

#include <stdlib.h>
#include <string.h>

#include "node/api/api.h"
#include "node/spaces/spaces.h"
#include "overlay/spaces/entry.h"
#include "rpc/api/replicas.h"

extern const struct gn_api_ops gn_api_spaces_ops, gn_api_names_ops, gn_api_replicas_ops;

static_assert((int)GN_PEER_READ == GN_API_SPACE_READ && (int)GN_PEER_WRITE == GN_API_SPACE_WRITE &&
                  (int)GN_PEER_OWN == GN_API_SPACE_OWN && (int)GN_PEER_KEEP == GN_API_SPACE_KEEP,
              "the permission constants of the library and of the control API must match");

static bool resolve_default(struct gn_peer_op *op, struct gn_id *out, bool creates)
{
    char why[GN_API_DETAIL_MAX];
    const enum gn_err err = creates ? gn_spaces_create_default(op->peer->node->spaces, why) : GN_OK;
    *out = gn_spaces_default(op->peer->node->spaces);
    if (err)
        gn_api_fail(&op->call, err, why);
    return !err;
}

bool gn_peer_resolve_space(struct gn_peer_op *op, struct gn_id *out)
{
    const char *text = op->args.space;
    struct gn_api_name named;
    *out = (struct gn_id){0};
    if (text && strcmp(text, GN_PEER_DEFAULT_SPACE) == 0)
        return resolve_default(op, out, false);
    if (!text || strcmp(text, "own") == 0 || gn_id_parse(out, text, strlen(text)) == GN_OK)
        return true;
    if (gn_api_names_ops.name_find(op->peer->node, &named, gn_slice_str(text))) {
        *out = named.id;
        return true;
    }
    gn_api_fail(&op->call, GN_E_INVALID, "unknown space: expected a 52-character id or a local name");
    return false;
}

bool gn_peer_resolve_key_space(struct gn_peer_op *op, struct gn_id *out, bool stores)
{
    const bool is_default = !op->args.space || strcmp(op->args.space, GN_PEER_DEFAULT_SPACE) == 0;
    return is_default ? resolve_default(op, out, stores) : gn_peer_resolve_space(op, out);
}

static void begin_set_name(struct gn_peer_op *op)
{
    struct gn_node *node = op->peer->node;
    struct gn_api_name request = {.name = gn_slice_str(op->args.subject)};
    if (!op->args.text) {
        gn_api_names_ops.name_remove(node, &op->call, &request.name);
    } else if (gn_id_parse(&request.id, op->args.text, strlen(op->args.text))) {
        gn_api_fail(&op->call, GN_E_INVALID, "invalid id: expected 52 letters and digits");
    } else {
        request.kind = gn_spaces_has(node->spaces, &request.id) ? GN_API_NAME_SPACE : GN_API_NAME_PEER;
        gn_api_names_ops.name_set(node, &op->call, &request);
    }
}

enum gn_err gn_peer_set_name(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *name, const char *id)
{
    static const struct gn_peer_op_type type = {.failure = "cannot change the name", .begin = begin_set_name};
    return gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.subject = name, .text = id});
}

static void *copy_space_id(struct gn_peer_op *op, const void *result)
{
    char id[GN_PEER_KEY_MAX];
    (void)op;
    gn_id_print(id, &((const struct gn_api_space *)result)->id);
    return strdup(id);
}

static void begin_create(struct gn_peer_op *op)
{
    const uint64_t flags = op->args.number;
    const struct gn_api_space_create request = {.is_public = flags & GN_PEER_SPACE_PUBLIC,
                                                .is_sealed = flags & GN_PEER_SPACE_SEALED,
                                                .has_large_values = flags & GN_PEER_SPACE_LARGE_VALUES};
    if (flags & ~(uint64_t)(GN_PEER_SPACE_PUBLIC | GN_PEER_SPACE_SEALED | GN_PEER_SPACE_LARGE_VALUES))
        gn_api_fail(&op->call, GN_E_INVALID,
                    "unknown flags: expected GN_PEER_SPACE_PUBLIC, GN_PEER_SPACE_SEALED or GN_PEER_SPACE_LARGE_VALUES");
    else
        gn_spaces_create(op->peer->node->spaces, &op->call, &request);
}

enum gn_err gn_peer_space_create(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char id[GN_PEER_KEY_MAX],
                                 unsigned flags)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot create a space", .begin = begin_create, .copy_result = copy_space_id};
    return gn_peer_op_run_text(peer, why, id, GN_PEER_KEY_MAX, &type, &(struct gn_peer_args){.number = flags});
}

static void begin_join(struct gn_peer_op *op)
{
    gn_api_join_unnamed(op->peer->node, &op->call, op->args.text);
}

enum gn_err gn_peer_space_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char id[GN_PEER_KEY_MAX],
                               const char *ticket)
{
    /* Pass the ticket in `text` instead of `subject`, because error messages quote `subject` and the ticket is a
     * secret. */
    static const struct gn_peer_op_type type = {
        .failure = "cannot join the space", .begin = begin_join, .copy_result = copy_space_id};
    return gn_peer_op_run_text(peer, why, id, GN_PEER_KEY_MAX, &type,
                               &(struct gn_peer_args){.text = ticket ? ticket : ""});
}

static void begin_wait(struct gn_peer_op *op)
{
    struct gn_api_space_wait request = {.timeout_s = op->args.number};
    if (gn_peer_resolve_space(op, &request.space))
        gn_api_replicas_ops.space_wait(op->peer->node, &op->call, &request);
}

enum gn_err gn_peer_space_wait(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space, unsigned timeout_s)
{
    static const struct gn_peer_op_type type = {.failure = "cannot wait for the space", .begin = begin_wait};
    return gn_peer_op_run(peer, why, NULL, &type,
                          &(struct gn_peer_args){.subject = space, .space = space, .number = timeout_s});
}

static void begin_offline(struct gn_peer_op *op)
{
    struct gn_id space;
    if (gn_peer_resolve_space(op, &space))
        gn_api_replicas_ops.space_offline(op->peer->node, &op->call, &space);
}

enum gn_err gn_peer_space_work_offline(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space)
{
    static const struct gn_peer_op_type type = {.failure = "cannot work offline in", .begin = begin_offline};
    return gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.subject = space, .space = space});
}

static void begin_ticket(struct gn_peer_op *op)
{
    struct gn_api_space_export_request request = {.right = (enum gn_api_space_right)op->args.number,
                                                  .name = op->args.text};
    if (op->args.number > GN_PEER_KEEP)
        gn_api_fail(&op->call, GN_E_INVALID, "unknown permission: expected a value of enum gn_peer_right");
    else if (gn_peer_resolve_space(op, &request.space) &&
             (!gn_api_is_absent_space(&request.space) || resolve_default(op, &request.space, true)))
        gn_api_export_ticket(op->peer->node, &op->call, &request);
}

static void *copy_ticket(struct gn_peer_op *op, const void *result)
{
    (void)op;
    return strdup(((const struct gn_api_ticket *)result)->text);
}

enum gn_err gn_peer_space_ticket(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **ticket, const char *space,
                                 enum gn_peer_right right, const char *name)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot create a ticket for", .begin = begin_ticket, .copy_result = copy_ticket};
    const struct gn_peer_args args = {.subject = space, .space = space, .text = name ? name : "", .number = right};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &args);
    *ticket = result;
    return err;
}

static void begin_revoke(struct gn_peer_op *op)
{
    const uint64_t flags = op->args.number;
    const char *writer = op->args.subject;
    struct gn_api_space_revoke_request request = {.erase = flags & GN_PEER_REVOKE_ERASE,
                                                  .force = flags & GN_PEER_REVOKE_FORCE};
    enum gn_err err = GN_OK;
    if (flags & ~(uint64_t)(GN_PEER_REVOKE_ERASE | GN_PEER_REVOKE_FORCE)) {
        gn_api_fail(&op->call, GN_E_INVALID, "unknown flags: expected GN_PEER_REVOKE_ERASE or GN_PEER_REVOKE_FORCE");
        return;
    }
    if (!gn_peer_resolve_space(op, &request.space))
        return;
    if (gn_id_parse(&request.writer, writer, strlen(writer)))
        err = gn_api_names_ops.writer_find(op->peer->node, &request.writer, &request.space, gn_slice_str(writer));
    if (err)
        gn_api_fail(&op->call, err,
                    err == GN_E_INVALID ? "several writers have this name. Use the writer's id"
                                        : "the space has no writer with this id or name");
    else
        gn_api_spaces_ops.space_revoke(op->peer->node, &op->call, &request);
}

enum gn_err gn_peer_space_revoke(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space, const char *writer,
                                 unsigned flags)
{
    static const struct gn_peer_op_type type = {.failure = "cannot revoke the writer", .begin = begin_revoke};
    if (!writer) /* An empty name would select a writer that has no name. */
        return gn_peer_explain(why, GN_E_INVALID, type.failure, NULL, "expected a name or an id, got NULL");
    return gn_peer_op_run(peer, why, NULL, &type,
                          &(struct gn_peer_args){.subject = writer, .space = space, .number = flags});
}

static void begin_leave(struct gn_peer_op *op)
{
    struct gn_id space;
    if (gn_peer_resolve_space(op, &space))
        gn_api_spaces_ops.space_leave(op->peer->node, &op->call, &(struct gn_api_space_leave){.space = space});
}

enum gn_err gn_peer_space_leave(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space)
{
    static const struct gn_peer_op_type type = {.failure = "cannot leave the space", .begin = begin_leave};
    return gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.subject = space, .space = space});
}

static void begin_list(struct gn_peer_op *op)
{
    gn_api_spaces(op->peer->node, &op->call);
}

static enum gn_peer_right right_of(const char *role)
{
    static const char *const roles[] = {
        [GN_PEER_READ] = "reader", [GN_PEER_WRITE] = "writer", [GN_PEER_OWN] = "owner", [GN_PEER_KEEP] = "keeper"};
    for (size_t i = 0; i < GN_ARRAY_LEN(roles); i++)
        if (strcmp(role, roles[i]) == 0)
            return (enum gn_peer_right)i;
    return GN_PEER_READ;
}

/* Copies the list of spaces into a single allocation, which holds a NULL-terminated array of pointers followed by
 * the structs that they point to. */
static void *copy_spaces(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_spaces *from = result;
    struct gn_peer_space **list = calloc(from->len + 1U, sizeof(void *) + sizeof **list);
    for (size_t i = 0; list && i < from->len; i++) {
        const struct gn_api_space *s = &from->items[i];
        const bool is_large = gn_spaces_state(op->peer->node->spaces, &s->id).value_max == GN_KV_LARGE_VALUE_MAX;
        const bool is_default = gn_spaces_is_default(op->peer->node->spaces, &s->id);
        list[i] = (struct gn_peer_space *)(list + from->len + 1U) + i;
        *list[i] = (struct gn_peer_space){
            .right = right_of(s->role),
            .flags = (s->is_public ? GN_PEER_SPACE_PUBLIC : 0) | (s->is_sealed ? GN_PEER_SPACE_SEALED : 0) |
                     (is_large ? GN_PEER_SPACE_LARGE_VALUES : 0) | (is_default ? GN_PEER_SPACE_IS_DEFAULT : 0),
            .members = s->members,
            .reached = s->reached};
        gn_id_print(list[i]->id, &s->id);
    }
    return list;
}

enum gn_err gn_peer_space_list(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_space ***spaces)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot list the spaces", .begin = begin_list, .copy_result = copy_spaces};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &(struct gn_peer_args){0});
    *spaces = result;
    return err;
}
