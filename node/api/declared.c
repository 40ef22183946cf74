/* node/api/declared.c - joins spaces and folders from ticket files, with the operations of the control API. */
#include "node/api/declared.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/api/api.h"
#include "node/config/secret_files.h"
#include "node/folders/folders.h"
#include "node/spaces/spaces.h"
#include "node/spaces/sync/first_sync.h"

struct outcome {
    bool is_known;
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
};

/* A rejected join finishes immediately. The join of a folder otherwise finishes later, when `outcome` is NULL. */
struct join_call {
    struct gn_api_call call;
    struct outcome *outcome;
};

static void on_join_finished(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct join_call *j = GN_CONTAINER_OF(call, struct join_call, call);
    (void)result;
    if (!j->outcome) {
        free(j);
        return;
    }
    j->outcome->is_known = true;
    j->outcome->err = err;
    (void)snprintf(j->outcome->detail, sizeof j->outcome->detail, "%s", detail ? detail : "");
}

static bool has_synced_folder(struct gn_node *n, const struct gn_id *id)
{
    struct gn_id other;
    struct gn_slice settings;
    for (size_t i = 0; gn_spaces_reserved_at(n->spaces, &other, &settings, i); i++)
        if (gn_id_eq(&other, id))
            return true;
    return false;
}

/* Returns true if a rekey has replaced the keys of the ticket since this node joined. */
static bool is_superseded(struct gn_node *n, const struct gn_kv_ticket *ticket)
{
    struct gn_spaces_parts parts;
    return !ticket->is_owner && gn_spaces_parts(n->spaces, &ticket->space, &parts) &&
           ticket->epoch < gn_replica_ticket(parts.replica)->epoch;
}

/* Clients of a fleet use the ticket's name on every node, so the name must not lead to an earlier space. */
static enum gn_err check_space_name(struct gn_node *n, char detail[GN_API_DETAIL_MAX],
                                    const struct gn_kv_ticket *ticket)
{
    struct gn_api_name other;
    if (gn_names_of(n->names, &ticket->space).len > 0 || !gn_names_find(n->names, &other, gn_slice_str(ticket->name)))
        return GN_OK;
    (void)snprintf(
        detail, GN_API_DETAIL_MAX,
        "the name '%s' belongs to another space or to a peer. Use the earlier secrets or an empty data folder, "
        "or first remove the name on a node without join-space",
        ticket->name);
    return GN_E_EXISTS;
}

/* `path` is NULL for a space. An existing folder gets only the ticket's permissions, so that it stays paused. */
static enum gn_err apply_ticket(struct gn_node *n, struct outcome *out, const struct gn_kv_ticket *ticket,
                                const char *path)
{
    char text[GN_SECRET_TICKET_MAX];
    const struct gn_api_folder_add folder = {.path = path, .ticket = text};
    const bool is_new_folder = path && !has_synced_folder(n, &ticket->space);
    const enum gn_err err = path ? gn_folders_check_join(n->folders, out->detail, &ticket->space, &folder)
                                 : check_space_name(n, out->detail, ticket);
    if (err || is_superseded(n, ticket))
        return err;
    struct join_call *j = malloc(sizeof *j);
    if (!j)
        return GN_E_NO_MEMORY;
    *j = (struct join_call){.call = {.finish = on_join_finished, .asker = n->spaces}, .outcome = out};
    gn_secret_file_print_ticket(text, ticket, is_new_folder);
    if (is_new_folder)
        gn_folders_add(n->folders, &j->call, &folder);
    else if (path)
        gn_spaces_join(n->spaces, &j->call, &(struct gn_api_space_join){.ticket = text});
    else
        gn_api_join_unnamed(n, &j->call, text);
    sodium_memzero(text, sizeof text);
    j->outcome = NULL;
    if (out->is_known)
        free(j);
    return out->err;
}

static void expect_founders(struct gn_node *n, const struct gn_kv_ticket *ticket)
{
    struct gn_first_sync *first_sync = gn_spaces_first_sync(n->spaces, &ticket->space);
    const uint64_t founders = gn_config_number(n->config, GN_CONF_FOUNDERS);
    GN_CHECK(first_sync);
    gn_first_sync_declare(first_sync);
    if (!ticket->is_owner || !gn_first_sync_state(first_sync).incomplete)
        return;
    gn_first_sync_set_founders(first_sync, (size_t)founders, ticket);
    if (founders == 0 && ticket->peers_len == 0)
        GN_LOG(
            &n->log, GN_LOG_WARN, "spaces.unfounded", GN_F_ID("space", &ticket->space),
            GN_F_STR("advice", "the node waits for a member that has the data. If the space is new, set --founders"));
}

static enum gn_err join_from_file(struct gn_node *n, struct gn_id *id, char why[GN_WHY_MAX], const char *file,
                                  const char *path)
{
    struct gn_kv_ticket ticket;
    struct outcome outcome = {0};
    enum gn_err err = gn_secret_file_read_ticket(&ticket, why, file, path != NULL);
    if (err)
        return err;
    err = apply_ticket(n, &outcome, &ticket, path);
    if (err)
        (void)snprintf(why, GN_WHY_MAX, "cannot join with the ticket in %.200s: %.260s", file,
                       *outcome.detail ? outcome.detail : gn_err_text(err));
    else
        expect_founders(n, &ticket);
    *id = ticket.space;
    gn_kv_ticket_wipe(&ticket);
    return err;
}

enum gn_err gn_api_declared_join(struct gn_node *n, char why[GN_WHY_MAX])
{
    char path[GN_CONF_PATH_MAX];
    struct gn_declared declared[GN_ARRAY_LEN(n->declared)] = {0};
    size_t len = 0;
    const struct gn_config *c = n->config;
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && i < gn_config_len(c, GN_CONF_JOIN_SPACE); i++)
        err = join_from_file(n, &declared[len++].id, why, gn_config_text_at(c, GN_CONF_JOIN_SPACE, i), NULL);
    for (size_t i = 0; !err && i < gn_config_len(c, GN_CONF_JOIN_FOLDER); i++) {
        const char *given = gn_config_text_at(c, GN_CONF_FOLDER_PATH, i);
        err = gn_config_resolve_path(path, ".", given);
        err = err ? gn_why_fail(why, err, "cannot use --folder-path", given, NULL)
                  : join_from_file(n, &declared[len++].id, why, gn_config_text_at(c, GN_CONF_JOIN_FOLDER, i), path);
    }
    if (err)
        return err;
    memcpy(n->declared, declared, sizeof declared);
    n->declared_len = len;
    return GN_OK;
}

/* ---- Readiness ---- */

static bool is_replica_ready(struct gn_node *n, const struct gn_id *id)
{
    const struct gn_first_sync *first_sync = gn_spaces_first_sync(n->spaces, id);
    if (!first_sync)
        return false;
    const struct gn_api_replica_state state = gn_first_sync_state(first_sync);
    return (!state.incomplete || state.offline) && !gn_spaces_state(n->spaces, id).damaged &&
           !gn_first_sync_is_catching_up(first_sync) && !gn_folders_is_behind(n->folders, id);
}

static bool is_left_out(struct gn_node *n, const struct gn_id *id)
{
    struct gn_spaces_parts parts;
    return gn_spaces_parts(n->spaces, id, &parts) && gn_replica_key_state(parts.replica) == GN_REPLICA_KEY_WITHHELD;
}

static void explain_wait(struct gn_node *n, char out[GN_API_DETAIL_MAX], const struct gn_id *id)
{
    char text[GN_ID_TEXT_LEN + 1];
    const struct gn_first_sync *first_sync = gn_spaces_first_sync(n->spaces, id);
    const size_t missing = first_sync ? gn_first_sync_missing_founders(first_sync) : 0;
    const size_t majority = first_sync ? gn_first_sync_awaited_majority(first_sync) : 0;
    const char *behind = first_sync ? gn_first_sync_state(first_sync).behind : NULL;
    gn_id_print(text, id);
    if (is_left_out(n, id))
        (void)snprintf(out, GN_API_DETAIL_MAX, "%.8s was rekeyed without this node, which needs a new ticket", text);
    else if (first_sync && gn_first_sync_is_catching_up(first_sync))
        (void)snprintf(out, GN_API_DETAIL_MAX,
                       "the node is asking the members of %.8s for the writes that it has missed", text);
    else if (behind)
        (void)snprintf(out, GN_API_DETAIL_MAX, "the replica of %.8s is behind, because %s", text, behind);
    else if (missing > 0)
        (void)snprintf(out, GN_API_DETAIL_MAX,
                       "the node waits for a member that has a copy of %.8s, or for %zu more of its founders", text,
                       missing);
    else if (majority > 1)
        (void)snprintf(out, GN_API_DETAIL_MAX,
                       "the node must sync %.8s with %zu members, of which one has a copy. If the fleet has shrunk, "
                       "lower the setting founders",
                       text, majority);
    else
        (void)snprintf(
            out, GN_API_DETAIL_MAX,
            "the node has no complete copy of %.8s yet, which the setting join-space or join-folder requires%s", text,
            has_synced_folder(n, id) ? ". See 'ghostnet folder status DIR'" : "");
}

const char *gn_api_declared_why_not_ready(struct gn_node *n, char buffer[GN_API_DETAIL_MAX])
{
    const char *why = NULL;
    for (struct gn_declared *d = n->declared; d < n->declared + n->declared_len; d++) {
        const struct gn_first_sync *first_sync = gn_spaces_first_sync(n->spaces, &d->id);
        d->was_complete = first_sync && !is_left_out(n, &d->id) && (d->was_complete || is_replica_ready(n, &d->id));
        if (!d->was_complete) {
            explain_wait(n, buffer, &d->id);
            why = buffer;
        }
    }
    return why;
}

static bool replaces_revoked(const struct gn_replica *replica, const struct gn_kv_ticket *ticket)
{
    const struct gn_kv_writers *writers = gn_replica_writers(replica);
    return ticket->can_write &&
           gn_kv_writers_check(writers, gn_replica_writer(replica), GN_KV_VERSION_MAX) == GN_E_PERMISSION &&
           gn_kv_writers_check(writers, &ticket->grant.writer, GN_KV_VERSION_MAX) != GN_E_PERMISSION;
}

/* A node that has met only removed members learns of their rekey from the ticket alone. */
static bool has_newer_ticket(struct gn_node *n, enum gn_config_key key)
{
    char why[GN_WHY_MAX];
    struct gn_kv_ticket ticket;
    struct gn_spaces_parts parts;
    bool is_newer = false;
    for (size_t i = 0; !is_newer && i < gn_config_len(n->config, key); i++)
        is_newer = !gn_secret_file_read_ticket(&ticket, why, gn_config_text_at(n->config, key, i),
                                               key == GN_CONF_JOIN_FOLDER) &&
                   gn_spaces_parts(n->spaces, &ticket.space, &parts) &&
                   (ticket.epoch > gn_replica_ticket(parts.replica)->epoch || replaces_revoked(parts.replica, &ticket));
    gn_kv_ticket_wipe(&ticket);
    return is_newer;
}

void gn_api_declared_upkeep(struct gn_node *n)
{
    char why[GN_WHY_MAX], reason[GN_API_DETAIL_MAX];
    const bool is_due =
        !n->draining && (gn_api_declared_why_not_ready(n, reason) || has_newer_ticket(n, GN_CONF_JOIN_SPACE) ||
                         has_newer_ticket(n, GN_CONF_JOIN_FOLDER));
    if (is_due && gn_api_declared_join(n, why))
        GN_LOG(&n->log, GN_LOG_WARN, "config.not_reloaded", GN_F_STR("why", why));
}
