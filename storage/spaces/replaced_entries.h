/* storage/spaces/replaced_entries.h - copies of the entries that one batch has replaced or removed.
 *
 * The database has only the newest entry of each key. Until a batch is durable, these copies let a watch read the
 * state before that batch. This module is internal to storage/spaces.
 */
#ifndef GN_STORAGE_SPACES_REPLACED_ENTRIES_H
#define GN_STORAGE_SPACES_REPLACED_ENTRIES_H

#include "storage/spaces/lmdb_space.h"

#define GN_REPLACED_ENTRIES_BYTES ((size_t)16 << 20U)

/* The owner zeroes this struct. */
struct gn_replaced_entries {
    struct gn_replaced_entry *items;
    size_t len, cap, bytes;
    bool is_sorted;
    bool is_incomplete; /* An entry is missing because of GN_REPLACED_ENTRIES_BYTES or a lack of memory. */
};

void gn_replaced_entries_add(struct gn_replaced_entries *r, const struct gn_alloc *alloc, uint32_t space,
                             const struct gn_space_entry *e);
/* Returns the entry of `space` with the lowest change number above `after`, or NULL. */
const struct gn_space_entry *gn_replaced_entries_next(struct gn_replaced_entries *r, uint32_t space, uint64_t after);
void gn_replaced_entries_clear(struct gn_replaced_entries *r, const struct gn_alloc *alloc);

#endif
