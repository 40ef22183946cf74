/* cli/commands/common/prompt.c - prints a yes-or-no question and reads the answer. */
#include "cli/commands/common/prompt.h"

#include <stdarg.h>
#include <strings.h>
#include <unistd.h>

#include "cli/commands/common/cmd.h"

__attribute__((format(printf, 1, 0))) static void print_question(const char *question, va_list args)
{
    if (!isatty(STDERR_FILENO) && isatty(STDIN_FILENO)) { /* Otherwise, the user would not see the question. */
        va_list copy;
        va_copy(copy, args);
        (void)vdprintf(STDIN_FILENO, question, copy);
        (void)dprintf(STDIN_FILENO, " [y/N] ");
        va_end(copy);
    }
    (void)vfprintf(stderr, question, args);
    (void)fputs(" [y/N] ", stderr);
}

void gn_prompt_print(const char *question, ...)
{
    va_list args;
    va_start(args, question);
    print_question(question, args);
    va_end(args);
}

bool gn_prompt_is_yes(char *answer)
{
    const char *word = gn_cli_trim(answer);
    return strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0;
}

bool gn_prompt_read(int fd)
{
    char answer[256] = "";
    if (read(fd, answer, sizeof answer - 1U) <= 0)
        (void)fputc('\n', stderr);
    return gn_prompt_is_yes(answer);
}

bool gn_prompt_is_skipped(const struct gn_cli *cli, enum gn_prompt_policy policy)
{
    return gn_cli_value(cli, "yes") || (policy == GN_PROMPT_PROCEED && !isatty(STDIN_FILENO));
}

int gn_prompt_confirm(const struct gn_cli *cli, enum gn_prompt_policy policy, const char *refusal, const char *question,
                      ...)
{
    va_list args;
    if (gn_prompt_is_skipped(cli, policy))
        return GN_EXIT_DONE;
    if (!isatty(STDIN_FILENO))
        return gn_cli_fail((int)policy, "%s. To confirm this plan without a terminal, pass --yes", refusal);
    va_start(args, question);
    print_question(question, args);
    va_end(args);
    return gn_prompt_read(STDIN_FILENO) ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_REFUSED, "%s", refusal);
}
