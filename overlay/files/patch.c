/* overlay/files/patch.c - encodes and decodes the header, the index and the pieces of a patch. */
#include "overlay/files/patch.h"

#include <string.h>

#include "base/minmax.h"

#define MAGIC "GNPT"
#define MAGIC_LEN 4U
#define FORMAT 2U
#define FORMAT_PLAIN 1U
#define HASH_BYTES 32U

uint32_t gn_patch_groups(uint64_t length)
{
    return (uint32_t)((length + GN_PATCH_GROUP - 1U) / GN_PATCH_GROUP);
}

/* ---- reading ---- */

enum gn_err gn_patch_header_read(size_t *size, struct gn_slice start, const struct gn_id *version, uint64_t length)
{
    struct gn_reader r;
    struct gn_id named;
    gn_reader_init(&r, start);
    (void)gn_reader_take(&r, MAGIC_LEN);
    const uint8_t format = gn_reader_u8(&r);
    gn_reader_copy(&r, named.b, sizeof named.b);
    *size = gn_reader_u32(&r);
    if (r.failed || memcmp(start.data, MAGIC, MAGIC_LEN) != 0)
        return GN_E_MALFORMED;
    if (format != FORMAT)
        return GN_E_VERSION;
    if (!gn_id_eq(&named, version))
        return GN_E_AUTH;
    return *size >= GN_PATCH_HEADER && *size <= gn_min(GN_PATCH_INDEX_MAX, length) ? GN_OK : GN_E_MALFORMED;
}

bool gn_patch_is_plain(struct gn_slice start)
{
    return start.len > MAGIC_LEN && memcmp(start.data, MAGIC, MAGIC_LEN) == 0 && start.data[MAGIC_LEN] == FORMAT_PLAIN;
}

size_t gn_patch_piece_length(const struct gn_patch_record *record, uint32_t group)
{
    return gn_load_u32(record->lengths + (size_t)group * sizeof(uint32_t));
}

bool gn_patch_index_next(struct gn_patch_index *index, struct gn_patch_record *out)
{
    struct gn_reader r;
    gn_reader_init(&r, index->records);
    out->entry = gn_reader_u32(&r);
    out->groups = gn_reader_u32(&r);
    out->base_length = gn_reader_u64(&r);
    gn_reader_copy(&r, out->base_key.b, sizeof out->base_key.b);
    if (r.failed || out->groups == 0 || out->groups > gn_reader_left(&r) / sizeof(uint32_t))
        return false;
    out->lengths = gn_reader_take(&r, out->groups * sizeof(uint32_t)).data;
    out->start = out->end = index->offset;
    for (uint32_t group = 0; group < out->groups; group++) {
        if (gn_patch_piece_length(out, group) > GN_PATCH_GROUP)
            return false;
        out->end += gn_patch_piece_length(out, group);
    }
    index->offset = out->end;
    index->records = gn_reader_take(&r, gn_reader_left(&r));
    return true;
}

enum gn_err gn_patch_index_open(struct gn_patch_index *out, struct gn_slice bytes, const struct gn_id *version,
                                uint64_t length)
{
    struct gn_patch_record record;
    size_t size = 0;
    const enum gn_err err = gn_patch_header_read(&size, bytes, version, length);
    if (err || size != bytes.len)
        return err ? err : GN_E_MALFORMED;
    *out = (struct gn_patch_index){.records = gn_slice_of(bytes.data + GN_PATCH_HEADER, size - GN_PATCH_HEADER),
                                   .offset = size};
    struct gn_patch_index rest = *out;
    for (uint64_t next = 0; gn_patch_index_next(&rest, &record); next = gn_patch_rank(record.entry) + UINT64_C(1)) {
        if (gn_patch_rank(record.entry) < next || ++out->files > GN_PATCH_FILES_MAX)
            return GN_E_MALFORMED;
    }
    return rest.records.len == 0 && rest.offset == length ? GN_OK : GN_E_MALFORMED;
}

enum gn_err gn_patch_piece_read(struct gn_patch_piece *out, struct gn_slice bytes, uint64_t base_length,
                                size_t group_len, size_t uncles)
{
    struct gn_reader r;
    gn_reader_init(&r, bytes);
    out->uncles = gn_reader_take(&r, uncles * HASH_BYTES);
    (void)gn_reader_take(&r, GN_PATCH_NONCE);
    out->base_offset = gn_reader_u64(&r);
    out->frame = gn_reader_take(&r, gn_reader_left(&r));
    if (r.failed || out->base_offset >= base_length)
        return GN_E_MALFORMED;
    const uint64_t left = base_length - out->base_offset;
    out->base_len = out->frame.len > 0 ? (size_t)gn_min(left, GN_PATCH_WINDOW) : group_len;
    return out->base_len <= left ? GN_OK : GN_E_MALFORMED;
}

/* ---- writing ---- */

size_t gn_patch_record_size(uint32_t groups)
{
    return GN_PATCH_RECORD + groups * sizeof(uint32_t);
}

void gn_patch_header_write(uint8_t out[GN_PATCH_HEADER], const struct gn_id *version, size_t size)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_PATCH_HEADER);
    gn_writer_bytes(&w, MAGIC, MAGIC_LEN);
    gn_writer_u8(&w, FORMAT);
    gn_writer_bytes(&w, version->b, sizeof version->b);
    gn_writer_u32(&w, (uint32_t)size);
}

void gn_patch_record_write(uint8_t *out, const struct gn_patch_record *record)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_PATCH_RECORD);
    gn_writer_u32(&w, record->entry);
    gn_writer_u32(&w, record->groups);
    gn_writer_u64(&w, record->base_length);
    gn_writer_bytes(&w, record->base_key.b, sizeof record->base_key.b);
}

void gn_patch_record_set_piece(uint8_t *record, uint32_t group, size_t length)
{
    gn_store_u32(record + gn_patch_record_size(group), (uint32_t)length);
}

size_t gn_patch_piece_nonce_at(size_t uncles)
{
    return uncles * HASH_BYTES;
}

size_t gn_patch_piece_head_size(size_t uncles)
{
    return gn_patch_piece_nonce_at(uncles) + GN_PATCH_NONCE + sizeof(uint64_t);
}

void gn_patch_piece_head_write(uint8_t *out, uint64_t base_offset, struct gn_slice uncles)
{
    if (uncles.len > 0)
        memcpy(out, uncles.data, uncles.len);
    gn_store_u64(out + uncles.len + GN_PATCH_NONCE, base_offset);
}
