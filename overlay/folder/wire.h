/* overlay/folder/wire.h - the messages with which members of a synced folder fetch its contents.
 *
 * A client sends a greeting and then requests, without waiting. The replies arrive in the same order. Numbers are
 * big-endian. See docs/protocol/files.md, "Folder contents".
 *
 *   greeting  version u8 | nonce 16 | proof 32                                        49 bytes
 *   request   op u8 | 0 u8 | count u16 | first u32 | length u64 | root 32, encrypted  48 bytes
 *   reply     status u8 | 0 u8 * 3 | length of the body u32                            8 bytes
 *
 * Requests are encrypted because the client sends them before it knows whether the peer has the seal key. A peer
 * without that key could otherwise confirm a guess about the folder's contents.
 */
#ifndef GN_OVERLAY_FOLDER_WIRE_H
#define GN_OVERLAY_FOLDER_WIRE_H

#include "overlay/files/wire.h"

#define GN_FOLDER_WIRE_NONCE 16U
#define GN_FOLDER_WIRE_GREETING 49U
#define GN_FOLDER_WIRE_REQUEST 48U
#define GN_FOLDER_WIRE_REPLY 8U
#define GN_FOLDER_WIRE_DATA_LEAVES 16U   /* Maximum number of leaves in a DATA request. */
#define GN_FOLDER_WIRE_GROUPS_MAX 8192U  /* Maximum number of hashes in a GROUPS request. */
#define GN_FOLDER_WIRE_BODY_MAX 262144U  /* Maximum size of a reply's body, which follows from the two limits above. */
#define GN_FOLDER_WIRE_PENDING_MAX 4096U /* Maximum number of unanswered requests on a stream. */

enum gn_folder_wire_op {
    GN_FOLDER_WIRE_DATA = 1,   /* Requests the bytes of `count` leaves, starting at leaf `first`. */
    GN_FOLDER_WIRE_LEAVES = 2, /* Requests the hashes of up to 256 leaves, starting at leaf `first`. */
    /* Requests the hashes of `count` groups of 256 leaves, starting at group `first`. The content must have at least
     * two groups. */
    GN_FOLDER_WIRE_GROUPS = 3,
    /* Reports that the peer's replies did not match the root. `first` and `count` are 0, and there is no reply. */
    GN_FOLDER_WIRE_MISMATCH = 4,
    GN_FOLDER_WIRE_SUMS = 5, /* Requests the rolling checksums of up to 256 leaves, starting at leaf `first`. */
};

enum gn_folder_wire_status {
    GN_FOLDER_WIRE_OK = 0, /* This is the only status whose reply has a body. */
    GN_FOLDER_WIRE_NOT_FOUND = 1,
    GN_FOLDER_WIRE_CHANGED = 2, /* The file that had this content was modified or removed. */
    GN_FOLDER_WIRE_FAILED = 3,  /* The file could not be read. */
    GN_FOLDER_WIRE_WAIT = 4,    /* The server is still working on the next reply. This message answers no request. */
};

struct gn_folder_wire_request {
    uint8_t op; /* An enum gn_folder_wire_op value. */
    uint16_t count;
    uint32_t first;
    uint64_t length;
    uint8_t root[32];
};

/* The state that encrypts or decrypts the requests of one stream. */
struct gn_folder_wire_session {
    uint8_t key[32];
    uint64_t requests; /* Number of requests so far. */
};

/* The values to which a greeting is bound. */
struct gn_folder_wire_parties {
    const uint8_t *seal_key; /* The 32-byte seal key of the folder's space. */
    const struct gn_id *client, *server;
};

/* Writes a greeting and starts the session. `nonce` must be random. */
void gn_folder_wire_greet(uint8_t out[GN_FOLDER_WIRE_GREETING], struct gn_folder_wire_session *session,
                          const struct gn_folder_wire_parties *parties, const uint8_t nonce[GN_FOLDER_WIRE_NONCE]);
/* Starts the session and returns true if the greeting has a known version and proves knowledge of the seal key. */
bool gn_folder_wire_accept(struct gn_folder_wire_session *session, const struct gn_folder_wire_parties *parties,
                           const uint8_t in[GN_FOLDER_WIRE_GREETING]);

void gn_folder_wire_request_write(uint8_t out[GN_FOLDER_WIRE_REQUEST], struct gn_folder_wire_session *session,
                                  const struct gn_folder_wire_request *r);
/* Decodes the session's next request. Returns GN_E_MALFORMED for an unknown operation, a length of 0 or above 2^44,
 * or a range that is empty, too large or outside the content. */
GN_MUST_CHECK enum gn_err gn_folder_wire_request_read(struct gn_folder_wire_request *out,
                                                      struct gn_folder_wire_session *session,
                                                      const uint8_t in[GN_FOLDER_WIRE_REQUEST]);
/* Returns the size of the body of the OK reply to a valid request. */
size_t gn_folder_wire_body_len(const struct gn_folder_wire_request *r);

void gn_folder_wire_reply_write(uint8_t out[GN_FOLDER_WIRE_REPLY], enum gn_folder_wire_status status, size_t body_len);
/* Decodes the header of the reply to `r`. Returns GN_E_MALFORMED for an unknown status or a wrong length. */
GN_MUST_CHECK enum gn_err gn_folder_wire_reply_read(enum gn_folder_wire_status *out,
                                                    const struct gn_folder_wire_request *r,
                                                    const uint8_t in[GN_FOLDER_WIRE_REPLY]);

#endif
