/* cli/commands/node/doctor.c - the command `doctor`, which prints the node's checks, or checks the machine if no node
 * runs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/commands/common/cmd.h"
#include "cli/commands/folder/folder_names.h"
#include "node/system/checks.h"
#include "node/system/os_datadir.h"
#include "rpc/json/json.h"

static const char *colour_of(const char *status)
{
    return strcmp(status, "ok") == 0 ? "\033[32m" : strcmp(status, "warn") == 0 ? "\033[33m" : "\033[31m";
}

/* Prints the mapping and the external address that peers have reported, or else those that Mainline nodes have seen. */
static void print_external(const json_t *nat)
{
    const json_t *external = json_object_get(nat, "external"), *mainline = json_object_get(nat, "mainline");
    const char *ipv4 = gn_cli_text(mainline, "ipv4"), *ipv6 = gn_cli_text(mainline, "ipv6");
    const bool uses_mainline = json_array_size(external) == 0 && (*ipv4 || *ipv6);
    const char *mapping = !uses_mainline || !*ipv4 ? gn_cli_text(nat, "mapping")
                          : json_is_true(json_object_get(mainline, "ports_vary"))
                              ? "a different port for each destination"
                              : "the same port for all destinations";
    (void)printf("mapping       %s\nseen as       ", mapping);
    if (uses_mainline)
        (void)printf("%s%s%s (by Mainline nodes)\n", ipv4, *ipv4 && *ipv6 ? ", " : "", ipv6);
    else
        gn_cli_print_addresses(external);
}

void gn_cli_print_check(const json_t *check)
{
    const char *status = gn_cli_text(check, "status");
    const bool colours = gn_cli_colours(1);
    (void)printf("%s%-4s%s  %-12s %s\n", colours ? colour_of(status) : "", status, colours ? "\033[0m" : "",
                 gn_cli_text(check, "name"), gn_cli_text(check, "text"));
    if (*gn_cli_text(check, "advice"))
        (void)printf("      %-12s -> %s\n", "", gn_cli_text(check, "advice"));
}

/* Prints the checks, and returns true if none of them failed. */
static bool print_report(const struct gn_cli *cli, const json_t *nat)
{
    json_t *check = NULL;
    size_t i = 0;
    bool good = true;
    json_array_foreach(json_object_get(nat, "checks"), i, check)
    {
        good = good && strcmp(gn_cli_text(check, "status"), "fail") != 0;
    }
    if (cli->json) {
        gn_cli_print_json(nat);
        return good;
    }
    if (!gn_cli_is_brief(cli, stdout)) {
        (void)printf("reachability  %s\n", gn_cli_text(nat, "reachability"));
        print_external(nat);
    }
    json_array_foreach(json_object_get(nat, "checks"), i, check)
    {
        gn_cli_print_check(check);
    }
    return good;
}

static json_t *check_json(const struct gn_machine_check *c)
{
    return json_pack("{s:s,s:s,s:o,s:s?}", "name", c->name, "status", c->status, "text", gn_json_text(c->text),
                     "advice", c->advice);
}

/* Converts the machine's checks to the format of GET /v1/nat. */
static json_t *report_json(const struct gn_machine_report *r)
{
    json_t *checks = json_array();
    for (size_t i = 0; i < r->len; i++)
        (void)json_array_append_new(checks, check_json(&r->checks[i]));
    return json_pack("{s:s,s:s,s:[],s:[],s:o}", "reachability", "unknown", "mapping", "unknown", "external", "relays",
                     "checks", checks);
}

static void check_folder(struct gn_machine_report *r, const char *data_dir)
{
    struct stat st;
    const char *remote = gn_datadir_remote(data_dir);
    gn_machine_check_folder(r, data_dir);
    if (remote)
        gn_machine_say(r, "folder", "warn", "use --data-dir to choose a folder on a local disk",
                       "%.100s is on %s, where file locks can fail and the database can be damaged", data_dir, remote);
    if (stat(data_dir, &st) == 0 && (st.st_mode & 022) != 0)
        gn_machine_say(r, "folder", "warn", "run 'chmod go-w' on the folder", "other users can write to %.100s",
                       data_dir);
}

/* Runs the checks that need no node. They can explain why a node fails to start. */
static int examine_machine(struct gn_cli *cli)
{
    struct gn_config config;
    int code = gn_cli_load_config(cli, &config);
    struct gn_machine_report *r = code ? NULL : calloc(1, sizeof *r);
    if (r) {
        check_folder(r, cli->data_dir);
        gn_machine_check_ports(r, &config);
        gn_machine_check_descriptors(r);
        gn_machine_check_buffers(r);
        gn_machine_check_disk(r, cli->data_dir);
        gn_machine_check_clock(r, NULL);
        json_t *nat = report_json(r);
        (void)print_report(cli, nat);
        json_decref(nat);
    }
    free(r);
    gn_config_fini(&config);
    if (code)
        return code;
    return gn_cli_fail(GN_EXIT_NO_NODE, "no node is running on the data folder %s, so only the machine was checked",
                       cli->data_dir);
}

/* Replaces the report with one that includes tests of the reachability, and of Mainline if the node uses it. */
static void run_network_tests(struct gn_cli *cli, json_t **nat)
{
    const char *state = gn_cli_text(json_object_get(*nat, "mainline"), "state");
    json_t *tested = NULL;
    const bool uses_mainline = *state && strcmp(state, "off") != 0;
    if (uses_mainline)
        gn_cli_say(cli, "testing the Mainline DHT, which can take a minute");
    cli->is_optional = true;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = "/v1/nat/test"},
                                    GN_SECONDS(110), NULL, &tested);
    cli->is_optional = false;
    json_decref(code ? tested : *nat);
    if (!code)
        *nat = tested;
    else if (uses_mainline)
        gn_cli_warn("Mainline was not tested, because %s", code == GN_EXIT_TIMEOUT ? "the test needs a longer --timeout"
                                                           : code == GN_EXIT_NOT_FOUND
                                                               ? "the node runs an older release"
                                                           : code == GN_EXIT_REFUSED ? "the token lacks the permission"
                                                                                     : "the node has aborted the test");
}

static int cmd_doctor(struct gn_cli *cli)
{
    json_t *nat = NULL;
    if (cli->data_dir[0] && !gn_cli_has_node(cli))
        return examine_machine(cli);
    int code =
        gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/nat"}, GN_SECONDS(10), NULL, &nat);
    if (!code) {
        gn_cli_warn_of_outdated_node(cli);
        run_network_tests(cli, &nat);
    }
    if (!code && !cli->json)
        gn_cli_folder_insert_names(cli, json_object_get(nat, "checks"), "text");
    if (!code && !print_report(cli, nat))
        code = GN_EXIT_FAILED;
    json_decref(nat);
    return code;
}

const struct gn_cli_command gn_cli_cmd_doctor = {
    .name = "doctor",
    .args = "",
    .summary = "diagnose network and system problems",
    .help = "Checks sockets, peers, reachability, limits, disk, clock and each 'ghostnet follow', and reports\n"
            "errors of the last hour. "
            "Tests whether the relays respond, and whether peers can reach a public node.\n"
            "If Mainline is on, tests its names, responses, the public address, a put and a get.\n"
            "Exits with 1 if a check fails. -v also prints the address at which peers see this node.\n"
            "If no node is running, checks only the machine and exits with 4.",
    .run = cmd_doctor,
};
