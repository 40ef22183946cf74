/* overlay/files/wire.h - the file protocol on a QUIC stream: requests, reply headers, proofs.
 *
 * Life: plain values. Threads: one owner. Purity: pure. Format: docs/reference/protocol.md, "Files".
 *
 * A node that wants content opens a stream and writes requests one after the other, without waiting; the replies come
 * in the same order. Numbers are big endian.
 *
 *   request  version 1 u8 | op u8 | flags u8 | 0 u8 | content id 32 | first leaf u32 | count u32            44 bytes
 *   blind    version 2 u8 | op u8 | flags u8 | 0 u8 | discovery key 32 | first u32 | count u32 | proof 16   60 bytes
 *   reply    version 1 u8 | op u8 | status u8 | flags u8 | length of what follows u32                        8 bytes
 *
 *   INFO OK  length u64 | root 32 | availability: nothing with flag ALL, else one bit per group of 256 leaves, the
 *            first group is the highest bit of the first byte. An asker that wants to remove its own copy asks with
 *            flag WANT_PROMISE: only after a reply with PROMISED the provider keeps its copy for GN_FILE_WIRE_PROMISE
 *   RANGE OK with flag PROOF: uncles u8 | leaves u16 | uncles * 32 | leaves * 32; then the bytes of the leaves
 *   ELSEWHERE  the contact of another downloader, as ID@HOST:PORT
 *   any other status: nothing
 *
 * Blind requests may ask for availability by block (gn_file_wire_block_leaves), and may allow ELSEWHERE.
 *
 * A range lies inside one group of 256 leaves. Its proof is that of the whole group (what is left of it at the end of
 * the file): the hashes of all leaves of the group and the uncles of the group, lowest first.
 */
#ifndef GN_OVERLAY_FILES_WIRE_H
#define GN_OVERLAY_FILES_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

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
#define GN_FILE_WIRE_INFO 40U /* of an INFO reply without availability */
#define GN_FILE_WIRE_PROOF 3U /* of a proof before its hashes */
#define GN_FILE_WIRE_GROUP 256U
#define GN_FILE_WIRE_LEAF 16384U
#define GN_FILE_WIRE_UNCLES_MAX 30U
#define GN_FILE_WIRE_LEAVES_MAX (UINT32_C(1) << 30)
#define GN_FILE_WIRE_BITS_MAX (512U * 1024U) /* bytes of availability: a file of 16 TiB */
#define GN_FILE_WIRE_PROOF_MAX (GN_FILE_WIRE_PROOF + 32U * (GN_FILE_WIRE_UNCLES_MAX + GN_FILE_WIRE_GROUP))
#define GN_FILE_WIRE_PROMISE GN_MINUTES(10)
#define GN_FILE_WIRE_PENDING_MAX 64U /* requests that a peer may have unanswered on one stream; more end the stream */
#define GN_FILE_WIRE_BLIND_PENDING_MAX 1024U /* the same limit for blind requests */
#define GN_FILE_WIRE_BLOCK_MIN 16U           /* leaves; see gn_file_wire_block_leaves */
#define GN_FILE_WIRE_CONTACT_MAX 128U        /* bytes of the body of an ELSEWHERE reply */

enum gn_file_wire_op { GN_FILE_WIRE_OP_INFO = 1, GN_FILE_WIRE_OP_RANGE = 2 };
enum gn_file_wire_request_flag {
    GN_FILE_WIRE_WANT_PROOF = 1U,
    GN_FILE_WIRE_WANT_PROMISE = 2U,
    /* The following flags exist in blind requests only. */
    GN_FILE_WIRE_IN_BLOCKS = 4U, /* INFO: report availability by block. RANGE: the sender serves this block to others */
    GN_FILE_WIRE_MAY_REFER = 8U, /* RANGE: the provider may reply ELSEWHERE */
};
enum gn_file_wire_reply_flag {
    GN_FILE_WIRE_ALL = 1U,
    GN_FILE_WIRE_HAS_PROOF = 2U,
    GN_FILE_WIRE_PROMISED = 4U,
    GN_FILE_WIRE_BY_BLOCK = 8U,
};

enum gn_file_wire_status {
    GN_FILE_WIRE_OK = 0,
    GN_FILE_WIRE_NOT_FOUND = 1, /* this content is not served here */
    GN_FILE_WIRE_NOT_HERE = 2,  /* it is being fetched, and this range is not here yet */
    GN_FILE_WIRE_BUSY = 3,      /* ask again later */
    GN_FILE_WIRE_CHANGED = 4,   /* the file was changed: it is not served any more */
    GN_FILE_WIRE_FAILED = 5,    /* it could not be read */
    GN_FILE_WIRE_BAD_RANGE = 6, /* the file has no such range */
    GN_FILE_WIRE_ELSEWHERE = 7, /* another downloader was sent this block; the body is its contact, as text */
};
#define GN_FILE_WIRE_STATUS_LAST GN_FILE_WIRE_ELSEWHERE

struct gn_file_wire_request {
    uint8_t op;    /* enum gn_file_wire_op */
    uint8_t flags; /* enum gn_file_wire_request_flag */
    struct gn_id content;
    uint32_t first, count; /* leaves; 0 and 0 with INFO */
};
struct gn_file_wire_reply {
    uint8_t op;
    uint8_t status; /* enum gn_file_wire_status */
    uint8_t flags;  /* enum gn_file_wire_reply_flag */
    uint32_t len;   /* bytes that follow */
};
struct gn_file_wire_info {
    uint64_t length;
    uint8_t root[32];
    bool all;             /* everything is there */
    bool promised;        /* and stays */
    bool by_block;        /* each bit represents a block instead of a group */
    struct gn_slice bits; /* else; borrowed */
};

void gn_file_wire_request_write(uint8_t out[GN_FILE_WIRE_REQUEST], const struct gn_file_wire_request *r);
/* VERSION. MALFORMED: unknown op or flag, a range that is empty, crosses a group or lies behind 2^30 leaves, INFO with
 * a range. */
GN_MUST_CHECK enum gn_err gn_file_wire_request_read(struct gn_file_wire_request *out,
                                                    const uint8_t in[GN_FILE_WIRE_REQUEST]);
/* Writes `r` as a blind request, which does not reveal r->content (overlay/files/discovery.h). */
void gn_file_wire_blind_write(uint8_t out[GN_FILE_WIRE_BLIND], const struct gn_file_wire_request *r,
                              const struct gn_id *downloader, const struct gn_id *provider);
/* Reads a blind request. out->content is the discovery key, and the proof starts at in[GN_FILE_WIRE_REQUEST]. Returns
 * the errors of gn_file_wire_request_read. */
GN_MUST_CHECK enum gn_err gn_file_wire_blind_read(struct gn_file_wire_request *out,
                                                  const uint8_t in[GN_FILE_WIRE_BLIND]);
void gn_file_wire_reply_write(uint8_t out[GN_FILE_WIRE_REPLY], const struct gn_file_wire_reply *r);
/* VERSION. MALFORMED: unknown op, status or flag, a length that such a reply cannot have. */
GN_MUST_CHECK enum gn_err gn_file_wire_reply_read(struct gn_file_wire_reply *out, const uint8_t in[GN_FILE_WIRE_REPLY]);

/* The fixed part of an INFO reply's body; the availability follows. */
void gn_file_wire_info_write(uint8_t out[GN_FILE_WIRE_INFO], uint64_t length, const uint8_t root[32]);
/* Reads the whole body; borrows it. `flags` are those of the reply. MALFORMED: the availability has another length than
 * the file needs, or bits behind the end. LIMIT: the file is longer than 2^44 bytes. */
GN_MUST_CHECK enum gn_err gn_file_wire_info_read(struct gn_file_wire_info *out, struct gn_slice body, uint8_t flags);
/* Returns the number of leaves in a block, the unit in which the downloaders of one file exchange it. A file of one
 * group has a single block. Otherwise a block is the smallest power of two from 16 to 256 leaves that divides the file
 * into at most 256 blocks, so that small files spread quickly and large files need few requests. */
uint32_t gn_file_wire_block_leaves(uint64_t length);
/* Returns the bytes of availability of a file of `length` bytes, at one bit for each `leaves` leaves. */
size_t gn_file_wire_bits_len_by(uint64_t length, uint32_t leaves);
/* Bytes of availability of a file of `length` bytes. */
size_t gn_file_wire_bits_len(uint64_t length);
bool gn_file_wire_bit(struct gn_slice bits, uint64_t group);
void gn_file_wire_bit_set(uint8_t *bits, uint64_t group);

/* The fixed part of a proof; the hashes follow. */
void gn_file_wire_proof_write(uint8_t out[GN_FILE_WIRE_PROOF], size_t uncles, size_t leaves);
/* MALFORMED: more than there can be, or no leaves. */
GN_MUST_CHECK enum gn_err gn_file_wire_proof_read(size_t *uncles, size_t *leaves, const uint8_t in[GN_FILE_WIRE_PROOF]);

/* ---- a stream in pieces: collects `want` bytes however they come ---- */

struct gn_file_wire_part {
    uint8_t *buf; /* the caller's */
    size_t want, got;
};
void gn_file_wire_part_begin(struct gn_file_wire_part *p, uint8_t *buf, size_t want);
/* Like gn_file_wire_part_feed, for a request of either version. The buffer must hold GN_FILE_WIRE_BLIND bytes. */
bool gn_file_wire_part_feed_request(struct gn_file_wire_part *p, struct gn_slice *data);
/* Takes what it needs off the front of *data. True: all `want` bytes are in buf. */
bool gn_file_wire_part_feed(struct gn_file_wire_part *p, struct gn_slice *data);

#endif
