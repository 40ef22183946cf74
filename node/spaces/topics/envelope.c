/* node/spaces/topics/envelope.c - the keys, the permit and the encoding of a message in a space's topic. */
#include "node/spaces/topics/envelope.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/gossip/frame.h"

#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG crypto_aead_xchacha20poly1305_ietf_ABYTES
#define PAD_TO 256U /* Gossiped writes have the same padding, so the length does not distinguish the two. */
#define PERMIT_BYTES (GN_ID_BYTES + 64U)
#define HEAD_MAX (PERMIT_BYTES + 8U + 9U) /* The permit, the number, and the fields of a part or a pack. */
#define PERMIT_LABEL "ghostnet/1 topic permit"
#define PERMIT_TEXT (sizeof PERMIT_LABEL - 1U + 2U * sizeof(struct gn_id))
static_assert(GN_ENVELOPE_OVERHEAD == NONCE + TAG);

void gn_envelope_key(struct gn_id *out, const struct gn_id *space, const uint8_t read_key[32], struct gn_slice seal_key)
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 topic key"), gn_slice_of(space->b, GN_ID_BYTES),
                                      seal_key};
    gn_hash_pieces(out->b, sizeof out->b, read_key, 32, pieces, GN_ARRAY_LEN(pieces));
}

uint64_t gn_envelope_interest(const struct gn_id *key, struct gn_slice topic)
{
    uint8_t hash[32];
    uint64_t bits = 0;
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 topic interest"), topic};
    gn_hash_pieces(hash, sizeof hash, key->b, sizeof key->b, pieces, GN_ARRAY_LEN(pieces));
    for (unsigned i = 0; i < 4U; i++)
        bits |= UINT64_C(1) << (16U * i + hash[i] % 16U);
    return bits;
}

static struct gn_slice permit_text(uint8_t text[PERMIT_TEXT], const struct gn_id *space, const struct gn_id *publisher)
{
    struct gn_writer out;
    gn_writer_init(&out, text, PERMIT_TEXT);
    gn_writer_bytes(&out, PERMIT_LABEL, sizeof PERMIT_LABEL - 1U);
    gn_writer_bytes(&out, space->b, GN_ID_BYTES);
    gn_writer_bytes(&out, publisher->b, GN_ID_BYTES);
    return gn_slice_of(text, out.len);
}

void gn_envelope_sign(struct gn_envelope_permit *permit, const struct gn_id *space, const struct gn_id *publisher,
                      const struct gn_crypto *writer)
{
    uint8_t text[PERMIT_TEXT];
    writer->sign(writer->ctx, permit->sig, permit_text(text, space, publisher));
}

bool gn_envelope_verify(const struct gn_envelope_permit *permit, const struct gn_id *space,
                        const struct gn_id *publisher, const struct gn_crypto *crypto)
{
    uint8_t text[PERMIT_TEXT];
    return crypto->verify(crypto->ctx, permit->sig, permit_text(text, space, publisher), &permit->writer);
}

/* The nonce also depends on the plaintext, because a machine that was restored from a snapshot repeats random bytes. */
static void choose_nonce(uint8_t out[NONCE], struct gn_slice plain, const uint8_t key[GN_ID_BYTES], struct gn_rng *rng)
{
    uint8_t random[NONCE];
    gn_rng_bytes(rng, random, sizeof random);
    const struct gn_slice pieces[] = {gn_slice_of(random, sizeof random), plain};
    gn_hash_pieces(out, NONCE, key, GN_ID_BYTES, pieces, GN_ARRAY_LEN(pieces));
}

/* Starts a plaintext in `buffer`, and leaves space for the nonce and the tag. */
static struct gn_writer start_plaintext(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], const uint8_t writer[GN_ID_BYTES],
                                        const uint8_t sig[64], uint64_t number)
{
    struct gn_writer out;
    gn_writer_init(&out, buffer + NONCE, GN_GOSSIP_MESSAGE_MAX - NONCE - TAG);
    gn_writer_bytes(&out, writer, GN_ID_BYTES);
    gn_writer_bytes(&out, sig, 64);
    gn_writer_u64(&out, number);
    return out;
}

static void write_part_fields(struct gn_writer *out, uint32_t total, uint32_t offset)
{
    gn_writer_u8(out, 0); /* An empty topic marks a part. */
    gn_writer_u32(out, total);
    gn_writer_u32(out, offset);
}

static void write_topic_record(struct gn_writer *out, struct gn_slice topic, struct gn_slice data)
{
    gn_writer_u8(out, (uint8_t)topic.len);
    gn_writer_bytes(out, topic.data, topic.len);
    gn_writer_u16(out, (uint16_t)data.len);
    gn_writer_bytes(out, data.data, data.len);
    GN_CHECK(!out->overflow && topic.len <= GN_API_TOPIC_MAX);
}

static struct gn_slice encrypt_plaintext(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], struct gn_writer *out,
                                         const uint8_t key[GN_ID_BYTES], struct gn_rng *rng)
{
    uint8_t *text = buffer + NONCE;
    gn_writer_zeros(out, (PAD_TO - out->len % PAD_TO) % PAD_TO);
    GN_CHECK(!out->overflow);
    choose_nonce(buffer, gn_slice_of(text, out->len), key, rng);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(text, NULL, text, out->len, NULL, 0, NULL, buffer, key);
    return gn_slice_of(buffer, NONCE + out->len + TAG);
}

struct gn_slice gn_envelope_seal(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], const struct gn_envelope *e,
                                 const struct gn_id *key, struct gn_rng *rng)
{
    struct gn_writer out = start_plaintext(buffer, e->permit.writer.b, e->permit.sig, e->number);
    if (e->total > 0)
        write_part_fields(&out, e->total, e->offset);
    write_topic_record(&out, e->topic, e->data);
    return encrypt_plaintext(buffer, &out, key->b, rng);
}

struct gn_slice gn_envelope_record(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], struct gn_slice topic, struct gn_slice data)
{
    struct gn_writer out;
    gn_writer_init(&out, buffer, GN_GOSSIP_MESSAGE_MAX);
    write_topic_record(&out, topic, data);
    return gn_slice_of(buffer, out.len);
}

static struct gn_slice seal_records(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], const struct gn_gossip_packer *first,
                                    struct gn_slice records, uint32_t count, struct gn_rng *rng)
{
    struct gn_writer out = start_plaintext(buffer, first->secret, first->secret + GN_ID_BYTES, first->number);
    if (count > 1U) /* A pack starts like a part whose total is 0. */
        write_part_fields(&out, 0, count);
    gn_writer_bytes(&out, records.data, records.len);
    return encrypt_plaintext(buffer, &out, first->secret + PERMIT_BYTES, rng);
}

void gn_envelope_packer(struct gn_gossip_packer *out, const struct gn_envelope_permit *permit, uint64_t number,
                        const struct gn_id *key)
{
    static_assert(sizeof out->secret == PERMIT_BYTES + GN_ID_BYTES, "the secret is the permit and the key");
    out->seal = seal_records;
    out->overhead = NONCE + HEAD_MAX + PAD_TO - 1U + TAG;
    out->number = number;
    memcpy(out->secret, permit->writer.b, GN_ID_BYTES);
    memcpy(out->secret + GN_ID_BYTES, permit->sig, sizeof permit->sig);
    memcpy(out->secret + PERMIT_BYTES, key->b, GN_ID_BYTES);
}

/* Moves the first record of `rest` to `topic` and `data`. Returns false if the record is truncated. */
static bool take_topic_record(struct gn_envelope *e)
{
    struct gn_reader in;
    gn_reader_init(&in, e->rest);
    e->topic = gn_reader_take(&in, gn_reader_u8(&in));
    e->data = gn_reader_take(&in, gn_reader_u16(&in));
    e->rest = gn_reader_take(&in, gn_reader_left(&in));
    return !in.failed;
}

static bool has_valid_records(struct gn_envelope e)
{
    for (uint32_t i = 0; i <= e.following; i++)
        if (!take_topic_record(&e) || !gn_api_space_topic_is_valid(e.topic) || e.data.len > GN_API_SPACE_MESSAGE_MAX)
            return false;
    return true;
}

bool gn_envelope_decode(struct gn_envelope *out, struct gn_slice plain)
{
    struct gn_reader in;
    gn_reader_init(&in, plain);
    gn_reader_copy(&in, out->permit.writer.b, GN_ID_BYTES);
    gn_reader_copy(&in, out->permit.sig, sizeof out->permit.sig);
    out->number = gn_reader_u64(&in);
    struct gn_reader fields = in;
    const bool has_fields = gn_reader_u8(&fields) == 0;
    out->total = has_fields ? gn_reader_u32(&fields) : 0;
    const uint32_t position =
        has_fields ? gn_reader_u32(&fields) : 0; /* The offset of a part, or the count of a pack. */
    const bool is_pack = has_fields && out->total == 0;
    if (fields.failed || (is_pack && (position < 2U || position > GN_GOSSIP_BATCH_MAX)))
        return false;
    in = has_fields ? fields : in;
    out->offset = is_pack ? 0 : position;
    out->following = is_pack ? position - 1U : 0;
    out->rest = gn_reader_take(&in, gn_reader_left(&in));
    if (!has_valid_records(*out) || !take_topic_record(out))
        return false;
    return out->total == 0 || (out->data.len > 0 && out->total <= GN_API_SPACE_LONG_MESSAGE_MAX &&
                               (uint64_t)out->offset + out->data.len <= out->total);
}

bool gn_envelope_next(struct gn_envelope *e)
{
    if (e->following == 0)
        return false;
    e->following--;
    e->number++;
    return take_topic_record(e);
}

bool gn_envelope_open(struct gn_envelope *out, uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], struct gn_slice sealed,
                      const struct gn_id *key)
{
    return sealed.len >= NONCE + TAG && sealed.len <= GN_GOSSIP_MESSAGE_MAX &&
           crypto_aead_xchacha20poly1305_ietf_decrypt(buffer, NULL, NULL, sealed.data + NONCE, sealed.len - NONCE, NULL,
                                                      0, sealed.data, key->b) == 0 &&
           gn_envelope_decode(out, gn_slice_of(buffer, sealed.len - NONCE - TAG));
}
