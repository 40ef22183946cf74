/* transport/nat/stun/stun.h - reads and writes STUN messages (RFC 8489), including the attributes of RFC 5780 and
 * RFC 8656. */
#ifndef GN_TRANSPORT_NAT_STUN_STUN_H
#define GN_TRANSPORT_NAT_STUN_STUN_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_STUN_HEADER 20U
#define GN_STUN_ID 12U
#define GN_STUN_MAX 1472U      /* Maximum message size, which is the UDP payload of an Ethernet frame. */
#define GN_STUN_UNKNOWN_MAX 8U /* Maximum number of types in an UNKNOWN-ATTRIBUTES attribute. */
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

/* STUN attribute types. A receiver must understand every attribute whose type is below 0x8000 (RFC 8489 section 14). */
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

/* A parsed message, which points into the received bytes. */
struct gn_stun {
    enum gn_stun_class class;
    uint16_t method; /* A value of enum gn_stun_method, or an unknown method. */
    const uint8_t *id;
    struct gn_slice bytes;
    /* Offset at which the attributes to be used end. Attributes that follow a message integrity attribute are
     * ignored. */
    size_t counts_to;
    size_t sha1_at; /* Offset of MESSAGE-INTEGRITY, or 0 if it is absent. */
    size_t sha256_at;
};

/* Returns true if the message is a response. gn_demux_classify must have identified `data` as STUN. */
static inline bool gn_stun_is_answer(const uint8_t *data)
{
    return (data[0] & 1U) != 0;
}
/* Parses a message into `out`, which borrows `data`. Returns GN_E_MALFORMED if the message is invalid, exceeds
 * GN_STUN_MAX, or has a wrong or misplaced FINGERPRINT. */
GN_MUST_CHECK enum gn_err gn_stun_read(struct gn_stun *out, const uint8_t *data, size_t len);
/* Finds the first attribute of this type, and points `value` at it unless `value` is NULL. Returns false if it is
 * absent. */
bool gn_stun_find(const struct gn_stun *m, struct gn_slice *value, enum gn_stun_attribute type);
/* Reads a plain or XOR-encoded address attribute. Returns false if it is absent or malformed. */
bool gn_stun_find_addr(const struct gn_stun *m, struct gn_addr *out, enum gn_stun_attribute type);
/* Reads a 32-bit attribute. Returns false if it is absent or malformed. */
bool gn_stun_find_u32(const struct gn_stun *m, uint32_t *out, enum gn_stun_attribute type);
/* Returns the message's error code (300 to 699), or 0 if ERROR-CODE is absent or malformed. */
unsigned gn_stun_error(const struct gn_stun *m);
/* Lists up to GN_STUN_UNKNOWN_MAX comprehension-required attributes that are not in `known`, and returns their
 * number. */
size_t gn_stun_unknown(const struct gn_stun *m, uint16_t out[GN_STUN_UNKNOWN_MAX], const uint16_t *known, size_t len);
/* Verifies MESSAGE-INTEGRITY-SHA256, or MESSAGE-INTEGRITY if that is absent. A short-term key is the password after
 * OpaqueString processing. Returns GN_E_AUTH if the attribute is missing or wrong. */
GN_MUST_CHECK enum gn_err gn_stun_authentic(const struct gn_stun *m, const void *key, size_t len);

/* Starts a message in `out`. Add the attributes in order with the gn_stun_put functions, and then call gn_stun_end.
 * At most `cap` bytes are written. */
void gn_stun_begin(struct gn_writer *w, uint8_t *out, size_t cap, enum gn_stun_class class, enum gn_stun_method method,
                   const uint8_t id[GN_STUN_ID]);
void gn_stun_put(struct gn_writer *w, enum gn_stun_attribute type, const void *value, size_t len);
void gn_stun_put_u32(struct gn_writer *w, enum gn_stun_attribute type, uint32_t value);
void gn_stun_put_addr(struct gn_writer *w, enum gn_stun_attribute type, const struct gn_addr *a);
/* Adds an ERROR-CODE from 300 to 699, without a reason phrase. */
void gn_stun_put_error(struct gn_writer *w, unsigned code);
void gn_stun_put_integrity(struct gn_writer *w, const void *key, size_t len);
void gn_stun_put_integrity_sha256(struct gn_writer *w, const void *key, size_t len);
void gn_stun_put_fingerprint(struct gn_writer *w);
/* Returns the length of the message, or 0 if it did not fit. */
size_t gn_stun_end(const struct gn_writer *w);

/* Computes the key of a long-term credential as MD5(username:realm:password) (RFC 8489 section 9.2.2). */
void gn_stun_long_term_key(uint8_t out[GN_STUN_LONG_TERM_KEY], struct gn_slice username, struct gn_slice realm,
                           struct gn_slice password);

#endif
