/* cli/sim/replay.c - `ghostnet sim replay`: replays a plan, or the journal of a real node. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/os_file.h"
#include "cli/sim/cli_sim.h"
#include "overlay/journal.h"
#include "sim/replay/journal.h"

#define JOURNAL_MAX ((size_t)4 << 30)

static bool is_journal(const char *path)
{
    uint8_t magic[GN_JOURNAL_MAGIC_BYTES];
    FILE *file = fopen(path, "re");
    size_t len = file ? fread(magic, 1, sizeof magic, file) : 0;

    if (file) {
        (void)fclose(file);
    }
    return gn_replay_is_journal(gn_slice_of(magic, len));
}

/* Output state for the NAT traversal steps that --explain prints. */
struct steps {
    const struct gn_cli *cli;
    json_t *list; /* Collects the steps with --json, and is NULL otherwise. */
    bool any;     /* True once the table header has been printed. */
};

static void on_step(void *owner, gn_time_us at, const struct gn_traversal_step *step)
{
    struct steps *s = owner;
    char peer[GN_ID_TEXT_LEN + 1], where[GN_ADDR_TEXT_MAX] = "";

    gn_id_print(peer, &step->peer);
    if (step->via.addr.family != GN_ADDR_NONE) {
        gn_addr_print(where, &step->via.addr);
    }
    if (s->list) {
        (void)json_array_append_new(s->list,
                                    json_pack("{s:f,s:s,s:s,s:s,s:s?}", "at_ms", (double)at / 1e3, "peer", peer, "step",
                                              gn_traversal_what_name(step->what), "address", where, "why", step->why));
        return;
    }
    if (!s->any) {
        (void)printf("%11s  %-8s  %-36s  %s\n", "at ms", "peer", "address", "step");
    }
    s->any = true;
    (void)printf("%11.1f  %.8s  %-36s  %s%s%s\n", (double)at / 1e3, peer, *where ? where : "-",
                 gn_traversal_what_text(step->what), step->why ? ": " : "", step->why ? step->why : "");
}

static int print_json(const struct gn_replay *r, const struct steps *steps)
{
    json_t *doc = json_pack("{s:I,s:f,s:I,s:I,s:o}", "inputs", (json_int_t)r->inputs, "virtual_s",
                            (double)r->lasted_us / 1e6, "effects", (json_int_t)r->effects, "contacts",
                            (json_int_t)r->contacts, "same", r->has_end ? json_boolean(r->same) : json_null());
    json_t *reach = json_pack("{s:I,s:I,s:b,s:O*}", "inputs", (json_int_t)r->reach_inputs, "steps",
                              (json_int_t)r->reach_steps, "same", r->reach_same, "list", steps->list);

    (void)json_object_set_new(doc, "reach", reach);
    int code = gn_cli_sim_put_json(doc);
    json_decref(doc);
    return code;
}

static int print_node(const struct gn_replay *r, const struct steps *steps)
{
    if (steps->cli->json) {
        return print_json(r, steps);
    }
    (void)printf("%s%" PRIu64 " inputs over %.1f s, %" PRIu64 " effects, %zu contacts: %s\n", steps->any ? "\n" : "",
                 r->inputs, (double)r->lasted_us / 1e6, r->effects, r->contacts,
                 r->has_end ? "the replay produced the same routing table as the node"
                            : "the node did not shut down cleanly, so there is no routing table to compare with");
    if (r->reach_inputs > 0) {
        (void)printf("%" PRIu64 " NAT traversal inputs, %" PRIu64 " steps: all match the recording\n", r->reach_inputs,
                     r->reach_steps);
    }
    return GN_EXIT_DONE;
}

static int report_replayed_node(const struct gn_replay *r, const struct steps *steps, const char *path)
{
    const bool table = !r->has_end || r->same, reach = r->reach_inputs == 0 || r->reach_same;
    int code = steps->cli->json || (table && reach) ? print_node(r, steps) : GN_EXIT_DONE;

    if (table && reach) {
        return code;
    }
    return gn_cli_fail(GN_EXIT_FAILED,
                       "replaying %s produced %s. Either a different build recorded it, or %s depends on an input that "
                       "was not recorded",
                       path, table ? "different NAT traversal steps" : "a different routing table",
                       table ? "NAT traversal" : "the overlay");
}

static int fail_replay(const char *path, enum gn_err err)
{
    const char *why =
        err == GN_E_VERSION ? "it has the format of another release. Use the build that recorded it" : gn_err_text(err);

    return gn_cli_fail(GN_EXIT_FAILED, "cannot replay the journal %s: %s", path, why);
}

/* Replays the file if it is a node's journal, and returns the exit code. Returns -1 if the file should be treated as
 * a plan. */
static int replay_node(const struct gn_cli *cli)
{
    const char *path = cli->args[0];
    const bool explain = gn_cli_value(cli, "explain") != NULL;
    struct steps steps = {.cli = cli};
    const struct gn_replay_watch watch = {.step = on_step, .owner = &steps};
    struct gn_replay report;
    uint8_t *bytes = NULL;
    size_t len = 0;

    if (!is_journal(path)) {
        return explain ? gn_cli_fail(GN_EXIT_USAGE,
                                     "--explain applies only to a node's journal, but %s is not a journal", path)
                       : -1;
    }
    for (size_t i = 0; i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "explain") != 0) {
            return gn_cli_fail(GN_EXIT_USAGE, "--%s is for plans, but %s is a node's journal",
                               cli->given[i].option->name, path);
        }
    }
    steps.list = explain && cli->json ? json_array() : NULL;
    enum gn_err err = gn_os_file_read(gn_alloc_default(), &bytes, &len, path, JOURNAL_MAX);
    if (err == GN_OK) {
        err = gn_replay_run(&report, gn_alloc_default(), gn_slice_of(bytes, len), explain ? &watch : NULL);
    }
    gn_alloc_free(gn_alloc_default(), bytes);
    int code = err == GN_OK ? report_replayed_node(&report, &steps, path) : fail_replay(path, err);
    json_decref(steps.list);
    return code;
}

/* ---- Replaying a plan ---- */

int gn_cli_sim_replay(struct gn_cli *cli)
{
    struct gn_sim_options options = {0};
    struct gn_cli_sim_outcome outcome;
    struct gn_latency_matrix matrix = {0};
    struct gn_plan plan;

    if (gn_cli_sim_check_outputs(cli, cli->args[0]) >= 0 || !gn_cli_sim_parse_limits(cli, &options.memory_max)) {
        return GN_EXIT_USAGE;
    }
    int code = replay_node(cli);
    if (code >= 0) {
        return code;
    }
    code = gn_cli_sim_load_plan(cli, &plan, cli->args[0]);
    if (code >= 0) {
        return code;
    }
    options.plan = &plan;
    code = gn_cli_sim_load_plan_matrix(cli, &options, &matrix, cli->args[0]);
    if (code >= 0) {
        gn_plan_fini(&plan);
        return code;
    }
    if (plan.head.net.fidelity == GN_TESTBED_WHOLE) {
        gn_cli_say(cli, "a replay repeats the checks, but does not apply the scenario's [pass] criteria");
    }
    code = gn_cli_sim_execute(cli, &options, NULL, NULL, &outcome);
    gn_latency_matrix_free(&matrix);
    if (code < 0) {
        code = gn_cli_sim_report_end(&outcome, cli->args[0]);
    }
    uint64_t hash = outcome.report.trace_hash, recorded = plan.result.hash;
    bool whole = outcome.err == GN_OK && !outcome.interrupted && outcome.took > 0;
    gn_plan_fini(&plan);
    if ((code == GN_EXIT_DONE || code == GN_EXIT_FAILED) && whole && recorded != 0 && recorded != hash) {
        if (!outcome.has_diverged) {
            gn_cli_say(cli, "this run differs from the recorded run, whose trace hash was %016" PRIx64, recorded);
            return code;
        }
        return gn_cli_fail(GN_EXIT_FAILED,
                           "the trace hash is %016" PRIx64 ", but the plan recorded %016" PRIx64
                           ". Either the plan was edited, or the simulation is not deterministic",
                           hash, recorded);
    }
    return code;
}
