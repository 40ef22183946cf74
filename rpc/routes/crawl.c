/* rpc/routes/crawl.c - the route that crawls the DHT. */
#include "rpc/api/crawl.h"
#include "rpc/routes/common.h"

static GN_JSON_TABLE(crawl_json, struct gn_api_crawl, NULL,
                     GN_FIELD(max_nodes, GN_AS_QUERY, .default_number = GN_API_CRAWL_NODES_DEFAULT),
                     GN_FIELD_AS("timeout", timeout_s, GN_AS_QUERY, .default_number = GN_API_CRAWL_TIMEOUT_S_DEFAULT));

static GN_JSON_TABLE(crawl_progress_json, struct gn_api_crawl_progress, NULL, GN_FIELD(size), GN_FIELD(unreachable),
                     GN_FIELD(lookups));

static GN_JSON_TABLE(crawl_node_json, struct gn_api_crawl_node, NULL, GN_FIELD_AS("id", contact.id),
                     GN_FIELD_AS("address", contact.addr, GN_NULLABLE), GN_FIELD(reachable), GN_FIELD(self),
                     GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO), GN_FIELD(via, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(crawl_rtt_json, struct gn_api_crawl_rtt, NULL,
                     GN_FIELD_AS("min", min_us, GN_AS_MS, GN_NULL_IF_ZERO),
                     GN_FIELD_AS("median", median_us, GN_AS_MS, GN_NULL_IF_ZERO),
                     GN_FIELD_AS("p90", p90_us, GN_AS_MS, GN_NULL_IF_ZERO),
                     GN_FIELD_AS("max", max_us, GN_AS_MS, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(crawled_json, struct gn_api_crawled, NULL, GN_FIELD_AS("size", counts.size),
                     GN_FIELD_AS("unreachable", counts.unreachable), GN_FIELD(complete),
                     GN_FIELD(ended, .choices = "complete|node-limit|lookup-limit|timeout|lookups-failed"),
                     GN_FIELD_AS("lookups", counts.lookups), GN_FIELD(queries),
                     GN_FIELD_AS("took_ms", took_us, GN_AS_MS), GN_FIELD_OBJECT("rtt_ms", rtt, crawl_rtt_json),
                     GN_FIELD_LIST("nodes", nodes, nodes_len, crawl_node_json));

const struct gn_rpc_route gn_rpc_crawl_routes[] = {
    {GN_HTTP_POST, "/v1/dht/crawl", "crawlNetwork", "List all DHT servers of the network, with their round-trip times",
     GN_RPC_PLAIN(dht_crawl, crawl_json, crawled_json), .part_name = "progress", .part = crawl_progress_json},
    {.pattern = NULL},
};
