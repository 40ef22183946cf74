/* storage/spaces/wal_record.c - the layout and the checksums of the write-ahead log's records. */
#include "storage/spaces/wal_record.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"

#define NUMBER_AT 8U
#define LENGTH_AT 12U
#define LATER_EPOCHS 4096U /* A copy of the log is recognized as too new for this many checkpoints. */
#define FRAME_BYTES (GN_WAL_RECORD_HEAD + GN_WAL_RECORD_TAIL)

void gn_wal_record_write_operation(uint8_t *out, const struct gn_wal_operation *op)
{
    GN_CHECK(op->key.len > 0 && op->key.len <= UINT16_MAX);
    out[0] = (uint8_t)op->action;
    out[1] = op->table;
    gn_store_u16(out + 2, (uint16_t)op->key.len);
    gn_store_u32(out + 4, (uint32_t)op->value.len);
    memcpy(out + GN_WAL_OPERATION_HEAD, op->key.data, op->key.len);
    if (op->value.len > 0)
        memcpy(out + GN_WAL_OPERATION_HEAD + op->key.len, op->value.data, op->value.len);
}

enum gn_err gn_wal_record_read_operation(struct gn_wal_operation *out, struct gn_reader *r)
{
    const uint8_t action = gn_reader_u8(r);
    out->table = gn_reader_u8(r);
    const size_t key_len = gn_reader_u16(r);
    const size_t value_len = gn_reader_u32(r);
    out->key = gn_reader_take(r, key_len);
    out->value = gn_reader_take(r, value_len);
    if (r->failed || key_len == 0 || action < GN_WAL_PUT || action > GN_WAL_REMOVE_HASH)
        return GN_E_CORRUPT;
    out->action = (enum gn_wal_action)action;
    return GN_OK;
}

void gn_wal_record_finish(uint8_t *record, size_t len, uint64_t generation, uint32_t number)
{
    GN_CHECK(len >= FRAME_BYTES);
    gn_store_u64(record, generation);
    gn_store_u32(record + NUMBER_AT, number);
    gn_store_u32(record + LENGTH_AT, (uint32_t)(len - FRAME_BYTES));
    gn_store_u64(record + len - GN_WAL_RECORD_TAIL, gn_hash_table(record, len - GN_WAL_RECORD_TAIL));
}

struct gn_slice gn_wal_record_take(struct gn_reader *r)
{
    (void)gn_reader_take(r, LENGTH_AT);
    const struct gn_slice operations = gn_reader_take(r, gn_reader_u32(r));
    (void)gn_reader_take(r, GN_WAL_RECORD_TAIL);
    GN_CHECK(!r->failed);
    return operations;
}

uint32_t gn_wal_record_number(struct gn_reader r)
{
    (void)gn_reader_take(&r, NUMBER_AT);
    return gn_reader_u32(&r);
}

struct gn_wal_position gn_wal_record_position(struct gn_slice row)
{
    GN_CHECK(row.len >= 8U);
    return (struct gn_wal_position){gn_load_u64(row.data), row.len >= 16U ? gn_load_u32(row.data + 12) : 0};
}

/* Returns the length of the record at the offset `at`, or 0 if no intact record of `generation` starts there. */
static size_t intact_record_len(struct gn_slice file, size_t at, uint64_t generation)
{
    if (file.len - at < FRAME_BYTES || gn_load_u64(file.data + at) != generation)
        return 0;
    const uint8_t *record = file.data + at;
    const size_t operations_len = gn_load_u32(record + LENGTH_AT);
    if (operations_len > file.len - at - FRAME_BYTES)
        return 0;
    const size_t covered = GN_WAL_RECORD_HEAD + operations_len;
    return gn_load_u64(record + covered) == gn_hash_table(record, covered) ? covered + GN_WAL_RECORD_TAIL : 0;
}

uint64_t gn_wal_record_next_generation(uint64_t generation, uint64_t random)
{
    return generation == 0 ? random : ((generation >> 32U) + 1U) << 32U | (uint32_t)random;
}

size_t gn_wal_record_padded(size_t len)
{
    return (len + GN_WAL_BLOCK - 1U) / GN_WAL_BLOCK * GN_WAL_BLOCK;
}

/* A program that copies the files of a running node one after another can produce such a log. */
static bool has_later_generation(struct gn_slice file, uint64_t generation)
{
    if (file.len < GN_WAL_BLOCK + FRAME_BYTES)
        return false;
    const uint64_t found = gn_load_u64(file.data + GN_WAL_BLOCK);
    return (uint32_t)((found >> 32U) - (generation >> 32U) - 1U) < LATER_EPOCHS &&
           intact_record_len(file, GN_WAL_BLOCK, found) > 0;
}

/* Returns the offset of the oldest intact batch from `first` on, or 0 if there is none. */
static size_t find_oldest_record(struct gn_slice file, struct gn_wal_position first)
{
    uint32_t oldest = UINT32_MAX;
    size_t found = 0;
    for (size_t at = GN_WAL_BLOCK; at + FRAME_BYTES <= file.len; at += GN_WAL_BLOCK) {
        const uint32_t number = gn_load_u32(file.data + at + NUMBER_AT);
        if (number >= first.number && number < oldest && intact_record_len(file, at, first.generation) > FRAME_BYTES) {
            oldest = number;
            found = at;
        }
    }
    return found;
}

static bool is_torn_record(struct gn_slice file, size_t at, const struct gn_wal_position *next)
{
    const uint64_t wrong_bits = gn_load_u64(file.data + at) ^ next->generation;
    if ((wrong_bits & (wrong_bits - 1U)) != 0) /* One damaged bit may be in the generation. */
        return false;
    /* Shrinking the file can truncate a record that the database already has. */
    return file.len - at < FRAME_BYTES || gn_load_u32(file.data + at + NUMBER_AT) >= next->number ||
           gn_load_u32(file.data + at + LENGTH_AT) <= file.len - at - FRAME_BYTES;
}

/* Adds the records between the offset `at` and the end of `file` to `out`, and advances `next` past them. */
static void collect_records(struct gn_wal_scan *scan, uint8_t *out, struct gn_wal_position *next, struct gn_slice file,
                            size_t at)
{
    for (; at + sizeof next->generation <= file.len; at = scan->has_magic ? gn_wal_record_padded(at) : at) {
        const size_t len = intact_record_len(file, at, next->generation);
        if (len == 0) {
            scan->has_torn_end |= is_torn_record(file, at++, next);
            continue;
        }
        const uint32_t number = gn_load_u32(file.data + at + NUMBER_AT);
        if (number >= next->number) {
            scan->has_gap |= number != next->number;
            scan->has_torn_end = false;
            scan->last_at = at;
            memcpy(out + scan->len, file.data + at, len);
            scan->len += len;
            next->number = number + 1U;
        }
        at += len;
    }
}

struct gn_wal_scan gn_wal_record_scan(uint8_t *out, struct gn_slice file, struct gn_slice receipt,
                                      struct gn_wal_position first)
{
    struct gn_wal_scan scan = {.has_magic = file.len >= sizeof GN_WAL_MAGIC &&
                                            memcmp(file.data, GN_WAL_MAGIC, sizeof GN_WAL_MAGIC) == 0,
                               .has_gap = has_later_generation(file, first.generation)};
    /* A log of format 4 is not a ring. A later log may have lost its first block. */
    const size_t oldest = scan.has_magic || first.number > 0 ? find_oldest_record(file, first) : 0;
    collect_records(&scan, out, &first, file, oldest);
    collect_records(&scan, out, &first, gn_slice_of(file.data, oldest), 0);
    if (scan.has_magic && intact_record_len(receipt, 0, first.generation) > 0 &&
        gn_load_u32(receipt.data + NUMBER_AT) >= first.number) {
        scan.has_gap |= gn_load_u32(receipt.data + NUMBER_AT) > first.number;
        scan.last_at = 0;
    }
    return scan;
}
