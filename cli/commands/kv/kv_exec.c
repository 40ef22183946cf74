/* cli/commands/kv/kv_exec.c - runs a command with the current keys of a prefix, after each burst of changes.
 *
 * This process has up to three children: the watch, a request for a new sync, and the user's command. A change only
 * causes a new read of all keys, and kv_view.h decides which keys the command receives.
 */
#include "cli/commands/kv/kv_exec.h"

#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/common/children.h"
#include "cli/commands/common/reconnect.h"
#include "cli/commands/common/value.h"
#include "cli/commands/files/follow_job.h"
#include "cli/commands/kv/kv_view.h"
#include "cli/commands/kv/kv_watch.h"
#include "rpc/api/replicas.h"

#define QUIET_TIME GN_MS(200)    /* The keys are read when no change has arrived for this long. */
#define DELAY_MAX GN_SECONDS(2)  /* Further changes postpone that read by at most this time. */
#define SYNC_WAIT_MAX_S 32U      /* The wait for a sync doubles up to this time, which suffices on a slow line. */
#define FIRST_SYNC_WAIT_S 86400U /* This is the longest wait that the node accepts. */

struct runner {
    struct gn_cli *cli;
    const char *space, *prefix;
    struct gn_kv_view *view;
    int signals;

    struct gn_os_child *watch;
    bool has_caught_up;          /* The watch starts only on a replica that is complete and not damaged. */
    gn_time_us read_at, read_by; /* The time of the next read and its limit, or GN_TIME_NEVER. */
    struct gn_follow_retry read_retry;

    struct gn_os_child *sync; /* NULL unless a request for `proof` is running. */
    struct gn_kv_proof proof;
    unsigned sync_wait_s;
    gn_time_us sync_at; /* The earliest start of the next request. */
    bool has_warned;

    struct gn_os_child *command; /* NULL unless the command is running. */
    json_t *given;               /* The view's content at the start of the last run, or NULL. */
    bool has_failed;
    struct gn_follow_retry command_retry;
};

/* ---- Inside the children ---- */

static int await_replica(const struct runner *r, const char *query, unsigned wait_s, struct gn_rpc_response *response)
{
    char target[256];
    (void)snprintf(target, sizeof target, "/v1/spaces/%s/synced?timeout=%u%s", r->space, wait_s, query);
    return gn_cli_request(r->cli, &(struct gn_rpc_request){.method = "GET", .target = target},
                          GN_SECONDS(wait_s) + GN_CLI_LOOKUP_TIMEOUT, response, NULL);
}

static enum gn_err forward_event(void *cli, struct gn_slice line)
{
    (void)printf("%.*s\n", (int)line.len, (const char *)line.data);
    return gn_cli_end_line(cli);
}

/* The mark is an event too, and covers the changes from before this request. */
static int request_events(void *data)
{
    const struct runner *r = data;
    struct gn_rpc_target target;
    gn_rpc_target_init(&target, "/v1/kv/");
    gn_rpc_target_raw(&target, r->space);
    gn_rpc_target_raw(&target, "/watch?renewals=0&mark=1");
    gn_rpc_target_query(&target, "prefix", gn_slice_str(r->prefix));
    struct gn_rpc_request request = {.method = "GET", .target = target.text, .on_line = forward_event, .data = r->cli};
    /* A replica that was restored or damaged would otherwise roll the list back. */
    int code = await_replica(r, "", FIRST_SYNC_WAIT_S, NULL);
    if (!code)
        code = gn_cli_request(r->cli, &request, 0, NULL, NULL);
    return code ? code : gn_kv_watch_explain_end(r->cli, r->space);
}

static int run_watch(void *data)
{
    const struct runner *r = data;
    return gn_cli_reconnect(r->cli, request_events, data);
}

/* Prints the reason of a failure to stdout. */
static int run_sync(void *data)
{
    const struct runner *r = data;
    struct gn_rpc_response response = {.detail = ""};
    char query[GN_ID_TEXT_LEN + 32U];
    if (r->proof.kind == GN_KV_PROOF_WRITER && !*r->proof.writer) {
        (void)printf("that node is not a known member");
        return GN_EXIT_TIMEOUT;
    }
    (void)snprintf(query, sizeof query, "&fresh=1%s%s", *r->proof.writer ? "&member=" : "", r->proof.writer);
    r->cli->is_optional = true;
    const int code = await_replica(r, query, r->sync_wait_s, &response);
    (void)printf("%s", response.detail);
    return code;
}

/* ---- Reading the keys ---- */

static void schedule_read(struct runner *r)
{
    const gn_time_us now = gn_os_clock_now();
    r->read_by = gn_time_min(r->read_by, now + DELAY_MAX);
    r->read_at = gn_time_min(r->read_by, now + QUIET_TIME);
}

static void read_events(struct runner *r)
{
    for (const char *line; (line = gn_os_child_next_line(r->watch, GN_OS_CHILD_STDOUT));) {
        json_auto_t *event = json_loads(line, 0, NULL);
        gn_kv_view_note_change(r->view, json_object_get(event, "data"));
        if (strcmp(gn_cli_text(event, "type"), "kv.caught_up") == 0) {
            r->has_caught_up = true;
            r->sync_at = 0; /* A request for a sync can succeed again. */
        }
        schedule_read(r);
    }
}

/* Returns GN_EXIT_INTERRUPTED or 0, because other failures are retried. */
static int read_keys(struct runner *r, struct gn_kv_proof proof)
{
    const int code = gn_kv_view_update(r->view, proof);
    r->read_at = r->read_by = GN_TIME_NEVER;
    if (code == GN_EXIT_DONE) {
        r->read_retry = (struct gn_follow_retry){0};
    } else if (code != GN_CLI_NODE_STOPPED) { /* The watch reports the node's return. */
        gn_follow_job_delay(&r->read_retry);
        r->read_at = r->read_retry.due;
    }
    return code == GN_EXIT_INTERRUPTED ? code : GN_EXIT_DONE;
}

/* ---- The sync that the view needs ---- */

static void warn_of_failed_sync(struct runner *r, const char *why)
{
    if (!gn_kv_view_content(r->view))
        gn_cli_warn("the command has not run yet, because %s. Retrying", why);
    else if (r->proof.kind == GN_KV_PROOF_WRITER)
        gn_cli_warn("expired keys are kept until their writer's node confirms the expiry: %s", why);
    else
        gn_cli_warn("expired keys are kept, because %s. Retrying", why);
    r->has_warned = true;
}

/* A site that boots without its line still needs its configuration, and its local services. */
static void on_sync_timeout(struct runner *r)
{
    const char *why = gn_os_child_text(r->sync, GN_OS_CHILD_STDOUT);
    const bool is_complete = r->has_caught_up && !strstr(why, GN_API_SPACE_INCOMPLETE);
    if (is_complete && gn_kv_view_start_offline(r->view)) {
        gn_cli_warn("the command gets only this node's keys, if there are any, because %s. Retrying", why);
        r->has_warned = true;
    } else if (!r->has_warned) {
        warn_of_failed_sync(r, why);
    }
}

static void end_sync(struct runner *r)
{
    gn_os_child_free(r->sync);
    r->sync = NULL;
}

static int reap_sync(struct runner *r)
{
    struct gn_os_child_exit exit;
    if (!r->sync || !gn_os_child_has_ended(r->sync, &exit))
        return GN_EXIT_DONE;
    if (exit.code == GN_EXIT_TIMEOUT) /* The watch reports all other failures. */
        on_sync_timeout(r);
    end_sync(r);
    r->sync_wait_s = r->sync_wait_s < SYNC_WAIT_MAX_S ? 2U * r->sync_wait_s : SYNC_WAIT_MAX_S;
    /* Renewals cause no event, so only a new read shows whether a sync with another member would now suffice. */
    return read_keys(r, exit.code ? GN_KV_NO_PROOF : r->proof);
}

static int start_sync_if_due(struct runner *r)
{
    const struct gn_kv_proof needs = gn_kv_view_needs(r->view);
    if (needs.kind != r->proof.kind || strcmp(needs.writer, r->proof.writer) != 0) {
        end_sync(r);
        r->proof = needs;
        r->sync_wait_s = GN_API_FRESH_SYNC_S;
        r->sync_at = 0;
    }
    if (needs.kind == GN_KV_PROOF_NONE && r->has_warned) {
        gn_cli_say(r->cli, "the keys are current now");
        r->has_warned = false;
    }
    if (needs.kind == GN_KV_PROOF_NONE || r->sync || gn_os_clock_now() < r->sync_at)
        return GN_EXIT_DONE;
    r->sync_at = gn_os_clock_now() + GN_SECONDS(r->sync_wait_s); /* A request can also fail immediately. */
    return gn_cli_fork(r->cli, &r->sync, (struct gn_os_child_config){.run = run_sync, .data = r, .pipes_stdout = true});
}

/* ---- The command ---- */

static void record_command_result(struct runner *r, int code)
{
    char pause[GN_UNITS_TEXT_MAX];
    r->has_failed = code != 0;
    if (!r->has_failed)
        return;
    gn_follow_job_delay(&r->command_retry);
    gn_units_show_duration(pause, r->command_retry.pause);
    (void)gn_cli_fail(code, "kv watch: the command has failed with exit code %d. Retrying in %s", code, pause);
}

static void reap_user_command(struct runner *r)
{
    struct gn_os_child_exit exit;
    if (!r->command || !gn_os_child_has_ended(r->command, &exit))
        return;
    gn_os_child_free(r->command);
    r->command = NULL;
    record_command_result(r, exit.code);
}

static void run_command_if_due(struct runner *r)
{
    json_t *content = gn_kv_view_content(r->view);
    if (!content || r->command)
        return;
    const bool has_changed = !json_equal(content, r->given);
    json_decref(r->given);
    r->given = json_incref(content); /* The next comparison of the same object then costs nothing. */
    if (has_changed)
        r->command_retry = (struct gn_follow_retry){0};
    else if (!r->has_failed || gn_os_clock_now() < r->command_retry.due)
        return;

    struct gn_buffer input = {0};
    const bool has_input = gn_kv_view_export(r->view, &input);
    const struct gn_cli_shell shell = {.command = gn_cli_value(r->cli, "exec"), .input = gn_buffer_slice(&input)};
    if (!has_input || gn_cli_start_shell(r->cli, &r->command, shell))
        record_command_result(r, GN_OS_CHILD_NOT_RUN);
    gn_buffer_fini(&input, NULL);
}

/* ---- The loop ---- */

static gn_time_us next_deadline(const struct runner *r)
{
    const bool awaits_sync_retry = r->proof.kind != GN_KV_PROOF_NONE && !r->sync;
    const bool awaits_command_retry = r->has_failed && !r->command && gn_kv_view_content(r->view);
    const gn_time_us at = gn_time_min(r->read_at, awaits_sync_retry ? r->sync_at : GN_TIME_NEVER);
    return gn_time_min(at, awaits_command_retry ? r->command_retry.due : GN_TIME_NEVER);
}

/* Handles the output and the ends of the children, and starts the work that is due. Returns an exit code. */
static int advance(struct runner *r)
{
    struct gn_os_child_exit exit;
    read_events(r);
    if (gn_os_child_has_ended(r->watch, &exit)) /* Only a signal ends the watch without an error. */
        return exit.code ? exit.code : GN_EXIT_INTERRUPTED;
    reap_user_command(r);
    int code = reap_sync(r);
    if (!code && gn_os_clock_now() >= r->read_at)
        code = read_keys(r, GN_KV_NO_PROOF);
    if (!code)
        code = start_sync_if_due(r);
    if (!code)
        run_command_if_due(r);
    return code;
}

static int run_until(struct runner *r, gn_time_us deadline)
{
    int code =
        gn_cli_fork(r->cli, &r->watch, (struct gn_os_child_config){.run = run_watch, .data = r, .pipes_stdout = true});
    while (!code && !(code = advance(r))) {
        struct gn_os_child *const children[] = {r->watch, r->sync};
        (void)!gn_os_child_wait(children, GN_ARRAY_LEN(children), r->signals, gn_time_min(deadline, next_deadline(r)));
        /* Signals come first, because Ctrl-C also ends the children, and that is not their failure. */
        if (gn_cli_read_signals(r->signals) > 0)
            code = GN_EXIT_INTERRUPTED;
        else if (gn_os_clock_now() >= deadline)
            code = gn_cli_fail(GN_EXIT_TIMEOUT, "kv watch: " GN_CLI_TIME_PASSED);
    }
    return code == GN_EXIT_INTERRUPTED ? GN_EXIT_DONE : code;
}

/* An interrupted command could leave half a configuration behind, so only a further signal ends it. */
static void await_user_command(struct runner *r)
{
    struct gn_os_child_exit exit;
    if (!r->command || gn_os_child_has_ended(r->command, &exit))
        return;
    gn_cli_say(r->cli, "waiting for the command to finish");
    while (gn_cli_read_signals(r->signals) == 0 && !gn_os_child_has_ended(r->command, &exit))
        (void)!gn_os_child_wait(NULL, 0, r->signals, GN_TIME_NEVER);
}

int gn_cli_kv_exec(struct gn_cli *cli, const char *space, const char *prefix)
{
    const gn_time_us deadline = cli->timeout_us ? gn_time_add(gn_os_clock_now(), cli->timeout_us) : GN_TIME_NEVER;
    struct runner r = {
        .cli = cli, .space = space, .prefix = prefix, .read_at = GN_TIME_NEVER, .read_by = GN_TIME_NEVER};
    json_auto_t *node = NULL;
    int code = gn_cli_requestf(cli, &node, GN_CLI_LOOKUP_TIMEOUT, "GET", "/v1/node");
    if (code)
        return code;
    r.signals = gn_cli_open_signals(cli);
    if (r.signals < 0)
        return GN_EXIT_FAILED;
    cli->timeout_us = 0;
    cli->listening = cli->outlives_node = true;
    r.view = gn_kv_view_new(cli, space, prefix, gn_cli_text(node, "id"));
    code = r.view ? run_until(&r, deadline) : gn_cli_fail(GN_EXIT_FAILED, "kv watch: out of memory");
    gn_os_child_free(r.watch);
    end_sync(&r);
    await_user_command(&r);
    gn_os_child_free(r.command);
    gn_kv_view_free(r.view);
    json_decref(r.given);
    (void)close(r.signals);
    return code;
}
