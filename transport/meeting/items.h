/* transport/meeting/items.h - the keys and formats of the items that nodes store in the Mainline DHT.
 *
 * Every item has a fixed size and is encrypted. Its keys are derived from a topic, which is a node id, the public part
 * of a code, or zero for the member list. The formats are in docs/protocol/mainline.md, "Meeting through Mainline".
 */
#ifndef GN_TRANSPORT_MEETING_ITEMS_H
#define GN_TRANSPORT_MEETING_ITEMS_H

#include "base/rng.h"
#include "base/time.h"
#include "transport/nat/candidates.h"
#include "transport/nat/punch.h"

#define GN_MEETING_DAY_S 86400U
#define GN_MEETING_SKEW_S 900U /* Largest difference between the clocks of two nodes that can still meet. */
#define GN_MEETING_RECORD_LASTS_S 7200U
#define GN_MEETING_RECORD_RENEWAL_S 3600U
#define GN_MEETING_ADDRS_MAX 4U
#define GN_MEETING_RELAYS_MAX 2U
#define GN_MEETING_MAILBOX_REQUESTS 4U
#define GN_MEETING_MEMBER_LIST_MAX 16U

/* The sizes of the encrypted items, and of one request in a mailbox. */
#define GN_MEETING_RECORD_BYTES 363U
#define GN_MEETING_MAILBOX_BYTES 837U
#define GN_MEETING_MEMBER_LIST_BYTES 681U
#define GN_MEETING_REQUEST_BYTES 191U

enum gn_meeting_kind { GN_MEETING_RECORD, GN_MEETING_MAILBOX, GN_MEETING_MEMBER_LIST };
enum gn_meeting_family { GN_MEETING_IPV4 = 1, GN_MEETING_IPV6 = 2 };

struct gn_meeting_keys {
    uint8_t seed[32]; /* The seed of the key pair that signs the Mainline item. */
    uint8_t cipher[32];
};

struct gn_meeting_identity {
    struct gn_id id;
    uint8_t secret[64]; /* The Ed25519 secret key in libsodium's format. */
};

/* The addresses at which a node takes part in hole punching. The family of a missing address is GN_ADDR_NONE. */
struct gn_meeting_endpoint {
    struct gn_addr v4, v6; /* The public addresses. */
    struct gn_addr lan;    /* A private IPv4 address, for a peer behind the same router. */
    struct gn_addr second; /* The public IPv4 address of a second uplink, which is encoded instead of `lan`. */
    bool ports_vary;       /* The IPv4 router uses a different port for each destination. */
    bool is_mixed;         /* Only the second uplink uses a different port for each destination. */
    bool may_search;       /* The node takes part in port searches. */
};

struct gn_meeting_record {
    struct gn_id id;
    gn_wall_s expires;
    uint8_t poll_s;   /* Seconds between two polls of the mailbox, or 0 if the node does not poll. */
    bool seeks_relay; /* The node has no relay, but may soon have one. */
    struct gn_meeting_endpoint endpoint;
    /* Up to GN_MEETING_ADDRS_MAX addresses and GN_MEETING_RELAYS_MAX relays. The encoder omits all other entries. */
    struct gn_nat_candidates candidates;
};

struct gn_meeting_request {
    struct gn_id caller;
    uint8_t secret[GN_PUNCH_SECRET];
    struct gn_meeting_endpoint endpoint;
    bool will_repeat; /* The caller writes the mailbox again if it is still waiting after a few seconds. */
};

/* A request that only the owner of the mailbox can open. */
struct gn_meeting_sealed {
    gn_wall_s time;
    uint8_t bytes[GN_MEETING_REQUEST_BYTES];
};

struct gn_meeting_mailbox {
    struct gn_meeting_sealed requests[GN_MEETING_MAILBOX_REQUESTS]; /* Newest first. */
    size_t len;
};

struct gn_meeting_member {
    struct gn_id id;
    gn_wall_s time; /* When the member last added itself. */
};

struct gn_meeting_member_list {
    struct gn_meeting_member members[GN_MEETING_MEMBER_LIST_MAX]; /* Newest first. */
    size_t len;
};

/* Derives the keys of one item. `day` is the wall-clock time divided by GN_MEETING_DAY_S. */
void gn_meeting_derive_keys(struct gn_meeting_keys *out, enum gn_meeting_kind kind, const uint8_t net_id[16],
                            const struct gn_id *topic, uint64_t day);
/* Volunteers receive the next two keys instead of a code's topic, which does not follow from them. */
/* Returns the DHT key under which the host announces itself. The key is the first half of the topic. */
struct gn_id gn_meeting_alias(const struct gn_id *topic);
/* Returns the topic of the mailbox that wakes the host if the host has exactly these `families`. */
struct gn_id gn_meeting_wakeup_topic(const struct gn_id *topic, unsigned families);
/* Returns the bits of enum gn_meeting_family in which the endpoint has a public address. */
unsigned gn_meeting_endpoint_families(const struct gn_meeting_endpoint *e);
bool gn_meeting_endpoint_eq(const struct gn_meeting_endpoint *a, const struct gn_meeting_endpoint *b);
bool gn_meeting_endpoint_is_public(const struct gn_meeting_endpoint *e);
/* Returns true if the records differ at most in their expiry. */
bool gn_meeting_record_eq(const struct gn_meeting_record *a, const struct gn_meeting_record *b);
/* Returns true if two wall-clock times differ by at most GN_MEETING_SKEW_S. */
bool gn_meeting_is_recent(gn_wall_s time, gn_wall_s wall);

/* The decoders return GN_E_MALFORMED if the size, the encryption or a signature is wrong, and GN_E_VERSION for an
 * unknown format. They omit addresses that are unusable, and private addresses in a field for public addresses. */

/* Signs the record with `self`, whose id must be record->id, and encrypts it. */
void gn_meeting_record_encode(uint8_t out[GN_MEETING_RECORD_BYTES], const struct gn_meeting_record *record,
                              const struct gn_meeting_keys *keys, const struct gn_meeting_identity *self,
                              struct gn_rng *rng);
/* Verifies that the node out->id has signed the record for these keys. The caller checks the id and the expiry. */
GN_MUST_CHECK enum gn_err gn_meeting_record_decode(struct gn_meeting_record *out, struct gn_slice item,
                                                   const struct gn_meeting_keys *keys);

/* Signs the request with `self`, whose id must be request->caller, and encrypts it for `host`. The caller sets
 * out->time first. Returns GN_E_INVALID if `host` is not a valid public key. */
GN_MUST_CHECK enum gn_err gn_meeting_request_seal(struct gn_meeting_sealed *out,
                                                  const struct gn_meeting_request *request, const struct gn_id *host,
                                                  const struct gn_meeting_identity *self, struct gn_rng *rng);
GN_MUST_CHECK enum gn_err gn_meeting_request_open(struct gn_meeting_request *out,
                                                  const struct gn_meeting_sealed *sealed,
                                                  const struct gn_meeting_identity *self);

/* Inserts a request unless it is present. A full mailbox drops its oldest request, which may be the new one. */
void gn_meeting_mailbox_add(struct gn_meeting_mailbox *box, const struct gn_meeting_sealed *request);
void gn_meeting_mailbox_encode(uint8_t out[GN_MEETING_MAILBOX_BYTES], const struct gn_meeting_mailbox *box,
                               const struct gn_meeting_keys *keys, struct gn_rng *rng);
GN_MUST_CHECK enum gn_err gn_meeting_mailbox_decode(struct gn_meeting_mailbox *out, struct gn_slice item,
                                                    const struct gn_meeting_keys *keys);

/* Inserts a member, or advances its time. A full member list drops its oldest member, which may be the new one. */
void gn_meeting_member_list_add(struct gn_meeting_member_list *member_list, const struct gn_meeting_member *member);
void gn_meeting_member_list_encode(uint8_t out[GN_MEETING_MEMBER_LIST_BYTES],
                                   const struct gn_meeting_member_list *member_list, const struct gn_meeting_keys *keys,
                                   struct gn_rng *rng);
GN_MUST_CHECK enum gn_err gn_meeting_member_list_decode(struct gn_meeting_member_list *out, struct gn_slice item,
                                                        const struct gn_meeting_keys *keys);

#endif
