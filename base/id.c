/* base/id.c - compares ids, computes their XOR distance, and converts them to and from text. */
#include "base/id.h"

#include <string.h>

#include "base/base32.h"
#include "base/check.h"
#include "base/slice.h"

#define WORDS (GN_ID_BYTES / 8U)

/* Returns the i-th 64-bit word of an id. Ids are compared word by word, because the simulator spends much of its
 * time on these comparisons. */
static uint64_t word_of(const struct gn_id *a, size_t i)
{
    return gn_load_u64(a->b + 8U * i);
}

bool gn_id_eq(const struct gn_id *a, const struct gn_id *b)
{
    return memcmp(a->b, b->b, GN_ID_BYTES) == 0;
}

bool gn_id_is_zero(const struct gn_id *a)
{
    uint64_t words[WORDS];

    memcpy(words, a->b, sizeof words);
    return (words[0] | words[1] | words[2] | words[3]) == 0;
}

int gn_id_cmp(const struct gn_id *a, const struct gn_id *b)
{
    return memcmp(a->b, b->b, GN_ID_BYTES);
}

int gn_id_closer(const struct gn_id *target, const struct gn_id *a, const struct gn_id *b)
{
    for (size_t i = 0; i < WORDS; i++) {
        uint64_t t = word_of(target, i), da = word_of(a, i) ^ t, db = word_of(b, i) ^ t;

        if (da != db) {
            return da < db ? -1 : 1;
        }
    }
    return 0;
}

unsigned gn_id_common_bits(const struct gn_id *a, const struct gn_id *b)
{
    for (unsigned i = 0; i < WORDS; i++) {
        uint64_t d = word_of(a, i) ^ word_of(b, i);

        if (d != 0) {
            return i * 64U + (unsigned)__builtin_clzll(d);
        }
    }
    return GN_ID_BITS;
}

bool gn_id_bit(const struct gn_id *a, unsigned index)
{
    GN_CHECK(index < GN_ID_BITS);
    return (a->b[index / 8U] >> (7U - index % 8U)) & 1U;
}

void gn_id_set_bit(struct gn_id *a, unsigned index, bool value)
{
    unsigned mask;

    GN_CHECK(index < GN_ID_BITS);
    mask = 0x80U >> (index % 8U);
    a->b[index / 8U] = (uint8_t)(value ? a->b[index / 8U] | mask : a->b[index / 8U] & ~mask);
}

void gn_id_print(char out[GN_ID_TEXT_LEN + 1], const struct gn_id *id)
{
    gn_base32_encode(out, GN_ID_TEXT_LEN + 1U, id->b, GN_ID_BYTES);
}

enum gn_err gn_id_parse(struct gn_id *out, const char *text, size_t len)
{
    struct gn_id id;
    size_t got;

    if (len != GN_ID_TEXT_LEN || gn_base32_decode(id.b, sizeof id.b, &got, text, len) != GN_OK) {
        return GN_E_INVALID;
    }
    GN_CHECK(got == GN_ID_BYTES);
    *out = id;
    return GN_OK;
}
