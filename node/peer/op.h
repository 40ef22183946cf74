/* node/peer/op.h - an operation that an application thread starts and the event loop carries out.
 *
 * Every library call that uses the embedded node runs as an operation. A blocking call starts an operation and waits
 * for it.
 */
#ifndef GN_NODE_PEER_OP_H
#define GN_NODE_PEER_OP_H

#include "node/peer/state.h"
#include "rpc/api/api.h"

/* The arguments of an operation. Unused fields are zero. */
struct gn_peer_args {
    /* The operation's main input, such as a key, address or link. Error messages quote it. NULL is copied as "". */
    const char *subject;
    const char *space;
    /* An additional string argument, such as a path or a ticket, depending on the type of the operation. */
    const char *text;
    struct gn_slice data;
    uint64_t number;
    const struct gn_peer_write *writes;
    size_t writes_len;
    /* An argument that points to the caller's memory. That memory is not copied, so only a blocking call may set
     * this field. */
    void *pointer;
};

enum gn_peer_result_kind { GN_PEER_RESULT_OTHER, GN_PEER_RESULT_TEXT, GN_PEER_RESULT_ENTRY };

/* The behaviour of one type of operation. The functions run on the event loop's thread. Only `begin` is required. */
struct gn_peer_op_type {
    const char *failure; /* The start of an error message, such as "cannot fetch". */
    const char *ended;   /* The message of gn_peer_watch_next after a normal end. NULL selects that of a watch. */
    /* Starts the operation by passing `op->call` to the node's API. */
    void (*begin)(struct gn_peer_op *op);
    /* Copies the node's result into one block from malloc. Returns NULL if memory has run out. */
    void *(*copy_result)(struct gn_peer_op *op, const void *result);
    /* Receives an intermediate result, such as a progress report. This callback must not call back into the node. */
    void (*part)(struct gn_peer_op *op, const void *part);
    /* Stops background work, such as a download, before `op->call` is cancelled. This callback is not called during
     * gn_peer_close. */
    void (*stop)(struct gn_peer_op *op, bool cancelled);
    /* Returns true if the operation continues until it is stopped, although `op->call` has failed with `err`. */
    bool (*survives)(const struct gn_peer_op *op, enum gn_err err);
    enum gn_peer_result_kind result_kind;
    size_t state_size;  /* Size of `op->state`. */
    size_t changes_max; /* Maximum number of unread changes. 0 selects the limit of a watch. */
};

struct gn_peer_op {
    const struct gn_peer_op_type *type;
    struct gn_peer *peer;
    struct gn_peer_args args; /* The operation's own copy of the caller's arguments. */
    void *data;               /* The application's pointer from gn_peer_op_set_data. */

    /* Only the event loop's thread uses the following fields. Other threads may read `err`, `detail` and `result`
     * once `finished` is true. */
    struct gn_api_call call;
    struct gn_list_node running_node;
    bool begun;
    void *state; /* Private state for the callbacks in `type`, initially zeroed. */
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
    void *result;

    /* The peer's mutex protects the remaining fields. */
    struct gn_list_node queued_node, ready_node;
    unsigned refs;
    bool pollable;       /* True if the application owns the operation, so that gn_peer_next_ready may return it. */
    bool established;    /* True once a long-running operation, such as a watch, has been set up successfully. */
    bool input_complete; /* True once all of a stream's input has been written to the application's socket. */
    bool finished;
    bool stop_requested, cancelled, resume_requested;
    uint64_t done, total;
    struct gn_list changes; /* The unread key changes of a watch, or the waiting callers of a listener. */
    size_t changes_len;
};

/* ---- Functions for application threads ---- */

/* Copies `args` and queues an operation for the event loop. Returns GN_E_CLOSED if the node is shutting down or the
 * caller is a forked child. Returns GN_E_REFUSED if called on the event loop's thread. Other errors are GN_E_FULL,
 * GN_E_LIMIT and GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_peer_op_start(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **out,
                                           const struct gn_peer_op_type *type, const struct gn_peer_args *args);
/* Works like gn_peer_op_start, but gn_peer_next_ready never returns the operation. */
GN_MUST_CHECK enum gn_err gn_peer_op_start_private(struct gn_peer *p, char why[GN_PEER_WHY_MAX],
                                                   struct gn_peer_op **out, const struct gn_peer_op_type *type,
                                                   const struct gn_peer_args *args);
/* Works like gn_peer_op_start, but waits until the operation has called gn_peer_op_establish or has failed. */
GN_MUST_CHECK enum gn_err gn_peer_op_open(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **out,
                                          const struct gn_peer_op_type *type, const struct gn_peer_args *args);
/* Transfers a private operation to the application. From now on, gn_peer_next_ready can return the operation. */
void gn_peer_op_hand_over(struct gn_peer_op *op);
/* Waits until the private operation `*out` is established, and hands it over. If the operation fails instead, releases
 * it, sets `*out` to NULL and returns the error. */
GN_MUST_CHECK enum gn_err gn_peer_op_await_established(char why[GN_PEER_WHY_MAX], struct gn_peer_op **out);
/* Starts an operation and waits until it finishes. Unless `result` is NULL, `*result` receives the result, which the
 * caller frees. Do not use `p` afterwards, because another thread may have closed it during the wait. */
GN_MUST_CHECK enum gn_err gn_peer_op_run(struct gn_peer *p, char why[GN_PEER_WHY_MAX], void **result,
                                         const struct gn_peer_op_type *type, const struct gn_peer_args *args);
/* Works like gn_peer_op_run, and copies the resulting string to `out`, which has `size` bytes. */
GN_MUST_CHECK enum gn_err gn_peer_op_run_text(struct gn_peer *p, char why[GN_PEER_WHY_MAX], char *out, size_t size,
                                              const struct gn_peer_op_type *type, const struct gn_peer_args *args);

/* ---- Functions for the event loop's thread ---- */

/* Records why the operation fails. This error replaces the outcome that the node reports later. */
void gn_peer_op_set_error(struct gn_peer_op *op, enum gn_err err, const char *detail);
/* Asks the event loop to stop the operation later. Progress callbacks use this function, because they must not call
 * back into the node. */
void gn_peer_op_stop_soon(struct gn_peer_op *op);
void gn_peer_op_set_progress(struct gn_peer_op *op, uint64_t done, uint64_t total);
/* Marks a long-running operation as successfully set up, which wakes the thread that is waiting in gn_peer_op_open. */
void gn_peer_op_establish(struct gn_peer_op *op);
/* Records that a stream's input is complete, which wakes a thread that is waiting in gn_peer_stream_result. */
void gn_peer_op_complete_input(struct gn_peer_op *op);
/* Queues `change` for gn_peer_watch_next, and takes ownership of it. Returns GN_E_FULL if the reader is too slow, or
 * GN_E_NO_MEMORY. After GN_E_FULL, the call's `on_room` function runs when the queue has space again. */
GN_MUST_CHECK enum gn_err gn_peer_op_push_change(struct gn_peer_op *op, struct gn_peer_entry *change);
/* Processes the queued requests from application threads to start, stop or resume operations. */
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
