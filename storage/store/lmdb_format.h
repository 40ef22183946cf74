/* storage/store/lmdb_format.h - encodes the values in the LMDB stores, each with a checksum that covers the value
 * and its key. */
#ifndef GN_STORAGE_STORE_LMDB_FORMAT_H
#define GN_STORAGE_STORE_LMDB_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "storage/store/store.h"

/* Size of the header before an encoded record: checksum, expires_at, stored_at, seq and group (u64 each), flags u32. */
#define GN_LMDB_FORMAT_HEADER 44U
/* Size of the checksum that precedes a named value or a file entry. */
#define GN_LMDB_FORMAT_SUM 8U
/* Size of a key in the expiry index, which is expires_at (u64) followed by the record's key. */
#define GN_LMDB_FORMAT_DUE (8U + GN_STORE_KEY_BYTES)
#define GN_LMDB_FORMAT_TOTALS (8U * 8U + GN_LMDB_FORMAT_SUM)

/* Encodes `record` into GN_LMDB_FORMAT_HEADER + record->data.len bytes at `out`. `key` is the record's encoded key. */
void gn_lmdb_format_record_write(uint8_t *out, struct gn_slice key, const struct gn_store_record *record);
/* Decodes a stored record. out->data points into `value`. Returns GN_E_CORRUPT if a length or the kind is invalid,
 * or if `verify` is true and the checksum is wrong. */
GN_MUST_CHECK enum gn_err gn_lmdb_format_record_read(struct gn_store_record *out, struct gn_slice key,
                                                     struct gn_slice value, bool verify);
void gn_lmdb_format_due(uint8_t out[GN_LMDB_FORMAT_DUE], gn_wall_s expires_at, const uint8_t key[GN_STORE_KEY_BYTES]);
/* Writes a checksum followed by `data` to `out`, which needs GN_LMDB_FORMAT_SUM + data.len bytes. */
void gn_lmdb_format_wrap(uint8_t *out, struct gn_slice key, struct gn_slice data);
/* Verifies the checksum of `value`, and points `*out` at the data that follows it. Returns GN_E_CORRUPT on a
 * mismatch. */
GN_MUST_CHECK enum gn_err gn_lmdb_format_unwrap(struct gn_slice *out, struct gn_slice key, struct gn_slice value);
/* These two functions encode and decode the store's counts of records and bytes. Decoding returns GN_E_CORRUPT if
 * the value is damaged. */
void gn_lmdb_format_totals_write(uint8_t out[GN_LMDB_FORMAT_TOTALS], const struct gn_store_stats *totals);
GN_MUST_CHECK enum gn_err gn_lmdb_format_totals_read(struct gn_store_stats *out, struct gn_slice value);

#endif
