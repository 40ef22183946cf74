/* overlay/folder/wire.c - encodes, authenticates and validates the messages that carry a folder's contents. */
#include "overlay/folder/wire.h"

#include <string.h>

#include "base/hash.h"

#define VERSION 1U
#define PROOF_AT (1U + GN_FOLDER_WIRE_NONCE)
#define PROOF_BYTES (GN_FOLDER_WIRE_GREETING - PROOF_AT)
#define HASH_BYTES 32U

/* Derives the proof and the session key, which are the two halves of one keyed hash. */
static void derive_keys(uint8_t proof[PROOF_BYTES], struct gn_folder_wire_session *session,
                        const struct gn_folder_wire_parties *parties, const uint8_t *nonce)
{
    uint8_t both[PROOF_BYTES + sizeof session->key];
    const struct gn_slice pieces[] = {
        gn_slice_str("ghostnet/1 folder contents"), gn_slice_of(parties->client, sizeof *parties->client),
        gn_slice_of(parties->server, sizeof *parties->server), gn_slice_of(nonce, GN_FOLDER_WIRE_NONCE)};
    gn_hash_pieces(both, sizeof both, parties->seal_key, 32, pieces, sizeof pieces / sizeof pieces[0]);
    memcpy(proof, both, PROOF_BYTES);
    memcpy(session->key, both + PROOF_BYTES, sizeof session->key);
    session->requests = 0;
}

void gn_folder_wire_greet(uint8_t out[GN_FOLDER_WIRE_GREETING], struct gn_folder_wire_session *session,
                          const struct gn_folder_wire_parties *parties, const uint8_t nonce[GN_FOLDER_WIRE_NONCE])
{
    out[0] = VERSION;
    memcpy(out + 1, nonce, GN_FOLDER_WIRE_NONCE);
    derive_keys(out + PROOF_AT, session, parties, nonce);
}

bool gn_folder_wire_accept(struct gn_folder_wire_session *session, const struct gn_folder_wire_parties *parties,
                           const uint8_t in[GN_FOLDER_WIRE_GREETING])
{
    uint8_t proof[PROOF_BYTES];
    derive_keys(proof, session, parties, in + 1);
    return in[0] == VERSION && gn_hash_equal(proof, in + PROOF_AT, sizeof proof);
}

/* Encrypts or decrypts a request by XOR with the keyed hash of its number. QUIC protects its integrity. */
static void apply_key_stream(uint8_t bytes[GN_FOLDER_WIRE_REQUEST], struct gn_folder_wire_session *session)
{
    uint8_t number[8], stream[GN_FOLDER_WIRE_REQUEST];
    gn_store_u64(number, session->requests++);
    const struct gn_slice piece = gn_slice_of(number, sizeof number);
    gn_hash_pieces(stream, sizeof stream, session->key, sizeof session->key, &piece, 1);
    for (size_t i = 0; i < sizeof stream; i++)
        bytes[i] ^= stream[i];
}

void gn_folder_wire_request_write(uint8_t out[GN_FOLDER_WIRE_REQUEST], struct gn_folder_wire_session *session,
                                  const struct gn_folder_wire_request *r)
{
    out[0] = r->op;
    out[1] = 0;
    gn_store_u16(out + 2, r->count);
    gn_store_u32(out + 4, r->first);
    gn_store_u64(out + 8, r->length);
    memcpy(out + 16, r->root, sizeof r->root);
    apply_key_stream(out, session);
}

static bool is_valid(const struct gn_folder_wire_request *r)
{
    if (r->length == 0 || r->length > (uint64_t)GN_FILE_WIRE_LEAVES_MAX * GN_FILE_WIRE_LEAF)
        return false;
    const uint64_t leaves = (r->length + GN_FILE_WIRE_LEAF - 1U) / GN_FILE_WIRE_LEAF;
    const uint64_t groups = (leaves + GN_FILE_WIRE_GROUP - 1U) / GN_FILE_WIRE_GROUP;
    const uint64_t end = (uint64_t)r->first + r->count;
    switch (r->op) {
    case GN_FOLDER_WIRE_DATA:
        return r->count > 0 && r->count <= GN_FOLDER_WIRE_DATA_LEAVES && end <= leaves;
    case GN_FOLDER_WIRE_LEAVES:
    case GN_FOLDER_WIRE_SUMS:
        return r->count > 0 && r->count <= GN_FILE_WIRE_GROUP && end <= leaves;
    case GN_FOLDER_WIRE_GROUPS:
        return r->count > 0 && r->count <= GN_FOLDER_WIRE_GROUPS_MAX && end <= groups && groups > 1U;
    case GN_FOLDER_WIRE_MISMATCH:
        return end == 0;
    default:
        return false;
    }
}

enum gn_err gn_folder_wire_request_read(struct gn_folder_wire_request *out, struct gn_folder_wire_session *session,
                                        const uint8_t in[GN_FOLDER_WIRE_REQUEST])
{
    uint8_t bytes[GN_FOLDER_WIRE_REQUEST];
    memcpy(bytes, in, sizeof bytes);
    apply_key_stream(bytes, session);
    *out = (struct gn_folder_wire_request){.op = bytes[0],
                                           .count = gn_load_u16(bytes + 2),
                                           .first = gn_load_u32(bytes + 4),
                                           .length = gn_load_u64(bytes + 8)};
    memcpy(out->root, bytes + 16, sizeof out->root);
    return bytes[1] == 0 && is_valid(out) ? GN_OK : GN_E_MALFORMED;
}

size_t gn_folder_wire_body_len(const struct gn_folder_wire_request *r)
{
    if (r->op != GN_FOLDER_WIRE_DATA)
        return (size_t)r->count * (r->op == GN_FOLDER_WIRE_SUMS ? GN_FILE_WIRE_SUM : HASH_BYTES);
    const uint64_t left = r->length - (uint64_t)r->first * GN_FILE_WIRE_LEAF;
    const size_t full = (size_t)r->count * GN_FILE_WIRE_LEAF;
    return left < full ? (size_t)left : full;
}

void gn_folder_wire_reply_write(uint8_t out[GN_FOLDER_WIRE_REPLY], enum gn_folder_wire_status status, size_t body_len)
{
    gn_store_u32(out, (uint32_t)status << 24);
    gn_store_u32(out + 4, (uint32_t)body_len);
}

enum gn_err gn_folder_wire_reply_read(enum gn_folder_wire_status *out, const struct gn_folder_wire_request *r,
                                      const uint8_t in[GN_FOLDER_WIRE_REPLY])
{
    const size_t body_len = in[0] == GN_FOLDER_WIRE_OK ? gn_folder_wire_body_len(r) : 0;
    if (in[0] > GN_FOLDER_WIRE_WAIT || (in[1] | in[2] | in[3]) != 0 || gn_load_u32(in + 4) != body_len)
        return GN_E_MALFORMED;
    *out = (enum gn_folder_wire_status)in[0];
    return GN_OK;
}
