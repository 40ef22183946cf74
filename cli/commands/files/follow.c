/* cli/commands/files/follow.c - the command `follow`, which keeps a directory at the version that a key names.
 *
 * update() has the steps of one update, in their order. A step that blocks runs in a child process, so that a new link
 * or a signal can end it. The key and the command are the work of follow_loop.c.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "base/utf8.h"
#include "cli/args/service.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/files/follow_command.h"
#include "cli/commands/files/follow_files.h"
#include "cli/commands/files/follow_loop.h"
#include "cli/commands/files/follow_retire.h"
#include "rpc/json/json.h"

#define WORDS_MAX (16U + 2U * GN_FILES_ONLY_PATTERNS)
#define COMMAND_NOTICE_DELAY GN_SECONDS(5) /* A usual command ends sooner, and needs no notice. */

struct follower {
    struct gn_cli *cli;
    struct gn_follow_dir *dir;
    struct gn_follow_loop *loop;
    struct gn_follow_release release;     /* The release that this update installs, which can be empty. */
    char name[GN_FOLLOW_NAME_MAX];        /* The directory of that release. */
    char unfinished[GN_ID_TEXT_LEN + 1U]; /* The content id of the last download that has begun but not succeeded. */
    struct gn_follow_job job;
    json_t *result; /* The last report of `job`, or NULL. */
    struct gn_follow_retry retry;
};

/* ---- The work of the child processes ---- */

static size_t count_words(const char **words)
{
    size_t len = 0;
    while (words[len])
        len++;
    return len;
}

/* Runs another command of this program without exec, so that the list of processes does not show the link. `words` has
 * WORDS_MAX elements, of which the unused ones are NULL. */
static int run_subcommand(const struct gn_cli *cli, const char **words)
{
    char **argv; /* The parser reorders the arguments, but does not change their text. */
    size_t len = count_words(words);
    words[len++] = "--data-dir";
    words[len++] = cli->data_dir;
    if (cli->quiet)
        words[len++] = "--quiet";
    GN_CHECK(len < WORDS_MAX);
    memcpy(&argv, &words, sizeof argv);
    return gn_cli_main((int)len, argv, cli->commands, cli->commit);
}

static int run_cancel(void *follower)
{
    const struct follower *f = follower;
    const char *words[WORDS_MAX] = {"ghostnet", "files", "--json", "--cancel", f->unfinished};
    return run_subcommand(f->cli, words);
}

static int fetch_version(const struct follower *f)
{
    char target[GN_FOLLOW_PATH_MAX], reuse[GN_FOLLOW_PATH_MAX], timeout[48];
    /* The node keeps serving an unrestricted download, even if the same content arrives under a restricted link. */
    const int code = f->release.is_restricted ? gn_follow_retire_download(f->dir, f->cli, f->release.id, f->name) : 0;
    if (code)
        return code;
    gn_follow_dir_join(f->dir, target, f->name);
    gn_follow_dir_join(f->dir, reuse, "current");
    (void)snprintf(timeout, sizeof timeout, "--timeout=%llums", (unsigned long long)(f->cli->timeout_us / 1000U));
    const char *words[WORDS_MAX] = {"ghostnet", "fetch",   f->release.link, "--json", "-o",
                                    target,     "--force", "--reuse",       reuse};
    size_t len = count_words(words);
    if (f->cli->timeout_us)
        words[len++] = timeout;
    /* `fetch` cannot combine the two options. A part needs no deletion, because each version has a new directory. */
    if (!gn_cli_value(f->cli, "only"))
        words[len++] = "--delete";
    for (size_t i = 0; i < f->cli->given_len; i++) {
        if (strcmp(f->cli->given[i].option->name, "only") != 0)
            continue;
        words[len++] = "--only";
        words[len++] = f->cli->given[i].value;
    }
    return run_subcommand(f->cli, words);
}

static int run_fetch(void *follower)
{
    const struct follower *f = follower;
    const char *dir = gn_follow_dir_path(f->dir);
    const int code = fetch_version(f);
    const enum gn_err err = code ? GN_OK : gn_follow_files_record(dir, f->name);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err),
                           "follow: cannot list the new version's files in %s/" GN_FOLLOW_FILES_DIR ": %s", dir,
                           gn_err_text(err));
    return code;
}

/* Fails if the version lacks a file of its release. The contents are not compared, because commands edit files. */
static int run_check(void *follower)
{
    const struct follower *f = follower;
    char path[GN_FOLLOW_PATH_MAX], shown[256];
    struct gn_follow_files files;
    gn_follow_dir_join(f->dir, path, f->name);
    const int version = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const bool has_list = gn_follow_files_load(&files, gn_follow_dir_path(f->dir), f->name) == GN_OK;
    const char *missing = has_list && version >= 0 ? gn_follow_files_find_missing(&files, version) : NULL;
    const int code = missing || version < 0 ? GN_EXIT_NOT_FOUND : GN_EXIT_DONE;
    if (missing) {
        gn_cli_sanitize(shown, sizeof shown, missing);
        gn_cli_say(f->cli, "the kept version %s lacks the file '%s', so the release is downloaded again", path, shown);
    }
    gn_follow_files_fini(&files);
    if (version >= 0)
        (void)close(version);
    return code;
}

static int run_retire(void *follower)
{
    const struct follower *f = follower;
    f->cli->timeout_us = 0; /* --timeout limits only the downloads. */
    return gn_follow_retire_versions(f->dir, f->cli, &f->release);
}

/* ---- Waiting ---- */

static bool is_stopping(const struct follower *f)
{
    return gn_follow_loop_is_stopping(f->loop);
}

/* Any change of the link counts, because the new link can name other peers. */
static bool is_superseded(const struct follower *f)
{
    return is_stopping(f) || strcmp(gn_follow_loop_wanted(f->loop)->link, f->release.link) != 0;
}

/* Runs `run` in a child process. Returns false if `interrupts` has ended that child. Otherwise, f->job has its exit
 * code and f->result its last report. */
static bool run_job(struct follower *f, const char *description, int (*run)(void *follower),
                    bool (*interrupts)(const struct follower *f))
{
    json_decref(f->result);
    f->result = NULL;
    if (interrupts(f))
        return false;
    gn_follow_job_start(&f->job, description, run, f);
    while (f->job.child) {
        gn_follow_loop_wait(f->loop, f->job.child, GN_TIME_NEVER);
        if (interrupts(f)) {
            gn_follow_job_kill(&f->job);
            return false;
        }
        for (json_t *report; (report = gn_follow_job_next_report(&f->job)); f->result = report)
            json_decref(f->result);
    }
    return true;
}

/* Returns true if the job has succeeded, and otherwise reports its failure. */
static bool check_job(struct follower *f, const char *step)
{
    if (f->job.code)
        gn_follow_loop_fail(f->loop, &f->retry, step, f->job.code, "%s", f->job.error);
    return f->job.code == GN_EXIT_DONE;
}

/* ---- The steps of an update. Each returns false if the update must end. ---- */

/* The system service continues a download after `fetch` has ended, and would search for a dead link forever. */
static bool cancel_abandoned_download(struct follower *f)
{
    if (!f->unfinished[0] || strcmp(f->unfinished, f->release.id) == 0)
        return true;
    /* The exit code is ignored, because the cancellation also fails if the download has already ended. */
    if (gn_cli_service_is_other_user(f->cli) && !run_job(f, "the cancellation of a download", run_cancel, is_stopping))
        return false;
    f->unfinished[0] = '\0';
    return true;
}

static bool download(struct follower *f)
{
    /* An abandoned download may have filled the disk. The removal after the switch reports any lasting failure. */
    if (gn_follow_dir_is_settled(f->dir) && !run_job(f, "the removal of old versions", run_retire, is_stopping))
        return false;
    const enum gn_err err = gn_follow_dir_prepare(f->dir, f->name, &f->release);
    if (err) {
        gn_follow_loop_fail(f->loop, &f->retry, "fetch", gn_cli_exit_of(err),
                            "follow: cannot record a new version in %s: %s", gn_follow_dir_path(f->dir),
                            gn_err_text(err));
        return false;
    }
    memcpy(f->unfinished, f->release.id, sizeof f->unfinished);
    if (!run_job(f, "the download", run_fetch, is_superseded) || !check_job(f, "fetch"))
        return false;
    f->unfinished[0] = '\0';
    return true;
}

/* A complete version that has been current is used as it is, because its program and its data may still be in use. */
static bool find_or_download(struct follower *f)
{
    const struct gn_follow_version *kept = gn_follow_dir_find_used(f->dir, &f->release);
    if (!kept)
        return download(f);
    memcpy(f->name, kept->name, sizeof f->name);
    if (!run_job(f, "the check of a kept version", run_check, is_superseded))
        return false;
    if (f->job.code)
        return download(f);
    json_decref(f->result);
    const uint64_t size = gn_cli_value(f->cli, "only") ? 0 : f->release.size; /* The link has no size of a part. */
    f->result = json_pack("{s:o,s:o,s:i}", "size", gn_json_u64(size), "reused", gn_json_u64(size), "transferred", 0);
    return true;
}

/* The command is never killed, because it can be a migration. */
static bool await_running_command(struct follower *f)
{
    gn_time_us notice_due = gn_os_clock_now() + COMMAND_NOTICE_DELAY;
    while (gn_follow_loop_command(f->loop) && !is_superseded(f)) {
        if (gn_os_clock_now() >= notice_due) {
            gn_cli_say(f->cli,
                       "the next version is ready, but the command of the current version is still running. "
                       "If that command hangs, end process %ld",
                       (long)gn_follow_loop_command(f->loop));
            notice_due = GN_TIME_NEVER;
        }
        gn_follow_loop_wait(f->loop, NULL, notice_due);
    }
    return !is_superseded(f);
}

static void print_switch(const struct follower *f)
{
    char path[GN_FOLLOW_PATH_MAX], reused[GN_UNITS_TEXT_MAX], transferred[GN_UNITS_TEXT_MAX];
    const json_t *done = f->result;
    gn_follow_dir_join(f->dir, path, f->name);
    gn_units_show_size(reused, (uint64_t)gn_cli_number(done, "reused"));
    gn_units_show_size(transferred, (uint64_t)gn_cli_number(done, "transferred"));
    if (*gn_cli_text(done, "detail"))
        gn_cli_say(f->cli, "%s", gn_cli_text(done, "detail"));
    if (f->cli->json)
        gn_follow_loop_print_event(json_pack("{s:s,s:s,s:s,s:O?,s:O?,s:O?}", "event", "switched", "root", f->release.id,
                                             "path", path, "size", json_object_get(done, "size"), "reused",
                                             json_object_get(done, "reused"), "transferred",
                                             json_object_get(done, "transferred")));
    else
        (void)printf("switched to %s: %s reused, %s transferred\n", f->release.id, reused, transferred);
    (void)fflush(stdout);
}

static bool switch_current(struct follower *f)
{
    GN_CHECK(!gn_follow_loop_command(f->loop));
    const enum gn_err err = gn_follow_dir_switch(f->dir, f->name, &f->release);
    if (err) {
        gn_follow_loop_fail(f->loop, &f->retry, "fetch", gn_cli_exit_of(err),
                            "follow: cannot point %s/current at the directory %s: %s", gn_follow_dir_path(f->dir),
                            f->name, gn_err_text(err));
        return false;
    }
    f->retry = (struct gn_follow_retry){0};
    gn_follow_loop_restart_command(f->loop);
    print_switch(f);
    return true;
}

/* The loop runs the command, and repeats it after each failure. */
static bool await_successful_command(struct follower *f)
{
    while (!gn_follow_dir_is_settled(f->dir) && !is_superseded(f))
        gn_follow_loop_wait(f->loop, NULL, GN_TIME_NEVER);
    return !is_superseded(f);
}

static bool remove_old_versions(struct follower *f)
{
    if (!run_job(f, "the removal of old versions", run_retire, is_stopping) || !check_job(f, "delete"))
        return false;
    const enum gn_err err = gn_follow_dir_flush(f->dir);
    if (err)
        gn_follow_loop_fail(f->loop, &f->retry, "delete", gn_cli_exit_of(err),
                            "follow: cannot write the state in %s: %s", gn_follow_dir_path(f->dir), gn_err_text(err));
    return !err;
}

/* Brings the directory to f->release. Returns false after a failure, a new link or a signal. */
static bool update(struct follower *f)
{
    if (!cancel_abandoned_download(f))
        return false;
    if (f->release.id[0] && !gn_follow_loop_is_up_to_date(f->loop)) {
        if (!find_or_download(f))
            return false;
        if (!await_running_command(f))
            return false;
        if (!switch_current(f))
            return false;
    }
    if (!await_successful_command(f))
        return false;
    return remove_old_versions(f);
}

/* ---- The command ---- */

/* Waits for the next report about the key, or until `deadline`. The node's return also causes a report, so a download
 * need not finish its pause. */
static void await_report(struct follower *f, uint64_t reports, gn_time_us deadline)
{
    while (!is_stopping(f) && gn_follow_loop_reports(f->loop) == reports && gn_os_clock_now() < deadline)
        gn_follow_loop_wait(f->loop, NULL, deadline);
    if (gn_follow_loop_reports(f->loop) != reports)
        f->retry = (struct gn_follow_retry){0};
}

static void follow_key(struct follower *f)
{
    await_report(f, 0, GN_TIME_NEVER);
    while (!is_stopping(f)) {
        const uint64_t reports = gn_follow_loop_reports(f->loop);
        f->release = *gn_follow_loop_wanted(f->loop);
        const bool is_complete = update(f);
        if (is_complete)
            f->retry = (struct gn_follow_retry){0};
        if (is_complete && gn_cli_value(f->cli, "once"))
            return;
        await_report(f, reports, is_complete ? GN_TIME_NEVER : f->retry.due);
    }
}

static int join_patterns(const struct gn_cli *cli, char out[GN_FILES_ONLY_BYTES + 1U])
{
    const char *patterns[GN_FILES_ONLY_PATTERNS];
    size_t len = 0;
    for (size_t i = 0; i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "only") != 0)
            continue;
        if (len == GN_FILES_ONLY_PATTERNS)
            return gn_cli_fail(GN_EXIT_USAGE, "too many patterns: expected at most %u", GN_FILES_ONLY_PATTERNS);
        patterns[len++] = cli->given[i].value;
    }
    const char *problem = gn_files_selection_join(out, patterns, len);
    if (!problem && !gn_utf8_is_text((const uint8_t *)out, strlen(out)))
        problem = "invalid pattern: expected UTF-8 text";
    return problem ? gn_cli_fail(GN_EXIT_USAGE, "follow: %s", problem) : GN_EXIT_DONE;
}

static int cmd_follow(struct gn_cli *cli)
{
    char only[GN_FILES_ONLY_BYTES + 1U];
    const char *key = cli->args[0], *slash = gn_cli_value(cli, "space") ? NULL : strchr(key, '/');
    if (!*(slash ? slash + 1 : key))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid key '%.80s': expected KEY or SPACE/KEY", key);
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    struct follower f = {.cli = cli};
    int code = join_patterns(cli, only);
    if (!code)
        code = gn_follow_dir_open(&f.dir, cli->args[1], only);
    if (!code) {
        gn_follow_command_await_earlier(f.dir, cli);
        f.loop = gn_follow_loop_new(cli, f.dir);
        code = GN_EXIT_FAILED;
    }
    if (f.loop) {
        follow_key(&f);
        code = gn_follow_loop_finish(f.loop);
    }
    gn_follow_dir_close(f.dir);
    json_decref(f.result);
    return code;
}

static const struct gn_cli_option follow_options[] = {
    {"exec", 0, "COMMAND", "after each switch, run this shell command in the new version until it succeeds"},
    {"once", 0, NULL, "exit when the directory is up to date, or with the exit code of the first failure"},
    {"only", 0, "PATTERN", "keep only the entries that 'fetch --only PATTERN' would fetch; fixed for DIR (repeatable)"},
    {"space", 0, "SPACE", "read KEY from this space; a public space that this node has not joined is polled every 5 s"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_follow = {
    .name = "follow",
    .args = "KEY DIR",
    .summary = "keep a directory at the version that a key names",
    .help = "KEY, or SPACE/KEY, holds the link of a shared folder. The command downloads each version into DIR,\n"
            "and then points the symbolic link DIR/current at that version, so DIR/current is always complete.\n"
            "DIR must be new or empty at first. To roll back, store an earlier link in KEY.\n\n"
            "COMMAND runs through 'sh -c', with the link in GHOSTNET_LINK. After it has succeeded, all versions but\n"
            "the current and the previous one are deleted. The files that COMMAND or another program has written\n"
            "into those versions are moved to DIR/saved, apart from node_modules, virtual environments and caches.\n\n"
            "Failures are printed and retried, after pauses from 2 seconds to 5 minutes. --timeout limits each\n"
            "attempt to download a version.\n\n"
            "Every writer of the space can replace the files, and can therefore run code on this machine.\n"
            "Unless a version's link is restricted, anyone who has that link can fetch it from this node too.",
    .options = follow_options,
    .args_min = 2,
    .args_max = 2,
    .run = cmd_follow,
};
