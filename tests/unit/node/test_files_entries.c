/* tests/unit/node/test_files_entries.c - a listing of a folder's entries keeps its manifest between the pages. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/files/state.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

static struct world w;
static struct world_answer a;
static struct gn_id root;

static struct page {
    struct gn_api_call call;
    bool is_finished;
    enum gn_err err;
    char names[8]; /* Each name is one letter. */
    uint64_t next;
} page;

static void on_page(struct gn_api_call *, enum gn_err err, const char *, const void *result)
{
    const struct gn_api_entries *entries = result;
    page.is_finished = true;
    page.err = err;
    for (size_t i = 0; !err && i < entries->len; i++)
        page.names[i] = (char)entries->items[i].path.data[0];
    page.next = err ? 0 : entries->next;
}

static enum gn_err list_page(uint64_t offset, const char *only)
{
    const struct gn_api_entries_request req = {.root = root, .only = gn_slice_str(only), .offset = offset, .limit = 2};
    page = (struct page){.call.finish = on_page};
    gn_files_api_entries(w.nodes[0].files, &page.call, &req);
    assert_true(world_run(&w, &page.is_finished));
    return page.err;
}

static void expect_page(uint64_t offset, const char *only, const char *names, uint64_t next)
{
    assert_int_equal(list_page(offset, only), GN_OK);
    assert_string_equal(page.names, names);
    assert_int_equal(page.next, next);
}

/* Shares a folder that has a file for each letter. */
static void share_folder(const char *letters)
{
    char path[1200];
    assert_int_equal(mkdir(world_path(&w, letters), 0755), 0);
    for (const char *letter = letters; *letter; letter++) {
        (void)snprintf(path, sizeof path, "%s/%c", world_path(&w, letters), *letter);
        world_text(path, letter);
    }
    assert_int_equal(world_share(&w, 0, &a, world_path(&w, letters)), GN_OK);
    root = a.root;
}

static bool keeps_manifest_after(gn_time_us delay)
{
    return gn_files_entries_tick(&w.nodes[0].files->entries, gn_os_clock_now() + delay);
}

static int start(void **)
{
    world_start(&w);
    assert_int_equal(world_node_start(&w, 0, true), GN_OK);
    share_folder("abcde");
    return 0;
}

static int end(void **)
{
    world_end(&w);
    return 0;
}

static void only_the_first_page_reads_the_manifest(void **)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    expect_page(0, "", "ab", 2);
    assert_int_equal(gn_files_own_path(&w.nodes[0].files->env, path, &root), GN_OK);
    assert_int_equal(unlink(path), 0);
    expect_page(2, "", "cd", 4);
    expect_page(4, "", "e", 0);
    assert_false(keeps_manifest_after(0));
}

static void another_offset_pattern_or_folder_does_not_continue_a_listing(void **)
{
    expect_page(0, "", "ab", 2);
    expect_page(2, "*\n!a", "de", 0);
    expect_page(0, "", "ab", 2);
    expect_page(1, "", "bc", 3);
    expect_page(9, "", "", 0);
    share_folder("vwxyz");
    expect_page(2, "", "xy", 4);
}

static void a_folder_that_is_removed_between_two_pages_is_not_found(void **)
{
    expect_page(0, "", "ab", 2);
    assert_int_equal(world_unshare(&w, 0, &a, &root), GN_OK);
    assert_int_equal(list_page(2, ""), GN_E_NOT_FOUND);
}

static void a_paused_listing_frees_its_manifest_and_can_continue(void **)
{
    expect_page(0, "", "ab", 2);
    assert_false(keeps_manifest_after(GN_SECONDS(5)));
    expect_page(2, "", "cd", 4);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, start, end)
    const struct CMUnitTest tests[] = {
        T(only_the_first_page_reads_the_manifest),
        T(another_offset_pattern_or_folder_does_not_continue_a_listing),
        T(a_folder_that_is_removed_between_two_pages_is_not_found),
        T(a_paused_listing_frees_its_manifest_and_can_continue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
