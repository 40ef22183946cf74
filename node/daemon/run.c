/* node/daemon/run.c - `ghostnet run`. */
#include "node/daemon/run.h"

#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>

#include "node/state.h"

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

static void warn_of_folder(struct gn_node *n)
{
    const char *remote = gn_datadir_remote(n->dir.path);
    if (remote)
        GN_LOG(&n->log, GN_LOG_WARN, "folder.remote", GN_F_STR("folder", n->dir.path), GN_F_STR("on", remote),
               GN_F_STR("advice", "the store wants a disk of this machine"));
    if (n->dir.open_to_others)
        GN_LOG(&n->log, GN_LOG_WARN, "folder.open", GN_F_STR("folder", n->dir.path),
               GN_F_STR("advice", "others may write to it: chmod go-w it"));
}

enum gn_err gn_run(const struct gn_config *config, const char *data_dir)
{
    struct gn_node *node = NULL;
    char why[GN_WHY_MAX];
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGUSR1, SIG_IGN); /* logrotate sends it to many; ours is SIGHUP */
    (void)signal(SIGXFSZ, SIG_IGN); /* beyond the limit of `ulimit -f` a write says EFBIG: like a full disk */
    raise_descriptors();
    refuse_core_dumps();
    enum gn_err err = gn_node_new(&node, why, config, data_dir);
    if (err) {
        (void)fprintf(stderr, "ghostnet: %s\n", why);
        return err;
    }
    warn_of_folder(node);
    err = gn_node_run(node);
    gn_node_free(node);
    if (err)
        (void)fprintf(stderr, "ghostnet: the node ended: %s\n", gn_err_text(err));
    return err;
}
