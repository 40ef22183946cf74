/* cli/commands/network/dht.c - the commands `ping`, `find`, `put`, `get` and `republish`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/id.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/ticket.h"
#include "cli/commands/common/value.h"
#include "overlay/msg/record.h"

#define REPUBLISH_TIMEOUT GN_SECONDS(60)

/* Fills `id` from "ID" or "ID@HOST:PORT". If an address is given, also makes the node connect to it. */
static int resolve_peer(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text)
{
    struct gn_id parsed;
    size_t len = strcspn(text, "@");
    if (text[len] == '\0' && strchr(text, ':'))
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "invalid peer '%.80s': expected ID@HOST:PORT. If you do not know the id, use 'ghostnet connect %.80s'",
            text, text);
    if (text[len] == '\0')
        return gn_cli_resolve_id(cli, id, text, &gn_cli_peer_ids);
    int code = GN_EXIT_DONE;
    if (gn_id_parse(&parsed, text, len) == GN_OK)
        gn_id_print(id, &parsed);
    else
        code = gn_cli_find_name(cli, id, gn_slice_of(text, len), "peer");
    if (code)
        return code == GN_EXIT_NOT_FOUND ? gn_cli_reject_id("peer id", text, len, "") : code;
    json_t *request = json_pack("{s:s}", "address", text);
    char target[48] = "/v1/peers";
    if (cli->timeout_us)
        (void)snprintf(target, sizeof target, "/v1/peers?timeout=%llu", gn_cli_whole_seconds(cli->timeout_us));
    return gn_cli_post(cli, &(struct gn_rpc_request){.target = target}, GN_CLI_LOOKUP_TIMEOUT, request, NULL);
}

static int cmd_ping(struct gn_cli *cli)
{
    char id[GN_ID_TEXT_LEN + 1], target[128];
    json_t *pong = NULL;
    int code = resolve_peer(cli, id, gn_cli_trim(cli->args[0]));
    if (code)
        return code;
    (void)snprintf(target, sizeof target, "/v1/peers/%s/ping", id);
    code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = target}, GN_CLI_LOOKUP_TIMEOUT,
                          NULL, &pong);
    if (code)
        return code;
    if (cli->json)
        gn_cli_print_json(pong);
    else
        (void)printf("%s@%s answers in %.2f ms\n", gn_cli_label(cli, stdout, gn_cli_text(pong, "id"), NULL).text,
                     gn_cli_text(pong, "address"), gn_cli_number(pong, "rtt_ms"));
    json_decref(pong);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_ping = {
    .name = "ping",
    .args = "PEER",
    .summary = "check that a peer responds",
    .help = "Pings a peer and prints the round-trip time. PEER is an id, which is looked up in the DHT, or\n"
            "ID@HOST:PORT, which is also added to the known peers. For a peer that 'ghostnet peers' lists,\n"
            "the first 6 characters of the id are enough. A peer behind NAT is not in the DHT, so use\n"
            "'ghostnet connect' for such a peer.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_ping,
};

/* ---- find ------------------------------------------------------------------------------------------------------ */

struct find_state {
    struct gn_cli *cli;
    json_t *result;
    bool header;
};

static void print_hop(struct find_state *f, const json_t *hop)
{
    const json_t *rtt = json_object_get(hop, "rtt_ms");
    char text[24] = "-";
    if (!f->header)
        (void)printf("%8s  %5s  %-52s  %-21s  %4s  %9s  %-8s  %5s  %s\n", "at ms", "round", "peer", "address", "bits",
                     "rtt ms", "outcome", "named", "why");
    f->header = true;
    if (json_is_number(rtt))
        (void)snprintf(text, sizeof text, "%.2f", json_number_value(rtt));
    (void)printf("%8.1f  %5.0f  %s  %-21s  %4.0f  %9s  %-8s  %5.0f  %s\n", gn_cli_number(hop, "at_ms"),
                 gn_cli_number(hop, "round"), gn_cli_text(hop, "id"), gn_cli_text(hop, "address"),
                 gn_cli_number(hop, "common_bits"), text, gn_cli_text(hop, "outcome"), gn_cli_number(hop, "learned"),
                 gn_cli_text(hop, "reason"));
}

static enum gn_err on_line(void *data, struct gn_slice line)
{
    struct find_state *f = data;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    json_t *hop = json_object_get(event, "hop");
    json_t *result = json_object_get(event, "result");
    if (hop && f->cli->json)
        gn_cli_print_json(event);
    else if (hop)
        print_hop(f, hop);
    if (result)
        f->result = json_incref(result);
    json_decref(event);
    return gn_cli_end_line(f->cli);
}

static void print_found(struct find_state *f)
{
    json_t *peer = NULL;
    size_t i = 0;
    if (f->cli->json) {
        gn_cli_print_json(f->result);
        return;
    }
    if (f->header)
        (void)printf("\n");
    json_array_foreach(json_object_get(f->result, "providers"), i, peer)
    {
        (void)printf("provider %s@%s\n", gn_cli_text(peer, "id"), gn_cli_text(peer, "address"));
    }
    json_array_foreach(json_object_get(f->result, "nearest"), i, peer)
    {
        double bits = gn_cli_number(peer, "common_bits");
        (void)printf("%s@%-21s %3.0f bit%s\n", gn_cli_text(peer, "id"), gn_cli_text(peer, "address"), bits,
                     gn_cli_plural(bits));
    }
    const size_t nearest = json_array_size(json_object_get(f->result, "nearest"));
    gn_cli_say(f->cli, "found %zu node%s: %.0f queried, %.0f responded, %.0f timed out, depth %.0f, %.1f ms", nearest,
               gn_cli_plural((double)nearest), gn_cli_number(f->result, "asked"), gn_cli_number(f->result, "answered"),
               gn_cli_number(f->result, "timeouts"), gn_cli_number(f->result, "depth"),
               gn_cli_number(f->result, "took_ms"));
}

static int cmd_find(struct gn_cli *cli)
{
    struct find_state f = {.cli = cli};
    char body[256], target[GN_ID_TEXT_LEN + 1];
    const char *want = gn_cli_value(cli, "want");
    const bool is_link = gn_cli_is_link(cli->args[0]);
    if (is_link && !want)
        want = "providers"; /* The other lookups would reveal the link's id to the queried nodes. */
    const int invalid = is_link ? gn_cli_resolve_id(cli, target, cli->args[0], &gn_cli_file_ids)
                                : gn_cli_require_id_or_name(cli, target, cli->args[0], "id or key");
    if (invalid)
        return invalid;
    if (want && strcmp(want, "nodes") != 0 && strcmp(want, "value") != 0 && strcmp(want, "providers") != 0 &&
        strcmp(want, "public-providers") != 0)
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid --want '%.40s': expected nodes, value, providers or public-providers", want);
    int n = snprintf(body, sizeof body, "{\"target\":\"%s\",\"explain\":%s,\"secure\":%s,\"want\":\"%s\"}", target,
                     gn_cli_value(cli, "explain") ? "true" : "false", gn_cli_value(cli, "secure") ? "true" : "false",
                     want ? want : "nodes");
    struct gn_http_header accept = gn_http_header_of("accept", "application/x-ndjson");
    struct gn_rpc_request request = {.method = "POST",
                                     .target = "/v1/dht/find",
                                     .headers = &accept,
                                     .headers_len = 1,
                                     .body = gn_slice_of(body, (size_t)n),
                                     .on_line = on_line,
                                     .data = &f};
    int code = gn_cli_request(cli, &request, GN_CLI_LOOKUP_TIMEOUT, NULL, NULL);
    if (!code && f.result)
        print_found(&f);
    json_decref(f.result);
    return code;
}

static const struct gn_cli_option find_options[] = {
    {"explain", 0, NULL, "print each query of the lookup as it completes"},
    {"secure", 0, NULL, "search along four disjoint paths to resist malicious nodes"},
    {"want", 0, "WHAT",
     "the kind of result: nodes (default), value, providers or public-providers, which reveals TARGET to the queried "
     "nodes"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_find = {
    .name = "find",
    .args = "TARGET",
    .summary = "look up an id or key in the DHT",
    .help = "Finds the nodes that are closest to TARGET, which is a node id or a key.\n"
            "To find the copies of a link, use 'ghostnet providers'.\n\n"
            "With --explain, each query is printed with its time, the peer, the number of leading bits that\n"
            "the peer shares with TARGET, the round-trip time, the outcome, the number of contacts that the\n"
            "peer returned, and the reason for the query.",
    .options = find_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_find,
};

/* ---- put, get -------------------------------------------------------------------------------------------------- */

static int cmd_put(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    json_t *answer = NULL;
    if (cli->args_len > 1)
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "unexpected argument '%.60s'. To store a value under a name, use 'ghostnet kv put %.60s %.60s'",
            cli->args[1], cli->args[0], cli->args[1]);
    gn_rpc_target_init(&target, "/v1/records");
    struct gn_rpc_request request = {.method = "POST"};
    int code =
        gn_cli_put_value(cli, &request, &target, cli->args_len ? cli->args[0] : NULL, GN_RECORD_VALUE_MAX, &answer);
    if (code)
        return code;
    if (cli->json)
        gn_cli_print_json(answer);
    else
        (void)printf("%s\n", gn_cli_text(answer, "key"));
    if (!cli->json)
        gn_cli_print_stored(cli, answer, "this value", true);
    json_decref(answer);
    if (cli->args_len)
        gn_cli_warn_if_file_name(cli, cli->args[0], "put");
    return GN_EXIT_DONE;
}

static const struct gn_cli_option put_options[] = {
    {"ttl", 0, "T", "time until the value expires, from 1s to 48h (default 2h)"},
    {"wait", 0, "N", "wait until N nodes (1 to 16) have stored the value; exit with 5 if fewer do"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_put = {
    .name = "put",
    .args = "[VALUE|-]",
    .summary = "store a value and print its key",
    .help = "Stores a value of up to 64 KiB in the DHT and prints its key, which is derived from the value.\n"
            "Reads the value from stdin if VALUE is '-' or missing. Any node of the network can read the value,\n"
            "and 'ghostnet get KEY' prints it. The value expires after 2 hours unless you pass --ttl.",
    .options = put_options,
    .args_max = 2,
    .run = cmd_put,
};

static int cmd_get(struct gn_cli *cli)
{
    char target[96], key[GN_ID_TEXT_LEN + 1];
    struct gn_rpc_response response;
    if (gn_cli_is_link(cli->args[0]))
        return gn_cli_cmd_fetch.run(cli);
    if (gn_cli_read_id(key, cli->args[0]))
        return gn_cli_reject_id("key", cli->args[0], strlen(cli->args[0]),
                                "To read a key by its name, use 'ghostnet kv get'");
    (void)snprintf(target, sizeof target, "/v1/records/%s", key);
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target},
                              GN_CLI_LOOKUP_TIMEOUT * 2, &response, NULL);
    return code ? code : gn_cli_write_value(cli, response.body);
}

static const struct gn_cli_option get_options[] = {
    {"output", 'o', "PATH", "write to this file instead of stdout"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_get = {
    .name = "get",
    .args = "KEY",
    .summary = "read a value by its key",
    .help = "Writes the value that 'ghostnet put' stored under KEY to stdout. The bytes are written unchanged,\n"
            "also with --json. A final newline is added only on a terminal.",
    .options = get_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_get,
};

/* ---- republish -------------------------------------------------------------------------------------------------- */

static int print_republished(struct gn_cli *cli, const json_t *answer)
{
    const double published = gn_cli_number(answer, "published"), failed = gn_cli_number(answer, "failed");
    const double copies = gn_cli_number(answer, "copies");
    if (cli->json)
        gn_cli_print_json(answer);
    else if (published + failed == 0)
        gn_cli_say(cli, "this node has no records to publish");
    else if (published > 0)
        (void)printf("%.0f key%s published again: %.0f cop%s, at least %.0f per key, in %.1f s\n", published,
                     gn_cli_plural(published), copies, copies == 1 ? "y" : "ies", gn_cli_number(answer, "copies_min"),
                     gn_cli_number(answer, "took_ms") / 1000);
    if (failed == 0)
        return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%.0f of %.0f key%s could not be stored on any node. The node will retry. Run 'ghostnet doctor' "
                       "to find the cause",
                       failed, published + failed, gn_cli_plural(published + failed));
}

static int cmd_republish(struct gn_cli *cli)
{
    gn_time_us timeout = cli->timeout_us ? cli->timeout_us : REPUBLISH_TIMEOUT;
    char target[64];
    json_t *answer = NULL;
    (void)snprintf(target, sizeof target, "/v1/dht/republish?timeout=%llu", gn_cli_whole_seconds(timeout));
    /* Wait slightly longer than the node, because the node's timeout error reports the progress so far. */
    struct gn_rpc_request request = {
        .method = "POST", .target = target, .timeout_us = gn_time_add(timeout, GN_SECONDS(3))};
    int code = gn_cli_request(cli, &request, timeout, NULL, &answer);
    if (code)
        return code;
    code = print_republished(cli, answer);
    json_decref(answer);
    return code;
}

const struct gn_cli_command gn_cli_cmd_republish = {
    .name = "republish",
    .args = "",
    .summary = "publish this node's records again now",
    .help = "Stores this node's values, kv keys and file announcements on the closest nodes again. The node\n"
            "does this periodically, but it can be useful immediately after many nodes have left.\n\n"
            "Waits up to 60s (see --timeout) and prints the number of keys and copies. Exits with 1 if a key\n"
            "could not be stored on any node. The node retries such keys later.",
    .run = cmd_republish,
};
