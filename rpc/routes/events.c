/* rpc/routes/events.c - what happens on the node, as it happens; and the last hour in numbers. */
#include "rpc/api/events.h"
#include "rpc/json/json.h"
#include "rpc/server/route.h"

static json_t *lookup_json(const struct gn_api_lookup *l)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "lookup", gn_json_u64(l->id));
    gn_json_set(&j, "kind", gn_json_text(l->kind));
    gn_json_set(&j, "target", gn_id_is_zero(&l->target) ? json_null() : gn_json_id(&l->target));
    return gn_json_end(&j);
}

static json_t *lookup_end_json(const struct gn_api_lookup *l)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "lookup", gn_json_u64(l->id));
    gn_json_set(&j, "kind", gn_json_text(l->kind));
    gn_json_set(&j, "error", l->err ? gn_json_text(gn_err_name(l->err)) : json_null());
    gn_json_set(&j, "asked", gn_json_u64(l->asked));
    gn_json_set(&j, "answered", gn_json_u64(l->answered));
    gn_json_set(&j, "timeouts", gn_json_u64(l->timeouts));
    gn_json_set(&j, "depth", gn_json_u64(l->depth));
    gn_json_set(&j, "stored", gn_json_u64(l->stored));
    gn_json_set(&j, "took_ms", gn_json_ms(l->took_us));
    return gn_json_end(&j);
}

static json_t *hop_json(const struct gn_api_event *e)
{
    struct gn_json j;
    json_t *hop = gn_rpc_route_hop_json(&e->u.hop);
    (void)json_object_del(hop, "seq"); /* messages have numbers of their own */
    gn_json_begin(&j);
    gn_json_set(&j, "lookup", gn_json_u64(e->u.lookup.id));
    gn_json_set(&j, "hop", hop);
    return gn_json_end(&j);
}

static json_t *record_json(const struct gn_api_stored_record *r)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "key", gn_json_id(&r->key));
    gn_json_set(&j, "kind", gn_json_text(r->kind));
    gn_json_set(&j, "size", gn_json_u64(r->size));
    gn_json_set(&j, "expires", gn_json_u64(r->expires));
    gn_json_set(&j, "own", json_boolean(r->own));
    return gn_json_end(&j);
}

static json_t *node_json(const struct gn_api_brief *n)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "ready", json_boolean(n->ready));
    gn_json_set(&j, "peers", gn_json_u64(n->peers));
    gn_json_set(&j, "network_size", gn_json_u64(n->network_size));
    gn_json_set(&j, "connections", gn_json_u64(n->connections));
    gn_json_set(&j, "records", gn_json_u64(n->records));
    gn_json_set(&j, "record_bytes", gn_json_u64(n->record_bytes));
    gn_json_set(&j, "files", gn_json_u64(n->files));
    return gn_json_end(&j);
}

static json_t *network_json(const struct gn_api_network *n)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "reachability", gn_json_text(n->reachability));
    gn_json_set(&j, "external", gn_json_addrs(n->external, n->external_len));
    gn_json_set(&j, "relays", gn_rpc_route_contacts_json(n->relays, n->relays_len));
    return gn_json_end(&j);
}

static json_t *sample_json(const struct gn_api_sample *s)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "at", gn_json_u64(s->at));
    gn_json_set(&j, "bytes_in", gn_json_u64(s->bytes_in));
    gn_json_set(&j, "bytes_out", gn_json_u64(s->bytes_out));
    gn_json_set(&j, "lookups", gn_json_u64(s->lookups));
    gn_json_set(&j, "lookup_ms", gn_json_ms_or_null(s->lookup_us));
    gn_json_set(&j, "rtt_ms", gn_json_ms_or_null(s->rtt_us));
    gn_json_set(&j, "peers", gn_json_u64(s->peers));
    return gn_json_end(&j);
}

static json_t *data_json(const struct gn_api_event *e)
{
    switch (e->type) {
    case GN_API_PEER_ADDED:
    case GN_API_PEER_CHANGED:
    case GN_API_PEER_REMOVED:
        return gn_rpc_route_peer_json(&e->u.peer);
    case GN_API_LOOKUP_STARTED:
        return lookup_json(&e->u.lookup);
    case GN_API_LOOKUP_HOP:
        return hop_json(e);
    case GN_API_LOOKUP_DONE:
        return lookup_end_json(&e->u.lookup);
    case GN_API_RECORD_STORED:
        return record_json(&e->u.record);
    case GN_API_TRANSFER:
        return gn_rpc_route_transfer_json(&e->u.transfer);
    case GN_API_NODE_CHANGED:
        return node_json(&e->u.node);
    case GN_API_NETWORK:
        return network_json(&e->u.network);
    case GN_API_SAMPLE:
        return sample_json(&e->u.sample);
    case GN_API_LOG:
        return json_loads(e->u.log, 0, NULL);
    }
    return NULL;
}

static const char *type_name(enum gn_api_event_type type)
{
    static const char *const names[] = {
        [GN_API_PEER_ADDED] = "peer.added",
        [GN_API_PEER_CHANGED] = "peer.changed",
        [GN_API_PEER_REMOVED] = "peer.removed",
        [GN_API_LOOKUP_STARTED] = "lookup.started",
        [GN_API_LOOKUP_HOP] = "lookup.hop",
        [GN_API_LOOKUP_DONE] = "lookup.done",
        [GN_API_RECORD_STORED] = "record.stored",
        [GN_API_TRANSFER] = "transfer",
        [GN_API_NODE_CHANGED] = "node",
        [GN_API_NETWORK] = "network",
        [GN_API_SAMPLE] = "sample",
        [GN_API_LOG] = "log",
    };
    return names[type];
}

static void on_event(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_event *e = part;
    gn_rpc_feed_send(t, type_name(e->type), e->at_ms, data_json(e));
}

static void on_over(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_feed_end(t);
}

static void on_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    (void)err;
    (void)detail;
    gn_rpc_feed_end(t);
}

void gn_rpc_route_events(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    (void)body;
    if (!gn_rpc_task_has(t, ops->events != NULL) || !gn_rpc_feed_open(t, NULL))
        return;
    t->on_fail = on_failed;
    ops->events(gn_rpc_task_node(t), gn_rpc_task_call(t, on_over, on_event));
}

static void on_history(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_history *h = result;
    struct gn_json j;
    json_t *array = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < h->len; i++)
        j.bad |= !gn_json_append(array, sample_json(&h->items[i]));
    gn_json_set(&j, "interval_ms", gn_json_u64(GN_API_SAMPLE_S * 1000U));
    gn_json_set(&j, "samples", array);
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_history(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    (void)body;
    if (gn_rpc_task_has(t, ops->history != NULL))
        ops->history(gn_rpc_task_node(t), gn_rpc_task_call(t, on_history, NULL));
}
