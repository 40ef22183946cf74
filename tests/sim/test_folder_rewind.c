/* tests/sim/test_folder_rewind.c - synced folders on model disks: the return to an earlier state. */
#include "overlay/folder/index/history.h"
#include "tests/support/folder/situation.h"

static gn_wall_s wall_time(struct gn_fmember *m)
{
    const gn_wall_s now = (gn_wall_s)(ops(m).clock_ns(&m->disk) / SECOND_NS);
    run(GN_SECONDS(2));
    return now;
}

static struct gn_folder_rewound rewind_to(struct gn_fmember *m, const char *path, gn_wall_s at)
{
    struct gn_folder_rewound result = {0};
    assert_int_equal(gn_folder_engine_rewind(m->engine, swarm.now, path, at, &result), GN_OK);
    settle();
    return result;
}

TEST(a_path_or_the_folder_returns_to_any_earlier_state)
{
    struct gn_folder_rewound unused = {0};
    put(a, "d/edited", "1");
    put(a, "d/e/deleted", "2");
    put(a, "same", "3");
    settle();
    const gn_wall_s first = wall_time(b);
    put(a, "d/edited", "4");
    rm(a, "d/e");
    put(a, "new/x", "5");
    settle();
    const gn_wall_s second = wall_time(b);
    put(a, "d/edited", "6");
    settle();
    assert_int_equal(gn_folder_engine_rewind(b->engine, swarm.now, "", 1000, &unused), GN_E_EXPIRED);
    assert_int_equal(rewind_to(a, "d", first).skipped, 2);
    assert_int_equal(rewind_to(b, "d/edited", second).restored, 1);
    EXPECT_EVERYWHERE("d/ d/e/ d/edited=4 new/ new/x=5 same=3");
    for (unsigned i = 0; i < 2U; i++) {
        assert_int_equal(rewind_to(b, "", first).skipped, 0);
        EXPECT_EVERYWHERE("d/ d/e/ d/e/deleted=2 d/edited=1 same=3");
    }
    mv(a, "same", "renamed");
    settle();
    assert_int_equal(rewind_to(b, "", first).skipped, 0);
    EXPECT_EVERYWHERE("d/ d/e/ d/e/deleted=2 d/edited=1 same=3");
}

TEST(a_rewind_keeps_new_files_that_may_be_the_only_copy_of_an_older_file)
{
    put(a, "old/x", "1");
    put(a, "y", "2");
    settle();
    const gn_wall_s before = wall_time(b);
    put(a, "old/x", "edited before the move");
    settle();
    mv(a, "old", "new");
    settle();
    put(a, "new/x", "3");
    settle();
    assert_int_equal(rewind_to(b, "new", before).skipped, 1);
    rm(b, "y");
    put(b, "z", "2 and more");
    settle();
    assert_int_equal(rewind_to(b, "", before).skipped, 3);
    EXPECT_EVERYWHERE("new/ new/x=3 old/ old/x=1 z=2 and more");
}

TEST(a_rewind_undoes_changes_between_files_and_directories)
{
    put(a, "dir/sub/x", "1");
    put(a, "file", "2");
    settle();
    const gn_wall_s before = wall_time(b);
    rm(a, "dir");
    rm(a, "file");
    put(a, "dir", "3");
    put(a, "file/sub/y", "4");
    put(a, "new", "5");
    settle();
    const struct gn_folder_rewound result = rewind_to(b, "", before);
    EXPECT_EVERYWHERE("dir/ dir/sub/ dir/sub/x=1 file=2");
    assert_true(result.restored == 2 && result.removed == 3 && result.skipped == 0);
}

TEST(a_rewind_continues_after_a_path_that_fails_and_keeps_the_new_files)
{
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    const gn_wall_s before = wall_time(b);
    put(a, "x", "3");
    put(a, "y", "4");
    put(a, "z", "5");
    settle();
    b->lost_events = 100;
    put(b, "x", "6");
    assert_int_equal(rewind_to(b, "", before).skipped, 2);
    EXPECT_TREE(b, "x=6 y=2 z=5");
}

TEST(a_rewind_uses_the_trash_for_times_of_format_2_or_of_a_trimmed_history)
{
    put(a, "x", "1");
    settle();
    for (unsigned is_trimmed = 0; is_trimmed < 2U; is_trimmed++) {
        const gn_wall_s before = wall_time(b);
        put(a, "x", "2");
        put(a, is_trimmed ? "y" : "z", "3");
        settle();
        struct gn_folder_store store = {.db = gn_fdb_interface(&b->db)};
        if (is_trimmed) {
            gn_folder_store_begin(&store);
            gn_folder_history_trim(&store, 0);
            assert_true(gn_folder_store_end(&store));
        } else {
            convert_to_format(b, 2);
        }
        settle();
        assert_int_equal(rewind_to(b, "", before).skipped, 0);
        EXPECT_EVERYWHERE("x=1");
    }
}

TEST(a_slow_clock_at_an_upgrade_does_not_extend_the_history)
{
    put(a, "x", "1");
    settle();
    for (unsigned format = 2; format > 0; format--) {
        const gn_wall_s before = wall_time(b);
        put(a, "x", "2");
        settle();
        b->disk.clock_offset_ns -= 1200 * SECOND_NS;
        convert_to_format(b, format);
        settle();
        b->disk.clock_offset_ns += 1200 * SECOND_NS;
        assert_int_equal(gn_folder_engine_rewind(b->engine, swarm.now, "", before, &(struct gn_folder_rewound){0}),
                         format == 2U ? GN_OK : GN_E_EXPIRED);
        settle();
        EXPECT_EVERYWHERE(format == 2U ? "x=1" : "x=2");
    }
}

TEST(a_rewind_undoes_renames_swaps_and_old_times_as_its_dry_run_predicts)
{
    struct gn_folder_rewound plan = {.dry_run = true};
    put(a, "d/empty", "");
    put(a, "d/x", "1");
    assert_int_equal(ops(a).make_link(&a->disk, "d/link", "x"), GN_OK);
    put(a, "p", "2");
    put(a, "q", "3");
    put(a, "branch/file", "4");
    settle();
    rm(a, "branch");
    settle();
    const gn_wall_s before = wall_time(b);
    mv(a, "d", "e");
    mv(a, "p", "t");
    mv(a, "q", "p");
    mv(a, "t", "q");
    settle();
    put(a, "e/x", "5");
    put(a, "branch/file", "4");
    put_many(a, "tar", 200);
    set_attributes(a, "tar/0/0", 0, DAY_NS);
    settle();
    const uint64_t published = swarm.published;
    assert_int_equal(gn_folder_engine_rewind(b->engine, swarm.now, "", before, &plan), GN_OK);
    settle();
    assert_int_equal(swarm.published, published);
    const struct gn_folder_rewound done = rewind_to(b, "", before);
    EXPECT_EVERYWHERE("d/ d/empty= d/link>x d/x=1 p=2 q=3");
    assert_true(done.restored == 5 && done.removed == 204 && done.skipped == 0);
    assert_true(plan.restored == 5 && plan.removed == 204 && plan.skipped == 0);
}

TEST(a_rewind_leaves_the_paths_in_which_the_member_was_behind_unless_it_is_forced)
{
    struct gn_folder_rewound forced = {.force = true};
    put(a, "list", "good");
    put(a, "report", "draft");
    settle();
    gn_fmember_stop(b);
    put(a, "report", "done");
    put(a, "new", "1");
    put(b, "own", "2");
    put(a, "moved", "3");
    settle();
    const gn_wall_s before = wall_time(a);
    mv(a, "moved", "x");
    settle();
    put(a, "list", "bad");
    gn_fmember_start(b);
    settle();
    put(a, "report", "later");
    settle();
    assert_int_equal(rewind_to(b, "", before).skipped, 5);
    EXPECT_EVERYWHERE("list=good new=1 own=2 report=later x=3");
    assert_int_equal(gn_folder_engine_rewind(b->engine, swarm.now, "", before, &forced), GN_OK);
    settle();
    EXPECT_EVERYWHERE("list=good report=draft");
}

TEST(a_rewind_does_not_create_a_directory_whose_removal_arrived_late)
{
    put(a, "d/x", "1");
    settle();
    gn_fmember_stop(b);
    rm(a, "d");
    settle();
    const gn_wall_s before = wall_time(a);
    gn_fmember_start(b);
    settle();
    assert_int_equal(rewind_to(b, "", before).skipped, 2);
    EXPECT_EVERYWHERE("");
}

TEST(a_rewind_restores_modes_and_empty_directories)
{
    put(a, "d/x", "1");
    assert_int_equal(ops(a).make_dir(&a->disk, "empty", GN_FOLDER_MODE_PRIVATE), GN_OK);
    settle();
    const gn_wall_s before = wall_time(b);
    set_attributes(a, "d/x", GN_FOLDER_MODE_EXEC, DAY_NS);
    set_attributes(a, "d", GN_FOLDER_MODE_PRIVATE, 0);
    mv(a, "empty", "new");
    settle();
    const gn_wall_s after = wall_time(b);
    const struct gn_folder_rewound result = rewind_to(b, "", before);
    assert_true(result.restored == 1 && result.skipped == 0);
    EXPECT_EVERYWHERE("d/ d/x=1 empty/");
    assert_true(inode_at(a, "d/x").stat.mode == 0 && inode_at(a, "d").stat.mode == 0 &&
                inode_at(a, "empty").stat.mode == GN_FOLDER_MODE_PRIVATE);
    assert_int_equal(rewind_to(a, "", after).skipped, 0);
    EXPECT_EVERYWHERE("d/ d/x=1 new/");
    assert_true(inode_at(b, "d/x").stat.mode == GN_FOLDER_MODE_EXEC &&
                inode_at(b, "d").stat.mode == GN_FOLDER_MODE_PRIVATE);
}

TEST(a_rewind_undoes_or_names_the_changes_during_a_setback_of_the_clock)
{
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    const gn_wall_s before = wall_time(b);
    b->disk.clock_offset_ns -= 1200 * SECOND_NS;
    mv(a, "x", "z");
    put(b, "own", "3");
    settle();
    restart(b);
    put(a, "y", "4");
    settle();
    b->disk.clock_offset_ns += 1200 * SECOND_NS;
    assert_int_equal(rewind_to(b, "", before).skipped, 2);
    EXPECT_EVERYWHERE("own=3 x=1 y=4");
    assert_int_equal(
        gn_folder_engine_rewind(b->engine, swarm.now, "", before, &(struct gn_folder_rewound){.force = true}), GN_OK);
    settle();
    EXPECT_EVERYWHERE("x=1 y=2");
}

TEST(a_rewind_undoes_the_changes_after_a_start_with_a_slow_clock)
{
    put(a, "x", "1");
    settle();
    run(GN_MINUTES(5));
    const gn_wall_s before = wall_time(b);
    gn_folder_engine_stop(b->engine);
    b->disk.clock_offset_ns -= 1200 * SECOND_NS;
    restart(b);
    put(b, "own", "2");
    settle();
    b->disk.clock_offset_ns += 1200 * SECOND_NS;
    assert_int_equal(
        gn_folder_engine_rewind(b->engine, swarm.now, "", before, &(struct gn_folder_rewound){.force = true}), GN_OK);
    settle();
    EXPECT_EVERYWHERE("x=1");
}

TEST(a_rewind_fails_if_a_slow_clock_was_corrected_during_a_restart)
{
    put(a, "x", "1");
    settle();
    run(GN_MINUTES(5));
    const gn_wall_s before = wall_time(b);
    b->disk.clock_offset_ns -= 1200 * SECOND_NS;
    restart(b);
    put(b, "own", "2");
    settle();
    gn_fmember_stop(b);
    b->disk.clock_offset_ns += 1200 * SECOND_NS;
    gn_fmember_start(b);
    run(GN_MINUTES(1));
    assert_int_equal(rewind_to(b, "", wall_time(b)).skipped, 0);
    assert_int_equal(rewind_to(b, "", before).skipped, 1);
}

TEST(a_rewind_fails_if_a_crash_and_a_slow_clock_have_hidden_a_change)
{
    put(a, "x", "1");
    settle();
    run(GN_MINUTES(5));
    const gn_wall_s before = wall_time(b);
    b->disk.clock_offset_ns -= 1200 * SECOND_NS;
    restart(b);
    put(b, "own", "2");
    settle();
    b->disk.clock_offset_ns += 1200 * SECOND_NS;
    run(GN_MINUTES(1));
    assert_int_equal(rewind_to(b, "", wall_time(b)).skipped, 0);
    assert_int_equal(rewind_to(b, "", before).skipped, 1);
}

TEST(a_file_that_was_damaged_in_the_trash_is_not_restored)
{
    uint64_t count = 0;
    put(a, "x", "good");
    settle();
    rm(a, "x");
    settle();
    gn_fdisk_damage(&b->disk, GN_FOLDER_TRASH_DIR "/0000000000000001-x");
    assert_int_equal(gn_folder_engine_restore(b->engine, swarm.now, "x", 0, &count), GN_E_CORRUPT);
    assert_int_equal(gn_folder_engine_restore(c->engine, swarm.now, "x", 0, &count), GN_OK);
    settle();
    EXPECT_EVERYWHERE("x=good");
}

/* Member a edits a file with a fast clock, and member c edits it again. Returns a time after both edits. */
static gn_wall_s edit_with_fast_clock(int64_t ahead_ns)
{
    put(c, "x", "1");
    settle();
    a->disk.clock_offset_ns += ahead_ns;
    put(a, "x", "2");
    settle();
    put(c, "x", "3");
    settle();
    return wall_time(b);
}

TEST(a_rewind_does_not_return_a_version_that_a_fast_clock_has_replaced)
{
    assert_int_equal(rewind_to(b, "", edit_with_fast_clock(200 * SECOND_NS)).skipped, 1);
    EXPECT_EVERYWHERE("x=3");
}

TEST(a_date_in_the_far_future_does_not_prevent_later_rewinds)
{
    const gn_wall_s after = edit_with_fast_clock(365 * DAY_NS);
    put(c, "x", "4");
    put(c, "y", "5");
    settle();
    assert_int_equal(rewind_to(b, "", after).skipped, 0);
    assert_int_equal(rewind_to(b, "", wall_time(b)).restored, 0);
    EXPECT_EVERYWHERE("x=3");
}

TEST(a_rewind_remembers_a_fast_clock_that_a_restart_has_corrected)
{
    settle();
    b->disk.clock_offset_ns += 200 * SECOND_NS;
    put(b, "own", "1");
    settle();
    gn_folder_engine_stop(b->engine);
    b->disk.clock_offset_ns -= 200 * SECOND_NS;
    restart(b);
    settle();
    const gn_wall_s after = wall_time(b);
    run(GN_MINUTES(130));
    assert_int_equal(rewind_to(b, "", after).skipped, 1);
    EXPECT_EVERYWHERE("own=1");
}

TEST(a_rewind_keeps_an_earlier_file_that_a_fast_clock_has_dated)
{
    settle();
    b->disk.clock_offset_ns += 200 * SECOND_NS;
    put(b, "own", "1");
    settle();
    b->disk.clock_offset_ns -= 200 * SECOND_NS;
    const gn_wall_s after = wall_time(b);
    for (unsigned i = 0; i < 2U; i++) {
        assert_int_equal(rewind_to(b, "", after).skipped, 1);
        run(GN_MINUTES(120));
    }
    EXPECT_EVERYWHERE("own=1");
}

TEST(a_rewind_names_a_later_change_that_has_not_arrived)
{
    put(a, "x", "1");
    settle();
    const gn_wall_s before = wall_time(b);
    put(a, "x", "2");
    gn_fswarm_run(&swarm, GN_SECONDS(1), 0);
    gn_fswarm_sync(a, b);
    gn_fmember_stop(a);
    settle();
    assert_int_equal(rewind_to(b, "", before).skipped, 1);
    gn_fmember_start(a);
    settle();
    assert_int_equal(rewind_to(b, "", before).skipped, 0);
    settle();
    EXPECT_EVERYWHERE("x=1");
}

TEST(a_rewind_does_not_remove_files_that_were_selected_later)
{
    put(a, "d/x", "1");
    put(a, "e/x", "2");
    settle();
    select_only(b, "d");
    put(a, "e/y", "3");
    settle();
    const gn_wall_s before = wall_time(b);
    assert_int_equal(rewind_to(b, "", before).skipped, 0);
    select_only(b, "e");
    assert_int_equal(rewind_to(b, "", before).skipped, 2);
    EXPECT_TREE(a, "d/ d/x=1 e/ e/x=2 e/y=3");
}

TEST(a_rewind_names_the_files_that_are_being_written)
{
    put(a, "log", "1");
    put(a, "x", "2");
    settle();
    const gn_wall_s before = wall_time(b);
    put(a, "x", "3");
    for (unsigned i = 0; i < 80U; i++) {
        put(b, "log", "4");
        put(b, "new", "5");
        run(GN_MS(100));
    }
    assert_int_equal(rewind_to(b, "", before).skipped, 2);
    EXPECT_EVERYWHERE("log=4 new=5 x=2");
}

TEST(a_rewind_keeps_a_file_that_was_moved_into_the_selection)
{
    static const char *const sources[] = {"e/deselected-later", "e/deselected", "e/never-held"};
    put(a, "d/x", "1");
    put(a, sources[0], "2");
    put(a, sources[1], "3");
    settle();
    for (size_t i = 0; i < GN_ARRAY_LEN(sources); i++) {
        const gn_wall_s before = wall_time(b);
        select_only(b, "d");
        put(a, sources[2], "4");
        mv(a, sources[i], "d/moved");
        settle();
        assert_int_equal(rewind_to(b, "", before).skipped, 1);
        assert_int_equal(inode_at(a, "d/moved").stat.kind, GN_FOLDER_FILE);
        rm(a, "d/moved");
        settle();
    }
    const gn_wall_s before = wall_time(b);
    put(a, "d/new", "5");
    settle();
    assert_int_equal(rewind_to(b, "", before).removed, 1);
}

TEST(a_rewind_keeps_a_moved_file_whose_old_name_is_in_use_again)
{
    put(a, "d/x", "1");
    put(a, "e/log", "0");
    for (unsigned is_partial = 0; is_partial < 2U; is_partial++) {
        if (is_partial)
            select_only(b, "d");
        settle();
        const gn_wall_s before = wall_time(b);
        mv(a, "e/log", "d/archived");
        put(a, "e/log", is_partial ? "2" : "3");
        put(a, "d/new", "4");
        settle();
        assert_int_equal(rewind_to(b, is_partial ? "" : "d", before).removed, 1);
        assert_int_equal(inode_at(a, "d/archived").stat.kind, GN_FOLDER_FILE);
        rm(a, "d/archived");
    }
}

TEST(a_rewind_restores_the_mode_of_a_file_that_became_private_before_it_changed)
{
    static const char *const paths[] = {"edited", "removed", "moved", "moved-and-removed"};
    for (size_t i = 0; i < GN_ARRAY_LEN(paths); i++)
        put(a, paths[i], paths[i]);
    settle();
    const gn_wall_s before = wall_time(b);
    for (size_t i = 0; i < GN_ARRAY_LEN(paths); i++)
        set_attributes(a, paths[i], GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle();
    put(a, "edited", "1");
    rm(a, "removed");
    mv(a, "moved", "x");
    mv(a, "moved-and-removed", "y");
    settle();
    rm(a, "y");
    settle();
    assert_int_equal(rewind_to(b, "", before).restored, GN_ARRAY_LEN(paths));
    for (size_t i = 0; i < GN_ARRAY_LEN(paths); i++)
        assert_int_equal(inode_at(a, paths[i]).stat.mode, 0);
}

TEST(a_rewind_leaves_the_paths_that_changed_while_the_disk_was_not_watched)
{
    put(a, "x", "1");
    put(a, "copy", "1");
    put(a, "q/y", "2");
    settle();
    const gn_wall_s watched = wall_time(b);
    gn_folder_engine_stop(b->engine);
    gn_fmember_stop(b);
    put(b, "new", "early");
    rm(b, "copy");
    mv(b, "q", "r");
    assert_int_equal(ops(b).make_dir(&b->disk, "empty", 0), GN_OK);
    const gn_wall_s unwatched = wall_time(b);
    put(b, "new", "late");
    gn_fmember_start(b);
    settle();
    assert_int_equal(rewind_to(b, "", unwatched).skipped, 7);
    EXPECT_EVERYWHERE("empty/ new=late r/ r/y=2 x=1");
    assert_int_equal(rewind_to(b, "", watched).skipped, 0);
    EXPECT_EVERYWHERE("copy=1 q/ q/y=2 x=1");
}

static const struct CMUnitTest tests[] = {
    CASE(a_path_or_the_folder_returns_to_any_earlier_state),
    CASE(a_rewind_keeps_new_files_that_may_be_the_only_copy_of_an_older_file),
    CASE(a_rewind_undoes_changes_between_files_and_directories),
    CASE(a_rewind_continues_after_a_path_that_fails_and_keeps_the_new_files),
    CASE(a_rewind_uses_the_trash_for_times_of_format_2_or_of_a_trimmed_history),
    CASE(a_slow_clock_at_an_upgrade_does_not_extend_the_history),
    CASE(a_rewind_undoes_renames_swaps_and_old_times_as_its_dry_run_predicts),
    CASE(a_rewind_leaves_the_paths_in_which_the_member_was_behind_unless_it_is_forced),
    CASE(a_rewind_does_not_create_a_directory_whose_removal_arrived_late),
    CASE(a_rewind_restores_modes_and_empty_directories),
    CASE(a_rewind_undoes_or_names_the_changes_during_a_setback_of_the_clock),
    CASE(a_rewind_undoes_the_changes_after_a_start_with_a_slow_clock),
    CASE(a_rewind_fails_if_a_slow_clock_was_corrected_during_a_restart),
    CASE(a_rewind_fails_if_a_crash_and_a_slow_clock_have_hidden_a_change),
    CASE(a_file_that_was_damaged_in_the_trash_is_not_restored),
    CASE(a_rewind_does_not_return_a_version_that_a_fast_clock_has_replaced),
    CASE(a_date_in_the_far_future_does_not_prevent_later_rewinds),
    CASE(a_rewind_remembers_a_fast_clock_that_a_restart_has_corrected),
    CASE(a_rewind_keeps_an_earlier_file_that_a_fast_clock_has_dated),
    CASE(a_rewind_names_a_later_change_that_has_not_arrived),
    CASE(a_rewind_does_not_remove_files_that_were_selected_later),
    CASE(a_rewind_names_the_files_that_are_being_written),
    CASE(a_rewind_keeps_a_file_that_was_moved_into_the_selection),
    CASE(a_rewind_keeps_a_moved_file_whose_old_name_is_in_use_again),
    CASE(a_rewind_restores_the_mode_of_a_file_that_became_private_before_it_changed),
    CASE(a_rewind_leaves_the_paths_that_changed_while_the_disk_was_not_watched),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
