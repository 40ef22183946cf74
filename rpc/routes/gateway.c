/* rpc/routes/gateway.c - the route that reports the state of the web gateway. */
#include "rpc/api/gateway.h"
#include "rpc/routes/common.h"

static GN_JSON_TABLE(gateway_link_json, struct gn_api_gateway_link, NULL, GN_FIELD(sender),
                     GN_FIELD(owner, GN_NULL_IF_ZERO), GN_FIELD(owner_name, GN_NULL_IF_ZERO),
                     GN_FIELD_AS("age_ms", age_us, GN_AS_MS), GN_FIELD(requests), GN_FIELD(active));

static GN_JSON_TABLE(gateway_json, struct gn_api_gateway, NULL, GN_FIELD(url, GN_NULL_IF_ZERO),
                     GN_FIELD_VALUES("allow", allow, allow_len),
                     GN_FIELD_LIST("links", links, links_len, gateway_link_json), GN_FIELD(requests), GN_FIELD(denied),
                     GN_FIELD(bytes_in), GN_FIELD(bytes_out));

const struct gn_rpc_route gn_rpc_gateway_routes[] = {
    {GN_HTTP_GET, "/v1/gateway", "getGateway", "Get the web gateway's URL, allow list, links and traffic",
     GN_RPC_PLAIN(gateway, gn_json_none, gateway_json)},
    {.pattern = NULL},
};
