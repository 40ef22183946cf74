/* cli/args/match.c - finds the command that the first words of the command line name. */
#include <string.h>

#include "cli/args/cli.h"

int gn_cli_match_words(const char *text, int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        const size_t len = strcspn(text, " ");
        if (strlen(argv[i]) != len || strncmp(argv[i], text, len) != 0)
            break;
        if (text[len] == '\0')
            return i + 1;
        text += len + 1;
    }
    return 0;
}

const struct gn_cli_command *gn_cli_find(const struct gn_cli_command *commands, int argc, char **argv, int *words)
{
    const struct gn_cli_command *found = NULL;
    *words = 0;
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        const int matched = gn_cli_match_words(c->name, argc, argv);
        if (matched > *words) {
            *words = matched;
            found = c;
        }
    }
    return found;
}

const char *gn_cli_last_word(const struct gn_cli_command *command)
{
    const char *space = strrchr(command->name, ' ');
    return space ? space + 1 : command->name;
}

bool gn_cli_in_group(const struct gn_cli_command *command, const char *word)
{
    size_t len = strlen(word);
    return len > 0 && strncmp(command->name, word, len) == 0 && strrchr(command->name, ' ') == command->name + len;
}

const struct gn_cli_command *gn_cli_group(const struct gn_cli_command *commands, const char *word)
{
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (gn_cli_in_group(c, word))
            return c;
    return NULL;
}

bool gn_cli_has_option(const struct gn_cli_option *options, const char *name)
{
    while (options && options->name && strcmp(options->name, name) != 0)
        options++;
    return options && options->name;
}
