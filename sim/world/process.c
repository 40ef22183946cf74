/* sim/world/process.c - forks the process of a run, and cleans up after it. */
#include "sim/world/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_child.h"
#include "base/os_remove.h"
#include "sim/run/whole.h"
#include "sim/world/nodes.h"
#include "sim/world/system/sockets.h"

#define FOLDER_MAX 80U /* The paths of the Unix sockets in the folder must fit into 108 bytes. */

static bool keeps_folder;

void process_keep_folder(void)
{
    keeps_folder = true;
}

static void prepare_process(enum verbosity verbosity)
{
    struct rlimit files = {0};
    setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    umask(022);
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (verbosity == SILENT)
        dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
    clearenv(); /* Variables such as https_proxy and TZ would change the nodes' behaviour. */
    setenv("TZ", "UTC0", 1);
    setenv("UV_THREADPOOL_SIZE", "256", 1); /* The simulated pool does not run out of threads. */
}

static bool create_folder(char out[DISK_PATH_MAX], struct outcome *outcome)
{
    const char *variable = getenv("TMPDIR"), *base = variable && *variable ? variable : "/tmp";
    char *absolute = realpath(base, NULL);
    errno = absolute ? ENAMETOOLONG : errno;
    const bool ok = absolute && snprintf(out, DISK_PATH_MAX, "%s/ghostnet-world-XXXXXX", absolute) <= (int)FOLDER_MAX &&
                    mkdtemp(out);
    if (!ok) {
        snprintf(outcome->invariant, sizeof outcome->invariant, GN_WHOLE_SETUP);
        snprintf(outcome->detail, sizeof outcome->detail,
                 "cannot create a folder in %.120s: %s. Set TMPDIR to another folder", base, strerror(errno));
    }
    free(absolute);
    return ok;
}

static double seconds_of(struct timeval t)
{
    return (double)t.tv_sec + (double)t.tv_usec / 1e6;
}

/* Returns the CPU time of all children that this process has reaped. */
static double cpu_seconds_of_children(void)
{
    struct rusage usage;
    GN_CHECK(getrusage(RUSAGE_CHILDREN, &usage) == 0);
    return seconds_of(usage.ru_utime) + seconds_of(usage.ru_stime);
}

struct launch {
    struct outcome *outcome;
    uint64_t seed;
    enum verbosity verbosity;
    const char *folder;
    void (*run)(void *context);
    void *context;
};

static int run_world(void *data)
{
    const struct launch *launch = data;
    prepare_process(launch->verbosity);
    scheduler_init(launch->outcome, launch->verbosity >= TRACE);
    machine_init_all(launch->seed);
    network_init(launch->seed, sockets_deliver);
    network_trace_packets(launch->verbosity == PACKETS);
    nodes_init(launch->folder, launch->verbosity >= DEBUG);
    launch->run(launch->context);
    abort(); /* A run ends its process in world_pass or world_fail. */
}

double process_run(struct outcome *outcome, uint64_t seed, enum verbosity verbosity, void (*run)(void *context),
                   void *context)
{
    char folder[DISK_PATH_MAX];
    struct launch launch = {outcome, seed, verbosity, folder, run, context};
    struct gn_os_child *child;
    struct gn_os_child_exit exit;
    sigset_t stops, previous;
    *outcome = (struct outcome){.finished = false};
    if (!create_folder(folder, outcome))
        return 0;
    /* These signals take effect in the parent only after it has removed the folder. */
    sigemptyset(&stops);
    sigaddset(&stops, SIGINT);
    sigaddset(&stops, SIGTERM);
    sigaddset(&stops, SIGHUP);
    sigprocmask(SIG_BLOCK, &stops, &previous);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    fflush(NULL);

    const double cpu_seconds_before = cpu_seconds_of_children();
    GN_CHECK(gn_os_child_start(&child, &(struct gn_os_child_config){.run = run_world, .data = &launch}) == GN_OK);
    GN_CHECK(gn_os_child_finish(child, &exit, GN_TIME_NEVER) == GN_OK);
    gn_os_child_free(child);
    const double cpu_seconds = cpu_seconds_of_children() - cpu_seconds_before;
    while (wait(NULL) > 0) { /* The user's programs end when the child has ended. */
    }

    if (keeps_folder)
        fprintf(stderr, "ghostnet: the machines' folders are kept in %s\n", folder);
    else
        gn_os_remove_tree(folder);
    sigprocmask(SIG_SETMASK, &previous, NULL);
    if (!outcome->finished) {
        snprintf(outcome->invariant, sizeof outcome->invariant, "crash");
        snprintf(outcome->detail, sizeof outcome->detail, "the process died: %s",
                 exit.signal ? strsignal(exit.signal) : "it exited by itself");
    }
    return cpu_seconds;
}

void *process_share(size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    GN_CHECK(memory && memory != MAP_FAILED);
    return memory;
}
