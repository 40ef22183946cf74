/* cli/crash.c - names the damaged databases after a crash of the node. */
#include "cli/crash.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "cli/os_compat.h"
#include "storage/store/lmdb_check.h"

#define REPORTER "ghostnet-crash"
#define RESTART_ADVICE "A restart repairs the database"
#define DIR_VARIABLE "GHOSTNET_CRASH_DIR" /* A signal handler has no argument for user data. */

static void on_crash(int number)
{
    char name[] = REPORTER, digits[] = {(char)('0' + number / 10), (char)('0' + number % 10), '\0'};
    struct rlimit core;
    if (getrlimit(RLIMIT_CORE, &core) == 0 && core.rlim_cur == 0) /* A core dump needs the original process. */
        gn_os_exec_self((char *[]){name, digits, NULL});
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

void gn_cli_crash_watch(const char *data_dir)
{
    struct sigaction action = {.sa_handler = on_crash}, old;
    if (setenv(DIR_VARIABLE, data_dir, 1) != 0)
        return;
    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(SIGBUS, &action, NULL);
    (void)sigaction(SIGABRT, &action, NULL);
    if (sigaction(SIGSEGV, NULL, &old) == 0 && old.sa_handler == SIG_DFL) /* A sanitizer keeps its handler. */
        (void)sigaction(SIGSEGV, &action, NULL);
}

static void report_database(const char *dir, const char *name, const char *advice)
{
    char path[2 * PATH_MAX];
    const char *why = "";
    bool foreign = false;
    (void)snprintf(path, sizeof path, "%s/%s/data.mdb", dir, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    const enum gn_err err = gn_lmdb_check_file(&why, &foreign, gn_alloc_default(), fd);
    if (err == GN_E_CORRUPT)
        (void)fprintf(stderr, "ghostnet: the database %s is damaged: %s. %s\n", path, why, advice);
    else if (err == GN_E_IO)
        (void)fprintf(stderr, "ghostnet: cannot read the database %s. Check the disk\n", path);
    (void)close(fd);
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
    report_database(data_dir, "store", "Move store/ away to start with an empty database, or restore a backup");
    report_database(data_dir, "spaces", RESTART_ADVICE);
    (void)snprintf(folders, sizeof folders, "%s/folders", data_dir);
    DIR *dir = opendir(folders);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        report_database(folders, entry->d_name, RESTART_ADVICE);
    if (dir)
        (void)closedir(dir);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
    _exit(128 + number); /* The first process of a container ignores the signal. */
}
