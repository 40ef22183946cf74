/* node/daemon/run.c - `ghostnet run`. */
#include "node/daemon/run.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>

#include "node/daemon/daemon.h"

/* Every connection and file takes a descriptor: take all that we may have. */
static void raise_descriptors(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

/* A core dump would hold the identity and all keys, for any user that can read it later. For a debugger's sake the hard
 * limit stays: prlimit --core=unlimited --pid PID. */
static void refuse_core_dumps(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_CORE, &limit) == 0) {
        limit.rlim_cur = 0;
        (void)setrlimit(RLIMIT_CORE, &limit);
    }
}

enum gn_err gn_run(const struct gn_config *config, const char *data_dir)
{
    char why[GN_WHY_MAX];
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGUSR1, SIG_IGN); /* logrotate sends it to many; ours is SIGHUP */
    (void)signal(SIGXFSZ, SIG_IGN); /* beyond the limit of `ulimit -f` a write says EFBIG: like a full disk */
    raise_descriptors();
    refuse_core_dumps();
    /* Use few malloc arenas and return freed memory early, so that an idle node stays small. */
    (void)mallopt(M_ARENA_MAX, 2);
    (void)mallopt(M_TRIM_THRESHOLD, 256 * 1024);
    const enum gn_err err = gn_daemon_run(why, config, data_dir);
    if (err)
        (void)fprintf(stderr, "ghostnet: %s\n", why);
    return err;
}
