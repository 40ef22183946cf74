/* cli/args/actions.c - selects an action, and checks that the given options belong to that action. */
#include "cli/args/actions.h"

#include <string.h>

#include "base/check.h"
#include "base/edit_distance.h"
#include "cli/args/misplaced.h"

const struct gn_cli_command *gn_cli_actions_find(const struct gn_cli_command *commands,
                                                 const struct gn_cli_command *parent, const char *word)
{
    word = strcmp(word, "export") == 0 ? "invite" : word; /* The former name still works. */
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (gn_cli_in_group(c, parent->name) && strcmp(gn_cli_last_word(c), word) == 0)
            return c;
    return parent;
}

static int report_unknown_action(const struct gn_cli *cli, const char *word)
{
    static const char *const synonyms[][2] = {
        {"create", "new"},   {"add", "new"},       {"init", "new"},     {"ls", "list"},      {"import", "join"},
        {"share", "invite"}, {"ticket", "invite"}, {"delete", "leave"}, {"remove", "leave"}, {"rm", "leave"}};
    struct gn_similar similar = gn_similar_to(word);
    struct gn_cli_choices choices = {0};
    const char *parent = cli->command->name;
    if (gn_cli_misplaced(gn_slice_str(word), 0, "an action"))
        return GN_EXIT_USAGE;
    for (const struct gn_cli_command *c = cli->commands; c->name; c++) {
        if (!gn_cli_in_group(c, parent))
            continue;
        gn_similar_try(&similar, gn_cli_last_word(c));
        gn_cli_choices_add(&choices, gn_cli_last_word(c));
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(synonyms); i++)
        if (strcmp(word, synonyms[i][0]) == 0)
            similar.best = synonyms[i][1];
    if (similar.best)
        return gn_cli_fail(GN_EXIT_USAGE, "%s: unknown action '%.40s'. Did you mean '%s'?", parent, word, similar.best);
    return gn_cli_fail(GN_EXIT_USAGE, "%s: unknown action '%.40s': expected %s", parent, word, choices.text);
}

static bool is_tolerated(const struct gn_cli *cli, const char *option)
{
    static const char *const released[] = {"public",       "sealed", "write", "owner",
                                           "storage-only", "name",   "erase", "force"};
    if (strcmp(cli->action, "invite") == 0 || strcmp(cli->action, "rekey") == 0 || gn_cli_value(cli, "expires") ||
        gn_cli_value(cli, "once"))
        return false;
    for (size_t i = 0; i < GN_ARRAY_LEN(released); i++)
        if (strcmp(option, released[i]) == 0)
            return true;
    return false;
}

int gn_cli_actions_report_unused(const struct gn_cli *cli, const char *option, const char *reason)
{
    if (!is_tolerated(cli, option))
        return gn_cli_fail(GN_EXIT_USAGE, "--%s has no effect %s, so nothing was done", option, reason);
    gn_cli_say(cli, "warning: --%s has no effect %s", option, reason);
    return GN_EXIT_DONE;
}

int gn_cli_actions_select(struct gn_cli *cli)
{
    char reason[64];
    GN_CHECK(cli->args_len > 0);
    cli->action = *cli->args++;
    cli->args_len--;
    cli->command = gn_cli_actions_find(cli->commands, cli->command, cli->action);
    if (!cli->command->run)
        return report_unknown_action(cli, cli->action);
    (void)snprintf(reason, sizeof reason, "on '%s'", cli->command->name);
    for (size_t i = 0; i < cli->given_len; i++) {
        const char *option = cli->given[i].option->name;
        if (!gn_cli_has_option(cli->command->options, option) && gn_cli_actions_report_unused(cli, option, reason))
            return GN_EXIT_USAGE;
    }
    return GN_EXIT_DONE;
}
