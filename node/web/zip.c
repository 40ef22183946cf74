/* node/web/zip.c - the records of a ZIP archive. */
#include "node/web/zip.h"

#include <string.h>
#include <time.h>

#include "base/check.h"

#define VERSION_PLAIN 20U
#define VERSION_ZIP64 45U
#define MADE_ON_UNIX 0x0300U
#define FLAG_DESCRIPTOR 0x0008U
#define FLAG_UTF8 0x0800U
#define METHOD_DEFLATE 8U
#define EXTRA_ZIP64 0x0001U
#define EXTRA_TIME 0x5455U
#define EXTRA_TIME_LEN 9U
#define DOS_FOLDER 0x10U

static void put_little_endian(struct gn_writer *w, uint64_t value, unsigned bytes)
{
    for (unsigned i = 0; i < bytes; i++)
        gn_writer_u8(w, (uint8_t)(value >> (8U * i)));
}

/* Writes a field of 2 or 4 bytes, in which the largest value refers to a ZIP64 field. */
static void put_clamped(struct gn_writer *w, uint64_t value, unsigned bytes)
{
    put_little_endian(w, value >> (8U * bytes) ? UINT64_MAX : value, bytes);
}

uint32_t gn_zip_dos_time(uint32_t modified)
{
    const time_t seconds = (time_t)modified;
    struct tm t;
    if (!localtime_r(&seconds, &t) || t.tm_year < 80)
        t = (struct tm){.tm_year = 80, .tm_mday = 1};
    return (uint32_t)(t.tm_year - 80) << 25U | (uint32_t)(t.tm_mon + 1) << 21U | (uint32_t)t.tm_mday << 16U |
           (uint32_t)t.tm_hour << 11U | (uint32_t)t.tm_min << 5U | (uint32_t)t.tm_sec / 2U;
}

uint64_t gn_zip_framed_size(const struct gn_zip_member *m)
{
    return m->size + (m->size + GN_ZIP_BLOCK_BYTES - 1U) / GN_ZIP_BLOCK_BYTES * GN_ZIP_BLOCK_HEADER;
}

void gn_zip_block_header(struct gn_writer *w, const struct gn_zip_member *m, uint64_t offset)
{
    GN_CHECK(offset < m->size && offset % GN_ZIP_BLOCK_BYTES == 0);
    const bool is_last = m->size - offset <= GN_ZIP_BLOCK_BYTES;
    const uint64_t len = is_last ? m->size - offset : GN_ZIP_BLOCK_BYTES;
    gn_writer_u8(w, is_last);
    put_little_endian(w, len, 2);
    put_little_endian(w, ~len, 2);
}

static bool is_large(const struct gn_zip_member *m)
{
    return gn_zip_framed_size(m) >= UINT32_MAX;
}

/* Writes the fields that a header and a directory entry share. `wide_fields` is the number of ZIP64 fields. */
static void put_shared_fields(struct gn_writer *w, const struct gn_zip_member *m, uint32_t crc, unsigned wide_fields)
{
    put_little_endian(w, wide_fields ? VERSION_ZIP64 : VERSION_PLAIN, 2);
    put_little_endian(w, FLAG_UTF8 | (m->size > 0 ? FLAG_DESCRIPTOR : 0U), 2);
    put_little_endian(w, m->size > 0 ? METHOD_DEFLATE : 0U, 2);
    put_little_endian(w, m->dos_time, 4);
    put_little_endian(w, crc, 4);
    put_little_endian(w, wide_fields ? UINT32_MAX : gn_zip_framed_size(m), 4);
    put_little_endian(w, wide_fields ? UINT32_MAX : m->size, 4);
    put_little_endian(w, strlen(m->name) + m->is_folder, 2);
    put_little_endian(w, EXTRA_TIME_LEN + (wide_fields ? 4U + 8U * wide_fields : 0U), 2);
}

static void put_name_and_extras(struct gn_writer *w, const struct gn_zip_member *m, uint64_t offset,
                                unsigned wide_fields)
{
    gn_writer_bytes(w, m->name, strlen(m->name));
    if (m->is_folder)
        gn_writer_u8(w, '/');
    if (wide_fields) {
        put_little_endian(w, EXTRA_ZIP64, 2);
        put_little_endian(w, UINT64_C(8) * wide_fields, 2);
    }
    for (unsigned i = 0; i < wide_fields; i++)
        put_little_endian(w, i == 0 ? m->size : i == 1 ? gn_zip_framed_size(m) : offset, 8);
    put_little_endian(w, EXTRA_TIME, 2);
    put_little_endian(w, EXTRA_TIME_LEN - 4U, 2);
    gn_writer_u8(w, 1); /* The field holds only the modification time. */
    put_little_endian(w, m->modified, 4);
}

void gn_zip_header(struct gn_writer *w, const struct gn_zip_member *m)
{
    const unsigned wide_fields = is_large(m) ? 2U : 0U;
    gn_writer_bytes(w, "PK\3\4", 4);
    put_shared_fields(w, m, 0, wide_fields);
    put_name_and_extras(w, m, 0, wide_fields);
}

void gn_zip_descriptor(struct gn_writer *w, const struct gn_zip_member *m)
{
    if (m->size == 0)
        return;
    gn_writer_bytes(w, "PK\7\10", 4);
    put_little_endian(w, m->crc, 4);
    put_little_endian(w, gn_zip_framed_size(m), is_large(m) ? 8U : 4U);
    put_little_endian(w, m->size, is_large(m) ? 8U : 4U);
}

void gn_zip_directory_entry(struct gn_writer *w, const struct gn_zip_member *m, uint64_t offset)
{
    const unsigned wide_fields = offset >= UINT32_MAX ? 3U : is_large(m) ? 2U : 0U;
    const uint32_t mode = (m->is_folder ? 040000U : 0100000U) | m->permissions;
    gn_writer_bytes(w, "PK\1\2", 4);
    put_little_endian(w, MADE_ON_UNIX | VERSION_ZIP64, 2);
    put_shared_fields(w, m, m->crc, wide_fields);
    gn_writer_zeros(w, 6); /* The length of the comment, the disk number and the internal attributes. */
    put_little_endian(w, mode << 16U | (m->is_folder ? DOS_FOLDER : 0U), 4);
    put_clamped(w, offset, 4);
    put_name_and_extras(w, m, offset, wide_fields);
}

void gn_zip_end(struct gn_writer *w, uint64_t members, uint64_t directory_offset, uint64_t directory_len)
{
    if (members >= UINT16_MAX || directory_offset >= UINT32_MAX || directory_len >= UINT32_MAX) {
        gn_writer_bytes(w, "PK\6\6", 4);
        put_little_endian(w, 44, 8); /* The length of the rest of this record. */
        put_little_endian(w, MADE_ON_UNIX | VERSION_ZIP64, 2);
        put_little_endian(w, VERSION_ZIP64, 2);
        gn_writer_zeros(w, 8); /* Two disk numbers. */
        put_little_endian(w, members, 8);
        put_little_endian(w, members, 8);
        put_little_endian(w, directory_len, 8);
        put_little_endian(w, directory_offset, 8);
        gn_writer_bytes(w, "PK\6\7\0\0\0\0", 8); /* The locator of the record above. */
        put_little_endian(w, directory_offset + directory_len, 8);
        put_little_endian(w, 1, 4); /* The number of disks. */
    }
    gn_writer_bytes(w, "PK\5\6\0\0\0\0", 8);
    put_clamped(w, members, 2);
    put_clamped(w, members, 2);
    put_clamped(w, directory_len, 4);
    put_clamped(w, directory_offset, 4);
    gn_writer_zeros(w, 2); /* The length of the comment. */
}
