/* overlay/kad/rpc.h - queries on their way: what each is for, and when it is slow, late, dead.
 *
 * Life: embedded in struct gn_kad. Threads: one owner. Purity: pure.
 *
 * A call goes through: waiting -> slow (soft timeout: its slot in a lookup is free) -> late (it should not be waited
 * for any longer; where many packets are lost this comes again and again, for its owner to repeat the query) -> dead
 * (hard timeout). An answer counts at any time before it is dead. A call outlives the operation that made it, so that
 * the table learns from every answer and every silence.
 *
 * The timeouts grow with the measured round-trip time. The last few calls that timed out are remembered, so that a
 * reply that arrives even later still yields a measurement and lengthens the timeouts of the next calls.
 */
#ifndef GN_OVERLAY_KAD_RPC_H
#define GN_OVERLAY_KAD_RPC_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slab.h"
#include "base/timer.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/rtt.h"

#define GN_RPC_CALLS_MAX 1024U
#define GN_RPC_EXPIRED 4U /* calls that are remembered after their timeout */

struct gn_kad;
struct gn_msg_query;

/* What gets the answer. */
enum gn_call_owner {
    GN_CALL_NO_OWNER,     /* its operation has ended */
    GN_CALL_LOOKUP,       /* slot = place in the lookup */
    GN_CALL_STORE,        /* slot = place in the lookup */
    GN_CALL_SIDE,         /* slot = place in the operation's lookup beside the target */
    GN_CALL_PING,         /* an operation's single query */
    GN_CALL_CHECK,        /* upkeep of the table */
    GN_CALL_MOVED,        /* is it still there, or at `instead`? slot = silences so far */
    GN_CALL_PROBE,        /* PROBE_ME, and the PING of a dial-back: the node that answers does not enter the table */
    GN_CALL_KEY_TRANSFER, /* RECORDS (kad/key_transfer.h) */
};

struct gn_call_for {
    uint8_t owner; /* enum gn_call_owner */
    uint8_t slot;
    uint8_t why; /* enum gn_query_why */
    uint32_t op; /* handle of the operation, or 0 */
};

enum gn_call_stage { GN_CALL_WAITING, GN_CALL_SLOW, GN_CALL_LATE, GN_CALL_DEAD };

struct gn_call {
    struct gn_timer timer;
    uint64_t txid;
    gn_time_us sent_at;
    gn_book_handle to;
    gn_book_handle instead; /* held: the same node at another address; mostly 0 */
    struct gn_call_for purpose;
    uint32_t soft_us;
    uint32_t again_us; /* so long after sent_at it was sent again, the last time; 0: it was not */
    uint8_t why;       /* enum gn_query_why; to_whom forgets it when the operation ends */
    uint8_t via;       /* enum gn_via */
    uint8_t stage;     /* enum gn_call_stage */
    uint8_t err;       /* enum gn_err: why it is dead, when the transport said so */
    bool extended : 1; /* A "not found" result depends on this reply, so it is awaited for longer. */
    bool read : 1;     /* It is a datagram query that writes nothing, so the peer replies immediately. */
    bool measured : 1; /* its time says something about the path: one transmission, no disk at the other end */
    bool first : 1;    /* nothing was known about the peer's round-trip time */
};

/* A call that timed out. */
struct gn_rpc_expired {
    uint32_t salt;    /* the upper half of its txid */
    uint32_t sent_ms; /* wraps around */
    uint16_t peer;    /* the first bytes of the peer's id; 0 if the id was not known */
    uint8_t owner;    /* enum gn_call_owner */
    bool used;
};

struct gn_rpc {
    struct gn_slab calls;
    struct gn_rtt path; /* over the replies of all peers */
    struct gn_rpc_expired expired[GN_RPC_EXPIRED];
    uint8_t expired_next;
    /* How many of the nodes that we asked lately answered, and how many did not: both are halved from time to time. */
    uint16_t answered, silent;
    uint16_t unheard; /* timeouts since the last answer */
    uint16_t lost;    /* queries that were lost on their way: an answer came later, or the second time */
};

void gn_rpc_init(struct gn_rpc *rpc, const struct gn_alloc *alloc);
/* A node answered. */
void gn_rpc_note_answer(struct gn_rpc *rpc);
/* Was it this call's last repetition that was answered now, and not an earlier query, late? */
bool gn_rpc_was_lost(const struct gn_call *call, gn_time_us now);
/* A query was not answered in time. It counts when the next answer comes, unless many have failed until then: a node
 * that hears nothing at all has no network, and learns nothing about the others. */
void gn_rpc_note_silence(struct gn_rpc *rpc);
/* So many queries were not answered in time by a node that lives. */
void gn_rpc_note_lost(struct gn_rpc *rpc, unsigned silences);
/* A tenth of the nodes that we asked lately did not answer: nodes come and go, and what we learn today is over
 * tomorrow. */
bool gn_rpc_is_high_churn(const struct gn_rpc *rpc);
/* Many packets are lost: a silence says little, and a query is sent several times. */
bool gn_rpc_is_lossy(const struct gn_rpc *rpc);
/* Stretches a timeout that suits ordinary paths to the round-trip times that this node has measured. */
gn_time_us gn_rpc_stretch(const struct gn_rpc *rpc, gn_time_us timeout);
/* Returns the round-trip time that a reply to this call shows, or 0 if it shows none. */
gn_time_us gn_rpc_sample_of(const struct gn_call *call, gn_time_us now);
/* If this reply belongs to a remembered call that has timed out, forgets the call, fills `owner` and returns the time
 * that the reply took. Otherwise returns 0. */
gn_time_us gn_rpc_take_expired(struct gn_kad *k, uint8_t *owner, uint64_t txid, const struct gn_id *from);
/* Drops all calls. */
void gn_rpc_fini(struct gn_kad *k);

/* Sends `q` (sets its txid; the upper half stays if the caller has drawn it) to `to`, of which it holds a reference;
 * gives the call's handle. A message longer than a datagram needs GN_VIA_STREAM. FULL: too many calls, or the outbox is
 * full. NO_MEMORY. LIMIT: too long. */
GN_MUST_CHECK enum gn_err gn_rpc_send(struct gn_kad *k, uint32_t *call, gn_book_handle to, enum gn_via via,
                                      struct gn_msg_query *q, struct gn_call_for purpose);
/* The same query again, under the same txid. Errors as above; the call goes on in any case. */
enum gn_err gn_rpc_resend(struct gn_kad *k, uint32_t call, struct gn_msg_query *q);
/* NULL: over. */
struct gn_call *gn_rpc_get(const struct gn_kad *k, uint32_t call);
/* Its answer is for the table alone. A call that is over is ignored. */
void gn_rpc_disown(struct gn_kad *k, uint32_t call);
/* The call's timer is due: moves it to its next stage. A dead one stays until gn_rpc_end. */
void gn_rpc_advance(struct gn_kad *k, struct gn_call *call);
/* The call that this txid belongs to and that this peer may answer; NULL: none. */
struct gn_call *gn_rpc_match(const struct gn_kad *k, uint64_t txid, const struct gn_id *from);
/* The call of this txid, whichever node may answer it; NULL: none. */
struct gn_call *gn_rpc_by_txid(const struct gn_kad *k, uint64_t txid);
/* Ends it: its memory is free afterwards. */
void gn_rpc_end(struct gn_kad *k, struct gn_call *call);

#endif
