/* tests/unit/storage/test_os_blob_meddled.c - other programs cut, remove and replace a part file while it is written.
 */
#include "tests/unit/storage/part_fixtures.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static char part[512];

/* The first half is here. */
static struct gn_blob_part *begin_half(struct world *w)
{
    char id[GN_ID_TEXT_LEN + 1U];
    struct gn_blob_part *p = begin(w);
    gn_id_print(id, &w->src.id);
    (void)snprintf(part, sizeof part, "%s/.target \xc3\xa9.bin.%.8s.ghostnet-part", w->dir.path, id);
    for (uint64_t i = 0; i < LEAVES / 2U; i += 25U) {
        assert_int_equal(accept(p, &w->src, i, 64), GN_OK);
        assert_int_equal(write_run(p, &w->src, i, 25), GN_OK);
    }
    return p;
}

/* Finishes as a transfer does: what is missing comes again. */
static void assert_arrives(struct world *w, struct gn_blob_part *p)
{
    static struct gn_blob_entry entry;
    enum gn_err e = GN_E_AGAIN;
    for (unsigned i = 0; i < 3 && (e == GN_E_AGAIN || e == GN_E_CORRUPT); i++) {
        complete(p, &w->src);
        e = gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE);
    }
    assert_int_equal(e, GN_OK);
    gn_blob_part_close(p);
    assert_file(w->what.target, &w->src);
    assert_int_equal(left_in(w, ".", ".ghostnet-part"), 0);
}

/* Also where the file system knows no holes: the next write would fill the gap with zeros. */
static void a_cut_is_noticed_by_the_next_write(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    assert_int_equal(truncate(part, 100 * GN_MERKLE_LEAF + 5), 0);
    assert_int_equal(accept(p, &w->src, LEAVES - 1U, 1), GN_OK);
    assert_int_equal(write_run(p, &w->src, LEAVES - 1U, 1), GN_OK);
    assert_int_equal(gn_blob_part_leaves_done(p), 101);
    assert_false(gn_blob_part_have(p, 100));
    assert_arrives(w, p);
}

static void a_file_that_is_cut_at_the_end_of_its_download_arrives(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    complete(p, &w->src);
    assert_int_equal(truncate(part, 7), 0);
    assert_arrives(w, p);
}

static void a_file_that_was_cut_and_is_long_again_arrives(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    assert_int_equal(truncate(part, GN_MERKLE_LEAF - 100), 0);
    assert_int_equal(truncate(part, LENGTH), 0);
    assert_arrives(w, p);
}

/* The change makes no write call, and the writer keeps the file open. */
static void a_file_that_is_changed_through_a_mapping_arrives(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    const int fd = open(part, O_RDWR | O_CLOEXEC);
    uint8_t *bytes = mmap(NULL, LENGTH, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    assert_true(bytes != MAP_FAILED);
    bytes[GN_MERKLE_LEAF] ^= 1U;
    assert_arrives(w, p);
    (void)munmap(bytes, LENGTH);
    (void)close(fd);
}

static void only_a_file_that_was_opened_is_read_again(void **state)
{
    struct world *w = *state;
    static struct gn_blob_entry entry;
    for (int is_opened = 1; is_opened >= 0; is_opened--) {
        struct gn_blob_part *p = begin_half(w);
        complete(p, &w->src);
        if (is_opened)
            (void)close(open(part, O_RDONLY | O_CLOEXEC));
        gn_blob_part_cancel(p);
        assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), is_opened ? GN_E_CANCELLED : GN_OK);
        gn_blob_part_discard(p);
        gn_blob_part_close(p);
    }
}

static void a_file_that_got_longer_arrives_in_its_length(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    assert_int_equal(truncate(part, LENGTH + 1000), 0);
    assert_arrives(w, p);
}

static void a_resumed_download_drops_a_leaf_that_changed_after_its_checkpoint(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    assert_int_equal(accept(p, &w->src, 0, 512), GN_OK);
    const uint64_t written = gn_blob_part_leaves_done(p);
    assert_int_equal(gn_blob_part_checkpoint(p), GN_OK);
    gn_blob_part_close(p);
    const int fd = open(part, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "changed", 7, GN_MERKLE_LEAF), 7);
    (void)close(fd);
    assert_int_equal(gn_blob_part_resume(&p, w->blobs, &w->src.id), GN_OK);
    recheck(p);
    assert_int_equal(gn_blob_part_leaves_done(p), written - 1U);
    assert_arrives(w, p);
}

static void a_removed_part_file_arrives(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    assert_int_equal(unlink(part), 0);
    assert_arrives(w, p);
}

static void another_file_in_its_place_is_not_taken_for_it(void **state)
{
    struct world *w = *state;
    struct gn_blob_part *p = begin_half(w);
    assert_int_equal(unlink(part), 0);
    write_file(part, "something else", 14);
    assert_arrives(w, p);
}

static void a_download_whose_disk_has_gone_is_not_copied_below_it(void **state)
{
    struct world *w = *state;
    static struct gn_blob_entry entry;
    char disk[512], away[512];
    assert_int_equal(mkdir(temp_dir_join(&w->dir, disk, "disk"), 0700), 0);
    (void)snprintf(w->what.target, sizeof w->what.target, "%s/target", disk);
    struct gn_blob_part *p = begin(w);
    complete(p, &w->src);
    assert_int_equal(rename(disk, temp_dir_join(&w->dir, away, "away")), 0);
    assert_int_equal(mkdir(disk, 0700), 0); /* where it was mounted */
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_E_NOT_FOUND);
    assert_int_equal(rmdir(disk), 0); /* nothing is in it */
    assert_int_equal(rename(away, disk), 0);
    assert_int_equal(gn_blob_part_finish(p, &entry, GN_PLACE_REFUSE), GN_OK);
    gn_blob_part_close(p);
    assert_file(w->what.target, &w->src);
}

#define TEST(t) cmocka_unit_test_setup_teardown(t, start, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cut_is_noticed_by_the_next_write),
        TEST(a_file_that_is_cut_at_the_end_of_its_download_arrives),
        TEST(a_file_that_was_cut_and_is_long_again_arrives),
        TEST(a_file_that_is_changed_through_a_mapping_arrives),
        TEST(only_a_file_that_was_opened_is_read_again),
        TEST(a_file_that_got_longer_arrives_in_its_length),
        TEST(a_resumed_download_drops_a_leaf_that_changed_after_its_checkpoint),
        TEST(a_removed_part_file_arrives),
        TEST(another_file_in_its_place_is_not_taken_for_it),
        TEST(a_download_whose_disk_has_gone_is_not_copied_below_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
