/* transport/seal/seal_pending.h - pending queries, indexed by cookie, request tag and expiry time.
 *
 * The set must not move after initialization.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_PENDING_H
#define GN_TRANSPORT_SEAL_SEAL_PENDING_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/heap.h"
#include "base/map.h"
#include "base/slab.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/seal/seal_keys.h"
#include "transport/seal/seal_wire.h"

/* When a query is retransmitted, a reply to any of this many most recent transmissions is accepted. */
#define GN_SEAL_PENDING_TAGS 3U
#define GN_SEAL_PENDING_INLINE 96U /* Bodies up to this size need no separate allocation. */

/* One pending query. docs/protocol/dht.md, "The initiator's states", describes its states. */
struct gn_seal_pending {
    struct gn_heap_node node;
    uint32_t handle;
    /* Sequence number of this node's ephemeral key from which `keys` was derived, or 0 if `keys` is not set. */
    uint32_t generation;
    uint64_t cookie;
    gn_time_us expires_at;
    /* The recipient, including the short-lived public key that the last transmission was encrypted for. */
    struct gn_contact to;
    uint64_t epoch; /* Sequence number of the recipient's short-lived key in `to`, or 0 while that key is unverified. */
    struct gn_seal_keys keys;
    uint8_t tags[GN_SEAL_PENDING_TAGS][GN_SEAL_REQ_TAG];
    uint8_t token[GN_SEAL_TOKEN]; /* The address validation token from a RETRY packet. */
    uint8_t *body;
    uint16_t body_len;
    uint8_t tags_len;
    uint8_t rekeys_seen; /* Number of signatures verified for this query. */
    /* True if the recipient's short-lived key is already verified, so the reply need not include its signature. */
    bool proved;
    bool introduce;
    bool brief;
    bool rekeyed;
    bool retried;
    uint8_t body_inline[GN_SEAL_PENDING_INLINE];
};

struct gn_seal_pendings {
    const struct gn_alloc *alloc;
    struct gn_slab slab;
    struct gn_map by_cookie;
    struct gn_map by_tag;
    struct gn_heap by_expiry;
};

void gn_seal_pendings_init(struct gn_seal_pendings *p, const struct gn_alloc *alloc, uint32_t limit);
void gn_seal_pendings_fini(struct gn_seal_pendings *p);
/* Adds a query with a copy of `body`. The cookie must be unused. Returns GN_E_FULL or GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_seal_pending_add(struct gn_seal_pendings *p, struct gn_seal_pending **out, uint64_t cookie,
                                              struct gn_slice body, gn_time_us expires_at);
struct gn_seal_pending *gn_seal_pending_by_cookie(const struct gn_seal_pendings *p, uint64_t cookie);
struct gn_seal_pending *gn_seal_pending_by_tag(const struct gn_seal_pendings *p, const uint8_t tag[GN_SEAL_REQ_TAG]);
/* Registers the request tag of a new transmission, replacing the query's oldest tag if necessary. Returns
 * GN_E_EXISTS if the tag is in use. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_seal_pending_note(struct gn_seal_pendings *p, struct gn_seal_pending *q,
                                               const uint8_t tag[GN_SEAL_REQ_TAG]);
void gn_seal_pending_set_expiry(struct gn_seal_pendings *p, struct gn_seal_pending *q, gn_time_us expires_at);
/* Removes and wipes the query. */
void gn_seal_pending_remove(struct gn_seal_pendings *p, struct gn_seal_pending *q);
/* Removes all expired queries. */
void gn_seal_pendings_expire(struct gn_seal_pendings *p, gn_time_us now);
/* Removes the queries that were sent with an ephemeral key whose sequence number is less than `generation`. */
void gn_seal_pendings_drop_before(struct gn_seal_pendings *p, uint32_t generation);
/* Returns the earliest expiry time, or GN_TIME_NEVER if no query is pending. */
gn_time_us gn_seal_pendings_deadline(const struct gn_seal_pendings *p);

#endif
