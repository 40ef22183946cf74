/* storage/spaces/space_row.h - encodes the row that stores one entry of a space.
 *
 * Format 4 omits the fields that can be derived from the entry's bytes:
 *
 *   place 16 | version u64 | flags u8 | n u8 | [head u16] | [ends u64] | [group u64 or u8] | [hash 32] |
 *   key n, or its offset u8 | bytes
 *
 * An entry starts with a head, which is the same for many entries of one writer, followed by its version and its
 * expiry time. A compact row refers to a head that is stored separately, and omits the head, the version and an expiry
 * time of 0 from `bytes`. If a grouped entry lists no seen versions, the stored head also holds the entry's author, and
 * only the salt remains of its tail. A reference to a group is reduced to the entry's index if the change number
 * implies the rest. Format 3 is format 4 without groups, and format 2 also lacks compact rows.
 *
 * Format 1 is only read:
 *
 *   change u64 | version u64 | ends u64 | hash 32 | n u8 | key n | bytes
 */
#ifndef GN_STORAGE_SPACES_SPACE_ROW_H
#define GN_STORAGE_SPACES_SPACE_ROW_H

#include "storage/spaces/lmdb_space.h"

/* The most bytes that a row adds to its entry. */
#define GN_SPACE_ROW_EXTRA (GN_SPACE_PLACE + 60U + GN_SPACE_KEY_MAX)
#define GN_SPACE_ROW_MAX (GN_SPACE_ROW_EXTRA + GN_SPACE_BYTES_MAX)
#define GN_SPACE_HEAD 34U                      /* Size of a head, which holds the entry's format, flags and writer. */
#define GN_SPACE_HEAD_MAX (GN_SPACE_HEAD + 8U) /* Size of a head with an author. */
/* An entry of up to this many bytes may have a compact row, and its hash is recomputed on demand instead of being
 * stored. Copying and hashing a longer entry would be too slow for the few bytes that it saves. */
#define GN_SPACE_SMALL_MAX 512U

/* Returns the oldest format of the store whose releases can read the entry `e`. */
uint32_t gn_space_row_format(const struct gn_space_entry *e);
/* Returns the length of the entry's head, or 0 if `e` cannot have a compact row. Copies the head to `out`, and sets
 * `*head` to the number that identifies it. Different heads can have the same number. */
size_t gn_space_row_head(uint8_t out[GN_SPACE_HEAD_MAX], uint16_t *head, const struct gn_space_entry *e);
/* Encodes the entry `e` as a database row, and returns the length of the row. `compact` may be true only if
 * gn_space_row_head returns a head. `out` must hold GN_SPACE_ROW_EXTRA + e->bytes.len bytes. */
size_t gn_space_row_encode(uint8_t *out, const struct gn_space_entry *e, bool compact);

/* Returns the length of the head of `row`, or 0 if the row is not compact. Sets `*head` to the number of the head. */
size_t gn_space_row_head_of(uint16_t *head, struct gn_slice row);
/* Decodes a row in format 2, 3 or 4. For a compact row, `buffer` must start with the row's head, and out->bytes then
 * points into `buffer`. All other slices point into `row`. The caller sets out->change first. Returns GN_E_CORRUPT if
 * the row is invalid. */
GN_MUST_CHECK enum gn_err gn_space_row_decode(struct gn_space_entry *out, uint8_t buffer[GN_SPACE_SMALL_MAX],
                                              struct gn_slice row);
/* Completes a decoded entry, whose hash is not set if e->is_hash_derived is true. */
void gn_space_row_derive_hash(struct gn_space_entry *e);
/* Works like gn_space_row_decode, but needs no head, and leaves out->bytes and out->hash incomplete. */
GN_MUST_CHECK enum gn_err gn_space_row_peek(struct gn_space_entry *out, struct gn_slice row);
/* Decodes a row in format 1. The slices in `*out` point into `row`. Returns GN_E_CORRUPT if the row is invalid. */
GN_MUST_CHECK enum gn_err gn_space_row_decode_format_1(struct gn_space_entry *out, struct gn_slice row);

#endif
