/* tests/sim/test_folder_programs.c - synced folders on model disks: the files of SQLite and git. */
#include "tests/support/folder/situation.h"

/* A model database ends with one character, and its log starts with the same character. */
#define DB "SQLite format 3:"
#define SEEDS 150U

static void check_log(void *member, const char *path, const struct gn_fdisk_inode *log)
{
    const char *end = strstr(path, "-wal");
    char name[GN_FOLDER_PATH_MAX];
    struct gn_fdisk_inode database;
    if (!end || end[strlen("-wal")] != '\0')
        return;
    (void)snprintf(name, sizeof name, "%.*s", (int)(end - path), path);
    assert_true(gn_fdisk_find(&((struct gn_fmember *)member)->disk, name, &database));
    assert_int_equal(database.data[strlen(DB)], log->data[0]);
}

static enum gn_err check_logs(void *member, const char *operation, const char *path)
{
    (void)path;
    if (strcmp(operation, "stat") != 0 && strcmp(operation, "read") != 0)
        gn_fdisk_walk(&((struct gn_fmember *)member)->disk, "", false, check_log, member);
    return GN_OK;
}

/* Checks from now on that no member ever has a log beside the wrong database. */
static void share_database(void)
{
    for (unsigned i = 0; i < swarm.len; i++)
        swarm.members[i].hook = (struct gn_fmodel_hook){check_logs, &swarm.members[i]};
    put(a, "x.db", DB "1");
    settle();
}

TEST(the_log_of_a_crashed_program_arrives_and_follows_its_database)
{
    share_database();
    put(a, "x.db-wal", "1rows");
    settle();
    EXPECT_EVERYWHERE("x.db=" DB "1 x.db-wal=1rows");
    put(b, "x.db", DB "2");
    put(b, "x.db-wal", "2rows");
    settle();
    EXPECT_EVERYWHERE("x.db=" DB "2 x.db-wal=2rows");
    mv(c, "x.db", "y.db");
    mv(c, "x.db-wal", "y.db-wal");
    settle();
    EXPECT_EVERYWHERE("y.db=" DB "2 y.db-wal=2rows");
}

TEST(a_log_of_a_replaced_database_waits_and_then_gets_a_copy_of_that_database)
{
    share_database();
    a->disk.open_inode = inode_at(a, "x.db").stat.inode;
    put(b, "x.db", DB "2");
    settle();
    put(a, "x.db-wal", "1rows");
    settle();
    assert_string_equal(problems(b), "x.db-wal:foreign_log");
    a->disk.open_inode = 0;
    run(GN_SECONDS(70));
    EXPECT_EVERYWHERE("x~=" DB "1 x~=1rows x.db=" DB "2");
}

TEST(two_logs_of_one_database_each_keep_that_database)
{
    share_database();
    put(a, "x.db-wal", "1a");
    put(b, "x.db-wal", "1b");
    settle_concurrently();
    expect_texts("1a 1b", 4);
}

TEST(no_log_arrives_beside_an_open_database)
{
    share_database();
    b->disk.open_inode = inode_at(b, "x.db").stat.inode;
    put(a, "x.db-journal", "1");
    settle();
    assert_false(has(b, "x.db-journal"));
    assert_true(has(c, "x.db-journal"));
}

TEST(random_commits_and_checkpoints_never_mix_and_converge)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        gn_fswarm_fini(&swarm);
        gn_fswarm_init(&swarm, 3, seed);
        for (unsigned i = 0; i < swarm.len; i++)
            gn_fmember_start(&swarm.members[i]);
        share_database();
        for (int step = 'a'; step <= 'l'; step++) {
            struct gn_fmember *m = &swarm.members[gn_rng_below(&swarm.rng, swarm.len)];
            const uint64_t action = gn_rng_below(&swarm.rng, 4);
            char text[32];
            struct gn_fdisk_inode database;
            if (action <= 1U) {
                (void)snprintf(text, sizeof text, DB "%c", step);
                put(m, "x.db", text);
                rm(m, "x.db-wal");
            }
            if (action >= 1U && gn_fdisk_find(&m->disk, "x.db", &database))
                put(m, "x.db-wal", (char[]){database.data[strlen(DB)], (char)step, '\0'});
            m->partition = gn_rng_below(&swarm.rng, 4) == 0;
            gn_fswarm_run(&swarm, GN_MS(gn_rng_below(&swarm.rng, 1500)), 30);
        }
        a->partition = b->partition = c->partition = 0;
        settle();
        settle();
        expect_equal();
    }
}

TEST(other_files_with_the_names_of_logs_are_independent)
{
    put(a, "travel", "a text that is not a database");
    settle();
    put(a, "travel-journal", "1");
    put(b, "travel", "2");
    settle_concurrently();
    EXPECT_EVERYWHERE("travel=2 travel-journal=1");
}

TEST(the_git_index_of_the_latest_commit_wins_even_if_it_was_written_before_that_commit)
{
    put(a, ".git/index", "first");
    put(a, ".git/logs/HEAD", "first");
    settle();
    b->partition = 1;
    put(a, ".git/index", "fix");
    settle();
    put(a, ".git/logs/HEAD", "fix");
    settle();
    put(b, ".git/index", "status");
    settle_concurrently();
    expect_equal();
    assert_string_equal(inode_at(b, ".git/index").data, "fix");
}

static void commit_at(struct gn_fmember *m, const char *text, int64_t mtime_ns)
{
    put(m, ".git/index", text);
    put(m, ".git/logs/HEAD", text);
    set_attributes(m, ".git/logs/HEAD", 0, mtime_ns);
    settle();
}

TEST(the_git_index_of_the_later_of_two_commits_in_one_second_wins)
{
    put(a, "date", "");
    const int64_t second_ns = inode_at(a, "date").stat.mtime_ns / SECOND_NS * SECOND_NS;
    for (int64_t i = 0; i < 2; i++) { /* Each member commits once, because the actors break a tie. */
        struct gn_fmember *author = i ? a : b, *other = i ? b : a;
        commit_at(author, "first", second_ns + i * 5 * SECOND_NS);
        other->partition = 1;
        commit_at(author, "fixed", second_ns + i * 5 * SECOND_NS + SECOND_NS / 2);
        put(other, ".git/index", "state");
        settle();
        other->partition = 0;
        settle();
        expect_equal();
        assert_string_equal(inode_at(other, ".git/index").data, "fixed");
    }
}

TEST(many_edits_in_one_second_lose_against_an_edit_two_seconds_later)
{
    put(a, "note", "0");
    const int64_t second_ns = inode_at(a, "note").stat.mtime_ns / SECOND_NS * SECOND_NS;
    settle();
    b->partition = 1;
    for (char text[] = "1"; text[0] <= '5'; text[0]++) {
        put(a, "note", text);
        set_attributes(a, "note", 0, second_ns + text[0]);
        settle();
    }
    put(b, "note", "later");
    set_attributes(b, "note", 0, second_ns + 2 * SECOND_NS);
    settle_concurrently();
    assert_string_equal(inode_at(a, "note").data, "later");
}

TEST(work_that_the_new_owner_has_missed_wins_against_git_status_and_an_unchanged_save)
{
    put(c, ".git/index", "first");
    put(c, ".git/logs/HEAD", "first");
    put(c, "note", "first");
    settle();
    gn_fmember_replace_folder(a, 1);
    put(c, ".git/index", "fix");
    put(c, ".git/logs/HEAD", "fix");
    put(c, "note", "fix");
    settle();
    put(a, ".git/index", "status");
    put(a, "note", "first");
    settle();
    gn_fmember_replace_folder(b, 1);
    settle();
    assert_string_equal(inode_at(a, ".git/index").data, "fix");
    assert_string_equal(inode_at(a, "note").data, "fix");
}

TEST(a_log_that_another_member_publishes_again_stays_with_its_database)
{
    share_database();
    gn_fmember_replace_folder(a, 1);
    put(c, "x.db-wal", "1rows");
    put(a, "x.db", DB "2");
    settle();
    gn_fmember_replace_folder(b, 1);
    restart(b); /* The repair now lowers ranks, as it does after a rekey. */
    b->disk.open_inode = inode_at(b, "x.db").stat.inode;
    settle();
    assert_string_equal(problems(a), "x.db-wal:foreign_log");
    b->disk.open_inode = 0;
    run(GN_SECONDS(70));
    EXPECT_TREE(a, "x~=" DB "1 x~=1rows x.db=" DB "2");
}

TEST(the_log_of_a_revoked_writer_becomes_a_conflict_copy_and_blocks_no_member)
{
    put(a, "x.db", DB "1");
    settle();
    a->partition = 1;
    put(c, "x.db-wal", "1rows");
    settle();
    gn_fswarm_revoke(c);
    a->partition = 0;
    settle();
    EXPECT_TREE(a, "x~=1rows x.db=" DB "1");
    EXPECT_TREE(b, "x~=1rows x.db=" DB "1");
    EXPECT_STATE(a, "synced");
}

TEST(a_log_stays_until_the_next_version_of_its_database_has_arrived)
{
    share_database();
    put(a, "x.db-wal", "1rows");
    settle();
    b->holds_fetches = true;
    put(a, "x.db", DB "2");
    rm(a, "x.db-wal");
    settle();
    put(a, "x.db", DB "3");
    put(a, "x.db-wal", "3rows");
    settle();
    EXPECT_TREE(b, "x.db=" DB "1 x.db-wal=1rows");
    b->holds_fetches = false;
    settle();
    EXPECT_EVERYWHERE("x.db=" DB "3 x.db-wal=3rows");
}

TEST(git_add_wins_against_git_status_on_either_member)
{
    for (unsigned i = 0; i < 2U; i++) {
        put(a, ".git/index", "first");
        put(a, ".git/logs/HEAD", i ? "1" : "0");
        settle();
        b->partition = 1;
        put(i ? a : b, ".git/index", "FIRST");
        settle();
        put(i ? b : a, ".git/index", "add");
        settle_concurrently();
        assert_string_equal(inode_at(c, ".git/index").data, "add");
    }
}

TEST(a_downloaded_database_stays_pending_while_its_old_log_cannot_be_removed)
{
    share_database();
    put(a, "x.db-wal", "1rows");
    settle();
    const uint64_t fetched = b->fetched;
    b->disk.open_inode = inode_at(b, "x.db-wal").stat.inode;
    put(a, "x.db", DB "2");
    rm(a, "x.db-wal");
    run(GN_SECONDS(70));
    EXPECT_STATE(b, "blocked");
    b->disk.open_inode = 0;
    run(GN_SECONDS(70));
    EXPECT_EVERYWHERE("x.db=" DB "2");
    assert_int_equal(b->fetched, fetched + 1U);
}

TEST(a_takeover_gives_up_a_log_together_with_its_database)
{
    share_database();
    put(c, "x.db-wal", "1rows");
    settle();
    a->holds_fetches = true;
    gn_fmember_stop(b);
    put(c, "x.db", DB "2");
    put(c, "x.db-wal", "2rows");
    settle();
    gn_fmember_stop(c);
    a->holds_fetches = false;
    gn_fmember_replace_folder(a, 1);
    settle();
    EXPECT_STATE(a, "synced");
    EXPECT_TREE(a, "x.db=" DB "1 x.db-wal=1rows");
}

static const struct CMUnitTest tests[] = {
    CASE(a_downloaded_database_stays_pending_while_its_old_log_cannot_be_removed),
    CASE(a_takeover_gives_up_a_log_together_with_its_database),
    CASE(the_git_index_of_the_later_of_two_commits_in_one_second_wins),
    CASE(many_edits_in_one_second_lose_against_an_edit_two_seconds_later),
    CASE(git_add_wins_against_git_status_on_either_member),
    CASE(a_log_stays_until_the_next_version_of_its_database_has_arrived),
    CASE(the_log_of_a_revoked_writer_becomes_a_conflict_copy_and_blocks_no_member),
    CASE(work_that_the_new_owner_has_missed_wins_against_git_status_and_an_unchanged_save),
    CASE(a_log_that_another_member_publishes_again_stays_with_its_database),
    CASE(the_log_of_a_crashed_program_arrives_and_follows_its_database),
    CASE(a_log_of_a_replaced_database_waits_and_then_gets_a_copy_of_that_database),
    CASE(two_logs_of_one_database_each_keep_that_database),
    CASE(no_log_arrives_beside_an_open_database),
    CASE(random_commits_and_checkpoints_never_mix_and_converge),
    CASE(other_files_with_the_names_of_logs_are_independent),
    CASE(the_git_index_of_the_latest_commit_wins_even_if_it_was_written_before_that_commit),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
