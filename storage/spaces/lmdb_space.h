/* storage/spaces/lmdb_space.h - the replicas of key-value spaces on disk, with the sums that reconciliation compares.
 *
 * Life: gn_lmdb_space_open .. _close. Threads: one owner. Purity: touches the disk.
 *
 * An LMDB folder of its own beside the node's store: writing here never waits for a batch there. A space has a number.
 * An entry lies at a place (a hash of its key), is found by its key in order, by its number of change, and by its
 * place; sums are kept for all ranges of one to four digits, so that comparing two replicas reads little of them.
 *
 * Writes stand between begin and commit; when commit gives OK they are on the disk. After any error of a write the
 * batch must be rolled back. Any call may return IO, CORRUPT, NO_MEMORY; writes NO_SPACE: gn_lmdb_space_error says
 * more.
 */
#ifndef GN_STORAGE_SPACES_LMDB_SPACE_H
#define GN_STORAGE_SPACES_LMDB_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/set_sum.h"
#include "base/slice.h"
#include "base/time.h"
#include "storage/store/lmdb_store.h"

#define GN_SPACE_PLACE 16U
#define GN_SPACE_KEY_MAX 255U
#define GN_SPACE_BYTES_MAX 66048U /* of an entry */
#define GN_SPACE_BATCH 1024U      /* writes between begin and commit */
#define GN_SPACE_INFO_MAX 65536U

struct gn_space_entry {
    uint8_t place[GN_SPACE_PLACE];
    struct gn_slice key;
    struct gn_id hash;
    uint64_t version;
    gn_wall_s ends;        /* UINT64_MAX: never */
    struct gn_slice bytes; /* the entry itself */
    uint64_t change;       /* given by put: higher than all before it, in all spaces */
    bool removed;          /* it is a removal record, and `bytes` is the id of the removed entry's writer */
};

struct gn_space_store;

/* As gn_lmdb_store_open. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_open(struct gn_space_store **out, char why[GN_LMDB_STORE_WHY_MAX],
                                             const struct gn_alloc *alloc, const struct gn_lmdb_store_options *options);
void gn_lmdb_space_close(struct gn_space_store *s);
const char *gn_lmdb_space_error(const struct gn_space_store *s); /* never NULL */
void gn_lmdb_space_trim(struct gn_space_store *s);               /* as gn_store_trim */

/* `removing`: the batch only removes entries, and may use a reserve when the store is full. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_begin(struct gn_space_store *s, bool removing);
/* Is the store nearly full, so that such a batch would use the reserve? */
bool gn_lmdb_space_is_tight(const struct gn_space_store *s);
GN_MUST_CHECK enum gn_err gn_lmdb_space_commit(struct gn_space_store *s);
void gn_lmdb_space_rollback(struct gn_space_store *s);
bool gn_lmdb_space_in_batch(const struct gn_space_store *s);

/* ---- entries; what is read is borrowed until the next call ---- */

/* Replaces what was at the place. Fills e->change. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_put(struct gn_space_store *s, uint32_t space, struct gn_space_entry *e);
/* NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_remove(struct gn_space_store *s, uint32_t space,
                                               const uint8_t place[GN_SPACE_PLACE]);
/* The first entry at or behind a place. NOT_FOUND: there is none in this space. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_next(struct gn_space_store *s, struct gn_space_entry *out, uint32_t space,
                                             const uint8_t from[GN_SPACE_PLACE]);
/* Returns false to stop. Must not call the store. */
typedef bool (*gn_space_visit_fn)(void *data, const struct gn_space_entry *e);
/* The entries whose places begin with `depth` digits of `place` (the others are 0), in order. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_range(struct gn_space_store *s, uint32_t space,
                                              const uint8_t place[GN_SPACE_PLACE], unsigned depth,
                                              gn_space_visit_fn visit, void *data);
/* The sums of the 16 parts of the range that begins with `depth` digits of `place`. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_sums(struct gn_space_store *s, struct gn_set_sum out[16], uint32_t space,
                                             const uint8_t place[GN_SPACE_PLACE], unsigned depth);

/* Entries whose keys begin with `prefix` and lie behind `after` (empty: from the first), in order. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_list(struct gn_space_store *s, uint32_t space, struct gn_slice prefix,
                                             struct gn_slice after, gn_space_visit_fn visit, void *data);
/* Entries by number of change, those above `after`. What was written twice comes once, as it is now. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_changes(struct gn_space_store *s, uint32_t space, uint64_t after,
                                                gn_space_visit_fn visit, void *data);
/* The same, merged with the removal records of gn_lmdb_space_retract. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_events(struct gn_space_store *s, uint32_t space, uint64_t after,
                                               gn_space_visit_fn visit, void *data);
/* Removes an entry and leaves a removal record with a new change number until `ends`. The record is not replicated.
 * If the store is nearly full, the space's horizon is advanced instead. NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_retract(struct gn_space_store *s, uint32_t space,
                                                const uint8_t place[GN_SPACE_PLACE], const struct gn_id *writer,
                                                gn_wall_s ends);
/* The horizon is the number of the last deletion that the store has forgotten. A reader whose cursor is lower may have
 * missed a deletion. It is 0 if there is none. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_horizon(struct gn_space_store *s, uint64_t *out, uint32_t space);
/* Moves the horizon past all change numbers so far. Inside a batch. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_forget(struct gn_space_store *s, uint32_t space);
/* Leaves the change numbers up to `last` unused, and records the gap. Inside a batch. The newest 256 gaps are kept. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_skip(struct gn_space_store *s, uint64_t last);
/* STALE: this store has not assigned the change number, because it is beyond the last one or in a gap. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_check_change(struct gn_space_store *s, uint64_t change);
/* Where one is in the order in which entries end: first by time, over all spaces. */
struct gn_space_due {
    gn_wall_s ends;
    uint32_t space;
    uint8_t place[GN_SPACE_PLACE];
};
/* The first entry behind *at that ends by itself; *at moves to it. NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_ending(struct gn_space_store *s, struct gn_space_entry *out,
                                               struct gn_space_due *at);
/* The number of the last change of all; of the last one that is on the disk. */
uint64_t gn_lmdb_space_last_change(const struct gn_space_store *s);
uint64_t gn_lmdb_space_last_durable(const struct gn_space_store *s);
/* Removes at most `limit` entries of all spaces whose time is over, the oldest first. Inside a batch. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_expire(struct gn_space_store *s, size_t *removed, gn_wall_s now, size_t limit);

/* ---- what is known about a space: named values ---- */

/* name: at most 16 bytes. `out` is borrowed until the next call. NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_info(struct gn_space_store *s, struct gn_slice *out, uint32_t space,
                                             const char *name);
GN_MUST_CHECK enum gn_err gn_lmdb_space_set_info(struct gn_space_store *s, uint32_t space, const char *name,
                                                 struct gn_slice value);
/* The lowest number above `after` that has any info. NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_number(struct gn_space_store *s, uint32_t *out, uint32_t after);
/* Removes at most GN_SPACE_BATCH entries of a space; when none is left, what is known about it, and *done. */
GN_MUST_CHECK enum gn_err gn_lmdb_space_drop(struct gn_space_store *s, bool *done, uint32_t space);

#endif
