/* cli/commands/files/follow_loop.c - watches the key, repeats the command, and receives the signals of `follow`. */
#include "cli/commands/files/follow_loop.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/common/children.h"
#include "cli/commands/files/follow_command.h"
#include "cli/commands/files/follow_key.h"
#include "cli/commands/files/follow_post.h"
#include "rpc/json/json.h"

struct gn_follow_loop {
    struct gn_cli *cli;
    struct gn_follow_dir *dir;
    bool is_once;
    int signals; /* A non-blocking descriptor that receives SIGINT, SIGTERM, SIGHUP and SIGCHLD. */

    struct gn_follow_job watch;
    struct gn_follow_retry watch_retry;
    struct gn_follow_release wanted;
    uint64_t reports;

    struct gn_os_child *command; /* NULL unless the command is running. */
    struct gn_follow_retry command_retry;

    /* The caller's retry of the update, and the step that it repeats. Both are NULL before the first failure. */
    const struct gn_follow_retry *update_retry;
    const char *update_step;
    struct gn_follow_poster poster;

    bool is_stopping;
    bool is_impatient; /* A signal has arrived while `follow` was already stopping. */
    int exit_code;
};

/* ---- Stopping and failing ---- */

static void stop(struct gn_follow_loop *l, int code)
{
    if (!l->is_stopping) /* The first reason decides. */
        l->exit_code = code;
    l->is_stopping = true;
}

bool gn_follow_loop_is_stopping(struct gn_follow_loop *l)
{
    /* A download would otherwise create the directory again, without its state file. */
    if (!l->is_stopping && gn_follow_dir_was_deleted(l->dir))
        stop(l, gn_cli_fail(GN_EXIT_FAILED, "follow: %s or its state file was deleted or moved",
                            gn_follow_dir_path(l->dir)));
    return l->is_stopping;
}

void gn_follow_loop_print_event(json_t *event)
{
    if (event)
        gn_cli_print_json(event);
    json_decref(event);
    (void)fflush(stdout);
}

void gn_follow_loop_fail(struct gn_follow_loop *l, struct gn_follow_retry *retry, const char *step, int code,
                         const char *format, ...)
{
    char text[GN_FOLLOW_ERROR_MAX], pause[GN_UNITS_TEXT_MAX];
    va_list args;
    GN_CHECK(code != GN_EXIT_DONE);
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (l->is_once)
        stop(l, code);
    if (retry != &l->watch_retry && retry != &l->command_retry) {
        l->update_retry = retry;
        l->update_step = step;
    }
    gn_follow_job_delay(retry);
    gn_units_show_duration(pause, retry->pause);
    if (l->cli->json)
        gn_follow_loop_print_event(json_pack("{s:s,s:s,s:i,s:o,s:o}", "event", "failed", "step", step, "code", code,
                                             "error", gn_json_text(text), "retry_ms",
                                             l->is_stopping ? json_null() : gn_json_u64(retry->pause / 1000U)));
    else if (l->is_stopping)
        (void)gn_cli_fail(code, "%s", text);
    else
        (void)gn_cli_fail(code, "%s. Retrying in %s", text, pause);
}

static void receive_signals(struct gn_follow_loop *l)
{
    for (unsigned stops = gn_cli_read_signals(l->signals); stops > 0; stops--) {
        l->is_impatient = l->is_stopping;
        stop(l, l->is_once ? GN_EXIT_INTERRUPTED : GN_EXIT_DONE);
    }
}

/* ---- The key ---- */

const struct gn_follow_release *gn_follow_loop_wanted(const struct gn_follow_loop *l)
{
    return l->reports > 0 ? &l->wanted : NULL;
}

uint64_t gn_follow_loop_reports(const struct gn_follow_loop *l)
{
    return l->reports;
}

bool gn_follow_loop_is_up_to_date(const struct gn_follow_loop *l)
{
    const struct gn_follow_version *current = gn_follow_dir_current(l->dir);
    return current && gn_follow_version_holds(current, &l->wanted);
}

/* With --once, the first version that becomes current is the last one. */
static bool needs_watch(const struct gn_follow_loop *l)
{
    return !l->is_stopping && !(l->is_once && gn_follow_loop_is_up_to_date(l));
}

static int run_watch(void *loop)
{
    const struct gn_follow_loop *l = loop;
    l->cli->timeout_us = 0; /* --timeout limits only the downloads. */
    return gn_follow_key_watch(l->cli, &gn_follow_dir_state(l->dir)->mark);
}

static void report_unusable_value(struct gn_follow_loop *l, const struct gn_follow_key_report *report)
{
    const bool has_version = gn_follow_dir_state(l->dir)->current[0] != '\0';
    if (l->is_once)
        gn_follow_loop_fail(l, &l->watch_retry, "key", report->code, "follow: %s", report->problem);
    else if (l->cli->json)
        gn_follow_loop_print_event(
            json_pack("{s:s,s:o}", "event", "warning", "warning", gn_json_text(report->problem)));
    else
        gn_cli_warn("%s. %s", report->problem, has_version ? "The current version stays" : "Waiting for a link");
}

static void apply_key_report(struct gn_follow_loop *l, const json_t *line)
{
    struct gn_follow_key_report report;
    gn_follow_key_read_report(&report, line);
    l->watch_retry = (struct gn_follow_retry){0};
    l->wanted = report.release;
    l->reports++;
    if (report.mark.key[0])
        gn_follow_dir_set_mark(l->dir, &report.mark);
    if (report.code)
        report_unusable_value(l, &report);
}

static void report_failed_watch(struct gn_follow_loop *l)
{
    gn_follow_loop_fail(l, &l->watch_retry, "key", l->watch.code, "%s", l->watch.error);
}

/* Returns the time at which the watch must be started, or GN_TIME_NEVER. */
static gn_time_us start_watch_if_due(struct gn_follow_loop *l)
{
    if (!needs_watch(l)) {
        gn_follow_job_kill(&l->watch);
        return GN_TIME_NEVER;
    }
    if (!l->watch.child && l->watch_retry.due <= gn_os_clock_now()) {
        gn_follow_job_start(&l->watch, "the watch of the key", run_watch, l);
        if (!l->watch.child)
            report_failed_watch(l);
    }
    return l->watch.child ? GN_TIME_NEVER : l->watch_retry.due;
}

static void read_watch(struct gn_follow_loop *l)
{
    while (l->watch.child && needs_watch(l)) {
        json_auto_t *line = gn_follow_job_next_report(&l->watch);
        if (!l->watch.child)
            report_failed_watch(l);
        if (!line)
            return;
        apply_key_report(l, line);
    }
}

/* ---- The command ---- */

pid_t gn_follow_loop_command(const struct gn_follow_loop *l)
{
    return l->command ? gn_os_child_pid(l->command) : 0;
}

void gn_follow_loop_restart_command(struct gn_follow_loop *l)
{
    GN_CHECK(!l->command);
    l->command_retry = (struct gn_follow_retry){0};
}

static bool needs_command(const struct gn_follow_loop *l)
{
    /* With --once, the failing command of an earlier version must not keep the next version from being installed. */
    const bool has_version = l->is_once ? gn_follow_loop_is_up_to_date(l) : gn_follow_dir_current(l->dir) != NULL;
    return has_version && !gn_follow_dir_state(l->dir)->done && !l->command && !l->is_stopping;
}

static void record_result(struct gn_follow_loop *l, int code)
{
    const enum gn_err err = gn_follow_dir_end_command(l->dir, code == 0);
    if (code)
        gn_follow_loop_fail(l, &l->command_retry, "command", code, "follow: the command has failed with exit code %d",
                            code);
    else if (err)
        gn_follow_loop_fail(l, &l->command_retry, "command", gn_cli_exit_of(err),
                            "follow: cannot record the command's success in %s: %s", gn_follow_dir_path(l->dir),
                            gn_err_text(err));
}

/* Returns the time at which the loop must look at the command again, or GN_TIME_NEVER. */
static gn_time_us start_command_if_due(struct gn_follow_loop *l)
{
    if (!needs_command(l))
        return GN_TIME_NEVER;
    if (l->command_retry.due > gn_os_clock_now())
        return l->command_retry.due;
    if (!gn_cli_value(l->cli, "exec")) {
        record_result(l, GN_EXIT_DONE);
        return 0;
    }
    const enum gn_err err = gn_follow_command_start(&l->command, l->dir, l->cli);
    if (!err)
        return GN_TIME_NEVER;
    gn_follow_loop_fail(l, &l->command_retry, "command", GN_OS_CHILD_NOT_RUN, "follow: cannot start the command: %s",
                        gn_err_text(err));
    return 0;
}

static void reap_command(struct gn_follow_loop *l)
{
    struct gn_os_child_exit exit;
    if (!l->command || !gn_os_child_has_ended(l->command, &exit))
        return;
    gn_os_child_free(l->command);
    l->command = NULL;
    record_result(l, exit.code);
}

/* ---- The progress ---- */

/* A retry has a pause from the failure of its step until a success or a new link. Returns NULL if no step fails. */
static const char *failing_step(const struct gn_follow_loop *l)
{
    if (l->watch_retry.pause)
        return "key";
    if (l->update_retry && l->update_retry->pause)
        return l->update_step;
    return l->command_retry.pause && !gn_follow_dir_state(l->dir)->done ? "command" : NULL;
}

/* Returns NULL if the release that the key names is installed. */
static const char *unfinished_step(const struct gn_follow_loop *l)
{
    if (!l->wanted.id[0])
        return "key";
    if (!gn_follow_loop_is_up_to_date(l))
        return "fetch";
    return gn_follow_dir_state(l->dir)->done ? NULL : "command";
}

static struct gn_follow_progress progress_of(const struct gn_follow_loop *l)
{
    const struct gn_follow_version *current = gn_follow_dir_current(l->dir);
    const char *release = current ? current->id : "";
    if (failing_step(l))
        return (struct gn_follow_progress){release, failing_step(l), "failed"};
    if (unfinished_step(l))
        return (struct gn_follow_progress){release, unfinished_step(l), "busy"};
    return (struct gn_follow_progress){release, "none", "ok"};
}

/* The node keeps the outcome of --once, because a timer runs that command, and may end it with a signal at a time
 * limit. Any other exit ends the following. */
static void post_outcome(struct gn_follow_loop *l)
{
    const struct gn_follow_progress progress = progress_of(l);
    const bool has_outcome = l->is_once && !gn_follow_dir_was_deleted(l->dir);
    gn_follow_post_finish(&l->poster, has_outcome ? &progress : NULL);
}

/* ---- The loop ---- */

void gn_follow_loop_wait(struct gn_follow_loop *l, struct gn_os_child *step, gn_time_us deadline)
{
    const bool was_stopping = l->is_stopping;
    deadline = gn_time_min(deadline, start_watch_if_due(l));
    deadline = gn_time_min(deadline, start_command_if_due(l));
    if (l->is_stopping && !was_stopping)
        return;
    deadline = gn_time_min(deadline, gn_follow_post_update(&l->poster, progress_of(l)));
    struct gn_os_child *const children[] = {l->watch.child, l->poster.job.child, step};
    (void)!gn_os_child_wait(children, GN_ARRAY_LEN(children), l->signals, deadline);
    /* Signals come first, because Ctrl-C also ends the children, and that is not their failure. */
    receive_signals(l);
    reap_command(l);
    read_watch(l);
}

struct gn_follow_loop *gn_follow_loop_new(struct gn_cli *cli, struct gn_follow_dir *dir)
{
    const int signals = gn_cli_open_signals(cli);
    if (signals < 0)
        return NULL;
    struct gn_follow_loop *l = calloc(1, sizeof *l);
    if (!l) {
        (void)close(signals);
        (void)gn_cli_fail(GN_EXIT_FAILED, "follow: out of memory");
        return NULL;
    }
    l->cli = cli;
    l->dir = dir;
    l->is_once = gn_cli_value(cli, "once") != NULL;
    l->signals = signals;
    l->poster = (struct gn_follow_poster){.cli = cli, .dir = gn_follow_dir_path(dir)};
    return l;
}

int gn_follow_loop_finish(struct gn_follow_loop *l)
{
    stop(l, GN_EXIT_DONE);
    gn_follow_job_kill(&l->watch);
    if (l->command)
        gn_cli_say(l->cli, "waiting for the command to finish");
    while (l->command && !l->is_impatient)
        gn_follow_loop_wait(l, NULL, GN_TIME_NEVER);
    gn_os_child_detach(l->command);
    post_outcome(l);
    (void)close(l->signals);
    const int code = l->exit_code;
    free(l);
    return code;
}
