/* node/host/store.h - executes the overlay's store requests.
 *
 * Reads complete immediately, and see all earlier writes (see GN_STORE_BARRIER). A worker thread commits one batch of
 * writes while the next batch fills. A write gets its result only after its commit, and a failed commit also fails the
 * next batch. The event loop waits for the disk only if the store is nearly full, or if the next batch reaches the
 * limits of a transaction. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_HOST_STORE_H
#define GN_NODE_HOST_STORE_H

#include "base/alloc.h"
#include "base/log.h"
#include "node/loop/loop.h"
#include "overlay/io.h"
#include "storage/store/store.h"

#define GN_HOST_STORE_TABLE "kad.table" /* The store's value that holds the saved routing table. */

struct gn_host_store;

struct gn_host_store_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_store *store; /* The record store, which must stay open until gn_host_store_free. */
    struct gn_id self;
    struct gn_group *group;
    /* Receives the result of a request, possibly from inside gn_host_store_request. The records are valid only
     * during the call. */
    void (*answer)(void *owner, const struct gn_store_answer *answer);
    /* Called when a record has been written, before the commit. */
    void (*stored)(void *owner, const struct gn_store_entry *entry);
    /* Called after the results of a worker's commit. The owner must then call gn_host_store_submit again. */
    void (*committed)(void *owner);
    /* Returns a time that is certainly in the past. Records that expire before this time may be deleted. */
    gn_wall_s (*past)(void *owner);
    void *owner;
};

struct gn_host_store_counters {
    uint64_t commits, errors;
    enum gn_err last_error; /* The latest write error. A successful commit resets it to GN_OK. */
};

GN_MUST_CHECK enum gn_err gn_host_store_new(struct gn_host_store **out, const struct gn_host_store_config *config);
void gn_host_store_free(struct gn_host_store *s); /* `s` may be NULL. */
void gn_host_store_request(struct gn_host_store *s, const struct gn_store_request *request);
/* Starts to commit the open batch, unless a commit is running. Returns true if results have already been reported. */
bool gn_host_store_submit(struct gn_host_store *s);
/* Blocks until all writes are committed, and reports their results. Returns false if there were none. */
bool gn_host_store_commit(struct gn_host_store *s);
/* Adds a named value to the open batch. A failure is only logged. */
void gn_host_store_save(struct gn_host_store *s, const char *name, struct gn_slice value);
/* Sets `out` to the routing table that GN_STORE_SAVE_TABLE last saved. The bytes are valid until the next write.
 * Returns false if no table was saved. */
bool gn_host_store_table(const struct gn_host_store *s, struct gn_slice *out);
void gn_host_store_counters(const struct gn_host_store *s, struct gn_host_store_counters *out);

struct gn_host_store_waiter {
    struct gn_list_node node;
    void (*done)(struct gn_host_store_waiter *w); /* The caller sets this field. It is called from the event loop. */
    uint32_t writes;                              /* The number of pending writes up to the awaited write. */
    enum gn_err err;                              /* The result of that write's commit. */
};

/* Starts to wait for the pending writes of this node's mutable record `target`, or of all those records if `target` is
 * NULL. Returns false if there are none. */
bool gn_host_store_await_own(struct gn_host_store *s, struct gn_host_store_waiter *w, const struct gn_id *target);
/* Calls `done` for the waits that have ended. The owner must call this function after closing its group. */
void gn_host_store_report(void *store);

struct gn_host;
struct gn_host_store *gn_host_store_of(const struct gn_host *h); /* host.c implements this function. */
/* Calls gn_host_store_save on the host's store, and schedules the commit. host.c implements this function. */
void gn_host_save_value(struct gn_host *h, const char *name, struct gn_slice value);

#endif
