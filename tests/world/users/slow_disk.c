/* tests/world/users/slow_disk.c - concurrent clients of space 0, while node 1's disk fails or loses power during syncs.
 *
 * Each writer stores increasing numbers in its own key. An acknowledgement, a read, a listing or a watch on node 1
 * promises that the number is on that node's disk. Each new promise is compared with the state that a power cut would
 * leave at that moment. Node 2 is the only other member.
 */
#include <stdlib.h>
#include <string.h>

#include "sim/world/faults.h"
#include "sim/world/system/power.h"
#include "storage/spaces/lmdb_repair.h"
#include "tests/world/users/spaces.h"

#define SLOW 1U
#define OTHER 2U
#define KEY_PREFIX "disk-"
#define VALUE_PREFIX "number "

/* PAIR also writes the key TWIN in the same batch. REMOTE writes on node 2, and waits for node 1. GOSSIP does not wait,
 * so it overwrites pending entries. RECORD writes to node 1's own keys, which are DHT records. */
enum key { SINGLE, WAITING, PAIR, REMOTE, REMOTE_TOO, GOSSIP, RECORD, WRITERS, TWIN = WRITERS, DISK_KEYS };
enum fault { NO_FAULT, CUT, FAILURE, BOTH };

struct client {
    enum key key;
    unsigned number; /* The last number that a writer has sent. */
    bool is_busy;
};

static struct {
    char folder[DISK_PATH_MAX], image[DISK_PATH_MAX];
    struct gn_rng rng;
    struct client writers[WRITERS], reader, lister;
    unsigned promised[DISK_KEYS], synced[DISK_KEYS], watched[DISK_KEYS];
    bool is_watching, is_following, has_had_fault;
} user;

/* Returns 0 if `text` lacks the prefix. */
static unsigned number_in(struct gn_slice text, const char *prefix)
{
    const uint8_t *at = text.len > 0 ? memmem(text.data, text.len, prefix, strlen(prefix)) : NULL;
    unsigned number = 0;
    for (at = at ? at + strlen(prefix) : NULL; at && at < text.data + text.len && *at >= '0' && *at <= '9'; at++)
        number = number * 10U + (unsigned)(*at - '0');
    return number;
}

/* ---- Promises ---- */

static bool read_synced_key(void *data, const struct gn_space_entry *e)
{
    (void)data;
    user.synced[number_in(e->key, KEY_PREFIX) % DISK_KEYS] = number_in(e->bytes, VALUE_PREFIX);
    return true;
}

static void check_image(enum power_survivors survivors)
{
    const struct gn_lmdb_store_options options = {.path = user.image, .no_sync = true};
    char why[GN_LMDB_STORE_WHY_MAX];
    struct gn_space_store *db = NULL;
    bool repaired = false;
    power_write_image(user.image, survivors);
    memset(user.synced, 0, sizeof user.synced);
    if (gn_lmdb_repair_open(&db, &repaired, why, gn_alloc_default(), &options) || repaired ||
        gn_lmdb_space_list(db, 1, gn_slice_str(KEY_PREFIX), gn_slice_str(""), read_synced_key, NULL))
        world_fail("power-cut", "a power cut would damage the store: %s", why);
    gn_lmdb_space_close(db);
    if (user.synced[PAIR] != user.synced[TWIN])
        world_fail("power-cut", "a power cut would leave a part of batch %u", user.synced[PAIR]);
    for (unsigned key = 0; key < DISK_KEYS; key++)
        if (key != RECORD && user.synced[key] < user.promised[key])
            world_fail("power-cut", "a client has seen number %u of key %u, but the disk has only number %u",
                       user.promised[key], key, user.synced[key]);
}

static void promise(unsigned key, unsigned number)
{
    user.promised[key] = number > user.promised[key] ? number : user.promised[key];
    if (user.is_following && key != RECORD && number > user.synced[key])
        check_image(POWER_NONE);
}

static unsigned key_of(const json_t *entry)
{
    return number_in(gn_slice_str(text_field(entry, "key")), KEY_PREFIX) % DISK_KEYS;
}

/* ---- Clients ---- */

static void on_written(void *context, const struct response *r)
{
    struct client *c = context;
    c->is_busy = false;
    if (r->status / 100U != 2 && !user.has_had_fault)
        world_fail("status", "node %u refused key %u: %s", r->node, c->key, text_field(r->json, "detail"));
    if (r->status / 100U == 2 && c->key != GOSSIP)
        promise(c->key, c->number);
}

/* The size of a value also encodes its number, for listings. */
static void write_next(struct client *c)
{
    const bool is_remote = c->key == REMOTE || c->key == REMOTE_TOO;
    struct call call = {
        .node = is_remote || c->key == GOSSIP ? OTHER : SLOW, .may_fail = true, .on_done = on_written, .context = c};
    c->number++;
    json_t *value = json_sprintf(VALUE_PREFIX "%-*u", (int)c->number + 1, c->number);
    c->is_busy = true;
    if (c->key == PAIR) {
        call.json = json_pack("{s[{sosO}{sosO}]}", "operations", "key", json_sprintf(KEY_PREFIX "%u", PAIR), "value",
                              value, "key", json_sprintf(KEY_PREFIX "%u", TWIN), "value", value);
        client_send(&call, "POST /v1/kv/%s", spaces_id(0));
    } else {
        call.bytes = gn_slice_str(json_string_value(value));
        client_send(&call, "PUT /v1/kv/%s/" KEY_PREFIX "%u%s", c->key == RECORD ? "own" : spaces_id(0), c->key,
                    is_remote || c->key == WAITING ? "?wait=2" : "");
    }
    json_decref(value);
}

static void on_read(void *context, const struct response *r)
{
    struct client *c = context;
    const json_t *entries = json_object_get(r->json, "entries");
    c->is_busy = false;
    if (c == &user.reader && r->status == 200)
        promise(c->key, number_in(r->body, VALUE_PREFIX));
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        promise(key_of(entry), (unsigned)(number_field(entry, "size") - sizeof VALUE_PREFIX));
    }
}

static void read_next(struct client *c)
{
    const struct call call = {.node = SLOW, .on_done = on_read, .context = c};
    c->is_busy = true;
    c->key = (enum key)gn_rng_below(&user.rng, RECORD);
    client_send(&call, "GET /v1/kv/%s%s" KEY_PREFIX "%u", spaces_id(0), c == &user.reader ? "/" : "?prefix=", c->key);
}

static void on_watched(void *context, json_t *line)
{
    const json_t *change = json_object_get(line, "data");
    const unsigned number = number_in(gn_slice_str(text_field(change, "value")), VALUE_PREFIX);
    (void)context;
    if (number > 0)
        promise(key_of(change), user.watched[key_of(change)] = number);
}

static void on_watch_closed(void *context, const struct response *r)
{
    (void)context;
    (void)r;
    user.is_watching = false;
}

static void start_watch(void)
{
    if (user.is_watching)
        return;
    user.is_watching = true;
    memset(user.watched, 0, sizeof user.watched);
    client_send(&(struct call){.node = SLOW, .on_line = on_watched, .on_done = on_watch_closed},
                "GET /v1/kv/%s/watch?after=0&prefix=" KEY_PREFIX, spaces_id(0));
}

/* ---- The action ---- */

static void run_clients(unsigned writes)
{
    const struct machine_disk *disk = &machine_at(SLOW)->disk;
    while (writes > 0) {
        const enum key key = (enum key)gn_rng_below(&user.rng, WRITERS);
        struct client *reader = gn_rng_below(&user.rng, 2) ? &user.reader : &user.lister;
        user.writers[key].key = key;
        if (!user.writers[key].is_busy) {
            write_next(&user.writers[key]);
            writes--;
        }
        if (!reader->is_busy)
            read_next(reader);
        scheduler_run_until(scheduler_now() +
                            gn_rng_below(&user.rng, GN_MS(1) + (disk->slow_by + disk->queue_max) / 3U));
    }
}

static unsigned read_number(unsigned node, unsigned key)
{
    const char *space = key == RECORD ? "own" : spaces_id(0);
    return number_in(client_wait(&(struct call){.node = node}, "GET /v1/kv/%s/" KEY_PREFIX "%u", space, key)->body,
                     VALUE_PREFIX);
}

static void cut_power(void)
{
    faults_crash(SLOW);
    machine_at(SLOW)->disk.fails_in = 0;
    scheduler_run_until(scheduler_now() + GN_MS(10));
    power_write_image(user.folder, (enum power_survivors)gn_rng_below(&user.rng, POWER_VARIANTS));
    check_image(POWER_NONE);
    faults_start(SLOW);
    if (read_number(SLOW, RECORD) < user.promised[RECORD])
        world_fail("power-cut", "the acknowledged record with number %u is lost", user.promised[RECORD]);
}

static void ignore_write(void)
{
}

static void run_contend(struct action *a)
{
    const enum fault fault = (enum fault)a->args[1];
    struct machine_disk *disk = &machine_at(SLOW)->disk;
    const unsigned stalls = disk->loop_stalls;
    if (!spaces_joined_at(0, SLOW) || !spaces_joined_at(0, OTHER) || !nodes_is_up(SLOW) || !nodes_is_up(OTHER))
        return;
    if (!user.is_following) {
        const uint64_t seed = gn_load_u64((const uint8_t *)spaces_id(0));
        gn_rng_init_test(&user.rng, seed, 2);
        nodes_path(user.folder, SLOW, "data/spaces");
        nodes_path(user.image, SLOW, "image");
        power_follow(user.folder, seed, ignore_write);
        user.is_following = true;
    }
    user.has_had_fault |= fault != NO_FAULT;
    run_clients(a->args[0] / 2U);
    start_watch();
    if (fault == FAILURE || fault == BOTH)
        disk->fails_in = 1U + (unsigned)gn_rng_below(&user.rng, 3);
    run_clients(a->args[0] / 2U);
    if (fault == CUT || fault == BOTH)
        cut_power();
    if (!user.has_had_fault && disk->loop_stalls != stalls)
        world_fail("blocking-sync", "the event loop of node %u has waited for the disk", SLOW);
}

static bool check_numbers(struct problem *out)
{
    for (unsigned key = 0; user.is_following && key < DISK_KEYS; key++) {
        const unsigned promised = user.promised[key], number = read_number(SLOW, key);
        start_watch();
        if (number < promised)
            world_fail("durability", "key %u has number %u, but a client has seen %u", key, number, promised);
        if (key != RECORD && read_number(OTHER, key) != number)
            return unfulfilled(out, "convergence", "node %u lacks number %u of key %u", OTHER, number, key);
        if (key != RECORD && user.watched[key] != number)
            return unfulfilled(out, "watch", "the watcher lacks number %u of key %u", number, key);
    }
    return true;
}

static const struct verb verbs[] = {
    {"contend", run_contend, {{"writes", 1000, NULL}, {"fault", 0, "none|cut|failure|both"}}},
    {.name = NULL},
};

const struct users slow_disk_users = {.verbs = verbs, .check = check_numbers};
