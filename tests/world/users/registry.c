/* tests/world/users/registry.c - programs that hold keys, write batches and store default settings in the spaces. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "sim/world/faults.h"
#include "sim/world/system/machine.h"
#include "tests/world/users/spaces.h"

#define BATCH_KEYS 20U
#define HEARTBEAT_S 2U
#define CLOCK_SLACK_S 10
#define SETTLE_TIME GN_SECONDS(30)
#define COMMIT_TIME GN_SECONDS(1)
#define SPREAD_TIME GN_SECONDS(5) /* The time in which a deletion reaches the other members. */

/* ---- Held keys ---- */

struct holder {
    enum { UNUSED, REQUESTED, HOLDING, ENDED } state;
    unsigned node, space, ttl_s;
    struct request *request;
    gn_time_us joined_at, requested_at, vanished_at;
    struct event deadline;
    bool blames_clock; /* The node has ended the request because its clock is slow. */
    /* A program behind a proxy posts heartbeats, and watches the space with heartbeats from the node. */
    enum origin { LOCAL, REMOTE, PROXY } from;
    struct request *watch;
    struct event heartbeat;
    gn_time_us heard_at;
};

static struct holder holders[HOLDERS_MAX];

static unsigned index_of(const struct holder *h)
{
    return (unsigned)(h - holders);
}

static bool is_undisturbed(const struct holder *h)
{
    return faults_latest() < h->requested_at && spaces_may_write(h->space, h->node) &&
           spaces_joined_at(h->space, h->node) == h->joined_at;
}

static void on_watch_line(void *context, json_t *line)
{
    if (strcmp(text_field(line, "type"), "heartbeat") == 0)
        ((struct holder *)context)->heard_at = scheduler_now();
}

static void on_heartbeat_due(struct event *e)
{
    struct holder *h = GN_CONTAINER_OF(e, struct holder, heartbeat);
    if (h->state != HOLDING) {
        client_abandon(h->watch, false);
        return;
    }
    if (is_undisturbed(h) && scheduler_now() > h->heard_at + GN_SECONDS(HEARTBEAT_S + 1))
        world_fail("heartbeat", "a watch on node %u has stopped receiving heartbeats", h->node);
    client_send(&(struct call){.node = h->node}, "POST /v1/holders/%u", index_of(h) + 1);
    scheduler_add(e, scheduler_now() + GN_SECONDS(h->ttl_s) / 5);
}

/* Returns true if the manual allows the node to refuse the key's expiry, because another clock is far ahead. */
static bool has_slow_clock(const struct holder *h)
{
    const time_t own = machine_wall_clock(machine_at(h->node)).tv_sec;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        const time_t lead = machine_wall_clock(machine_at(node)).tv_sec - own;
        if (spaces_joined_at(h->space, node) != 0 && lead >= CLOCK_SLACK_S && lead >= (time_t)h->ttl_s / 2)
            return true;
    }
    return false;
}

static void on_hold_line(void *context, json_t *line)
{
    struct holder *h = context;
    h->blames_clock = strstr(text_field(json_object_get(line, "error"), "detail"), "clock is behind") != NULL;
    if (!json_object_get(line, "held"))
        return;
    h->state = HOLDING;
    if (h->from != PROXY)
        return;
    h->heard_at = scheduler_now();
    h->watch = client_send(&(struct call){.node = h->node, .on_line = on_watch_line, .context = h},
                           "GET /v1/kv/%s/watch?heartbeat=%u", spaces_id(h->space), HEARTBEAT_S);
    h->heartbeat.run = on_heartbeat_due;
    scheduler_add(&h->heartbeat, scheduler_now());
}

static void on_hold_ended(void *context, const struct response *r)
{
    struct holder *h = context;
    (void)r;
    if (h->state == HOLDING && is_undisturbed(h) && !(h->blames_clock && has_slow_clock(h)))
        world_fail("held-key", "node %u stopped holding key %u for a running program", h->node, index_of(h));
    h->state = ENDED;
}

static void run_hold(struct action *a)
{
    struct holder *h = &holders[a->args[2]];
    if (h->state != UNUSED || !spaces_may_write(a->args[1], a->args[0]) || !nodes_is_up(a->args[0]))
        return;
    *h = (struct holder){.state = REQUESTED,
                         .node = a->args[0],
                         .space = a->args[1],
                         .ttl_s = a->args[3] < 2 ? 2 : a->args[3],
                         .joined_at = spaces_joined_at(a->args[1], a->args[0]),
                         .requested_at = scheduler_now(),
                         .from = (enum origin)a->args[4]};
    h->request = client_send(&(struct call){.node = h->node,
                                            .is_remote = h->from == REMOTE,
                                            .bytes = gn_slice_str("address"),
                                            .on_line = on_hold_line,
                                            .on_done = on_hold_ended,
                                            .context = h},
                             "PUT /v1/kv/%s/held/%u?hold=1&ttl=%u&holder=%u", spaces_id(h->space), index_of(h),
                             h->ttl_s, h->from == PROXY ? index_of(h) + 1 : 0);
}

static void expect_absent(void *context, const struct response *r)
{
    const struct holder *h = context;
    if (r->status == 200)
        world_fail("held-key", "node %u still has key %u, whose time to live is %u s, %.0f s after its holder vanished",
                   r->node, index_of(h), h->ttl_s, (double)(scheduler_now() - h->vanished_at) / 1e6);
}

/* The holder's own node must remove the key in time. So must the other members, unless a fault may have delayed the
 * deletion. A node whose right to write has been revoked cannot delete the key, which then expires. */
static void on_deadline(struct event *e)
{
    struct holder *h = GN_CONTAINER_OF(e, struct holder, deadline);
    const bool is_first = scheduler_now() < h->vanished_at + GN_SECONDS(h->ttl_s) + SPREAD_TIME;
    const gn_time_us calm_since = gn_time_max(faults_latest(), h->joined_at);
    if (faults_latest() >= h->vanished_at || (is_first && !spaces_may_write(h->space, h->node)))
        return;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        const gn_time_us joined_at = spaces_joined_at(h->space, node);
        const bool is_due = node == h->node ? is_first
                                            : !is_first && faults_spare(node) && faults_spare(h->node) &&
                                                  gn_time_max(calm_since, joined_at) + SETTLE_TIME <= h->vanished_at;
        if (joined_at != 0 && is_due)
            client_send(&(struct call){.node = node, .on_done = expect_absent, .context = h}, "GET /v1/kv/%s/held/%u",
                        spaces_id(h->space), index_of(h));
    }
    if (is_first)
        scheduler_add(e, h->vanished_at + GN_SECONDS(h->ttl_s) + SPREAD_TIME);
}

static void vanish(struct holder *h, bool is_silent)
{
    const bool was_holding = h->state == HOLDING;
    if (h->state != REQUESTED && !was_holding)
        return;
    client_abandon(h->request, is_silent && h->from != LOCAL);
    h->state = ENDED;
    h->vanished_at = scheduler_now();
    h->deadline.run = on_deadline;
    if (was_holding && nodes_is_up(h->node))
        scheduler_add(&h->deadline, scheduler_now() + GN_SECONDS(h->ttl_s) + COMMIT_TIME);
}

static void run_vanish(struct action *a)
{
    vanish(&holders[a->args[0]], a->args[1] == 1);
}

static unsigned read_held_key(const struct holder *h, unsigned node)
{
    return client_wait(&(struct call){.node = node}, "GET /v1/kv/%s/held/%u", spaces_id(h->space), index_of(h))->status;
}

/* A key that is still held must be on its node. Its program then exits, and the key must disappear everywhere. */
static bool check_holder(struct holder *h, struct problem *out)
{
    if (h->state == HOLDING && read_held_key(h, h->node) != 200 && h->state == HOLDING)
        return unfulfilled(out, "held-key", "node %u lacks key %u, although it holds the key", h->node, index_of(h));
    vanish(h, false);
    for (unsigned node = 0; h->state != UNUSED && node < MACHINES_MAX; node++)
        if (spaces_joined_at(h->space, node) != 0 && read_held_key(h, node) == 200)
            return unfulfilled(out, "held-key", "node %u still has key %u, which no program holds", node, index_of(h));
    return true;
}

/* ---- Batches ---- */

/* Each batch of a node writes its own number to the same keys. */
struct batches {
    unsigned space, node, sent, acknowledged;
    gn_time_us joined_at;
    bool is_restored;
};

struct pending_batch {
    struct batches *batches;
    unsigned number;
};

static struct batches batches[SPACES_MAX][MACHINES_MAX];

/* A replica that was replaced receives its own keys from the members, one by one. */
static bool has_own_replica(const struct batches *b)
{
    return b->sent > 0 && !b->is_restored && spaces_may_write(b->space, b->node) &&
           spaces_joined_at(b->space, b->node) == b->joined_at;
}

static void on_batch_listed(void *context, const struct response *r)
{
    const struct pending_batch *p = context;
    const json_t *entries = json_object_get(r->json, "entries");
    const uint64_t number = number_field(json_array_get(entries, 0), "size");
    size_t equal = 0;
    if (r->status != 200 || !has_own_replica(p->batches))
        return;
    for (size_t i = 0; i < json_array_size(entries); i++)
        equal += number_field(json_array_get(entries, i), "size") == number;
    if (number > 0 && equal != BATCH_KEYS)
        world_fail("batch", "node %u has applied %zu of the %u writes of a batch", r->node, equal, BATCH_KEYS);
    if (number < p->number)
        world_fail("batch", "node %u has lost its acknowledged batch %u", r->node, p->number);
}

/* The length of a value is the number of its batch, so that a listing shows the number. */
static void inspect_batch(struct batches *b)
{
    struct pending_batch *p = world_alloc(sizeof *p);
    *p = (struct pending_batch){.batches = b, .number = b->acknowledged};
    client_send(&(struct call){.node = b->node, .on_done = on_batch_listed, .context = p},
                "GET /v1/kv/%s?prefix=batch/%u/", spaces_id(b->space), b->node);
}

static void on_batch_written(void *context, const struct response *r)
{
    const struct pending_batch *p = context;
    if (r->status == 200 && p->number > p->batches->acknowledged)
        p->batches->acknowledged = p->number;
    inspect_batch(p->batches);
}

static void run_batch(struct action *a)
{
    static char value[PLAN_ACTIONS_MAX];
    struct batches *b = &batches[a->args[1]][a->args[0]];
    char key[32];
    if (!spaces_may_write(a->args[1], a->args[0]) || !nodes_is_up(a->args[0]))
        return;
    if (b->sent == 0)
        *b = (struct batches){
            .space = a->args[1], .node = a->args[0], .joined_at = spaces_joined_at(a->args[1], a->args[0])};
    struct pending_batch *p = world_alloc(sizeof *p);
    *p = (struct pending_batch){.batches = b, .number = ++b->sent};
    json_t *operations = json_array();
    memset(value, 'v', p->number);
    for (unsigned i = 0; i < BATCH_KEYS; i++) {
        snprintf(key, sizeof key, "batch/%u/%u", b->node, i);
        json_array_append_new(operations, json_pack("{ssss#}", "key", key, "value", value, (int)p->number));
    }
    struct request *request = client_send(&(struct call){.node = b->node,
                                                         .json = json_pack("{so}", "operations", operations),
                                                         .on_done = on_batch_written,
                                                         .context = p},
                                          "POST /v1/kv/%s", spaces_id(b->space));
    if (a->args[2] == 1)
        client_abandon(request, false);
}

/* ---- Default settings ---- */

/* The owner stores the settings before it invites anyone, so every complete replica has them. */
static struct settings {
    unsigned space, owner;
    bool are_everywhere;
} settings[SPACES_MAX];

static void on_configured(void *context, const struct response *r)
{
    struct settings *s = context;
    s->are_everywhere = s->are_everywhere || (r->status == 200 && spaces_count_invited(s->space) == 1);
}

static void run_configure(struct action *a)
{
    struct settings *s = &settings[a->args[1]];
    if (spaces_count_invited(a->args[1]) != 1 || !spaces_may_write(a->args[1], a->args[0]))
        return;
    s->space = a->args[1];
    s->owner = a->args[0];
    client_send(&(struct call){.node = s->owner, .bytes = gn_slice_str("team"), .on_done = on_configured, .context = s},
                "PUT /v1/kv/%s/settings", spaces_id(s->space));
}

static void on_default_stored(void *context, const struct response *r)
{
    const struct settings *s = context;
    if (r->status == 200 && s->are_everywhere)
        world_fail("first-sync", "node %u replaced the team's settings with a write that required their absence",
                   r->node);
}

static void on_settings_read(void *context, const struct response *r)
{
    const struct settings *s = context;
    const json_t *entries = json_object_get(r->json, "entries");
    const bool is_missing = entries
                                ? json_array_size(entries) == 0 && !json_is_true(json_object_get(r->json, "incomplete"))
                                : r->status == 404 && spaces_joined_at(s->space, r->node) != 0;
    if (is_missing && s->are_everywhere)
        world_fail("first-sync", "node %u reports that the team's settings do not exist", r->node);
}

static void run_default(struct action *a)
{
    enum { PUT, BATCH, GET, LIST };
    struct settings *s = &settings[a->args[1]];
    struct call call = {.node = a->args[0], .context = s};
    const unsigned by = a->args[2];
    if (!s->are_everywhere || spaces_joined_at(s->space, call.node) == 0)
        return;
    call.on_done = by >= GET ? on_settings_read : on_default_stored;
    call.if_absent = by == PUT;
    if (by == BATCH)
        call.json = json_pack("{s[{sssssi}]}", "operations", "key", "settings", "value", "default", "if_version", 0);
    client_send(&call, "%s /v1/kv/%s%s",
                by == PUT     ? "PUT"
                : by == BATCH ? "POST"
                              : "GET",
                spaces_id(s->space),
                by == BATCH  ? ""
                : by == LIST ? "?prefix=settings"
                             : "/settings");
}

/* ---- Checks ---- */

static void inspect_batches(unsigned node)
{
    for (unsigned space = 0; space < SPACES_MAX; space++)
        if (has_own_replica(&batches[space][node]))
            inspect_batch(&batches[space][node]);
}

static bool check_registry(struct problem *out)
{
    bool passed = true;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        inspect_batches(node);
    for (struct holder *h = holders; h < holders + HOLDERS_MAX; h++)
        passed = check_holder(h, out) && passed;
    return passed;
}

static void forget_writes(unsigned node, gn_time_us backup_at)
{
    (void)backup_at;
    for (unsigned space = 0; space < SPACES_MAX; space++) {
        batches[space][node].is_restored = true;
        settings[space].are_everywhere = settings[space].are_everywhere && settings[space].owner != node;
    }
}

/* clang-format off */
#define HOLDER_PARAMETER {"holder", HOLDERS_MAX - 1, NULL}
/* clang-format on */

static const struct verb verbs[] = {
    {"hold",
     run_hold,
     {NODE_PARAMETER, SPACE_PARAMETER, HOLDER_PARAMETER, {"ttl-s", 60, NULL}, {"from", 0, "local|remote|proxy"}}},
    {"vanish", run_vanish, {HOLDER_PARAMETER, {"by", 0, "kill|power"}}},
    {"batch", run_batch, {NODE_PARAMETER, SPACE_PARAMETER, {"client", 0, "waits|vanishes"}}},
    {"configure", run_configure, {NODE_PARAMETER, SPACE_PARAMETER}},
    {"default", run_default, {NODE_PARAMETER, SPACE_PARAMETER, {"by", 0, "put|batch|get|list"}}},
    {.name = NULL},
};

const struct users registry_users = {
    .verbs = verbs, .node_started = inspect_batches, .node_restored = forget_writes, .check = check_registry};
