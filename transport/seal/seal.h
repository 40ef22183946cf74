/* transport/seal/seal.h - sealed datagrams: encrypted, authenticated, forward-secret queries in one round trip.
 *
 * Call sodium_init once before using this module. Only one thread may use a seal at a time. The module does no I/O:
 * the caller supplies the monotonic time (`now`), the machine's wall clock (`wall`) and a random seed. No state is
 * kept for an unauthenticated packet. The format is in docs/reference/protocol.md, "Sealed datagrams".
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_H
#define GN_TRANSPORT_SEAL_SEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_SEAL_DATAGRAM_MAX 1232U /* The minimum IPv6 MTU minus the IPv6 and UDP headers. */
#define GN_SEAL_QUERY_PAD 416U /* Queries are padded to this size, so that a reply is at most three times as large. */
#define GN_SEAL_QUERY_MIN 160U /* Padded size of a brief query, whose reply has at most 200 bytes. */
#define GN_SEAL_EPOCH_RECORD 104U        /* Size of an epoch record: key 32 | epoch u64 | signature 64. */
#define GN_SEAL_QUERY_BODY_MAX 1135U     /* Largest body of an anonymous query. */
#define GN_SEAL_QUERY_BODY_MAX_SELF 999U /* Largest body of a query that includes the sender's identity. */

struct gn_seal_config {
    uint8_t identity_seed[32]; /* The node's Ed25519 seed. gn_seal_free wipes the derived keys. */
    uint8_t net_id[16];
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    uint32_t pending_max;     /* Maximum pending queries. 0 selects 1,024. */
    uint32_t initiator_cache; /* Maximum queried peers whose keys are cached. 0 selects 4,096. */
    uint32_t responder_cache; /* Maximum querying clients whose keys are cached. 0 selects 4,096. */
    uint8_t rng_seed[32];     /* Secret seed for the seal's random number generator. */
    /* The first epoch number, which must exceed those of earlier runs. 0 selects the current Unix time. */
    gn_wall_s epoch;
    bool clock; /* If true, peers are asked for the time, and their majority overrides `wall`. */
    /* If true, replaying a captured packet reveals no member. All nodes of the network must use the same value. */
    bool hidden;
};

struct gn_seal_counters {
    uint64_t queries_sent, queries_opened, replies_sent, replies_opened, rekeys_sent, rekeys_taken, retries_sent,
        retries_taken;
    uint64_t dropped_malformed, dropped_auth, dropped_unknown, dropped_rate, dh_done, cache_hits;
};

/* The result of receiving a datagram. The slices in an event are valid until the next call on the seal. */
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
    uint8_t src_token[16]; /* A token with which the initiator can prove its address in later queries. */
    uint8_t dst_tag[4];    /* Identifies the epoch key for which the query was sealed. */
    struct gn_addr addr;
    uint64_t told;      /* This node's clock if the initiator requested the time, and otherwise 0. */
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
    struct gn_contact from; /* The responder's authenticated id, epoch key and address. */
    struct gn_addr observed;
};

struct gn_seal;
/* Creates a seal and its first epoch key. The caller frees `*out` with gn_seal_free. The allocator and the log must
 * outlive the seal. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_seal_new(struct gn_seal **out, const struct gn_seal_config *config, gn_time_us now,
                                      gn_wall_s wall);
/* Wipes all keys and frees the seal. */
void gn_seal_free(struct gn_seal *s);

/* Returns true if the identity of an unknown sender is worth verifying. Otherwise the costly signature check is
 * skipped and has_self stays false. The function is called from within gn_seal_receive. */
typedef bool (*gn_seal_wants_fn)(void *owner, const struct gn_contact *self, struct gn_slice body);
/* Sets the filter for sender identities. Without a filter, every identity is verified. */
void gn_seal_set_wants(struct gn_seal *s, gn_seal_wants_fn fn, void *owner);

/* Returns this node's id, which is valid until gn_seal_free. */
const struct gn_id *gn_seal_id(const struct gn_seal *s);
/* Copies the current public epoch key to `epk`. The key may change during gn_seal_timer. */
void gn_seal_epoch_key(const struct gn_seal *s, uint8_t epk[32]);

struct gn_seal_request {
    uint64_t cookie; /* The caller's identifier for this query. */
    /* The recipient. If its id is zero, any node at the address may respond, and its REKEY reveals the id. */
    const struct gn_contact *to;
    struct gn_slice body;
    bool introduce; /* If true, the query includes this node's id and epoch record. */
    bool brief;     /* If true, the reply is known to be short, so an anonymous query needs less padding. */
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

/* Writes a sealed reply to `packet`, which must hold GN_SEAL_DATAGRAM_MAX bytes. Returns GN_E_LIMIT if `body`
 * exceeds the query's reply_body_max, and GN_E_EXPIRED if the query requested the record of an epoch key that has
 * since been wiped. */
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
/* Replaces the client key immediately. Call this function after an address change or a suspend. */
void gn_seal_network_changed(struct gn_seal *s, gn_time_us now);
/* Returns the seal's counters, which are valid until gn_seal_free. */
const struct gn_seal_counters *gn_seal_counters(const struct gn_seal *s);

/* ---- Network time: the time on which most peers agree ---- */
/* 2024-01-01. A clock that shows an earlier time is assumed to be unset. */
#define GN_SEAL_TIME_SINCE UINT64_C(1704067200)
enum gn_seal_time_state {
    GN_SEAL_TIME_UNKNOWN, /* Too few peers have reported the time, or they disagree. */
    GN_SEAL_TIME_RIGHT,
    GN_SEAL_TIME_WRONG,
};
struct gn_seal_time {
    enum gn_seal_time_state state;
    int64_t ahead_s; /* Seconds by which this machine's clock is ahead of the peers, or 0 if they agree. */
    uint32_t peers;  /* Number of peers in distinct address groups that agree on the time. */
    uint32_t heard;  /* Number of peers that have reported the time. */
};
/* Compares the machine's clock with the peers' clocks, and writes the result to `out`. */
void gn_seal_time(struct gn_seal *s, struct gn_seal_time *out, gn_time_us now, gn_wall_s wall);
/* Returns the network time if the machine's clock is known to be wrong, and otherwise `wall`. */
gn_wall_s gn_seal_wall(struct gn_seal *s, gn_time_us now, gn_wall_s wall);
/* Returns the current hour since 1970 as the members of a hidden network count it. */
uint64_t gn_seal_hour(const struct gn_seal *s);
/* Reports the total time for which the machine has been suspended, because `now` does not advance during a suspend. */
void gn_seal_slept(struct gn_seal *s, gn_time_us slept);

/* Computes a network id as BLAKE2b-128(name, key = BLAKE2b-256(secret)). A public network has an empty secret. */
void gn_seal_net_id(uint8_t net_id[16], struct gn_slice name, struct gn_slice secret);

#endif
