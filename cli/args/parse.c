/* cli/args/parse.c - parses the options and arguments of the command line, and runs the command. */
#include <errno.h>
#include <getopt.h>
#include <jansson.h>
#include <limits.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_io.h"
#include "base/units.h"
#include "cli/args/actions.h"
#include "cli/args/cli.h"
#include "cli/args/misplaced.h"
#include "cli/args/overview.h"
#include "cli/args/secret_args.h"
#include "cli/args/service.h"
#include "node/system/name_service.h"
#include "rpc/client.h"

#define OPTIONS_MAX 64U
/* For a long option, getopt returns this number plus the option's index. The number is higher than the code of any
 * short option letter. */
#define FIRST_CODE 1000

/* ---- Options --------------------------------------------------------------------------------------------------- */

/* The options of a command in the form that getopt_long needs. */
struct parser {
    const struct gn_cli_option *options[OPTIONS_MAX];
    struct option longs[OPTIONS_MAX + 1];
    char shorts[2 * OPTIONS_MAX + 3];
    size_t len;
};

static void parser_add(struct parser *p, const struct gn_cli_option *options)
{
    for (; options && options->name; options++) {
        GN_CHECK(p->len < OPTIONS_MAX);
        p->options[p->len] = options;
        p->longs[p->len] = (struct option){.name = options->name,
                                           .has_arg = options->metavar ? required_argument : no_argument,
                                           .val = FIRST_CODE + (int)p->len};
        if (options->letter) {
            size_t n = strlen(p->shorts);
            p->shorts[n] = options->letter;
            p->shorts[n + 1] = options->metavar ? ':' : '\0';
        }
        p->len++;
    }
}

/* A lifetime is both --ttl and --expires. Returns the other name only if `argv` has it in full, because that name must
 * not make the abbreviation of another option ambiguous. */
static const char *find_lifetime_name(const struct gn_cli_option *option, int argc, char **argv)
{
    const char *other = strcmp(option->name, "ttl") == 0       ? "--expires"
                        : strcmp(option->name, "expires") == 0 ? "--ttl"
                                                               : NULL;
    for (int i = 1; other && i < argc; i++)
        if (strcspn(argv[i], "=") == strlen(other) && strncmp(argv[i], other, strlen(other)) == 0)
            return other + 2;
    return NULL;
}

/* Adds the names that the help omits. Each has the code of the option for which it stands. */
static void parser_add_other_names(struct parser *p, const struct gn_cli_command *command, int argc, char **argv)
{
    size_t len = p->len;
    for (size_t i = 0; command && i < p->len; i++) {
        const char *name = find_lifetime_name(p->options[i], argc, argv);
        if (!name)
            continue;
        GN_CHECK(len < OPTIONS_MAX);
        p->longs[len] = p->longs[i];
        p->longs[len++].name = name;
    }
}

static const struct gn_cli_option *parser_find(const struct parser *p, int code)
{
    if (code >= FIRST_CODE)
        return p->options[code - FIRST_CODE];
    for (size_t i = 0; i < p->len; i++)
        if (p->options[i]->letter == code)
            return p->options[i];
    return NULL;
}

static bool is_global(const struct gn_cli_option *option)
{
    for (const struct gn_cli_option *global = gn_cli_globals; global->name; global++)
        if (option == global)
            return true;
    return false;
}

static bool names_a_path(const struct gn_cli_option *option)
{
    static const char *const metavars[] = {"DIR", "FILE", "FOLDER", "PATH"};
    for (size_t i = 0; option->metavar && i < GN_ARRAY_LEN(metavars); i++)
        if (strcmp(option->metavar, metavars[i]) == 0)
            return true;
    return false;
}

/* Shells do not expand the tilde in --option=~/path or --option=~user/path, so this function does. A path that exists
 * as it is written stays unchanged. Returns 0 or an exit code. */
static int expand_tilde(struct gn_cli *cli, const struct gn_cli_option *option, const char **value)
{
    char user[LOGIN_NAME_MAX];
    const char *path = *value;
    if (!names_a_path(option) || path[0] != '~' || access(path, F_OK) == 0)
        return 0;
    const char *rest = path + strcspn(path, "/");
    (void)snprintf(user, sizeof user, "%.*s", (int)(rest - path - 1), path + 1);
    const char *home = *user ? NULL : getenv("HOME");
    if (!home || !*home) {
        const struct passwd *account = *user ? getpwnam(user) : getpwuid(getuid());
        home = account ? account->pw_dir : NULL;
    }
    if (!home && *user && !*rest)
        return 0; /* The tilde does not name a user, so the value is an ordinary file name such as "~draft.txt". */
    if (!home)
        return gn_cli_fail(GN_EXIT_USAGE,
                           "--%s: cannot find the home folder in '%.80s'. Use an absolute path" GN_NAME_SERVICE_ADVICE,
                           option->name, path);
    const size_t capacity = sizeof cli->paths - cli->paths_len;
    const int len = snprintf(cli->paths + cli->paths_len, capacity, "%s%s", home, rest);
    if (len < 0 || (size_t)len >= capacity)
        return gn_cli_fail(GN_EXIT_USAGE, "--%s: the path is too long", option->name);
    *value = cli->paths + cli->paths_len;
    cli->paths_len += (size_t)len + 1U;
    return 0;
}

static int refuse_timeout(const char *value)
{
    return gn_cli_fail(GN_EXIT_USAGE, "invalid --timeout '%.40s': expected a duration such as 500ms, 30s, 10m or 2h",
                       value);
}

static int apply_global(struct gn_cli *cli, const struct gn_cli_option *option, const char *value)
{
    if (strcmp(option->name, "json") == 0)
        cli->json = true;
    else if (strcmp(option->name, "quiet") == 0)
        cli->quiet = true;
    else if (strcmp(option->name, "verbose") == 0)
        cli->verbose = true;
    else if (strcmp(option->name, "timeout") == 0) {
        if (gn_units_parse_duration(&cli->timeout_us, value, strlen(value)))
            return refuse_timeout(value);
        cli->tries_once = cli->timeout_us == 0;
    } else if (strcmp(option->name, "data-dir") == 0) {
        if (!*value || strlen(value) >= sizeof cli->data_dir)
            return gn_cli_fail(GN_EXIT_USAGE,
                               "invalid --data-dir: expected the path of a folder, got an empty or overlong path");
        (void)snprintf(cli->data_dir, sizeof cli->data_dir, "%s", value);
    }
    return 0;
}

/* Prints why getopt rejected an option, and returns the exit code. `optopt` holds the option's letter or code, or 0
 * for an unknown long option. */
static int report_bad_option(const struct gn_cli *cli, const struct parser *p, int code, char **argv)
{
    const char *hint = cli->command ? cli->command->name : "";
    const char *gap = *hint ? " " : "";
    const struct gn_cli_option *option = optopt ? parser_find(p, optopt) : NULL;
    if (option && code == ':')
        return gn_cli_fail(GN_EXIT_USAGE, "option --%s requires a value (%s). See 'ghostnet help%s%s'", option->name,
                           option->metavar, gap, hint);
    if (option)
        return gn_cli_fail(GN_EXIT_USAGE, "option --%s takes no value. See 'ghostnet help%s%s'", option->name, gap,
                           hint);
    for (int i = 1; optopt && i <= optind && argv[i]; i++) {
        const char *name = gn_cli_mistyped_dashes(cli->command, argv[i]);
        if (name)
            return gn_cli_fail(GN_EXIT_USAGE, "unknown option '%.80s'. Did you mean '--%s'?", argv[i], name);
    }
    if (optopt)
        return gn_cli_fail(GN_EXIT_USAGE, "unknown option '-%c'. See 'ghostnet help%s%s'", optopt, gap, hint);
    const char *given = argv[optind - 1];
    const char *similar = gn_cli_similar_option(cli->command, given + strspn(given, "-"));
    if (similar)
        return gn_cli_fail(GN_EXIT_USAGE, "unknown option '%.80s'. Did you mean '--%s'?", given, similar);
    return gn_cli_fail(GN_EXIT_USAGE, "unknown option '%.80s'. See 'ghostnet help%s%s'", given, gap, hint);
}

/* Parses the options in argv. If the command is not known yet, parsing stops at the first argument. Returns -1 to
 * continue, or an exit code after an error. */
static int parse_options(struct gn_cli *cli, int argc, char **argv, bool *help)
{
    struct parser p = {0};
    /* If the arguments contain another command, as in `swarm exec`, the later options belong to that command. */
    const bool permute = cli->command && !(cli->command->args && strstr(cli->command->args, " COMMAND..."));
    p.shorts[0] = permute ? ':' : '+'; /* '+' makes getopt stop at the first argument. */
    p.shorts[1] = permute ? '\0' : ':';
    parser_add(&p, gn_cli_globals);
    parser_add(&p, cli->command ? cli->command->options : NULL);
    parser_add_other_names(&p, cli->command, argc, argv);
    optind = 0; /* Setting optind to 0 makes glibc reset its state and read the mode from p.shorts again. */
    opterr = 0;
    for (int code; (code = getopt_long(argc, argv, p.shorts, p.longs, NULL)) != -1;) {
        const struct gn_cli_option *option = parser_find(&p, code);
        if (!option)
            return report_bad_option(cli, &p, code, argv);
        const char *value = option->metavar ? optarg : NULL;
        const int unexpanded = value ? expand_tilde(cli, option, &value) : 0;
        if (unexpanded)
            return unexpanded;
        if (strcmp(option->name, "help") == 0) {
            *help = true;
        } else if (is_global(option)) {
            int refused = apply_global(cli, option, value ? value : "");
            if (refused)
                return refused;
        } else {
            GN_CHECK(cli->command); /* Only global options are accepted before the command name. */
            if (cli->given_len == GN_CLI_GIVEN_MAX)
                return gn_cli_fail(GN_EXIT_USAGE, "too many options: expected at most %u", GN_CLI_GIVEN_MAX);
            cli->given[cli->given_len].option = option;
            cli->given[cli->given_len++].value = value;
        }
    }
    return -1;
}

/* ---- Commands -------------------------------------------------------------------------------------------------- */

static int report_missing_subcommand(const struct gn_cli_command *commands, const char *group)
{
    struct gn_cli_choices choices = {0};
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (gn_cli_in_group(c, group))
            gn_cli_choices_add(&choices, strchr(c->name, ' ') + 1);
    return gn_cli_fail(GN_EXIT_USAGE, "%s: missing subcommand: expected %s. See 'ghostnet help %s'", group,
                       choices.text, group);
}

/* Handles a group name without a valid subcommand, such as "kv", "kv --help" or "kv gte". */
static int report_unknown_subcommand(const struct gn_cli_command *commands, int argc, char **argv)
{
    char both[64];
    if (argc > 1 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        gn_cli_help_group(stdout, commands, argv[0]);
        return gn_cli_flush(GN_EXIT_DONE);
    }
    if (argc < 2 || argv[1][0] == '-')
        return report_missing_subcommand(commands, argv[0]);
    (void)snprintf(both, sizeof both, "%s %s", argv[0], argv[1]);
    const char *similar = gn_cli_similar(commands, both);
    if (similar)
        return gn_cli_fail(GN_EXIT_USAGE, "unknown command '%s'. Did you mean '%s'?", both, similar);
    return gn_cli_fail(GN_EXIT_USAGE, "unknown command '%s'. See 'ghostnet help %s'", both, argv[0]);
}

static int report_unknown_command(const struct gn_cli_command *commands, int argc, char **argv)
{
    if (gn_cli_group(commands, argv[0]))
        return report_unknown_subcommand(commands, argc, argv);
    if (gn_cli_misplaced(gn_slice_str(argv[0]), 0, "a command"))
        return GN_EXIT_USAGE;
    if (gn_cli_mistyped_dashes(NULL, argv[0]))
        return gn_cli_fail(GN_EXIT_USAGE, "'%.60s' starts with a typographic dash. Type --%s with two hyphens", argv[0],
                           gn_cli_mistyped_dashes(NULL, argv[0]));
    const char *similar = gn_cli_similar(commands, argv[0]);
    if (similar)
        return gn_cli_fail(GN_EXIT_USAGE, "unknown command '%.60s'. Did you mean '%s'?", argv[0], similar);
    return gn_cli_fail(GN_EXIT_USAGE, "unknown command '%.60s'. See 'ghostnet help'", argv[0]);
}

static int run_command(struct gn_cli *cli, const struct gn_secret_args *secrets, int argc, char **argv)
{
    bool help = false;
    int code = parse_options(cli, argc, argv, &help);
    if (code >= 0)
        return code;
    cli->args = argv + optind;
    cli->args_len = argc - optind;
    const bool has_action = !cli->command->run && cli->args_len > 0;
    if (help) {
        gn_cli_help_command(stdout, cli->commands,
                            has_action ? gn_cli_actions_find(cli->commands, cli->command, cli->args[0]) : cli->command);
        return gn_cli_flush(GN_EXIT_DONE);
    }
    if ((has_action && gn_cli_actions_select(cli)) || gn_cli_misplaced_argument(cli))
        return GN_EXIT_USAGE;
    if (cli->tries_once && strcmp(cli->command->name, "kv lock") != 0)
        return refuse_timeout("0");
    if (!cli->command->run || cli->args_len < cli->command->args_min)
        return gn_cli_fail(GN_EXIT_USAGE, "%s: missing argument: expected %s. See 'ghostnet help %s'",
                           cli->command->name, cli->command->args, cli->command->name);
    for (int i = 0; i < cli->args_len && cli->args_len > cli->command->args_max; i++)
        if (gn_cli_mistyped_dashes(cli->command, cli->args[i]) && cli->args[i][0] != '-')
            return gn_cli_fail(GN_EXIT_USAGE, "'%.80s' starts with a typographic dash. Type --%s with two hyphens",
                               cli->args[i], gn_cli_mistyped_dashes(cli->command, cli->args[i]));
    if (cli->command->args_max >= 0 && cli->args_len > cli->command->args_max)
        return gn_cli_fail(GN_EXIT_USAGE, "unexpected argument '%.80s'. See 'ghostnet help %s'",
                           cli->args[cli->command->args_max], cli->command->name);
    if (secrets)
        gn_secret_args_hide(secrets, cli);
    if (!cli->data_dir[0])
        gn_cli_service_choose(cli);
    code = cli->command->run(cli);
    json_decref(cli->names);
    gn_rpc_client_free(cli->client);
    return gn_cli_flush(code);
}

/* `secrets` is NULL if the process list does not show the arguments. */
static int run_command_line(const struct gn_secret_args *secrets, int argc, char **argv,
                            const struct gn_cli_command *commands, const char *commit)
{
    struct gn_cli cli = {.commands = commands, .commit = commit, .argv = argv};
    bool help = false;
    int words = 0;
    char version[] = "version";
    char *version_argv[] = {argv[0], version, NULL};
    gn_os_io_reserve_standard_streams();
    (void)signal(SIGPIPE, SIG_IGN); /* A closed pipe is detected through EPIPE, so SIGPIPE is ignored. */
    if (argc == 2 &&
        (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0 || strcmp(argv[1], "-version") == 0))
        argv = version_argv;
    int code = parse_options(&cli, argc, argv, &help);
    if (code >= 0)
        return code;
    int at = optind;
    if (at >= argc || help) {
        gn_cli_overview_print(help ? stdout : stderr, commands);
        return gn_cli_flush(help ? GN_EXIT_DONE : GN_EXIT_USAGE);
    }
    struct gn_cli_words typed;
    code = gn_cli_expand_alias(&typed, commands, argc - at, argv + at);
    if (code >= 0)
        return code;
    /* A third word is an action, which run_command selects after parsing the options. */
    cli.command = gn_cli_find(commands, typed.len > 2 ? 2 : typed.len, typed.at, &words);
    if (!cli.command)
        return report_unknown_command(commands, typed.len, typed.at);
    /* Pass the last word of the command as argv[0], because getopt skips it as the program name. */
    return run_command(&cli, secrets, typed.len - words + 1, typed.at + words - 1);
}

int gn_cli_main(int argc, char **argv, const struct gn_cli_command *commands, const char *commit)
{
    return run_command_line(NULL, argc, argv, commands, commit);
}

int gn_cli_process_main(int argc, char **argv, const struct gn_cli_command *commands, const char *commit)
{
    struct gn_secret_args secrets;
    if (!gn_secret_args_init(&secrets, argc, argv))
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    const int code = run_command_line(&secrets, argc, secrets.copy, commands, commit);
    gn_secret_args_fini(&secrets);
    return code;
}
