/* storage/blob/sha256_pair.c - two interleaved SHA-256 computations with the x86 SHA-NI instructions. */
#include "storage/blob/sha256_pair.h"

#include "base/check.h"
#include "base/slice.h"
#include "storage/blob/sha256_constants.h"

#if defined(__x86_64__)

#include <cpuid.h>
#include <immintrin.h>

#define WITH_SHA __attribute__((target("sha,sse4.1,ssse3")))
#define INLINE_SHA static inline __attribute__((always_inline, target("sha,sse4.1,ssse3")))

/* The hash state of one message in SHA-NI register order, and the last 16 words of its message schedule. */
struct lane {
    __m128i abef, cdgh;
    __m128i w[4];
};

bool gn_sha256_pair_supported(void)
{
    unsigned a = 0, b = 0, c = 0, d = 0;
    if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_SSSE3) || !(c & bit_SSE4_1))
        return false;
    return __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_SHA);
}

INLINE_SHA __m128i load_words(const void *at)
{
    return _mm_loadu_si128(at);
}

INLINE_SHA void lane_start(struct lane *l)
{
    const __m128i cdab = _mm_shuffle_epi32(load_words(gn_sha256_initial), 0xb1);
    const __m128i efgh = _mm_shuffle_epi32(load_words(gn_sha256_initial + 4), 0x1b);
    l->abef = _mm_alignr_epi8(cdab, efgh, 8);
    l->cdgh = _mm_blend_epi16(efgh, cdab, 0xf0);
}

INLINE_SHA void lane_store(uint8_t out[32], const struct lane *l, __m128i swap)
{
    const __m128i feba = _mm_shuffle_epi32(l->abef, 0x1b);
    const __m128i dchg = _mm_shuffle_epi32(l->cdgh, 0xb1);
    void *low = out;
    void *high = out + 16;
    _mm_storeu_si128(low, _mm_shuffle_epi8(_mm_blend_epi16(feba, dchg, 0xf0), swap));
    _mm_storeu_si128(high, _mm_shuffle_epi8(_mm_alignr_epi8(dchg, feba, 8), swap));
}

/* Performs four rounds with the four schedule words in w[i]. */
INLINE_SHA void four_rounds(struct lane *l, size_t i, const uint32_t *keys)
{
    const __m128i m = _mm_add_epi32(l->w[i], load_words(keys));
    l->cdgh = _mm_sha256rnds2_epu32(l->cdgh, l->abef, m);
    l->abef = _mm_sha256rnds2_epu32(l->abef, l->cdgh, _mm_shuffle_epi32(m, 0x0e));
}

/* Computes the next four words of the message schedule, replacing the oldest four in w[i]. */
INLINE_SHA void schedule_words(struct lane *l, size_t i)
{
    const __m128i last = l->w[(i + 3) % 4];
    const __m128i shifted = _mm_alignr_epi8(last, l->w[(i + 2) % 4], 4);
    const __m128i sum = _mm_add_epi32(_mm_sha256msg1_epu32(l->w[i], l->w[(i + 1) % 4]), shifted);
    l->w[i] = _mm_sha256msg2_epu32(sum, last);
}

/* Loads and processes four message words in each lane. The lanes alternate to hide instruction latency. */
INLINE_SHA void pair_first(struct lane *x, struct lane *y, size_t i, const uint8_t *a, const uint8_t *b, __m128i swap)
{
    x->w[i] = _mm_shuffle_epi8(load_words(a + 16 * i), swap);
    y->w[i] = _mm_shuffle_epi8(load_words(b + 16 * i), swap);
    four_rounds(x, i, gn_sha256_round_keys + 4 * i);
    four_rounds(y, i, gn_sha256_round_keys + 4 * i);
}

INLINE_SHA void pair_next(struct lane *x, struct lane *y, size_t i, const uint32_t *keys)
{
    schedule_words(x, i);
    schedule_words(y, i);
    four_rounds(x, i, keys + 4 * i);
    four_rounds(y, i, keys + 4 * i);
}

INLINE_SHA void pair_block(struct lane *x, struct lane *y, const uint8_t *a, const uint8_t *b, __m128i swap)
{
    const __m128i x_abef = x->abef, x_cdgh = x->cdgh, y_abef = y->abef, y_cdgh = y->cdgh;
    pair_first(x, y, 0, a, b, swap);
    pair_first(x, y, 1, a, b, swap);
    pair_first(x, y, 2, a, b, swap);
    pair_first(x, y, 3, a, b, swap);
    for (unsigned round = 16; round < 64U; round += 16U) {
        pair_next(x, y, 0, gn_sha256_round_keys + round);
        pair_next(x, y, 1, gn_sha256_round_keys + round);
        pair_next(x, y, 2, gn_sha256_round_keys + round);
        pair_next(x, y, 3, gn_sha256_round_keys + round);
    }
    x->abef = _mm_add_epi32(x->abef, x_abef);
    x->cdgh = _mm_add_epi32(x->cdgh, x_cdgh);
    y->abef = _mm_add_epi32(y->abef, y_abef);
    y->cdgh = _mm_add_epi32(y->cdgh, y_cdgh);
}

WITH_SHA void gn_sha256_pair(uint8_t out_a[32], uint8_t out_b[32], const uint8_t *a, const uint8_t *b, size_t len)
{
    /* Shuffle mask that converts big-endian message words to little-endian. */
    const __m128i swap = _mm_set_epi8(12, 13, 14, 15, 8, 9, 10, 11, 4, 5, 6, 7, 0, 1, 2, 3);
    /* The padding is a separate block, because `len` is a multiple of 64 (section 5.1.1). */
    uint8_t end[GN_SHA256_BLOCK] = {0x80};
    struct lane x, y;
    GN_CHECK(len % GN_SHA256_BLOCK == 0);
    gn_store_u64(end + GN_SHA256_BLOCK - 8U, (uint64_t)len * 8U);
    lane_start(&x);
    lane_start(&y);
    for (size_t at = 0; at < len; at += GN_SHA256_BLOCK)
        pair_block(&x, &y, a + at, b + at, swap);
    pair_block(&x, &y, end, end, swap);
    lane_store(out_a, &x, swap);
    lane_store(out_b, &y, swap);
}

#endif
