/* node/spaces/write/writes.h - the path of a local write, from the request to the response.
 *
 * A batch is first signed (batch.h), and a large batch then waits for the network (batch_queue.h). A conditional
 * write waits for the turn of its keys (turns.h) as the last step before it is stored. Writes are queued
 * while the store is congested, and are refused beyond 1,024 writes or 64 MiB. Every write waits for
 * the store's commit. If the user has asked for replicas, the write is pushed (push.h) and waits until enough members
 * have stored it. The results and errors are those of the write functions in spaces.h. All functions must be called on
 * the event loop's thread.
 */
#ifndef GN_NODE_SPACES_WRITE_WRITES_H
#define GN_NODE_SPACES_WRITE_WRITES_H

#include "node/spaces/turns/turns.h"
#include "node/spaces/write/announce.h"
#include "node/spaces/write/push.h"
#include "overlay/spaces/hidden.h"
#include "rpc/api/kv_replica.h"
#include "rpc/api/spaces.h"

struct gn_writes;       /* The pending writes of all spaces. */
struct gn_writes_space; /* The write state of one space. */

/* Finds the space of a batch that is ready to be stored, because the node may have left the space meanwhile. On an
 * error, fails the call and returns NULL. */
typedef struct gn_writes_space *(*gn_writes_find_fn)(void *owner, struct gn_api_call *call, const struct gn_id *space);

/* Borrows `env` and `store`. Returns NULL if there is no memory. */
struct gn_writes *gn_writes_new(const struct gn_spaces_env *env, struct gn_spaces_store *store, gn_writes_find_fn find,
                                void *owner);
/* Finishes all writes that are not being signed. The group must be closing, and the store must have been committed. */
void gn_writes_close(struct gn_writes *s);
void gn_writes_free(struct gn_writes *s); /* `s` may be NULL. */

struct gn_writes_parts {
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_pushes *pushes;
    struct gn_announce_space *announce;
    struct gn_turns *turns;
    struct gn_alarm *progress; /* This alarm must call the last three functions of this file. */
};
/* Adds a space, and borrows the modules in `parts`. Returns NULL if there is no memory. */
struct gn_writes_space *gn_writes_add(struct gn_writes *s, const struct gn_writes_parts *parts);
/* Finishes the writes that refer to the space. The store must have been committed. */
void gn_writes_leave(struct gn_writes_space *sp);
void gn_writes_remove(struct gn_writes_space *sp); /* Frees `sp`, which may be NULL. */

/* Stores or deletes one key. A write with `is_held` is accepted however many writes are pending. */
void gn_writes_start(struct gn_writes_space *sp, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                     bool del, bool is_held);
/* Applies a batch of at most GN_API_KV_DIRECT_BATCH_MAX operations. */
void gn_writes_start_batch(struct gn_writes_space *sp, struct gn_api_call *call,
                           const struct gn_api_kv_batch_request *req);
/* Writes a hidden entry to the open batch, or deletes it if `value` is NULL. The entry is committed and gossiped soon,
 * but a stop does not wait for the members to confirm it. Returns GN_E_REFUSED if this node cannot write,
 * GN_E_NOT_FOUND if there is nothing to delete, or an error of the store. */
GN_MUST_CHECK enum gn_err gn_writes_hidden(struct gn_writes_space *sp, const struct gn_kv_hidden_key *key,
                                           const struct gn_slice *value);
/* Finishes `call` when req->wait replicas have stored all acknowledged writes. */
void gn_writes_confirm(struct gn_writes_space *sp, struct gn_api_call *call, const struct gn_api_kv_write_request *req);
void gn_writes_count_replicas(struct gn_writes_space *sp, struct gn_api_call *call,
                              const struct gn_api_kv_count_replicas *req);
/* Pushes all local writes, and calls `done` when the members have confirmed them, or after 1.5 seconds. */
void gn_writes_flush(struct gn_writes *s, void (*done)(void *data), void *data);

/* ---- Calls for the store's callbacks ---- */

/* Pushes writes before they are on the local disk, so that the members commit concurrently with this node. Then stores
 * the writes that have waited for room in a batch. */
void gn_writes_submitted(struct gn_writes *s);
/* Finishes the writes whose commit has ended, or makes them wait for replicas. A call's callback may start another
 * write. */
void gn_writes_finish_committed(struct gn_writes *s);

/* ---- Calls for each tick, and for the alarm `progress` of a space ---- */

/* Calls the callback of gn_writes_flush if its wait has ended. */
void gn_writes_check_flush(struct gn_writes *s);
/* Finishes the writes that have enough replicas or have timed out. */
void gn_writes_check_waits(struct gn_writes *s);
/* Aborts the pushes that have timed out, and schedules the writes that had to wait for an earlier push. */
void gn_writes_continue_pushes(struct gn_writes_space *sp);

#endif
