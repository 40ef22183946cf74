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

void gn_wal_record_finish(uint8_t *record, size_t len, uint64_t epoch, uint32_t number)
{
    GN_CHECK(len >= FRAME_BYTES);
    gn_store_u64(record, epoch);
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

/* Returns the length of the record at the offset `at`, or 0 if no intact record of `epoch` starts there. */
static size_t intact_record_len(struct gn_slice file, size_t at, uint64_t epoch)
{
    if (file.len - at < FRAME_BYTES || gn_load_u64(file.data + at) != epoch)
        return 0;
    const uint8_t *record = file.data + at;
    const size_t operations_len = gn_load_u32(record + LENGTH_AT);
    if (operations_len > file.len - at - FRAME_BYTES)
        return 0;
    const size_t covered = GN_WAL_RECORD_HEAD + operations_len;
    return gn_load_u64(record + covered) == gn_hash_table(record, covered) ? covered + GN_WAL_RECORD_TAIL : 0;
}

uint64_t gn_wal_record_next_epoch(uint64_t epoch, uint64_t random)
{
    return epoch == 0 ? random : ((epoch >> 32U) + 1U) << 32U | (uint32_t)random;
}

size_t gn_wal_record_padded(size_t len)
{
    return (len + GN_WAL_BLOCK - 1U) / GN_WAL_BLOCK * GN_WAL_BLOCK;
}

/* A program that copies the files of a running node one after another can produce such a log. */
static bool has_later_epoch(struct gn_slice file, uint64_t epoch)
{
    if (file.len < GN_WAL_BLOCK + FRAME_BYTES)
        return false;
    const uint64_t found = gn_load_u64(file.data + GN_WAL_BLOCK);
    return (uint32_t)((found >> 32U) - (epoch >> 32U) - 1U) < LATER_EPOCHS &&
           intact_record_len(file, GN_WAL_BLOCK, found) > 0;
}

struct gn_wal_scan gn_wal_record_scan(uint8_t *file, size_t file_len, uint64_t epoch)
{
    const struct gn_slice all = gn_slice_of(file, file_len);
    struct gn_wal_scan scan = {.has_magic = file_len >= sizeof GN_WAL_MAGIC &&
                                            memcmp(file, GN_WAL_MAGIC, sizeof GN_WAL_MAGIC) == 0,
                               .has_gap = has_later_epoch(all, epoch)};
    uint32_t number = 0;
    for (size_t at = 0; at + sizeof epoch <= file_len; at = scan.has_magic ? gn_wal_record_padded(at) : at) {
        const size_t len = intact_record_len(all, at, epoch);
        if (len == 0) {
            const uint64_t wrong_bits = gn_load_u64(file + at++) ^ epoch;
            scan.has_torn_end |= (wrong_bits & (wrong_bits - 1U)) == 0; /* The damaged bit may be in the epoch. */
            continue;
        }
        scan.has_gap |= gn_load_u32(file + at + NUMBER_AT) != number++;
        scan.has_torn_end = false;
        scan.last_at = len > FRAME_BYTES ? at : 0;
        memmove(file + scan.len, file + at, len);
        scan.len += len;
        at += len;
    }
    return scan;
}
