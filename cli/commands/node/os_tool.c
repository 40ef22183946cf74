/* cli/commands/node/os_tool.c - runs a child process whose output is sent to a pipe. */
#include "cli/commands/node/os_tool.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/os_compat.h"

static _Noreturn void exec_tool(int output, const char *const *argv)
{
    char *const *args; /* execvp does not change its arguments, although they are not declared const. */
    memcpy(&args, &argv, sizeof args);
    if (dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0)
        (void)execvp(argv[0], args);
    perror(NULL);
    _exit(127);
}

bool gn_os_tool_run(char out[GN_TOOL_OUTPUT_MAX], const char *const *argv)
{
    char chunk[256];
    int fds[2] = {-1, -1}, status = 0;
    const pid_t pid = pipe2(fds, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid == 0)
        exec_tool(fds[1], argv);
    (void)snprintf(out, GN_TOOL_OUTPUT_MAX, "%s", pid < 0 ? strerror(errno) : "");
    if (fds[0] < 0)
        return false;
    (void)close(fds[1]);
    for (ssize_t len; (len = read(fds[0], chunk, sizeof chunk)) > 0;)
        (void)snprintf(out + strlen(out), GN_TOOL_OUTPUT_MAX - strlen(out), "%.*s", (int)len, chunk);
    (void)close(fds[0]);
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}
