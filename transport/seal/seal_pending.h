/* transport/seal/seal_pending.h - pending queries, indexed by cookie, request tag and expiry time.
 *
 * The set must not move after initialization.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_PENDING_H
#define GN_TRANSPORT_SEAL_SEAL_PENDING_H

#include <stdbool.h>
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

#define GN_SEAL_PENDING_TAGS 3U    /* Replies to this many recent transmissions are accepted. */
#define GN_SEAL_PENDING_INLINE 96U /* Bodies up to this size need no separate allocation. */

/* One pending query. docs/reference/protocol.md section 2.4 describes its states. */
struct gn_seal_pending {
    struct gn_heap_node node;
    uint32_t handle;
    uint32_t generation; /* The generation of the client key from which `keys` was derived, or 0. */
    uint64_t cookie;
    gn_time_us expires_at;
    struct gn_contact to; /* The recipient, with the epoch key that the last transmission used. */
    uint64_t epoch;       /* The number of that epoch key, or 0 while the key is unverified. */
    struct gn_seal_keys keys;
    uint8_t tags[GN_SEAL_PENDING_TAGS][GN_SEAL_REQ_TAG];
    uint8_t token[GN_SEAL_TOKEN]; /* The source token from a RETRY. */
    uint8_t *body;
    uint16_t body_len;
    uint8_t tags_len;
    uint8_t rekeys_seen; /* Number of signatures verified for this query. */
    bool proved;         /* True if the epoch key is verified, so the reply needs no record. */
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
/* Registers the tag of a new transmission, replacing the oldest if necessary. Returns GN_E_EXISTS if the tag is in
 * use, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_seal_pending_note(struct gn_seal_pendings *p, struct gn_seal_pending *q,
                                               const uint8_t tag[GN_SEAL_REQ_TAG]);
void gn_seal_pending_set_expiry(struct gn_seal_pendings *p, struct gn_seal_pending *q, gn_time_us expires_at);
/* Removes and wipes the query. */
void gn_seal_pending_remove(struct gn_seal_pendings *p, struct gn_seal_pending *q);
/* Removes all expired queries. */
void gn_seal_pendings_expire(struct gn_seal_pendings *p, gn_time_us now);
/* Removes the queries whose client key is older than `generation`. */
void gn_seal_pendings_drop_before(struct gn_seal_pendings *p, uint32_t generation);
/* Returns the earliest expiry time, or GN_TIME_NEVER if no query is pending. */
gn_time_us gn_seal_pendings_deadline(const struct gn_seal_pendings *p);

#endif
