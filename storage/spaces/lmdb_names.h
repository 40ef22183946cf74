/* storage/spaces/lmdb_names.h - counts the rows of the name index in steps, to prove that a listing was complete.
 *
 * A damaged page can hide rows without an error. The names of a space are therefore compared with the number of its
 * entries. Entries can share a name, so only a second count, of the entire table, proves the damage. The store may be
 * written between the steps, and then corrects the unfinished counts.
 */
#ifndef GN_STORAGE_SPACES_LMDB_NAMES_H
#define GN_STORAGE_SPACES_LMDB_NAMES_H

#include "base/list.h"
#include "storage/spaces/lmdb_space.h"

struct gn_name_tally {
    bool covers_table; /* True during the second count. */
    uint64_t rows;     /* The number of rows up to and including the key `last`. */
    size_t last_len;
    uint8_t last[4U + GN_SPACE_KEY_MAX];
};

/* A count starts zeroed, and must not move until it has ended. */
struct gn_name_count {
    struct gn_list_node node;
    uint32_t space;
    bool is_outdated; /* True if a repair has replaced the index that was listed. */
    struct gn_name_tally current, committed;
};

/* Counts up to `limit` further rows, which must be at least 2. Returns GN_E_AGAIN if another call is needed. Any other
 * result ends the count, and GN_E_CORRUPT means that a listing may have missed keys. */
GN_MUST_CHECK enum gn_err gn_lmdb_names_count(struct gn_space_tables *t, struct gn_name_count *c, uint32_t space,
                                              size_t limit);
/* Ends a count early. Does nothing if the count has ended, or has never started. */
void gn_lmdb_names_cancel(struct gn_name_count *c);

/* With these functions, lmdb_space.c reports an added or removed row, the end of a batch, and a repair. */
void gn_lmdb_names_adjust(struct gn_space_tables *t, struct gn_slice key, bool is_added);
void gn_lmdb_names_end_batch(struct gn_space_tables *t, bool is_committed);
void gn_lmdb_names_outdate(struct gn_space_tables *t);
/* Starts all unfinished counts again, after the sync of an ended batch has failed. */
void gn_lmdb_names_restart(struct gn_space_tables *t);

#endif
