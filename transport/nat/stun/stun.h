/* transport/nat/stun/stun.h - STUN messages (RFC 8489) read and written, with the attributes of RFC 5780 and TURN (RFC
 * 8656).
 *
 * Life: plain values over borrowed bytes, nothing to free. Threads: any. Purity: pure.
 */
#ifndef GN_TRANSPORT_NAT_STUN_STUN_H
#define GN_TRANSPORT_NAT_STUN_STUN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_STUN_HEADER 20U
#define GN_STUN_ID 12U
#define GN_STUN_MAX 1472U      /* no longer message is read or written: a datagram on Ethernet */
#define GN_STUN_UNKNOWN_MAX 8U /* attributes named in an UNKNOWN-ATTRIBUTES */
#define GN_STUN_LONG_TERM_KEY 16U

enum gn_stun_class { GN_STUN_REQUEST, GN_STUN_INDICATION, GN_STUN_SUCCESS, GN_STUN_ERROR };

enum gn_stun_method {
    GN_STUN_BINDING = 0x001,
    GN_STUN_ALLOCATE = 0x003,
    GN_STUN_REFRESH = 0x004,
    GN_STUN_SEND = 0x006,
    GN_STUN_DATA_FROM = 0x007,
    GN_STUN_CREATE_PERMISSION = 0x008,
    GN_STUN_CHANNEL_BIND = 0x009,
};

/* Below 0x8000: a receiver that does not know it must not go on (RFC 8489 section 14). */
enum gn_stun_attribute {
    GN_STUN_MAPPED_ADDRESS = 0x0001,
    GN_STUN_CHANGE_REQUEST = 0x0003,
    GN_STUN_USERNAME = 0x0006,
    GN_STUN_MESSAGE_INTEGRITY = 0x0008,
    GN_STUN_ERROR_CODE = 0x0009,
    GN_STUN_UNKNOWN_ATTRIBUTES = 0x000a,
    GN_STUN_CHANNEL_NUMBER = 0x000c,
    GN_STUN_LIFETIME = 0x000d,
    GN_STUN_XOR_PEER_ADDRESS = 0x0012,
    GN_STUN_DATA = 0x0013,
    GN_STUN_REALM = 0x0014,
    GN_STUN_NONCE = 0x0015,
    GN_STUN_XOR_RELAYED_ADDRESS = 0x0016,
    GN_STUN_REQUESTED_TRANSPORT = 0x0019,
    GN_STUN_MESSAGE_INTEGRITY_SHA256 = 0x001c,
    GN_STUN_XOR_MAPPED_ADDRESS = 0x0020,
    GN_STUN_SOFTWARE = 0x8022,
    GN_STUN_FINGERPRINT = 0x8028,
    GN_STUN_RESPONSE_ORIGIN = 0x802b,
    GN_STUN_ALTERNATE_SERVER = 0x8023,
    GN_STUN_OTHER_ADDRESS = 0x802c,
};

/* Bits of CHANGE-REQUEST (RFC 5780 section 7.2). */
#define GN_STUN_CHANGE_IP UINT32_C(4)
#define GN_STUN_CHANGE_PORT UINT32_C(2)

/* A message that was read. Borrows its bytes. */
struct gn_stun {
    enum gn_stun_class class;
    uint16_t method; /* enum gn_stun_method, or one that we do not know */
    const uint8_t *id;
    struct gn_slice bytes;
    size_t counts_to; /* attributes behind an integrity value do not count (section 14.5) */
    size_t sha1_at;   /* where MESSAGE-INTEGRITY begins; 0: there is none */
    size_t sha256_at;
};

/* Is it an answer to a request? Of a message that gn_demux_classify has seen. */
static inline bool gn_stun_is_answer(const uint8_t *data)
{
    return (data[0] & 1U) != 0;
}
/* Fills `out`, which borrows data. MALFORMED: no STUN message, longer than GN_STUN_MAX, an attribute beyond the end, or
 * a FINGERPRINT that is wrong or not the last. */
GN_MUST_CHECK enum gn_err gn_stun_read(struct gn_stun *out, const uint8_t *data, size_t len);
/* Fills `value` (may be NULL) with the first attribute of this type, borrowed. False when there is none. */
bool gn_stun_find(const struct gn_stun *m, struct gn_slice *value, enum gn_stun_attribute type);
/* The same for addresses, XOR-... or plain ones. False also when it is malformed. */
bool gn_stun_find_addr(const struct gn_stun *m, struct gn_addr *out, enum gn_stun_attribute type);
/* The same for numbers of 32 bits. */
bool gn_stun_find_u32(const struct gn_stun *m, uint32_t *out, enum gn_stun_attribute type);
/* The code of an ERROR-CODE, 300 to 699; 0 when there is none or it is malformed. */
unsigned gn_stun_error(const struct gn_stun *m);
/* Fills `out` with types that must be understood and are not among `known`. Returns how many, GN_STUN_UNKNOWN_MAX at
 * most. */
size_t gn_stun_unknown(const struct gn_stun *m, uint16_t out[GN_STUN_UNKNOWN_MAX], const uint16_t *known, size_t len);
/* MESSAGE-INTEGRITY-SHA256 if there is one, else MESSAGE-INTEGRITY, holds for this key (short-term: the password as it
 * is after OpaqueString or SASLprep). AUTH: it does not, or there is none. */
GN_MUST_CHECK enum gn_err gn_stun_authentic(const struct gn_stun *m, const void *key, size_t len);

/* Writing: begin, attributes in the order in which they shall stand, end. The length in the header is right after each
 * step. Nothing is written beyond cap. */
void gn_stun_begin(struct gn_writer *w, uint8_t *out, size_t cap, enum gn_stun_class class, enum gn_stun_method method,
                   const uint8_t id[GN_STUN_ID]);
void gn_stun_put(struct gn_writer *w, enum gn_stun_attribute type, const void *value, size_t len);
void gn_stun_put_u32(struct gn_writer *w, enum gn_stun_attribute type, uint32_t value);
void gn_stun_put_addr(struct gn_writer *w, enum gn_stun_attribute type, const struct gn_addr *a);
/* Code 300 to 699, without a phrase. */
void gn_stun_put_error(struct gn_writer *w, unsigned code);
void gn_stun_put_integrity(struct gn_writer *w, const void *key, size_t len);
void gn_stun_put_integrity_sha256(struct gn_writer *w, const void *key, size_t len);
void gn_stun_put_fingerprint(struct gn_writer *w);
/* Bytes of the message; 0 when it did not fit. */
size_t gn_stun_end(const struct gn_writer *w);

/* The key of a long-term credential: MD5 of username:realm:password (section 9.2.2). */
void gn_stun_long_term_key(uint8_t out[GN_STUN_LONG_TERM_KEY], struct gn_slice username, struct gn_slice realm,
                           struct gn_slice password);

#endif
