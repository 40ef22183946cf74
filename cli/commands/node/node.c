/* cli/commands/node/node.c - the commands `run`, `stop`, `status`, `id` and `dashboard`. */
#include <limits.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <string.h>
#include <unistd.h>

#include "base/addr.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/secret_output.h"
#include "cli/commands/kv/replicas.h"
#include "cli/commands/node/gateway.h"
#include "cli/commands/node/roots.h"
#include "cli/commands/node/run_save.h"
#include "cli/crash.h"
#include "cli/shared_peer.h"
#include "node/daemon/run.h"
#include "node/system/os_datadir.h"
#include "transport/seal/seal.h"

#define STOP_WAIT GN_SECONDS(60) /* An ephemeral node can need 55 s to deliver its data. */
#define STOP_POLL_US 20000U      /* The interval at which `stop` checks whether the node has exited. */

/* Returns the exit code of `run`. Errors that a restart cannot fix get their own codes, so that systemd does not
 * retry them (see packaging/systemd). Errors that may be temporary, such as a port in use or a full disk, give
 * GN_EXIT_FAILED. */
static int exit_of_run(enum gn_err err)
{
    static const struct {
        enum gn_err err;
        int code;
    } permanent[] = {
        {GN_OK, GN_EXIT_DONE},           {GN_E_INVALID, GN_EXIT_USAGE},      {GN_E_LIMIT, GN_EXIT_USAGE},
        {GN_E_REFUSED, GN_EXIT_REFUSED}, {GN_E_PERMISSION, GN_EXIT_REFUSED}, {GN_E_VERSION, GN_EXIT_REFUSED},
        {GN_E_CORRUPT, GN_EXIT_REFUSED},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(permanent); i++)
        if (permanent[i].err == err)
            return permanent[i].code;
    return GN_EXIT_FAILED;
}

struct start {
    struct gn_cli *cli;
    struct gn_config config;
    int save_code;
    int gate; /* The result of gn_cli_shared_peer_evict until the node has started, or -1. */
};

static void release_gate(struct start *s)
{
    if (s->gate >= 0)
        (void)close(s->gate);
    s->gate = -1;
}

static bool on_started(void *data)
{
    struct start *s = data;
    release_gate(s);
    if (gn_cli_value(s->cli, "save"))
        s->save_code = gn_cli_run_save(s->cli, &s->config);
    if (!s->save_code && isatty(STDERR_FILENO))
        gn_cli_say(s->cli,
                   "The node runs until Ctrl-C. In another terminal, try 'ghostnet status', or connect a second "
                   "machine with 'ghostnet pair'");
    return !s->save_code;
}

static int run_node(struct start *s, struct gn_daemon_restart *restart)
{
    const char *data_dir = s->cli->data_dir;
    s->gate = gn_cli_shared_peer_evict(s->cli);
    const enum gn_err err =
        gn_run(restart, &s->config, data_dir, &(struct gn_daemon_started){on_started, s, gn_cli_crash_unwatch});
    release_gate(s);
    if (err == GN_E_LOCKED && gn_cli_shared_peer_is_running(data_dir))
        return gn_cli_fail(exit_of_run(err),
                           "a Python program has started that node with shared=True. To make the program use the node "
                           "of 'ghostnet run', let it connect with Client(folder)");
    return exit_of_run(err);
}

static int cmd_run(struct gn_cli *cli)
{
    struct start s = {.cli = cli, .gate = -1};
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    int code = GN_EXIT_DONE;
    gn_cli_crash_watch(cli->data_dir, cli->argv);
    for (struct gn_daemon_restart restart = {.is_requested = true}; restart.is_requested && !code;) {
        code = gn_cli_load_config(cli, &s.config);
        if (!code && gn_cli_value(cli, "save"))
            code = gn_cli_run_save_prepare(cli, &s.config);
        if (!code)
            code = run_node(&s, &restart);
        code = code ? code : s.save_code;
        gn_config_fini(&s.config);
    }
    /* Failing to write the ready line to stdout is not an error, because the log contains the same information. */
    __fpurge(stdout);
    clearerr(stdout);
    return code;
}

/* gn_cli_table_init adds the options of `run`, which come from the table of settings. */
const struct gn_cli_command gn_cli_cmd_run = {
    .name = "run",
    .args = "",
    .summary = "run a node in the foreground",
    .help =
        "Runs a node until it receives Ctrl-C, SIGTERM or 'ghostnet stop'. The log goes to stderr.\n"
        "When the node is ready, it prints one line to stdout:\n"
        "  ready id=<id> listen=<host:port> api=<http url>\n"
        "With --api-tls, the line also has api-tls=<https url>, and with --redis, redis=<address>.\n\n"
        "Nodes on one LAN find each other automatically. To connect nodes on different networks, use\n"
        "'ghostnet pair --internet'. If one node is publicly reachable, you can instead run 'ghostnet id'\n"
        "there, and pass the result to --bootstrap on the others.\n\n"
        "A variable such as GHOSTNET_SET_DHT_TTL overrides config.ini, and an option overrides both. --save stores\n"
        "the options in config.ini. 'ghostnet help config.ini' lists all settings. To run several nodes on one\n"
        "machine, give each its own --data-dir and --listen 127.0.0.1:0.",
    .run = cmd_run,
};

static int cmd_stop(struct gn_cli *cli)
{
    json_t *info = NULL;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                              &info);
    if (code)
        return code;
    pid_t pid = (pid_t)gn_cli_number(info, "pid");
    json_decref(info);
    code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = "/v1/node/stop"}, GN_SECONDS(5),
                          NULL, NULL);
    if (code)
        return code;
    gn_rpc_client_free(cli->client); /* Close the connection, because the node waits for its clients before it exits. */
    cli->client = NULL;
    /* Poll the lock instead of the pid, because the lock is released even while the process is a zombie. */
    gn_time_us until = gn_time_add(gn_os_clock_now(), cli->timeout_us ? cli->timeout_us : STOP_WAIT);
    while (gn_datadir_is_locked(cli->data_dir)) {
        if (gn_os_clock_now() > until)
            return gn_cli_fail(GN_EXIT_TIMEOUT,
                               "timed out waiting for the node (pid %ld) to stop. Check the node's log", (long)pid);
        (void)usleep(STOP_POLL_US);
    }
    const struct gn_datadir_unsent unsent = gn_datadir_unsent(cli->data_dir);
    if (unsent.unreachable > 0)
        gn_cli_warn("%llu of the node's published messages reached no other node, because no member of their topic was "
                    "reachable",
                    (unsigned long long)unsent.unreachable);
    if (unsent.slow > 0)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "the node has stopped, but no neighbour has acknowledged %llu of its published messages",
                           (unsigned long long)unsent.slow);
    gn_cli_say(cli, "stopped");
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_stop = {
    .name = "stop",
    .args = "",
    .summary = "stop the running node",
    .help = "Asks the node to finish its pending requests and stop, and waits until the node has exited.\n"
            "Exits with 1 if no neighbour has acknowledged the node's last topic messages.",
    .run = cmd_stop,
};

/* Prints the clock line of `status`. A terminal gets the verdict of `doctor`, for which one peer is enough. */
static void print_clock(const struct gn_cli *cli, const json_t *clock)
{
    char by[GN_UNITS_TEXT_MAX];
    const char *state = gn_cli_text(clock, "state");
    const bool is_brief = gn_cli_is_brief(cli, stdout);
    double ahead = gn_cli_number(clock, "ahead_s"), peers = gn_cli_number(clock, "peers");
    gn_units_show_duration(by, GN_SECONDS(ahead < 0 ? -ahead : ahead));
    if (strcmp(state, "right") == 0)
        (void)printf("clock        correct (agrees with %.0f peer%s)\n", peers, gn_cli_plural(peers));
    else if (ahead == 0 && peers > 0 && is_brief)
        (void)printf("clock        agrees with %.0f peer%s\n", peers, gn_cli_plural(peers));
    else if (ahead == 0 && is_brief)
        (void)printf("clock        %s\n", gn_os_clock_wall() < GN_SEAL_TIME_SINCE
                                              ? "WRONG (see 'ghostnet doctor')"
                                              : "looks plausible, but no peer has reported its time yet");
    else if (ahead == 0)
        (void)printf("clock        not checked yet (too few peers)\n");
    else
        (void)printf("clock        %s: %s %s %.0f peer%s (see 'ghostnet doctor')\n",
                     strcmp(state, "wrong") == 0 ? "WRONG" : "uncertain", by, ahead < 0 ? "behind" : "ahead of", peers,
                     gn_cli_plural(peers));
}

/* `status` also accepts an outdated node, which may have a key without reporting it. */
static void print_network_key(const json_t *has_key)
{
    if (has_key)
        (void)printf("network key  %s\n", json_is_true(has_key) ? "in use; only nodes with the key can connect"
                                                                : "none; any node can join this network");
}

/* Prints nothing if Mainline is off. */
static void print_mainline(const json_t *mainline)
{
    char traffic[GN_UNITS_TEXT_MAX];
    const char *state = gn_cli_text(mainline, "state"), *problem = gn_cli_text(mainline, "problem");
    const double members = gn_cli_number(mainline, "members"), volunteers = gn_cli_number(mainline, "volunteers");
    if (!*state || strcmp(state, "off") == 0)
        return;
    gn_units_show_size(traffic, (uint64_t)(gn_cli_number(mainline, "bytes_in") + gn_cli_number(mainline, "bytes_out")));
    (void)printf("mainline     %s, %.0f nodes known, %s of traffic", state, gn_cli_number(mainline, "nodes"), traffic);
    if (members > 0)
        (void)printf(", %.0f member%s connected", members, gn_cli_plural(members));
    if (strcmp(gn_cli_text(mainline, "public"), "off") != 0)
        (void)printf(", %.0f volunteer%s found", volunteers, gn_cli_plural(volunteers));
    (void)printf("%s\n", json_is_true(json_object_get(mainline, "announced")) ? ", announced as a volunteer" : "");
    if (*problem)
        (void)printf("             -> %s\n", problem);
}

/* Prints how peers can reach the node, and advice on improving its reachability. */
static void print_reachability(const json_t *nat)
{
    static const char *const words[][2] = {
        {"public", "public"},
        {"private", "local network only"},
        {"relayed", "through relays: "},
        {"unproved", "no peer has confirmed yet that it can reach this node"},
        {"unknown", "not known yet"},
        {"behind-nat", "behind NAT; peers cannot dial this node directly"},
    };
    const char *how = gn_cli_text(nat, "reachability");
    const json_t *portmap = json_object_get(nat, "portmap");
    json_t *item = NULL;
    size_t i = 0;
    const bool is_punchable = strcmp(how, "behind-nat") == 0 &&
                              strcmp(gn_cli_text(json_object_get(nat, "mainline"), "state"), "published") == 0;
    if (is_punchable)
        (void)printf("reachability behind NAT; peers find this node through Mainline, and connect by hole punching");
    for (i = 0; !is_punchable && i < GN_ARRAY_LEN(words); i++)
        if (strcmp(how, words[i][0]) == 0)
            (void)printf("reachability %s", words[i][1]);
    if (strcmp(how, "relayed") == 0) {
        json_array_foreach(json_object_get(nat, "relays"), i, item)
        {
            (void)printf("%s%s", i ? ", " : "", gn_cli_text(item, "address"));
        }
    }
    if (strcmp(how, "public") == 0 && json_is_true(json_object_get(portmap, "reached")))
        (void)printf(", through a port that the router forwards (%s)", gn_cli_text(portmap, "by"));
    (void)printf("\n");
    json_array_foreach(json_object_get(nat, "checks"), i, item)
    {
        if (strcmp(gn_cli_text(item, "name"), "reachability") == 0 && *gn_cli_text(item, "advice"))
            (void)printf("             -> %s\n", gn_cli_text(item, "advice"));
    }
    if (*gn_cli_text(nat, "tunnel"))
        (void)printf("tunnel       %s, because no peer responds over UDP\n", gn_cli_text(nat, "tunnel"));
}

static void print_waiting_forwards(const json_t *checks)
{
    for (size_t i = 0; i < json_array_size(checks); i++)
        if (strcmp(gn_cli_text(json_array_get(checks, i), "name"), "forward") == 0)
            (void)printf("warning      %s\n", gn_cli_text(json_array_get(checks, i), "text"));
}

/* Prints the number of synced folders, and each folder that is not synced. */
static void print_folders(struct gn_cli *cli)
{
    json_t *answer = NULL, *folder = NULL;
    size_t i = 0;
    (void)gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/folders"}, GN_SECONDS(5), NULL,
                         &answer);
    const json_t *folders = json_object_get(answer, "folders");
    if (json_array_size(folders) > 0)
        (void)printf("folders      %zu\n", json_array_size(folders));
    json_array_foreach(folders, i, folder)
    {
        char path[PATH_MAX], detail[512];
        gn_cli_sanitize(path, sizeof path, gn_cli_text(folder, "path"));
        gn_cli_sanitize(detail, sizeof detail, gn_cli_text(folder, "detail"));
        if (strcmp(gn_cli_text(folder, "state"), "synced") != 0)
            (void)printf("             %s: %s\n", gn_cli_text(folder, "state"), path);
        if (*gn_cli_text(folder, "blocked_by"))
            (void)printf("             -> %s\n", detail);
        gn_cli_rekey_print_status(cli, "folders", gn_cli_text(folder, "id"), "             ");
        const double conflicts = gn_cli_number(folder, "conflicts");
        if (conflicts > 0)
            (void)printf("             %.0f conflict%s: %s\n", conflicts, gn_cli_plural(conflicts), path);
    }
    json_decref(answer);
}

/* Prints one line for each problem of the DHT or the topics. */
static void print_health(const json_t *health)
{
    const double shrunk = gn_cli_number(health, "shrunk_percent"), records = gn_cli_number(health, "under_replicated");
    const double lost = gn_cli_number(health, "messages_lost"), unheard = gn_cli_number(health, "messages_unheard");
    if (json_is_true(json_object_get(health, "isolated")))
        (void)printf("warning      no peer responds (see 'ghostnet doctor')\n");
    if (gn_cli_number(health, "peers_missing") > 0)
        (void)printf("warning      too few peers respond (see 'ghostnet doctor')\n");
    if (shrunk > 0)
        (void)printf("warning      the network has shrunk by about %.0f%% within the last hour\n", shrunk);
    if (records > 0)
        (void)printf("warning      %.0f record%s with too few copies on other nodes\n", records,
                     gn_cli_plural(records));
    if (lost > 0 || unheard > 0)
        (void)printf("topics       %.0f message%s lost, %.0f published without a neighbour\n", lost,
                     gn_cli_plural(lost), unheard);
}

static const char *describe_state(const json_t *info)
{
    if (json_is_true(json_object_get(json_object_get(info, "health"), "isolated")) && gn_cli_number(info, "peers") > 0)
        return "isolated";
    return json_is_true(json_object_get(info, "ready")) ? "ready" : "joining";
}

static int require_ready(const json_t *info)
{
    const char *reason = json_string_value(json_object_get(info, "not_ready"));
    if (!reason && json_is_true(json_object_get(info, "ready")))
        return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_FAILED, "the node is not ready: %s", reason ? reason : "it has not joined");
}

static int cmd_status(struct gn_cli *cli)
{
    char up[GN_UNITS_TEXT_MAX], held[GN_UNITS_TEXT_MAX], in[GN_UNITS_TEXT_MAX], out[GN_UNITS_TEXT_MAX];
    json_t *info = NULL, *nat = NULL, *limits = NULL;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                              &info);
    if (!code)
        gn_cli_warn_of_outdated_node(cli);
    if (!code && gn_cli_value(cli, "ready"))
        code = require_ready(info);
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/nat"}, GN_SECONDS(5), NULL,
                              &nat);
    if (!code && !cli->json) {
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/limits"}, GN_SECONDS(5),
                              NULL, &limits);
        code = code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
    }
    if (!code && cli->json)
        (void)json_object_set_new(info, "replicas", gn_cli_replicas(cli));
    if (!code && cli->json)
        (void)json_object_set_new(info, "gateway", gn_cli_gateway(cli));
    if (code || cli->json) {
        (void)json_object_set(info, "mainline", json_object_get(nat, "mainline"));
        if (!code)
            gn_cli_print_json(info);
        json_decref(nat);
        json_decref(info);
        return code;
    }
    gn_units_show_duration(up, (gn_time_us)(gn_cli_number(info, "uptime_ms") * 1000));
    gn_units_show_size(held, (uint64_t)gn_cli_number(info, "record_bytes"));
    gn_units_show_size(in, (uint64_t)gn_cli_number(info, "bytes_in"));
    gn_units_show_size(out, (uint64_t)gn_cli_number(info, "bytes_out"));
    (void)printf("id           %s\nnetwork      %s, %s, %s\n", gn_cli_text(info, "id"), gn_cli_text(info, "network"),
                 gn_cli_text(info, "mode"), describe_state(info));
    print_network_key(json_object_get(info, "network_key"));
    (void)printf("listening    ");
    gn_cli_print_addresses(json_object_get(info, "listen"));
    (void)printf("addresses    ");
    gn_cli_print_addresses(json_object_get(info, "external"));
    print_reachability(nat);
    print_mainline(json_object_get(nat, "mainline"));
    print_waiting_forwards(json_object_get(nat, "checks"));
    json_decref(nat);
    (void)printf("api          %s\ndata folder  %s\nrunning      for %s, pid %.0f, version %s\n"
                 "peers        %.0f known, %.0f connected\nrecords      %.0f, %s\nfiles        %.0f\ntraffic      %s "
                 "in, %s out\n",
                 gn_cli_text(info, "api_url"), gn_cli_text(info, "data_dir"), up, gn_cli_number(info, "pid"),
                 gn_cli_text(info, "version"), gn_cli_number(info, "peers"), gn_cli_number(info, "connections"),
                 gn_cli_number(info, "records"), held, gn_cli_number(info, "files"), in, out);
    print_health(json_object_get(info, "health"));
    gn_cli_print_replicas(cli);
    print_folders(cli);
    gn_cli_print_gateway(cli);
    gn_cli_print_limits(cli, limits);
    json_decref(limits);
    print_clock(cli, json_object_get(info, "clock"));
    json_decref(info);
    return GN_EXIT_DONE;
}

static const struct gn_cli_option status_options[] = {
    {"ready", 0, NULL, "exit with 1 while /readyz fails, as a container's health check"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_status = {
    .name = "status",
    .args = "",
    .summary = "show the state of the running node",
    .help = "Prints the node's id, addresses, reachability, peers, records, files and traffic. It also reports\n"
            "limits that were reached recently, and whether the clock agrees with the clocks of peers.",
    .options = status_options,
    .run = cmd_status,
};

static void print_contacts(const char *id, const json_t *addresses)
{
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (json_is_string(json_array_get(addresses, i)))
            (void)printf("%s@%s\n", id, json_string_value(json_array_get(addresses, i)));
}

static int cmd_id(struct gn_cli *cli)
{
    json_t *info = NULL;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                              &info);
    if (code)
        return code;
    json_t *external = json_object_get(info, "external");
    if (cli->json) {
        json_t *answer = json_pack("{s:O,s:O}", "id", json_object_get(info, "id"), "addresses", external);
        gn_cli_print_json(answer);
        json_decref(answer);
    } else if (json_array_size(external) == 0) {
        (void)printf("%s\n", gn_cli_text(info, "id"));
    } else {
        print_contacts(gn_cli_text(info, "id"), external);
    }
    json_decref(info);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_id = {
    .name = "id",
    .args = "",
    .summary = "print the node's id and addresses",
    .help = "Prints one ID@HOST:PORT per line, starting with the address that is most likely to be reachable.\n"
            "Other nodes pass one of these lines to --bootstrap.",
    .run = cmd_id,
};

#define LINK_MAX_LEN 512U

/* Builds the dashboard link. A wildcard listen address is replaced with loopback, which a browser can open. */
static void make_dashboard_link(char out[LINK_MAX_LEN], const char *url, const char *pass)
{
    static const char any4[] = "http://0.0.0.0:", any6[] = "http://[::]:";
    if (strncmp(url, any4, sizeof any4 - 1) == 0)
        (void)snprintf(out, LINK_MAX_LEN, "http://127.0.0.1:%s/#%s", url + sizeof any4 - 1, pass);
    else if (strncmp(url, any6, sizeof any6 - 1) == 0)
        (void)snprintf(out, LINK_MAX_LEN, "http://[::1]:%s/#%s", url + sizeof any6 - 1, pass);
    else
        (void)snprintf(out, LINK_MAX_LEN, "%s/#%s", url, pass);
}

static void print_dashboard_link(const struct gn_cli *cli, const json_t *info, const json_t *pass)
{
    char link[LINK_MAX_LEN];
    make_dashboard_link(link, gn_cli_text(info, "api_url"), gn_cli_text(pass, "pass"));
    gn_cli_protect_secret_output(stdout);
    if (cli->json) {
        json_t *answer = json_pack("{s:s,s:O}", "link", link, "expires", json_object_get(pass, "expires"));
        gn_cli_print_json(answer);
        json_decref(answer);
        return;
    }
    (void)printf("%s\n", link);
    gn_cli_say(cli, "Open this link in a browser on this machine within ten minutes.");
}

static int cmd_dashboard(struct gn_cli *cli)
{
    static const char body[] = "{\"for\":\"login\"}";
    struct gn_rpc_request request = {
        .method = "POST", .target = "/v1/passes", .body = gn_slice_of(body, sizeof body - 1)};
    json_t *info = NULL, *pass = NULL;
    if (cli->given_len > 0)
        return gn_cli_roots(cli);
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                              &info);
    if (!code)
        code = gn_cli_request(cli, &request, GN_SECONDS(5), NULL, &pass);
    if (!code)
        print_dashboard_link(cli, info, pass);
    json_decref(info);
    json_decref(pass);
    return code;
}

const struct gn_cli_command gn_cli_cmd_dashboard = {
    .name = "dashboard",
    .args = "",
    .summary = "print a login link for the web dashboard",
    .help = "Prints a link that logs a browser on this machine in to the node's dashboard. The link must be\n"
            "opened within ten minutes. The browser then stays logged in.\n"
            "The dashboard can share, sync and save files only under the directories that you allow. With an option,\n"
            "the command changes or lists those directories instead of printing a link.",
    .options = gn_cli_roots_options,
    .run = cmd_dashboard,
};
