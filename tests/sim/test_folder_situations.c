/* tests/sim/test_folder_situations.c - situations in which file synchronizers lose data, on model disks. */
#include "base/check.h"
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>

#include "overlay/folder/index/history.h"
#include "overlay/folder/index/index.h"
#include "overlay/folder/path.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/folder/oracle.h"

#define SECOND_NS INT64_C(1000000000)
#define DAY_NS (86400 * SECOND_NS)
#define LISTING_SIZE 4096U

/* A hook that acts on one kind of operation. */
struct trap {
    struct gn_fmember *member;
    const char *operation, *path; /* A NULL path matches every path. */
    enum gn_err error;
    void (*once)(struct gn_fmember *m);
};

static struct gn_fswarm swarm;
static struct trap trap;
static struct gn_fmember *const a = &swarm.members[0], *const b = &swarm.members[1], *const c = &swarm.members[2];

/* ---- Acting as a user ---- */

static struct gn_folder_disk ops(struct gn_fmember *m)
{
    return gn_fdisk_interface(&m->disk);
}

static struct gn_fdisk_inode inode_at(const struct gn_fmember *m, const char *path)
{
    struct gn_fdisk_inode inode;
    assert_true(gn_fdisk_find(&m->disk, path, &inode));
    return inode;
}

static void put(struct gn_fmember *m, const char *path, const char *text)
{
    char dir[GN_FOLDER_PATH_MAX];
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        (void)snprintf(dir, sizeof dir, "%.*s", (int)(slash - path), path);
        (void)ops(m).make_dir(&m->disk, dir, 0);
    }
    assert_int_equal(ops(m).write(&m->disk, path, gn_slice_str(text)), GN_OK);
}

static void put_many(struct gn_fmember *m, const char *dir, unsigned count)
{
    char path[64];
    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(path, sizeof path, "%s/%u/%u", dir, i % 7U, i);
        put(m, path, path);
    }
}

static void rm(struct gn_fmember *m, const char *path)
{
    gn_fdisk_remove_tree(&m->disk, path);
}

static void mv(struct gn_fmember *m, const char *from, const char *to)
{
    assert_int_equal(ops(m).rename(&m->disk, from, to), GN_OK);
}

static void set_attributes(struct gn_fmember *m, const char *path, uint8_t mode, int64_t mtime_ns)
{
    assert_int_equal(ops(m).set_attributes(&m->disk, path, mode, mtime_ns), GN_OK);
}

static void run(gn_time_us duration)
{
    gn_fswarm_run(&swarm, duration, 100);
    assert_false(swarm.spinning);
}

static void settle(void)
{
    run(GN_SECONDS(5));
    run(GN_SECONDS(5));
}

static void restart(struct gn_fmember *m)
{
    gn_fmember_stop(m);
    gn_fmember_start(m);
}

/* Lets every member publish its changes alone, and then connects them again. */
static void settle_concurrently(void)
{
    b->partition = 1;
    c->partition = 2;
    settle();
    b->partition = c->partition = 0;
    settle();
}

static enum gn_err spring_trap(void *data, const char *operation, const char *path)
{
    void (*const once)(struct gn_fmember *) = trap.once;
    (void)data;
    if (strcmp(operation, trap.operation) != 0 || (trap.path && !gn_folder_path_within(path, trap.path)))
        return GN_OK;
    trap.once = NULL;
    if (once)
        once(trap.member);
    return trap.error;
}

static void set_trap(struct trap t)
{
    trap = t;
    t.member->hook.fn = spring_trap;
}

/* ---- Checking ---- */

static void list_entry(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    char *out = data;
    const size_t len = strlen(out);
    const char *tag = strstr(path, strstr(path, ".restored-") ? ".restored-" : ".conflict-");
    const char *separator = inode->stat.kind == GN_FOLDER_DIR ? "/" : inode->stat.kind == GN_FOLDER_SYMLINK ? ">" : "=";
    (void)snprintf(out + len, LISTING_SIZE - len, "%s%.*s%s%s%s", len ? " " : "",
                   (int)(tag ? (size_t)(tag - path) : strlen(path)), path, tag ? "~" : "", separator, inode->data);
}

/* Describes a tree as "dir/ file=text link>target". The name of a copy is cut to its stem and a tilde. */
static const char *listing(const struct gn_fmember *m)
{
    static char text[LISTING_SIZE];
    text[0] = '\0';
    gn_fdisk_walk(&m->disk, "", false, list_entry, text);
    return text;
}

static struct gn_folder_status status(const struct gn_fmember *m)
{
    struct gn_folder_status st;
    gn_folder_engine_status(m->engine, &st);
    return st;
}

static void list_problem(void *data, const struct gn_folder_problem *problem)
{
    char *out = data;
    const size_t len = strlen(out);
    (void)snprintf(out + len, LISTING_SIZE - len, "%s%s:%s", len ? " " : "", problem->path,
                   gn_folder_reason_name(problem->reason));
    for (unsigned i = 0; problem->reason == GN_FOLDER_UNAVAILABLE && i < swarm.len; i++) {
        const struct gn_id id = gn_fmember_id(&swarm.members[i]);
        if (gn_id_eq(&id, &problem->author))
            (void)snprintf(out + strlen(out), LISTING_SIZE - strlen(out), "@%c", 'a' + i);
    }
}

static const char *problems(const struct gn_fmember *m)
{
    static char text[LISTING_SIZE];
    text[0] = '\0';
    gn_folder_engine_problems(m->engine, 10, list_problem, text);
    return text;
}

#define EXPECT_STATE(m, name) assert_string_equal(gn_folder_state_name(status(m).state), name)
#define EXPECT_TREE(m, text) assert_string_equal(listing(m), text)
#define EXPECT_EVERYWHERE(text) (expect_equal(), EXPECT_TREE(a, text))

static void expect_equal(void)
{
    static struct gn_foracle oracle;
    oracle.verdict[0] = '\0';
    for (unsigned i = 0; i < swarm.len; i++) {
        EXPECT_STATE(&swarm.members[i], "synced");
        gn_foracle_check_equal(&oracle, "unequal", &a->disk, &swarm.members[i].disk);
    }
    assert_string_equal(oracle.verdict, "");
}

/* Checks that every member has each of the space-separated texts, under any name. */
static void expect_texts(const char *texts, uint64_t files)
{
    char wanted[32];
    expect_equal();
    assert_int_equal(status(a).files, files);
    for (size_t len; (len = strcspn(texts, " ")) > 0; texts += len + (texts[len] ? 1U : 0U)) {
        (void)snprintf(wanted, sizeof wanted, "=%.*s", (int)len, texts);
        assert_non_null(strstr(listing(a), wanted));
    }
}

static int start_members(void **state)
{
    (void)state;
    gn_fswarm_init(&swarm, 3, 1);
    for (unsigned i = 0; i < swarm.len; i++)
        gn_fmember_start(&swarm.members[i]);
    settle();
    return 0;
}

static int stop_members(void **state)
{
    (void)state;
    gn_fswarm_fini(&swarm);
    return 0;
}

#define TEST(name) static void name(__attribute__((unused)) void **state)

/* Replaces a member with a new machine that has not started yet. */
static void wipe(struct gn_fmember *m)
{
    gn_fmember_stop(m);
    gn_fdisk_restore(&m->disk, NULL);
    gn_fdb_fini(&m->db);
    m->space.len = 0;
}

/* ---- Open files, and the winner of a conflict ---- */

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

/* ---- Disks and databases that go away ---- */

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

/* ---- Concurrent changes ---- */

static void find_conflict(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    (void)inode;
    if (gn_folder_path_is_conflict(path))
        (void)snprintf(data, GN_FOLDER_PATH_MAX, "%s", path);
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

static void edit_x(struct gn_fmember *m)
{
    put(m, "x", "9");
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

/* ---- Ignoring ---- */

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

static bool has(const struct gn_fmember *m, const char *path)
{
    struct gn_fdisk_inode unused;
    return gn_fdisk_find(&m->disk, path, &unused);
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

/* ---- Paths that cannot be synced ---- */

TEST(unavailable_content_leaves_the_old_file_and_names_the_author)
{
    put(a, "x", "1");
    settle();
    put(a, "x", "2");
    gn_fswarm_run(&swarm, GN_SECONDS(1), 0);
    gn_fswarm_sync(a, b);
    gn_fmember_stop(a);
    put(c, "y", "3");
    settle();
    EXPECT_TREE(b, "x=1 y=3");
    EXPECT_STATE(b, "blocked");
    assert_string_equal(problems(b), "x:unavailable@a");
    gn_fmember_start(a);
    settle();
    EXPECT_EVERYWHERE("x=2 y=3");
}

TEST(a_fetch_that_fails_just_after_a_sync_is_soon_repeated)
{
    put(a, "x", "1");
    gn_fswarm_run(&swarm, GN_SECONDS(1), 0);
    gn_fswarm_sync(a, b);
    gn_fmember_stop(a);
    for (unsigned i = 0; i < 10; i++) {
        gn_fswarm_sync(b, c);
        gn_fswarm_run(&swarm, GN_MS(1500), 99);
    }
    assert_string_equal(problems(b), "x:unavailable@a");
    gn_fmember_start(a);
    gn_fswarm_run(&swarm, GN_SECONDS(10), 99); /* No sync finishes in this run. */
    EXPECT_TREE(b, "x=1");
}

TEST(names_that_differ_in_case_block_one_path_and_renames_of_case_work)
{
    wipe(b);
    b->disk.quirks.folds_case = true;
    gn_fmember_start(b);
    put(a, "d/x", "1");
    settle();
    put(a, "d/X", "2");
    settle();
    EXPECT_TREE(b, "d/ d/x=1");
    assert_string_equal(problems(b), "d/X:collision");
    EXPECT_TREE(c, "d/ d/X=2 d/x=1");
    rm(a, "d/X");
    settle();
    mv(a, "d/x", "d/X");
    settle();
    EXPECT_EVERYWHERE("d/ d/X=1");
    mv(b, "d", "tmp");
    mv(b, "tmp", "D");
    settle();
    EXPECT_EVERYWHERE("D/ D/X=1");
    mv(a, "D", "d");
    settle();
    EXPECT_EVERYWHERE("d/ d/X=1");
}

TEST(an_impossible_name_is_blocked_locally_and_never_removed)
{
    b->disk.quirks.forbidden = ':';
    put(a, "a:b", "1");
    put(a, "c:d/x", "2");
    put(a, "y\xff\n", "3");
    settle();
    restart(b);
    settle();
    EXPECT_TREE(b, "y\xff\n=3");
    assert_string_equal(problems(b), "a:b:unwritable c:d:unwritable");
    EXPECT_TREE(c, "a:b=1 c:d/ c:d/x=2 y\xff\n=3");
}

TEST(special_files_mounts_and_reserved_names_are_listed_and_not_synced)
{
    put(a, "d/x", "1");
    settle();
    rm(a, "d");
    assert_int_equal(gn_fdisk_make_other(&a->disk, "d", GN_FOLDER_MOUNT), GN_OK);
    assert_int_equal(gn_fdisk_make_other(&a->disk, "fifo", GN_FOLDER_SPECIAL), GN_OK);
    a->disk.events.len = 0;
    restart(a);
    settle();
    assert_string_equal(problems(a), "d:skipped fifo:skipped");
    EXPECT_STATE(a, "synced");
    put(b, ".GhostNet/id", "2");
    put(b, "d/.ghostnet/id", "3");
    settle();
    assert_string_equal(problems(b), ".GhostNet:over_limit");
    EXPECT_TREE(c, "d/ d/x=1");
}

/* ---- Edits that are hard to see ---- */

TEST(an_edit_that_keeps_size_and_mtime_is_found)
{
    put(a, "x", "1");
    settle();
    gn_fmember_stop(a);
    gn_fdisk_write_inode(&a->disk, inode_at(a, "x").stat.inode, "2", GN_FDISK_KEEP_MTIME);
    gn_fmember_start(a);
    settle();
    EXPECT_EVERYWHERE("x=2");
    gn_fdisk_write_inode(&a->disk, inode_at(a, "x").stat.inode, "3", GN_FDISK_KEEP_MTIME | GN_FDISK_KEEP_CTIME);
    settle();
    EXPECT_EVERYWHERE("x=3");
}

TEST(a_file_that_is_being_written_is_busy_and_is_not_sent)
{
    put(a, "y", "1");
    for (unsigned i = 0; i < 50U; i++) {
        put(a, "x", i % 2U ? "odd" : "even");
        gn_folder_engine_rescan(a->engine);
        run(GN_MS(100));
    }
    assert_string_equal(problems(a), "x:busy");
    EXPECT_TREE(b, "y=1");
    set_trap((struct trap){a, "hash", "x", GN_OK, edit_x});
    settle();
    EXPECT_EVERYWHERE("x=9 y=1");
    assert_int_equal(status(b).trash_files, 0);
}

TEST(without_watches_the_folder_is_scanned_every_minute)
{
    set_trap((struct trap){a, "watch", NULL, GN_E_NO_SPACE, NULL});
    restart(a);
    settle();
    put(a, "x", "1");
    run(GN_MINUTES(1));
    assert_true(status(a).polling);
    EXPECT_EVERYWHERE("x=1");
}

/* ---- Damage ---- */

TEST(damage_that_a_transfer_reveals_is_repaired_and_never_published)
{
    gn_fmember_stop(c);
    put(a, "x", "good");
    settle();
    const uint64_t published = swarm.published;
    gn_fdisk_damage(&a->disk, "x");
    gn_fmember_start(c);
    settle();
    EXPECT_EVERYWHERE("x=good");
    assert_string_equal(problems(a), "x:repaired");
    assert_int_equal(status(a).trash_files, 1);
    swarm.now += GN_MINUTES(31U * 24U * 60U);
    settle();
    assert_int_equal(swarm.published, published);
    assert_string_equal(problems(a), "");
}

TEST(a_damaged_file_stays_until_a_good_copy_is_reachable_even_if_it_is_renamed)
{
    put(a, "x", "good");
    put(a, "y", "fine");
    settle();
    a->partition = 1;
    gn_fdisk_damage(&a->disk, "x");
    gn_folder_engine_check(a->engine);
    settle();
    assert_true(status(a).check.state == GN_FOLDER_CHECK_DONE && status(a).check.files == 2 &&
                status(a).check.damaged == 1);
    assert_string_equal(problems(a), "x:damaged x:unavailable@a");
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, inode_at(a, "x").stat.mtime_ns);
    restart(a);
    settle();
    mv(a, "x", "z");
    settle();
    EXPECT_TREE(a, "y=fine z=#ood");
    a->partition = 0;
    run(GN_MINUTES(2));
    EXPECT_EVERYWHERE("y=fine z=good");
}

TEST(read_errors_that_pass_leave_the_only_copy_intact)
{
    a->partition = 1;
    put(a, "x", "good");
    settle();
    set_trap((struct trap){a, "hash", "x", GN_E_IO, NULL});
    gn_folder_engine_check(a->engine);
    settle();
    assert_int_equal(status(a).damaged, 1);
    a->hook.fn = NULL;
    a->partition = 0;
    run(GN_MINUTES(3));
    EXPECT_EVERYWHERE("x=good");
}

TEST(changes_of_other_members_do_not_turn_damage_into_an_edit)
{
    put(a, "chmod", "one");
    put(a, "moved", "two");
    settle();
    gn_fdisk_damage(&b->disk, "chmod");
    gn_fdisk_damage(&b->disk, "moved");
    set_attributes(a, "chmod", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    mv(a, "moved", "new");
    set_attributes(a, "new", GN_FOLDER_MODE_EXEC, DAY_NS);
    settle();
    EXPECT_EVERYWHERE("chmod=one new=two");
}

TEST(bytes_that_may_be_damage_or_an_edit_are_kept_beside_the_good_version)
{
    char copy[GN_FOLDER_PATH_MAX] = "";
    put(a, "chmod", "one");
    put(a, "chown", "two");
    put(a, "moved", "six");
    settle();
    gn_fmember_stop(a);
    gn_fdisk_damage(&a->disk, "chmod");
    gn_fdisk_damage(&a->disk, "moved");
    set_attributes(a, "chmod", GN_FOLDER_MODE_PRIVATE, inode_at(a, "chmod").stat.mtime_ns);
    mv(a, "moved", "new");
    a->partition = 1;
    gn_fmember_start(a);
    settle();
    gn_fdisk_damage(&a->disk, "chown");
    set_attributes(a, "chown", 0, inode_at(a, "chown").stat.mtime_ns);
    settle();
    restart(a);
    settle();
    assert_non_null(strstr(problems(a), "chmod:doubtful chown:doubtful new:doubtful"));
    a->partition = 0;
    run(GN_MINUTES(2));
    EXPECT_EVERYWHERE("chmod=one chmod~=#ne chown=two chown~=#wo new=six new~=#ix");
    assert_int_equal(inode_at(b, "chmod").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_non_null(strstr(problems(a), ":kept_both"));
    gn_fdisk_walk(&a->disk, "", false, find_conflict, copy);
    rm(b, copy);
    settle();
    assert_int_equal(status(a).problems, 2);
}

TEST(a_write_after_a_rename_or_a_reused_inode_is_not_taken_for_damage)
{
    a->disk.quirks.reuses_inodes = true;
    put(a, "x", "1");
    settle();
    const struct gn_folder_stat old = inode_at(a, "x").stat;
    mv(a, "x", "y");
    gn_fdisk_write_inode(&a->disk, old.inode, "2", GN_FDISK_KEEP_MTIME);
    settle();
    EXPECT_EVERYWHERE("y=2");
    gn_fmember_stop(a);
    rm(a, "y");
    put(a, "z", "3");
    set_attributes(a, "z", 0, old.mtime_ns);
    assert_int_equal(inode_at(a, "z").stat.inode, old.inode);
    gn_fmember_start(a);
    settle();
    EXPECT_EVERYWHERE("z=3");
}

/* ---- Moves and costs ---- */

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

/* ---- Attributes and links ---- */

TEST(times_of_1970_or_the_future_are_copied_and_decide_nothing)
{
    b->disk.clock_offset_ns = -20000 * DAY_NS;
    put(a, "x", "1");
    set_attributes(a, "x", 0, 90000 * DAY_NS);
    settle();
    assert_true(inode_at(b, "x").stat.mtime_ns == 90000 * DAY_NS);
    put(b, "x", "2");
    set_attributes(b, "x", GN_FOLDER_MODE_EXEC, 0);
    settle();
    EXPECT_EVERYWHERE("x=2");
    assert_true(inode_at(a, "x").stat.mtime_ns == 0 && inode_at(a, "x").stat.mode == GN_FOLDER_MODE_EXEC);
}

TEST(a_parent_that_becomes_a_symbolic_link_is_never_followed)
{
    put(a, "d/x", "1");
    put(a, "other/keep", "2");
    settle();
    b->lost_events = 100;
    rm(b, "d");
    assert_int_equal(ops(b).make_link(&b->disk, "d", "other"), GN_OK);
    put(a, "d/new", "3");
    run(GN_MINUTES(1));
    EXPECT_EVERYWHERE("d/ d/new=3 d~>other other/ other/keep=2");
}

TEST(a_disk_without_modes_and_times_echoes_no_change)
{
    b->disk.quirks.lacks_attributes = true;
    put(a, "x", "1");
    set_attributes(a, "x", GN_FOLDER_MODE_EXEC | GN_FOLDER_MODE_PRIVATE, DAY_NS);
    run(GN_MS(400));
    const uint64_t published = swarm.published;
    settle();
    restart(b);
    settle();
    assert_int_equal(swarm.published, published);
    put(b, "x", "2");
    settle();
    EXPECT_EVERYWHERE("x=2");
    assert_int_equal(inode_at(a, "x").stat.mode, GN_FOLDER_MODE_EXEC | GN_FOLDER_MODE_PRIVATE);
}

TEST(the_mount_options_of_a_disk_without_modes_change_no_mode)
{
    b->disk.quirks.lacks_attributes = true;
    restart(b);
    put(a, "key", "1");
    set_attributes(a, "key", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle();
    for (unsigned i = 0; i < 2U; i++) {
        gn_fdisk_show_mode(&b->disk, "key", i ? GN_FOLDER_MODE_EXEC : GN_FOLDER_MODE_PRIVATE);
        restart(b);
        settle();
    }
    put(b, "copy", "1");
    settle();
    assert_int_equal(inode_at(a, "key").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_int_equal(inode_at(a, "copy").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(a_chmod_that_fails_is_reported_and_a_reader_keeps_its_private_files)
{
    c->writable = false;
    restart(c);
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    set_trap((struct trap){b, "set_attributes", "x", GN_E_PERMISSION, NULL});
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    set_attributes(c, "y", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle();
    assert_string_equal(problems(b), "x:unwritable");
    assert_int_equal(inode_at(a, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_int_equal(inode_at(c, "y").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(the_winner_of_a_conflict_with_a_private_version_is_private_everywhere)
{
    put(a, "x", "1");
    settle();
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    b->partition = 1;
    put(b, "x", "2");
    settle();
    put(b, "x", "3");
    settle_concurrently();
    EXPECT_EVERYWHERE("x=3 x~=1");
    assert_int_equal(inode_at(b, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

static void make_copy_private(struct gn_fmember *m)
{
    set_attributes(m, "x.conflict-abcdefgh-20260101-00001", GN_FOLDER_MODE_PRIVATE, DAY_NS);
}

TEST(a_winner_that_inherits_an_unscanned_chmod_is_private_everywhere)
{
    put(a, "x", "1");
    settle();
    mv(a, "x", "x.conflict-abcdefgh-20260101-00001");
    settle();
    set_trap((struct trap){a, "stat", "x", GN_OK, make_copy_private});
    put(b, "x", "2");
    settle();
    EXPECT_EVERYWHERE("x=2 x~=1");
    assert_int_equal(inode_at(b, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
}

TEST(an_edit_that_arrives_after_the_removal_of_a_private_version_stays_private)
{
    put(a, "x", "1");
    put(a, "y", "1");
    settle();
    b->partition = 1;
    put(b, "x", "2");
    set_attributes(a, "x", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    set_attributes(a, "y", GN_FOLDER_MODE_PRIVATE, DAY_NS);
    settle();
    rm(a, "x");
    rm(a, "y");
    settle();
    put(a, "y", "new");
    b->partition = 0;
    settle();
    EXPECT_EVERYWHERE("x=2 y=new");
    assert_int_equal(inode_at(c, "x").stat.mode, GN_FOLDER_MODE_PRIVATE);
    assert_int_equal(inode_at(c, "y").stat.mode, 0);
}

/* ---- The trash ---- */

static void pass_days(unsigned days)
{
    swarm.now += GN_MINUTES(24U * 60U) * days;
    settle();
}

TEST(writes_into_a_displaced_file_return_as_a_copy)
{
    put(a, "x", "1");
    put(a, "y", "2");
    settle();
    const uint64_t x = inode_at(b, "x").stat.inode, y = inode_at(b, "y").stat.inode;
    put(a, "x", "3");
    put(a, "y", "4");
    settle();
    gn_fdisk_write_inode(&b->disk, x, "5", 0);
    gn_fdisk_write_inode(&b->disk, y, "6", GN_FDISK_KEEP_MTIME | GN_FDISK_KEEP_CTIME);
    settle();
    EXPECT_EVERYWHERE("x=3 x~=5 y=4");
    pass_days(31);
    EXPECT_EVERYWHERE("x=3 x~=5 y=4 y~=6");
}

TEST(the_trash_keeps_files_for_30_days_or_for_one_day_when_it_is_full)
{
    swarm.trash_bytes_max = 3;
    restart(b);
    put(a, "x", "11");
    put(a, "y", "22");
    settle();
    rm(a, "x");
    rm(a, "y");
    run(GN_MINUTES(180));
    assert_int_equal(status(b).trash_bytes, 4);
    pass_days(1);
    assert_int_equal(status(b).trash_bytes, 2);
    pass_days(28);
    assert_int_equal(status(c).trash_files, 2);
    pass_days(1);
    assert_int_equal(status(b).trash_files + status(c).trash_files, 0);
}

TEST(a_start_with_a_wrong_clock_does_not_age_the_trash)
{
    put(a, "x", "1");
    settle();
    rm(a, "x");
    settle();
    for (unsigned i = 0; i < 4U; i++) {
        b->disk.clock_offset_ns = i == 0 ? 60 * DAY_NS : i == 2 ? -9000 * DAY_NS : 0;
        restart(b);
        run(GN_MINUTES(120));
    }
    assert_int_equal(status(b).trash_files, 1);
    pass_days(30);
    assert_int_equal(status(b).trash_files, 0);
}

static void find_text(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    const char **text = data;
    (void)path;
    *text = *text && strcmp(inode->data, *text) == 0 ? NULL : *text;
}

static bool trash_has(const struct gn_fmember *m, const char *text)
{
    gn_fdisk_walk(&m->disk, GN_FOLDER_TRASH_DIR, true, find_text, (void *)&text);
    return !text;
}

TEST(frequent_versions_are_thinned_out_but_the_first_and_the_last_stay)
{
    char text[8];
    for (unsigned i = 0; i <= 60U; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        put(a, "x", text);
        run(GN_SECONDS(1));
    }
    settle();
    assert_in_range(status(b).trash_files, 33, 34);
    assert_true(trash_has(b, "0") && trash_has(b, "59") && !trash_has(b, "1"));
}

TEST(the_last_own_version_is_not_thinned_out)
{
    char text[8];
    for (unsigned i = 0; i <= 60U; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        put(i == 3U || i == 6U ? b : a, "x", text);
        run(GN_SECONDS(3));
    }
    settle();
    assert_true(trash_has(b, "6") && !trash_has(b, "3") && !trash_has(b, "7"));
}

TEST(the_ignore_rules_of_a_revoked_member_end_with_their_undoing)
{
    a->partition = 1;
    put(c, ".ghostnetignore", "*.txt\n");
    settle();
    gn_fswarm_revoke(c);
    a->partition = 0;
    settle();
    put(a, "x.txt", "1");
    settle();
    assert_int_equal(status(b).files, 2);
}

TEST(a_nearly_full_disk_loses_old_versions_before_deleted_files)
{
    put(a, "deleted", "0123456789");
    put(a, "edited", "abcdefghij");
    settle();
    rm(a, "deleted");
    put(a, "edited", "ABCDEFGHIJ");
    settle();
    b->disk.quirks.capacity = 31;
    run(GN_MINUTES(11));
    assert_true(trash_has(b, "0123456789") && !trash_has(b, "abcdefghij"));
    b->disk.quirks.capacity = 20;
    run(GN_MINUTES(11));
    assert_true(trash_has(b, "0123456789"));
    pass_days(1);
    assert_int_equal(status(b).trash_files, 0);
}

TEST(deleted_and_replaced_files_can_be_restored)
{
    uint64_t count = 0;
    put(a, "d/e/x", "1");
    put(a, "y", "2");
    settle();
    put(a, "d/e/x", "3");
    put(a, "y", "4");
    set_attributes(a, "d", GN_FOLDER_MODE_PRIVATE, 0);
    settle();
    rm(a, "d");
    settle();
    assert_int_equal(gn_fmember_restore(b, "nothing", &count), GN_E_NOT_FOUND);
    assert_int_equal(gn_fmember_restore(b, "", &count), GN_OK);
    assert_int_equal(count, 1);
    assert_int_equal(gn_fmember_restore(b, "y", &count), GN_OK);
    settle();
    EXPECT_EVERYWHERE("d/ d/e/ d/e/x=3 y=4 y~=2");
    assert_int_equal(status(a).conflicts, 0);
    assert_true(inode_at(a, "d").stat.mode == GN_FOLDER_MODE_PRIVATE && inode_at(a, "d/e").stat.mode == 0);
}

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

/* ---- Selections ---- */

static void select_only(struct gn_fmember *m, const char *path)
{
    m->only = gn_slice_of(path, path[0] ? strlen(path) + 1U : 0);
    restart(m);
    settle();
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

/* ---- Members ---- */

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

/* Rewrites the counters as format 1 or 2 stores them, and deletes the tables that the format lacks. */
static void convert_to_format(struct gn_fmember *m, unsigned format)
{
    const size_t counters_end = (size_t)(18U + (format == 1U ? 23U : 32U)) * 8U;
    uint8_t meta[512], key[GN_FOLDER_DB_KEY_MAX];
    struct gn_slice found, value;
    gn_fmember_stop(m);
    assert_true(gn_fdb_get(&m->db, gn_slice_of("", 1), &value));
    memcpy(meta, value.data, counters_end);
    memcpy(meta + counters_end, value.data + offsetof(struct gn_folder_meta, trash_clock), 24);
    gn_store_u64(meta, format);
    gn_fdb_put(&m->db, gn_slice_of("", 1), gn_slice_of(meta, counters_end + (format == 1U ? 0U : 24U)));
    while (gn_fdb_seek(&m->db, gn_slice_of(format == 1U ? "\x17" : "\x20", 1), &found, &value)) {
        memcpy(key, found.data, found.len);
        gn_fdb_del(&m->db, gn_slice_of(key, found.len));
    }
    for (uint64_t serial = 1; format == 1U && serial < 100U; serial++) { /* An entry of the trash lacks two times. */
        const struct gn_folder_key entry = gn_folder_key_number(GN_FOLDER_T_TRASH, serial);
        if (gn_fdb_get(&m->db, gn_slice_of(entry.b, entry.len), &value))
            gn_fdb_put(&m->db, gn_slice_of(entry.b, entry.len),
                       gn_slice_of(memcpy(meta, value.data, value.len), value.len - 16U));
    }
    gn_fdb_settle(&m->db, SIZE_MAX);
    gn_fmember_start(m);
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

TEST(the_trash_of_format_1_is_not_thinned_out)
{
    char text[8];
    for (unsigned i = 0; i <= 60U; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        put(a, "x", text);
        run(GN_SECONDS(1));
        if (i == 10U)
            convert_to_format(b, 1);
    }
    settle();
    assert_true(trash_has(b, "1") && trash_has(b, "8") && !trash_has(b, "15"));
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

TEST(a_database_of_a_newer_format_is_left_alone)
{
    uint8_t meta[1024];
    struct gn_slice value;
    gn_fmember_stop(a);
    assert_true(gn_fdb_get(&a->db, gn_slice_of("", 1), &value));
    assert_true(value.len <= sizeof meta);
    memcpy(meta, value.data, value.len);
    assert_int_equal(gn_load_u64(meta), 3);
    gn_store_u64(meta, 4);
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

#define CASE(name) cmocka_unit_test_setup_teardown(name, start_members, stop_members)

static const struct CMUnitTest tests[] = {
    CASE(a_disk_that_vanishes_during_a_scan_is_missing_and_publishes_nothing),
    CASE(an_empty_or_older_disk_merges_as_a_join_after_confirmation),
    CASE(the_deletion_of_most_files_is_held_until_the_user_decides),
    CASE(a_slow_deletion_of_most_files_is_held_too),
    CASE(joining_with_existing_files_gives_the_union_and_fetches_no_equal_file),
    CASE(a_rebuild_keeps_the_unsynced_changes_of_intact_rows),
    CASE(a_rebuild_lists_each_deletion_that_it_may_have_lost),
    CASE(a_row_that_cannot_be_decoded_is_a_lost_row),
    CASE(a_lost_database_does_not_claim_an_empty_mount_point),
    CASE(deletions_are_listed_until_they_are_delivered),
    CASE(edits_after_a_restore_or_a_lost_database_are_concurrent),
    CASE(a_full_disk_keeps_the_old_file_and_resumes_unaided),
    CASE(a_directory_that_cannot_be_listed_is_unknown_and_not_deleted),
    CASE(concurrent_edits_are_all_kept_even_in_conflict_copies),
    CASE(equal_edits_do_not_conflict_and_the_private_mode_wins),
    CASE(an_edit_survives_a_concurrent_deletion_or_rename_at_its_path),
    CASE(a_child_added_to_a_deleted_directory_keeps_only_its_parents),
    CASE(a_directory_keeps_the_name_and_a_concurrent_file_becomes_a_copy),
    CASE(an_edit_just_before_a_replacement_or_removal_survives),
    CASE(a_member_that_returns_after_a_year_applies_deletions_and_keeps_its_edits),
    CASE(a_deleted_directory_with_ignored_files_stays_locally),
    CASE(ignoring_and_unignoring_a_path_spreads_no_deletion),
    CASE(a_joining_member_gets_the_shared_rules_before_it_scans),
    CASE(rules_that_are_being_rewritten_or_unreadable_publish_nothing),
    CASE(unavailable_content_leaves_the_old_file_and_names_the_author),
    CASE(a_fetch_that_fails_just_after_a_sync_is_soon_repeated),
    CASE(names_that_differ_in_case_block_one_path_and_renames_of_case_work),
    CASE(an_impossible_name_is_blocked_locally_and_never_removed),
    CASE(special_files_mounts_and_reserved_names_are_listed_and_not_synced),
    CASE(an_edit_that_keeps_size_and_mtime_is_found),
    CASE(a_file_that_is_being_written_is_busy_and_is_not_sent),
    CASE(without_watches_the_folder_is_scanned_every_minute),
    CASE(a_moved_tree_is_neither_hashed_nor_copied_nor_sent),
    CASE(an_edit_or_a_crash_during_the_move_of_a_directory_loses_nothing),
    CASE(swapped_copied_and_revived_files_reuse_local_content),
    CASE(an_idle_folder_wakes_only_for_the_hourly_checks),
    CASE(compaction_bounds_the_space_and_a_new_member_gets_the_same_tree),
    CASE(times_of_1970_or_the_future_are_copied_and_decide_nothing),
    CASE(a_parent_that_becomes_a_symbolic_link_is_never_followed),
    CASE(a_disk_without_modes_and_times_echoes_no_change),
    CASE(writes_into_a_displaced_file_return_as_a_copy),
    CASE(the_trash_keeps_files_for_30_days_or_for_one_day_when_it_is_full),
    CASE(deleted_and_replaced_files_can_be_restored),
    CASE(a_reader_keeps_its_edits_unpublished_and_lists_them),
    CASE(changes_that_a_revocation_drops_become_conflict_copies),
    CASE(a_version_that_a_revocation_drops_loses_against_a_valid_edit),
    CASE(a_readmitted_member_delivers_only_the_changes_that_replace_no_later_one),
    CASE(a_revocation_makes_no_private_path_readable),
    CASE(a_revoked_member_with_a_new_permission_publishes_again),
    CASE(a_revocation_makes_no_conflict_copy_of_a_file_that_was_overwritten_offline),
    CASE(format_3_stores_that_a_revocation_has_broken_a_group),
    CASE(a_reader_drops_the_records_that_a_revocation_drops),
    CASE(a_group_acts_only_when_it_is_complete),
    CASE(a_database_of_format_1_opens_and_gets_the_new_tables),
    CASE(damage_that_a_transfer_reveals_is_repaired_and_never_published),
    CASE(a_damaged_file_stays_until_a_good_copy_is_reachable_even_if_it_is_renamed),
    CASE(changes_of_other_members_do_not_turn_damage_into_an_edit),
    CASE(the_mount_options_of_a_disk_without_modes_change_no_mode),
    CASE(a_chmod_that_fails_is_reported_and_a_reader_keeps_its_private_files),
    CASE(a_join_with_other_rules_applies_both_until_the_copy_is_deleted),
    CASE(concurrent_rules_leak_nothing_whenever_a_member_crashes),
    CASE(a_join_waits_for_rules_that_no_member_can_deliver_yet),
    CASE(patterns_and_rule_files_without_effect_are_listed),
    CASE(creating_and_removing_a_tree_costs_no_more_than_its_size_and_depth_demand),
    CASE(a_start_with_a_wrong_clock_does_not_age_the_trash),
    CASE(frequent_versions_are_thinned_out_but_the_first_and_the_last_stay),
    CASE(a_nearly_full_disk_loses_old_versions_before_deleted_files),
    CASE(a_hold_lets_the_changes_of_other_members_arrive_and_lasts),
    CASE(packing_git_objects_is_not_held_but_deleting_the_repository_is),
    CASE(busy_ignored_files_leave_the_folder_synced),
    CASE(read_errors_that_pass_leave_the_only_copy_intact),
    CASE(a_path_or_the_folder_returns_to_any_earlier_state),
    CASE(a_reader_drops_its_conflict_copy_only_if_a_writer_has_replaced_the_loser),
    CASE(a_reader_reverts_its_changes_into_the_trash),
    CASE(bytes_that_may_be_damage_or_an_edit_are_kept_beside_the_good_version),
    CASE(a_write_after_a_rename_or_a_reused_inode_is_not_taken_for_damage),
    CASE(the_winner_of_a_conflict_with_a_private_version_is_private_everywhere),
    CASE(a_winner_that_inherits_an_unscanned_chmod_is_private_everywhere),
    CASE(an_edit_that_arrives_after_the_removal_of_a_private_version_stays_private),
    CASE(a_rewind_keeps_new_files_that_may_be_the_only_copy_of_an_older_file),
    CASE(a_rewind_undoes_changes_between_files_and_directories),
    CASE(a_rewind_continues_after_a_path_that_fails_and_keeps_the_new_files),
    CASE(moving_a_path_out_of_the_selection_holds_its_deletion),
    CASE(unchanged_files_follow_the_other_members_when_the_selection_grows),
    CASE(a_revert_spares_ignored_files_and_replaces_a_file_only_after_its_download),
    CASE(a_slow_removal_does_not_review_all_missing_paths_after_each_scan),
    CASE(the_last_own_version_is_not_thinned_out),
    CASE(the_ignore_rules_of_a_revoked_member_end_with_their_undoing),
    CASE(the_trash_of_format_1_is_not_thinned_out),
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
    CASE(a_rewind_does_not_return_a_version_that_a_fast_clock_has_replaced),
    CASE(a_file_that_was_damaged_in_the_trash_is_not_restored),
    CASE(a_date_in_the_far_future_does_not_prevent_later_rewinds),
    CASE(a_rewind_remembers_a_fast_clock_that_a_restart_has_corrected),
    CASE(a_rewind_keeps_an_earlier_file_that_a_fast_clock_has_dated),
    CASE(a_rewind_names_a_later_change_that_has_not_arrived),
    CASE(a_small_folder_that_rotates_its_files_holds_no_deletion),
    CASE(too_many_concurrent_records_are_reported_until_the_path_is_saved),
    CASE(a_rewind_does_not_remove_files_that_were_selected_later),
    CASE(a_rewind_names_the_files_that_are_being_written),
    CASE(a_rewind_keeps_a_file_that_was_moved_into_the_selection),
    CASE(a_rewind_keeps_a_moved_file_whose_old_name_is_in_use_again),
    CASE(a_rewind_restores_the_mode_of_a_file_that_became_private_before_it_changed),
    CASE(a_selection_follows_a_move_but_not_a_deletion_with_an_older_copy),
    CASE(only_own_files_after_the_last_delivery_are_undelivered_also_after_a_restart),
    CASE(merged_files_are_undelivered_after_a_lost_database_a_confirmation_or_a_larger_selection),
    CASE(a_rewind_leaves_the_paths_that_changed_while_the_disk_was_not_watched),
    CASE(an_open_file_is_replaced_or_removed_only_after_it_is_closed),
    CASE(a_write_to_an_open_file_beats_a_waiting_change_from_a_fast_clock),
    CASE(the_newer_edit_keeps_the_name_even_if_the_older_edit_is_published_later),
    CASE(a_database_of_a_newer_format_is_left_alone),
    cmocka_unit_test(no_failed_allocation_loses_a_change_or_leaks),
};

int main(void)
{
    return cmocka_run_group_tests(tests, NULL, NULL);
}
