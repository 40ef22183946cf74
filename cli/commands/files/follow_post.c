/* cli/commands/files/follow_post.c - sends the requests of /v1/followers. */
#include "cli/commands/files/follow_post.h"

#include <signal.h>
#include <stdlib.h>

#include "base/os_clock.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/files/follow_state.h"
#include "rpc/api/fleet.h"
#include "rpc/json/json.h"

#define POST_INTERVAL GN_MINUTES(1)
#define POST_TIMEOUT GN_SECONDS(15)
#define FINISH_TIMEOUT GN_SECONDS(3)

/* Sends p->body, or a deletion if that is NULL. */
static int run_post(void *poster)
{
    const struct gn_follow_poster *p = poster;
    char id[GN_FOLLOW_DIGEST_MAX], target[64];
    if (!gn_cli_has_node(p->cli)) /* A request would wait for a starting node, and delay the exit. */
        return GN_EXIT_NO_NODE;
    gn_follow_digest(id, gn_slice_str(p->dir));
    (void)snprintf(target, sizeof target, "/v1/followers/%s", id);
    char *text = p->body ? json_dumps(p->body, JSON_COMPACT) : NULL;
    struct gn_rpc_request request = {.method = p->body ? "PUT" : "DELETE",
                                     .target = target,
                                     .body = text ? gn_slice_str(text) : gn_slice_of(NULL, 0),
                                     .timeout_us = POST_TIMEOUT};
    const int code = gn_cli_request(p->cli, &request, 0, NULL, NULL);
    free(text);
    return code;
}

static json_t *format_post(const struct gn_follow_poster *p, const struct gn_follow_progress *progress, bool has_ended)
{
    char release[GN_API_RELEASE_LEN + 1U];
    (void)snprintf(release, sizeof release, "%s", progress->release);
    return json_pack("{s:o,s:s,s:s,s:s,s:b}", "key", gn_json_text(p->cli->args[0]), "release", release, "step",
                     progress->step, "state", progress->state, "ended", has_ended);
}

/* Takes `body`. */
static void start_post(struct gn_follow_poster *p, json_t *body)
{
    json_decref(p->body);
    p->body = body;
    p->due = gn_os_clock_now() + POST_INTERVAL;
    gn_follow_job_start(&p->job, "the post of the progress", run_post, p);
}

gn_time_us gn_follow_post_update(struct gn_follow_poster *p, struct gn_follow_progress progress)
{
    json_decref(gn_follow_job_next_report(&p->job));
    if (p->job.child) /* Concurrent posts could arrive in the wrong order. */
        return GN_TIME_NEVER;
    json_auto_t *body = format_post(p, &progress, false);
    if (!body)
        return GN_TIME_NEVER;
    if (!json_equal(body, p->body) || gn_os_clock_now() >= p->due)
        start_post(p, json_incref(body));
    return p->due;
}

static void await_post(struct gn_follow_poster *p, gn_time_us deadline)
{
    struct gn_os_child_exit exit;
    if (p->job.child)
        (void)!gn_os_child_finish(p->job.child, &exit, deadline);
    gn_follow_job_kill(&p->job);
}

void gn_follow_post_finish(struct gn_follow_poster *p, const struct gn_follow_progress *result)
{
    const gn_time_us deadline = gn_os_clock_now() + FINISH_TIMEOUT;
    /* When a terminal is closed, both the shell and the kernel send SIGHUP. The second signal must not end the post. */
    (void)signal(SIGHUP, SIG_IGN);
    await_post(p, deadline);
    start_post(p, result ? format_post(p, result, true) : NULL);
    await_post(p, deadline);
    json_decref(p->body);
    p->body = NULL;
}
