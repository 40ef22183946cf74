/* overlay/kad/rpc.h - tracks calls, which are queries that await a reply, and their timeouts.
 *
 * A call passes through these stages, and its reply is accepted until it is dead:
 *
 *   waiting  the query has been sent
 *   slow     the soft timeout has passed, so a lookup may query another node
 *   late     the owner should stop waiting; under high packet loss this stage recurs, to trigger retransmissions
 *   dead     the hard timeout has passed
 *
 * A call outlives the operation that made it, so that the routing table learns from every reply and timeout.
 *
 * The timeouts grow with the measured round-trip time. The last few calls that timed out are remembered, so that a
 * reply that arrives even later still yields a measurement and lengthens the timeouts of the next calls.
 */
#ifndef GN_OVERLAY_KAD_RPC_H
#define GN_OVERLAY_KAD_RPC_H

#include <stdint.h>

#include "base/slab.h"
#include "base/timer.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/rtt.h"

#define GN_RPC_CALLS_MAX 1024U
/* Number of timed-out queries that are remembered, so that a very late reply still yields a round-trip time. */
#define GN_RPC_EXPIRED 4U

struct gn_kad;
struct gn_msg_query;

/* The module that receives the reply to a query. */
enum gn_call_owner {
    GN_CALL_NO_OWNER, /* The reply only updates the routing table, for example because the operation has ended. */
    GN_CALL_LOOKUP,   /* A lookup query. `slot` is the node's slot in the shortlist. */
    GN_CALL_STORE,    /* A write or token request. `slot` is the node's slot in the shortlist. */
    /* A query of an auxiliary lookup around a suspected Sybil cluster (sybil_lookup.h). `slot` is the node's index
     * in that lookup's shortlist. */
    GN_CALL_SIDE,
    GN_CALL_PING,  /* The single query of a PING or BOOTSTRAP operation, or the query for a page of providers. */
    GN_CALL_CHECK, /* A ping that maintains the routing table. */
    /* A ping to a node's old address, after the node has appeared at the new address in `instead`. `slot` counts the
     * timeouts so far. */
    GN_CALL_MOVED,
    GN_CALL_PROBE,        /* A PROBE_ME or a dial-back. The node that replies does not enter the routing table. */
    GN_CALL_KEY_TRANSFER, /* A RECORDS query (key_transfer.h). */
    GN_CALL_PROVIDER, /* A ping to a provider (providers.h), which affects neither the table nor the churn estimate. */
};

struct gn_call_for {
    uint8_t owner; /* A value of enum gn_call_owner. */
    uint8_t slot;
    uint8_t why; /* A value of enum gn_query_why. */
    uint32_t op; /* Handle of the operation that sent the query, or 0. */
};

enum gn_call_stage { GN_CALL_WAITING, GN_CALL_SLOW, GN_CALL_LATE, GN_CALL_DEAD };

struct gn_call {
    struct gn_timer timer;
    uint64_t txid;
    gn_time_us sent_at;
    gn_book_handle to;
    gn_book_handle instead; /* For GN_CALL_MOVED, a reference to the node's new contact. Otherwise 0. */
    struct gn_call_for purpose;
    uint32_t soft_us;
    uint32_t again_us; /* Time from `sent_at` to the last retransmission, or 0 if there was none. */
    uint8_t why; /* A copy of `purpose.why`, which is preserved when gn_rpc_disown detaches the query from its owner. */
    uint8_t via; /* A value of enum gn_via. */
    uint8_t stage;     /* A value of enum gn_call_stage. */
    uint8_t err;       /* The reason why the query failed (enum gn_err). */
    bool extended : 1; /* The result of the operation depends on this reply, so it is awaited for longer. */
    bool read : 1;     /* The query is a read-only datagram, so the peer replies immediately. */
    /* The reply gives a valid round-trip time, because the query was sent once and writes nothing. */
    bool measured : 1;
    bool first : 1;     /* The peer's round-trip time was unknown when the query was sent. */
    bool postponed : 1; /* The query's timer has been postponed once, because this node was stalled. */
};

/* A query that timed out. */
struct gn_rpc_expired {
    uint32_t salt;    /* The upper half of the query's transaction id. */
    uint32_t sent_ms; /* The low 32 bits of the send time in milliseconds. */
    uint16_t peer;    /* The first two bytes of the peer's id, or 0 if the id was unknown. */
    uint8_t owner;    /* A value of enum gn_call_owner. */
    bool used;
};

struct gn_rpc {
    struct gn_slab calls;
    struct gn_rtt path; /* Round-trip time estimate over the replies of all peers. */
    struct gn_rpc_expired expired[GN_RPC_EXPIRED];
    uint8_t expired_next;
    uint8_t unreached;      /* gn_lookup_unreached of the latest lookup that could not end early. */
    bool lookup_unanswered; /* Every query of a lookup has timed out, and no peer has replied since. */
    /* Numbers of recent queries that were answered and that timed out. Both are halved periodically. */
    uint16_t answered, silent;
    uint16_t unheard; /* Number of timeouts since the last reply. */
    uint16_t lost;    /* Number of recent queries that were lost although the peer was alive. */
};

void gn_rpc_init(struct gn_rpc *rpc, const struct gn_alloc *alloc);
/* Counts a reply in the statistics for churn and packet loss. */
void gn_rpc_note_answer(struct gn_rpc *rpc);
/* Returns true if a reply that arrives now probably answers the retransmission, which means that the original query
 * was lost. */
bool gn_rpc_was_lost(const struct gn_call *call, gn_time_us now);
/* Records a timeout, which is counted when the next reply arrives. A long run of timeouts is discarded, because it
 * indicates a local outage. */
void gn_rpc_note_silence(struct gn_rpc *rpc);
/* Reclassifies `silences` timeouts as packet loss, because the peer turned out to be alive. */
void gn_rpc_note_lost(struct gn_rpc *rpc, unsigned silences);
/* Returns true if more than 10% of the recent queries timed out, which indicates that nodes leave quickly. */
bool gn_rpc_is_high_churn(const struct gn_rpc *rpc);
/* Returns true if so many packets are lost that queries should be retransmitted more often. */
bool gn_rpc_is_lossy(const struct gn_rpc *rpc);
/* Lengthens a timeout that suits a typical network, in proportion to the round-trip times that this node has
 * measured. */
gn_time_us gn_rpc_stretch(const struct gn_rpc *rpc, gn_time_us timeout);
/* Returns the round-trip time that a reply to this query measures, or 0 if the reply gives no valid measurement. */
gn_time_us gn_rpc_sample_of(const struct gn_call *call, gn_time_us now);
/* Handles a reply to a query that has already timed out. If the query is still remembered, forgets it, fills `owner`
 * and returns the time that the reply took. Otherwise returns 0. */
gn_time_us gn_rpc_take_expired(struct gn_kad *k, uint8_t *owner, uint64_t txid, const struct gn_id *from);
/* Returns true if the error means that this node lacks a resource. Such an error says nothing about the peer, so the
 * query should be sent again later. */
bool gn_rpc_is_shortage(enum gn_err err);
/* Returns true if enough queries are free for a new operation to start without starving the running operations.
 * `waited` is the operation's waiting time so far, which gives older operations priority. */
bool gn_rpc_admits(const struct gn_rpc *rpc, gn_time_us waited);
/* Postpones a query's timer briefly, and returns true, if the timer fired so late that this node must have been
 * stalled. The reply may then be waiting unread in the socket. */
bool gn_rpc_postpone(struct gn_kad *k, struct gn_call *call);
/* Frees all pending queries without notifying their owners. */
void gn_rpc_fini(struct gn_kad *k);

/* Sends the query `q` to `to`, and stores its handle in `call`. Sets q->txid, but keeps its upper half if that is
 * nonzero. Returns GN_E_FULL if too many queries are pending or the outbox is full, and GN_E_LIMIT if the query is
 * too long for `via`. It can also return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_rpc_send(struct gn_kad *k, uint32_t *call, gn_book_handle to, enum gn_via via,
                                      struct gn_msg_query *q, struct gn_call_for purpose);
/* Retransmits a query with the same txid. The errors are those of gn_rpc_send, and the call remains pending in any
 * case. */
enum gn_err gn_rpc_resend(struct gn_kad *k, uint32_t call, struct gn_msg_query *q);
/* Returns the pending query for a handle, or NULL if the query has ended. */
struct gn_call *gn_rpc_get(const struct gn_kad *k, uint32_t call);
/* Detaches a pending query from its owner, so that its reply only updates the routing table. Does nothing if the
 * query has ended. */
void gn_rpc_disown(struct gn_kad *k, uint32_t call);
/* Moves a pending query to its next stage (slow, late or dead) when its timer fires. A dead query is not freed until
 * gn_rpc_end. */
void gn_rpc_advance(struct gn_kad *k, struct gn_call *call);
/* Returns the pending query with this txid if `from` is the node that was queried. Otherwise returns NULL. */
struct gn_call *gn_rpc_match(const struct gn_kad *k, uint64_t txid, const struct gn_id *from);
/* Returns the pending query with this txid, or NULL. */
struct gn_call *gn_rpc_by_txid(const struct gn_kad *k, uint64_t txid);
/* Cancels the timer of a pending query, and frees the query. */
void gn_rpc_end(struct gn_kad *k, struct gn_call *call);

#endif
