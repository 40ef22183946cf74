/* tests/world/users/power.c - a user who writes to a space, while the power is cut at every write to the disk.
 *
 * At each write, each sync and each acknowledgement, several images of the node's store are opened and compared with
 * the acknowledged batches. Some of these images also replace the node's own files.
 */
#include "sim/world/system/power.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "sim/world/faults.h"
#include "storage/spaces/lmdb_repair.h"
#include "tests/world/users/users.h"

#define POWER_KEYS 24U
#define KEY_PREFIX "power/"
#define VALUE_PREFIX "batch "
#define VALUE_MAX 3000U
#define CHECKPOINT_WAIT GN_SECONDS(6)
#define STEADY_BATCHES 10U /* The last batches leave no pause for a checkpoint, which then runs in the background. */
#define STEADY_INTERVAL GN_MS(833)

/* The number of the batch that has written each key, or 0 if the key is absent. */
struct state {
    unsigned batch[POWER_KEYS];
};

static struct {
    unsigned node;
    char space[GN_ID_TEXT_LEN + 1], folder[DISK_PATH_MAX], image[DISK_PATH_MAX];
    struct gn_rng rng;
    struct state acknowledged, requested;
    unsigned cuts;
} user;

/* ---- Checking an image ---- */

struct reading {
    struct state state;
    struct gn_set_sum sum;
};

static unsigned number_after(struct gn_slice text, const char *prefix)
{
    const uint8_t *at = memmem(text.data, text.len, prefix, strlen(prefix));
    unsigned number = 0;
    for (at = at ? at + strlen(prefix) : NULL; at && at < text.data + text.len && *at >= '0' && *at <= '9'; at++)
        number = number * 10U + (unsigned)(*at - '0');
    return number;
}

static bool read_key(void *data, const struct gn_space_entry *e)
{
    struct reading *r = data;
    const unsigned key = number_after(e->key, KEY_PREFIX);
    if (key > 0 && key <= POWER_KEYS)
        r->state.batch[key - 1U] = number_after(e->bytes, VALUE_PREFIX);
    gn_set_sum_add(&r->sum, &e->hash);
    return true;
}

static void read_space(struct reading *r, struct gn_space_store *db, uint32_t space)
{
    static const uint8_t everything[GN_SPACE_PLACE];
    struct gn_set_sum sums[16], stored = {0};
    r->sum = stored;
    if (gn_lmdb_space_changes(db, space, 0, read_key, r) || gn_lmdb_space_sums(db, sums, space, everything, 0))
        world_fail("power-cut", "the store is unreadable after cut %u: %s", user.cuts, gn_lmdb_space_error(db));
    for (size_t i = 0; i < 16; i++)
        gn_set_sum_join(&stored, &sums[i]);
    if (!gn_set_sum_eq(&stored, &r->sum))
        world_fail("power-cut", "the sums differ from the entries after cut %u", user.cuts);
}

static void check_state(const struct state *found)
{
    if (memcmp(found, &user.requested, sizeof *found) == 0)
        return;
    for (unsigned key = 0; key < POWER_KEYS; key++)
        if (found->batch[key] != user.acknowledged.batch[key])
            world_fail("power-cut", "after cut %u, key %u of node %u is from batch %u, but batch %u was acknowledged",
                       user.cuts, key + 1U, user.node, found->batch[key], user.acknowledged.batch[key]);
}

static void check_images(void)
{
    const struct gn_lmdb_store_options options = {.path = user.image, .no_sync = true};
    for (enum power_survivors survivors = 0; survivors < POWER_VARIANTS; survivors++) {
        char why[GN_LMDB_STORE_WHY_MAX];
        struct gn_space_store *db = NULL;
        struct reading r = {0};
        bool repaired = false;
        user.cuts++;
        power_write_image(user.image, survivors);
        if (gn_lmdb_repair_open(&db, &repaired, why, gn_alloc_default(), &options))
            world_fail("power-cut", "the store does not open after cut %u: %s", user.cuts, why);
        if (repaired)
            world_fail("power-cut", "the store is damaged after cut %u", user.cuts);
        for (uint32_t space = 0; gn_lmdb_space_number(db, &space, space) == GN_OK;)
            read_space(&r, db, space);
        gn_lmdb_space_close(db);
        check_state(&r.state);
    }
}

/* ---- Writing ---- */

static json_t *next_operation(unsigned key, unsigned batch)
{
    char name[32], value[VALUE_MAX + 32U];
    const bool deletes = user.requested.batch[key] != 0 && gn_rng_below(&user.rng, 5) == 0;
    const int padding = (int)gn_rng_below(&user.rng, gn_rng_below(&user.rng, 3) == 0 ? VALUE_MAX : 20);
    snprintf(name, sizeof name, KEY_PREFIX "%u", key + 1U);
    snprintf(value, sizeof value, VALUE_PREFIX "%u.%*s", batch, padding, "");
    user.requested.batch[key] = deletes ? 0 : batch;
    return deletes ? json_pack("{s:s,s:b}", "key", name, "delete", 1)
                   : json_pack("{s:s,s:s}", "key", name, "value", value);
}

static void write_batch(unsigned batch)
{
    json_t *operations = json_array();
    const unsigned first = (unsigned)gn_rng_below(&user.rng, POWER_KEYS);
    for (unsigned i = 0, len = 1U + (unsigned)gn_rng_below(&user.rng, 5); i < len; i++)
        json_array_append_new(operations, next_operation((first + i) % POWER_KEYS, batch));
    const struct call call = {.node = user.node, .json = json_pack("{s:o}", "operations", operations)};
    const unsigned status = client_wait(&call, "POST /v1/kv/%s", user.space)->status;
    if (status != 200)
        world_fail("power-cut", "node %u refused batch %u with status %u", user.node, batch, status);
    user.acknowledged = user.requested;
    check_images();
}

static void check_node(void)
{
    struct state found;
    for (unsigned key = 0; key < POWER_KEYS; key++) {
        const struct response *r =
            client_wait(&(struct call){.node = user.node}, "GET /v1/kv/%s/" KEY_PREFIX "%u", user.space, key + 1U);
        found.batch[key] = r->status == 200 ? number_after(r->body, VALUE_PREFIX) : 0;
    }
    check_state(&found);
}

/* The interruptions make the node write outside of a batch, for a checkpoint or for the recovery after a crash. */
static void interrupt_node(unsigned turn)
{
    enum { PAUSE, CUT, STOP, KILL, INTERRUPTIONS };
    const unsigned kind = turn % INTERRUPTIONS;
    if (kind == STOP)
        faults_stop(user.node);
    if (kind == STOP || kind == PAUSE)
        scheduler_run_until(scheduler_now() + CHECKPOINT_WAIT);
    else
        faults_crash(user.node);
    if (kind == CUT)
        power_write_image(user.folder, POWER_HALF);
    if (kind != PAUSE)
        faults_start(user.node);
    check_node();
}

static void run_power_cuts(struct action *a)
{
    if (user.space[0] || !nodes_is_up(a->args[0]))
        return;
    user.node = a->args[0];
    const struct call create = {.node = user.node, .json = json_pack("{s:b}", "sealed", 0)};
    const struct response *r = client_wait(&create, "POST /v1/spaces");
    if (r->status != 201)
        world_fail("power-cut", "node %u did not create a space: status %u", user.node, r->status);
    snprintf(user.space, sizeof user.space, "%s", text_field(r->json, "id"));
    const uint64_t seed = gn_load_u64((const uint8_t *)user.space);
    gn_rng_init_test(&user.rng, seed, 1);
    nodes_path(user.folder, user.node, "data/spaces");
    nodes_path(user.image, user.node, "image");
    power_follow(user.folder, seed, check_images);
    for (unsigned batch = 1; batch <= a->args[1]; batch++) {
        write_batch(batch);
        if (batch % 5U == 0)
            interrupt_node(batch / 5U);
    }
    for (unsigned i = 1; i <= STEADY_BATCHES; i++) {
        write_batch(a->args[1] + i);
        scheduler_run_until(scheduler_now() + STEADY_INTERVAL);
    }
    power_unfollow();
    world_trace("checked %u power cuts", user.cuts);
}

static const struct verb verbs[] = {
    {"power-cuts", run_power_cuts, {NODE_PARAMETER, {"batches", 10000, NULL}}},
    {.name = NULL},
};

const struct users power_users = {.verbs = verbs};
