/* storage/blob/sha256.c - distributes messages over the lanes of a variant, and pads them. */
#include "storage/blob/sha256.h"

#include <nettle/sha2.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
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

/* The unhashed blocks of a padded message (FIPS 180-4, section 5.1.1). Complete blocks are read in place. */
struct lane {
    uint8_t *digest; /* NULL if the lane is unused. */
    struct gn_slice body, tail;
    uint8_t tail_bytes[2U * GN_SHA256_BLOCK]; /* The bytes after the message's complete blocks, and the padding. */
};

struct lanes {
    struct lane each[GN_SHA256_LANES_MAX];
    uint32_t state[8][GN_SHA256_LANES_MAX];
};

static void start_lane(struct lanes *all, size_t index, const struct gn_sha256_message *m)
{
    struct lane *l = &all->each[index];
    const size_t rest = m->data.len % GN_SHA256_BLOCK;
    const size_t tail_len = rest + 1U + sizeof(uint64_t) <= GN_SHA256_BLOCK ? GN_SHA256_BLOCK : sizeof l->tail_bytes;
    *l = (struct lane){
        .digest = m->digest, .body = {m->data.data, m->data.len - rest}, .tail = {l->tail_bytes, tail_len}};
    memcpy(l->tail_bytes, m->data.data + l->body.len, rest);
    l->tail_bytes[rest] = 0x80;
    gn_store_u64(l->tail_bytes + tail_len - sizeof(uint64_t), (uint64_t)m->data.len * 8U);
    for (size_t i = 0; i < 8; i++)
        all->state[i][index] = gn_sha256_initial[i];
}

static struct gn_slice *next_blocks(struct lane *l)
{
    return l->body.len > 0 ? &l->body : &l->tail;
}

/* Records that `len` bytes were hashed. At the end of the message, writes the digest and frees the lane. */
static void advance_lane(struct lanes *all, size_t index, size_t len)
{
    struct lane *l = &all->each[index];
    struct gn_slice *blocks = next_blocks(l);
    *blocks = gn_slice_of(blocks->data + len, blocks->len - len);
    if (l->tail.len > 0)
        return;
    for (size_t i = 0; i < 8; i++)
        gn_store_u32(l->digest + 4U * i, all->state[i][index]);
    l->digest = NULL;
}

/* Hashes until a lane reaches the end of its body or tail. Returns false if all lanes are unused. */
static bool run_lanes(const struct kernel *k, struct lanes *all)
{
    const uint8_t *blocks[GN_SHA256_LANES_MAX];
    struct gn_slice shortest = {NULL, SIZE_MAX};
    for (size_t i = 0; i < k->lanes; i++)
        if (all->each[i].digest && next_blocks(&all->each[i])->len < shortest.len)
            shortest = *next_blocks(&all->each[i]);
    if (!shortest.data)
        return false;
    for (size_t i = 0; i < GN_SHA256_LANES_MAX; i++) /* An unused lane repeats the blocks of another lane. */
        blocks[i] = all->each[i].digest ? next_blocks(&all->each[i])->data : shortest.data;
    k->compress(all->state, blocks, shortest.len);
    for (size_t i = 0; i < k->lanes; i++)
        if (all->each[i].digest)
            advance_lane(all, i, shortest.len);
    return true;
}

/* A lane that finishes a short message continues with the next message. */
static void hash_in_lanes(const struct kernel *k, const struct gn_sha256_message *messages, size_t count)
{
    struct lanes all = {0};
    size_t started = 0;
    do {
        for (size_t i = 0; i < k->lanes && started < count; i++)
            if (!all.each[i].digest)
                start_lane(&all, i, &messages[started++]);
    } while (run_lanes(k, &all));
}

static bool fills_enough_lanes(const struct kernel *k, const struct gn_sha256_message *messages, size_t count)
{
    size_t total = 0, longest = 0;
    for (size_t i = 0; i < count; i++) {
        total += messages[i].data.len;
        longest = messages[i].data.len > longest ? messages[i].data.len : longest;
    }
    return k->compress && count > 1 && total / k->messages_min >= longest;
}

void gn_sha256_one(uint8_t out[GN_SHA256_DIGEST], struct gn_slice message)
{
    struct sha256_ctx sha;
    sha256_init(&sha);
    sha256_update(&sha, message.len, message.data);
    GN_NETTLE_DIGEST(sha256_digest, &sha, GN_SHA256_DIGEST, out);
}

void gn_sha256_each(enum gn_sha256_variant variant, const struct gn_sha256_message *messages, size_t count)
{
    if (fills_enough_lanes(&kernels[variant], messages, count)) {
        hash_in_lanes(&kernels[variant], messages, count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const struct gn_sha256_message *m = &messages[i];
#if defined(__x86_64__)
        if (variant == GN_SHA256_SHA && i + 1U < count && m[0].data.len == m[1].data.len &&
            m->data.len % GN_SHA256_BLOCK == 0) {
            gn_sha256_pair(m[0].digest, m[1].digest, m[0].data.data, m[1].data.data, m->data.len);
            i++;
            continue;
        }
#endif
        gn_sha256_one(m->digest, m->data);
    }
}

size_t gn_sha256_split(struct gn_sha256_message *out, uint8_t *digests, struct gn_slice data, size_t size)
{
    size_t count = 0;
    for (size_t at = 0; at < data.len; at += size, count++) {
        out[count].data = gn_slice_of(data.data + at, (size_t)gn_min(size, data.len - at));
        out[count].digest = digests + count * GN_SHA256_DIGEST;
    }
    return count;
}

void gn_sha256_many(enum gn_sha256_variant variant, uint8_t *out, struct gn_slice data, size_t size)
{
    struct gn_sha256_message messages[GN_SHA256_LANES_MAX];
    const size_t step = size * (kernels[variant].compress ? kernels[variant].lanes : GN_SHA256_LANES_MAX);
    GN_CHECK(size > 0 && size % GN_SHA256_BLOCK == 0);
    for (size_t at = 0; at < data.len; at += step) {
        const struct gn_slice part = gn_slice_of(data.data + at, (size_t)gn_min(step, data.len - at));
        gn_sha256_each(variant, messages, gn_sha256_split(messages, out + at / size * GN_SHA256_DIGEST, part, size));
    }
}
