/* cli/args/misplaced.h - recognises a link, ticket or code that was given to the wrong command. */
#ifndef GN_CLI_ARGS_MISPLACED_H
#define GN_CLI_ARGS_MISPLACED_H

#include "base/slice.h"
#include "cli/args/cli.h"

enum gn_cli_handle {
    GN_CLI_LINK = 1U << 0U,
    GN_CLI_SPACE_TICKET = 1U << 1U,
    GN_CLI_FOLDER_TICKET = 1U << 2U,
    GN_CLI_SERVICE_TICKET = 1U << 3U,
    GN_CLI_CODE = 1U << 4U,
};

/* Returns true if `text` is a link, a ticket or a code. */
bool gn_cli_is_handle(struct gn_slice text);
/* If `text` is a link, ticket or code of a kind that is not in the set `accepted`, prints the command that takes it and
 * returns GN_EXIT_USAGE. Returns 0 otherwise. `expected` describes the right input. `text` is never printed. */
int gn_cli_misplaced(struct gn_slice text, unsigned accepted, const char *expected);
/* Applies gn_cli_misplaced to the arguments of cli->command. */
int gn_cli_misplaced_argument(const struct gn_cli *cli);

#endif
