/* storage/spaces/space_row.h - encodes the row that stores one entry of a space.
 *
 * Format 2 omits the fields that can be derived from the entry's bytes:
 *
 *   place 16 | version u64 | flags u8 | n u8 | [ends u64] | [hash 32] | key n, or its offset in the bytes u8 | bytes
 *
 * Format 1 is only read:
 *
 *   change u64 | version u64 | ends u64 | hash 32 | n u8 | key n | bytes
 */
#ifndef GN_STORAGE_SPACES_SPACE_ROW_H
#define GN_STORAGE_SPACES_SPACE_ROW_H

#include "storage/spaces/lmdb_space.h"

#define GN_SPACE_ROW_MAX (GN_SPACE_PLACE + 50U + GN_SPACE_KEY_MAX + GN_SPACE_BYTES_MAX)

/* Encodes the entry `e` as a database row in the current format (2), and returns the length of the row. */
size_t gn_space_row_encode(uint8_t out[GN_SPACE_ROW_MAX], const struct gn_space_entry *e);
/* These two functions decode a database row in format 2 and format 1, respectively. The slices in `*out` point into
 * `row`. Both functions return GN_E_CORRUPT if the row is invalid. */
GN_MUST_CHECK enum gn_err gn_space_row_decode(struct gn_space_entry *out, struct gn_slice row);
GN_MUST_CHECK enum gn_err gn_space_row_decode_format_1(struct gn_space_entry *out, struct gn_slice row);

#endif
