/* cli/commands/network/crawl.c - the command `crawl`, which lists the DHT servers of the node's network. */
#include "rpc/api/crawl.h"

#include <stdio.h>
#include <string.h>

#include "cli/commands/common/cmd.h"
#include "cli/term/table.h"

static void print_crawled_nodes(const json_t *nodes)
{
    static const struct gn_listing_column columns[] = {{.title = "node", .id = true, .drop = 1},
                                                       {.title = "address"},
                                                       {.title = "state"},
                                                       {.title = "round trip", .right = true},
                                                       {0}};
    const size_t width = gn_listing_width();
    struct gn_listing listing;

    gn_listing_init(&listing, columns);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *state = json_is_true(json_object_get(node, "reachable")) ? "reachable" : "unreachable";
        const char *address = gn_cli_text(node, "address");
        char rtt[32] = "-";

        if (json_is_number(json_object_get(node, "rtt_ms")))
            (void)snprintf(rtt, sizeof rtt, "%.2f ms", gn_cli_number(node, "rtt_ms"));
        const char *const cells[] = {gn_cli_text(node, "id"), *address ? address : "-",
                                     json_is_true(json_object_get(node, "self")) ? "self" : state, rtt};
        if (width)
            gn_listing_add(&listing, cells);
        else
            (void)printf("%s@%-21s %-11s %11s\n", cells[0], cells[1], cells[2], cells[3]);
    }
    gn_listing_print(&listing, stdout, width);
    gn_listing_fini(&listing);
}

static void print_crawl_summary(const json_t *result)
{
    const json_t *rtt = json_object_get(result, "rtt_ms");
    const double size = gn_cli_number(result, "size"), unreachable = gn_cli_number(result, "unreachable");

    (void)printf("size         %s%.0f node%s (DHT servers only; clients behind NAT are not visible)\n",
                 json_is_true(json_object_get(result, "complete")) ? "" : "at least ", size, gn_cli_plural(size));
    (void)printf("reachable    %.0f of %.0f listed\n", size, size + unreachable);
    if (json_is_number(json_object_get(rtt, "min")))
        (void)printf("round trip   min %.2f ms, median %.2f ms, p90 %.2f ms, max %.2f ms\n", gn_cli_number(rtt, "min"),
                     gn_cli_number(rtt, "median"), gn_cli_number(rtt, "p90"), gn_cli_number(rtt, "max"));
    (void)printf("cost         %.0f lookups and %.0f queries in %.1f s\n", gn_cli_number(result, "lookups"),
                 gn_cli_number(result, "queries"), gn_cli_number(result, "took_ms") / 1000);
}

/* Returns the exit code for the way in which the crawl has ended, and explains a partial result. */
static int report_crawl_end(const char *ended)
{
    if (strcmp(ended, "complete") == 0)
        return GN_EXIT_DONE;
    if (strcmp(ended, "timeout") == 0)
        return gn_cli_fail(GN_EXIT_TIMEOUT, "the result is partial, because the crawl timed out. Raise --timeout");
    if (strcmp(ended, "lookups-failed") == 0)
        return gn_cli_fail(GN_EXIT_FAILED, "the result is partial, because some lookups got too few replies");
    return gn_cli_fail(GN_EXIT_FAILED, "the result is partial, because the crawl reached the limit of --max-nodes%s",
                       strcmp(ended, "lookup-limit") == 0 ? " on the number of lookups" : "");
}

static int cmd_crawl(struct gn_cli *cli)
{
    const gn_time_us timeout = cli->timeout_us ? cli->timeout_us : GN_SECONDS(GN_API_CRAWL_TIMEOUT_S_DEFAULT);
    const char *max_text = gn_cli_value(cli, "max-nodes");
    uint64_t max_nodes = GN_API_CRAWL_NODES_DEFAULT;
    json_t *result = NULL;
    char target[96];

    if (max_text &&
        (gn_http_number(&max_nodes, gn_slice_str(max_text)) || max_nodes == 0 || max_nodes > GN_API_CRAWL_NODES_MAX))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --max-nodes '%.40s': expected a number from 1 to %u", max_text,
                           GN_API_CRAWL_NODES_MAX);
    (void)snprintf(target, sizeof target, "/v1/dht/crawl?max_nodes=%u&timeout=%llu", (unsigned)max_nodes,
                   gn_cli_whole_seconds(timeout));
    /* Wait longer than the node, because the node returns a partial result after its timeout. */
    struct gn_rpc_request request = {
        .method = "POST", .target = target, .timeout_us = gn_time_add(timeout, GN_SECONDS(10))};
    int code = gn_cli_request(cli, &request, timeout, NULL, &result);
    if (code)
        return code;
    if (cli->json) {
        gn_cli_print_json(result);
    } else {
        if (!gn_cli_value(cli, "summary")) {
            print_crawled_nodes(json_object_get(result, "nodes"));
            (void)printf("\n");
        }
        print_crawl_summary(result);
    }
    (void)fflush(stdout);
    code = report_crawl_end(gn_cli_text(result, "ended"));
    json_decref(result);
    return code;
}

static const struct gn_cli_option crawl_options[] = {
    {"max-nodes", 0, "N", "stop after N reachable nodes, from 1 to 20000 (default 10000)"},
    {"summary", 0, NULL, "print only the totals, without the table of nodes"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_crawl = {
    .name = "crawl",
    .args = "",
    .summary = "list all nodes of the network",
    .help = "Walks the DHT and prints every node with its address and its round-trip time from this node,\n"
            "followed by the size of the network. A node is unreachable if peers list it but it does not reply.\n\n"
            "A crawl sees only DHT servers. Clients, such as nodes behind NAT, are in no routing table.\n\n"
            "The crawl takes at most 5 minutes (see --timeout). If it ends early, the command prints the\n"
            "partial result and exits with 5 after a timeout, or with 1 otherwise.",
    .options = crawl_options,
    .run = cmd_crawl,
};
