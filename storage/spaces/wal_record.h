/* storage/spaces/wal_record.h - encodes and decodes the records of the write-ahead log of spaces.
 *
 *   record: generation u64 | number u32 | n u32 | operations, n bytes | checksum u64
 *   operation: action u8 | table u8 | k u16 | v u32 | key, k bytes | value, v bytes
 *
 * A record holds one batch. The checksum covers all preceding bytes of the record. The generation changes whenever the
 * log restarts, and the records of a generation are numbered from 0. The upper half of a generation counts from a
 * random start, and the lower half is random. Neither a record of an earlier generation nor a stored value that
 * imitates a record can therefore be taken for a current record.
 *
 * In format 5, the file's first block holds GN_WAL_MAGIC, and each record starts a new block, so that no write touches
 * the block of an acknowledged record. Format 4 has neither the first block nor any padding.
 *
 * The file is a ring. A background checkpoint keeps the generation, and stores the number of the first record that the
 * database lacks. Later records may overwrite the records before that number.
 *
 * The receipt is a record without operations that has the number of the next record. It is written to a separate file
 * after each sync. The loss of the last records thus leaves a gap in the numbers, whereas a record that a power cut has
 * interrupted does not.
 */
#ifndef GN_STORAGE_SPACES_WAL_RECORD_H
#define GN_STORAGE_SPACES_WAL_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_WAL_MAGIC "ghostnet log 5\n"
#define GN_WAL_BLOCK ((size_t)4096)
#define GN_WAL_RECORD_HEAD 16U
#define GN_WAL_RECORD_TAIL 8U
#define GN_WAL_RECEIPT (GN_WAL_RECORD_HEAD + GN_WAL_RECORD_TAIL)
#define GN_WAL_OPERATION_HEAD 8U

/* These numbers are stored on disk. */
enum gn_wal_action {
    GN_WAL_PUT = 1,
    GN_WAL_DELETE = 2,
    /* These two actions change the sums of ranges. The key is space u32, digits u16, and the value is a hash. */
    GN_WAL_ADD_HASH = 3,
    GN_WAL_REMOVE_HASH = 4,
};

struct gn_wal_operation {
    enum gn_wal_action action;
    uint8_t table;
    struct gn_slice key, value;
};

/* Encodes `op` into GN_WAL_OPERATION_HEAD + op->key.len + op->value.len bytes at `out`. */
void gn_wal_record_write_operation(uint8_t *out, const struct gn_wal_operation *op);
/* Decodes the next operation of a record. Returns GN_E_CORRUPT if it is truncated or has an unknown action. */
GN_MUST_CHECK enum gn_err gn_wal_record_read_operation(struct gn_wal_operation *out, struct gn_reader *r);

/* Fills in the head and the tail of a record of `len` bytes, whose operations are already in place. */
void gn_wal_record_finish(uint8_t *record, size_t len, uint64_t generation, uint32_t number);
/* Consumes one record of `r`, which must hold only records that are known to be intact, and returns its operations. */
struct gn_slice gn_wal_record_take(struct gn_reader *r);
uint32_t gn_wal_record_number(struct gn_reader r); /* Returns the number of the next record of such a reader. */

/* Identifies the first record that the database lacks. */
struct gn_wal_position {
    uint64_t generation;
    uint32_t number;
};

struct gn_wal_scan {
    size_t len;     /* The total length of the intact records. */
    size_t last_at; /* The position of the last intact record in the file, or 0 if the receipt covers it. */
    bool has_magic;
    bool has_torn_end; /* The last record is incomplete or damaged, which a power cut can cause. */
    bool has_gap;      /* A record is missing before an intact one, or a later generation has overwritten the file. */
};
/* Copies the intact records from `first` on to `out`, in order and without padding. `out` must hold file.len bytes. An
 * empty or damaged `receipt` is ignored. */
struct gn_wal_scan gn_wal_record_scan(uint8_t *out, struct gn_slice file, struct gn_slice receipt,
                                      struct gn_wal_position first);
/* Decodes the value of the database's row "log", which is generation u64 | format u32 | [number u32]. */
struct gn_wal_position gn_wal_record_position(struct gn_slice row);
/* Returns the generation that follows `generation`, which is 0 if there has been none. */
uint64_t gn_wal_record_next_generation(uint64_t generation, uint64_t random);
size_t gn_wal_record_padded(size_t len); /* Rounds `len` up to whole blocks. */

#endif
