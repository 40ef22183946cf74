/* storage/folder/row_check.c - the checksums that follow each value in the database of a folder. */
#include "storage/folder/row_check.h"

static uint64_t mix_row_word(uint64_t state, uint64_t word)
{
    state = (state ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return state ^ state >> 29U;
}

/* Every read runs this function. Damage is accidental, so the hash need not resist an attacker as SipHash does. */
static uint32_t hash_row_part(uint32_t seed, struct gn_slice bytes)
{
    uint64_t state = mix_row_word((uint64_t)seed << 32U, bytes.len), tail = 0;
    size_t at = 0;
    for (; at + 8U <= bytes.len; at += 8U)
        state = mix_row_word(state, gn_load_u64(bytes.data + at));
    for (; at < bytes.len; at++)
        tail = tail << 8U | bytes.data[at];
    return (uint32_t)(mix_row_word(mix_row_word(state, tail), 0) >> 32U);
}

uint64_t gn_row_check_compute(struct gn_slice key, struct gn_slice value)
{
    const uint32_t of_key = hash_row_part(GN_LMDB_FOLDER_FORMAT, key);
    return (uint64_t)of_key << 32U | hash_row_part(of_key, value);
}

bool gn_row_check_key(struct gn_slice key, struct gn_slice stored)
{
    return stored.len >= GN_ROW_CHECK_LEN &&
           gn_load_u32(stored.data + stored.len - GN_ROW_CHECK_LEN) == hash_row_part(GN_LMDB_FOLDER_FORMAT, key);
}

bool gn_row_check_all(struct gn_slice key, struct gn_slice stored)
{
    if (stored.len < GN_ROW_CHECK_LEN)
        return false;
    stored.len -= GN_ROW_CHECK_LEN;
    return gn_load_u64(stored.data + stored.len) == gn_row_check_compute(key, stored);
}

bool gn_row_check_correct(uint8_t *row, size_t len, size_t key_len)
{
    for (size_t bit = 0; bit < 8U * len; bit++) {
        row[bit / 8U] ^= (uint8_t)(1U << bit % 8U);
        if (gn_row_check_all(gn_slice_of(row, key_len), gn_slice_of(row + key_len, len - key_len)))
            return true;
        row[bit / 8U] ^= (uint8_t)(1U << bit % 8U);
    }
    return false;
}
