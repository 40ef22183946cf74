/* tests/support/gossip_puppet.c - encodes and signs the frames of a neighbour that a test controls. */
#include "tests/support/gossip_puppet.h"

#include "base/check.h"
#include "base/hash.h"
#include "overlay/gossip/signature.h"
#include "tests/support/step_crypto.h"

static const struct gn_id stranger = {{0xf0}};

enum gn_err gossip_puppet_send(struct gossip_bus *b, size_t from, struct gn_gossip_frame frame)
{
    static uint8_t bytes[GN_GOSSIP_LONG_FRAME_MAX];
    frame.topic = gn_load_u64(b->topic.b);
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME,
                                       .peer = b->members[from].contact,
                                       .data = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &frame))};
    return gossip_bus_step(b, 0, in);
}

enum gn_err gossip_puppet_note(struct gossip_bus *b, size_t from, enum gn_gossip_frame_type type,
                               struct gn_gossip_note note)
{
    uint8_t bytes[GN_GOSSIP_NOTE_MAX];
    struct gn_writer out;
    gn_writer_init(&out, bytes, sizeof bytes);
    gn_gossip_note_write(&out, &note);
    GN_CHECK(!out.overflow);
    return gossip_puppet_send(b, from, (struct gn_gossip_frame){.type = type, .data = gn_slice_of(bytes, out.len)});
}

enum gn_err gossip_puppet_message(struct gossip_bus *b, size_t from, struct gossip_puppet_message message)
{
    static const uint8_t payload[GN_GOSSIP_MESSAGE_MAX];
    struct gn_crypto crypto;
    struct gn_id signer = stranger, id;
    uint8_t sig[64];
    const struct gn_gossip_frame frame = {.type = GN_GOSSIP_MESSAGE,
                                          .publisher = stranger,
                                          .session = message.session,
                                          .number = message.number,
                                          .at = (uint32_t)(b->wall + b->now / GN_SECONDS(1) - message.age_s),
                                          .sig = gn_slice_of(sig, sizeof sig),
                                          .data = gn_slice_of(payload, message.len)};
    step_crypto_init(&crypto, &signer);
    gn_gossip_signature_sign(&crypto, sig, &id, &b->topic, &frame);
    return gossip_puppet_send(b, from, frame);
}

uint64_t gossip_puppet_feed(const struct gn_id *publisher, uint32_t session)
{
    struct gn_id hash;
    uint8_t number[4];
    gn_store_u32(number, session);
    const struct gn_slice pieces[] = {gn_slice_of((publisher ? publisher : &stranger)->b, GN_ID_BYTES),
                                      gn_slice_of(number, sizeof number), gn_slice_str("ghostnet/1 feed")};
    gn_hash_pieces(hash.b, sizeof hash.b, nullptr, 0, pieces, GN_ARRAY_LEN(pieces));
    return gn_load_u64(hash.b);
}
