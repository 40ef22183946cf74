/* tests/fuzz/fuzz_delta.c - whichever checksums a provider sends, a search copies only correct leaves, and each once.
 */
#include <stdio.h>

#include "base/check.h"
#include "base/minmax.h"
#include "storage/blob/os_delta.h"
#include "tests/support/fuzz.h"

#define LEAVES 5U
#define CONTROL 8U /* The input sets the shift, both lengths, the data's period and the missing leaves. */

static uint8_t bytes[(LEAVES + 4U) * GN_MERKLE_LEAF];

static enum gn_err read_new(void *data, uint8_t *out, size_t len, uint64_t offset)
{
    memcpy(out, (uint8_t *)data + offset, len);
    return GN_OK;
}

static enum gn_err check_copy(const struct gn_delta *d, size_t index, struct gn_slice copy)
{
    GN_CHECK(copy.len == gn_merkle_range_len(d->group.length, index, gn_merkle_leaves(copy.len)));
    GN_CHECK(memcmp(copy.data, (uint8_t *)d->data + index * GN_MERKLE_LEAF, copy.len) == 0);
    GN_CHECK(!memchr(&d->missing[index], false, (size_t)gn_merkle_leaves(copy.len)));
    return GN_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t input[CONTROL + LEAVES] = {0}, sums[2U * LEAVES * GN_ROLLING_SUM] = {0}, sent[LEAVES * GN_ROLLING_SUM];
    struct gn_merkle_hash hashes[LEAVES];
    bool missing[LEAVES];
    if (size > 0)
        memcpy(input, data, (size_t)gn_min(size, sizeof input));
    for (uint32_t i = 0, state = 1, mask = UINT32_MAX >> input[6] % 32U; i < sizeof bytes; i++) {
        state = i & mask ? state * 1664525U + 1013904223U : 1U;
        bytes[i] = (uint8_t)(state >> 24U);
    }
    FILE *old = tmpfile();
    GN_CHECK(old && fwrite(bytes, sizeof bytes, 1, old) == 1 && fflush(old) == 0);
    const size_t length = (size_t)LEAVES * GN_MERKLE_LEAF - gn_load_u16(input + 2);
    const struct gn_delta d = {.group = gn_merkle_range_of(length, 0, gn_merkle_leaves(length)),
                               .hashes = hashes,
                               .missing = missing,
                               .old_fd = fileno(old),
                               .old_length = sizeof bytes - (size_t)2 * gn_load_u16(input + 4),
                               .sha256 = GN_SHA256_NETTLE,
                               .write = check_copy,
                               .data = bytes + gn_load_u16(input)};
    gn_merkle_leaf_hashes(hashes, gn_slice_of(d.data, length), d.sha256);
    GN_CHECK(gn_rolling_sums(sums, d.group, read_new, d.data) == GN_OK);
    size_t left = 0;
    for (size_t i = 0; i < LEAVES; i++) { /* A false checksum is zero or belongs to another leaf, so it can match. */
        memcpy(sent + i * GN_ROLLING_SUM, sums + (i + input[CONTROL + i]) * GN_ROLLING_SUM % sizeof sums,
               GN_ROLLING_SUM);
        missing[i] = !(input[7] >> i & 1);
        left += missing[i];
    }
    left -= gn_os_delta_copy(&d, sent);
    for (size_t i = 0; i < LEAVES; i++)
        left -= missing[i];
    GN_CHECK(left == 0 && fclose(old) == 0);
    return 0;
}
