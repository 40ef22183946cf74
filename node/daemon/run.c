/* node/daemon/run.c - prepares the process for `ghostnet run` and starts the daemon. */
#include "node/daemon/run.h"

#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>

#include "base/os_malloc.h"

/* Raises the open-file limit to its maximum, because every API connection and every open file needs a descriptor. */
static void raise_descriptors(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

/* Disables core dumps, because a dump would contain the identity and all keys. The hard limit is unchanged, so
 * `prlimit --core=unlimited --pid PID` can enable dumps for debugging. */
static void refuse_core_dumps(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_CORE, &limit) == 0) {
        limit.rlim_cur = 0;
        (void)setrlimit(RLIMIT_CORE, &limit);
    }
}

enum gn_err gn_run(struct gn_daemon_restart *restart, const struct gn_config *config, const char *data_dir,
                   const struct gn_daemon_started *started)
{
    char why[GN_WHY_MAX];
    (void)signal(SIGPIPE, SIG_IGN);
    /* Ignore SIGUSR1, which many logrotate scripts send and which would kill the process. This daemon reopens its
     * log on SIGHUP. */
    (void)signal(SIGUSR1, SIG_IGN);
    /* With SIGXFSZ ignored, a write beyond `ulimit -f` fails with EFBIG and is handled like a full disk. */
    (void)signal(SIGXFSZ, SIG_IGN);
    raise_descriptors();
    refuse_core_dumps();
    /* Few arenas and the daemon's periodic malloc_trim keep an idle node small. The thresholds let a busy node reuse
     * the buffers of its requests, instead of faulting in new pages for each request. */
    (void)mallopt(M_ARENA_MAX, 2);
    (void)mallopt(M_MMAP_THRESHOLD, 2 * 1024 * 1024);
    (void)mallopt(M_TRIM_THRESHOLD, 8 * 1024 * 1024);
    const enum gn_err err = gn_daemon_run(why, restart, config, data_dir, started);
    if (err)
        (void)fprintf(stderr, "ghostnet: %s\n", why);
    return err;
}
