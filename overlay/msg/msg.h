/* overlay/msg/msg.h - encodes and decodes the bodies of DHT queries and replies.
 *
 * These functions allocate nothing. A decoded message points into the bytes that it was decoded from. The format is
 * MessagePack in its shortest form, and is specified in docs/protocol/dht.md, "Messages":
 *
 *   query  [txid bin8, method uint, flags uint, target bin32, arguments...]
 *            PING          [nonce bin8 | nil]                      the nonce marks a dial-back
 *            FIND_NODE     [marks bin | nil]
 *            GET_PROVIDERS [marks bin | nil], [position uint | nil]
 *            GET           kind uint, [known seq uint | nil], [marks bin | nil]
 *            PUT           write token bin16, record bin, [expected seq uint | nil]
 *            ADD_PROVIDER  write token bin16, record bin
 *            PROBE_ME      nonce bin8, hops uint, [subject contact bin | nil]
 *            RECORDS       place bin33 or bin65, [until bin33 or bin65 | nil], [marks bin | nil]
 *          The arguments are padded to three with nil if these fields follow:
 *            [dialled address bin6 or bin18 | nil], [reached address bin6 or bin18 | nil], [marks of a write bin]
 *   reply  [txid bin8, status uint, write token bin16 | nil, contacts v4 bin | nil, [contacts v6 bin | nil,
 *           [value bin | array of bin | nil, [place bin33 or bin65 | nil, [flags uint, [position uint]]]]]]
 *
 * A contact is an id (32 bytes), an epoch key (32) and an address (6 for IPv4, 18 for IPv6). A reply with 16 IPv4
 * contacts and a token takes 1,120 + 33 bytes.
 *
 * Elements in brackets are optional, and an absent element means nil. Unknown trailing elements are ignored, so that
 * later versions can add fields.
 */
#ifndef GN_OVERLAY_MSG_MSG_H
#define GN_OVERLAY_MSG_MSG_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_MSG_CONTACTS_MAX 16U /* Maximum number of contacts in a reply (Kademlia's k). */
#define GN_MSG_VALUES_MAX 16U   /* Maximum number of records in a reply. */
/* Maximum number of 16-bit fingerprints in a query. This many still fit in the query's padding together with the
 * sender's contact. */
#define GN_MSG_MARKS_MAX 48U
#define GN_MSG_TOKEN_BYTES 16U
#define GN_MSG_NONCE_BYTES 8U
#define GN_MSG_RECORD_MAX 66048U /* Maximum length of an encoded record (overlay/msg/record.h). */
#define GN_MSG_QUERY_MAX (GN_MSG_RECORD_MAX + 96U)
#define GN_MSG_REPLY_MAX (GN_MSG_RECORD_MAX + 1536U)
/* Bytes of a reply in addition to its IPv4 contacts: txid, status, token and length headers. */
#define GN_MSG_REPLY_FRAME 33U
#define GN_MSG_NEWCOMER_BYTES 4U       /* Maximum number of bytes that `from_newcomer` adds to a reply. */
#define GN_MSG_PAGE_MAX 8U             /* Maximum number of records in a page of providers. */
#define GN_MSG_POSITION_END UINT64_MAX /* The position after the last provider. */
#define GN_MSG_CONTACT_V4 70U
#define GN_MSG_CONTACT_V6 82U

enum gn_msg_method {
    GN_MSG_PING = 1,
    GN_MSG_FIND_NODE = 2,
    GN_MSG_GET = 3,
    GN_MSG_PUT = 4,
    GN_MSG_GET_PROVIDERS = 5,
    GN_MSG_ADD_PROVIDER = 6,
    GN_MSG_WATCH = 7, /* Reserved. */
    GN_MSG_PROBE_ME = 8,
    GN_MSG_PUNCH = 9,   /* Reserved. */
    GN_MSG_SAMPLE = 10, /* Reserved. */
    GN_MSG_RECORDS = 11,
};

/* Flags of a query. Unknown bits are ignored. */
enum gn_msg_flags {
    GN_MSG_WANT_TOKEN = 1U << 0,  /* The reply should contain a write token for `target`. */
    GN_MSG_NO_CONTACTS = 1U << 1, /* The reply should contain no contacts. */
    GN_MSG_LEAVING = 1U << 2, /* In a PING: the sender is stopping and should no longer be returned to other nodes. */
    /* In a PUT or ADD_PROVIDER: the write is part of a lookup, so the reply should also contain contacts. */
    GN_MSG_LOOKS = 1U << 3,
    GN_MSG_WANT_SELF = 1U << 4, /* The first contact of the reply should be the responder, with its own address. */
};

enum gn_msg_status {
    /* Success. A GET reply without a value means that the stored record is not newer than the query's `known_seq`. */
    GN_MSG_OK = 0,
    GN_MSG_NOT_FOUND = 1, /* The node does not have the record, and returns closer contacts instead. */
    GN_MSG_BAD_TOKEN = 2, /* The write token is invalid or has expired, so the writer must request a new token. */
    /* The request was refused, for example because a record's signature, target or expiry is invalid. */
    GN_MSG_REFUSED = 3,
    GN_MSG_QUOTA = 4,    /* A storage quota of the replying node is exhausted. */
    GN_MSG_STALE = 5,    /* The node has a newer record, which is returned as the value if it fits. */
    GN_MSG_CONFLICT = 6, /* The compare-and-set failed. The stored record is returned as the value if it fits. */
    GN_MSG_TOO_BIG = 7,  /* The value does not fit in a datagram, so the query must be repeated on a stream. */
    GN_MSG_MALFORMED = 8,
    GN_MSG_BUSY = 9, /* The node cannot handle the query now, but a later attempt may succeed. */
    GN_MSG_UNSUPPORTED = 10,
    /* A write that was part of a lookup query arrived from an unverified address. The writer must repeat it with the
     * write token in this reply. */
    GN_MSG_UNPROVED = 11,
    GN_MSG_CLIENT = 12, /* Other nodes cannot reach the responder, so it does not belong in a routing table. */
};

/* A position in the order of stored records, which is by kind, then target, then provider id (zero for other kinds). */
struct gn_msg_place {
    uint8_t kind; /* The kind of record (enum gn_record_kind). 0 means the position before all records. */
    struct gn_id target;
    struct gn_id sub;
};

struct gn_msg_query {
    uint64_t txid;   /* Transaction id. It is encoded as 8 bytes, big endian. */
    uint16_t method; /* A value of enum gn_msg_method. An unknown method is decoded without its arguments. */
    uint32_t flags;
    struct gn_id target; /* The key or node id that the query is about. It is zero for PING, PROBE_ME and RECORDS. */
    /* Arguments of GET. */
    uint8_t kind;       /* A value of enum gn_record_kind. */
    bool has_known_seq; /* The reply may omit a record whose sequence number is not above `known_seq`. */
    uint64_t known_seq;
    /* Marks are 16-bit fingerprints of the items that the sender already has, so that the reply can omit them. They
     * identify records in a RECORDS query (gn_msg_mark_record) and contacts in other queries (gn_msg_mark). */
    uint8_t marks_len;
    uint16_t marks[GN_MSG_MARKS_MAX];
    /* In GET_PROVIDERS, requests the page of providers that starts at `position` (overlay/kad/providers.h). */
    bool has_position;
    uint64_t position;
    /* Arguments of PUT and ADD_PROVIDER. */
    uint8_t token[GN_MSG_TOKEN_BYTES];
    struct gn_slice record; /* The encoded record, 1 to GN_MSG_RECORD_MAX bytes long. */
    /* Write only if the stored sequence number equals `cas_seq`. The value 0 also matches a missing record. */
    bool has_cas;
    uint64_t cas_seq;
    /* Arguments of PING and PROBE_ME. */
    bool has_nonce;
    uint8_t nonce[GN_MSG_NONCE_BYTES];
    /* In PROBE_ME, 0 asks the receiver to dial back, and 1 asks it to delegate the dial-back to another node. */
    uint8_t hops;
    /* Set in a forwarded PROBE_ME, where `subject` is the node to dial. Otherwise the sender is dialled. */
    bool has_subject;
    struct gn_contact subject;
    /* Arguments of RECORDS, which requests the records after `from` and up to `until`. */
    struct gn_msg_place from;
    bool has_until;
    struct gn_msg_place until;
    /* The address to which the query was sent, or family GN_ADDR_NONE. With it, the receiver detects a query that an
     * impostor has forwarded in order to pose as the receiver. */
    struct gn_addr dialled;
    /* The address at which the sender is reachable if it differs from the source address, such as a mapped port. In
     * PROBE_ME it is the address to dial. Family GN_ADDR_NONE means the source address. */
    struct gn_addr reached;
};

struct gn_msg_reply {
    uint64_t txid;
    uint8_t status; /* A value of enum gn_msg_status, or an unknown status. */
    bool has_token;
    uint8_t token[GN_MSG_TOKEN_BYTES];
    struct gn_slice values[GN_MSG_VALUES_MAX]; /* Encoded records, each 1 to GN_MSG_RECORD_MAX bytes long. */
    size_t values_len;
    bool values_is_list; /* The values are encoded as an array. Otherwise `values_len` is 0 or 1. */
    bool has_next;       /* In a reply to RECORDS, more records may follow the position `next`. */
    bool from_newcomer;  /* The responder is not sure yet that it has reached the network of its bootstrap names. */
    bool from_relay;     /* The responder relays, has a public address, and accepts spare reservations. */
    bool has_position;   /* The reply is a page of providers, and the next page starts at `position`. */
    uint64_t position;
    struct gn_msg_place next;
    size_t contacts_len;
    /* IPv4 contacts followed by IPv6 contacts, in the sender's order. The addresses are not validated. Elements
     * beyond `contacts_len` are undefined, because clearing them would cost 2% of a simulation's time. This field
     * must remain last. */
    struct gn_contact contacts[GN_MSG_CONTACTS_MAX];
};

/* Encodes a query into `out` and stores its length in `out_len`. Returns GN_E_LIMIT if it exceeds `cap`, or
 * GN_E_INVALID if a length is out of range or the method is unsupported. `out` is undefined after an error. */
GN_MUST_CHECK enum gn_err gn_msg_query_encode(uint8_t *out, size_t *out_len, size_t cap, const struct gn_msg_query *q);
/* Decodes a query, whose record then points into `body`. On GN_E_MALFORMED, only the txid of `q` is set.
 * `txid_known`, which may be NULL, reports whether the txid could be read so that an error reply is possible. */
GN_MUST_CHECK enum gn_err gn_msg_query_decode(struct gn_msg_query *q, bool *txid_known, struct gn_slice body);

/* Encodes a reply into `out` and stores its length in `out_len`. Returns GN_E_LIMIT if it exceeds `cap`, or
 * GN_E_INVALID if a count or length is out of range or a contact has no address. */
GN_MUST_CHECK enum gn_err gn_msg_reply_encode(uint8_t *out, size_t *out_len, size_t cap, const struct gn_msg_reply *r);
/* Decodes a reply, whose values then point into `body`. On GN_E_MALFORMED, `r` is cleared. */
GN_MUST_CHECK enum gn_err gn_msg_reply_decode(struct gn_msg_reply *r, struct gn_slice body);
/* Resets a reply to zero, without touching the contacts array. */
void gn_msg_reply_clear(struct gn_msg_reply *r);
/* Returns the number of bytes that gn_msg_reply_encode would write. */
size_t gn_msg_reply_size(const struct gn_msg_reply *r);

/* Returns a 16-bit fingerprint of a contact, salted with the txid. A collision therefore does not repeat in the next
 * query, and an attacker cannot choose an id that hides another contact. */
uint16_t gn_msg_mark(uint64_t txid, const struct gn_contact *c);
/* Returns the same result as gn_msg_mark, from a key that gn_msg_mark_key has precomputed. */
uint16_t gn_msg_mark_from_key(uint64_t txid, const uint64_t key[2]);
/* Precomputes the input of gn_msg_mark_from_key for an IPv4 contact. For other contacts, sets key[1] to 0 and
 * returns false. */
bool gn_msg_mark_key(uint64_t key[2], const struct gn_contact *c);
/* Returns the 16-bit fingerprint of a record's key and sequence number, salted with the txid. */
uint16_t gn_msg_mark_record(uint64_t txid, const struct gn_msg_place *place, uint64_t seq);
/* Compares two record positions, and returns a result like that of memcmp. */
int gn_msg_place_compare(const struct gn_msg_place *a, const struct gn_msg_place *b);

/* These functions return a static name such as "FIND_NODE" or "OK", and "?" for an unknown number. */
const char *gn_msg_method_name(unsigned method);
const char *gn_msg_status_name(unsigned status);
/* Converts a reply status to the error that an operation reports. Unknown statuses become GN_E_REFUSED. */
enum gn_err gn_msg_status_err(unsigned status);

#endif
