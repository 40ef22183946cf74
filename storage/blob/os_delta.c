/* storage/blob/os_delta.c - samples the old file for one leaf that has moved, and then follows that leaf's neighbours.
 *
 * Within a run of moved data, any 16,384 consecutive offsets include the start of a leaf. The search therefore tests
 * samples of that many offsets, and leaves gaps that grow with the distance from the last match. Only a match that its
 * hash confirms changes the course of the search, so a provider cannot test guesses with false checksums.
 *
 * The search starts around the group's own offset. Insertions add up, so a group that still lacks a long run is then
 * searched for far away, with fewer samples. Groups arrive in any order, so no group relies on the matches of another.
 */
#include "storage/blob/os_delta.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "storage/blob/os_blob_tree.h"

#define BATCH_LEAVES 16U /* Maximum number of leaves that are read and hashed together. */
#define NEAR_BYTES ((uint64_t)GN_MERKLE_GROUP_LEAVES * GN_MERKLE_LEAF) /* The reach of the dense search. */
#define FAR_BYTES (UINT64_C(256) * 1024U * 1024U)
#define FAR_RUN_LEAVES 64U /* The distance between far samples, and the shortest run that justifies them. */
#define FAR_HITS_MAX 4U
/* The longest gap of the dense search, which then tests about a sixteenth of the offsets in unrelated data. The dense
 * search can therefore miss an isolated run of less than 300 KiB, and the far search a run of about 1 MiB. */
#define GAP_MAX (UINT64_C(256) * 1024U)
#define GAP_DIVISOR 8U   /* A gap is this fraction of the distance from the last match. */
#define MOVED_RUN_MIN 3U /* An edit in place that is smaller than a leaf changes at most two leaves. */
/* Searching unrelated data delays a download, so after this many leaves without a match, only one group in RETRY_EVERY
 * is searched. One insertion of that size can therefore end most of the reuse. */
#define FRUITLESS_MAX (UINT64_C(2) * GN_MERKLE_GROUP_LEAVES)
#define RETRY_EVERY 16U

struct delta_search {
    const struct gn_delta *d;
    size_t wanted, copied; /* Numbers of leaves. */
    struct gn_rolling_table table;
    uint8_t sample[2U * GN_MERKLE_LEAF - 1U];
    uint8_t batch[BATCH_LEAVES * GN_MERKLE_LEAF];
};

static size_t bytes_of_leaves(const struct gn_delta *d, size_t index, size_t count)
{
    return (size_t)gn_merkle_range_len(d->group.length, d->group.first + index, count);
}

/* Compares up to `count` leaves from `index` on with the old bytes at `offset`. Returns the number of copied leaves. */
static size_t copy_batch(struct delta_search *s, size_t index, size_t count, uint64_t offset)
{
    const struct gn_delta *d = s->d;
    const size_t before = s->copied;
    struct gn_merkle_hash found[BATCH_LEAVES];
    while (count > 0 && (index + count > d->group.count || !d->missing[index + count - 1U] ||
                         offset + bytes_of_leaves(d, index, count) > d->old_length))
        count--;
    if (count == 0 || gn_blob_tree_pread(d->old_fd, s->batch, bytes_of_leaves(d, index, count), offset))
        return 0;
    gn_merkle_leaf_hashes(found, gn_slice_of(s->batch, bytes_of_leaves(d, index, count)), d->sha256);
    for (size_t i = 0, end = 0; i < count; i = ++end) {
        while (end < count && d->missing[index + end] && gn_merkle_hash_eq(&found[end], &d->hashes[index + end]))
            end++;
        if (end == i ||
            d->write(d, index + i, gn_slice_of(s->batch + i * GN_MERKLE_LEAF, bytes_of_leaves(d, index + i, end - i))))
            continue;
        memset(&d->missing[index + i], false, end - i);
        s->copied += end - i;
    }
    return s->copied - before;
}

/* Copies the leaves from `index` on while they match the old bytes from `offset` on. Returns their number. */
static size_t copy_forwards(struct delta_search *s, size_t index, uint64_t offset)
{
    for (size_t done = 0;;) {
        const size_t count = (size_t)gn_min(done + 1U, BATCH_LEAVES);
        const size_t copied = copy_batch(s, index + done, count, offset + done * GN_MERKLE_LEAF);
        done += copied;
        if (copied < count)
            return done;
    }
}

/* Copies the leaves before `index` while they match the old bytes before `offset`. */
static void copy_backwards(struct delta_search *s, size_t index, uint64_t offset)
{
    const uint64_t most = gn_min(index, offset / GN_MERKLE_LEAF);
    for (size_t done = 0; done < most;) {
        const size_t count = (size_t)gn_min(gn_min(done + 1U, BATCH_LEAVES), most - done);
        done += count;
        if (copy_batch(s, index - done, count, offset - done * GN_MERKLE_LEAF) < count)
            return;
    }
}

/* Copies the first run that has a leaf in the sample at `offset`. Returns the run's end in the old file, or 0. */
static uint64_t search_sample(struct delta_search *s, uint64_t offset)
{
    const size_t len = (size_t)gn_min(sizeof s->sample, s->d->old_length - offset);
    if (gn_blob_tree_pread(s->d->old_fd, s->sample, len, offset))
        return 0;
    for (size_t at = 0, leaf = 0; gn_rolling_find(&s->table, &leaf, &at, gn_slice_of(s->sample, len)); at++) {
        const size_t run = copy_forwards(s, leaf, offset + at);
        if (run == 0)
            continue;
        copy_backwards(s, leaf, offset + at);
        return offset + at + run * GN_MERKLE_LEAF;
    }
    return 0;
}

/* Searches the old bytes from NEAR_BYTES before `start` to NEAR_BYTES after `end`. */
static void search_around(struct delta_search *s, uint64_t start, uint64_t end)
{
    end = gn_min(s->d->old_length, end + NEAR_BYTES);
    for (uint64_t at = start - gn_min(start, NEAR_BYTES), matched_at = 0; at < end && s->copied < s->wanted;) {
        const uint64_t run_end = search_sample(s, at);
        if (run_end > 0)
            at = matched_at = run_end;
        else
            at += GN_MERKLE_LEAF + gn_min((at - matched_at) / GAP_DIVISOR, GAP_MAX);
    }
}

static bool lacks_long_run(const struct gn_delta *d)
{
    size_t run = 0;
    for (size_t i = 0; i < d->group.count && run < FAR_RUN_LEAVES; i++)
        run = d->missing[i] ? run + 1U : 0;
    return run == FAR_RUN_LEAVES;
}

/* Samples alternately before and after the group at `start`. All groups use the same offsets, which are then cached. */
static void search_far(struct delta_search *s, uint64_t start)
{
    const uint64_t step = (uint64_t)FAR_RUN_LEAVES * GN_MERKLE_LEAF;
    unsigned hits = 0;
    for (uint64_t i = 2U * NEAR_BYTES / step; i <= 2U * FAR_BYTES / step && hits < FAR_HITS_MAX; i++) {
        const uint64_t distance = (i + 1U) / 2U * step;
        const uint64_t at = i % 2U == 0 ? start + NEAR_BYTES + distance : start - distance;
        if ((i % 2U == 1U && distance > start) || at >= s->d->old_length)
            continue;
        if (!lacks_long_run(s->d))
            return;
        if (search_sample(s, at) > 0) {
            hits++;
            search_around(s, at, at);
        }
    }
}

static void search_old_file(struct delta_search *s, const uint8_t *sums)
{
    const struct gn_delta *d = s->d;
    const uint64_t start = d->group.first * GN_MERKLE_LEAF;
    for (size_t i = (size_t)d->group.count; i-- > 0;) { /* The first of several equal leaves stays in the table. */
        if (d->missing[i])
            gn_rolling_add(&s->table, i, sums + i * GN_ROLLING_SUM);
        s->wanted += d->missing[i];
    }
    search_around(s, start, start + d->group.count * GN_MERKLE_LEAF);
    search_far(s, start);
}

/* A short last leaf is left out, because its author could otherwise test a guess of a single byte. */
static void compare_equal_offsets(struct delta_search *s)
{
    const struct gn_merkle_range group = s->d->group;
    const size_t full = (size_t)gn_min(group.count, group.length / GN_MERKLE_LEAF - group.first);
    for (size_t i = 0; i < full; i += BATCH_LEAVES)
        (void)copy_batch(s, i, (size_t)gn_min(full - i, BATCH_LEAVES), (group.first + i) * GN_MERKLE_LEAF);
}

size_t gn_os_delta_copy(const struct gn_delta *d, const uint8_t *sums)
{
    struct delta_search *s = calloc(1, sizeof *s);
    if (!s)
        return 0;
    s->d = d;
    if (sums)
        search_old_file(s, sums);
    else
        compare_equal_offsets(s);
    const size_t copied = s->copied;
    free(s);
    return copied;
}

/* The extent is twice the old length, but is between NEAR_BYTES and FAR_BYTES after the old end. */
uint64_t gn_os_delta_extent(uint64_t old_length)
{
    return old_length + gn_min(gn_max(old_length, NEAR_BYTES), FAR_BYTES);
}

bool gn_os_delta_may_have_moved(struct gn_merkle_range group, const bool *missing, uint64_t old_length)
{
    for (size_t i = 0, run = 0; i < group.count; i++) {
        /* A run at the group's start may continue data that an insertion has pushed beyond the old end. A probe may
         * already have fetched the first leaf. */
        const uint64_t end = group.first > 0 && i <= MOVED_RUN_MIN ? gn_os_delta_extent(old_length) : old_length;
        run = missing[i] ? run + 1U : 0;
        if (run == MOVED_RUN_MIN)
            return (group.first + i) * GN_MERKLE_LEAF < end;
    }
    return false;
}

bool gn_os_delta_backoff_allows(struct gn_delta_backoff *b)
{
    return b->fruitless < FRUITLESS_MAX || ++b->skipped % RETRY_EVERY == 0;
}

void gn_os_delta_backoff_record(struct gn_delta_backoff *b, uint64_t searched, size_t found)
{
    b->fruitless = found > 0 ? 0 : b->fruitless + searched;
}
