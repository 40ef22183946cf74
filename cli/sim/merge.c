/* cli/sim/merge.c - `ghostnet sim merge` and `sim report`, which summarize stored results. */
#include <sys/stat.h>

#include "cli/sim/answer.h"
#include "cli/sim/study_folder.h"
#include "cli/sim/summary.h"

static void print_json_lines(const struct gn_study *study)
{
    for (size_t i = 0; i < study->len; i++) {
        for (size_t j = 0; j < study->points[i].len; j++) {
            (void)puts(study->points[i].runs[j].json);
        }
    }
}

/* Refuses to replace JSON with a table, because `--csv *.jsonl` turns the first file of results into the output. */
static int check_table_path(const struct gn_cli *cli, const char *option)
{
    const char *path = gn_cli_value(cli, option);
    struct stat st;
    FILE *file = path && stat(path, &st) == 0 && S_ISREG(st.st_mode) ? fopen(path, "re") : NULL;

    if (!file) {
        return -1;
    }
    const bool is_json = fgetc(file) == '{';
    (void)fclose(file);
    return is_json ? gn_cli_fail(GN_EXIT_USAGE,
                                 "--%s would overwrite the JSON file %s: expected the name of a CSV file", option, path)
                   : -1;
}

/* Prints the results, writes the output files, and returns the exit code. `folder` is NULL for `sim merge`. */
static int summarize(const struct gn_cli *cli, const struct gn_study *study, const char *folder)
{
    struct gn_summary_files files = {0};
    int code = check_table_path(cli, "csv");

    code = code < 0 ? check_table_path(cli, "summary") : code;
    code = code < 0 ? gn_summary_open(&files, cli, folder) : code;
    code = code < 0 ? gn_summary_write(&files, study) : code;
    gn_summary_close(&files);
    if (code >= 0) {
        return code;
    }
    if (cli->json) {
        print_json_lines(study);
    } else if (folder || study->len > 1U) {
        gn_summary_print_answer(study);
        gn_summary_print_means(study);
    } else {
        if (gn_answer_has_criteria(study)) {
            gn_summary_print_answer(study);
        }
        gn_summary_print_head();
        for (size_t i = 0; i < study->points[0].len; i++) {
            gn_summary_print_row(&study->points[0].runs[i]);
        }
        gn_summary_print_ranges(study, &study->points[0]);
    }
    (void)fflush(stdout);
    if (folder && !gn_summary_is_requested(cli)) {
        gn_cli_say(cli, "wrote report.html, runs.csv, summary.csv and plots/ in %s", folder);
    }
    gn_study_print_warnings(study, "");
    gn_study_warn_of_gaps(study, cli, "");
    gn_study_warn_of_equal_points(study, cli);
    return gn_study_name_failures(study, "", "") ? GN_EXIT_FAILED : GN_EXIT_DONE;
}

int gn_cli_sim_merge(struct gn_cli *cli)
{
    struct gn_study study = {.keeps_json = cli->json};
    int code = -1;

    for (int i = 0; code < 0 && i < cli->args_len; i++) {
        code = gn_cli_sim_check_outputs(cli, cli->args[i]);
        code = code < 0 ? gn_study_load(&study, cli->args[i]) : code;
    }
    code = code < 0 ? gn_study_sort(&study, NULL) : code;
    code = code < 0 ? summarize(cli, &study, NULL) : code;
    gn_study_fini(&study);
    return code;
}

int gn_cli_sim_report_study(struct gn_cli *cli)
{
    struct gn_study study = {.keeps_json = cli->json};
    const char *folder = cli->args[0];
    int code = gn_study_folder_check_outputs(folder, cli);

    code = code < 0 ? gn_study_folder_load(&study, folder) : code;
    if (code < 0) {
        struct gn_study_counts counts = gn_study_count(study.points, study.len);
        code = summarize(cli, &study, folder);
        if (counts.complete + counts.aborted < counts.runs) {
            gn_cli_say(cli, "%zu of %zu runs have finished. To do the other runs, use `ghostnet sim sweep --out %s`",
                       counts.complete + counts.aborted, counts.runs, folder);
        }
    }
    gn_study_fini(&study);
    return code;
}
