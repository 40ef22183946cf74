/* rpc/routes/events.c - routes for the live event feed and for the statistics of the last hour. */
#include "rpc/api/events.h"

#include "base/os_clock.h"
#include "rpc/routes/common.h"

GN_JSON_TABLE(gn_rpc_event_json, char, "Event", GN_RPC_FEED_FIELDS, GN_FIELD_COMPUTED("data", GN_TYPE_OBJECT));

static json_t *write_lookup_error(const void *object)
{
    const struct gn_api_lookup *lookup = object;
    return gn_json_text(lookup->err ? gn_err_name(lookup->err) : NULL);
}

/* Writes a lookup hop without its "seq" field, because the enclosing event message has its own sequence number. */
static json_t *write_hop(const void *member)
{
    json_t *hop = gn_json_write(gn_rpc_hop_json, member);
    (void)json_object_del(hop, "seq");
    return hop;
}

static GN_JSON_TABLE(lookup_started_json, struct gn_api_lookup, NULL, GN_FIELD_AS("lookup", id), GN_FIELD(kind),
                     GN_FIELD(target, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(lookup_hop_json, struct gn_api_event, NULL, GN_FIELD_AS("lookup", u.lookup.id),
                     GN_FIELD_OBJECT("hop", u.hop, gn_rpc_hop_json, .write = write_hop));

static GN_JSON_TABLE(lookup_done_json, struct gn_api_lookup, NULL, GN_FIELD_AS("lookup", id), GN_FIELD(kind),
                     GN_FIELD_COMPUTED("error", GN_TYPE_STRING, GN_NULLABLE, .write = write_lookup_error),
                     GN_FIELD(asked), GN_FIELD(answered), GN_FIELD(timeouts), GN_FIELD(depth), GN_FIELD(stored),
                     GN_FIELD_AS("took_ms", took_us, GN_AS_MS));

static GN_JSON_TABLE(record_json, struct gn_api_stored_record, NULL, GN_FIELD(key), GN_FIELD(kind), GN_FIELD(size),
                     GN_FIELD(expires), GN_FIELD(own));

static GN_JSON_TABLE(node_json, struct gn_api_brief, NULL, GN_FIELD(ready), GN_FIELD(peers), GN_FIELD(network_size),
                     GN_FIELD(connections), GN_FIELD(records), GN_FIELD(record_bytes), GN_FIELD(files));

static GN_JSON_TABLE(network_json, struct gn_api_network, NULL, GN_FIELD(reachability),
                     GN_FIELD_VALUES("external", external, external_len),
                     GN_FIELD_LIST("relays", relays, relays_len, gn_rpc_contact_json));

static GN_JSON_TABLE(sample_json, struct gn_api_sample, "Sample", GN_FIELD(at), GN_FIELD(bytes_in), GN_FIELD(bytes_out),
                     GN_FIELD(lookups), GN_FIELD_AS("lookup_ms", lookup_us, GN_AS_MS, GN_NULL_IF_ZERO),
                     GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO), GN_FIELD(peers));

static void on_event(struct gn_rpc_task *t, const void *part)
{
    static const struct {
        const char *name;
        gn_json_table_fn table;
    } types[] = {
        [GN_API_PEER_ADDED] = {"peer.added", gn_rpc_peer_json},
        [GN_API_PEER_CHANGED] = {"peer.changed", gn_rpc_peer_json},
        [GN_API_PEER_REMOVED] = {"peer.removed", gn_rpc_peer_json},
        [GN_API_LOOKUP_STARTED] = {"lookup.started", lookup_started_json},
        [GN_API_LOOKUP_HOP] = {"lookup.hop", lookup_hop_json},
        [GN_API_LOOKUP_DONE] = {"lookup.done", lookup_done_json},
        [GN_API_RECORD_STORED] = {"record.stored", record_json},
        [GN_API_TRANSFER] = {"transfer", gn_rpc_transfer_json},
        [GN_API_NODE_CHANGED] = {"node", node_json},
        [GN_API_NETWORK] = {"network", network_json},
        [GN_API_SAMPLE] = {"sample", sample_json},
        [GN_API_LOG] = {"log", NULL},
    };
    const struct gn_api_event *e = part;
    GN_CHECK(e->type < GN_ARRAY_LEN(types));
    /* A lookup hop event uses two members of the union, so its field table describes the entire event struct. */
    const void *data = e->type == GN_API_LOOKUP_HOP ? (const void *)e : (const void *)&e->u;
    json_t *doc = e->type == GN_API_LOG ? json_loads(e->u.log, 0, NULL) : gn_json_write(types[e->type].table, data);
    if (types[e->type].table == gn_rpc_peer_json)
        gn_rpc_name_add(t, doc);
    gn_rpc_feed_send(t, types[e->type].name, e->at_ms, doc);
}

static void on_peer_event(struct gn_rpc_task *t, const void *part)
{
    if (((const struct gn_api_event *)part)->type <= GN_API_PEER_REMOVED)
        on_event(t, part);
}

static void on_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    (void)err;
    (void)detail;
    gn_rpc_feed_end(t);
}

static void send_current_peers(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct gn_api_peers *peers = result;
    struct gn_api_event event = {.type = GN_API_PEER_ADDED, .at_ms = gn_os_clock_wall_ms()};
    (void)detail;
    for (size_t i = 0; !err && i < peers->len; i++) {
        event.u.peer = peers->items[i];
        on_event(call->asker, &event);
    }
}

static GN_JSON_TABLE(events_json, bool, NULL, GN_FIELD_SELF("peers", GN_AS_QUERY));

static void begin_events(struct gn_rpc_task *t, void *only_peers)
{
    void *node = NULL;
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &node, GN_RPC_OP(peers));
    if (!gn_rpc_feed_open(t, NULL))
        return;
    if (ops && *(const bool *)only_peers) /* The node lists its peers synchronously. */
        ops->peers(node, &(struct gn_api_call){.finish = send_current_peers, .asker = t});
    t->on_fail = on_failed;
    GN_RPC_CALL(t, events, NULL, gn_rpc_feed_on_result, *(const bool *)only_peers ? on_peer_event : on_event);
}

static json_t *write_interval(const void *object)
{
    (void)object;
    return gn_json_u64((uint64_t)GN_API_SAMPLE_S * 1000U);
}

static GN_JSON_TABLE(history_json, struct gn_api_history, NULL,
                     GN_FIELD_COMPUTED("interval_ms", GN_TYPE_UINT, .write = write_interval),
                     GN_FIELD_LIST("samples", items, len, sample_json));

const struct gn_rpc_route gn_rpc_events_routes[] = {
    {GN_HTTP_GET, "/v1/events", "watchEvents", "Stream the node's events over a WebSocket or as JSON lines",
     .right = GN_RPC_RIGHT_READ, .op = GN_RPC_OP(events), .request = events_json, .status = 101,
     .feed = gn_rpc_event_json, .begin = begin_events},
    {GN_HTTP_GET, "/v1/history", "getHistory", "Get traffic, lookup and peer statistics for the last hour",
     .right = GN_RPC_RIGHT_READ, GN_RPC_PLAIN(history, gn_json_none, history_json)},
    {.pattern = NULL},
};
