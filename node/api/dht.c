/* node/api/dht.c - runs DHT lookups and republishes this node's records. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/api/op.h"
#include "node/events/events.h"
#include "node/files/catalog/announce.h"
#include "overlay/files/discovery.h"
#include "overlay/msg/record.h"

#define REPUBLISH_TIMEOUT_S 60U
#define REPUBLISH_TIMEOUT_S_MAX 3600U

/* ---- Lookups ---- */

struct find_state {
    /* The key that is looked up in the DHT. In a search for providers of private content, it is a hash of the
     * requested id. Otherwise it is the requested id itself. */
    struct gn_id key;
    struct gn_contact providers[64];
    size_t providers_len;
    bool value_found;
    uint32_t hops;
};

static void report_hop(struct gn_api_op *op, const struct gn_hop *h)
{
    struct find_state *f = op->extra;
    if (h->status == GN_HOP_ASKED)
        return; /* The query has only been sent. This step of the lookup is reported when the query finishes. */
    struct gn_api_hop hop = gn_events_hop_of(h);
    hop.seq = f->hops++;
    gn_api_part(op->call, &hop);
}

static void collect_record(struct gn_api_op *op, struct gn_slice bytes)
{
    struct find_state *f = op->extra;
    struct gn_record record;
    f->value_found = true;
    if (gn_record_decode(&record, bytes, &op->node->crypto) || record.kind != GN_RECORD_PROVIDER ||
        record.addrs_len == 0 || f->providers_len == GN_ARRAY_LEN(f->providers))
        return;
    f->providers[f->providers_len++] = (struct gn_contact){.id = record.owner, .addr = record.addrs[0]};
}

/* Copies the round-trip times of the nearest peers from the routing table. */
static void set_round_trips(struct gn_node *n, struct gn_api_found_peer *nearest, size_t nearest_len)
{
    size_t len = 0;
    struct gn_peer_info *peers = gn_api_table_peers(n, &len);
    for (size_t i = 0; peers && i < nearest_len; i++)
        for (size_t j = 0; j < len; j++)
            if (gn_id_eq(&nearest[i].contact.id, &peers[j].contact.id))
                nearest[i].rtt_us = peers[j].srtt_us;
    free(peers);
}

static void on_find(struct gn_api_op *op, const struct gn_op_event *ev)
{
    struct find_state *f = op->extra;
    struct gn_api_found_peer nearest[32];
    if (ev->type == GN_OPEV_HOP)
        report_hop(op, &ev->hop);
    if (ev->type == GN_OPEV_RECORD)
        collect_record(op, ev->record);
    if (ev->type != GN_OPEV_DONE)
        return;
    if (ev->err && ev->err != GN_E_NOT_FOUND && ev->answers == 0) {
        gn_api_op_fail(op, ev->err,
                       ev->queries ? "no peer responded to the lookup"
                                   : "cannot start a lookup, because this node knows no peers. See 'ghostnet doctor'");
        return;
    }
    size_t len = ev->closest_len < GN_ARRAY_LEN(nearest) ? ev->closest_len : GN_ARRAY_LEN(nearest);
    for (size_t i = 0; i < len; i++)
        nearest[i] = (struct gn_api_found_peer){
            .contact = ev->closest[i],
            .common_bits = gn_id_common_bits(&f->key, &ev->closest[i].id),
        };
    set_round_trips(op->node, nearest, len);
    struct gn_api_found found = {.target = op->target,
                                 .nearest = nearest,
                                 .nearest_len = len,
                                 .providers = f->providers,
                                 .providers_len = f->providers_len,
                                 .value_found = f->value_found,
                                 .hops = ev->hops_max,
                                 .asked = ev->queries,
                                 .answered = ev->answers,
                                 .timeouts = ev->timeouts,
                                 .took_us = ev->elapsed_us};
    gn_api_op_done(op, &found);
}

static void dht_find(void *node, struct gn_api_call *call, const struct gn_api_find *req)
{
    struct gn_api_op *op = gn_api_op_new(node, call);
    if (!op)
        return;
    op->target = req->target;
    op->extra = calloc(1, sizeof(struct find_state));
    if (!op->extra) {
        gn_api_op_fail(op, GN_E_NO_MEMORY, NULL);
        return;
    }
    struct gn_command command = {.type = GN_CMD_FIND, .target = req->target};
    if (req->explain)
        command.flags |= GN_CMDF_EXPLAIN;
    if (req->secure)
        command.flags |= GN_CMDF_SECURE;
    if (req->want && strcmp(req->want, "value") == 0) {
        command.type = GN_CMD_GET;
        command.kind = GN_RECORD_IMMUTABLE;
    } else if (req->want && strcmp(req->want, "providers") == 0) {
        /* For private content, look up the discovery key, which is a hash of the content id. A lookup reveals its
         * target to other nodes, and the id must stay secret. */
        command.type = GN_CMD_GET_PROVIDERS;
        if (!gn_files_announce_is_exposed(op->node->store, &req->target))
            gn_discovery_key(&command.target, &req->target);
    } else if (req->want && strcmp(req->want, "public-providers") == 0) {
        command.type = GN_CMD_GET_PROVIDERS;
    }
    ((struct find_state *)op->extra)->key = command.target;
    gn_api_op_run(op, &command, on_find);
}

/* ---- Republishing ---- */

static void on_round(struct gn_api_op *op, const struct gn_op_event *ev)
{
    const struct gn_publish_round *r = &ev->round;
    char detail[GN_API_DETAIL_MAX];
    if (ev->type != GN_OPEV_DONE)
        return;
    if (ev->err == GN_E_TIMEOUT) {
        (void)snprintf(
            detail, sizeof detail,
            "timed out with %u keys published, %u failed and %u remaining. The node continues in the background",
            r->published, r->failed, r->left);
        gn_api_op_fail(op, ev->err, detail);
        return;
    }
    if (ev->err) {
        gn_api_op_fail(op, ev->err, NULL);
        return;
    }
    struct gn_api_republished result = {.published = r->published,
                                        .failed = r->failed,
                                        .copies = r->copies,
                                        .copies_min = r->copies_min,
                                        .took_us = ev->elapsed_us};
    gn_api_op_done(op, &result);
}

static void dht_republish(void *node, struct gn_api_call *call, const struct gn_api_republish *req)
{
    if (req->timeout_s > REPUBLISH_TIMEOUT_S_MAX) {
        gn_api_fail(call, GN_E_INVALID, "invalid timeout: expected at most 3600 seconds");
        return;
    }
    struct gn_api_op *op = gn_api_op_new(node, call);
    if (!op)
        return;
    struct gn_command command = {.type = GN_CMD_REPUBLISH,
                                 .timeout_us = GN_SECONDS(req->timeout_s ? req->timeout_s : REPUBLISH_TIMEOUT_S)};
    gn_api_op_run(op, &command, on_round);
}

const struct gn_api_ops gn_api_dht_ops = {.dht_find = dht_find, .dht_republish = dht_republish};
