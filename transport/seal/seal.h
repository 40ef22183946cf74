/* transport/seal/seal.h - sealed datagrams: encrypted, authenticated, forward-secret queries in one round trip.
 *
 * Call sodium_init once before using this module. Only one thread may use a seal at a time. The module does no I/O:
 * the caller supplies the monotonic time (`now`), the machine's wall clock (`wall`) and a random seed. No state is
 * kept for an unauthenticated packet. The format is in docs/protocol/dht.md, "Sealed datagrams".
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_H
#define GN_TRANSPORT_SEAL_SEAL_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"

/* Maximum size of a datagram, which is the minimum IPv6 MTU minus the IPv6 and UDP headers. */
#define GN_SEAL_DATAGRAM_MAX 1232U
/* Queries are padded to this size, so that even the largest reply is at most three times as large as its query. This
 * limits traffic amplification. */
#define GN_SEAL_QUERY_PAD 416U
#define GN_SEAL_QUERY_MIN 160U /* Padded size of a query whose reply is at most 200 bytes long. */
/* Size of an epoch record, which is a node's short-lived public key signed with its identity. The layout is key 32 |
 * epoch u64 | signature 64. */
#define GN_SEAL_EPOCH_RECORD 104U
#define GN_SEAL_QUERY_BODY_MAX 1135U     /* Maximum body size of a query that does not include the sender's identity. */
#define GN_SEAL_QUERY_BODY_MAX_SELF 999U /* Maximum body size of a query that includes the sender's identity. */

struct gn_seal_config {
    uint8_t identity_seed[32]; /* The node's Ed25519 seed. gn_seal_free wipes the derived keys. */
    uint8_t net_id[16];
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    uint32_t pending_max; /* Maximum pending queries. 0 selects 1,024. */
    /* Maximum number of peers for which keys for outgoing queries are cached. 0 selects 4,096. */
    uint32_t initiator_cache;
    /* Maximum number of clients for which keys for incoming queries are cached. 0 selects 4,096. */
    uint32_t responder_cache;
    uint8_t rng_seed[32]; /* Secret seed for the random number generator. */
    /* Sequence number of the node's first short-lived key (epoch key). It must exceed the numbers used in earlier
     * runs. 0 selects the current Unix time. */
    gn_wall_s epoch;
    /* If true, peers are asked for the time, and the time on which most of them agree overrides the local wall
     * clock. */
    bool clock;
    /* Enables hidden mode, in which an outsider cannot discover members by replaying a captured packet. All nodes of
     * the network must use the same value. */
    bool hidden;
};

struct gn_seal_counters {
    uint64_t queries_sent, queries_opened, replies_sent, replies_opened, rekeys_sent, rekeys_taken, retries_sent,
        retries_taken;
    uint64_t dropped_malformed, dropped_auth, dropped_unknown, dropped_rate, dh_done, cache_hits;
};

/* The result of receiving a datagram. The slices in an event are valid until the next call on the same struct
 * gn_seal. */
enum gn_seal_event_type {
    GN_SEAL_NOTHING, /* The datagram was dropped or needs no further action. */
    GN_SEAL_SEND,    /* The caller must send `packet` to `addr`. It is a REKEY, a RETRY or a repeated query. */
    GN_SEAL_QUERY,
    GN_SEAL_REPLY,
};

/* The secret state that is needed to reply to one query. The caller may copy it and keep it for a few seconds. */
struct gn_seal_reply_key {
    uint8_t k_r[32];
    uint8_t req_tag[8];
    uint8_t src_token[16]; /* A token with which the sender can prove in later queries that it owns its address. */
    uint8_t dst_tag[4]; /* Identifies which of this node's short-lived keys (epoch keys) the query was encrypted for. */
    struct gn_addr addr;
    uint64_t told;      /* This node's wall-clock time if the sender of the query requested it, and otherwise 0. */
    uint16_t reply_max; /* Maximum size of the REPLY datagram. */
    bool want_record;
};

struct gn_seal_event {
    enum gn_seal_event_type type;
    struct gn_addr addr;
    struct gn_slice packet;
    struct gn_slice body;
    /* Fields for GN_SEAL_QUERY. */
    struct gn_seal_reply_key reply_key;
    bool addr_proved;
    bool has_self;
    struct gn_contact self;
    uint8_t client_key[32];
    size_t reply_body_max;
    /* Fields for GN_SEAL_REPLY. */
    uint64_t cookie;        /* The cookie that was passed to gn_seal_query. */
    struct gn_contact from; /* The responder's authenticated id, short-lived public key (epoch key) and address. */
    struct gn_addr observed;
};

struct gn_seal;
/* Creates the state for encrypted datagrams, including the node's first short-lived key. The caller frees `*out`
 * with gn_seal_free. The allocator and the log must outlive `*out`. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_seal_new(struct gn_seal **out, const struct gn_seal_config *config, gn_time_us now,
                                      gn_wall_s wall);
/* Wipes all keys and frees `s`. */
void gn_seal_free(struct gn_seal *s);

/* Returns true if the identity of an unknown sender is worth verifying. Otherwise the costly signature check is
 * skipped and has_self stays false. The function is called from within gn_seal_receive. */
typedef bool (*gn_seal_wants_fn)(void *owner, const struct gn_contact *self, struct gn_slice body);
/* Sets the filter for sender identities. Without a filter, every identity is verified. */
void gn_seal_set_wants(struct gn_seal *s, gn_seal_wants_fn fn, void *owner);
/* Declares whether the network has a key. With a key, the limits per subnet apply to each IP address instead. */
void gn_seal_set_keyed(struct gn_seal *s, bool has_network_key);

/* Returns this node's id, which is valid until gn_seal_free. */
const struct gn_id *gn_seal_id(const struct gn_seal *s);
/* Copies this node's current short-lived public key (epoch key) to `epk`. The key may change during gn_seal_timer. */
void gn_seal_epoch_key(const struct gn_seal *s, uint8_t epk[32]);
/* Returns true if `responder` has this node's id, but an epoch key that this process has not created. */
bool gn_seal_is_duplicate(const struct gn_seal *s, const struct gn_contact *responder);

struct gn_seal_request {
    uint64_t cookie; /* The caller's identifier for this query. */
    /* The recipient. If its id is zero, any node at the address may respond, and the id is learned from that node's
     * REKEY packet. */
    const struct gn_contact *to;
    struct gn_slice body;
    /* If true, the query includes this node's id and its signed short-lived public key (epoch record). */
    bool introduce;
    bool brief; /* If true, the reply is known to be short, so an anonymous query needs less padding. */
    gn_time_us expires_at;
};

/* Writes a sealed query to `packet`, which must hold GN_SEAL_DATAGRAM_MAX bytes. A copy of the query stays pending
 * until it is answered, cancelled or expires. Calling again with the same cookie retransmits the original query with
 * a new nonce and the new expires_at. Replies are accepted only from to->addr. `introduce` takes effect only if the
 * body leaves 136 bytes free.
 *
 * After an error nothing must be sent. The errors are:
 * - GN_E_INVALID: the address is unusable, expires_at has passed, or a hidden network lacks the recipient's id.
 * - GN_E_LIMIT: the body is longer than GN_SEAL_QUERY_BODY_MAX.
 * - GN_E_FULL: pending_max queries are already pending.
 * - GN_E_NO_MEMORY: allocation failed.
 */
GN_MUST_CHECK enum gn_err gn_seal_query(struct gn_seal *s, uint8_t *packet, size_t *packet_len,
                                        const struct gn_seal_request *request, gn_time_us now);
/* Removes the pending query with this cookie, so that a late reply is dropped. */
void gn_seal_cancel(struct gn_seal *s, uint64_t cookie);

/* Writes an encrypted reply to `packet`, which must hold GN_SEAL_DATAGRAM_MAX bytes. Returns GN_E_LIMIT if `body`
 * exceeds the query's reply_body_max. Returns GN_E_EXPIRED if the reply must include one of this node's signed
 * short-lived keys and that key has since been wiped. */
GN_MUST_CHECK enum gn_err gn_seal_reply(struct gn_seal *s, uint8_t *packet, size_t *packet_len,
                                        const struct gn_seal_reply_key *key, struct gn_slice body, gn_time_us now);

/* Processes an untrusted datagram whose first byte is 0x04 to 0x07, and writes the result to `event`. An invalid
 * datagram is counted and yields GN_SEAL_NOTHING. */
void gn_seal_receive(struct gn_seal *s, struct gn_seal_event *event, const struct gn_addr *from,
                     struct gn_slice datagram, gn_time_us now, gn_wall_s wall);

/* Rotates keys and removes expired queries. Call this function at gn_seal_deadline. */
void gn_seal_timer(struct gn_seal *s, gn_time_us now, gn_wall_s wall);
/* Returns when gn_seal_timer must be called next. */
gn_time_us gn_seal_deadline(const struct gn_seal *s);
/* Immediately replaces the ephemeral key that this node uses for outgoing queries. Call this function after an
 * address change or a suspend. */
void gn_seal_network_changed(struct gn_seal *s, gn_time_us now);
/* Returns the counters of `s`, which are valid until gn_seal_free. */
const struct gn_seal_counters *gn_seal_counters(const struct gn_seal *s);

/* ---- Network time: the time on which most peers agree ---- */
/* Unix time of 2024-01-01. A clock that shows an earlier time is assumed to be unset. */
#define GN_SEAL_TIME_SINCE UINT64_C(1704067200)
enum gn_seal_time_state {
    GN_SEAL_TIME_UNKNOWN, /* Too few peers have reported the time, or they disagree. */
    GN_SEAL_TIME_RIGHT,
    GN_SEAL_TIME_WRONG,
};
struct gn_seal_time {
    enum gn_seal_time_state state;
    int64_t ahead_s; /* Seconds by which this machine's clock is ahead of the peers, or 0 if they agree. */
    uint32_t peers;  /* Number of peers that agree on the time, counting at most one per subnet. */
    uint32_t heard;  /* Number of peers that have reported the time. */
};
/* Compares the machine's clock with the peers' clocks, and writes the result to `out`. */
void gn_seal_time(struct gn_seal *s, struct gn_seal_time *out, gn_time_us now, gn_wall_s wall);
/* Returns the time on which the peers agree if the machine's clock is known to be wrong. Otherwise returns `wall`. */
gn_wall_s gn_seal_wall(struct gn_seal *s, gn_time_us now, gn_wall_s wall);
/* Returns the number of hours since 1970 according to the clocks of the other members. Hidden mode binds packets to
 * this value. */
uint64_t gn_seal_hour(const struct gn_seal *s);
/* Reports the total time for which the machine has been suspended, because `now` does not advance during a suspend. */
void gn_seal_slept(struct gn_seal *s, gn_time_us slept);

/* Computes a network id as BLAKE2b-128(name, key = BLAKE2b-256(secret)). A public network has an empty secret. */
void gn_seal_net_id(uint8_t net_id[16], struct gn_slice name, struct gn_slice secret);

#endif
