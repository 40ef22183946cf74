/* tests/sim/test_folder_members.c - synced folders on model disks: read-only and revoked members, and the delivery of
 * changes. */
#include "tests/support/folder/situation.h"

TEST(a_reader_keeps_its_edits_unpublished_and_lists_them)
{
    c->writable = false;
    restart(c);
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    put(c, "x", "3");
    rm(c, "y");
    settle();
    EXPECT_TREE(c, "x=3 y=2");
    assert_string_equal(problems(c), "x:local_change");
    put(a, "x", "4");
    settle();
    EXPECT_TREE(c, "x=4 x~=3 y=2");
    EXPECT_TREE(b, "x=4 y=2");
    EXPECT_STATE(c, "blocked");
}

TEST(a_reader_drops_its_conflict_copy_only_if_a_writer_has_replaced_the_loser)
{
    c->writable = false;
    restart(c);
    settle();
    b->partition = 1;
    put(a, "x", "1");
    put(a, "y", "2");
    for (unsigned i = 0; i < 3; i++) { /* Each edit raises the rank. */
        put(b, "x", i % 2U ? "5" : "3");
        put(b, "y", i % 2U ? "6" : "4");
        settle();
    }
    c->partition = 1;
    rm(a, "x");
    settle();
    EXPECT_TREE(c, "x=3 x~=1 y=4 y~=2");
    a->partition = 1;
    settle();
    EXPECT_EVERYWHERE("x=3 y=4 y~=2");
    assert_string_equal(problems(c), "");
}

TEST(a_reader_reverts_its_changes_into_the_trash)
{
    uint64_t count = 0;
    c->writable = false;
    restart(c);
    put(a, "x", "1");
    settle();
    put(c, "x", "2");
    put(c, "d/e/y", "3");
    settle();
    assert_int_equal(gn_folder_engine_revert(a->engine, swarm.now, "", &count), GN_E_REFUSED);
    assert_int_equal(gn_folder_engine_revert(c->engine, swarm.now, "", &count), GN_OK);
    settle();
    EXPECT_EVERYWHERE("x=1");
    assert_true(count == 4 && trash_has(c, "2") && trash_has(c, "3"));
}

TEST(a_revert_spares_ignored_files_and_replaces_a_file_only_after_its_download)
{
    uint64_t count = 0;
    c->writable = false;
    restart(c);
    put(a, ".ghostnetignore", "*.o");
    put(a, "x", "1");
    settle();
    c->partition = 1;
    put(c, "x", "2");
    put(c, "d/y", "3");
    put(c, "d/y.o", "4");
    settle();
    assert_int_equal(gn_folder_engine_revert(c->engine, swarm.now, "", &count), GN_OK);
    settle();
    EXPECT_TREE(c, ".ghostnetignore=*.o d/ d/y.o=4 x=2");
    assert_string_equal(problems(c), "x:unavailable@a");
    c->partition = 0;
    restart(c);
    run(GN_MINUTES(2));
    EXPECT_TREE(c, ".ghostnetignore=*.o d/ d/y.o=4 x=1");
    EXPECT_STATE(c, "synced");
    assert_true(trash_has(c, "2"));
}

TEST(changes_that_a_revocation_drops_become_conflict_copies)
{
    put(a, "x", "1");
    settle();
    a->partition = 1;
    put(b, "z", "valid");
    settle();
    rm(c, "x");
    put(c, "d/y", "2");
    put(c, "z", "revoked");
    settle();
    gn_fswarm_revoke(c);
    restart(b);
    a->partition = 0;
    settle();
    EXPECT_TREE(a, "d/ d/y~=2 x=1 z=valid z~=revoked");
    EXPECT_TREE(b, "d/ d/y~=2 x=1 z=valid z~=revoked");
}

TEST(a_revocation_makes_no_private_path_readable)
{
    static const char *const paths[] = {"d", "edited", "x"};
    put(a, "d/y", "1");
    put(a, "edited", "1");
    put(a, "x", "1");
    settle();
    a->partition = 1;
    put(c, "edited", "2");
    for (size_t i = 0; i < GN_ARRAY_LEN(paths); i++)
        set_attributes(c, paths[i], GN_FOLDER_MODE_PRIVATE, inode_at(c, paths[i]).stat.mtime_ns);
    settle();
    gn_fswarm_revoke(c);
    a->partition = 0;
    settle();
    assert_non_null(strstr(listing(b), "edited=1"));
    for (size_t i = 0; i < GN_ARRAY_LEN(paths); i++)
        assert_int_equal(inode_at(b, paths[i]).stat.mode, GN_FOLDER_MODE_PRIVATE);
    put(b, "x", "secret");
    settle();
    assert_int_equal(inode_at(a, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(a_version_that_a_revocation_drops_loses_against_a_valid_edit)
{
    put(a, "x", "1");
    settle();
    a->partition = 1;
    put(a, "x", "valid");
    put(c, "x", "2");
    settle();
    put(c, "x", "revoked"); /* The second edit has a higher rank than the valid edit. */
    settle();
    gn_fswarm_revoke(c);
    a->partition = 0;
    settle();
    assert_non_null(strstr(listing(a), "x=valid"));
    assert_non_null(strstr(listing(b), "x=valid"));
    assert_non_null(strstr(listing(a), "=revoked"));
}

TEST(a_readmitted_member_delivers_only_the_changes_that_replace_no_later_one)
{
    put(a, "old", "1");
    put(a, "removed", "1");
    settle();
    run(GN_SECONDS(2));
    const uint64_t removed_ms = (uint64_t)gn_fdisk_interface(&a->disk).clock_ns(&a->disk) / 1000000U;
    a->partition = 1;
    put(a, "same", "valid");
    put(a, "unseen", "valid");
    put(b, "deleted", "valid");
    put(b, "edited", "valid");
    put(b, "offline", "valid");
    settle();
    c->partition = 2;
    rm(c, "deleted");
    rm(c, "removed");
    put(c, "edited", "late");
    put(c, "same", "valid");
    put(c, "unseen", "draft");
    settle();
    gn_fswarm_revoke(c);
    put(c, "offline", "late");
    put(c, "old", "2");
    put(c, "unseen", "late");
    c->writable = true;
    c->removed_ms = removed_ms;
    restart(c);
    run(GN_SECONDS(5));
    restart(c);
    a->partition = c->partition = 0;
    settle();
    put(c, "same", "readmitted");
    restart(c);
    settle();
    EXPECT_EVERYWHERE("deleted=valid edited=valid edited~=late offline=valid offline~=late old=2 same=readmitted "
                      "unseen=valid unseen~=late");
}

TEST(a_revoked_member_with_a_new_permission_publishes_again)
{
    c->partition = 1;
    put(c, "x", "1");
    settle();
    gn_fswarm_revoke(c);
    c->partition = 0;
    restart(c);
    settle();
    c->writable = true;
    restart(c);
    put(c, "y", "2");
    settle();
    EXPECT_EVERYWHERE("x=1 y=2");
}

TEST(a_revocation_makes_no_conflict_copy_of_a_file_that_was_overwritten_offline)
{
    a->partition = 1;
    put(c, "x", "revoked");
    settle();
    gn_fmember_stop(b);
    gn_fswarm_revoke(c);
    put(b, "x", "valid");
    a->partition = 0;
    gn_fmember_start(b);
    gn_fswarm_sync(a, b);
    settle();
    EXPECT_TREE(a, "x=valid");
    EXPECT_STATE(a, "synced");
}

TEST(format_3_stores_that_a_revocation_has_broken_a_group)
{
    struct gn_slice key, value;
    a->partition = 1;
    put(c, "x", "revoked");
    settle();
    gn_fswarm_revoke(c);
    run(GN_SECONDS(1));
    gn_fmember_stop(b);
    assert_true(gn_fdb_seek(&b->db, gn_slice_str("\x15"), &key, &value) && key.data[0] == 0x15);
    assert_true(gn_slice_eq(value, gn_slice_str("\1")));
    assert_true(gn_fdb_get(&b->db, gn_slice_of("", 1), &value));
    assert_int_equal(gn_load_u64(value.data), 3);
    gn_fmember_start(b);
    a->partition = 0;
    settle();
    EXPECT_TREE(a, "x~=revoked");
}

TEST(a_reader_drops_the_records_that_a_revocation_drops)
{
    b->writable = false;
    restart(b);
    put(a, "x", "1");
    put(a, "y", "1");
    settle();
    a->partition = 1;
    rm(c, "x");
    put(c, "y", "2");
    settle();
    EXPECT_TREE(b, "y=2");
    gn_fswarm_revoke(c);
    a->partition = 0;
    settle();
    EXPECT_TREE(a, "x=1 y=1");
    EXPECT_TREE(b, "x=1 y=2");
    assert_string_equal(problems(b), "y:local_change");
    put(a, "y", "3");
    settle();
    EXPECT_TREE(b, "x=1 y=3 y~=2");
    gn_fmember_start(c);
    settle();
    EXPECT_TREE(c, "x=1 y=3 y~=2");
}

TEST(a_group_acts_only_when_it_is_complete)
{
    put_many(a, "old", 300);
    settle();
    mv(a, "old", "new");
    for (unsigned i = 0; i < 40U; i++) {
        struct gn_fdisk_inode unused;
        gn_fswarm_run(&swarm, GN_MS(100), 10);
        assert_int_equal(status(b).files, 300);
        assert_true(gn_fdisk_find(&b->disk, "old/0/0", &unused) != gn_fdisk_find(&b->disk, "new/6/293", &unused));
    }
    settle();
    expect_equal();
}

static void list_file(void *data, const char *path, const struct gn_folder_root *root, uint64_t length)
{
    (void)root;
    (void)snprintf((char *)data + strlen(data), LISTING_SIZE - strlen(data), "%s:%u ", path, (unsigned)length);
}

TEST(only_own_files_after_the_last_delivery_are_undelivered_also_after_a_restart)
{
    char text[LISTING_SIZE] = "";
    put(a, "old", "1");
    settle();
    gn_folder_engine_delivered(a->engine, status(a).undelivered);
    assert_int_equal(status(a).undelivered, 0);
    put(a, "d/new", "22");
    put_many(b, "theirs", 5);
    settle();
    restart(a);
    assert_int_equal(gn_folder_engine_undelivered(a->engine, false, list_file, text), GN_OK);
    assert_string_equal(text, "d/new:2 ");
}

static void expect_undelivered_once(struct gn_fmember *m, const char *expected)
{
    char text[LISTING_SIZE] = "";
    settle();
    restart(m);
    settle();
    assert_int_not_equal(status(m).undelivered, 0);
    assert_int_equal(gn_folder_engine_undelivered(m->engine, false, list_file, text), GN_OK);
    assert_string_equal(text, expected);
    gn_folder_engine_delivered(m->engine, status(m).undelivered);
    assert_int_equal(status(m).undelivered, 0);
}

TEST(merged_files_are_undelivered_after_a_lost_database_a_confirmation_or_a_larger_selection)
{
    uint64_t count = 0;
    put(b, "d/x", "1");
    settle();
    gn_fmember_stop(b);
    gn_fdb_lose(&b->db, 0, 1000);
    gn_fmember_start(b);
    expect_undelivered_once(b, "d/x:1 ");
    rm(b, GN_FOLDER_OWN_DIR);
    settle();
    assert_int_equal(gn_fmember_confirm(b, &count), GN_OK);
    expect_undelivered_once(b, "d/x:1 ");
    select_only(b, "e");
    select_only(b, "d");
    expect_undelivered_once(b, "d/x:1 ");
}

TEST(a_takeover_gives_up_only_the_versions_that_nobody_has)
{
    put(c, "edited", "1");
    put(c, "kept", "1");
    put(c, "old", "moved");
    settle();
    a->holds_fetches = true;
    put(c, "kept", "2");
    put(c, "twice", "t1");
    settle();
    b->holds_fetches = true;
    put(c, "edited", "lost");
    put(c, "twice", "t2");
    settle();
    put(c, "edited", "lost again");
    put(c, "video", "video");
    mv(c, "old", "new");
    settle();
    gn_fmember_stop(c);
    gn_fmember_stop(b);
    a->holds_fetches = b->holds_fetches = false;
    gn_fmember_replace_folder(a, 1);
    settle();
    EXPECT_STATE(a, "synced");
    EXPECT_TREE(a, "edited=1 kept=1 new=moved");
    gn_fmember_replace_folder(b, 1);
    wipe(c);
    gn_fmember_replace_folder(c, 1);
    settle();
    EXPECT_EVERYWHERE("edited=1 kept=2 new=moved twice=t1");
}

TEST(the_files_of_another_folder_rank_by_their_dates_in_a_join)
{
    put(a, "x", "old");
    settle();
    gn_fmember_stop(b);
    put(b, "x", "new");
    gn_fmember_replace_folder(a, 1);
    settle();
    gn_fdb_fini(&b->db);
    gn_fmember_replace_folder(b, 1);
    settle();
    EXPECT_TREE(a, "x=new x~=old");
}

static const struct CMUnitTest tests[] = {
    CASE(a_takeover_gives_up_only_the_versions_that_nobody_has),
    CASE(the_files_of_another_folder_rank_by_their_dates_in_a_join),
    CASE(a_reader_keeps_its_edits_unpublished_and_lists_them),
    CASE(a_reader_drops_its_conflict_copy_only_if_a_writer_has_replaced_the_loser),
    CASE(a_reader_reverts_its_changes_into_the_trash),
    CASE(a_revert_spares_ignored_files_and_replaces_a_file_only_after_its_download),
    CASE(changes_that_a_revocation_drops_become_conflict_copies),
    CASE(a_revocation_makes_no_private_path_readable),
    CASE(a_version_that_a_revocation_drops_loses_against_a_valid_edit),
    CASE(a_readmitted_member_delivers_only_the_changes_that_replace_no_later_one),
    CASE(a_revoked_member_with_a_new_permission_publishes_again),
    CASE(a_revocation_makes_no_conflict_copy_of_a_file_that_was_overwritten_offline),
    CASE(format_3_stores_that_a_revocation_has_broken_a_group),
    CASE(a_reader_drops_the_records_that_a_revocation_drops),
    CASE(a_group_acts_only_when_it_is_complete),
    CASE(only_own_files_after_the_last_delivery_are_undelivered_also_after_a_restart),
    CASE(merged_files_are_undelivered_after_a_lost_database_a_confirmation_or_a_larger_selection),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
