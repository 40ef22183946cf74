/* node/spaces/replica/commit.h - the database that all replicas share, and the batches in which writes reach the disk.
 *
 * Writes are collected in the open batch. That batch is then submitted to the log, and a worker thread syncs the log
 * while the next batch fills. Reads see both batches. The store and its callers keep these invariants:
 *
 * 1. A waiter succeeds only after all changes that preceded gn_spaces_store_wait are on disk. Clients and members get
 *    their acknowledgements only through a waiter, or after gn_spaces_store_commit.
 * 2. A client receives a value only after that value is on disk. Watches read only the durable state.
 * 3. A failed write rolls back its batch. A failed sync also rolls back the open batch, which may depend on the
 *    submitted batch. All waiters of those batches receive the error.
 *
 * A store that is nearly full or has just failed commits on the event loop, because its batches are likely to fail.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_REPLICA_COMMIT_H
#define GN_NODE_SPACES_REPLICA_COMMIT_H

#include "base/list.h"
#include "node/spaces/env.h"
#include "rpc/api/call.h"
#include "storage/spaces/lmdb_space.h"

struct gn_spaces_store;

/* The store's callbacks, which are called from the event loop. */
struct gn_spaces_store_listener {
    /* No batch is open, and all changes are on disk or being synced. `committed` follows before the next call. */
    void (*submitted)(void *owner);
    void (*committed)(void *owner); /* Those changes are on disk or were rolled back. The next batch may be open. */
    void *owner;
};

/* Returns true if the database has been opened. */
bool gn_spaces_store_is_open(const struct gn_spaces_store *s);
/* Returns the details of the last error. Never returns NULL. */
const char *gn_spaces_store_error(struct gn_spaces_store *s);
/* Fails `call` with `err` and those details. */
void gn_spaces_store_fail_call(struct gn_spaces_store *s, struct gn_api_call *call, enum gn_err err);
/* Calls gn_lmdb_space_trim if the store is open. */
void gn_spaces_store_trim(struct gn_spaces_store *s);

/* ---- Commits and waiters ---- */

/* Blocks until all changes are on disk, so only rare operations may call this function. After an error, the open batch
 * has been rolled back. */
enum gn_err gn_spaces_store_commit(struct gn_spaces_store *s);
/* Returns true if changes are not on disk yet, in which case the caller may call gn_spaces_store_wait. A store that
 * commits on the event loop does so now, and returns false. */
bool gn_spaces_store_settle(struct gn_spaces_store *s);
/* Returns true if atomic entries (gn_replica_reserve) are not on disk yet. Entries that are read now must be sent only
 * after the commit, because a crash could otherwise leave a member with a part of those writes and lose the rest. */
bool gn_spaces_store_has_atomic(const struct gn_spaces_store *s);
/* Returns true if a removal by gn_replica_retract is not on disk yet. */
bool gn_spaces_store_has_retraction(const struct gn_spaces_store *s);
/* Returns true if `len` more entries should wait for the next `submitted` callback. A writer that cannot wait may
 * exceed this limit, but blocks the event loop at 10,000 entries or 16 MiB. */
bool gn_spaces_store_is_congested(const struct gn_spaces_store *s, size_t len);
/* Schedules a commit as if a caller were waiting. The `committed` callback follows even if no batch is open. */
void gn_spaces_store_commit_soon(struct gn_spaces_store *s);
/* Opens a batch with room for `len` atomic entries. Until gn_spaces_store_unpin, no limit ends that batch, so all
 * writes reach the disk together or not at all. The caller must not return to the event loop in between. */
enum gn_err gn_spaces_store_pin(struct gn_spaces_store *s, size_t len);
void gn_spaces_store_unpin(struct gn_spaces_store *s);
/* Returns true if a batch is open or being synced. Data that is read meanwhile may still be rolled back, and its change
 * numbers may then be reused. */
bool gn_spaces_store_is_pending(const struct gn_spaces_store *s);
/* Returns the number of batches that failed to reach the disk. */
uint64_t gn_spaces_store_lost(const struct gn_spaces_store *s);
enum gn_err gn_spaces_store_why_lost(const struct gn_spaces_store *s); /* Returns the error of the last such batch. */
/* Returns the error of the last batch or checkpoint, or GN_E_CORRUPT while the store awaits a repair. */
enum gn_err gn_spaces_store_failure(const struct gn_spaces_store *s);
/* These two functions return the last change number that was assigned, and the last change number that is on disk. */
uint64_t gn_spaces_store_last_change(const struct gn_spaces_store *s);
uint64_t gn_spaces_store_last_durable(const struct gn_spaces_store *s);
/* Returns a watch cursor that follows all changes on disk. */
uint64_t gn_spaces_store_cursor(const struct gn_spaces_store *s);
/* Sets whether any watch exists. While one does, batches are committed promptly so that the watch sees changes soon. */
void gn_spaces_store_set_watched(struct gn_spaces_store *s, bool watched);

/* Embed this struct in an object that waits for the pending changes. Removing `node` from its list ends the wait. */
struct gn_spaces_waiter {
    struct gn_list_node node;
    void (*done)(struct gn_spaces_waiter *w);
    uint64_t change; /* The last change before the wait. */
    enum gn_err err; /* Result of the commit. */
};
/* Waits for the pending changes. gn_spaces_store_is_pending must be true. */
void gn_spaces_store_wait(struct gn_spaces_store *s, struct gn_spaces_waiter *w,
                          void (*done)(struct gn_spaces_waiter *w));
/* Calls `done` for the waiters whose batches have finished, the oldest first. */
void gn_spaces_store_report(struct gn_spaces_store *s);

/* ---- Free space ---- */

#define GN_SPACES_RECLAIM_TIME GN_SECONDS(60)

/* Returns the result of gn_lmdb_space_capacity at the last gn_spaces_store_measure. */
uint64_t gn_spaces_store_capacity(const struct gn_spaces_store *s);
/* Sets the sentence that the error of a full store ends with. Borrows `advice`, which may be NULL. */
void gn_spaces_store_set_advice(struct gn_spaces_store *s, const char *advice);
/* Returns true if a batch has recently failed for lack of space. */
bool gn_spaces_store_is_full(const struct gn_spaces_store *s);
/* Call this regularly while a replica lacks entries for which the store had no room. Returns true if the store has
 * gained room since the last call. Until then it counts as full, so that the next sync can deliver deletions. */
bool gn_spaces_store_await_room(struct gn_spaces_store *s);
/* Returns true if the store is full or nearly full. */
bool gn_spaces_store_needs_room(const struct gn_spaces_store *s);
/* Updates that state, as each commit of a batch does. */
void gn_spaces_store_measure(struct gn_spaces_store *s);
/* For GN_SPACES_RECLAIM_TIME, the store counts as nearly full while it uses more than half of its capacity. A client
 * that stops writing before the store is nearly full needs this, because only such a store frees its expired keys. */
void gn_spaces_store_reclaim(struct gn_spaces_store *s);

/* ---- Direct changes of the database ---- */

/* Rolls back the open batch after one of its writes has failed. */
void gn_spaces_store_fail(struct gn_spaces_store *s, enum gn_err err);
/* Calls gn_spaces_store_fail if `err` is an error, and returns `err`. */
enum gn_err gn_spaces_store_fail_on(struct gn_spaces_store *s, enum gn_err err);
/* Returns the database, or NULL if the store is not open. */
struct gn_space_store *gn_spaces_store_db(const struct gn_spaces_store *s);
/* These two functions enclose up to GN_SPACE_DROP direct changes of the database, whose result is `err`. In a store
 * that commits on the event loop, the changes get a batch of their own, which may use the reserve. */
GN_MUST_CHECK enum gn_err gn_spaces_store_begin_upkeep(struct gn_spaces_store *s);
GN_MUST_CHECK enum gn_err gn_spaces_store_end_upkeep(struct gn_spaces_store *s, enum gn_err err);
/* Schedules the callbacks after a direct change of the database, so that the watches are notified. */
void gn_spaces_store_notify(struct gn_spaces_store *s);

/* ---- Operations for store.c ---- */

struct gn_replica_set; /* The private state of store.c. */

/* These callbacks run during a commit or a rollback, and must not start another commit. */
struct gn_commit_hooks {
    enum gn_err (*flush)(struct gn_replica_set *replicas); /* Adds the buffered writes to the open batch. */
    void (*rolled_back)(struct gn_replica_set *replicas);  /* Discards the state that depends on a failed batch. */
    struct gn_replica_set *replicas;
};

/* Borrows `env`, and copies the other arguments. Returns NULL if there is no memory. */
struct gn_spaces_store *gn_commit_new(const struct gn_spaces_env *env, const struct gn_spaces_store_listener *listener,
                                      const struct gn_commit_hooks *hooks);
/* Closes the database and frees `s`, which must have no waiters and no running job. */
void gn_commit_free(struct gn_spaces_store *s);
/* Opens the database, and repairs it if necessary. Returns the errors of gn_lmdb_repair_open. */
GN_MUST_CHECK enum gn_err gn_commit_open(struct gn_spaces_store *s, char why[GN_LMDB_STORE_WHY_MAX],
                                         const struct gn_lmdb_store_options *options);
/* Returns the set that was passed to gn_commit_new. */
struct gn_replica_set *gn_commit_replicas(const struct gn_spaces_store *s);
/* Commits the open batch unless `len` more writes fit into it. With `use_reserve`, the writes may use the space that a
 * full store keeps in reserve. */
void gn_commit_make_room(struct gn_spaces_store *s, size_t len, bool use_reserve);
/* Prepares the open batch for one more write, and starts a new batch if necessary. */
GN_MUST_CHECK enum gn_err gn_commit_join(struct gn_spaces_store *s, bool use_reserve);
/* Works like gn_commit_join for `len` writes that must share a batch. */
GN_MUST_CHECK enum gn_err gn_commit_reserve(struct gn_spaces_store *s, size_t len, bool use_reserve, bool is_atomic);
/* Counts an entry towards the size limit of the open batch. */
void gn_commit_add_bytes(struct gn_spaces_store *s, size_t bytes);
/* Records that the open batch removes an entry. */
void gn_commit_add_retraction(struct gn_spaces_store *s);
/* Commits a batch that has no waiters, and whose failure loses no entry. */
GN_MUST_CHECK enum gn_err gn_commit_directly(struct gn_spaces_store *s);

#endif
