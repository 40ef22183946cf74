/* overlay/files/patch.h - the format of a patch between two versions (docs/protocol/files.md, "Patches").
 *
 * A patch consists of a header, an index and pieces. The index has one record for each changed file. A piece rebuilds
 * one group of that file from the file's older version, which is called the base. A piece is encrypted
 * (node/files/patch_cipher.h), and the functions of this file handle its plain form.
 */
#ifndef GN_OVERLAY_FILES_PATCH_H
#define GN_OVERLAY_FILES_PATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_PATCH_HEADER 41U
#define GN_PATCH_RECORD 48U /* Size of a record without the lengths of its pieces. */
#define GN_PATCH_NONCE 24U
#define GN_PATCH_FILES_MAX 65536U
#define GN_PATCH_INDEX_MAX ((size_t)8 * 1024U * 1024U) /* Maximum size of the header and all records. */
#define GN_PATCH_GROUP ((size_t)4 * 1024U * 1024U)     /* The output of a piece, and the maximum size of a piece. */
#define GN_PATCH_WINDOW (3U * GN_PATCH_GROUP)          /* Maximum number of bytes of the base that a piece uses. */
#define GN_PATCH_LENGTH_MAX (UINT64_C(1) << 44)
#define GN_PATCH_MANIFEST UINT32_MAX /* The `entry` of the record that rebuilds a folder's manifest. */
/* A shorter manifest has no record, because it arrives sooner than the index of a patch. */
#define GN_PATCH_MANIFEST_MIN 16384U

/* Identifies the content of a patch. A length of 0 means that there is no patch. */
struct gn_patch_ref {
    uint64_t length;
    struct gn_id root; /* The Merkle root. */
};

struct gn_patch_record {
    uint32_t entry; /* The new file's index in its manifest, GN_PATCH_MANIFEST, or 0 for a single file. */
    uint32_t groups;
    uint64_t base_length;
    struct gn_id base_key; /* The discovery key of the base. */
    /* The reader sets the remaining fields. */
    const uint8_t *lengths; /* Points into the index. Use gn_patch_piece_length. */
    uint64_t start, end;    /* The offsets in the patch between which the file's pieces are stored. */
};

/* The records of an index have increasing ranks. The manifest is first, so that its pieces arrive with the index. */
static inline uint32_t gn_patch_rank(uint32_t entry)
{
    return entry == GN_PATCH_MANIFEST ? 0 : entry + 1U;
}

/* Returns the number of groups in a file of `length` bytes. */
uint32_t gn_patch_groups(uint64_t length);

/* ---- reading ---- */

/* A position in an index. The struct borrows the index, and may be copied. */
struct gn_patch_index {
    struct gn_slice records; /* The records that have not been read yet. */
    uint64_t offset;         /* The offset of the next record's first piece. */
    uint32_t files;          /* The number of records in the whole index. */
};

/* Reads the header at the start of a patch of `length` bytes, and sets *size to the size of the header and all records.
 * Returns GN_E_MALFORMED, GN_E_VERSION for an unknown format, or GN_E_AUTH if the patch belongs to another version. */
GN_MUST_CHECK enum gn_err gn_patch_header_read(size_t *size, struct gn_slice start, const struct gn_id *version,
                                               uint64_t length);
/* Returns true if `start` is the beginning of a patch of format 1, whose pieces are not encrypted. */
bool gn_patch_is_plain(struct gn_slice start);
/* Validates the header and all records in `bytes`. Returns the errors of gn_patch_header_read. */
GN_MUST_CHECK enum gn_err gn_patch_index_open(struct gn_patch_index *out, struct gn_slice bytes,
                                              const struct gn_id *version, uint64_t length);
/* Reads the next record. Returns false at the end. */
bool gn_patch_index_next(struct gn_patch_index *index, struct gn_patch_record *out);
/* Returns the size of the piece for `group`, or 0 if the patch omits that group. */
size_t gn_patch_piece_length(const struct gn_patch_record *record, uint32_t group);

/* All slices point into the piece. */
struct gn_patch_piece {
    uint64_t base_offset;
    size_t base_len;        /* Number of bytes from `base_offset` on that the piece uses. */
    struct gn_slice uncles; /* The Merkle proof of the group. */
    struct gn_slice frame;  /* A zstd frame, or an empty slice if the group equals the bytes of the base. */
};

/* Splits the decrypted piece for a group of `group_len` bytes whose proof has `uncles` hashes. Returns GN_E_MALFORMED
 * if the piece is truncated, or refers to bytes outside its base. */
GN_MUST_CHECK enum gn_err gn_patch_piece_read(struct gn_patch_piece *out, struct gn_slice bytes, uint64_t base_length,
                                              size_t group_len, size_t uncles);

/* ---- writing ---- */

/* Returns the size of a record with this many pieces. */
size_t gn_patch_record_size(uint32_t groups);
/* `size` is the size of the header and all records. */
void gn_patch_header_write(uint8_t out[GN_PATCH_HEADER], const struct gn_id *version, size_t size);
/* Writes a record that omits all groups. `out` must have gn_patch_record_size zeroed bytes. */
void gn_patch_record_write(uint8_t *out, const struct gn_patch_record *record);
/* Sets the size of a piece in the encoded `record`. */
void gn_patch_record_set_piece(uint8_t *record, uint32_t group, size_t length);
/* Returns the size of the fields that precede the frame of a piece. */
size_t gn_patch_piece_head_size(size_t uncles);
size_t gn_patch_piece_nonce_at(size_t uncles);
/* Writes those fields, except for the nonce. */
void gn_patch_piece_head_write(uint8_t *out, uint64_t base_offset, struct gn_slice uncles);

#endif
