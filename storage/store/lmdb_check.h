/* storage/store/lmdb_check.h - verifies the structure of an LMDB file without using LMDB.
 *
 * LMDB trusts its data file, so a truncated or overwritten file can crash the process with SIGBUS. This module
 * checks every reachable page before LMDB opens the file. Each page must have the right type and valid bounds, be
 * inside the file, be referenced only once, and not be on the free list. The stored values are protected by separate
 * checksums (lmdb_format.h).
 *
 * The supported format is LMDB 0.9 with this machine's byte order and word size.
 */
#ifndef GN_STORAGE_STORE_LMDB_CHECK_H
#define GN_STORAGE_STORE_LMDB_CHECK_H

#include "base/alloc.h"
#include "base/err.h"

/* Checks the file `fd`, which must be open for reading. Returns GN_E_CORRUPT if the structure is invalid, and sets
 * `*why` to a static description. An empty file is also corrupt, although LMDB would treat it as a new database. May
 * also return GN_E_IO or GN_E_NO_MEMORY. `*why` is never NULL. */
GN_MUST_CHECK enum gn_err gn_lmdb_check_file(const char **why, const struct gn_alloc *alloc, int fd);

#endif
