/* tests/sim/test_folder_recovery.c - synced folders on model disks: lost disks and databases, held deletions and old
 * formats. */
#include "tests/support/failing_alloc.h"
#include "tests/support/folder/situation.h"

static void unmount(struct gn_fmember *m)
{
    m->disk.unmounted = true;
}

TEST(a_disk_that_vanishes_during_a_scan_is_missing_and_publishes_nothing)
{
    put(a, "d/x", "1");
    put(a, "y", "2");
    settle();
    const uint64_t published = swarm.published;
    set_trap((struct trap){a, "list", "d", GN_OK, unmount});
    gn_folder_engine_rescan(a->engine);
    settle();
    EXPECT_STATE(a, "missing");
    a->disk.unmounted = false;
    settle();
    assert_int_equal(swarm.published, published);
    EXPECT_EVERYWHERE("d/ d/x=1 y=2");
}

TEST(an_empty_or_older_disk_merges_as_a_join_after_confirmation)
{
    struct gn_fdb backup = {0};
    uint64_t count = 0;
    put(a, "x", "1");
    put(a, "z", "0");
    settle();
    gn_fdb_copy(&backup, &a->disk.state);
    put(a, "x", "2");
    put(a, "y", "3");
    rm(b, "z");
    settle();
    for (unsigned older = 0; older < 2U; older++) {
        gn_fdisk_restore(&a->disk, older ? &backup : NULL);
        gn_folder_engine_rescan(a->engine);
        settle();
        EXPECT_STATE(a, "missing");
        EXPECT_TREE(b, "x=2 y=3");
        assert_int_equal(gn_fmember_confirm(a, &count), GN_OK);
        settle();
        EXPECT_EVERYWHERE(older ? "x=2 x~=1 y=3 z~=0" : "x=2 y=3");
        assert_string_equal(problems(a), older ? problems(b) : "");
    }
    gn_fdb_fini(&backup);
}

TEST(the_deletion_of_most_files_is_held_until_the_user_decides)
{
    uint64_t count = 0;
    put_many(a, "d", 120);
    settle();
    rm(a, "d");
    put(a, "new", "1");
    settle();
    restart(a);
    settle();
    EXPECT_STATE(a, "held");
    assert_int_equal(status(a).held, 120);
    assert_int_equal(status(b).files, 121);
    assert_int_equal(gn_fmember_restore(a, NULL, &count), GN_OK);
    settle();
    expect_equal();
    assert_int_equal(status(a).files, 121);
    rm(a, "d");
    settle();
    assert_int_equal(gn_fmember_confirm(a, &count), GN_OK);
    assert_int_equal(count, 120);
    settle();
    EXPECT_EVERYWHERE("new=1");
    assert_int_equal(gn_fmember_confirm(a, &count), GN_E_NOT_FOUND);
}

TEST(a_slow_deletion_of_most_files_is_held_too)
{
    char path[64];
    put_many(a, "d", 120);
    settle();
    for (unsigned i = 0; i < 120U; i++) {
        (void)snprintf(path, sizeof path, "d/%u/%u", i % 7U, i);
        rm(a, path);
        run(GN_MS(40));
    }
    settle();
    assert_int_equal(status(a).held, 120);
    assert_int_equal(status(b).files, 120);
}

TEST(a_hold_lets_the_changes_of_other_members_arrive_and_lasts)
{
    uint64_t count = 0;
    put_many(a, "d", 101);
    settle();
    rm(a, "d");
    put(b, "d/1/early", "1");
    settle();
    put(b, "d/0/0", "2");
    put(b, "d/new/x", "3");
    settle();
    EXPECT_TREE(a, "d/ d/0/ d/0/0=2 d/1/ d/1/early=1 d/new/ d/new/x=3");
    EXPECT_STATE(a, "held");
    assert_true(status(a).held == 100 && status(b).files == 103);
    assert_int_equal(gn_fmember_confirm(a, &count), GN_OK);
    settle();
    EXPECT_EVERYWHERE("d/ d/0/ d/0/0=2 d/1/ d/1/early=1 d/new/ d/new/x=3");
}

TEST(packing_git_objects_is_not_held_but_deleting_the_repository_is)
{
    put_many(a, "r/.git/objects/ab", 120);
    settle();
    put(a, "r/.git/objects/pack/p", "1");
    rm(a, "r/.git/objects/ab");
    settle();
    EXPECT_EVERYWHERE("r/ r/.git/ r/.git/objects/ r/.git/objects/pack/ r/.git/objects/pack/p=1");
    put_many(a, "r/.git/objects/cd", 120);
    settle();
    rm(a, "r");
    settle();
    EXPECT_STATE(a, "held");
}

TEST(joining_with_existing_files_gives_the_union_and_fetches_no_equal_file)
{
    wipe(b);
    put(a, "same", "1");
    put(a, "differs", "2");
    put(a, "theirs", "3");
    put(b, "same", "1");
    put(b, "differs", "4");
    put(b, "mine", "5");
    settle();
    gn_fmember_start(b);
    settle();
    EXPECT_EVERYWHERE("differs=2 differs~=4 mine=5 same=1 theirs=3");
    assert_int_equal(b->fetched, 2);
}

/* Leaves `b` stopped, with an edit and a deletion that it has not sent, and two more that it has not received. */
static void diverge_while_stopped(void)
{
    put(a, "d/edited-here", "1");
    put(a, "d/edited-there", "2");
    put(a, "d/removed-here", "3");
    put(a, "d/removed-there", "4");
    settle();
    gn_fmember_stop(b);
    put(b, "d/edited-here", "5");
    put(a, "d/edited-there", "6");
    rm(b, "d/removed-here");
    rm(a, "d/removed-there");
    settle();
}

TEST(a_rebuild_keeps_the_unsynced_changes_of_intact_rows)
{
    const struct gn_folder_key parent = gn_folder_key_entry(GN_FOLDER_T_ROWS, "d");
    diverge_while_stopped();
    gn_fdb_del(&b->db, gn_slice_of(parent.b, parent.len));
    gn_fdb_lose(&b->db, 5, 2); /* The counters and the rows of the four files precede all other entries. */
    gn_fmember_start(b);
    settle();
    EXPECT_EVERYWHERE("d/ d/edited-here=5 d/edited-there=6");
    assert_string_equal(problems(b), "");
}

TEST(a_rebuild_lists_each_deletion_that_it_may_have_lost)
{
    uint64_t count = 0;
    diverge_while_stopped();
    gn_fdb_lose(&b->db, 0, 1);
    gn_fmember_start(b);
    settle();
    expect_texts("1 2 3 4 5 6", 6);
    assert_non_null(strstr(listing(a), "d/removed-there~=4"));
    assert_string_equal(problems(b), "d/removed-here:maybe_deleted");
    assert_int_equal(gn_fmember_confirm(b, &count), GN_OK);
    assert_string_equal(problems(b), "");
}

TEST(a_row_that_cannot_be_decoded_is_a_lost_row)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_ROWS, "d/removed-there");
    diverge_while_stopped();
    gn_fdb_put(&b->db, gn_slice_of(key.b, key.len), gn_slice_str("x"));
    gn_fdb_settle(&b->db, gn_fdb_changes(&b->db));
    gn_fmember_start(b);
    settle();
    assert_true(status(b).needs_restart);
    restart(b);
    settle();
    EXPECT_STATE(b, "synced");
    assert_string_equal(listing(a), "d/ d/edited-here=5 d/edited-there=6 d/removed-there~=4");
}

TEST(a_lost_database_does_not_claim_an_empty_mount_point)
{
    uint64_t count = 0;
    put(a, "x", "1");
    settle();
    gn_fmember_stop(b);
    gn_fdisk_restore(&b->disk, NULL);
    gn_fdb_lose(&b->db, 0, 1000);
    gn_fmember_start(b);
    settle();
    EXPECT_STATE(b, "missing");
    assert_int_equal(gn_fmember_confirm(b, &count), GN_OK);
    settle();
    EXPECT_EVERYWHERE("x=1");
}

static void count_deletion(void *data, const char *path, bool is_published)
{
    assert_true(is_published && strcmp(path, "y") == 0);
    ++*(unsigned *)data;
}

TEST(deletions_are_listed_until_they_are_delivered)
{
    unsigned count = 0;
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    rm(b, "x");
    settle();
    gn_folder_engine_delivered(b->engine, status(b).undelivered);
    rm(b, "y");
    settle();
    restart(b);
    assert_int_equal(gn_folder_engine_deletions(b->engine, count_deletion, &count), GN_OK);
    assert_int_equal(count, 1);
}

TEST(edits_after_a_restore_or_a_lost_database_are_concurrent)
{
    struct gn_fdb disk = {0}, db = {0};
    put(a, "x", "1");
    settle();
    gn_fdb_copy(&disk, &a->disk.state);
    gn_fdb_copy(&db, &a->db);
    const size_t space_len = a->space.len;
    put(a, "x", "2");
    settle();
    gn_fmember_stop(a);
    gn_fdisk_restore(&a->disk, &disk);
    gn_fdb_copy(&a->db, &db);
    a->space.len = space_len;
    put(a, "x", "3");
    gn_fmember_start(a);
    settle_concurrently();
    expect_texts("2 3", 2);
    gn_fmember_stop(b);
    gn_fdb_fini(&b->db);
    put(b, "x", "4");
    gn_fmember_start(b);
    settle();
    expect_texts("2 3 4", 3);
    gn_fdb_fini(&disk);
    gn_fdb_fini(&db);
}

TEST(a_full_disk_keeps_the_old_file_and_resumes_unaided)
{
    static const char *const operations[] = {"write", "commit", "exchange", "sync"};
    char text[8] = "0", before[16];
    put(a, "x", text);
    settle();
    for (size_t i = 0; i < sizeof operations / sizeof operations[0]; i++) {
        (void)snprintf(before, sizeof before, "x=%s", text);
        text[0]++;
        set_trap((struct trap){b, operations[i], NULL, GN_E_NO_SPACE, NULL});
        put(a, "x", text);
        settle();
        EXPECT_TREE(b, before);
        EXPECT_STATE(b, "blocked");
        b->hook.fn = NULL;
        run(GN_MINUTES(1));
        expect_texts(text, 1);
    }
}

TEST(a_directory_that_cannot_be_listed_is_unknown_and_not_deleted)
{
    put(a, "d/x", "1");
    settle();
    for (unsigned i = 0; i < 2U; i++) {
        set_trap((struct trap){a, i ? "stat" : "list", "d", GN_E_DESCRIPTORS, NULL});
        put(a, "y", i ? "3" : "2");
        gn_folder_engine_rescan(a->engine);
        settle();
        assert_string_equal(problems(a), "d:unreadable");
        EXPECT_TREE(b, i ? "d/ d/x=1 y=3" : "d/ d/x=1 y=2");
    }
    a->hook.fn = NULL;
    run(GN_MINUTES(2));
    expect_equal();
}

TEST(a_database_of_format_1_opens_and_gets_the_new_tables)
{
    c->writable = false;
    restart(c);
    put(a, "x", "1");
    put(a, "x.conflict-abcdefgh-20260101-00001", "3");
    put(c, "mine", "2");
    settle();
    const uint64_t published = swarm.published;
    convert_to_format(a, 1);
    convert_to_format(c, 1);
    settle();
    assert_int_equal(swarm.published, published);
    EXPECT_STATE(a, "synced");
    assert_int_equal(status(a).conflicts, 1);
    assert_string_equal(problems(c), "mine:local_change");
}

TEST(a_small_folder_that_rotates_its_files_holds_no_deletion)
{
    char name[16];
    settle();
    for (unsigned i = 0; i < 400; i++) {
        (void)snprintf(name, sizeof name, "f%u", i);
        put(a, name, name);
        (void)snprintf(name, sizeof name, "f%u", i - 50);
        if (i >= 50)
            rm(a, name);
        if (i % 25 == 24)
            gn_fswarm_run(&swarm, GN_MS(400), 0);
    }
    settle();
    assert_int_equal(status(a).held, 0);
    assert_int_equal(status(b).files, 50);
}

TEST(a_database_of_a_newer_format_is_left_alone)
{
    uint8_t meta[1024];
    struct gn_slice value;
    gn_fmember_stop(a);
    assert_true(gn_fdb_get(&a->db, gn_slice_of("", 1), &value));
    assert_true(value.len <= sizeof meta);
    memcpy(meta, value.data, value.len);
    assert_int_equal(gn_load_u64(meta), 3);
    gn_store_u64(meta, 5);
    gn_fdb_put(&a->db, gn_slice_of("", 1), gn_slice_of(meta, value.len));
    gn_fdb_settle(&a->db, SIZE_MAX);
    const uint64_t commits = a->db.commits;
    put(a, "x", "1");
    gn_fmember_start(a);
    settle();
    EXPECT_STATE(a, "blocked");
    assert_int_equal(status(a).error, GN_E_VERSION);
    assert_int_equal(a->db.commits, commits);
}

static void survive_failed_allocation(struct gn_failing_alloc *fa, uint64_t fail_after)
{
    gn_failing_alloc_init(fa, 0);
    gn_fswarm_init(&swarm, 2, 1);
    swarm.alloc = &fa->alloc;
    gn_fmember_start(a);
    gn_fmember_start(b);
    put(a, "d/x", "1");
    put(a, "y", "2");
    run(GN_SECONDS(1));
    fa->fail_at = fa->calls + fail_after;
    mv(a, "d", "e");
    put(a, "y", "3");
    put(b, "y", "4");
    settle();
    fa->fail_at = 0;
    settle();
    expect_texts("1 3 4", 3);
    gn_fswarm_fini(&swarm);
    assert_int_equal(fa->live, 0);
}

TEST(no_failed_allocation_loses_a_change_or_leaks)
{
    struct gn_failing_alloc fa = {.failed = 1};
    for (uint64_t n = 1; fa.failed > 0; n++)
        survive_failed_allocation(&fa, n);
}

static const struct CMUnitTest tests[] = {
    CASE(a_disk_that_vanishes_during_a_scan_is_missing_and_publishes_nothing),
    CASE(an_empty_or_older_disk_merges_as_a_join_after_confirmation),
    CASE(the_deletion_of_most_files_is_held_until_the_user_decides),
    CASE(a_slow_deletion_of_most_files_is_held_too),
    CASE(a_hold_lets_the_changes_of_other_members_arrive_and_lasts),
    CASE(packing_git_objects_is_not_held_but_deleting_the_repository_is),
    CASE(joining_with_existing_files_gives_the_union_and_fetches_no_equal_file),
    CASE(a_rebuild_keeps_the_unsynced_changes_of_intact_rows),
    CASE(a_rebuild_lists_each_deletion_that_it_may_have_lost),
    CASE(a_row_that_cannot_be_decoded_is_a_lost_row),
    CASE(a_lost_database_does_not_claim_an_empty_mount_point),
    CASE(deletions_are_listed_until_they_are_delivered),
    CASE(edits_after_a_restore_or_a_lost_database_are_concurrent),
    CASE(a_full_disk_keeps_the_old_file_and_resumes_unaided),
    CASE(a_directory_that_cannot_be_listed_is_unknown_and_not_deleted),
    CASE(a_database_of_format_1_opens_and_gets_the_new_tables),
    CASE(a_small_folder_that_rotates_its_files_holds_no_deletion),
    CASE(a_database_of_a_newer_format_is_left_alone),
    cmocka_unit_test(no_failed_allocation_loses_a_change_or_leaks),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
