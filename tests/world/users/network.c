/* tests/world/users/network.c - users who store values in the DHT, connect to peers, and inspect or limit a node. */
#include <string.h>

#include "base/check.h"
#include "tests/world/users/users.h"

/* A key in a node's own key space. Each value is the next number, so that a reader can recognize a stale value. */
struct own_key {
    unsigned written, acknowledged;
};

struct pending_put {
    struct own_key *key;
    unsigned value;
};

static struct own_key own_keys[MACHINES_MAX][RECORDS_MAX];
static bool any_restored;

static void on_stored(void *context, const struct response *r)
{
    const struct pending_put *p = context;
    if (r->status == 200 && p->value > p->key->acknowledged)
        p->key->acknowledged = p->value;
}

static void run_store(struct action *a)
{
    struct pending_put *p = world_alloc(sizeof *p);
    char text[16];
    p->key = &own_keys[a->args[0]][a->args[1]];
    p->value = ++p->key->written;
    snprintf(text, sizeof text, "%09u", p->value);
    client_send(&(struct call){.node = a->args[0], .bytes = gn_slice_str(text), .on_done = on_stored, .context = p},
                "PUT /v1/kv/own/k%u", a->args[1]);
}

static void run_contact(struct action *a)
{
    enum { CONNECT, PING, FIND, FORGET };
    struct call call = {.node = a->args[0]};
    const char *peer = nodes_id(a->args[1]);
    if (!*peer || a->args[0] == a->args[1])
        return;
    if (a->args[2] == CONNECT) {
        call.json = json_pack("{sssb}", "peer", peer, "explain", 1);
        client_send(&call, "POST /v1/connect");
    } else if (a->args[2] == FIND) {
        call.json = json_pack("{sssb}", "target", peer, "explain", 1);
        client_send(&call, "POST /v1/dht/find");
    } else {
        client_send(&call, "%s /v1/peers/%s%s", a->args[2] == PING ? "POST" : "DELETE", peer,
                    a->args[2] == PING ? "/ping" : "");
    }
}

static void expect_page(void *context, const struct response *r)
{
    (void)context;
    if (r->status != 200 && r->status != 0 && r->status != 503)
        world_fail("status", "a status page of node %u returned %u", r->node, r->status);
}

static void ignore_event(void *context, json_t *line)
{
    (void)context;
    (void)line;
}

/* Requests the pages that the dashboard shows, and follows the events until the node stops. */
static void run_inspect(struct action *a)
{
    static const char *const pages[] = {"v1/node",   "v1/nat",   "v1/peers",     "v1/limits", "v1/history", "v1/config",
                                        "v1/topics", "v1/files", "v1/transfers", "v1/spaces", "v1/kv/own",  "metrics"};
    for (size_t i = 0; i < GN_ARRAY_LEN(pages); i++)
        client_send(&(struct call){.node = a->args[0], .on_done = expect_page}, "GET /%s", pages[i]);
    client_send(&(struct call){.node = a->args[0], .on_line = ignore_event}, "GET /v1/events");
}

static void run_limit(struct action *a)
{
    static const char *const names[] = {"up", "down", "peer-up", "peer-down"};
    char value[16];
    snprintf(value, sizeof value, "%ukB", a->args[2]);
    client_send(
        &(struct call){.node = a->args[0], .json = json_pack("{ssss}", "name", names[a->args[1]], "value", value)},
        "POST /v1/limits");
}

/* ---- Checks ---- */

static bool has_acknowledged_value(const struct response *r, const struct own_key *key)
{
    char text[16];
    for (unsigned value = key->acknowledged; r->status == 200 && value <= key->written; value++) {
        snprintf(text, sizeof text, "%09u", value);
        if (gn_slice_eq(r->body, gn_slice_str(text)))
            return true;
    }
    return false;
}

/* A network without a server has no DHT that could store the keys. */
static bool check_own_keys(struct problem *out, unsigned owner, unsigned reader)
{
    for (unsigned i = 0; i < RECORDS_MAX && nodes_server() != SERVER_NONE; i++) {
        const struct own_key *key = &own_keys[owner][i];
        if (key->acknowledged == 0 ||
            has_acknowledged_value(client_wait(&(struct call){.node = reader}, "GET /v1/kv/%s/k%u", nodes_id(owner), i),
                                   key))
            continue;
        /* A restored node may have held the only remote copy. The owner replaces that copy within an hour, and
         * requesting this now keeps the run short. */
        if (any_restored)
            client_wait(&(struct call){.node = owner}, "POST /v1/dht/republish");
        return unfulfilled(out, "record", "node %u cannot read the latest value of key k%u of node %u", reader, i,
                           owner);
    }
    return true;
}

/* Hole punching needs routers that use one port for all peers. A machine with both IP versions may know only its public
 * IPv6 address, so a direct path to a peer without IPv6 is not promised. */
static bool allows_direct_path(unsigned node, unsigned peer)
{
    const struct machine *a = machine_at(node), *b = machine_at(peer);
    return !machine_addr(a, GN_ADDR_V4) == !machine_addr(b, GN_ADDR_V4) &&
           !machine_addr(a, GN_ADDR_V6) == !machine_addr(b, GN_ADDR_V6) &&
           network_uplink(network_site_of(a))->nat != GN_NAT_SYMMETRIC &&
           network_uplink(network_site_of(b))->nat != GN_NAT_SYMMETRIC;
}

/* Every node must reach the next node by its id alone, and read that node's keys. */
static bool check_network(struct problem *out)
{
    static unsigned node; /* The nodes before this one have passed. */
    for (; node < MACHINES_MAX; node++) {
        unsigned peer = (node + 1) % MACHINES_MAX;
        while (peer != node && !nodes_was_started(peer))
            peer = (peer + 1) % MACHINES_MAX;
        if (!nodes_was_started(node) || peer == node)
            continue;
        const struct response *r = client_wait(
            &(struct call){.node = node, .json = json_pack("{ss}", "peer", nodes_id(peer))}, "POST /v1/connect");
        if (r->status != 200)
            return unfulfilled(out, "one-network", "node %u cannot connect to node %u: %s", node, peer,
                               text_field(r->json, "detail"));
        if (strcmp(text_field(r->json, "path"), "direct") != 0 && allows_direct_path(node, peer))
            return unfulfilled(out, "direct-path", "node %u reaches node %u only through a relay: %s", node, peer,
                               text_field(r->json, "why"));
        if (!check_own_keys(out, peer, node))
            return false;
    }
    const char *pending = client_pending(&node);
    if (pending)
        unfulfilled(out, "response", "node %u never responded to %s", node, pending);
    node = MACHINES_MAX;
    return !pending;
}

static void forget_own_keys(unsigned node, gn_time_us backup_at)
{
    (void)backup_at;
    for (unsigned i = 0; i < RECORDS_MAX; i++)
        own_keys[node][i].acknowledged = 0;
    any_restored = true;
}

static const struct verb verbs[] = {
    {"store", run_store, {NODE_PARAMETER, {"key", RECORDS_MAX - 1, NULL}}},
    {"contact", run_contact, {NODE_PARAMETER, {"peer", MACHINES_MAX - 1, NULL}, {"by", 0, "connect|ping|find|forget"}}},
    {"inspect", run_inspect, {NODE_PARAMETER}},
    {"limit", run_limit, {NODE_PARAMETER, {"name", 0, "up|down|peer-up|peer-down"}, {"kb", 100000, NULL}}},
    {.name = NULL},
};

const struct users network_users = {.verbs = verbs, .node_restored = forget_own_keys, .check = check_network};
