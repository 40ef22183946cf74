/* tests/world/users/records.c - users who write and read many DHT records concurrently.
 *
 * Each action runs the world until its requests have finished, so no fault of the plan falls into the action. */
#include <string.h>

#include "base/check.h"
#include "sim/world/faults.h"
#include "tests/world/users/users.h"

#define BATCH_MAX 2000U
#define PARALLEL_MAX 120U /* Twice this number of connections must fit into the API server. */
#define OWN_KEYS_MAX 200U
#define RECORD_KEY_MAX 64U
#define SETTLE_TIME GN_SECONDS(30)
#define BATCH_TIME GN_MINUTES(10)
#define STOP_TIME GN_SECONDS(6)
#define STALE_TIME GN_SECONDS(40) /* The manual allows stale reads for about 30 s after a split has healed. */

/* ---- Batches of requests ---- */

struct item {
    unsigned index;
    bool is_open;
};

/* Calls `send` for each index below `count`, with at most `parallel` requests in flight. Each request must use its item
 * as the context, and clear `is_open` when its response arrives. */
static void run_batch(unsigned count, unsigned parallel, void (*send)(struct item *item))
{
    static struct item items[PARALLEL_MAX];
    const gn_time_us deadline = scheduler_now() + BATCH_TIME;
    for (unsigned next = 0;;) {
        bool is_open = false;
        for (struct item *item = items; item < items + (parallel > 0 ? parallel : 1); item++) {
            if (!item->is_open && next < count) {
                *item = (struct item){.index = next++, .is_open = true};
                send(item);
            }
            is_open = is_open || item->is_open;
        }
        if (!is_open && next == count)
            return;
        if (is_open && !scheduler_step(deadline))
            world_fail("response", "a burst of %u requests has not finished after ten minutes", count);
    }
}

/* ---- Bursts of immutable records ---- */

static struct {
    unsigned writer, reader, number;
    unsigned acknowledged, missing;
    char keys[BATCH_MAX][RECORD_KEY_MAX]; /* The key is empty unless the put was acknowledged. */
} burst;

/* The result is valid until the next call. */
static struct gn_slice burst_value(unsigned index)
{
    static char text[40];
    snprintf(text, sizeof text, "value %u of burst %u", index, burst.number);
    return gn_slice_str(text);
}

static void on_record_stored(void *context, const struct response *r)
{
    struct item *item = context;
    item->is_open = false;
    burst.acknowledged += r->status == 201;
    snprintf(burst.keys[item->index], RECORD_KEY_MAX, "%s", r->status == 201 ? text_field(r->json, "key") : "");
}

static void store_record(struct item *item)
{
    client_send(
        &(struct call){
            .node = burst.writer, .bytes = burst_value(item->index), .on_done = on_record_stored, .context = item},
        "POST /v1/records");
}

/* A node that is overloaded may fail a read, but must not report that the record does not exist. */
static void on_record_read(void *context, const struct response *r)
{
    struct item *item = context;
    item->is_open = false;
    burst.missing += r->status == 404;
    if (r->status == 200 && !gn_slice_eq(r->body, burst_value(item->index)))
        world_fail("value", "node %u returned the wrong bytes for a record", r->node);
}

static void read_record(struct item *item)
{
    item->is_open = burst.keys[item->index][0] != '\0';
    if (item->is_open)
        client_send(&(struct call){.node = burst.reader, .on_done = on_record_read, .context = item},
                    "GET /v1/records/%s", burst.keys[item->index]);
}

static void run_burst(struct action *a)
{
    const unsigned count = a->args[2], parallel = a->args[3];
    const bool stops = a->args[4] && a->args[0] != SEED_NODE;
    if (a->args[0] == a->args[1] || !nodes_is_up(a->args[0]) || !nodes_is_up(a->args[1]) ||
        !faults_await_calm(SETTLE_TIME))
        return;
    burst.writer = a->args[0];
    burst.reader = a->args[1];
    burst.number++;
    burst.acknowledged = burst.missing = 0;
    run_batch(count, parallel, store_record);
    if (stops) {
        faults_stop(burst.writer);
        scheduler_run_until(scheduler_now() + STOP_TIME);
    }
    run_batch(count, parallel, read_record);
    if (burst.missing > 0)
        world_fail("burst", "node %u did not find %u of the %u records that node %u had acknowledged", burst.reader,
                   burst.missing, burst.acknowledged, burst.writer);
}

/* ---- Own keys that change ---- */

/* The value of a key is the number of the revision that wrote it. */
struct owner {
    unsigned node, revisions;
    unsigned acknowledged[OWN_KEYS_MAX]; /* The latest revision that has written or deleted the key, or 0. */
    unsigned deleted_by[OWN_KEYS_MAX];   /* The latest revision that has tried to delete the key, or 0. */
};

static struct owner owners[MACHINES_MAX];

static struct {
    struct owner *owner;
    unsigned deletions, reader;
    unsigned reads, stale;
} revision;

static void on_key_written(void *context, const struct response *r)
{
    struct item *item = context;
    item->is_open = false;
    if (r->status == 200)
        revision.owner->acknowledged[item->index] = revision.owner->revisions;
}

static void write_key(struct item *item)
{
    struct owner *o = revision.owner;
    const bool deletes = item->index < revision.deletions;
    char text[16];
    snprintf(text, sizeof text, "%u", o->revisions);
    if (deletes)
        o->deleted_by[item->index] = o->revisions;
    client_send(
        &(struct call){
            .node = o->node, .bytes = gn_slice_str(deletes ? "" : text), .on_done = on_key_written, .context = item},
        "%s /v1/kv/own/r%u", deletes ? "DELETE" : "PUT", item->index);
}

static void run_revise(struct action *a)
{
    if (!nodes_is_up(a->args[0]))
        return;
    revision.owner = &owners[a->args[0]];
    revision.owner->node = a->args[0];
    revision.owner->revisions++;
    revision.deletions = a->args[2];
    run_batch(a->args[1], 16, write_key);
}

static void on_key_read(void *context, const struct response *r)
{
    struct item *item = context;
    const unsigned acknowledged = revision.owner->acknowledged[item->index];
    unsigned found = 0;
    item->is_open = false;
    for (size_t i = 0; r->status == 200 && i < r->body.len; i++)
        found = found * 10U + (unsigned)(r->body.data[i] - '0');
    if (r->status == 404)
        found = revision.owner->deleted_by[item->index];
    revision.reads++;
    revision.stale += (r->status == 200 || r->status == 404) && found < acknowledged;
}

/* Each key is read only once, because a read repairs the holders that it visits. */
static void read_key(struct item *item)
{
    item->is_open = revision.owner->acknowledged[item->index] > 0;
    if (!item->is_open)
        return;
    do
        revision.reader = (revision.reader + 1) % MACHINES_MAX;
    while (!nodes_is_up(revision.reader));
    client_send(&(struct call){.node = revision.reader, .on_done = on_key_read, .context = item}, "GET /v1/kv/%s/r%u",
                nodes_id(revision.owner->node), item->index);
}

static void run_reread(struct action *a)
{
    struct owner *o = &owners[a->args[0]];
    if (o->revisions == 0 || !nodes_is_up(o->node) || !faults_await_calm(STALE_TIME))
        return;
    revision.owner = o;
    revision.reads = revision.stale = 0;
    run_batch(OWN_KEYS_MAX, 4, read_key);
    if (revision.stale > 0)
        world_fail("stale-read", "%u of %u reads missed the latest change of a key of node %u", revision.stale,
                   revision.reads, o->node);
}

static void forget_revisions(unsigned node, gn_time_us backup_at)
{
    (void)backup_at;
    memset(owners[node].acknowledged, 0, sizeof owners[node].acknowledged);
}

static const struct verb verbs[] = {
    {"burst",
     run_burst,
     {NODE_PARAMETER,
      {"reader", MACHINES_MAX - 1, NULL},
      {"records", BATCH_MAX, NULL},
      {"parallel", PARALLEL_MAX, NULL},
      {"stop", 0, "no|yes"}}},
    {"revise", run_revise, {NODE_PARAMETER, {"keys", OWN_KEYS_MAX, NULL}, {"deletions", OWN_KEYS_MAX, NULL}}},
    {"reread", run_reread, {NODE_PARAMETER}},
    {.name = NULL},
};

const struct users record_users = {.verbs = verbs, .node_restored = forget_revisions};
