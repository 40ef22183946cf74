/* tests/world/users/queue.c - a queue in space 0 and in small stores. Node 1 writes jobs, and node 2 deletes them. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/config/config.h"
#include "sim/world/faults.h"
#include "tests/world/users/spaces.h"

#define PRODUCER 1U
#define WORKER 2U
#define JOB_BYTES_MAX 60000U
#define BATCH_JOBS 50U
#define PATIENCE GN_MINUTES(5)

static struct {
    unsigned limit_mib[MACHINES_MAX];
    unsigned jobs, results; /* The numbers of acknowledged writes. Results are never deleted. */
    bool have_tokens_expired;
    unsigned char is_deleted[100000];
} queue;

static void pause_for(gn_time_us time)
{
    scheduler_run_until(scheduler_now() + time);
}

static void apply_limit(unsigned node, struct gn_config *settings)
{
    char value[16], why[GN_CONF_WHY_MAX];
    snprintf(value, sizeof value, "%uMiB", queue.limit_mib[node]);
    GN_CHECK(queue.limit_mib[node] == 0 || !gn_config_set(settings, why, GN_CONF_SPACES_MAX, value, GN_CONF_FROM_FLAG));
}

static void run_spaces_max(struct action *a)
{
    queue.limit_mib[a->args[0]] = a->args[1];
    nodes_set_configurator(apply_limit);
}

static bool is_available(unsigned node)
{
    return spaces_joined_at(0, node) != 0 && faults_leave_alone(node);
}

/* Returns a member that cannot confirm deletions, or MACHINES_MAX. */
static unsigned absent_member(void)
{
    unsigned node = 0;
    while (node < MACHINES_MAX && (spaces_joined_at(0, node) == 0 || is_available(node)))
        node++;
    return node;
}

static const json_t *list_keys(unsigned node, const char *prefix)
{
    const struct response *r =
        client_wait(&(struct call){.node = node}, "GET /v1/kv/%s?prefix=%s&limit=1000", spaces_id(0), prefix);
    if (r->status != 200)
        world_fail("behind", "node %u refuses a listing: %s", node, text_field(r->json, "detail"));
    return json_object_get(r->json, "entries");
}

static const struct response *send_operations(unsigned node, json_t *operations)
{
    return client_wait(&(struct call){.node = node, .json = json_pack("{so}", "operations", operations)},
                       "POST /v1/kv/%s", spaces_id(0));
}

/* The result is signed in one group with jobs, so that the group outlives their tombstones. Long keys fill a
 * store with few tombstones. */
static const struct response *produce(unsigned count, unsigned bytes, bool has_result)
{
    static char value[JOB_BYTES_MAX];
    json_t *operations = json_array();
    memset(value, 'j', bytes);
    GN_CHECK(queue.jobs + count <= sizeof queue.is_deleted);
    for (unsigned i = 0; i < count + has_result; i++) {
        json_t *key = i < count ? json_sprintf("job%0200u", queue.jobs + i) : json_sprintf("result%u", queue.results);
        json_array_append_new(operations, json_pack("{soss#}", "key", key, "value", value, i < count ? (int)bytes : 0));
    }
    const struct response *r = send_operations(PRODUCER, operations);
    queue.jobs += r->status == 200 ? count : 0;
    queue.results += r->status == 200 && has_result;
    return r;
}

/* Deletes the jobs that the worker has, which must succeed in a full store too. */
static void consume(void)
{
    pause_for(GN_SECONDS(1));
    const json_t *entries = list_keys(WORKER, "job");
    json_t *operations = json_array();
    for (size_t i = 0; i < json_array_size(entries) && i < 2U * (size_t)BATCH_JOBS; i++) {
        const char *key = text_field(json_array_get(entries, i), "key");
        if (queue.is_deleted[strtoul(key + 3, NULL, 10)]++)
            world_fail("revival", "the deleted job %lu has returned on node %u", strtoul(key + 3, NULL, 10), WORKER);
        json_array_append_new(operations, json_pack("{sssb}", "key", key, "delete", true));
    }
    const struct response *r = send_operations(WORKER, operations);
    if (r->status != 200)
        world_fail("behind", "node %u refuses deletions: %s", WORKER, text_field(r->json, "detail"));
}

static bool is_behind(unsigned node)
{
    const struct response *r = client_wait(&(struct call){.node = node}, "GET /v1/replicas");
    return *text_field(json_array_get(json_object_get(r->json, "replicas"), 0), "behind") != '\0';
}

static bool check_queue(struct problem *out)
{
    for (unsigned node = 0; queue.have_tokens_expired && node < MACHINES_MAX; node++)
        if (is_available(node) && json_array_size(list_keys(node, "token")) > 0)
            return unfulfilled(out, "expiry", "node %u has a token whose shortened expiry has passed", node);
    if (queue.jobs == 0)
        return true;
    consume();
    if (memchr(queue.is_deleted, 0, queue.jobs))
        return unfulfilled(out, "queue", "an acknowledged job has not reached node %u", WORKER);
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        if (!is_available(node))
            continue;
        if (json_array_size(list_keys(node, "job")) > 0)
            return unfulfilled(out, "revival", "node %u has a deleted job", node);
        if (json_array_size(list_keys(node, "result")) != queue.results)
            return unfulfilled(out, "queue", "node %u lacks an acknowledged result", node);
        if (is_behind(node))
            return unfulfilled(out, "room", "node %u is behind, although the queue is empty", node);
    }
    return true;
}

static void drain(void)
{
    const gn_time_us deadline = scheduler_now() + PATIENCE;
    struct problem problem;
    while (absent_member() == MACHINES_MAX && !check_queue(&problem))
        if (scheduler_now() > deadline)
            world_fail(problem.invariant, "%s", problem.detail);
}

/* A write may keep failing only while a member is absent, and the error must then name that member. */
static void run_jobs(struct action *a)
{
    const unsigned first = queue.jobs, bytes = a->args[1], count = 1U + (BATCH_JOBS - 1U) / (1U + bytes / 500U);
    gn_time_us deadline = scheduler_now() + PATIENCE;
    char absent[16] = "(none)";
    if (!is_available(PRODUCER) || !is_available(WORKER))
        return;
    if (absent_member() < MACHINES_MAX)
        snprintf(absent, sizeof absent, "%.8s", nodes_id(absent_member()));
    for (bool is_blocked = false; !is_blocked && queue.jobs < first + a->args[0]; consume()) {
        const struct response *r = produce(count, bytes, queue.jobs == first);
        is_blocked = r->status == 507 && strstr(text_field(r->json, "detail"), absent);
        if (r->status == 200)
            deadline = scheduler_now() + PATIENCE;
        else if (r->status != 507 || scheduler_now() > deadline)
            world_fail("room", "node %u refuses job %u: %s", PRODUCER, queue.jobs, text_field(r->json, "detail"));
    }
    drain();
}

/* The worker pauses. A member that has no room for the backlog must report that, and must keep serving. */
static void run_backlog(struct action *a)
{
    if (!is_available(PRODUCER) || !is_available(WORKER) || queue.results == 0 || absent_member() < MACHINES_MAX)
        return;
    drain();
    const unsigned first = queue.jobs;
    while (queue.jobs < first + a->args[0] && produce(1, a->args[1], false)->status == 200)
        continue;
    const gn_time_us deadline = scheduler_now() + PATIENCE;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        const struct call call = {.node = node};
        if (!is_available(node))
            continue;
        for (; json_array_size(list_keys(node, "job")) < queue.jobs - first && !is_behind(node);
             pause_for(GN_SECONDS(1)))
            if (scheduler_now() > deadline)
                world_fail("behind", "node %u lacks jobs, and does not report that", node);
        if (client_wait(&call, "GET /v1/kv/%s/result0", spaces_id(0))->status != 200 ||
            (spaces_may_write(0, node) && client_wait(&call, "DELETE /v1/kv/%s/missing", spaces_id(0))->status != 404))
            world_fail("behind", "node %u refuses a read or a deletion", node);
    }
}

/* Permanent values leave less room than the lowest spaces-max, so that a plan needs fewer jobs. */
static void run_ballast(struct action *a)
{
    static const uint8_t value[JOB_BYTES_MAX];
    const struct call call = {.node = PRODUCER, .bytes = gn_slice_of(value, sizeof value)};
    for (unsigned i = 0; i < a->args[0] && is_available(PRODUCER); i++)
        client_wait(&call, "PUT /v1/kv/%s/ballast%u", spaces_id(0), i);
}

/* Writes a short and a long token, and waits until the members have synced after the expiry, if there is one. */
static void run_tokens(struct action *a)
{
    static const uint8_t value[1000];
    char query[24] = "";
    if (!is_available(PRODUCER) || absent_member() < MACHINES_MAX)
        return;
    if (a->args[0] > 0)
        snprintf(query, sizeof query, "?ttl=%u", a->args[0]);
    queue.have_tokens_expired = a->args[0] > 0;
    for (unsigned len = 10; len <= sizeof value; len *= 100) {
        const struct call call = {.node = PRODUCER, .bytes = gn_slice_of(value, len)};
        queue.have_tokens_expired &=
            client_wait(&call, "PUT /v1/kv/%s/token%u%s", spaces_id(0), len, query)->status == 200;
    }
    pause_for(GN_SECONDS(a->args[0] + 100U));
}

/* Fills a third of the smallest store with values, and adds enough tombstones for a purge. Any request may fail. */
static void run_clutter(struct action *a)
{
    static const uint8_t value[JOB_BYTES_MAX];
    const unsigned node = a->args[0], space = a->args[1];
    if (spaces_joined_at(space, node) == 0 || !nodes_is_up(node))
        return;
    json_t *operations = json_array();
    for (unsigned i = 0; i < 250; i++)
        json_array_append_new(operations, json_pack("{soss}", "key", json_sprintf("z%0200u", i), "value", ""));
    client_wait(&(struct call){.node = node, .json = json_pack("{so}", "operations", operations)}, "POST /v1/kv/%s",
                spaces_id(space));
    client_send(&(struct call){.node = node}, "DELETE /v1/kv/%s?prefix=z", spaces_id(space));
    for (unsigned i = 0; i < 22; i++)
        client_send(&(struct call){.node = node, .bytes = gn_slice_of(value, sizeof value)}, "PUT /v1/kv/%s/y%u",
                    spaces_id(space), i);
}

static const struct verb verbs[] = {
    {"spaces-max", run_spaces_max, {NODE_PARAMETER, {"mib", 4096, NULL}}},
    {"ballast", run_ballast, {{"count", 1000, NULL}}},
    {"clutter", run_clutter, {NODE_PARAMETER, SPACE_PARAMETER}},
    {"tokens", run_tokens, {{"ttl-s", 3600, NULL}}},
    {"jobs", run_jobs, {{"count", 10000, NULL}, {"bytes", JOB_BYTES_MAX, NULL}}},
    {"backlog", run_backlog, {{"count", 1000, NULL}, {"bytes", JOB_BYTES_MAX, NULL}}},
    {.name = NULL},
};

const struct users queue_users = {.verbs = verbs, .check = check_queue};
