/* node/api/metrics.c - reports the node's counters and gauges as Prometheus samples. */
#include <stddef.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_process_metrics.h"
#include "node/api/api.h"
#include "node/api/folders.h"
#include "node/api/mainline.h"
#include "node/api/replicas.h"
#include "node/doctor/doctor.h"
#include "node/doctor/health.h"
#include "node/events/events.h"
#include "node/streams/streams.h"
#include "node/traversal/traversal.h"
#include "transport/link/link_info.h"

/* Maps a field of a counter struct to one sample of the metric `name`. Rows with the same name must be adjacent. */
struct row {
    const char *name, *help, *label, *value;
    size_t offset;
};

#define ROW(type, field, name, help, label, value) \
    { \
        name, help, label, value, offsetof(struct type, field) \
    }

static const struct row overlay_rows[] = {
    ROW(gn_overlay_counters, queries_sent, "ghostnet_dht_queries_total", "DHT queries.", "direction", "out"),
    ROW(gn_overlay_counters, queries_received, "ghostnet_dht_queries_total", "DHT queries.", "direction", "in"),
    ROW(gn_overlay_counters, replies_sent, "ghostnet_dht_replies_total", "DHT replies.", "direction", "out"),
    ROW(gn_overlay_counters, replies_received, "ghostnet_dht_replies_total", "DHT replies.", "direction", "in"),
    ROW(gn_overlay_counters, replies_late, "ghostnet_dht_late_replies_total",
        "DHT responses that arrived later than expected, but before the query timed out.", NULL, NULL),
    ROW(gn_overlay_counters, timeouts_soft, "ghostnet_dht_timeouts_total", "DHT queries that timed out.", "kind",
        "soft"),
    ROW(gn_overlay_counters, timeouts_hard, "ghostnet_dht_timeouts_total", "DHT queries that timed out.", "kind",
        "hard"),
    ROW(gn_overlay_counters, retransmits, "ghostnet_dht_retransmits_total", "DHT queries that were retransmitted.",
        NULL, NULL),
    ROW(gn_overlay_counters, lookups_started, "ghostnet_lookups_started_total", "Lookups started.", NULL, NULL),
    ROW(gn_overlay_counters, stores_accepted, "ghostnet_stores_total", "Requests from peers to store a record.",
        "outcome", "accepted"),
    ROW(gn_overlay_counters, stores_refused, "ghostnet_stores_total", "Requests from peers to store a record.",
        "outcome", "refused"),
    ROW(gn_overlay_counters, stores_quota, "ghostnet_stores_total", "Requests from peers to store a record.", "outcome",
        "quota"),
    ROW(gn_overlay_counters, tokens_bad, "ghostnet_dht_bad_total",
        "Invalid tokens, records and messages received from peers.", "what", "token"),
    ROW(gn_overlay_counters, records_bad, "ghostnet_dht_bad_total",
        "Invalid tokens, records and messages received from peers.", "what", "record"),
    ROW(gn_overlay_counters, malformed, "ghostnet_dht_bad_total",
        "Invalid tokens, records and messages received from peers.", "what", "body"),
    ROW(gn_overlay_counters, rate_limited, "ghostnet_dht_rate_limited_total",
        "Queries dropped because their source address exceeded its rate limit.", NULL, NULL),
    ROW(gn_overlay_counters, contacts_added, "ghostnet_contacts_total", "Routing table changes.", "change", "added"),
    ROW(gn_overlay_counters, contacts_replaced, "ghostnet_contacts_total", "Routing table changes.", "change",
        "replaced"),
    ROW(gn_overlay_counters, contacts_dropped, "ghostnet_contacts_total", "Routing table changes.", "change",
        "dropped"),
    ROW(gn_overlay_counters, contacts_refused_diversity, "ghostnet_contacts_total", "Routing table changes.", "change",
        "refused"),
    ROW(gn_overlay_counters, density_alarms, "ghostnet_density_alarms_total",
        "Lookups that found improbably many nodes near the target, which suggests a Sybil attack.", NULL, NULL),
    ROW(gn_overlay_counters, republished, "ghostnet_republished_total", "Records republished.", NULL, NULL),
    ROW(gn_overlay_counters, expired, "ghostnet_expired_total", "Records deleted because they expired.", NULL, NULL),
    ROW(gn_overlay_counters, probes_sent, "ghostnet_probes_total", "Dial-back probes.", "direction", "asked"),
    ROW(gn_overlay_counters, probes_answered, "ghostnet_probes_total", "Dial-back probes.", "direction", "answered"),
};

static const struct row seal_rows[] = {
    ROW(gn_seal_counters, dropped_malformed, "ghostnet_sealed_dropped_total", "Rejected DHT datagrams.", "reason",
        "malformed"),
    ROW(gn_seal_counters, dropped_auth, "ghostnet_sealed_dropped_total", "Rejected DHT datagrams.", "reason", "auth"),
    ROW(gn_seal_counters, dropped_unknown, "ghostnet_sealed_dropped_total", "Rejected DHT datagrams.", "reason",
        "unknown"),
    ROW(gn_seal_counters, dropped_rate, "ghostnet_sealed_dropped_total", "Rejected DHT datagrams.", "reason", "rate"),
    ROW(gn_seal_counters, rekeys_sent, "ghostnet_sealed_rekeys_total", "REKEY datagrams.", "direction", "out"),
    ROW(gn_seal_counters, rekeys_taken, "ghostnet_sealed_rekeys_total", "REKEY datagrams.", "direction", "in"),
    ROW(gn_seal_counters, retries_sent, "ghostnet_sealed_retries_total", "RETRY datagrams.", "direction", "out"),
    ROW(gn_seal_counters, retries_taken, "ghostnet_sealed_retries_total", "RETRY datagrams.", "direction", "in"),
    ROW(gn_seal_counters, dh_done, "ghostnet_sealed_key_agreements_total", "X25519 key agreements.", NULL, NULL),
};

static const struct row host_rows[] = {
    ROW(gn_host_counters, udp.packets_in, "ghostnet_udp_packets_total", "UDP datagrams.", "direction", "in"),
    ROW(gn_host_counters, udp.packets_out, "ghostnet_udp_packets_total", "UDP datagrams.", "direction", "out"),
    ROW(gn_host_counters, udp.bytes_in, "ghostnet_udp_bytes_total", "Bytes of UDP payload.", "direction", "in"),
    ROW(gn_host_counters, udp.bytes_out, "ghostnet_udp_bytes_total", "Bytes of UDP payload.", "direction", "out"),
    ROW(gn_host_counters, udp.dropped_full, "ghostnet_udp_dropped_total", "Datagrams not sent.", "reason", "full"),
    ROW(gn_host_counters, udp.too_big, "ghostnet_udp_dropped_total", "Datagrams not sent.", "reason", "too_big"),
    ROW(gn_host_counters, udp.not_permitted, "ghostnet_udp_dropped_total", "Datagrams not sent.", "reason",
        "not_permitted"),
    ROW(gn_host_counters, udp.unreachable, "ghostnet_udp_dropped_total", "Datagrams not sent.", "reason",
        "unreachable"),
    ROW(gn_host_counters, quic.handshakes_done, "ghostnet_quic_handshakes_total", "QUIC handshakes.", "outcome",
        "done"),
    ROW(gn_host_counters, quic.handshakes_failed, "ghostnet_quic_handshakes_total", "QUIC handshakes.", "outcome",
        "failed"),
    ROW(gn_host_counters, quic.handshakes_timed_out, "ghostnet_quic_handshakes_total", "QUIC handshakes.", "outcome",
        "timeout"),
    ROW(gn_host_counters, quic.dropped_stranger, "ghostnet_quic_dropped_total", "QUIC datagrams dropped.", "reason",
        "stranger"),
    ROW(gn_host_counters, quic.dropped_malformed, "ghostnet_quic_dropped_total", "QUIC datagrams dropped.", "reason",
        "malformed"),
    ROW(gn_host_counters, quic.dropped_unknown, "ghostnet_quic_dropped_total", "QUIC datagrams dropped.", "reason",
        "unknown"),
    ROW(gn_host_counters, quic.path_changes, "ghostnet_quic_path_changes_total",
        "Changes of a peer's address that this node has verified.", NULL, NULL),
};

static void emit_rows(const struct row *rows, size_t len, const void *counters, gn_api_metric_fn emit, void *data)
{
    for (size_t i = 0; i < len; i++) {
        const uint64_t *value = (const uint64_t *)(const void *)((const char *)counters + rows[i].offset);
        emit(data, &(struct gn_api_metric){.name = rows[i].name,
                                           .help = rows[i].help,
                                           .type = GN_API_COUNTER,
                                           .label = rows[i].label,
                                           .label_value = rows[i].value,
                                           .value = (double)*value});
    }
}

static const struct row files_rows[] = {
    ROW(gn_files_stats, fetched_bytes, "ghostnet_file_bytes_total",
        "Bytes of files that were sent, or received and verified.", "direction", "in"),
    ROW(gn_files_stats, served_bytes, "ghostnet_file_bytes_total",
        "Bytes of files that were sent, or received and verified.", "direction", "out"),
};

static void emit_gauge(gn_api_metric_fn emit, void *data, const char *name, const char *help, double value)
{
    emit(data, &(struct gn_api_metric){.name = name, .help = help, .type = GN_API_GAUGE, .value = value});
}

static void emit_counter(gn_api_metric_fn emit, void *data, const char *name, const char *help, double value)
{
    emit(data, &(struct gn_api_metric){.name = name, .help = help, .type = GN_API_COUNTER, .value = value});
}

static const struct row stream_rows[] = {
    ROW(gn_bridge_counters, received, "ghostnet_stream_bytes_total", "Payload of streams to and from services.",
        "direction", "in"),
    ROW(gn_bridge_counters, sent, "ghostnet_stream_bytes_total", "Payload of streams to and from services.",
        "direction", "out"),
    ROW(gn_bridge_counters, completed, "ghostnet_streams_ended_total", "Streams to and from services that have ended.",
        "outcome", "complete"),
    ROW(gn_bridge_counters, failed, "ghostnet_streams_ended_total", "Streams to and from services that have ended.",
        "outcome", "failed"),
};

static void emit_streams(const struct gn_node_streams *s, gn_api_metric_fn emit, void *data)
{
    if (!s)
        return;
    emit_rows(stream_rows, GN_ARRAY_LEN(stream_rows), &s->bridges.counters, emit, data);
    emit_counter(emit, data, "ghostnet_streams_denied_total", "Requests for a service that failed the access check.",
                 (double)s->services.denied);
    emit_gauge(emit, data, "ghostnet_streams", "Open streams to and from services.", (double)s->bridges.len);
    emit_gauge(emit, data, "ghostnet_services", "Services that this node exposes.", (double)s->services.len);
    emit_gauge(emit, data, "ghostnet_forwards", "Local ports that lead to a peer's service.", (double)s->forwards.len);
}

static void emit_limits(const struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    struct gn_limit_state states[GN_LIMIT_KINDS];
    struct gn_api_metric value = {.name = "ghostnet_limit",
                                  .help = "Current value of each resource limit. The unit depends on the limit.",
                                  .type = GN_API_GAUGE,
                                  .label = "limit"};
    struct gn_api_metric binds = {
        .name = "ghostnet_limit_binds",
        .help = "1 if the limit delayed or refused any traffic or request in the last minute, otherwise 0.",
        .type = GN_API_GAUGE,
        .label = "limit"};
    if (!n->limits)
        return;
    gn_limits_state(n->limits, states);
    for (unsigned i = 0; i < GN_LIMIT_KINDS; i++) {
        value.label_value = states[i].name;
        value.value = (double)states[i].value;
        if (states[i].value > 0)
            emit(data, &value);
    }
    for (unsigned i = 0; i < GN_LIMIT_KINDS; i++) {
        binds.label_value = states[i].name;
        binds.value = states[i].binds;
        if (states[i].value > 0)
            emit(data, &binds);
    }
    emit_gauge(emit, data, "ghostnet_month_bytes",
               "Bytes sent and received in the last 30 days, including IP and UDP headers.",
               (double)states[GN_LIMIT_MONTH].used);
    emit_gauge(emit, data, "ghostnet_idle_month_bytes",
               "Idle traffic per month, projected from the last day. 0 if not measured yet.",
               (double)gn_limits_idle_month(n->limits));
}

/* Emits the number of finished lookups by result, and their durations. */
static void emit_lookups(const struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    const struct gn_overlay_counters *c = gn_overlay_counters(gn_host_overlay(n->host));
    struct gn_api_metric ended = {.name = "ghostnet_lookups_total",
                                  .help = "Finished lookups, by result.",
                                  .type = GN_API_COUNTER,
                                  .label = "result",
                                  .label_value = "done",
                                  .value = (double)(c->lookups_done - c->lookups_failed)};
    emit(data, &ended);
    ended.label_value = "failed";
    ended.value = (double)c->lookups_failed;
    emit(data, &ended);
    if (!n->events)
        return;
    struct gn_api_histogram times;
    gn_events_lookup_times(n->events, &times);
    emit(data, &(struct gn_api_metric){.name = "ghostnet_lookup_duration_seconds",
                                       .help = "Duration of the lookups that queried at least one peer.",
                                       .type = GN_API_HISTOGRAM,
                                       .histogram = &times});
}

static void emit_build(gn_api_metric_fn emit, void *data)
{
    static const struct gn_api_label labels[] = {{"version", GN_VERSION}, {"build", GN_BUILD}};
    emit(data, &(struct gn_api_metric){.name = "ghostnet_build_info",
                                       .help = "Always 1. The labels identify the version and the build.",
                                       .type = GN_API_GAUGE,
                                       .value = 1,
                                       .labels = labels,
                                       .labels_len = GN_ARRAY_LEN(labels)});
}

static void emit_identity(const struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    char id[GN_ID_TEXT_LEN + 1U];
    gn_id_print(id, gn_host_id(n->host));
    emit(data, &(struct gn_api_metric){.name = "ghostnet_node_info",
                                       .help = "Always 1. The label is the id by which other members know this node.",
                                       .type = GN_API_GAUGE,
                                       .label = "member",
                                       .label_value = id,
                                       .value = 1});
}

static void emit_disk(struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    static const double bounds[GN_COMMIT_BUCKETS] = {0.001, 0.01, 0.1, 1, 10};
    const struct gn_commit_stats stats = gn_commit_meter_read(&n->disk.meter);
    const struct gn_api_histogram durations = {bounds, stats.buckets, GN_COMMIT_BUCKETS, stats.commits,
                                               (double)stats.total_us / 1e6};
    const struct gn_api_metric metrics[] = {
        {"ghostnet_store_commits_total", "Commits to the databases of records, spaces and folders.", GN_API_COUNTER,
         .value = (double)stats.commits},
        {"ghostnet_store_errors_total", "Failed writes to the databases.", GN_API_COUNTER,
         .value = (double)stats.errors},
        {"ghostnet_store_commit_duration_seconds", "Duration of the commits to the databases.", GN_API_HISTOGRAM,
         .histogram = &durations},
        {"ghostnet_disk_slow", "1 if three commits of the last five minutes took over a second each.", GN_API_GAUGE,
         .value = stats.slow_us > 0},
        {"ghostnet_disk_full", "1 if the disk of the data folder has less than 64 MiB or 16 inodes free.", GN_API_GAUGE,
         .value = gn_machine_is_disk_full(n->dir.path)},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(metrics); i++)
        emit(data, &metrics[i]);
}

static void emit_process(gn_api_metric_fn emit, void *data)
{
    struct gn_process_metric metrics[GN_PROCESS_METRICS_MAX];
    const size_t len = gn_os_process_metrics(metrics);
    for (const struct gn_process_metric *m = metrics; m < metrics + len; m++)
        (m->is_counter ? emit_counter : emit_gauge)(emit, data, m->name, m->help, m->value);
}

static void emit_clock(const struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    struct gn_seal_time time;
    gn_host_time(n->host, &time);
    emit_gauge(emit, data, "ghostnet_clock_ahead_seconds",
               "Offset of the local clock from the clocks of most peers. 0 if they agree.", (double)time.ahead_s);
    emit_gauge(emit, data, "ghostnet_clock_peers",
               "Number of peers whose clocks agree with each other. The local clock is compared with theirs.",
               time.peers);
    emit_gauge(emit, data, "ghostnet_clock_wrong", "1 if the local clock disagrees with the clocks of most peers.",
               time.state == GN_SEAL_TIME_WRONG ? 1 : 0);
}

/* ---- NAT traversal and relays ---- */

static const struct row reach_rows[] = {
    ROW(gn_traversal_status, counters.bytes, "ghostnet_relay_bytes_total", "Bytes relayed for other nodes.", NULL,
        NULL),
    ROW(gn_traversal_status, counters.packets, "ghostnet_relay_packets_total", "Packets relayed for other nodes.", NULL,
        NULL),
    ROW(gn_traversal_status, counters.dropped_limit, "ghostnet_relay_dropped_total", "Packets that this relay dropped.",
        "reason", "limit"),
    ROW(gn_traversal_status, counters.dropped_unknown, "ghostnet_relay_dropped_total",
        "Packets that this relay dropped.", "reason", "unknown"),
    ROW(gn_traversal_status, counters.circuits, "ghostnet_relay_circuits_total",
        "Connections that other nodes requested through this relay.", "outcome", "made"),
    ROW(gn_traversal_status, counters.refused_busy, "ghostnet_relay_circuits_total",
        "Connections that other nodes requested through this relay.", "outcome", "refused"),
};

static void emit_path(gn_api_metric_fn emit, void *data, struct gn_api_metric *m, const char *path,
                      const char *direction, uint64_t value)
{
    const struct gn_api_label labels[] = {{"path", path}, {"direction", direction}};
    m->labels = labels;
    m->labels_len = direction ? 2 : 1;
    m->value = (double)value;
    emit(data, m);
    m->labels = NULL;
}

/* Emits the number of connections and their bytes, separately for direct and relayed paths. */
static void emit_paths(struct gn_node *n, const struct gn_traversal_status *reach, gn_api_metric_fn emit, void *data)
{
    const struct gn_links *links = gn_host_links(n->host);
    struct gn_qengine_counters quic;
    gn_links_counters(links, &quic);
    struct gn_api_metric m = {
        .name = "ghostnet_connection_paths", .help = "Established connections, by path.", .type = GN_API_GAUGE};
    emit_path(emit, data, &m, "direct", NULL, gn_link_info_count(links, false));
    emit_path(emit, data, &m, "relayed", NULL, gn_link_info_count(links, true));
    m = (struct gn_api_metric){.name = "ghostnet_connection_bytes_total",
                               .help = "Bytes of QUIC packets, labelled as direct or relayed.",
                               .type = GN_API_COUNTER};
    emit_path(emit, data, &m, "direct", "in", quic.bytes_in - reach->bytes_in);
    emit_path(emit, data, &m, "direct", "out", quic.bytes_out - reach->bytes_out);
    emit_path(emit, data, &m, "relayed", "in", reach->bytes_in);
    emit_path(emit, data, &m, "relayed", "out", reach->bytes_out);
}

static void emit_times(const struct gn_node *n, enum gn_traversal_span span, const char *name, const char *help,
                       gn_api_metric_fn emit, void *data)
{
    const struct gn_traversal_times *t = gn_traversal_trace_times(gn_traversal_trace(n->reach), span);
    const struct gn_api_histogram times = {.bounds = gn_traversal_trace_bounds,
                                           .counts = t->counts,
                                           .len = GN_TRAVERSAL_TIMES,
                                           .count = t->count,
                                           .sum = (double)t->sum / 1e6};
    emit(data, &(struct gn_api_metric){.name = name, .help = help, .type = GN_API_HISTOGRAM, .histogram = &times});
}

static void emit_tries(const struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    static const char *const ports[GN_NAT_CANDIDATES_PORTS] = {[GN_NAT_CANDIDATES_PORT_UNKNOWN] = "unknown",
                                                               [GN_NAT_CANDIDATES_PORT_KEPT] = "kept",
                                                               [GN_NAT_CANDIDATES_PORT_CHANGES] = "changes"};
    for (unsigned i = 0; i < 2U * GN_NAT_CANDIDATES_PORTS * GN_NAT_CANDIDATES_PORTS; i++) {
        const enum gn_nat_candidates_port own = i / 2 / GN_NAT_CANDIDATES_PORTS, peer = i / 2 % GN_NAT_CANDIDATES_PORTS;
        const struct gn_api_label labels[] = {
            {"own_port", ports[own]}, {"peer_port", ports[peer]}, {"outcome", i % 2 ? "open" : "closed"}};
        const struct gn_api_metric m = {
            .name = "ghostnet_direct_tries_total",
            .help = "Hole punching attempts, labelled with the NAT types of the two routers.",
            .type = GN_API_COUNTER,
            .labels = labels,
            .labels_len = GN_ARRAY_LEN(labels),
            .value = (double)gn_traversal_trace_tries(gn_traversal_trace(n->reach), own, peer, i % 2)};
        emit(data, &m);
    }
}

static void emit_reach(struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    struct gn_traversal_status reach;
    gn_traversal_status(n->reach, &reach);
    emit_paths(n, &reach, emit, data);
    emit_times(n, GN_TRAVERSAL_FIRST_BYTE, "ghostnet_connect_duration_seconds",
               "Time from requesting a connection until the connection could carry data.", emit, data);
    emit_times(n, GN_TRAVERSAL_DIRECT, "ghostnet_relayed_duration_seconds",
               "How long each connection was relayed before it became direct. A connection that was never relayed "
               "counts as 0.",
               emit, data);
    emit_tries(n, emit, data);
    emit_rows(reach_rows, GN_ARRAY_LEN(reach_rows), &reach, emit, data);
    emit_gauge(emit, data, "ghostnet_relay_reservations", "Nodes that use this node as their relay.",
               (double)reach.reservations);
    emit_gauge(emit, data, "ghostnet_relay_circuits", "Connections that this node is currently relaying.",
               (double)reach.circuits);
    emit_gauge(emit, data, "ghostnet_relays", "Relays through which this node is reached.", (double)reach.relays_len);
}

static void emit_metrics(void *node, gn_api_metric_fn emit, void *data)
{
    struct gn_node *n = node;
    struct gn_overlay *overlay = gn_host_overlay(n->host);
    struct gn_host_counters host;
    struct gn_store_stats stats;
    gn_host_counters(n->host, &host);
    emit_rows(overlay_rows, GN_ARRAY_LEN(overlay_rows), gn_overlay_counters(overlay), emit, data);
    emit_lookups(n, emit, data);
    gn_api_health_emit(n, emit, data);
    gn_doctor_emit(n, emit, data);
    emit_limits(n, emit, data);
    emit_build(emit, data);
    emit_identity(n, emit, data);
    emit_disk(n, emit, data);
    emit_gauge(emit, data, "ghostnet_config_reload_failed",
               "1 if the last reload of the settings or of the token list failed.",
               *n->settings_error || *n->token_list_error);
    emit_process(emit, data);
    emit_clock(n, emit, data);
    emit_rows(seal_rows, GN_ARRAY_LEN(seal_rows), gn_host_seal_counters(n->host), emit, data);
    emit_rows(host_rows, GN_ARRAY_LEN(host_rows), &host, emit, data);
    emit_reach(n, emit, data);
    emit_streams(n->streams, emit, data);
    gn_api_folders_emit(n, emit, data);
    gn_api_replicas_emit(n, emit, data);
    gn_api_mainline_emit(n, emit, data);
    if (n->files) {
        struct gn_files_stats files;
        gn_files_stats(n->files, &files);
        emit_rows(files_rows, GN_ARRAY_LEN(files_rows), &files, emit, data);
        emit_gauge(emit, data, "ghostnet_transfers", "Files and folders being fetched.", (double)files.transfers);
        emit_gauge(emit, data, "ghostnet_file_streams", "Streams on which peers are downloading from this node.",
                   (double)files.streams);
    }
    emit_gauge(emit, data, "ghostnet_uptime_seconds", "Time since the node started.",
               (double)(gn_os_clock_now() - n->started) / 1e6);
    emit_gauge(emit, data, "ghostnet_peers", "Peers in the routing table.", (double)gn_overlay_peers_len(overlay));
    emit_gauge(emit, data, "ghostnet_network_size",
               "Number of nodes in the network, estimated from lookups. 0 if not known yet.",
               (double)gn_overlay_network_size(overlay, NULL));
    emit_gauge(emit, data, "ghostnet_connections", "Open QUIC connections.",
               (double)gn_links_len(gn_host_links(n->host)));
    emit_gauge(emit, data, "ghostnet_operations", "Running DHT operations.", (double)gn_overlay_ops_len(overlay));
    emit_gauge(emit, data, "ghostnet_dht_server", "1 if this node acts as a DHT server, otherwise 0.",
               gn_overlay_is_server(overlay) ? 1 : 0);
    if (gn_store_stats(n->store, &stats) == GN_OK) {
        emit_gauge(emit, data, "ghostnet_records", "Records stored on this node.", (double)stats.all.count);
        emit_gauge(emit, data, "ghostnet_record_bytes", "Bytes of the records stored on this node.",
                   (double)stats.all.bytes);
        emit_gauge(emit, data, "ghostnet_records_owned", "Records that this node publishes itself.",
                   (double)stats.owned.count);
        emit_gauge(emit, data, "ghostnet_files", "Number of files that this node has shared or fetched.",
                   (double)stats.file_count);
    }
}

const struct gn_api_ops gn_api_metrics_ops = {.metrics = emit_metrics};
