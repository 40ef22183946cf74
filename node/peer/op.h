/* node/peer/op.h - an operation that an application thread starts and the event loop carries out.
 *
 * Every call of an embedded peer is an operation. A blocking call starts an operation and waits for it.
 */
#ifndef GN_NODE_PEER_OP_H
#define GN_NODE_PEER_OP_H

#include "node/peer/state.h"
#include "rpc/api/api.h"

/* The arguments of an operation. Unused fields are zero. */
struct gn_peer_args {
    const char *subject; /* The key, address, link or other input that error messages name. */
    const char *space;
    const char *text; /* A second string, whose meaning depends on the type of the operation. */
    struct gn_slice data;
    uint64_t number;
    const struct gn_peer_write *writes;
    size_t writes_len;
    void *pointer; /* Is not copied, so only a blocking call may set this field. */
};

enum gn_peer_result_kind { GN_PEER_RESULT_OTHER, GN_PEER_RESULT_TEXT, GN_PEER_RESULT_ENTRY };

/* The behaviour of one type of operation. The functions run on the event loop's thread. Only `begin` is required. */
struct gn_peer_op_type {
    const char *failure; /* The start of an error message, such as "cannot fetch". */
    /* Starts the work with `op->call`. */
    void (*begin)(struct gn_peer_op *op);
    /* Copies the node's result into one block from malloc. Returns NULL if memory has run out. */
    void *(*copy_result)(struct gn_peer_op *op, const void *result);
    /* Receives a progress report. Must not call the node. */
    void (*part)(struct gn_peer_op *op, const void *part);
    /* Stops related work before `op->call` is cancelled. Is not called when the peer closes. */
    void (*stop)(struct gn_peer_op *op, bool cancelled);
    enum gn_peer_result_kind result_kind;
    size_t state_size; /* Size of `op->state`. */
};

struct gn_peer_op {
    const struct gn_peer_op_type *type;
    struct gn_peer *peer;
    struct gn_peer_args args; /* A copy that belongs to the operation. */
    void *data;               /* The application's pointer from gn_peer_op_set_data. */

    /* Only the event loop's thread uses these fields. Other threads may read the last three after `finished`. */
    struct gn_api_call call;
    struct gn_list_node running_node;
    bool begun;
    void *state; /* Zeroed memory for the functions of `type`. */
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
    void *result;

    /* The peer's mutex protects the remaining fields. */
    struct gn_list_node queued_node, ready_node;
    unsigned refs;
    bool pollable;    /* The application owns the operation, so gn_peer_next_ready may return it. */
    bool established; /* An operation without a natural end, such as a watch, has taken effect. */
    bool finished;
    bool stop_requested, cancelled, resume_requested;
    uint64_t done, total;
    struct gn_list changes; /* The unread changes of a watch. */
    size_t changes_len;
};

/* ---- Functions for application threads ---- */

/* Copies `args` and queues an operation. Returns GN_E_CLOSED if the peer is closing or was inherited by fork, and
 * GN_E_REFUSED on the event loop's thread. Can also return GN_E_FULL, GN_E_LIMIT or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_peer_op_start(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **out,
                                           const struct gn_peer_op_type *type, const struct gn_peer_args *args);
/* Works like gn_peer_op_start, but gn_peer_next_ready never returns the operation. */
GN_MUST_CHECK enum gn_err gn_peer_op_start_private(struct gn_peer *p, char why[GN_PEER_WHY_MAX],
                                                   struct gn_peer_op **out, const struct gn_peer_op_type *type,
                                                   const struct gn_peer_args *args);
/* Works like gn_peer_op_start, but waits until the operation has called gn_peer_op_establish or has failed. */
GN_MUST_CHECK enum gn_err gn_peer_op_open(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **out,
                                          const struct gn_peer_op_type *type, const struct gn_peer_args *args);
/* Runs an operation to its end. Unless `result` is NULL, `*result` receives the result, which the caller frees. Another
 * thread may have freed the peer when the function returns. */
GN_MUST_CHECK enum gn_err gn_peer_op_run(struct gn_peer *p, char why[GN_PEER_WHY_MAX], void **result,
                                         const struct gn_peer_op_type *type, const struct gn_peer_args *args);
/* Works like gn_peer_op_run, and copies the resulting string to `out`, which has `size` bytes. */
GN_MUST_CHECK enum gn_err gn_peer_op_run_text(struct gn_peer *p, char why[GN_PEER_WHY_MAX], char *out, size_t size,
                                              const struct gn_peer_op_type *type, const struct gn_peer_args *args);

/* ---- Functions for the event loop's thread ---- */

/* Records why the operation fails. This error replaces the outcome that the node reports later. */
void gn_peer_op_set_error(struct gn_peer_op *op, enum gn_err err, const char *detail);
/* Schedules the end of the operation. A `part` callback uses this function because it must not call the node. */
void gn_peer_op_stop_soon(struct gn_peer_op *op);
void gn_peer_op_set_progress(struct gn_peer_op *op, uint64_t done, uint64_t total);
/* Lets gn_peer_op_open return. */
void gn_peer_op_establish(struct gn_peer_op *op);
/* Queues `change` for gn_peer_watch_next, and takes ownership of it. Returns GN_E_FULL if the reader is too slow, or
 * GN_E_NO_MEMORY. After GN_E_FULL, the call's `on_room` function runs when the queue has space again. */
GN_MUST_CHECK enum gn_err gn_peer_op_push_change(struct gn_peer_op *op, struct gn_peer_entry *change);
/* Begins, stops and resumes the operations for which application threads have requested it. */
void gn_peer_run_queued(struct gn_peer *p);
void gn_peer_cancel_running(struct gn_peer *p);
/* Fails all remaining operations, so that no thread stays blocked. Call this after the event loop has ended. */
void gn_peer_fail_running(struct gn_peer *p);

/* ---- Functions for any thread ---- */

/* Returns true if the calling process is a forked child of the process that opened `p`. */
bool gn_peer_is_inherited(const struct gn_peer *p);
/* Drops one reference to `p`, and frees the peer if that was the last reference. */
void gn_peer_release(struct gn_peer *p);
/* Writes "WHAT SUBJECT: DETAIL" to `why`, or an empty string if `err` is GN_OK. `why` and `subject` may be NULL.
 * Returns `err`. */
enum gn_err gn_peer_explain(char why[GN_PEER_WHY_MAX], enum gn_err err, const char *what, const char *subject,
                            const char *detail);

#endif
