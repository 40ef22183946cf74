/* overlay/kad/op/op.h - DHT operations, each of which carries out one command and ends with one DONE event.
 *
 * An operation may continue in the background after its DONE event, for example to repair outdated copies.
 * Operations with id 0 are internal maintenance or republishing, and emit no events.
 */
#ifndef GN_OVERLAY_KAD_OP_OP_H
#define GN_OVERLAY_KAD_OP_OP_H

#include <stddef.h>
#include <stdint.h>

#include "base/backoff.h"
#include "base/timer.h"
#include "overlay/io.h"
#include "overlay/kad/lookup/lookup.h"
#include "overlay/kad/lookup/sybil_lookup.h"

struct gn_kad;
struct gn_op_hooks;
struct gn_publish_put;

#define GN_OPS_MAX 256U /* Default limit of concurrent operations that the application starts. */
#define GN_OPS_OWN 32U  /* Number of internal operations that may run in addition to the application's operations. */
#define GN_OP_TIMEOUT_US GN_SECONDS(10)
#define GN_OP_PROVIDERS_MAX 64U
/* Nodes within this distance of a key are written to before the lookup finishes, because they are among the 16
 * closest with 95% probability. The unit is a tenth of the mean distance between adjacent nodes. */
#define GN_OP_EARLY_TENTHS 100U
/* Nodes farther from the key than this are written to only after the lookup has finished. The unit is a tenth of the
 * mean distance between adjacent nodes. */
#define GN_OP_NEAREST_TENTHS 200U
/* Under high churn, nodes within this distance of the key are queried even beyond the concurrency limit. The unit is
 * a tenth of the mean distance between adjacent nodes. */
#define GN_OP_SURE_TENTHS 60U
/* A write is reported as done when this percentage of the nodes that should store the record has acknowledged it. */
#define GN_OP_ENOUGH_PERCENT 75U

enum gn_op_state {
    GN_OP_LOCAL,  /* Waiting for the local store. */
    GN_OP_SINGLE, /* Waiting for the reply to a PING, to the first query of a BOOTSTRAP, or for a page of providers. */
    GN_OP_LOOKUP,
    GN_OP_STORE,  /* Waiting for the storing nodes to acknowledge the write. */
    GN_OP_REPAIR, /* A GET has reported its result, and awaits the last replies before the read repair. */
    GN_OP_ROUND,  /* A REPUBLISH command is waiting until each of this node's records has been published once. */
};

/* A provider that has been reported: the first 8 bytes of its id, and the expiry of its record. */
struct gn_op_provider {
    uint64_t tag;
    gn_wall_s expiry;
};

/* State of an operation that queries one given contact: PING, the first step of BOOTSTRAP, and pages of providers. */
struct gn_op_single {
    gn_book_handle contact;    /* The node to query. The operation holds a reference. */
    uint32_t call;             /* Handle of the query that awaits its reply, or 0. */
    struct gn_backoff backoff; /* Delay between BOOTSTRAP attempts. */
    gn_time_us rtt_us;         /* Round-trip time that a PING measured. */
    bool answered;             /* The bootstrap node has replied. */
    /* This BOOTSTRAP is a check for a partition. It continues with a lookup only if the reply lists unknown
     * neighbours. */
    bool is_check;
};

/* State of GET and GET_PROVIDERS. */
struct gn_op_read {
    struct gn_op_provider *providers; /* Providers reported so far. Allocated for the first provider. */
    /* The list that pages are read from. During the lookup, it is that of the holder with the best `holder_rank`. */
    struct gn_provider_cursor cursor;
    uint32_t holder_rank;
    uint8_t pages; /* Number of pages that have been requested. */
    uint8_t providers_len;
    bool has_local;          /* The local store has a valid copy. */
    uint32_t local_distance; /* The first 32 bits of the distance from this node to the key. */
};

/* State of the writes to other nodes: PUT, PROVIDE, and the read repair after a GET. */
struct gn_op_write {
    uint64_t cas_seq;
    uint32_t ttl_s;  /* Lifetime of the provider record in seconds. 0 selects the maximum lifetime. */
    uint32_t ticket; /* Identifies the write to the publisher. 0 if the publisher did not start the write. */
    uint16_t stored, conflicts;
    uint8_t holders;   /* Number of nodes that should store the record. */
    uint8_t pending;   /* Number of nodes with a pending write or token request. */
    uint8_t missed;    /* Number of nodes that timed out or were busy, so a later attempt may succeed. */
    bool fills_region; /* The lookup finds all nodes of the key's region, for the region cache (region.h). */
    /* The nodes to write to were taken from the cache of the key's region (region.h), so no lookup was made. */
    bool used_region;
    bool left_lan;  /* A node outside this node's LAN has stored the record. */
    uint8_t remote; /* Number of other nodes that have the record, or a newer one. */
    uint8_t full;   /* Number of nodes that refused the record because of a storage quota. */
    bool flagged;   /* The record has been reported to the publisher as under-replicated. */
};

/* State of the write to this node's own store. */
struct gn_op_local {
    bool pending; /* The local store has not responded yet. */
    /* The existing local record has been read and compared, so the store's next response is for the write. */
    bool compared;
    /* The publisher writes the record to the local store. That write counts as one copy once it is durable. */
    bool counts_as_copy;
    bool awaits_keep; /* The remote writes have finished, but the publisher's copy is not durable yet. */
    bool cas_kept;    /* The compare-and-set succeeded, and the record was passed to the publisher. */
    uint8_t keep_err; /* The reason why the publisher could not store the record (enum gn_err). */
};

struct gn_op {
    /* The operation's id and state. */
    gn_op_id id;
    const struct gn_op_hooks *hooks;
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

    /* The operation's start time, deadline and timers. */
    gn_time_us began;
    struct gn_timer deadline;
    /* A timer that resumes a blocked lookup, ends the wait for a slow store, or retries a bootstrap. */
    struct gn_timer wake;
    /* The caller set no timeout, so waiting for peers' rate limits or a slow network may extend the deadline. */
    bool may_extend;
    bool awaits_capacity; /* `wake` is set because this node lacked the resources to send a query. */

    /* State that only some kinds of operation use. */
    struct gn_op_single single;
    struct gn_op_read read;
    struct gn_op_write write;
    struct gn_op_local local;
    struct gn_lookup lookup;
    struct gn_sybil_lookup sybil;
};

/* Starts an operation for a command, or carries out the command immediately. Returns GN_E_INVALID for bad arguments,
 * GN_E_EXISTS if the id is in use, or GN_E_FULL if too many operations are running. It can also return
 * GN_E_NO_MEMORY, or the error from validating the record of a PUT. No DONE event follows an error. */
GN_MUST_CHECK enum gn_err gn_op_command(struct gn_kad *k, const struct gn_command *c);
/* Starts an internal background FIND. Returns GN_E_FULL or GN_E_NO_MEMORY on failure. */
enum gn_err gn_op_find_own(struct gn_kad *k, const struct gn_id *target, enum gn_query_why why);
/* Starts an internal BOOTSTRAP. Returns GN_E_FULL or GN_E_NO_MEMORY on failure. */
enum gn_err gn_op_bootstrap_own(struct gn_kad *k, gn_book_handle contact);
/* Checks for a partition by querying a contact for this node's neighbours. If the reply lists several unknown
 * neighbours, a self-lookup follows. The result is passed to gn_lost_peers_checked. Returns GN_E_FULL or
 * GN_E_NO_MEMORY on failure. */
enum gn_err gn_op_check_own(struct gn_kad *k, gn_book_handle contact);
/* Starts a background PUT for the publisher, and later calls gn_publish_finished with put->ticket. Returns GN_E_FULL
 * if too many operations are running, or if a lookup of the key's whole region is in progress. The only other error
 * is GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_op_put_own(struct gn_kad *k, const struct gn_publish_put *put);
/* Finishes an operation with GN_E_CANCELLED. Returns GN_E_NOT_FOUND if no operation has this id. */
GN_MUST_CHECK enum gn_err gn_op_cancel(struct gn_kad *k, gn_op_id id);

/* ---- Events from overlay.c ---- */
/* Handles the reply to one of an operation's queries. `reply` is NULL if it was invalid. `call` is a copy of the
 * finished query's state. */
void gn_op_replied(struct gn_kad *k, const struct gn_call *call, const struct gn_msg_reply *reply);
/* Handles an operation's query whose reply is overdue or that has timed out. */
void gn_op_stalled(struct gn_kad *k, const struct gn_call *call);
void gn_op_deadline(struct gn_kad *k, struct gn_op *op);
void gn_op_wake(struct gn_kad *k, struct gn_op *op);
void gn_op_stored(struct gn_kad *k, const struct gn_store_answer *answer);
/* Records whether the publisher stored a record durably. The waiting operations finish in gn_op_settle_kept. */
void gn_op_kept(struct gn_kad *k, uint8_t kind, const struct gn_id *target, enum gn_err err);
/* Finishes the operations that were waiting for a local write whose result gn_op_kept has recorded. */
void gn_op_settle_kept(struct gn_kad *k);
/* Finishes the REPUBLISH operations once the publisher has attempted every record. */
void gn_op_settle_round(struct gn_kad *k);

/* Returns true if the handle refers to a running BOOTSTRAP. */
bool gn_op_is_bootstrap(const struct gn_kad *k, uint32_t handle);
/* Returns true if any BOOTSTRAP is in its lookup phase. */
bool gn_op_bootstraps(const struct gn_kad *k);
/* Returns the number of running operations that have an id. */
size_t gn_op_len(const struct gn_kad *k);
/* Frees all operations without emitting events. */
void gn_op_fini(struct gn_kad *k);

#endif
