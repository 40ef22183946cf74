/* tests/fuzz/fuzz_study.c - parses the input as the manifest of a sweep and as lines of results, and plots the results.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "cli/sim/grid.h"
#include "cli/sim/study_page.h"
#include "tests/support/fuzz.h"

static void parse_manifest(const uint8_t *data, size_t size)
{
    struct gn_grid g = {0};

    if (gn_grid_parse(&g, json_loadb((const char *)data, size, 0, NULL))) {
        json_t *last = gn_grid_identify(&g, g.runs - 1U);
        GN_CHECK(gn_grid_matches(&g, g.runs - 1U, last));
        GN_CHECK(!strchr(g.name, '/') && !strchr(gn_grid_settings_hash(&g, 0), '/'));
        json_decref(last);
    }
    gn_grid_fini(&g);
}

static void plot_results(const struct gn_study *study)
{
    const struct gn_plot plots[] = {{GN_CLI_SIM_P95, GN_PLOT_SETTING, false},
                                    {GN_CLI_SIM_CORRECT, GN_CLI_SIM_P95, false}};
    char *page = NULL;
    size_t len = 0;
    FILE *file = open_memstream(&page, &len);

    GN_CHECK(file);
    gn_study_page_write(file, study, plots, GN_ARRAY_LEN(plots));
    GN_CHECK(fclose(file) == 0 && !strstr(page, "<script"));
    free(page);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_slice rest = gn_slice_of(data, size), line;
    struct gn_study study = {.keeps_json = true};
    int code = -1;

    parse_manifest(data, size);
    while (code < 0 && gn_text_piece(&line, &rest, '\n') && line.len > 0) {
        code = gn_study_add_line(&study, line, "input", 1);
    }
    if (study.len > 0 && gn_study_sort(&study, NULL) < 0) {
        plot_results(&study);
    }
    gn_study_fini(&study);
    return 0;
}
