/* tests/sim/test_folder_costs.c - synced folders on model disks: moves, and the cost of operations. */
#include "tests/support/folder/situation.h"

TEST(a_moved_tree_is_neither_hashed_nor_copied_nor_sent)
{
    put_many(a, "old", 500);
    settle();
    assert_true(a->disk.syncs < 10U && b->disk.syncs < 20U && b->db.commits < 30U);
    const uint64_t hashes = a->disk.hashes + b->disk.hashes, fetched = b->fetched, bytes = swarm.published_bytes;
    const uint64_t inode = inode_at(b, "old/1/8").stat.inode, dir = inode_at(b, "old").stat.inode;
    mv(a, "old", "new");
    run(GN_MS(1000));
    expect_equal();
    assert_int_equal(a->disk.hashes + b->disk.hashes, hashes);
    assert_int_equal(b->fetched, fetched);
    assert_int_equal(b->disk.copies + status(b).trash_files, 0);
    assert_int_equal(inode_at(b, "new/1/8").stat.inode, inode);
    assert_true(swarm.published_bytes - bytes < UINT64_C(500) * 150U);
    assert_int_equal(inode_at(b, "new").stat.inode, dir);
    /* With this rule, the files move one by one. */
    put(b, ".ghostnet/ignore", "/new/secret");
    put(b, "new/secret", "1");
    settle();
    mv(a, "new", "newer");
    settle();
    assert_int_equal(b->fetched, fetched);
    assert_int_equal(b->disk.copies + status(b).trash_files, 0);
    assert_int_equal(inode_at(b, "newer/1/8").stat.inode, inode);
    assert_string_equal(inode_at(b, "new/secret").data, "1");
    assert_int_equal(status(a).files, 500);
}

static enum gn_err count_operation(void *data, const char *operation, const char *path)
{
    (void)operation;
    (void)path;
    ++*(uint64_t *)data;
    return GN_OK;
}

/* Returns the operations of `a` and `b` on their disks and databases while a tree is created and removed. */
static uint64_t cost_of_tree(const char *dir, unsigned files)
{
    uint64_t count = 0, confirmed = 0;
    a->hook = b->hook = (struct gn_fmodel_hook){count_operation, &count};
    put_many(a, dir, files);
    settle();
    rm(a, "d");
    settle();
    assert_int_equal(gn_fmember_confirm(a, &confirmed), GN_OK);
    settle();
    a->hook.fn = b->hook.fn = NULL;
    EXPECT_EVERYWHERE("");
    return count;
}

TEST(creating_and_removing_a_tree_costs_no_more_than_its_size_and_depth_demand)
{
    const uint64_t small = cost_of_tree("d", 120);
    assert_true(cost_of_tree("d/d/d/d/d/d/d/d/d/d/d/d", 120) < 2U * small);
    assert_true(cost_of_tree("d", 480) < 5U * small);
}

/* Returns the operations of `a` while a user removes a tree over many scans. */
static uint64_t cost_of_slow_removal(unsigned files)
{
    char path[64];
    uint64_t count = 0, confirmed = 0;
    put_many(a, "d", files);
    settle();
    a->hook = (struct gn_fmodel_hook){count_operation, &count};
    for (unsigned i = 0; i < files; i++) {
        (void)snprintf(path, sizeof path, "d/%u/%u", i % 7U, i);
        rm(a, path);
        if (i % 20U == 0)
            run(GN_MS(60));
    }
    settle();
    a->hook.fn = NULL;
    assert_int_equal(gn_fmember_confirm(a, &confirmed), GN_OK);
    assert_int_equal(confirmed, files);
    settle();
    return count;
}

TEST(a_slow_removal_does_not_review_all_missing_paths_after_each_scan)
{
    gn_fmember_stop(b);
    gn_fmember_stop(c);
    const uint64_t small = cost_of_slow_removal(400);
    assert_in_range(cost_of_slow_removal(1600), small, 7U * small);
}

static void kill_member(struct gn_fmember *m)
{
    m->killed = true;
}

TEST(an_edit_or_a_crash_during_the_move_of_a_directory_loses_nothing)
{
    put(a, "d/x", "1");
    put(a, "d/y", "2");
    settle();
    mv(a, "d", "e");
    run(GN_MS(200));
    put(b, "d/x", "3");
    settle();
    EXPECT_EVERYWHERE("d/ d/x=3 e/ e/x=1 e/y=2");
    set_trap((struct trap){b, "sync", NULL, GN_OK, kill_member});
    mv(a, "e", "f");
    settle();
    put(b, "f/y", "4");
    gn_fmember_start(b);
    settle();
    EXPECT_EVERYWHERE("d/ d/x=3 f/ f/x=1 f/y=4");
}

TEST(swapped_copied_and_revived_files_reuse_local_content)
{
    put(a, "x", "1");
    put(a, "y", "2");
    put(a, "z", "3");
    put(a, "twin", "3");
    settle();
    assert_int_equal(b->fetched, 3);
    mv(a, "x", "tmp");
    mv(a, "y", "x");
    mv(a, "tmp", "y");
    rm(a, "z");
    rm(a, "twin");
    run(GN_MINUTES(20));
    put(a, "copy", "1");
    put(a, "revived", "3");
    settle();
    EXPECT_EVERYWHERE("copy=1 revived=3 x=2 y=1");
    assert_int_equal(b->fetched, 3);
}

TEST(an_idle_folder_wakes_only_for_the_hourly_checks)
{
    put_many(a, "d", 20);
    settle();
    const uint64_t steps = b->steps, commits = b->db.commits, hashes = b->disk.hashes, published = swarm.published;
    run(GN_MINUTES(5U * 60U));
    assert_true(b->steps - steps <= 12U);
    assert_true(b->db.commits == commits && b->disk.hashes == hashes && swarm.published == published);
}

TEST(compaction_bounds_the_space_and_a_new_member_gets_the_same_tree)
{
    char text[8];
    swarm.compact_after = 10;
    wipe(c);
    restart(a);
    put(a, "kept", "1");
    for (unsigned i = 0; i < 60U; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        put(a, "x", text);
        run(GN_SECONDS(1));
    }
    settle();
    assert_true(swarm.published - swarm.retracted < 16U);
    gn_fmember_start(c);
    settle();
    EXPECT_EVERYWHERE("kept=1 x=59");
}

TEST(the_cost_of_a_waiting_removal_does_not_grow_with_their_number)
{
    char path[64];
    uint64_t first_quarter = 0;
    gn_fmember_stop(c);
    put_many(a, "d", 200);
    settle();
    b->holds_fetches = true;
    put(a, "d/pack", "pack");
    b->db.seeks = 0;
    for (unsigned i = 0; i < 200U; i++) {
        first_quarter = i == 50U ? b->db.seeks : first_quarter;
        (void)snprintf(path, sizeof path, "d/%u/%u", i % 7U, i);
        rm(a, path);
        run(GN_MS(400));
    }
    assert_int_equal(status(b).problems, 200);
    assert_in_range(b->db.seeks, first_quarter, 5U * first_quarter);
}

static uint64_t count_reads_of_edits(const char *prefix)
{
    char path[64];
    b->db.seeks = b->db.gets = 0;
    for (unsigned i = 0; i < 50U; i++) {
        (void)snprintf(path, sizeof path, "%s%u", prefix, i);
        put(b, path, path);
        run(GN_MS(50));
    }
    settle();
    return b->db.seeks + b->db.gets;
}

TEST(removals_that_wait_for_many_different_downloads_do_not_slow_other_edits)
{
    char path[64];
    gn_fmember_stop(c);
    for (unsigned phase = 0; phase < 2U; phase++) {
        b->holds_fetches = phase == 1U;
        for (unsigned i = 0; i < 400U; i++) {
            (void)snprintf(path, sizeof path, "%u/%s", i, phase == 0 ? "old" : "new");
            put(a, path, path);
        }
        run(GN_SECONDS(60));
    }
    const uint64_t without_removals = count_reads_of_edits("x");
    for (unsigned i = 0; i < 400U; i++) {
        (void)snprintf(path, sizeof path, "%u/old", i);
        rm(a, path);
    }
    settle();
    assert_int_equal(status(b).problems, 400);
    assert_in_range(count_reads_of_edits("y"), 0, 5U * without_removals);
    put(b, GN_FOLDER_LOCAL_IGNORE, "/200/new");
    settle();
    assert_false(has(b, "200/old"));
}

static const struct CMUnitTest tests[] = {
    CASE(removals_that_wait_for_many_different_downloads_do_not_slow_other_edits),
    CASE(the_cost_of_a_waiting_removal_does_not_grow_with_their_number),
    CASE(a_moved_tree_is_neither_hashed_nor_copied_nor_sent),
    CASE(creating_and_removing_a_tree_costs_no_more_than_its_size_and_depth_demand),
    CASE(a_slow_removal_does_not_review_all_missing_paths_after_each_scan),
    CASE(an_edit_or_a_crash_during_the_move_of_a_directory_loses_nothing),
    CASE(swapped_copied_and_revived_files_reuse_local_content),
    CASE(an_idle_folder_wakes_only_for_the_hourly_checks),
    CASE(compaction_bounds_the_space_and_a_new_member_gets_the_same_tree),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
