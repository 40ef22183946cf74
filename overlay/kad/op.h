/* overlay/kad/op.h - operations: what was asked for, from its start to its one DONE event.
 *
 * Life: in the slab of struct gn_kad, from start to DONE (a GET may go on behind to repair old replicas).
 * Threads: one owner. Purity: pure.
 *
 * An operation without id (0) is our own upkeep or republishing: it makes no events.
 */
#ifndef GN_OVERLAY_KAD_OP_H
#define GN_OVERLAY_KAD_OP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/backoff.h"
#include "base/timer.h"
#include "overlay/io.h"
#include "overlay/kad/lookup.h"
#include "overlay/kad/sybil_lookup.h"

struct gn_kad;
struct gn_publish_put;

#define GN_OPS_MAX 256U /* default of running operations that have an id */
#define GN_OPS_OWN 32U  /* places beyond, for our own */
#define GN_OP_TIMEOUT_US GN_SECONDS(10)
#define GN_OP_PROVIDERS_MAX 64U
#define GN_OP_EARLY_TENTHS 100U   /* nearer than 10 gaps is one of the 16 closest in 95 of 100 cases */
#define GN_OP_NEAREST_TENTHS 200U /* farther nodes are not written to before the lookup is over */
#define GN_OP_SURE_TENTHS 60U     /* the same where many of those that are named are dead */
#define GN_OP_ENOUGH_PERCENT 75U  /* of the holders: then a put is done, and the rest is written behind */

enum gn_op_state {
    GN_OP_LOCAL,  /* waits for our own store */
    GN_OP_SINGLE, /* one query: PING, the first of BOOTSTRAP */
    GN_OP_LOOKUP,
    GN_OP_STORE,  /* PUTs are on their way */
    GN_OP_REPAIR, /* DONE was told; last answers are awaited, then old replicas are repaired */
    GN_OP_ROUND,  /* REPUBLISH: the publisher is at work */
};

/* Providers told so far: an identifying part of the node id, and the expiry told. */
struct gn_op_provider {
    uint64_t tag;
    gn_wall_s expiry;
};

/* State of an operation that queries one given contact: PING, and the first step of BOOTSTRAP. */
struct gn_op_single {
    gn_book_handle contact;    /* The node to query. The operation holds a reference. */
    uint32_t call;             /* Handle of the pending call, or 0. */
    struct gn_backoff backoff; /* Delay between BOOTSTRAP attempts. */
    gn_time_us rtt_us;         /* Round-trip time that a PING measured. */
    bool answered;             /* The bootstrap node has replied. */
    bool is_check;             /* BOOTSTRAP continues with a lookup only if the reply lists unknown neighbours. */
};

/* State of GET and GET_PROVIDERS. */
struct gn_op_read {
    struct gn_op_provider *providers; /* Providers reported so far. Allocated for the first provider. */
    uint8_t providers_len;
    uint8_t replies; /* Number of distinct nodes that returned a valid record. */
};

/* State of the writes to other nodes: PUT, PROVIDE, and the read repair after a GET. */
struct gn_op_write {
    uint64_t cas_seq;
    uint32_t ttl_s;  /* Lifetime of a provider record. 0 selects the maximum. */
    uint32_t ticket; /* Identifies the write to the publisher. 0 if the publisher did not start the write. */
    uint16_t stored, conflicts;
    uint8_t holders;   /* Number of nodes that should store the record. */
    uint8_t pending;   /* Number of nodes with a pending write or token request. */
    uint8_t missed;    /* Number of nodes that timed out or were busy, so a later attempt may succeed. */
    bool fills_region; /* The lookup finds all nodes of the key's region, for the region cache (region.h). */
    bool used_region;  /* The holders came from the region cache, so no lookup was made. */
};

/* State of the write to this node's own store. */
struct gn_op_local {
    bool pending;        /* The local store has not responded yet. */
    bool compared;       /* The stored record has been read and compared, so the next response is for the write. */
    bool counts_as_copy; /* The publisher stores the record, which counts as one copy once it is durable. */
    bool awaits_keep;    /* The remote writes have finished, but the publisher's copy is not durable yet. */
    bool cas_kept;       /* The compare-and-set succeeded, and the record was passed to the publisher. */
    uint8_t keep_err;    /* The reason why the publisher could not store the record (enum gn_err). */
};

struct gn_op {
    /* Identity and state. */
    gn_op_id id;
    uint32_t handle;
    uint8_t state;   /* A value of enum gn_op_state. */
    bool reported;   /* The DONE event has been emitted. */
    uint8_t refusal; /* The last error from a write or from reading the local store (enum gn_err). */
    uint32_t req;    /* Number of the pending store request, or 0. */

    /* Parameters of the command. */
    struct gn_id target;
    uint32_t flags; /* Bits of enum gn_command_flags. */
    uint8_t type;   /* A value of enum gn_command_type. */
    uint8_t kind;   /* A value of enum gn_record_kind. */
    uint8_t why;    /* A value of enum gn_query_why. */
    uint8_t replies_min;
    uint8_t *record; /* The record to store (PUT), or the best record so far (GET). The operation owns it. */
    size_t record_len;

    /* Timing. */
    gn_time_us began;
    struct gn_timer deadline;
    struct gn_timer wake; /* Resumes a blocked lookup, ends the wait for a slow store, or retries a bootstrap. */
    bool may_extend;      /* The caller set no timeout, so pacing and a slow network may extend the deadline. */

    /* State that only some kinds of operation use. */
    struct gn_op_single single;
    struct gn_op_read read;
    struct gn_op_write write;
    struct gn_op_local local;
    struct gn_lookup lookup;
    struct gn_sybil_lookup sybil;
};

/* Starts what the command asks for, or does it at once. INVALID: the command makes no sense. EXISTS: an operation with
 * that id runs. FULL: too many run. NO_MEMORY. Errors of the record (PUT). After an error there is no DONE event. */
GN_MUST_CHECK enum gn_err gn_op_command(struct gn_kad *k, const struct gn_command *c);
/* A background FIND of our own, as good as may be. FULL, NO_MEMORY. */
enum gn_err gn_op_find_own(struct gn_kad *k, const struct gn_id *target, enum gn_query_why why);
/* A BOOTSTRAP of our own, as good as may be. FULL, NO_MEMORY. */
enum gn_err gn_op_bootstrap_own(struct gn_kad *k, gn_book_handle contact);
/* Asks the contact once for our own neighbourhood. When it names several nodes there that we do not know, a BOOTSTRAP
 * of our own goes on with them; gn_lost_peers_looked hears of it. FULL, NO_MEMORY. */
enum gn_err gn_op_check_own(struct gn_kad *k, gn_book_handle contact);
/* A background PUT for the publisher, which is told the end under its ticket. FULL: no place, or the lookup of its
 * region is on its way. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_op_put_own(struct gn_kad *k, const struct gn_publish_put *put);
/* Its DONE event says CANCELLED. NOT_FOUND: no such operation. */
GN_MUST_CHECK enum gn_err gn_op_cancel(struct gn_kad *k, gn_op_id id);

/* ---- Events, from overlay.c ---- */
/* `reply` NULL: the answer was false. `call` has not ended yet, but is over. */
void gn_op_replied(struct gn_kad *k, const struct gn_call *call, const struct gn_msg_reply *reply);
/* The call moved to its next stage. */
void gn_op_stalled(struct gn_kad *k, const struct gn_call *call);
void gn_op_deadline(struct gn_kad *k, struct gn_op *op);
void gn_op_wake(struct gn_kad *k, struct gn_op *op);
void gn_op_stored(struct gn_kad *k, const struct gn_store_answer *answer);
/* What the publisher keeps is durable, or not; ends nothing yet. */
void gn_op_kept(struct gn_kad *k, uint8_t kind, const struct gn_id *target, enum gn_err err);
/* After gn_op_kept: ends the operations that waited for it. */
void gn_op_settle_kept(struct gn_kad *k);
/* The publisher's round is over: ends the operations that waited for it. */
void gn_op_settle_round(struct gn_kad *k);

/* Is this a BOOTSTRAP that still runs? A node that answers it may enter the table. */
bool gn_op_is_bootstrap(const struct gn_kad *k, uint32_t handle);
/* Does any BOOTSTRAP run, after its first answer? */
bool gn_op_bootstraps(const struct gn_kad *k);
/* Operations with an id. */
size_t gn_op_len(const struct gn_kad *k);
/* Frees all of them, without events. */
void gn_op_fini(struct gn_kad *k);

#endif
