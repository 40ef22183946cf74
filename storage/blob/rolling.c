/* storage/blob/rolling.c - computes the checksums of leaves, and rolls a checksum over a buffer. */
#include "storage/blob/rolling.h"

#include "base/check.h"
#include "base/minmax.h"

#define SUMMED_LEAVES 8U /* Number of leaves in one read, whose buffer is on the stack. */
#define FACTOR UINT64_C(0x9e3779b97f4a7c15)
#define FACTOR_2 (FACTOR * FACTOR)
#define FACTOR_3 (FACTOR_2 * FACTOR)
#define FACTOR_4 (FACTOR_3 * FACTOR)

static uint64_t checksum_of(const uint8_t *b, size_t len)
{
    uint64_t sum = 0;
    for (; len >= 4U; b += 4, len -= 4U) /* The processor overlaps these four multiplications. */
        sum = (sum + b[0]) * FACTOR_4 + (b[1] * FACTOR_3 + b[2] * FACTOR_2 + b[3] * FACTOR);
    for (size_t i = 0; i < len; i++)
        sum = (sum + b[i]) * FACTOR;
    return sum;
}

static size_t slot_of_checksum(uint64_t sum)
{
    return (size_t)(sum >> (64U - GN_ROLLING_SLOT_BITS));
}

enum gn_err gn_rolling_sums(uint8_t *out, struct gn_merkle_range range, gn_rolling_read_fn read, void *data)
{
    uint8_t buf[SUMMED_LEAVES * GN_MERKLE_LEAF];
    enum gn_err err = GN_OK;
    for (uint64_t done = 0; !err && done < range.count; done += SUMMED_LEAVES) {
        const uint64_t first = range.first + done, count = gn_min(range.count - done, SUMMED_LEAVES);
        err = read(data, buf, (size_t)gn_merkle_range_len(range.length, first, count), first * GN_MERKLE_LEAF);
        for (size_t i = 0; !err && i < count; i++, out += GN_ROLLING_SUM)
            gn_store_u64(out, checksum_of(buf + i * GN_MERKLE_LEAF, gn_merkle_leaf_len(range.length, first + i)));
    }
    return err;
}

void gn_rolling_add(struct gn_rolling_table *t, size_t leaf, const uint8_t sum[GN_ROLLING_SUM])
{
    GN_CHECK(leaf < GN_MERKLE_GROUP_LEAVES);
    t->sums[leaf] = gn_load_u64(sum);
    t->is_listed[leaf] = true;
    t->slots[slot_of_checksum(t->sums[leaf])] = (uint8_t)leaf;
}

bool gn_rolling_find(struct gn_rolling_table *t, size_t *leaf, size_t *at, struct gn_slice data)
{
    if (*at + GN_MERKLE_LEAF > data.len)
        return false;
    uint64_t sum = checksum_of(data.data + *at, GN_MERKLE_LEAF), oldest_weight = FACTOR;
    for (size_t power = 1; power < GN_MERKLE_LEAF; power *= 2U)
        oldest_weight *= oldest_weight;
    for (size_t i = *at;; i++) {
        const size_t candidate = t->slots[slot_of_checksum(sum)];
        if (t->sums[candidate] == sum && t->is_listed[candidate]) {
            t->is_listed[candidate] = false;
            *leaf = candidate;
            *at = i;
            return true;
        }
        if (i + GN_MERKLE_LEAF == data.len)
            return false;
        sum = (sum + (data.data[i + GN_MERKLE_LEAF] - data.data[i] * oldest_weight)) * FACTOR;
    }
}
