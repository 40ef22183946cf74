/* storage/spaces/lmdb_repair.h - rebuilds a damaged store of spaces from its intact rows.
 *
 * A damaged row is treated as a missing row, unless its checksum identifies a single changed bit. The intact rows of
 * the database and of the log are copied to a new database, the indexes and sums are derived again, and the new file
 * replaces the old one atomically. A repair therefore needs free disk space for a second database, and a failed repair
 * changes nothing.
 *
 * Each space that may have lost rows gets a non-empty metadata value GN_SPACE_INFO_DAMAGED. The old files are then kept
 * as "damaged.mdb" and "damaged.log". If a space may have vanished entirely, a new and otherwise empty space gets that
 * value in its place. All watch cursors expire.
 */
#ifndef GN_STORAGE_SPACES_LMDB_REPAIR_H
#define GN_STORAGE_SPACES_LMDB_REPAIR_H

#include "storage/spaces/lmdb_space.h"

#define GN_SPACE_INFO_DAMAGED "damaged"
/* The value of GN_SPACE_INFO_DAMAGED if only the end of the log is lost, so that the space has an intact earlier state.
 */
#define GN_SPACE_DAMAGE_REWOUND "rewound"

/* Verifies all rows, repairs the store if necessary, and then works like gn_lmdb_space_open. If the repair fails but
 * the store is readable, the store is opened and gn_lmdb_space_is_damaged returns true. Returns GN_E_CORRUPT if
 * both of the file's headers are unusable. */
GN_MUST_CHECK enum gn_err gn_lmdb_repair_open(struct gn_space_store **out, bool *repaired,
                                              char why[GN_LMDB_STORE_WHY_MAX], const struct gn_alloc *alloc,
                                              const struct gn_lmdb_store_options *options);
/* Repairs an open store, which must have no open batch. After an error, gn_lmdb_space_error has the details. */
GN_MUST_CHECK enum gn_err gn_lmdb_repair_store(struct gn_space_store *s);
/* Returns true if the user has not deleted the file "damaged.mdb" yet. */
bool gn_lmdb_repair_has_copy(struct gn_space_store *s);

#endif
