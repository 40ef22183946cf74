/* node/host/store.h - executes the overlay's store requests.
 *
 * Reads complete immediately. Writes that arrive in the same loop iteration share one commit, and
 * storage/store/commit_pace.h limits the rate of commits. The functions block on disk I/O, and only one thread may
 * call them.
 */
#ifndef GN_NODE_HOST_STORE_H
#define GN_NODE_HOST_STORE_H

#include "base/alloc.h"
#include "base/log.h"
#include "overlay/io.h"
#include "storage/store/store.h"

#define GN_HOST_STORE_TABLE "kad.table" /* The store's value that holds the saved routing table. */

struct gn_host_store;

struct gn_host_store_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_store *store; /* The record store, which must stay open until gn_host_store_free. */
    struct gn_id self;
    /* Receives the result of a request, possibly from inside gn_host_store_request. The records are valid only
     * during the call. */
    void (*answer)(void *owner, const struct gn_store_answer *answer);
    /* Called when a record has been written, before the commit. */
    void (*stored)(void *owner, const struct gn_store_entry *entry);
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
/* Commits the open batch and reports the results of its writes. Returns false if no batch was open. */
bool gn_host_store_commit(struct gn_host_store *s);
/* Returns the earliest time at which the open batch may be committed, or GN_TIME_NEVER if no batch is open. */
gn_time_us gn_host_store_due(const struct gn_host_store *s);
/* Sets `out` to the routing table that GN_STORE_SAVE_TABLE last saved. The bytes are valid until the next write.
 * Returns false if no table was saved. */
bool gn_host_store_table(const struct gn_host_store *s, struct gn_slice *out);
void gn_host_store_counters(const struct gn_host_store *s, struct gn_host_store_counters *out);

#endif
