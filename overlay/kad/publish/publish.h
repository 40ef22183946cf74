/* overlay/kad/publish/publish.h - the publisher, which republishes owned records, hands off held records, and expires
 * old records.
 *
 * An owned record is republished until its end, which is the expiry of its store entry. Republishing happens after
 * 45% (+-10%) of the lifetime of a copy, and depends on the kind:
 *
 *   immutable  each copy expires at the end or after 48 h, whichever is first
 *   mutable    sent unchanged; the signed expiry is the end
 *   provider   signed again with the current addresses, valid for up to 24 h
 *
 * At most inflight_max publications run concurrently. When a key is due, the other keys of its region that are
 * nearly due are published with it, so that one lookup serves all of them (region.h).
 *
 * A held record is one that this node stores for another node. It is handed off, which means written to the k
 * closest nodes, once an hour unless another node has stored it here within that hour (Kademlia, section 2.5). At
 * most 16 provider records per key are handed off, because providers also republish their own records.
 *
 * An owned record that too few nodes have stored is under-replicated. It is retried after 2 s, 8 s and 32 s, and then
 * with a backoff of 1 to 30 minutes.
 *
 * Expired records are deleted every minute. Each owned key takes about 200 bytes of memory.
 */
#ifndef GN_OVERLAY_KAD_PUBLISH_PUBLISH_H
#define GN_OVERLAY_KAD_PUBLISH_PUBLISH_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "overlay/env.h"
#include "overlay/io.h"
#include "overlay/overlay.h"

#define GN_PUBLISH_OWNED_MAX 65536U /* Default limit for the number of keys that this node publishes and renews. */
/* Default limit for concurrent publications, including the replication of other nodes' records. */
#define GN_PUBLISH_INFLIGHT_MAX 4U
#define GN_PUBLISH_PERCENT 45U
#define GN_PUBLISH_HANDOFF_US GN_HOURS(1)
#define GN_PUBLISH_EXPIRE_US GN_MINUTES(1)
#define GN_PUBLISH_PROVIDER_BYTES_MAX 512U /* Maximum length of an encoded provider record. */
#define GN_PUBLISH_BATCH 64U               /* Records per store request in the scan for this node's own records. */

/* A request to store one record on the nodes closest to `target`. The record is valid only during the callback. */
struct gn_publish_put {
    uint32_t ticket; /* A nonzero number that must be passed to gn_publish_finished. */
    uint8_t kind;    /* A value of enum gn_record_kind. */
    struct gn_id target;
    struct gn_slice record;
    bool handoff; /* The record belongs to another node, and this node only replicates it. */
    /* Nearby keys will be published next, so the lookup should find all nodes of their region (region.h). */
    bool sweep;
};

/* The callbacks through which the publisher uses the rest of the overlay. */
struct gn_publish_calls {
    /* Starts a background PUT. After GN_OK, gn_publish_finished must be called exactly once, later. GN_E_FULL causes
     * a retry, and any other error counts as a failed publication. The callback must not call the publisher. */
    enum gn_err (*start_put)(void *ctx, struct gn_outbox *box, const struct gn_publish_put *put);
    /* Returns the length in bits of the key prefix that defines a region of the key space (region.h), or 0 if
     * unknown. May be NULL. */
    unsigned (*region_bits)(void *ctx);
    /* Reports whether a record from gn_publish_keep or gn_publish_provide was written to disk. After an error the
     * record is not republished, unless an earlier version was stored. This callback may be NULL, and must not call
     * the publisher. */
    void (*kept)(void *ctx, uint8_t kind, const struct gn_id *target, enum gn_err err);
};

struct gn_publish_config {
    const struct gn_id *self;
    const struct gn_publish_calls *calls;
    void *ctx;          /* The first argument of each callback. */
    uint32_t owned_max; /* Maximum number of keys that this node publishes. 0 selects GN_PUBLISH_OWNED_MAX. */
    /* Maximum number of concurrent publications. 0 selects GN_PUBLISH_INFLIGHT_MAX. Values above 64 are treated as
     * 64. */
    uint16_t inflight_max;
    bool no_handoff; /* If true, the records that are stored for other nodes are never replicated. */
};

/* An announcement that this node provides some content. */
struct gn_publish_announcement {
    struct gn_id content;
    gn_wall_s end; /* Time at which the announcement ends. With UINT64_MAX, it lasts until gn_publish_drop is called. */
    bool keep;     /* Store the record locally, and republish it until `end`. */
    uint8_t record[GN_PUBLISH_PROVIDER_BYTES_MAX];
    size_t record_len;
};

struct gn_publish_stats {
    size_t owned;
    size_t due; /* Number of this node's keys that are due for republishing but have not been started yet. */
    /* Waiting time of the most overdue key. A growing value means that publishing is falling behind. */
    gn_time_us late_us;
    gn_time_us next_due; /* Due time of the next key, or GN_TIME_NEVER if no key is scheduled. */
    size_t inflight;
    size_t under_replicated;        /* Number of this node's records that too few nodes have stored. */
    size_t values_under_replicated; /* The same number without provider records. */
    /* Counts since the start: publications that failed, and other nodes' records that were replicated successfully. */
    uint32_t failed, handed_on;
    bool scanned; /* The initial scan of the store has found all of this node's own records. */
};

struct gn_publish;

/* Creates a publisher. `config` is copied. `env`, `counters` and the objects that `config` points to must outlive
 * the publisher. */
GN_MUST_CHECK enum gn_err gn_publish_new(struct gn_publish **out, const struct gn_publish_config *config,
                                         const struct gn_env *env, struct gn_overlay_counters *counters,
                                         gn_time_us now);
void gn_publish_free(struct gn_publish *p);

/* Starts scanning the store for this node's own records, which are then republished within 5 minutes. Call it once
 * after the node has started. */
GN_MUST_CHECK enum gn_err gn_publish_start(struct gn_publish *p, struct gn_outbox *box, gn_time_us now);

/* Writes a record to the local store and schedules its republication. The caller performs the first publication.
 * `end` is the time until which an immutable record is renewed, and is ignored for a mutable record. Returns
 * GN_E_LIMIT if there are already owned_max keys or the expiry is too distant. Returns GN_E_INVALID for a provider
 * record (use gn_publish_provide), and GN_E_FULL if too many store writes are pending. Other errors are from
 * decoding or verifying the record. */
GN_MUST_CHECK enum gn_err gn_publish_keep(struct gn_publish *p, struct gn_outbox *box, struct gn_slice record,
                                          gn_wall_s end, gn_time_us now, gn_wall_s wall);
/* Writes a signed provider record to a->record for the caller to publish. If a->keep is set, the record is also
 * stored and republished. Returns GN_E_AGAIN if this node's addresses are not known yet; with a->keep, the record is
 * then published once they are. Returns GN_E_EXPIRED if a->end has passed. GN_E_LIMIT and GN_E_FULL mean the same as
 * for gn_publish_keep. */
GN_MUST_CHECK enum gn_err gn_publish_provide(struct gn_publish *p, struct gn_outbox *box,
                                             struct gn_publish_announcement *a, gn_time_us now, gn_wall_s wall);
/* Deletes an owned record from the local store and stops republishing it. Remote copies remain until they expire.
 * Returns GN_E_NOT_FOUND if the record is not owned. */
GN_MUST_CHECK enum gn_err gn_publish_drop(struct gn_publish *p, struct gn_outbox *box, uint8_t kind,
                                          const struct gn_id *target);
bool gn_publish_owns(const struct gn_publish *p, uint8_t kind, const struct gn_id *target);
/* Returns true if the store write of an owned record is still pending. The `kept` callback will report its result. */
bool gn_publish_is_keeping(const struct gn_publish *p, uint8_t kind, const struct gn_id *target);

/* Sets the addresses for provider records, of which at most GN_RECORD_ADDRS_MAX are used. After a change, all
 * provider records are republished within a minute. */
void gn_publish_set_addrs(struct gn_publish *p, const struct gn_addr *addrs, size_t addrs_len, gn_time_us now);
/* Starts a round that republishes all owned records now, including those that the initial scan has yet to find. A
 * running round is restarted. The round ends when each key has been attempted once or has been dropped. */
void gn_publish_all(struct gn_publish *p, gn_time_us now);
/* Works like gn_publish_all for a node that is about to stop. The round includes only the under-replicated values,
 * and the limit on concurrent publications is raised permanently. With `held`, the round also includes the values
 * that this node stores for other nodes. */
void gn_publish_hand_over(struct gn_publish *p, bool held, gn_time_us now);
/* Returns true exactly once, when the pass that gn_publish_all started has finished. */
bool gn_publish_round_ends(struct gn_publish *p);
/* Returns the progress of the pass that gn_publish_all started, or its result if it has finished. */
const struct gn_publish_round *gn_publish_round(const struct gn_publish *p);

/* Republishes all of this node's records within a minute, because the network has grown rapidly or has gained a
 * second server. If `held` is true, the records that are stored for other nodes are also replicated. */
void gn_publish_grown(struct gn_publish *p, bool held, gn_time_us now);

/* Republishes the mutable records that were updated at or after `since`, because a partition has healed. This node's
 * own records are due now. The records of other nodes follow within 15 s, unless another node writes them first. */
void gn_publish_updates(struct gn_publish *p, gn_wall_s since, gn_time_us now, gn_wall_s wall);

/* Returns true if `addr` is private, or is in the address group of one of this node's addresses. The second test finds
 * the neighbours that have a public IPv6 address. */
bool gn_publish_is_on_lan(const struct gn_publish *p, const struct gn_addr *addr);
/* Reports whether a node outside this node's LAN stored the record of a PUT. */
void gn_publish_note_spread(struct gn_publish *p, uint8_t kind, const struct gn_id *target, bool left_lan);
/* Reports a reply from the DHT server at `addr`. If that server is outside the LAN, the owned records that no such
 * node has stored are republished after 2 s. The delay doubles each time that a record still does not leave the LAN. */
void gn_publish_server_replied(struct gn_publish *p, const struct gn_addr *addr, gn_time_us now);

/* Reports that too few nodes stored the record of a PUT. If it is one of this node's own records, it is retried. */
void gn_publish_note_under_replicated(struct gn_publish *p, uint8_t kind, const struct gn_id *target, gn_time_us now);
/* Reports that no node replied to a PUT. The under-replicated records are retried 2 s after the next reply from any
 * DHT server. */
void gn_publish_await_peer(struct gn_publish *p);
/* Records whether enough nodes stored the record of a PUT, without changing its schedule. */
void gn_publish_note_copies(struct gn_publish *p, uint8_t kind, const struct gn_id *target, bool enough);
/* Reports that the PUT with this ticket has finished with `stored` acknowledgements. If `stored` is 0 and the record
 * is this node's own, it is retried. */
void gn_publish_finished(struct gn_publish *p, uint32_t ticket, enum gn_err err, unsigned stored, gn_time_us now);
/* Handles the response to a store request whose owner is GN_REQ_PUBLISH. */
GN_MUST_CHECK enum gn_err gn_publish_store(struct gn_publish *p, struct gn_outbox *box,
                                           const struct gn_store_answer *answer, gn_time_us now, gn_wall_s wall);
/* Runs the tasks that are due. Returns an error if the outbox is full, and the affected tasks are retried later. */
GN_MUST_CHECK enum gn_err gn_publish_timer(struct gn_publish *p, struct gn_outbox *box, gn_time_us now, gn_wall_s wall);
gn_time_us gn_publish_deadline(struct gn_publish *p);
void gn_publish_stats(const struct gn_publish *p, struct gn_publish_stats *out, gn_time_us now);

#endif
