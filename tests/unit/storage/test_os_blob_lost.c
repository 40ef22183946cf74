/* tests/unit/storage/test_os_blob_lost.c - a disk that loses what was written to it, and says so once. */
#include "tests/support/loop_disk.h"
#include "tests/unit/storage/part_fixtures.h"

static struct gn_loop_disk disk;

static void need_disk(struct world *w)
{
    if (!gn_loop_disk_make(&disk, w->dir.path)) {
        print_message(
            "SKIPPED: no right to mount a disk by loop, or no mke2fs: no disk has really failed in this run\n");
        skip();
    }
    (void)snprintf(w->what.target, sizeof w->what.target, "%s/target", disk.path);
}

static int end_disk(void **state)
{
    gn_loop_disk_remove(&disk);
    return end(state);
}

/* 100 leaves are safe, the rest does not fit. */
static struct gn_blob_part *lose_most(struct world *w)
{
    struct gn_blob_part *p = begin(w);
    for (uint64_t i = 0; i < 100; i += 50) {
        assert_int_equal(accept(p, &w->src, i, 64), GN_OK);
        assert_int_equal(write_run(p, &w->src, i, 50), GN_OK);
    }
    assert_int_equal(gn_blob_part_checkpoint(p), GN_OK);
    gn_loop_disk_leave(&disk, 1000000);
    complete(p, &w->src);
    return p;
}

static void assert_arrives(struct world *w, struct gn_blob_part *p)
{
    static struct gn_blob_entry entry;
    gn_loop_disk_leave(&disk, SIZE_MAX);
    complete(p, &w->src);
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_OK);
    gn_blob_part_close(p);
    assert_true(gn_loop_disk_remount(&disk));
    assert_file(w->what.target, &w->src);
}

static void what_a_failed_sync_has_lost_is_fetched_again(void **state)
{
    struct world *w = *state;
    need_disk(w);
    struct gn_blob_part *p = lose_most(w);
    assert_int_not_equal(gn_blob_part_checkpoint(p), GN_OK);
    assert_int_equal(gn_blob_part_leaves_done(p), 100);
    assert_arrives(w, p);
}

static void the_last_sync_is_not_tried_until_it_succeeds(void **state)
{
    struct world *w = *state;
    static struct gn_blob_entry entry;
    need_disk(w);
    struct gn_blob_part *p = lose_most(w);
    enum gn_err e = gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE);
    assert_true(e == GN_E_IO || e == GN_E_NO_SPACE);
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_AGAIN);
    assert_int_equal(gn_blob_part_leaves_done(p), 100);
    assert_arrives(w, p);
}

/* The system still has the lost pages in its cache, and shows them to each reader. */
static void after_a_kill_only_what_the_disk_has_is_believed(void **state)
{
    struct world *w = *state;
    need_disk(w);
    struct gn_blob_part *p = lose_most(w);
    char part[512], id[GN_ID_TEXT_LEN + 1U];
    gn_id_print(id, &w->src.id);
    (void)snprintf(part, sizeof part, "%s/.target.%.8s.ghostnet-part", disk.path, id);
    int fd = open(part, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(fdatasync(fd), -1); /* another reader hears of it */
    gn_blob_part_close(p);
    (void)close(fd);
    assert_int_equal(gn_blob_part_resume(&p, w->blobs, &w->src.id), GN_OK);
    recheck(p);
    assert_in_range(gn_blob_part_leaves_done(p), 100, LEAVES / 2);
    assert_arrives(w, p);
}

static void a_disk_that_stays_broken_ends_the_download(void **state)
{
    struct world *w = *state;
    need_disk(w);
    struct gn_blob_part *p = lose_most(w);
    enum gn_err e = GN_OK;
    unsigned syncs = 0;
    for (; e == GN_OK && syncs < 10; syncs++) {
        assert_int_not_equal(gn_blob_part_checkpoint(p), GN_OK);
        for (uint64_t i = 100; e == GN_OK && i < LEAVES; i++) {
            assert_int_equal(accept(p, &w->src, i, 1), GN_OK);
            e = write_run(p, &w->src, i, 1);
        }
    }
    assert_true(e == GN_E_IO || e == GN_E_NO_SPACE);
    assert_in_range(syncs, 2, 5);
    gn_blob_part_close(p);
    assert_int_equal(gn_blob_part_resume(&p, w->blobs, &w->src.id), GN_OK); /* fetched again by its user */
    recheck(p);
    assert_arrives(w, p);
}

#define TEST(t) cmocka_unit_test_setup_teardown(t, start, end_disk)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_a_failed_sync_has_lost_is_fetched_again),
        TEST(the_last_sync_is_not_tried_until_it_succeeds),
        TEST(after_a_kill_only_what_the_disk_has_is_believed),
        TEST(a_disk_that_stays_broken_ends_the_download),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
