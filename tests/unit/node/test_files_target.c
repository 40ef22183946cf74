/* tests/unit/node/test_files_target.c - the decision about a download's kind, target and merging. */
#include <stdio.h>
#include <string.h>

#include "node/files/fetch/target.h"
#include "tests/support/gn_cmocka.h"

#define LINK_SIZE 1000U

enum input {
    LABELLED = 1U << 0U, /* The link has kind=folder. */
    EXISTS = 1U << 1U,   /* The path is a directory. */
    HOME = 1U << 2U | EXISTS,
    TARGET_EXISTS = 1U << 3U,
    KNOWN_FILE = 1U << 4U,
    KNOWN_FOLDER = 1U << 5U,
    SELECTS = 1U << 6U,
    LISTS = 1U << 7U,
    RESUMED = 1U << 8U,
    USERS_NAME = 1U << 9U,
    STARTED = 1U << 10U,
    OTHER_KIND = 1U << 11U, /* The content contradicts the supposed kind. */
};

static const struct row {
    const char *name, *path;
    unsigned input;
    uint64_t length;
    const char *expected; /* The kind, the target, and the rules for merging. */
} rows[] = {
    {"a", NULL, 0, LINK_SIZE, "file  unlabelled shows-file"},
    {"a", "/d/b", 0, LINK_SIZE, "file /d/b unlabelled shows-file"},
    {"a", "/d", EXISTS, LINK_SIZE, "file /d/a unlabelled shows-file"},
    {"a", "/d", LABELLED | EXISTS, 50, "folder /d"},
    {"a", "/d/", LABELLED | EXISTS, 50, "folder /d/a"},
    {"a", "/d/.", LABELLED, 50, "folder /d/a"},
    {"", "/d/", 0, 50, "file /d/ghost-aaaaaaaaaaaaaaaa unlabelled"},
    {"a", "d", 0, 50, "invalid"},
    /* A link's author cannot choose a hidden name that programs obey. */
    {".env", "/d", EXISTS, LINK_SIZE, "file /d/.env unlabelled shows-file"},
    {".profile", "/h", HOME, LINK_SIZE, "file /h/_profile unlabelled shows-file"},
    {".x.ghostnet-part", "/d/", EXISTS, LINK_SIZE, "file /d/_x.ghostnet-part unlabelled shows-file"},
    {".git", "/d/", LABELLED | EXISTS, 50, "folder /d/_git"},
    {".git", "/d/", EXISTS | OTHER_KIND, LINK_SIZE, "folder /d/_git unlabelled shows-file"},
    {".git", "/d/", EXISTS | TARGET_EXISTS, 50, "folder /d/_git unlabelled shows-file"},
    {"a", "/h/.ssh", LABELLED, 50, "folder /h/.ssh"},
    /* A folder that was shown as a file keeps the rules for merging, however its kind was discovered. */
    {"a.jpg", "/d", EXISTS | OTHER_KIND, LINK_SIZE, "folder /d unlabelled shows-file"},
    {"a.jpg", "/d", EXISTS | KNOWN_FOLDER, 50, "folder /d unlabelled shows-file"},
    {"a.jpg", "/d", EXISTS | TARGET_EXISTS, 50, "folder /d unlabelled shows-file"},
    {"", "/d", EXISTS | OTHER_KIND, 50, "folder /d unlabelled"},
    {"a", "/d", EXISTS | SELECTS, 50, "folder /d unlabelled"},
    {"a", NULL, LISTS, 50, "folder  unlabelled shows-file"},
    /* The length, the catalog and the content correct the label. */
    {"a", "/d", EXISTS | TARGET_EXISTS, LINK_SIZE, "file /d/a unlabelled shows-file"},
    {"a", "/d", LABELLED | EXISTS, 3, "file /d/a"},
    {"a", "/d", LABELLED | EXISTS, (UINT64_C(64) << 20U) + 1U, "file /d/a"},
    {"a", "/d", LABELLED | EXISTS | KNOWN_FILE, 50, "file /d/a"},
    {"a", "/d", LABELLED | EXISTS | TARGET_EXISTS | OTHER_KIND, 50, "file /d/a"},
    {"a", "/d", SELECTS, LINK_SIZE, "unsupported"},
    {"a", NULL, LABELLED | LISTS | OTHER_KIND, 50, "unsupported"},
    /* A resumed download keeps its target, unless the link's hidden name now belongs to a folder. */
    {"a", "/d/a", RESUMED | EXISTS, LINK_SIZE, "file /d/a unlabelled shows-file"},
    {".git", "/d/.git", RESUMED, LINK_SIZE, "file /d/.git unlabelled shows-file"},
    {".git", "/d/.git", RESUMED | KNOWN_FOLDER, 50, "folder /d/_git unlabelled shows-file"},
    {".git", "/d/.git", RESUMED | STARTED | OTHER_KIND, LINK_SIZE, "folder /d/_git unlabelled shows-file"},
    {".git", "/d/.git", RESUMED | KNOWN_FOLDER | STARTED, 50, "folder /d/.git unlabelled shows-file"},
    {".git", "/d/.git", RESUMED | KNOWN_FOLDER | USERS_NAME, 50, "folder /d/.git unlabelled shows-file"},
    {"a", "/d/.git", RESUMED | KNOWN_FOLDER, 50, "folder /d/.git unlabelled shows-file"},
    {"a", "d", RESUMED, 50, "invalid"},
};

static bool has(const struct row *row, unsigned input)
{
    return (row->input & input) == input;
}

static void run_events(char *out, size_t cap, const struct row *row)
{
    static const enum gn_files_target_event events[] = {GN_FILES_TARGET_REQUESTED, GN_FILES_TARGET_MEASURED,
                                                        GN_FILES_TARGET_OTHER_KIND, GN_FILES_TARGET_MEASURED};
    struct gn_file_link link = {.folder = has(row, LABELLED), .has_size = true, .size = LINK_SIZE};
    struct gn_files_placement p = {.path = row->path,
                                   .is_chosen = has(row, RESUMED),
                                   .keeps_name = has(row, USERS_NAME),
                                   .selects = has(row, SELECTS),
                                   .lists = has(row, LISTS)};
    struct gn_files_target_facts facts = {.is_known_file = has(row, KNOWN_FILE),
                                          .is_known_folder = has(row, KNOWN_FOLDER),
                                          .length = row->length,
                                          .path_is_folder = has(row, EXISTS),
                                          .path_is_home = has(row, HOME),
                                          .path_is_started = has(row, STARTED),
                                          .target_is_folder = has(row, TARGET_EXISTS)};
    struct gn_files_target_decision decision;
    enum gn_err err = GN_OK;
    (void)snprintf(link.name, sizeof link.name, "%s", row->name);
    for (size_t i = 0; !err && i < (has(row, OTHER_KIND) ? 4U : 2U); i++) {
        facts.event = events[i];
        err = gn_files_target_decide(&decision, &p, &link, &facts);
        if (decision.is_new)
            (void)snprintf(out, cap, "%s %.60s%s%s", link.folder ? "folder" : "file", decision.target,
                           p.lacks_kind ? " unlabelled" : "", p.shows_file ? " shows-file" : "");
    }
    if (err)
        (void)snprintf(out, cap, "%s", err == GN_E_INVALID ? "invalid" : err == GN_E_UNSUPPORTED ? "unsupported" : "?");
}

static void each_link_gets_its_kind_target_and_rules_for_merging(void **state)
{
    char result[128] = "";
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        run_events(result, sizeof result, &rows[i]);
        if (strcmp(result, rows[i].expected) != 0)
            fail_msg("row %zu: expected '%s', got '%s'", i, rows[i].expected, result);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_link_gets_its_kind_target_and_rules_for_merging)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
