/* tests/fuzz/fuzz_gossip.c - one gossip engine against peers, a DHT, an owner and a clock that do what the input says.
 *
 * The input is a list of actions: time jumps, frames well formed, odd or raw, members found, peers that vanish, topics
 * joined and left, messages published. What is read must be written the same again; after each step the engine must be
 * sound.
 */
#include "tests/support/fuzz.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/gossip/audience.h"
#include "overlay/gossip/frame.h"

#define TOPICS 3U
#define PEERS 24U

struct world {
    struct gn_reader in;
    struct gn_gossip *g;
    struct gn_gossip_outbox *out;
    gn_time_us now;
    gn_wall_s wall;
    uint64_t ids[64]; /* of messages that we know of */
    size_t ids_len;
};

static void hash(void *ctx, struct gn_id *out, const uint8_t key[32], const struct gn_slice *pieces, size_t pieces_len)
{
    (void)ctx;
    gn_hash_pieces(out->b, sizeof out->b, key, key ? 32 : 0, pieces, pieces_len);
}

static void sign(void *ctx, uint8_t sig[64], struct gn_slice message)
{
    (void)ctx;
    (void)message;
    memset(sig, 1, 64);
}

/* A signature that the fuzzer can make, so that it gets past it. */
static bool verify(void *ctx, const uint8_t sig[64], struct gn_slice message, const struct gn_id *signer)
{
    (void)ctx;
    (void)message;
    (void)signer;
    return sig[0] != 0xee;
}

static struct gn_contact peer(uint8_t n)
{
    struct gn_contact c = {.addr = {.ip = {192, 0, 2, n}, .port = 4000, .family = GN_ADDR_V4}};
    memset(c.id.b, n % PEERS, sizeof c.id.b); /* 0 is we */
    return c;
}

static struct gn_id topic(uint8_t n)
{
    struct gn_id id;
    memset(id.b, 0x80 + n % TOPICS, sizeof id.b);
    return id;
}

static void give(struct world *w, struct gn_gossip_input *in)
{
    in->now = w->now;
    in->wall = w->wall;
    (void)gn_gossip_step(w->g, w->out, in);
    for (size_t i = 0; i < gn_gossip_outbox_len(w->out); i++) {
        struct gn_gossip_effect fx = gn_gossip_outbox_at(w->out, i);
        struct gn_gossip_frame f;
        if (fx.type == GN_GOSSIP_FX_SEND)
            GN_CHECK(gn_gossip_frame_read(&f, fx.data) == GN_OK); /* what we send others can read */
        if (fx.type == GN_GOSSIP_FX_DELIVER)
            w->ids[w->ids_len++ % GN_ARRAY_LEN(w->ids)] = gn_load_u64(fx.message.id.b);
    }
    gn_gossip_outbox_clear(w->out);
    GN_CHECK(gn_gossip_is_sound(w->g));
}

static void give_frame(struct world *w, uint8_t from, struct gn_slice bytes)
{
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME, .peer = peer(from), .data = bytes};
    struct gn_gossip_frame f;
    uint8_t again[GN_GOSSIP_LONG_FRAME_MAX];
    if (gn_gossip_frame_read(&f, bytes) == GN_OK) {
        size_t len = gn_gossip_frame_write(again, sizeof again, &f);
        GN_CHECK(len <= bytes.len); /* an address may become shorter: IPv4 written as IPv6 */
    }
    give(w, &in);
}

/* Of a known type, about a topic that may exist, with ids that may be known. */
static void odd_frame(struct world *w, uint8_t from)
{
    uint8_t ids[112] = {0}, bytes[512];
    struct gn_gossip_frame f = {.type = (enum gn_gossip_frame_type)(1U + gn_reader_u8(&w->in) % 14U)};
    f.target = topic(gn_reader_u8(&w->in));
    f.topic = gn_load_u64(f.target.b);
    f.steps = gn_reader_u8(&w->in) % (GN_GOSSIP_STEPS_MAX + 1U);
    f.flags = gn_reader_u8(&w->in) & 1U;
    f.nonce = f.steps;
    f.members_len = f.type == GN_GOSSIP_FORWARDJOIN ? 1U : f.steps;
    for (size_t i = 0; i < GN_GOSSIP_CONTACTS_MAX; i++) {
        struct gn_contact c = peer((uint8_t)(from + i));
        f.members[i] = (struct gn_gossip_member){.id = c.id, .addr = c.addr};
    }
    f.window = (struct gn_gossip_window){.minute = (uint32_t)(w->wall / 60U), .len = f.steps, .sum = {f.nonce}};
    if (from & 64U) /* The peer reads notes, and never greets. fuzz_gossip_feeds.c covers the peers that do. */
        f.window = (struct gn_gossip_window){.minute = UINT32_MAX};
    for (size_t i = 0; i < 4; i++)
        gn_store_u64(ids + 8 * i, i < 3 ? w->ids[gn_reader_u8(&w->in) % GN_ARRAY_LEN(w->ids)] : gn_reader_u64(&w->in));
    if (f.type == GN_GOSSIP_GRAFT && f.steps == 0)
        gn_store_u64(ids, GN_GOSSIP_INTEREST_ID);
    ids[95] = from; /* In a long report, these two bytes are the distances to earlier releases. */
    ids[103] = from / 2U;
    memcpy(ids + 104, ids + 24, 8); /* Release 0.9.0 can append a rate. */
    f.data = gn_slice_of(ids, !f.flags ? 32U : from & 128U ? sizeof ids : sizeof ids - 8U);
    if (f.type == GN_GOSSIP_MESSAGE) {
        uint8_t sig[64];
        const uint8_t batch[] = {0, 1, from, 0, 0, 0, f.steps % 3U, 0, 0};
        if (f.flags) {
            f.type = GN_GOSSIP_BATCH;
            f.data = gn_slice_of(batch, sizeof batch);
        }
        memset(sig, gn_reader_u8(&w->in), sizeof sig);
        f.publisher = peer(gn_reader_u8(&w->in)).id;
        f.session = gn_reader_u8(&w->in);
        f.number = 1U + gn_reader_u8(&w->in) % 16U;
        f.at = (uint32_t)w->wall - gn_reader_u8(&w->in) * 4U;
        f.sig = gn_slice_of(sig, sizeof sig);
        give_frame(w, from, gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &f)));
        return;
    }
    give_frame(w, from, gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &f)));
}

static void act(struct world *w)
{
    uint8_t what = gn_reader_u8(&w->in), n = gn_reader_u8(&w->in);
    struct gn_gossip_input in = {.peer = peer(n), .topic = topic(n)};
    struct gn_contact members[GN_GOSSIP_MEMBERS_MAX + 2U];
    switch (what % 8U) {
    case 0:
        w->now = gn_time_add(w->now, (gn_time_us)n << (what / 8U));
        w->wall += n == 255 ? 100000U : n / 16U;
        in.type = GN_GOSSIP_IN_TIMER;
        break;
    case 1:
        give_frame(w, n, gn_reader_take(&w->in, what % 64U <= gn_reader_left(&w->in) ? what % 64U : 0));
        return;
    case 2:
        in.type = what & 8U ? GN_GOSSIP_IN_JOIN : GN_GOSSIP_IN_LEAVE;
        break;
    case 3:
        gn_gossip_set_interest(w->g, &in.topic, what / 8U);
        for (uint8_t i = 1; i < PEERS; i++) {
            const struct gn_contact neighbour = peer(i);
            gn_gossip_trust(w->g, &in.topic, &neighbour.id, !(n & 16U));
        }
        in.type = n & 64U ? GN_GOSSIP_IN_PUBLISH : n & 32U ? GN_GOSSIP_IN_POST_PROMPT : GN_GOSSIP_IN_POST;
        in.data = gn_slice_of(&what, 1);
        break;
    case 4:
        for (size_t i = 0; i < GN_ARRAY_LEN(members); i++)
            members[i] = peer((uint8_t)(n + i));
        in.type = GN_GOSSIP_IN_MEMBERS;
        in.members = members;
        in.members_len = what / 8U % (GN_ARRAY_LEN(members) + 1U);
        break;
    case 5:
        in.type = what & 8U ? GN_GOSSIP_IN_DOWN : what & 16U ? GN_GOSSIP_IN_FULL : GN_GOSSIP_IN_ROOM;
        in.type = what >= 224U ? GN_GOSSIP_IN_PARTIAL : in.type;
        break;
    case 6:
        if (what == 6U) {
            in.type = GN_GOSSIP_IN_NET_CHANGED;
            break;
        }
        odd_frame(w, n);
        return;
    default:
        odd_frame(w, n);
        return;
    }
    give(w, &in);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_rng rng;
    struct gn_crypto crypto = {.hash = hash, .sign = sign, .verify = verify};
    struct gn_env env = {.alloc = gn_alloc_default(), .crypto = &crypto, .rng = &rng};
    struct gn_gossip_config config = {.topics_max = 2, .cache_bytes = 2400, .allow_private = size % 2U == 0};
    struct world w = {.now = GN_SECONDS(1), .wall = 1800000000};
    gn_rng_init_test(&rng, 1, size);
    gn_reader_init(&w.in, gn_slice_of(data, size < 4096U ? size : 4096U));
    if (gn_gossip_new(&w.g, &config, &env, w.now) == GN_OK && gn_gossip_outbox_new(&w.out, env.alloc) == GN_OK) {
        struct gn_gossip_input in = {.type = GN_GOSSIP_IN_JOIN, .topic = topic(0)};
        give(&w, &in);
        while (gn_reader_left(&w.in) > 0)
            act(&w);
    }
    gn_gossip_outbox_free(w.out);
    gn_gossip_free(w.g);
    return 0;
}
