/* tests/sim/test_folder_protection.c - synced folders on model disks: paths that only their owner and group can read.
 */
#include "tests/support/folder/situation.h"

#define PROTECTED GN_FOLDER_MODE_PROTECTED
#define EXPECT_MODE(m, path, bits) assert_int_equal(inode_at(m, path).stat.mode, bits)

static void change_mode(struct gn_fmember *m, const char *path, uint8_t mode)
{
    set_attributes(m, path, mode, inode_at(m, path).stat.mtime_ns);
}

static uint64_t stored_format(const struct gn_fmember *m)
{
    struct gn_slice value;
    assert_true(gn_fdb_get(&m->db, gn_slice_of("", 1), &value));
    return gn_load_u64(value.data);
}

TEST(every_change_of_protection_arrives_and_only_protection_needs_format_4)
{
    const uint8_t modes[] = {GN_FOLDER_MODE_PRIVATE, PROTECTED, 0, PROTECTED, GN_FOLDER_MODE_PRIVATE, 0};
    put(a, "d/x", "1");
    settle();
    for (size_t i = 0; i < GN_ARRAY_LEN(modes); i++) {
        change_mode(i % 2U ? a : b, "d", modes[i]);
        change_mode(i % 2U ? a : b, "d/x", modes[i]);
        settle();
        EXPECT_EVERYWHERE("d/ d/x=1");
        EXPECT_MODE(c, "d", modes[i]);
        EXPECT_MODE(c, "d/x", modes[i]);
        assert_true(stored_format(a) == (i == 0 ? 3U : 4U) && stored_format(c) == stored_format(a));
    }
}

TEST(a_moved_file_loses_its_protection_only_through_a_chmod)
{
    put(a, "x", "1");
    put(a, "y", "2");
    change_mode(a, "x", PROTECTED);
    change_mode(a, "y", PROTECTED);
    settle();
    mv(a, "x", "x2");
    mv(a, "y", "y2");
    change_mode(a, "y2", 0);
    settle();
    EXPECT_EVERYWHERE("x2=1 y2=2");
    EXPECT_MODE(b, "x2", PROTECTED);
    EXPECT_MODE(b, "y2", 0);
}

TEST(a_replacement_with_the_default_mode_exposes_no_other_copy)
{
    put(a, "x", "1");
    change_mode(a, "x", PROTECTED);
    settle();
    put(b, "new", "2");
    rm(b, "x");
    mv(b, "new", "x");
    settle();
    EXPECT_TREE(a, "x=2");
    EXPECT_MODE(a, "x", PROTECTED);
    EXPECT_MODE(c, "x", PROTECTED);
}

TEST(a_restored_file_returns_into_a_protected_directory)
{
    put(a, "d/x", "1");
    change_mode(a, "d", PROTECTED);
    settle();
    rm(a, "d");
    settle();
    restart(b);
    settle();
    uint64_t count = 0;
    assert_int_equal(gn_fmember_restore(b, "d", &count), GN_OK);
    settle();
    EXPECT_EVERYWHERE("d/ d/x=1");
    EXPECT_MODE(a, "d", PROTECTED);
}

/* The meta record of 0.9.0 lacks the last field, and its fingerprints lack the bit. */
static void stop_as_release_0_9_with_protected_paths(struct gn_fmember *m, const char *const *paths, size_t len)
{
    uint8_t meta[offsetof(struct gn_folder_meta, knows_protection)];
    struct gn_slice value;
    gn_fmember_stop(m);
    assert_true(gn_fdb_get(&m->db, gn_slice_of("", 1), &value));
    memcpy(meta, value.data, sizeof meta);
    gn_fdb_put(&m->db, gn_slice_of("", 1), gn_slice_of(meta, sizeof meta));
    gn_fdb_settle(&m->db, SIZE_MAX);
    for (size_t i = 0; i < len; i++)
        gn_fdisk_show_mode(&m->disk, paths[i], PROTECTED);
}

TEST(an_upgrade_publishes_nothing_and_opens_nothing)
{
    const char *const paths[] = {"d", "d/edited", "d/moved", "d/script", "d/later"};
    for (size_t i = 1; i < GN_ARRAY_LEN(paths); i++)
        put(a, paths[i], paths[i] + 2);
    settle();
    stop_as_release_0_9_with_protected_paths(a, paths, GN_ARRAY_LEN(paths));
    put(b, "d/edited", "new");
    mv(b, "d/moved", "moved");
    change_mode(b, "d/script", GN_FOLDER_MODE_EXEC);
    settle();
    gn_fmember_start(a);
    settle();
    restart(a);
    settle();
    EXPECT_TREE(a, "d/ d/edited=new d/later=later d/script=script moved=moved");
    EXPECT_MODE(a, "d", PROTECTED);
    EXPECT_MODE(a, "d/edited", PROTECTED);
    EXPECT_MODE(a, "moved", PROTECTED);
    EXPECT_MODE(a, "d/script", PROTECTED | GN_FOLDER_MODE_EXEC);
    assert_int_equal(stored_format(b), 3);
    gn_fdisk_write_inode(&a->disk, inode_at(a, "d/later").stat.inode, "edit", 0);
    settle();
    EXPECT_MODE(b, "d/later", PROTECTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(every_change_of_protection_arrives_and_only_protection_needs_format_4),
        CASE(a_moved_file_loses_its_protection_only_through_a_chmod),
        CASE(a_replacement_with_the_default_mode_exposes_no_other_copy),
        CASE(a_restored_file_returns_into_a_protected_directory),
        CASE(an_upgrade_publishes_nothing_and_opens_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
