/* cli/commands/kv/lock_guard.c - waits for new deadlines, and signals the command's process group when they pass. */
#include "cli/commands/kv/lock_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"

#define GUARD_NAME "lock-guard"
#define STAT_ARG_START 48U /* The number of the field arg_start in proc_pid_stat(5). The field arg_end follows. */
/* The timeout of poll does not count a suspend, so the guard reads the clock at least this often. */
#define CLOCK_CHECK GN_MS(100)

static bool has_input(gn_time_us timeout)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    return poll(&input, 1, (int)((timeout + 999U) / 1000U)) > 0;
}

/* Reads all deadlines that have arrived. Returns false if `kv lock` has died. */
static bool read_deadlines(struct gn_lock_deadlines *latest)
{
    while (has_input(0))
        if (read(STDIN_FILENO, latest, sizeof *latest) != (ssize_t)sizeof *latest)
            return false;
    return true;
}

/* Returns true when `*due`, which is a field of `deadlines`, has passed. Returns false if `kv lock` has died. */
static bool await_deadline(struct gn_lock_deadlines *deadlines, const gn_time_us *due)
{
    for (;;) {
        /* The clock is read first, so that no deadline is missed which was sent in time. */
        const gn_time_us now = gn_os_clock_boot();
        if (!read_deadlines(deadlines))
            return false;
        if (now >= *due)
            return true;
        (void)has_input(gn_time_min(*due - now, CLOCK_CHECK));
    }
}

/* Returns the size of the arguments that start at `first`, as the kernel knows them, or 0 if that size is unknown. */
static size_t size_of_arguments(const char *first)
{
    char text[1024] = "", *rest = NULL;
    const int fd = open("/proc/self/stat", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    (void)!read(fd, text, sizeof text - 1U);
    (void)close(fd);
    const char *field = strrchr(text, ')'); /* The second field is the name, which may contain spaces. */
    for (unsigned number = 2; field && number < STAT_ARG_START; number++)
        field = strchr(field + 1, ' ');
    if (!field)
        return 0;
    const uintmax_t start = strtoumax(field, &rest, 10), end = strtoumax(rest, NULL, 10);
    return start == (uintptr_t)first && end > start ? (size_t)(end - start) : 0;
}

/* A user who kills this program or the command by name, as with pkill, must not kill the guard too. */
static void rename_guard(void)
{
    char *title = program_invocation_name;
    const size_t size = size_of_arguments(title);
    memset(title, 0, size);
    (void)snprintf(title, size, "%s", GUARD_NAME);
    (void)prctl(PR_SET_NAME, GUARD_NAME);
}

static void signal_command(const struct gn_lock_guard_config *config, int number)
{
    if (config->group)
        (void)kill(-config->group, number);
}

static int run_guard(void *data)
{
    struct gn_lock_guard_config *config = data;
    struct gn_lock_deadlines *deadlines = &config->deadlines;
    sigset_t all;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, NULL);
    rename_guard();
    (void)!write(STDOUT_FILENO, "\n", 1);
    if (await_deadline(deadlines, &deadlines->terminate_at)) {
        signal_command(config, SIGTERM);
        if (gn_os_clock_boot() < deadlines->kill_at) /* A stopped command may clean up only while it has the lock. */
            signal_command(config, SIGCONT);
        (void)kill(config->renewer, SIGKILL);
        (void)await_deadline(deadlines, &deadlines->kill_at);
    }
    signal_command(config, SIGKILL);
    return EXIT_SUCCESS;
}

/* Until the guard has printed its line, a signal for `kv lock` could end the guard too. */
static enum gn_err await_guard(struct gn_os_child *guard, gn_time_us deadline)
{
    enum gn_err err = GN_OK;
    while (!err && !gn_os_child_next_line(guard, GN_OS_CHILD_STDOUT)) {
        const bool is_running = gn_os_child_fd(guard, GN_OS_CHILD_STDOUT) >= 0;
        err = is_running ? gn_os_child_wait(&guard, 1, -1, deadline) : GN_E_CLOSED;
    }
    return err;
}

enum gn_err gn_lock_guard_start(struct gn_os_child **out, struct gn_lock_guard_config config)
{
    /* kill gives smaller numbers a far wider meaning. */
    GN_CHECK((config.group == 0 || config.group > 1) && config.renewer > 1);
    const struct gn_os_child_config child = {
        .run = run_guard, .data = &config, .pipes_stdin = true, .pipes_stdout = true, .outlives_parent = true};
    const enum gn_err err = gn_os_child_start(out, &child);
    if (err)
        return err;
    (void)setpgid(gn_os_child_pid(*out), 0);
    const gn_time_us patience = gn_time_sub(config.deadlines.terminate_at, gn_os_clock_boot());
    return await_guard(*out, gn_os_clock_now() + patience);
}

enum gn_err gn_lock_guard_move(struct gn_os_child *guard, struct gn_lock_deadlines deadlines)
{
    return gn_os_child_write(guard, &deadlines, sizeof deadlines);
}
