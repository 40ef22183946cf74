/* storage/spaces/space_row.c - encodes and decodes the database rows that hold the entries of replicated spaces. */
#include "storage/spaces/space_row.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"

#define FLAGS_AT (GN_SPACE_PLACE + 8U) /* Offset of the flags in a row. */
#define EXPIRY_AT (GN_SPACE_HEAD + 8U) /* Offset of the expiry time in an entry. */
#define AUTHOR_BYTES 8U
#define SALT_BYTES 16U
#define TAIL_BYTES (AUTHOR_BYTES + SALT_BYTES + 1U) /* The tail of a grouped entry that lists no seen versions. */
#define GROUP_ENTRIES 64U /* A reference is a group's first change number times this number, plus an index. */

enum row_flag {
    /* The row stores the time at which the entry is discarded. Without this flag, the entry is never discarded. */
    HAS_ENDS = 1U,
    /* The row stores the entry's hash. Without this flag, the hash is computed as the BLAKE2b-256 of the encoded
     * entry. */
    HAS_HASH = 2U,
    /* The row stores the key separately. Without this flag, the row stores the key's offset within the stored
     * bytes. */
    HAS_KEY = 4U,
    COMPACT = 8U,       /* The stored bytes lack the entry's head and version. */
    NO_EXPIRY = 16U,    /* The stored bytes of a compact row also lack the eight zero bytes after the version. */
    HAS_GROUP = 32U,    /* The row stores a reference to a group. */
    SHORT_TAIL = 64U,   /* The stored bytes of a compact row end with the salt instead of the complete tail. */
    SHORT_GROUP = 128U, /* The reference is stored as the entry's index in its group. */
};

static struct gn_id hash_bytes(struct gn_slice bytes)
{
    struct gn_id hash;
    gn_hash_pieces(hash.b, sizeof hash.b, NULL, 0, &bytes, 1);
    return hash;
}

static bool can_derive_hash(const struct gn_space_entry *e)
{
    if (e->bytes.len > GN_SPACE_SMALL_MAX)
        return false;
    if (e->is_hash_derived)
        return true;
    const struct gn_id hash = hash_bytes(e->bytes);
    return gn_id_eq(&hash, &e->hash);
}

/* Searches for `key` within `bytes`, and sets `*offset` to its position. Returns false if the key does not start in
 * the first 256 bytes, for example because the entry is encrypted. */
static bool find_key(uint8_t *offset, struct gn_slice bytes, struct gn_slice key)
{
    for (size_t at = 0; at <= UINT8_MAX && at + key.len <= bytes.len; at++) {
        *offset = (uint8_t)at;
        if (bytes.data[at] == key.data[0] && memcmp(bytes.data + at, key.data, key.len) == 0)
            return true;
    }
    return false;
}

/* Returns the number of bytes at the start of an entry that a row with these flags omits. */
static size_t omitted_len(unsigned flags)
{
    return !(flags & COMPACT) ? 0 : flags & NO_EXPIRY ? EXPIRY_AT + 8U : EXPIRY_AT;
}

/* Returns true if the entry is grouped, and exactly TAIL_BYTES follow its key and value. */
static bool has_short_tail(const struct gn_space_entry *e)
{
    struct gn_reader r;
    gn_reader_init(&r, e->bytes);
    (void)gn_reader_take(&r, EXPIRY_AT + 8U);
    (void)gn_reader_take(&r, gn_reader_u8(&r));
    (void)gn_reader_take(&r, gn_reader_u32(&r));
    return e->group && !r.failed && gn_reader_left(&r) == TAIL_BYTES && e->bytes.data[e->bytes.len - 1U] == 0;
}

/* Returns the reference of the entry with this index in a group whose entries have consecutive change numbers. */
static uint64_t implied_group(uint64_t change, uint64_t index)
{
    return (change - index) * GROUP_ENTRIES + index;
}

uint32_t gn_space_row_format(const struct gn_space_entry *e)
{
    return e->group ? GN_SPACE_FORMAT : GN_SPACE_FORMAT_COMPACT;
}

size_t gn_space_row_head(uint8_t out[GN_SPACE_HEAD_MAX], uint16_t *head, const struct gn_space_entry *e)
{
    if (e->bytes.len < EXPIRY_AT + 8U || e->bytes.len > GN_SPACE_SMALL_MAX ||
        gn_load_u64(e->bytes.data + GN_SPACE_HEAD) != e->version)
        return 0;
    const size_t len = has_short_tail(e) ? GN_SPACE_HEAD_MAX : GN_SPACE_HEAD;
    memcpy(out, e->bytes.data, GN_SPACE_HEAD);
    memcpy(out + GN_SPACE_HEAD, e->bytes.data + e->bytes.len - TAIL_BYTES, len - GN_SPACE_HEAD);
    *head = (uint16_t)gn_hash_table(out, len);
    return len;
}

size_t gn_space_row_encode(uint8_t *out, const struct gn_space_entry *e, bool compact)
{
    struct gn_writer w;
    uint8_t offset = 0, head_bytes[GN_SPACE_HEAD_MAX];
    uint16_t head = 0;
    GN_CHECK(e->key.len > 0 && e->key.len <= GN_SPACE_KEY_MAX && e->bytes.len <= GN_SPACE_BYTES_MAX);
    unsigned flags =
        (e->ends == UINT64_MAX ? 0U : HAS_ENDS) | (can_derive_hash(e) ? 0U : HAS_HASH) | (e->group ? HAS_GROUP : 0U);
    if (compact)
        flags |= COMPACT | (gn_load_u64(e->bytes.data + EXPIRY_AT) == 0 ? NO_EXPIRY : 0U);
    if (compact && gn_space_row_head(head_bytes, &head, e) == GN_SPACE_HEAD_MAX)
        flags |= SHORT_TAIL;
    if (e->group && e->group == implied_group(e->change, e->group % GROUP_ENTRIES))
        flags |= SHORT_GROUP;
    const size_t tail_at = e->bytes.len - (flags & SHORT_TAIL ? TAIL_BYTES : 0);
    /* Only a compact row omits bytes. An empty entry is never compact, and may have a NULL pointer. */
    const struct gn_slice stored =
        compact ? gn_slice_of(e->bytes.data + omitted_len(flags), tail_at - omitted_len(flags)) : e->bytes;
    flags |= find_key(&offset, stored, e->key) ? 0U : HAS_KEY;
    gn_writer_init(&w, out, GN_SPACE_ROW_EXTRA + e->bytes.len);
    gn_writer_bytes(&w, e->place, GN_SPACE_PLACE);
    gn_writer_u64(&w, e->version);
    gn_writer_u8(&w, (uint8_t)flags);
    gn_writer_u8(&w, (uint8_t)e->key.len);
    if (flags & COMPACT)
        gn_writer_u16(&w, head);
    if (flags & HAS_ENDS)
        gn_writer_u64(&w, e->ends);
    if (flags & SHORT_GROUP)
        gn_writer_u8(&w, (uint8_t)(e->group % GROUP_ENTRIES));
    else if (flags & HAS_GROUP)
        gn_writer_u64(&w, e->group);
    if (flags & HAS_HASH)
        gn_writer_bytes(&w, e->hash.b, GN_ID_BYTES);
    if (flags & HAS_KEY)
        gn_writer_bytes(&w, e->key.data, e->key.len);
    else
        gn_writer_u8(&w, offset);
    gn_writer_bytes(&w, stored.data, stored.len);
    if (flags & SHORT_TAIL)
        gn_writer_bytes(&w, e->bytes.data + tail_at + AUTHOR_BYTES, SALT_BYTES);
    GN_CHECK(!w.overflow);
    return w.len;
}

static enum gn_err check_sizes(const struct gn_space_entry *e, const struct gn_reader *r)
{
    return r->failed || e->key.len == 0 || e->bytes.len > GN_SPACE_BYTES_MAX ? GN_E_CORRUPT : GN_OK;
}

size_t gn_space_row_head_of(uint16_t *head, struct gn_slice row)
{
    if (row.len < FLAGS_AT + 4U || !(row.data[FLAGS_AT] & COMPACT))
        return 0;
    *head = gn_load_u16(row.data + FLAGS_AT + 2U);
    return row.data[FLAGS_AT] & SHORT_TAIL ? GN_SPACE_HEAD_MAX : GN_SPACE_HEAD;
}

/* Rebuilds the entry of a compact row after the head in `buffer`. On entry, e->bytes holds the stored bytes. Returns
 * false if the entry is too long. */
static bool expand_entry(struct gn_space_entry *e, uint8_t buffer[GN_SPACE_SMALL_MAX], unsigned flags)
{
    const size_t omitted = omitted_len(flags), salt_len = flags & SHORT_TAIL ? SALT_BYTES : 0;
    const size_t len = omitted + e->bytes.len + (flags & SHORT_TAIL ? TAIL_BYTES - SALT_BYTES : 0);
    if (len > GN_SPACE_SMALL_MAX || e->bytes.len < salt_len)
        return false;
    const size_t middle_len = e->bytes.len - salt_len;
    const uint64_t author = flags & SHORT_TAIL ? gn_load_u64(buffer + GN_SPACE_HEAD) : 0;
    gn_store_u64(buffer + GN_SPACE_HEAD, e->version);
    gn_store_u64(buffer + EXPIRY_AT, 0);
    if (middle_len > 0)
        memcpy(buffer + omitted, e->bytes.data, middle_len);
    if (flags & SHORT_TAIL) {
        gn_store_u64(buffer + len - TAIL_BYTES, author);
        memcpy(buffer + len - TAIL_BYTES + AUTHOR_BYTES, e->bytes.data + middle_len, SALT_BYTES);
        buffer[len - 1U] = 0;
    }
    e->bytes = gn_slice_of(buffer, len);
    return true;
}

static uint64_t read_group(struct gn_reader *r, unsigned flags, uint64_t change)
{
    if (flags & SHORT_GROUP)
        return implied_group(change, gn_reader_u8(r));
    return flags & HAS_GROUP ? gn_reader_u64(r) : 0;
}

enum gn_err gn_space_row_peek(struct gn_space_entry *out, struct gn_slice row)
{
    struct gn_reader r;
    gn_reader_init(&r, row);
    gn_reader_copy(&r, out->place, GN_SPACE_PLACE);
    out->version = gn_reader_u64(&r);
    const unsigned flags = gn_reader_u8(&r);
    const size_t key_len = gn_reader_u8(&r);
    if (flags & COMPACT)
        (void)gn_reader_u16(&r); /* The caller has already looked up the head. */
    out->ends = flags & HAS_ENDS ? gn_reader_u64(&r) : UINT64_MAX;
    out->group = read_group(&r, flags, out->change);
    if (flags & HAS_HASH)
        gn_reader_copy(&r, out->hash.b, GN_ID_BYTES);
    const size_t offset = flags & HAS_KEY ? 0 : gn_reader_u8(&r);
    out->key = gn_reader_take(&r, flags & HAS_KEY ? key_len : 0);
    out->bytes = gn_reader_take(&r, gn_reader_left(&r));
    if (r.failed || key_len == 0 || (!(flags & COMPACT) && (flags & (NO_EXPIRY | SHORT_TAIL))) ||
        (!(flags & HAS_KEY) && offset + key_len > out->bytes.len))
        return GN_E_CORRUPT;
    if (!(flags & HAS_KEY))
        out->key = gn_slice_of(out->bytes.data + offset, key_len);
    return check_sizes(out, &r);
}

enum gn_err gn_space_row_decode(struct gn_space_entry *out, uint8_t buffer[GN_SPACE_SMALL_MAX], struct gn_slice row)
{
    if (gn_space_row_peek(out, row))
        return GN_E_CORRUPT;
    const unsigned flags = row.data[FLAGS_AT];
    if ((flags & COMPACT) && !expand_entry(out, buffer, flags))
        return GN_E_CORRUPT;
    out->is_hash_derived = !(flags & HAS_HASH);
    return GN_OK;
}

void gn_space_row_derive_hash(struct gn_space_entry *e)
{
    if (e->is_hash_derived)
        e->hash = hash_bytes(e->bytes);
}

enum gn_err gn_space_row_decode_format_1(struct gn_space_entry *out, struct gn_slice row)
{
    struct gn_reader r;
    gn_reader_init(&r, row);
    out->is_hash_derived = false;
    out->group = 0;
    out->change = gn_reader_u64(&r);
    out->version = gn_reader_u64(&r);
    out->ends = gn_reader_u64(&r);
    gn_reader_copy(&r, out->hash.b, GN_ID_BYTES);
    out->key = gn_reader_take(&r, gn_reader_u8(&r));
    out->bytes = gn_reader_take(&r, gn_reader_left(&r));
    return check_sizes(out, &r);
}
