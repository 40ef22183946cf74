/* tests/sim/test_folder_removals.c - synced folders on model disks: removals wait for earlier downloads. */
#include "tests/support/folder/situation.h"

/* Member b learns that "pack" replaces "loose", but cannot finish the download. */
static void start_packing(void)
{
    put(a, "loose", "1");
    settle();
    b->holds_fetches = c->holds_fetches = true;
    put(a, "pack", "12");
    rm(a, "loose");
    settle();
    assert_string_equal(problems(b), "loose:leaving");
}

TEST(a_removal_waits_through_a_restart_while_its_author_is_off)
{
    start_packing();
    gn_fmember_stop(a);
    b->holds_fetches = c->holds_fetches = false;
    restart(b);
    run(GN_MINUTES(70));
    EXPECT_TREE(b, "loose=1");
    assert_string_equal(problems(b), "pack:unavailable@a loose:leaving");
    gn_fmember_start(a);
    settle();
    EXPECT_EVERYWHERE("pack=12");
    assert_int_equal(status(b).problems + status(b).pending, 0);
}

TEST(the_removal_of_another_writer_does_not_wait)
{
    put(a, "x", "x");
    start_packing();
    rm(c, "x");
    settle();
    EXPECT_TREE(b, "loose=1");
}

TEST(later_and_superseded_versions_hold_back_nothing)
{
    start_packing();
    put(a, "pack", "123");
    settle();
    EXPECT_TREE(b, "");
}

TEST(an_ignored_version_holds_back_nothing)
{
    start_packing();
    put(b, GN_FOLDER_LOCAL_IGNORE, "pack");
    settle();
    EXPECT_TREE(b, "");
    select_only(c, "loose");
    EXPECT_TREE(c, "");
}

TEST(an_abandoned_version_holds_back_nothing)
{
    start_packing();
    put(a, GN_FOLDER_LOCAL_IGNORE, "pack");
    settle();
    b->holds_fetches = false;
    settle();
    EXPECT_TREE(b, "");
}

TEST(an_unwritable_version_holds_back_nothing)
{
    start_packing();
    set_trap((struct trap){b, "write", GN_FOLDER_TMP_DIR, GN_E_PERMISSION, NULL});
    b->holds_fetches = false;
    settle();
    EXPECT_TREE(b, "");
}

TEST(a_removal_goes_first_if_its_content_or_its_name_is_needed)
{
    b->disk.quirks.folds_case = true;
    restart(b);
    put(a, "dir/sub/x", "x");
    put(a, "old", "moved");
    put(a, "u", "u");
    put(a, "v", "v");
    start_packing();
    const uint64_t inode = inode_at(b, "old").stat.inode;
    rm(a, "dir");
    put(a, "dir", "");
    mv(a, "old", "new");
    settle();
    EXPECT_TREE(b, "dir= loose=1 new=moved u=u v=v");
    assert_int_equal(inode_at(b, "new").stat.inode, inode);
    mv(a, "u", "U");
    mv(a, "v", "V");
    run(GN_MS(900));
    assert_non_null(strstr(listing(b), "U=u"));
    assert_non_null(strstr(listing(b), "V=v"));
}

TEST(an_edit_ends_the_wait_and_survives)
{
    start_packing();
    put(b, "loose", "edit");
    settle();
    assert_string_equal(problems(b), "");
    b->holds_fetches = c->holds_fetches = false;
    settle();
    EXPECT_EVERYWHERE("loose=edit pack=12");
}

TEST(a_removal_goes_first_only_if_that_makes_enough_room)
{
    uint64_t free_bytes = 0, total = 0;
    start_packing();
    gn_fmember_stop(a);
    put(c, "big", "x");
    b->holds_fetches = false;
    set_trap((struct trap){b, "write", GN_FOLDER_TMP_DIR, GN_E_NO_SPACE, NULL});
    b->disk.quirks.capacity = 4000;
    settle();
    EXPECT_TREE(b, "loose=1");
    assert_int_equal(ops(b).space(&b->disk, &free_bytes, &total), GN_OK);
    b->disk.quirks.capacity = total - free_bytes + 8192U; /* The new file needs one more byte. */
    run(GN_SECONDS(70));
    EXPECT_TREE(b, "");
}

static const struct CMUnitTest tests[] = {
    CASE(a_removal_goes_first_only_if_that_makes_enough_room),
    CASE(a_removal_waits_through_a_restart_while_its_author_is_off),
    CASE(the_removal_of_another_writer_does_not_wait),
    CASE(later_and_superseded_versions_hold_back_nothing),
    CASE(an_ignored_version_holds_back_nothing),
    CASE(an_abandoned_version_holds_back_nothing),
    CASE(an_unwritable_version_holds_back_nothing),
    CASE(a_removal_goes_first_if_its_content_or_its_name_is_needed),
    CASE(an_edit_ends_the_wait_and_survives),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
