/* node/spaces/store.h - the replicas on this node's disk. Every entry enters a replica through this module.
 *
 * Writes are collected in a batch that is committed shortly afterwards. If a caller is waiting, the commit is
 * immediate unless the disk is slow. If any write fails, the entire
 * batch is rolled back and its waiters receive the error.
 *
 * The entries of a sealed space stay encrypted when they are sent, compared and stored. Only the name index, which
 * is used for listing and is never sent, holds plaintext names.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_STORE_H
#define GN_NODE_SPACES_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "node/spaces/env.h"
#include "overlay/spaces/session.h"
#include "overlay/spaces/ticket.h"
#include "overlay/spaces/write.h"
#include "storage/spaces/lmdb_space.h"

#define GN_SPACES_MAX 64U /* Maximum number of spaces on one node. */

struct gn_spaces_store;
struct gn_replica;
struct gn_sodium_identity;

/* ---- The store ---- */

/* The store's callbacks, which are called from the event loop. */
struct gn_spaces_store_listener {
    /* A small batch is about to be committed, and is expected to succeed. It has no writes from gn_replica_put_all. */
    void (*committing)(void *owner);
    void (*committed)(void *owner); /* A batch was committed or has failed, and no batch is open. */
    void *owner;
};

/* Creates the store without opening it. Borrows `env` and options->path. Returns NULL if there is no memory. */
struct gn_spaces_store *gn_spaces_store_new(const struct gn_spaces_env *env,
                                            const struct gn_lmdb_store_options *options,
                                            const struct gn_spaces_store_listener *listener);
void gn_spaces_store_free(struct gn_spaces_store *s); /* `s` may be NULL. */
/* Opens the folder, creating it if necessary, and loads its replicas. Does nothing if the store is already open.
 * Returns the errors of gn_lmdb_store_open, with details in `why`. */
GN_MUST_CHECK enum gn_err gn_spaces_store_open(struct gn_spaces_store *s, char why[GN_LMDB_STORE_WHY_MAX]);
bool gn_spaces_store_is_open(const struct gn_spaces_store *s);
/* Returns the details of the last error. Never returns NULL. */
const char *gn_spaces_store_error(const struct gn_spaces_store *s);
void gn_spaces_store_trim(struct gn_spaces_store *s);
/* Returns the replica that follows `after`, or the first replica if `after` is NULL. Returns NULL after the last
 * replica. */
struct gn_replica *gn_spaces_store_next(const struct gn_spaces_store *s, const struct gn_replica *after);
/* Discards entries whose retention time has passed, and records newly expired keys as changes. */
void gn_spaces_store_tick(struct gn_spaces_store *s);

/* Commits the open batch now, if there is one. Call this before a read that must see only durable data, and before
 * acknowledging an entry. After an error, the entire batch has been rolled back. */
enum gn_err gn_spaces_store_commit(struct gn_spaces_store *s);
/* Commits the open batch if it has writes from gn_replica_put_all. Call this before entries are sent, because a crash
 * could otherwise leave a member with a part of those writes and lose the rest. */
void gn_spaces_store_commit_atomic(struct gn_spaces_store *s);
/* Schedules a commit as if a caller were waiting. The `committed` callback follows even if no batch is open. */
void gn_spaces_store_commit_soon(struct gn_spaces_store *s);
/* Returns true if a batch is open. Data that is read during a batch may still be rolled back, and its change numbers
 * may then be reused. */
bool gn_spaces_store_in_batch(const struct gn_spaces_store *s);
/* Returns the number of batches that failed to reach the disk. */
uint64_t gn_spaces_store_lost(const struct gn_spaces_store *s);
enum gn_err gn_spaces_store_why_lost(const struct gn_spaces_store *s); /* Returns the error of the last such batch. */
/* These two functions return the last change number that was assigned, and the last change number that is on disk. */
uint64_t gn_spaces_store_last_change(const struct gn_spaces_store *s);
uint64_t gn_spaces_store_last_durable(const struct gn_spaces_store *s);
/* Returns a watch cursor that follows all changes on disk. */
uint64_t gn_spaces_store_cursor(const struct gn_spaces_store *s);
/* Sets whether any watch exists. While one does, batches are committed promptly so that the watch sees changes soon. */
void gn_spaces_store_set_watched(struct gn_spaces_store *s, bool watched);

/* Embed this struct in an object that waits for the open batch to be committed. */
struct gn_spaces_waiter {
    struct gn_list_node node;
    enum gn_err err; /* Result of the commit. */
};
void gn_spaces_store_wait(struct gn_spaces_store *s, struct gn_spaces_waiter *w);
/* Removes and returns the oldest waiter whose batch has finished. Returns NULL if there is none. */
struct gn_spaces_waiter *gn_spaces_store_decided(struct gn_spaces_store *s);

/* ---- Creating and removing a replica ---- */

/* Creates a replica in memory. gn_replica_save writes it to the open batch. Returns GN_E_LIMIT if the node already
 * has GN_SPACES_MAX replicas. */
GN_MUST_CHECK enum gn_err gn_replica_new(struct gn_replica **out, struct gn_spaces_store *s,
                                         const struct gn_kv_ticket *ticket);
GN_MUST_CHECK enum gn_err gn_replica_save(struct gn_replica *r);
/* Saves a replica for the first time. Watch cursors from an earlier time when this node was a member of the same
 * space become invalid. */
GN_MUST_CHECK enum gn_err gn_replica_save_new(struct gn_replica *r);
void gn_replica_free(struct gn_replica *r); /* Frees the memory of the replica, and leaves its data on disk. */
/* Records on disk that the replica is being deleted, so that the deletion continues after a restart. */
GN_MUST_CHECK enum gn_err gn_replica_leave(struct gn_replica *r);
/* Deletes one batch of the replica's entries from disk. Sets `*done` when nothing is left. */
GN_MUST_CHECK enum gn_err gn_replica_drop(struct gn_replica *r, bool *done);

/* Writes a note to the open batch. A note is a named value that another module stores with the replica. `name` can
 * be up to 16 bytes long. */
GN_MUST_CHECK enum gn_err gn_replica_set_note(struct gn_replica *r, const char *name, struct gn_slice value);
/* Works like gn_replica_set_note, for a small metadata value that must be written even when the store is full. */
GN_MUST_CHECK enum gn_err gn_replica_set_urgent_note(struct gn_replica *r, const char *name, struct gn_slice value);
/* Reads a metadata value that gn_replica_set_note has stored. `*out` is valid until the next call on the store.
 * Returns GN_E_NOT_FOUND if the value does not exist. */
GN_MUST_CHECK enum gn_err gn_replica_note(const struct gn_replica *r, struct gn_slice *out, const char *name);

/* ---- Permissions ---- */

/* Returns the ticket that holds this node's keys and permissions. Its list of peers is empty. */
const struct gn_kv_ticket *gn_replica_ticket(const struct gn_replica *r);
const struct gn_kv_writers *gn_replica_writers(const struct gn_replica *r);
/* Returns this node's writer key, which is zero if the node is read-only. */
const struct gn_id *gn_replica_writer(const struct gn_replica *r);
const struct gn_sodium_identity *gn_replica_identity(const struct gn_replica *r); /* Returns the writer's key pair. */
const struct gn_crypto *gn_replica_crypto(const struct gn_replica *r);
const struct gn_kv_source *gn_replica_source(const struct gn_replica *r);

/* Saves the ticket and the grants, also when the store is full, and commits the batch. */
GN_MUST_CHECK enum gn_err gn_replica_commit_rights(struct gn_replica *r);
/* Adds the permissions of another ticket for the same space, and commits them. After an error, the old permissions
 * remain. */
GN_MUST_CHECK enum gn_err gn_replica_improve(struct gn_replica *r, const struct gn_kv_ticket *ticket);
/* Adds a signed write permission (grant) that was received from another member. Returns the errors of
 * gn_kv_writers_take or of the store. */
GN_MUST_CHECK enum gn_err gn_replica_take_grant(struct gn_replica *r, const struct gn_kv_grant *grant);
/* Signs a write permission (grant) with the owner's key, adds it to the replica and commits it. */
GN_MUST_CHECK enum gn_err gn_replica_grant(struct gn_replica *r, struct gn_kv_grant *grant);

/* The next three functions require that this node is an owner and that `writer` has a grant. When they return GN_OK,
 * the new grant is on disk. */

/* Starts to revoke the writer by freezing its grant, so that members other than the owner accept no new entries from
 * it. Also starts a pass that signs the writer's entries again with a replacement key (the heir key, see writers.h). */
GN_MUST_CHECK enum gn_err gn_replica_freeze(struct gn_replica *r, const struct gn_id *writer);
/* Completes a revocation that gn_replica_freeze has started. Members then remove the entries that still carry the
 * writer's own signature. */
GN_MUST_CHECK enum gn_err gn_replica_end_grant(struct gn_replica *r, const struct gn_id *writer);
/* Ends the write permission of the writer and of its replacement key (heir key), so that members remove everything
 * that the writer wrote. */
GN_MUST_CHECK enum gn_err gn_replica_erase(struct gn_replica *r, const struct gn_id *writer);
/* Erases the replacement key (heir key) of every erased writer, if this node is an owner. Such a key is left over
 * when one owner creates it while another owner erases the writer. */
void gn_replica_erase_orphans(struct gn_replica *r);

/* ---- Entries. Data that is read stays valid until the next call on the store. ---- */

/* Returns the number of entries, including tombstones. Sets `*mark` to a fingerprint that is the same for equal
 * replicas. */
uint64_t gn_replica_count(const struct gn_replica *r, uint64_t *mark);
/* Reads and decrypts the entry for `name`. Returns GN_E_NOT_FOUND if there is none. Returns GN_E_AUTH if the value
 * cannot be decrypted, in which case the other fields of `*out` are valid. */
GN_MUST_CHECK enum gn_err gn_replica_get(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice name);
/* These two functions visit the entries that follow `after`, in the order of names or of change numbers. The only
 * store function that `visit` may call is gn_replica_read. */
GN_MUST_CHECK enum gn_err gn_replica_list(struct gn_replica *r, struct gn_slice prefix, struct gn_slice after,
                                          gn_space_visit_fn visit, void *data);
GN_MUST_CHECK enum gn_err gn_replica_changes(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data);
/* Works like gn_replica_changes, but also visits the removals of revoked entries, which gn_replica_read returns as
 * tombstones. */
GN_MUST_CHECK enum gn_err gn_replica_events(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data);
/* Reads the horizon, which is the change number of the last deletion that the store has forgotten. A watcher with a
 * lower cursor may have missed a deletion. */
GN_MUST_CHECK enum gn_err gn_replica_horizon(struct gn_replica *r, uint64_t *out);
/* Checks that a watch can resume from `cursor`. Returns GN_E_STALE if this store did not issue the cursor, for
 * example because it was restored from a backup. Returns GN_E_EXPIRED if the store has forgotten a deletion that
 * happened after the cursor. */
GN_MUST_CHECK enum gn_err gn_replica_check_cursor(struct gn_replica *r, uint64_t cursor);
/* Decodes and decrypts a row that was passed to a visitor. Returns GN_E_AUTH if the value cannot be decrypted, or
 * GN_E_CORRUPT if the row is damaged. */
GN_MUST_CHECK enum gn_err gn_replica_read(struct gn_replica *r, struct gn_kv_entry *out,
                                          const struct gn_space_entry *row);

/* Sets e->key from `name`, and encrypts the key and e->value if the space is encrypted. The encrypted bytes are
 * valid until gn_replica_write. Returns GN_E_LIMIT if the name or value is too long, or GN_E_INVALID if the name is
 * empty in an encrypted space. */
GN_MUST_CHECK enum gn_err gn_replica_seal(struct gn_replica *r, struct gn_kv_entry *e, struct gn_slice name);
/* Checks the condition in `change`, signs `e` and writes it to the open batch. Returns GN_E_CONFLICT or
 * GN_E_NOT_FOUND as gn_kv_write_decide does. */
GN_MUST_CHECK enum gn_err gn_replica_write(struct gn_replica *r, struct gn_kv_entry *e,
                                           const struct gn_kv_change *change);

/* The next four functions are the steps of gn_replica_write, for a caller that signs several entries itself. */

/* Reads the stored entry for `key`, which must be in the form that gn_replica_seal produces. Returns GN_E_NOT_FOUND
 * if there is no entry. */
GN_MUST_CHECK enum gn_err gn_replica_find(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice key);
/* Sets the writer of `e`, and calls gn_kv_write_stamp. */
void gn_replica_stamp(struct gn_replica *r, struct gn_kv_entry *e, const struct gn_kv_change *change,
                      const struct gn_kv_entry *stored);
/* Commits the open batch unless `len` more entries fit into it. Call this before conditions are checked, so that no
 * condition depends on a write that is rolled back afterwards. */
void gn_replica_make_room(struct gn_replica *r, size_t len);
struct gn_replica_signed {
    struct gn_kv_entry entry;
    struct gn_id hash;
};
/* Writes all entries to the same batch, so that they reach the disk together or not at all. */
GN_MUST_CHECK enum gn_err gn_replica_put_all(struct gn_replica *r, const struct gn_replica_signed *entries, size_t len);

/* Ensures that later local writes get a version higher than `version`. */
void gn_replica_see(struct gn_replica *r, uint64_t version);

/* Validates an entry from another member and writes it to the open batch. `proved` says that the caller has already
 * verified the signature. Returns the errors of gn_kv_judge or of the store. */
GN_MUST_CHECK enum gn_err gn_replica_take(struct gn_replica *r, struct gn_slice entry, bool proved);
/* Returns GN_OK if gn_replica_take would accept the entry, assuming that its signature is valid. Stores nothing. */
GN_MUST_CHECK enum gn_err gn_replica_weigh(struct gn_replica *r, struct gn_slice entry);

/* These two functions correspond to gn_replica_take and gn_replica_weigh, for an owner that receives an entry of a
 * writer whose revocation is in progress. The caller verifies the signature. The entry is re-signed with the
 * writer's replacement key (heir key) and stored. `entry` must not point into the store. */
GN_MUST_CHECK enum gn_err gn_replica_adopt(struct gn_replica *r, struct gn_slice entry);
GN_MUST_CHECK enum gn_err gn_replica_weigh_adoption(struct gn_replica *r, struct gn_slice entry);

/* ---- Rechecking all entries ---- */

/* Starts a check of all entries, which gn_replica_check then performs in steps. An interrupted check starts again
 * after a restart. The check:
 * - removes entries whose writer's grant no longer covers them,
 * - gives a new version to this node's entries that are dated in the future,
 * - indexes names that can now be decrypted, and
 * - on an owner's node, signs the entries of revoked writers again. */
void gn_replica_check_again(struct gn_replica *r);
bool gn_replica_is_checking(const struct gn_replica *r);
/* Returns true if the pending check of all entries may still be postponed. Waiting is useful because a running sync
 * may be about to deliver replacements for the entries that the check would remove. */
bool gn_replica_can_wait(const struct gn_replica *r);

enum gn_replica_check {
    GN_REPLICA_CHECKED, /* The check has finished, or it has failed and should not be retried immediately. */
    GN_REPLICA_CHECKS,  /* More entries remain to be checked. */
    /* The check has found the entry `*removed`, which must be removed. The next call removes it if `may_remove` is
     * true. */
    GN_REPLICA_REMOVES,
};
/* Checks the next group of entries, and returns whether the caller should continue. */
enum gn_replica_check gn_replica_check(struct gn_replica *r, struct gn_kv_entry *removed, bool may_remove);
/* Returns true if the replica has had a change since the last call that members can receive only through a sync. */
bool gn_replica_take_news(struct gn_replica *r);

#endif
