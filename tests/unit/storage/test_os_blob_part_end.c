/* tests/unit/storage/test_os_blob_part_end.c - downloads: finishing without harm, and disks and memory that fail. */
#include <errno.h>
#include <sys/mount.h>

#include "base/check.h"
#include "storage/blob/os_blob_sync.h"
#include "tests/support/failing_alloc.h"
#include "tests/unit/storage/part_fixtures.h"

/* ---- finishing ---- */

static void a_file_that_is_there_is_not_overwritten(void **state)
{
    struct world *w = *state;
    static struct gn_blob_entry entry;
    char kept[sizeof w->what.target + 16U];
    (void)snprintf(kept, sizeof kept, "%s.before-repair", w->what.target);
    for (unsigned old = 0; old < 2; old++) { /* also on file systems without RENAME_NOREPLACE */
        gn_failing_disk_old(false, old == 1);
        struct gn_blob_part *p = begin(w);
        complete(p, &w->src);
        write_file(w->what.target, "mine", 4);
        assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_EXISTS);
        assert_int_equal(chmod(w->what.target, 0540), 0);
        assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_KEEP_COPY), GN_OK);
        gn_blob_part_close(p);
        assert_file(w->what.target, &w->src);
        struct stat st;
        assert_true(stat(w->what.target, &st) == 0 && (st.st_mode & 0777U) == 0540U);
        assert_true(stat(kept, &st) == 0 && st.st_size == 4);
        assert_int_equal(unlink(kept), 0);
        assert_int_equal(chmod(w->what.target, 0600), 0);
        /* A target with the same content counts as the result. */
        p = begin(w);
        complete(p, &w->src);
        assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_OK);
        gn_blob_part_close(p);
        assert_file(w->what.target, &w->src);
        assert_int_equal(left_in(w, ".", "-part"), 0);
        /* the same length, another content */
        int fd = open(w->what.target, O_RDWR | O_CLOEXEC);
        assert_int_equal(pwrite(fd, "!", 1, LENGTH / 2), 1);
        (void)close(fd);
        p = begin(w);
        complete(p, &w->src);
        assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_EXISTS);
        assert_true(unlink(w->what.target) == 0 && mkfifo(w->what.target, 0600) == 0);
        assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REPLACE), GN_E_EXISTS);
        gn_blob_part_discard(p);
        gn_blob_part_close(p);
        assert_int_equal(unlink(w->what.target), 0);
    }
}

static void damage_on_the_disk_is_found_before_the_file_gets_its_name(void **state)
{
    struct world *w = *state;
    static struct gn_blob_entry entry;
    char id[GN_ID_TEXT_LEN + 1U];
    char name[128];
    char path[512];
    struct gn_merkle_hash h;
    struct gn_blob_part *p = begin(w);
    complete(p, &w->src);
    gn_id_print(id, &w->src.id);
    (void)snprintf(name, sizeof name, "blobs/%s.ptree", id);
    int fd = open(temp_dir_join(&w->dir, path, name), O_RDWR | O_CLOEXEC);
    memset(&h, 1, sizeof h);
    assert_int_equal(pwrite(fd, &h, sizeof h, 128 + 32 * 77), 32);
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_CORRUPT);
    assert_int_equal(gn_blob_part_leaves_done(p), LEAVES - 1U);
    assert_false(gn_blob_part_have(p, 77));
    complete(p, &w->src);
    /* hashes and data agree, but on another file */
    uint8_t leaf[GN_MERKLE_LEAF] = {1};
    gn_merkle_leaf_hash(&h, leaf, sizeof leaf);
    assert_int_equal(pwrite(fd, &h, sizeof h, 128 + 32 * 5), 32);
    assert_int_equal(gn_blob_part_write(p, NULL, 5, 1, NULL, gn_slice_of(leaf, sizeof leaf)), GN_OK);
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_CORRUPT);
    assert_int_equal(gn_blob_part_leaves_done(p), 0);
    assert_int_equal(gn_blob_part_bytes(p), 0);
    /* The writes repair the stored hashes, although no proof is accepted again. */
    assert_int_equal(gn_blob_part_write(p, NULL, 0, LEAVES, w->src.hashes, gn_slice_of(w->src.data, w->src.length)),
                     GN_OK);
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_OK);
    gn_blob_part_close(p);
    (void)close(fd);
    assert_file(w->what.target, &w->src);
}

/* ---- bad days ---- */

static void bad_arguments_leave_nothing_behind(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = NULL;
    struct gn_blob_state bad = w->what;
    bad.length++;
    assert_int_equal(gn_blob_part_new(&p, w->blobs, &bad), GN_E_AUTH);
    bad.length = GN_MERKLE_LENGTH_MAX + 1U;
    assert_int_equal(gn_blob_part_new(&p, w->blobs, &bad), GN_E_LIMIT);
    bad = w->what;
    (void)snprintf(bad.target, sizeof bad.target, "relative");
    assert_int_equal(gn_blob_part_new(&p, w->blobs, &bad), GN_E_INVALID);
    memset(bad.target, '/', sizeof bad.target);
    assert_int_equal(gn_blob_part_new(&p, w->blobs, &bad), GN_E_INVALID);
    bad.target[9] = '\0';
    assert_int_equal(gn_blob_part_new(&p, w->blobs, &bad), GN_E_INVALID); /* no name */
    memset(bad.target + 1, 'x', sizeof bad.target - 2U);
    bad.target[sizeof bad.target - 1U] = '\0';
    assert_int_equal(gn_blob_part_new(&p, w->blobs, &bad), GN_E_LIMIT);
    (void)snprintf(bad.target, sizeof bad.target, "%s/no/folder", w->dir.path);
    assert_int_equal(gn_blob_part_new(&p, w->blobs, &bad), GN_E_NOT_FOUND);
    assert_null(p);
    assert_int_equal(left_in(w, "blobs", "e") + left_in(w, ".", "-part"), 0);
    gn_blob_part_close(NULL);
    gn_blob_part_forget(w->blobs, &w->src.id);
}

static void every_disk_call_of_a_download_may_fail(void **state)
{
    struct world *w = *state;
    static struct gn_blob_entry entry;
    struct source small;
    source_make(&small, 5 * GN_MERKLE_LEAF);
    what_of(&w->what, w, &small);
    for (int n = 1;; n++) {
        struct gn_blob_part *p = NULL;
        assert_true(n < 200);
        gn_failing_disk_arm(n, n % 2 ? ENOSPC : EIO, false);
        enum gn_err e = gn_blob_part_new(&p, w->blobs, &w->what);
        if (e != GN_OK) {
            assert_true(gn_failing_disk_disarm());
            assert_int_equal(e, n % 2 ? GN_E_NO_SPACE : GN_E_IO);
            assert_int_equal(left_in(w, "blobs", "e") + left_in(w, ".", "-part"), 0);
            continue;
        }
        e = accept(p, &small, 0, 8);
        if (e == GN_OK)
            e = write_run(p, &small, 0, 5);
        if (e == GN_OK)
            e = gn_blob_part_checkpoint(p);
        if (e == GN_OK)
            e = gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE);
        bool failed = gn_failing_disk_disarm();
        assert_int_equal(e, !failed ? GN_OK : n % 2 ? GN_E_NO_SPACE : GN_E_IO);
        if (failed) { /* the disk is well again: it goes on where it was */
            assert_int_equal(accept(p, &small, 0, 8), GN_OK);
            assert_int_equal(write_run(p, &small, 0, 5), GN_OK);
            assert_int_equal(gn_blob_part_checkpoint(p), GN_OK);
            assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_OK);
        }
        gn_blob_part_close(p);
        assert_file(w->what.target, &small);
        assert_int_equal(unlink(w->what.target), 0);
        gn_blob_part_forget(w->blobs, &small.id);
        if (!failed)
            break;
    }
    source_free(&small);
}

/* Of a folder with thousands: nothing is on the disk before it is whole, then the file is. */
static void a_small_file_of_a_folder_is_made_at_once(void **state)
{
    struct world *w = *state;
    static const size_t lengths[] = {0, 1, 16384, 40000, 65536};
    static struct gn_blob_entry entry;
    uint32_t lost = gn_blob_sync_begin(w->blobs);
    for (size_t i = 0; i < GN_ARRAY_LEN(lengths); i++) {
        struct source small;
        struct gn_merkle_hash leaves[4], uncles[GN_MERKLE_UNCLES_MAX];
        struct gn_blob_part *p = NULL;
        uint8_t *got = malloc(lengths[i] + 1U);
        size_t n = 0;
        source_make(&small, lengths[i]);
        what_of(&w->what, w, &small);
        assert_int_equal(gn_blob_part_new_quick(&p, w->blobs, &w->what), GN_OK);
        const uint64_t count = gn_blob_part_leaves(p);
        if (count > 0) {
            assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_AGAIN);
            assert_int_equal(gn_blob_part_read(p, got, 0, 1), GN_E_AGAIN);
            assert_int_equal(gn_blob_part_prove(p, leaves, uncles, &n, 0, count), GN_E_AGAIN);
            assert_int_equal(accept(p, &small, 0, 4), GN_OK);
            small.data[lengths[i] - 1U] ^= 1U;
            assert_int_equal(write_run(p, &small, 0, count), GN_E_AUTH);
            small.data[lengths[i] - 1U] ^= 1U;
            assert_int_equal(gn_blob_part_leaves_done(p), 0);
            assert_int_equal(write_run(p, &small, count - 1U, 1), GN_OK);
            assert_int_equal(write_run(p, &small, 0, count), GN_OK); /* one of them comes twice */
            assert_int_equal(gn_blob_part_prove(p, leaves, uncles, &n, 0, count), GN_OK);
        }
        assert_int_equal(left_in(w, "blobs", "e") + left_in(w, ".", "-part"), 0);
        write_file(w->what.target, "mine", 4);
        assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_EXISTS);
        assert_int_equal(unlink(w->what.target), 0);
        for (int k = 1; k < 20; k++) {
            gn_failing_disk_arm(k, ENOSPC, false);
            enum gn_err e = gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE);
            if (!gn_failing_disk_disarm() || e == GN_OK)
                break;
            assert_int_equal(e, GN_E_NO_SPACE);
        }
        assert_int_equal(gn_blob_part_read(p, got, 0, lengths[i]), GN_OK);
        assert_memory_equal(got, small.data, lengths[i]);
        gn_blob_part_close(p);
        assert_file(w->what.target, &small);
        assert_int_equal(gn_blob_entry_check(&entry), GN_OK);
        assert_int_equal(left_in(w, "blobs", "e") + left_in(w, ".", "-part"), 0);
        /* given up */
        assert_int_equal(gn_blob_part_new_quick(&p, w->blobs, &w->what), GN_OK);
        gn_blob_part_discard(p);
        gn_blob_part_close(p);
        assert_file(w->what.target, &small);
        assert_int_equal(unlink(w->what.target), 0);
        source_free(&small);
        free(got);
    }
    assert_int_equal(gn_blob_sync_all(w->blobs, &lost), GN_OK);
    gn_blob_sync_end(w->blobs);
}

static void every_allocation_of_a_download_may_fail(void **state)
{
    struct world *w = *state;
    char path[512];
    static struct gn_blob_entry entry;
    struct source small;
    source_make(&small, 5 * GN_MERKLE_LEAF);
    what_of(&w->what, w, &small);
    (void)temp_dir_join(&w->dir, path, "blobs");
    for (uint64_t n = 1;; n++) {
        struct gn_failing_alloc fa;
        struct gn_blob_dir *d = NULL;
        struct gn_blob_part *p = NULL;
        bool done = false;
        gn_failing_alloc_init(&fa, n);
        enum gn_err e = gn_blob_dir_open(&d, &fa.alloc, path);
        if (e == GN_OK)
            e = gn_blob_part_new(&p, d, &w->what);
        if (e == GN_OK)
            e = accept(p, &small, 0, 8);
        if (e == GN_OK)
            e = write_run(p, &small, 0, 5);
        if (e == GN_OK)
            e = gn_blob_part_checkpoint(p);
        gn_blob_part_close(p);
        p = NULL;
        if (e == GN_OK)
            e = gn_blob_part_resume(&p, d, &small.id);
        if (e == GN_OK)
            e = gn_blob_part_recheck(p, &done, UINT64_MAX);
        if (e == GN_OK)
            e = gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE);
        gn_blob_part_close(p);
        gn_blob_dir_close(d);
        assert_int_equal(fa.live, 0);
        assert_int_equal(e, fa.failed ? GN_E_NO_MEMORY : GN_OK);
        gn_blob_part_forget(w->blobs, &small.id);
        if (!fa.failed)
            break;
    }
    source_free(&small);
}

static bool see_id(void *data, const struct gn_id *id)
{
    struct gn_id *seen = data;
    *seen = *id;
    return true;
}

static void downloads_are_listed(void **state)
{
    struct world *w = *state;
    struct gn_id seen = {{0}};
    char path[512];
    write_file(temp_dir_join(&w->dir, path, "blobs/not-an-id.state"), "x", 1);
    assert_int_equal(gn_blob_dir_list(w->blobs, ".state", see_id, &seen), GN_OK);
    assert_true(gn_id_is_zero(&seen));
    gn_blob_part_close(begin(w));
    assert_int_equal(gn_blob_dir_list(w->blobs, ".data", see_id, &seen), GN_OK);
    assert_true(gn_id_is_zero(&seen));
    assert_int_equal(gn_blob_dir_list(w->blobs, ".state", see_id, &seen), GN_OK);
    assert_true(gn_id_eq(&seen, &w->src.id));
}

static void a_file_system_that_cannot_reserve_still_serves(void **state)
{
    struct world *w = *state;
    static struct gn_blob_entry entry;
    gn_failing_disk_old(true, true);
    struct gn_blob_part *p = begin(w);
    complete(p, &w->src);
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_OK);
    gn_blob_part_close(p);
    assert_file(w->what.target, &w->src);
}

static void a_full_disk_is_said_at_the_start_and_harms_nothing(void **state)
{
    struct world *w = *state;
    char mount_at[512];
    struct gn_blob_part *p = NULL;
    assert_int_equal(mkdir(temp_dir_join(&w->dir, mount_at, "small"), 0700), 0);
    if (mount("tmpfs", mount_at, "tmpfs", 0, "size=4m") != 0) {
        print_message("SKIPPED: no right to mount a small tmpfs: the full disk is only simulated in this run\n");
        skip();
    }
    (void)snprintf(w->what.target, sizeof w->what.target, "%s/target", mount_at);
    enum gn_err reserved = gn_blob_part_new(&p, w->blobs, &w->what);
    /* one has room, and keeps it while nothing of it has come; so the other has none */
    struct source half[2];
    struct gn_blob_part *halves[2] = {NULL};
    enum gn_err one[2];
    for (unsigned i = 0; i < 2; i++) {
        source_make(&half[i], 2500000U + i);
        what_of(&w->what, w, &half[i]);
        (void)snprintf(w->what.target, sizeof w->what.target, "%s/half%u", mount_at, i);
        one[i] = gn_blob_part_new(&halves[i], w->blobs, &w->what);
    }
    gn_blob_part_discard(halves[0]);
    gn_blob_part_close(halves[0]);
    enum gn_err then = gn_blob_part_new(&halves[1], w->blobs, &w->what);
    complete(halves[1], &half[1]);
    gn_blob_part_discard(halves[1]);
    gn_blob_part_close(halves[1]);
    what_of(&w->what, w, &w->src);
    (void)snprintf(w->what.target, sizeof w->what.target, "%s/target", mount_at);
    gn_failing_disk_old(true, false); /* asked for room without reserving */
    enum gn_err asked = gn_blob_part_new(&p, w->blobs, &w->what);
    unsigned left = left_in(w, "small", "-part");
    assert_int_equal(umount(mount_at), 0);
    assert_int_equal(reserved, GN_E_NO_SPACE);
    assert_int_equal(one[0], GN_OK);
    assert_int_equal(one[1], GN_E_NO_SPACE);
    assert_int_equal(then, GN_OK);
    source_free(&half[0]);
    source_free(&half[1]);
    assert_int_equal(asked, GN_E_NO_SPACE);
    assert_int_equal(left, 0);
    assert_int_equal(left_in(w, "blobs", "e"), 0);
}

#define TEST(t) cmocka_unit_test_setup_teardown(t, start, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_that_is_there_is_not_overwritten),
        TEST(damage_on_the_disk_is_found_before_the_file_gets_its_name),
        TEST(bad_arguments_leave_nothing_behind),
        TEST(every_disk_call_of_a_download_may_fail),
        TEST(a_small_file_of_a_folder_is_made_at_once),
        TEST(every_allocation_of_a_download_may_fail),
        TEST(downloads_are_listed),
        TEST(a_file_system_that_cannot_reserve_still_serves),
        TEST(a_full_disk_is_said_at_the_start_and_harms_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
