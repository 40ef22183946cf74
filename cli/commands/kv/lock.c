/* cli/commands/kv/lock.c - the command `kv lock`, which runs a command while this node holds a lock.
 *
 * This process has two children. The renewer keeps the blocking request for the lock open, and prints each renewal.
 * The guard runs the user's command, and ends its job unless this process keeps passing the renewals on.
 *
 * A job of --once needs no renewals, because its key already stops all other machines. Its guard has no deadlines.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/kv/lock_guard.h"
#include "cli/commands/kv/lock_job.h"
#include "overlay/locks/env.h"

#define RESPONSE_TIMEOUT GN_SECONDS(15)
#define RELEASE_TIMEOUT GN_SECONDS(2)  /* A lock that is not released lapses, so a long wait gains nothing. */
#define TERMINATE_MARGIN GN_SECONDS(2) /* The command gets SIGTERM this long before the lock can lapse. */
#define KILL_MARGIN GN_MS(500)         /* It gets SIGKILL this long before, which allows for a late guard. */
#define JOB_PULSE GN_SECONDS(1)        /* This process reads the clock at least this often while the job runs. */
#define WAITER_PULSE GN_SECONDS(1) /* While this process waits for the lock, it shows the guard that it still runs. */
#define WAITER_PATIENCE GN_SECONDS(5)

struct lock_run {
    struct gn_cli *cli;
    const char *space, *name;    /* The two parts of the argument, as the user has typed them. */
    struct gn_rpc_target target; /* The API path of the lock. */
    bool is_once;
    gn_time_us asked_at;
    uint64_t fence, secret;
    gn_time_us until; /* The lock is certain until this time of gn_os_clock_boot. It is 0 before the first grant. */

    struct gn_os_child *renewer;
    struct gn_lock_guard *guard;
    struct gn_lock_job *job;
    struct gn_lock_deadlines deadlines; /* The deadlines that the guard has. */
};

/* ---- Inside the renewer ---- */

static enum gn_err print_renewal(void *data, struct gn_slice line)
{
    struct lock_run *run = data;
    json_auto_t *message = json_loadb((const char *)line.data, line.len, 0, NULL);
    const json_t *held = json_object_get(message, "held");
    if (!held) /* The last line of a released lock is an empty result. */
        return GN_OK;
    const double certain_ms = gn_cli_number(held, "at_ms") + gn_cli_number(held, "trust_ms");
    run->until = run->asked_at + (gn_time_us)(certain_ms * 1000);
    (void)printf("[%" JSON_INTEGER_FORMAT ",%" PRIu64 ",%" JSON_INTEGER_FORMAT "]\n",
                 json_integer_value(json_object_get(held, "fence")), run->until,
                 json_integer_value(json_object_get(held, "secret")));
    return gn_cli_end_line(run->cli);
}

static int explain_end(const struct lock_run *run, enum gn_err err, const struct gn_rpc_response *response)
{
    if (run->is_once && run->until > 0) /* The job continues without its lock. */
        return GN_EXIT_DONE;
    if (!err)
        return gn_cli_fail(GN_EXIT_REFUSED, "kv lock: another program has released the lock");
    if (run->until > 0)
        return gn_cli_fail(GN_EXIT_REFUSED, "kv lock: %s", response->detail);
    if (err == GN_E_UNSUPPORTED)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "kv lock: %s. On the owner's node, name three members that are always on with 'ghostnet kv "
                           "space voters %s MEMBER MEMBER MEMBER'",
                           response->detail, run->space);
    if (err != GN_E_EXISTS)
        return gn_cli_report_request_error(run->cli, err, response);
    if (run->cli->verbose) /* This is the normal result on all machines but one, and cron would mail any output. */
        gn_cli_say(run->cli, "%s", response->detail);
    return GN_EXIT_DONE;
}

static int run_renewer(void *data)
{
    struct lock_run *run = data;
    struct gn_cli *cli = run->cli;
    struct gn_rpc_target target = run->target;
    struct gn_rpc_response response;
    char query[64];
    sigset_t all;
    /* This request connects to the node, and waits for a node that is still starting. */
    const int code = gn_cli_requestf(cli, NULL, RESPONSE_TIMEOUT, "GET", "/healthz");
    if (code)
        return code;
    /* A service manager signals all processes, and the command must keep its lock while it shuts down. */
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, NULL);
    (void)snprintf(query, sizeof query, "?once=%d&timeout=%llu", run->is_once, gn_cli_whole_seconds(cli->timeout_us));
    gn_rpc_target_raw(&target, query);
    const struct gn_rpc_request request = {.method = "POST",
                                           .target = target.text,
                                           .idle_timeout_us = cli->timeout_us ? cli->timeout_us + RESPONSE_TIMEOUT : 0,
                                           .on_line = print_renewal,
                                           .data = run};
    run->asked_at = gn_os_clock_boot();
    const enum gn_err err = gn_rpc_call(cli->client, &response, &request);
    return explain_end(run, err, &response);
}

/* ---- Following the renewals ---- */

/* Waits for the renewer, for `wake_fd` or until `deadline`, and reads the renewals. Returns false if the renewer has
 * ended. */
static bool read_renewals(struct lock_run *run, int wake_fd, gn_time_us deadline)
{
    const enum gn_err err = gn_os_child_wait(&run->renewer, 1, wake_fd, deadline);
    for (const char *line; (line = gn_os_child_next_line(run->renewer, GN_OS_CHILD_STDOUT));) {
        json_auto_t *renewal = json_loads(line, 0, NULL);
        run->fence = (uint64_t)json_integer_value(json_array_get(renewal, 0));
        run->until = (gn_time_us)json_integer_value(json_array_get(renewal, 1));
        run->secret = (uint64_t)json_integer_value(json_array_get(renewal, 2));
    }
    return (!err || err == GN_E_TIMEOUT) && gn_os_child_fd(run->renewer, GN_OS_CHILD_STDOUT) >= 0;
}

static struct gn_lock_deadlines deadlines_of_job(const struct lock_run *run)
{
    if (run->is_once)
        return (struct gn_lock_deadlines){GN_TIME_NEVER, GN_TIME_NEVER};
    return (struct gn_lock_deadlines){gn_time_sub(run->until, TERMINATE_MARGIN), gn_time_sub(run->until, KILL_MARGIN)};
}

static gn_time_us time_to_termination(const struct lock_run *run)
{
    return gn_time_sub(run->deadlines.terminate_at, gn_os_clock_boot());
}

/* Returns false if the guard has ended, or may already have sent SIGTERM. */
static bool move_deadlines(struct lock_run *run, struct gn_lock_deadlines deadlines)
{
    if (gn_lock_guard_move(run->guard, deadlines) || time_to_termination(run) == 0)
        return false;
    run->deadlines = deadlines;
    return true;
}

/* A finished command that does not return would otherwise look like a hang. */
static void announce_wait(const struct lock_run *run)
{
    if (run->cli->verbose || isatty(STDERR_FILENO))
        gn_cli_say(run->cli, "waiting for the processes that the command has left running. Ctrl-C terminates them");
}

/* Returns true when the job has ended under the lock, or false as soon as the lock is lost. */
static bool supervise_job(struct lock_run *run)
{
    const struct gn_lock_job_state *job = gn_lock_job_state(run->job);
    gn_time_us announce_at = 0;
    while (!job->is_gone) {
        const int renewals = gn_os_child_fd(run->renewer, GN_OS_CHILD_STDOUT);
        if (!gn_lock_job_wait(run->job, renewals, gn_time_min(time_to_termination(run), JOB_PULSE)))
            return false;
        /* The end is noticed before the time is checked, so a job that obeyed the guard never counts as done. */
        const bool is_protected = read_renewals(run, -1, 0) || run->is_once;
        if (!is_protected || time_to_termination(run) == 0 || !move_deadlines(run, deadlines_of_job(run)))
            return false;
        if (job->has_ended && announce_at == 0) {
            announce_at = gn_os_clock_now() + JOB_PULSE;
        } else if (job->has_ended && !job->is_gone && gn_os_clock_now() >= announce_at) {
            announce_wait(run);
            announce_at = GN_TIME_NEVER;
        }
    }
    return true;
}

/* Makes the guard send SIGTERM now, and waits for the job. Returns false if a process may be left, which this user may
 * not kill, which is stuck in the kernel, or whose guard was killed. */
static bool end_job(struct lock_run *run)
{
    const struct gn_lock_job_state *job = gn_lock_job_state(run->job);
    struct gn_lock_deadlines sooner = run->deadlines;
    sooner.terminate_at = gn_time_min(sooner.terminate_at, gn_os_clock_boot());
    (void)move_deadlines(run, sooner);
    while (gn_lock_job_wait(run->job, -1, job->is_gone ? 0 : KILL_MARGIN) && !job->is_gone)
        if (job->has_ended && gn_os_clock_boot() > gn_time_add(sooner.kill_at, GN_LOCK_GUARD_KILL_TIME))
            break;
    return job->is_gone;
}

/* Ends the request, and lets the next holder start now. After a failure, that holder waits until the lock has lapsed.
 */
static void release_lock(struct lock_run *run)
{
    char secret[24];
    struct gn_rpc_target target = run->target;
    struct gn_rpc_response response;
    gn_lock_guard_free(run->guard);
    gn_os_child_free(run->renewer);
    run->guard = NULL;
    run->renewer = NULL;
    (void)snprintf(secret, sizeof secret, "%" PRIu64, run->secret);
    gn_rpc_target_query(&target, "secret", gn_slice_str(secret));
    const struct gn_rpc_request request = {.method = "DELETE", .target = target.text, .timeout_us = RELEASE_TIMEOUT};
    if (run->until > 0 && gn_cli_has_node(run->cli))
        (void)!gn_rpc_call(run->cli->client, &response, &request);
}

static struct gn_lock_guard_config guard_config(const struct lock_run *run)
{
    return (struct gn_lock_guard_config){.renewer = gn_os_child_pid(run->renewer), .deadlines = run->deadlines};
}

/* Frees the waiter's guard only when the job's guard is ready, so that this process is never without a guard. */
static enum gn_err prepare_job(struct lock_run *run, const char *const *argv)
{
    struct gn_lock_guard *previous = run->guard;
    run->guard = NULL;
    run->deadlines = deadlines_of_job(run);
    enum gn_err err = gn_lock_job_new(&run->job, argv, run->fence);
    if (!err)
        err = gn_lock_job_start_guard(run->job, &run->guard, guard_config(run));
    gn_lock_guard_free(previous);
    return err;
}

static int run_job(struct lock_run *run, const char *const *argv)
{
    const enum gn_err err = prepare_job(run, argv);
    if (err || time_to_termination(run) == 0) {
        release_lock(run);
        return gn_cli_fail(err ? GN_EXIT_FAILED : GN_EXIT_REFUSED, "kv lock: the command was not started: %s",
                           err ? gn_err_text(err) : "the lock was lost");
    }
    gn_lock_job_begin(run->job);
    const bool was_held = supervise_job(run);
    if (was_held || end_job(run))
        release_lock(run);
    if (!was_held)
        return gn_cli_fail(GN_EXIT_REFUSED, "kv lock: the lock %s/%s was lost, so the command may not have finished",
                           run->space, run->name);
    const struct gn_os_child_exit result = gn_lock_job_state(run->job)->exit;
    if (result.signal == SIGINT)
        gn_lock_job_pass_on_interrupt(run->job);
    return result.code;
}

/* ---- Waiting for the lock ---- */

/* The node would grant and renew the lock for a stopped client too, so a guard ends the request of such a client. */
static struct gn_lock_deadlines deadlines_of_waiter(void)
{
    const gn_time_us at = gn_os_clock_boot() + WAITER_PATIENCE;
    return (struct gn_lock_deadlines){at, at};
}

static enum gn_err start_request(struct lock_run *run)
{
    struct gn_lock_job_state unused;
    /* An event loop must not be shared with a child, so each process opens its own connection. */
    gn_rpc_client_free(run->cli->client);
    run->cli->client = NULL;
    run->until = 0;
    run->deadlines = deadlines_of_waiter();
    const enum gn_err err = gn_os_child_start(
        &run->renewer, &(struct gn_os_child_config){.run = run_renewer, .data = run, .pipes_stdout = true});
    return err ? err : gn_lock_guard_start(&run->guard, &unused, guard_config(run));
}

/* Returns true when the lock is held or the renewer has ended. Returns false if this process was stopped, or if
 * `suspensions` shows that it must stop now. */
static bool follow_request(struct lock_run *run, int suspensions)
{
    for (;;) {
        const bool is_open = read_renewals(run, suspensions, gn_os_clock_now() + WAITER_PULSE);
        if (run->is_once && run->until > 0) /* The job's key is stored, so no other request would start the job. */
            return true;
        if (!move_deadlines(run, deadlines_of_waiter()))
            return false;
        if (!is_open || run->until > 0)
            return true;
        if (poll(&(struct pollfd){.fd = suspensions, .events = POLLIN}, 1, 0) > 0)
            return false;
    }
}

/* Withdraws the request during a suspension, and asks again afterwards. After GN_OK, the lock is held or the renewer
 * has ended. */
static enum gn_err await_lock(struct lock_run *run)
{
    struct gn_cli *cli = run->cli;
    const gn_time_us timeout = cli->timeout_us, began_at = gn_os_clock_now();
    sigset_t suspension;
    (void)sigemptyset(&suspension);
    (void)sigaddset(&suspension, SIGTSTP);
    (void)sigprocmask(SIG_BLOCK, &suspension, NULL);
    const int suspensions = signalfd(-1, &suspension, SFD_CLOEXEC);
    if (suspensions < 0)
        return gn_err_from_errno(errno);
    enum gn_err err = start_request(run);
    while (!err && !follow_request(run, suspensions)) {
        release_lock(run);
        (void)sigprocmask(SIG_UNBLOCK, &suspension, NULL); /* A pending SIGTSTP stops this process here. */
        (void)sigprocmask(SIG_BLOCK, &suspension, NULL);
        if (timeout)
            cli->timeout_us = gn_time_max(gn_time_sub(timeout, gn_os_clock_now() - began_at), GN_SECONDS(1));
        err = start_request(run);
    }
    (void)close(suspensions);
    return err;
}

static int run_under_lock(struct lock_run *run, const char *const *argv)
{
    struct gn_os_child_exit result = {0};
    enum gn_err err = await_lock(run);
    if (!err && run->until > 0)
        return run_job(run, argv);
    gn_lock_guard_free(run->guard);
    run->guard = NULL;
    if (!err)
        err = gn_os_child_finish(run->renewer, &result, GN_TIME_NEVER);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "kv lock: cannot wait for the lock: %s", gn_err_text(err)) : result.code;
}

/* ---- The arguments ---- */

static int parse_lock(struct lock_run *run)
{
    struct gn_cli *cli = run->cli;
    char id[GN_ID_TEXT_LEN + 1];
    char *slash = strchr(cli->args[0], '/');
    /* getopt moves "--" in front of the arguments. Without it, this program would take the command's options. */
    if (strcmp(cli->args[-1], "--") != 0)
        return gn_cli_fail(GN_EXIT_USAGE, "kv lock: expected '--' before the command");
    if (!slash || slash == cli->args[0] || !slash[1])
        return gn_cli_fail(GN_EXIT_USAGE, "invalid lock '%.80s': expected SPACE/NAME", cli->args[0]);
    *slash = '\0';
    run->space = cli->args[0];
    run->name = slash + 1;
    const int code = gn_cli_require_space(cli, id, run->space);
    if (code)
        return code;
    gn_rpc_target_init(&run->target, "/v1/spaces/");
    gn_rpc_target_raw(&run->target, id);
    gn_rpc_target_raw(&run->target, "/locks/");
    gn_rpc_target_segment(&run->target, gn_slice_str(run->name));
    return GN_EXIT_DONE;
}

static int cmd_kv_lock(struct gn_cli *cli)
{
    struct lock_run run = {.cli = cli, .is_once = gn_cli_value(cli, "once") != NULL};
    if (cli->tries_once) /* A voter does not reply while another holder has the lock, so one try is one round. */
        cli->timeout_us = GN_LOCK_ROUND;
    int code = parse_lock(&run);
    if (!code) /* A command that cannot start must not use up a job of --once. */
        code = gn_lock_job_check(cli->args[1]);
    if (code)
        return code;
    const char **argv = calloc((size_t)cli->args_len, sizeof *argv);
    if (!argv)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    for (int i = 1; i < cli->args_len; i++)
        argv[i - 1] = cli->args[i];
    code = run_under_lock(&run, argv);
    gn_lock_job_free(run.job);
    gn_lock_guard_free(run.guard);
    gn_os_child_free(run.renewer);
    free(argv);
    return code;
}

static const struct gn_cli_option kv_lock_options[] = {
    {"once", 0, NULL, "exit with 0 without running COMMAND if any member has started this job in the last 30 days"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_lock = {
    .name = "kv lock",
    .args = "SPACE/NAME -- COMMAND [ARG...]",
    .summary = "run a command while no other machine holds the lock",
    .help = "Waits for the lock NAME, runs COMMAND, and exits with its exit code. With --timeout, the wait ends\n"
            "with 5, and '--timeout 0' tries once. A majority of the space's voters grants the lock (see\n"
            "'ghostnet help kv space voters'). Only members can read the name of a lock, but a public space\n"
            "publishes the key of --once.\n\n"
            "The lock is held until COMMAND and all of its descendants have ended, apart from daemons. If the\n"
            "lock is lost, those processes get SIGTERM and then SIGKILL before another machine can get the lock,\n"
            "and the exit code is 6. Suspending the job for five seconds can lose the lock too. A job of --once\n"
            "continues after a loss, because its key stops the other machines.\n\n"
            "The variable GHOSTNET_FENCE has a number that is higher for each new holder. A command can outlive\n"
            "its lock if its machine is suspended, or if it becomes a daemon or runs as another user. Other\n"
            "systems are then protected only if they refuse a lower fence.\n\n" GN_CLI_SPACE_HELP,
    .options = kv_lock_options,
    .args_min = 2,
    .args_max = -1,
    .run = cmd_kv_lock,
};
