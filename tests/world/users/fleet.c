/* tests/world/users/fleet.c - the operator of a data centre, who scales and replaces pods, and audits their network.
 *
 * The pods are the nodes from 0 upwards. Each action runs the world until it has finished. */
#include <string.h>

#include "base/check.h"
#include "overlay/kad/table/table.h"
#include "sim/world/faults.h"
#include "tests/world/users/users.h"

#define SUBNETS_MAX 25U
#define WRITERS 4U
#define VALUES_MAX 256U /* The values of further audits are checked only once. */
#define SETTLE_TIME GN_MINUTES(2)
#define DEPARTURE_TIME GN_SECONDS(10)
#define AUDIT_INTERVAL GN_SECONDS(5)
#define WRITE_TIME GN_SECONDS(3) /* A put returns before its last copies are written. */

static struct {
    struct gn_addr prefix; /* The family is GN_ADDR_NONE unless the plan has a data centre. */
    bool names_all;
    unsigned subnets, pods, leases, writes;
    struct gn_id values[VALUES_MAX];
    size_t values_len;
} fleet;

/* ---- Changes ---- */

static void run_datacentre(struct action *a)
{
    static const struct gn_addr prefixes[] = {{.family = GN_ADDR_V4, .ip = {10, 244}},
                                              {.family = GN_ADDR_V4, .ip = {81, 62}},
                                              {.family = GN_ADDR_V6, .ip = {0x2a, 0xff}}};
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (nodes_was_started(node))
            return;
    fleet.prefix = prefixes[a->args[0]];
    fleet.subnets = a->args[1] > 0 ? a->args[1] : 1;
    fleet.names_all = a->args[2] != 0;
    if (a->args[2] == 2) {
        struct gn_addr balancer = fleet.prefix;
        balancer.ip[2] = balancer.ip[3] = 99;
        network_balance_pods(&balancer);
    }
    if (a->args[2] == 3)
        network_limit_responses(4);
    nodes_use_pod_settings();
}

static bool is_leased(const struct gn_addr *addr)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (gn_addr_same_ip(&machine_at(node)->addrs[addr->family == GN_ADDR_V6], addr))
            return true;
    return false;
}

static void assign_new_addr(unsigned node)
{
    struct gn_addr addr = fleet.prefix;
    const bool v6 = addr.family == GN_ADDR_V6;
    addr.ip[v6 ? 7 : 2] = (uint8_t)(node % fleet.subnets);
    do
        addr.ip[v6 ? 15 : 3] = (uint8_t)(2U + fleet.leases++ % (2U * MACHINES_MAX)); /* Addresses are reused soon. */
    while (is_leased(&addr));
    network_attach_pod(machine_at(node), &addr);
}

static void await_stop(unsigned node)
{
    while (nodes_is_running(node))
        scheduler_run_until(scheduler_now() + GN_MS(100));
}

static void run_scale(struct action *a)
{
    const unsigned before = fleet.pods;
    if (fleet.prefix.family == GN_ADDR_NONE || a->args[0] == 0)
        return;
    fleet.pods = a->args[0];
    for (unsigned node = before; node < fleet.pods; node++)
        assign_new_addr(node);
    network_publish_pods(fleet.names_all ? fleet.pods : 1);
    for (unsigned node = before; node < fleet.pods; node++)
        faults_start(node);
    for (unsigned node = fleet.pods; node < before; node++)
        faults_stop(node);
    for (unsigned node = fleet.pods; node < before; node++) {
        await_stop(node);
        nodes_erase(node);
    }
}

/* The surplus pods stop without a notice, as they do after a forced deletion. */
static void run_kill(struct action *a)
{
    for (unsigned node = a->args[0]; node > 0 && node < fleet.pods; node++)
        faults_crash(node);
    run_scale(a);
}

static void recreate_pod(unsigned node, bool loses_volume, bool keeps_addr)
{
    await_stop(node);
    if (loses_volume)
        nodes_erase(node);
    if (!keeps_addr)
        assign_new_addr(node);
    faults_start(node);
}

/* A pod gets a new address. A server that is reinstalled loses its volume, but keeps its address. */
static void run_replace(struct action *a)
{
    if (a->args[0] >= fleet.pods)
        return;
    faults_crash(a->args[0]);
    recreate_pod(a->args[0], a->args[1] != 0, a->args[1] == 2);
}

static bool is_ready(unsigned node)
{
    return client_wait(&(struct call){.node = node}, "GET /readyz")->status == 200;
}

static void await_ready(unsigned node)
{
    const gn_time_us deadline = scheduler_now() + SETTLE_TIME;
    while (!is_ready(node)) {
        if (scheduler_now() >= deadline)
            world_fail("ready", "the rollout has stopped, because node %u is not ready", node);
        scheduler_run_until(scheduler_now() + GN_MS(100));
    }
}

/* As in a StatefulSet, the last pod is first, each pod keeps its volume, and it must be ready before the next stops. */
static void run_rollout(struct action *a)
{
    for (unsigned node = fleet.pods; node-- > 0;) {
        faults_stop(node);
        recreate_pod(node, false, false);
        await_ready(node);
        scheduler_run_until(scheduler_now() + GN_SECONDS(a->args[0]));
    }
}

static void check_unready(unsigned first, unsigned step, gn_time_us after)
{
    scheduler_run_until(scheduler_now() + after);
    for (unsigned node = first; node < fleet.pods; node += step)
        if (is_ready(node))
            world_fail("ready", "node %u is ready, although it cannot reach most pods", node);
}

/* As in a Deployment without volumes, a part of the pods is replaced by empty ones as soon as the previous part
 * is ready. A late network policy lets the new pods reach only each other at first, or also pod 0 as a bridge. */
static void run_redeploy(struct action *a)
{
    if (a->args[2] != 0)
        network_isolate_pod(machine_at(0), GN_TIME_NEVER);
    const unsigned parts = a->args[1] > 0 ? a->args[1] : 4;
    for (unsigned part = parts; part-- > 0;) {
        for (unsigned node = part; node < fleet.pods; node += parts)
            faults_stop(node);
        for (unsigned node = part; node < fleet.pods; node += parts)
            await_stop(node);
        for (unsigned node = part; node < fleet.pods; node += parts) {
            recreate_pod(node, true, false);
            network_isolate_pod(machine_at(node), scheduler_now() + GN_SECONDS(a->args[0]));
        }
        if (a->args[0] > 0 && fleet.names_all && parts > 1)
            check_unready(part, parts, GN_SECONDS(a->args[0] - 1U));
        for (unsigned node = part; node < fleet.pods; node += parts)
            await_ready(node);
    }
}

/* A script replaces the seed with an empty pod first, and then the other pods in groups. */
static void run_reinstall(struct action *a)
{
    const unsigned group = a->args[0] > 0 ? a->args[0] : 1;
    for (unsigned first = 0, end = 1; first < fleet.pods; first = end, end += group) {
        end = end < fleet.pods ? end : fleet.pods;
        for (unsigned node = first; node < end; node++)
            faults_stop(node);
        for (unsigned node = first; node < end; node++)
            recreate_pod(node, true, false);
        for (unsigned node = first; node < end; node++)
            await_ready(node);
    }
}

/* ---- Departures ---- */

static void join_new_space(char space[GN_ID_TEXT_LEN + 1])
{
    const struct response *r = client_wait(&(struct call){.json = json_object()}, "POST /v1/spaces");
    snprintf(space, GN_ID_TEXT_LEN + 1, "%s", text_field(r->json, "id"));
    r = client_wait(&(struct call){.json = json_pack("{ss}", "right", "write")}, "POST /v1/spaces/%s/tickets", space);
    json_t *body = json_pack("{ss}", "ticket", text_field(r->json, "ticket"));
    for (unsigned node = 1; node < fleet.pods; node++)
        client_wait(&(struct call){.node = node, .json = json_incref(body)}, "POST /v1/spaces");
    json_decref(body);
    scheduler_run_until(scheduler_now() + GN_SECONDS(40));
}

static void check_departures(unsigned node)
{
    size_t i, k;
    json_t *replica, *member;
    const struct response *r = client_wait(&(struct call){.node = node}, "GET /v1/replicas");
    GN_CHECK(r->status == 200);
    json_array_foreach(json_object_get(r->json, "replicas"), i, replica)
    {
        json_array_foreach(json_object_get(replica, "members"), k, member)
        {
            unsigned pod = 0;
            while (pod < fleet.pods && strcmp(nodes_id(pod), text_field(member, "id")) != 0)
                pod++;
            if (pod == fleet.pods)
                world_fail("departure", "node %u still lists the member %s", node, text_field(member, "id"));
        }
    }
}

/* All pods join a space. The surplus pods are ephemeral, write a key each, and stop together. They may reach only each
 * other at first. */
static void run_depart(struct action *a)
{
    char space[GN_ID_TEXT_LEN + 1];
    const unsigned before = fleet.pods, after = a->args[0];
    if (after == 0 || after >= before)
        return;
    for (unsigned node = 0; node < before; node++)
        await_ready(node);
    join_new_space(space);
    const gn_time_us healed_at = scheduler_now() + GN_SECONDS(a->args[1]);
    for (unsigned node = after; node < before; node++)
        network_isolate_pod(machine_at(node), healed_at);
    for (unsigned node = after; node < before; node++) {
        const struct call call = {.node = node, .bytes = gn_slice_str("last")};
        if (client_wait(&call, "PUT /v1/kv/%s/%u", space, node)->status / 100 != 2)
            world_fail("departure", "node %u cannot write", node);
        nodes_make_ephemeral(node);
    }
    run_scale(a);
    world_trace("== the pods have departed");
    if (a->args[1] == 0 && scheduler_now() > healed_at + DEPARTURE_TIME)
        world_fail("departure", "the pods needed %u s to stop",
                   (unsigned)((scheduler_now() - healed_at) / GN_SECONDS(1)));
    scheduler_run_until(scheduler_now() + SETTLE_TIME);
    for (unsigned node = after; node < before; node++)
        if (client_wait(&(struct call){0}, "GET /v1/kv/%s/%u", space, node)->status != 200)
            world_fail("departure", "the last write of node %u is lost", node);
    for (unsigned node = 0; node < after && a->args[1] == 0; node++)
        check_departures(node);
}

/* The last pods get new addresses without a notice. A minute later, a poll on each other pod must reach all members. */
static void run_readdress(struct action *a)
{
    char space[GN_ID_TEXT_LEN + 1];
    if (a->args[0] >= fleet.pods)
        return;
    for (unsigned node = 0; node < fleet.pods; node++)
        await_ready(node);
    join_new_space(space);
    for (unsigned node = fleet.pods - a->args[0]; node < fleet.pods; node++)
        assign_new_addr(node);
    scheduler_run_until(scheduler_now() + GN_MINUTES(1));
    for (unsigned node = 0; node < fleet.pods - a->args[0]; node++) {
        const struct call call = {.node = node};
        const json_t *list = client_wait(&call, "GET /v1/spaces/%s/members?ask=1", space)->json;
        for (unsigned i = 0; i < 300U && number_field(list, "pending") > 0; i++) {
            scheduler_run_until(scheduler_now() + GN_MS(200));
            list = client_wait(&call, "GET /v1/spaces/%s/members", space)->json;
        }
        const json_t *members = json_object_get(list, "members");
        size_t reached = 0;
        for (size_t i = 0; i < json_array_size(members); i++)
            reached += strcmp(text_field(json_array_get(members, i), "state"), "reached") == 0;
        if (reached == 0 || reached < json_array_size(members))
            world_fail("poll", "node %u reaches %zu of %zu members", node, reached, json_array_size(members));
    }
}

/* ---- Audits ---- */

/* The routing tables must lead from every pod to the first one. This check sends no packet. */
static bool check_one_network(struct problem *out)
{
    unsigned queue[MACHINES_MAX] = {0}, len = 1;
    bool is_queued[MACHINES_MAX] = {true};
    for (unsigned i = 0; i < len; i++) {
        if (!is_ready(queue[i]))
            return unfulfilled(out, "ready", "node %u is not ready", queue[i]);
        for (unsigned node = 0; node < fleet.pods; node++) {
            if (!is_queued[node] && nodes_routes_to(node, queue[i])) {
                is_queued[node] = true;
                queue[len++] = node;
            }
        }
    }
    return len == fleet.pods ||
           unfulfilled(out, "one-network", "the network of node 0 has only %u of the %u pods", len, fleet.pods);
}

static struct gn_id parse_id(const char *text)
{
    struct gn_id id;
    GN_CHECK(gn_id_parse(&id, text, strlen(text)) == GN_OK);
    return id;
}

/* Each of the GN_KAD_K pods that are closest to the key must store the value. */
static bool check_copies(struct problem *out, const struct gn_id *key)
{
    struct gn_id ids[MACHINES_MAX];
    unsigned holders = 0, copies = 0;
    for (unsigned node = 0; node < fleet.pods; node++)
        ids[node] = parse_id(nodes_id(node));
    for (unsigned node = 0; node < fleet.pods; node++) {
        unsigned closer = 0;
        for (unsigned other = 0; other < fleet.pods; other++)
            closer += gn_id_closer(key, &ids[other], &ids[node]) < 0;
        holders += closer < GN_KAD_K;
        copies += closer < GN_KAD_K && nodes_stores_value(node, key);
    }
    return copies == holders ||
           unfulfilled(out, "replication", "only %u of the %u closest pods store a new value", copies, holders);
}

/* The writers are spread evenly from the first pod to the last. */
static bool check_new_values(struct problem *out)
{
    struct gn_id keys[WRITERS];
    char text[32];
    for (unsigned i = 0; i < WRITERS; i++) {
        snprintf(text, sizeof text, "value %u of the fleet", fleet.writes++);
        const struct call call = {.node = i * (fleet.pods - 1) / (WRITERS - 1), .bytes = gn_slice_str(text)};
        const struct response *r = client_wait(&call, "POST /v1/records");
        if (r->status != 201)
            return unfulfilled(out, "replication", "a put on node %u returned %u", r->node, r->status);
        keys[i] = parse_id(text_field(r->json, "key"));
    }
    scheduler_run_until(scheduler_now() + WRITE_TIME);
    for (unsigned i = 0; i < WRITERS; i++)
        if (!check_copies(out, &keys[i]))
            return false;
    for (unsigned i = 0; i < WRITERS && fleet.values_len < VALUES_MAX; i++)
        fleet.values[fleet.values_len++] = keys[i];
    return true;
}

static void run_fill(struct action *a)
{
    struct problem problem;
    for (unsigned i = 0; i < a->args[0] && fleet.pods > 0; i += WRITERS)
        if (!check_new_values(&problem))
            world_trace("== not yet: %s", problem.detail);
}

static bool check_earlier_values(struct problem *out)
{
    char key[GN_ID_TEXT_LEN + 1];
    for (unsigned i = 0; i < fleet.values_len; i++) {
        const struct call call = {.node = fleet.pods - 1 - i % fleet.pods};
        gn_id_print(key, &fleet.values[i]);
        if (client_wait(&call, "GET /v1/records/%s", key)->status != 200)
            return unfulfilled(out, "record", "node %u cannot read the earlier value %s", call.node, key);
    }
    return true;
}

static bool check_fleet(struct problem *out)
{
    return fleet.pods == 0 || (check_one_network(out) && check_earlier_values(out) && check_new_values(out));
}

static void run_audit(struct action *a)
{
    const gn_time_us deadline = scheduler_now() + SETTLE_TIME;
    struct problem problem;
    (void)a;
    for (unsigned node = 0; node < fleet.pods; node++)
        if (!nodes_is_up(node))
            return;
    while (!check_fleet(&problem)) {
        world_trace("== not yet: %s", problem.detail);
        if (scheduler_now() >= deadline)
            world_fail(problem.invariant, "%s", problem.detail);
        scheduler_run_until(scheduler_now() + AUDIT_INTERVAL);
    }
}

static const struct verb verbs[] = {
    {"datacentre",
     run_datacentre,
     {{"prefix", 0, "private|public|v6"}, {"subnets", SUBNETS_MAX, NULL}, {"name", 0, "first|all|balancer|partial"}}},
    {"scale", run_scale, {{"pods", MACHINES_MAX, NULL}}},
    {"kill", run_kill, {{"pods", MACHINES_MAX, NULL}}},
    {"replace", run_replace, {NODE_PARAMETER, {"volume", 0, "kept|empty|reinstalled"}}},
    {"rollout", run_rollout, {{"pause-s", 60, NULL}}},
    {"redeploy", run_redeploy, {{"isolated-s", 90, NULL}, {"parts", 4, NULL}, {"bridge", 0, "no|yes"}}},
    {"depart", run_depart, {{"pods", MACHINES_MAX, NULL}, {"isolated-s", 30, NULL}}},
    {"readdress", run_readdress, {{"pods", MACHINES_MAX, NULL}}},
    {"reinstall", run_reinstall, {{"group", 12, NULL}}},
    {"fill", run_fill, {{"values", VALUES_MAX, NULL}}},
    {"audit", run_audit, {{.name = NULL}}},
    {.name = NULL},
};

const struct users fleet_users = {.verbs = verbs, .check = check_fleet};
