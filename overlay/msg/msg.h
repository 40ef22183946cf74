/* overlay/msg/msg.h - the bodies of queries and replies between nodes, to bytes and back.
 *
 * Life: plain values; what a decoded message points to is borrowed from the bytes it was decoded from.
 * Threads: any. Purity: pure, and nothing is allocated.
 * Format: docs/reference/protocol.md, "Messages". MessagePack, shortest forms only:
 *
 *   query  [txid bin8, method uint, flags uint, target bin32, arguments...]
 *            PING          [nonce bin8 | nil]                                 optional: the answer to a PROBE_ME
 *            FIND_NODE, GET_PROVIDERS  [marks bin | nil]
 *            GET           kind uint, [known seq uint | nil], [marks bin | nil]
 *            PUT           write token bin16, record bin, [expected seq uint | nil]
 *            ADD_PROVIDER  write token bin16, record bin
 *            PROBE_ME      nonce bin8, hops uint, [subject contact bin | nil]
 *            RECORDS       place bin33 or bin65, [until bin33 or bin65 | nil], [marks bin | nil]
 *          and after three arguments, nil where there are fewer:
 *            [dialled address bin6 or bin18 | nil], [reached at address bin6 or bin18 | nil]
 *   reply  [txid bin8, status uint, write token bin16 | nil, contacts v4 bin | nil, [contacts v6 bin | nil,
 *           [value bin | array of bin | nil, [place bin33 or bin65]]]]
 *
 * A contact is id 32, epoch key 32, address 6 (v4) or 18 (v6): 16 v4 contacts with a token take 1,120 + 33 bytes.
 * Elements in brackets may be absent, which means nil; elements after those known here are ignored, so that a later
 * version can add some; an absent mandatory one is MALFORMED.
 */
#ifndef GN_OVERLAY_MSG_MSG_H
#define GN_OVERLAY_MSG_MSG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_MSG_CONTACTS_MAX 16U /* k: a reply names at most so many contacts */
#define GN_MSG_VALUES_MAX 16U   /* and at most so many provider records */
#define GN_MSG_MARKS_MAX 48U    /* with `self` around them they still fit the padding of a query */
#define GN_MSG_TOKEN_BYTES 16U
#define GN_MSG_NONCE_BYTES 8U
#define GN_MSG_RECORD_MAX 66048U /* an encoded record (overlay/msg/record.h) is never longer */
#define GN_MSG_QUERY_MAX (GN_MSG_RECORD_MAX + 96U)
#define GN_MSG_REPLY_MAX (GN_MSG_RECORD_MAX + 1536U)
#define GN_MSG_REPLY_FRAME 33U /* bytes of a reply besides v4 contacts: txid, status, token, lengths */
#define GN_MSG_CONTACT_V4 70U
#define GN_MSG_CONTACT_V6 82U

enum gn_msg_method {
    GN_MSG_PING = 1,
    GN_MSG_FIND_NODE = 2,
    GN_MSG_GET = 3,
    GN_MSG_PUT = 4,
    GN_MSG_GET_PROVIDERS = 5,
    GN_MSG_ADD_PROVIDER = 6,
    GN_MSG_WATCH = 7, /* reserved */
    GN_MSG_PROBE_ME = 8,
    GN_MSG_PUNCH = 9,   /* reserved */
    GN_MSG_SAMPLE = 10, /* reserved */
    GN_MSG_RECORDS = 11,
};

/* Unknown bits are ignored. */
enum gn_msg_flags {
    GN_MSG_WANT_TOKEN = 1U << 0,  /* put a write token for `target` into the reply */
    GN_MSG_NO_CONTACTS = 1U << 1, /* no contacts: only the value is wanted */
    GN_MSG_LEAVING = 1U << 2,     /* of PING: the asker is about to end, name it to no node */
    GN_MSG_LOOKS = 1U << 3,       /* of PUT, ADD_PROVIDER: a lookup that writes: the reply names contacts, too */
};

enum gn_msg_status {
    GN_MSG_OK = 0,        /* done; a GET without a value: what is held is not newer than the known seq */
    GN_MSG_NOT_FOUND = 1, /* no such record here; contacts that are closer */
    GN_MSG_BAD_TOKEN = 2, /* write token wrong or too old: ask for a new one */
    GN_MSG_REFUSED = 3,   /* record not acceptable: signature, target, times */
    GN_MSG_QUOTA = 4,     /* a quota of this node is used up */
    GN_MSG_STALE = 5,     /* a newer record is held; it comes as the value when it fits */
    GN_MSG_CONFLICT = 6,  /* compare-and-set: another seq is held; that record comes as the value when it fits */
    GN_MSG_TOO_BIG = 7,   /* the value does not fit this path: ask again on a stream */
    GN_MSG_MALFORMED = 8,
    GN_MSG_BUSY = 9, /* try later */
    GN_MSG_UNSUPPORTED = 10,
    GN_MSG_UNPROVED = 11, /* to a write that looks: its address is not proved; write again with this token */
};

/* A place in the order of records: kind, then target, then the provider's id (zero for others). */
struct gn_msg_place {
    uint8_t kind; /* 0: before all */
    struct gn_id target;
    struct gn_id sub;
};

struct gn_msg_query {
    uint64_t txid;   /* 8 bytes big endian on the wire */
    uint16_t method; /* enum gn_msg_method, or one we do not know (decoded without arguments) */
    uint32_t flags;
    struct gn_id target; /* PING, PROBE_ME, RECORDS: zero */
    /* GET */
    uint8_t kind;       /* enum gn_record_kind */
    bool has_known_seq; /* an equal or older record need not be sent */
    uint64_t known_seq;
    /* FIND_NODE, GET, GET_PROVIDERS, writes: contacts that the asker has heard of, not to be named again (gn_msg_mark).
     * RECORDS: records that it holds, not to be sent (gn_msg_mark_record) */
    uint8_t marks_len;
    uint16_t marks[GN_MSG_MARKS_MAX];
    /* PUT, ADD_PROVIDER */
    uint8_t token[GN_MSG_TOKEN_BYTES];
    struct gn_slice record; /* encoded; 1 .. GN_MSG_RECORD_MAX bytes */
    bool has_cas;           /* PUT: only if the held seq equals cas_seq (0: also if nothing is held) */
    uint64_t cas_seq;
    /* PING, PROBE_ME */
    bool has_nonce;
    uint8_t nonce[GN_MSG_NONCE_BYTES];
    uint8_t hops;     /* PROBE_ME: 1 = have another node dial back, 0 = dial back yourself */
    bool has_subject; /* PROBE_ME handed on: the node to dial; else the asker */
    struct gn_contact subject;
    /* RECORDS: what comes after `from`, up to `until` */
    struct gn_msg_place from;
    bool has_until;
    struct gn_msg_place until;
    /* All. The address that this query is sent to, so that no node that hands it on can pass for the one that is asked;
     * family NONE: not said. */
    struct gn_addr dialled;
    /* All. Where the asker is reached when that is not where the query comes from: a port that a router maps to it.
     * PROBE_ME: the address to be dialled. Family NONE: where it comes from. */
    struct gn_addr reached;
};

struct gn_msg_reply {
    uint64_t txid;
    uint8_t status; /* enum gn_msg_status, or one we do not know */
    bool has_token;
    uint8_t token[GN_MSG_TOKEN_BYTES];
    struct gn_slice values[GN_MSG_VALUES_MAX]; /* encoded records, each 1 .. GN_MSG_RECORD_MAX bytes */
    size_t values_len;
    bool values_is_list; /* an array of records; else values_len is 0 or 1 */
    bool has_next;       /* RECORDS: there may be more after this place */
    struct gn_msg_place next;
    size_t contacts_len;
    /* v4 first, then v6, each nearest first as the sender gave them; addresses are not judged. At the end, and
     * undefined behind contacts_len: to clear them for each reply would take 2 % of a simulation */
    struct gn_contact contacts[GN_MSG_CONTACTS_MAX];
};

/* Fills out[0..*out_len). LIMIT: longer than cap. INVALID: a length in `q` is out of range, or the method has no
 * encoding here. Nothing is promised about out after an error. */
GN_MUST_CHECK enum gn_err gn_msg_query_encode(uint8_t *out, size_t *out_len, size_t cap, const struct gn_msg_query *q);
/* Fills *q, borrowing record from body. MALFORMED: *q is zero but for txid and *txid_known, which says whether at
 * least the txid could be read, so that the query can be answered. txid_known may be NULL. */
GN_MUST_CHECK enum gn_err gn_msg_query_decode(struct gn_msg_query *q, bool *txid_known, struct gn_slice body);

/* As for queries. INVALID also: a contact without an address, or more than the limits above. */
GN_MUST_CHECK enum gn_err gn_msg_reply_encode(uint8_t *out, size_t *out_len, size_t cap, const struct gn_msg_reply *r);
/* Fills *r, borrowing values from body. MALFORMED: *r is clear. */
GN_MUST_CHECK enum gn_err gn_msg_reply_decode(struct gn_msg_reply *r, struct gn_slice body);
/* All zero, and without contacts. */
void gn_msg_reply_clear(struct gn_msg_reply *r);
/* The bytes that gn_msg_reply_encode will need, for choosing what fits. */
size_t gn_msg_reply_size(const struct gn_msg_reply *r);

/* 16 bits for a contact, other ones in each query: two contacts that look alike in one do not in the next, and no node
 * can choose an id that hides another. */
uint16_t gn_msg_mark(uint64_t txid, const struct gn_contact *c);
/* The same for a contact that is marked in many queries, from what gn_msg_face gave: only IPv4 ones have that. */
uint16_t gn_msg_mark_from_key(uint64_t txid, const uint64_t face[2]);
/* False: gn_msg_mark is to be used; face[1] is 0. */
bool gn_msg_mark_key(uint64_t face[2], const struct gn_contact *c);
/* The same for a record: place and seq. */
uint16_t gn_msg_mark_record(uint64_t txid, const struct gn_msg_place *place, uint64_t seq);
/* Which place comes first? < 0, 0, > 0. */
int gn_msg_place_compare(const struct gn_msg_place *a, const struct gn_msg_place *b);

/* "FIND_NODE", "OK"; "?" for unknown numbers. Never NULL. */
const char *gn_msg_method_name(unsigned method);
const char *gn_msg_status_name(unsigned status);
/* What an operation reports for this status: OK, NOT_FOUND, AUTH (BAD_TOKEN), REFUSED, QUOTA, STALE, CONFLICT, LIMIT
 * (TOO_BIG), MALFORMED, FULL (BUSY), UNSUPPORTED; unknown numbers are REFUSED. */
enum gn_err gn_msg_status_err(unsigned status);

#endif
