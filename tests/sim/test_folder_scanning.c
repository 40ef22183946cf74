/* tests/sim/test_folder_scanning.c - synced folders on model disks: edits that are hard to see, and damaged files. */
#include "tests/support/folder/situation.h"

TEST(an_edit_that_keeps_size_and_mtime_is_found)
{
    put(a, "x", "1");
    settle();
    gn_fmember_stop(a);
    gn_fdisk_write_inode(&a->disk, inode_at(a, "x").stat.inode, "2", GN_FDISK_KEEP_MTIME);
    gn_fmember_start(a);
    settle();
    EXPECT_EVERYWHERE("x=2");
    gn_fdisk_write_inode(&a->disk, inode_at(a, "x").stat.inode, "3", GN_FDISK_KEEP_MTIME | GN_FDISK_KEEP_CTIME);
    settle();
    EXPECT_EVERYWHERE("x=3");
}

TEST(a_file_that_is_being_written_is_busy_and_is_not_sent)
{
    put(a, "y", "1");
    for (unsigned i = 0; i < 50U; i++) {
        put(a, "x", i % 2U ? "odd" : "even");
        gn_folder_engine_rescan(a->engine);
        run(GN_MS(100));
    }
    assert_string_equal(problems(a), "x:busy");
    EXPECT_TREE(b, "y=1");
    set_trap((struct trap){a, "hash", "x", GN_OK, edit_x});
    settle();
    EXPECT_EVERYWHERE("x=9 y=1");
    assert_int_equal(status(b).trash_files, 0);
}

TEST(without_watches_the_folder_is_scanned_every_minute)
{
    set_trap((struct trap){a, "watch", NULL, GN_E_NO_SPACE, NULL});
    restart(a);
    settle();
    put(a, "x", "1");
    run(GN_MINUTES(1));
    assert_true(status(a).polling);
    EXPECT_EVERYWHERE("x=1");
}

TEST(damage_that_a_transfer_reveals_is_repaired_and_never_published)
{
    gn_fmember_stop(c);
    put(a, "x", "good");
    settle();
    const uint64_t published = swarm.published;
    gn_fdisk_damage(&a->disk, "x");
    gn_fmember_start(c);
    settle();
    EXPECT_EVERYWHERE("x=good");
    assert_string_equal(problems(a), "x:repaired");
    assert_int_equal(status(a).trash_files, 1);
    swarm.now += GN_MINUTES(31U * 24U * 60U);
    settle();
    assert_int_equal(swarm.published, published);
    assert_string_equal(problems(a), "");
}

TEST(a_damaged_file_stays_until_a_good_copy_is_reachable_even_if_it_is_renamed)
{
    put(a, "x", "good");
    put(a, "y", "fine");
    settle();
    a->partition = 1;
    gn_fdisk_damage(&a->disk, "x");
    gn_folder_engine_check(a->engine);
    settle();
    assert_true(status(a).check.state == GN_FOLDER_CHECK_DONE && status(a).check.files == 2 &&
                status(a).check.damaged == 1);
    assert_string_equal(problems(a), "x:damaged x:unavailable@a");
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, inode_at(a, "x").stat.mtime_ns);
    restart(a);
    settle();
    mv(a, "x", "z");
    settle();
    EXPECT_TREE(a, "y=fine z=#ood");
    a->partition = 0;
    run(GN_MINUTES(2));
    EXPECT_EVERYWHERE("y=fine z=good");
}

TEST(read_errors_that_pass_leave_the_only_copy_intact)
{
    a->partition = 1;
    put(a, "x", "good");
    settle();
    set_trap((struct trap){a, "hash", "x", GN_E_IO, NULL});
    gn_folder_engine_check(a->engine);
    settle();
    assert_int_equal(status(a).damaged, 1);
    a->hook.fn = NULL;
    a->partition = 0;
    run(GN_MINUTES(3));
    EXPECT_EVERYWHERE("x=good");
}

TEST(changes_of_other_members_do_not_turn_damage_into_an_edit)
{
    put(a, "chmod", "one");
    put(a, "moved", "two");
    settle();
    gn_fdisk_damage(&b->disk, "chmod");
    gn_fdisk_damage(&b->disk, "moved");
    set_attributes(a, "chmod", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    mv(a, "moved", "new");
    set_attributes(a, "new", GN_FOLDER_MODE_EXEC, DAY_NS);
    settle();
    EXPECT_EVERYWHERE("chmod=one new=two");
}

TEST(bytes_that_may_be_damage_or_an_edit_are_kept_beside_the_good_version)
{
    char copy[GN_FOLDER_PATH_MAX] = "";
    put(a, "chmod", "one");
    put(a, "chown", "two");
    put(a, "moved", "six");
    settle();
    gn_fmember_stop(a);
    gn_fdisk_damage(&a->disk, "chmod");
    gn_fdisk_damage(&a->disk, "moved");
    set_attributes(a, "chmod", GN_FOLDER_MODE_PRIVATE, inode_at(a, "chmod").stat.mtime_ns);
    mv(a, "moved", "new");
    a->partition = 1;
    gn_fmember_start(a);
    settle();
    gn_fdisk_damage(&a->disk, "chown");
    set_attributes(a, "chown", 0, inode_at(a, "chown").stat.mtime_ns);
    settle();
    restart(a);
    settle();
    assert_non_null(strstr(problems(a), "chmod:doubtful chown:doubtful new:doubtful"));
    a->partition = 0;
    run(GN_MINUTES(2));
    EXPECT_EVERYWHERE("chmod=one chmod~=#ne chown=two chown~=#wo new=six new~=#ix");
    assert_int_equal(inode_at(b, "chmod").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_non_null(strstr(problems(a), ":kept_both"));
    gn_fdisk_walk(&a->disk, "", false, find_conflict, copy);
    rm(b, copy);
    settle();
    assert_int_equal(status(a).problems, 2);
}

TEST(a_write_after_a_rename_or_a_reused_inode_is_not_taken_for_damage)
{
    a->disk.quirks.reuses_inodes = true;
    put(a, "x", "1");
    settle();
    const struct gn_folder_stat old = inode_at(a, "x").stat;
    mv(a, "x", "y");
    gn_fdisk_write_inode(&a->disk, old.inode, "2", GN_FDISK_KEEP_MTIME);
    settle();
    EXPECT_EVERYWHERE("y=2");
    gn_fmember_stop(a);
    rm(a, "y");
    put(a, "z", "3");
    set_attributes(a, "z", 0, old.mtime_ns);
    assert_int_equal(inode_at(a, "z").stat.inode, old.inode);
    gn_fmember_start(a);
    settle();
    EXPECT_EVERYWHERE("z=3");
}

static const struct CMUnitTest tests[] = {
    CASE(an_edit_that_keeps_size_and_mtime_is_found),
    CASE(a_file_that_is_being_written_is_busy_and_is_not_sent),
    CASE(without_watches_the_folder_is_scanned_every_minute),
    CASE(damage_that_a_transfer_reveals_is_repaired_and_never_published),
    CASE(a_damaged_file_stays_until_a_good_copy_is_reachable_even_if_it_is_renamed),
    CASE(read_errors_that_pass_leave_the_only_copy_intact),
    CASE(changes_of_other_members_do_not_turn_damage_into_an_edit),
    CASE(bytes_that_may_be_damage_or_an_edit_are_kept_beside_the_good_version),
    CASE(a_write_after_a_rename_or_a_reused_inode_is_not_taken_for_damage),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
