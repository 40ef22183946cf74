/* tests/sim/test_folder_paths.c - synced folders on model disks: attributes, links and paths that cannot be synced. */
#include "tests/support/folder/situation.h"

TEST(unavailable_content_leaves_the_old_file_and_names_the_author)
{
    put(a, "x", "1");
    settle();
    put(a, "x", "2");
    gn_fswarm_run(&swarm, GN_SECONDS(1), 0);
    gn_fswarm_sync(a, b);
    gn_fmember_stop(a);
    put(c, "y", "3");
    settle();
    EXPECT_TREE(b, "x=1 y=3");
    EXPECT_STATE(b, "blocked");
    assert_string_equal(problems(b), "x:unavailable@a");
    gn_fmember_start(a);
    settle();
    EXPECT_EVERYWHERE("x=2 y=3");
}

TEST(a_fetch_that_fails_just_after_a_sync_is_soon_repeated)
{
    put(a, "x", "1");
    gn_fswarm_run(&swarm, GN_SECONDS(1), 0);
    gn_fswarm_sync(a, b);
    gn_fmember_stop(a);
    for (unsigned i = 0; i < 10; i++) {
        gn_fswarm_sync(b, c);
        gn_fswarm_run(&swarm, GN_MS(1500), 99);
    }
    assert_string_equal(problems(b), "x:unavailable@a");
    gn_fmember_start(a);
    gn_fswarm_run(&swarm, GN_SECONDS(10), 99); /* No sync finishes in this run. */
    EXPECT_TREE(b, "x=1");
}

TEST(names_that_differ_in_case_block_one_path_and_renames_of_case_work)
{
    wipe(b);
    b->disk.quirks.folds_case = true;
    gn_fmember_start(b);
    put(a, "d/x", "1");
    settle();
    put(a, "d/X", "2");
    settle();
    EXPECT_TREE(b, "d/ d/x=1");
    assert_string_equal(problems(b), "d/X:collision");
    EXPECT_TREE(c, "d/ d/X=2 d/x=1");
    rm(a, "d/X");
    settle();
    mv(a, "d/x", "d/X");
    settle();
    EXPECT_EVERYWHERE("d/ d/X=1");
    mv(b, "d", "tmp");
    mv(b, "tmp", "D");
    settle();
    EXPECT_EVERYWHERE("D/ D/X=1");
    mv(a, "D", "d");
    settle();
    EXPECT_EVERYWHERE("d/ d/X=1");
}

TEST(an_impossible_name_is_blocked_locally_and_never_removed)
{
    b->disk.quirks.forbidden = ':';
    put(a, "a:b", "1");
    put(a, "c:d/x", "2");
    put(a, "y\xff\n", "3");
    settle();
    restart(b);
    settle();
    EXPECT_TREE(b, "y\xff\n=3");
    assert_string_equal(problems(b), "a:b:unwritable c:d:unwritable");
    EXPECT_TREE(c, "a:b=1 c:d/ c:d/x=2 y\xff\n=3");
}

TEST(special_files_mounts_and_reserved_names_are_listed_and_not_synced)
{
    put(a, "d/x", "1");
    settle();
    rm(a, "d");
    assert_int_equal(gn_fdisk_make_other(&a->disk, "d", GN_FOLDER_MOUNT), GN_OK);
    assert_int_equal(gn_fdisk_make_other(&a->disk, "fifo", GN_FOLDER_SPECIAL), GN_OK);
    a->disk.events.len = 0;
    restart(a);
    settle();
    assert_string_equal(problems(a), "d:skipped fifo:skipped");
    EXPECT_STATE(a, "synced");
    put(b, ".GhostNet/id", "2");
    put(b, "d/.ghostnet/id", "3");
    settle();
    assert_string_equal(problems(b), ".GhostNet:over_limit");
    EXPECT_TREE(c, "d/ d/x=1");
}

TEST(times_of_1970_or_the_future_are_copied_and_decide_nothing)
{
    b->disk.clock_offset_ns = -20000 * DAY_NS;
    put(a, "x", "1");
    set_attributes(a, "x", 0, 90000 * DAY_NS);
    settle();
    assert_true(inode_at(b, "x").stat.mtime_ns == 90000 * DAY_NS);
    put(b, "x", "2");
    set_attributes(b, "x", GN_FOLDER_MODE_EXEC, 0);
    settle();
    EXPECT_EVERYWHERE("x=2");
    assert_true(inode_at(a, "x").stat.mtime_ns == 0 && inode_at(a, "x").stat.mode == GN_FOLDER_MODE_EXEC);
}

TEST(a_parent_that_becomes_a_symbolic_link_is_never_followed)
{
    put(a, "d/x", "1");
    put(a, "other/keep", "2");
    settle();
    b->lost_events = 100;
    rm(b, "d");
    assert_int_equal(ops(b).make_link(&b->disk, "d", "other"), GN_OK);
    put(a, "d/new", "3");
    run(GN_MINUTES(1));
    EXPECT_EVERYWHERE("d/ d/new=3 d~>other other/ other/keep=2");
}

TEST(a_disk_without_modes_and_times_echoes_no_change)
{
    b->disk.quirks.lacks_attributes = true;
    put(a, "x", "1");
    set_attributes(a, "x", GN_FOLDER_MODE_EXEC | GN_FOLDER_MODE_PRIVATE, DAY_NS);
    run(GN_MS(400));
    const uint64_t published = swarm.published;
    settle();
    restart(b);
    settle();
    assert_int_equal(swarm.published, published);
    put(b, "x", "2");
    settle();
    EXPECT_EVERYWHERE("x=2");
    assert_int_equal(inode_at(a, "x").stat.mode, GN_FOLDER_MODE_EXEC | GN_FOLDER_MODE_PRIVATE);
}

TEST(the_mount_options_of_a_disk_without_modes_change_no_mode)
{
    b->disk.quirks.lacks_attributes = true;
    restart(b);
    put(a, "key", "1");
    set_attributes(a, "key", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle();
    for (unsigned i = 0; i < 2U; i++) {
        gn_fdisk_show_mode(&b->disk, "key", i ? GN_FOLDER_MODE_EXEC : GN_FOLDER_MODE_PRIVATE);
        restart(b);
        settle();
    }
    put(b, "copy", "1");
    settle();
    assert_int_equal(inode_at(a, "key").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_int_equal(inode_at(a, "copy").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(a_chmod_that_fails_is_reported_and_a_reader_keeps_its_private_files)
{
    c->writable = false;
    restart(c);
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    set_trap((struct trap){b, "set_attributes", "x", GN_E_PERMISSION, NULL});
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    set_attributes(c, "y", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle();
    assert_string_equal(problems(b), "x:unwritable");
    assert_int_equal(inode_at(a, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_int_equal(inode_at(c, "y").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(the_winner_of_a_conflict_with_a_private_version_is_private_everywhere)
{
    put(a, "x", "1");
    settle();
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    b->partition = 1;
    put(b, "x", "2");
    settle();
    put(b, "x", "3");
    settle_concurrently();
    EXPECT_EVERYWHERE("x=3 x~=1");
    assert_int_equal(inode_at(b, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

static void make_copy_private(struct gn_fmember *m)
{
    set_attributes(m, "x.conflict-abcdefgh-20260101-00001", GN_FOLDER_MODE_PRIVATE, DAY_NS);
}

TEST(a_winner_that_inherits_an_unscanned_chmod_is_private_everywhere)
{
    put(a, "x", "1");
    settle();
    mv(a, "x", "x.conflict-abcdefgh-20260101-00001");
    settle();
    set_trap((struct trap){a, "stat", "x", GN_OK, make_copy_private});
    put(b, "x", "2");
    settle();
    EXPECT_EVERYWHERE("x=2 x~=1");
    assert_int_equal(inode_at(b, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(an_edit_that_arrives_after_the_removal_of_a_private_version_stays_private)
{
    put(a, "x", "1");
    put(a, "y", "1");
    settle();
    b->partition = 1;
    put(b, "x", "2");
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    set_attributes(a, "y", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle();
    rm(a, "x");
    rm(a, "y");
    settle();
    put(a, "y", "new");
    b->partition = 0;
    settle();
    EXPECT_EVERYWHERE("x=2 y=new");
    assert_int_equal(inode_at(c, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_int_equal(inode_at(c, "y").stat.mode, 0);
}

TEST(a_new_date_for_another_users_file_blocks_nothing_and_is_not_undone)
{
    put(a, "x", "1");
    settle();
    set_trap((struct trap){b, "set_attributes", "x", GN_E_PERMISSION, NULL});
    set_attributes(a, "x", 0, DAY_NS);
    settle();
    restart(b);
    settle();
    EXPECT_STATE(b, "synced");
    assert_int_equal(inode_at(c, "x").stat.mtime_ns, DAY_NS);
}

TEST(a_file_that_is_renamed_back_replaces_an_unavailable_version_during_its_download)
{
    put(a, "x", "1");
    settle();
    put(a, "x", "2");
    gn_fswarm_run(&swarm, GN_SECONDS(1), 0);
    gn_fswarm_sync(a, b);
    gn_fmember_stop(a);
    b->holds_fetches = true;
    mv(b, "x", "y");
    run(GN_SECONDS(3));
    mv(b, "y", "x");
    run(GN_SECONDS(3));
    b->holds_fetches = false;
    run(GN_SECONDS(1));
    EXPECT_TREE(c, "x=1");
    assert_string_equal(problems(b), "");
}

static const struct CMUnitTest tests[] = {
    CASE(a_file_that_is_renamed_back_replaces_an_unavailable_version_during_its_download),
    CASE(a_new_date_for_another_users_file_blocks_nothing_and_is_not_undone),
    CASE(unavailable_content_leaves_the_old_file_and_names_the_author),
    CASE(a_fetch_that_fails_just_after_a_sync_is_soon_repeated),
    CASE(names_that_differ_in_case_block_one_path_and_renames_of_case_work),
    CASE(an_impossible_name_is_blocked_locally_and_never_removed),
    CASE(special_files_mounts_and_reserved_names_are_listed_and_not_synced),
    CASE(times_of_1970_or_the_future_are_copied_and_decide_nothing),
    CASE(a_parent_that_becomes_a_symbolic_link_is_never_followed),
    CASE(a_disk_without_modes_and_times_echoes_no_change),
    CASE(the_mount_options_of_a_disk_without_modes_change_no_mode),
    CASE(a_chmod_that_fails_is_reported_and_a_reader_keeps_its_private_files),
    CASE(the_winner_of_a_conflict_with_a_private_version_is_private_everywhere),
    CASE(a_winner_that_inherits_an_unscanned_chmod_is_private_everywhere),
    CASE(an_edit_that_arrives_after_the_removal_of_a_private_version_stays_private),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
