/* overlay/turns/hello.c - encodes and checks the first message of a channel. */
#include "overlay/turns/hello.h"

#include <string.h>

#include "base/hash.h"

#define HELLO_VERSION 1U
#define HELLO_LABEL "ghostnet/1 turns"
#define STATEMENT_BYTES (sizeof HELLO_LABEL - 1U + 3U * sizeof(struct gn_id))
#define WRITER_AT (1U + GN_ID_BYTES)
#define SIG_AT (WRITER_AT + GN_ID_BYTES)

/* Fills `statement` with the bytes that the proof and the signature cover, and returns them. */
static struct gn_slice prove_membership(struct gn_id *proof, uint8_t statement[STATEMENT_BYTES],
                                        const struct gn_turn_hello_context *c)
{
    struct gn_writer w;
    gn_writer_init(&w, statement, STATEMENT_BYTES);
    gn_writer_bytes(&w, HELLO_LABEL, strlen(HELLO_LABEL));
    gn_writer_bytes(&w, c->space.b, GN_ID_BYTES);
    gn_writer_bytes(&w, c->sender.b, GN_ID_BYTES);
    gn_writer_bytes(&w, c->receiver.b, GN_ID_BYTES);
    const struct gn_slice bytes = gn_slice_of(statement, w.len);
    c->crypto->hash(c->crypto->ctx, proof, c->read_key, &bytes, 1);
    return bytes;
}

void gn_turn_hello_encode(uint8_t out[GN_TURN_HELLO], const struct gn_turn_hello_context *c, const struct gn_id *writer)
{
    uint8_t buffer[STATEMENT_BYTES];
    struct gn_id proof;
    const struct gn_slice statement = prove_membership(&proof, buffer, c);
    memset(out, 0, GN_TURN_HELLO);
    out[0] = HELLO_VERSION;
    memcpy(out + 1, proof.b, GN_ID_BYTES);
    memcpy(out + WRITER_AT, writer->b, GN_ID_BYTES);
    if (!gn_id_is_zero(writer))
        c->crypto->sign(c->crypto->ctx, out + SIG_AT, statement);
}

enum gn_err gn_turn_hello_check(struct gn_id *writer, const uint8_t hello[GN_TURN_HELLO],
                                const struct gn_turn_hello_context *c)
{
    uint8_t buffer[STATEMENT_BYTES];
    struct gn_id proof;
    if (hello[0] != HELLO_VERSION)
        return GN_E_VERSION;
    const struct gn_slice statement = prove_membership(&proof, buffer, c);
    if (!gn_hash_equal(proof.b, hello + 1, GN_ID_BYTES))
        return GN_E_AUTH;
    memcpy(writer->b, hello + WRITER_AT, GN_ID_BYTES);
    const bool is_valid = gn_id_is_zero(writer) || c->crypto->verify(c->crypto->ctx, hello + SIG_AT, statement, writer);
    return is_valid ? GN_OK : GN_E_AUTH;
}
