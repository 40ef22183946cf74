/* cli/commands/files/follow.c - the command `follow`, which keeps a directory at the version that a key names.
 *
 * This process only decides which jobs must run, and switches `current`. The jobs are its child processes.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/args/service.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/files/follow_dir.h"
#include "cli/commands/files/follow_job.h"
#include "cli/commands/files/follow_key.h"
#include "cli/os_compat.h"
#include "node/loop/loop.h"
#include "rpc/json/json.h"

#define ERROR_PREFIX "ghostnet: "
#define ERROR_MAX 2048U
#define NOT_RUN 127 /* Shells use this exit code for a command that could not be started. */

enum job { WATCH, CANCEL, COMMAND, PRUNE, FETCH, JOBS };

struct follower {
    struct gn_cli *cli;
    pid_t pid;
    struct gn_follow_dir dir;
    struct gn_follow_job jobs[JOBS];
    char errors[JOBS][ERROR_MAX];        /* The error that each job's child has printed. */
    struct gn_follow_version wanted;     /* The version that the key names. */
    char abandoned[GN_ID_TEXT_LEN + 1U]; /* A version that the system service may still be downloading. */
    json_t *fetched;                     /* The output of `fetch --json`. */
    bool has_read_key;
    bool is_fetched; /* The directory of `wanted` is complete, and waits for the switch. */
    bool is_pruned;  /* The old versions were deleted after the last switch. */
    bool is_stopping;
    int exit_code;
};

/* ---- The jobs, which run in child processes ---- */

static int run_watch(void *data)
{
    struct follower *f = data;
    f->cli->timeout_us = 0;
    return gn_follow_key_watch(f->cli);
}

/* Runs another command of this program without exec, so that the list of processes does not show the link. */
static int run_subcommand(const struct gn_cli *cli, const char **words, size_t len)
{
    char **argv; /* The parser reorders the arguments, but does not change their text. */
    memcpy(&argv, &words, sizeof argv);
    return gn_cli_main((int)len - 1, argv, cli->commands, cli->commit);
}

/* The system service continues a download after `fetch` has ended, and would search for a dead link forever. */
static int run_cancel(void *data)
{
    const struct follower *f = data;
    const char *words[] = {"ghostnet", "files", "--data-dir", f->cli->data_dir, "--cancel", f->abandoned, NULL};
    return run_subcommand(f->cli, words, GN_ARRAY_LEN(words));
}

static int run_prune(void *data)
{
    struct follower *f = data;
    f->cli->timeout_us = 0;
    return gn_follow_dir_prune(&f->dir, f->cli, f->wanted.id);
}

static int run_fetch(void *data)
{
    const struct follower *f = data;
    char target[GN_FOLLOW_PATH_MAX], reuse[GN_FOLLOW_PATH_MAX], timeout[48];
    gn_follow_dir_join(&f->dir, target, f->wanted.id);
    gn_follow_dir_join(&f->dir, reuse, "current");
    (void)snprintf(timeout, sizeof timeout, "--timeout=%llums", (unsigned long long)(f->cli->timeout_us / 1000U));
    const char *last = f->cli->timeout_us ? timeout : NULL;
    const char *words[] = {"ghostnet", "fetch", f->wanted.link, "--data-dir", f->cli->data_dir,
                           "--json",   "-o",    target,         "--force",    "--delete",
                           "--reuse",  reuse,   last,           NULL};
    /* An abandoned download may have filled the disk. The deletion after the switch reports any lasting failure. */
    if (gn_follow_dir_is_settled(&f->dir))
        (void)run_prune(data);
    return run_subcommand(f->cli, words, GN_ARRAY_LEN(words) - !last);
}

static _Noreturn void exec_shell(const struct follower *f)
{
    char path[GN_FOLLOW_PATH_MAX];
    const char *pool_size = getenv("UV_THREADPOOL_SIZE");
    if (pool_size && strcmp(pool_size, GN_JOB_POOL_SIZE) == 0) /* main sets this variable, and Node.js reads it too. */
        (void)unsetenv("UV_THREADPOOL_SIZE");
    gn_follow_dir_join(&f->dir, path, f->dir.current);
    gn_follow_job_reset_signals();
    (void)signal(SIGPIPE, SIG_DFL);
    if (chdir(path) == 0 && setenv("GHOSTNET_LINK", f->dir.state.version.link, 1) == 0 &&
        (!f->cli->json || dup2(STDERR_FILENO, STDOUT_FILENO) >= 0))
        (void)execl("/bin/sh", "sh", "-c", gn_cli_value(f->cli, "exec"), (char *)NULL);
    _exit(gn_cli_fail(NOT_RUN, "follow: cannot start /bin/sh in %s: %s", path, strerror(errno)));
}

/* Holds the lock while the shell runs, even if `follow` is killed. A daemon that the shell starts holds no lock. */
static int run_command(void *data)
{
    const struct follower *f = data;
    const bool is_locked = gn_follow_dir_lock_command(&f->dir);
    if (getppid() != f->pid)
        return NOT_RUN;
    const pid_t shell = is_locked ? fork() : -1;
    if (shell == 0)
        exec_shell(f);
    return shell > 0 ? gn_follow_job_wait(shell)
                     : gn_cli_fail(NOT_RUN, "follow: cannot start the command: %s", strerror(errno));
}

static const struct {
    const char *step, *description;
    int (*run)(void *data);
} job_types[JOBS] = {
    [WATCH] = {"key", "the watch of the key", run_watch},
    [CANCEL] = {"fetch", "the cancellation of a download", run_cancel},
    [COMMAND] = {"command", "the command", run_command},
    [PRUNE] = {"delete", "the deletion of old versions", run_prune},
    [FETCH] = {"fetch", "the download", run_fetch},
};

/* ---- Reports ---- */

static bool is_once(const struct follower *f)
{
    return gn_cli_value(f->cli, "once") != NULL;
}

static void stop_following(struct follower *f, int code)
{
    f->exit_code = f->is_stopping ? f->exit_code : code;
    f->is_stopping = true;
}

/* Takes `event`. */
static void print_event(json_t *event)
{
    if (event)
        gn_cli_print_json(event);
    json_decref(event);
    (void)fflush(stdout);
}

/* Prints a failure, and schedules the retry. With --once, the failure ends the command instead. */
__attribute__((format(printf, 4, 5))) static void fail_job(struct follower *f, enum job job, int code,
                                                           const char *format, ...)
{
    char text[ERROR_MAX], pause[GN_UNITS_TEXT_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (is_once(f))
        stop_following(f, code);
    gn_follow_job_delay(&f->jobs[job]);
    gn_units_show_duration(pause, f->jobs[job].pause);
    if (f->cli->json)
        print_event(json_pack("{s:s,s:s,s:i,s:o,s:o}", "event", "failed", "step", job_types[job].step, "code", code,
                              "error", gn_json_text(text), "retry_ms",
                              f->is_stopping ? json_null() : gn_json_u64(f->jobs[job].pause / 1000U)));
    else
        (void)gn_cli_fail(code, "%s%s%s", text, f->is_stopping ? "" : ". Retrying in ", f->is_stopping ? "" : pause);
}

static void print_switch(const struct follower *f)
{
    char path[GN_FOLLOW_PATH_MAX], reused[GN_UNITS_TEXT_MAX], transferred[GN_UNITS_TEXT_MAX];
    const json_t *done = f->fetched;
    gn_follow_dir_join(&f->dir, path, f->dir.current);
    gn_units_show_size(reused, (uint64_t)gn_cli_number(done, "reused"));
    gn_units_show_size(transferred, (uint64_t)gn_cli_number(done, "transferred"));
    if (*gn_cli_text(done, "detail"))
        gn_cli_say(f->cli, "%s", gn_cli_text(done, "detail"));
    if (f->cli->json)
        print_event(json_pack("{s:s,s:s,s:s,s:O?,s:O?,s:O?}", "event", "switched", "root", f->dir.current, "path", path,
                              "size", json_object_get(done, "size"), "reused", json_object_get(done, "reused"),
                              "transferred", json_object_get(done, "transferred")));
    else
        (void)printf("switched to %s: %s reused, %s transferred\n", f->dir.current, reused, transferred);
    (void)fflush(stdout);
}

/* ---- The results of the jobs ---- */

static bool is_up_to_date(const struct follower *f)
{
    return gn_follow_dir_is_switched(&f->dir) && strcmp(f->dir.current, f->wanted.id) == 0;
}

static void set_wanted(struct follower *f, const struct gn_follow_version *version)
{
    f->has_read_key = true;
    if (f->jobs[WATCH].pause) /* The node has returned, so the download need not finish its pause. */
        gn_follow_job_reset(&f->jobs[FETCH]);
    gn_follow_job_reset(&f->jobs[WATCH]);
    if (strcmp(version->link, f->wanted.link) == 0)
        return;
    if (strcmp(version->id, f->wanted.id) != 0 && !is_up_to_date(f) && gn_cli_service_is_other_user(f->cli)) {
        gn_follow_job_kill(&f->jobs[CANCEL]);
        memcpy(f->abandoned, f->wanted.id, sizeof f->abandoned);
    }
    gn_follow_job_kill(&f->jobs[FETCH]);
    gn_follow_job_reset(&f->jobs[FETCH]);
    f->wanted = *version;
    f->is_fetched = false;
}

static void on_value(struct follower *f, const char *line)
{
    struct gn_follow_version version = {.id = ""};
    const bool is_link =
        *line == GN_FOLLOW_KEY_LINK && gn_follow_version_parse(&version, line + 1, strlen(line + 1)) == GN_OK;
    if (is_once(f) && is_up_to_date(f))
        return;
    set_wanted(f, &version);
    if (is_link)
        return;
    if (is_once(f))
        fail_job(f, WATCH, *line == GN_FOLLOW_KEY_MISSING ? GN_EXIT_NOT_FOUND : GN_EXIT_USAGE, "follow: %s", line + 1);
    else if (f->cli->json)
        print_event(json_pack("{s:s,s:o}", "event", "warning", "warning", gn_json_text(line + 1)));
    else
        gn_cli_warn("%s. %s", line + 1, f->dir.current[0] ? "The current version stays" : "Waiting for a link");
}

struct job_output {
    struct follower *follower;
    enum job job;
};

static void on_line(void *data, const char *line)
{
    const struct job_output *from = data;
    struct follower *f = from->follower;
    if (strncmp(line, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0) {
        (void)snprintf(f->errors[from->job], ERROR_MAX, "%s", line + strlen(ERROR_PREFIX));
    } else if (from->job == WATCH &&
               (*line == GN_FOLLOW_KEY_LINK || *line == GN_FOLLOW_KEY_MISSING || *line == GN_FOLLOW_KEY_INVALID)) {
        on_value(f, line);
    } else if (from->job == FETCH && *line == '{') {
        json_decref(f->fetched);
        f->fetched = json_loads(line, 0, NULL);
    } else {
        gn_cli_say(f->cli, "%s", line);
    }
}

static void record_success(struct follower *f)
{
    const enum gn_err err = gn_follow_dir_mark_done(&f->dir);
    if (err)
        fail_job(f, COMMAND, gn_cli_exit_of(err), "follow: cannot record the command's success in %s: %s", f->dir.path,
                 gn_err_text(err));
}

static void on_job_ended(struct follower *f, enum job job, int code)
{
    if (job == CANCEL) /* The cancellation also fails if the download had not begun. */
        f->abandoned[0] = '\0';
    else if (code && f->errors[job][0])
        fail_job(f, job, code, "%s", f->errors[job]);
    else if (code)
        fail_job(f, job, code, "follow: %s has failed with exit code %d", job_types[job].description, code);
    else if (job == FETCH)
        f->is_fetched = true;
    else if (job == COMMAND)
        record_success(f);
    else if (job == PRUNE)
        f->is_pruned = true;
}

static void switch_version(struct follower *f)
{
    const enum gn_err err = gn_follow_dir_switch(&f->dir, &f->wanted);
    f->is_fetched = false;
    if (err) {
        fail_job(f, FETCH, gn_cli_exit_of(err), "follow: cannot point %s/current at the directory %s: %s", f->dir.path,
                 f->wanted.id, gn_err_text(err));
        return;
    }
    f->is_pruned = false;
    gn_follow_job_reset(&f->jobs[COMMAND]);
    gn_follow_job_reset(&f->jobs[PRUNE]);
    print_switch(f);
}

/* ---- The loop ---- */

static bool is_needed(const struct follower *f, enum job job)
{
    /* With --once, the failing command of an earlier version must not keep the next version from being installed. */
    const bool is_switched = is_once(f) ? is_up_to_date(f) : gn_follow_dir_is_switched(&f->dir);
    switch (job) {
    case WATCH:
        return !is_once(f) || !is_up_to_date(f);
    case CANCEL:
        return f->abandoned[0];
    case FETCH: /* A rollback must not download into a directory that is being deleted. */
        return f->wanted.id[0] && !is_up_to_date(f) && !f->is_fetched && !f->abandoned[0] && !f->jobs[PRUNE].pid;
    case COMMAND:
        return is_switched && !f->dir.state.done;
    case PRUNE: /* The key tells which unfinished download is still needed. */
        return is_switched && f->dir.state.done && !f->is_pruned && f->has_read_key;
    case JOBS:
        break;
    }
    return false;
}

/* Starts the jobs that are due. Returns the milliseconds until the next retry, or -1. */
static int start_jobs(struct follower *f)
{
    gn_time_us wait = UINT64_MAX;
    for (enum job job = WATCH; job < JOBS && !f->is_stopping; job++) {
        struct gn_follow_job *j = &f->jobs[job];
        if (!j->pid && is_needed(f, job) && j->retry_at <= gn_os_clock_now()) {
            f->errors[job][0] = '\0';
            if (job == COMMAND && !gn_cli_value(f->cli, "exec"))
                record_success(f);
            else if (!gn_follow_job_start(j, job == COMMAND, job_types[job].run, f))
                fail_job(f, job, GN_EXIT_FAILED, "follow: cannot start a process: %s", strerror(errno));
        }
        if (!j->pid && is_needed(f, job))
            wait = gn_time_min(wait, gn_time_sub(j->retry_at, gn_os_clock_now()));
    }
    return wait == UINT64_MAX ? -1 : (int)(wait / 1000U) + 1;
}

/* Returns false if `follow` must exit without waiting for its command. */
static bool on_signal(struct follower *f, int signals)
{
    struct signalfd_siginfo info;
    if (read(signals, &info, sizeof info) < 0 || f->is_stopping)
        return false;
    stop_following(f, is_once(f) ? GN_EXIT_INTERRUPTED : GN_EXIT_DONE);
    if (f->jobs[COMMAND].pid)
        gn_cli_say(f->cli, "waiting for the command to finish");
    return true;
}

/* Waits for one event. Returns false when `follow` must exit. */
static bool run_step(struct follower *f, int signals)
{
    struct pollfd fds[JOBS + 1] = {[JOBS] = {.fd = signals, .events = POLLIN}};
    if (!f->is_stopping && gn_follow_dir_was_deleted(&f->dir))
        stop_following(f,
                       gn_cli_fail(GN_EXIT_FAILED, "follow: %s or its state file was deleted or moved", f->dir.path));
    if (f->is_fetched && !f->is_stopping && !f->jobs[COMMAND].pid && !f->jobs[PRUNE].pid)
        switch_version(f);
    if (is_once(f) && f->is_pruned)
        stop_following(f, GN_EXIT_DONE);
    const int timeout_ms = start_jobs(f);
    for (enum job job = WATCH; job < JOBS; job++) {
        if (f->is_stopping ? job != COMMAND : job == WATCH && !is_needed(f, job))
            gn_follow_job_kill(&f->jobs[job]);
        fds[job] = (struct pollfd){.fd = f->jobs[job].pid ? f->jobs[job].fd : -1, .events = POLLIN};
    }
    if (f->is_stopping && !f->jobs[COMMAND].pid)
        return false;
    if (poll(fds, GN_ARRAY_LEN(fds), timeout_ms) <= 0)
        return true;
    if (fds[JOBS].revents)
        return on_signal(f, signals);
    for (enum job job = WATCH; job < JOBS; job++) {
        if (!fds[job].revents || !f->jobs[job].pid)
            continue;
        const int code = gn_follow_job_read(&f->jobs[job], on_line, &(struct job_output){f, job});
        if (code >= 0)
            on_job_ended(f, job, code);
    }
    return true;
}

static int run_loop(struct follower *f)
{
    sigset_t set;
    (void)signal(SIGCHLD, SIG_DFL); /* An inherited SIG_IGN would discard the exit codes. */
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    const int signals = signalfd(-1, &set, SFD_CLOEXEC);
    if (signals < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "follow: cannot receive signals: %s", strerror(errno));
    while (run_step(f, signals))
        continue;
    (void)close(signals);
    return f->exit_code;
}

static int cmd_follow(struct gn_cli *cli)
{
    const char *key = cli->args[0], *slash = gn_cli_value(cli, "space") ? NULL : strchr(key, '/');
    if (!*(slash ? slash + 1 : key))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid key '%.80s': expected KEY or SPACE/KEY", key);
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    struct follower f = {.cli = cli, .pid = getpid()};
    int code = gn_follow_dir_open(&f.dir, cli, cli->args[1]);
    if (!code)
        code = run_loop(&f);
    gn_follow_dir_close(&f.dir);
    json_decref(f.fetched);
    return code;
}

static const struct gn_cli_option follow_options[] = {
    {"exec", 0, "COMMAND", "after each switch, run this shell command in the new version until it succeeds"},
    {"once", 0, NULL, "exit when the directory is up to date, or with the exit code of the first failure"},
    {"space", 0, "SPACE", "read KEY from this space; a public space that this node has not joined is polled every 5 s"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_follow = {
    .name = "follow",
    .args = "KEY DIR",
    .summary = "keep a directory at the version that a key names",
    .help = "KEY, or SPACE/KEY, holds the link of a shared folder. The command downloads each version into DIR/ID,\n"
            "and then points the symbolic link DIR/current at that directory, so DIR/current is always complete.\n"
            "DIR must be new or empty at first. To roll back, store an earlier link in KEY.\n\n"
            "COMMAND runs through 'sh -c', with the link in GHOSTNET_LINK. After it has succeeded, all versions but\n"
            "the current and the previous one are deleted, including any files that a program has added to them.\n\n"
            "Failures are printed and retried, after pauses from 2 seconds to 5 minutes. --timeout limits each\n"
            "attempt to download a version.\n\n"
            "Every writer of the space can replace the files, and can therefore run code on this machine.\n"
            "Unless a version's link is restricted, anyone who has that link can fetch it from this node too.",
    .options = follow_options,
    .args_min = 2,
    .args_max = 2,
    .run = cmd_follow,
};
