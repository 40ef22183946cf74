/* tests/unit/storage/expire.h - discards the rows of a store of spaces whose time has passed. */
#ifndef GN_TESTS_UNIT_STORAGE_EXPIRE_H
#define GN_TESTS_UNIT_STORAGE_EXPIRE_H

#include "storage/spaces/lmdb_aux.h"
#include "storage/spaces/lmdb_space.h"

static inline enum gn_err expire_rows(struct gn_space_store *store, size_t *removed, gn_wall_s now, size_t limit)
{
    struct gn_space_due at = {0};
    struct gn_space_entry row;
    enum gn_err err = GN_OK;
    for (*removed = 0; !err && *removed < limit; ++*removed) {
        err = gn_lmdb_space_ending(store, &row, &at);
        if (err || at.ends > now)
            break;
        err = gn_lmdb_space_discard(store, at.space, at.place);
    }
    return err && err != GN_E_NOT_FOUND ? err : gn_lmdb_aux_expire(gn_lmdb_space_tables(store), removed, now, limit);
}

#endif
