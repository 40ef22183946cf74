/* cli/commands/common/prompt.h - asks the user a yes-or-no question on stderr. The default answer is no. */
#ifndef GN_CLI_COMMANDS_COMMON_PROMPT_H
#define GN_CLI_COMMANDS_COMMON_PROMPT_H

#include "cli/args/cli.h"

/* The exit code of a confirmation if stdin is not a terminal and --yes is missing. New commands use GN_PROMPT_REFUSE.
 * The other policies keep the results of released commands. */
enum gn_prompt_policy {
    GN_PROMPT_REFUSE = GN_EXIT_REFUSED,
    GN_PROMPT_USAGE_ERROR = GN_EXIT_USAGE,
    GN_PROMPT_PROCEED = GN_EXIT_DONE,
};

/* Returns true if gn_prompt_confirm would succeed without a question, so that the caller need not print its plan. */
bool gn_prompt_is_skipped(const struct gn_cli *cli, enum gn_prompt_policy policy);
/* Asks the user to confirm a plan, unless --yes was given, and returns an exit code. The answer "no" results in
 * GN_EXIT_REFUSED. Each error message starts with `refusal`, such as "nothing was changed". */
int gn_prompt_confirm(const struct gn_cli *cli, enum gn_prompt_policy policy, const char *refusal, const char *question,
                      ...) __attribute__((format(printf, 4, 5)));

/* The steps of a confirmation, for commands that run an event loop meanwhile or whose stdin carries data. */
void gn_prompt_print(const char *question, ...) __attribute__((format(printf, 1, 2)));
/* Reads one line from the terminal `fd`, and returns true if the user agreed. */
bool gn_prompt_read(int fd);
/* Trims `answer` in place, and returns true if it is "y" or "yes". */
bool gn_prompt_is_yes(char *answer);

#endif
