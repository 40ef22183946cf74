/* cli/commands/streams/streams.c - the commands `expose`, `forward`, `streams` and `service`. */
#include "cli/commands/streams/streams.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/units.h"
#include "cli/commands/access/invite.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/reconnect.h"
#include "cli/commands/common/secret_output.h"
#include "cli/commands/node/config_edit.h"
#include "cli/term/table.h"
#include "node/gateway/messages.h"

#define REQUEST_TIMEOUT GN_SECONDS(10)
#define DEFAULT_TICKET "default"

bool gn_cli_stream_is_ticket(const char *peer)
{
    return strncmp(peer, GN_SPEC_TICKET_PREFIX, sizeof GN_SPEC_TICKET_PREFIX - 1) == 0;
}

int gn_cli_stream_peer(char out[GN_SPEC_TICKET_MAX], const char *peer, const char *service)
{
    char why[GN_SPEC_WHY_MAX];
    const bool is_file = strncmp(peer, GN_SPEC_FILE_PREFIX, sizeof GN_SPEC_FILE_PREFIX - 1) == 0;
    if (!is_file && strlen(peer) >= GN_SPEC_TICKET_MAX)
        return gn_cli_fail(GN_EXIT_USAGE, "the peer or ticket is too long: expected at most %u characters, got %zu",
                           GN_SPEC_TICKET_MAX - 1U, strlen(peer));
    if (!is_file)
        (void)snprintf(out, GN_SPEC_TICKET_MAX, "%s", peer);
    else if (gn_spec_read_ticket(out, why, peer + sizeof GN_SPEC_FILE_PREFIX - 1))
        return gn_cli_fail(GN_EXIT_USAGE, "%s", why);
    if (!*out)
        return gn_cli_fail(GN_EXIT_USAGE, "the peer is empty: expected a name, an id or a ticket");
    if (!service && !gn_cli_stream_is_ticket(out))
        return gn_cli_fail(GN_EXIT_USAGE, "missing service name: expected PEER SERVICE, or a ticket");
    return GN_EXIT_DONE;
}

/* Returns the field "peer_name" of the JSON object if it is set, and the peer's id otherwise. */
static const char *peer_label(const json_t *object)
{
    return gn_cli_text(object, *gn_cli_text(object, "peer_name") ? "peer_name" : "peer");
}

/* ---- Tickets ---- */

static void access_target(struct gn_rpc_target *target, const char *service, const char *collection)
{
    gn_rpc_target_init(target, "/v1/services/");
    gn_rpc_target_segment(target, gn_slice_str(service));
    gn_rpc_target_raw(target, collection);
}

static int parse_ttl(const struct gn_cli *cli, json_int_t *seconds)
{
    return gn_cli_read_lifetime(cli, seconds, gn_cli_value(cli, "expires") ? "expires" : "ttl");
}

static int print_ticket(struct gn_cli *cli, FILE *out, const char *service, const char *name)
{
    struct gn_rpc_target target;
    json_t *response = NULL;
    json_int_t ttl = 0;
    if (parse_ttl(cli, &ttl))
        return GN_EXIT_USAGE;
    json_t *body = json_pack("{s:s, s:I, s:b}", "name", name, "ttl_s", ttl, "once", gn_cli_value(cli, "once") != NULL);
    access_target(&target, service, "/tickets");
    const int code =
        gn_cli_post(cli, &(struct gn_rpc_request){.target = target.text}, REQUEST_TIMEOUT, body, &response);
    if (!code)
        gn_cli_protect_secret_output(out);
    if (!code && cli->json && out == stdout)
        gn_cli_print_json(response);
    else if (!code)
        (void)fprintf(out, "%s\n", gn_cli_text(response, "ticket"));
    if (!code && !cli->json && json_is_integer(json_object_get(response, "expires"))) {
        char expiry[GN_CLI_EXPIRY_MAX];
        gn_cli_format_expiry(expiry, json_integer_value(json_object_get(response, "expires")));
        (void)fflush(out);
        gn_cli_say(cli, "The ticket is called '%s', and has %s", name, expiry);
    }
    json_decref(response);
    return code;
}

/* ---- expose and forward ---- */

struct session {
    struct gn_cli *cli;
    const char *target;
    json_t *body; /* With --ticket, the field "state" holds the access rules that the node has reported last. */
    bool exposes, was_ready;
    int code; /* The exit code of a failure that has already been reported. */
};

int gn_cli_stream_print_default_ticket(struct gn_cli *cli, FILE *out, const char *service)
{
    struct gn_rpc_client *events = cli->client;
    cli->client = NULL;
    const int code = print_ticket(cli, out, service, DEFAULT_TICKET);
    gn_rpc_client_free(cli->client);
    cli->client = events;
    return code;
}

static void print_event(const struct session *s, const char *type, const json_t *data)
{
    const char *service = gn_cli_text(data, "service"), *peer = peer_label(data);
    char local[GN_SPEC_TARGET_MAX];
    gn_cli_sanitize(local, sizeof local, gn_cli_text(data, "local"));
    if (strcmp(type, "ready") == 0 && s->exposes) {
        gn_cli_say(s->cli, "exposing %s as '%s'%s. Press Ctrl-C to stop", local, service,
                   gn_cli_value(s->cli, "anyone") ? " to every peer of the network" : "");
        if (gn_cli_value(s->cli, "ticket"))
            gn_cli_say(s->cli, "On the other machine, run \"ghostnet forward PORT 'TICKET'\" with a free local PORT");
        else
            gn_cli_say(
                s->cli,
                "On the other device, run 'ghostnet forward PORT DEVICE %s' with a free local PORT. DEVICE is this "
                "machine's name there. To make the service permanent, see 'ghostnet help expose'",
                service);
    } else if (strcmp(type, "ready") == 0) {
        const bool loopback = strncmp(local, "127.", 4) == 0 || strncmp(local, "[::1]", 5) == 0;
        (void)puts(local);
        gn_cli_say(s->cli, "forwarding %s to '%s' of %s%s. Press Ctrl-C to stop", local, service, peer,
                   loopback ? "" : ", for every machine that can reach this port");
        if (strcmp(service, "ssh") == 0 && strncmp(local, "127.0.0.1:", 10) == 0)
            gn_cli_say(s->cli, "In another terminal, run 'ssh -p %s USER@127.0.0.1'", local + 10);
    } else if (*gn_cli_text(data, "detail")) {
        gn_cli_say(s->cli, "%s: %s", peer, gn_cli_text(data, "detail"));
    } else if (s->cli->verbose && *peer) {
        gn_cli_say(s->cli, "%s: stream %s", peer, type);
    }
}

/* The service can be resumed only with its latest state, because an older one may lack a revocation. */
static void remember_state(struct session *s, const char *type, const json_t *data)
{
    if (strcmp(type, "state") == 0)
        s->cli->outlives_node = json_object_set(s->body, "state", json_object_get(data, "detail")) == 0;
    else if (strcmp(type, "dropped") == 0)
        s->cli->outlives_node = false;
}

static enum gn_err on_event(void *data, struct gn_slice line)
{
    struct session *s = data;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    if (!event)
        return GN_E_MALFORMED;
    const char *type = gn_cli_text(event, "type");
    const bool is_ready = strcmp(type, "ready") == 0;
    const bool is_shown = is_ready ? !s->was_ready : strcmp(type, "state") != 0;
    remember_state(s, type, json_object_get(event, "data"));
    if (is_ready && !s->was_ready && s->exposes && gn_cli_value(s->cli, "ticket"))
        s->code = gn_cli_stream_print_default_ticket(s->cli, stdout, s->cli->args[0]);
    s->was_ready |= is_ready;
    if (!s->code && is_shown && s->cli->json)
        gn_cli_print_json(event);
    else if (!s->code && is_shown)
        print_event(s, type, json_object_get(event, "data"));
    json_decref(event);
    s->cli->stream_complete = s->code != GN_EXIT_DONE;
    return s->code ? GN_E_CANCELLED : gn_cli_end_line(s->cli);
}

static int request_session(void *data)
{
    struct session *s = data;
    struct gn_cli *cli = s->cli;
    const int code = gn_cli_post(cli, &(struct gn_rpc_request){.target = s->target, .on_line = on_event, .data = s}, 0,
                                 json_incref(s->body), NULL);
    if (s->code || code || cli->write_error)
        return s->code ? s->code : code;
    return cli->outlives_node ? GN_CLI_NODE_STOPPED
                              : gn_cli_fail(GN_EXIT_FAILED, "%s: the node has stopped", cli->command->name);
}

/* Sends `body` in a POST request, and prints the events of the response until the user presses Ctrl-C. A service whose
 * state is known continues after a restart of the node. Takes ownership of `body`. */
static int run_session(struct gn_cli *cli, const char *target, json_t *body, bool exposes)
{
    struct session s = {.cli = cli, .target = target, .body = body, .exposes = exposes};
    const int code = gn_cli_reconnect(cli, request_session, &s);
    json_decref(body);
    return code;
}

int gn_cli_stream_service(const struct gn_cli *cli, json_t **body, const char *name)
{
    const bool tickets = gn_cli_value(cli, "ticket") != NULL, anyone = gn_cli_value(cli, "anyone") != NULL;
    json_int_t ttl = 0;
    if (!tickets && !anyone && !gn_cli_value(cli, "allow"))
        return gn_cli_fail(GN_EXIT_USAGE, "the service would admit nobody: expected --allow DEVICE with a name from "
                                          "'ghostnet pair'. For other callers, see 'ghostnet help expose'");
    if (!tickets && gn_cli_value(cli, "ttl"))
        return gn_cli_fail(GN_EXIT_USAGE, "--ttl is the lifetime of a ticket, so it requires --ticket");
    if (parse_ttl(cli, &ttl))
        return GN_EXIT_USAGE;
    json_t *allow = json_array();
    for (size_t i = 0; i < cli->given_len; i++)
        if (strcmp(cli->given[i].option->name, "allow") == 0 &&
            json_array_append_new(allow, json_string(cli->given[i].value)) != 0) {
            json_decref(allow);
            return gn_cli_fail(GN_EXIT_USAGE, "invalid --allow: expected a peer's name or its complete id");
        }
    *body = json_pack("{s:o, s:s, s:b, s:b}", "allow", allow, "name", name, "tickets", tickets, "anyone", anyone);
    return *body ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_USAGE, "invalid service name: expected UTF-8 text");
}

static int cmd_expose(struct gn_cli *cli)
{
    char target[PATH_MAX + 5] = "unix:";
    json_t *body = NULL;
    int code = gn_cli_stream_service(cli, &body, cli->args[0]);
    if (strncmp(cli->args[1], "unix:", 5) != 0)
        (void)snprintf(target, sizeof target, "%s", cli->args[1]);
    else if (!code)
        code = gn_cli_absolute(target + 5, cli->args[1] + 5);
    if (!code && json_object_set_new(body, "target", json_string(target)) != 0)
        code = gn_cli_fail(GN_EXIT_USAGE, "invalid target: expected UTF-8 text");
    if (!code)
        return run_session(cli, gn_cli_value(cli, "ticket") ? "/v1/services?resumable=1" : "/v1/services", body, true);
    json_decref(body);
    return code;
}

static const struct gn_cli_option expose_options[] = {
    {"allow", 0, "PEER", "allow the peer with this name or complete id to connect (repeatable)"},
    {"ticket", 0, NULL, "print a secret ticket that ends with this command, and allow any peer with a valid ticket"},
    {"ttl", 0, "TIME", "make the printed ticket expire after this time"},
    {"anyone", 0, NULL, "allow every peer in the network to connect"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_expose = {
    .name = "expose",
    .args = "NAME TARGET",
    .summary = "offer a local TCP or Unix socket to chosen peers",
    .help = "Offers TARGET as the service NAME until you press Ctrl-C. TARGET is PORT, HOST:PORT or\n"
            "unix:PATH. Peers connect with 'ghostnet forward' or 'ghostnet pipe'. To make a service permanent,\n"
            "run: ghostnet config set expose.service 'NAME TARGET allow=PEER'\n\n"
            "No peer can connect unless you pass --allow, --ticket or --anyone. The target sees every caller as a\n"
            "local connection from the node, so do not expose a program that trusts local connections to peers\n"
            "that you do not trust. The node's own API cannot be exposed.\n\n"
            "With --ticket, the command waits for a restart of the node, and its ticket 'default' stays valid.\n"
            "For a ticket that outlasts the command, run 'ghostnet service invite NAME --name GUEST'.",
    .options = expose_options,
    .args_min = 2,
    .args_max = 2,
    .run = cmd_expose,
};

static int cmd_forward(struct gn_cli *cli)
{
    char peer[GN_SPEC_TICKET_MAX];
    const char *service = cli->args_len > 2 ? cli->args[2] : NULL;
    const int code = gn_cli_stream_peer(peer, cli->args[1], service);
    if (code)
        return code;
    return run_session(
        cli, "/v1/forwards",
        json_pack("{s:s, s:s, s:s}", "listen", cli->args[0], "peer", peer, "service", service ? service : ""), false);
}

const struct gn_cli_command gn_cli_cmd_forward = {
    .name = "forward",
    .args = "PORT PEER [SERVICE]",
    .summary = "forward a local TCP port to a peer's service",
    .help = "Listens on 127.0.0.1:PORT until you press Ctrl-C, and connects each client to the service of PEER.\n"
            "Prints the listening address. Port 0 picks a free port, and HOST:PORT listens on another address.\n"
            "Everyone who can connect to the port uses this node's access to the service.\n\n"
            "PEER is a name, a complete id or ID@HOST:PORT. A ticket, or file:PATH for a file that contains one,\n"
            "replaces both PEER and SERVICE. To make a forward permanent, run:\n"
            "ghostnet config set forward.port 'PORT PEER SERVICE'",
    .args_min = 2,
    .args_max = 3,
    .run = cmd_forward,
};

/* ---- streams ---- */

static const char *permanence(const json_t *item)
{
    return json_is_true(json_object_get(item, "permanent")) ? " (permanent)" : "";
}

static void print_service(struct gn_cli *cli, const json_t *service)
{
    char target[GN_SPEC_TARGET_MAX];
    json_t *peer = NULL;
    size_t i = 0;
    gn_cli_sanitize(target, sizeof target, gn_cli_text(service, "target"));
    (void)printf("service  %s -> %s%s\n", gn_cli_text(service, "name"), *target ? target : "a program",
                 permanence(service));
    json_array_foreach(json_object_get(service, "allow"), i, peer)
    {
        (void)printf("         allows %s\n", gn_cli_label(cli, stdout, json_string_value(peer), NULL).text);
    }
    if (json_is_true(json_object_get(service, "tickets")))
        (void)puts("         allows any peer with a valid ticket");
    if (json_is_true(json_object_get(service, "anyone")))
        (void)puts("         allows anyone");
    else if (i == 0 && !json_is_true(json_object_get(service, "tickets")))
        (void)puts("         allows nobody");
}

static void print_issued([[maybe_unused]] struct gn_cli *cli, const json_t *ticket)
{
    char expiry[GN_CLI_EXPIRY_MAX] = "never expires";
    if (json_is_integer(json_object_get(ticket, "expires")))
        gn_cli_format_expiry(expiry, json_integer_value(json_object_get(ticket, "expires")));
    else if (json_is_true(json_object_get(ticket, "single_use")))
        (void)snprintf(expiry, sizeof expiry, "ends with its command");
    (void)printf("ticket   %s for %s, %s\n", gn_cli_text(ticket, "name"), gn_cli_text(ticket, "service"), expiry);
}

static struct gn_cli_label listed_peer(struct gn_cli *cli, const json_t *item)
{
    return gn_cli_label(cli, stdout, cli->verbose && gn_listing_width() ? gn_cli_text(item, "peer") : peer_label(item),
                        gn_cli_text(item, "peer_name"));
}

static void print_forward(struct gn_cli *cli, const json_t *forward)
{
    (void)printf("forward  %s -> %s of %s%s\n", gn_cli_text(forward, "listen"), gn_cli_text(forward, "service"),
                 listed_peer(cli, forward).text, permanence(forward));
}

static void print_stream(struct gn_cli *cli, const json_t *stream)
{
    char sent[GN_UNITS_TEXT_MAX], received[GN_UNITS_TEXT_MAX], age[GN_UNITS_TEXT_MAX];
    gn_units_show_size(sent, (uint64_t)gn_cli_number(stream, "sent"));
    gn_units_show_size(received, (uint64_t)gn_cli_number(stream, "received"));
    gn_units_show_duration(age, (gn_time_us)(gn_cli_number(stream, "age_ms") * 1000));
    (void)printf("stream   %s %s %s, %s, %s sent, %s received, open for %s\n", gn_cli_text(stream, "service"),
                 json_is_true(json_object_get(stream, "inbound")) ? "called by" : "of", listed_peer(cli, stream).text,
                 gn_cli_text(stream, "path"), sent, received, age);
}

static size_t print_each(struct gn_cli *cli, const json_t *response, const char *field,
                         void (*print)(struct gn_cli *cli, const json_t *item))
{
    const json_t *items = json_object_get(response, field);
    for (size_t i = 0; i < json_array_size(items); i++)
        print(cli, json_array_get(items, i));
    return json_array_size(items);
}

static int list_streams(struct gn_cli *cli)
{
    json_t *response = NULL;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/streams"},
                                    REQUEST_TIMEOUT, NULL, &response);
    if (!code && cli->json) {
        gn_cli_print_json(response);
    } else if (!code) {
        size_t len = print_each(cli, response, "services", print_service);
        len += print_each(cli, response, "tickets", print_issued);
        len += print_each(cli, response, "forwards", print_forward);
        len += print_each(cli, response, "streams", print_stream);
        if (len == 0)
            gn_cli_say(cli, "this node has no services, forwards or streams. See 'ghostnet help expose'");
    }
    json_decref(response);
    return code;
}

static void report_revocation(struct gn_cli *cli, const char *kind)
{
    json_t *response = NULL, *ticket = NULL;
    size_t i = 0;
    gn_cli_say(
        cli,
        "revoked the %s %s for the service '%s', and ended the streams that depended on it. To see who still has "
        "access, run 'ghostnet service members %s'",
        kind, cli->args[1], cli->args[0], cli->args[0]);
    (void)gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/streams"}, REQUEST_TIMEOUT, NULL,
                         &response);
    json_array_foreach(json_object_get(response, "tickets"), i, ticket)
    {
        if (strcmp(gn_cli_text(ticket, "service"), cli->args[0]) == 0)
            gn_cli_say(cli, "the ticket %s is still valid", gn_cli_text(ticket, "name"));
    }
    json_decref(response);
}

static int revoke_access(struct gn_cli *cli, const char *collection)
{
    struct gn_rpc_target target;
    access_target(&target, cli->args[0], collection);
    gn_rpc_target_segment(&target, gn_slice_str(cli->args[1]));
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target.text},
                                    REQUEST_TIMEOUT, NULL, NULL);
    if (!code)
        report_revocation(cli, strcmp(collection, "/peers/") == 0 ? "peer" : "ticket");
    return code;
}

static int cmd_streams(struct gn_cli *cli)
{
    const bool invite = gn_cli_value(cli, "invite") != NULL, peer = gn_cli_value(cli, "revoke") != NULL;
    const int actions = invite + peer + (gn_cli_value(cli, "revoke-ticket") != NULL);
    if (actions > 1 || cli->args_len != 2 * actions || (actions > 0 && (!*cli->args[0] || !*cli->args[1])))
        return gn_cli_fail(GN_EXIT_USAGE, "expected no arguments, --invite SERVICE NAME, --revoke SERVICE PEER or "
                                          "--revoke-ticket SERVICE NAME");
    if (!invite && gn_cli_value(cli, "ttl"))
        return gn_cli_fail(GN_EXIT_USAGE, "--ttl is the lifetime of a ticket, so it requires --invite");
    if (actions == 0)
        return list_streams(cli);
    return invite ? print_ticket(cli, stdout, cli->args[0], cli->args[1])
                  : revoke_access(cli, peer ? "/peers/" : "/tickets/");
}

static const struct gn_cli_option streams_options[] = {
    {"invite", 0, NULL, "the same as 'ghostnet service invite SERVICE --name NAME'"},
    {"ttl", 0, "TIME", "with --invite, make the ticket expire after this time"},
    {"revoke", 0, NULL, "like 'ghostnet service revoke SERVICE NAME', but only for a peer"},
    {"revoke-ticket", 0, NULL, "like 'ghostnet service revoke SERVICE NAME', but only for a ticket"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_streams = {
    .name = "streams",
    .args = "[SERVICE NAME]",
    .summary = "list services, forwards and open streams",
    .help = "Lists this node's services, tickets and forwards, and each open stream with its peer, path and\n"
            "traffic. To create tickets and revoke access, see 'ghostnet help service'.",
    .options = streams_options,
    .args_max = 2,
    .run = cmd_streams,
};

/* ---- service ---- */

/* Replaces `name` with a random name if the service already has a ticket called `name`. */
static int avoid_taken_name(struct gn_cli *cli, char name[GN_SERVICE_NAME_MAX + 1])
{
    json_t *response = NULL, *ticket = NULL;
    size_t i = 0;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/streams"},
                                    REQUEST_TIMEOUT, NULL, &response);
    json_array_foreach(json_object_get(response, "tickets"), i, ticket)
    {
        if (strcmp(gn_cli_text(ticket, "service"), cli->args[0]) == 0 && strcmp(gn_cli_text(ticket, "name"), name) == 0)
            (void)snprintf(name, GN_SERVICE_NAME_MAX + 1, "guest-%08x", (unsigned)randombytes_random());
    }
    json_decref(response);
    return code;
}

static int cmd_service_invite(struct gn_cli *cli)
{
    char chosen[GN_SERVICE_NAME_MAX + 1] = DEFAULT_TICKET;
    const char *name = gn_cli_value(cli, "name");
    json_int_t ttl = 0;
    int code = parse_ttl(cli, &ttl);
    if (!code && !name && ttl > 0)
        code = avoid_taken_name(cli, chosen);
    if (!code)
        code = print_ticket(cli, stdout, cli->args[0], name ? name : chosen);
    if (!code && strcmp(chosen, DEFAULT_TICKET) != 0)
        gn_cli_warn("this is the separate ticket %s, and the earlier ticket is unchanged. To renew the earlier ticket, "
                    "pass --name " DEFAULT_TICKET,
                    chosen);
    if (!code && !cli->json && fflush(stdout) == 0)
        gn_cli_say(cli, "%s this ticket can connect to the service. On the other machine, run \"ghostnet %s 'TICKET'\"",
                   gn_cli_value(cli, "once") ? "Only the first device that uses" : "Anyone who has",
                   strcmp(cli->args[0], GN_GATEWAY_SERVICE) == 0 ? "send --web PATH --via" : "forward PORT");
    return code;
}

static const struct gn_cli_option service_invite_options[] = {
    {"name", 0, "NAME", "a name by which the ticket can be revoked (default: default)"},
    {"expires", 0, "TIME", "make the ticket expire after this time, which also ends its streams"},
    {"once", 0, NULL, "admit only the first device that uses the ticket"},
    {"ttl", 0, "TIME", "the same as --expires"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_service_invite = {
    .name = "service invite",
    .args = "SERVICE",
    .summary = "print a ticket for using a service",
    .help = "Prints a ticket for 'ghostnet forward' or 'ghostnet pipe'. The service must be exposed with --ticket.\n"
            "Anyone who has the ticket can connect to the service. The same name gives the same ticket, which\n"
            "stays valid across restarts until it expires or is revoked. Without --name, --expires always\n"
            "creates a separate ticket. The ticket 'default' of 'ghostnet expose' ends with that command.",
    .options = service_invite_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_service_invite,
};

enum exposure { NOT_EXPOSED, EXPOSED_BY_COMMAND, EXPOSED_BY_FILE };

static void add_member(json_t *members, const char *kind, const char *name, json_t *expires)
{
    (void)json_array_append_new(members, json_pack("{s:s,s:s,s:O?}", "kind", kind, "name", name, "expires", expires));
}

/* Sets *members to the allowed peers and the tickets of the service in the first argument, and returns an exit code.
 * The caller releases *members. */
static int request_members(struct gn_cli *cli, json_t **members, enum exposure *exposure)
{
    json_t *response = NULL, *item = NULL;
    size_t i = 0;
    *exposure = NOT_EXPOSED;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/streams"}, REQUEST_TIMEOUT,
                              NULL, &response);
    *members = json_array();
    json_array_foreach(json_object_get(response, "services"), i, item)
    {
        const json_t *allow = json_object_get(item, "allow");
        if (strcmp(gn_cli_text(item, "name"), cli->args[0]) != 0)
            continue;
        *exposure = json_is_true(json_object_get(item, "permanent")) ? EXPOSED_BY_FILE : EXPOSED_BY_COMMAND;
        for (size_t k = 0; k < json_array_size(allow); k++)
            add_member(*members, "peer", json_string_value(json_array_get(allow, k)), NULL);
        if (json_is_true(json_object_get(item, "anyone")))
            add_member(*members, "anyone", "", NULL);
    }
    json_array_foreach(json_object_get(response, "tickets"), i, item)
    {
        if (strcmp(gn_cli_text(item, "service"), cli->args[0]) == 0)
            add_member(*members, "ticket", gn_cli_text(item, "name"), json_object_get(item, "expires"));
    }
    json_decref(response);
    if (!code && *exposure == NOT_EXPOSED && json_array_size(*members) == 0)
        code = gn_cli_fail(GN_EXIT_NOT_FOUND, "this node has no service '%.60s'. See 'ghostnet streams'", cli->args[0]);
    return code;
}

/* Returns the local name of the peer `id` from a response of GET /v1/names, or `id` itself. */
static const char *peer_name_or_id(const json_t *names, const char *id)
{
    const json_t *list = json_object_get(names, "names");
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(gn_cli_text(json_array_get(list, i), "id"), id) == 0)
            return gn_cli_text(json_array_get(list, i), "name");
    return id;
}

static int cmd_service_members(struct gn_cli *cli)
{
    json_t *members = NULL, *member = NULL, *names = NULL;
    size_t i = 0;
    enum exposure exposure;
    int code = request_members(cli, &members, &exposure);
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/names"}, REQUEST_TIMEOUT,
                              NULL, &names);
    json_array_foreach(members, i, member)
    {
        char expiry[GN_CLI_EXPIRY_MAX] = "";
        const char *name = peer_name_or_id(names, gn_cli_text(member, "name"));
        if (json_is_integer(json_object_get(member, "expires")))
            gn_cli_format_expiry(expiry, json_integer_value(json_object_get(member, "expires")));
        if (cli->json)
            gn_cli_print_json(member);
        else
            (void)printf("%s%s%s%s%s\n", name, *name ? "  " : "", gn_cli_text(member, "kind"), *expiry ? ", " : "",
                         expiry);
    }
    if (!code && i == 0)
        gn_cli_say(cli, "the service has no members");
    json_decref(names);
    json_decref(members);
    return code;
}

const struct gn_cli_command gn_cli_cmd_service_members = {
    .name = "service members",
    .args = "SERVICE",
    .summary = "list the peers and tickets that may use a service",
    .help = "Prints each allowed peer and each ticket of SERVICE, or 'anyone' for a service that admits every peer.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_service_members,
};

static bool has_member(const json_t *members, const char *kind, const char *name)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (strcmp(gn_cli_text(member, "kind"), kind) == 0 && strcmp(gn_cli_text(member, "name"), name) == 0)
            return true;
    }
    return false;
}

/* Returns true, and writes the id, if exactly one allowed peer has the eight characters that `streams` shows. */
static bool find_listed_peer(char id[GN_ID_TEXT_LEN + 1], const json_t *members, const char *text)
{
    const char *found = "";
    size_t matches = 0;
    for (size_t i = 0; strlen(text) == 8U && i < json_array_size(members); i++) {
        const char *member = gn_cli_text(json_array_get(members, i), "name");
        if (strlen(member) == GN_ID_TEXT_LEN && strncmp(member, text, 8U) == 0 && matches++ == 0)
            found = member;
    }
    (void)snprintf(id, GN_ID_TEXT_LEN + 1, "%s", matches == 1 ? found : "");
    return matches == 1;
}

/* A ticket and a peer can have the same name. Both are then revoked, because the user means that person. */
static int cmd_service_revoke(struct gn_cli *cli)
{
    char id[GN_ID_TEXT_LEN + 1] = "";
    json_t *members = NULL;
    const char *name = cli->args[1];
    enum exposure exposure;
    int code = request_members(cli, &members, &exposure);
    if (!code && gn_cli_read_id(id, name) != GN_OK) {
        code = gn_cli_find_name(cli, id, gn_slice_str(name), "peer");
        code = code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
    }
    if (!code && !*id && !has_member(members, "ticket", name) && find_listed_peer(id, members, name))
        cli->args[1] = id;
    const bool is_ticket = has_member(members, "ticket", name), is_open = has_member(members, "anyone", "");
    const bool is_peer = has_member(members, "peer", id) || has_member(members, "peer", name);
    json_decref(members);
    if (!code && is_open)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "the service '%s' admits every peer. Expose it with --allow or --ticket instead",
                           cli->args[0]);
    if (!code && !is_ticket && !is_peer)
        return gn_cli_fail(GN_EXIT_NOT_FOUND, "the service has no member '%.60s'. See 'ghostnet service members %s'",
                           name, cli->args[0]);
    if (!code && is_ticket)
        code = revoke_access(cli, "/tickets/");
    if (code || !is_peer || exposure != EXPOSED_BY_FILE)
        return code || !is_peer ? code : revoke_access(cli, "/peers/");
    code = gn_cli_config_remove_allowed(cli, cli->args[0], id);
    if (!code)
        report_revocation(cli, "peer");
    return code;
}

const struct gn_cli_command gn_cli_cmd_service_revoke = {
    .name = "service revoke",
    .args = "SERVICE MEMBER",
    .summary = "end the access of a peer or a ticket to a service",
    .help = "MEMBER is an allowed peer or the name of a ticket, from 'ghostnet service members'. The streams that\n"
            "depended on that access end. A revoked peer can still connect if it holds a valid ticket.\n"
            "For a permanent service, the peer is removed from config.ini.",
    .args_min = 2,
    .args_max = 2,
    .run = cmd_service_revoke,
};

static int cmd_service_leave(struct gn_cli *cli)
{
    json_t *members = NULL;
    enum exposure exposure;
    int code = request_members(cli, &members, &exposure);
    json_decref(members);
    if (!code && exposure == EXPOSED_BY_COMMAND)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "a running program offers the service '%s'. Stop that program, such as 'ghostnet expose'",
                           cli->args[0]);
    if (!code)
        code = gn_cli_config_remove_service(cli, cli->args[0]);
    if (!code)
        gn_cli_say(cli, "this node no longer offers the service '%s'", cli->args[0]);
    return code;
}

const struct gn_cli_command gn_cli_cmd_service_leave = {
    .name = "service leave",
    .args = "SERVICE",
    .summary = "stop offering a permanent service",
    .help = "Removes SERVICE from config.ini, and ends its streams. Its tickets would work again for a later service\n"
            "with the same name, unless you revoke them. A service of 'ghostnet expose' ends with that command.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_service_leave,
};
