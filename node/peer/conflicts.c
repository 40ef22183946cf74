/* node/peer/conflicts.c - library functions that list and dismiss the conflicts of a space. */
#include <stdlib.h>

#include "node/api/api.h"
#include "node/peer/entry.h"
#include "node/peer/spaces.h"
#include "node/spaces/spaces.h"

static void begin_conflict_list(struct gn_peer_op *op)
{
    struct gn_api_kv_conflict_list request = {.prefix = gn_slice_str(op->args.subject),
                                              .after = gn_slice_str(op->args.text),
                                              .limit = GN_API_KV_CONFLICTS_PAGE};
    if (gn_peer_resolve_key_space(op, &request.space, false))
        gn_spaces_list_conflicts(op->peer->node->spaces, &op->call, &request);
}

/* Copies the page into a single allocation, which holds a NULL-terminated array of pointers, then the conflicts, then
 * their strings. */
static void *copy_conflicts(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_kv_conflicts *from = result;
    const size_t pointers = (from->len + 2U) & ~(size_t)1; /* An even number keeps the conflicts aligned. */
    size_t size = pointers * sizeof(void *);
    (void)op;
    for (size_t i = 0; i < from->len; i++)
        size += sizeof(struct gn_peer_conflict) + from->items[i].key.len + from->items[i].value.len + 2U;
    struct gn_peer_conflict **list = calloc(1, size);
    if (!list)
        return NULL;
    struct gn_peer_conflict *items = (struct gn_peer_conflict *)(list + pointers);
    char *next = (char *)(items + from->len);
    for (size_t i = 0; i < from->len; i++) {
        const struct gn_api_kv_conflict *c = &from->items[i];
        items[i] = (struct gn_peer_conflict){.len = c->value.len,
                                             .deleted = c->deleted,
                                             .local = c->local,
                                             .version = c->version,
                                             .current_version = c->current_version,
                                             .kept_until = c->kept_until};
        items[i].key = gn_peer_append_text(&next, c->key);
        items[i].value = gn_peer_append_text(&next, c->value);
        gn_id_print(items[i].writer, &c->writer);
        list[i] = &items[i];
    }
    return list;
}

enum gn_err gn_peer_kv_conflicts(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_conflict ***conflicts,
                                 const char *space, const char *prefix, const char *after)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot list the conflicts", .begin = begin_conflict_list, .copy_result = copy_conflicts};
    const struct gn_peer_args args = {.subject = prefix, .space = space, .text = after};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &args);
    *conflicts = result;
    return err;
}

static void begin_dismiss(struct gn_peer_op *op)
{
    struct gn_api_kv_dismiss request = {.key = gn_slice_str(op->args.subject), .version = op->args.number};
    if (gn_peer_resolve_key_space(op, &request.space, false))
        gn_spaces_dismiss_conflicts(op->peer->node->spaces, &op->call, &request);
}

enum gn_err gn_peer_kv_dismiss(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space, const char *key,
                               uint64_t version)
{
    static const struct gn_peer_op_type type = {.failure = "cannot dismiss the conflicts of", .begin = begin_dismiss};
    const struct gn_peer_args args = {.subject = key, .space = space, .number = version};
    return gn_peer_op_run(peer, why, NULL, &type, &args);
}

bool gn_peer_change_has_conflict(const struct gn_peer_entry *change)
{
    /* The entries of a listing have no value, and are the only entries that gn_peer_entry_new does not create. */
    return change->value && ((const struct gn_peer_flagged_entry *)change)->conflict;
}
