/* node/spaces/store.h - the replicas of key-value spaces on this node's disk, and the one way in which entries get into
 * them.
 *
 * Life: gn_spaces_store_new .. gn_spaces_store_free; a replica lives until it is dropped. Threads: the loop's. Purity:
 * touches the disk, reads the clocks.
 *
 * Writes gather in a batch that is committed soon, at the pace of storage/store/commit_pace.h when a write waits for
 * it. After any error of a write all of the batch is undone, and those that wait for it hear of that.
 *
 * Entries of a sealed space travel, are compared and lie on the disk sealed. Only the index by name, from which lists
 * are made, has names as they are: it never leaves the disk.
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

#define GN_SPACES_MAX 64U /* on one node */

struct gn_spaces_store;
struct gn_replica;

/* ---- all of them ---- */

/* Opens nothing yet; `options` are for later. Borrows env and the path. `committed` comes from the loop, when no batch
 * is open: something has changed on the disk, or could not. NULL: no memory. */
struct gn_spaces_store *gn_spaces_store_new(const struct gn_spaces_env *env,
                                            const struct gn_lmdb_store_options *options, void (*committed)(void *owner),
                                            void *owner);
void gn_spaces_store_free(struct gn_spaces_store *s); /* NULL is fine */
/* Opens the folder, making it when it is missing, with the replicas in it. OK when that was done. Errors as
 * gn_lmdb_store_open, `why` says more. */
GN_MUST_CHECK enum gn_err gn_spaces_store_open(struct gn_spaces_store *s, char why[GN_LMDB_STORE_WHY_MAX]);
bool gn_spaces_store_is_open(const struct gn_spaces_store *s);
const char *gn_spaces_store_error(const struct gn_spaces_store *s); /* of the last call; never NULL */
void gn_spaces_store_trim(struct gn_spaces_store *s);
/* The first one for NULL; NULL at the end. */
struct gn_replica *gn_spaces_store_next(const struct gn_spaces_store *s, const struct gn_replica *after);
/* Removes entries whose time is over; keys that have expired since the last time become changes. */
void gn_spaces_store_tick(struct gn_spaces_store *s);

/* Ends the batch now: before reading for a caller that must not see what is not yet safe, and before saying that
 * something was kept. An error: all of the batch is undone. OK when none is open. */
enum gn_err gn_spaces_store_commit(struct gn_spaces_store *s);
/* While it is open, what is read may be undone, and the numbers of its changes given to others. */
bool gn_spaces_store_in_batch(const struct gn_spaces_store *s);
/* Batches that did not get onto the disk. */
uint64_t gn_spaces_store_lost(const struct gn_spaces_store *s);
/* The number of the last change of all; of the last one that is on the disk. */
uint64_t gn_spaces_store_last_change(const struct gn_spaces_store *s);
uint64_t gn_spaces_store_last_durable(const struct gn_spaces_store *s);
/* From now on changes are wanted soon after they came, or no longer. */
void gn_spaces_store_set_watched(struct gn_spaces_store *s, bool watched);

/* Part of what waits for the open batch. */
struct gn_spaces_waiter {
    struct gn_list_node node;
    enum gn_err err; /* what came of it */
};
void gn_spaces_store_wait(struct gn_spaces_store *s, struct gn_spaces_waiter *w);
/* The next one that waits no more, in order. NULL: none. */
struct gn_spaces_waiter *gn_spaces_store_decided(struct gn_spaces_store *s);

/* ---- one replica: coming and going ---- */

/* In memory; gn_replica_save puts it into the open batch. LIMIT: there are GN_SPACES_MAX. */
GN_MUST_CHECK enum gn_err gn_replica_new(struct gn_replica **out, struct gn_spaces_store *s,
                                         const struct gn_kv_ticket *ticket);
GN_MUST_CHECK enum gn_err gn_replica_save(struct gn_replica *r);
/* The first save. It also invalidates the cursors of an earlier membership in the same space. */
GN_MUST_CHECK enum gn_err gn_replica_save_new(struct gn_replica *r);
void gn_replica_free(struct gn_replica *r); /* from memory */
/* It will be dropped: says so on the disk, where a restart goes on. */
GN_MUST_CHECK enum gn_err gn_replica_leave(struct gn_replica *r);
/* Removes a piece of it; *done: that was the last one. */
GN_MUST_CHECK enum gn_err gn_replica_drop(struct gn_replica *r, bool *done);

/* A named value of another module, in the open batch. name: at most 16 bytes. */
GN_MUST_CHECK enum gn_err gn_replica_set_note(struct gn_replica *r, const char *name, struct gn_slice value);
/* The same for a small note that must also be written when the store is full. */
GN_MUST_CHECK enum gn_err gn_replica_set_urgent_note(struct gn_replica *r, const char *name, struct gn_slice value);
/* Borrowed until the next call. NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_replica_note(const struct gn_replica *r, struct gn_slice *out, const char *name);

/* ---- rights ---- */

/* What this node may do; without peers. */
const struct gn_kv_ticket *gn_replica_ticket(const struct gn_replica *r);
const struct gn_kv_writers *gn_replica_writers(const struct gn_replica *r);
const struct gn_id *gn_replica_writer(const struct gn_replica *r); /* this node as a writer; zero when it only reads */
const struct gn_crypto *gn_replica_crypto(const struct gn_replica *r);
const struct gn_kv_source *gn_replica_source(const struct gn_replica *r);

/* Saves the ticket and the grants, also when the store is full, and commits the batch. */
GN_MUST_CHECK enum gn_err gn_replica_commit_rights(struct gn_replica *r);
/* What a second ticket allows holds from now on, too, when it is on the disk. */
GN_MUST_CHECK enum gn_err gn_replica_improve(struct gn_replica *r, const struct gn_kv_ticket *ticket);
/* Takes another member's word about a writer. Errors as gn_kv_writers_take, and of the store. */
GN_MUST_CHECK enum gn_err gn_replica_take_grant(struct gn_replica *r, const struct gn_kv_grant *grant);
/* The owner's own word, which is on the disk when this returns. */
GN_MUST_CHECK enum gn_err gn_replica_grant(struct gn_replica *r, struct gn_kv_grant *grant);

/* The next three functions are for the owner and a known writer. The new grant is on the disk when they return OK. */

/* Freezes the writer's grant, and starts a check that signs the writer's entries again as its heir. */
GN_MUST_CHECK enum gn_err gn_replica_freeze(struct gn_replica *r, const struct gn_id *writer);
/* Ends a frozen grant. Members then remove the entries that still carry the writer's own signature. */
GN_MUST_CHECK enum gn_err gn_replica_end_grant(struct gn_replica *r, const struct gn_id *writer);
/* Ends the grants of the writer and of its heir, so that members remove everything that the writer wrote. */
GN_MUST_CHECK enum gn_err gn_replica_erase(struct gn_replica *r, const struct gn_id *writer);
/* One owner may create an heir while another erases the writer. This erases such heirs, if this node is an owner. */
void gn_replica_erase_orphans(struct gn_replica *r);

/* ---- entries; what is read is borrowed until the next call ---- */

/* Entries, deleted ones counted; *mark is the same for equal replicas. */
uint64_t gn_replica_count(const struct gn_replica *r, uint64_t *mark);
/* NOT_FOUND. AUTH: it was sealed with another key; all but the value is right. */
GN_MUST_CHECK enum gn_err gn_replica_get(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice name);
/* By name, or by number of change, those behind `after`. `visit` may call gn_replica_read, nothing else of the store.
 */
GN_MUST_CHECK enum gn_err gn_replica_list(struct gn_replica *r, struct gn_slice prefix, struct gn_slice after,
                                          gn_space_visit_fn visit, void *data);
GN_MUST_CHECK enum gn_err gn_replica_changes(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data);
/* The changes together with the removals of revoked entries, which gn_replica_read returns as tombstones. */
GN_MUST_CHECK enum gn_err gn_replica_events(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data);
/* A watcher whose cursor is below the horizon may have missed a deletion that the store has forgotten. */
GN_MUST_CHECK enum gn_err gn_replica_horizon(struct gn_replica *r, uint64_t *out);
/* STALE: this store has not issued the cursor, for example because it was restored from a backup. EXPIRED: the cursor
 * is below the horizon. */
GN_MUST_CHECK enum gn_err gn_replica_check_cursor(struct gn_replica *r, uint64_t cursor);
/* Reads an entry of these as its user does. AUTH: as gn_replica_get. CORRUPT. */
GN_MUST_CHECK enum gn_err gn_replica_read(struct gn_replica *r, struct gn_kv_entry *out,
                                          const struct gn_space_entry *row);

/* Makes key and value of `e` what is written in the entry: they are borrowed until gn_replica_write. LIMIT, INVALID:
 * too long. */
GN_MUST_CHECK enum gn_err gn_replica_seal(struct gn_replica *r, struct gn_kv_entry *e, struct gn_slice name);
/* Decides the wish, signs `e` and puts it into the open batch. CONFLICT, NOT_FOUND: as gn_kv_write_decide. */
GN_MUST_CHECK enum gn_err gn_replica_write(struct gn_replica *r, struct gn_kv_entry *e,
                                           const struct gn_kv_change *change);
/* Versions that are written from now on are above this one. */
void gn_replica_see(struct gn_replica *r, uint64_t version);

/* Judges an entry of another member and puts it into the open batch. `proved`: its signature was checked elsewhere.
 * Errors as gn_kv_judge, and of the store. */
GN_MUST_CHECK enum gn_err gn_replica_take(struct gn_replica *r, struct gn_slice entry, bool proved);
/* Would it be taken, if its signature is right? */
GN_MUST_CHECK enum gn_err gn_replica_weigh(struct gn_replica *r, struct gn_slice entry);

/* The same two for the owner and an entry of a frozen writer, whose signature the caller verifies. The entry is stored
 * with the signature of the writer's heir. `entry` must not point into the store. */
GN_MUST_CHECK enum gn_err gn_replica_adopt(struct gn_replica *r, struct gn_slice entry);
GN_MUST_CHECK enum gn_err gn_replica_weigh_adoption(struct gn_replica *r, struct gn_slice entry);

/* ---- looking at all entries again ---- */

/* Begins: entries whose writers had no right to them any more go, own ones that are dated ahead are dated anew, names
 * are read with the key of a seal, and what revoked writers have left is the owner's. A restart begins it again. */
void gn_replica_check_again(struct gn_replica *r);
bool gn_replica_is_checking(const struct gn_replica *r);
/* Members may just be bringing what is to stand in place of entries that have no right any more: they stay so long. */
bool gn_replica_can_wait(const struct gn_replica *r);

enum gn_replica_check {
    GN_REPLICA_CHECKED, /* it is over, or failed and should not be tried again at once */
    GN_REPLICA_CHECKS,  /* there is more */
    GN_REPLICA_REMOVES, /* *removed goes next: the next call removes it if `may_remove` */
};
/* Looks at some more. */
enum gn_replica_check gn_replica_check(struct gn_replica *r, struct gn_kv_entry *removed, bool may_remove);
/* Is there news, since the last time, that members only hear when they are met? */
bool gn_replica_take_news(struct gn_replica *r);

#endif
