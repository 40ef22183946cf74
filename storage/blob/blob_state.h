/* storage/blob/blob_state.h - the format of a download's state file, which records the leaves that have been
 * received.
 *
 * The file starts with a header of GN_BLOB_STATE_HEADER bytes, followed by pages of 4,096 bytes. A page holds 4,088
 * bytes of bitmap and a checksum. Leaf 0 is the lowest bit of the first byte.
 *
 * Pages are rewritten in place. If a crash tears a page, its checksum fails, and its leaves are verified again from
 * the local data instead of being downloaded again. Older releases ignore the header fields after the target path,
 * and write zeros there.
 */
#ifndef GN_STORAGE_BLOB_BLOB_STATE_H
#define GN_STORAGE_BLOB_BLOB_STATE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/merkle.h"

#define GN_BLOB_STATE_HEADER 8192U
#define GN_BLOB_STATE_PAGE 4096U
#define GN_BLOB_STATE_PAGE_BITS 4088U /* Number of bitmap bytes in one page of the state file. */
/* Number of Merkle tree leaves that one bitmap page covers, which is 511 MiB of the file. */
#define GN_BLOB_STATE_PAGE_LEAVES ((uint64_t)GN_BLOB_STATE_PAGE_BITS * 8U)

struct gn_blob_state {
    struct gn_id id;
    struct gn_merkle_hash root;
    uint64_t length;
    uint32_t flags; /* Bits of enum gn_blob_flag for the entry of the finished file. */
    gn_wall_s started_at;
    char target[GN_BLOB_PATH_MAX + 1U]; /* Absolute path of the finished file. */
    /* Length of the prefix of `target` that names the download's root folder. Symbolic links after that prefix must
     * not lead out of the folder. 0 means no restriction. */
    uint16_t root_len;
    /* Inode of the root folder, or of the file's parent folder if `root_len` is 0. It is 0 if unknown. */
    uint64_t folder_ino;
    /* True if a file that already exists at `target` may not have reached the disk, and must be written again. This
     * field is not saved. */
    bool again;
};

/* Encodes the header of a state file. Returns GN_E_INVALID if the target path is empty, relative or too long. */
GN_MUST_CHECK enum gn_err gn_blob_state_encode(uint8_t out[GN_BLOB_STATE_HEADER], const struct gn_blob_state *s);
/* Decodes the header of a state file. Returns GN_E_VERSION if the format is unknown, or GN_E_CORRUPT if the header
 * is invalid. */
GN_MUST_CHECK enum gn_err gn_blob_state_decode(struct gn_blob_state *out, struct gn_slice bytes);
/* Returns the number of bitmap pages for a file of `length` bytes. */
uint64_t gn_blob_state_pages(uint64_t length);
/* Computes the checksum of bitmap page number `index`, and stores it at the end of `page`. */
void gn_blob_state_seal(uint8_t page[GN_BLOB_STATE_PAGE], const struct gn_id *id, uint64_t index);
/* Returns true if the page's checksum is correct and no bit is set beyond the file's last leaf. */
bool gn_blob_state_page_ok(const uint8_t page[GN_BLOB_STATE_PAGE], const struct gn_blob_state *s, uint64_t index);

#endif
