/* node/doctor/health.c - reports isolation, a shrinking network, missing copies and lost topic messages. */
#include "node/doctor/health.h"

#include <string.h>

#include "base/check.h"
#include "node/observe/health.h"
#include "node/system/checks.h"
#include "node/topics/topics.h"
#include "overlay/kad/table/table.h"
#include "overlay/overlay.h"

struct sample {
    const char *name, *help;
    double value;
};

static void emit_samples(const struct sample *samples, size_t len, bool are_counters, gn_api_metric_fn emit, void *data)
{
    for (size_t i = 0; i < len; i++)
        emit(data, &(struct gn_api_metric){.name = samples[i].name,
                                           .help = samples[i].help,
                                           .type = are_counters ? GN_API_COUNTER : GN_API_GAUGE,
                                           .value = samples[i].value});
}

static void emit_topics(const struct gn_topics *topics, gn_api_metric_fn emit, void *data)
{
    const struct gn_topics_counters *c = gn_topics_counters(topics);
    struct gn_topics_info info;
    size_t joined = 0;
    for (size_t i = 0; gn_topics_at(topics, &info, i); i++)
        joined += *info.name != '\0';
    const struct sample gauge = {"ghostnet_topics", "Topics that this node has joined.", (double)joined};
    const struct sample counters[] = {
        {"ghostnet_topic_published_total", "Messages that this node has published.", (double)c->published},
        {"ghostnet_topic_unheard_total", "Messages that were published while the topic had no neighbour.",
         (double)c->unheard},
        {"ghostnet_topic_evicted_total", "Messages of this node that were evicted before a neighbour received them.",
         (double)gn_gossip_counters(gn_topics_gossip(topics))->evicted},
        {"ghostnet_topic_delivered_total", "Messages that were delivered to subscribers on this node.",
         (double)c->delivered},
        {"ghostnet_topic_missed_total", "Messages that were skipped because they did not arrive in time.",
         (double)c->missed},
        {"ghostnet_topic_late_total", "Always 0, because no message is delivered after it was skipped.", 0},
        {"ghostnet_topic_dropped_total", "Messages that were dropped because a subscriber read too slowly.",
         (double)c->dropped},
    };
    emit_samples(&gauge, 1, false, emit, data);
    emit_samples(counters, GN_ARRAY_LEN(counters), true, emit, data);
}

void gn_api_health_emit(struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    struct gn_api_health health;
    gn_health_sample(n->health, &health, n->host, n->bootstrap, n->topics);
    const struct sample gauges[] = {
        {"ghostnet_isolated", "1 if none of this node's known peers or bootstrap nodes responds, otherwise 0.",
         health.isolated},
        {"ghostnet_peers_responding", "Peers in the routing table whose latest query did not time out.",
         (double)health.peers_responding},
        {"ghostnet_peers_missing",
         "Expected peers that this node lacks or cannot reach. A small shortfall is reported as 0.",
         (double)health.peers_missing},
        {"ghostnet_network_shrinkage_ratio",
         "Share of the network that has recently disappeared. A small fall is reported as 0.",
         (double)health.shrunk_percent / 100},
        {"ghostnet_records_under_replicated",
         "Records of this node that too few peers stored at their latest publication.",
         (double)health.under_replicated},
    };
    emit_samples(gauges, GN_ARRAY_LEN(gauges), false, emit, data);
    if (n->topics)
        emit_topics(n->topics, emit, data);
}

static void report_few_servers(const struct gn_node *n, struct gn_machine_report *r)
{
    const struct gn_overlay *overlay = gn_host_overlay(n->host);
    const bool is_server = gn_overlay_is_server(overlay);
    const size_t servers = gn_overlay_peers_len(overlay) + is_server;
    gn_machine_say(r, "peers", "warn", "use --mode server on each node that all other nodes can reach",
                   "values get too few copies, because the network has only %zu known DHT server%s%s", servers,
                   servers == 1 ? "" : "s", is_server ? "" : ", and this node is a client");
}

/* Returns true if this node is a client of a network with few servers, although it has no NAT. */
static bool could_serve(const struct gn_node *n)
{
    const struct gn_overlay *overlay = gn_host_overlay(n->host);
    struct gn_overlay_health dht;
    gn_overlay_health(overlay, &dht);
    return dht.is_untranslated && !gn_overlay_is_server(overlay) &&
           gn_health_missing_peers(dht.responding, GN_KAD_K) > 0 &&
           strcmp(gn_config_text(n->config, GN_CONF_MODE), "auto") == 0;
}

/* The size estimate lags behind a network that was scaled down, so it cannot prove a failure. */
static void report_missing_peers(const struct gn_node *n, struct gn_machine_report *r, const struct gn_api_health *h)
{
    const uint64_t named = n->bootstrap ? gn_bootstrap_named_nodes(n->bootstrap) : 0;
    const bool is_named = gn_health_missing_peers(h->peers_responding, named) > 0;
    const uint64_t expected = h->peers_responding + h->peers_missing;
    if (!is_named && gn_health_is_cut_off(gn_host_overlay(n->host))) {
        const bool is_grave = h->shrunk_percent == 0 && gn_health_missing_peers(h->peers_responding, expected) > 0;
        gn_machine_say(r, "peers", is_grave ? "fail" : "warn",
                       "unless those servers have just stopped, give them a route or a published port, or start them "
                       "with --mode client",
                       "this node cannot reach about %llu servers that its peers name, so it may miss values",
                       (unsigned long long)h->peers_missing);
        return;
    }
    if (!is_named && gn_health_missing_servers(n->host) > 0) {
        report_few_servers(n, r);
        return;
    }
    gn_machine_say(
        r, "peers", is_named ? "fail" : "warn",
        "check that the other nodes are running, that they use the same network key, and that UDP is not "
        "blocked between the machines",
        "too few peers respond, so values may be missing or get too few copies: expected %llu from %s, got %llu",
        (unsigned long long)expected,
        is_named || named == expected ? "the addresses of the bootstrap name" : "the network's estimated size",
        (unsigned long long)h->peers_responding);
}

static void check_announced(const struct gn_node *n, struct gn_machine_report *r)
{
    const struct gn_addr *shared = n->bootstrap ? gn_bootstrap_shared_addr(n->bootstrap) : NULL;
    char text[GN_ADDR_TEXT_MAX];
    if (!shared)
        return;
    gn_addr_print(text, shared);
    gn_machine_say(r, "announce", "fail", "remove --announce, or set it to an address that leads only to this node",
                   "this node advertises %s, but another node responds there", text);
}

bool gn_api_health_check(struct gn_node *n, struct gn_machine_report *r)
{
    const size_t peers = gn_overlay_peers_len(gn_host_overlay(n->host));
    struct gn_api_health health;
    gn_health_sample(n->health, &health, n->host, n->bootstrap, n->topics);
    const bool has_lost_peers = health.isolated && peers > 0; /* The caller explains an empty routing table. */
    if (has_lost_peers) /* A node whose only peer has stopped is not broken, unless it has a bootstrap peer. */
        gn_machine_say(r, "peers", peers > 1 || gn_config_len(n->config, GN_CONF_BOOTSTRAP) > 0 ? "fail" : "warn",
                       "check this machine's network connection and firewall, and that the other nodes are running "
                       "with the same network key",
                       "this node is isolated: it knows %zu peer%s, but none responds", peers, peers == 1 ? "" : "s");
    check_announced(n, r);
    if (peers > 0 && n->bootstrap && gn_bootstrap_is_separate(n->bootstrap))
        gn_machine_say(r, "ready", "fail",
                       "compare this node's network key with that of the other nodes, check the firewall, or remove "
                       "outdated addresses from the bootstrap name",
                       "this server is not ready, because it is new to its network, reaches too few members, and "
                       "most bootstrap nodes do not respond");
    if (n->limits && gn_limits_is_store_full(n->limits))
        gn_machine_say(r, "copies", "warn",
                       "raise store-max in [dht] or add servers. Do not remove servers while stores are full",
                       "this node's store for other nodes is full, so their values get fewer copies");
    if (r->is_for_members) /* The remaining findings describe the network, or are caused by other machines. */
        return peers > 0;
    const bool is_needed = !health.isolated && could_serve(n);
    if (health.peers_missing > 0)
        report_missing_peers(n, r, &health);
    else if (is_needed)
        report_few_servers(n, r);
    if (health.shrunk_percent > 0)
        gn_machine_say(r, "size", "warn",
                       "check whether nodes have stopped or the network is split. 'ghostnet republish' restores the "
                       "copies of this node's values",
                       "the network has shrunk by about %u%% within the last hour", (unsigned)health.shrunk_percent);
    if (health.under_replicated > 0 && peers > 0)
        gn_machine_say(r, "copies", "warn",
                       "keep this node running, because it retries. Check that its peers respond and are not full",
                       "%llu of this node's records %s too few copies on other nodes",
                       (unsigned long long)health.under_replicated, health.under_replicated == 1 ? "has" : "have");
    if (health.lost_recently)
        gn_machine_say(r, "topics", "warn",
                       "check that subscribers read their messages fast enough, and publish less on slow connections",
                       "topic messages were lost in the last hour, %llu since the node started",
                       (unsigned long long)health.messages_lost);
    return has_lost_peers || health.peers_missing > 0 || is_needed;
}
