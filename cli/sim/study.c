/* cli/sim/study.c - collects results, checks that they belong together, and names failed and missing runs. */
#include "cli/sim/study.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "rpc/json/json.h"

#define RESULTS_MAX 16000000U               /* The limit applies to each point. */
#define RESULT_LINE_MAX ((size_t)16 << 20U) /* A JSON report is also a result. */
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"
#define ERROR_PREFIX "ghostnet: "

static void free_result(struct gn_cli_sim_result *r)
{
    free(r->json);
    free(r->groups);
    free(r->criteria);
    free(r->counters);
    json_decref(r->warnings);
}

void gn_study_fini(struct gn_study *s)
{
    for (size_t i = 0; i < s->len; i++) {
        struct gn_study_point *p = &s->points[i];
        for (size_t j = 0; j < p->len; j++) {
            free_result(&p->runs[j]);
        }
        gn_alloc_free(gn_alloc_default(), p->runs);
        json_decref(p->set);
        json_decref(p->settings);
        json_decref(p->criteria);
        json_decref(p->printed_warnings);
        json_decref(p->cause);
    }
    gn_alloc_free(gn_alloc_default(), s->points);
    *s = (struct gn_study){0};
}

/* ---- Adding results ---- */

static void find_varied(struct gn_study *s)
{
    const json_t *first = s->points[0].set;

    s->varied_len = 0;
    for (size_t at = 0; at < json_array_size(first) && s->varied_len < GN_STUDY_VARIED_MAX; at++) {
        for (size_t i = 1; i < s->len; i++) {
            if (!json_equal(json_array_get(first, at), json_array_get(s->points[i].set, at))) {
                s->varied[s->varied_len++] = at;
                break;
            }
        }
    }
}

int gn_study_add_point(struct gn_study *s, json_t *set)
{
    enum gn_err err = GN_ARRAY_RESERVE(gn_alloc_default(), &s->points, &s->cap, s->len + 1U, 8U, GN_STUDY_POINTS_MAX);
    json_t *settings = err == GN_OK && set ? json_pack("{s:{}}", "program_hashes") : NULL;

    if (!settings) {
        return err == GN_E_FULL
                   ? gn_cli_fail(GN_EXIT_FAILED, "expected at most %u combinations of settings", GN_STUDY_POINTS_MAX)
                   : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    s->points[s->len++] =
        (struct gn_study_point){.set = json_incref(set), .settings = settings, .first_seed = UINT64_MAX};
    find_varied(s);
    return -1;
}

static int reject_mixture(const struct gn_study_point *p, const json_t *doc, const char *field)
{
    return gn_cli_fail(GN_EXIT_FAILED,
                       "seeds %" PRIu64 " and %" JSON_INTEGER_FORMAT
                       " are not from the same sweep: their %s differs. To compare two sweeps, use `sim compare A B`",
                       p->runs[0].seed, json_integer_value(json_object_get(doc, "seed")), field);
}

/* Extends the expected seeds and points by those of a result's sweep. A single run plans only its own seed. */
static void add_planned(struct gn_study *s, struct gn_study_point *p, json_t *sweep, uint64_t seed)
{
    json_int_t first = 0, last = 0, points = 0;

    if (json_unpack(sweep, "{s:[II],s:I}", "seeds", &first, &last, "points", &points) != 0 || first < 0 ||
        first > (json_int_t)seed || last < (json_int_t)seed || points < 0 || points > GN_STUDY_POINTS_MAX) {
        first = last = (json_int_t)seed;
        points = 0;
    }
    p->first_seed = (uint64_t)first < p->first_seed ? (uint64_t)first : p->first_seed;
    p->last_seed = (uint64_t)last > p->last_seed ? (uint64_t)last : p->last_seed;
    s->planned_len = (size_t)points > s->planned_len ? (size_t)points : s->planned_len;
}

/* Adds the hashes of a result to the `known` hashes of its point. Returns the name of a file that differs, or NULL. */
static const char *merge_hashes(json_t *known, json_t *hashes)
{
    (void)json_object_update_missing(known, hashes);
    for (void *at = json_object_iter(hashes); at; at = json_object_iter_next(hashes, at)) {
        if (!json_equal(json_object_get(known, json_object_iter_key(at)), json_object_iter_value(at))) {
            return json_object_iter_key(at);
        }
    }
    return NULL;
}

size_t gn_study_find_group(const struct gn_study *s, struct gn_slice name)
{
    size_t i = 0;

    while (i < s->groups_len && !gn_text_is(name, s->groups[i])) {
        i++;
    }
    return i;
}

/* Keeps the metrics of a complete result's groups. The names are checked, because they become parts of paths. */
static int add_group_metrics(struct gn_study *s, struct gn_cli_sim_result *r, json_t *groups)
{
    for (void *at = json_object_iter(groups); at; at = json_object_iter_next(groups, at)) {
        const struct gn_slice name = gn_slice_str(json_object_iter_key(at));
        const size_t i = gn_study_find_group(s, name);
        if (i == GN_POPULATION_MAX || !gn_plan_is_group_name(name)) {
            return gn_cli_fail(GN_EXIT_FAILED,
                               "the result of seed %" PRIu64 " has too many groups, or a group with an invalid name",
                               r->seed);
        }
        memcpy(s->groups[i], name.data, name.len);
        s->groups_len += i == s->groups_len;
    }
    if (s->groups_len == 0 || !gn_cli_sim_is_complete(r)) {
        return -1;
    }
    r->groups = calloc(s->groups_len, sizeof *r->groups);
    for (; r->groups && r->groups_len < s->groups_len; r->groups_len++) {
        gn_cli_sim_read_group(&r->groups[r->groups_len], json_object_get(groups, s->groups[r->groups_len]));
    }
    return r->groups ? -1 : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
}

/* Keeps the criteria of a complete result. Returns false if allocation fails. */
static bool add_criteria(struct gn_study_point *p, struct gn_cli_sim_result *r, json_t *list)
{
    const size_t len = json_array_size(list);

    if (!gn_cli_sim_is_complete(r) || len == 0 || len > GN_CLI_SIM_DEMANDS) {
        return true;
    }
    p->criteria = p->criteria ? p->criteria : json_incref(list);
    r->criteria = calloc(len, sizeof *r->criteria);
    for (; r->criteria && r->criteria_len < len; r->criteria_len++) {
        gn_cli_sim_read_criterion(&r->criteria[r->criteria_len], json_array_get(list, r->criteria_len));
    }
    return r->criteria != NULL;
}

/* Keeps the counters of a complete run of whole nodes. A counter that the run has never increased is 0. The names are
 * checked, because they become parts of tables and pages. Returns false if allocation fails. */
static bool add_counters(struct gn_study *s, struct gn_cli_sim_result *r, json_t *counters)
{
    r->counters = r->is_whole ? calloc(GN_STUDY_COUNTERS_MAX, sizeof *r->counters) : NULL;
    for (void *at = json_object_iter(counters); r->counters && at; at = json_object_iter_next(counters, at)) {
        const char *name = json_object_iter_key(at);
        const size_t len = strspn(name, NAME_CHARACTERS);
        size_t i = 0;
        while (i < s->counters_len && strcmp(s->counters[i], name) != 0) {
            i++;
        }
        if (i < GN_STUDY_COUNTERS_MAX && len < sizeof s->counters[i] && name[len] == '\0') {
            memcpy(s->counters[i], name, len);
            s->counters_len += i == s->counters_len;
            r->counters[i] = json_number_value(json_object_iter_value(at));
        }
    }
    return r->counters || !r->is_whole;
}

static json_t *cause_of(const struct gn_cli_sim_result *r, const json_t *doc)
{
    const json_t *failure = json_array_get(json_object_get(json_object_get(doc, "invariants"), "failures"), 0);
    const char *error = gn_cli_sim_text_at(doc, "error");

    error += strncmp(error, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0 ? strlen(ERROR_PREFIX) : 0;
    return gn_json_text(error[0] ? error : r->is_aborted && failure ? gn_cli_sim_text_at(failure, "text") : r->outcome);
}

int gn_study_add(struct gn_study *s, size_t point, const json_t *doc)
{
    static const char *const shared[] = {"scenario", "build",     "nodes",        "duration_s",
                                         "warm",     "warm_up_s", "settings_hash"};
    struct gn_study_point *p = &s->points[point];

    for (size_t i = 0; i < GN_ARRAY_LEN(shared); i++) { /* The result of a crashed run lacks most fields. */
        json_t *known = json_object_get(p->settings, shared[i]), *value = json_object_get(doc, shared[i]);
        if (known && value && !json_equal(known, value)) {
            return reject_mixture(p, doc, shared[i]);
        }
        (void)json_object_set(p->settings, shared[i], value);
    }
    const char *changed =
        merge_hashes(json_object_get(p->settings, "program_hashes"), json_object_get(doc, "program_hashes"));
    if (changed) {
        return gn_cli_fail(
            GN_EXIT_FAILED,
            "seed %" JSON_INTEGER_FORMAT
            " ran with a different version of %s. Each version of a program needs its own folder for --out",
            json_integer_value(json_object_get(doc, "seed")), changed);
    }
    (void)json_object_set(p->settings, "grid_hash", json_object_get(doc, "grid_hash"));
    if (!doc || GN_ARRAY_RESERVE(gn_alloc_default(), &p->runs, &p->cap, p->len + 1U, 8U, RESULTS_MAX) != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory after %zu results", p->len);
    }
    struct gn_cli_sim_result *r = &p->runs[p->len++];
    gn_cli_sim_read_result(r, doc);
    add_planned(s, p, json_object_get(doc, "sweep"), r->seed);
    p->is_sharded = p->is_sharded || json_is_true(json_object_get(doc, "sharded"));
    json_t *warnings = json_object_get(doc, "warnings");
    r->warnings = json_array_size(warnings) > 0 ? json_incref(warnings) : NULL;
    r->json = s->keeps_json ? json_dumps(doc, GN_JSON_PRINTED) : NULL;
    p->cause = p->cause || r->state != GN_CLI_SIM_DIED ? p->cause : cause_of(r, doc);
    if ((s->keeps_json && !r->json) || !add_criteria(p, r, json_object_get(doc, "pass")) ||
        !add_counters(s, r, json_object_get(json_object_get(doc, "workload"), "counters"))) {
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory after %zu results", p->len);
    }
    return add_group_metrics(s, r, json_object_get(doc, "groups"));
}

/* Adds a result to the point with the same --set arguments. Different points must be from the same sweep command,
 * because otherwise their scenario files or their builds could differ. */
static int add_by_set(struct gn_study *s, const json_t *doc, json_t *set)
{
    for (size_t i = 0; i < s->len; i++) {
        if (json_equal(s->points[i].set, set)) {
            return gn_study_add(s, i, doc);
        }
    }
    if (s->len > 0 &&
        !json_equal(json_object_get(s->points[0].settings, "grid_hash"), json_object_get(doc, "grid_hash"))) {
        return reject_mixture(&s->points[0], doc, "set");
    }
    int code = gn_study_add_point(s, set);
    return code < 0 ? gn_study_add(s, s->len - 1U, doc) : code;
}

int gn_study_add_line(struct gn_study *s, struct gn_slice line, const char *path, size_t number)
{
    json_t *doc = json_loadb((const char *)line.data, line.len, 0, NULL), *none = json_array();
    json_t *seed = json_object_get(doc, "seed"), *set = json_object_get(doc, "set");
    bool is_result = json_is_integer(seed) && json_integer_value(seed) >= 0 &&
                     (json_object_get(doc, "scenario") || json_object_get(doc, "outcome"));
    int code =
        is_result
            ? add_by_set(s, doc, set ? set : none)
            : gn_cli_fail(
                  GN_EXIT_FAILED,
                  "%s:%zu: not a simulation result: expected the output of `sim sweep --json` or `sim run --json`",
                  path, number);

    json_decref(none);
    json_decref(doc);
    return code;
}

int gn_study_load(struct gn_study *s, const char *path)
{
    FILE *file = fopen(path, "re");
    size_t results = 0;

    if (!file) {
        return gn_cli_fail(GN_EXIT_NOT_FOUND, "cannot read %s: expected a file with the output of `sim sweep --json`",
                           path);
    }
    char *line = malloc(RESULT_LINE_MAX);
    int code = line ? -1 : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    for (size_t number = 1; line && code < 0 && fgets(line, (int)RESULT_LINE_MAX, file); number++) {
        if (line[0] == '\0' || line[strspn(line, " \t\r\n")] != '\0') {
            code = gn_study_add_line(s, gn_slice_str(line), path, number);
            results++;
        }
    }
    if (code < 0 && ferror(file)) {
        code = gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", path, strerror(errno));
    }
    free(line);
    (void)fclose(file);
    return code < 0 && results == 0 ? gn_cli_fail(GN_EXIT_FAILED, "%s has no results", path) : code;
}

static int by_seed_and_state(const void *a, const void *b)
{
    const struct gn_cli_sim_result *x = a, *y = b;

    return x->seed != y->seed ? (x->seed > y->seed) - (x->seed < y->seed) : (int)x->state - (int)y->state;
}

static int check_repeated(const struct gn_cli_sim_result *kept, const struct gn_cli_sim_result *r,
                          const char *unique_in)
{
    if (unique_in) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "%s contains seed %" PRIu64
                           " twice. To combine the files of one sweep, use `sim merge --json`",
                           unique_in, r->seed);
    }
    if (gn_cli_sim_is_complete(r) && strcmp(kept->trace_hash, r->trace_hash) != 0) {
        return gn_cli_fail(GN_EXIT_FAILED,
                           "seed %" PRIu64
                           " was run twice with different trace hashes, %s and %s, so one of the results is unreliable",
                           r->seed, kept->trace_hash, r->trace_hash);
    }
    return -1;
}

int gn_study_sort(struct gn_study *s, const char *unique_in)
{
    int code = -1;

    for (size_t i = 0; i < s->len; i++) {
        struct gn_study_point *p = &s->points[i];
        size_t kept = 0;
        if (p->len > 0) {
            qsort(p->runs, p->len, sizeof *p->runs, by_seed_and_state);
        }
        for (size_t j = 0; j < p->len; j++) {
            if (kept > 0 && p->runs[kept - 1U].seed == p->runs[j].seed) {
                code = code < 0 ? check_repeated(&p->runs[kept - 1U], &p->runs[j], unique_in) : code;
                free_result(&p->runs[j]);
            } else {
                p->runs[kept++] = p->runs[j];
            }
        }
        p->len = kept;
    }
    return code;
}

/* ---- Points ---- */

const char *gn_study_change(const struct gn_study *s, const struct gn_study_point *p, size_t varied)
{
    GN_CHECK(varied < s->varied_len);
    const char *change = json_string_value(json_array_get(p->set, s->varied[varied]));

    return change ? change : "";
}

const char *gn_study_value(const struct gn_study *s, const struct gn_study_point *p, size_t varied)
{
    const char *equals = strchr(gn_study_change(s, p, varied), '=');

    return equals ? equals + 1 : "";
}

void gn_study_name(const struct gn_study *s, char out[GN_STUDY_LABEL_MAX], size_t varied)
{
    const char *change = gn_study_change(s, &s->points[0], varied);

    (void)snprintf(out, GN_STUDY_LABEL_MAX, "%.*s", (int)strcspn(change, "="), change);
}

void gn_study_label(const struct gn_study *s, char out[GN_STUDY_LABEL_MAX], const struct gn_study_point *p,
                    size_t first)
{
    out[0] = '\0';
    for (size_t i = first; i < s->varied_len; i++) {
        const char *change = gn_study_change(s, p, i);
        size_t len = strlen(out);
        (void)snprintf(out + len, GN_STUDY_LABEL_MAX - len, "%s%.*s = %s", i > first ? ", " : "",
                       (int)strcspn(change, "="), change, gn_study_value(s, p, i));
    }
}

struct gn_study_counts gn_study_count(const struct gn_study_point *points, size_t len)
{
    struct gn_study_counts c = {0};

    for (size_t i = 0; i < len; i++) {
        const uint64_t planned = points[i].is_sharded ? points[i].last_seed - points[i].first_seed + 1U : 0;
        const size_t absent = planned > points[i].len ? (size_t)(planned - points[i].len) : 0;
        c.runs += absent;
        c.missing += absent;
        for (size_t j = 0; j < points[i].len; j++) {
            const struct gn_cli_sim_result *r = &points[i].runs[j];
            c.runs++;
            c.complete += gn_cli_sim_is_complete(r);
            c.aborted += r->is_aborted;
            c.failed += gn_cli_sim_has_failed(r);
            c.missing += r->state == GN_CLI_SIM_MISSING;
        }
    }
    return c;
}

const struct gn_cli_sim_figure *gn_study_figure(size_t metric)
{
    static const struct gn_cli_sim_figure counter = {.unit = "", .better = GN_CLI_SIM_NONE};

    return metric < GN_STUDY_FIRST_COUNTER ? &gn_cli_sim_figures[metric % GN_CLI_SIM_FIGURES] : &counter;
}

bool gn_study_get(const struct gn_cli_sim_result *r, double *out, size_t metric)
{
    const size_t group = metric / GN_CLI_SIM_FIGURES, figure = metric % GN_CLI_SIM_FIGURES;

    if (metric >= GN_STUDY_FIRST_COUNTER) {
        *out = r->counters ? r->counters[metric - GN_STUDY_FIRST_COUNTER] : 0;
        return r->counters != NULL;
    }
    if (group > r->groups_len) {
        return false;
    }
    *out = group > 0 ? r->groups[group - 1U].values[figure] : r->values[figure];
    return group > 0 ? r->groups[group - 1U].has[figure] : r->has[figure];
}

struct gn_cli_sim_samples gn_study_samples(const struct gn_study_point *p, size_t metric)
{
    struct gn_cli_sim_samples samples = {0};

    for (size_t i = 0; i < p->len; i++) {
        double value = 0;
        if (gn_study_get(&p->runs[i], &value, metric)) {
            gn_cli_sim_add_sample(&samples, value);
        }
    }
    return samples;
}

bool gn_study_has(const struct gn_study *s, size_t metric)
{
    for (size_t i = 0; i < s->len; i++) {
        if (gn_study_samples(&s->points[i], metric).len > 0) {
            return true;
        }
    }
    return false;
}

/* ---- Messages ---- */

#define RANGES_SHOWN 20U

/* A list of seeds for a message, such as "3, 7..9". */
struct seed_list {
    char text[RANGES_SHOWN * 44U + 8U];
    size_t ranges;
    uint64_t seeds;
};

/* Appends the seeds from `first` to just before `end`. */
static void list_seeds(struct seed_list *l, uint64_t first, uint64_t end)
{
    size_t len = strlen(l->text);

    if (first >= end) {
        return;
    }
    l->seeds += end - first;
    if (l->ranges < RANGES_SHOWN && end - first == 1U) {
        (void)snprintf(l->text + len, sizeof l->text - len, "%s%" PRIu64, len > 0 ? ", " : "", first);
    } else if (l->ranges < RANGES_SHOWN) {
        (void)snprintf(l->text + len, sizeof l->text - len, "%s%" PRIu64 "..%" PRIu64, len > 0 ? ", " : "", first,
                       end - 1U);
    } else if (l->ranges == RANGES_SHOWN) {
        (void)snprintf(l->text + len, sizeof l->text - len, ", ...");
    }
    l->ranges++;
}

static const char *colon_after(const char *text)
{
    return text[0] ? ": " : "";
}

bool gn_study_name_failures(const struct gn_study *s, const char *source, const char *advice)
{
    char label[GN_STUDY_LABEL_MAX];
    bool found = false;

    (void)fflush(stdout);
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_study_point *p = &s->points[i];
        struct seed_list failed = {0}, missing = {0};
        for (size_t j = 0; j < p->len; j++) {
            const struct gn_cli_sim_result *r = &p->runs[j];
            if (r->state != GN_CLI_SIM_PASSED) {
                list_seeds(gn_cli_sim_has_failed(r) ? &failed : &missing, r->seed, r->seed + 1U);
                found = true;
            }
        }
        gn_study_label(s, label, p, 0);
        if (failed.seeds > 0) {
            (void)gn_cli_fail(GN_EXIT_FAILED, "%s%s%s%s%" PRIu64 " of %zu seeds failed (%s)%s", source,
                              colon_after(source), label, colon_after(label), failed.seeds, p->len, failed.text,
                              advice);
        }
        if (missing.seeds > 0) {
            (void)gn_cli_fail(GN_EXIT_FAILED, "%s%s%s%s%" PRIu64 " of %zu seeds are missing (%s)", source,
                              colon_after(source), label, colon_after(label), missing.seeds, p->len, missing.text);
        }
    }
    return found;
}

static json_t *list_warnings_except(const struct gn_study_point *p, const json_t *omitted)
{
    json_t *seeds_by_text = json_object(), *list = json_array();

    for (size_t i = 0; i < p->len; i++) {
        for (size_t j = 0; json_is_string(json_array_get(p->runs[i].warnings, j)); j++) {
            const char *text = json_string_value(json_array_get(p->runs[i].warnings, j));
            if (gn_cli_sim_has_text(omitted, text)) {
                continue;
            }
            if (!json_object_get(seeds_by_text, text)) {
                (void)json_object_set_new(seeds_by_text, text, json_array());
            }
            (void)json_array_append_new(json_object_get(seeds_by_text, text), gn_json_u64(p->runs[i].seed));
        }
    }
    for (void *at = json_object_iter(seeds_by_text); at; at = json_object_iter_next(seeds_by_text, at)) {
        const json_t *seeds = json_object_iter_value(at);
        (void)json_array_append_new(list,
                                    json_sprintf("%s (%zu of %zu seeds, first with seed %" JSON_INTEGER_FORMAT ")",
                                                 json_object_iter_key(at), json_array_size(seeds), p->len,
                                                 json_integer_value(json_array_get(seeds, 0))));
    }
    json_decref(seeds_by_text);
    return list;
}

json_t *gn_study_warnings(const struct gn_study_point *p)
{
    return list_warnings_except(p, NULL);
}

void gn_study_print_warnings(const struct gn_study *s, const char *source)
{
    char label[GN_STUDY_LABEL_MAX];

    (void)fflush(stdout);
    for (size_t i = 0; i < s->len; i++) {
        json_t *list = list_warnings_except(&s->points[i], s->points[i].printed_warnings);
        gn_study_label(s, label, &s->points[i], 0);
        for (size_t j = 0; j < json_array_size(list); j++) {
            gn_cli_warn("%s%s%s%s%s", source, colon_after(source), label, colon_after(label),
                        json_string_value(json_array_get(list, j)));
        }
        json_decref(list);
    }
}

void gn_study_warn_of_gaps(const struct gn_study *s, const struct gn_cli *cli, const char *source)
{
    char label[GN_STUDY_LABEL_MAX];
    uint64_t first = UINT64_MAX, last = 0;

    if (s->len < s->planned_len) {
        gn_cli_say(cli, "warning: %s%s%zu of the %zu combinations of settings are missing", source, colon_after(source),
                   s->planned_len - s->len, s->planned_len);
    }
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_study_point *p = &s->points[i];
        GN_CHECK(p->len > 0);
        first = p->first_seed < first ? p->first_seed : first;
        last = p->last_seed > last ? p->last_seed : last;
    }
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_study_point *p = &s->points[i];
        struct seed_list gaps = {0};
        for (size_t j = 0; j <= p->len; j++) {
            list_seeds(&gaps, j > 0 ? p->runs[j - 1U].seed + 1U : first, j < p->len ? p->runs[j].seed : last + 1U);
        }
        if (gaps.seeds > 0) {
            gn_study_label(s, label, p, 0);
            gn_cli_say(cli, "warning: %s%s%s%s%" PRIu64 " of the seeds %" PRIu64 "..%" PRIu64 " are missing (%s)",
                       source, colon_after(source), label, colon_after(label), gaps.seeds, first, last, gaps.text);
        }
    }
}

static bool have_equal_runs(const struct gn_study_point *a, const struct gn_study_point *b)
{
    bool equal = a->len == b->len && a->len > 0;

    for (size_t i = 0; equal && i < a->len; i++) {
        equal = a->runs[i].state == b->runs[i].state && a->runs[i].trace_hash[0] != '\0' &&
                strcmp(a->runs[i].trace_hash, b->runs[i].trace_hash) == 0;
    }
    return equal;
}

void gn_study_warn_of_equal_points(const struct gn_study *s, const struct gn_cli *cli)
{
    char one[GN_STUDY_LABEL_MAX], other[GN_STUDY_LABEL_MAX];

    if (s->len > 1U && s->varied_len == 0) {
        gn_cli_say(cli, "warning: --set repeats a value, so all %zu combinations give exactly the same runs", s->len);
        return;
    }
    for (size_t i = 1; i < s->len; i++) {
        for (size_t j = 0; j < i; j++) {
            if (have_equal_runs(&s->points[i], &s->points[j])) {
                gn_study_label(s, one, &s->points[i], 0);
                gn_study_label(s, other, &s->points[j], 0);
                gn_cli_say(cli, "warning: %s gave exactly the same runs as %s, so the difference had no effect", one,
                           other);
                break;
            }
        }
    }
}
