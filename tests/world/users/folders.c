/* tests/world/users/folders.c - users who add, join, pause, rekey and wait for the synced folder. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/world/users/lockout.h"
#include "tests/world/users/trees.h"

#define ID_MAX 64U
#define WAIT_TIME GN_SECONDS(20)
#define LINGER GN_SECONDS(20) /* Time for which the last files could still reach a removed device. */
#define POLL_INTERVAL GN_MS(500)

struct member {
    unsigned node;
    char *ticket;
    bool invited, is_reader, was_checked, lost_index;
    gn_time_us blocked_since;
    uint64_t removed; /* The nodes of whose removal the member is known to have learned. */
    /* The state of `folder status --wait`. */
    struct event poll;
    gn_time_us scanned_at, wait_until;
    bool is_polling;
    bool expects_all;               /* The wait must succeed, and must cover all running members. */
    uint64_t digests[MACHINES_MAX]; /* The digests of all trees when the request was sent. */
};

static struct {
    char id[ID_MAX]; /* Empty until the folder has been added. */
    bool requested, was_restored;
    bool has_waited_for_all; /* That wait replaces the final waits of all members, which are slow in a large folder. */
    bool lost_index;         /* A member has left, or its database was damaged. */
    bool owner_forgot;       /* The owner was restored from a backup that is older than the folder. */
    gn_time_us drafted_at;   /* When the members wrote their last files after a rekey, or 0. */
    struct member members[MACHINES_MAX];
} folder;

static struct lockout lockout = {.collection = "folders", .id = folder.id};

/* ---- Membership ---- */

static void on_added(void *context, const struct response *r)
{
    (void)context;
    if (r->status == 201)
        snprintf(folder.id, ID_MAX, "%s", text_field(r->json, "id"));
}

static void add(const struct member *m)
{
    char root[DISK_PATH_MAX];
    if (!trees_root(root, m->node))
        return;
    if (!m->ticket)
        mkdir(root, 0755);
    json_t *body = json_pack("{ssss*}", "path", root, "ticket", m->ticket);
    client_send(&(struct call){.node = m->node, .json = body, .on_done = on_added}, "POST /v1/folders");
}

static void on_ticket(void *context, const struct response *r)
{
    struct member *m = context;
    m->invited = r->status == 201;
    if (!m->invited)
        return;
    m->ticket = strdup(text_field(r->json, "ticket"));
    add(m);
}

/* The first node adds the folder. Each other node joins with a ticket from that node. */
static void run_sync(struct action *a)
{
    struct member *m = &folder.members[a->args[0]];
    if (m->invited || !nodes_is_up(a->args[0]) || (folder.requested && !folder.id[0]) || lockout.has_rekeyed)
        return;
    m->node = a->args[0];
    m->invited = true;
    lockout.invited |= NODE_BIT(m->node);
    if (!folder.requested) {
        folder.requested = true;
        lockout.owner = m->node;
        add(m);
        return;
    }
    m->is_reader = a->args[1] == 1;
    json_t *body = json_pack("{sb}", "write", !m->is_reader);
    client_send(&(struct call){.node = lockout.owner, .json = body, .on_done = on_ticket, .context = m},
                "POST /v1/folders/%s/tickets", folder.id);
}

/* A node joins with the ticket of the node `like`. Only a thief joins after a rekey. */
static void run_copy_ticket(struct action *a)
{
    const unsigned node = a->args[0];
    const struct member *like = &folder.members[a->args[1]];
    const bool is_thief = a->args[2] == 1;
    if (folder.members[node].invited || !nodes_is_up(node) || !like->ticket || (lockout.has_rekeyed && !is_thief))
        return;
    folder.members[node] =
        (struct member){.node = node, .ticket = like->ticket, .invited = true, .is_reader = like->is_reader};
    lockout.invited |= NODE_BIT(node);
    lockout.lost |= is_thief ? NODE_BIT(node) : 0;
    add(&folder.members[node]);
}

static bool remains(const struct member *m)
{
    return m->invited && !lockout_is_lost(&lockout, m->node);
}

static void run_folder(struct action *a)
{
    static const char *const tasks[] = {"pause", "resume", "check"};
    if (folder.id[0])
        client_send(&(struct call){.node = a->args[0]}, "POST /v1/folders/%s/%s", folder.id, tasks[a->args[1]]);
}

/* The member keeps its files, and joins again with its ticket. */
static void excuse_conflicts(const struct member *m)
{
    if (!m->lost_index)
        return;
    const json_t *list = json_object_get(
        client_wait(&(struct call){.node = m->node}, "GET /v1/folders/%s/conflicts", folder.id)->json, "conflicts");
    for (size_t i = 0; i < json_array_size(list); i++)
        trees_excuse_draft(text_field(json_array_get(list, i), "original"));
}

static void excuse_notices(const struct member *m, const struct response *status)
{
    const json_t *notices = json_object_get(status->json, "problems");
    for (size_t i = 0; m->lost_index && i < json_array_size(notices); i++)
        if (strstr(text_field(json_array_get(notices, i), "reason"), "lost its deletion"))
            trees_excuse_draft(text_field(json_array_get(notices, i), "path"));
}

static void run_membership(struct action *a)
{
    enum { LEAVE, REJOIN };
    struct member *m = &folder.members[a->args[0]];
    if (!m->ticket)
        return;
    if (a->args[1] == LEAVE && m->lost_index && nodes_is_up(m->node)) /* Leaving ends the notices of a rejoin. */
        excuse_notices(m, client_wait(&(struct call){.node = m->node}, "GET /v1/folders/%s", folder.id));
    folder.lost_index = m->lost_index = true;
    if (a->args[1] == LEAVE)
        client_send(&(struct call){.node = m->node}, "DELETE /v1/folders/%s", folder.id);
    else
        add(m);
}

bool folders_database(char out[DISK_PATH_MAX], unsigned node)
{
    char name[2 * ID_MAX];
    snprintf(name, sizeof name, "data/folders/%s/data.mdb", folder.id);
    nodes_path(out, node, name);
    folder.lost_index = folder.members[node].lost_index = true;
    return access(out, F_OK) == 0;
}

/* ---- Rekeying ---- */

static void run_rekey_folder(struct action *a)
{
    lockout_remove(&lockout, a->args[0]);
}

/* A lost device that knows of its removal must not even sync with the other lost devices. */
static void review_member(struct member *m)
{
    const json_t *report = client_wait(&(struct call){.node = m->node}, "GET /v1/folders/%s/rekey", folder.id)->json;
    lockout_check_report(&lockout, m->node, report);
    if (remains(m))
        m->removed |= lockout_removed(&lockout, report);
    else if (json_is_true(json_object_get(report, "removed")) && !lockout.was_owner_restored)
        m->removed = lockout.lost;
}

/* Looks up which removals each member knows. That decides who may receive the following edits. */
static void review_rekeys(void)
{
    struct member *const end = folder.members + MACHINES_MAX;
    uint64_t remaining = 0, removed_by_all = UINT64_MAX;
    for (struct member *m = folder.members; lockout.has_rekeyed && m < end; m++) {
        if (m->invited && nodes_is_up(m->node))
            review_member(m);
        if (!remains(m))
            continue;
        remaining |= NODE_BIT(m->node);
        removed_by_all &= m->removed;
    }
    /* A lost device could send its edits through a second lost device that is still a member. */
    const uint64_t refused_by = lockout.lost & ~removed_by_all ? 0 : remaining;
    for (const struct member *m = folder.members; m < end; m++)
        if (m->invited)
            trees_set_audience(m->node, m->removed & lockout.lost, remains(m) ? 0 : refused_by);
}

static void run_review(struct action *a)
{
    (void)a;
    review_rekeys();
}

static void run_draft(struct action *a)
{
    const struct member *m = &folder.members[a->args[0]];
    if (m->invited && !m->is_reader)
        trees_draft(m->node);
}

/* ---- Waiting for the state `synced` ---- */

static bool is_reached(const json_t *status, unsigned node)
{
    const json_t *members = json_object_get(status, "members");
    for (size_t i = 0; i < json_array_size(members); i++)
        if (strcmp(text_field(json_array_get(members, i), "id"), nodes_id(node)) == 0)
            return json_is_true(json_object_get(json_array_get(members, i), "reached"));
    return false;
}

static void note_digests(struct member *m)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        m->digests[node] = trees_digest(node);
}

static bool is_unchanged(const struct member *m, unsigned node)
{
    return trees_digest(node) == m->digests[node] && !trees_may_hide_edit(node, m->scanned_at);
}

/* Returns true if the response says `synced`. A tree that has changed during the request proves nothing. */
static bool accept_status(const struct member *m, const struct response *r)
{
    const uint64_t own = trees_digest(m->node);
    if (r->status != 200 || strcmp(text_field(r->json, "state"), "synced") != 0)
        return false;
    if (!is_unchanged(m, m->node))
        return true;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if ((is_reached(r->json, node) || (m->expects_all && folder.members[node].invited && nodes_is_up(node))) &&
            is_unchanged(m, node) && m->digests[node] != own)
            world_fail("synced", "node %u reports that the folder is synced, but %s", m->node,
                       trees_difference(m->node, node));
    trees_note_synced(m->node);
    return true;
}

static void on_status(void *context, const struct response *r)
{
    struct member *m = context;
    const bool is_synced = accept_status(m, r);
    m->is_polling = !is_synced && r->status == 200 && scheduler_now() < m->wait_until;
    if (m->expects_all && !is_synced && !m->is_polling)
        world_fail("folder-state", "the wait on node %u has failed: %s", m->node, text_field(r->json, "detail"));
    if (m->is_polling)
        scheduler_add(&m->poll, scheduler_now() + POLL_INTERVAL);
}

static void poll_status(struct event *e)
{
    struct member *m = GN_CONTAINER_OF(e, struct member, poll);
    note_digests(m);
    client_send(&(struct call){.node = m->node, .on_done = on_status, .context = m}, "GET /v1/folders/%s", folder.id);
}

static void on_scan_started(void *context, const struct response *r)
{
    struct member *m = context;
    m->is_polling = r->status == 200;
    if (m->is_polling)
        poll_status(&m->poll);
}

static void run_await(struct action *a)
{
    struct member *m = &folder.members[a->args[0]];
    m->wait_until = scheduler_now() + WAIT_TIME;
    if (!folder.id[0] || !m->invited || m->is_polling)
        return;
    m->is_polling = true;
    m->expects_all = a->args[1] == 1;
    folder.has_waited_for_all |= m->expects_all;
    m->scanned_at = scheduler_now();
    m->poll.run = poll_status;
    client_send(&(struct call){.node = m->node, .on_done = on_scan_started, .context = m}, "POST /v1/folders/%s/scan",
                folder.id);
}

/* ---- Checks ---- */

/* The edits of a read-only member stay on its machine, as do its conflict copies with damaged bytes. */
static bool has_local_edits(const struct member *m)
{
    return m->is_reader && (trees_was_edited(m->node) || trees_has_damaged_copy(m->node));
}

/* If a user replaces a version that no member has fetched, and the node then loses its index, the path stays
 * unavailable. So does a damaged file whose last good copy a user has overwritten, and a version that only a removed
 * device has. docs/reference/folders.md says that saving a file there ends this state. */
static void replace_unavailable(struct member *m, const json_t *problems)
{
    const bool has_cause = folder.was_restored || folder.lost_index || lockout.has_rekeyed || trees_has_lost_version();
    bool has_saved = false;
    for (size_t i = 0; has_cause && !m->is_reader && i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        if (!strstr(text_field(problem, "reason"), "written by the member"))
            continue;
        m->blocked_since = m->blocked_since ? m->blocked_since : scheduler_now();
        if (scheduler_now() - m->blocked_since < WAIT_TIME)
            return;
        trees_save(m->node, text_field(problem, "path"));
        has_saved = true;
    }
    if (has_saved)
        m->blocked_since = 0;
}

static bool can_be_synced(void)
{
    unsigned members = 0;
    for (const struct member *m = folder.members; m < folder.members + MACHINES_MAX; m++) {
        if (remains(m) && has_local_edits(m))
            return false;
        members += remains(m);
    }
    return members > 1;
}

/* A ticket names only the owner. Without a DHT, a new member learns of the other members only from the owner. */
static bool is_stranded(const struct response *r)
{
    return folder.owner_forgot && nodes_server() == SERVER_NONE &&
           strstr(text_field(r->json, "detail"), "waiting for its first sync");
}

/* Follows the guide's advice for the folder's state. Returns false if the member is not ready yet. */
static bool attend(struct member *m, struct problem *out)
{
    struct member observer = {.node = m->node, .scanned_at = scheduler_now()};
    excuse_conflicts(m);
    if (!m->was_checked && trees_has_damage(m->node))
        m->was_checked =
            client_wait(&(struct call){.node = m->node}, "POST /v1/folders/%s/check", folder.id)->status == 200;
    client_wait(&(struct call){.node = m->node}, "POST /v1/folders/%s/scan", folder.id);
    note_digests(&observer);
    const struct response *r = client_wait(&(struct call){.node = m->node}, "GET /v1/folders/%s", folder.id);
    const char *state = text_field(r->json, "state");
    const bool is_paused = strcmp(state, "paused") == 0, is_missing = strcmp(state, "missing") == 0;
    excuse_notices(m, r);
    if (accept_status(&observer, r))
        return true;
    replace_unavailable(m, json_object_get(r->json, "problems"));
    folder.owner_forgot = folder.owner_forgot || (r->status == 404 && !m->ticket && folder.was_restored);
    if (r->status == 404 && m->ticket)
        add(m);
    else if ((r->status == 404 && folder.was_restored) || is_stranded(r))
        m->invited = false;
    else if (is_paused || (is_missing && folder.was_restored))
        client_send(&(struct call){.node = m->node}, "POST /v1/folders/%s/%s", folder.id,
                    is_paused ? "resume" : "confirm");
    else if (m->is_reader && (lockout.has_rekeyed || (folder.was_restored && can_be_synced())) && !has_local_edits(m) &&
             strcmp(state, "blocked") == 0)
        client_send(&(struct call){.node = m->node, .json = json_object()}, "POST /v1/folders/%s/revert", folder.id);
    else if (r->status == 200 && !is_missing && !can_be_synced())
        return true;
    const json_t *problem = json_array_get(json_object_get(r->json, "problems"), 0);
    return unfulfilled(out, "folder-state", "the folder on node %u has the state '%s': %s %s %s", m->node, state,
                       text_field(r->json, "detail"), text_field(problem, "path"), text_field(problem, "reason"));
}

static bool check_pair(struct problem *out, const struct member *a, const struct member *b)
{
    if (!has_local_edits(a) && !has_local_edits(b) && trees_digest(a->node) != trees_digest(b->node))
        return unfulfilled(out, "equal-trees", "the trees of nodes %u and %u differ: %s", a->node, b->node,
                           trees_difference(a->node, b->node));
    if (!trees_check_deletions(out, b->node))
        return false;
    return (a != b && (a->is_reader || has_local_edits(b))) || trees_check_versions(out, a->node, b->node);
}

/* When the last rekey has settled, every writer saves a file, including the removed ones. */
static bool check_lockout(struct problem *out)
{
    if (folder.drafted_at == 0) {
        review_rekeys();
        for (const struct member *m = folder.members; m < folder.members + MACHINES_MAX; m++) {
            if (m->invited && !remains(m))
                client_wait(&(struct call){.node = m->node}, "POST /v1/folders/%s/resume", folder.id);
            if (m->invited && !m->is_reader)
                trees_draft(m->node);
        }
        folder.drafted_at = scheduler_now();
    }
    if (scheduler_now() - folder.drafted_at < LINGER)
        return unfulfilled(out, "rekey", "the last files are still spreading");
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (lockout_is_lost(&lockout, node))
            trees_check_secrecy(node);
    return true;
}

static bool check_folder(struct problem *out)
{
    const struct member *const end = folder.members + MACHINES_MAX;
    bool is_ready = true;
    for (struct member *m = folder.members; folder.id[0] && !folder.has_waited_for_all && m < end; m++)
        is_ready = (!remains(m) || attend(m, out)) && is_ready;
    if (lockout.has_rekeyed && folder.members[lockout.owner].invited)
        is_ready = lockout_finish(&lockout) ? is_ready && check_lockout(out)
                                            : unfulfilled(out, "rekey", "the owner cannot rekey the folder");
    for (const struct member *a = folder.members; folder.id[0] && is_ready && a < end; a++)
        for (const struct member *b = folder.members; remains(a) && b < end; b++)
            if (remains(b) && !check_pair(out, a, b))
                return false;
    return is_ready;
}

static void note_restore(unsigned node, gn_time_us backup_at)
{
    (void)backup_at;
    folder.was_restored = folder.was_restored || folder.members[node].invited;
    folder.members[node].removed = 0;
    lockout_note_restore(&lockout, node);
}

static const struct verb verbs[] = {
    {"sync", run_sync, {NODE_PARAMETER, {"right", 0, "write|read"}}},
    {"folder", run_folder, {NODE_PARAMETER, {"task", 0, "pause|resume|check"}}},
    {"membership", run_membership, {NODE_PARAMETER, {"task", 0, "leave|rejoin"}}},
    {"await", run_await, {NODE_PARAMETER, {"members", 0, "reached|all"}}},
    {"copy-ticket", run_copy_ticket, {NODE_PARAMETER, {"like", MACHINES_MAX - 1, NULL}, {"as", 0, "sharer|thief"}}},
    {"rekey-folder", run_rekey_folder, {{"without", MACHINES_MAX - 1, NULL}}},
    {"review", run_review, {{.name = NULL}}},
    {"draft", run_draft, {NODE_PARAMETER}},
    {.name = NULL},
};

const struct users folder_users = {.verbs = verbs, .node_restored = note_restore, .check = check_folder};
