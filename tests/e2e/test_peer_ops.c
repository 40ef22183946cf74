/* tests/e2e/test_peer_ops.c - tests the embedded peer's keys, watches, background operations, API socket and behaviour
 * after fork. */
#include <fcntl.h>
#include <ftw.h>
#include <ghostnet/ghostnet.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/gn_cmocka.h"

#define UNKNOWN_LINK "ghost:baaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define PATIENCE_MS 60000
#define ASSERT_OK(call) assert_int_equal((call), GN_OK)

/* Each test runs in a temporary current directory, with one peer that owns one space. */
struct rig {
    char folder[32];
    struct gn_peer *one, *two;
    char space[GN_PEER_KEY_MAX];
    char why[GN_PEER_WHY_MAX];
};

static struct gn_peer *open_peer(const char *folder, const char *listen)
{
    struct gn_peer *peer = NULL;
    struct gn_peer_config config;
    char why[GN_PEER_WHY_MAX];
    gn_peer_config_init(&config);
    config.data_dir = folder;
    config.listen = listen;
    config.serve_api = true;
    if (gn_peer_new(&peer, why, &config))
        fail_msg("%s", why);
    return peer;
}

static int set_up(void **state)
{
    struct rig *r = calloc(1, sizeof *r);
    *state = r;
    (void)snprintf(r->folder, sizeof r->folder, "/tmp/gn-peer-XXXXXX");
    if (!mkdtemp(r->folder) || chdir(r->folder) != 0)
        return -1;
    r->one = open_peer("one", "127.0.0.1:0");
    return gn_peer_space_create(r->one, r->why, r->space, 0) ? -1 : 0;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    return remove(path);
}

static int tear_down(void **state)
{
    struct rig *r = *state;
    const bool failed = gn_peer_close(r->two) || gn_peer_close(r->one) || chdir("/") != 0 ||
                        nftw(r->folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS) != 0;
    free(r);
    return failed ? -1 : 0;
}

/* Reads the next change, checks it, and returns its cursor. A NULL `value` expects a deletion. */
static uint64_t expect_change(struct gn_peer_op *watch, const char *key, const char *value)
{
    struct gn_peer_entry *change = NULL;
    ASSERT_OK(gn_peer_watch_next(watch, NULL, &change, PATIENCE_MS));
    assert_string_equal(change->key, key);
    assert_string_equal(change->value, value ? value : "");
    assert_int_equal(change->deleted, value == NULL);
    const uint64_t cursor = change->cursor;
    free(change);
    return cursor;
}

static bool is_readable(struct gn_peer *peer, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = gn_peer_fd(peer), .events = POLLIN}, 1, timeout_ms) == 1;
}

/* ---- Keys ---- */

static void keys_replicate_and_a_watch_resumes_at_its_cursor(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *watch = NULL;
    struct gn_peer_space **spaces = NULL;
    struct gn_peer_entry *entry = NULL;
    char *ticket = NULL, joined[GN_PEER_KEY_MAX];
    r->two = open_peer("two", "127.0.0.1:0");
    ASSERT_OK(gn_peer_kv_put(r->one, r->why, r->space, "a/1", "x", 1));
    ASSERT_OK(gn_peer_space_ticket(r->one, r->why, &ticket, r->space, GN_PEER_READ, NULL));
    ASSERT_OK(gn_peer_space_join(r->two, r->why, joined, ticket));
    free(ticket);
    ASSERT_OK(gn_peer_space_list(r->two, r->why, &spaces));
    assert_string_equal(spaces[0]->id, r->space);
    assert_int_equal(spaces[0]->right, GN_PEER_READ);
    assert_null(spaces[1]);
    free(spaces);
    assert_int_equal(gn_peer_kv_put(r->two, r->why, joined, "a/1", "y", 1), GN_E_REFUSED);

    ASSERT_OK(gn_peer_kv_follow(r->two, r->why, &watch, joined, "a/", GN_PEER_WATCH_ALL));
    const uint64_t cursor = expect_change(watch, "a/1", "x");
    assert_true(expect_change(watch, "", "") >= cursor);
    ASSERT_OK(gn_peer_space_wait(r->two, r->why, joined, 1));
    uint64_t deleted = 0;
    assert_int_equal(gn_peer_kv_delete_prefix(r->two, r->why, &deleted, joined, "a/", 0), GN_E_REFUSED);
    ASSERT_OK(gn_peer_kv_put(r->one, r->why, r->space, "c/1", "x", 1));
    ASSERT_OK(gn_peer_kv_delete_prefix(r->one, r->why, &deleted, r->space, "c/", 0));
    assert_int_equal(deleted, 1);
    gn_peer_op_free(watch);
    ASSERT_OK(gn_peer_kv_put(r->one, r->why, r->space, "b", "ignored", 7));
    ASSERT_OK(gn_peer_kv_delete(r->one, r->why, r->space, "a/1"));
    ASSERT_OK(gn_peer_kv_watch(r->two, r->why, &watch, joined, "a/", cursor));
    (void)expect_change(watch, "a/1", NULL);
    ASSERT_OK(gn_peer_space_leave(r->two, r->why, joined));
    assert_int_equal(gn_peer_watch_next(watch, r->why, &entry, PATIENCE_MS), GN_E_CLOSED);
    gn_peer_op_free(watch);
    assert_int_equal(gn_peer_kv_watch(r->one, r->why, &watch, r->space, NULL, UINT64_MAX / 4U), GN_E_STALE);
    assert_null(watch);
}

static void a_losing_write_is_flagged_listed_and_dismissed(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *watch = NULL;
    struct gn_peer_entry *change = NULL;
    struct gn_peer_conflict **conflicts = NULL;
    char *ticket = NULL, joined[GN_PEER_KEY_MAX];
    ASSERT_OK(gn_peer_space_ticket(r->one, r->why, &ticket, r->space, GN_PEER_WRITE, "anna"));
    ASSERT_OK(gn_peer_kv_put(r->one, r->why, r->space, "key", "lost", 4));
    ASSERT_OK(gn_peer_close(r->one));
    r->one = NULL;
    r->two = open_peer("two", "127.0.0.1:0");
    ASSERT_OK(gn_peer_space_join(r->two, r->why, joined, ticket));
    free(ticket);
    ASSERT_OK(gn_peer_kv_put(r->two, r->why, joined, "key", "won", 3));
    r->one = open_peer("one", "127.0.0.1:0");
    ASSERT_OK(gn_peer_kv_watch(r->one, r->why, &watch, r->space, NULL, GN_PEER_WATCH_NEW));
    ASSERT_OK(gn_peer_space_ticket(r->two, r->why, &ticket, joined, GN_PEER_READ, NULL));
    ASSERT_OK(gn_peer_space_join(r->one, r->why, joined, ticket)); /* The ticket has the other peer's address. */
    free(ticket);
    ASSERT_OK(gn_peer_watch_next(watch, r->why, &change, PATIENCE_MS));
    assert_true(gn_peer_change_has_conflict(change));
    ASSERT_OK(gn_peer_kv_conflicts(r->one, r->why, &conflicts, r->space, NULL, NULL));
    assert_string_equal(conflicts[0]->key, "key");
    assert_string_equal(conflicts[0]->value, "lost");
    assert_string_equal(conflicts[0]->writer, r->space);
    assert_int_equal(conflicts[0]->current_version, change->version);
    assert_true(conflicts[0]->local && !conflicts[1]);
    ASSERT_OK(gn_peer_kv_dismiss(r->one, r->why, r->space, "key", conflicts[0]->version));
    assert_int_equal(gn_peer_kv_dismiss(r->one, r->why, r->space, "key", 0), GN_E_NOT_FOUND);
    free(conflicts);
    free(change);
    gn_peer_op_free(watch);
}

static void a_revoked_writer_cannot_write_and_its_entries_stay_until_they_are_erased(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *watch = NULL;
    char *ticket = NULL, joined[GN_PEER_KEY_MAX];
    r->two = open_peer("two", "127.0.0.1:0");
    ASSERT_OK(gn_peer_space_ticket(r->one, r->why, &ticket, r->space, GN_PEER_WRITE, "anna"));
    ASSERT_OK(gn_peer_space_join(r->two, r->why, joined, ticket));
    free(ticket);
    ASSERT_OK(gn_peer_kv_watch(r->one, r->why, &watch, r->space, NULL, GN_PEER_WATCH_ALL));
    ASSERT_OK(gn_peer_kv_put(r->two, r->why, joined, "a", "x", 1));
    (void)expect_change(watch, "a", "x");
    assert_int_equal(gn_peer_space_revoke(r->two, r->why, joined, "anna", 0), GN_E_REFUSED);
    assert_int_equal(gn_peer_space_revoke(r->one, r->why, r->space, "bert", 0), GN_E_NOT_FOUND);
    assert_int_equal(gn_peer_space_revoke(r->one, r->why, r->space, "anna", 4), GN_E_INVALID);
    ASSERT_OK(gn_peer_space_revoke(r->one, r->why, r->space, "anna", 0));
    assert_int_equal(gn_peer_kv_put(r->two, r->why, joined, "b", "y", 1), GN_E_REFUSED);
    (void)expect_change(watch, "a", "x"); /* The owner has signed the entry again. */
    ASSERT_OK(gn_peer_space_revoke(r->one, r->why, r->space, "anna", GN_PEER_REVOKE_ERASE));
    (void)expect_change(watch, "a", NULL);
    gn_peer_op_free(watch);

    struct gn_peer_member **before = NULL, **after = NULL;
    ASSERT_OK(gn_peer_space_members(r->one, r->why, &before, r->space));
    assert_true(before[0] && !before[1] && before[0]->state == GN_PEER_MEMBER_CURRENT);
    const struct gn_peer_rekey rekey = {.without = (const char *[]){before[0]->id, NULL}};
    assert_int_equal(gn_peer_space_rekey(r->two, r->why, &after, joined, &rekey), GN_E_REFUSED);
    ASSERT_OK(gn_peer_space_rekey(r->one, r->why, &after, r->space, &rekey));
    assert_true(after[0] && after[0]->state == GN_PEER_MEMBER_REMOVED);
    free(before);
    free(after);
}

static void a_rekey_keeps_the_members_that_joined_before_a_time(void **state)
{
    struct rig *r = *state;
    struct gn_peer *members[] = {open_peer("two", "127.0.0.1:0"), open_peer("three", "127.0.0.1:0")};
    struct gn_peer_member **known = NULL, **plan = NULL;
    char *ticket = NULL, joined[GN_PEER_KEY_MAX];
    ASSERT_OK(gn_peer_space_ticket(r->one, r->why, &ticket, r->space, GN_PEER_WRITE, "pods"));
    for (size_t i = 0; i < 2; i++)
        ASSERT_OK(gn_peer_space_join(members[i], r->why, joined, ticket));
    free(ticket);
    for (unsigned ms = 0; !known || !known[0] || !known[1] || !*known[0]->name || !*known[1]->name; ms += 10) {
        assert_true(ms < PATIENCE_MS);
        (void)usleep(10000);
        free(known);
        ASSERT_OK(gn_peer_space_members(r->one, r->why, &known, r->space));
    }
    const struct gn_peer_rekey rekey = {.without = (const char *[]){known[0]->id, NULL},
                                        .flags = GN_PEER_REKEY_DRY_RUN};
    for (unsigned earlier = 0; earlier < 2; earlier++) {
        ASSERT_OK(gn_peer_space_rekey_keeping(r->one, r->why, &plan, r->space, &rekey, known[1]->first_seen - earlier));
        const struct gn_peer_member *other = plan[0]->state == GN_PEER_MEMBER_REMOVED ? plan[1] : plan[0];
        assert_int_equal(other->state, earlier ? GN_PEER_MEMBER_UNCONFIRMED : GN_PEER_MEMBER_CURRENT);
        free(plan);
    }
    free(known);
    for (size_t i = 0; i < 2; i++)
        ASSERT_OK(gn_peer_close(members[i]));
}

static void conditions_and_invalid_arguments_are_reported(void **state)
{
    struct rig *r = *state;
    struct gn_peer_entry *entry = NULL;
    struct gn_peer_write write = {.key = "k", .value = "a\0b", .len = 3, .condition = GN_PEER_IF_ABSENT};
    char long_key[2000] = "";
    ASSERT_OK(gn_peer_kv_write(r->one, r->why, &write.version, r->space, &write, 0));
    assert_int_equal(gn_peer_kv_write(r->one, r->why, NULL, r->space, &write, 0), GN_E_CONFLICT);
    write.condition = GN_PEER_IF_VERSION;
    ASSERT_OK(gn_peer_kv_write(r->one, r->why, NULL, r->space, &write, 0));
    const struct gn_peer_write batch[] = {{.key = "new", .value = "1", .len = 1}, write};
    assert_int_equal(gn_peer_kv_batch(r->one, r->why, r->space, batch, 2, 0), GN_E_CONFLICT);
    assert_int_equal(gn_peer_kv_get(r->one, r->why, &entry, r->space, "new"), GN_E_NOT_FOUND);
    ASSERT_OK(gn_peer_kv_get(r->one, r->why, &entry, r->space, "k"));
    assert_true(entry->len == 3 && entry->version > write.version);
    assert_memory_equal(entry->value, "a\0b", 4);
    free(entry);

    memset(long_key, 'k', sizeof long_key - 1U);
    assert_int_equal(gn_peer_kv_put(r->one, r->why, r->space, long_key, "", 0), GN_E_LIMIT);
    assert_int_equal(gn_peer_kv_put(r->one, r->why, r->space, "k", "", SIZE_MAX), GN_E_LIMIT);
    assert_int_equal(gn_peer_kv_put(r->one, r->why, r->space, "\xff", "", 0), GN_E_INVALID);
    assert_int_equal(gn_peer_kv_put(r->one, r->why, r->space, "", "", 0), GN_E_INVALID);
    assert_int_equal(gn_peer_kv_get(r->one, r->why, &entry, "no such space", "k"), GN_E_INVALID);
    assert_null(entry);
}

static void a_null_space_is_the_private_default_space_only_for_keys(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *watch = NULL;
    struct gn_peer_entry *entry = NULL, **entries = NULL;
    struct gn_peer_space **spaces = NULL;
    char *ticket = NULL;
    ASSERT_OK(gn_peer_kv_watch(r->one, r->why, &watch, NULL, NULL, GN_PEER_WATCH_ALL));
    assert_int_equal(gn_peer_kv_get(r->one, r->why, &entry, NULL, "k"), GN_E_NOT_FOUND);
    assert_int_equal(gn_peer_kv_delete(r->one, r->why, NULL, "k"), GN_E_NOT_FOUND);
    ASSERT_OK(gn_peer_kv_list(r->one, r->why, &entries, NULL, NULL, NULL));
    ASSERT_OK(gn_peer_space_list(r->one, r->why, &spaces));
    assert_true(!entries[0] && !spaces[1] && !(spaces[0]->flags & GN_PEER_SPACE_IS_DEFAULT));
    free(entries);
    free(spaces);

    ASSERT_OK(gn_peer_kv_put(r->one, r->why, NULL, "k", "private", 7));
    (void)expect_change(watch, "k", "private");
    gn_peer_op_free(watch);
    assert_int_equal(gn_peer_kv_get(r->one, r->why, &entry, "own", "k"), GN_E_NOT_FOUND);
    assert_int_equal(gn_peer_space_ticket(r->one, r->why, &ticket, NULL, GN_PEER_READ, NULL), GN_E_NOT_FOUND);
    assert_int_equal(gn_peer_space_leave(r->one, r->why, NULL), GN_E_NOT_FOUND);
    ASSERT_OK(gn_peer_space_list(r->one, r->why, &spaces));
    assert_true(spaces[1] && spaces[1]->flags == GN_PEER_SPACE_IS_DEFAULT);
    ASSERT_OK(gn_peer_kv_get(r->one, r->why, &entry, spaces[1]->id, "k"));
    assert_int_equal(entry->expires, 0);
    free(entry);
    free(spaces);

    ASSERT_OK(gn_peer_space_leave(r->one, r->why, GN_PEER_DEFAULT_SPACE));
    ASSERT_OK(gn_peer_space_ticket(r->one, r->why, &ticket, GN_PEER_DEFAULT_SPACE, GN_PEER_READ, NULL));
    assert_int_equal(gn_peer_kv_get(r->one, r->why, &entry, NULL, "k"), GN_E_NOT_FOUND);
    free(ticket);
}

static void a_slow_watcher_and_a_paged_listing_see_every_key(void **state)
{
    enum { KEYS = 1100 };
    static char names[KEYS][8];
    static struct gn_peer_write writes[KEYS];
    struct rig *r = *state;
    struct gn_peer_op *watch = NULL;
    struct gn_peer_entry **first = NULL, **second = NULL, *change = NULL;
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(names[i], sizeof names[i], "%04u", i);
        writes[i] = (struct gn_peer_write){.key = names[i], .value = "v", .len = 1};
    }
    ASSERT_OK(gn_peer_kv_watch(r->one, r->why, &watch, r->space, NULL, GN_PEER_WATCH_NEW));
    assert_false(is_readable(r->one, 0));
    ASSERT_OK(gn_peer_kv_batch(r->one, r->why, r->space, writes, KEYS, 0));
    ASSERT_OK(gn_peer_kv_list(r->one, r->why, &first, r->space, NULL, NULL));
    assert_null(first[1000]);
    ASSERT_OK(gn_peer_kv_list(r->one, r->why, &second, r->space, NULL, first[999]->key));
    assert_string_equal(second[99]->key, "1099");
    assert_null(second[100]);
    free(first);
    free(second);
    assert_true(is_readable(r->one, PATIENCE_MS));
    assert_ptr_equal(gn_peer_next_ready(r->one), watch);
    (void)usleep(50000); /* Lets the watch's queue fill up. */
    for (unsigned i = 0; i < KEYS; i++)
        (void)expect_change(watch, names[i], "v");
    assert_int_equal(gn_peer_watch_next(watch, r->why, &change, 1), GN_E_AGAIN);
    assert_false(is_readable(r->one, 0));
    gn_peer_op_free(watch);
}

static void a_held_key_is_deleted_when_it_is_released(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *watch = NULL, *hold = NULL;
    struct gn_peer_entry *entry = NULL;
    const struct gn_peer_write write = {.key = "web", .value = "up", .len = 2, .ttl_s = 3600};
    ASSERT_OK(gn_peer_set_name(r->one, r->why, "services", r->space));
    assert_int_equal(gn_peer_set_name(r->one, r->why, "not a name", r->space), GN_E_INVALID);
    ASSERT_OK(gn_peer_kv_watch(r->one, r->why, &watch, r->space, NULL, GN_PEER_WATCH_NEW));
    ASSERT_OK(gn_peer_kv_hold(r->one, r->why, &hold, "services", &write));
    (void)expect_change(watch, "web", "up");
    gn_peer_op_free(hold);
    (void)expect_change(watch, "web", NULL);
    gn_peer_op_free(watch);
    assert_int_equal(gn_peer_kv_hold(r->one, r->why, &hold, "unknown", &write), GN_E_INVALID);
    assert_null(hold);

    ASSERT_OK(gn_peer_kv_hold(r->one, r->why, &hold, "services", &write));
    ASSERT_OK(gn_peer_close(r->one));
    assert_int_equal(gn_peer_op_wait(hold, r->why, 0), GN_E_CANCELLED);
    gn_peer_op_free(hold);
    r->one = open_peer("one", "127.0.0.1:0");
    assert_int_equal(gn_peer_kv_get(r->one, r->why, &entry, "services", "web"), GN_E_NOT_FOUND);
}

static void a_job_that_runs_once_survives_the_loss_of_its_lock(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *job = NULL, *plain = NULL;
    char *ticket = NULL, joined[GN_PEER_KEY_MAX];
    ASSERT_OK(gn_peer_space_set_voters(r->one, r->why, r->space, (const char *[]){"self", NULL}, 0));
    r->two = open_peer("two", "127.0.0.1:0");
    ASSERT_OK(gn_peer_space_ticket(r->one, r->why, &ticket, r->space, GN_PEER_WRITE, "two"));
    ASSERT_OK(gn_peer_space_join(r->two, r->why, joined, ticket));
    free(ticket);
    ASSERT_OK(gn_peer_space_wait(r->two, r->why, r->space, 60));
    ASSERT_OK(
        gn_peer_kv_lock(r->one, r->why, &job, r->space, &(struct gn_peer_lock_request){.name = "a", .once = true}));
    ASSERT_OK(gn_peer_kv_lock(r->one, r->why, &plain, r->space, &(struct gn_peer_lock_request){.name = "b"}));
    enum gn_err err = GN_E_NOT_FOUND; /* The owner may not have learned of the new member yet. */
    for (int i = 0; i < 600 && err && gn_peer_op_wait(plain, NULL, 100) == GN_E_AGAIN; i++)
        err = gn_peer_space_set_voters(r->one, r->why, r->space, (const char *[]){"self", "two", NULL}, 0);
    assert_int_equal(gn_peer_op_wait(plain, r->why, PATIENCE_MS), GN_E_EXPIRED);
    assert_int_equal(gn_peer_op_wait(job, r->why, 100), GN_E_AGAIN);
    assert_int_equal(gn_peer_lock_remaining_ms(job), UINT_MAX);
    gn_peer_op_cancel(job);
    assert_int_equal(gn_peer_op_wait(job, r->why, PATIENCE_MS), GN_E_CANCELLED);
    assert_int_equal(gn_peer_lock_remaining_ms(job), 0);
    gn_peer_op_free(job);
    gn_peer_op_free(plain);
}

static void a_lock_has_one_holder_and_a_rising_fence(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *lock = NULL, *other = NULL;
    const struct gn_peer_lock_request patient = {.name = "job", .timeout_s = 60},
                                      brief = {.name = "job", .timeout_s = 1};
    const struct gn_peer_lock_request once = {.name = "monday", .once = true};
    assert_int_equal(gn_peer_kv_lock(r->one, r->why, &lock, r->space, &patient), GN_E_UNSUPPORTED);
    ASSERT_OK(gn_peer_space_set_voters(r->one, r->why, r->space, (const char *[]){"self", NULL}, 0));
    ASSERT_OK(gn_peer_kv_lock(r->one, r->why, &lock, r->space, &patient));
    const uint64_t fence = gn_peer_lock_fence(lock);
    assert_int_equal(gn_peer_kv_lock(r->one, r->why, &other, r->space, &brief), GN_E_TIMEOUT);
    assert_in_range(gn_peer_lock_remaining_ms(lock), 1, 9000);
    gn_peer_op_cancel(lock);
    assert_int_equal(gn_peer_lock_remaining_ms(lock), 0);
    assert_int_equal(gn_peer_op_wait(lock, r->why, PATIENCE_MS), GN_E_CANCELLED);
    gn_peer_op_free(lock);

    ASSERT_OK(gn_peer_kv_lock(r->one, r->why, &lock, r->space, &once));
    gn_peer_op_free(lock);
    assert_int_equal(gn_peer_kv_lock(r->one, r->why, &lock, r->space, &once), GN_E_EXISTS);

    ASSERT_OK(gn_peer_kv_lock(r->one, r->why, &lock, r->space, &brief));
    assert_true(fence > 0 && gn_peer_lock_fence(lock) > fence);
    ASSERT_OK(gn_peer_space_leave(r->one, r->why, r->space));
    assert_int_equal(gn_peer_op_wait(lock, r->why, PATIENCE_MS), GN_E_CLOSED);
    assert_int_equal(gn_peer_lock_remaining_ms(lock), 0);
    gn_peer_op_free(lock);
}

/* ---- Operations ---- */

static void the_descriptor_reports_each_operation_once(void **state)
{
    struct rig *r = *state;
    bool seen[20] = {false};
    for (unsigned i = 0; i < sizeof seen; i++) {
        struct gn_peer_op *op = NULL;
        const char key[] = {(char)('a' + i), '\0'};
        ASSERT_OK(gn_peer_start_kv_write(r->one, r->why, &op, r->space, &(struct gn_peer_write){.key = key}, 0));
        gn_peer_op_set_data(op, &seen[i]);
    }
    for (unsigned i = 0; i < sizeof seen; i++) {
        assert_true(is_readable(r->one, PATIENCE_MS));
        struct gn_peer_op *op = gn_peer_next_ready(r->one);
        bool *flag = gn_peer_op_data(op);
        assert_false(*flag);
        *flag = true;
        ASSERT_OK(gn_peer_op_wait(op, r->why, 0));
        assert_int_equal(gn_peer_op_entry(op)->key[0], 'a' + (flag - seen));
        assert_null(gn_peer_op_text(op));
        gn_peer_op_free(op);
    }
    assert_false(is_readable(r->one, 0));
    assert_null(gn_peer_next_ready(r->one));
}

static void operations_can_be_cancelled_and_outlive_their_peer(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *cancelled = NULL, *sibling = NULL;
    ASSERT_OK(gn_peer_start_fetch(r->one, r->why, &cancelled, UNKNOWN_LINK, "copy"));
    ASSERT_OK(gn_peer_start_fetch(r->one, r->why, &sibling, UNKNOWN_LINK, "copy"));
    assert_int_equal(gn_peer_op_wait(cancelled, r->why, 20), GN_E_AGAIN);
    gn_peer_op_cancel(cancelled);
    assert_int_equal(gn_peer_op_wait(cancelled, r->why, PATIENCE_MS), GN_E_CANCELLED);
    assert_int_equal(gn_peer_op_wait(sibling, r->why, 20), GN_E_AGAIN);
    ASSERT_OK(gn_peer_close(r->one));
    r->one = NULL;
    assert_int_equal(gn_peer_op_wait(sibling, r->why, 0), GN_E_CANCELLED);
    gn_peer_op_cancel(sibling);
    gn_peer_op_free(sibling);
    gn_peer_op_free(cancelled);
}

/* Sends a request to the second peer's API socket. */
static void limit_upload_rate_of_two(void)
{
    static const char body[] = "{\"name\": \"up\", \"value\": \"4MB\"}";
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "two/api.sock"};
    char status[13] = "";
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
    assert_true(dprintf(fd,
                        "POST /v1/limits HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                        "Content-Length: %zu\r\n\r\n%s",
                        strlen(body), body) > 0);
    assert_int_equal(recv(fd, status, sizeof status - 1U, MSG_WAITALL), sizeof status - 1U);
    assert_string_equal(status, "HTTP/1.1 200");
    assert_int_equal(close(fd), 0);
}

/* Zeros or compressible bytes would arrive too quickly, despite a rate limit. */
static void write_random_file(const char *path, size_t size)
{
    uint8_t block[256];
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    for (size_t at = 0; at < size; at += sizeof block)
        assert_true(getentropy(block, sizeof block) == 0 && fwrite(block, sizeof block, 1, file) == 1);
    assert_int_equal(fclose(file), 0);
}

/* Starts to fetch `link` into the file "copy", and returns when a part of the file has arrived. */
static struct gn_peer_op *fetch_partly(struct rig *r, const char *link)
{
    struct gn_peer_op *op = NULL;
    uint64_t done = 0, total = 0;
    ASSERT_OK(gn_peer_start_fetch(r->one, r->why, &op, link, "copy"));
    while (done == 0) {
        assert_int_equal(gn_peer_op_wait(op, NULL, 5), GN_E_AGAIN);
        gn_peer_op_progress(op, &done, &total);
    }
    assert_true(done < total);
    return op;
}

/* Closes the downloading peer, so that its disk work has ended, and then looks for the partial file. */
static bool close_and_find_partial_file(struct rig *r)
{
    glob_t found;
    ASSERT_OK(gn_peer_close(r->one));
    r->one = NULL;
    const bool exists = glob(".copy.*", 0, NULL, &found) == 0;
    globfree(&found);
    return exists;
}

static void a_fetch_keeps_its_data_unless_it_is_cancelled(void **state)
{
    struct rig *r = *state;
    struct gn_peer_config config;
    char *link = NULL;
    write_random_file("big", 32 << 20);
    r->two = open_peer("two", "127.0.0.1:0");
    limit_upload_rate_of_two();
    ASSERT_OK(gn_peer_share(r->two, r->why, &link, "big"));
    struct gn_peer_op *op = fetch_partly(r, link);
    gn_peer_op_cancel(op);
    assert_int_equal(gn_peer_op_wait(op, r->why, PATIENCE_MS), GN_E_CANCELLED);
    gn_peer_op_free(op);
    assert_false(close_and_find_partial_file(r));

    r->one = open_peer("one", "127.0.0.1:0");
    gn_peer_op_free(fetch_partly(r, link));
    assert_true(close_and_find_partial_file(r));

    ASSERT_OK(gn_peer_unshare(r->two, r->why, link));
    assert_int_equal(gn_peer_unshare(r->two, r->why, link), GN_E_NOT_FOUND);
    gn_peer_config_init(&config);
    config.data_dir = "one";
    config.listen = "127.0.0.1:0";
    config.fetch_timeout_s = 1;
    ASSERT_OK(gn_peer_new(&r->one, r->why, &config));
    assert_int_equal(gn_peer_fetch(r->one, r->why, link, "copy"), GN_E_TIMEOUT);
    assert_true(close_and_find_partial_file(r));
    free(link);
}

/* ---- The process ---- */

/* Counts the open descriptors below `folder`. With `inherited`, counts only those that would survive an exec. */
static unsigned count_descriptors(const char *folder, bool inherited)
{
    unsigned count = 0;
    for (int fd = 0; fd < 256; fd++) {
        char name[32], path[256] = "";
        (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
        if (readlink(name, path, sizeof path - 1U) > 0 && strstr(path, folder))
            count += !inherited || !(fcntl(fd, F_GETFD) & FD_CLOEXEC);
    }
    return count;
}

static void a_forked_child_gets_errors_and_keeps_neither_files_nor_ports(void **state)
{
    struct rig *r = *state;
    struct gn_peer_op *watch = NULL;
    struct gn_peer_entry *change = NULL;
    char address[GN_PEER_ADDRESS_MAX], byte = 0;
    int to_parent[2] = {-1, -1}, to_child[2] = {-1, -1}, status = 0;
    ASSERT_OK(gn_peer_address(r->one, r->why, address));
    ASSERT_OK(gn_peer_kv_watch(r->one, r->why, &watch, r->space, NULL, GN_PEER_WATCH_NEW));
    assert_true(count_descriptors(r->folder, false) > 0);
    assert_int_equal(count_descriptors(r->folder, true), 0);
    assert_true(pipe(to_parent) == 0 && pipe(to_child) == 0);
    const pid_t child = fork();
    if (child == 0) {
        (void)alarm(PATIENCE_MS / 1000);
        const bool good = gn_peer_kv_put(r->one, r->why, r->space, "k", "", 0) == GN_E_CLOSED &&
                          strstr(r->why, "fork") && gn_peer_watch_next(watch, NULL, &change, -1) == GN_E_CLOSED &&
                          gn_peer_fd(r->one) == -1 && count_descriptors(r->folder, false) == 0 &&
                          gn_peer_close(r->one) == GN_OK;
        _exit(write(to_parent[1], &byte, 1) == 1 && read(to_child[0], &byte, 1) == 1 && good ? 0 : 1);
    }
    (void)close(to_parent[1]);
    assert_int_equal(read(to_parent[0], &byte, 1), 1);
    ASSERT_OK(gn_peer_kv_put(r->one, r->why, r->space, "k", "parent", 6));
    (void)expect_change(watch, "k", "parent");
    gn_peer_op_free(watch);
    ASSERT_OK(gn_peer_close(r->one));
    r->one = open_peer("one", strchr(address, '@') + 1);
    assert_int_equal(write(to_child[1], &byte, 1), 1);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_true(close(to_parent[0]) == 0 && close(to_child[0]) == 0 && close(to_child[1]) == 0);
}

static void the_api_socket_exists_while_the_peer_is_open(void **state)
{
    struct rig *r = *state;
    struct gn_peer_status *status = NULL;
    char address[GN_PEER_ADDRESS_MAX];
    ASSERT_OK(gn_peer_get_status(r->one, r->why, &status));
    ASSERT_OK(gn_peer_address(r->one, r->why, address));
    assert_memory_equal(status->id, address, GN_PEER_KEY_MAX - 1);
    assert_true(status->ready);
    assert_int_equal(status->messages_evicted, 0);
    free(status);
    assert_int_equal(access("one/api.sock", F_OK), 0);
    ASSERT_OK(gn_peer_close(r->one));
    r->one = NULL;
    assert_int_equal(access("one/api.sock", F_OK), -1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(keys_replicate_and_a_watch_resumes_at_its_cursor),
        TEST(a_losing_write_is_flagged_listed_and_dismissed),
        TEST(a_revoked_writer_cannot_write_and_its_entries_stay_until_they_are_erased),
        TEST(a_rekey_keeps_the_members_that_joined_before_a_time),
        TEST(conditions_and_invalid_arguments_are_reported),
        TEST(a_null_space_is_the_private_default_space_only_for_keys),
        TEST(a_slow_watcher_and_a_paged_listing_see_every_key),
        TEST(a_held_key_is_deleted_when_it_is_released),
        TEST(a_lock_has_one_holder_and_a_rising_fence),
        TEST(a_job_that_runs_once_survives_the_loss_of_its_lock),
        TEST(the_descriptor_reports_each_operation_once),
        TEST(operations_can_be_cancelled_and_outlive_their_peer),
        TEST(a_fetch_keeps_its_data_unless_it_is_cancelled),
        TEST(a_forked_child_gets_errors_and_keeps_neither_files_nor_ports),
        TEST(the_api_socket_exists_while_the_peer_is_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
