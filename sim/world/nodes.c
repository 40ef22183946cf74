/* sim/world/nodes.c - configures each node and follows the life cycle of node/node.h, as node/daemon does. */
#include "sim/world/nodes.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_remove.h"
#include "node/api/server.h"
#include "node/config/validate.h"
#include "node/rotation/key_history.h"
#include "node/state.h"
#include "node/traversal/traversal.h"
#include "rpc/server/server.h"
#include "sim/world/system/loop.h"
#include "sim/world/system/mainline.h"
#include "sim/world/system/memory.h"
#include "sim/world/system/streams.h"
#include "sim/world/system/threads.h"
#include "sim/world/system/volume.h"

#define API_DRAIN_TIMEOUT GN_SECONDS(2)
#define SHUTDOWN_TIMEOUT GN_MS(4750)
#define SHUTDOWN_POLL GN_MS(50)

struct instance {
    struct gn_node *node; /* NULL while the node is not running. */
    struct gn_rpc_server *api;
    struct gn_config settings;
    enum bootstrap bootstrap, bootstrap_in_use;
    struct gn_addr seed_addr; /* The configured address, with BOOTSTRAP_ADDRESS. */
    struct event shutdown;    /* Scheduled while the node is stopping. */
    gn_time_us kill_at;
    bool is_ready;
    bool restarts; /* The node starts again after its shutdown. */
    char id[GN_ID_TEXT_LEN + 1];
};

static struct {
    const char *root;
    bool debug_log;
    enum network_kind network;
    bool has_default_server, use_mainline, are_pods;
    enum server server;
    void (*configure)(unsigned node, struct gn_config *settings);
    void (*observe)(unsigned node, const char *event, const struct gn_field *fields, size_t len);
    struct instance instances[MACHINES_MAX];
} nodes;

void nodes_init(const char *root, bool debug_log)
{
    nodes.root = root;
    nodes.debug_log = debug_log;
    nodes.server = SERVER_BOOTSTRAP;
}

void nodes_set_network(enum network_kind kind, bool has_default_server)
{
    nodes.has_default_server = has_default_server;
    nodes.network = kind;
}

enum network_kind nodes_network(void)
{
    return nodes.server == SERVER_VOLUNTEER ? NETWORK_OPEN : nodes.network;
}

void nodes_use_mainline(enum server server)
{
    nodes.use_mainline = true;
    nodes.server = server;
}

enum server nodes_server(void)
{
    return nodes.server;
}

void nodes_path(char out[DISK_PATH_MAX], unsigned node, const char *name)
{
    GN_CHECK(snprintf(out, DISK_PATH_MAX, "%s/%02u%s%s", nodes.root, node, *name ? "/" : "", name) <
             (int)DISK_PATH_MAX);
}

/* ---- Settings ---- */

void nodes_use_pod_settings(void)
{
    nodes.are_pods = true;
}

void nodes_set_configurator(void (*configure)(unsigned node, struct gn_config *settings))
{
    nodes.configure = configure;
}

void nodes_set_bootstrap(unsigned node, enum bootstrap bootstrap)
{
    nodes.instances[node].bootstrap = bootstrap;
}

bool nodes_knows_seed(unsigned node)
{
    const struct instance *n = &nodes.instances[node];
    const struct machine *seed = machine_at(SEED_NODE), *m = machine_at(node);
    struct gn_addr named[MACHINES_MAX];
    if (node == SEED_NODE || nodes.are_pods)
        return true;
    if (n->bootstrap_in_use == BOOTSTRAP_NAME)
        return network_resolve(m, named, NETWORK_SEED_NAME) > 0 &&
               gn_addr_same_ip(&named[0], &seed->addrs[named[0].family == GN_ADDR_V6]);
    return n->bootstrap_in_use == BOOTSTRAP_ADDRESS && machine_addr(m, n->seed_addr.family) &&
           gn_addr_same_ip(&n->seed_addr, &seed->addrs[n->seed_addr.family == GN_ADDR_V6]);
}

static void set(struct instance *n, enum gn_config_key key, const char *value)
{
    char why[GN_CONF_WHY_MAX];
    if (gn_config_set(&n->settings, why, key, value, GN_CONF_FROM_FLAG))
        world_fail("start", "the setting %s = %s was rejected: %s", gn_config_row(key)->name, value, why);
}

void nodes_make_ephemeral(unsigned node)
{
    set(&nodes.instances[node], GN_CONF_EPHEMERAL, "yes");
}

/* Every node gets the simulated bootstrap host, which must have no effect unless Mainline is enabled. */
static void configure_mainline(struct instance *n, unsigned node)
{
    set(n, GN_CONF_MAINLINE_BOOTSTRAP, NETWORK_MAINLINE_NAME ":6881");
    if (!nodes.use_mainline || (node == SEED_NODE && nodes.server == SERVER_BOOTSTRAP))
        return;
    mainline_allow(machine_at(node));
    if (nodes.server == SERVER_VOLUNTEER)
        set(n, GN_CONF_PUBLIC, node == SEED_NODE ? "volunteer" : "join");
    else
        set(n, GN_CONF_MAINLINE, "on");
}

static void configure(struct instance *n, unsigned node)
{
    char text[DISK_PATH_MAX];
    gn_config_fini(&n->settings);
    GN_CHECK(gn_config_init(&n->settings) == GN_OK);
    set(n, GN_CONF_PORTMAP, "no"); /* miniupnpc and libnatpmp would open real sockets. */
    configure_mainline(n, node);
    if (nodes_network() == NETWORK_KEY) {
        nodes_path(text, node, "network.key");
        if (access(text, F_OK) != 0)
            disk_write(text, gn_slice_str("the secret key of the simulated network"));
        set(n, GN_CONF_NETWORK_KEY, text);
    }
    n->bootstrap_in_use = nodes.server == SERVER_BOOTSTRAP ? n->bootstrap : BOOTSTRAP_NONE;
    if (nodes.are_pods) {
        set(n, GN_CONF_MDNS, "no");
        set(n, GN_CONF_BOOTSTRAP, NETWORK_PODS_NAME ":4747");
    } else if (node == SEED_NODE) { /* A configured server has the settings of docs/recipes/public-node.md. */
        set(n, GN_CONF_MODE, nodes.has_default_server ? "auto" : "server");
        set(n, GN_CONF_RELAY, nodes.has_default_server ? "auto" : "on");
    } else if (n->bootstrap_in_use == BOOTSTRAP_NAME) {
        set(n, GN_CONF_BOOTSTRAP, NETWORK_SEED_NAME ":4747");
    } else if (n->bootstrap_in_use == BOOTSTRAP_ADDRESS) {
        n->seed_addr = machine_at(SEED_NODE)->addrs[!machine_addr(machine_at(node), GN_ADDR_V4)];
        n->seed_addr.port = GN_NAT_PORT;
        gn_addr_print(text, &n->seed_addr);
        set(n, GN_CONF_BOOTSTRAP, text);
    }
}

/* ---- Life cycle ---- */

void nodes_set_log_observer(void (*observe)(unsigned node, const char *event, const struct gn_field *fields,
                                            size_t len))
{
    nodes.observe = observe;
}

static void on_log(void *data, enum gn_log_level level, const char *event, const struct gn_field *fields, size_t len)
{
    char line[GN_LOG_LINE_MAX];
    (void)data;
    if (nodes.observe)
        nodes.observe(machine_caller()->index, event, fields, len);
    if (!world_is_verbose())
        return;
    gn_log_format_text(line, "", level, event, fields, len);
    world_trace("  node %u: %.*s", machine_caller()->index, (int)strcspn(line, "\n"), line);
}

static void on_api_drained(void *node)
{
    gn_node_close(node);
}

static void poll_shutdown(struct event *e);

/* Must be called on the node's machine. */
static void begin_shutdown(struct instance *n)
{
    uv_update_time(&n->node->loop);
    gn_node_drain(n->node);
    gn_rpc_server_drain(n->api, API_DRAIN_TIMEOUT, on_api_drained, n->node);
    n->kill_at = scheduler_now() + SHUTDOWN_TIMEOUT +
                 (gn_config_bool(&n->settings, GN_CONF_EPHEMERAL) ? GN_NODE_DEPARTURE_TIME : 0);
    n->shutdown.run = poll_shutdown;
}

static void on_restart(void *owner, struct gn_api_call *call)
{
    struct instance *n = owner;
    gn_api_done(call, NULL);
    n->restarts = true;
    begin_shutdown(n);
    scheduler_add(&n->shutdown, scheduler_now() + SHUTDOWN_POLL);
}

static void on_ready(void *owner)
{
    ((struct instance *)owner)->is_ready = true;
}

bool nodes_start(unsigned node)
{
    struct instance *n = &nodes.instances[node];
    char why[GN_WHY_MAX], folder[DISK_PATH_MAX];
    if (n->shutdown.sequence != 0)
        nodes_crash(node);
    if (n->node)
        return false;
    configure(n, node);
    if (nodes.configure)
        nodes.configure(node, &n->settings);
    n->is_ready = false;
    nodes_path(folder, node, "data");
    const struct gn_node_config config = {.settings = &n->settings,
                                          .data_dir = folder,
                                          .hooks = {.ready = on_ready, .restart = on_restart, .owner = n},
                                          .log = {.level = nodes.debug_log ? GN_LOG_DEBUG : GN_LOG_INFO,
                                                  .sink = world_is_verbose() || nodes.observe ? on_log : NULL}};
    machine_enter(machine_at(node));
    if (gn_node_new(&n->node, why, &config) || gn_api_server_open(&n->api, why, n->node) || gn_node_start(n->node, why))
        world_fail("start", "node %u did not start: %s", node, why);
    struct gn_addr api = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = STREAMS_API_PORT}, bound;
    GN_CHECK(gn_rpc_server_listen_tcp(n->api, &bound, &api) == GN_OK);
    gn_id_print(n->id, gn_host_id(n->node->host));
    mainline_add_secret_id(n->id);
    machine_enter(NULL);
    return true;
}

void nodes_crash(unsigned node)
{
    struct instance *n = &nodes.instances[node];
    char folder[DISK_PATH_MAX];
    if (!n->node)
        return;
    scheduler_cancel(&n->shutdown);
    streams_kill(machine_at(node));
    threads_kill(machine_at(node));
    loop_kill(machine_at(node));
    machine_set_suspended(machine_at(node), false);
    memory_release(machine_at(node));
    volume_close_watches(machine_at(node));
    nodes_path(folder, node, "");
    disk_close_all(folder);
    n->node = NULL;
    n->restarts = false;
}

static bool is_handing_over(const struct instance *n, struct machine *m)
{
    machine_enter(m);
    const bool result = gn_node_is_handing_over(n->node);
    machine_enter(NULL);
    return result;
}

static void poll_shutdown(struct event *e)
{
    struct instance *n = GN_CONTAINER_OF(e, struct instance, shutdown);
    struct machine *m = machine_at((unsigned)(n - nodes.instances));
    const bool restarts = n->restarts;
    if (!loop_is_alive(m)) {
        machine_enter(m);
        gn_node_free(n->node);
        gn_rpc_server_free(n->api);
        machine_enter(NULL);
        nodes_crash(m->index);
        if (restarts)
            nodes_start(m->index);
    } else if (scheduler_now() >= n->kill_at && !is_handing_over(n, m)) {
        world_trace("node %u did not stop in time", m->index);
        nodes_crash(m->index);
    } else {
        scheduler_add(e, scheduler_now() + SHUTDOWN_POLL);
    }
}

void nodes_stop(unsigned node)
{
    struct instance *n = &nodes.instances[node];
    if (!nodes_is_up(node))
        return;
    machine_enter(machine_at(node));
    begin_shutdown(n);
    machine_enter(NULL);
    machine_wake(machine_at(node));
    scheduler_add(&n->shutdown, scheduler_now() + SHUTDOWN_POLL);
}

void nodes_erase(unsigned node)
{
    char folder[DISK_PATH_MAX];
    GN_CHECK(!nodes.instances[node].node);
    nodes_path(folder, node, "data");
    gn_os_remove_tree(folder);
    nodes.instances[node].id[0] = '\0';
}

bool nodes_was_started(unsigned node)
{
    return nodes.instances[node].id[0] != '\0';
}

bool nodes_is_running(unsigned node)
{
    return nodes.instances[node].node != NULL;
}

bool nodes_is_up(unsigned node)
{
    const struct instance *n = &nodes.instances[node];
    return n->node && n->shutdown.sequence == 0 && !machine_at(node)->suspended;
}

bool nodes_is_ready(unsigned node)
{
    return nodes_is_up(node) && nodes.instances[node].is_ready;
}

bool nodes_has_live_peer(unsigned node)
{
    static struct gn_peer_info peers[MACHINES_MAX];
    GN_CHECK(nodes.instances[node].node);
    const size_t len = gn_overlay_peers(gn_host_overlay(nodes.instances[node].node->host), peers, MACHINES_MAX);
    for (size_t i = 0; i < len && i < MACHINES_MAX; i++)
        if (peers[i].live)
            return true;
    return false;
}

bool nodes_have_rotated(void)
{
    char path[DISK_PATH_MAX];
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        nodes_path(path, node, "data/" GN_KEY_HISTORY_FILE);
        if (access(path, F_OK) == 0)
            return true;
    }
    return false;
}

struct gn_id nodes_key_digest(unsigned node)
{
    GN_CHECK(nodes.instances[node].node);
    return nodes.instances[node].node->key_digest;
}

void nodes_copy_key(unsigned node, unsigned from)
{
    char folder[DISK_PATH_MAX], file[DISK_PATH_MAX], current[PATH_MAX], why[GN_WHY_MAX];
    uint8_t *key = NULL;
    size_t len = 0;
    nodes_path(folder, from, "data");
    nodes_path(file, from, "network.key");
    GN_CHECK(!gn_key_history_resolve(current, why, folder, file) && !gn_settings_read_secret(&key, &len, why, current));
    nodes_path(folder, node, "data");
    nodes_path(file, node, "network.key");
    disk_write(file, gn_slice_of(key, len));
    GN_CHECK(!gn_key_history_reinstate(why, folder, gn_slice_of(key, len)));
    gn_alloc_free(gn_alloc_default(), key);
}

bool nodes_routes_to(unsigned node, unsigned peer)
{
    const struct gn_node *from = nodes.instances[node].node, *to = nodes.instances[peer].node;
    struct gn_addr addr;
    GN_CHECK(from && to);
    return gn_host_table_addr(from->host, &addr, gn_host_id(to->host)) &&
           gn_addr_same_ip(&addr, &machine_at(peer)->addrs[addr.family == GN_ADDR_V6]);
}

uint64_t nodes_count_bans(unsigned node)
{
    GN_CHECK(nodes.instances[node].node);
    return gn_gossip_counters(gn_topics_gossip(nodes.instances[node].node->topics))->banned;
}

uint64_t nodes_relayed_bytes(unsigned node)
{
    struct gn_traversal_status status;
    if (!nodes_is_up(node))
        return 0;
    machine_enter(machine_at(node));
    gn_traversal_status(nodes.instances[node].node->reach, &status);
    machine_enter(NULL);
    return status.counters.bytes;
}

bool nodes_stores_value(unsigned node, const struct gn_id *key)
{
    const struct gn_store_key name = {.kind = GN_STORE_IMMUTABLE, .target = *key};
    struct gn_store_record record;
    GN_CHECK(nodes.instances[node].node);
    machine_enter(machine_at(node));
    const enum gn_err err = gn_store_get(nodes.instances[node].node->store, &record, &name);
    machine_enter(NULL);
    return err == GN_OK;
}

const char *nodes_token(unsigned node)
{
    GN_CHECK(nodes.instances[node].node);
    return nodes.instances[node].node->dir.token;
}

const char *nodes_id(unsigned node)
{
    return nodes.instances[node].id;
}
