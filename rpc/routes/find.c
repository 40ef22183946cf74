/* rpc/routes/find.c - the route for DHT lookups. */
#include "rpc/routes/common.h"

struct find_request {
    struct gn_slice target; /* An id, a record key or the local name of a peer. */
    struct gn_api_find find;
};

static GN_JSON_TABLE(find_json, struct find_request, NULL, GN_FIELD(target),
                     GN_FIELD_AS("explain", find.explain, GN_OPTIONAL), GN_FIELD_AS("secure", find.secure, GN_OPTIONAL),
                     GN_FIELD_AS("want", find.want, GN_OPTIONAL, .choices = "nodes|value|providers|public-providers",
                                 .default_text = "nodes"));

GN_JSON_TABLE(gn_rpc_hop_json, struct gn_api_hop, "Hop", GN_FIELD(seq, GN_OPTIONAL), GN_FIELD(round),
              GN_FIELD_AS("at_ms", at_us, GN_AS_MS), GN_RPC_CONTACT_FIELDS(peer), GN_FIELD(common_bits),
              GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO), GN_FIELD(outcome), GN_FIELD(reason),
              GN_FIELD(learned));

static GN_JSON_TABLE(nearest_json, struct gn_api_found_peer, NULL, GN_RPC_CONTACT_FIELDS(contact),
                     GN_FIELD(common_bits), GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO));

/* The released OpenAPI schema describes a provider inline, and not as a reference to Contact. */
static GN_JSON_TABLE(provider_json, struct gn_contact, NULL, GN_FIELD(id), GN_FIELD_AS("address", addr));

static GN_JSON_TABLE(found_json, struct gn_api_found, "Found", GN_FIELD(target),
                     GN_FIELD_LIST("nearest", nearest, nearest_len, nearest_json),
                     GN_FIELD_LIST("providers", providers, providers_len, provider_json), GN_FIELD(value_found),
                     GN_FIELD_AS("depth", hops), GN_FIELD(asked), GN_FIELD(answered), GN_FIELD(timeouts),
                     GN_FIELD_AS("took_ms", took_us, GN_AS_MS),
                     GN_FIELD_COMPUTED("hops", GN_TYPE_OBJECT, .table = gn_rpc_hop_json, .list = true, GN_OPTIONAL));

static void begin_find(struct gn_rpc_task *t, void *request)
{
    struct find_request *req = request;
    if (gn_rpc_request_peer(t, &req->find.target, req->target))
        gn_rpc_request_run(t, &req->find, req->find.explain);
    else
        gn_rpc_task_fail(t, GN_E_INVALID,
                         "invalid field \"target\": expected 52 base32 characters, or a peer's local name");
}

const struct gn_rpc_route gn_rpc_find_routes[] = {
    {GN_HTTP_POST, "/v1/dht/find", "findNodes", "Look up the nodes closest to a target", .op = GN_RPC_OP(dht_find),
     .request = find_json, .response = found_json, .part_name = "hop", .part = gn_rpc_hop_json, .parts_name = "hops",
     .begin = begin_find},
    {.pattern = NULL},
};
