/* rpc/routes/peers.c - routes that list, add, forget, ping and connect to peers. */
#include "rpc/routes/common.h"

GN_JSON_TABLE(gn_rpc_contact_json, struct gn_contact, "Contact", GN_FIELD(id), GN_FIELD_AS("address", addr));

static json_t *write_relay(const void *member)
{
    const struct gn_contact *relay = member;
    return gn_id_is_zero(&relay->id) ? json_null() : gn_json_write(gn_rpc_contact_json, relay);
}

GN_JSON_TABLE(gn_rpc_peer_json, struct gn_api_peer, "Peer", GN_RPC_CONTACT_FIELDS(contact), GN_RPC_NAME_FIELD,
              GN_FIELD(state), GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO),
              GN_FIELD_AS("seen_ago_ms", seen_ago_us, GN_AS_MS, GN_NULLABLE),
              GN_FIELD_AS("known_ms", known_us, GN_AS_MS, GN_NULLABLE), GN_FIELD(common_bits), GN_FIELD(connected),
              GN_FIELD(bootstrap), GN_FIELD(in_table), GN_FIELD(path, .choices = "direct|relayed"),
              GN_FIELD_AS("path_ms", path_us, GN_AS_MS, GN_NULLABLE),
              GN_FIELD_OBJECT("relay", relay, gn_rpc_contact_json, GN_NULLABLE, .write = write_relay));

static GN_JSON_TABLE(peers_json, struct gn_api_peers, NULL, GN_FIELD_LIST("peers", items, len, gn_rpc_peer_json));

static GN_JSON_TABLE(connect_json, struct gn_api_connect, NULL, GN_FIELD_AS("timeout", timeout_s, GN_AS_QUERY),
                     GN_FIELD(address));

static GN_JSON_TABLE(peer_id_json, struct gn_id, NULL, GN_FIELD_SELF("id", GN_AS_PATH, .peer_name = true));

static GN_JSON_TABLE(pong_json, struct gn_api_pong, NULL, GN_RPC_CONTACT_FIELDS(contact),
                     GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS));

struct reach_request {
    struct gn_api_reach_request reach;
    bool explain;
};

static GN_JSON_TABLE(reach_json, struct reach_request, NULL, GN_FIELD_AS("timeout", reach.timeout_s, GN_AS_QUERY),
                     GN_FIELD_AS("peer", reach.peer), GN_FIELD(explain, GN_OPTIONAL));

static GN_JSON_TABLE(step_json, struct gn_api_reach_step, "ReachStep", GN_FIELD_AS("at_ms", at_us, GN_AS_MS),
                     GN_FIELD(what), GN_FIELD(text), GN_FIELD(why, GN_NULLABLE), GN_FIELD(address, GN_NULLABLE),
                     GN_FIELD(relay, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(reached_json, struct gn_api_reached, "Reached", GN_RPC_CONTACT_FIELDS(peer.contact),
                     GN_FIELD_AS("path", peer.path, .choices = "direct|relayed"),
                     GN_FIELD_OBJECT("relay", peer.relay, gn_rpc_contact_json, GN_NULLABLE, .write = write_relay),
                     GN_FIELD_AS("rtt_ms", peer.rtt_us, GN_AS_MS, GN_NULL_IF_ZERO),
                     GN_FIELD_AS("took_ms", took_us, GN_AS_MS), GN_FIELD(why, GN_NULLABLE),
                     GN_FIELD(advice, GN_NULLABLE),
                     GN_FIELD_COMPUTED("steps", GN_TYPE_OBJECT, .table = step_json, .list = true, GN_OPTIONAL));

static void begin_reach(struct gn_rpc_task *t, void *request)
{
    const struct reach_request *req = request;
    gn_rpc_request_run(t, &req->reach, req->explain);
}

const struct gn_rpc_route gn_rpc_peers_routes[] = {
    {GN_HTTP_GET, "/v1/peers", "listPeers", "List the known and connected peers", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(peers, gn_json_none, peers_json), .on_result = gn_rpc_name_respond},
    {GN_HTTP_POST, "/v1/peers", "addPeer", "Add a peer by its address",
     GN_RPC_PLAIN(peer_connect, connect_json, gn_rpc_peer_json), .status = 201, .on_result = gn_rpc_name_respond},
    {GN_HTTP_DELETE, "/v1/peers/{id}", "forgetPeer", "Remove a peer from the routing table",
     GN_RPC_PLAIN(peer_forget, peer_id_json, gn_json_none), .status = 204},
    {GN_HTTP_POST, "/v1/peers/{id}/ping", "pingPeer", "Ping a peer", GN_RPC_PLAIN(peer_ping, peer_id_json, pong_json)},
    {GN_HTTP_POST, "/v1/connect", "connectPeer", "Connect to a peer, directly or through a relay, and report the path",
     .op = GN_RPC_OP(reach), .request = reach_json, .response = reached_json, .part_name = "step", .part = step_json,
     .parts_name = "steps", .begin = begin_reach},
    {.pattern = NULL},
};
