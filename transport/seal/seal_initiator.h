/* transport/seal/seal_initiator.h - the sending side of queries: the client key, known peers and pending queries.
 *
 * A query passes through these states, and ends only by its REPLY, by gn_seal_cancel or by expiring:
 *   PROBE (id or epoch key unknown) --REKEY--> ASK
 *   ASK (sealed for a known epoch key) --REPLY--> done, --REKEY (once)--> ASK, --RETRY (once)--> ASK with the token
 *
 * The struct must not move after initialization.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_INITIATOR_H
#define GN_TRANSPORT_SEAL_SEAL_INITIATOR_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/seal/seal.h"
#include "transport/seal/seal_cache.h"
#include "transport/seal/seal_context.h"
#include "transport/seal/seal_pending.h"

#define GN_SEAL_CLIENT_KEY_US GN_MINUTES(10)
/* After this node replaces its ephemeral key for queries, replies that use the previous key are still accepted for
 * this long. */
#define GN_SEAL_CLIENT_KEY_OLD_US GN_SECONDS(5)
#define GN_SEAL_CLIENT_KEY_PACKETS (UINT32_C(1) << 20)
#define GN_SEAL_REKEYS_MAX 4U /* Maximum signatures that are verified for one query. */

/* A peer whose short-lived public key (epoch key) has been verified. entry.key is the peer's id. */
struct gn_seal_peer {
    struct gn_seal_cache_entry entry;
    uint8_t epk[32];
    struct gn_seal_keys keys;
    uint8_t token[GN_SEAL_TOKEN];
    uint64_t epoch; /* The highest sequence number seen on any of this peer's short-lived keys. */
    /* Sequence number of this node's ephemeral key from which `keys` was derived, or 0 if `keys` is not set. */
    uint32_t generation;
    uint8_t dst_tag[4];
};

struct gn_seal_initiator {
    struct gn_seal_context *context; /* The shared state, which the enclosing struct gn_seal owns. */
    struct gn_seal_keypair client;
    uint32_t generation; /* Sequence number of this node's current ephemeral key for queries, starting at 1. */
    uint32_t packets;    /* Number of packets that were encrypted with this node's current ephemeral key. */
    gn_time_us rotate_at;
    gn_time_us old_until; /* Replies that use this node's earlier ephemeral keys are accepted until this time. */
    struct gn_seal_cache peers;
    struct gn_seal_pendings pendings;
};

void gn_seal_initiator_init(struct gn_seal_initiator *i, struct gn_seal_context *context, uint32_t peers_max,
                            uint32_t pending_max, gn_time_us now);
void gn_seal_initiator_fini(struct gn_seal_initiator *i);

/* Implements gn_seal_query. */
GN_MUST_CHECK enum gn_err gn_seal_initiator_query(struct gn_seal_initiator *i, uint8_t *packet, size_t *packet_len,
                                                  const struct gn_seal_request *request, gn_time_us now);
void gn_seal_initiator_cancel(struct gn_seal_initiator *i, uint64_t cookie);

/* These functions handle a REPLY, a REKEY and a RETRY. An invalid packet leaves `event` at GN_SEAL_NOTHING. */
void gn_seal_initiator_reply(struct gn_seal_initiator *i, struct gn_seal_event *event,
                             const struct gn_seal_arrival *in);
void gn_seal_initiator_rekey(struct gn_seal_initiator *i, struct gn_seal_event *event,
                             const struct gn_seal_arrival *in);
void gn_seal_initiator_retry(struct gn_seal_initiator *i, struct gn_seal_event *event,
                             const struct gn_seal_arrival *in);

/* Updates a known peer's short-lived key from a record whose signature and age have been checked. Returns false if a
 * newer key is already known. */
bool gn_seal_initiator_learn(struct gn_seal_initiator *i, const struct gn_id *id,
                             const uint8_t record[GN_SEAL_EPOCH_RECORD]);

enum gn_seal_acquaintance {
    GN_SEAL_STRANGER,
    GN_SEAL_RENEWED, /* The peer is known, but with a different short-lived key. */
    GN_SEAL_PROVED,  /* This short-lived key of the peer has already been verified. */
};
enum gn_seal_acquaintance gn_seal_initiator_recall(struct gn_seal_initiator *i, const struct gn_id *id,
                                                   const uint8_t record[GN_SEAL_EPOCH_RECORD]);

/* Removes the peers whose short-lived keys are too old or too far in the future, judged by the time on which the
 * peers agree. */
void gn_seal_initiator_forget_old(struct gn_seal_initiator *i);

/* Replaces this node's ephemeral key for queries. Wipes the keys that were derived from the old key, except those of
 * pending queries. */
void gn_seal_initiator_rotate(struct gn_seal_initiator *i, gn_time_us now);
void gn_seal_initiator_timer(struct gn_seal_initiator *i, gn_time_us now);
gn_time_us gn_seal_initiator_deadline(const struct gn_seal_initiator *i);

#endif
