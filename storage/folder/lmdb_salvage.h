/* storage/folder/lmdb_salvage.h - reads the intact rows of a folder's database without trusting the file.
 *
 * This module is internal to storage/folder.
 */
#ifndef GN_STORAGE_FOLDER_LMDB_SALVAGE_H
#define GN_STORAGE_FOLDER_LMDB_SALVAGE_H

#include "storage/store/lmdb_check.h"

struct gn_lmdb_salvage {
    /* The caller sets the fields up to `data`. */
    bool lacks_checksums; /* The file has format 1, so every readable row counts as intact. */
    enum gn_err (*on_row)(void *data, struct gn_slice key, struct gn_slice value); /* May be NULL. */
    void *data;
    uint64_t intact, damaged; /* Numbers of rows. A row with one changed bit is damaged, but is not lost. */
    bool has_loss;            /* Rows may be missing or outdated. */
};

/* Reads the LMDB file `file`, and fills the results in `s`. Damage is not an error. Returns the errors of the disk, of
 * the allocator and of `on_row`. */
GN_MUST_CHECK enum gn_err gn_lmdb_salvage_read(struct gn_lmdb_salvage *s, const struct gn_alloc *alloc,
                                               const char *file);

#endif
