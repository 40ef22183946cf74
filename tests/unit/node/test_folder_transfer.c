/* tests/unit/node/test_folder_transfer.c - members fetch a folder's contents from each other over loopback. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/folders/hasher.h"
#include "node/folders/os_content.h"
#include "node/folders/pull.h"
#include "node/folders/serve.h"
#include "node/folders/staging.h"
#include "node/transfer/server.h"
#include "overlay/folder/wire.h"
#include "storage/blob/os_sha256.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"
#include "transport/budget/budget.h"
#include "transport/quic/state.h"

#define MIB ((uint64_t)1024 * 1024)
#define NODES 3U /* Node 0 fetches, node 1 is the author, and node 2 is another member. */
#define FILES_MAX 1100U

struct member {
    char dir[1024];
    struct gn_folder_transfer_env env;
    struct gn_budget *budget; /* The connections do not enforce these limits. */
    struct gn_folder_server *server;
    struct gn_folder_served *served;
    bool has[FILES_MAX]; /* True if the member believes that it has this file. */
    unsigned changed;
    struct gn_id removed;
};

struct file {
    struct gn_merkle_hash root;
    uint64_t length;
    bool done;
    enum gn_folder_pull_outcome outcome;
    enum gn_err err;
};

static struct world w;
static struct {
    struct member members[NODES];
    struct gn_folder_puller *puller;
    struct gn_folder_pull *pull;
    struct file files[FILES_MAX];
    unsigned files_len, unfinished, closing;
    bool asks_node_2_last; /* Node 2 is then an author that the owner does not list. */
} t;

static const char *path_of(unsigned node, const char *prefix, unsigned file)
{
    static char paths[2][1100];
    static unsigned next;
    char *path = paths[next++ % 2U];
    (void)snprintf(path, sizeof paths[0], "%s/%s%u", t.members[node].dir, prefix, file);
    return path;
}

static bool locate(void *data, char path[GN_FOLDER_COPY_PATH_MAX + 1U], const struct gn_merkle_hash *root,
                   bool skips_trash, unsigned nth)
{
    const struct member *m = data;
    (void)skips_trash;
    for (unsigned i = 0; i < t.files_len; i++)
        if (m->has[i] && gn_merkle_hash_eq(&t.files[i].root, root) && nth-- == 0)
            return snprintf(path, GN_FOLDER_COPY_PATH_MAX, "file%u", i) > 0;
    return false;
}

static void on_changed(void *data, const char *path)
{
    assert_memory_equal(path, "file", 4);
    ((struct member *)data)->changed++;
}

static size_t list_members(void *data, struct gn_contact *out, size_t max)
{
    (void)data;
    assert_true(max >= NODES);
    for (unsigned i = 0; i < 2; i++) { /* The author is listed last. */
        struct gn_addr listen[2];
        assert_int_equal(gn_host_listen(w.nodes[2 - i].host, listen), 1);
        out[i] = (struct gn_contact){.id = *gn_host_id(w.nodes[2 - i].host), .addr = listen[0]};
    }
    if (!t.asks_node_2_last)
        return 2;
    gn_links_hint(t.members[0].env.links, &out[0]);
    out[0] = out[1];
    return 1;
}

static void on_done(void *data, uint64_t tag, enum gn_folder_pull_outcome outcome, enum gn_err err)
{
    struct file *f = &t.files[tag];
    (void)data;
    assert_false(f->done);
    f->done = true;
    f->outcome = outcome;
    f->err = err;
    t.unfinished--;
}

static void on_closed(void *data)
{
    (void)data;
    t.closing--;
}

static bool is_zero(void *counter)
{
    return *(unsigned *)counter == 0;
}

static bool refuses(void *data, const struct gn_id *peer)
{
    return gn_id_eq(peer, &((struct member *)data)->removed);
}

static struct gn_folder_copies copies_of(unsigned node, uint8_t key)
{
    return (struct gn_folder_copies){.path = t.members[node].dir,
                                     .seal_key = {key},
                                     .data = &t.members[node],
                                     .locate = locate,
                                     .changed = on_changed,
                                     .refuses = refuses};
}

static void attach_pull(uint8_t key)
{
    const struct gn_folder_copies copies = copies_of(0, key);
    const struct gn_folder_pull_owner owner = {.members = list_members, .done = on_done};
    gn_folder_pull_detach(t.pull);
    t.unfinished = 0;
    assert_int_equal(gn_folder_pull_attach(&t.pull, t.puller, &copies, &owner), GN_OK);
}

static int start(void **state)
{
    (void)state;
    memset(&t, 0, sizeof t);
    world_start(&w);
    for (unsigned i = 0; i < NODES; i++) {
        struct member *m = &t.members[i];
        assert_int_equal(world_node_start(&w, i, false), GN_OK);
        (void)snprintf(m->dir, sizeof m->dir, "%s/folder%u", w.dir, i);
        assert_int_equal(mkdir(m->dir, 0700), 0);
        m->env = (struct gn_folder_transfer_env){.loop = &w.loop,
                                                 .workers = &w.nodes[i].workers,
                                                 .links = gn_host_links(w.nodes[i].host),
                                                 .group_cache = gn_group_cache_new(NULL),
                                                 .self = *gn_host_id(w.nodes[i].host)};
        const struct gn_folder_copies copies = copies_of(i, 1);
        assert_int_equal(gn_budget_new(&m->budget, gn_alloc_default()), GN_OK);
        m->env.budget = m->budget;
        assert_int_equal(gn_folder_server_new(&m->server, &m->env), GN_OK);
        assert_int_equal(gn_folder_serve_attach(&m->served, m->server, &copies), GN_OK);
    }
    assert_int_equal(gn_folder_puller_new(&t.puller, &t.members[0].env), GN_OK);
    attach_pull(1);
    return 0;
}

static int finish(void **state)
{
    (void)state;
    t.closing = NODES + 1U;
    gn_folder_pull_detach(t.pull);
    gn_folder_puller_close(t.puller, on_closed, NULL);
    for (unsigned i = 0; i < NODES; i++) {
        gn_folder_serve_detach(t.members[i].served);
        gn_folder_server_close(t.members[i].server, on_closed, NULL);
    }
    assert_true(world_run_until(&w, is_zero, &t.closing));
    for (unsigned i = 0; i < NODES; i++) {
        gn_group_cache_free(t.members[i].env.group_cache);
        gn_budget_free(t.members[i].budget);
    }
    world_end(&w);
    return 0;
}

static void hash_file(unsigned node, unsigned i)
{
    static uint8_t buf[65536];
    struct gn_merkle_builder builder;
    const int fd = open(path_of(node, "file", i), O_RDONLY);
    gn_merkle_builder_init(&builder, NULL, NULL);
    for (ssize_t n; (n = read(fd, buf, sizeof buf)) > 0;)
        assert_int_equal(gn_merkle_builder_add(&builder, buf, (size_t)n), GN_OK);
    gn_merkle_builder_end(&builder, &t.files[i].root, NULL);
    assert_int_equal(close(fd), 0);
}

/* Creates a file at the author, and also at the other member if `both` is set. */
static unsigned add_file(uint64_t length, bool both)
{
    const unsigned i = t.files_len++;
    t.files[i].length = length;
    for (unsigned node = 1; node <= (both ? 2U : 1U); node++) {
        world_file(path_of(node, "file", i), length, i + 1U);
        t.members[node].has[i] = true;
    }
    hash_file(1, i);
    return i;
}

static void flip_byte(const char *path, uint64_t offset)
{
    uint8_t byte = 0;
    const int fd = open(path, O_RDWR);
    assert_int_equal(pread(fd, &byte, 1, (off_t)offset), 1);
    byte ^= 1U;
    assert_int_equal(pwrite(fd, &byte, 1, (off_t)offset), 1);
    assert_int_equal(close(fd), 0);
}

static void want_file(unsigned i, bool with_old)
{
    char staging[32], old[32];
    (void)snprintf(staging, sizeof staging, "staged%u", i);
    (void)snprintf(old, sizeof old, "old%u", i);
    const struct gn_folder_pull_want want = {.tag = i,
                                             .root = t.files[i].root,
                                             .length = t.files[i].length,
                                             .author = t.members[t.asks_node_2_last ? 2 : 1].env.self,
                                             .staging = staging,
                                             .old = with_old ? old : NULL};
    t.files[i].done = false;
    t.unfinished++;
    assert_int_equal(gn_folder_pull_add(t.pull, &want), GN_OK);
}

/* Fetches all files, and returns the number of bytes that this took. */
static uint64_t fetch_all(bool with_old)
{
    const uint64_t before = gn_folder_pull_bytes(t.pull);
    for (unsigned i = 0; i < t.files_len; i++)
        want_file(i, with_old);
    assert_true(world_run_until(&w, is_zero, &t.unfinished));
    return gn_folder_pull_bytes(t.pull) - before;
}

static void assert_all_staged_like(unsigned node)
{
    for (unsigned i = 0; i < t.files_len; i++) {
        assert_int_equal(t.files[i].err, GN_OK);
        assert_int_equal(t.files[i].outcome, GN_FOLDER_PULL_STAGED);
        assert_true(world_same(path_of(0, "staged", i), path_of(node, "file", i)));
    }
}

static void assert_all_ended_with(enum gn_folder_pull_outcome outcome, enum gn_err err)
{
    for (unsigned i = 0; i < t.files_len; i++) {
        assert_int_equal(t.files[i].outcome, outcome);
        assert_int_equal(t.files[i].err, err);
    }
}

/* Adds a file for each way of fetching: with one request, as one group, and as several groups. */
static void add_three_sizes(bool both)
{
    (void)add_file(1000, both);
    (void)add_file(MIB, both);
    (void)add_file(5 * MIB, both);
}

static void queries_about_small_and_large_files_share_a_lane(void **state)
{
    (void)state;
    while (t.files_len < 24U)
        (void)add_file(100, true);
    (void)add_file(4 * MIB + 1, true);
    for (unsigned i = 0; i < t.files_len; i++) {
        const struct gn_folder_pull_want want = {.tag = i,
                                                 .root = t.files[i].root,
                                                 .length = t.files[i].length,
                                                 .author = t.members[1].env.self,
                                                 .staging = ""};
        t.unfinished++;
        assert_int_equal(gn_folder_pull_add(t.pull, &want), GN_OK);
    }
    assert_true(world_run_until(&w, is_zero, &t.unfinished));
    assert_all_ended_with(GN_FOLDER_PULL_STAGED, GN_OK);
}

static void files_of_all_sizes_come_from_the_first_member(void **state)
{
    static const uint64_t sizes[] = {1, 16384, 16385, 65537, 262144, 262145, 4 * MIB, 4 * MIB + 1, 12 * MIB + 5};
    (void)state;
    t.asks_node_2_last = true;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
        (void)add_file(sizes[i], i < 6);
    while (t.files_len < FILES_MAX)
        (void)add_file(100U + t.files_len, false);
    (void)fetch_all(false);
    assert_all_staged_like(1);
    assert_int_equal(gn_folder_serve_bytes(t.members[2].served), 0);
}

static void another_member_relieves_the_author_except_of_a_small_edit(void **state)
{
    (void)state;
    add_three_sizes(true);
    (void)fetch_all(false);
    assert_all_staged_like(1);
    assert_in_range(gn_folder_serve_bytes(t.members[1].served), 1000, 6 * MIB - 1U);
    assert_true(gn_folder_serve_bytes(t.members[2].served) >= MIB);
}

static void the_author_replaces_a_member_that_cannot_be_reached(void **state)
{
    (void)state;
    add_three_sizes(true);
    gn_links_drain(t.members[2].env.links);
    (void)fetch_all(false);
    assert_all_staged_like(1);
    assert_int_equal(gn_folder_serve_bytes(t.members[2].served), 0);
}

static void the_start_of_a_file_that_has_grown_is_served(void **state)
{
    (void)state;
    add_three_sizes(true);
    memset(t.members[2].has, 0, sizeof t.members[2].has);
    for (unsigned i = 0; i < t.files_len; i++)
        assert_int_equal(truncate(path_of(1, "file", i), (off_t)t.files[i].length + 100), 0);
    (void)fetch_all(false);
    assert_all_staged_like(2);
}

static void only_the_leaves_that_differ_from_the_old_version_are_sent(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++)
        (void)add_file(i == 0 ? 9 * MIB : 200000, false);
    world_file(path_of(0, "old", 0), 9 * MIB, 1);
    flip_byte(path_of(0, "old", 0), 5 * MIB);
    world_file(path_of(0, "old", 1), 200000, 2);
    assert_int_equal(truncate(path_of(0, "old", 1), 199000), 0);
    world_file(path_of(0, "old", 2), 200000, 3);
    assert_int_equal(truncate(path_of(0, "old", 2), 300000), 0);
    /* The last file's old version does not exist, so all of that file is sent. */
    assert_in_range(fetch_all(true), 200000 + 16384, 200000 + 32768);
    assert_all_staged_like(1);
}

static void a_transfer_resumes_and_distrusts_the_staging_file(void **state)
{
    (void)state;
    (void)add_file(9 * MIB, false);
    (void)add_file(MIB, false);
    world_file(path_of(0, "staged", 0), 9 * MIB, 1);
    assert_int_equal(truncate(path_of(0, "staged", 0), (off_t)(8 * MIB + MIB / 2)), 0);
    flip_byte(path_of(0, "staged", 0), 7);
    world_file(path_of(0, "staged", 1), MIB, 2);
    assert_int_equal(truncate(path_of(0, "staged", 1), (off_t)(2 * MIB)), 0);
    assert_in_range(fetch_all(false), MIB / 2 + 16384, MIB / 2 + 32768);
    assert_all_staged_like(1);
}

static void zeros_are_not_sent_and_replace_stale_bytes(void **state)
{
    (void)state;
    (void)add_file(100, false);
    t.files[0].length = 13 * MIB;
    assert_int_equal(truncate(path_of(1, "file", 0), (off_t)t.files[0].length), 0);
    hash_file(1, 0);
    world_file(path_of(0, "staged", 0), 5 * MIB, 7);
    assert_in_range(fetch_all(false), 16384, 32768);
    assert_all_staged_like(1);
}

static void ignore_job(void *data)
{
    (void)data;
}

static bool has_no_job(void *staging)
{
    return !gn_folder_staging_is_busy(staging);
}

/* Returns the request that follows the comparison of file 0 with its old version. */
static enum gn_folder_wire_op request_after_comparison(gn_time_us rtt)
{
    const struct gn_folder_staging_source source = {.has_sums = true, .rtt = rtt};
    const struct gn_folder_staging_config config = {.root = t.files[0].root,
                                                    .length = t.files[0].length,
                                                    .folder = t.members[0].dir,
                                                    .path = "staged0",
                                                    .old = "old0",
                                                    .changed = ignore_job};
    struct gn_folder_shared shared = {.env = t.members[0].env};
    struct gn_folder_wire_request r;
    gn_group_init(&shared.group, shared.env.loop, shared.env.workers, on_closed, NULL);
    struct gn_folder_staging *s = gn_folder_staging_new(&shared, &config);
    assert_non_null(s);
    gn_folder_staging_start(s);
    while (!gn_folder_staging_next(s, &r, source))
        assert_true(gn_folder_staging_is_busy(s) && world_run_until(&w, has_no_job, s));
    struct gn_folder_reply *reply = gn_folder_reply_new(&shared, &r);
    struct gn_folder_content_source file = {
        .fd = open(path_of(1, "file", 0), O_RDONLY), .copy_fd = -1, .length = r.length};
    assert_int_equal(gn_folder_content_hash_leaves(&file, (struct gn_merkle_hash *)reply->body, 0, r.count), GN_OK);
    assert_int_equal(close(file.fd), 0);
    gn_folder_staging_receive(s, reply);
    assert_true(gn_folder_staging_next(s, &r, source));
    gn_folder_staging_free(s);
    t.closing++;
    gn_group_close(&shared.group, NULL, NULL);
    assert_true(world_run_until(&w, is_zero, &t.closing));
    return r.op;
}

static void a_small_change_is_searched_for_moved_data_only_if_the_member_is_near(void **state)
{
    (void)state;
    world_file(path_of(0, "old", add_file(600000, false)), 600000, 7);
    assert_int_equal(request_after_comparison(GN_MS(30)), GN_FOLDER_WIRE_SUMS);
    assert_int_equal(request_after_comparison(GN_MS(300)), GN_FOLDER_WIRE_DATA);
}

static bool has_three_changes(void *member)
{
    return ((struct member *)member)->changed >= 3;
}

static void a_modified_file_is_reported_and_fetched_from_another_member(void **state)
{
    (void)state;
    t.asks_node_2_last = true;
    add_three_sizes(true);
    for (unsigned i = 0; i < t.files_len; i++)
        flip_byte(path_of(1, "file", i), t.files[i].length - 1U);
    (void)fetch_all(false);
    assert_all_staged_like(2);
    assert_true(world_run_until(&w, has_three_changes, &t.members[1]));
    assert_int_equal(t.members[2].changed, 0);
}

static void a_file_that_changes_after_it_was_hashed_never_yields_a_mixture(void **state)
{
    (void)state;
    (void)add_file(5 * MIB, false);
    (void)fetch_all(false); /* The author has now cached the group hashes. */
    assert_int_equal(unlink(path_of(0, "staged", 0)), 0);
    flip_byte(path_of(1, "file", 0), 4 * MIB + 9);
    (void)fetch_all(false);
    assert_all_ended_with(GN_FOLDER_PULL_UNAVAILABLE, GN_E_CHANGED);
}

/* Hashes the author's file as a scan does. */
static enum gn_err scan_file(unsigned i, bool has_second_core, bool is_cancelled)
{
    atomic_bool cancel = is_cancelled;
    const struct gn_folders_hasher hasher = {.group_cache = t.members[1].env.group_cache,
                                             .cancel = &cancel,
                                             .sha256 = gn_os_sha256_choose(),
                                             .has_second_core = has_second_core};
    struct gn_merkle_hash root;
    const int fd = open(path_of(1, "file", i), O_RDONLY);
    const enum gn_err err = gn_folders_hasher_run(&hasher, &root, fd, t.files[i].length);
    assert_int_equal(close(fd), 0);
    assert_true(err || gn_merkle_hash_eq(&root, &t.files[i].root));
    return err;
}

static void a_scan_finds_the_root_on_one_thread_and_on_two(void **state)
{
    static const uint64_t sizes[] = {0, 1, 16385, MIB + 1, 4 * MIB, 16 * MIB + 16385};
    (void)state;
    for (size_t n = 0; n < GN_ARRAY_LEN(sizes); n++) {
        const unsigned i = add_file(sizes[n], false);
        assert_int_equal(scan_file(i, false, false), GN_OK);
        assert_int_equal(scan_file(i, true, false), GN_OK);
    }
    assert_int_equal(scan_file(4, true, true), GN_E_CANCELLED);
    assert_int_equal(truncate(path_of(1, "file", 4), 3 * MIB), 0);
    assert_int_equal(scan_file(4, true, false), GN_E_CHANGED);
}

static void scanned_hashes_are_served_without_a_read_and_damage_is_still_found(void **state)
{
    (void)state;
    t.asks_node_2_last = true;
    assert_int_equal(scan_file(add_file(5 * MIB, true), true, false), GN_OK);
    flip_byte(path_of(1, "file", 0), 2 * MIB);
    world_file(path_of(0, "old", 0), 5 * MIB, 1);
    (void)fetch_all(true); /* The old version is equal, so only the group hashes are requested. */
    assert_all_staged_like(2);
    assert_int_equal(t.members[1].changed, 0);
    assert_int_equal(gn_folder_serve_bytes(t.members[2].served), 0);

    assert_int_equal(unlink(path_of(0, "staged", 0)), 0);
    (void)fetch_all(false);
    assert_all_staged_like(2);
    assert_true(t.members[1].changed > 0);
}

static void the_group_cache_evicts_the_least_recently_used_content(void **state)
{
    static struct gn_merkle_hash groups[50000]; /* The cache has space for two such contents and the newest one. */
    const struct gn_merkle_hash roots[] = {{{0}}, {{1}}, {{2}}, {{3}}};
    const uint64_t length = 4 * MIB * GN_ARRAY_LEN(groups);
    struct gn_group_cache *cache = t.members[0].env.group_cache;
    struct gn_merkle_hash got;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(roots); i++) {
        groups[7] = roots[i];
        gn_group_cache_put(cache, &roots[i], length, groups);
        assert_true(gn_group_cache_get(cache, &got, &roots[0], length, 7, 1));
    }
    assert_false(gn_group_cache_get(cache, &got, &roots[1], length, 7, 1));
    assert_false(gn_group_cache_get(cache, &got, &roots[2], length + 1, 7, 1));
    assert_true(gn_group_cache_get(cache, &got, &roots[2], length, 7, 1));
    assert_memory_equal(&got, &roots[2], sizeof got);
}

static void missing_content_is_unavailable(void **state)
{
    (void)state;
    add_three_sizes(false);
    for (unsigned i = 0; i < t.files_len; i++)
        assert_int_equal(unlink(path_of(1, "file", i)), 0);
    (void)fetch_all(false);
    assert_all_ended_with(GN_FOLDER_PULL_UNAVAILABLE, GN_E_CHANGED);
    assert_true(t.members[1].changed >= 3);
    memset(t.members[1].has, 0, sizeof t.members[1].has);
    (void)fetch_all(false);
    assert_all_ended_with(GN_FOLDER_PULL_UNAVAILABLE, GN_E_NOT_FOUND);
}

static void a_symbolic_link_in_place_of_a_file_is_not_served(void **state)
{
    (void)state;
    (void)add_file(1000, false);
    assert_int_equal(rename(path_of(1, "file", 0), world_path(&w, "outside")), 0);
    assert_int_equal(symlink(world_path(&w, "outside"), path_of(1, "file", 0)), 0);
    assert_int_equal(fetch_all(false), 0);
    assert_all_ended_with(GN_FOLDER_PULL_UNAVAILABLE, GN_E_CHANGED);
}

static void a_node_without_the_seal_key_gets_nothing(void **state)
{
    (void)state;
    add_three_sizes(true);
    attach_pull(2);
    assert_int_equal(fetch_all(false), 0);
    assert_all_ended_with(GN_FOLDER_PULL_UNAVAILABLE, GN_E_UNREACHABLE);
    assert_int_equal(gn_folder_serve_bytes(t.members[1].served), 0);
}

static void a_removed_node_with_the_seal_key_gets_nothing(void **state)
{
    (void)state;
    add_three_sizes(true);
    t.members[1].removed = t.members[2].removed = t.members[0].env.self;
    assert_int_equal(fetch_all(false), 0);
    assert_all_ended_with(GN_FOLDER_PULL_UNAVAILABLE, GN_E_UNREACHABLE);
}

static void a_failed_write_is_reported_and_can_be_repeated(void **state)
{
    struct rlimit before;
    (void)state;
    add_three_sizes(false);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){.rlim_cur = 10, .rlim_max = before.rlim_max}), 0);
    (void)fetch_all(false);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_all_ended_with(GN_FOLDER_PULL_FAILED, gn_err_from_errno(EFBIG));
    (void)fetch_all(false);
    assert_all_staged_like(1);
}

static bool has_received(void *bytes)
{
    return gn_folder_pull_bytes(t.pull) >= *(uint64_t *)bytes;
}

static void requests_can_be_cancelled_and_repeated_at_any_time(void **state)
{
    (void)state;
    add_three_sizes(false);
    (void)add_file(24 * MIB, false);
    for (unsigned round = 0; round < 4; round++) {
        uint64_t bytes = gn_folder_pull_bytes(t.pull) + round * MIB / 4U;
        for (unsigned i = 0; i < t.files_len; i++)
            want_file(i, false);
        assert_true(world_run_until(&w, has_received, &bytes));
        for (unsigned i = 0; i < t.files_len; i++)
            gn_folder_pull_cancel(t.pull, i);
        t.unfinished = 0;
        if (round % 2U)
            attach_pull(1);
        assert_true(unlink(path_of(0, "staged", 3)) == 0 || errno == ENOENT);
    }
    (void)fetch_all(false);
    assert_all_staged_like(1);
}

/* Returns true if the first MiB of file 0 is in its staging file. Bytes that were only received can still be lost. */
static bool has_staged_one_mib(void *unused)
{
    (void)unused;
    const int fd = open(path_of(0, "staged", 0), O_RDONLY | O_CLOEXEC);
    bool staged = fd >= 0;
    for (off_t at = 8; staged && at < (off_t)MIB; at += 16384) { /* The test data begins with 8 zero bytes. */
        uint64_t word = 0;
        staged = pread(fd, &word, sizeof word, at) == sizeof word && word != 0;
    }
    if (fd >= 0)
        (void)close(fd);
    return staged;
}

static void the_other_member_continues_when_the_first_one_leaves(void **state)
{
    (void)state;
    t.asks_node_2_last = true;
    (void)add_file(24 * MIB, true);
    want_file(0, false);
    assert_true(world_run_until(&w, has_staged_one_mib, NULL));
    gn_folder_serve_detach(t.members[1].served);
    t.members[1].served = NULL;
    assert_true(world_run_until(&w, is_zero, &t.unfinished));
    assert_all_staged_like(2);
    assert_in_range(gn_folder_serve_bytes(t.members[2].served), 1, 24 * MIB - MIB / 2);
}

static void ignore_end(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

/* Node 2 requests the start of file 0 from the author many times, and reads nothing. */
static void open_unread_stream(uint8_t op, uint16_t count, bool allows_compression)
{
    static const struct gn_link_stream_ops ops = {.closed = ignore_end};
    static const uint8_t key[32] = {1}, nonce[GN_FOLDER_WIRE_NONCE];
    const struct gn_folder_wire_parties parties = {key, &t.members[2].env.self, &t.members[1].env.self};
    struct gn_folder_wire_request r = {.op = op, .count = count, .length = t.files[0].length};
    uint8_t bytes[GN_FOLDER_WIRE_GREETING + (1U + 64U) * GN_FOLDER_WIRE_REQUEST]; /* The first request is the offer. */
    struct gn_folder_wire_session session;
    struct gn_contact members[NODES];
    struct gn_link_stream *stream = NULL;
    struct gn_folder_wire_request offer = {.op = GN_FOLDER_WIRE_DATA, .root = GN_FRAMES_OFFER, .count = 1, .length = 1};
    offer.root[GN_FRAMES_OFFER_FLAGS_AT] = allows_compression ? GN_FRAMES_OFFER_ZSTD : 0U;
    memcpy(r.root, t.files[0].root.b, sizeof r.root);
    gn_folder_wire_greet(bytes, &session, &parties, nonce);
    for (size_t at = GN_FOLDER_WIRE_GREETING; at < sizeof bytes; at += GN_FOLDER_WIRE_REQUEST)
        gn_folder_wire_request_write(bytes + at, &session, at == GN_FOLDER_WIRE_GREETING ? &offer : &r);
    (void)list_members(NULL, members, NODES);
    assert_int_equal(gn_links_open(t.members[2].env.links, &stream, &members[1], GN_LINK_FOLDER, &ops, &t), GN_OK);
    assert_int_equal(gn_link_write(stream, gn_slice_of(bytes, sizeof bytes), false), GN_OK);
}

static bool has_served(void *bytes)
{
    return gn_folder_serve_bytes(t.members[1].served) >= *(uint64_t *)bytes;
}

/* The server also closes while QUIC holds that member's buffers. */
static void a_member_that_reads_nothing_gets_half_of_the_buffers(void **state)
{
    /* One peer may use 32 blocks, and a block holds three replies. */
    const uint64_t half = UINT64_C(32) * 3U * (GN_FOLDER_WIRE_REPLY + GN_FOLDER_WIRE_BODY_MAX);
    (void)state;
    (void)add_file(2 * MIB, false);
    gn_links_quic(t.members[2].env.links)->config.stream_window = 8192;
    for (unsigned i = 0; i < 16; i++)
        open_unread_stream(GN_FOLDER_WIRE_DATA, 16, false);
    uint64_t least = half / 2U; /* A block may be partly filled. */
    assert_true(world_run_until(&w, has_served, &least));
    world_run_for(&w, 300);
    assert_in_range(gn_folder_serve_bytes(t.members[1].served), least, half);
    (void)fetch_all(false);
    assert_all_staged_like(1);
}

static void a_slow_member_occupies_few_compressed_blocks(void **state)
{
    (void)state;
    FILE *file = fopen(path_of(1, "file", add_file(8 * MIB, false)), "w");
    assert_non_null(file);
    for (unsigned i = 0; i < 8 * MIB / 64U; i++)
        assert_int_equal(fprintf(file, "%64u", i * i), 64);
    assert_int_equal(fclose(file), 0);
    hash_file(1, 0);
    /* A server compresses over loopback only under an upload limit. */
    gn_budget_set(t.members[1].budget, &(struct gn_budget_limits){.all[GN_BUDGET_UP] = MIB}, 0);
    gn_links_quic(t.members[2].env.links)->config.stream_window = 8192;
    open_unread_stream(GN_FOLDER_WIRE_DATA, 16, true);
    uint64_t least = MIB;
    assert_true(world_run_until(&w, has_served, &least));
    (void)fetch_all(false);
    assert_all_staged_like(1);
    assert_in_range(gn_folder_serve_bytes(t.members[1].served) - 8 * MIB, least, 6 * MIB);
}

static bool has_lent_a_block(void *server)
{
    /* The folder server starts with its transfer server. */
    return ((const struct gn_transfer_server *)server)->bufs_lent > 0;
}

/* Only the replies in blocks count towards a member's share of the memory. */
static void unread_small_replies_occupy_blocks_too(void **state)
{
    (void)state;
    (void)add_file(2 * MIB, false);
    gn_links_quic(t.members[2].env.links)->config.stream_window = 8192;
    open_unread_stream(GN_FOLDER_WIRE_LEAVES, 64, false);
    assert_true(world_run_until(&w, has_served, &(uint64_t){UINT64_C(64) * 2048U}));
    assert_true(world_run_until(&w, has_lent_a_block, t.members[1].server));
}

static void *accept_silently(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                             const struct gn_link_stream_ops **ops)
{
    static const struct gn_link_stream_ops silent = {.closed = ignore_end};
    (void)stream;
    (void)peer;
    *ops = &silent;
    return owner;
}

static void a_silent_author_is_replaced_and_then_asked_last(void **state)
{
    const enum gn_link_kind kind = GN_LINK_FOLDER;
    (void)state;
    add_three_sizes(true);
    gn_folder_pull_detach(t.pull);
    t.pull = NULL;
    t.closing = 1;
    gn_folder_puller_close(t.puller, on_closed, NULL);
    assert_true(world_run_until(&w, is_zero, &t.closing));
    t.members[0].env.silent_after = GN_SECONDS(2);
    assert_int_equal(gn_folder_puller_new(&t.puller, &t.members[0].env), GN_OK);
    attach_pull(1);
    gn_links_serve(t.members[1].env.links, kind, NULL, NULL);
    gn_links_serve(t.members[1].env.links, kind, accept_silently, &t);
    (void)fetch_all(false);
    assert_all_staged_like(2);
    gn_links_serve(t.members[1].env.links, kind, NULL, NULL);
    gn_folder_serve_detach(t.members[1].served);
    gn_folder_server_close(t.members[1].server, on_closed, NULL);
    t.closing = 1;
    assert_true(world_run_until(&w, is_zero, &t.closing));
    const struct gn_folder_copies copies = copies_of(1, 1);
    assert_int_equal(gn_folder_server_new(&t.members[1].server, &t.members[1].env), GN_OK);
    assert_int_equal(gn_folder_serve_attach(&t.members[1].served, t.members[1].server, &copies), GN_OK);
    (void)fetch_all(false);
    assert_all_staged_like(2);
    assert_int_equal(gn_folder_serve_bytes(t.members[1].served), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)
    const struct CMUnitTest tests[] = {
        TEST(queries_about_small_and_large_files_share_a_lane),
        TEST(files_of_all_sizes_come_from_the_first_member),
        TEST(another_member_relieves_the_author_except_of_a_small_edit),
        TEST(the_author_replaces_a_member_that_cannot_be_reached),
        TEST(the_start_of_a_file_that_has_grown_is_served),
        TEST(only_the_leaves_that_differ_from_the_old_version_are_sent),
        TEST(a_transfer_resumes_and_distrusts_the_staging_file),
        TEST(a_small_change_is_searched_for_moved_data_only_if_the_member_is_near),
        TEST(zeros_are_not_sent_and_replace_stale_bytes),
        TEST(a_modified_file_is_reported_and_fetched_from_another_member),
        TEST(a_file_that_changes_after_it_was_hashed_never_yields_a_mixture),
        TEST(a_scan_finds_the_root_on_one_thread_and_on_two),
        TEST(scanned_hashes_are_served_without_a_read_and_damage_is_still_found),
        TEST(the_group_cache_evicts_the_least_recently_used_content),
        TEST(missing_content_is_unavailable),
        TEST(a_symbolic_link_in_place_of_a_file_is_not_served),
        TEST(a_node_without_the_seal_key_gets_nothing),
        TEST(a_removed_node_with_the_seal_key_gets_nothing),
        TEST(a_failed_write_is_reported_and_can_be_repeated),
        TEST(requests_can_be_cancelled_and_repeated_at_any_time),
        TEST(the_other_member_continues_when_the_first_one_leaves),
        TEST(a_member_that_reads_nothing_gets_half_of_the_buffers),
        TEST(a_slow_member_occupies_few_compressed_blocks),
        TEST(unread_small_replies_occupy_blocks_too),
        TEST(a_silent_author_is_replaced_and_then_asked_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
