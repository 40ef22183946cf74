/* overlay/files/wire.h - the requests, reply headers and proofs of the file protocol (docs/protocol/files.md,
 * "File requests").
 *
 * A downloader opens a QUIC stream and sends requests without waiting. The replies arrive in the same order. Numbers
 * are big-endian.
 *
 *   request  version 1 u8 | op u8 | flags u8 | 0 u8 | content id 32 | first leaf u32 | count u32            44 bytes
 *   blind    version 2 u8 | op u8 | flags u8 | 0 u8 | discovery key 32 | first u32 | count u32 | proof 16   60 bytes
 *   reply    version 1 u8 | op u8 | status u8 | flags u8 | length of the body u32                            8 bytes
 *
 * A provider serves only blind requests, which extend the layout of version 1.
 *
 * The body of a reply depends on its operation and status. Other replies have no body.
 *
 *   INFO OK    length u64 | root 32 | availability bitmap, which is omitted with the flag ALL
 *   RANGE OK   with the flag HAS_PROOF: uncles u8 | leaves u16 | uncles * 32 | leaves * 32; then the data
 *   SUMS OK    a rolling checksum u64 for each requested leaf. The request must be blind.
 *   ELSEWHERE  the contact of another downloader, as ID@HOST:PORT
 *
 * The bitmap has one bit for each group of 256 leaves, or for each block with the flag BY_MEMBER_BLOCK. It starts
 * with the highest bit of the first byte. A range never crosses a group boundary. Its proof consists of the group's
 * uncle hashes, lowest first, and the hashes of all leaves in the group.
 *
 * A RANGE request far beyond the end of a manifest asks for the folder's progress map, which has two bits for each
 * entry. A provider that is not downloading the folder replies BAD_RANGE.
 */
#ifndef GN_OVERLAY_FILES_WIRE_H
#define GN_OVERLAY_FILES_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "base/collect.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "overlay/files/discovery.h"

#define GN_FILE_WIRE_VERSION 1U
#define GN_FILE_WIRE_REQUEST 44U
#define GN_FILE_WIRE_BLIND_VERSION 2U
#define GN_FILE_WIRE_BLIND (GN_FILE_WIRE_REQUEST + GN_DISCOVERY_PROOF)
#define GN_FILE_WIRE_REPLY 8U
#define GN_FILE_WIRE_INFO 40U /* Size of an INFO reply's body without the availability bitmap. */
#define GN_FILE_WIRE_PROOF 3U /* Size in bytes of the header of a Merkle proof, which precedes the hashes. */
#define GN_FILE_WIRE_SUM 8U   /* Size in bytes of the rolling checksum of a leaf. */
#define GN_FILE_WIRE_GROUP 256U
#define GN_FILE_WIRE_LEAF 16384U
#define GN_FILE_WIRE_UNCLES_MAX 30U
#define GN_FILE_WIRE_LEAVES_MAX (UINT32_C(1) << 30)
#define GN_FILE_WIRE_BITS_MAX (512U * 1024U) /* Size of the availability bitmap of a 16 TiB file. */
#define GN_FILE_WIRE_PROOF_MAX (GN_FILE_WIRE_PROOF + 32U * (GN_FILE_WIRE_UNCLES_MAX + GN_FILE_WIRE_GROUP))
#define GN_FILE_WIRE_PROMISE GN_MINUTES(10)
/* Maximum number of unanswered blind requests (requests that hide the content id) on one stream. */
#define GN_FILE_WIRE_BLIND_PENDING_MAX 1024U
/* Minimum number of Merkle tree leaves in a block, the unit in which downloaders exchange a file. */
#define GN_FILE_WIRE_BLOCK_MIN 16U
#define GN_FILE_WIRE_CONTACT_MAX 128U /* Maximum size of the body of an ELSEWHERE reply. */

#define GN_FILE_WIRE_PAGE_ENTRIES 64U /* Number of entries in one page of a progress map. */
#define GN_FILE_WIRE_PAGE 16U         /* Size of a page in bytes. */
/* The first page after the entries of the longest manifest. A request for it asks whether the copy is whole. */
#define GN_FILE_WIRE_PAGE_WHOLE 15625U

/* The state of an entry in a progress map. */
enum gn_file_wire_progress { GN_FILE_WIRE_STARTED = 1U, GN_FILE_WIRE_COMPLETE = 2U };

enum gn_file_wire_op { GN_FILE_WIRE_OP_INFO = 1, GN_FILE_WIRE_OP_RANGE = 2, GN_FILE_WIRE_OP_SUMS = 3 };
enum gn_file_wire_request_flag {
    GN_FILE_WIRE_WANT_PROOF = 1U,
    GN_FILE_WIRE_WANT_PROMISE = 2U,
    /* The following flags exist only in blind requests, which hide the content id. */
    /* In an INFO request, asks for a bitmap with one bit per block. In a RANGE request, indicates that the sender
     * will serve this block to other peers. */
    GN_FILE_WIRE_IN_BLOCKS = 4U,
    GN_FILE_WIRE_MAY_REFER = 8U, /* Allows the provider to answer a RANGE request with ELSEWHERE. */
};
enum gn_file_wire_reply_flag {
    GN_FILE_WIRE_ALL = 1U,
    GN_FILE_WIRE_HAS_PROOF = 2U,
    GN_FILE_WIRE_PROMISED = 4U,
    GN_FILE_WIRE_BY_BLOCK = 8U,
    /* Replaces BY_BLOCK, which only earlier releases send. */
    GN_FILE_WIRE_BY_MEMBER_BLOCK = 16U,
};

enum gn_file_wire_status {
    GN_FILE_WIRE_OK = 0,
    GN_FILE_WIRE_NOT_FOUND = 1, /* The provider does not serve this content. */
    GN_FILE_WIRE_NOT_HERE = 2,  /* The provider is downloading the content, and does not have this range yet. */
    GN_FILE_WIRE_BUSY = 3,      /* The downloader should repeat the request later. */
    GN_FILE_WIRE_CHANGED = 4,   /* The file was modified, and is no longer served. */
    GN_FILE_WIRE_FAILED = 5,    /* The provider could not read the file. */
    GN_FILE_WIRE_BAD_RANGE = 6, /* The range lies beyond the end of the file. */
    /* The provider has sent this block to another downloader. The reply's body holds that downloader's id and
     * address. */
    GN_FILE_WIRE_ELSEWHERE = 7,
};
#define GN_FILE_WIRE_STATUS_LAST GN_FILE_WIRE_ELSEWHERE

struct gn_file_wire_request {
    uint8_t op;    /* An enum gn_file_wire_op value. */
    uint8_t flags; /* A combination of enum gn_file_wire_request_flag values. */
    struct gn_id content;
    /* Index of the first requested Merkle tree leaf, and the number of leaves. Both fields are 0 in an INFO request. */
    uint32_t first, count;
};
struct gn_file_wire_reply {
    uint8_t op;
    uint8_t status; /* An enum gn_file_wire_status value. */
    uint8_t flags;  /* A combination of enum gn_file_wire_reply_flag values. */
    uint32_t len;   /* Length of the reply's body in bytes. */
};
struct gn_file_wire_info {
    uint64_t length;
    uint8_t root[32];
    bool all;            /* The provider has the complete file. */
    bool promised;       /* The provider promises to keep the file for at least the time GN_FILE_WIRE_PROMISE. */
    uint32_t bit_leaves; /* Number of leaves that each bit of `bits` represents. */
    /* The availability bitmap, which is empty if `all` is set. It points into the reply's body. */
    struct gn_slice bits;
};

void gn_file_wire_request_write(uint8_t out[GN_FILE_WIRE_REQUEST], const struct gn_file_wire_request *r);
/* Decodes a request. Returns GN_E_VERSION for an unknown version. Returns GN_E_MALFORMED for an unknown operation or
 * flag, or for an invalid range. An INFO request must have no range. Any other range must be non-empty, stay within
 * one group of 256 leaves, and lie within the first 2^30 leaves. */
GN_MUST_CHECK enum gn_err gn_file_wire_request_read(struct gn_file_wire_request *out,
                                                    const uint8_t in[GN_FILE_WIRE_REQUEST]);
/* Writes `r` as a blind request, which does not reveal r->content (overlay/files/discovery.h). */
void gn_file_wire_blind_write(uint8_t out[GN_FILE_WIRE_BLIND], const struct gn_file_wire_request *r,
                              const struct gn_id *downloader, const struct gn_id *provider);
/* Decodes a blind request, which hides the content id. out->content receives the discovery key, and the proof starts
 * at in[GN_FILE_WIRE_REQUEST]. Returns the errors of gn_file_wire_request_read. */
GN_MUST_CHECK enum gn_err gn_file_wire_blind_read(struct gn_file_wire_request *out,
                                                  const uint8_t in[GN_FILE_WIRE_BLIND]);
void gn_file_wire_reply_write(uint8_t out[GN_FILE_WIRE_REPLY], const struct gn_file_wire_reply *r);
/* Decodes a reply header. Returns GN_E_VERSION for an unknown version, and GN_E_MALFORMED for an unknown operation,
 * status or flag, or for an impossible length. */
GN_MUST_CHECK enum gn_err gn_file_wire_reply_read(struct gn_file_wire_reply *out, const uint8_t in[GN_FILE_WIRE_REPLY]);

/* Writes the fixed part of an INFO reply's body, which precedes the availability bitmap. */
void gn_file_wire_info_write(uint8_t out[GN_FILE_WIRE_INFO], uint64_t length, const uint8_t root[32]);
/* Decodes an INFO reply's body, given the reply's `flags`. Returns GN_E_MALFORMED if the bitmap has the wrong length
 * or has bits set beyond the file's end, and GN_E_LIMIT if the file is longer than 2^44 bytes. */
GN_MUST_CHECK enum gn_err gn_file_wire_info_read(struct gn_file_wire_info *out, struct gn_slice body, uint8_t flags);
/* Returns the number of leaves in a block, the unit in which the downloaders of one file exchange it. A block is
 * the smallest power of two from 16 to 256 leaves that divides the file into at most 256 blocks, so that small files
 * spread quickly and large files need few requests. */
uint32_t gn_file_wire_block_leaves(uint64_t length);
/* Like gn_file_wire_block_leaves for the flag BY_BLOCK, with which a file of one group has a single block. */
uint32_t gn_file_wire_coarse_block_leaves(uint64_t length);
/* Returns the size of the availability bitmap for a file of `length` bytes, at one bit for every `leaves` leaves. */
size_t gn_file_wire_bits_len(uint64_t length, uint32_t leaves);
bool gn_file_wire_bit(struct gn_slice bits, uint64_t group);
void gn_file_wire_bit_set(uint8_t *bits, uint64_t group);

/* Returns the field `first` of a request for the progress map from `page` on. The field `count` counts pages. */
uint32_t gn_file_wire_map_first(uint32_t page);
/* Returns true and sets *page if `r` has the form of a request for a progress map. Its content must be a manifest. */
bool gn_file_wire_map_page(uint32_t *page, const struct gn_file_wire_request *r);
/* Returns the entry's bits of enum gn_file_wire_progress, or 0 beyond the end of the map. */
unsigned gn_file_wire_map_get(struct gn_slice map, uint32_t entry);
void gn_file_wire_map_set(uint8_t *map, uint32_t entry, enum gn_file_wire_progress progress);

/* Writes the fixed part of a proof, which precedes its hashes. */
void gn_file_wire_proof_write(uint8_t out[GN_FILE_WIRE_PROOF], size_t uncles, size_t leaves);
/* Decodes the fixed part of a proof. Returns GN_E_MALFORMED if it has no leaves, or too many leaves or uncles. */
GN_MUST_CHECK enum gn_err gn_file_wire_proof_read(size_t *uncles, size_t *leaves, const uint8_t in[GN_FILE_WIRE_PROOF]);

#endif
