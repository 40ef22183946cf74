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

#include <stdbool.h>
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
#define GN_SEAL_CLIENT_KEY_OLD_US GN_SECONDS(5) /* Replies for the previous client key are accepted for this long. */
#define GN_SEAL_CLIENT_KEY_PACKETS (UINT32_C(1) << 20)
#define GN_SEAL_REKEYS_MAX 4U /* Maximum signatures that are verified for one query. */

/* A peer whose epoch key has been verified. entry.key is the peer's id. */
struct gn_seal_peer {
    struct gn_seal_cache_entry entry;
    uint8_t epk[32];
    struct gn_seal_keys keys;
    uint8_t token[GN_SEAL_TOKEN];
    uint64_t epoch;      /* The highest epoch number seen from this peer. */
    uint32_t generation; /* The generation of the client key from which `keys` was derived, or 0. */
    uint8_t dst_tag[4];
};

struct gn_seal_initiator {
    struct gn_seal_context *context; /* Borrowed from the seal. */
    struct gn_seal_keypair client;
    uint32_t generation; /* Counts the client keys, starting at 1. */
    uint32_t packets;    /* Number of packets sealed with the current client key. */
    gn_time_us rotate_at;
    gn_time_us old_until; /* Replies for earlier client keys are accepted until this time. */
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

/* Updates a known peer from a verified, fresh record. Returns false if a newer record is already known. */
bool gn_seal_initiator_learn(struct gn_seal_initiator *i, const struct gn_id *id,
                             const uint8_t record[GN_SEAL_EPOCH_RECORD]);

enum gn_seal_acquaintance {
    GN_SEAL_STRANGER,
    GN_SEAL_RENEWED, /* The peer is known with a different epoch key. */
    GN_SEAL_PROVED,  /* This epoch key of the peer has already been verified. */
};
enum gn_seal_acquaintance gn_seal_initiator_recall(struct gn_seal_initiator *i, const struct gn_id *id,
                                                   const uint8_t record[GN_SEAL_EPOCH_RECORD]);

/* Removes the peers whose epochs are invalid according to the network time. */
void gn_seal_initiator_forget_old(struct gn_seal_initiator *i);

/* Replaces the client key, and wipes the derived keys except those of pending queries. */
void gn_seal_initiator_rotate(struct gn_seal_initiator *i, gn_time_us now);
void gn_seal_initiator_timer(struct gn_seal_initiator *i, gn_time_us now);
gn_time_us gn_seal_initiator_deadline(const struct gn_seal_initiator *i);

#endif
