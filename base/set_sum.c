/* base/set_sum.c - adds and subtracts hashes as 256-bit numbers. */
#include "base/set_sum.h"

#include "base/slice.h"

static void add_words(uint64_t words[4], const uint64_t more[4])
{
    uint64_t carry = 0;
    for (unsigned i = 0; i < 4; i++) {
        uint64_t sum = words[i] + more[i];
        uint64_t over = sum < more[i];
        words[i] = sum + carry;
        carry = over | (words[i] < carry);
    }
}

static void load_hash_words(uint64_t out[4], const struct gn_id *hash)
{
    for (size_t i = 0; i < 4; i++)
        out[i] = gn_load_u64(hash->b + (3U - i) * 8U);
}

void gn_set_sum_add(struct gn_set_sum *s, const struct gn_id *hash)
{
    uint64_t more[4];
    load_hash_words(more, hash);
    add_words(s->words, more);
    s->count++;
}

void gn_set_sum_take(struct gn_set_sum *s, const struct gn_id *hash)
{
    static const uint64_t one[4] = {1, 0, 0, 0};
    uint64_t less[4];
    load_hash_words(less, hash);
    for (unsigned i = 0; i < 4; i++)
        less[i] = ~less[i];
    add_words(s->words, less); /* Subtract by adding the two's complement, which is the inverted value plus one. */
    add_words(s->words, one);
    s->count--;
}

void gn_set_sum_join(struct gn_set_sum *s, const struct gn_set_sum *other)
{
    add_words(s->words, other->words);
    s->count += other->count;
}

bool gn_set_sum_eq(const struct gn_set_sum *a, const struct gn_set_sum *b)
{
    return a->count == b->count && a->words[0] == b->words[0] && a->words[1] == b->words[1] &&
           a->words[2] == b->words[2] && a->words[3] == b->words[3];
}

void gn_set_sum_write(uint8_t out[GN_SET_SUM_BYTES], const struct gn_set_sum *s)
{
    gn_store_u64(out, s->count);
    for (size_t i = 0; i < 4; i++)
        gn_store_u64(out + 8U + i * 8U, s->words[3U - i]);
}

void gn_set_sum_read(struct gn_set_sum *out, const uint8_t in[GN_SET_SUM_BYTES])
{
    out->count = gn_load_u64(in);
    for (size_t i = 0; i < 4; i++)
        out->words[3U - i] = gn_load_u64(in + 8U + i * 8U);
}
