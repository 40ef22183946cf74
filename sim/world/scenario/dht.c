/* sim/world/scenario/dht.c - sends the DHT's operations to the nodes, and scores the responses. */
#include "sim/world/scenario/dht.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/map.h"
#include "overlay/msg/record.h"
#include "sim/engine/draw.h"
#include "sim/run/action.h"
#include "sim/world/client.h"
#include "sim/world/nodes.h"
#include "sim/world/scenario/links.h"
#include "sim/world/scenario/results.h"

#define JOIN_POLL GN_MS(50)

struct operation {
    struct event retry;
    gn_time_us began;
    uint64_t value;
    struct gn_id target;
    unsigned closest; /* The server that was closest to the target when the lookup started. */
    unsigned attempts;
};

/* An operation that falls into its node's first attempt to join. It is never sent, and counts if that attempt fails. */
struct held_operation {
    struct event poll;
    struct gn_plan_entry entry;
    bool has_join_failed; /* The verdict that applies if the node stops before the next poll. */
};

static struct {
    const struct gn_plan_head *head;
    struct gn_map keys; /* Maps the number of each acknowledged value to its key as text. */
    gn_time_us fault_at;
    uint64_t hops;
    unsigned reader;
    bool has_put_failed; /* True if the latest put has failed, or was omitted because its whole group was off. */
    gn_time_us started_at[MACHINES_MAX];
} dht;

void dht_init(const struct gn_plan_head *head)
{
    dht.head = head;
    gn_map_init(&dht.keys, gn_alloc_default(), sizeof(uint64_t), GN_ID_TEXT_LEN + 1, 0);
}

void dht_note_start(unsigned node)
{
    dht.started_at[node] = scheduler_now();
}

void dht_note_fault(void)
{
    dht.fault_at = scheduler_now();
    results_report()->is_recovery_untested = !dht.head->calm && dht.head->recover != GN_TIME_NEVER;
}

/* A node that shuts down may still respond with an error. */
static bool has_node_stopped(const struct response *r)
{
    return r->status == 0 || (r->status >= 300 && !nodes_is_up(r->node));
}

/* Records the operation, unless its node has stopped, and frees it. */
static void end_operation(struct operation *o, const struct response *r, const char *name, bool is_ok)
{
    if (!has_node_stopped(r) && o->began >= dht.head->begin)
        results_add_operation(r->node, name, scheduler_now() - o->began,
                              is_ok             ? "ok"
                              : r->status < 300 ? "wrong"
                                                : text_field(r->json, "code"));
    free(o);
}

/* Compares two ids in text form. An empty id is the farthest. */
static bool is_closer(const struct gn_id *target, const char *a, const char *b)
{
    struct gn_id x, y;
    return gn_id_parse(&x, a, strlen(a)) == GN_OK &&
           (gn_id_parse(&y, b, strlen(b)) != GN_OK || gn_id_closer(target, &x, &y) < 0);
}

/* Returns the closest ready node without a NAT other than `origin`, or `origin` if there is none. */
static unsigned find_closest(const struct gn_id *target, unsigned origin)
{
    unsigned best = origin;
    for (unsigned i = 0; i < dht.head->nodes; i++)
        if (i != origin && nodes_is_ready(i) && network_uplink(i)->nat == GN_NAT_NONE &&
            (best == origin || is_closer(target, nodes_id(i), nodes_id(best))))
            best = i;
    return best;
}

/* A lookup is correct if it has found the closest server of its start or of its end. */
static void on_found(void *context, const struct response *r)
{
    struct operation *o = context;
    struct gn_sim_report *report = results_report();
    const char *found = text_field(json_array_get(json_object_get(r->json, "nearest"), 0), "id");
    const bool is_ok = !is_closer(&o->target, nodes_id(o->closest), found) ||
                       !is_closer(&o->target, nodes_id(find_closest(&o->target, r->node)), found);
    char detail[64];
    if (o->began >= dht.head->begin && !has_node_stopped(r)) {
        dht.hops += number_field(r->json, "depth");
        report->mean_hops_milli = dht.hops * 1000 / ++report->lookups_judged;
        report->lookups_succeeded += is_ok;
        report->lookups_failed += !*found;
        snprintf(detail, sizeof detail, "node %u did not find node %u", r->node, o->closest);
        if (dht.head->calm || (!links_are_partitioned() && o->began >= gn_time_add(dht.fault_at, dht.head->recover))) {
            results_add_check("lookup.right", is_ok, detail);
            report->is_recovery_untested = false;
        }
    }
    report->lookups_died += o->began >= dht.head->begin && has_node_stopped(r);
    end_operation(o, r, "dht.lookup", is_ok);
}

static void on_put(void *context, const struct response *r)
{
    struct operation *o = context;
    const char *key = text_field(r->json, "key");
    const bool is_ok = strlen(key) == GN_ID_TEXT_LEN;
    GN_CHECK(!is_ok || gn_map_set(&dht.keys, &o->value, key) == GN_OK);
    results_report()->values_acknowledged += is_ok;
    results_report()->puts_died += has_node_stopped(r);
    dht.has_put_failed = has_node_stopped(r) ? dht.has_put_failed : !is_ok;
    end_operation(o, r, "dht.put", is_ok);
}

static void on_got(void *context, const struct response *r)
{
    results_report()->gets_succeeded += r->status == 200;
    results_report()->gets_died += has_node_stopped(r);
    end_operation(context, r, "dht.get", r->status == 200);
}

static void end_final_read(struct operation *o, bool is_found)
{
    results_report()->values_lost -= is_found;
    if (!is_found && ++o->attempts < GN_SIM_PROBES)
        scheduler_add(&o->retry, gn_time_max(o->began + GN_SIM_PROBE_INTERVAL, scheduler_now()));
    else
        free(o);
}

static void on_final_read(void *context, const struct response *r)
{
    end_final_read(context, r->status == 200);
}

/* Advances to the next ready node that does not store the value, and returns false if there is none. `allows_server`
 * exempts the nodes without NAT from that condition. */
static bool choose_reader(const struct gn_id *key, bool needs_good_link, bool allows_server)
{
    for (unsigned i = 0; i < dht.head->nodes; i++) {
        dht.reader = (dht.reader + 1) % dht.head->nodes;
        if (!nodes_is_ready(dht.reader) || (needs_good_link && !links_are_good(dht.reader)))
            continue;
        if (!nodes_stores_value(dht.reader, key) || (allows_server && network_uplink(dht.reader)->nat == GN_NAT_NONE))
            return true;
    }
    return false;
}

/* A read from a node's own disk shows nothing about the network, so a well-connected node without a copy is preferred.
 * A node behind NAT with a copy is never chosen, because no other node can read that copy. */
static bool choose_prober(const char *text)
{
    struct gn_id key;
    GN_CHECK(gn_id_parse(&key, text, strlen(text)) == GN_OK);
    return choose_reader(&key, true, false) || choose_reader(&key, true, true) || choose_reader(&key, false, false) ||
           choose_reader(&key, false, true);
}

static void start_final_read(struct event *e)
{
    struct operation *o = GN_CONTAINER_OF(e, struct operation, retry);
    const char *key = gn_map_get(&dht.keys, &o->value);
    o->began = scheduler_now();
    results_report()->values_lost += o->attempts == 0; /* The value counts as lost until it is found. */
    if (choose_prober(key))
        client_send(&(struct call){.node = dht.reader, .is_detached = true, .on_done = on_final_read, .context = o},
                    "GET /v1/records/%s", key);
    else
        end_final_read(o, false);
}

static void read_all(void)
{
    const void *key = NULL;
    for (uint32_t cursor = 0, i = 0; gn_map_next(&dht.keys, &cursor, &key, NULL); i++) {
        struct operation *o = world_alloc(sizeof *o);
        memcpy(&o->value, key, sizeof o->value);
        o->retry.run = start_final_read;
        scheduler_add(&o->retry, scheduler_now() + GN_SIM_PROBE_INTERVAL * i / gn_map_len(&dht.keys));
    }
}

/* Returns the key of the entry's value. If that value was not acknowledged, returns a random acknowledged key. */
static const char *choose_key(const struct gn_plan_entry *e)
{
    const uint64_t draw = gn_draw(dht.head->seed, e->place, GN_DRAW_WORKLOAD, e->at);
    const void *number = &e->args[0];
    if (!gn_map_get(&dht.keys, number))
        for (uint32_t cursor = 0, left = gn_draw_below(draw, (uint32_t)gn_map_len(&dht.keys)) + 1; left > 0; left--)
            GN_CHECK(gn_map_next(&dht.keys, &cursor, &number, NULL));
    return gn_map_get(&dht.keys, number);
}

static void start_operation(const struct gn_plan_entry *e)
{
    struct gn_sim_report *report = results_report();
    struct operation *o = world_alloc(sizeof *o);
    struct call call = {.node = e->place, .is_detached = true, .context = o};
    char text[GN_SIM_VALUE_MAX] = "";
    *o = (struct operation){.began = scheduler_now(), .value = e->args[0]};
    if (e->act == GN_ACTION_LOOKUP) {
        ++*(o->began < dht.head->begin ? &report->lookups_early : &report->lookups_started);
        gn_store_u64(o->target.b, e->args[0]);
        o->closest = find_closest(&o->target, e->place);
        gn_id_print(text, &o->target);
        call.json = json_pack("{ss}", "target", text);
        call.on_done = on_found;
        client_send(&call, "POST /v1/dht/find");
    } else if (e->act == GN_ACTION_PUT) {
        report->puts_started++;
        memcpy(text, &o->value, sizeof o->value);
        call.bytes = gn_slice_of(text, (size_t)e->args[1]);
        call.on_done = on_put;
        client_send(&call, "POST /v1/records?ttl=%u", (unsigned)GN_RECORD_TTL_MAX);
    } else {
        report->gets_started++;
        call.on_done = on_got;
        client_send(&call, "GET /v1/records/%s", choose_key(e));
    }
}

/* Counts a user's operation as started and failed. */
static void fail_unsent(const struct gn_plan_entry *e, const char *result)
{
    struct gn_sim_report *report = results_report();
    const bool is_lookup = e->act == GN_ACTION_LOOKUP, is_put = e->act == GN_ACTION_PUT;
    report->lookups_started += is_lookup;
    report->lookups_judged += is_lookup;
    report->lookups_failed += is_lookup;
    report->puts_started += is_put;
    report->gets_started += e->act == GN_ACTION_GET;
    dht.has_put_failed |= is_put;
    results_add_operation(e->place,
                          is_lookup ? "dht.lookup"
                          : is_put  ? "dht.put"
                                    : "dht.get",
                          scheduler_now() - e->at, result);
}

static void poll_join(struct event *e)
{
    struct held_operation *o = GN_CONTAINER_OF(e, struct held_operation, poll);
    const unsigned node = o->entry.place;
    const bool is_up = nodes_is_up(node) && dht.started_at[node] <= o->entry.at;
    if (is_up)
        o->has_join_failed =
            scheduler_now() >= dht.started_at[node] + GN_SIM_JOIN_SILENCE && !nodes_has_live_peer(node);
    if (is_up && !nodes_is_ready(node)) {
        scheduler_add(e, scheduler_now() + JOIN_POLL);
        return;
    }
    if (o->has_join_failed)
        fail_unsent(&o->entry, GN_SIM_NOT_JOINED);
    free(o);
}

static void hold_operation(const struct gn_plan_entry *e)
{
    struct held_operation *o = world_alloc(sizeof *o);
    *o = (struct held_operation){.poll.run = poll_join, .entry = *e};
    poll_join(&o->poll);
}

void dht_run(const struct gn_plan_entry *e)
{
    if (e->act == GN_ACTION_READ_ALL) {
        read_all();
    } else if (!nodes_is_ready(e->place)) {
        dht.has_put_failed |= e->act == GN_ACTION_PUT && results_is_group_off(e->place);
        if (e->at >= dht.head->begin)
            hold_operation(e);
    } else if (e->act != GN_ACTION_GET || gn_map_len(&dht.keys) > 0) {
        start_operation(e);
    } else if (dht.has_put_failed) {
        fail_unsent(e, GN_SIM_NO_VALUE);
    } else { /* The network is not to blame if nothing was written. */
        results_report()->gets_skipped++;
    }
}
