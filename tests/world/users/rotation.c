/* tests/world/users/rotation.c - users who rotate the network key, and pair the members that were left behind. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "node/rotation/key_history.h"
#include "tests/world/users/users.h"

#define ROTATIONS_MAX 16U
#define NOBODY MACHINES_MAX

struct rotation {
    unsigned sender, without;
    json_t *recipients;
    struct gn_id key; /* The digest of the new key, or zero unless the rotation has succeeded. */
    bool has_confirmed[MACHINES_MAX];
};

static struct rotation rotations[ROTATIONS_MAX];
static size_t rotations_len;
static bool was_restored[MACHINES_MAX];

static void load_history(struct gn_key_history *out, unsigned node)
{
    char folder[DISK_PATH_MAX], why[GN_WHY_MAX];
    nodes_path(folder, node, "data");
    if (gn_key_history_load(out, why, folder))
        world_fail("key-saved", "node %u: %s", node, why);
}

static bool has_had_key(unsigned node, const struct gn_id *key)
{
    struct gn_key_history h;
    load_history(&h, node);
    return gn_id_eq(&h.current, key) || gn_key_set_has(&h.retired, key);
}

static void run_introduce(struct action *a)
{
    for (unsigned peer = 0; peer < MACHINES_MAX; peer++)
        if (peer != a->args[0] && nodes_was_started(peer))
            client_send(
                &(struct call){.node = a->args[0], .json = json_pack("{ssss}", "kind", "peer", "id", nodes_id(peer))},
                "PUT /v1/names/node%u", peer);
}

static void send_rotation(struct rotation *r, bool dry_run, void (*on_done)(void *, const struct response *))
{
    json_t *without = r->without == NOBODY ? json_array() : json_pack("[s]", nodes_id(r->without));
    json_t *body =
        json_pack("{sosOsbsb}", "without", without, "recipients", r->recipients, "dry_run", dry_run, "force", 1);
    client_send(&(struct call){.node = r->sender, .json = body, .on_done = on_done, .context = r},
                "POST /v1/network/rotate-key");
}

static void on_planned(void *context, const struct response *response)
{
    const struct rotation *r = context;
    const json_t *members = json_object_get(response->json, "members");
    for (size_t i = 0; i < json_array_size(members); i++)
        if (strcmp(text_field(json_array_get(members, i), "state"), "ready") == 0)
            json_array_append(r->recipients, json_object_get(json_array_get(members, i), "id"));
}

static void run_plan_rotation(struct action *a)
{
    const unsigned without = a->args[1];
    if (rotations_len == ROTATIONS_MAX)
        return;
    struct rotation *r = &rotations[rotations_len++];
    *r = (struct rotation){.sender = a->args[0],
                           .without = without != a->args[0] && nodes_was_started(without) ? without : NOBODY,
                           .recipients = json_array()};
    send_rotation(r, true, on_planned);
}

static void on_rotated(void *context, const struct response *response)
{
    struct rotation *r = context;
    struct gn_key_history h;
    const json_t *members = json_object_get(response->json, "members");
    if (response->status != 200 || was_restored[r->sender])
        return;
    load_history(&h, r->sender);
    r->key = h.current;
    r->has_confirmed[r->sender] = true;
    for (size_t i = 0; i < json_array_size(members); i++)
        world_trace("rotation result: %.8s %s", text_field(json_array_get(members, i), "id"),
                    text_field(json_array_get(members, i), "state"));
    for (size_t i = 0; i < json_array_size(members); i++)
        for (unsigned node = 0; node < MACHINES_MAX; node++)
            if (strcmp(text_field(json_array_get(members, i), "id"), nodes_id(node)) == 0)
                r->has_confirmed[node] = strcmp(text_field(json_array_get(members, i), "state"), "saved") == 0;
}

/* Confirms the node's latest plan. */
static void run_rotate(struct action *a)
{
    for (size_t i = rotations_len; i-- > 0;) {
        if (rotations[i].sender == a->args[0]) {
            send_rotation(&rotations[i], false, on_rotated);
            return;
        }
    }
}

/* ---- Checks ---- */

static void check_rotation(const struct rotation *r)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (r->has_confirmed[node] && !was_restored[node] && !has_had_key(node, &r->key))
            world_fail("key-saved", "node %u has lost the key that it confirmed to node %u", node, r->sender);
    if (r->without != NOBODY && has_had_key(r->without, &r->key))
        world_fail("key-secret", "node %u has the key of the rotation that removed it", r->without);
}

/* Gives the key of node `from` to each node that has another key, as `pair` would. */
static void pair_stragglers(unsigned from)
{
    const struct gn_id key = nodes_key_digest(from);
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        if (!nodes_is_running(node))
            continue;
        const struct gn_id own = nodes_key_digest(node);
        if (gn_id_eq(&own, &key))
            continue;
        world_trace("== node %u pairs with node %u", node, from);
        nodes_crash(node);
        nodes_copy_key(node, from);
        nodes_start(node);
    }
}

/* Every node must restart with the key that it has saved. The check of the network then connects all nodes. */
static bool check_rotations(struct problem *out)
{
    struct gn_key_history h;
    unsigned leader = NOBODY;
    if (rotations_len == 0)
        return true;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        if (!nodes_was_started(node))
            continue;
        if (!nodes_is_up(node))
            return unfulfilled(out, "key-used", "node %u has not restarted", node);
        const struct gn_id in_use = nodes_key_digest(node);
        load_history(&h, node);
        if (!gn_id_is_zero(&h.current) && !gn_id_eq(&h.current, &in_use))
            return unfulfilled(out, "key-used", "node %u does not use the key that it has saved", node);
        leader = leader == NOBODY ? node : leader;
    }
    for (const struct rotation *r = rotations; r < rotations + rotations_len; r++) {
        if (gn_id_is_zero(&r->key))
            continue;
        check_rotation(r);
        leader = r->sender;
    }
    pair_stragglers(leader);
    return true;
}

static void note_restore(unsigned node, gn_time_us backup_at)
{
    (void)backup_at;
    was_restored[node] = true;
}

static const struct verb verbs[] = {
    {"introduce", run_introduce, {NODE_PARAMETER}},
    {"plan-rotation", run_plan_rotation, {NODE_PARAMETER, {"without", MACHINES_MAX - 1, NULL}}},
    {"rotate", run_rotate, {NODE_PARAMETER}},
    {.name = NULL},
};

const struct users rotation_users = {.verbs = verbs, .node_restored = note_restore, .check = check_rotations};
