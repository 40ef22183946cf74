/* cli/commands/help.c - the commands `help`, `version` and `demo`. */
#include <gnutls/gnutls.h>
#include <lmdb.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/units.h"
#include "cli/args/overview.h"
#include "cli/commands/candidates.h"
#include "cli/commands/common/cmd.h"
#include "cli/demo/demo.h"
#include "transport/quic/compat.h"

#if defined(__clang__)
#define COMPILER __VERSION__ /* Clang's version string includes the compiler's name. */
#else
#define COMPILER "gcc " __VERSION__
#endif

static int cmd_demo(struct gn_cli *cli)
{
    struct gn_demo_options options = {.keep = gn_cli_value(cli, "preserve") != NULL,
                                      .colours = gn_cli_colours(STDOUT_FILENO)};
    const char *nodes = gn_cli_value(cli, "nodes"), *size = gn_cli_value(cli, "size");
    if (nodes) {
        bool number = strlen(nodes) <= 4 && strspn(nodes, "0123456789") == strlen(nodes);
        options.nodes = number ? (unsigned)strtoul(nodes, NULL, 10) : 0;
        if (options.nodes == 0)
            return gn_cli_fail(GN_EXIT_USAGE, "invalid --nodes '%.40s': expected a number from 8 to 64", nodes);
    }
    if (size && gn_units_parse_size(&options.file_bytes, size, strlen(size)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --size '%.40s': expected a size such as 64MiB or 1GiB", size);
    return gn_demo_run(&options);
}

static const struct gn_cli_option demo_options[] = {
    {"nodes", 0, "N", "number of nodes, from 8 to 64 (default 10)"},
    {"size", 0, "SIZE", "size of the largest shared file (default 256MiB)"},
    {"preserve", 0, NULL, "keep the temporary folder and the logs"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_demo = {
    .name = "demo",
    .args = "",
    .summary = "try ghostnet with several nodes on this machine",
    .help = "Starts real nodes as separate processes, stores a value, and shares a folder. It then kills two\n"
            "nodes and shows that the value and the folder are still available. All files are removed at the end.",
    .options = demo_options,
    .run = cmd_demo,
};

static int cmd_version(struct gn_cli *cli)
{
    const char *quic = ngtcp2_version(0)->version_str, *quic_library = GN_COMPAT_BUILT_IN ? "built in" : "system";
    const char *lmdb = mdb_version(NULL, NULL, NULL);
    if (cli->json) {
        json_t *v = json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:s}", "version", GN_VERSION, "commit", cli->commit,
                              "build", GN_BUILD, "compiler", COMPILER, "ngtcp2", quic, "quic_library", quic_library,
                              "gnutls", gnutls_check_version(NULL), "libsodium", sodium_version_string(), "libuv",
                              uv_version_string(), "lmdb", lmdb);
        gn_cli_print_json(v);
        json_decref(v);
        return GN_EXIT_DONE;
    }
    (void)printf("ghostnet %s (%s build, %s, commit %s)\nngtcp2 %s (%s), GnuTLS %s, libsodium %s, libuv %s, %s\n",
                 GN_VERSION, GN_BUILD, COMPILER, cli->commit, quic, quic_library, gnutls_check_version(NULL),
                 sodium_version_string(), uv_version_string(), lmdb);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_version = {
    .name = "version",
    .args = "",
    .summary = "print version information",
    .help =
        "Prints the version of ghostnet, the build type, the compiler, the commit and the versions of the libraries.",
    .run = cmd_version,
};

/* Prints a command's name, arguments, summary and options as one line of JSON. */
static void print_line(const struct gn_cli_command *c)
{
    json_t *options = json_array();
    for (const struct gn_cli_option *o = c->options; o && o->name; o++)
        (void)json_array_append_new(options,
                                    json_pack("{s:s,s:s?,s:s}", "name", o->name, "value", o->metavar, "help", o->help));
    json_t *line = json_pack("{s:s,s:s,s:s,s:o}", "name", c->name, "arguments", c->args, "summary", c->summary,
                             "options", options);
    gn_cli_print_json(line);
    json_decref(line);
}

/* Prints JSON for the command `one`, for the subcommands of `group`, or for all commands if both are NULL. */
static void print_lines(const struct gn_cli_command *commands, const struct gn_cli_command *one, const char *group)
{
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (one ? c == one : !group || gn_cli_in_group(c, group))
            print_line(c);
}

static void print_names(const struct gn_cli_command *commands)
{
    for (const struct gn_cli_command *c = commands; c->name; c++)
        (void)printf("%s\n", c->name);
}

#define SETTINGS "config.ini" /* The help topic that lists the settings. */

static int help_settings(const struct gn_cli *cli)
{
    if (gn_cli_value(cli, "man"))
        gn_cli_help_man_settings(stdout);
    else
        gn_cli_help_settings(stdout);
    return GN_EXIT_DONE;
}

static int help_completion(const struct gn_cli *cli)
{
    static const struct {
        const char *shell;
        void (*print)(FILE *out, const struct gn_cli_command *commands);
    } shells[] = {{"bash", gn_cli_help_completion}, {"zsh", gn_cli_help_zsh}, {"fish", gn_cli_help_fish}};
    const char *shell = cli->args_len > 0 ? cli->args[0] : "bash";
    for (size_t i = 0; i < GN_ARRAY_LEN(shells); i++)
        if (strcmp(shell, shells[i].shell) == 0) {
            shells[i].print(stdout, cli->commands);
            return GN_EXIT_DONE;
        }
    return gn_cli_fail(GN_EXIT_USAGE, "unknown shell '%.40s': expected bash, zsh or fish", shell);
}

/* Handles `help completion`, which explains the scripts, and `help completion SHELL`, which prints one. */
static int help_completion_topic(struct gn_cli *cli)
{
    cli->args++;
    if (--cli->args_len > 0)
        return help_completion(cli);
    (void)fputs("The shell can complete commands, options, settings, and the names of peers, spaces and folders.\n"
                "To turn on completion, add one of these lines to the shell's startup file:\n\n"
                "  bash  source <(ghostnet help --completion bash)\n"
                "  zsh   source <(ghostnet help --completion zsh)  # after compinit\n"
                "  fish  ghostnet help --completion fish | source\n",
                stdout);
    return GN_EXIT_DONE;
}

/* Replaces an alias in the arguments with the real command. Returns -1 to continue, or an exit code. */
static int expand_topic_alias(struct gn_cli *cli, struct gn_cli_words *words)
{
    int code = gn_cli_expand_alias(words, cli->commands, cli->args_len, cli->args);
    cli->args = words->at;
    cli->args_len = words->len;
    for (int i = 0; i < words->len; i++)
        if (words->at[i][0] == '-')
            cli->args_len = words->len = i;
    return code;
}

static int report_unknown_topic(const struct gn_cli *cli)
{
    char name[128];
    const bool two = cli->args_len > 1;
    (void)snprintf(name, sizeof name, "%.60s%s%.60s", cli->args[0], two ? " " : "", two ? cli->args[1] : "");
    const char *similar = gn_cli_similar(cli->commands, name);
    if (similar)
        return gn_cli_fail(GN_EXIT_USAGE, "unknown command '%s'. Did you mean '%s'?", name, similar);
    return gn_cli_fail(GN_EXIT_USAGE, "unknown command '%s'. See 'ghostnet help'", name);
}

static int cmd_help(struct gn_cli *cli)
{
    struct gn_cli_words typed;
    int words = 0;
    if (gn_cli_value(cli, "suggest")) {
        gn_cli_candidates_print(cli);
        return GN_EXIT_DONE;
    }
    if (gn_cli_value(cli, "completion"))
        return help_completion(cli);
    if (cli->args_len > 0 && strcmp(cli->args[0], "completion") == 0)
        return help_completion_topic(cli);
    if (cli->args_len == 1 && strcmp(cli->args[0], SETTINGS) == 0)
        return help_settings(cli);
    const bool all = cli->args_len == 1 && strcmp(cli->args[0], "all") == 0;
    cli->args_len -= all;
    int code = expand_topic_alias(cli, &typed);
    if (code >= 0)
        return code;
    const struct gn_cli_command *c = gn_cli_find(cli->commands, cli->args_len, cli->args, &words);
    bool group = cli->args_len == 1 && gn_cli_group(cli->commands, cli->args[0]);
    const bool is_action = c && (!c->run || words > 2); /* The arguments of an action may follow. */
    if (!group && !is_action && words != cli->args_len)
        return report_unknown_topic(cli);
    if (gn_cli_value(cli, "man") && group && !c)
        gn_cli_help_man_group(stdout, cli->commands, cli->args[0]);
    else if (gn_cli_value(cli, "man"))
        gn_cli_help_man(stdout, cli->commands, c);
    else if (gn_cli_value(cli, "names"))
        print_names(cli->commands);
    else if (cli->json)
        print_lines(cli->commands, c, group ? cli->args[0] : NULL);
    else if (c)
        gn_cli_help_command(stdout, cli->commands, c);
    else if (group)
        gn_cli_help_group(stdout, cli->commands, cli->args[0]);
    else if (all)
        gn_cli_help_all(stdout, cli->commands);
    else
        gn_cli_overview_print(stdout, cli->commands);
    return GN_EXIT_DONE;
}

static const struct gn_cli_option help_options[] = {
    {"man", 0, NULL, "print the help as a man page (roff)"},
    {"completion", 0, NULL, "print a shell completion script; pass bash (default), zsh or fish as the argument"},
    {"names", 0, NULL, "print only the command names, one per line"},
    {"suggest", 0, NULL, "for the completion scripts: print the names that can follow the words after '--'"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_help = {
    .name = "help",
    .args = "[COMMAND]",
    .summary = "show help for a command",
    .help = "Prints the help for COMMAND, or the main commands. 'ghostnet help all' lists all commands, and\n"
            "'ghostnet help config.ini' lists all settings. 'ghostnet help completion' explains shell completion.",
    .options = help_options,
    .args_max = -1,
    .run = cmd_help,
};
