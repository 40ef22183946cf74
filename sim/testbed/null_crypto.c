/* sim/testbed/null_crypto.c - a fast keyed hash with two 64-bit words of state, used instead of real cryptography. */
#include "sim/testbed/null_crypto.h"

#include <string.h>

#include "sim/engine/draw.h"

#define STEP_A UINT64_C(0x9e3779b97f4a7c15)
#define STEP_B UINT64_C(0xc2b2ae3d27d4eb4f)

struct hash_state {
    uint64_t a, b;
};

/* Loads a little-endian word. Compilers reduce this expression to a single load. */
static inline uint64_t load_word(const uint8_t *p)
{
    return (uint64_t)p[0] | (uint64_t)p[1] << 8U | (uint64_t)p[2] << 16U | (uint64_t)p[3] << 24U |
           (uint64_t)p[4] << 32U | (uint64_t)p[5] << 40U | (uint64_t)p[6] << 48U | (uint64_t)p[7] << 56U;
}

static uint64_t load_partial_word(const uint8_t *p, size_t len)
{
    uint64_t x = 0;

    for (size_t i = 0; i < len; i++) {
        x |= (uint64_t)p[i] << (8U * i);
    }
    return x;
}

static inline void absorb_word(struct hash_state *h, uint64_t x)
{
    h->a = (h->a ^ x) * STEP_A;
    h->a ^= h->a >> 29U;
    h->b = (h->b + x) * STEP_B;
    h->b ^= h->b >> 31U;
}

static void absorb_bytes(struct hash_state *h, struct gn_slice s)
{
    size_t at = 0;

    for (; s.len - at >= 16; at += 16) {
        /* Each half of the state absorbs its own word, so the CPU can compute both in parallel. */
        h->a = (h->a ^ load_word(s.data + at)) * STEP_A;
        h->b = (h->b + load_word(s.data + at + 8)) * STEP_B;
        h->a ^= h->a >> 29U;
        h->b ^= h->b >> 31U;
    }
    for (; s.len - at >= 8; at += 8) {
        absorb_word(h, load_word(s.data + at));
    }
    if (at < s.len) {
        absorb_word(h, load_partial_word(s.data + at, s.len - at));
    }
    absorb_word(h, s.len);
}

static uint64_t hash_word(const struct hash_state *h, uint64_t number)
{
    return gn_draw_mix(gn_draw_mix(h->a + number * STEP_A) ^ (h->b + number));
}

static struct hash_state begin_hash(uint64_t key)
{
    return (struct hash_state){.a = gn_draw_mix(key ^ STEP_B), .b = gn_draw_mix(key + STEP_A)};
}

static void write_hash(uint8_t *out, size_t len, const struct hash_state *h)
{
    for (size_t i = 0; i < len; i++) {
        out[i] = (uint8_t)(hash_word(h, i / 8U) >> (8U * (i % 8U)));
    }
}

uint64_t gn_null_crypto_tag(uint64_t key, const struct gn_slice *pieces, size_t pieces_len)
{
    struct hash_state h = begin_hash(key);

    for (size_t i = 0; i < pieces_len; i++) {
        absorb_bytes(&h, pieces[i]);
    }
    return hash_word(&h, 0);
}

/* Hashes the concatenation of the pieces, so the result does not depend on how the input is split. */
static void null_hash(void *ctx, struct gn_id *out, const uint8_t key[32], const struct gn_slice *pieces,
                      size_t pieces_len)
{
    const struct gn_null_signer *signer = ctx;
    struct hash_state h = begin_hash(signer->key);
    uint8_t word[8];
    size_t have = 0, total = 0;

    if (key) {
        absorb_bytes(&h, gn_slice_of(key, 32));
    }
    for (size_t i = 0; i < pieces_len; i++) {
        for (size_t at = 0; at < pieces[i].len; at++) {
            word[have++] = pieces[i].data[at];
            if (have == sizeof word) {
                absorb_word(&h, load_word(word));
                have = 0;
            }
        }
        total += pieces[i].len;
    }
    absorb_word(&h, load_partial_word(word, have));
    absorb_word(&h, total);
    write_hash(out->b, sizeof out->b, &h);
}

static void make_signature(uint8_t sig[64], const struct gn_null_signer *by, struct gn_slice message,
                           const struct gn_id *id)
{
    struct hash_state h = begin_hash(by->key);

    absorb_bytes(&h, gn_slice_of(id->b, sizeof id->b));
    absorb_bytes(&h, message);
    write_hash(sig, 64, &h);
}

static void null_sign(void *ctx, uint8_t sig[64], struct gn_slice message)
{
    const struct gn_null_signer *by = ctx;

    make_signature(sig, by, message, by->id);
}

static bool null_verify(void *ctx, const uint8_t sig[64], struct gn_slice message, const struct gn_id *signer)
{
    uint8_t right[64];

    make_signature(right, ctx, message, signer);
    return memcmp(sig, right, sizeof right) == 0;
}

void gn_null_crypto_init(struct gn_crypto *out, struct gn_null_signer *signer)
{
    *out = (struct gn_crypto){.hash = null_hash, .sign = null_sign, .verify = null_verify, .ctx = signer};
}
