/* cli/commands/candidates.c - lists the names that shell completion offers for an argument. */
#include "cli/commands/candidates.h"

#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "cli/args/actions.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/names.h"
#include "cli/sim/scenario_names.h"

#define REQUEST_TIMEOUT GN_SECONDS(2) /* The user's shell is blocked while the request runs. */

enum kind { NOTHING, PEERS, SPACES, FOLDERS, SERVICES, OFFERS, SCENARIOS, SETTINGS, SWITCHES };

/* The part of the command line that is already typed. */
struct typed {
    const struct gn_cli_command *command;
    const char *first; /* The first argument, or "". */
    int args_len;
    const struct gn_cli_option *pending; /* The option whose value is the next word, or NULL. */
};

static const struct gn_cli_option *find_option(const struct gn_cli_option *o, const char *word)
{
    for (; o && o->name; o++) {
        const size_t len = strcspn(word, "=") - 2U;
        if (word[1] == '-' ? strlen(o->name) == len && strncmp(word + 2, o->name, len) == 0 : word[1] == o->letter)
            return o;
    }
    return NULL;
}

static void use_value(struct gn_cli *cli, const struct gn_cli_option *option, const char *value)
{
    char path[GN_CONF_PATH_MAX];
    if (strcmp(option->name, "data-dir") == 0 && gn_config_resolve_path(path, NULL, value) == GN_OK)
        (void)snprintf(cli->data_dir, sizeof cli->data_dir, "%s", path);
}

static void read_words(struct typed *t, struct gn_cli *cli)
{
    for (int i = 0; i < cli->args_len; i++) {
        const char *word = cli->args[i];
        int words = 0;
        if (t->pending && strcmp(word, "=") == 0) /* bash splits --option=value into three words. */
            continue;
        if (t->pending) {
            use_value(cli, t->pending, word);
            t->pending = NULL;
        } else if (word[0] == '-' && word[1]) {
            const struct gn_cli_option *o = find_option(gn_cli_globals, word);
            o = o || !t->command ? o : find_option(t->command->options, word);
            if (o && o->metavar && strchr(word, '='))
                use_value(cli, o, strchr(word, '=') + 1);
            else if (o && o->metavar)
                t->pending = o;
        } else if (!t->command) {
            t->command = gn_cli_find(cli->commands, cli->args_len - i, cli->args + i, &words);
            if (!t->command)
                return;
            i += words - 1;
        } else if (!t->command->run) {
            t->command = gn_cli_actions_find(cli->commands, t->command, word);
        } else if (t->args_len++ == 0) {
            t->first = word;
        }
    }
}

/* Derives the kind of the next argument from its placeholder in the command's usage line. */
static enum kind kind_of_argument(const struct typed *t)
{
    static const struct {
        const char *group, *placeholder; /* The start of the command's name, and the start of the placeholder. */
        enum kind kind;
    } rules[] = {{"", "PEER", PEERS},
                 {"", "SCENARIO", SCENARIOS},
                 {"sim compare", "A", SCENARIOS},
                 {"sim compare", "B", SCENARIOS},
                 {"kv space ", "SPACE", SPACES},
                 {"kv space unname", "NAME", SPACES},
                 {"folder ", "FOLDER", FOLDERS},
                 {"folder ", "DEVICE", PEERS},
                 {"folder ", "OFFER", OFFERS},
                 {"autostart", "on|", SWITCHES},
                 {"service ", "SERVICE", SERVICES},
                 {"config ", "KEY", SETTINGS}};
    const char *placeholder = t->command->args;
    if (strcmp(t->command->name, "peers") == 0)
        return t->args_len == 1 && strcmp(t->first, "unname") == 0 ? PEERS : NOTHING;
    for (int i = 0; i < t->args_len; i++)
        placeholder += strcspn(placeholder, " ") + (strchr(placeholder, ' ') != NULL);
    placeholder += *placeholder == '[';
    for (size_t i = 0; i < GN_ARRAY_LEN(rules); i++)
        if (strncmp(t->command->name, rules[i].group, strlen(rules[i].group)) == 0 &&
            strncmp(placeholder, rules[i].placeholder, strlen(rules[i].placeholder)) == 0)
            return rules[i].kind;
    return NOTHING;
}

static enum kind kind_of_next_word(const struct typed *t)
{
    if (!t->pending)
        return t->command ? kind_of_argument(t) : NOTHING;
    if (strcmp(t->pending->name, "space") == 0)
        return SPACES;
    return strcmp(t->pending->metavar, "PEER") == 0 ? PEERS : NOTHING;
}

/* Prints a folder's path, and also its relative path if the folder is below the current directory. */
static void print_path(const char *path)
{
    char here[PATH_MAX], shown[PATH_MAX];
    gn_cli_sanitize(shown, sizeof shown, path);
    if (strcmp(shown, path) != 0)
        return;
    const size_t len = getcwd(here, sizeof here) ? strlen(here) : 0;
    if (len > 0 && strncmp(path, here, len) == 0 && path[len] == '/')
        (void)puts(path + len + 1);
    (void)puts(path);
}

static void print_from_node(struct gn_cli *cli, enum kind kind)
{
    static const char *const sources[][2] = {[PEERS] = {"/v1/names", "names"},
                                             [SPACES] = {"/v1/spaces", "spaces"},
                                             [FOLDERS] = {"/v1/folders", "folders"},
                                             [OFFERS] = {"/v1/offers", "offers"},
                                             [SERVICES] = {"/v1/streams", "services"}};
    json_t *response = NULL, *item = NULL;
    size_t i = 0;
    struct gn_rpc_request request = {.method = "GET", .target = sources[kind][0]};
    if (!gn_cli_has_node(cli) || gn_cli_request(cli, &request, REQUEST_TIMEOUT, NULL, &response))
        return;
    json_array_foreach(json_object_get(response, sources[kind][1]), i, item)
    {
        if (kind == FOLDERS)
            print_path(gn_cli_text(item, "path"));
        else if (kind == SPACES && *gn_cli_space_name(item))
            (void)puts(gn_cli_space_name(item));
        else if (kind != PEERS || strcmp(gn_cli_text(item, "kind"), "peer") == 0)
            (void)puts(gn_cli_text(item, *gn_cli_text(item, "name") ? "name" : "id"));
    }
    json_decref(response);
}

/* Prints each setting as SECTION.NAME, and also as NAME if only one section has that name. */
static void print_setting_names(void)
{
    for (unsigned k = 0; k < GN_CONF_KEYS; k++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)k);
        unsigned namesakes = 0;
        for (unsigned other = 0; other < GN_CONF_KEYS; other++)
            namesakes += strcmp(gn_config_row((enum gn_config_key)other)->name, row->name) == 0;
        (void)printf("%s.%s\n", row->section, row->name);
        if (namesakes == 1)
            (void)puts(row->name);
    }
}

void gn_cli_candidates_print(struct gn_cli *cli)
{
    struct typed typed = {.first = ""};
    read_words(&typed, cli);
    const enum kind kind = kind_of_next_word(&typed);
    if (kind == SETTINGS)
        print_setting_names();
    else if (kind == SCENARIOS)
        gn_cli_sim_print_scenario_names();
    else if (kind == SWITCHES)
        (void)puts("on\noff\nstatus");
    else if (kind != NOTHING)
        print_from_node(cli, kind);
}
