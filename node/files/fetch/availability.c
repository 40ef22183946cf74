/* node/files/fetch/availability.c - converts leaves, blocks and refusals to the scheduler's ranges. */
#include "node/files/fetch/availability.h"

#include "base/os_clock.h"

void gn_files_availability_local(struct gn_fetch *fetch, uint32_t file, const struct gn_files_part *g)
{
    const struct gn_blob_part *part = gn_files_part_blob(g);
    const uint64_t leaves = gn_blob_part_leaves(part), size = gn_files_part_range_leaves(g);
    const uint32_t ranges = (uint32_t)((leaves + size - 1U) / size);
    uint64_t at, run; /* `at` is the next missing leaf. It is kept across ranges to avoid a search for each range. */
    (void)gn_blob_part_missing(part, &at, &run, 0, 1);
    for (uint32_t r = 0; r < ranges; r++) {
        uint64_t first = r * size;
        uint64_t end = leaves - first < size ? leaves : first + size;
        if (at < first)
            (void)gn_blob_part_missing(part, &at, &run, first, 1);
        if (at >= end || !gn_files_part_pass_covers(g, first))
            gn_fetch_file_mark(fetch, file, r);
    }
}

/* Size in bytes of the bitmap of the blocks that a provider has. A file that is split into blocks of less than 4 MiB
 * has at most 256 blocks. */
#define BLOCK_BITS_MAX 32U

/* Returns a bitmap of the data that the provider has, with one bit for each range that can be requested. A bitmap
 * with another unit is converted. */
static struct gn_slice bits_by_range(uint8_t blocks[BLOCK_BITS_MAX], const struct gn_files_part *g,
                                     const struct gn_file_wire_info *info)
{
    const uint32_t size = gn_files_part_range_leaves(g);
    if (info->all || info->bit_leaves == size)
        return info->bits;
    memset(blocks, 0, BLOCK_BITS_MAX);
    for (uint32_t block = 0; block < 8U * BLOCK_BITS_MAX; block++) {
        if (gn_file_wire_bit(info->bits, block * size / info->bit_leaves))
            gn_file_wire_bit_set(blocks, block);
    }
    return gn_slice_of(blocks, BLOCK_BITS_MAX);
}

void gn_files_availability_info(struct gn_fetch *fetch, const struct gn_files_part *g, uint32_t provider, uint32_t file,
                                const struct gn_file_wire_info *info)
{
    uint8_t blocks[BLOCK_BITS_MAX];
    gn_time_us now = gn_os_clock_now();
    if (g && (info->length != gn_files_part_target(g)->length ||
              memcmp(info->root, gn_files_part_target(g)->root.b, sizeof info->root) != 0))
        gn_fetch_failed(fetch, provider, file, 0, GN_FETCH_F_LIE, now);
    else
        gn_fetch_available(fetch, provider, file, info->all, g ? bits_by_range(blocks, g, info) : info->bits, now);
}

static enum gn_fetch_failure failure_of(uint8_t status)
{
    if (status == GN_FILE_WIRE_NOT_HERE)
        return GN_FETCH_F_NOT_HERE;
    if (status == GN_FILE_WIRE_ELSEWHERE)
        return GN_FETCH_F_ELSEWHERE;
    if (status == GN_FILE_WIRE_OK) /* The status was OK, but the channel could not use the reply. */
        return GN_FETCH_F_OURS;
    if (status == GN_FILE_WIRE_BUSY)
        return GN_FETCH_F_BUSY;
    return GN_FETCH_F_NOT_FOUND; /* CHANGED, FAILED and BAD_RANGE are treated like NOT_FOUND. */
}

void gn_files_availability_refusal(struct gn_fetch *fetch, const struct gn_files_channel_event *ev, uint32_t info_file)
{
    const enum gn_fetch_failure why = failure_of(ev->status);
    const gn_time_us now = gn_os_clock_now();
    if (ev->op == GN_FILE_WIRE_OP_INFO && ev->file != info_file && why != GN_FETCH_F_BUSY)
        gn_fetch_available(fetch, ev->provider, ev->file, false, gn_slice_of(NULL, 0), now);
    else
        gn_fetch_failed(fetch, ev->provider, ev->file, ev->range, why, now);
}
