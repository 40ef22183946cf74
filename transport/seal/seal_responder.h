/* transport/seal/seal_responder.h - the receiving side of queries: client keys, source tokens and overload
 * protection.
 *
 * The responder keeps only caches and rate limits, so clearing them costs time but breaks nothing. The struct must
 * not move after initialization.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_RESPONDER_H
#define GN_TRANSPORT_SEAL_SEAL_RESPONDER_H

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

/* Limits on the replies per second to unvalidated addresses, in total and per subnet. Beyond these limits, the
 * response is a RETRY. */
#define GN_SEAL_UNPROVED_RATE 100U
#define GN_SEAL_UNPROVED_BURST 400U
#define GN_SEAL_UNPROVED_GROUP_RATE 10U
#define GN_SEAL_UNPROVED_GROUP_BURST 40U
/* The load is high above this many key agreements per second, about 10% of a core. A signature check counts as two. */
#define GN_SEAL_LOAD_HIGH 2000U
/* The responder leaves the high-load state after a second with fewer Diffie-Hellman computations than this. */
#define GN_SEAL_LOAD_LOW 1000U
/* Maximum number of Diffie-Hellman computations per second for the validated clients of one subnet while the load is
 * high. */
#define GN_SEAL_LOADED_GROUP_RATE 200U
#define GN_SEAL_LOADED_GROUP_BURST 400U
#define GN_SEAL_GROUPS_MAX 1024U

/* Cached encryption keys, derived from a client's ephemeral key and one of this node's short-lived keys. entry.key
 * is the client's key. */
struct gn_seal_client {
    struct gn_seal_cache_entry entry;
    struct gn_seal_keys keys;
    uint8_t self_tag[8]; /* Keyed hash of the client's verified identity, or zero if there is none. */
    uint8_t dst_tag[4];  /* Identifies this node's short-lived key from which the entry was derived. */
    uint8_t reserved[4];
};

/* Counts the expensive cryptographic operations that were requested in the current second. Refused operations count
 * too, so that the high-load state lasts as long as a flood does. */
struct gn_seal_load {
    gn_time_us second_at;
    uint32_t wanted;
    bool high;
};

struct gn_seal_responder {
    struct gn_seal_context *context; /* The shared state, which the enclosing struct gn_seal owns. */
    /* The sending side's peer cache, which is updated with the short-lived keys that arrive in queries. The
     * responder does not own it. */
    struct gn_seal_initiator *peers;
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
/* Wipes the cached keys that were derived from this node's expired short-lived keys. Call this function after each
 * key rotation. */
void gn_seal_responder_epoch_began(struct gn_seal_responder *r);

#endif
