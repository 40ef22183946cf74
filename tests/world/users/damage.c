/* tests/world/users/damage.c - a disk that changes bits in the files of a node's replicas.
 *
 * A trial repair of a copy shows whether the node will report a loss. Only then do the other users stop counting on
 * the node's copies of their writes, so an unreported loss violates their invariants.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_file.h"
#include "sim/world/faults.h"
#include "storage/spaces/lmdb_repair.h"
#include "tests/world/users/spaces.h"
#include "tests/world/users/trees.h"

#define ATTEMPTS_MAX 30U
#define BITS_MAX 16U

enum flip_outcome { UNNOTICED, REPAIRED, REPORTED_LOSS, NEEDS_USER };

static const char *const file_names[] = {"data.mdb", "log", "receipt"};
static bool has_flipped;

/* Most zero bytes are unused, so they are rarely chosen. */
static void flip_bits(const char *path, unsigned bits, struct gn_rng *rng)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (gn_os_file_read(gn_alloc_default(), &bytes, &len, path, (size_t)1 << 30U))
        return;
    while (bits > 0 && len > 0) {
        uint8_t *at = bytes + gn_rng_below(rng, len);
        if (*at != 0 || gn_rng_below(rng, 200) == 0) {
            *at ^= (uint8_t)(1U << gn_rng_below(rng, 8));
            bits--;
        }
    }
    disk_write(path, gn_slice_of(bytes, len));
    gn_alloc_free(gn_alloc_default(), bytes);
}

static void copy_store(unsigned node, const char *to, const char *from)
{
    char folder[DISK_PATH_MAX], source[DISK_PATH_MAX], target[DISK_PATH_MAX];
    for (size_t i = 0; i < GN_ARRAY_LEN(file_names); i++) {
        nodes_path(folder, node, from);
        disk_join(source, folder, file_names[i]);
        nodes_path(folder, node, to);
        disk_join(target, folder, file_names[i]);
        unlink(target);
        if (access(source, F_OK) == 0)
            disk_copy(target, source);
    }
}

/* Adds the number of synced folders whose settings have survived to `*folders`. */
static enum flip_outcome try_repair(unsigned node, unsigned *folders)
{
    char folder[DISK_PATH_MAX], why[GN_LMDB_STORE_WHY_MAX];
    struct gn_space_store *db = NULL;
    struct gn_slice note;
    bool repaired = false;
    copy_store(node, "trial", "flipped");
    nodes_path(folder, node, "trial");
    if (gn_lmdb_repair_open(&db, &repaired, why, gn_alloc_default(),
                            &(struct gn_lmdb_store_options){.path = folder, .no_sync = true}))
        return NEEDS_USER;
    if (gn_lmdb_space_is_damaged(db))
        world_fail("repair", "the store of node %u is readable, but was not repaired", node);
    enum flip_outcome outcome = gn_lmdb_space_has_dropped_record(db) ? REPORTED_LOSS : repaired ? REPAIRED : UNNOTICED;
    for (uint32_t space = 0; outcome != NEEDS_USER && gn_lmdb_space_number(db, &space, space) == GN_OK;) {
        *folders += gn_lmdb_space_info(db, &note, space, "reserved") == GN_OK;
        if (gn_lmdb_space_info(db, &note, space, "ticket") || gn_lmdb_space_info(db, &note, space, "writers"))
            outcome = NEEDS_USER;
        else if (gn_lmdb_space_info(db, &note, space, GN_SPACE_INFO_DAMAGED) == GN_OK && note.len > 0)
            outcome = REPORTED_LOSS;
    }
    gn_lmdb_space_close(db);
    return outcome;
}

/* Damage that requires a backup or a new ticket is drawn again, with fewer bits. */
static void run_flip(struct action *a)
{
    static const char *const outcomes[] = {"is unnoticed", "is repaired", "is a reported loss"};
    static const struct users *const writers[] = {&space_users, &registry_users, &conflict_users};
    const unsigned node = a->args[0];
    char folder[DISK_PATH_MAX], path[DISK_PATH_MAX];
    enum flip_outcome outcome = NEEDS_USER;
    struct gn_rng rng;
    nodes_path(path, node, "data/spaces/data.mdb");
    if (access(path, F_OK) != 0)
        return;
    has_flipped = true;
    faults_crash(node);
    gn_rng_init_test(&rng, a->at_ms, node);
    nodes_path(folder, node, "flipped");
    disk_join(path, folder, file_names[a->args[1]]);
    unsigned folders = 0;
    copy_store(node, "flipped", "data/spaces");
    (void)try_repair(node, &folders);
    for (unsigned attempt = 0; outcome == NEEDS_USER; attempt++) {
        if (attempt == ATTEMPTS_MAX)
            world_fail("repair", "node %u could not repair any of %u damaged stores", node, attempt);
        copy_store(node, "flipped", "data/spaces");
        flip_bits(path, a->args[2] > attempt ? a->args[2] - attempt : 1U, &rng);
        unsigned surviving = 0;
        outcome = try_repair(node, &surviving);
        if (outcome == REPORTED_LOSS && surviving < folders)
            outcome = NEEDS_USER;
    }
    copy_store(node, "data/spaces", "flipped");
    world_trace("the damage on node %u %s", node, outcomes[outcome]);
    for (size_t i = 0; outcome == REPORTED_LOSS && i < GN_ARRAY_LEN(writers); i++)
        writers[i]->node_restored(node, 0);
    scheduler_run_until(scheduler_now() + GN_SECONDS(1)); /* A reboot takes at least this long. */
    faults_start(node);
}

static void run_flip_index(struct action *a)
{
    char path[DISK_PATH_MAX];
    struct gn_rng rng;
    if (!folders_database(path, a->args[0]))
        return;
    faults_crash(a->args[0]);
    gn_rng_init_test(&rng, a->at_ms, a->args[0]);
    flip_bits(path, a->args[1], &rng);
    scheduler_run_until(scheduler_now() + GN_SECONDS(1));
    faults_start(a->args[0]);
}

/* As the manual advises, a user accepts the loss if no complete replica is left, and joins again if the replica knows
 * no member and has no DHT. */
static bool check_refill(struct problem *out, unsigned number)
{
    const char *space = spaces_id(number);
    unsigned damaged = MACHINES_MAX;
    bool has_source = false, is_alone = false;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        if (!nodes_is_up(node))
            continue;
        const json_t *list =
            json_object_get(client_wait(&(struct call){.node = node}, "GET /v1/replicas")->json, "replicas");
        for (size_t i = 0; i < json_array_size(list); i++) {
            const json_t *replica = json_array_get(list, i);
            if (strcmp(text_field(replica, "id"), space) != 0)
                continue;
            damaged = json_is_true(json_object_get(replica, "damaged")) ? node : damaged;
            is_alone = damaged == node ? json_array_size(json_object_get(replica, "members")) == 0 : is_alone;
            has_source |= json_is_false(json_object_get(replica, "incomplete"));
        }
    }
    if (damaged == MACHINES_MAX)
        return true;
    if (!has_source)
        client_wait(&(struct call){.node = damaged}, "POST /v1/spaces/%s/offline", space);
    else if (is_alone && nodes_server() == SERVER_NONE)
        spaces_join_again(number, damaged);
    return unfulfilled(out, "repair", "a damaged replica on node %u was not refilled", damaged);
}

static bool check_damage(struct problem *out)
{
    for (unsigned space = 0; has_flipped && space < SPACES_MAX; space++)
        if (!check_refill(out, space))
            return false;
    return true;
}

static const struct verb verbs[] = {
    {"flip-index", run_flip_index, {NODE_PARAMETER, {"bits", BITS_MAX, NULL}}},
    {"flip", run_flip, {NODE_PARAMETER, {"file", 0, "database|log"}, {"bits", BITS_MAX, NULL}}},
    {.name = NULL},
};

const struct users damage_users = {.verbs = verbs, .check = check_damage};
