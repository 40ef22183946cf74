/* node/spaces/conflicts/conflict_store.h - keeps the writes that a replica has lost, which users see as conflicts.
 *
 * An entry that leaves the replica becomes a loser, unless a write that had seen it replaces it. This one rule covers
 * concurrent writes, revocations, rekeys and long absences.
 *
 * A loser is a local auxiliary record under the plaintext name of its key. The value of a sealed space stays encrypted.
 * A storage-only replica uses opaque names. Reserved spaces keep no losers. Functions that write do so in the open
 * batch, which must be rolled back after an error.
 */
#ifndef GN_NODE_SPACES_CONFLICTS_CONFLICT_STORE_H
#define GN_NODE_SPACES_CONFLICTS_CONFLICT_STORE_H

#include "base/log.h"
#include "node/spaces/replica/cipher.h"
#include "overlay/spaces/conflict.h"
#include "overlay/spaces/ticket.h"
#include "storage/spaces/lmdb_space.h"

/* Maximum number of losers of one key. Beyond it, the oldest loser is discarded with a warning. Other nodes' writes are
 * discarded before this node's writes. */
#define GN_CONFLICT_STORE_PER_KEY 64U
#define GN_CONFLICT_STORE_COUNT_MAX 10000U

/* The state of conflict_store.c for one replica. Other files only read the fields. */
struct gn_conflict_store {
    const struct gn_alloc *alloc;
    struct gn_space_store *db;
    uint32_t number; /* The number that identifies the space in `db`. */
    const struct gn_kv_ticket *ticket;
    const struct gn_cipher *cipher;
    const struct gn_kv_writers *writers;
    const struct gn_log *log;
    uint64_t author; /* An author of this node's writes. */
    bool is_reserved;

    enum {
        GN_CONFLICT_STORE_UNKNOWN,
        GN_CONFLICT_STORE_NONE,
        GN_CONFLICT_STORE_SOME
    } presence;            /* Spares most spaces all lookups. */
    gn_wall_s member_time; /* The latest time that a member has reported or confirmed. */
    bool doubts_clock;     /* See gn_absence_doubts_clock. The losers then outlast their 30 days. */
    gn_time_us warn_after; /* Limits the rate of the warnings about GN_CONFLICT_STORE_PER_KEY. */
    uint64_t total;        /* Number of losers that were added since the node started. */
    /* The result of gn_conflict_store_count, which is valid until this time, and while the writers have this
     * fingerprint. */
    uint64_t count, count_writers;
    gn_wall_s count_until;
};

/* Borrows all pointers, and uses the allocator of `writers`. */
void gn_conflict_store_init(struct gn_conflict_store *l, struct gn_space_store *db, uint32_t number,
                            const struct gn_kv_ticket *ticket, const struct gn_cipher *cipher,
                            const struct gn_kv_writers *writers);

/* Compares the plaintext values of two entries, if this node can decrypt them. Does not call the store. */
bool gn_conflict_store_have_equal_values(const struct gn_conflict_store *l, const struct gn_kv_entry *a,
                                         const struct gn_kv_entry *b);
/* Returns true if an arriving `loser` should be kept, because it is concurrent with `winner` and has a different
 * effect. Does not call the store, and does not verify signatures. */
bool gn_conflict_store_is_conflict(const struct gn_conflict_store *l, const struct gn_kv_entry *loser,
                                   const struct gn_kv_entry *winner);
/* Stores `loser`, which may point into the store. Returns GN_E_STALE, and writes nothing, if the loser is already kept,
 * or would never be listed. */
GN_MUST_CHECK enum gn_err gn_conflict_store_add(struct gn_conflict_store *l, const struct gn_kv_entry *loser);
/* Call this for each local write. Adds the dismissed losers to the version vector of `e`, and gives `e` an author
 * that has no loser of this key (conflict.h). Data that was read from the store stays valid. */
void gn_conflict_store_resolve(struct gn_conflict_store *l, struct gn_kv_entry *e);
/* Call this before `e` is stored at `place`. Keeps the replaced entry `stored`, which may be NULL, unless `e` had
 * certainly seen it. Its slices need not be valid. Also removes the losers that `e` resolves. */
GN_MUST_CHECK enum gn_err gn_conflict_store_replace(struct gn_conflict_store *l, const uint8_t place[GN_KV_PLACE],
                                                    const struct gn_kv_entry *stored, const struct gn_kv_entry *e);
/* Dismisses the key's visible losers, or only the loser with `version` unless that is 0. Adds the number of
 * changed losers to `*changed`. */
GN_MUST_CHECK enum gn_err gn_conflict_store_dismiss(struct gn_conflict_store *l, uint64_t *changed,
                                                    struct gn_slice name, uint64_t version);
/* Moves one loser from its opaque name to its plaintext name. Returns GN_E_NOT_FOUND, and writes nothing, if no such
 * loser can be decrypted. */
GN_MUST_CHECK enum gn_err gn_conflict_store_reveal_next(struct gn_conflict_store *l);
/* Records that a member's clock is `ahead_ms` ahead. New losers expire by the fastest clock, so that they survive the
 * correction of a slow local clock. */
void gn_conflict_store_note_clock(struct gn_conflict_store *l, int64_t ahead_ms);
/* Forgets cached results. Call this after a rollback. */
void gn_conflict_store_invalidate(struct gn_conflict_store *l);

/* A loser is visible unless it was dismissed, its time has passed, or its writer was erased. */
struct gn_conflict_store_item {
    struct gn_slice name;
    uint64_t id; /* Distinguishes the records of one key. */
    uint64_t author;
    struct gn_kv_loser loser;
    gn_wall_s ends;
};
/* A visitor returns false to stop the iteration. It must not call the store, and must copy the data that it keeps. */
typedef bool (*gn_conflict_store_visit_fn)(void *data, const struct gn_conflict_store_item *item);
/* Visits the visible losers whose names start with `prefix` and sort after `after`, in the order of their names. With
 * `is_exact`, the name must equal `prefix`. */
GN_MUST_CHECK enum gn_err gn_conflict_store_list(struct gn_conflict_store *l, struct gn_slice prefix, bool is_exact,
                                                 struct gn_slice after, gn_conflict_store_visit_fn visit, void *data);
/* Visits all visible losers, and those that only the local clock hides, because that clock may be fast. */
GN_MUST_CHECK enum gn_err gn_conflict_store_list_stored(struct gn_conflict_store *l, gn_conflict_store_visit_fn visit,
                                                        void *data);
/* Returns true if the key has a visible loser. A visitor of the replica's entries may call this function. */
bool gn_conflict_store_exist(struct gn_conflict_store *l, struct gn_slice name);
/* Returns the number of visible losers, up to GN_CONFLICT_STORE_COUNT_MAX. */
uint64_t gn_conflict_store_count(struct gn_conflict_store *l);

/* Completes gn_conflict_store_init with an author of this node's writes. Borrows `log`. */
void gn_conflict_store_set_node(struct gn_conflict_store *l, uint64_t author, const struct gn_log *log);
/* Sets whether the space belongs to a folder, which decides which losers are kept. */
void gn_conflict_store_configure(struct gn_conflict_store *l, bool is_reserved);
/* Restores the latest time that a member has confirmed, after a restart. */
void gn_conflict_store_restore_clock(struct gn_conflict_store *l, gn_wall_s member_time);
/* Reports the result of gn_absence_doubts_clock. */
void gn_conflict_store_doubt_clock(struct gn_conflict_store *l, bool doubts_clock);

#endif
