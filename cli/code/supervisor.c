/* cli/code/supervisor.c - prints the lines for a supervising program, and notices when that program has ended. */
#include "cli/code/supervisor.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "cli/commands/common/cmd.h"
#include "cli/commands/common/prompt.h"
#include "rpc/json/json.h"

bool gn_supervisor_is_present(const struct gn_cli *cli)
{
    return gn_cli_value(cli, "supervised") != NULL;
}

void gn_supervisor_attach(struct gn_cli *cli)
{
    if (!gn_supervisor_is_present(cli))
        return;
    cli->json = true;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    (void)signal(SIGPIPE, SIG_IGN); /* The command must still delete its temporary node if the supervisor dies. */
}

bool gn_supervisor_has_left(const struct gn_cli *cli)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    return gn_supervisor_is_present(cli) && poll(&input, 1, 0) > 0 && (input.revents & POLLHUP);
}

bool gn_supervisor_can_ask(const struct gn_cli *cli)
{
    return gn_supervisor_is_present(cli) || isatty(STDIN_FILENO);
}

static void print_report(json_t *report)
{
    if (report)
        gn_cli_print_json(report);
    json_decref(report);
}

void gn_supervisor_ask(const struct gn_cli *cli, const char *question)
{
    if (gn_supervisor_is_present(cli))
        print_report(json_pack("{s:o}", "question", gn_json_text(question)));
    else
        gn_prompt_print("%s", question);
}

void gn_supervisor_report(const char *stage, uint64_t done, uint64_t total)
{
    print_report(
        json_pack("{s:o,s:I,s:I}", "stage", gn_json_text(stage), "done", (json_int_t)done, "total", (json_int_t)total));
}
