/* cli/crash.c - restarts a node that a damaged database has crashed. */
#include "cli/crash.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "storage/store/lmdb_check.h"

#define REPORTER "ghostnet-crash"
#define RESTART_ADVICE "A restart repairs the database"
#define RESTART_INTERVAL_S 60U /* A bad disk must not restart the node constantly. */
#define VARIABLE_MAX 40U
/* The state is in the environment, because a signal handler has no argument for user data. */
#define DIR_VARIABLE "GHOSTNET_CRASH_DIR"
#define ARGUMENT_VARIABLE "GHOSTNET_CRASH_ARG%zu"
#define RESTARTED_VARIABLE "GHOSTNET_CRASH_RESTARTED" /* The monotonic time of the last restart, in seconds. */

static void on_crash(int number)
{
    char name[] = REPORTER, digits[] = {(char)('0' + number / 10), (char)('0' + number % 10), '\0'};
    struct rlimit core;
    if (getrlimit(RLIMIT_CORE, &core) == 0 && core.rlim_cur == 0) /* A core dump needs the original process. */
        (void)execv("/proc/self/exe", (char *[]){name, digits, NULL});
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* A sanitizer keeps its handler for SIGSEGV. */
static void replace_handler(void (*from)(int), void (*to)(int))
{
    static const int numbers[] = {SIGBUS, SIGABRT, SIGSEGV};
    struct sigaction action = {.sa_handler = to}, old;
    (void)sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < GN_ARRAY_LEN(numbers); i++)
        if (sigaction(numbers[i], NULL, &old) == 0 && (numbers[i] != SIGSEGV || old.sa_handler == from))
            (void)sigaction(numbers[i], &action, NULL);
}

static const char *argument_name(char out[VARIABLE_MAX], size_t index)
{
    (void)snprintf(out, VARIABLE_MAX, ARGUMENT_VARIABLE, index);
    return out;
}

void gn_cli_crash_watch(const char *data_dir, char *const *argv)
{
    char name[VARIABLE_MAX];
    size_t argc = 0;
    while (argv[argc] && setenv(argument_name(name, argc), argv[argc], 1) == 0)
        argc++;
    if (argv[argc] || unsetenv(argument_name(name, argc)) != 0 || setenv(DIR_VARIABLE, data_dir, 1) != 0)
        return;
    replace_handler(SIG_DFL, on_crash);
}

void gn_cli_crash_unwatch(void)
{
    replace_handler(on_crash, SIG_DFL);
}

/* Returns true if the database is damaged. */
static bool report_database(const char *dir, const char *name, const char *advice)
{
    char path[2 * PATH_MAX];
    const char *why = "";
    bool foreign = false;
    (void)snprintf(path, sizeof path, "%s/%s/data.mdb", dir, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const enum gn_err err = gn_lmdb_check_file(&why, &foreign, gn_alloc_default(), fd);
    if (err == GN_E_CORRUPT)
        (void)fprintf(stderr, "ghostnet: the database %s is damaged: %s. %s\n", path, why, advice);
    else if (err == GN_E_IO)
        (void)fprintf(stderr, "ghostnet: cannot read the database %s. Check the disk\n", path);
    (void)close(fd);
    return err == GN_E_CORRUPT;
}

/* Returns only if the node cannot be restarted. */
static void restart_node(void)
{
    char text[VARIABLE_MAX];
    const char *restarted = getenv(RESTARTED_VARIABLE);
    const unsigned long long now_s = gn_os_clock_now() / GN_SECONDS(1);
    size_t argc = 0;
    (void)snprintf(text, sizeof text, "%llu", now_s);
    if ((restarted && now_s < strtoull(restarted, NULL, 10) + RESTART_INTERVAL_S) ||
        setenv(RESTARTED_VARIABLE, text, 1) != 0)
        return;
    while (getenv(argument_name(text, argc)))
        argc++;
    char **argv = calloc(argc + 1U, sizeof *argv);
    if (!argv)
        return;
    for (size_t i = 0; i < argc; i++)
        argv[i] = getenv(argument_name(text, i));
    (void)fputs("ghostnet: restarting the node\n", stderr);
    (void)execv("/proc/self/exe", argv);
    free(argv);
}

void gn_cli_crash_report(int argc, char **argv)
{
    char folders[PATH_MAX];
    sigset_t none;
    const char *data_dir = getenv(DIR_VARIABLE);
    if (argc != 2 || !data_dir || strcmp(argv[0], REPORTER) != 0)
        return;
    const int number = (int)strtol(argv[1], NULL, 10);
    (void)fprintf(stderr, "ghostnet: the node has crashed with signal %d\n", number);
    (void)report_database(data_dir, "store", "Move store/ away to start with an empty database, or restore a backup");
    bool is_repairable = report_database(data_dir, "spaces", RESTART_ADVICE);
    (void)snprintf(folders, sizeof folders, "%s/folders", data_dir);
    DIR *dir = opendir(folders);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        is_repairable |= report_database(folders, entry->d_name, RESTART_ADVICE);
    if (dir)
        (void)closedir(dir);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (is_repairable)
        restart_node();
    (void)signal(number, SIG_DFL);
    (void)raise(number);
    _exit(128 + number); /* The first process of a container ignores the signal. */
}
