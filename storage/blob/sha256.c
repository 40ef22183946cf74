/* storage/blob/sha256.c - distributes messages over the lanes of a variant, and pads them. */
#include "storage/blob/sha256.h"

#include <nettle/sha2.h>
#include <string.h>

#include "base/check.h"
#include "base/nettle_digest.h"
#include "storage/blob/sha256_constants.h"
#include "storage/blob/sha256_pair.h"

/* Adds `len` bytes at blocks[lane] to each lane's hash, whose word i is state[i][lane]. `len` is a multiple of 64. */
typedef void (*compress_fn)(uint32_t state[8][GN_SHA256_LANES_MAX], const uint8_t *const *blocks, size_t len);

#if defined(__x86_64__) || defined(__AARCH64EL__)
#define COMPRESS compress_128_bits
#define LANES 4
#define TARGET /* Every such processor has SSE2 or NEON. */
#include "storage/blob/sha256_lanes.h"
#endif

#if defined(__x86_64__)
#define COMPRESS compress_avx2
#define LANES 8
#define TARGET __attribute__((target("avx2")))
#include "storage/blob/sha256_lanes.h"

/* Vectors of 512 bits would lower the clock rate of many processors. */
#define COMPRESS compress_avx512
#define LANES 8
#define TARGET __attribute__((target("avx512f,avx512vl")))
#include "storage/blob/sha256_lanes.h"
#endif

static const struct kernel {
    compress_fn compress; /* NULL if the variant does not use lanes. */
    size_t lanes;
    size_t messages_min; /* Unused lanes take time too, so Nettle is faster for fewer messages. */
} kernels[GN_SHA256_VARIANTS] = {
    [GN_SHA256_NETTLE] = {NULL, 0, 0},
#if defined(__x86_64__)
    [GN_SHA256_SSE2] = {compress_128_bits, 4, 3},
    [GN_SHA256_AVX2] = {compress_avx2, 8, 2},
    [GN_SHA256_AVX512] = {compress_avx512, 8, 1},
#elif defined(__AARCH64EL__)
    [GN_SHA256_NEON] = {compress_128_bits, 4, 4},
#endif
};

/* A padded message (FIPS 180-4, section 5.1.1). Its complete blocks are read in place. */
struct message {
    struct gn_slice body;
    uint8_t tail[2U * GN_SHA256_BLOCK]; /* The bytes after `body`, and the padding. */
    size_t padded_len;
};

static size_t min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

static void pad_message(struct message *m, const uint8_t *data, size_t len)
{
    const size_t rest = len % GN_SHA256_BLOCK;
    const size_t tail_len = rest + 1U + sizeof(uint64_t) <= GN_SHA256_BLOCK ? GN_SHA256_BLOCK : sizeof m->tail;
    *m = (struct message){.body = gn_slice_of(data, len - rest), .padded_len = len - rest + tail_len};
    memcpy(m->tail, data + m->body.len, rest);
    m->tail[rest] = 0x80;
    gn_store_u64(m->tail + tail_len - sizeof(uint64_t), (uint64_t)len * 8U);
}

/* Returns the contiguous blocks that start at offset `at`. */
static struct gn_slice blocks_at(const struct message *m, size_t at)
{
    return at < m->body.len ? gn_slice_of(m->body.data + at, m->body.len - at)
                            : gn_slice_of(m->tail + (at - m->body.len), m->padded_len - at);
}

/* Hashes up to k->lanes messages. Only the last message can be shorter, so the lanes finish in descending order. */
static void hash_in_lanes(const struct kernel *k, uint8_t *out, struct gn_slice data, size_t size)
{
    struct message messages[GN_SHA256_LANES_MAX];
    uint32_t state[8][GN_SHA256_LANES_MAX];
    size_t active = 0;
    for (size_t at = 0; at < data.len; at += size)
        pad_message(&messages[active++], data.data + at, min_size(size, data.len - at));
    for (size_t i = 0; i < 8; i++)
        for (size_t lane = 0; lane < GN_SHA256_LANES_MAX; lane++)
            state[i][lane] = gn_sha256_initial[i];
    for (size_t at = 0; active > 0;) {
        const uint8_t *blocks[GN_SHA256_LANES_MAX];
        size_t len = SIZE_MAX;
        for (size_t lane = 0; lane < GN_SHA256_LANES_MAX; lane++) { /* An unused lane repeats the first message. */
            const struct gn_slice next = blocks_at(&messages[lane < active ? lane : 0], at);
            blocks[lane] = next.data;
            len = min_size(len, next.len);
        }
        k->compress(state, blocks, len);
        at += len;
        while (active > 0 && messages[active - 1U].padded_len == at) {
            active--;
            for (size_t i = 0; i < 8; i++)
                gn_store_u32(out + active * GN_SHA256_DIGEST + 4U * i, state[i][active]);
        }
    }
}

void gn_sha256_one(uint8_t out[GN_SHA256_DIGEST], struct gn_slice message)
{
    struct sha256_ctx sha;
    sha256_init(&sha);
    sha256_update(&sha, message.len, message.data);
    GN_NETTLE_DIGEST(sha256_digest, &sha, GN_SHA256_DIGEST, out);
}

void gn_sha256_many(enum gn_sha256_variant variant, uint8_t *out, struct gn_slice data, size_t size)
{
    GN_CHECK(size > 0 && size % GN_SHA256_BLOCK == 0);
    const struct kernel *k = &kernels[variant];
    for (size_t at = 0; at < data.len;) {
        const uint8_t *next = data.data + at;
        const size_t left = data.len - at;
        uint8_t *digest = out + at / size * GN_SHA256_DIGEST;
#if defined(__x86_64__)
        if (variant == GN_SHA256_SHA && left >= 2U * size) {
            gn_sha256_pair(digest, digest + GN_SHA256_DIGEST, next, next + size, size);
            at += 2U * size;
            continue;
        }
#endif
        if (k->compress && left >= k->messages_min * size) {
            hash_in_lanes(k, digest, gn_slice_of(next, min_size(left, k->lanes * size)), size);
            at += k->lanes * size;
        } else {
            gn_sha256_one(digest, gn_slice_of(next, min_size(left, size)));
            at += size;
        }
    }
}
