/* cli/commands/network/connect.c - the command `connect`, which connects to a peer and explains the path. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/addr.h"
#include "base/units.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/ticket.h"
#include "overlay/files/link.h"

/* The command's default timeout. It exceeds the node's own connection timeout of 25 s. */
#define CONNECT_TIMEOUT GN_SECONDS(30)

struct connect_state {
    struct gn_cli *cli;
    json_t *result;
    bool steps_printed; /* True once the command has started to print the table of connection steps. */
};

static void print_step(struct connect_state *r, const json_t *step)
{
    const char *relay = gn_cli_text(step, "relay"), *address = gn_cli_text(step, "address");
    const char *why = gn_cli_text(step, "why");
    char address_text[96] = "";
    if (*relay)
        (void)snprintf(address_text, sizeof address_text, "relay %.8s %s", relay, address);
    else
        (void)snprintf(address_text, sizeof address_text, "%s", address);
    if (!r->steps_printed)
        (void)printf("%9s  %-36s  %s\n", "at ms", "address", "event");
    r->steps_printed = true;
    (void)printf("%9.1f  %-36s  %s%s%s\n", gn_cli_number(step, "at_ms"), *address_text ? address_text : "-",
                 gn_cli_text(step, "text"), *why ? ": " : "", why);
}

static enum gn_err on_line(void *data, struct gn_slice line)
{
    struct connect_state *r = data;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    json_t *step = json_object_get(event, "step"), *result = json_object_get(event, "result");
    if (step && r->cli->json)
        gn_cli_print_json(event);
    else if (step)
        print_step(r, step);
    if (result)
        r->result = json_incref(result);
    json_decref(event);
    return gn_cli_end_line(r->cli);
}

/* Prints the kind of a path that uses no relay. A tunnel carries all traffic except that of the LAN. */
static void print_unrelayed_path(struct gn_cli *cli, const char *address)
{
    json_t *node = NULL;
    struct gn_addr addr;
    cli->is_optional = true;
    if (gn_addr_parse(&addr, address, strlen(address)) == GN_OK && !gn_addr_is_private(&addr) &&
        !gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                        &node) &&
        *gn_cli_text(node, "tunnel"))
        (void)printf("through the tunnel %s at %s", gn_cli_text(node, "tunnel"), address);
    else
        (void)printf("directly at %s", address);
    cli->is_optional = false;
    json_decref(node);
}

static void print_connected(const struct connect_state *r)
{
    const json_t *relay = json_object_get(r->result, "relay"), *rtt = json_object_get(r->result, "rtt_ms");
    char round_trip[48] = "";
    if (r->cli->json) {
        gn_cli_print_json(r->result);
        return;
    }
    const struct gn_cli_label peer = gn_cli_label(r->cli, stdout, gn_cli_text(r->result, "id"), NULL);
    if (json_is_number(rtt))
        (void)snprintf(round_trip, sizeof round_trip, ", round trip %.2f ms", json_number_value(rtt));
    if (r->steps_printed)
        (void)printf("\n");
    if (json_is_object(relay)) {
        (void)printf("%s reached through relay %s@%s%s\n", peer.text,
                     gn_cli_label(r->cli, stdout, gn_cli_text(relay, "id"), NULL).text, gn_cli_text(relay, "address"),
                     round_trip);
        gn_cli_say(r->cli,
                   "no direct connection: %s\n"
                   "  -> %s",
                   gn_cli_text(r->result, "why"), gn_cli_text(r->result, "advice"));
        return;
    }
    (void)printf("%s reached ", peer.text);
    print_unrelayed_path(r->cli, gn_cli_text(r->result, "address"));
    (void)printf("%s\n", round_trip);
}

/* Expands *peer to a complete id if it is an id prefix. Addresses and links are left unchanged. */
static int resolve_peer(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char **peer)
{
    if (strpbrk(*peer, ":@"))
        return GN_EXIT_DONE;
    int code = gn_cli_resolve_id(cli, id, *peer, &gn_cli_peer_ids);
    *peer = id;
    return code;
}

static int cmd_connect(struct gn_cli *cli)
{
    char id[GN_ID_TEXT_LEN + 1], target[48] = "/v1/connect";
    char link[GN_FILE_LINK_MAX + 1U];
    const char *peer = gn_cli_trim(cli->args[0]);
    const bool explain = gn_cli_value(cli, "explain") != NULL;
    struct connect_state r = {.cli = cli};
    struct gn_file_link parsed;
    if (gn_cli_is_link(peer) && gn_file_link_parse(&parsed, peer, strlen(peer)) == GN_OK) {
        gn_file_link_print(link, &parsed);
        peer = link;
    }
    int code = resolve_peer(cli, id, &peer);
    if (code)
        return code;
    if (cli->timeout_us)
        (void)snprintf(target, sizeof target, "/v1/connect?timeout=%llu", gn_cli_whole_seconds(cli->timeout_us));
    json_t *request = json_pack("{s:s,s:b}", "peer", peer, "explain", explain);
    const struct gn_http_header accept = gn_http_header_of("accept", "application/x-ndjson");
    struct gn_rpc_request rpc_request = {.target = target};
    if (cli->timeout_us) /* Wait slightly longer than the node, so that its more precise error arrives first. */
        rpc_request.timeout_us = gn_time_add(cli->timeout_us, GN_SECONDS(3));
    if (explain) {
        rpc_request.headers = &accept;
        rpc_request.headers_len = 1;
        rpc_request.on_line = on_line;
        rpc_request.data = &r;
    }
    code = gn_cli_post(cli, &rpc_request, CONNECT_TIMEOUT, request, explain ? NULL : &r.result);
    if (!code && r.result)
        print_connected(&r);
    json_decref(r.result);
    return code;
}

static const struct gn_cli_option connect_options[] = {
    {"explain", 0, NULL, "print each address and relay that is tried, with the result"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_connect = {
    .name = "connect",
    .args = "PEER",
    .summary = "connect to a peer, directly or through a relay",
    .help = "Connects to a peer and prints the path that was used. For a relayed connection, it also explains\n"
            "why no direct path was found. PEER is an id, ID@HOST:PORT, HOST:PORT or a ghost: link.",
    .options = connect_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_connect,
};
