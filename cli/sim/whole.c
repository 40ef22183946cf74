/* cli/sim/whole.c - starts the program ghostnet-world, and collects the results of its run of whole nodes. */
#include "sim/run/whole.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_child.h"
#include "base/os_clock.h"
#include "cli/sim/cli_sim.h"
#include "cli/sim/program.h"
#include "cli/sim/timeline.h"
#include "sim/report/recorder.h"
#include "sim/run/action.h"
#include "sim/run/expand.h"
#include "sim/scenario/group.h"

#define PROGRAM "ghostnet/ghostnet-world"

struct run {
    const struct gn_sim_options *options;
    struct gn_cli_sim_outcome *out;
    struct gn_whole_job job;
    struct gn_timeline timeline;
    bool is_partitioned, has_first_stopped;
};

/* ---- Warnings ---- */

static void add_warning(struct gn_cli_sim_outcome *out, const char *text)
{
    text = out->warnings_len + 1U < GN_CLI_SIM_WARNINGS ? text : "further warnings may have been omitted";
    for (size_t i = 0; i < out->warnings_len; i++) {
        if (strcmp(out->warnings[i], text) == 0) {
            return;
        }
    }
    (void)snprintf(out->warnings[out->warnings_len++], sizeof out->warnings[0], "%s", text);
}

/* Warns about the settings from which this seed has produced no action, as can happen in a small or short run. */
static void warn_of_absent_actions(struct gn_cli_sim_outcome *out, const struct gn_scenario *s,
                                   const struct gn_plan *plan)
{
    bool has[GN_ACTIONS] = {false};

    for (size_t i = 0; i < plan->len; i++) {
        const struct gn_plan_entry *e = &plan->entries[i];
        has[e->act] |= e->act != GN_ACTION_JUMP || e->args[0] != 0;
    }
    const bool has_stop = has[GN_ACTION_CRASH] || has[GN_ACTION_LEAVE];
    const struct {
        bool is_set, has_effect;
        const char *text;
    } settings[] = {
        {gn_scenario_has_nats(s), has[GN_ACTION_NAT], "[nat] has put no machine behind a NAT"},
        {s->churn.session.kind != GN_DISTRIBUTION_NEVER || s->trace_file[0], has_stop,
         "[churn] has stopped no machine"},
        {gn_scenario_is_any(s->crash), has[GN_ACTION_CRASH], "[churn] crash has stopped no machine"},
        {s->churn.graceful_percent > 0 && has_stop, has[GN_ACTION_LEAVE], "[churn] graceful has shut down no machine"},
        {s->gone_region > 0, has[GN_ACTION_CRASH], "[regions] gone has stopped no machine"},
        {s->jump > 0, has[GN_ACTION_JUMP], "[clock] jump has changed no clock"},
        {s->suspend_for > 0, has[GN_ACTION_SUSPEND], "[clock] suspend_every has suspended no machine"},
        {s->lookup_every > 0, has[GN_ACTION_LOOKUP], "[users] lookup_every has started no lookup"},
        {s->put_every > 0, has[GN_ACTION_PUT], "[users] put_every has started no put"},
        {s->get_every > 0, has[GN_ACTION_GET], "[users] get_every has started no get"}};

    for (size_t i = 0; i < GN_ARRAY_LEN(settings); i++) {
        if (settings[i].is_set && !settings[i].has_effect) {
            add_warning(out, settings[i].text);
        }
    }
}

/* Returns true if [churn] spare protects machine 0. In a group without churn, that machine would run anyway. */
static bool is_first_spared(const struct gn_scenario *s, const struct gn_plan_head *head)
{
    const uint32_t group = gn_group_find(s, gn_slice_str(head->population.names[0]));
    const struct gn_churn *c = group < s->groups_len ? &s->groups[group].churn : &s->churn;

    return !s->spares_none && !s->trace_file[0] &&
           (s->groups_len == 0 || gn_scenario_is_any(s->crash) || c->session.kind != GN_DISTRIBUTION_NEVER);
}

/* Warns about the parts of a finished run that have tested nothing. */
static void warn_of_untested(const struct run *run)
{
    const struct gn_plan_head *head = &run->job.head;
    const struct gn_scenario *s = run->options->plan ? NULL : run->options->scenario;
    const struct gn_sim_report *r = &run->out->report;
    char text[GN_SIM_FAILURE_TEXT];

    if (head->workload.program[0] && head->end < head->work_end + head->workload.settle && r->claims.violated == 0) {
        add_warning(run->out, "the plan ends before its scenario would finish, so a later failure would not show");
    }
    if (head->workload.measure[0] && r->measured.count == 0) {
        (void)snprintf(text, sizeof text, "[workload] measure has no effect, because no operation is named '%s'",
                       head->workload.measure);
        add_warning(run->out, text);
    }
    for (const struct gn_sim_metric *t = r->operations; t < r->operations + GN_SIM_NAMES_MAX; t++) {
        if (t->count > 0 && t->ok == 0) {
            (void)snprintf(text, sizeof text, "the operation '%.31s' never succeeded", t->name);
            add_warning(run->out, text);
        }
    }
    /* A clogged partition only delays packets, and a varied partition can be of that kind. */
    if (s && r->cut == 0 &&
        (s->severed_region > 0 || (s->cut_for > 0 && s->cut_kind != GN_GROUPS_CLOGGED && !s->cut_varies))) {
        add_warning(run->out, "the partition never affected a packet");
    }
    if (s && head->workload.program[0] && r->stops > 0 && !run->has_first_stopped &&
        !gn_cli_sim_find_untested_server(run->out)) {
        (void)snprintf(text, sizeof text, "machine 0 never stopped, so the run has not tested its failure%s",
                       is_first_spared(s, head) ? ". Set [churn] spare = none" : "");
        add_warning(run->out, text);
    }
    if (r->claims.checked == 0) {
        add_warning(run->out, "the run made no check");
    }
}

/* ---- Starting ---- */

/* A build folder has libexec beside this program. GN_LIBEXEC is absolute, or relative to the installed program. */
static bool find_world(char out[PATH_MAX])
{
    char folder[PATH_MAX - sizeof "/libexec/" GN_LIBEXEC PROGRAM];
    size_t len = sizeof folder;
    char *slash = uv_exepath(folder, &len) == 0 ? strrchr(folder, '/') : NULL;

    if (!slash) {
        return false;
    }
    slash[1] = '\0';
    (void)snprintf(out, PATH_MAX, "%slibexec/" PROGRAM, folder);
    if (access(out, X_OK) != 0) {
        (void)snprintf(out, PATH_MAX, "%s" GN_LIBEXEC "/" PROGRAM, GN_LIBEXEC[0] == '/' ? "" : folder);
    }
    return access(out, X_OK) == 0;
}

static bool write_job(struct run *r, FILE *file)
{
    const struct gn_sim_options *o = r->options;
    struct gn_plan expanded;
    const struct gn_plan *plan = o->plan ? o->plan : &expanded;

    gn_plan_init(&expanded, gn_alloc_default());
    bool ok = gn_sim_head(&r->job.head, o) == GN_OK &&
              (o->plan || gn_expand_all(&expanded, &r->job.head, o->scenario, o->trace) == GN_OK);
    if (ok && !o->plan) {
        struct gn_scenario all;
        gn_group_union(&all, o->scenario);
        warn_of_absent_actions(r->out, &all, plan);
    }
    (void)snprintf(r->job.build, sizeof r->job.build, "%s", gn_cli_sim_build());
    r->job.entries = plan->len;
    r->job.memory_max = o->memory_max;
    r->job.spots = o->matrix ? o->matrix->spots : 0;
    ok = ok && fwrite(&r->job, sizeof r->job, 1, file) == 1 &&
         (plan->len == 0 || fwrite(plan->entries, plan->len * sizeof *plan->entries, 1, file) == 1) &&
         (!o->matrix || fwrite(o->matrix->one_way_us, sizeof(uint32_t) * r->job.spots * r->job.spots, 1, file) == 1);
    gn_plan_fini(&expanded);
    return ok && fflush(file) == 0 && lseek(fileno(file), 0, SEEK_SET) == 0;
}

struct world_launch {
    const char *path;
    int job; /* The descriptor of the file with the job. */
};

static int exec_world(void *data)
{
    const struct world_launch *launch = data;
    const int inherited = fcntl(launch->job, F_DUPFD, STDERR_FILENO + 1);
    char number[16];

    (void)snprintf(number, sizeof number, "%d", inherited);
    if (inherited >= 0) {
        gn_os_child_exec(launch->path, (const char *const[]){launch->path, "--job", number, NULL});
    }
    return GN_EXIT_FAILED;
}

/* Returns the stream of events, or NULL with errno set. The caller frees *world in both cases. */
static FILE *start_world(struct run *r, struct gn_os_child **world, const char *path)
{
    FILE *job = tmpfile(), *events = NULL;

    if (!job) {
        return NULL;
    }
    struct world_launch launch = {.path = path, .job = fileno(job)};
    /* The process must outlive a killed command, in order to remove the folders of its machines. */
    const struct gn_os_child_config config = {
        .run = exec_world, .data = &launch, .pipes_stdout = true, .outlives_parent = true};
    if (write_job(r, job) && gn_os_child_start(world, &config) == GN_OK) {
        events = fdopen(fcntl(gn_os_child_fd(*world, GN_OS_CHILD_STDOUT), F_DUPFD_CLOEXEC, 0), "r");
        gn_os_child_close(*world, GN_OS_CHILD_STDOUT);
    }
    (void)fclose(job);
    return events;
}

/* ---- Events ---- */

static void record_tick(struct run *run, struct gn_recorder *to, const struct gn_whole_event *e)
{
    const struct gn_sim_report *r = &run->out->report;
    const uint64_t totals[][2] = {{GN_SERIES_STARTS, r->starts},
                                  {GN_SERIES_CRASHES, r->stops},
                                  {GN_SERIES_DROPPED, r->lost},
                                  {GN_SERIES_CUT, r->cut},
                                  {GN_SERIES_PACKETS, r->sent},
                                  {GN_SERIES_BYTES, e->bytes},
                                  {GN_SERIES_READS_ENDED, r->measured.count},
                                  {GN_SERIES_READS_FOUND, r->measured.ok},
                                  {GN_SERIES_VIOLATED, r->claims.violated}};

    gn_recorder_plan(to, run->job.head.begin, run->job.head.work_end);
    (void)gn_recorder_tick(to, e->at, r->nodes_up);
    gn_recorder_groups(to, e->at, &r->groups);
    for (size_t i = 0; i < GN_ARRAY_LEN(totals); i++) {
        gn_recorder_total(to, (unsigned)totals[i][0], e->at, totals[i][1]);
    }
    if (run->is_partitioned != e->is_partitioned) {
        (e->is_partitioned ? gn_recorder_fault_begins : gn_recorder_fault_ends)(to, "partition", e->at);
    }
    run->is_partitioned = e->is_partitioned;
    for (to->claims_len = 0; to->claims_len < GN_SIM_NAMES_MAX && r->checks[to->claims_len].name[0]; to->claims_len++) {
        const struct gn_sim_metric *t = &r->checks[to->claims_len];
        to->claims[to->claims_len] = (struct gn_recorder_claim){t->name, t->count, t->count - t->ok};
    }
}

static void record_operation(const struct run *r, const struct gn_whole_event *e)
{
    const struct gn_sim_options *o = r->options;
    struct gn_observer_op op = {
        .began = gn_time_sub(e->at, e->took), .took = e->took, .name = e->name, .result = e->text, .place = e->node};

    op.item = op.queries = op.timeouts = op.hops = op.copies = GN_OBSERVER_NONE;
    op.group = gn_population_name(&r->job.head.population, e->node);
    op.measured = op.began >= r->job.head.begin && op.began < r->job.head.work_end;
    if (o->observer.op) {
        o->observer.op(o->observer.ctx, &op);
    }
    if (o->recorder && e->is_selected && strcmp(e->text, "ok") == 0) {
        gn_recorder_lookup(o->recorder, e->at, e->took, 0);
    }
}

/* Returns false if the run has too many names. */
static bool record_quantity(struct gn_cli_sim_outcome *out, const struct gn_whole_event *e)
{
    const bool is_counter = e->kind == GN_WHOLE_COUNTER;
    struct gn_cli_sim_quantity *q = out->quantities, *end = q + out->quantities_len;

    while (q < end && (q->is_counter != is_counter || strcmp(q->name, e->name) != 0)) {
        q++;
    }
    if (q == out->quantities + GN_SIM_NAMES_MAX) {
        return false;
    }
    if (q == end) {
        *q = (struct gn_cli_sim_quantity){.is_counter = is_counter, .least = e->value, .most = e->value};
        memcpy(q->name, e->name, sizeof q->name);
        out->quantities_len++;
    }
    q->sum += e->value;
    q->least = e->value < q->least ? e->value : q->least;
    q->most = e->value > q->most ? e->value : q->most;
    return true;
}

static int record_end(const struct run *r, const struct gn_whole_event *e)
{
    struct gn_cli_sim_outcome *out = r->out;

    if (strcmp(e->name, GN_WHOLE_SETUP) == 0) {
        return gn_cli_fail(GN_EXIT_USAGE, "%s", e->text);
    }
    if (strcmp(e->name, GN_WHOLE_MEMORY) == 0) {
        out->err = GN_E_NO_MEMORY;
    } else if (e->name[0]) {
        out->aborted = true;
        out->report.virtual_us = e->at;
        out->report.claims.failures_len -=
            out->report.claims.failures_len == GN_SIM_FAILURES; /* Always list this one. */
        gn_sim_claims_add(&out->report.claims, e->at, false, e->name, e->text);
    } else {
        warn_of_untested(r);
    }
    return -1;
}

static int read_events(struct run *r, FILE *events, gn_cli_sim_tick_fn tick, void *ctx)
{
    struct gn_whole_event e;

    while (fread(&e, sizeof e, 1, events) == 1) {
        gn_timeline_add(&r->timeline, &e);
        r->out->is_debugged |= e.kind == GN_WHOLE_DEBUGGER;
        if (e.kind == GN_WHOLE_END) {
            return record_end(r, &e);
        }
        if ((e.kind == GN_WHOLE_COUNTER || e.kind == GN_WHOLE_GAUGE) && !record_quantity(r->out, &e)) {
            return gn_cli_fail(GN_EXIT_USAGE, "cannot record '%s': expected at most %u counters and gauges", e.name,
                               GN_SIM_NAMES_MAX);
        }
        if (e.kind == GN_WHOLE_OPERATION) {
            record_operation(r, &e);
        } else if (e.kind == GN_WHOLE_RELAYED && e.node < GN_SIM_WHOLE_NODES_MAX) {
            r->out->relayed[e.node] += (uint64_t)e.value;
        } else if (e.kind == GN_WHOLE_READ) {
            gn_program_add_hash(r->out->program_hashes, r->job.head.workload.program, e.text);
        } else if (e.kind == GN_WHOLE_WARNING) {
            add_warning(r->out, e.text);
        } else if (e.kind == GN_WHOLE_STATE && e.node == 0) {
            r->has_first_stopped |= strcmp(e.name, "crash") == 0 || strcmp(e.name, "shutdown") == 0;
        } else if (e.kind == GN_WHOLE_TICK && fread(&r->out->report, sizeof r->out->report, 1, events) == 1) {
            if (r->options->recorder) {
                record_tick(r, r->options->recorder, &e);
            }
            if (tick && !tick(ctx, &r->out->report)) {
                return -1;
            }
        }
    }
    r->out->interrupted = gn_cli_sim_is_interrupted();
    return r->out->interrupted ? -1 : gn_cli_fail(GN_EXIT_FAILED, "ghostnet-world ended without a result");
}

int gn_cli_sim_run_whole(const struct gn_cli *cli, struct gn_cli_sim_outcome *out, const struct gn_sim_options *options,
                         gn_cli_sim_tick_fn tick, void *ctx)
{
    struct run r = {.options = options, .out = out, .job = {.verbose = cli && cli->verbose, .silent = !cli}};
    const gn_time_us began = gn_os_clock_now();
    const char *threads = cli ? gn_cli_value(cli, "threads") : NULL;
    const char *refused = options->watch                         ? "ladder"
                          : options->observer.copies             ? "copies"
                          : threads && strcmp(threads, "1") != 0 ? "threads"
                                                                 : NULL;
    char path[PATH_MAX];
    struct gn_os_child *world = NULL;
    struct gn_os_child_exit exit;

    if (refused) {
        return gn_cli_fail(GN_EXIT_USAGE, "--%s does not apply to whole nodes", refused);
    }
    if (!find_world(path)) {
        return gn_cli_fail(GN_EXIT_NOT_FOUND,
                           "cannot find " PROGRAM ", which runs whole nodes on 64-bit Linux. Install the Debian "
                           "package or the tarball, or build the target ghostnet-world");
    }
    r.job.keeps_folders = cli && gn_cli_value(cli, "keep-folders");
    gn_cli_sim_hold_interrupts();
    FILE *events = start_world(&r, &world, path);
    if (!events) {
        const int error = errno;
        gn_os_child_free(world);
        return gn_cli_fail(GN_EXIT_FAILED, "cannot start %s: %s", path, strerror(error));
    }
    if (options->recorder) {
        gn_timeline_init(&r.timeline, &r.job.head);
        out->timeline = r.timeline.json;
    }
    out->program_hashes = cli && gn_program_is_copy(r.job.head.workload.program) ? json_object() : NULL;
    int code = read_events(&r, events, tick, ctx);
    (void)fclose(events);
    (void)!gn_os_child_finish(world, &exit, GN_TIME_NEVER);
    gn_os_child_free(world);
    out->took = code < 0 ? gn_os_clock_now() - began + 1U : 0;
    return code;
}
