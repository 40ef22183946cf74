/* node/spaces/spaces.h - replicated key-value spaces.
 *
 * The node stores a full replica of each space that it has joined, and keeps the replica in sync with the other
 * members. Reads and writes use the local replica. A write is acknowledged when it is on disk, and is then sent to
 * the members. All functions must be called on the event loop's thread.
 *
 * A function with a `call` parameter (rpc/api/api.h) finishes that call exactly once, either before it returns or
 * later from the event loop. The call must stay valid until then. The request is borrowed only until the function
 * returns, and a result is valid only during the call's callback. In addition to the errors listed for each
 * function, a call can fail with:
 *   GN_E_NOT_FOUND  This node is not a member of the space.
 *   GN_E_REFUSED    The call reads or writes keys, but this node has a storage-only replica.
 *   GN_E_CLOSED     gn_spaces_close has been called.
 *   GN_E_NO_MEMORY, or an error of the store (GN_E_IO, GN_E_CORRUPT, GN_E_NO_SPACE).
 */
#ifndef GN_NODE_SPACES_SPACES_H
#define GN_NODE_SPACES_SPACES_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/log.h"
#include "node/host/host.h"
#include "node/topics/topics.h"
#include "overlay/msg/record.h"
#include "rpc/api/kv_batch.h"
#include "rpc/api/kv_watch.h"
#include "rpc/api/replicas.h"
#include "rpc/api/spaces.h"
#include "storage/store/lmdb_store.h"

struct gn_spaces;

struct gn_spaces_config {
    uv_loop_t *loop;
    struct gn_host *host; /* The host, which must have QUIC enabled. */
    /* The gossip service. If it is NULL, changes spread only by sync, and members are found only through tickets and
     * other members. */
    struct gn_topics *topics;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const char *path;     /* Folder for the replicas. It is created when the node enters its first space. */
    uint64_t limit_bytes; /* Size limit for all replicas together. */
};

/* Creates the service and opens the replicas in config->path. Copies the path, and borrows the other pointers in
 * `config` until closing has completed. Returns the errors of gn_lmdb_store_open, with details in `why`. If `*out`
 * is not NULL, the caller must pass it to gn_spaces_close even after an error. */
GN_MUST_CHECK enum gn_err gn_spaces_new(struct gn_spaces **out, char why[GN_LMDB_STORE_WHY_MAX],
                                        const struct gn_spaces_config *config);
/* Ends all watches and streams, commits pending writes and frees `s`. Calls `closed` with `data` from the event loop
 * when it has finished. If `s` is NULL, calls `closed` immediately. */
void gn_spaces_close(struct gn_spaces *s, void (*closed)(void *data), void *data);
/* Syncs with all members now. Call this when a local address or route has changed. `s` may be NULL. */
void gn_spaces_network_changed(struct gn_spaces *s);
/* Releases cached memory, as gn_store_trim does. `s` may be NULL. */
void gn_spaces_trim(struct gn_spaces *s);
/* Moves all writes from the write-ahead log to the database file, and deletes the log. `s` may be NULL. */
void gn_spaces_checkpoint(struct gn_spaces *s);

/* Returns true if this node is a member of the space with the id `space`. */
bool gn_spaces_has(const struct gn_spaces *s, const struct gn_id *space);

/* Reads req->key, and finishes `call` with a struct gn_api_kv_value. Fails with GN_E_NOT_FOUND if the key is
 * missing, deleted or expired, or with GN_E_CORRUPT if the value cannot be decrypted. */
void gn_spaces_get_key(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_get_request *req);
/* Stores req->value under req->key, or deletes the key if `del` is true. Finishes `call` with a struct
 * gn_api_kv_value when the write is on disk and req->wait replicas have it. The errors are:
 * - GN_E_CONFLICT: the condition is not met.
 * - GN_E_NOT_FOUND: the key to be deleted does not exist.
 * - GN_E_LIMIT: the key or value is too long.
 * - GN_E_INVALID: req->wait exceeds 33.
 * - GN_E_FULL: too many writes are pending.
 * - GN_E_REFUSED: this node may not write, or its clock is ahead.
 * - GN_E_TIMEOUT: the write is stored locally but has reached too few replicas. */
void gn_spaces_write_key(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                         bool del);
/* Applies all operations of `req` in one commit, or none of them. Finishes `call` with a struct
 * gn_api_kv_batch_result. Fails as gn_spaces_write_key does, except that deleting a missing key is not an error. Also
 * fails with GN_E_INVALID if a key appears twice, or with GN_E_LIMIT if there are more than GN_API_KV_BATCH_MAX
 * operations.
 */
void gn_spaces_apply_batch(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_batch_request *req);
/* Lists up to req->limit keys that start with req->prefix and sort after req->after. Finishes `call` with a struct
 * gn_api_kv_entries. */
void gn_spaces_list_keys(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_list_request *req);
/* Works like gn_spaces_list_keys, but finishes `call` with a struct gn_api_kv_page, which includes the values. The page
 * ends early if its values would exceed 1 MiB. */
void gn_spaces_list_values(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_list_request *req);
/* Reports each change to a key that starts with req->prefix as a struct gn_api_kv_event, until `call` is cancelled
 * or the space is closed. A zero req->space selects the node's own space. Fails with GN_E_STALE or GN_E_EXPIRED if
 * the watch cannot continue from its cursor. Fails with GN_E_UNSUPPORTED if a cursor is given for the node's own
 * space. Fails with GN_E_LIMIT if the prefix is too long or there are too many watches. A mark waits for the first sync
 * of a joined space, and causes GN_E_UNSUPPORTED for the node's own space. */
void gn_spaces_watch_keys(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_watch_request *req);

/* Reports a change in the node's own space to the watches on that space. That space consists of DHT records and
 * has no replica, so the module that writes it must call this function. `change` is borrowed, and its `at_ms` and
 * `cursor` fields are ignored. `s` is NULL for a node without spaces, which has no watches. */
void gn_spaces_tell_own(struct gn_spaces *s, const struct gn_api_kv_change *change);

/* Finishes `call` with a struct gn_api_spaces that describes all of this node's spaces. */
void gn_spaces_all(struct gn_spaces *s, struct gn_api_call *call);
/* Creates a space that this node owns, and finishes `call` with a struct gn_api_space. Fails with GN_E_LIMIT if the
 * node already has 64 spaces. Ignores req->name. */
void gn_spaces_create(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_create *req);
/* Joins the space of req->ticket, or adds the ticket's permissions if this node is already a member. Finishes `call`
 * with a struct gn_api_space without waiting for the first sync. Fails with GN_E_INVALID if the ticket is not valid,
 * or with GN_E_LIMIT if the node already has 64 spaces. */
void gn_spaces_join(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_join *req);
/* Creates a ticket with the permission req->right, and finishes `call` with a struct gn_api_ticket. Each write
 * ticket adds a writer to the space. Fails with GN_E_REFUSED if this node cannot grant the permission, GN_E_FULL if
 * the space has 256 writers, or GN_E_LIMIT if req->name is longer than 32 bytes. */
void gn_spaces_export_ticket(struct gn_spaces *s, struct gn_api_call *call,
                             const struct gn_api_space_export_request *req);
/* Finishes `call` with a struct gn_api_writers that lists the space's writers, including revoked writers. */
void gn_spaces_writers(struct gn_spaces *s, struct gn_api_call *call, const struct gn_id *space);
/* Revokes a writer, and finishes `call` with a struct gn_api_space_revoked. With req->erase, the writer's entries
 * are removed. Otherwise they are kept, and the call finishes after they have been collected from the reachable
 * members. Fails with GN_E_NOT_FOUND if the writer is unknown, GN_E_IN_USE if another call is revoking the writer,
 * or GN_E_REFUSED if this node is not an owner or cannot collect the entries. With req->force, the writer is revoked
 * even if its entries cannot be collected. */
void gn_spaces_revoke_writer(struct gn_spaces *s, struct gn_api_call *call,
                             const struct gn_api_space_revoke_request *req);
/* Leaves the space and deletes its replica from disk. Finishes `call` without a result when the deletion is
 * complete. */
void gn_spaces_leave(struct gn_spaces *s, struct gn_api_call *call, const struct gn_id *space);

/* The internal modules that hold one space. They are exposed for tests only. */
struct gn_spaces_parts {
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_rng *rng;
};
/* Fills `out` with borrowed pointers to the modules of `space`. Returns false if this node is not a member. */
bool gn_spaces_parts(struct gn_spaces *s, const struct gn_id *space, struct gn_spaces_parts *out);

#endif
