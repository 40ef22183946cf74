/* node/api/node.c - reports the node's status and settings, and handles reload and stop requests. */
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/api/declared.h"
#include "node/doctor/nat.h"
#include "node/folders/folders.h"
#include "node/observe/health.h"
#include "node/topics/topics.h"
#include "node/traversal/traversal.h"
#include "transport/link/link_info.h"

/* Returns NULL if the node is ready. The result may point into `buffer`. */
static const char *why_not_ready(struct gn_node *n, char buffer[GN_API_DETAIL_MAX])
{
    if (n->draining)
        return "the node is stopping";
    if (n->pinned_generation) {
        (void)snprintf(buffer, GN_API_DETAIL_MAX,
                       "the node stays in its previous network. Undo the change, or stop the nodes without a volume "
                       "and then set network-generation to %u",
                       (unsigned)n->pinned_generation + 1U);
        return buffer;
    }
    if (!n->bootstrap || !gn_bootstrap_check_ready(n->bootstrap))
        return n->bootstrap && gn_bootstrap_is_separate(n->bootstrap)
                   ? "most bootstrap nodes do not respond. Check the network key, or remove outdated addresses"
                   : "the node has not joined the network yet";
    return gn_api_declared_why_not_ready(n, buffer);
}

static bool is_ready(void *node)
{
    char buffer[GN_API_DETAIL_MAX];
    return !why_not_ready(node, buffer);
}

static void stop_node(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    if (!n->hooks.stop) {
        gn_api_fail(call, GN_E_UNSUPPORTED,
                    "only the program that embeds this node can stop it. A shared node stops by itself a few seconds "
                    "after its last peer has closed");
        return;
    }
    gn_api_done(call, NULL);
    n->hooks.stop(n->hooks.owner);
}

static void restart_node(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    if (n->hooks.restart)
        n->hooks.restart(n->hooks.owner, call);
    else
        gn_api_fail(call, GN_E_UNSUPPORTED, "only the program that embeds this node can restart it");
}

static void reload_settings(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    if (n->hooks.reload)
        n->hooks.reload(n->hooks.owner, call);
    else
        gn_api_fail(call, GN_E_UNSUPPORTED, "an embedded node has no configuration file to reload");
}

void gn_api_node_info(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    struct gn_addr listen[2], external[GN_HOST_ADDRS_MAX];
    struct gn_store_stats stats;
    struct gn_host_counters counters;
    struct gn_files_stats files = {0};
    gn_host_counters(n->host, &counters);
    struct gn_seal_time time;
    gn_host_time(n->host, &time);
    struct gn_traversal_status reach;
    gn_traversal_status(n->reach, &reach);
    if (n->files)
        gn_files_stats(n->files, &files);
    enum gn_err err = gn_store_stats(n->store, &stats);
    if (err) {
        gn_api_fail(call, err, gn_store_error_text(n->store));
        return;
    }
    char host[256] = "", reason[GN_API_DETAIL_MAX];
    (void)gethostname(host, sizeof host - 1U);
    struct gn_api_node info = {
        .id = *gn_host_id(n->host),
        .version = GN_VERSION,
        .network = gn_config_text(n->config, GN_CONF_NETWORK),
        .network_key = *gn_config_text(n->config, GN_CONF_NETWORK_KEY) != '\0',
        .network_key_fingerprint = n->key_fingerprint,
        .mode = gn_overlay_is_server(gn_host_overlay(n->host)) ? "server" : "client",
        .data_dir = n->dir.path,
        .api_url = n->api_url,
        .pid = (uint64_t)getpid(),
        .uptime_us = gn_os_clock_now() - n->started,
        .ready = !n->draining && n->bootstrap && gn_bootstrap_done(n->bootstrap),
        .listen = listen,
        .listen_len = gn_host_listen(n->host, listen),
        .external = external,
        .external_len = gn_host_addrs(n->host, external),
        .peers = gn_overlay_peers_len(gn_host_overlay(n->host)),
        .network_size = gn_overlay_network_size(gn_host_overlay(n->host), NULL),
        .connections =
            gn_link_info_count(gn_host_links(n->host), false) + gn_link_info_count(gn_host_links(n->host), true),
        .messages_evicted = n->topics ? gn_gossip_counters(gn_topics_gossip(n->topics))->evicted : 0,
        .records = stats.all.count,
        .record_bytes = stats.all.bytes,
        .files = files.files,
        .bytes_in = counters.udp.bytes_in,
        .bytes_out = counters.udp.bytes_out,
        .clock = {.state = time.state == GN_SEAL_TIME_RIGHT   ? "right"
                           : time.state == GN_SEAL_TIME_WRONG ? "wrong"
                                                              : "unknown",
                  .ahead_s = time.ahead_s,
                  .peers = time.peers},
        .reachability = gn_api_reachability(n),
        .tunnel = reach.tunnel,
        .relays = reach.relays,
        .relays_len = reach.relays_len,
        .host = host,
        .not_ready = why_not_ready(n, reason),
    };
    gn_health_sample(n->health, &info.health, n->host, n->bootstrap, n->topics);
    gn_api_done(call, &info);
}

static void list_settings(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    /* The array has extra space for two settings that can each have many values. */
    struct gn_api_setting items[GN_CONF_KEYS + 2 * GN_CONF_VALUES_MAX];
    size_t len = 0;
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        enum gn_config_key key = (enum gn_config_key)k;
        const struct gn_config_row *row = gn_config_row(key);
        size_t values = gn_config_len(n->config, key);
        for (size_t i = 0; i < (values ? values : 1) && len < GN_ARRAY_LEN(items); i++)
            items[len++] = (struct gn_api_setting){.section = row->section,
                                                   .name = row->name,
                                                   .value = gn_config_text_at(n->config, key, i),
                                                   .source = gn_config_source_name(n->config->values[key].source)};
    }
    gn_api_done(call, &(struct gn_api_settings){.items = items, .len = len});
}

const struct gn_api_ops gn_api_node_ops = {
    .node_info = gn_api_node_info,
    .config = list_settings,
    .reload = reload_settings,
    .stop = stop_node,
    .restart = restart_node,
    .ready = is_ready,
};
