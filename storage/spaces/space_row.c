/* storage/spaces/space_row.c - encodes and decodes the database rows that hold the entries of replicated spaces. */
#include "storage/spaces/space_row.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"

/* The hash of an entry of up to this many bytes is recomputed on each read instead of being stored. Recomputing the
 * hash of a longer entry would be too slow. */
#define REHASH_MAX 512U

enum row_flag {
    /* The row stores the time at which the entry is discarded. Without this flag, the entry is never discarded. */
    HAS_ENDS = 1U,
    /* The row stores the entry's hash. Without this flag, the hash is computed as the BLAKE2b-256 of the encoded
     * entry. */
    HAS_HASH = 2U,
    /* The row stores the key separately. Without this flag, the row stores the key's offset within the encoded
     * entry. */
    HAS_KEY = 4U,
};

static struct gn_id hash_bytes(struct gn_slice bytes)
{
    struct gn_id hash;
    gn_hash_pieces(hash.b, sizeof hash.b, NULL, 0, &bytes, 1);
    return hash;
}

static bool can_derive_hash(const struct gn_space_entry *e)
{
    if (e->bytes.len > REHASH_MAX)
        return false;
    const struct gn_id hash = hash_bytes(e->bytes);
    return gn_id_eq(&hash, &e->hash);
}

/* Searches for the key within the encoded entry, and sets `*offset` to its position. Returns false if the key does
 * not start in the first 256 bytes, for example because the entry is encrypted. */
static bool find_key(uint8_t *offset, const struct gn_space_entry *e)
{
    for (size_t at = 0; at <= UINT8_MAX && at + e->key.len <= e->bytes.len; at++) {
        *offset = (uint8_t)at;
        if (e->bytes.data[at] == e->key.data[0] && memcmp(e->bytes.data + at, e->key.data, e->key.len) == 0)
            return true;
    }
    return false;
}

size_t gn_space_row_encode(uint8_t out[GN_SPACE_ROW_MAX], const struct gn_space_entry *e)
{
    struct gn_writer w;
    uint8_t offset = 0;
    GN_CHECK(e->key.len > 0 && e->key.len <= GN_SPACE_KEY_MAX && e->bytes.len <= GN_SPACE_BYTES_MAX);
    const unsigned flags = (e->ends == UINT64_MAX ? 0U : HAS_ENDS) | (can_derive_hash(e) ? 0U : HAS_HASH) |
                           (find_key(&offset, e) ? 0U : HAS_KEY);
    gn_writer_init(&w, out, GN_SPACE_ROW_MAX);
    gn_writer_bytes(&w, e->place, GN_SPACE_PLACE);
    gn_writer_u64(&w, e->version);
    gn_writer_u8(&w, (uint8_t)flags);
    gn_writer_u8(&w, (uint8_t)e->key.len);
    if (flags & HAS_ENDS)
        gn_writer_u64(&w, e->ends);
    if (flags & HAS_HASH)
        gn_writer_bytes(&w, e->hash.b, GN_ID_BYTES);
    if (flags & HAS_KEY)
        gn_writer_bytes(&w, e->key.data, e->key.len);
    else
        gn_writer_u8(&w, offset);
    gn_writer_bytes(&w, e->bytes.data, e->bytes.len);
    GN_CHECK(!w.overflow);
    return w.len;
}

static enum gn_err check_sizes(const struct gn_space_entry *e, const struct gn_reader *r)
{
    return r->failed || e->key.len == 0 || e->bytes.len > GN_SPACE_BYTES_MAX ? GN_E_CORRUPT : GN_OK;
}

enum gn_err gn_space_row_decode(struct gn_space_entry *out, struct gn_slice row)
{
    struct gn_reader r;
    gn_reader_init(&r, row);
    gn_reader_copy(&r, out->place, GN_SPACE_PLACE);
    out->version = gn_reader_u64(&r);
    const unsigned flags = gn_reader_u8(&r);
    const size_t key_len = gn_reader_u8(&r);
    out->ends = flags & HAS_ENDS ? gn_reader_u64(&r) : UINT64_MAX;
    if (flags & HAS_HASH)
        gn_reader_copy(&r, out->hash.b, GN_ID_BYTES);
    const size_t offset = flags & HAS_KEY ? 0 : gn_reader_u8(&r);
    out->key = gn_reader_take(&r, flags & HAS_KEY ? key_len : 0);
    out->bytes = gn_reader_take(&r, gn_reader_left(&r));
    if (r.failed || flags > (HAS_ENDS | HAS_HASH | HAS_KEY) ||
        (!(flags & HAS_KEY) && offset + key_len > out->bytes.len))
        return GN_E_CORRUPT;
    if (!(flags & HAS_KEY))
        out->key = gn_slice_of(out->bytes.data + offset, key_len);
    if (!(flags & HAS_HASH))
        out->hash = hash_bytes(out->bytes);
    return check_sizes(out, &r);
}

enum gn_err gn_space_row_decode_format_1(struct gn_space_entry *out, struct gn_slice row)
{
    struct gn_reader r;
    gn_reader_init(&r, row);
    out->change = gn_reader_u64(&r);
    out->version = gn_reader_u64(&r);
    out->ends = gn_reader_u64(&r);
    gn_reader_copy(&r, out->hash.b, GN_ID_BYTES);
    out->key = gn_reader_take(&r, gn_reader_u8(&r));
    out->bytes = gn_reader_take(&r, gn_reader_left(&r));
    return check_sizes(out, &r);
}
