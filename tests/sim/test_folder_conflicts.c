/* tests/sim/test_folder_conflicts.c - synced folders on model disks: concurrent changes and open files. */
#include "tests/support/folder/situation.h"

TEST(an_open_file_is_replaced_or_removed_only_after_it_is_closed)
{
    put(a, "x", "first");
    settle();
    a->disk.open_inode = inode_at(a, "x").stat.inode;
    put(b, "x", "second");
    settle();
    EXPECT_TREE(a, "x=first");
    assert_string_equal(problems(a), "x:open");
    rm(b, "x");
    settle();
    EXPECT_TREE(a, "x=first");
    EXPECT_STATE(a, "blocked");
    a->disk.open_inode = 0;
    run(GN_SECONDS(70));
    EXPECT_EVERYWHERE("");
}

TEST(a_write_to_an_open_file_beats_a_waiting_change_from_a_fast_clock)
{
    put(a, "x", "first");
    settle();
    a->disk.open_inode = inode_at(a, "x").stat.inode;
    b->disk.clock_offset_ns += DAY_NS;
    put(b, "x", "remote");
    settle();
    put(a, "x", "local");
    settle();
    EXPECT_EVERYWHERE("x=local x~=remote");
}

TEST(the_newer_edit_keeps_the_name_even_if_the_older_edit_is_published_later)
{
    put(a, "x", "first");
    put(a, "y", "first");
    settle();
    gn_fmember_stop(b);
    put(b, "x", "older");
    for (unsigned i = 0; i < 3; i++) {
        put(a, "y", "older");
        settle();
    }
    put(a, "x", "newer");
    put(b, "y", "newer");
    settle();
    gn_fmember_start(b);
    settle();
    EXPECT_EVERYWHERE("x=newer x~=older y=newer y~=older");
}

TEST(concurrent_edits_are_all_kept_even_in_conflict_copies)
{
    char copy[GN_FOLDER_PATH_MAX] = "";
    put(a, "x.txt", "0");
    settle();
    put(a, "x.txt", "1");
    put(b, "x.txt", "2");
    put(c, "x.txt", "3");
    settle_concurrently();
    expect_texts("1 2 3", 3);
    assert_int_equal(status(a).conflicts, 2);
    gn_fdisk_walk(&a->disk, "", false, find_conflict, copy);
    put(a, copy, "4");
    put(b, copy, "5");
    settle_concurrently();
    expect_texts("4 5", 4);
}

TEST(equal_edits_do_not_conflict_and_the_private_mode_wins)
{
    put(a, "x", "1");
    put(b, "x", "1");
    set_attributes(b, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    put(c, "x", "1");
    settle_concurrently();
    EXPECT_EVERYWHERE("x=1");
    assert_int_equal(inode_at(a, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(an_edit_survives_a_concurrent_deletion_or_rename_at_its_path)
{
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    rm(a, "x");
    mv(a, "y", "z");
    put(b, "x", "3");
    put(b, "y", "4");
    settle_concurrently();
    EXPECT_EVERYWHERE("x=3 y=4 z=2");
}

TEST(a_child_added_to_a_deleted_directory_keeps_only_its_parents)
{
    put(a, "d/e/x", "1");
    put(a, "d/f/y", "2");
    set_attributes(a, "d", GN_FOLDER_MODE_PRIVATE, 0);
    settle();
    rm(a, "d");
    put(b, "d/e/new", "3");
    settle_concurrently();
    EXPECT_EVERYWHERE("d/ d/e/ d/e/new=3");
    assert_int_equal(inode_at(a, "d").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(a_directory_keeps_the_name_and_a_concurrent_file_becomes_a_copy)
{
    put(a, "x", "1");
    put(b, "x/y", "2");
    settle_concurrently();
    EXPECT_EVERYWHERE("x/ x/y=2 x~=1");
}

TEST(an_edit_just_before_a_replacement_or_removal_survives)
{
    put(a, "x", "1");
    settle();
    set_trap((struct trap){b, "exchange", "x", GN_OK, edit_x});
    put(a, "x", "2");
    settle();
    EXPECT_EVERYWHERE("x=2 x~=9");
    set_trap((struct trap){b, "rename", "x", GN_OK, edit_x});
    rm(a, "x");
    settle();
    EXPECT_EVERYWHERE("x=9 x~=9");
}

TEST(a_member_that_returns_after_a_year_applies_deletions_and_keeps_its_edits)
{
    swarm.compact_after = 1;
    restart(a);
    put(a, "deleted", "1");
    put(a, "edited", "2");
    settle();
    gn_fmember_stop(c);
    rm(a, "deleted");
    rm(a, "edited");
    put(c, "edited", "3");
    settle();
    swarm.now += GN_MINUTES(365U * 24U * 60U);
    settle();
    assert_true(swarm.retracted > 0);
    gn_fmember_start(c);
    settle();
    EXPECT_EVERYWHERE("edited=3");
}

TEST(too_many_concurrent_records_are_reported_until_the_path_is_saved)
{
    struct gn_folder_store store = {.db = gn_fdb_interface(&a->db)};
    struct gn_folder_index index = {.store = &store};
    struct gn_folder_row row = {.path = "x"};
    gn_folder_store_begin(&store);
    for (uint64_t actor = 1; actor <= GN_FOLDER_ROW_RECORDS_MAX + 1U; actor++) {
        assert_int_equal(gn_folder_store_count(&store, GN_FOLDER_T_OVERFULL), 0);
        gn_folder_index_add(&index, &row,
                            &(struct gn_folder_record){.content.kind = GN_FOLDER_FILE, .stamp = {actor, 1}});
    }
    assert_true(gn_folder_store_end(&store));
    restart(a);
    settle();
    assert_string_equal(problems(a), "x:overfull");
    put(a, "x", "1");
    settle();
    assert_string_equal(problems(a), "");
}

TEST(a_new_date_loses_against_new_content_even_with_an_old_or_repeated_date)
{
    put(a, "x", "old");
    put(a, "y", "old");
    settle();
    b->partition = 1;
    put(a, "x", "work");
    set_attributes(a, "x", 0, 0);
    put(a, "y", "work");
    settle();
    put(a, "y", "work");
    settle();
    put(b, "x", "old");
    put(b, "y", "old");
    settle_concurrently();
    EXPECT_EVERYWHERE("x=work x~=old y=work y~=old");
}

TEST(an_old_private_conflict_copy_does_not_make_a_new_file_private)
{
    put(a, "x", "1");
    put(b, "x", "2");
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle_concurrently();
    rm(a, "x");
    settle();
    put(a, "x", "3");
    settle();
    expect_equal();
    assert_int_equal(inode_at(a, "x").stat.mode, 0);
}

static const struct CMUnitTest tests[] = {
    CASE(an_old_private_conflict_copy_does_not_make_a_new_file_private),
    CASE(a_new_date_loses_against_new_content_even_with_an_old_or_repeated_date),
    CASE(an_open_file_is_replaced_or_removed_only_after_it_is_closed),
    CASE(a_write_to_an_open_file_beats_a_waiting_change_from_a_fast_clock),
    CASE(the_newer_edit_keeps_the_name_even_if_the_older_edit_is_published_later),
    CASE(concurrent_edits_are_all_kept_even_in_conflict_copies),
    CASE(equal_edits_do_not_conflict_and_the_private_mode_wins),
    CASE(an_edit_survives_a_concurrent_deletion_or_rename_at_its_path),
    CASE(a_child_added_to_a_deleted_directory_keeps_only_its_parents),
    CASE(a_directory_keeps_the_name_and_a_concurrent_file_becomes_a_copy),
    CASE(an_edit_just_before_a_replacement_or_removal_survives),
    CASE(a_member_that_returns_after_a_year_applies_deletions_and_keeps_its_edits),
    CASE(too_many_concurrent_records_are_reported_until_the_path_is_saved),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
