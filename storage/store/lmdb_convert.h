/* storage/store/lmdb_convert.h - rewrites an LMDB file that a machine with another word size created.
 *
 * LMDB's page layout differs between 32-bit and 64-bit programs, but the rows that ghostnet stores do not. Copying the
 * rows into a new file therefore lets data folders and backups move between architectures.
 */
#ifndef GN_STORAGE_STORE_LMDB_CONVERT_H
#define GN_STORAGE_STORE_LMDB_CONVERT_H

#include <lmdb.h>

#include "base/alloc.h"

/* Copies every table of the LMDB file `fd` into the empty environment `to`, and commits them. The file must have passed
 * gn_lmdb_check_file, and the map of `to` must be large enough. Returns an LMDB result or an errno value. */
int gn_lmdb_convert(MDB_env *to, const struct gn_alloc *alloc, int fd);

#endif
