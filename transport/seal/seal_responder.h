/* transport/seal/seal_responder.h - the receiving side of queries: client keys, source tokens and overload
 * protection.
 *
 * The responder keeps only caches and rate limits, so clearing them costs time but breaks nothing. The struct must
 * not move after initialization.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_RESPONDER_H
#define GN_TRANSPORT_SEAL_SEAL_RESPONDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/ratelimit.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/seal/seal.h"
#include "transport/seal/seal_cache.h"
#include "transport/seal/seal_context.h"
#include "transport/seal/seal_initiator.h"
#include "transport/seal/seal_token.h"

/* Replies per second to unvalidated addresses. Beyond these limits, the response is a RETRY. */
#define GN_SEAL_UNPROVED_RATE 100U
#define GN_SEAL_UNPROVED_BURST 400U
#define GN_SEAL_UNPROVED_GROUP_RATE 10U
#define GN_SEAL_UNPROVED_GROUP_BURST 40U
/* The load is high above this many key agreements per second, about 10% of a core. A signature check counts as two. */
#define GN_SEAL_LOAD_HIGH 2000U
/* High load ends after a second with fewer key agreements than this. */
#define GN_SEAL_LOAD_LOW 1000U
/* Key agreements per second for one validated address group while the load is high. */
#define GN_SEAL_LOADED_GROUP_RATE 200U
#define GN_SEAL_LOADED_GROUP_BURST 400U
#define GN_SEAL_GROUPS_MAX 1024U

/* The keys for one client key and one local epoch. entry.key is the client key. */
struct gn_seal_client {
    struct gn_seal_cache_entry entry;
    struct gn_seal_keys keys;
    uint8_t self_tag[8]; /* Keyed hash of the client's verified identity, or zero if there is none. */
    uint8_t dst_tag[4];  /* The tag of the local epoch key. */
    uint8_t reserved[4];
};

/* The costly work requested in the current second. Refused work counts too, so that high load lasts as long as the
 * flood. */
struct gn_seal_load {
    gn_time_us second_at;
    uint32_t wanted;
    bool high;
};

struct gn_seal_responder {
    struct gn_seal_context *context; /* Borrowed from the seal. */
    struct gn_seal_initiator *peers; /* Borrowed. It learns the epoch keys that arrive in queries. */
    /* Optional filter for sender identities (see gn_seal_wants_fn). */
    bool (*wants_self)(void *owner, const struct gn_contact *self, struct gn_slice body);
    void *owner;
    struct gn_seal_cache clients;
    struct gn_seal_tokens tokens;
    struct gn_seal_load load;
    struct gn_ratelimit unproved;
    struct gn_ratelimit_table unproved_groups;
    struct gn_ratelimit_table loaded_groups;
};

void gn_seal_responder_init(struct gn_seal_responder *r, struct gn_seal_context *context,
                            struct gn_seal_initiator *peers, uint32_t clients_max, gn_time_us now);
void gn_seal_responder_fini(struct gn_seal_responder *r);
/* Handles a QUERY. The event is GN_SEAL_QUERY, GN_SEAL_SEND with a REKEY or RETRY, or GN_SEAL_NOTHING. */
void gn_seal_responder_query(struct gn_seal_responder *r, struct gn_seal_event *event,
                             const struct gn_seal_arrival *in);
/* Implements gn_seal_reply. */
GN_MUST_CHECK enum gn_err gn_seal_responder_reply(struct gn_seal_responder *r, uint8_t *packet, size_t *packet_len,
                                                  const struct gn_seal_reply_key *key, struct gn_slice body);
/* Wipes the cached keys of expired epochs. Call this function when a new epoch starts. */
void gn_seal_responder_epoch_began(struct gn_seal_responder *r);

#endif
