/* tests/sim/test_folder_trash.c - synced folders on model disks: the trash. */
#include "tests/support/folder/situation.h"

static void pass_days(unsigned days)
{
    swarm.now += GN_MINUTES(24U * 60U) * days;
    settle();
}

TEST(writes_into_a_displaced_file_return_as_a_copy)
{
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    const uint64_t x = inode_at(b, "x").stat.inode, y = inode_at(b, "y").stat.inode;
    put(a, "x", "3");
    put(a, "y", "4");
    settle();
    gn_fdisk_write_inode(&b->disk, x, "5", 0);
    gn_fdisk_write_inode(&b->disk, y, "6", GN_FDISK_KEEP_MTIME | GN_FDISK_KEEP_CTIME);
    settle();
    EXPECT_EVERYWHERE("x=3 x~=5 y=4");
    pass_days(31);
    EXPECT_EVERYWHERE("x=3 x~=5 y=4 y~=6");
}

TEST(the_trash_keeps_files_for_30_days_or_for_one_day_when_it_is_full)
{
    swarm.trash_bytes_max = 3;
    restart(b);
    put(a, "x", "11");
    put(a, "y", "22");
    settle();
    rm(a, "x");
    rm(a, "y");
    run(GN_MINUTES(180));
    assert_int_equal(status(b).trash_bytes, 4);
    pass_days(1);
    assert_int_equal(status(b).trash_bytes, 2);
    pass_days(28);
    assert_int_equal(status(c).trash_files, 2);
    pass_days(1);
    assert_int_equal(status(b).trash_files + status(c).trash_files, 0);
}

TEST(a_start_with_a_wrong_clock_does_not_age_the_trash)
{
    put(a, "x", "1");
    settle();
    rm(a, "x");
    settle();
    for (unsigned i = 0; i < 4U; i++) {
        b->disk.clock_offset_ns = i == 0 ? 60 * DAY_NS : i == 2 ? -9000 * DAY_NS : 0;
        restart(b);
        run(GN_MINUTES(120));
    }
    assert_int_equal(status(b).trash_files, 1);
    pass_days(30);
    assert_int_equal(status(b).trash_files, 0);
}

TEST(frequent_versions_are_thinned_out_but_the_first_and_the_last_stay)
{
    char text[8];
    for (unsigned i = 0; i <= 60U; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        put(a, "x", text);
        run(GN_SECONDS(1));
    }
    settle();
    assert_in_range(status(b).trash_files, 33, 34);
    assert_true(trash_has(b, "0") && trash_has(b, "59") && !trash_has(b, "1"));
}

TEST(the_last_own_version_is_not_thinned_out)
{
    char text[8];
    for (unsigned i = 0; i <= 60U; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        put(i == 3U || i == 6U ? b : a, "x", text);
        run(GN_SECONDS(3));
    }
    settle();
    assert_true(trash_has(b, "6") && !trash_has(b, "3") && !trash_has(b, "7"));
}

TEST(the_ignore_rules_of_a_revoked_member_end_with_their_undoing)
{
    a->partition = 1;
    put(c, ".ghostnetignore", "*.txt\n");
    settle();
    gn_fswarm_revoke(c);
    a->partition = 0;
    settle();
    put(a, "x.txt", "1");
    settle();
    assert_int_equal(status(b).files, 2);
}

TEST(a_nearly_full_disk_loses_old_versions_before_deleted_files)
{
    put(a, "deleted", "0123456789");
    put(a, "edited", "abcdefghij");
    settle();
    rm(a, "deleted");
    put(a, "edited", "ABCDEFGHIJ");
    settle();
    b->disk.quirks.capacity = 31;
    run(GN_MINUTES(11));
    assert_true(trash_has(b, "0123456789") && !trash_has(b, "abcdefghij"));
    b->disk.quirks.capacity = 20;
    run(GN_MINUTES(11));
    assert_true(trash_has(b, "0123456789"));
    pass_days(1);
    assert_int_equal(status(b).trash_files, 0);
}

TEST(deleted_and_replaced_files_can_be_restored)
{
    uint64_t count = 0;
    put(a, "d/e/x", "1");
    put(a, "y", "2");
    settle();
    put(a, "d/e/x", "3");
    put(a, "y", "4");
    set_attributes(a, "d", GN_FOLDER_MODE_PRIVATE, 0);
    settle();
    rm(a, "d");
    settle();
    assert_int_equal(gn_fmember_restore(b, "nothing", &count), GN_E_NOT_FOUND);
    assert_int_equal(gn_fmember_restore(b, "", &count), GN_OK);
    assert_int_equal(count, 1);
    assert_int_equal(gn_fmember_restore(b, "y", &count), GN_OK);
    settle();
    EXPECT_EVERYWHERE("d/ d/e/ d/e/x=3 y=4 y~=2");
    assert_int_equal(status(a).conflicts, 0);
    assert_true(inode_at(a, "d").stat.mode == GN_FOLDER_MODE_PRIVATE && inode_at(a, "d/e").stat.mode == 0);
}

TEST(the_trash_of_format_1_is_not_thinned_out)
{
    char text[8];
    for (unsigned i = 0; i <= 60U; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        put(a, "x", text);
        run(GN_SECONDS(1));
        if (i == 10U)
            convert_to_format(b, 1);
    }
    settle();
    assert_true(trash_has(b, "1") && trash_has(b, "8") && !trash_has(b, "15"));
}

static const struct CMUnitTest tests[] = {
    CASE(writes_into_a_displaced_file_return_as_a_copy),
    CASE(the_trash_keeps_files_for_30_days_or_for_one_day_when_it_is_full),
    CASE(a_start_with_a_wrong_clock_does_not_age_the_trash),
    CASE(frequent_versions_are_thinned_out_but_the_first_and_the_last_stay),
    CASE(the_last_own_version_is_not_thinned_out),
    CASE(the_ignore_rules_of_a_revoked_member_end_with_their_undoing),
    CASE(a_nearly_full_disk_loses_old_versions_before_deleted_files),
    CASE(deleted_and_replaced_files_can_be_restored),
    CASE(the_trash_of_format_1_is_not_thinned_out),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
