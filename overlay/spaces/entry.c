/* overlay/spaces/entry.c - encodes, signs and compares the entries of a replicated space. */
#include "overlay/spaces/entry.h"

#include "base/check.h"

#include <string.h>

#define FORMAT_SIGNED 1U
#define FORMAT_GROUPED 2U
#define SIG 64U
#define MESSAGE (12U + 2U * GN_ID_BYTES)

static_assert(GN_KV_ENTRY_FIXED == 2U + 32U + 8U + 8U + 1U + 4U + SIG, "GN_KV_ENTRY_FIXED matches the entry format");

/* Reads the fields that follow the value in format 2. Returns false if the list of seen versions is invalid. */
static bool read_grouped_tail(struct gn_kv_entry *out, struct gn_reader *r)
{
    out->author = gn_reader_u64(r);
    gn_reader_copy(r, out->salt, GN_KV_SALT);
    const uint8_t len = gn_reader_u8(r);
    if (len > GN_KV_SEEN_MAX)
        return false;
    for (out->seen_len = 0; out->seen_len < len; out->seen_len++) {
        struct gn_kv_seen *seen = &out->seen[out->seen_len];
        seen->author = gn_reader_u64(r);
        seen->version = gn_reader_u64(r);
        if (seen->version > GN_KV_VERSION_MAX)
            return false;
    }
    return gn_reader_left(r) == 0;
}

enum gn_err gn_kv_entry_decode(struct gn_kv_entry *out, struct gn_slice bytes)
{
    struct gn_reader r;
    memset(out, 0, sizeof *out);
    gn_reader_init(&r, bytes);
    const uint8_t format = gn_reader_u8(&r);
    if (format != FORMAT_SIGNED && format != FORMAT_GROUPED)
        return r.failed ? GN_E_MALFORMED : GN_E_VERSION;
    out->is_grouped = format == FORMAT_GROUPED;
    out->flags = gn_reader_u8(&r);
    gn_reader_copy(&r, out->writer.b, GN_ID_BYTES);
    out->version = gn_reader_u64(&r);
    out->expires = gn_reader_u64(&r);
    out->key = gn_reader_take(&r, gn_reader_u8(&r));
    const uint32_t value_len = gn_reader_u32(&r);
    out->value = gn_reader_take(&r, value_len);
    out->bytes = bytes;
    out->author = gn_load_u64(out->writer.b);
    const bool has_tail = out->is_grouped ? read_grouped_tail(out, &r) : gn_reader_left(&r) == SIG;
    /* A tombstone needs a deletion time, or it could never be discarded. */
    const bool deleted = (out->flags & GN_KV_TOMBSTONE) != 0;
    if (r.failed || !has_tail || out->flags > GN_KV_TOMBSTONE || out->key.len == 0 ||
        value_len > GN_KV_LARGE_STORED_MAX || (deleted && (value_len > 0 || out->expires == 0)) || out->version == 0 ||
        out->version > GN_KV_VERSION_MAX)
        return GN_E_MALFORMED;
    return GN_OK;
}

/* Builds the message that the writer signs. `bytes` is the encoded entry without its signature. */
static void message_of(uint8_t out[MESSAGE], const struct gn_id *space, struct gn_slice bytes,
                       const struct gn_crypto *crypto)
{
    struct gn_id hash;
    crypto->hash(crypto->ctx, &hash, NULL, &bytes, 1);
    memcpy(out, "ghostnet/1 k", 12);
    memcpy(out + 12, space->b, GN_ID_BYTES);
    memcpy(out + 12 + GN_ID_BYTES, hash.b, GN_ID_BYTES);
}

/* Writes the fields that both formats have. */
static enum gn_err write_common_fields(struct gn_writer *w, const struct gn_kv_entry *e, uint8_t format)
{
    if (e->key.len == 0 || ((e->flags & GN_KV_TOMBSTONE) && (e->value.len > 0 || e->expires == 0)))
        return GN_E_INVALID;
    if (e->key.len > GN_KV_ENTRY_KEY_MAX || e->value.len > GN_KV_LARGE_STORED_MAX || e->version > GN_KV_VERSION_MAX)
        return GN_E_LIMIT;
    gn_writer_u8(w, format);
    gn_writer_u8(w, e->flags);
    gn_writer_bytes(w, e->writer.b, GN_ID_BYTES);
    gn_writer_u64(w, e->version);
    gn_writer_u64(w, e->expires);
    gn_writer_u8(w, (uint8_t)e->key.len);
    gn_writer_bytes(w, e->key.data, e->key.len);
    gn_writer_u32(w, (uint32_t)e->value.len);
    gn_writer_bytes(w, e->value.data, e->value.len);
    return GN_OK;
}

enum gn_err gn_kv_entry_encode_grouped(struct gn_kv_entry *e, uint8_t *out, size_t cap)
{
    struct gn_writer w;
    GN_CHECK(e->seen_len <= GN_KV_SEEN_MAX);
    gn_writer_init(&w, out, cap);
    const enum gn_err err = write_common_fields(&w, e, FORMAT_GROUPED);
    if (err)
        return err;
    gn_writer_u64(&w, e->author);
    gn_writer_bytes(&w, e->salt, GN_KV_SALT);
    gn_writer_u8(&w, e->seen_len);
    for (size_t i = 0; i < e->seen_len; i++) {
        gn_writer_u64(&w, e->seen[i].author);
        gn_writer_u64(&w, e->seen[i].version);
    }
    if (w.overflow)
        return GN_E_LIMIT;
    GN_CHECK(w.len == GN_KV_GROUPED_FIXED + e->key.len + e->value.len + sizeof *e->seen * e->seen_len);
    e->bytes = gn_slice_of(out, w.len);
    e->is_grouped = true;
    return GN_OK;
}

enum gn_err gn_kv_entry_sign(struct gn_kv_entry *e, uint8_t *out, size_t cap, const struct gn_id *space,
                             const struct gn_crypto *writer)
{
    struct gn_writer w;
    uint8_t message[MESSAGE], sig[SIG];
    gn_writer_init(&w, out, cap);
    const enum gn_err err = write_common_fields(&w, e, FORMAT_SIGNED);
    if (err)
        return err;
    if (w.overflow || cap - w.len < SIG)
        return GN_E_LIMIT;
    message_of(message, space, gn_slice_of(out, w.len), writer);
    writer->sign(writer->ctx, sig, gn_slice_of(message, sizeof message));
    gn_writer_bytes(&w, sig, SIG);
    GN_CHECK(w.len == GN_KV_ENTRY_FIXED + e->key.len + e->value.len);
    e->bytes = gn_slice_of(out, w.len);
    e->is_grouped = false;
    return GN_OK;
}

bool gn_kv_entry_verify(const struct gn_kv_entry *e, const struct gn_id *space, const struct gn_crypto *crypto)
{
    uint8_t message[MESSAGE];
    if (e->is_grouped)
        return false;
    const size_t len = e->bytes.len - SIG;
    message_of(message, space, gn_slice_of(e->bytes.data, len), crypto);
    return crypto->verify(crypto->ctx, e->bytes.data + len, gn_slice_of(message, sizeof message), &e->writer);
}

void gn_kv_entry_hash(struct gn_id *out, const struct gn_kv_entry *e, const struct gn_crypto *crypto)
{
    crypto->hash(crypto->ctx, out, NULL, &e->bytes, 1);
}

void gn_kv_entry_place(uint8_t out[GN_KV_PLACE], const struct gn_id *space, struct gn_slice key,
                       const struct gn_crypto *crypto)
{
    struct gn_id hash;
    crypto->hash(crypto->ctx, &hash, space->b, &key, 1);
    memcpy(out, hash.b, GN_KV_PLACE);
}

bool gn_kv_entry_is_live(const struct gn_kv_entry *e, gn_wall_s wall)
{
    return (e->flags & GN_KV_TOMBSTONE) == 0 && (e->expires == 0 || e->expires > wall);
}

/* Three bytes of the salt hold a tag of 14 bits, and the milliseconds by which the expiry precedes `expires`. */
#define EARLY_AT 8U
#define EARLY_TAG 0x6d7000U

static uint32_t read_early_ms(const struct gn_kv_entry *e)
{
    const uint32_t early_ms = (gn_load_u32(e->salt + EARLY_AT) >> 8U) - EARLY_TAG;
    return e->is_grouped && early_ms < 1000U ? early_ms : 0;
}

void gn_kv_entry_set_expiry(struct gn_kv_entry *e, uint64_t at_ms)
{
    e->expires = at_ms / 1000U + (at_ms % 1000U != 0);
    const uint32_t early_ms = (uint32_t)((1000U - at_ms % 1000U) % 1000U);
    /* A whole second needs no tag, unless the random bytes happen to form one. */
    if (early_ms != read_early_ms(e))
        gn_store_u32(e->salt + EARLY_AT, (EARLY_TAG + early_ms) << 8U | e->salt[EARLY_AT + 3U]);
}

uint64_t gn_kv_entry_expiry_ms(const struct gn_kv_entry *e)
{
    return e->expires == 0 ? 0 : gn_time_min(e->expires, INT64_MAX / 1000) * 1000U - read_early_ms(e);
}

bool gn_kv_entry_is_live_ms(const struct gn_kv_entry *e, uint64_t wall_ms)
{
    return (e->flags & GN_KV_TOMBSTONE) == 0 && (e->expires == 0 || gn_kv_entry_expiry_ms(e) > wall_ms);
}

gn_wall_s gn_kv_entry_ends(const struct gn_kv_entry *e)
{
    return e->expires == 0 || e->expires > UINT64_MAX - GN_KV_MARK_S ? UINT64_MAX : e->expires + GN_KV_MARK_S;
}

int gn_kv_rank_cmp(const struct gn_kv_rank *a, const struct gn_kv_rank *b)
{
    if (a->version != b->version)
        return a->version < b->version ? -1 : 1;
    const int by_writer = gn_id_cmp(&a->writer, &b->writer);
    if (by_writer)
        return by_writer;
    if (a->is_grouped != b->is_grouped)
        return a->is_grouped ? -1 : 1;
    return gn_id_cmp(&a->hash, &b->hash);
}
