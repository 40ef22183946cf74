/* cli/swarm/commands.c - the subcommands of `ghostnet swarm`. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/contact.h"
#include "base/os_child.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/common/names.h"
#include "cli/demo/process.h"
#include "cli/swarm/nodes.h"
#include "cli/swarm/sides.h"

#define CHURN_ROUNDS_MAX 1000000U
#define CHURN_INTERVAL GN_SECONDS(10)

/* clang-format off */
#define DIR_OPTION {"dir", 0, "DIR", "the swarm's folder (default: the data folder's path followed by -swarm)"}
/* clang-format on */
static const struct gn_cli_option dir_options[] = {DIR_OPTION, {0}};

/* The state of one command. */
struct swarm_command {
    struct gn_cli *cli;
    struct gn_swarm_folder folder;
    unsigned nodes[GN_SWARM_RECORD_NODES_MAX]; /* The node numbers, initially in ascending order. */
    uint8_t sides[GN_SWARM_RECORD_NODES_MAX];  /* The side of each node, as gn_swarm_sides_read has last found it. */
};

static int with_swarm(struct gn_cli *cli, int (*run)(struct swarm_command *s))
{
    struct swarm_command s = {.cli = cli};

    for (unsigned i = 0; i < GN_SWARM_RECORD_NODES_MAX; i++)
        s.nodes[i] = i;
    int code = gn_swarm_folder_locate(&s.folder, cli);
    if (!code)
        code = run(&s);
    gn_swarm_folder_close(&s.folder);
    return code;
}

/* Parses a number from `min` to `max`. If `text` is NULL, *out is unchanged. Returns an exit code. */
static int parse_count(unsigned *out, const char *text, const char *what, unsigned min, unsigned max)
{
    uint64_t number = 0;

    if (!text)
        return GN_EXIT_DONE;
    if (gn_http_number(&number, gn_slice_str(text)) || number < min || number > max)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid %s '%.40s': expected a number from %u to %u", what, text, min, max);
    *out = (unsigned)number;
    return GN_EXIT_DONE;
}

/* Marks the nodes of a list such as "1,3-5" in `is_listed`. Returns an exit code. */
static int parse_node_list(bool *is_listed, const char *text, unsigned size)
{
    for (const char *item = text; item; item = strchr(item, ',') ? strchr(item, ',') + 1 : NULL) {
        const size_t len = strcspn(item, ","), first_len = strcspn(item, ",-");
        const size_t last_at = first_len < len ? first_len + 1U : 0;
        uint64_t first = 0, last = 0;
        if (gn_http_number(&first, gn_slice_of(item, first_len)) ||
            gn_http_number(&last, gn_slice_of(item + last_at, len - last_at)) || first > last || last >= size)
            return gn_cli_fail(GN_EXIT_USAGE,
                               "invalid nodes '%.40s': expected numbers from 0 to %u, or ascending ranges such as 0-%u",
                               text, size - 1U, size - 1U);
        while (first <= last)
            is_listed[first++] = true;
    }
    return GN_EXIT_DONE;
}

/* Prints `value` and releases it. Returns an exit code. */
static int print_swarm_json(json_t *value)
{
    if (!value)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot print JSON: out of memory");
    gn_cli_print_json(value);
    json_decref(value);
    return GN_EXIT_DONE;
}

static json_int_t elapsed_ms(gn_time_us began)
{
    return (json_int_t)((gn_os_clock_now() - began) / 1000U);
}

/* Stops all nodes and deletes the swarm's files. The nodes are killed, because their data is deleted anyway. */
static int destroy_swarm(struct swarm_command *s)
{
    const int code = gn_swarm_nodes_stop(&s->folder, s->nodes, s->folder.record.nodes, SIGKILL);
    return code ? code : gn_swarm_folder_remove(&s->folder);
}

/* ---- up ---- */

static int swarm_up(struct swarm_command *s)
{
    const gn_time_us began = gn_os_clock_now();
    unsigned count = 0;

    gn_process_block_signals();
    int code = parse_count(&count, s->cli->args[0], "number of nodes", 1, GN_SWARM_RECORD_NODES_MAX);
    if (!code)
        code = gn_swarm_nodes_check_limits(&s->folder, count);
    if (!code)
        code = gn_swarm_folder_create(&s->folder, count);
    if (code)
        return code;
    if (!s->cli->json)
        gn_cli_say(s->cli, "starting %u node%s in %s", count, gn_cli_plural(count), s->folder.path);
    code = gn_swarm_nodes_start(&s->folder, &(struct gn_process_contacts){0}, s->nodes, count, true);
    if (!code && gn_process_interrupted())
        code = GN_EXIT_INTERRUPTED;
    if (code) {
        if (destroy_swarm(s) == GN_EXIT_DONE)
            gn_cli_say(s->cli, "the swarm was not started, and its nodes and files were removed");
        return code;
    }
    if (s->cli->json)
        return print_swarm_json(json_pack("{s:s,s:s,s:i,s:I}", "dir", s->folder.path, "network",
                                          s->folder.record.network, "size", (int)count, "took_ms", elapsed_ms(began)));
    (void)printf("%u node%s joined in %.1f s\n", count, gn_cli_plural(count), (double)elapsed_ms(began) / 1000);
    (void)fflush(stdout);
    gn_cli_say(s->cli, "The nodes run until 'ghostnet swarm down%s'. Try 'ghostnet swarm exec%s 0 crawl'.",
               s->folder.option, s->folder.option);
    return GN_EXIT_DONE;
}

static int cmd_swarm_up(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_up);
}

const struct gn_cli_command gn_cli_cmd_swarm_up = {
    .name = "swarm up",
    .args = "N",
    .summary = "start N nodes on this machine",
    .help = "Starts N nodes, numbered from 0, and waits until all of them have joined. Each node is a separate\n"
            "process that keeps running until 'ghostnet swarm down'. The nodes form a network of their own,\n"
            "listen only on loopback, and use neither mDNS nor port mapping.\n\n"
            "The command first checks the limits on memory, disk space, processes and open files. If a node\n"
            "fails to start, or if you press Ctrl-C, all nodes and files are removed again.",
    .options = dir_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_swarm_up,
};

/* ---- status ---- */

static void print_member(struct gn_cli *cli, const json_t *node, bool is_cut)
{
    (void)printf("%5.0f", gn_cli_number(node, "node"));
    if (is_cut)
        (void)printf("  %4.0f", gn_cli_number(node, "side"));
    (void)printf("  %-12s", gn_cli_text(node, "state"));
    if (json_is_number(json_object_get(node, "pid")))
        (void)printf("  %7.0f", gn_cli_number(node, "pid"));
    if (*gn_cli_text(node, "id"))
        (void)printf("  %5.0f  %s@%s", gn_cli_number(node, "peers"),
                     gn_cli_label(cli, stdout, gn_cli_text(node, "id"), "").text, gn_cli_text(node, "address"));
    (void)printf("\n");
}

static int swarm_status(struct swarm_command *s)
{
    const struct gn_swarm_folder *f = &s->folder;
    int code = gn_swarm_folder_open(&s->folder, false), running = 0;
    bool is_cut = false;

    if (!code)
        code = gn_swarm_sides_read(s->sides, f);
    if (code)
        return code;
    for (unsigned i = 0; i < f->record.nodes; i++)
        is_cut |= s->sides[i] != 0;
    json_t *nodes = json_array();
    if (!s->cli->json)
        (void)printf("%5s%s  %-12s  %7s  %5s  %s\n", "node", is_cut ? "  side" : "", "state", "pid", "peers",
                     "address");
    for (unsigned i = 0; i < f->record.nodes; i++) {
        json_t *node = gn_swarm_nodes_describe(f, i);
        if (json_array_append_new(nodes, node) != 0 ||
            json_object_set_new(node, "side", json_integer(s->sides[i])) != 0) {
            json_decref(nodes);
            return gn_cli_fail(GN_EXIT_FAILED, "cannot list the nodes: out of memory");
        }
        running += strcmp(gn_cli_text(node, "state"), "running") == 0;
        if (!s->cli->json)
            print_member(s->cli, node, is_cut);
    }
    if (s->cli->json)
        return print_swarm_json(json_pack("{s:s,s:s,s:i,s:i,s:o}", "dir", f->path, "network", f->record.network, "size",
                                          (int)f->record.nodes, "running", running, "nodes", nodes));
    json_decref(nodes);
    (void)printf("\n%d of %u nodes running in %s, network %s\n", running, f->record.nodes, f->path, f->record.network);
    return GN_EXIT_DONE;
}

static int cmd_swarm_status(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_status);
}

const struct gn_cli_command gn_cli_cmd_swarm_status = {
    .name = "swarm status",
    .args = "",
    .summary = "list the nodes of the swarm",
    .help = "Prints the state, process id, number of peers and address of each node. The state is running,\n"
            "stopped, or unresponsive if the process exists but does not respond within 3 seconds.\n"
            "After 'swarm cut', also prints each node's side. Exits with 4 if there is no swarm.\n"
            "On a terminal, -v prints the complete addresses, which --bootstrap accepts.",
    .options = dir_options,
    .run = cmd_swarm_status,
};

/* ---- exec ---- */

/* Replaces this process with a command for the node in `dir`, and passes on the global options. */
static int exec_for_member(const struct gn_cli *cli, char *dir)
{
    char words[][16] = {"ghostnet", "--data-dir", "--json", "--quiet", "--verbose", "--timeout"};
    char timeout[GN_UNITS_TEXT_MAX];
    const bool flags[] = {cli->json, cli->quiet, cli->verbose, cli->timeout_us != 0};
    char **argv = calloc((size_t)cli->args_len + 8U, sizeof *argv);
    size_t len = 0;

    if (!argv)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot run the command: out of memory");
    argv[len++] = words[0];
    argv[len++] = words[1];
    argv[len++] = dir;
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        if (flags[i])
            argv[len++] = words[2 + i];
    gn_units_print_duration(timeout, cli->timeout_us);
    if (cli->timeout_us)
        argv[len++] = timeout;
    for (int i = 1; i < cli->args_len; i++)
        argv[len++] = cli->args[i];
    gn_process_exec_self(argv);
    const int code = gn_cli_fail(GN_EXIT_FAILED, "cannot run the command: %s", strerror(errno));
    free((void *)argv);
    return code;
}

/* Replaces this process with the command for one node. Returns an exit code on failure. */
static int exec_on_node(const struct swarm_command *s, unsigned node)
{
    char dir[GN_SWARM_FOLDER_PATH_MAX];

    if (gn_swarm_folder_pid(&s->folder, node) == 0)
        return gn_cli_fail(GN_EXIT_NO_NODE, "node %u is not running. See 'ghostnet swarm status%s'", node,
                           s->folder.option);
    gn_swarm_folder_path(dir, &s->folder, node, "");
    return exec_for_member(s->cli, dir);
}

struct listed_command {
    const struct swarm_command *swarm;
    unsigned node;
};

/* The first command would consume the input, and the others would take its end for an empty value. A descriptor that
 * is open only for writing makes each command fail instead. */
static int exec_without_input(void *data)
{
    const struct listed_command *command = data;
    const int unreadable = open("/dev/null", O_WRONLY | O_CLOEXEC);

    if (unreadable < 0 || dup2(unreadable, STDIN_FILENO) < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot open /dev/null: %s", strerror(errno));
    return exec_on_node(command->swarm, command->node);
}

/* Runs the command for one node in a child process, and returns its exit code. */
static int run_on_node(const struct swarm_command *s, unsigned node)
{
    struct listed_command command = {s, node};
    const struct gn_os_child_config config = {.run = exec_without_input, .data = &command};
    struct gn_os_child *child = NULL;
    struct gn_os_child_exit ended = {0};

    gn_cli_say(s->cli, "node %u:", node);
    enum gn_err err = gn_os_child_start(&child, &config);
    if (!err)
        err = gn_os_child_finish(child, &ended, GN_TIME_NEVER);
    gn_os_child_free(child);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot run the command: %s", gn_err_text(err)) : ended.code;
}

/* A failure does not stop the later nodes. Returns the exit code of the first command that has failed. */
static int run_on_listed_nodes(const struct swarm_command *s, const bool *is_listed)
{
    unsigned count = 0, failures = 0, first_failed = 0;
    int first_code = GN_EXIT_DONE;

    for (unsigned node = 0; node < s->folder.record.nodes; node++) {
        if (!is_listed[node])
            continue;
        const int code = run_on_node(s, node);
        count++;
        failures += code != GN_EXIT_DONE;
        if (code && !first_code) {
            first_code = code;
            first_failed = node;
        }
    }
    if (failures == 0)
        return GN_EXIT_DONE;
    return gn_cli_fail(first_code, "the command has failed on %u of %u node%s, first on node %u", failures, count,
                       gn_cli_plural(count), first_failed);
}

static int swarm_exec(struct swarm_command *s)
{
    bool is_listed[GN_SWARM_RECORD_NODES_MAX] = {false};
    const char *list = s->cli->args[0];
    const bool is_all = strcmp(list, "all") == 0;
    uint64_t only_node = 0;

    int code = gn_swarm_folder_open(&s->folder, false);
    const unsigned size = s->folder.record.nodes;
    if (!code && size == 0)
        code = gn_cli_fail(GN_EXIT_NO_NODE, "the swarm has no nodes");
    if (!code && !is_all)
        code = parse_node_list(is_listed, list, size);
    if (code)
        return code;
    if (gn_http_number(&only_node, gn_slice_str(list)) == GN_OK)
        return exec_on_node(s, (unsigned)only_node);
    for (unsigned node = 0; node < size && is_all; node++)
        is_listed[node] = true;
    return run_on_listed_nodes(s, is_listed);
}

static int cmd_swarm_exec(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_exec);
}

const struct gn_cli_command gn_cli_cmd_swarm_exec = {
    .name = "swarm exec",
    .args = "NODES COMMAND...",
    .summary = "run a command on nodes of the swarm",
    .help = "Runs a ghostnet command on the node with the given number, and exits with that command's exit code.\n"
            "Everything after NODES belongs to the command, so --dir must come before NODES. For example:\n\n"
            "  ghostnet swarm exec 7 put --ttl 5m hello\n\n"
            "NODES can also be all, or a list such as 3-5 or 1,7. The command then runs on one node after another,\n"
            "and cannot read standard input. Each node's number is printed to standard error before its output.\n"
            "The exit code is that of the first command that has failed.",
    .options = dir_options,
    .args_min = 2,
    .args_max = -1,
    .run = cmd_swarm_exec,
};

/* ---- churn ---- */

struct churn_plan {
    unsigned keep, count, rounds;
    gn_time_us interval;
};

static int parse_churn(struct churn_plan *plan, const struct gn_cli *cli, unsigned size)
{
    const char *every = gn_cli_value(cli, "every");

    *plan = (struct churn_plan){.keep = 1, .rounds = 1, .interval = CHURN_INTERVAL};
    if (size < 2)
        return gn_cli_fail(GN_EXIT_USAGE, "cannot churn a swarm with fewer than two nodes");
    if (every && gn_units_parse_duration(&plan->interval, every, strlen(every)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --every '%.40s': expected a duration such as 500ms or 30s", every);
    int code = parse_count(&plan->keep, gn_cli_value(cli, "protect"), "--protect", 0, size - 1U);
    const unsigned most = size - (plan->keep ? plan->keep : 1U), tenth = (size + 9U) / 10U;
    plan->count = tenth < most ? tenth : most;
    if (!code)
        code = parse_count(&plan->count, gn_cli_value(cli, "nodes"), "--nodes", 1, most);
    return code ? code : parse_count(&plan->rounds, gn_cli_value(cli, "rounds"), "--rounds", 1, CHURN_ROUNDS_MAX);
}

/* Moves the nodes to replace to the end of s->nodes. Stopped nodes are chosen first, and the others at random. */
static void choose_leavers(struct swarm_command *s, const struct churn_plan *plan)
{
    unsigned end = s->folder.record.nodes, scanned = plan->keep;

    for (unsigned chosen = 0; chosen < plan->count; chosen++) {
        while (scanned < end && gn_swarm_folder_pid(&s->folder, s->nodes[scanned]) != 0)
            scanned++;
        const unsigned at = scanned < end ? scanned : plan->keep + randombytes_uniform(end - plan->keep);
        const unsigned node = s->nodes[at];
        s->nodes[at] = s->nodes[--end];
        s->nodes[end] = node;
    }
}

/* Adds a node to `contacts` if it responds, and returns true in that case. */
static bool add_if_responsive(struct gn_process_contacts *contacts, const struct swarm_command *s, unsigned node)
{
    json_t *description = gn_swarm_nodes_describe(&s->folder, node);
    const bool responds = *gn_cli_text(description, "id") != '\0';

    if (responds)
        gn_process_add_contact(contacts, gn_cli_text(description, "id"), gn_cli_text(description, "address"));
    json_decref(description);
    return responds;
}

/* Adds one responsive node of `side` to `contacts`. Returns false if that side has none. */
static bool add_contact_on(struct gn_process_contacts *contacts, const struct swarm_command *s, unsigned side)
{
    for (unsigned node = 0; node < s->folder.record.nodes; node++)
        if (s->sides[node] == side && add_if_responsive(contacts, s, node))
            return true;
    return false;
}

/* Starts stopped nodes of one side. They also get a contact on every other side, because those sides may know only
 * addresses that no longer exist, and would then stay apart after `swarm heal`. */
static int start_side(const struct swarm_command *s, unsigned side, const unsigned *nodes, unsigned count)
{
    struct gn_process_contacts contacts = {0};
    const bool is_first_on_side = !add_contact_on(&contacts, s, side);

    /* One place is kept for the side's first node. If the list overflows, the following sides still form a ring. */
    for (unsigned step = 1; step < GN_SWARM_SIDES_MAX && contacts.len + 1U < GN_PROCESS_CONTACTS_MAX; step++)
        (void)add_contact_on(&contacts, s, (side + step) % GN_SWARM_SIDES_MAX);
    return gn_swarm_nodes_start(&s->folder, &contacts, nodes, count, is_first_on_side);
}

/* Starts stopped nodes, one side after another. */
static int start_members(struct swarm_command *s, const unsigned *nodes, unsigned count)
{
    unsigned batch[GN_SWARM_RECORD_NODES_MAX];
    int code = gn_swarm_sides_read(s->sides, &s->folder);

    for (unsigned side = 0; side <= UINT8_MAX && !code; side++) {
        unsigned len = 0;
        for (unsigned i = 0; i < count; i++)
            if (s->sides[nodes[i]] == side)
                batch[len++] = nodes[i];
        if (len > 0)
            code = start_side(s, side, batch, len);
    }
    return code;
}

/* Checks that one of the first `count` entries of s->nodes responds. Returns an exit code. */
static int check_survivors(const struct swarm_command *s, unsigned count)
{
    struct gn_process_contacts survivors = {0};

    for (unsigned i = 0; i < count; i++)
        if (add_if_responsive(&survivors, s, s->nodes[i]))
            return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_NO_NODE,
                       "no running node would remain for new nodes to join. Start again "
                       "with 'ghostnet swarm down%s' and 'ghostnet swarm up N%s'",
                       s->folder.option, s->folder.option);
}

static int churn_round(struct swarm_command *s, const struct churn_plan *plan, unsigned round)
{
    const unsigned staying = s->folder.record.nodes - plan->count, *leavers = s->nodes + staying;
    const gn_time_us began = gn_os_clock_now();

    choose_leavers(s, plan);
    int code = check_survivors(s, staying);
    if (!code)
        code =
            gn_swarm_nodes_stop(&s->folder, leavers, plan->count, gn_cli_value(s->cli, "graceful") ? SIGTERM : SIGKILL);
    for (unsigned i = 0; i < plan->count && !code; i++)
        code = gn_swarm_folder_remove_node(&s->folder, leavers[i]);
    if (!code)
        code = start_members(s, leavers, plan->count);
    if (code)
        return code;
    if (!s->cli->json) {
        (void)printf("round %u: replaced %u node%s in %.1f s\n", round, plan->count, gn_cli_plural(plan->count),
                     (double)elapsed_ms(began) / 1000);
        return GN_EXIT_DONE;
    }
    json_t *replaced = json_array();
    for (unsigned i = 0; i < plan->count; i++)
        (void)json_array_append_new(replaced, json_integer(leavers[i]));
    return print_swarm_json(
        json_pack("{s:i,s:o,s:I}", "round", (int)round, "replaced", replaced, "took_ms", elapsed_ms(began)));
}

static int swarm_churn(struct swarm_command *s)
{
    struct churn_plan plan = {0};
    gn_time_us due = 0;

    gn_process_block_signals();
    int code = gn_swarm_folder_open(&s->folder, true);
    if (!code)
        code = parse_churn(&plan, s->cli, s->folder.record.nodes);
    if (!code && sodium_init() < 0)
        code = gn_cli_fail(GN_EXIT_FAILED, "cannot initialize the random number generator");
    for (unsigned round = 1; round <= plan.rounds && !code; round++) {
        while (gn_os_clock_now() < due && !gn_process_interrupted())
            (void)poll(NULL, 0, 20);
        if (gn_process_interrupted())
            return GN_EXIT_INTERRUPTED;
        due = gn_time_add(gn_os_clock_now(), plan.interval);
        code = churn_round(s, &plan, round);
        if (code == GN_EXIT_INTERRUPTED)
            gn_cli_say(s->cli, "the round was interrupted. The next churn replaces the stopped nodes first");
        if (!code && gn_cli_end_line(s->cli))
            return gn_cli_report_write_error(s->cli);
    }
    return code;
}

static int cmd_swarm_churn(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_churn);
}

static const struct gn_cli_option churn_options[] = {
    {"nodes", 0, "N", "the number of nodes to replace in each round (default: a tenth of the swarm)"},
    {"rounds", 0, "N", "the number of rounds (default 1)"},
    {"every", 0, "T", "the time between the starts of two rounds (default 10s)"},
    {"protect", 0, "N", "never replace the first N nodes (default 1)"},
    {"graceful", 0, NULL, "stop nodes with SIGTERM, so that they notify their neighbours"},
    DIR_OPTION,
    {0},
};

const struct gn_cli_command gn_cli_cmd_swarm_churn = {
    .name = "swarm churn",
    .args = "",
    .summary = "replace random nodes of the swarm",
    .help = "Kills randomly chosen nodes with SIGKILL and deletes their data. For each of them, a node with a\n"
            "new identity joins under the same number. Nodes that have already stopped are replaced first.",
    .options = churn_options,
    .run = cmd_swarm_churn,
};

/* ---- restart and grow ---- */

/* Starts `count` stopped nodes from the number `first` on. If no node is running, they found the network again. */
static int start_range(struct swarm_command *s, unsigned first, unsigned count)
{
    const int code = start_members(s, s->nodes + first, count);

    if (!code && s->cli->json)
        return print_swarm_json(json_pack("{s:i,s:i}", "size", (int)s->folder.record.nodes, "started", (int)count));
    if (!code)
        (void)printf("started %u node%s of %u\n", count, gn_cli_plural(count), s->folder.record.nodes);
    return code;
}

static int swarm_restart(struct swarm_command *s)
{
    unsigned node = 0;

    gn_process_block_signals();
    int code = gn_swarm_folder_open(&s->folder, true);
    if (!code && s->folder.record.nodes == 0)
        code = gn_cli_fail(GN_EXIT_NO_NODE, "the swarm has no nodes");
    if (!code)
        code = parse_count(&node, s->cli->args[0], "node", 0, s->folder.record.nodes - 1U);
    if (!code)
        code = gn_swarm_nodes_stop(&s->folder, &node, 1, SIGTERM);
    return code ? code : start_range(s, node, 1);
}

static int cmd_swarm_restart(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_restart);
}

const struct gn_cli_command gn_cli_cmd_swarm_restart = {
    .name = "swarm restart",
    .args = "NODE",
    .summary = "restart a node of the swarm",
    .help =
        "Stops the node with the number NODE if it is running, and starts it with its identity and data on a new port.",
    .options = dir_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_swarm_restart,
};

static int swarm_grow(struct swarm_command *s)
{
    unsigned count = 0;

    gn_process_block_signals();
    int code = gn_swarm_folder_open(&s->folder, true);
    const unsigned size = s->folder.record.nodes;
    if (!code && size == 0)
        code = gn_cli_fail(GN_EXIT_NO_NODE, "the swarm has no nodes");
    if (!code)
        code = parse_count(&count, s->cli->args[0], "number of nodes", 1, GN_SWARM_RECORD_NODES_MAX - size);
    if (!code)
        code = gn_swarm_nodes_check_limits(&s->folder, count);
    if (!code) /* The record grows first, so that `swarm down` finds every node after a failure. */
        code = gn_swarm_folder_grow(&s->folder, count);
    return code ? code : start_range(s, size, count);
}

static int cmd_swarm_grow(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_grow);
}

const struct gn_cli_command gn_cli_cmd_swarm_grow = {
    .name = "swarm grow",
    .args = "N",
    .summary = "add N nodes to the swarm",
    .help = "Starts N more nodes with the next numbers, and waits until all of them have joined.",
    .options = dir_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_swarm_grow,
};

/* ---- cut and heal ---- */

static int swarm_cut(struct swarm_command *s)
{
    bool is_listed[GN_SWARM_RECORD_NODES_MAX] = {false};
    unsigned side = 0, count = 0;

    int code = gn_swarm_folder_open(&s->folder, false);
    const unsigned size = s->folder.record.nodes;
    if (!code && size == 0)
        code = gn_cli_fail(GN_EXIT_NO_NODE, "the swarm has no nodes");
    for (int i = 0; i < s->cli->args_len && !code; i++)
        code = parse_node_list(is_listed, s->cli->args[i], size);
    if (!code)
        code = gn_swarm_sides_cut(&s->folder, &side, is_listed);
    if (code)
        return code;
    for (unsigned i = 0; i < size; i++)
        count += is_listed[i];
    if (s->cli->json)
        return print_swarm_json(json_pack("{s:i,s:i}", "side", (int)side, "moved", (int)count));
    (void)printf("moved %u of %u node%s to side %u\n", count, size, gn_cli_plural(size), side);
    return GN_EXIT_DONE;
}

static int cmd_swarm_cut(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_cut);
}

const struct gn_cli_command gn_cli_cmd_swarm_cut = {
    .name = "swarm cut",
    .args = "NODES...",
    .summary = "cut some nodes off from the rest of the swarm",
    .help = "Moves the listed nodes to a new side, so that they reach only each other. NODES are numbers and\n"
            "ranges, such as 3-5 or 1,7. Datagrams between sides vanish without an error, and the nodes notice\n"
            "the cut through their timeouts. Their APIs and dashboards keep working.\n\n"
            "A side belongs to a node's number, so it survives 'swarm restart' and 'swarm churn'. All other\n"
            "nodes are on side 0. 'ghostnet swarm heal' ends all cuts.",
    .options = dir_options,
    .args_min = 1,
    .args_max = -1,
    .run = cmd_swarm_cut,
};

static int swarm_heal(struct swarm_command *s)
{
    unsigned moved = 0;

    int code = gn_swarm_folder_open(&s->folder, false);
    if (!code)
        code = gn_swarm_sides_heal(&s->folder, &moved);
    if (code)
        return code;
    if (s->cli->json)
        return print_swarm_json(json_pack("{s:i,s:i}", "side", 0, "moved", (int)moved));
    (void)printf("moved %u node%s back to side 0\n", moved, gn_cli_plural(moved));
    return GN_EXIT_DONE;
}

static int cmd_swarm_heal(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_heal);
}

const struct gn_cli_command gn_cli_cmd_swarm_heal = {
    .name = "swarm heal",
    .args = "",
    .summary = "end all cuts of the swarm",
    .help = "Moves every node back to side 0. The command does not wait until the nodes have found each other\n"
            "again, and does not help them.",
    .options = dir_options,
    .run = cmd_swarm_heal,
};

/* ---- down ---- */

static int swarm_down(struct swarm_command *s)
{
    const bool exists = gn_swarm_folder_exists(&s->folder);
    int code = exists ? gn_swarm_folder_open(&s->folder, true) : GN_EXIT_DONE;
    int stopped = 0;

    for (unsigned i = 0; !code && i < s->folder.record.nodes; i++)
        stopped += gn_swarm_folder_pid(&s->folder, i) != 0;
    if (!code && exists)
        code = destroy_swarm(s);
    if (code)
        return code;
    if (s->cli->json)
        return print_swarm_json(
            json_pack("{s:s,s:i,s:i}", "dir", s->folder.path, "size", (int)s->folder.record.nodes, "stopped", stopped));
    if (exists)
        (void)printf("stopped %d node%s and removed the swarm in %s\n", stopped, gn_cli_plural(stopped),
                     s->folder.path);
    else
        gn_cli_say(s->cli, "there is no swarm in %s", s->folder.path);
    return GN_EXIT_DONE;
}

static int cmd_swarm_down(struct gn_cli *cli)
{
    return with_swarm(cli, swarm_down);
}

const struct gn_cli_command gn_cli_cmd_swarm_down = {
    .name = "swarm down",
    .args = "",
    .summary = "stop the swarm and delete its files",
    .help = "Kills the swarm's nodes and deletes their data folders and logs. The command identifies each node\n"
            "by a file lock that its process holds, so it is also safe after a crash or a reboot. It succeeds\n"
            "if there is no swarm.",
    .options = dir_options,
    .run = cmd_swarm_down,
};
