/* node/peer/rekey.c - library functions that lock devices out of a space, and report which members have followed. */
#include <stdlib.h>
#include <string.h>

#include "node/api/api.h"
#include "node/peer/spaces.h"
#include "rpc/api/rekey.h"

extern const struct gn_api_ops gn_api_rekey_ops, gn_api_names_ops;

static_assert((int)GN_PEER_MEMBER_CURRENT == GN_API_REKEY_MEMBER &&
                  (int)GN_PEER_MEMBER_PENDING == GN_API_REKEY_PENDING &&
                  (int)GN_PEER_MEMBER_UNCONFIRMED == GN_API_REKEY_UNCONFIRMED &&
                  (int)GN_PEER_MEMBER_REMOVED == GN_API_REKEY_REMOVED &&
                  sizeof((struct gn_peer_member *)0)->name == GN_API_MEMBER_NAME_MAX,
              "the members of the library and of the control API must match");

struct peer_lists {
    const char *const *without, *const *with;
    uint64_t joined_before;
};

static void *copy_rekey_members(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_rekey_report *report = result;
    const size_t pointers = (report->members_len + 2U) / 2U * 2U; /* An even number keeps the structs aligned. */
    struct gn_peer_member **list = calloc(1, pointers * sizeof(void *) + report->members_len * sizeof **list);
    (void)op;
    for (size_t i = 0; list && i < report->members_len; i++) {
        const struct gn_api_rekey_member *m = &report->members[i];
        list[i] = (struct gn_peer_member *)(void *)(list + pointers) + i;
        *list[i] = (struct gn_peer_member){.state = (enum gn_peer_member_state)m->state,
                                           .first_seen = m->first_seen,
                                           .needs_upgrade = m->needs_upgrade,
                                           .shares_ticket = m->shares_ticket};
        gn_id_print(list[i]->id, &m->id);
        memcpy(list[i]->name, m->name, sizeof m->name);
    }
    return list;
}

/* Converts a list of ids and local names, which may be NULL. On an error, fails the call and returns false. */
static bool resolve_peers(struct gn_peer_op *op, struct gn_id out[GN_API_REKEY_MEMBERS_MAX], size_t *len,
                          const char *const *texts)
{
    struct gn_api_name named;
    for (*len = 0; texts && texts[*len]; ++*len) {
        if (*len == GN_API_REKEY_MEMBERS_MAX) {
            gn_api_fail(&op->call, GN_E_LIMIT, GN_API_REKEY_TOO_MANY);
            return false;
        }
        if (gn_id_parse(&out[*len], texts[*len], strlen(texts[*len])) == GN_OK)
            continue;
        if (!gn_api_names_ops.name_find(op->peer->node, &named, gn_slice_str(texts[*len]))) {
            gn_api_fail(&op->call, GN_E_INVALID, "unknown peer: expected a 52-character id or a local name");
            return false;
        }
        out[*len] = named.id;
    }
    return true;
}

static void begin_rekey(struct gn_peer_op *op)
{
    const struct peer_lists *lists = op->args.pointer;
    const uint64_t flags = op->args.number;
    struct gn_id *without = calloc(2, GN_API_REKEY_MEMBERS_MAX * sizeof *without);
    if (!without) {
        gn_api_fail(&op->call, GN_E_NO_MEMORY, NULL);
        return;
    }
    struct gn_id *with = without + GN_API_REKEY_MEMBERS_MAX;
    struct gn_api_rekey request = {.without = without,
                                   .keep = with,
                                   .joined_before = lists->joined_before,
                                   .exact = flags & GN_PEER_REKEY_EXACT,
                                   .dry_run = flags & GN_PEER_REKEY_DRY_RUN,
                                   .force = flags & GN_PEER_REKEY_FORCE};
    if (flags & ~(uint64_t)(GN_PEER_REKEY_EXACT | GN_PEER_REKEY_DRY_RUN | GN_PEER_REKEY_FORCE))
        gn_api_fail(&op->call, GN_E_INVALID,
                    "unknown flags: expected GN_PEER_REKEY_EXACT, GN_PEER_REKEY_DRY_RUN or GN_PEER_REKEY_FORCE");
    else if (gn_peer_resolve_space(op, &request.space) &&
             resolve_peers(op, without, &request.without_len, lists->without) &&
             resolve_peers(op, with, &request.keep_len, lists->with))
        gn_api_rekey_ops.rekey(op->peer->node, &op->call, &request);
    free(without);
}

enum gn_err gn_peer_space_rekey(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_member ***members,
                                const char *space, const struct gn_peer_rekey *rekey)
{
    return gn_peer_space_rekey_keeping(peer, why, members, space, rekey, 0);
}

enum gn_err gn_peer_space_rekey_keeping(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                        struct gn_peer_member ***members, const char *space,
                                        const struct gn_peer_rekey *rekey, uint64_t joined_before)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot rekey the space", .begin = begin_rekey, .copy_result = copy_rekey_members};
    void *result = NULL;
    *members = NULL;
    if (!rekey)
        return gn_peer_explain(why, GN_E_INVALID, type.failure, space, "expected a struct gn_peer_rekey");
    struct peer_lists lists = {rekey->without, rekey->with, joined_before};
    const enum gn_err err = gn_peer_op_run(
        peer, why, &result, &type,
        &(struct gn_peer_args){.subject = space, .space = space, .number = rekey->flags, .pointer = &lists});
    *members = result;
    return err;
}

static void begin_members(struct gn_peer_op *op)
{
    struct gn_id space;
    if (gn_peer_resolve_space(op, &space))
        gn_api_rekey_ops.rekey_state(op->peer->node, &op->call, &space);
}

enum gn_err gn_peer_space_members(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_member ***members,
                                  const char *space)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot list the members of", .begin = begin_members, .copy_result = copy_rekey_members};
    void *result = NULL;
    const enum gn_err err =
        gn_peer_op_run(peer, why, &result, &type, &(struct gn_peer_args){.subject = space, .space = space});
    *members = result;
    return err;
}
