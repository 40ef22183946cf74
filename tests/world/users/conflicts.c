/* tests/world/users/conflicts.c - users who update the same keys on several nodes, and then list the conflicts.
 *
 * An update reads a key and writes or deletes it with the condition that its version is unchanged. The value that was
 * read is therefore exactly the value that the update replaced. The updates of a key form a tree, which is known
 * without the version vectors of the nodes. */
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "overlay/spaces/version.h"
#include "sim/world/faults.h"
#include "tests/world/users/spaces.h"

#define SHARED_KEYS 4U
#define UPDATES_MAX 512U

struct update {
    unsigned space, node, key;
    bool uses_batch;
    enum task { PUT, DELETE, READ } task;
    const struct update *parent; /* NULL if the key did not exist. */
    enum { NOT_WRITTEN, MAYBE_WRITTEN, WRITTEN } state;
    gn_time_us sent_at;
    uint64_t version;                 /* 0 if it is unknown, or may change because the node's clock was fast. */
    gn_time_us held_at[MACHINES_MAX]; /* When each node had the update, or 0 if it has since lost its replica. */
    uint64_t listed_on;               /* Bit n is set if node n lists the update as a conflict. */
};

static struct update updates[UPDATES_MAX];
static size_t updates_len;
static gn_time_us damaged_at[MACHINES_MAX]; /* When the node last reported a loss of rows, or 0. */
static gn_time_us skipped_at;               /* When days last passed, or 0. */

/* The value of an update is its index. */
static struct update *update_of(struct gn_slice value, unsigned node)
{
    char text[16] = "";
    if (value.len > 0 && value.len < sizeof text)
        memcpy(text, value.data, value.len);
    const size_t index = strtoul(text, NULL, 10);
    if (!text[0] || index >= updates_len || updates[index].state == NOT_WRITTEN)
        world_fail("value", "node %u returned a value that no update has written", node);
    return &updates[index];
}

static void on_updated(void *context, const struct response *r)
{
    struct update *u = context;
    u->state = r->status == 200 ? WRITTEN : r->status >= 400 && r->status < 499 ? NOT_WRITTEN : MAYBE_WRITTEN;
    if (u->state != WRITTEN)
        return;
    const json_t *version =
        u->uses_batch ? json_array_get(json_object_get(r->json, "versions"), 0) : json_object_get(r->json, "version");
    u->version = (uint64_t)json_integer_value(version);
    if (gn_kv_version_is_ahead(u->version, (uint64_t)machine_wall_clock(NULL).tv_sec * 1000U))
        u->version = 0;
    u->held_at[u->node] = scheduler_now();
}

static bool is_rival(const struct update *u, const struct update *other)
{
    return other != u && other->space == u->space && other->key == u->key && other->state != NOT_WRITTEN;
}

static bool is_held(const struct update *u, unsigned node)
{
    const gn_time_us joined_at = spaces_joined_at(u->space, node);
    return joined_at != 0 && u->held_at[node] >= joined_at;
}

/* A revocation or a long absence can remove an update without a successor. */
static bool may_be_dropped(const struct update *u)
{
    return spaces_revocation(u->space, u->node)->state != NOT_REVOKED || u->sent_at < skipped_at;
}

/* If a key has only one put and its deletion, a node that has had the value and now lacks it holds the deletion. */
static void note_absent_key(const struct update *reader)
{
    struct update *last = NULL;
    size_t count = 0;
    for (struct update *u = updates; u < updates + updates_len; u++) {
        last = is_rival(reader, u) ? u : last;
        count += is_rival(reader, u);
    }
    if (last && count == 2 && last->task == DELETE && is_held(last->parent, reader->node) &&
        !may_be_dropped(last->parent))
        last->held_at[reader->node] = scheduler_now();
}

static void on_read(void *context, const struct response *r)
{
    struct update *u = context;
    char key[16], value[16];
    uint8_t old[32];
    size_t len = 0;
    const json_t *entry = json_array_get(json_object_get(r->json, "entries"), 0);
    const struct gn_slice text = gn_slice_str(text_field(entry, "value_base64"));
    if (r->status != 200 || text.len > sizeof old || gn_base64_decode(old, &len, text) || !nodes_is_up(u->node))
        return;
    struct update *parent = entry ? update_of(gn_slice_of(old, len), u->node) : NULL;
    if (parent)
        parent->held_at[u->node] = scheduler_now();
    else
        note_absent_key(u);
    if (u->task == READ || (u->task == DELETE && !parent))
        return;
    u->parent = parent;
    u->state = MAYBE_WRITTEN;
    u->sent_at = scheduler_now();
    snprintf(key, sizeof key, "shared%u", u->key);
    snprintf(value, sizeof value, "%zu", (size_t)(u - updates));
    const uint64_t version = number_field(entry, "version");
    struct call call = {.node = u->node, .on_done = on_updated, .context = u};
    if (u->uses_batch) {
        json_t *effect = u->task == PUT ? json_string(value) : json_true();
        call.json = json_pack("{s[{sssosI}]}", "operations", "key", key, u->task == PUT ? "value" : "delete", effect,
                              "if_version", (json_int_t)version);
        client_send(&call, "POST /v1/kv/%s", spaces_id(u->space));
        return;
    }
    call.bytes = gn_slice_str(u->task == PUT ? value : "");
    call.if_version = version;
    call.if_absent = !entry;
    client_send(&call, "%s /v1/kv/%s/%s", u->task == PUT ? "PUT" : "DELETE", spaces_id(u->space), key);
}

static void on_conflicts_listed(void *context, const struct response *r)
{
    (void)context;
    (void)r;
}

static void run_update(struct action *a)
{
    if (!spaces_id(a->args[1])[0] || !nodes_is_up(a->args[0]) || updates_len == UPDATES_MAX)
        return;
    struct update *u = &updates[updates_len++];
    *u = (struct update){.node = a->args[0], .space = a->args[1], .key = a->args[2], .uses_batch = a->args[3]};
    u->task = (enum task)a->args[4];
    /* A monitoring job lists the conflicts, which must not allow the update to remove one. */
    client_send(&(struct call){.node = u->node, .on_done = on_conflicts_listed}, "GET /v1/spaces/%s/conflicts",
                spaces_id(u->space));
    client_send(&(struct call){.node = u->node, .on_done = on_read, .context = u},
                "GET /v1/spaces/%s/entries?prefix=shared%u", spaces_id(u->space), u->key);
}

/* All nodes are switched off while the days pass. */
static void run_skip(struct action *a)
{
    bool was_up[MACHINES_MAX];
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        was_up[node] = nodes_is_up(node);
        faults_crash(node);
    }
    machine_skip_days(a->args[0]);
    skipped_at = scheduler_now();
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (was_up[node])
            faults_start(node);
}

/* ---- Checks ---- */

static bool descends_from(const struct update *u, const struct update *ancestor)
{
    while (u && u != ancestor)
        u = u->parent;
    return u != NULL;
}

static bool is_concurrent(const struct update *u, const struct update *other)
{
    return is_rival(u, other) && !descends_from(other, u) && !descends_from(u, other);
}

/* An update is resolved if the current value is based on it, unless its node has written on top of it, because a
 * version vector has only the last version of an author. A revocation also lists the update that a dropped one
 * replaced. */
static bool may_be_listed(const struct update *u, const struct update *current)
{
    for (const struct update *at = current; at && (at == u || at->node != u->node); at = at->parent)
        if (at == u)
            return false;
    for (const struct update *other = updates; other < updates + updates_len; other++)
        if (is_concurrent(u, other) ||
            (other->parent == u && spaces_revocation(u->space, other->node)->state != NOT_REVOKED))
            return true;
    return may_be_dropped(u);
}

/* Returns true if `other` explains why `u` is neither the current value nor a conflict. */
static bool accounts_for(const struct update *other, const struct update *u)
{
    const bool may_win = other->version == 0 || other->version >= u->version;
    if (other->parent == u)
        return true;
    /* A read does not show which deletion it has found, and two deletions do not conflict. */
    if (u->task == DELETE && may_win && (other->task == DELETE || (!other->parent && other->sent_at >= u->sent_at)))
        return true;
    /* The 30 days of the conflict or of the tombstone have passed. */
    return may_win && is_concurrent(u, other) && u->sent_at < skipped_at &&
           (other->sent_at < skipped_at || u->task == DELETE);
}

/* No user dismisses a conflict, so a conflict must survive all listings and all later updates. */
static bool is_lost(const struct update *u, const struct update *current)
{
    bool has_copy = false;
    if (u == current || (u->task == DELETE && !current) || spaces_revocation(u->space, u->node)->erase)
        return false;
    for (const struct update *other = updates; other < updates + updates_len; other++)
        if (is_rival(u, other) && accounts_for(other, u))
            return false;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        has_copy |= is_held(u, node);
    return is_held(u, u->node) ? !(u->listed_on >> u->node & 1U) : has_copy && !u->listed_on;
}

static bool read_conflicts(struct problem *out, unsigned space, unsigned node, unsigned key,
                           const struct update *current)
{
    const struct response *r =
        client_wait(&(struct call){.node = node}, "GET /v1/spaces/%s/conflicts?key=shared%u", spaces_id(space), key);
    const json_t *conflicts = json_object_get(r->json, "conflicts");
    for (size_t i = 0; i < json_array_size(conflicts); i++) {
        const json_t *conflict = json_array_get(conflicts, i);
        uint8_t value[32];
        size_t len = 0;
        if (json_is_true(json_object_get(conflict, "deleted"))) {
            for (struct update *u = updates; u < updates + updates_len; u++)
                if (u->task == DELETE && (u->version == 0 || number_field(conflict, "version") == u->version))
                    u->listed_on |= UINT64_C(1) << node;
            continue;
        }
        const struct gn_slice text = gn_slice_str(text_field(conflict, "value_base64"));
        if (text.len > sizeof value || gn_base64_decode(value, &len, text))
            world_fail("value", "node %u lists a conflict with an invalid value", node);
        struct update *u = update_of(gn_slice_of(value, len), node);
        u->listed_on |= UINT64_C(1) << node;
        if (u->space != space || u->key != key ||
            !(may_be_listed(u, current) || (u != current && u->sent_at < damaged_at[node])))
            return unfulfilled(out, "false-conflict", "node %u lists update %td of node %u", node, u - updates,
                               u->node);
    }
    return true;
}

static bool check_update(struct problem *out, const struct update *u, const struct update *current)
{
    const struct revocation *r = spaces_revocation(u->space, u->node);
    if (is_lost(u, current))
        return unfulfilled(out, "silent-conflict", "update %td of node %u has lost, but is not listed", u - updates,
                           u->node);
    if (u == current && r->state == REVOKED && u->version > r->latest)
        return unfulfilled(out, "revocation", "update %td of node %u is dated after its revocation", u - updates,
                           u->node);
    if (u != current && descends_from(u, current) && is_held(u, u->node) && r->state == NOT_REVOKED &&
        !(may_be_dropped(u) && u->listed_on))
        return unfulfilled(out, "undone-write",
                           "update %td has returned, although update %td of node %u had replaced it", current - updates,
                           u - updates, u->node);
    return true;
}

/* The replicas are already equal, so any member has the current value. */
static bool check_key(struct problem *out, unsigned space, unsigned key)
{
    const struct update *current = NULL;
    for (struct update *u = updates; u < updates + updates_len; u++)
        u->listed_on = 0;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        if (spaces_joined_at(space, node) == 0)
            continue;
        const struct response *r =
            client_wait(&(struct call){.node = node}, "GET /v1/kv/%s/shared%u", spaces_id(space), key);
        current = r->status == 200 ? update_of(r->body, node) : NULL;
        if (!read_conflicts(out, space, node, key, current))
            return false;
    }
    for (const struct update *u = updates; u < updates + updates_len; u++)
        if (u->space == space && u->key == key && u->state == WRITTEN && !check_update(out, u, current))
            return false;
    return true;
}

static bool check_conflicts(struct problem *out)
{
    for (unsigned space = 0; space < SPACES_MAX && updates_len > 0; space++)
        for (unsigned key = 0; key < SHARED_KEYS; key++)
            if (!check_key(out, space, key))
                return false;
    return true;
}

static void forget_updates(unsigned node, gn_time_us backup_at)
{
    if (backup_at == 0) /* damage.c reports a loss as a restore without a backup. */
        damaged_at[node] = scheduler_now();
    for (struct update *u = updates; u < updates + updates_len; u++)
        if (u->held_at[node] >= backup_at)
            u->held_at[node] = 0;
}

static const struct verb verbs[] = {
    {"update",
     run_update,
     {NODE_PARAMETER,
      SPACE_PARAMETER,
      {"key", SHARED_KEYS - 1, NULL},
      {"batch", 0, "no|yes"},
      {"task", 0, "put|delete|read"}}},
    {"skip", run_skip, {{"days", 400, NULL}}},
    {.name = NULL},
};

const struct users conflict_users = {.verbs = verbs, .node_restored = forget_updates, .check = check_conflicts};
