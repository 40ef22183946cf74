/* tests/sim/test_folder_staging.c - synced folders on model disks: files that change during their transfer. */
#include "tests/support/folder/situation.h"

static void grow_log(unsigned length, gn_time_us pause)
{
    char text[GN_FDISK_DATA_MAX + 1U] = "";
    put(a, "log", memset(text, 'x', length));
    run(pause);
}

TEST(a_path_has_one_staging_file_until_it_is_deleted)
{
    b->holds_fetches = true;
    put(a, "other", "waits");
    for (unsigned length = 9; length > 0; length--) {
        grow_log(length, GN_SECONDS(1));
        assert_int_equal(gn_fmember_staged(b), 2);
    }
    rm(a, "log");
    run(GN_SECONDS(70));
    assert_int_equal(gn_fmember_staged(b), 1);
}

static void hold_fetches(struct gn_fmember *m)
{
    m->holds_fetches = true;
}

TEST(a_file_arrives_although_it_grows_during_every_download)
{
    gn_fmember_stop(c);
    b->holds_fetches = true;
    grow_log(1, GN_SECONDS(1));
    for (unsigned length = 1; length < 9U; length += 2U) {
        grow_log(length + 1U, GN_SECONDS(1));
        grow_log(length + 2U, GN_SECONDS(1));
        b->holds_fetches = false;
        set_trap((struct trap){b, "write", GN_FOLDER_TMP_DIR, GN_OK, hold_fetches});
        run(GN_SECONDS(1));
        assert_int_equal(inode_at(b, "log").stat.size, length);
    }
    b->holds_fetches = false;
    gn_fmember_start(c);
    settle();
    EXPECT_EVERYWHERE("log=xxxxxxxxx");
}

TEST(a_file_that_grows_without_a_pause_is_sent_every_ten_seconds)
{
    for (unsigned length = 1; length <= 120U; length++)
        grow_log(length, GN_MS(200));
    assert_in_range(inode_at(b, "log").stat.size, 100, 110);
    assert_int_equal(b->fetched, 2);
    settle();
    expect_equal();
}

TEST(a_rotated_log_keeps_its_download)
{
    b->holds_fetches = true;
    put(a, "log", "first");
    settle();
    mv(a, "log", "log.1");
    put(a, "log", "next");
    settle();
    b->holds_fetches = false;
    settle();
    EXPECT_EVERYWHERE("log=next log.1=first");
    assert_int_equal(b->fetched, 2);
}

TEST(a_growing_file_that_is_not_text_awaits_a_pause)
{
    char bytes[GN_FDISK_DATA_MAX + 1U] = "";
    for (unsigned length = 1; length <= 120U; length++) {
        put(a, "film", memset(bytes, 1, length));
        run(GN_MS(200));
    }
    assert_false(has(b, "film"));
    settle();
    assert_int_equal(inode_at(b, "film").stat.size, 120);
}

static void note_inode(void *number, const char *path, const struct gn_fdisk_inode *inode)
{
    (void)path;
    *(uint64_t *)number = inode->stat.inode;
}

TEST(an_interrupted_download_follows_a_rename)
{
    uint64_t staged = 0;
    gn_fmember_stop(c);
    b->holds_fetches = true;
    put(a, "dir/film", "film");
    settle();
    gn_fdisk_walk(&b->disk, GN_FOLDER_TMP_DIR, true, note_inode, &staged);
    mv(a, "dir", "moved");
    b->holds_fetches = false;
    settle();
    assert_int_equal(inode_at(b, "moved/film").stat.inode, staged);
    assert_int_equal(gn_fmember_staged(b), 0);
}

static const struct CMUnitTest tests[] = {
    CASE(a_growing_file_that_is_not_text_awaits_a_pause),
    CASE(an_interrupted_download_follows_a_rename),
    CASE(a_path_has_one_staging_file_until_it_is_deleted),
    CASE(a_file_arrives_although_it_grows_during_every_download),
    CASE(a_file_that_grows_without_a_pause_is_sent_every_ten_seconds),
    CASE(a_rotated_log_keeps_its_download),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
