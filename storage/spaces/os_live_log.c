/* storage/spaces/os_live_log.c - finds the first record that the database lacks, and follows the ring from there. */
#include "storage/spaces/os_live_log.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "base/hash.h"
#include "base/os_io.h"
#include "storage/store/lmdb_check.h"
#include "storage/store/lmdb_format.h"

/* A log counts as truncated unless its size is a multiple of its growth step, as this number is. */
#define SIZE_UNIT (UINT64_C(1) << 20U)

struct live_log {
    const struct gn_alloc *alloc;
    int fd;
    uint64_t size;
    struct gn_wal_position next;
    enum gn_err row_err;
    struct gn_buffer record;
};

static bool find_log_row(void *data, struct gn_slice key, struct gn_slice value)
{
    struct live_log *log = data;
    struct gn_slice row;
    if (!gn_slice_eq(key, gn_slice_str("log")))
        return key.data[0] <= 'l';
    log->row_err = gn_lmdb_format_unwrap(&row, key, value) || row.len < sizeof(uint64_t) ? GN_E_CORRUPT : GN_OK;
    if (!log->row_err)
        log->next = gn_wal_record_position(row);
    return false;
}

enum gn_err gn_live_log_position(const struct gn_alloc *alloc, struct gn_wal_position *out, int fd)
{
    struct live_log log = {.row_err = GN_E_NOT_FOUND};
    const struct gn_lmdb_visitor visitor = {.only_table = "system", .on_row = find_log_row, .data = &log};
    const enum gn_err err = gn_lmdb_check_visit(alloc, fd, &visitor);
    *out = log.next;
    return err && err != GN_E_CANCELLED ? err : log.row_err;
}

/* Sets `*out` to the next record if that record is complete and starts at the offset `at`. */
static enum gn_err read_next_record(struct live_log *log, struct gn_slice *out, uint64_t at)
{
    uint8_t head[GN_WAL_RECORD_HEAD];
    struct gn_reader r;
    size_t got = 0;
    enum gn_err err = gn_os_io_read_at(log->fd, head, sizeof head, &got, at);
    gn_reader_init(&r, gn_slice_of(head, got));
    if (err || gn_reader_u64(&r) != log->next.generation || gn_reader_u32(&r) != log->next.number)
        return err;
    const uint64_t covered = (uint64_t)gn_reader_u32(&r) + GN_WAL_RECORD_HEAD, len = covered + GN_WAL_RECORD_TAIL;
    if (len > log->size - at)
        return GN_OK;
    uint8_t *record = gn_buffer_room(&log->record, log->alloc, (size_t)len);
    err = record ? gn_os_io_read_at(log->fd, record, (size_t)len, &got, at) : GN_E_NO_MEMORY;
    if (!err && got == len && gn_load_u64(record + covered) == gn_hash_table(record, (size_t)covered)) {
        *out = gn_slice_of(record, got);
        log->next.number++;
    }
    return err;
}

enum gn_err gn_live_log_read(const struct gn_alloc *alloc, uint64_t *size, int fd, struct gn_wal_position first,
                             gn_live_log_fn fn, void *data)
{
    struct live_log log = {.alloc = alloc, .fd = fd, .next = first};
    char magic[sizeof GN_WAL_MAGIC] = "";
    struct stat st;
    size_t got = 0;
    if (fstat(fd, &st) != 0 || gn_os_io_read_at(fd, magic, sizeof magic, &got, 0))
        return gn_err_from_errno(errno);
    if (memcmp(magic, GN_WAL_MAGIC, sizeof magic) != 0)
        return GN_E_CORRUPT;
    log.size = (uint64_t)st.st_size;
    *size = (log.size + SIZE_UNIT - 1U) / SIZE_UNIT * SIZE_UNIT;
    enum gn_err err = fn(data, 0, gn_slice_of(magic, sizeof magic));
    for (unsigned round = 0; round < 2; round++) /* The records can wrap around once. */
        for (uint64_t at = GN_WAL_BLOCK; !err && at < log.size;) {
            struct gn_slice record = {0};
            err = read_next_record(&log, &record, at);
            if (record.len > 0)
                err = fn(data, at, record);
            at += record.len > 0 ? gn_wal_record_padded(record.len) : GN_WAL_BLOCK;
        }
    gn_buffer_fini(&log.record, alloc);
    return err;
}
