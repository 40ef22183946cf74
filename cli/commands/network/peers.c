/* cli/commands/network/peers.c - the command `peers`, which lists the node's known peers. */
#include <stdio.h>
#include <string.h>

#include "base/units.h"
#include "cli/commands/common/names.h"
#include "cli/term/table.h"

/* Prints a peer as JSON, or in the stable format that scripts read. */
static void print_peer(const struct gn_cli *cli, const json_t *peer)
{
    const json_t *rtt = json_object_get(peer, "rtt_ms");
    if (cli->json) {
        gn_cli_print_json(peer);
        return;
    }
    (void)printf("%s@%-21s %-12s", gn_cli_text(peer, "id"), gn_cli_text(peer, "address"), gn_cli_text(peer, "state"));
    if (json_is_number(rtt))
        (void)printf(" %8.2f ms", json_number_value(rtt));
    (void)printf("%s%s%s%s\n", json_is_true(json_object_get(peer, "connected")) ? "  connected" : "",
                 strcmp(gn_cli_text(peer, "path"), "relayed") == 0 ? "  relayed" : "",
                 *gn_cli_text(peer, "name") ? "  name=" : "", gn_cli_text(peer, "name"));
}

static void list_peer(struct gn_listing *l, const json_t *peer, bool named)
{
    char rtt[32] = "-", heard[GN_UNITS_TEXT_MAX + 8U] = "never", ago[GN_UNITS_TEXT_MAX];
    char path[GN_UNITS_TEXT_MAX + 16U] = "";
    const json_t *for_ms = json_object_get(peer, "path_ms");
    const json_t *ms = json_object_get(peer, "rtt_ms"), *seen = json_object_get(peer, "seen_ago_ms");
    if (json_is_number(ms))
        (void)snprintf(rtt, sizeof rtt, "%.2f ms", json_number_value(ms));
    if (json_is_number(seen)) {
        gn_units_show_duration(ago, (gn_time_us)(json_number_value(seen) * 1000.0));
        (void)snprintf(heard, sizeof heard, "%s ago", ago);
    }
    if (json_is_number(for_ms)) {
        gn_units_show_duration(ago, (gn_time_us)(json_number_value(for_ms) * 1000.0));
        (void)snprintf(path, sizeof path, "%.8s for %s", gn_cli_text(peer, "path"), ago);
    }
    const char *const cells[] = {gn_cli_text(peer, "name"),
                                 gn_cli_text(peer, "id"),
                                 gn_cli_text(peer, "address"),
                                 gn_cli_text(peer, "state"),
                                 rtt,
                                 heard,
                                 path};
    gn_listing_add(l, cells + !named);
}

static int list_peers(struct gn_cli *cli)
{
    static const struct gn_listing_column columns[] = {{.title = "name"},
                                                       {.title = "peer", .id = true, .drop = 3},
                                                       {.title = "address"},
                                                       {.title = "state"},
                                                       {.title = "round trip", .right = true},
                                                       {.title = "last seen", .right = true, .drop = 1},
                                                       {.title = "connection", .drop = 2},
                                                       {0}};
    const size_t width = cli->json ? 0 : gn_listing_width();
    struct gn_listing listing;
    json_t *answer = NULL, *peer = NULL;
    size_t i = 0;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/peers"}, GN_SECONDS(5),
                              NULL, &answer);
    if (code)
        return code;
    json_t *peers = json_object_get(answer, "peers");
    if (!cli->json && json_array_size(peers) == 0)
        gn_cli_say(cli, "no peers are known yet. Run 'ghostnet doctor' to find out why");
    const bool named = gn_cli_any_named(peers);
    gn_listing_init(&listing, columns + !named);
    json_array_foreach(peers, i, peer)
    {
        if (width)
            list_peer(&listing, peer, named);
        else
            print_peer(cli, peer);
    }
    gn_listing_print(&listing, stdout, width);
    gn_listing_fini(&listing);
    json_decref(answer);
    return GN_EXIT_DONE;
}

struct peer_follower {
    struct gn_cli *cli;
    json_t *present; /* The keys are the ids of the peers that have joined. */
};

/* A routing table keeps a silent peer until it has a replacement, so silence counts as leaving. */
static enum gn_err print_presence(struct peer_follower *f, json_t *peer, bool is_listed)
{
    const char *id = gn_cli_text(peer, "id");
    const bool is_present = is_listed && strcmp(gn_cli_text(peer, "state"), "silent") != 0;
    const char *kind = is_present ? "joined" : "left";
    if (is_present == (json_object_get(f->present, id) != NULL))
        return GN_OK;
    json_auto_t *event = json_pack("{s:s,s:O}", "kind", kind, "peer", peer);
    if (!event || (is_present ? json_object_set_new(f->present, id, json_true()) : json_object_del(f->present, id)))
        return GN_E_NO_MEMORY;
    if (f->cli->json)
        gn_cli_print_json(event);
    else
        (void)printf("%s %s@%s\n", kind, id, gn_cli_text(peer, "address"));
    return gn_cli_end_line(f->cli);
}

static enum gn_err on_peer_line(void *data, struct gn_slice line)
{
    struct peer_follower *f = data;
    json_auto_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    const char *type = gn_cli_text(event, "type");
    if (strncmp(type, "peer.", 5) == 0)
        return print_presence(f, json_object_get(event, "data"), strcmp(type, "peer.removed") != 0);
    if (strcmp(type, "dropped") == 0)
        gn_cli_say(f->cli, "events were lost because the output was read too slowly");
    return event ? GN_OK : GN_E_MALFORMED;
}

static int follow_peers(struct gn_cli *cli)
{
    json_auto_t *present = json_object();
    struct peer_follower follower = {.cli = cli, .present = present};
    const struct gn_http_header accept = gn_http_header_of("accept", "application/x-ndjson");
    struct gn_rpc_request request = {.method = "GET",
                                     .target = "/v1/events?peers=1",
                                     .headers = &accept,
                                     .headers_len = 1,
                                     .on_line = on_peer_line,
                                     .data = &follower};
    return gn_cli_listen(cli, &request);
}

static int name_peer(struct gn_cli *cli, const char *name, char *peer)
{
    char id[GN_ID_TEXT_LEN + 1];
    peer[strcspn(peer, "@")] = '\0'; /* Accept the output of `ghostnet id`. */
    /* An id prefix is not accepted, because an attacker can create an id with a given prefix. */
    const int code = gn_cli_require_id_or_name(cli, id, peer, "peer id");
    return code ? code : gn_cli_set_name(cli, name, id, "peer");
}

static int cmd_peers(struct gn_cli *cli)
{
    if (cli->args_len == 0)
        return gn_cli_value(cli, "follow") ? follow_peers(cli) : list_peers(cli);
    if (cli->args_len == 3 && strcmp(cli->args[0], "name") == 0)
        return name_peer(cli, cli->args[1], cli->args[2]);
    if (cli->args_len == 2 && strcmp(cli->args[0], "unname") == 0)
        return gn_cli_remove_name(cli, cli->args[1], "peer");
    if (cli->args_len == 1 && strcmp(cli->args[0], "names") == 0)
        return gn_cli_list_names(cli, "peer");
    return gn_cli_fail(
        GN_EXIT_USAGE,
        "peers: unexpected argument '%.40s': expected 'name NAME ID', 'unname NAME', 'names' or no argument",
        cli->args[0]);
}

static const struct gn_cli_option peers_options[] = {
    {"follow", 'f', NULL, "print the current peers, and then each peer that joins or leaves"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_peers = {
    .name = "peers",
    .args = "[ACTION [ARG...]]",
    .summary = "list known peers, or give a peer a name",
    .help = "Prints the peers in the routing table and all other connected peers, with address, state,\n"
            "round-trip time, and whether the connection is direct or relayed. The states are:\n"
            "  good           the peer has responded recently\n"
            "  questionable   the peer has not been heard from recently\n"
            "  silent         the peer did not respond to the last request\n"
            "  spare          the peer is a candidate to replace a failed entry of the routing table\n\n"
            "A local name can be used in place of a peer's id. Only this node knows the name. The actions are:\n"
            "  name NAME ID   give the peer with this id a name\n"
            "  unname NAME    remove a name\n"
            "  names          list the names of all peers, including peers that are offline",
    .options = peers_options,
    .args_max = 3,
    .run = cmd_peers,
};
