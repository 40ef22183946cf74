/* tests/world/users/lockout.c - requests rekeys, and reads which removals a member knows. */
#include "tests/world/users/lockout.h"

#include <string.h>

static void on_rekeyed(void *context, const struct response *r)
{
    struct lockout *l = context;
    l->is_rekeying = false;
    for (unsigned node = 0; node < MACHINES_MAX && r->status == 200; node++) {
        if ((l->excluded & NODE_BIT(node)) && l->locked_in[node] == 0)
            l->locked_in[node] = (unsigned)number_field(r->json, "epoch");
        if ((l->named & NODE_BIT(node)) && l->named_in[node] == 0)
            l->named_in[node] = (unsigned)number_field(r->json, "epoch");
    }
}

static void send_rekey(struct lockout *l, uint64_t named)
{
    json_t *with = json_array(), *without = json_array();
    l->named = named;
    l->excluded = l->lost | ~l->invited;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if ((named | ~l->excluded) & NODE_BIT(node))
            json_array_append_new(named & NODE_BIT(node) ? without : with, json_string(nodes_id(node)));
    l->has_rekeyed = l->is_rekeying = true;
    json_t *body = json_pack("{sososbsb}", "without", without, "with", with, "exact", 1, "force", 1);
    client_send(&(struct call){.node = l->owner, .json = body, .on_done = on_rekeyed, .context = l},
                "POST /v1/%s/%s/rekey", l->collection, l->id);
}

void lockout_remove(struct lockout *l, unsigned node)
{
    if (!l->id[0] || l->is_rekeying || node == l->owner || !(l->invited & NODE_BIT(node)))
        return;
    l->lost |= NODE_BIT(node);
    send_rekey(l, NODE_BIT(node));
}

bool lockout_is_lost(const struct lockout *l, unsigned node)
{
    return (l->lost & NODE_BIT(node)) != 0;
}

const char *lockout_state(const json_t *report, unsigned node)
{
    const json_t *members = json_object_get(report, "members");
    for (size_t i = 0; i < json_array_size(members); i++)
        if (strcmp(text_field(json_array_get(members, i), "id"), nodes_id(node)) == 0)
            return text_field(json_array_get(members, i), "state");
    return NULL;
}

/* The numbers of rekeys are ambiguous after a restore of the owner. */
uint64_t lockout_removed(const struct lockout *l, const json_t *report)
{
    const uint64_t epoch = l->was_owner_restored ? 0 : number_field(report, "epoch");
    uint64_t removed = 0;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        const char *state = lockout_state(report, node);
        if ((state && strcmp(state, "removed") == 0) || (l->locked_in[node] > 0 && epoch >= l->locked_in[node]))
            removed |= NODE_BIT(node);
    }
    return removed;
}

void lockout_check_report(const struct lockout *l, unsigned member, const json_t *report)
{
    const uint64_t epoch =
        l->was_owner_restored || !number_field(report, "rekeyed_at") ? 0 : number_field(report, "epoch");
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        const char *state = l->named_in[node] > 0 && epoch >= l->named_in[node] ? lockout_state(report, node) : NULL;
        if (state && strcmp(state, "removed") != 0)
            world_fail("removal-lasts", "node %u lists the removed node %u as '%s'", member, node, state);
    }
}

bool lockout_finish(struct lockout *l)
{
    const json_t *report =
        client_wait(&(struct call){.node = l->owner}, "GET /v1/%s/%s/rekey", l->collection, l->id)->json;
    bool is_done = !l->has_rekeyed || number_field(report, "epoch") > 0;
    for (unsigned node = 0; node < MACHINES_MAX && l->has_rekeyed; node++) {
        const char *state = lockout_is_lost(l, node) ? lockout_state(report, node) : NULL;
        is_done &= !state || strcmp(state, "removed") == 0;
    }
    if (!is_done && !l->is_rekeying)
        send_rekey(l, 0);
    return is_done && !l->is_rekeying;
}

void lockout_note_restore(struct lockout *l, unsigned node)
{
    l->was_owner_restored |= node == l->owner;
}
