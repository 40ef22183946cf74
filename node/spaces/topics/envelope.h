/* node/spaces/topics/envelope.h - encodes and encrypts the messages of a space's topics.
 *
 * The format is specified in docs/protocol/spaces.md, "Topics of a space". Gossip already signs each message with the
 * publisher's node key. The writer key therefore signs only a permit for that node, which a receiver verifies once.
 */
#ifndef GN_NODE_SPACES_TOPICS_ENVELOPE_H
#define GN_NODE_SPACES_TOPICS_ENVELOPE_H

#include "overlay/gossip/gossip.h"
#include "rpc/api/space_topics.h"

#define GN_ENVELOPE_OVERHEAD 40U /* The bytes that encryption adds to a plaintext. */

struct gn_envelope_permit {
    struct gn_id writer;
    uint8_t sig[64];
};

struct gn_envelope {
    struct gn_envelope_permit permit;
    uint64_t number; /* Counts the publisher's messages in all topics of the space, from 1 at each start. */
    struct gn_slice topic, data;
    uint32_t total, offset; /* If `total` is not 0, `data` is the part at `offset` of a message of that length. */
    uint32_t following;     /* The number of further messages in a decoded pack. */
    struct gn_slice rest;   /* The records of those messages, and the padding. */
};

/* Derives the key of a space's topics. `seal_key` is empty unless the space is sealed. */
void gn_envelope_key(struct gn_id *out, const struct gn_id *space, const uint8_t read_key[32],
                     struct gn_slice seal_key);
/* Returns the bits that stand for `topic` in gn_gossip_set_interest. */
uint64_t gn_envelope_interest(const struct gn_id *key, struct gn_slice topic);

/* Sets permit->sig. `writer` must sign with the key permit->writer. */
void gn_envelope_sign(struct gn_envelope_permit *permit, const struct gn_id *space, const struct gn_id *publisher,
                      const struct gn_crypto *writer);
bool gn_envelope_verify(const struct gn_envelope_permit *permit, const struct gn_id *space,
                        const struct gn_id *publisher, const struct gn_crypto *crypto);

/* Returns the encrypted message, which is stored in `buffer`. The topic and the data must be within their limits. */
struct gn_slice gn_envelope_seal(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], const struct gn_envelope *e,
                                 const struct gn_id *key, struct gn_rng *rng);
/* Returns the record of a message, which is stored in `buffer`. The topic and the data must be within their limits. */
struct gn_slice gn_envelope_record(uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], struct gn_slice topic, struct gn_slice data);
/* Fills the packer for the record of message `number`. The caller must wipe the packer, because it contains the key. */
void gn_envelope_packer(struct gn_gossip_packer *out, const struct gn_envelope_permit *permit, uint64_t number,
                        const struct gn_id *key);

/* Decrypts a message or a pack into `buffer`, to which `out` then points. Returns false for another key or an invalid
 * encoding.
 */
bool gn_envelope_open(struct gn_envelope *out, uint8_t buffer[GN_GOSSIP_MESSAGE_MAX], struct gn_slice sealed,
                      const struct gn_id *key);
/* Decodes the plaintext of a message, or the first message of a pack. Returns false if any message is invalid. */
bool gn_envelope_decode(struct gn_envelope *out, struct gn_slice plain);
/* Moves to the next message of a decoded pack. Returns false if there is none. */
bool gn_envelope_next(struct gn_envelope *e);

#endif
