/* cli/sim/scenario.c - loads scenarios and the files that they refer to, and implements `sim list` and `sim show`. */
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_file.h"
#include "cli/sim/cli_sim.h"
#include "cli/sim/program.h"
#include "cli/sim/scenario_names.h"
#include "rpc/json/json.h"
#include "sim/models/gossip/trial.h"
#include "sim/models/spaces/trial.h"
#include "sim/models/traversal/trial.h"
#include "sim/scenario/group.h"
#include "sim/scenario/parse.h"
#include "sim/testbed/cities.h"

#define MATRIX_MAX ((size_t)32 << 20U)

static int fail_unreadable(const char *path, enum gn_err err, const char *why, const char *what)
{
    if (err == GN_E_MALFORMED) { /* The message already has advice. */
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", path, why);
    }
    return gn_cli_fail(err == GN_E_NOT_FOUND ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED, "cannot read %s: %s. %s", path, why,
                       what);
}

static int fail_scenario_text(int code, const char *path, const struct gn_text_error *e)
{
    return e->line > 0 ? gn_cli_fail(code, "%s:%u: %s", path, e->line, e->why)
                       : gn_cli_fail(code, "%s: %s", path, e->why);
}

/* ---- Latency tables and churn traces ---- */

static void describe_source(struct gn_cli_sim_source *out, const char *path, const char *type, struct gn_slice text)
{
    char hash[GN_CLI_SIM_HASH_MAX];

    gn_cli_sim_hash(hash, text);
    (void)snprintf(out->name, sizeof out->name, "%s.%s", hash, type);
    (void)snprintf(out->path, sizeof out->path, "%s", path);
}

static int load_matrix(struct gn_latency_matrix *out, struct gn_cli_sim_source *source, const char *path)
{
    char why[GN_OS_FILE_WHY_MAX];
    struct gn_text_error e = {0};
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), &text, &len, why, path, MATRIX_MAX);

    if (err != GN_OK) {
        return fail_unreadable(path, err, why, "Expected a CSV table of round-trip times in milliseconds");
    }
    describe_source(source, path, "csv", gn_slice_of(text, len));
    err = gn_latency_parse(out, &e, gn_alloc_default(), gn_slice_of(text, len));
    gn_alloc_free(gn_alloc_default(), text);
    return err == GN_OK ? -1 : fail_scenario_text(GN_EXIT_FAILED, path, &e);
}

int gn_cli_sim_load_matrix(struct gn_latency_matrix *out, const char *path)
{
    struct gn_cli_sim_source source;

    return load_matrix(out, &source, path);
}

static int load_trace(struct gn_churn_trace *out, struct gn_cli_sim_source *source, const char *path)
{
    char why[GN_OS_FILE_WHY_MAX];
    struct gn_text_error e = {0};
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), &text, &len, why, path, GN_CLI_SIM_SOURCE_MAX);

    if (err != GN_OK) {
        return fail_unreadable(path, err, why,
                               "Expected a table of events or sessions, or an availability trace in the .avt format");
    }
    describe_source(source, path, "csv", gn_slice_of(text, len));
    err = gn_churn_trace_parse(out, &e, gn_alloc_default(), gn_slice_of(text, len));
    gn_alloc_free(gn_alloc_default(), text);
    return err == GN_OK ? -1 : fail_scenario_text(GN_EXIT_FAILED, path, &e);
}

/* Resolves a relative path against the folder of the scenario file. Returns false if the result is too long. */
static bool resolve_scenario_path(char out[PATH_MAX], const char *scenario, const char *path)
{
    const char *slash = path[0] != '/' ? strrchr(scenario, '/') : NULL;
    int n = snprintf(out, PATH_MAX, "%.*s%s", slash ? (int)(slash - scenario + 1) : 0, scenario, path);

    return n > 0 && n < PATH_MAX;
}

static int load_program(const struct gn_cli *cli, struct gn_cli_sim_input *in, const char *scenario)
{
    char *program = in->scenario.workload.program, *path = in->program_source.path;

    if (!program[0] || strcmp(program, "space") == 0 || strcmp(program, "folder") == 0 ||
        strcmp(program, "files") == 0 || strcmp(program, GN_SCENARIO_TEAM) == 0) {
        return -1;
    }
    if (!gn_program_is_python(program)) {
        return gn_cli_fail(GN_EXIT_USAGE, "%s: invalid program '%s': expected space, folder, files, team or FILE.py",
                           scenario, program);
    }
    int code =
        resolve_scenario_path(path, scenario, program)
            ? gn_program_resolve(cli, program, path)
            : fail_unreadable(scenario, GN_E_LIMIT, gn_err_text(GN_E_LIMIT), "The path of the program is too long");
    return code < 0 ? gn_program_identify(in, gn_cli_value(cli, "out")) : code;
}

static int load_named(const struct gn_cli *cli, struct gn_cli_sim_input *in, const char *scenario)
{
    char path[PATH_MAX];
    int code = load_program(cli, in, scenario);

    if (code < 0 && in->scenario.latency_file[0] != '\0') {
        code = resolve_scenario_path(path, scenario, in->scenario.latency_file)
                   ? load_matrix(&in->matrix, &in->matrix_source, path)
                   : fail_unreadable(scenario, GN_E_LIMIT, gn_err_text(GN_E_LIMIT),
                                     "The path of a file that the scenario refers to is too long");
        code = code < 0 ? gn_cli_sim_check_outputs(cli, path) : code;
    }
    if (code < 0 && in->scenario.trace_file[0] != '\0') {
        code = resolve_scenario_path(path, scenario, in->scenario.trace_file)
                   ? load_trace(&in->trace, &in->trace_source, path)
                   : fail_unreadable(scenario, GN_E_LIMIT, gn_err_text(GN_E_LIMIT),
                                     "The path of a file that the scenario refers to is too long");
        code = code < 0 ? gn_cli_sim_check_outputs(cli, path) : code;
    }
    return code;
}

/* ---- Scenarios ---- */

static int no_scenario(const char *name)
{
    return gn_cli_fail(GN_EXIT_USAGE,
                       "unknown scenario '%.40s': expected a name from 'ghostnet sim list' or an .ini file", name);
}

/* Starts the trace at `trace_from`, and gives the scenario enough nodes for the trace unless their number was set. */
static int fit_trace(const struct gn_cli *cli, struct gn_cli_sim_input *in, bool has_nodes)
{
    struct gn_scenario *s = &in->scenario;
    struct gn_churn_trace *t = &in->trace;
    const uint32_t least = s->net.fidelity == GN_TESTBED_WHOLE ? GN_SIM_WHOLE_NODES_MIN : GN_SIM_NODES_MIN;
    uint64_t nodes = has_nodes ? s->nodes : gn_max(gn_max(t->places, least), t->numbered ? s->nodes : 0);

    if (!gn_cli_sim_parse_number(cli, "nodes", &nodes, gn_sim_nodes_min(s), GN_TESTBED_PLACES_MAX)) {
        return GN_EXIT_USAGE;
    }
    if (nodes < t->places) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "the trace %s needs %" PRIu32 " nodes, but the run has %" PRIu64
                           ". Omit the number of nodes to take it from the trace",
                           s->trace_file, t->places, nodes);
    }
    if (s->trace_from > 0 && (t->len == 0 || t->steps[t->len - 1U].at < s->trace_from)) {
        return gn_cli_fail(GN_EXIT_USAGE, "[churn] trace_from is after the last event of the trace %s", s->trace_file);
    }
    if (t->places == 0) {
        gn_cli_sim_add_warning(in, s->trace_file, "[churn] trace lists no node, so no node leaves or returns");
    }
    s->nodes = (uint32_t)nodes;
    gn_churn_trace_skip(t, s->trace_from);
    return -1;
}

static int check_sites(const struct gn_cli_sim_input *in, const char *path)
{
    for (size_t i = 0; in->matrix.spots > 0 && i < GN_REGIONS_MAX; i++) {
        uint32_t region = in->scenario.net.regions[i];
        if (gn_regions_is_set(region) && gn_regions_city(region) >= in->matrix.spots) {
            return gn_cli_fail(GN_EXIT_FAILED, "[regions] places lists site%" PRIu32 ", but %s has %" PRIu32 " rows",
                               gn_regions_city(region) + 1U, in->scenario.latency_file, in->matrix.spots);
        }
    }
    for (uint32_t i = 0; in->matrix.spots > 0 && i < in->scenario.groups_len; i++) {
        const struct gn_scenario_group *g = &in->scenario.groups[i];
        if (g->own.location > in->matrix.spots) {
            return gn_cli_fail(GN_EXIT_FAILED,
                               "%s:%u: in [group %s]: unknown place 'site%" PRIu32 "': expected site1 to site%" PRIu32
                               ", which are the rows of %s",
                               path, g->line, g->name, g->own.location, in->matrix.spots, in->scenario.latency_file);
        }
    }
    return -1;
}

static int check_group_sizes(const struct gn_cli *cli, const struct gn_scenario *s, const char *path)
{
    uint64_t nodes = s->nodes;
    struct gn_text_error e;

    if (!gn_cli_sim_parse_number(cli, "nodes", &nodes, gn_sim_nodes_min(s), GN_TESTBED_PLACES_MAX)) {
        return GN_EXIT_USAGE;
    }
    return gn_group_find_excess(s, &e, (uint32_t)nodes) ? fail_scenario_text(GN_EXIT_USAGE, path, &e) : -1;
}

void gn_cli_sim_print_warnings(json_t *warnings)
{
    for (void *at = json_object_iter(warnings); at; at = json_object_iter_next(warnings, at)) {
        gn_cli_warn("%s", json_object_iter_key(at));
    }
}

struct warning_source {
    struct gn_cli_sim_input *in;
    const char *path;
};

static void add_scenario_warning(void *ctx, const struct gn_text_error *w)
{
    const struct warning_source *from = ctx;
    char source[PATH_MAX];

    if (w->line > 0) {
        (void)snprintf(source, sizeof source, "%s:%u", from->path, w->line);
    } else {
        (void)snprintf(source, sizeof source, "%s with --set", from->path);
    }
    gn_cli_sim_add_warning(from->in, source, "%s", w->why);
}

static void parse_team(struct gn_scenario *out)
{
    const enum gn_err err = gn_scenario_parse(out, &(struct gn_text_error){0}, gn_slice_str(gn_scenario_team));

    GN_CHECK(err == GN_OK);
}

/* Replaces the description of the study `team` if its settings have changed, as the parser does for other scenarios. */
static void correct_team_description(struct gn_scenario *s)
{
    char text[GN_SCENARIO_TEXT_MAX], original[GN_SCENARIO_TEXT_MAX];
    struct gn_scenario team;

    parse_team(&team);
    memcpy(team.name, s->name, sizeof team.name);
    team.nodes = s->nodes;
    team.duration = s->duration;
    (void)gn_scenario_print(original, sizeof original, &team);
    (void)gn_scenario_print(text, sizeof text, s);
    if (strcmp(s->line, team.line) == 0 && strcmp(text, original) != 0) {
        (void)snprintf(s->line, sizeof s->line, "based on the scenario " GN_SCENARIO_TEAM ", with modified settings");
    }
}

static int load_text(const struct gn_cli *cli, struct gn_cli_sim_input *in, const char *path, struct gn_slice text)
{
    const char *list[GN_CLI_GIVEN_MAX];
    struct warning_source source = {.in = in, .path = path};
    struct gn_scenario_changes changes = {
        .list = list, .len = gn_cli_sim_changes(cli, list), .warn = add_scenario_warning, .ctx = &source};
    struct gn_text_error e = {0};
    uint32_t fidelity = 0;

    if (!gn_cli_sim_parse_fidelity(cli, &fidelity)) {
        return GN_EXIT_USAGE;
    }
    changes.overrides_nodes = gn_cli_value(cli, "nodes") != NULL;
    changes.fidelity = gn_cli_value(cli, "fidelity") ? &fidelity : NULL;
    enum gn_err err = gn_scenario_parse_changed(&in->scenario, &e, text, &changes);
    if (err != GN_OK) {
        return changes.failed ? gn_cli_fail(GN_EXIT_USAGE, "%s with --set: %s", path, e.why)
                              : fail_scenario_text(err == GN_E_UNSUPPORTED ? GN_EXIT_USAGE : GN_EXIT_FAILED, path, &e);
    }
    correct_team_description(&in->scenario);
    int code = load_named(cli, in, path);
    code = code < 0 ? check_sites(in, path) : code;
    code = code < 0 && in->scenario.trace_file[0] != '\0' ? fit_trace(cli, in, changes.has_nodes) : code;
    return code < 0 && in->scenario.groups_len > 0 ? check_group_sizes(cli, &in->scenario, path) : code;
}

static int load_file(const struct gn_cli *cli, struct gn_cli_sim_input *in, const char *path)
{
    char why[GN_OS_FILE_WHY_MAX];
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), &text, &len, why, path, GN_SCENARIO_TEXT_MAX);

    if (err != GN_OK) {
        return fail_unreadable(path, err, why, "`sim show churn` prints an example scenario");
    }
    int code = gn_cli_sim_check_outputs(cli, path);
    code = code < 0 ? load_text(cli, in, path, gn_slice_of(text, len)) : code;
    gn_alloc_free(gn_alloc_default(), text);
    return code;
}

bool gn_cli_sim_is_standalone(const char *name)
{
    return strcmp(name, GN_KTRIAL_NAME) == 0 || strcmp(name, GN_RTRIAL_NAME) == 0;
}

int gn_cli_sim_load_scenario(const struct gn_cli *cli, struct gn_cli_sim_input *in, const char *name)
{
    const struct gn_scenario *s = gn_scenario_find(name);
    const struct gn_gtrial_scenario *topic = gn_gtrial_find(name);
    size_t len = strlen(name);

    *in = (struct gn_cli_sim_input){0};
    if (strcmp(name, GN_SCENARIO_TEAM) == 0) {
        return load_text(cli, in, name, gn_slice_str(gn_scenario_team));
    }
    if (topic || (s && gn_cli_value(cli, "set"))) {
        char text[GN_SCENARIO_NAME_MAX + 32U];
        (void)snprintf(text, sizeof text, "[scenario]\nlike = %s\n", name);
        int code = load_text(cli, in, name, gn_slice_str(text));
        if (topic && !gn_cli_value(cli, "set")) {
            (void)snprintf(in->scenario.line, sizeof in->scenario.line, "%s", topic->line);
        }
        return code;
    }
    if (s) {
        in->scenario = *s;
        return -1;
    }
    return len > 4 && gn_text_is_keyword(gn_slice_str(name + len - 4U), ".ini") ? load_file(cli, in, name)
                                                                                : no_scenario(name);
}

void gn_cli_sim_free_input(struct gn_cli_sim_input *in)
{
    gn_latency_matrix_free(&in->matrix);
    gn_churn_trace_free(&in->trace);
    json_decref(in->warnings);
    json_decref(in->stored_warnings);
    json_decref(in->program_files);
    json_decref(in->program_hashes);
}

/* ---- Commands ---- */

static void list_one(const struct gn_cli *cli, const char *name, const char *what, uint32_t nodes, gn_time_us duration)
{
    if (!cli->json) {
        (void)printf("%-14s %5u nodes, %5.0f min  %s\n", name, nodes, (double)duration / 60e6, what);
        return;
    }
    json_t *line = json_pack("{s:s,s:s,s:I,s:f}", "scenario", name, "line", what, "nodes", (json_int_t)nodes,
                             "duration_s", (double)duration / 1e6);
    char *text = line ? json_dumps(line, GN_JSON_PRINTED) : NULL;
    (void)puts(text ? text : "{}");
    free(text);
    json_decref(line);
}

int gn_cli_sim_list(struct gn_cli *cli)
{
    struct gn_scenario team;

    parse_team(&team);
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        list_one(cli, s->name, s->line, s->nodes, s->duration);
    }
    for (const struct gn_gtrial_scenario *s = gn_gtrial_scenarios; s->name; s++) {
        list_one(cli, s->name, s->line, s->nodes, s->duration);
    }
    list_one(cli, GN_KTRIAL_NAME, GN_KTRIAL_LINE, GN_KTRIAL_NODES, GN_KTRIAL_DURATION);
    list_one(cli, GN_RTRIAL_NAME, GN_RTRIAL_LINE, GN_RTRIAL_NODES, GN_RTRIAL_DURATION);
    list_one(cli, team.name, team.line, team.nodes, team.duration);
    return GN_EXIT_DONE;
}

void gn_cli_sim_print_scenario_names(void)
{
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        (void)puts(s->name);
    }
    for (const struct gn_gtrial_scenario *s = gn_gtrial_scenarios; s->name; s++) {
        (void)puts(s->name);
    }
    (void)puts(GN_KTRIAL_NAME "\n" GN_RTRIAL_NAME "\n" GN_SCENARIO_TEAM);
}

int gn_cli_sim_cities(struct gn_cli *cli)
{
    (void)cli;
    for (uint32_t i = 0; i < GN_CITIES; i++) {
        (void)puts(gn_cities_names[i]);
    }
    return GN_EXIT_DONE;
}

int gn_cli_sim_show(struct gn_cli *cli)
{
    struct gn_cli_sim_input in;
    char text[GN_SCENARIO_TEXT_MAX];

    if (gn_cli_sim_is_standalone(cli->args[0])) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "%s has no settings to show. `sim run %s` accepts --nodes, --duration and --seed",
                           cli->args[0], cli->args[0]);
    }
    int code = gn_cli_sim_load_scenario(cli, &in, cli->args[0]);

    gn_cli_sim_print_warnings(in.warnings);
    gn_cli_sim_free_input(&in);
    if (code >= 0) {
        return code;
    }
    /* The parser has checked that the text fits. */
    (void)gn_scenario_print(text, sizeof text, &in.scenario);
    (void)fputs(text, stdout);
    return GN_EXIT_DONE;
}
