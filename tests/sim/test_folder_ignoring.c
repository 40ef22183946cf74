/* tests/sim/test_folder_ignoring.c - synced folders on model disks: ignore rules and selections. */
#include "tests/support/folder/situation.h"

TEST(a_deleted_directory_with_ignored_files_stays_locally)
{
    put(a, ".ghostnetignore", "*.o\n");
    put(a, "d/x", "1");
    settle();
    put(b, "d/x.o", "2");
    rm(a, "d");
    settle();
    gn_folder_engine_rescan(b->engine);
    settle();
    EXPECT_TREE(a, ".ghostnetignore=*.o\n");
    EXPECT_TREE(b, ".ghostnetignore=*.o\n d/ d/x.o=2");
    EXPECT_STATE(b, "synced");
    rm(b, "d/x.o");
    settle();
    EXPECT_EVERYWHERE(".ghostnetignore=*.o\n");
}

TEST(busy_ignored_files_leave_the_folder_synced)
{
    put(a, ".ghostnetignore", "*.log");
    settle();
    for (unsigned i = 0; i < 50U; i++) {
        put(a, "app.log", "line");
        put(a, "lock.log", "");
        rm(a, "lock.log");
        run(GN_MS(100));
        EXPECT_STATE(a, "synced");
    }
}

TEST(ignoring_and_unignoring_a_path_spreads_no_deletion)
{
    put(a, "d/x", "1");
    put(a, "d/y", "2");
    settle();
    put(b, ".ghostnet/ignore", "d/");
    rm(b, "d/x");
    settle();
    put(a, "d/y", "3");
    settle();
    EXPECT_TREE(b, "d/ d/y=2");
    EXPECT_STATE(b, "synced");
    rm(b, ".ghostnet/ignore");
    settle();
    EXPECT_EVERYWHERE("d/ d/x=1 d/y=3");
}

TEST(a_joining_member_gets_the_shared_rules_before_it_scans)
{
    wipe(b);
    put(a, ".ghostnetignore", "secret");
    put(b, "secret", "1");
    put(b, "x", "2");
    settle();
    gn_fmember_start(b);
    settle();
    EXPECT_TREE(a, ".ghostnetignore=secret x=2");
    EXPECT_STATE(b, "synced");
}

TEST(a_join_with_other_rules_applies_both_until_the_copy_is_deleted)
{
    char copy[GN_FOLDER_PATH_MAX] = "";
    wipe(b);
    put(a, ".ghostnetignore", "theirs");
    put(b, ".ghostnetignore", "mine\n.*");
    put(b, "mine", "1");
    put(b, "theirs", "2");
    put(b, "x", "3");
    settle();
    gn_fmember_start(b);
    settle();
    restart(b);
    settle();
    EXPECT_TREE(a, ".ghostnetignore=theirs .ghostnetignore~=mine\n.* x=3");
    EXPECT_STATE(b, "synced");
    assert_non_null(strstr(problems(b), ":rules_conflict"));
    gn_fdisk_walk(&a->disk, "", false, find_conflict, copy);
    rm(a, copy);
    settle();
    EXPECT_TREE(a, ".ghostnetignore=theirs mine=1 x=3");
}

static enum gn_err kill_at_count(void *data, const char *operation, const char *path)
{
    unsigned *left = data;
    (void)operation;
    (void)path;
    b->killed = --*left == 0;
    return GN_OK;
}

TEST(concurrent_rules_leak_nothing_whenever_a_member_crashes)
{
    for (unsigned seed = 1; seed <= 120U; seed++) {
        unsigned left = seed;
        gn_fswarm_fini(&swarm);
        gn_fswarm_init(&swarm, 3, seed);
        for (unsigned i = 0; i < swarm.len; i++)
            gn_fmember_start(&swarm.members[i]);
        settle();
        a->partition = 1;
        put(a, ".ghostnetignore", "one");
        put(b, ".ghostnetignore", "two");
        settle();
        put(a, "one", "1");
        put(b, "two", "2");
        put(c, "two", "3");
        c->partition = 2;
        a->partition = 0;
        b->hook = (struct gn_fmodel_hook){kill_at_count, &left};
        settle();
        b->hook.fn = NULL;
        gn_fmember_start(b);
        c->partition = 0;
        gn_fswarm_run(&swarm, GN_SECONDS(5), 30);
        settle();
        assert_false(has(a, "two") || has(b, "one") || has(c, "one"));
        EXPECT_STATE(c, "synced");
    }
}

TEST(a_join_waits_for_rules_that_no_member_can_deliver_yet)
{
    wipe(b);
    gn_fmember_stop(c);
    put(a, ".ghostnetignore", "secret");
    put(b, "secret", "1");
    settle();
    set_trap((struct trap){b, "write", ".ghostnet/tmp", GN_E_NO_SPACE, NULL});
    gn_fmember_start(b);
    run(GN_MINUTES(1));
    assert_true(b->steps < 200U && status(b).state != GN_FOLDER_SYNCED);
    b->hook.fn = NULL;
    run(GN_MINUTES(2));
    EXPECT_TREE(a, ".ghostnetignore=secret");
    EXPECT_STATE(b, "synced");
}

TEST(patterns_and_rule_files_without_effect_are_listed)
{
    put(a, ".ghostnet/ignore", "(?d)x");
    put(a, "d/.ghostnetignore", "y");
    settle();
    assert_string_equal(problems(a), "d/.ghostnetignore:nested_rules .ghostnet/ignore:bad_pattern");
    EXPECT_STATE(a, "synced");
}

TEST(rules_that_are_being_rewritten_or_unreadable_publish_nothing)
{
    put(a, ".ghostnetignore", "secret");
    put(a, "secret", "1");
    settle();
    put(a, ".ghostnetignore", "");
    gn_folder_engine_rescan(a->engine);
    run(GN_MS(100));
    put(a, ".ghostnetignore", "secret\n");
    settle();
    set_trap((struct trap){a, "read", ".ghostnetignore", GN_E_PERMISSION, NULL});
    put(a, "x", "2");
    settle();
    EXPECT_STATE(a, "paused");
    EXPECT_TREE(b, ".ghostnetignore=secret\n");
    a->hook.fn = NULL;
    settle();
    EXPECT_TREE(b, ".ghostnetignore=secret\n x=2");
}

TEST(moving_a_path_out_of_the_selection_holds_its_deletion)
{
    put(a, "d/x", "1");
    put(a, "d/y", "2");
    put(a, "d/z", "3");
    settle();
    select_only(b, "d");
    for (unsigned i = 0; i < 2U; i++) {
        mv(b, i ? "d/x" : "d", "e");
        settle();
        assert_int_equal(status(b).held, i ? 1 : 3);
        assert_non_null(strstr(problems(b), "e:unselected"));
        EXPECT_TREE(a, "d/ d/x=1 d/y=2 d/z=3");
        mv(b, "e", i ? "d/x" : "d");
        settle();
        assert_string_equal(problems(b), "");
    }
    rm(b, "d/z");
    settle();
    EXPECT_EVERYWHERE("d/ d/x=1 d/y=2");
}

TEST(unchanged_files_follow_the_other_members_when_the_selection_grows)
{
    put(a, "d/x", "1");
    put(a, "gone/x", "2");
    put(a, "p/deleted", "3");
    put(a, "p/edited", "4");
    put(a, "p/mine", "5");
    settle();
    select_only(b, "d");
    rm(a, "gone");
    rm(a, "p/deleted");
    rm(a, "p/mine");
    put(a, "p/edited", "6");
    put(b, "p/mine", "7");
    settle();
    select_only(b, "");
    EXPECT_EVERYWHERE("d/ d/x=1 p/ p/edited=6 p/mine=7");
}

TEST(a_selection_follows_a_move_but_not_a_deletion_with_an_older_copy)
{
    static const char *const paths[] = {"work/p/same", "work/q/same", "work/r/same"};
    for (size_t i = 0; i < 3U; i++)
        put(a, paths[i], "1");
    put(a, "work/q/own", "2");
    settle();
    select_only(b, "work/q");
    mv(a, "work", "job");
    settle();
    assert_string_equal(b->moved_to, "job/q");
    select_only(b, "job/q");
    run(GN_MINUTES(2));
    rm(a, "job/q");
    settle();
    assert_string_equal(b->moved_to, "job/q");
}

static const struct CMUnitTest tests[] = {
    CASE(a_deleted_directory_with_ignored_files_stays_locally),
    CASE(busy_ignored_files_leave_the_folder_synced),
    CASE(ignoring_and_unignoring_a_path_spreads_no_deletion),
    CASE(a_joining_member_gets_the_shared_rules_before_it_scans),
    CASE(a_join_with_other_rules_applies_both_until_the_copy_is_deleted),
    CASE(concurrent_rules_leak_nothing_whenever_a_member_crashes),
    CASE(a_join_waits_for_rules_that_no_member_can_deliver_yet),
    CASE(patterns_and_rule_files_without_effect_are_listed),
    CASE(rules_that_are_being_rewritten_or_unreadable_publish_nothing),
    CASE(moving_a_path_out_of_the_selection_holds_its_deletion),
    CASE(unchanged_files_follow_the_other_members_when_the_selection_grows),
    CASE(a_selection_follows_a_move_but_not_a_deletion_with_an_older_copy),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
