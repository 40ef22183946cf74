/* overlay/turns/hello.h - the first message in each direction of a channel, which proves membership and permission.
 *
 *   HELLO  version 1 u8 | proof 32 | writer 32 | sig 64
 *
 * proof = BLAKE2b-256("ghostnet/1 turns" | space | sender id | receiver id), keyed with the read key.
 * sig = Ed25519(writer, the same bytes). A read-only member sends zeros for `writer` and `sig`.
 *
 * The two ids are those of the QUIC connection, so no other node can replay the message.
 */
#ifndef GN_OVERLAY_TURNS_HELLO_H
#define GN_OVERLAY_TURNS_HELLO_H

#include "base/err.h"
#include "overlay/env.h"

#define GN_TURN_HELLO 129U

struct gn_turn_hello_context {
    const struct gn_crypto *crypto;
    const uint8_t *read_key; /* 32 bytes. */
    struct gn_id space, sender, receiver;
};

/* `writer` is the key that c->crypto signs with, or zero. */
void gn_turn_hello_encode(uint8_t out[GN_TURN_HELLO], const struct gn_turn_hello_context *c,
                          const struct gn_id *writer);
/* Sets `*writer` to the key that the sender has proved, or to zero. Returns GN_E_VERSION if the version is unknown, or
 * GN_E_AUTH if the proof or the signature is wrong. */
GN_MUST_CHECK enum gn_err gn_turn_hello_check(struct gn_id *writer, const uint8_t hello[GN_TURN_HELLO],
                                              const struct gn_turn_hello_context *c);

#endif
