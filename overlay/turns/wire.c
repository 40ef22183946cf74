/* overlay/turns/wire.c - encodes and decodes the messages of turns. */
#include "overlay/turns/wire.h"

#include <string.h>

#include "base/check.h"

#define FLAG_CLAIM 1U

size_t gn_turn_wire_size(const struct gn_turn_message *m)
{
    return GN_TURN_HEADER + (m->type == GN_TURN_ASK ? GN_TURN_ASK_FIXED : 0) + m->body.len;
}

void gn_turn_wire_encode(struct gn_writer *out, const struct gn_turn_message *m)
{
    gn_writer_u8(out, (uint8_t)m->type);
    gn_writer_u64(out, m->request);
    gn_writer_u32(out, m->round);
    gn_writer_u64(out, m->stamp);
    if (m->type == GN_TURN_ASK) {
        gn_writer_u8(out, m->is_claim ? FLAG_CLAIM : 0);
        gn_writer_u16(out, (uint16_t)((m->lease + GN_MS(1) - 1U) / GN_MS(1)));
        gn_writer_u64(out, m->list_mark);
    }
    gn_writer_bytes(out, m->body.data, m->body.len);
}

static bool is_valid_ask(const struct gn_turn_message *m)
{
    const size_t len = gn_turn_wire_count_keys(m);
    if (m->body.len % GN_TURN_KEY_BYTES != 0 || len == 0 || len > (m->is_claim ? 1U : GN_TURN_PLACES_MAX))
        return false;
    for (size_t at = GN_TURN_KEY_BYTES; at < m->body.len; at += GN_TURN_KEY_BYTES)
        if (memcmp(m->body.data + at - GN_TURN_KEY_BYTES, m->body.data + at, GN_KV_PLACE) >= 0)
            return false;
    return m->lease >= GN_TURN_LEASE_MIN && m->lease <= GN_TURN_LEASE_MAX;
}

enum gn_err gn_turn_wire_decode(struct gn_turn_message *out, struct gn_slice bytes)
{
    struct gn_reader in;
    gn_reader_init(&in, bytes);
    const unsigned type = gn_reader_u8(&in);
    if (type < GN_TURN_ASK || type > GN_TURN_DECLINE)
        return in.failed ? GN_E_MALFORMED : GN_E_VERSION;
    *out = (struct gn_turn_message){.type = (enum gn_turn_type)type};
    out->request = gn_reader_u64(&in);
    out->round = gn_reader_u32(&in);
    out->stamp = gn_reader_u64(&in);
    if (type == GN_TURN_ASK) {
        out->is_claim = (gn_reader_u8(&in) & FLAG_CLAIM) != 0;
        out->lease = GN_MS(gn_reader_u16(&in));
        out->list_mark = gn_reader_u64(&in);
    }
    out->body = gn_reader_take(&in, gn_reader_left(&in));
    const bool is_valid = type == GN_TURN_ASK ? is_valid_ask(out) : (out->body.len > 0) == (type == GN_TURN_ITEM);
    return is_valid && !in.failed ? GN_OK : GN_E_MALFORMED;
}

void gn_turn_wire_write_key(struct gn_writer *out, const struct gn_turn_key *key)
{
    gn_writer_bytes(out, key->place.b, sizeof key->place.b);
    gn_writer_u64(out, key->version);
    gn_writer_u64(out, key->hash);
}

size_t gn_turn_wire_count_keys(const struct gn_turn_message *ask)
{
    return ask->body.len / GN_TURN_KEY_BYTES;
}

struct gn_turn_key gn_turn_wire_key_at(const struct gn_turn_message *ask, size_t index)
{
    GN_CHECK(ask->type == GN_TURN_ASK && index < gn_turn_wire_count_keys(ask));
    const uint8_t *bytes = ask->body.data + index * GN_TURN_KEY_BYTES;
    struct gn_turn_key key = {.version = gn_load_u64(bytes + GN_KV_PLACE),
                              .hash = gn_load_u64(bytes + GN_KV_PLACE + 8U)};
    memcpy(key.place.b, bytes, GN_KV_PLACE);
    return key;
}
