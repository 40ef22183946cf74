/* storage/blob/sha256_lanes.h - a template for the compression function of SHA-256, with one message in each lane of a
 * vector.
 *
 * sha256.c includes this file once for each instruction set, after it has defined these macros:
 *   COMPRESS  The name of the function, which is a compress_fn.
 *   LANES     The number of 32-bit words in a vector, which is 4 or 8.
 *   TARGET    The attribute that enables the instruction set.
 */
#ifndef GN_STORAGE_BLOB_SHA256_LANES_H
#define GN_STORAGE_BLOB_SHA256_LANES_H

#include <string.h>

#include "storage/blob/sha256.h"
#include "storage/blob/sha256_constants.h"

#define UNROLLED _Pragma("GCC unroll 16")
#define ROTATE(x, n) ((x) >> (n) | (x) << (32 - (n)))
#if defined(__clang__)
#define SHUFFLE(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#else
#define SHUFFLE(a, b, ...) __builtin_shuffle(a, b, (vector){__VA_ARGS__})
#endif

#endif

#ifdef COMPRESS

/* These shuffles interleave the words of two vectors within each 128 bits, which takes one instruction. */
#if LANES == 4
#define ZIP_LOW(a, b) SHUFFLE(a, b, 0, 4, 1, 5)
#define ZIP_HIGH(a, b) SHUFFLE(a, b, 2, 6, 3, 7)
#else
#define ZIP_LOW(a, b) SHUFFLE(a, b, 0, 8, 1, 9, 4, 12, 5, 13)
#define ZIP_HIGH(a, b) SHUFFLE(a, b, 2, 10, 3, 11, 6, 14, 7, 15)
#endif

TARGET static void COMPRESS(uint32_t state[8][GN_SHA256_LANES_MAX], const uint8_t *const *blocks, size_t len)
{
    typedef uint32_t vector __attribute__((vector_size(4 * LANES)));
    vector sum[8], w[16];
    for (size_t i = 0; i < 8; i++)
        memcpy(&sum[i], state[i], sizeof sum[i]);
    for (size_t at = 0; at < len; at += GN_SHA256_BLOCK) {
        /* Load and transpose the blocks, so that w[i] holds word i of every lane. */
        UNROLLED
        for (size_t i = 0; i < 16; i++) {
            vector words;
            memcpy(&words, blocks[i % LANES] + at + i / LANES * sizeof words, sizeof words);
            w[i] = (ROTATE(words, 8) & 0xff00ff00U) | (ROTATE(words, 24) & 0x00ff00ffU); /* Swaps the byte order. */
        }
#if LANES == 8
        UNROLLED
        for (size_t n = 0; n < 8; n++) {
            const size_t i = n / 4 * 8 + n % 4;
            const vector x = w[i], y = w[i + 4];
            w[i] = SHUFFLE(x, y, 0, 1, 2, 3, 8, 9, 10, 11);
            w[i + 4] = SHUFFLE(x, y, 4, 5, 6, 7, 12, 13, 14, 15);
        }
#endif
        UNROLLED
        for (size_t i = 0; i < 16; i += 4) {
            const vector even_low = ZIP_LOW(w[i], w[i + 2]), odd_low = ZIP_LOW(w[i + 1], w[i + 3]);
            const vector even_high = ZIP_HIGH(w[i], w[i + 2]), odd_high = ZIP_HIGH(w[i + 1], w[i + 3]);
            w[i] = ZIP_LOW(even_low, odd_low);
            w[i + 1] = ZIP_HIGH(even_low, odd_low);
            w[i + 2] = ZIP_LOW(even_high, odd_high);
            w[i + 3] = ZIP_HIGH(even_high, odd_high);
        }
        /* These are the 64 rounds of FIPS 180-4, section 6.2.2. `w` holds 16 words of the schedule at a time. */
        vector a = sum[0], b = sum[1], c = sum[2], d = sum[3], e = sum[4], f = sum[5], g = sum[6], h = sum[7];
        for (size_t round = 0;; round += 16) {
            UNROLLED
            for (size_t i = 0; i < 16; i++) {
                const vector t1 = h + w[i] + gn_sha256_round_keys[round + i] + (g ^ (e & (f ^ g))) +
                                  (ROTATE(e, 6) ^ ROTATE(e, 11) ^ ROTATE(e, 25));
                const vector t2 = (ROTATE(a, 2) ^ ROTATE(a, 13) ^ ROTATE(a, 22)) + (b ^ ((a ^ b) & (b ^ c)));
                h = g, g = f, f = e, e = d + t1, d = c, c = b, b = a, a = t1 + t2;
            }
            if (round == 48)
                break;
            UNROLLED
            for (size_t i = 0; i < 16; i++) {
                const vector x = w[(i + 1) % 16], y = w[(i + 14) % 16];
                w[i] += (ROTATE(x, 7) ^ ROTATE(x, 18) ^ x >> 3) + w[(i + 9) % 16] +
                        (ROTATE(y, 17) ^ ROTATE(y, 19) ^ y >> 10);
            }
        }
        sum[0] += a, sum[1] += b, sum[2] += c, sum[3] += d, sum[4] += e, sum[5] += f, sum[6] += g, sum[7] += h;
    }
    for (size_t i = 0; i < 8; i++)
        memcpy(state[i], &sum[i], sizeof sum[i]);
}

#undef ZIP_LOW
#undef ZIP_HIGH
#undef COMPRESS
#undef LANES
#undef TARGET

#endif
