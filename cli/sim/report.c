/* cli/sim/report.c - opens the report files, loads the baseline, and writes the HTML or JSON report. */
#include "cli/sim/report.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/os_file.h"
#include "base/units.h"
#include "rpc/json/json.h"
#include "sim/scenario/parse.h"

#define BASELINE_BYTES_MAX ((size_t)64 << 20U)

/* ---- Opening ---- */

static bool ends_in(const char *path, const char *end)
{
    size_t len = strlen(path), end_len = strlen(end);

    return len > end_len && strcmp(path + len - end_len, end) == 0;
}

static int open_file(struct gn_cli_sim_report *r, const char *path)
{
    bool is_page = ends_in(path, ".html") || ends_in(path, ".htm");

    if (!is_page && !ends_in(path, ".json")) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --report '%.200s': expected a file name that ends in .html or .json",
                           path);
    }
    if (r->files_len == GN_CLI_SIM_REPORTS) {
        return gn_cli_fail(GN_EXIT_USAGE, "--report cannot be given more than %u times", GN_CLI_SIM_REPORTS);
    }
    struct gn_cli_sim_report_file *f = &r->files[r->files_len];
    int code = gn_cli_sim_open_output(&f->to, path);

    f->is_page = is_page;
    r->files_len += code < 0;
    return code;
}

static int read_baseline(struct gn_cli_sim_report *r, const char *path)
{
    char why[GN_OS_FILE_WHY_MAX];
    json_error_t error;
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), &text, &len, why, path, BASELINE_BYTES_MAX);

    if (err == GN_E_LIMIT) {
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%s is too large to be a report: expected a file written by `sim run --report FILE.json`",
                           path);
    }
    if (err != GN_OK) {
        return gn_cli_fail(err == GN_E_NOT_FOUND ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED,
                           "cannot read the baseline %s: %s. `sim run --report FILE.json` writes a baseline", path,
                           why);
    }
    r->baseline = json_loadb((const char *)text, len, JSON_REJECT_DUPLICATES, &error);
    gn_alloc_free(gn_alloc_default(), text);
    if (!r->baseline) {
        return gn_cli_fail(GN_EXIT_FAILED, "%s:%d: %s: expected a file written by `sim run --report FILE.json`", path,
                           error.line, error.text);
    }
    if (!json_is_string(json_object_get(r->baseline, "scenario")) ||
        !json_is_string(json_object_get(r->baseline, "trace_hash")) ||
        !json_is_object(json_object_get(r->baseline, "lookups"))) {
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%s is not a simulator report: expected a file written by `sim run --report FILE.json`",
                           path);
    }
    (void)json_object_del(r->baseline, "report");
    (void)json_object_set_new(r->baseline, "file", gn_json_text(path));
    return -1;
}

int gn_cli_sim_report_open(struct gn_cli_sim_report *r, const struct gn_cli *cli)
{
    const char *baseline = gn_cli_value(cli, "baseline");
    int code = -1;

    memset(r, 0, sizeof *r);
    for (size_t i = 0; code < 0 && i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "report") == 0) {
            code = open_file(r, cli->given[i].value);
        }
    }
    if (code < 0 && baseline && r->files_len == 0) {
        code = gn_cli_fail(GN_EXIT_USAGE,
                           "--baseline requires --report FILE, because the comparison is shown in the report");
    }
    if (code < 0 && baseline) {
        code = read_baseline(r, baseline);
    }
    if (code < 0 && r->files_len > 0 && gn_recorder_new(&r->recorder, gn_alloc_default()) != GN_OK) {
        code = gn_cli_fail(GN_EXIT_FAILED, "out of memory: a report needs 3 MB");
    }
    return code;
}

/* ---- Writing ---- */

/* Returns true for the options, other than --nodes, --seed and --duration, that affect the result of a run. */
static bool changes_a_run(const char *option)
{
    static const char *const names[] = {"warm", "latency", "fidelity", "memory", "set", "program"};
    bool found = false;

    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        found |= strcmp(option, names[i]) == 0;
    }
    return found;
}

/* Formats the command line that repeats this run. A replay needs no --nodes, --seed or --duration, because the plan
 * contains them. */
static void show_repeat_command(char *out, size_t cap, const struct gn_cli *cli, const struct gn_sim_options *options,
                                const struct gn_cli_sim_outcome *outcome)
{
    struct gn_plan_head head;
    char duration[GN_UNITS_TEXT_MAX];

    int n;

    if (options->plan || gn_sim_head(&head, options) != GN_OK) {
        n = snprintf(out, cap, "ghostnet %s %s", cli->command->name, cli->args[0]);
    } else {
        gn_units_print_duration(duration, head.work_end - head.begin);
        n = snprintf(out, cap, "ghostnet %s %s --nodes %" PRIu32 " --seed %" PRIu64 " --duration %s",
                     cli->command->name, cli->args[0], outcome->report.nodes, outcome->report.seed, duration);
    }
    for (size_t i = 0; i < cli->given_len && n > 0 && (size_t)n < cap; i++) {
        const char *value = cli->given[i].value;
        if (changes_a_run(cli->given[i].option->name)) {
            int more = snprintf(out + n, cap - (size_t)n, value && strchr(value, ' ') ? " --%s%s'%s'" : " --%s%s%s",
                                cli->given[i].option->name, value ? " " : "", value ? value : "");
            n = more < 0 ? more : n + more;
        }
    }
}

/* Returns the settings of the run as the text of a scenario file, or JSON null for a replay. */
static json_t *settings_json(const struct gn_sim_options *options, const struct gn_sim_report *r)
{
    char text[GN_SCENARIO_TEXT_MAX];

    if (options->plan) {
        return json_null();
    }
    struct gn_scenario ran = *options->scenario;
    ran.nodes = r->nodes;
    ran.duration = r->duration_us;
    (void)gn_scenario_print(text, sizeof text, &ran);
    return gn_json_text(text);
}

/* Returns a new JSON object with the fields of the --json output plus a "report" field. */
static json_t *make_document(const struct gn_cli_sim_report *r, const struct gn_cli *cli,
                             const struct gn_sim_options *options, const struct gn_cli_sim_outcome *outcome,
                             const json_t *document)
{
    /* A plan names its scenario, but the plan's settings may differ from the built-in scenario of that name. */
    const char *about = options->plan ? "a replay of a recorded plan" : options->scenario->line;
    char command[2U * PATH_MAX + 128U];
    json_t *report = gn_cli_sim_report_json(r->recorder, outcome->report.virtual_us);
    /* A shallow copy is enough, because the values are reference-counted. */
    struct gn_json whole = {.object = json_copy((json_t *)(uintptr_t)document)};

    show_repeat_command(command, sizeof command, cli, options, outcome);
    (void)json_object_set_new(report, "about", gn_json_text(about));
    (void)json_object_set_new(report, "settings", settings_json(options, &outcome->report));
    (void)json_object_set_new(report, "command", gn_json_text(command));
    (void)json_object_set_new(report, "version", gn_json_text("ghostnet " GN_VERSION));
    (void)json_object_set_new(report, "ended_early", gn_json_text(gn_cli_sim_ended_early(outcome)));
    (void)json_object_set(report, "baseline", r->baseline ? r->baseline : json_null());
    (void)json_object_set(report, "timeline", outcome->timeline);
    gn_json_set(&whole, "report", report);
    return gn_json_end(&whole);
}

static int write_json_chunk(const char *bytes, size_t len, void *file)
{
    return fwrite(bytes, 1, len, file) == len ? 0 : -1;
}

/* Writes JSON for embedding in HTML. Escapes '<' so that no string can close the script element. */
static int dump_without_markup(const char *bytes, size_t len, void *file)
{
    int code = 0;

    for (size_t i = 0; code >= 0 && i < len; i++) {
        code = bytes[i] == '<' ? fputs("\\u003c", file) : fputc(bytes[i], file);
    }
    return code < 0 ? -1 : 0;
}

static enum gn_err write_file(FILE *file, bool is_page, const json_t *document)
{
    const struct gn_slice *page = gn_cli_sim_report_page;

    if (!document) {
        return GN_E_NO_MEMORY;
    }
    errno = 0;
    bool written =
        (!is_page || fwrite(page[0].data, page[0].len, 1, file) == 1) &&
        json_dump_callback(document, is_page ? dump_without_markup : write_json_chunk, file, GN_JSON_PRINTED) == 0 &&
        (is_page ? fwrite(page[1].data, page[1].len, 1, file) == 1 : fputc('\n', file) != EOF);
    return written ? GN_OK : errno != 0 ? gn_err_from_errno(errno) : GN_E_NO_MEMORY;
}

int gn_cli_sim_report_write(struct gn_cli_sim_report *r, const struct gn_cli *cli, const struct gn_sim_options *options,
                            const struct gn_cli_sim_outcome *outcome, const json_t *document)
{
    json_t *whole = r->files_len > 0 ? make_document(r, cli, options, outcome, document) : NULL;
    int code = -1;

    for (size_t i = 0; i < r->files_len; i++) {
        struct gn_cli_sim_report_file *f = &r->files[i];
        f->to.is_partial = outcome->interrupted;
        enum gn_err err = gn_cli_sim_close_output(&f->to, write_file(f->to.file, f->is_page, whole));
        if (err != GN_OK) {
            code = gn_cli_fail(GN_EXIT_FAILED, "cannot write the report %s: %s. %s", f->to.path, gn_err_text(err),
                               err == GN_E_NO_SPACE ? "Free some space, or choose a file on a different disk"
                                                    : "Choose a different file");
        }
    }
    json_decref(whole);
    return code;
}

void gn_cli_sim_report_close(struct gn_cli_sim_report *r)
{
    for (size_t i = 0; i < r->files_len; i++) {
        (void)gn_cli_sim_close_output(&r->files[i].to, GN_E_CANCELLED);
    }
    gn_recorder_free(r->recorder);
    json_decref(r->baseline);
    r->recorder = NULL;
    r->baseline = NULL;
}
