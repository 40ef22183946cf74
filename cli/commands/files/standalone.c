/* cli/commands/files/standalone.c - serves the control API of a temporary node while a second thread runs the command.
 */
#include "cli/commands/files/standalone.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "cli/code/resume.h"
#include "cli/code/temp_node.h"
#include "node/api/server.h"
#include "node/files/fetch/plan.h"
#include "node/files/fetch/target.h"
#include "node/system/own_files.h"

/* A build job must not wait forever, and no node would continue the download later. */
#define STALL_TIMEOUT GN_SECONDS(60)
#define LOCK_RETRY_MS 50
#define STACK_BYTES ((size_t)8 << 20)

struct standalone {
    struct gn_temp_node temp;
    struct gn_rpc_server *api;
    struct gn_resume resume;
    gn_time_us progress_at;
    bool stalled, drained;
    /* The command's thread owns the following fields until it sets `ended`. */
    struct gn_cli cli;
    const struct gn_cli_fetch *fetch;
    int (*run)(struct gn_cli *cli, const struct gn_cli_fetch *fetch);
    int code;
    atomic_bool ended;
};

static void *run_command(void *data)
{
    struct standalone *s = data;
    s->code = s->run(&s->cli, s->fetch);
    gn_rpc_client_free(s->cli.client);
    atomic_store(&s->ended, true);
    return NULL;
}

/* Stops the newest transfer if it has had no provider for too long. */
static void on_transfers_listed(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct standalone *s = call->asker;
    const struct gn_api_transfers *all = result;
    (void)detail;
    if (err || all->len == 0 || strcmp(all->items[all->len - 1U].state, "searching") != 0) {
        s->progress_at = gn_os_clock_now();
    } else if (gn_os_clock_now() - s->progress_at >= STALL_TIMEOUT) {
        s->stalled = true;
        gn_files_stop_transfer(s->temp.node->files, all->items[all->len - 1U].id, false);
    }
}

static int serve_command(struct standalone *s)
{
    pthread_attr_t attributes;
    pthread_t thread;
    s->cli = *s->temp.cli;
    s->cli.client = NULL;
    memcpy(s->cli.data_dir, s->temp.dir, sizeof s->cli.data_dir);
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    const int error = pthread_create(&thread, &attributes, run_command, s);
    (void)pthread_attr_destroy(&attributes);
    if (error)
        return gn_cli_fail(GN_EXIT_FAILED, "fetch: cannot start a thread: %s", strerror(error));
    s->progress_at = gn_os_clock_now();
    while (!atomic_load(&s->ended)) {
        if (gn_temp_node_step(&s->temp))
            (void)kill(getpid(), SIGINT); /* A request ends at this signal, but would ignore SIGHUP. */
        if (!s->temp.cli->timeout_us)
            gn_files_api_transfers(s->temp.node->files,
                                   &(struct gn_api_call){.finish = on_transfers_listed, .asker = s});
    }
    (void)pthread_join(thread, NULL);
    return s->stalled
               ? gn_cli_fail(GN_EXIT_TIMEOUT, "fetch: no data has arrived for a minute. Use --timeout to wait longer")
               : s->code;
}

static int open_api(struct standalone *s)
{
    char why[GN_WHY_MAX];
    struct gn_temp_node *t = &s->temp;
    enum gn_err err = gn_own_files_add_settings(t->node->guard, &t->user.config);
    if (!err && t->cli->data_dir[0])
        err = gn_own_files_add_node(t->node->guard, t->cli->data_dir);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "fetch: cannot list the node's secret files: %s", gn_err_text(err));
    err = gn_api_server_open(&s->api, why, t->node);
    if (err == GN_E_INVALID)
        return gn_cli_fail(GN_EXIT_FAILED, "fetch: cannot create a socket in %s. Set TMPDIR to a shorter path", t->dir);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "fetch: %s", why) : GN_EXIT_DONE;
}

static void on_api_drained(void *data)
{
    struct standalone *s = data;
    s->drained = true;
}

/* Each link and destination has its own cache folder, because concurrent nodes must not share their blobs. */
static void open_cache(struct standalone *s)
{
    char key[GN_ID_TEXT_LEN + PATH_MAX];
    gn_id_print(key, &s->fetch->link.root);
    memcpy(key + GN_ID_TEXT_LEN, s->fetch->path, PATH_MAX);
    gn_resume_open(&s->resume, key);
}

static int run_on_temporary_node(struct gn_cli *cli, const struct gn_cli_fetch *fetch,
                                 int (*run)(struct gn_cli *cli, const struct gn_cli_fetch *fetch))
{
    struct standalone s = {.temp = {.cli = cli, .purpose = GN_CODE_SEND, .has_no_code = true},
                           .resume.fd = -1,
                           .fetch = fetch,
                           .run = run};
    struct gn_files_stats stats = {0};
    if (fetch->link.restricted)
        return gn_cli_fail(GN_EXIT_REFUSED, "fetch: the link is restricted to named peers, but --standalone uses a new "
                                            "identity. Fetch the link through your own node");
    if (fetch->path[0] && !gn_cli_value(cli, "dry-run"))
        open_cache(&s);
    const bool resumes = gn_resume_has(&s.resume, &fetch->link);
    gn_resume_mark(&s.resume, &fetch->link, true);
    int code = gn_temp_node_open(&s.temp, NULL, s.resume.fd >= 0 ? s.resume.path : NULL);
    if (!code)
        code = open_api(&s);
    if (!code) {
        code = serve_command(&s);
        gn_files_stats(s.temp.node->files, &stats);
    }
    /* A node ignores the packets of another network, so it looks like a peer that is offline. */
    if ((code == GN_EXIT_TIMEOUT || code == GN_EXIT_INTERRUPTED) && stats.fetched_bytes == 0)
        gn_cli_say(cli, "if the peer is running, it may belong to another network. Pass that network's name with "
                        "--network, and any key with --network-key");
    if (s.api)
        gn_rpc_server_drain(s.api, 0, on_api_drained, &s);
    while (s.api && !s.drained)
        (void)gn_temp_node_step(&s.temp);
    gn_temp_node_close(&s.temp);
    gn_rpc_server_free(s.api);
    gn_resume_mark(&s.resume, &fetch->link, code && (resumes || stats.fetched_bytes > 0));
    gn_resume_close(&s.resume);
    return code;
}

/* Without --timeout, the wait ends with the other command, which gives up after STALL_TIMEOUT without data. */
static int wait_for_lock(struct gn_cli *cli, int lock)
{
    const gn_time_us start = gn_os_clock_now();
    for (bool is_first = true; flock(lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK; is_first = false) {
        if (cli->timeout_us && gn_os_clock_now() - start >= cli->timeout_us)
            return gn_cli_fail(GN_EXIT_TIMEOUT, "fetch: another command is still downloading to the same path");
        if (is_first)
            gn_cli_say(cli, "waiting for another command that is downloading to the same path");
        (void)poll(NULL, 0, LOCK_RETRY_MS);
    }
    return GN_EXIT_DONE;
}

/* Commands with one target take turns, because their nodes would recreate each other's part files. */
int gn_cli_standalone(struct gn_cli *cli, const struct gn_cli_fetch *fetch,
                      int (*run)(struct gn_cli *cli, const struct gn_cli_fetch *fetch))
{
    char target[GN_BLOB_PATH_MAX + 1U], resolved[GN_BLOB_PATH_MAX + 1U];
    struct gn_file_link link = fetch->link;
    struct gn_resume cache = {.fd = -1};
    gn_files_target_name(&link, fetch->path);
    if (fetch->path[0] && !gn_cli_value(cli, "dry-run") && !gn_files_target_choose(target, &link, fetch->path)) {
        gn_files_plan_resolve(resolved, target);
        gn_resume_open(&cache, resolved);
    }
    const int lock = cache.fd >= 0 ? openat(cache.fd, "fetch.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1;
    int code = lock >= 0 ? wait_for_lock(cli, lock) : GN_EXIT_DONE;
    if (!code)
        code = run_on_temporary_node(cli, fetch, run);
    if (lock >= 0)
        (void)close(lock);
    gn_resume_close(&cache);
    return code;
}
