/* cli/commands/common/children.c - receives signals, forks the program, and runs a user's command in a shell. */
#include "cli/commands/common/children.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

int gn_cli_open_signals(const struct gn_cli *cli)
{
    sigset_t set;
    struct sigaction hangup;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGTERM);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) /* nohup ignores SIGHUP. */
        (void)sigaddset(&set, SIGHUP);
    (void)sigaddset(&set, SIGCHLD);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    const int signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (signals < 0)
        (void)gn_cli_fail(GN_EXIT_FAILED, "%s: cannot receive signals: %s", cli->command->name, strerror(errno));
    return signals;
}

unsigned gn_cli_read_signals(int signals)
{
    struct signalfd_siginfo info;
    unsigned stops = 0;
    while (read(signals, &info, sizeof info) == (ssize_t)sizeof info)
        stops += info.ssi_signo != SIGCHLD; /* That signal only ends the wait. */
    return stops;
}

int gn_cli_fork(struct gn_cli *cli, struct gn_os_child **out, struct gn_os_child_config config)
{
    gn_rpc_client_free(cli->client); /* An event loop must not be shared with a child. */
    cli->client = NULL;
    if (gn_os_child_start(out, &config))
        return gn_cli_fail(GN_EXIT_FAILED, "%s: cannot start a process: %s", cli->command->name, strerror(errno));
    return GN_EXIT_DONE;
}

int gn_cli_require_command(const struct gn_cli *cli, const char *option)
{
    const char *command = gn_cli_value(cli, option);
    if (command[strspn(command, " \t\n")] == '\0')
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --%s: expected a shell command, got an empty text", option);
    return GN_EXIT_DONE;
}

static int exec_in_shell(void *data)
{
    const struct gn_cli_shell *shell = data;
    gn_cli_restore_environment();
    if (!shell->is_background || dup2(STDERR_FILENO, STDOUT_FILENO) >= 0)
        gn_os_child_exec("/bin/sh", (const char *const[]){"sh", "-c", shell->command, NULL});
    return gn_cli_fail(GN_OS_CHILD_NOT_RUN, "cannot start /bin/sh: %s", strerror(errno));
}

int gn_cli_start_shell(struct gn_cli *cli, struct gn_os_child **out, struct gn_cli_shell shell)
{
    const struct gn_os_child_config config = {
        .run = exec_in_shell, .data = &shell, .input = &shell.input, .leads_group = shell.is_background};
    return gn_cli_fork(cli, out, config);
}
