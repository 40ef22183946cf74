/* tests/sim/test_folder_removals.c - synced folders on model disks: removals wait for related downloads. */
#include "overlay/folder/scan/deletions.h"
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

/* Member b learns of a file, but cannot download it. The next change is published `seconds` later. */
static void start_upload(const char *path, unsigned seconds)
{
    settle();
    b->holds_fetches = c->holds_fetches = true;
    put(a, path, path);
    run(GN_SECONDS(seconds));
}

/* Makes member b ignore a path, which ends only that download. */
static void end_download(const char *path)
{
    put(b, GN_FOLDER_LOCAL_IGNORE, path);
    settle();
}

TEST(a_removal_waits_for_a_distant_download_only_within_12_seconds)
{
    put(a, "Photos/early", "e");
    put(a, "Photos/late", "l");
    start_upload("Videos/party", 12);
    rm(a, "Photos/early");
    run(GN_SECONDS(1));
    rm(a, "Photos/late");
    settle();
    EXPECT_TREE(b, "Photos/ Photos/early=e Videos/");
    restart(b);
    settle();
    assert_string_equal(problems(b), "Photos/early:leaving");
}

TEST(a_rotated_backup_stays_until_its_successor_arrives)
{
    put(a, "Backups/mon", "1");
    put(a, "Backups/sun/db", "2");
    put(a, "Backups/sat/db/x", "3");
    start_upload("Backups/tue", 60);
    rm(a, "Backups/mon");
    rm(a, "Backups/sun/db");
    rm(a, "Backups/sat/db/x");
    settle();
    EXPECT_TREE(b, "Backups/ Backups/mon=1 Backups/sat/ Backups/sat/db/ Backups/sun/ Backups/sun/db=2");
}

TEST(pruned_objects_and_their_directory_wait_for_their_pack_but_not_for_a_video)
{
    put(a, "git/objects/ab/cd", "o");
    put(a, "git/rebase/todo/x", "t");
    start_upload("Videos/party", 60);
    start_upload("git/objects/pack/p", 60);
    rm(a, "git/objects/ab");
    rm(a, "git/rebase");
    settle();
    assert_false(has(b, "git/rebase"));
    assert_true(has(b, "git/objects/ab/cd"));
    assert_int_equal(status(b).problems, 2);
    end_download("pack");
    EXPECT_TREE(b, "Videos/ git/ git/objects/ git/objects/pack/");
    assert_int_equal(status(b).problems, 0);
}

TEST(a_removal_waits_for_all_related_downloads_but_for_no_later_download)
{
    put(a, "d/old", "o");
    start_upload("Videos/party", 60);
    start_upload("d/first", 60);
    start_upload("e/second", 5);
    rm(a, "d/old");
    start_upload("d/later", 5);
    end_download("second");
    assert_true(has(b, "d/old"));
    end_download("second\nfirst");
    assert_false(has(b, "d/old"));
}

TEST(changes_that_arrive_together_keep_their_times)
{
    put(a, "app/ref", "r");
    put(a, "app/loose", "l");
    put(a, "project/x", "x");
    start_upload("Videos/party", 60);
    gn_fmember_stop(b);
    rm(a, "app/ref");
    run(GN_SECONDS(60));
    rm(a, "project/x");
    run(GN_SECONDS(5));
    put(a, "Archive/project", "p");
    settle();
    gn_fmember_start(b);
    settle();
    assert_string_equal(problems(b), "project/x:leaving");
    assert_false(has(b, "app/ref"));
}

TEST(only_an_empty_lock_file_never_waits)
{
    put(a, "index.lock", "");
    put(a, "Cargo.lock", "c");
    put(a, "init.py", "");
    assert_int_equal(ops(a).make_dir(&a->disk, "dir", 0), GN_OK);
    start_upload("pack", 0);
    rm(a, "index.lock");
    rm(a, "Cargo.lock");
    rm(a, "init.py");
    rm(a, "dir");
    settle();
    assert_true(has(b, "dir") && has(b, "Cargo.lock") && has(b, "init.py"));
    assert_false(has(b, "index.lock"));
}

TEST(a_file_replaces_a_directory_in_which_only_a_deep_entry_waits)
{
    put(a, "d/e/f/old", "o");
    start_upload("Videos/party", 5);
    rm(a, "d/e/f/old");
    run(GN_SECONDS(60));
    rm(a, "d");
    settle();
    assert_true(has(b, "d/e/f/old"));
    put(a, "d", "");
    settle();
    EXPECT_TREE(b, "Videos/ d=");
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

TEST(a_lost_version_does_not_hold_back_the_member_that_publishes_it_again)
{
    put(a, "x", "x");
    settle();
    a->holds_fetches = b->holds_fetches = true;
    put(c, "video", "video");
    settle();
    gn_fmember_stop(c);
    gn_fmember_stop(b);
    a->holds_fetches = b->holds_fetches = false;
    gn_fmember_replace_folder(a, 1);
    settle();
    b->space.len = 0; /* Without `is_successor`, the member gives up no version, as in 0.5.0. */
    b->takeovers = 1;
    gn_fmember_start(b);
    settle();
    rm(b, "x");
    settle();
    assert_string_equal(problems(a), "video:unavailable@c");
    EXPECT_TREE(a, "");
}

TEST(a_takeover_keeps_the_files_whose_replacement_is_lost)
{
    put(c, "d/loose", "1");
    put(c, "deleted", "x");
    put(c, "old/moved", "m");
    settle();
    gn_fmember_stop(b);
    rm(c, "deleted");
    settle();
    a->holds_fetches = true;
    put(c, "pack", "12");
    rm(c, "d");
    mv(c, "old/moved", "moved");
    rm(c, "old");
    settle();
    gn_fmember_stop(c);
    a->holds_fetches = false;
    gn_fmember_replace_folder(a, 1);
    settle();
    gn_fmember_replace_folder(b, 1);
    wipe(c);
    gn_fmember_replace_folder(c, 1);
    settle();
    EXPECT_EVERYWHERE("d/ d/loose=1 moved=m");
    assert_true(status(a).cancelled_removals == 1 && status(b).cancelled_removals == 0);
    assert_int_equal(status(a).problems + status(b).problems, 0);
}

TEST(deleting_the_waiting_files_is_not_a_mass_deletion)
{
    put_many(a, "d", GN_FOLDER_HOLD_FILES + 1U);
    start_packing();
    uint64_t count = 0;
    rm(a, "d");
    settle();
    run(GN_SECONDS(60));
    assert_int_equal(gn_fmember_confirm(a, &count), GN_OK);
    settle();
    assert_true(has(b, "d/0/0"));
    rm(b, "d");
    settle();
    assert_int_equal(status(b).held, 0);
    assert_string_equal(problems(b), "loose:leaving");
}

TEST(a_directory_that_moves_during_a_wait_brings_no_file_back)
{
    put(b, GN_FOLDER_LOCAL_IGNORE, "env");
    put(a, "d/kept", "k");
    put(a, "d/old/x", "o");
    start_packing();
    put(b, "d/env", "e");
    rm(a, "d/old");
    settle();
    mv(a, "d", "e");
    settle();
    b->holds_fetches = false;
    settle();
    EXPECT_TREE(b, "e/ e/env=e e/kept=k pack=12");
    assert_true(trash_has(b, "o"));
}

TEST(a_repair_of_either_table_ends_the_wait_and_brings_no_file_back)
{
    struct gn_slice key, value;
    start_packing();
    for (struct gn_fmember *m = b; m <= c; m++) {
        const uint8_t table = m == b ? GN_FOLDER_T_ARRIVALS : GN_FOLDER_T_LEAVING;
        struct gn_folder_key lost = {0};
        gn_fmember_stop(m);
        assert_true(gn_fdb_seek(&m->db, gn_slice_of(&table, 1), &key, &value) && key.data[0] == table);
        gn_folder_key_add(&lost, key.data, key.len);
        gn_fdb_del(&m->db, gn_slice_of(lost.b, lost.len));
        gn_fdb_lose(&m->db, 100000, 1); /* This call only reports the loss. */
        m->holds_fetches = false;
        gn_fmember_start(m);
    }
    settle();
    EXPECT_EVERYWHERE("pack=12");
    assert_int_equal(status(b).problems + status(c).problems, 0);
}

TEST(a_waiting_file_becomes_a_conflict_copy_if_the_whole_database_is_lost)
{
    start_packing();
    gn_fmember_stop(b);
    gn_fdb_lose(&b->db, 0, 1);
    b->holds_fetches = c->holds_fetches = false;
    gn_fmember_start(b);
    settle();
    EXPECT_EVERYWHERE("loose~=1 pack=12");
}

TEST(the_waits_are_stored_in_the_tables_37_and_38_of_format_3)
{
    struct gn_slice key, value, leaving;
    uint8_t next[18] = {37};
    start_packing();
    const uint64_t now_s = (uint64_t)(ops(a).clock_ns(&a->disk) / SECOND_NS);
    assert_true(gn_fdb_get(&b->db, gn_slice_of("", 1), &value));
    assert_int_equal(gn_load_u64(value.data), 3);
    assert_true(gn_fdb_seek(&b->db, gn_slice_of(next, 1), &key, &value));
    assert_true(key.len == 26 && key.data[0] == 37 && key.data[17] == 0 && value.len == sizeof "pack" + 16U);
    assert_string_equal((const char *)value.data, "pack");
    assert_in_range(gn_load_u64(value.data + sizeof "pack"), now_s - 10U, now_s);
    memcpy(next, key.data, 17);
    next[17] = 1;
    assert_true(gn_fdb_seek(&b->db, gn_slice_of(next, sizeof next), &key, &value));
    assert_true(key.len == 26 && key.data[17] == 1 && value.len == sizeof "loose" + 16U);
    assert_memory_equal(key.data, next, 9);
    assert_string_equal((const char *)value.data, "loose");
    assert_memory_equal(value.data + value.len - 8, key.data + 9, 8);
    assert_true(gn_fdb_seek(&b->db, gn_slice_of(&(uint8_t){38}, 1), &key, &leaving));
    assert_true(key.data[0] == 38 && gn_slice_eq(leaving, value));
}

/* Rewrites the entries of the tables 37 and 38 as version 0.6.0 stores them, which is without their times. */
static void erase_times(struct gn_fmember *m)
{
    struct gn_folder_key from = gn_folder_key_table(GN_FOLDER_T_ARRIVALS);
    struct gn_slice key, value;
    while (gn_fdb_seek(&m->db, gn_slice_of(from.b, from.len), &key, &value) && key.data[0] <= GN_FOLDER_T_LEAVING) {
        uint8_t bytes[64];
        const size_t len = strlen((const char *)value.data) + 1U;
        memcpy(bytes, value.data, len);
        memcpy(bytes + len, value.data + value.len - 8U, 8);
        from.len = 0;
        gn_folder_key_add(&from, key.data, key.len);
        gn_fdb_put(&m->db, gn_slice_of(from.b, from.len), gn_slice_of(bytes, len + 8U));
        gn_folder_key_add(&from, "", 1);
    }
    gn_fdb_settle(&m->db, gn_fdb_changes(&m->db));
}

TEST(an_entry_without_a_time_is_related_to_all_changes_of_its_writer)
{
    put(a, "d/before", "1");
    put(a, "e/after", "2");
    start_upload("Videos/party", 5);
    rm(a, "d/before");
    run(GN_SECONDS(60));
    gn_fmember_stop(b);
    erase_times(b);
    gn_fmember_start(b);
    rm(a, "e/after");
    settle();
    EXPECT_TREE(b, "Videos/ d/ d/before=1 e/ e/after=2");
    b->holds_fetches = c->holds_fetches = false;
    settle();
    EXPECT_EVERYWHERE("Videos/ Videos/party=Videos/party d/ e/");
}

static const struct CMUnitTest tests[] = {
    CASE(a_removal_waits_for_a_distant_download_only_within_12_seconds),
    CASE(a_rotated_backup_stays_until_its_successor_arrives),
    CASE(pruned_objects_and_their_directory_wait_for_their_pack_but_not_for_a_video),
    CASE(a_removal_waits_for_all_related_downloads_but_for_no_later_download),
    CASE(changes_that_arrive_together_keep_their_times),
    CASE(only_an_empty_lock_file_never_waits),
    CASE(a_file_replaces_a_directory_in_which_only_a_deep_entry_waits),
    CASE(an_entry_without_a_time_is_related_to_all_changes_of_its_writer),
    CASE(a_lost_version_does_not_hold_back_the_member_that_publishes_it_again),
    CASE(a_takeover_keeps_the_files_whose_replacement_is_lost),
    CASE(deleting_the_waiting_files_is_not_a_mass_deletion),
    CASE(a_directory_that_moves_during_a_wait_brings_no_file_back),
    CASE(a_repair_of_either_table_ends_the_wait_and_brings_no_file_back),
    CASE(a_waiting_file_becomes_a_conflict_copy_if_the_whole_database_is_lost),
    CASE(the_waits_are_stored_in_the_tables_37_and_38_of_format_3),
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
