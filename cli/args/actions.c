/* cli/args/actions.c - selects an action, and checks that the given options belong to that action. */
#include "cli/args/actions.h"

#include <string.h>

#include "base/check.h"
#include "base/edit_distance.h"
#include "cli/args/misplaced.h"

const struct gn_cli_command *gn_cli_actions_find(const struct gn_cli_command *commands,
                                                 const struct gn_cli_command *parent, const char *word)
{
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (gn_cli_in_group(c, parent->name) && strcmp(gn_cli_last_word(c), word) == 0)
            return c;
    return parent;
}

static int report_unknown_action(const struct gn_cli *cli, const char *word)
{
    static const char *const synonyms[][2] = {{"create", "new"},    {"add", "new"},      {"init", "new"},
                                              {"ls", "list"},       {"import", "join"},  {"share", "invite"},
                                              {"ticket", "invite"}, {"delete", "leave"}, {"remove", "leave"},
                                              {"rm", "leave"},      {"export", "invite"}};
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

int gn_cli_actions_report_unused(const char *option, const char *reason)
{
    return gn_cli_fail(GN_EXIT_USAGE, "--%s has no effect %s, so nothing was done", option, reason);
}

int gn_cli_actions_select(struct gn_cli *cli)
{
    char reason[64];
    GN_CHECK(cli->args_len > 0);
    const char *action = *cli->args++;
    cli->args_len--;
    cli->command = gn_cli_actions_find(cli->commands, cli->command, action);
    if (!cli->command->run)
        return report_unknown_action(cli, action);
    (void)snprintf(reason, sizeof reason, "on '%s'", cli->command->name);
    for (size_t i = 0; i < cli->given_len; i++) {
        const char *option = cli->given[i].option->name;
        if (!gn_cli_has_option(cli->command->options, option))
            return gn_cli_actions_report_unused(option, reason);
    }
    return GN_EXIT_DONE;
}
