/* tests/world/users/rekeying.c - a team whose owner locks lost devices out of a space, while all of them keep writing.
 *
 * A write either has a key of its own, which nothing else may replace, or one of a few contested keys. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/world/faults.h"
#include "tests/world/users/lockout.h"
#include "tests/world/users/users.h"

#define WRITES_MAX 512U
#define CONTESTED_MAX 2U
#define ID_MAX 64U
#define LINGER GN_SECONDS(20) /* Time for which the last secrets could still reach a removed device. */

struct teammate {
    char *ticket;
    bool can_write, has_joined;
    bool has_written_lastly; /* The final write has been sent. */
};

struct team_write {
    unsigned node;
    unsigned contested; /* The number of the contested key, or 0. */
    gn_time_us at;
    uint64_t version;      /* Not 0 if the write was acknowledged, and no restore has forgotten it. */
    uint64_t held_by;      /* The nodes that have had the write, and have not been restored since. */
    bool is_late;          /* The writer had already been locked out. */
    uint64_t hidden_from;  /* The nodes of whose removal the writer knew. */
    uint64_t after_notice; /* The lost nodes that knew of their own removal, and have not been restored since. */
};

static struct {
    char id[ID_MAX];
    struct teammate mates[MACHINES_MAX];
    struct team_write writes[WRITES_MAX];
    size_t writes_len;
    uint64_t notified; /* The value of `after_notice` for the next write. */
    gn_time_us settled_at;
} team;

static struct lockout lockout = {.collection = "spaces", .id = team.id};

/* ---- Joining ---- */

static void on_team_joined(void *context, const struct response *r)
{
    (void)context;
    if (r->status != 201)
        return;
    snprintf(team.id, ID_MAX, "%s", text_field(r->json, "id"));
    team.mates[r->node].has_joined = true;
}

static void run_found(struct action *a)
{
    if (lockout.invited || !nodes_is_up(a->args[0]))
        return;
    lockout.owner = a->args[0];
    lockout.invited = NODE_BIT(lockout.owner);
    team.mates[lockout.owner].can_write = true;
    json_t *body = json_pack("{sb}", "sealed", a->args[1]);
    client_send(&(struct call){.node = lockout.owner, .json = body, .on_done = on_team_joined}, "POST /v1/spaces");
}

static void use_ticket(struct teammate *m, const char *ticket)
{
    m->ticket = strdup(ticket);
    client_send(&(struct call){.node = (unsigned)(m - team.mates),
                               .json = json_pack("{ss}", "ticket", ticket),
                               .on_done = on_team_joined},
                "POST /v1/spaces");
}

static void on_team_ticket(void *context, const struct response *r)
{
    if (r->status == 201)
        use_ticket(context, text_field(r->json, "ticket"));
}

/* A node joins with a new ticket, or with the ticket of the node `like`. Only a thief joins after a rekey. */
static void run_enrol(struct action *a)
{
    struct teammate *m = &team.mates[a->args[0]];
    const struct teammate *like = &team.mates[a->args[2]];
    const bool is_thief = a->args[1] == 3, copies = a->args[1] >= 2;
    if (!team.id[0] || (lockout.invited & NODE_BIT(a->args[0])) || !nodes_is_up(a->args[0]) ||
        (copies && !like->ticket) || (lockout.has_rekeyed && !is_thief))
        return;
    *m = (struct teammate){.can_write = copies ? like->can_write : a->args[1] == 0};
    lockout.invited |= NODE_BIT(a->args[0]);
    lockout.lost |= is_thief ? NODE_BIT(a->args[0]) : 0;
    if (copies) {
        use_ticket(m, like->ticket);
        return;
    }
    json_t *body = json_pack("{ss}", "right", m->can_write ? "write" : "read");
    client_send(&(struct call){.node = lockout.owner, .json = body, .on_done = on_team_ticket, .context = m},
                "POST /v1/spaces/%s/tickets", team.id);
}

static void run_rekey(struct action *a)
{
    lockout_remove(&lockout, a->args[0]);
}

/* ---- Forgetting and replacing members ---- */

/* Returns NULL if the node is not running. The report is valid until the next call of client_wait. */
static const json_t *read_report(unsigned node)
{
    const struct response *r = team.id[0] && nodes_is_up(node)
                                   ? client_wait(&(struct call){.node = node}, "GET /v1/spaces/%s/rekey", team.id)
                                   : NULL;
    return r && r->status == 200 ? r->json : NULL;
}

static void run_forget(struct action *a)
{
    const unsigned node = a->args[0], member = a->args[1];
    if (!lockout_state(read_report(node), member))
        return;
    client_wait(&(struct call){.node = node}, "DELETE /v1/spaces/%s/members/%s", team.id, nodes_id(member));
    const json_t *report = read_report(node);
    if (report && !lockout_state(report, member))
        world_fail("removal-lasts", "node %u no longer knows that the forgotten node %u had the key", node, member);
}

/* Lets the node join with a ticket that no thief copies. */
static void join_again(unsigned node, unsigned issuer)
{
    json_t *body = json_pack("{ss}", "right", issuer == lockout.owner ? "write" : "read");
    const struct response *r =
        client_wait(&(struct call){.node = issuer, .json = body}, "POST /v1/spaces/%s/tickets", team.id);
    if (r->status == 201)
        client_send(&(struct call){.node = node,
                                   .json = json_pack("{ss}", "ticket", text_field(r->json, "ticket")),
                                   .on_done = on_team_joined},
                    "POST /v1/spaces");
}

/* A member that knows of the removal gives the removed device a new ticket, which must not readmit that device. */
static void run_reinvite(struct action *a)
{
    const unsigned node = a->args[0], issuer = a->args[1];
    if (lockout.named_in[node] > 0 && !lockout.was_owner_restored && read_report(node) &&
        number_field(read_report(issuer), "epoch") >= lockout.named_in[node])
        join_again(node, issuer);
}

/* A new machine restores the backup of a removed device under a new identity, and joins. */
static void run_substitute(struct action *a)
{
    const unsigned node = a->args[0], lost = a->args[1];
    if (lockout.named_in[lost] == 0 || (lockout.invited & NODE_BIT(node)) || lockout.is_rekeying ||
        lockout.was_owner_restored || !read_report(lockout.owner) || !faults_restore(node, lost))
        return;
    lockout.invited |= NODE_BIT(node);
    lockout.locked_in[node] = 0;
    team.mates[node].can_write = true;
    join_again(node, lockout.owner);
}

/* ---- Writing ---- */

static void name_key(char out[ID_MAX], const struct team_write *w)
{
    snprintf(out, ID_MAX, "%s%u", w->contested ? "c" : "w", w->contested ? w->contested : (unsigned)(w - team.writes));
}

static void on_team_written(void *context, const struct response *r)
{
    struct team_write *w = context;
    w->version = r->status == 200 ? number_field(r->json, "version") : 0;
    w->at = scheduler_now();
}

/* The writer first looks up which rekeys its node knows. */
static void on_state_known(void *context, const struct response *r)
{
    struct team_write *w = context;
    char key[ID_MAX], value[ID_MAX];
    if (r->status != 200)
        return;
    lockout_check_report(&lockout, w->node, r->json);
    if (json_is_true(json_object_get(r->json, "removed")) && !lockout.was_owner_restored)
        team.notified |= NODE_BIT(w->node) & lockout.lost;
    w->after_notice = team.notified;
    w->hidden_from = lockout_removed(&lockout, r->json);
    w->is_late = lockout.locked_in[w->node] > 0;
    name_key(key, w);
    snprintf(value, sizeof value, "%u", (unsigned)(w - team.writes));
    client_send(&(struct call){.node = w->node, .bytes = gn_slice_str(value), .on_done = on_team_written, .context = w},
                "PUT /v1/kv/%s/%s", team.id, key);
}

static void on_team_keys_listed(void *context, const struct response *r)
{
    const json_t *entries = json_object_get(r->json, "entries");
    (void)context;
    for (size_t i = 0; i < json_array_size(entries); i++)
        team.writes[strtoul(text_field(json_array_get(entries, i), "key") + 1, NULL, 10) % WRITES_MAX].held_by |=
            NODE_BIT(r->node);
}

static void write_for_team(unsigned node, unsigned contested)
{
    if (!team.mates[node].has_joined || !nodes_is_up(node) || team.writes_len == WRITES_MAX)
        return;
    struct team_write *w = &team.writes[team.writes_len++];
    *w = (struct team_write){.node = node, .contested = contested};
    client_send(&(struct call){.node = node, .on_done = on_team_keys_listed}, "GET /v1/kv/%s?prefix=w", team.id);
    client_send(&(struct call){.node = node, .on_done = on_state_known, .context = w}, "GET /v1/spaces/%s/rekey",
                team.id);
}

static void run_contribute(struct action *a)
{
    write_for_team(a->args[0], a->args[1]);
}

/* ---- Checks ---- */

/* Returns the write that the node stores under the key of `w`, or NULL. */
static const struct team_write *read_back(unsigned node, const struct team_write *w)
{
    char key[ID_MAX], text[ID_MAX];
    name_key(key, w);
    const struct response *r = client_wait(&(struct call){.node = node}, "GET /v1/kv/%s/%s", team.id, key);
    if (r->status != 200)
        return NULL;
    snprintf(text, sizeof text, "%.*s", (int)r->body.len, (const char *)r->body.data);
    return &team.writes[strtoul(text, NULL, 10) % WRITES_MAX];
}

static void check_secrecy(unsigned node)
{
    for (const struct team_write *w = team.writes; w < team.writes + team.writes_len; w++) {
        if ((w->hidden_from & NODE_BIT(node)) && w->node != node && read_back(node, w) == w)
            world_fail("rekey-secret", "node %u has write %u, which node %u made after it had learned of the removal",
                       node, (unsigned)(w - team.writes), w->node);
        if ((w->after_notice & NODE_BIT(node)) && w->node != node && read_back(node, w) == w)
            world_fail("old-key", "node %u has received write %u after it had learned of the rekey", node,
                       (unsigned)(w - team.writes));
    }
}

static bool lists_conflict(unsigned node, const struct team_write *w)
{
    char key[ID_MAX];
    name_key(key, w);
    const struct response *r =
        client_wait(&(struct call){.node = node}, "GET /v1/spaces/%s/conflicts?key=%s", team.id, key);
    return json_array_size(json_object_get(r->json, "conflicts")) > 0;
}

static bool check_team_writes(unsigned node, struct problem *out)
{
    for (const struct team_write *w = team.writes; w < team.writes + team.writes_len; w++) {
        const bool must_stay = w->version > 0 && !lockout_is_lost(&lockout, w->node);
        const bool must_vanish = w->is_late && !lockout.was_owner_restored;
        const struct team_write *found = must_stay || must_vanish ? read_back(node, w) : NULL;
        if ((w->held_by & NODE_BIT(node)) && !read_back(node, w) && !lists_conflict(node, w))
            return unfulfilled(out, "silent-conflict", "node %u has dropped write %u without listing it", node,
                               (unsigned)(w - team.writes));
        if (must_vanish && found == w)
            return unfulfilled(out, "rekey-write", "node %u has write %u, which node %u made after its removal", node,
                               (unsigned)(w - team.writes), w->node);
        if (must_stay && (!found || (found->version > 0 && found->version < w->version)))
            return unfulfilled(out, "rekey-durability", "node %u lacks the acknowledged write %u of node %u", node,
                               (unsigned)(w - team.writes), w->node);
    }
    return true;
}

/* Returns false if the node has forgotten the space in a restore. */
static bool is_in_team(unsigned node)
{
    return team.mates[node].has_joined &&
           client_wait(&(struct call){.node = node}, "GET /v1/spaces/%s/rekey", team.id)->status == 200;
}

static bool check_remaining(unsigned node, struct problem *out)
{
    struct teammate *m = &team.mates[node];
    lockout_check_report(&lockout, node, read_report(node));
    if (!check_team_writes(node, out))
        return false;
    if (!m->can_write || m->has_written_lastly)
        return true;
    if (client_wait(&(struct call){.node = node}, "PUT /v1/kv/%s/probe", team.id)->status != 200)
        return unfulfilled(out, "rekey-rights", "node %u can no longer write", node);
    m->has_written_lastly = true;
    write_for_team(node, 0);
    team.settled_at = scheduler_now();
    return true;
}

static bool check_team(struct problem *out)
{
    if (!team.id[0] || !is_in_team(lockout.owner))
        return true;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (lockout_is_lost(&lockout, node) && is_in_team(node))
            check_secrecy(node);
    if (!lockout_finish(&lockout))
        return unfulfilled(out, "rekey", "the owner cannot rekey");
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (!lockout_is_lost(&lockout, node) && is_in_team(node) && !check_remaining(node, out))
            return false;
    return scheduler_now() - team.settled_at >= LINGER ||
           unfulfilled(out, "rekey", "the last writes are still spreading");
}

static void forget_team_writes(unsigned node, gn_time_us backup_at)
{
    lockout_note_restore(&lockout, node);
    team.notified &= ~NODE_BIT(node);
    for (struct team_write *w = team.writes; w < team.writes + team.writes_len; w++) {
        w->held_by &= ~NODE_BIT(node);
        w->after_notice &= ~NODE_BIT(node);
        if (w->node == node && w->at >= backup_at)
            w->version = 0;
    }
}

static const struct verb verbs[] = {
    {"found", run_found, {NODE_PARAMETER, {"sealed", 0, "no|yes"}}},
    {"enrol", run_enrol, {NODE_PARAMETER, {"as", 0, "writer|reader|sharer|thief"}, {"like", MACHINES_MAX - 1, NULL}}},
    {"contribute", run_contribute, {NODE_PARAMETER, {"contested", CONTESTED_MAX, NULL}}},
    {"rekey", run_rekey, {{"without", MACHINES_MAX - 1, NULL}}},
    {"forget", run_forget, {NODE_PARAMETER, {"member", MACHINES_MAX - 1, NULL}}},
    {"reinvite", run_reinvite, {NODE_PARAMETER, {"by", MACHINES_MAX - 1, NULL}}},
    {"substitute", run_substitute, {NODE_PARAMETER, {"for", MACHINES_MAX - 1, NULL}}},
    {.name = NULL},
};

const struct users rekeying_users = {.verbs = verbs, .node_restored = forget_team_writes, .check = check_team};
