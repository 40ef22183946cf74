/* transport/seal/seal_wire.h - encodes and parses the four sealed packet types and their plaintexts.
 *
 * The parsers accept untrusted input, and their results point into it. The layout is in docs/protocol/dht.md,
 * "Sealed datagrams".
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_WIRE_H
#define GN_TRANSPORT_SEAL_SEAL_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "transport/seal/seal.h"

#define GN_SEAL_VERSION 1U
enum gn_seal_type { GN_SEAL_T_QUERY = 4, GN_SEAL_T_REPLY = 5, GN_SEAL_T_REKEY = 6, GN_SEAL_T_RETRY = 7 };

#define GN_SEAL_TAG 16U /* Size of the AEAD authentication tag. */
#define GN_SEAL_NONCE 24U
#define GN_SEAL_REQ_TAG 8U
#define GN_SEAL_TOKEN 16U
#define GN_SEAL_SELF (32U + GN_SEAL_EPOCH_RECORD)

/* Layout of a QUERY: type 1 | ver 1 | dst_tag 4 | src_token 16 | e_A 32 | nonce 24 | ciphertext and tag. The nonce
 * consists of 16 random bytes and an 8-byte MAC of all preceding bytes, which proves network membership. */
#define GN_SEAL_Q_DST_TAG 2U
#define GN_SEAL_Q_TOKEN 6U
#define GN_SEAL_Q_CLIENT 22U
#define GN_SEAL_Q_NONCE 54U
#define GN_SEAL_Q_NET_TAG 70U
#define GN_SEAL_Q_AAD 54U
#define GN_SEAL_Q_HEADER 78U
/* REPLY: type 1 | ver 1 | req_tag 8 | nonce 24 | ciphertext and tag. */
#define GN_SEAL_R_REQ_TAG 2U
#define GN_SEAL_R_NONCE 10U
#define GN_SEAL_R_AAD 10U
#define GN_SEAL_R_HEADER 34U
/* REKEY: type 1 | ver 1 | req_tag 8 | id 32 | epoch record 104. RETRY: type 1 | ver 1 | req_tag 8 | src_token 16. */
#define GN_SEAL_REKEY_LEN 146U
#define GN_SEAL_RETRY_LEN 26U
/* A REKEY in a hidden network: type 1 | ver 1 | req_tag 8 | nonce 24 | encrypted id and record | tag. */
#define GN_SEAL_HIDDEN_REKEY_LEN (GN_SEAL_REKEY_LEN + GN_SEAL_NONCE + GN_SEAL_TAG)

/* Flags of the query's plaintext; the other bits are zero. */
#define GN_SEAL_F_WANT_RECORD 0x01U
#define GN_SEAL_F_SELF 0x02U
/* A flag in the first padding byte that requests the time. Older nodes ignore it. */
#define GN_SEAL_MORE_TIME 0x01U
/* Flags of the reply's plaintext. */
#define GN_SEAL_F_RECORD 0x01U
/* The reply includes the responder's time. This flag is set only if the query requested the time. */
#define GN_SEAL_F_TIME 0x02U
#define GN_SEAL_TIME_LEN 8U

/* The plaintext of a query. */
struct gn_seal_question {
    bool want_record;
    bool brief;     /* If true, an anonymous query is padded only to GN_SEAL_QUERY_MIN. */
    bool want_time; /* Requests the responder's clock, if the query has padding to carry the flag. */
    /* The sender's id and signed short-lived key (epoch record), or NULL for an anonymous query. */
    const uint8_t *self;
    struct gn_slice body;
};

/* The plaintext of a reply. */
struct gn_seal_answer {
    struct gn_addr observed;
    const uint8_t *token;  /* The 16-byte address validation token. */
    const uint8_t *record; /* The responder's signed short-lived key (epoch record) of 104 bytes, or NULL. */
    uint64_t time;         /* The responder's clock, or 0 if it is not included. */
    struct gn_slice body;
};

/* Checks the header and length, and stores the packet's type. Returns GN_E_VERSION or GN_E_MALFORMED on failure. */
GN_MUST_CHECK enum gn_err gn_seal_wire_type(enum gn_seal_type *type, struct gn_slice datagram);

/* Returns the size of the query's datagram, including padding. */
size_t gn_seal_wire_query_len(const struct gn_seal_question *question);
/* Writes the padded plaintext of a query and returns its length. */
size_t gn_seal_wire_put_query(uint8_t *plain, const struct gn_seal_question *question);
GN_MUST_CHECK enum gn_err gn_seal_wire_get_query(struct gn_seal_question *question, struct gn_slice plain);

/* Returns the size of a REPLY datagram without its body and time field. */
size_t gn_seal_wire_answer_overhead(const struct gn_addr *observed, bool with_record);
/* Writes the plaintext of a reply and returns its length. The caller must have checked that it fits. */
size_t gn_seal_wire_put_answer(uint8_t *plain, const struct gn_seal_answer *answer);
GN_MUST_CHECK enum gn_err gn_seal_wire_get_answer(struct gn_seal_answer *answer, struct gn_slice plain);

void gn_seal_wire_put_rekey(uint8_t out[GN_SEAL_REKEY_LEN], const uint8_t req_tag[GN_SEAL_REQ_TAG],
                            const struct gn_id *id, const uint8_t record[GN_SEAL_EPOCH_RECORD]);
void gn_seal_wire_put_retry(uint8_t out[GN_SEAL_RETRY_LEN], const uint8_t req_tag[GN_SEAL_REQ_TAG],
                            const uint8_t token[GN_SEAL_TOKEN]);

#endif
