/* cli/sim/grid.c - expands the options of a sweep into its manifest, and parses a stored manifest. */
#include "cli/sim/grid.h"

#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "cli/sim/scenario_run.h"

#define VALUES_MAX 32U
#define CHANGE_MAX 400U

const char *const gn_grid_options[GN_GRID_OPTIONS] = {"nodes", "duration", "fidelity", "warm"};

/* ---- The manifest ---- */

static bool consists_of(const char *text, const char *characters, size_t cap)
{
    return text[0] != '\0' && strlen(text) < cap && text[strspn(text, characters)] == '\0';
}

/* Checks the points, and computes the hash of the grid. */
static bool parse_points(struct gn_grid *g)
{
    size_t len = json_array_size(g->points);
    char chain[2U * GN_CLI_SIM_HASH_MAX];

    g->distinct_len = 0;
    gn_cli_sim_hash(g->hash, gn_slice_str(g->build));
    for (size_t i = 0; i < len; i++) {
        const json_t *point = json_array_get(g->points, i);
        const char *hash = gn_cli_sim_text_at(point, "settings_hash");
        if (!consists_of(hash, "0123456789abcdef", GN_CLI_SIM_HASH_MAX) ||
            !json_is_array(json_object_get(point, "set"))) {
            return false;
        }
        size_t same = 0;
        while (!json_equal(json_array_get(g->points, same), point)) {
            same++;
        }
        g->distinct_len += same == i;
        (void)snprintf(chain, sizeof chain, "%s%.16s", g->hash, hash);
        gn_cli_sim_hash(g->hash, gn_slice_str(chain));
    }
    return len > 0 && len <= GN_STUDY_POINTS_MAX;
}

bool gn_grid_parse(struct gn_grid *g, json_t *manifest)
{
    json_int_t format = 0, first = 0, last = 0;
    const char *model = "";

    g->manifest = manifest;
    if (json_unpack(manifest, "{s:I,s:s,s:s,s:s,s:o,s:[II],s:o}", "format", &format, "build", &g->build, "scenario",
                    &g->name, "model", &model, "options", &g->options, "seeds", &first, &last, "points",
                    &g->points) != 0 ||
        format != GN_GRID_FORMAT || first < 0 || last < first || last - first >= GN_GRID_SEEDS_MAX) {
        return false;
    }
    g->has_plans = strcmp(model, "dht") == 0;
    g->has_file = g->has_plans || strcmp(model, "topic") == 0;
    g->first_seed = (uint64_t)first;
    g->seeds = (uint64_t)(last - first) + 1U;
    g->runs = g->seeds * json_array_size(g->points);
    /* The name and the hashes become parts of paths. */
    return gn_scenario_is_name(g->name) && (g->has_file || gn_cli_sim_is_standalone(g->name)) && parse_points(g);
}

const char *gn_grid_extend(struct gn_grid *g, const struct gn_grid *stored)
{
    static const char *const fields[] = {"build", "scenario", "model", "options"};

    for (size_t i = 0; i < GN_ARRAY_LEN(fields); i++) {
        if (!json_equal(json_object_get(g->manifest, fields[i]), json_object_get(stored->manifest, fields[i]))) {
            return fields[i];
        }
    }
    if (g->first_seed > stored->first_seed || g->first_seed + g->seeds < stored->first_seed + stored->seeds) {
        return "seeds";
    }
    for (size_t i = 0; i < json_array_size(stored->points); i++) {
        json_t *point = json_array_get(stored->points, i);
        size_t at = i;
        while (at < json_array_size(g->points) && !json_equal(json_array_get(g->points, at), point)) {
            at++;
        }
        if (json_array_remove(g->points, at) != 0 || json_array_insert(g->points, i, point) != 0) {
            return "program, settings or input files";
        }
    }
    (void)parse_points(g);
    return NULL;
}

void gn_grid_fini(struct gn_grid *g)
{
    json_decref(g->manifest);
    json_decref(g->texts);
    json_decref(g->sources);
    json_decref(g->programs);
    *g = (struct gn_grid){0};
}

json_t *gn_grid_set(const struct gn_grid *g, uint64_t run)
{
    return json_object_get(json_array_get(g->points, gn_grid_point(g, run)), "set");
}

const char *gn_grid_settings_hash(const struct gn_grid *g, uint64_t run)
{
    return gn_cli_sim_text_at(json_array_get(g->points, gn_grid_point(g, run)), "settings_hash");
}

json_t *gn_grid_warnings(const struct gn_grid *g, uint64_t run)
{
    return json_object_get(json_object_get(g->manifest, "warnings"), gn_grid_settings_hash(g, run));
}

json_t *gn_grid_identify(const struct gn_grid *g, uint64_t run)
{
    json_t *set = gn_grid_set(g, run);

    return json_pack("{s:s,s:I,s:s,s:O*,s:s,s:s,s:{s:O,s:I}}", "scenario", g->name, "seed",
                     (json_int_t)gn_grid_seed(g, run), "build", g->build, "set", json_array_size(set) > 0 ? set : NULL,
                     "settings_hash", gn_grid_settings_hash(g, run), "grid_hash", g->hash, "sweep", "seeds",
                     json_object_get(g->manifest, "seeds"), "points", (json_int_t)g->distinct_len);
}

bool gn_grid_matches(const struct gn_grid *g, uint64_t run, const json_t *doc)
{
    return strcmp(gn_cli_sim_text_at(doc, "build"), g->build) == 0 &&
           strcmp(gn_cli_sim_text_at(doc, "settings_hash"), gn_grid_settings_hash(g, run)) == 0 &&
           json_integer_value(json_object_get(doc, "seed")) == (json_int_t)gn_grid_seed(g, run);
}

int gn_grid_add_points(const struct gn_grid *g, struct gn_study *study)
{
    int code = -1;

    GN_CHECK(study->len == 0);
    for (uint64_t run = 0; code < 0 && run < g->runs; run += g->seeds) {
        code = gn_study_add_point(study, gn_grid_set(g, run));
        if (code < 0 && g->scenario) {
            study->points[study->len - 1U].printed_warnings = json_incref(gn_grid_warnings(g, run));
        }
        for (size_t j = 0; code < 0 && j < json_array_size(g->programs); j++) {
            const struct gn_study_point *p = &study->points[study->len - 1U];
            const json_t *program = json_array_get(g->programs, j);
            if (json_equal(json_object_get(program, "set"), p->set)) {
                (void)json_object_update(json_object_get(p->settings, "program_hashes"),
                                         json_object_get(program, "program_hashes"));
            }
        }
    }
    return code;
}

/* ---- The command line ---- */

const char *gn_grid_given_option(const struct gn_cli *cli)
{
    for (size_t i = 0; i < GN_GRID_OPTIONS; i++) {
        if (gn_cli_value(cli, gn_grid_options[i])) {
            return gn_grid_options[i];
        }
    }
    return gn_cli_value(cli, "set") ? "set" : gn_cli_value(cli, "seeds") ? "seeds" : NULL;
}

struct maker {
    const struct gn_cli *cli;
    struct gn_grid *grid;
    json_t *lists; /* For each --set option, an array with one NAME=VALUE string per value. */
    json_t *options, *points, *warnings, *stored_warnings;
    size_t len; /* The number of points. */
    uint64_t first_seed, last_seed;
    struct gn_cli_sim_setup setup; /* The settings of the latest point. */
};

/* Parses a seed range such as "3..17", or a single seed such as "5". */
static int parse_seeds(struct maker *m)
{
    const char *given = gn_cli_value(m->cli, "seeds"), *text = given ? given : "1..10", *dots = strstr(text, "..");

    if (gn_text_decimal(&m->first_seed, gn_slice_of(text, dots ? (size_t)(dots - text) : strlen(text)), 0) != GN_OK ||
        gn_text_decimal(&m->last_seed, gn_slice_str(dots ? dots + 2 : text), 0) != GN_OK || m->last_seed > INT64_MAX ||
        m->last_seed < m->first_seed || m->last_seed - m->first_seed >= GN_GRID_SEEDS_MAX) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid --seeds '%.40s': expected a range like 1..100, with at most %u seeds", text,
                           GN_GRID_SEEDS_MAX);
    }
    return -1;
}

/* Splits the argument of one --set option into `list`. A value of regions.places has commas, so it is never split. */
static int split_values(const struct gn_cli *cli, json_t *list, const char *argument)
{
    const char *equals = strchr(argument, '='), *option = gn_cli_sim_overriding_option(cli, argument);
    struct gn_slice name = {0}, value, rest = gn_slice_str(argument);
    char change[CHANGE_MAX];

    if (!equals || !strchr(equals, ',') || strncasecmp(argument, "regions.places", 14) == 0) {
        return json_array_append_new(list, json_string_nocheck(argument)) == 0
                   ? -1
                   : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    if (option) {
        return gn_cli_fail(GN_EXIT_USAGE, "--set %.60s has no effect together with --%s. Omit --%s", argument, option,
                           option);
    }
    (void)gn_text_piece(&name, &rest, '=');
    while (gn_text_piece(&value, &rest, ',')) {
        if (json_array_size(list) == VALUES_MAX || name.len + 1U + value.len >= CHANGE_MAX) {
            return gn_cli_fail(
                GN_EXIT_USAGE,
                "invalid --set '%.40s': expected at most %u values, and at most %u bytes for each NAME=VALUE", argument,
                VALUES_MAX, CHANGE_MAX - 1U);
        }
        (void)snprintf(change, sizeof change, "%.*s=%.*s", (int)name.len, (const char *)name.data, (int)value.len,
                       (const char *)value.data);
        if (json_array_append_new(list, json_string_nocheck(change)) != 0) {
            return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
        }
    }
    return -1;
}

static int parse_lists(struct maker *m)
{
    const char *changes[GN_CLI_GIVEN_MAX];
    size_t len = gn_cli_sim_changes(m->cli, changes);
    int code = -1;

    m->len = 1;
    for (size_t i = 0; code < 0 && i < len; i++) {
        (void)json_array_append_new(m->lists, json_array());
        code = split_values(m->cli, json_array_get(m->lists, i), changes[i]);
        m->len *= json_array_size(json_array_get(m->lists, i));
        if (code < 0 && m->len > GN_STUDY_POINTS_MAX) {
            code = gn_cli_fail(GN_EXIT_USAGE, "invalid --set options: expected at most %u combinations of values",
                               GN_STUDY_POINTS_MAX);
        }
    }
    return code;
}

/* Fills `run` with the options of `sim run` for one point, and `set` with its changes. The last list varies fastest. */
static void select_point(const struct maker *m, struct gn_cli *run, json_t *set, size_t point)
{
    size_t stride = m->len, lists = 0;

    run->given_len = 0;
    for (size_t i = 0; i < m->cli->given_len; i++) {
        const char *name = m->cli->given[i].option->name;
        run->given[run->given_len] = m->cli->given[i];
        if (strcmp(name, "set") == 0) {
            const json_t *list = json_array_get(m->lists, lists++);
            stride /= json_array_size(list);
            json_t *change = json_array_get(list, point / stride % json_array_size(list));
            (void)json_array_append(set, change);
            run->given[run->given_len++].value = json_string_value(change);
        } else if (json_object_get(m->options, name) || strcmp(name, "out") == 0) {
            run->given_len++;
        }
    }
}

static int add_source(const struct maker *m, const struct gn_cli_sim_source *source)
{
    if (source->path[0] == '\0') {
        return -1;
    }
    (void)json_object_set_new(m->grid->sources, source->name, json_string_nocheck(source->path));
    return gn_cli_sim_check_outputs(m->cli, source->path);
}

static int add_point(struct maker *m, size_t point)
{
    struct gn_cli_sim_setup *setup = &m->setup;
    struct gn_cli run = *m->cli;
    json_t *set = json_array();
    char file[GN_CLI_SIM_HASH_MAX + 4U];

    select_point(m, &run, set, point);
    int code = gn_cli_sim_set_up(&run, setup, m->grid->scenario);
    code = code < 0 ? add_source(m, &setup->input.matrix_source) : code;
    code = code < 0 ? add_source(m, &setup->input.trace_source) : code;
    if (code < 0 && setup->input.program_source.path[0]) {
        (void)json_object_update(m->grid->sources, setup->input.program_files);
        (void)json_array_append_new(m->grid->programs,
                                    json_pack("{s:O,s:O*}", "set", set, "program_hashes", setup->input.program_hashes));
        code = gn_cli_sim_check_outputs(m->cli, setup->input.program_source.path);
    }
    (void)snprintf(file, sizeof file, "%s.ini", setup->hash);
    (void)json_object_set_new(m->grid->texts, file, json_string(setup->settings));
    (void)json_array_append_new(m->points, json_pack("{s:o,s:s}", "set", set, "settings_hash", setup->hash));
    (void)json_object_update(m->warnings, setup->input.warnings);
    (void)json_object_set(m->stored_warnings, setup->hash, setup->input.stored_warnings);
    gn_cli_sim_free_input(&setup->input);
    return code;
}

static json_t *make_manifest(const struct maker *m)
{
    const struct gn_scenario *s = &m->setup.input.scenario;
    const char *model = !m->setup.model ? "dht" : s->is_topic ? "topic" : s->name;

    return json_pack("{s:i,s:s,s:s,s:s,s:O,s:[II],s:O,s:O}", "format", GN_GRID_FORMAT, "build", gn_cli_sim_build(),
                     "scenario", s->name, "model", model, "options", m->options, "seeds", (json_int_t)m->first_seed,
                     (json_int_t)m->last_seed, "points", m->points, "warnings", m->stored_warnings);
}

int gn_grid_make(struct gn_grid *g, const struct gn_cli *cli, const char *scenario)
{
    struct maker m = {.cli = cli,
                      .grid = g,
                      .lists = json_array(),
                      .options = json_object(),
                      .points = json_array(),
                      .warnings = json_object(),
                      .stored_warnings = json_object()};
    int code = parse_seeds(&m);

    *g = (struct gn_grid){
        .scenario = scenario, .texts = json_object(), .sources = json_object(), .programs = json_array()};
    for (size_t i = 0; code < 0 && i < GN_GRID_OPTIONS; i++) {
        const char *value = gn_cli_value(cli, gn_grid_options[i]);
        if (value && json_object_set_new(m.options, gn_grid_options[i], json_string_nocheck(value)) != 0) {
            code = gn_cli_fail(GN_EXIT_FAILED, "out of memory");
        }
    }
    code = code < 0 ? parse_lists(&m) : code;
    for (size_t i = 0; code < 0 && i < m.len; i++) {
        code = add_point(&m, i);
    }
    gn_cli_sim_print_warnings(m.warnings);
    if (code < 0 && (json_array_size(m.points) != m.len || !gn_grid_parse(g, make_manifest(&m)))) {
        code = gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    json_decref(m.lists);
    json_decref(m.options);
    json_decref(m.points);
    json_decref(m.warnings);
    json_decref(m.stored_warnings);
    return code;
}
