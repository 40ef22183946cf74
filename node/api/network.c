/* node/api/network.c - lists the members for a rotation of the network key, and starts the rotation. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/api/rekey.h"
#include "node/api/replicas.h"
#include "node/rotation/plan.h"
#include "node/rotation/sender.h"
#include "node/spaces/spaces.h"

#define DEFAULT_TIMEOUT_S 10U
#define PEERS_MAX 65536U /* A rotation that would list more peers fails. */

struct peer_list {
    const struct gn_node *node;
    const struct gn_api_rotate_key *request;
    const struct gn_key_set *removed;
    struct gn_api_rotation_member *items;
    size_t len, cap;
    size_t requested_len; /* The number of items, at the start, that the request lists. */
    enum gn_err err;
};

static bool is_removed_here(const struct peer_list *r, const struct gn_id *id)
{
    return gn_key_set_has(r->removed, id) || gn_names_is_removed(r->node->names, id);
}

/* Adds a peer with the given state, unless the list has that peer already. Returns NULL for this node's id, and after
 * an error. */
static struct gn_api_rotation_member *add_peer(struct peer_list *r, const struct gn_id *id,
                                               enum gn_api_rotation_state state)
{
    for (size_t i = 0; i < r->len; i++)
        if (gn_id_eq(&r->items[i].id, id))
            return &r->items[i];
    if (!r->err)
        r->err = GN_ARRAY_RESERVE(gn_alloc_default(), &r->items, &r->cap, r->len + 1U, 16U, PEERS_MAX);
    if (r->err || gn_id_eq(id, &r->node->identity.id))
        return NULL;
    const struct gn_slice name = gn_names_of(r->node->names, id);
    struct gn_api_rotation_member *m = &r->items[r->len++];
    *m = (struct gn_api_rotation_member){.id = *id, .state = is_removed_here(r, id) ? GN_API_ROTATION_REMOVED : state};
    if (name.len > 0)
        (void)snprintf(m->name, sizeof m->name, "%.*s", (int)name.len, (const char *)name.data);
    return m;
}

static void add_server(struct peer_list *r, const struct gn_id *id)
{
    struct gn_api_rotation_member *m = add_peer(r, id, GN_API_ROTATION_UNKNOWN);
    if (m)
        m->is_server = true;
}

/* Adds the relays, and the bootstrap peers whose setting includes an id. */
static void add_known_servers(struct peer_list *r, const struct gn_traversal_status *reach)
{
    const struct gn_config *c = r->node->config;
    struct gn_id id;
    for (size_t i = 0; i < reach->relays_len; i++)
        add_server(r, &reach->relays[i].id);
    for (size_t i = 0; i < gn_config_len(c, GN_CONF_BOOTSTRAP); i++) {
        const char *text = gn_config_text_at(c, GN_CONF_BOOTSTRAP, i);
        if (gn_id_parse(&id, text, strcspn(text, "@")) == GN_OK)
            add_server(r, &id);
    }
}

/* Leaves out the devices that the owner of a common space has removed with `access remove`. Only an owner whose own
 * rotation this node would accept has that authority. */
static void follow_owners_removals(struct peer_list *r)
{
    struct gn_api_name owner;
    for (struct gn_slice rest = gn_names_entries(r->node->names); r->node->spaces && gn_names_next(&owner, &rest);)
        for (size_t i = r->requested_len; i < r->len && owner.kind == GN_API_NAME_PEER; i++)
            if (!is_removed_here(r, &owner.id) &&
                gn_spaces_owner_has_removed(r->node->spaces, &owner.id, &r->items[i].id))
                r->items[i].state = GN_API_ROTATION_REMOVED;
}

static bool is_locked_out(const struct peer_list *r, const struct gn_id *id)
{
    for (size_t i = 0; i < r->len; i++)
        if (gn_id_eq(&r->items[i].id, id))
            return r->items[i].state == GN_API_ROTATION_REMOVED;
    return is_removed_here(r, id);
}

/* The nodes of a fleet have no names for each other, so its owner plans with the members of the fleet's space. Any
 * member could be a thief with a stolen ticket. The members are therefore chosen only if the request names whom to lock
 * out, and if a rekey, which ends the old tickets, has removed those devices from the space. */
static void add_fleet_members(void *peer_list, const char *kind, const struct gn_api_rekey_report *report)
{
    struct peer_list *r = peer_list;
    const struct gn_node *n = r->node;
    const struct gn_api_rekey_member *end = report->members + report->members_len;
    struct gn_spaces_parts parts;
    struct gn_id fleet;
    (void)kind;
    if (!gn_api_find_space(n, &fleet, gn_config_text(n->config, GN_CONF_ROTATION_SPACE)) ||
        !gn_id_eq(&fleet, &report->space) || !gn_spaces_parts(n->spaces, &fleet, &parts) ||
        !gn_replica_ticket(parts.replica)->is_owner)
        return;
    bool is_chosen = r->request->dry_run && r->request->without_len > 0;
    for (size_t i = 0; i < r->request->without_len; i++)
        is_chosen &= gn_kv_epochs_remove(gn_replica_writers(parts.replica)->epochs, &r->request->without[i]);
    for (const struct gn_api_rekey_member *m = report->members; m < end; m++)
        is_chosen &= !is_locked_out(r, &m->id) || !gn_api_rekey_has_access(n, &fleet, m);
    for (const struct gn_api_rekey_member *m = report->members; m < end; m++)
        if ((m->state == GN_API_REKEY_MEMBER || m->state == GN_API_REKEY_PENDING) && !m->is_forgotten)
            add_peer(r, &m->id, is_chosen ? GN_API_ROTATION_READY : GN_API_ROTATION_SKIPPED);
}

/* A member without the new network key can no longer learn of a rekey, but can still reach the removed device. */
static void add_exposed_members(void *peer_list, const char *kind, const struct gn_api_rekey_report *report)
{
    struct peer_list *r = peer_list;
    const struct gn_api_rekey_member *end = report->members + report->members_len;
    struct gn_spaces_parts parts;
    bool has_lost = false, needs_rekey = false;
    (void)kind;
    if (!gn_spaces_parts(r->node->spaces, &report->space, &parts))
        return;
    for (const struct gn_api_rekey_member *m = report->members; m < end; m++) {
        const bool is_lost = is_locked_out(r, &m->id);
        has_lost |= is_lost;
        needs_rekey |= is_lost && m->state != GN_API_REKEY_REMOVED;
    }
    for (const struct gn_api_rekey_member *m = report->members; m < end; m++) {
        /* A member that a rekey has left out uses the old key until its next contact. */
        const bool is_exposed = m->state == GN_API_REKEY_REMOVED ? has_lost && m->last_seen <= report->rekeyed_at &&
                                                                       !gn_replica_refuses(parts.replica, &m->id)
                                                                 : m->state == GN_API_REKEY_PENDING || needs_rekey;
        struct gn_api_rotation_member *peer = is_exposed ? add_peer(r, &m->id, GN_API_ROTATION_UNKNOWN) : NULL;
        if (peer)
            peer->is_exposed = peer->state != GN_API_ROTATION_REMOVED;
    }
}

/* Lists the peers of the request, the named peers, the members of this node's fleet, the exposed members, and the peers
 * that this node is in contact with. The caller frees r->items. */
static enum gn_err fill_peer_list(struct peer_list *r, struct gn_node *n, const struct gn_api_rotate_key *req)
{
    struct gn_api_name entry;
    struct gn_traversal_status reach;
    size_t peers_len = 0;
    gn_traversal_status(n->reach, &reach);
    struct gn_api_peer *peers = gn_api_list_peers(n, &peers_len);
    if (peers_len > 0 && !peers)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < req->without_len; i++)
        add_peer(r, &req->without[i], GN_API_ROTATION_REMOVED);
    for (size_t i = 0; i < req->recipients_len; i++)
        add_peer(r, &req->recipients[i], GN_API_ROTATION_READY);
    r->requested_len = r->len;
    for (struct gn_slice rest = gn_names_entries(n->names); gn_names_next(&entry, &rest);)
        if (entry.kind == GN_API_NAME_PEER)
            add_peer(r, &entry.id, req->dry_run ? GN_API_ROTATION_READY : GN_API_ROTATION_SKIPPED);
    enum gn_err err = gn_api_rekey_visit(n, add_fleet_members, r);
    for (size_t i = 0; i < peers_len; i++)
        if (peers[i].bootstrap)
            add_server(r, &peers[i].contact.id);
        else
            add_peer(r, &peers[i].contact.id, GN_API_ROTATION_UNKNOWN);
    add_known_servers(r, &reach);
    free(peers);
    follow_owners_removals(r);
    if (!err)
        err = gn_api_rekey_visit(n, add_exposed_members, r);
    return err ? err : r->err;
}

/* Adds the peers that the request removes to `removed`. Returns a message if the request is invalid. */
static const char *apply_removals(struct gn_key_set *removed, const struct gn_node *n,
                                  const struct gn_api_rotate_key *req)
{
    if (req->timeout_s > GN_API_ROTATION_TIMEOUT_MAX_S)
        return "invalid timeout: expected at most 30 seconds";
    if (req->keep_key && (req->dry_run || req->recipients_len > 0))
        return "\"keep_key\" cannot be combined with a dry run or with recipients";
    for (size_t i = 0; i < req->without_len; i++) {
        if (gn_id_eq(&req->without[i], &n->identity.id))
            return "a node cannot remove itself from the network. Rotate the key on another member";
        if (gn_spaces_has(n->spaces, &req->without[i]))
            return "an id to remove belongs to a space, not to a peer";
        if (!gn_key_set_add(removed, &req->without[i]))
            return "cannot remove more than 256 devices from one network";
    }
    for (size_t i = 0; i < req->recipients_len; i++)
        if (gn_key_set_has(removed, &req->recipients[i]) || gn_names_is_removed(n->names, &req->recipients[i]))
            return "a removed device cannot be a recipient of the network key";
    return NULL;
}

static enum gn_err check_can_rotate(const struct gn_node *n, const char **why)
{
    if (n->draining) {
        *why = "the node is stopping";
        return GN_E_CLOSED;
    }
    if (!n->rotation) {
        *why = "this node has no network key to rotate. To use a key from 'ghostnet network new-key', stop the node, "
               "and run "
               "'ghostnet run --network NAME --network-key FILE --save'";
        return GN_E_INVALID;
    }
    *why = "this node is already planning or performing a rotation of the network key";
    return n->rotation_sender ? GN_E_IN_USE : GN_OK;
}

static void distrust_peers(struct gn_node *n, struct gn_api_call *call, const struct gn_key_set *removed)
{
    char why[GN_WHY_MAX];
    const enum gn_err err = gn_rotation_member_distrust(n->rotation, why, removed);
    if (err)
        gn_api_fail(call, err, why);
    else
        gn_api_done(call, &(struct gn_api_rotation){.members = NULL});
}

static void rotate_network_key(void *node, struct gn_api_call *call, const struct gn_api_rotate_key *req)
{
    struct gn_node *n = node;
    char detail[GN_WHY_MAX];
    const char *why = NULL;
    struct gn_key_history history;
    struct peer_list peer_list = {.node = n, .request = req, .removed = &history.removed};
    enum gn_err err = check_can_rotate(n, &why);
    if (!err) {
        err = gn_key_history_load(&history, detail, n->dir.path);
        why = err ? detail : apply_removals(&history.removed, n, req);
    }
    if (!err && !why && req->keep_key) {
        distrust_peers(n, call, &history.removed);
        return;
    }
    if (!err)
        err = why ? GN_E_INVALID : fill_peer_list(&peer_list, n, req);
    if (!err && !req->dry_run && !req->force && gn_rotation_plan_strands(peer_list.items, peer_list.len)) {
        err = GN_E_REFUSED;
        why = "the network key was not changed, because " GN_ROTATION_STRANDS;
    }
    if (err) {
        gn_alloc_free(gn_alloc_default(), peer_list.items);
        gn_api_fail(call, err, why);
        return;
    }
    const struct gn_rotation_sender_config config = {
        .loop = &n->loop,
        .links = gn_host_links(n->host),
        .self = n->rotation,
        .removed = &history.removed,
        .members = peer_list.items,
        .members_len = peer_list.len,
        .dry_run = req->dry_run,
        .timeout = GN_SECONDS(req->timeout_s ? req->timeout_s : DEFAULT_TIMEOUT_S)};
    gn_rotation_sender_start(&n->rotation_sender, call, &config);
    gn_alloc_free(gn_alloc_default(), peer_list.items);
}

const struct gn_api_ops gn_api_network_ops = {.network_rotate_key = rotate_network_key};
