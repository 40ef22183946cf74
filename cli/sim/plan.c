/* cli/sim/plan.c - reads and writes plan files. */
#include <errno.h>
#include <fingerprint.h> /* made by the build */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_file.h"

#include "cli/sim/cli_sim.h"
#include "sim/replay/plan_parse.h"
#include "sim/replay/plan_text.h"
#include "sim/run/expand.h"

#define NAMES_MAX 100U /* Number of file names to try for the same scenario and seed. */

const char *gn_cli_sim_build(void)
{
    return GN_VERSION "-" GN_FINGERPRINT;
}

/* ---- Writing ---- */

static enum gn_err put_plan_line(FILE *file, const char *line, size_t len)
{
    return fwrite(line, 1, len, file) == len ? GN_OK : gn_err_from_errno(errno);
}

static enum gn_err put_entry(FILE *file, const struct gn_plan_entry *e, size_t *entries)
{
    char line[GN_PLAN_TEXT_LINE_MAX];

    ++*entries;
    return put_plan_line(file, line, gn_plan_text_entry(line, e));
}

/* Generates and writes the entries one at a time, because a large plan may not fit in memory. */
static enum gn_err put_expanded(FILE *file, const struct gn_plan_head *head, const struct gn_sim_options *options,
                                size_t *entries)
{
    struct gn_expand *x = NULL;
    struct gn_plan_entry e;
    enum gn_err err = gn_expand_new(&x, head, options->scenario, options->trace, gn_alloc_default());

    while (err == GN_OK) {
        err = gn_expand_next(x, &e);
        if (err == GN_OK) {
            err = put_entry(file, &e, entries);
        }
    }
    gn_expand_free(x);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

static enum gn_err put_entries(FILE *file, const struct gn_plan_head *head, const struct gn_sim_options *options)
{
    const struct gn_plan *p = options->plan;
    char line[GN_PLAN_TEXT_LINE_MAX];
    size_t entries = 0;
    enum gn_err err = p ? GN_OK : put_expanded(file, head, options, &entries);

    for (size_t i = 0; p && err == GN_OK && i < p->len && p->entries[i].at <= head->end; i++) {
        err = put_entry(file, &p->entries[i], &entries);
    }
    return err == GN_OK ? put_plan_line(file, line, gn_plan_text_end(line, entries)) : err;
}

static void fill_result(struct gn_plan_result *out, const struct gn_cli_sim_outcome *o)
{
    const struct gn_sim_report *r = &o->report;

    /* Omit the hash after an error, because a replay may not run out of memory at the same point. */
    out->hash = o->err == GN_OK ? r->trace_hash : 0;
    out->violated = r->claims.violated;
    if (r->claims.failures_len > 0) {
        out->failed_at = r->claims.failures[0].at;
        (void)snprintf(out->invariant, sizeof out->invariant, "%s", r->claims.failures[0].invariant);
        (void)snprintf(out->why, sizeof out->why, "%s", r->claims.failures[0].text);
    }
}

enum gn_err gn_cli_sim_write_plan(FILE *file, const struct gn_sim_options *options,
                                  const struct gn_cli_sim_outcome *outcome)
{
    char text[GN_PLAN_TEXT_HEAD_MAX];
    struct gn_plan p;
    enum gn_err err;

    gn_plan_init(&p, gn_alloc_default());
    (void)snprintf(p.build, sizeof p.build, "%s", gn_cli_sim_build());
    err = gn_sim_head(&p.head, options);
    if (err != GN_OK) {
        return err;
    }
    if (outcome) {
        p.head.end = gn_time_min(p.head.end, outcome->report.virtual_us); /* The run may have stopped early. */
        fill_result(&p.result, outcome);
    }
    err = put_plan_line(file, text, gn_plan_text_head(text, &p));
    if (err == GN_OK) {
        err = put_entries(file, &p.head, options);
    }
    if (err == GN_OK && fflush(file) != 0) {
        err = gn_err_from_errno(errno);
    }
    return err;
}

/* Creates a plan file under the first unused name and stores that name in `path`. Returns NULL if all names are
 * taken or the file cannot be created. */
static FILE *open_new(char path[PATH_MAX], const char *scenario, uint64_t seed)
{
    for (unsigned i = 1; i <= NAMES_MAX; i++) {
        char number[16] = "";
        if (i > 1) {
            (void)snprintf(number, sizeof number, "-%u", i);
        }
        (void)snprintf(path, PATH_MAX, "ghostnet-%s-%" PRIu64 "%s.plan", scenario, seed, number);
        for (char *c = path; *c != '\0'; c++) {
            *c = *c == '/' ? '_' : *c;
        }
        FILE *file = fopen(path, "wxe");
        if (file || errno != EEXIST) {
            return file;
        }
    }
    return NULL;
}

void gn_cli_sim_keep_plan(char path[PATH_MAX], const struct gn_sim_options *options,
                          const struct gn_cli_sim_outcome *outcome)
{
    FILE *file = path[0] != '\0' ? fopen(path, "we") : open_new(path, outcome->report.scenario, outcome->report.seed);
    enum gn_err err = file ? gn_cli_sim_write_plan(file, options, outcome) : gn_err_from_errno(errno);

    if (file && fclose(file) != 0 && err == GN_OK) {
        err = gn_err_from_errno(errno);
    }
    if (err != GN_OK) {
        (void)gn_cli_fail(GN_EXIT_FAILED, "cannot write the plan %s: %s. Repeat the run with --record FILE", path,
                          gn_err_text(err));
        if (file) {
            (void)remove(path);
        }
        path[0] = '\0';
    }
}

int gn_cli_sim_make_plan_folder(const char *folder)
{
    struct stat st;
    bool usable = gn_os_file_mkdirs(folder, 0777) == GN_OK && stat(folder, &st) == 0 && S_ISDIR(st.st_mode) &&
                  access(folder, W_OK) == 0;

    return usable ? -1
                  : gn_cli_fail(GN_EXIT_FAILED,
                                "cannot write plans to the folder %s. Choose a different folder with --plans", folder);
}

/* ---- Reading ---- */

static bool is_forced(const struct gn_cli *cli)
{
    return gn_cli_value(cli, "force") != NULL;
}

int gn_cli_sim_load_plan(const struct gn_cli *cli, struct gn_plan *out, const char *path)
{
    struct gn_text_error e = {0};
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), &text, &len, path, GN_PLAN_PARSE_MAX);

    gn_plan_init(out, gn_alloc_default());
    if (err != GN_OK) {
        return gn_cli_fail(err == GN_E_NOT_FOUND ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED,
                           "cannot read the plan %s: %s. `sim run --record FILE` writes a plan", path,
                           gn_err_text(err));
    }
    err = gn_plan_parse(out, &e, gn_slice_of(text, len));
    gn_alloc_free(gn_alloc_default(), text);
    if (err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "%s:%u: %s", path, e.line, e.why);
    }
    if (strcmp(out->build, gn_cli_sim_build()) != 0 && !is_forced(cli)) {
        int code = gn_cli_fail(GN_EXIT_FAILED,
                               "%s was written by build %s, but this is build %s, so the run may differ. Use the "
                               "original build, or --force",
                               path, out->build, gn_cli_sim_build());
        gn_plan_fini(out);
        return code;
    }
    return -1;
}

int gn_cli_sim_load_plan_matrix(const struct gn_cli *cli, struct gn_sim_options *options,
                                struct gn_latency_matrix *matrix, const char *plan)
{
    const char *path = gn_cli_value(cli, "latency");

    if (options->plan->head.net.latency != GN_LATENCY_MATRIX) {
        return -1;
    }
    if (!path) {
        return gn_cli_fail(GN_EXIT_USAGE, "%s needs --latency FILE, because the recorded run used a latency table",
                           plan);
    }
    options->matrix = matrix;
    return gn_cli_sim_load_matrix(matrix, path);
}
