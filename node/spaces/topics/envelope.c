/* node/spaces/topics/envelope.c - the keys, the permit and the encoding of a message in a space's topic. */
#include "node/spaces/topics/envelope.h"

#include <sodium.h>

#include "base/check.h"
#include "base/hash.h"

#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG crypto_aead_xchacha20poly1305_ietf_ABYTES
#define PAD_TO 256U /* Gossiped writes have the same padding, so the length does not distinguish the two. */
#define PERMIT_LABEL "ghostnet/1 topic permit"
#define PERMIT_TEXT (sizeof PERMIT_LABEL - 1U + 2U * sizeof(struct gn_id))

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
static void choose_nonce(uint8_t out[NONCE], struct gn_slice plain, const struct gn_id *key, struct gn_rng *rng)
{
    uint8_t random[NONCE];
    gn_rng_bytes(rng, random, sizeof random);
    const struct gn_slice pieces[] = {gn_slice_of(random, sizeof random), plain};
    gn_hash_pieces(out, NONCE, key->b, sizeof key->b, pieces, GN_ARRAY_LEN(pieces));
}

struct gn_slice gn_envelope_seal(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], const struct gn_envelope *e,
                                 const struct gn_id *key, struct gn_rng *rng)
{
    struct gn_writer out;
    uint8_t *text = buffer + NONCE;
    gn_writer_init(&out, text, GN_GOSSIP_MESSAGE_MAX - NONCE - TAG);
    gn_writer_bytes(&out, e->permit.writer.b, GN_ID_BYTES);
    gn_writer_bytes(&out, e->permit.sig, sizeof e->permit.sig);
    gn_writer_u64(&out, e->number);
    if (e->total > 0) {
        gn_writer_u8(&out, 0); /* Earlier releases read an empty topic, and discard the part. */
        gn_writer_u32(&out, e->total);
        gn_writer_u32(&out, e->offset);
    }
    gn_writer_u8(&out, (uint8_t)e->topic.len);
    gn_writer_bytes(&out, e->topic.data, e->topic.len);
    gn_writer_u16(&out, (uint16_t)e->data.len);
    gn_writer_bytes(&out, e->data.data, e->data.len);
    gn_writer_zeros(&out, (PAD_TO - out.len % PAD_TO) % PAD_TO);
    GN_CHECK(!out.overflow && e->topic.len <= GN_API_TOPIC_MAX);
    choose_nonce(buffer, gn_slice_of(text, out.len), key, rng);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(text, NULL, text, out.len, NULL, 0, NULL, buffer, key->b);
    return gn_slice_of(buffer, NONCE + out.len + TAG);
}

bool gn_envelope_decode(struct gn_envelope *out, struct gn_slice plain)
{
    struct gn_reader in;
    gn_reader_init(&in, plain);
    gn_reader_copy(&in, out->permit.writer.b, GN_ID_BYTES);
    gn_reader_copy(&in, out->permit.sig, sizeof out->permit.sig);
    out->number = gn_reader_u64(&in);
    const uint8_t topic_len = gn_reader_u8(&in);
    const bool is_part = topic_len == 0;
    out->total = is_part ? gn_reader_u32(&in) : 0;
    out->offset = is_part ? gn_reader_u32(&in) : 0;
    out->topic = gn_reader_take(&in, is_part ? gn_reader_u8(&in) : topic_len);
    out->data = gn_reader_take(&in, gn_reader_u16(&in));
    if (is_part && (out->data.len == 0 || out->total > GN_API_SPACE_LONG_MESSAGE_MAX ||
                    (uint64_t)out->offset + out->data.len > out->total))
        return false;
    return !in.failed && gn_api_space_topic_is_valid(out->topic) && out->data.len <= GN_API_SPACE_MESSAGE_MAX;
}

bool gn_envelope_open(struct gn_envelope *out, uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], struct gn_slice sealed,
                      const struct gn_id *key)
{
    return sealed.len >= NONCE + TAG && sealed.len <= GN_GOSSIP_MESSAGE_MAX &&
           crypto_aead_xchacha20poly1305_ietf_decrypt(buffer, NULL, NULL, sealed.data + NONCE, sealed.len - NONCE, NULL,
                                                      0, sealed.data, key->b) == 0 &&
           gn_envelope_decode(out, gn_slice_of(buffer, sealed.len - NONCE - TAG));
}
