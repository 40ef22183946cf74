/* tests/fuzz/fuzz_space_log.c - decodes any bytes as the write-ahead log of spaces, and as the operations of a record.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "storage/spaces/lmdb_audit.h"
#include "storage/spaces/os_live_log.h"
#include "storage/spaces/wal_record.h"
#include "tests/support/fuzz.h"

#define FRAME (GN_WAL_RECORD_HEAD + GN_WAL_RECORD_TAIL)

/* Each valid operation must encode to the bytes from which it was decoded. */
static void check_operations(struct gn_slice operations)
{
    struct gn_reader r;
    struct gn_wal_operation op;
    uint8_t *again = malloc(operations.len + 1U);
    size_t len = 0;
    GN_CHECK(again);
    gn_reader_init(&r, operations);
    while (gn_reader_left(&r) > 0 && gn_wal_record_read_operation(&op, &r) == GN_OK) {
        GN_CHECK(gn_lmdb_audit_row(op.table % GN_SPACE_TABLES, op.key, op.value).data.len <= op.value.len);
        gn_wal_record_write_operation(again + len, &op);
        len += GN_WAL_OPERATION_HEAD + op.key.len + op.value.len;
    }
    GN_CHECK(len == 0 || memcmp(again, operations.data, len) == 0);
    free(again);
}

static enum gn_err count_record_bytes(void *len, uint64_t offset, struct gn_slice bytes)
{
    *(size_t *)len += offset > 0 ? bytes.len : 0;
    return GN_OK;
}

/* Returns the length of the records that a backup copies. */
static size_t read_as_backup(struct gn_slice file, uint64_t generation, uint32_t first)
{
    uint64_t size = 0;
    size_t len = 0;
    FILE *copy = tmpfile();
    GN_CHECK(copy && fwrite(file.data, 1, file.len, copy) == file.len && fflush(copy) == 0);
    const enum gn_err err = gn_live_log_read(gn_alloc_default(), &size, fileno(copy),
                                             (struct gn_wal_position){generation, first}, count_record_bytes, &len);
    GN_CHECK(err ? len == 0 : size >= file.len);
    (void)fclose(copy);
    return len;
}

static struct gn_wal_scan check_file(struct gn_slice file, struct gn_slice receipt, uint64_t generation, uint32_t first)
{
    struct gn_reader r;
    uint8_t *copy = malloc(file.len);
    GN_CHECK(copy);
    const struct gn_wal_scan scan =
        gn_wal_record_scan(copy, file, receipt, (struct gn_wal_position){generation, first});
    GN_CHECK(scan.len <= file.len);
    gn_reader_init(&r, gn_slice_of(copy, scan.len));
    while (gn_reader_left(&r) > 0)
        check_operations(gn_wal_record_take(&r));
    free(copy);
    return scan;
}

/* A fuzzer cannot guess a checksum, so the input is also wrapped in two valid records, of which one is then damaged. */
static void check_damage(const uint8_t *data, size_t size, bool has_blocks)
{
    const size_t record = size + FRAME, at = gn_load_u16(data) % (2U * record);
    const size_t first = has_blocks ? GN_WAL_BLOCK : 0, step = has_blocks ? gn_wal_record_padded(record) : record;
    const uint64_t generation = gn_load_u64(data) ^ UINT64_C(0x9e3779b97f4a7c15);
    const uint32_t base = has_blocks ? data[4] : 0, wraps = base & 1U; /* A ring may have the later record first. */
    uint8_t *file = calloc(1, first + 2U * step);
    GN_CHECK(file);
    memcpy(file, GN_WAL_MAGIC, has_blocks ? sizeof GN_WAL_MAGIC : 0);
    for (uint32_t number = 0; number < 2; number++) {
        memcpy(file + first + number * step + GN_WAL_RECORD_HEAD, data, size);
        gn_wal_record_finish(file + first + number * step, record, generation, base + (number ^ wraps));
    }
    const struct gn_slice whole = gn_slice_of(file, first + 2U * step);
    struct gn_wal_scan scan = check_file(whole, gn_slice_of(NULL, 0), generation, base);
    GN_CHECK(!scan.has_gap && scan.len == 2U * record);
    GN_CHECK(!has_blocks || read_as_backup(whole, generation, base) == scan.len);
    file[first + at / record * step + at % record] ^= data[2] | 1U;
    scan = check_file(whole, gn_slice_of(NULL, 0), generation, base);
    GN_CHECK(scan.has_gap == (at / record == wraps) && scan.len == record);
    GN_CHECK(!has_blocks || read_as_backup(whole, generation, base) == (scan.has_gap ? 0 : record));
    uint8_t receipt[GN_WAL_RECEIPT];
    gn_wal_record_finish(receipt, sizeof receipt, generation, base + 2U);
    GN_CHECK(!has_blocks || check_file(whole, gn_slice_of(receipt, sizeof receipt), generation, base).has_gap);
    free(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 8U)
        return 0;
    check_file(gn_slice_of(data, size), gn_slice_of(data, size), gn_load_u64(data), data[0] & 1U);
    check_damage(data, size, data[3] & 1U);
    return 0;
}
