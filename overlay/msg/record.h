/* overlay/msg/record.h - the three kinds of DHT records: their encoding, signatures and order.
 *
 * These functions keep no state and may be called from any thread. A decoded record points into the bytes that it
 * was decoded from. The format is canonical MessagePack, and is specified in docs/protocol/dht.md, "Records":
 *
 *   immutable [1, version 1, expiry uint, value bin]                                    target = BLAKE2b-256(value)
 *   mutable   [2, version 1, owner bin32, salt bin, seq uint, expiry uint, flags uint, value bin, sig bin64]
 *                                                                                target = BLAKE2b-256(owner | salt)
 *   provider  [3, version 1, content bin32, node bin32, [address bin6 or bin18...], expiry uint, sig bin64]
 *                                                                                                  target = content
 *
 * The signature is Ed25519(label | BLAKE2b-256(all bytes before the sig element)). The 12-byte label is "ghostnet/1
 * m" for mutable records and "ghostnet/1 p" for provider records. The network id is not signed, because the
 * transport already separates networks and an owner may move a record to another network.
 *
 * The expiry is in seconds since 1970. The expiry of an immutable record is not signed, and the storing node may
 * shorten it.
 */
#ifndef GN_OVERLAY_MSG_RECORD_H
#define GN_OVERLAY_MSG_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "overlay/env.h"

enum gn_record_kind {
    GN_RECORD_IMMUTABLE = 1,
    GN_RECORD_MUTABLE = 2,
    GN_RECORD_PROVIDER = 3,
};

enum gn_record_flags {
    GN_RECORD_TOMBSTONE = 1U << 0, /* The record marks a deletion, and its value is empty. */
};

#define GN_RECORD_VALUE_MAX 65536U
#define GN_RECORD_SALT_MAX 64U
#define GN_RECORD_ADDRS_MAX 8U
#define GN_RECORD_BYTES_MAX 66048U /* Maximum length of an encoded record. */
#define GN_RECORD_TTL_DEFAULT UINT64_C(7200)
#define GN_RECORD_TTL_MAX UINT64_C(172800)     /* Maximum lifetime of a record in seconds (48 hours). */
#define GN_RECORD_TTL_PROVIDER UINT64_C(86400) /* Maximum lifetime of a provider record in seconds (24 hours). */
#define GN_RECORD_SKEW UINT64_C(300)           /* Another node's clock may be ahead by this many seconds. */

struct gn_record {
    uint8_t kind; /* A value of enum gn_record_kind. */
    gn_wall_s expiry;
    /* The DHT key. It is the content id in a provider record, and is computed for the other kinds. */
    struct gn_id target;
    struct gn_id owner;    /* The signer of a mutable or provider record. Zero in an immutable record. */
    struct gn_slice salt;  /* Distinguishes the mutable records of one owner. */
    uint64_t seq;          /* Sequence number of a mutable record. */
    uint8_t flags;         /* Bits of enum gn_record_flags, used only in mutable records. */
    struct gn_slice value; /* The payload of an immutable or mutable record. */
    struct gn_addr addrs[GN_RECORD_ADDRS_MAX]; /* The addresses of a provider. */
    size_t addrs_len;
    uint8_t sig[64];              /* The signature of a mutable or provider record. */
    struct gn_slice signed_bytes; /* The bytes that the signature covers. Set by gn_record_decode. */
};

/* Decodes a record and computes its target, without checking the signature or expiry. Returns GN_E_MALFORMED if the
 * encoding is invalid or not canonical, or GN_E_VERSION for an unknown version or kind. `out` is zeroed after an
 * error. */
GN_MUST_CHECK enum gn_err gn_record_decode(struct gn_record *out, struct gn_slice bytes,
                                           const struct gn_crypto *crypto);
/* Encodes a record with its existing signature, and stores the length in `out_len`. `r->target` is used only for
 * provider records. Returns GN_E_LIMIT if the result exceeds `cap`. Returns GN_E_INVALID if the value, salt or
 * address list is too long, a tombstone has a value, or a flag or the kind is unknown. */
GN_MUST_CHECK enum gn_err gn_record_encode(uint8_t *out, size_t *out_len, size_t cap, const struct gn_record *r);
/* Signs a record, sets `r->sig` and encodes the record. `r->owner` must be the identity of `crypto`, or verification
 * will fail. An immutable record is only encoded. The errors are those of gn_record_encode. */
GN_MUST_CHECK enum gn_err gn_record_sign(struct gn_record *r, uint8_t *out, size_t *out_len, size_t cap,
                                         const struct gn_crypto *crypto);
/* Computes `r->target` from the other fields. The target of a provider record is left unchanged. */
void gn_record_set_target(struct gn_record *r, const struct gn_crypto *crypto);

/* Checks whether a decoded record is acceptable at time `wall`. Returns GN_E_EXPIRED if it has expired, or GN_E_AUTH
 * if its signature is invalid. Returns GN_E_LIMIT if a signed record's remaining lifetime exceeds gn_record_ttl_max
 * plus GN_RECORD_SKEW. */
GN_MUST_CHECK enum gn_err gn_record_verify(const struct gn_record *r, const struct gn_crypto *crypto, gn_wall_s wall);
/* Decodes and verifies a record. Returns GN_E_MALFORMED if it does not match `kind` and `target`; pass 0 or NULL to
 * accept any. The other errors are those of gn_record_decode and gn_record_verify. */
GN_MUST_CHECK enum gn_err gn_record_open(struct gn_record *out, struct gn_slice bytes, uint8_t kind,
                                         const struct gn_id *target, const struct gn_crypto *crypto, gn_wall_s wall);
/* Returns the time until which a node stores the record. This is the record's expiry, limited to the maximum
 * lifetime from `wall`. */
gn_wall_s gn_record_expiry(const struct gn_record *r, gn_wall_s wall);
/* Returns the maximum lifetime in seconds for a kind of record. */
gn_wall_s gn_record_ttl_max(uint8_t kind);

/* Returns a negative value, 0 or a positive value if `a` is older than, equal to or newer than `b`. Both must be
 * decoded records with the same kind, target and owner.
 *
 * Every node computes the same order. Mutable records are compared by seq, then BLAKE2b-256(flags u8 | value), then
 * expiry. Immutable records are compared by expiry. Provider records are compared by expiry, then signature.
 */
int gn_record_compare(const struct gn_record *a, const struct gn_record *b, const struct gn_crypto *crypto);

#endif
