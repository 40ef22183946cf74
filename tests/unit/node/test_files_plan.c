/* tests/unit/node/test_files_plan.c - the decision whether a download gives way to a newer download. */
#include "base/check.h"
#include "node/files/fetch/plan.h"
#include "tests/support/gn_cmocka.h"

static const struct gn_id first = {{1}}, second = {{2}};

static const struct {
    const char *name;
    struct gn_files_plan older, newer;
    enum gn_files_plan_outcome outcome;
} rows[] = {
    {"other content at one path",
     {.path = "/a", .id = &first},
     {.path = "/a", .id = &second},
     GN_FILES_PLAN_IS_REPLACED},
    {"a file in the place of a directory",
     {.path = "/a/b", .id = &first},
     {.path = "/a", .id = &first},
     GN_FILES_PLAN_IS_REPLACED},
    {"a common prefix of names",
     {.path = "/a", .id = &first},
     {.path = "/ab", .id = &second, .prunes = true},
     GN_FILES_PLAN_CONTINUES},
    {"the data folder", {.id = &first}, {.path = "/a", .id = &second}, GN_FILES_PLAN_CONTINUES},
    {"equal downloads",
     {.path = "/a", .id = &first},
     {.path = "/a", .id = &first, .prunes = true},
     GN_FILES_PLAN_CONTINUES},
    {"a repair",
     {.path = "/a", .id = &first},
     {.path = "/a", .id = &second, .is_repair = true},
     GN_FILES_PLAN_CONTINUES},
    {"a request that may be refused",
     {.path = "/a", .id = &first},
     {.path = "/a", .id = &second, .may_be_refused = true},
     GN_FILES_PLAN_CONTINUES},
    {"a request without entries",
     {.path = "/a", .id = &first},
     {.path = "/a", .id = &second, .lacks_entries = true, .prunes = true},
     GN_FILES_PLAN_CONTINUES},
    {"unknown older entries",
     {.path = "/a", .id = &first, .lacks_entries = true},
     {.path = "/a/b", .id = &second},
     GN_FILES_PLAN_CONTINUES},
    {"unknown older entries at the end",
     {.path = "/a", .id = &first, .lacks_entries = true},
     {.path = "/a/b", .id = &second, .is_complete = true},
     GN_FILES_PLAN_STOPS_OVERWRITING},
    {"an older download that prunes",
     {.path = "/a", .id = &first, .lacks_entries = true, .prunes = true},
     {.path = "/a/b", .id = &second},
     GN_FILES_PLAN_IS_REPLACED},
    {"a newer download that prunes",
     {.path = "/a/b", .id = &first, .lacks_entries = true},
     {.path = "/a", .id = &second, .prunes = true},
     GN_FILES_PLAN_IS_REPLACED},
};

static void download_gives_way_only_if_it_could_undo_a_newer_one(void **)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const enum gn_files_plan_outcome outcome = gn_files_plan_compete(&rows[i].older, &rows[i].newer);
        if (outcome != rows[i].outcome)
            fail_msg("%s: expected the outcome %d, got %d", rows[i].name, rows[i].outcome, outcome);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(download_gives_way_only_if_it_could_undo_a_newer_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
