/* cli/commands/files/follow_command.c - records the process of the command, and then lets it run the shell. */
#include "cli/commands/files/follow_command.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands/common/cmd.h"

#define EARLIER_POLL_US 50000U
#define START_TIME_FIELD 22U /* The fields of /proc/PID/stat are numbered as in proc(5). */
#define STATE_FIELD 3U

struct launch {
    const struct gn_follow_dir *dir;
    const struct gn_cli *cli;
    int input; /* A copy of the stdin of `follow`, which the command inherits. */
};

/* ---- Recognizing a process ---- */

static bool read_first_line(char *out, int cap, const char *path)
{
    FILE *file = fopen(path, "re");
    const bool has_line = file && fgets(out, cap, file);
    if (file)
        (void)fclose(file);
    if (has_line)
        out[strcspn(out, "\n")] = '\0';
    return has_line;
}

/* Writes the process id, the start time and the id of this boot, because the system reuses process ids. Returns false
 * if no such process is running. */
static bool identify_process(char out[GN_FOLLOW_PROCESS_MAX], long pid)
{
    char path[48], status[1024], boot[40] = "";
    (void)snprintf(path, sizeof path, "/proc/%ld/stat", pid);
    /* The second field is the program's name in parentheses, which can contain any character. */
    const char *field = read_first_line(status, sizeof status, path) ? strrchr(status, ')') : NULL;
    for (unsigned number = STATE_FIELD; field && number <= START_TIME_FIELD; number++) {
        field = strchr(field + 1, ' ');
        const bool is_zombie = field && number == STATE_FIELD && field[1] == 'Z';
        if (is_zombie)
            return false;
    }
    if (!field)
        return false;
    (void)read_first_line(boot, sizeof boot, "/proc/sys/kernel/random/boot_id");
    (void)snprintf(out, GN_FOLLOW_PROCESS_MAX, "%ld %llu %s", pid, strtoull(field, NULL, 10), boot);
    return true;
}

static bool is_running(const char *process)
{
    char found[GN_FOLLOW_PROCESS_MAX];
    return identify_process(found, strtol(process, NULL, 10)) && strcmp(found, process) == 0;
}

void gn_follow_command_await_earlier(const struct gn_follow_dir *d, const struct gn_cli *cli)
{
    const char *process = gn_follow_dir_state(d)->process;
    if (!is_running(process))
        return;
    gn_cli_say(cli, "waiting for the command that an earlier 'ghostnet follow' has started, which is process %ld",
               strtol(process, NULL, 10));
    while (is_running(process))
        (void)usleep(EARLIER_POLL_US);
}

/* ---- Starting the command ---- */

static int exec_shell(void *data)
{
    const struct launch *launch = data;
    const struct gn_follow_state *state = gn_follow_dir_state(launch->dir);
    char path[GN_FOLLOW_PATH_MAX], permission;
    /* If `follow` dies before it has recorded this process, the pipe ends without a byte. */
    if (read(STDIN_FILENO, &permission, 1) != 1)
        return GN_OS_CHILD_NOT_RUN;
    gn_cli_restore_environment();
    gn_follow_dir_join(launch->dir, path, state->current);
    const bool has_streams =
        dup2(launch->input, STDIN_FILENO) >= 0 && (!launch->cli->json || dup2(STDERR_FILENO, STDOUT_FILENO) >= 0);
    if (has_streams && chdir(path) == 0 && setenv("GHOSTNET_LINK", state->link, 1) == 0)
        gn_os_child_exec("/bin/sh", (const char *const[]){"sh", "-c", gn_cli_value(launch->cli, "exec"), NULL});
    return gn_cli_fail(GN_OS_CHILD_NOT_RUN, "follow: cannot start /bin/sh in %s: %s", path, strerror(errno));
}

enum gn_err gn_follow_command_start(struct gn_os_child **out, struct gn_follow_dir *d, const struct gn_cli *cli)
{
    char process[GN_FOLLOW_PROCESS_MAX] = "unknown"; /* A system without /proc cannot recognize the process. */
    struct launch launch = {.dir = d, .cli = cli, .input = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)};
    const struct gn_os_child_config config = {
        .run = exec_shell, .data = &launch, .pipes_stdin = true, .outlives_parent = true};
    if (launch.input < 0)
        return gn_err_from_errno(errno);
    enum gn_err err = gn_os_child_start(out, &config);
    (void)close(launch.input);
    if (err)
        return err;
    (void)identify_process(process, gn_os_child_pid(*out));
    err = gn_follow_dir_begin_command(d, process);
    if (!err)
        err = gn_os_child_write(*out, "y", 1);
    gn_os_child_close(*out, GN_OS_CHILD_STDIN);
    if (err) {
        gn_os_child_free(*out);
        *out = NULL;
    }
    return err;
}
