/* storage/store/lmdb_check.h - verifies the structure of an LMDB file without using LMDB.
 *
 * LMDB trusts its data file, so a truncated or overwritten file can crash the process with SIGBUS. This module
 * checks every reachable page before LMDB opens the file. Each page must have the right type and valid bounds, be
 * inside the file, be referenced only once, and not be on the free list. The stored values are protected by separate
 * checksums (lmdb_format.h).
 *
 * The supported format is LMDB 0.9, little-endian, with words of 32 or 64 bits.
 */
#ifndef GN_STORAGE_STORE_LMDB_CHECK_H
#define GN_STORAGE_STORE_LMDB_CHECK_H

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"

/* Checks the file `fd`, which must be open for reading. Returns GN_E_CORRUPT if the structure is invalid, and sets
 * `*why` to a static description. An empty file is also corrupt, although LMDB would treat it as a new database. May
 * also return GN_E_IO or GN_E_NO_MEMORY. `*why` is never NULL. Sets `*foreign` if the file is valid but has another
 * word size than this program, so that LMDB cannot open it. */
GN_MUST_CHECK enum gn_err gn_lmdb_check_file(const char **why, bool *foreign, const struct gn_alloc *alloc, int fd);

/* A file has two headers, which describe its last two commits. If a walk selects one of them, it reads only the roots
 * of the trees from that header, and assumes this machine's word size and page size. */
enum gn_lmdb_header { GN_LMDB_HEADER_NEWER, GN_LMDB_HEADER_FIRST, GN_LMDB_HEADER_SECOND };

/* Receives the name of each table, followed by the table's rows in key order. A callback returns false to stop. */
struct gn_lmdb_visitor {
    bool (*on_table)(void *data, struct gn_slice name);
    bool (*on_row)(void *data, struct gn_slice key, struct gn_slice value);
    /* If this callback is set, the walk reports each damaged part of the current table, and continues with the rows
     * that are still readable. The walk then also checks the order and the number of the rows. Pages that belong to no
     * table are reported under an empty name. Damage to the header or to the list of tables remains an error.
     * `loses_rows` is false if a key is only out of order. */
    void (*on_damage)(void *data, bool loses_rows);
    /* With `on_damage`, this makes the walk rely on the list of free pages. A table's reference to a free page is not
     * followed, and the rows of pages that are neither free nor referenced are visited last. */
    bool finds_orphans;
    enum gn_lmdb_header header;
    void *data;
    const char *only_table; /* If this name is set, the walk skips all other tables, and `on_table` is not called. */
};

/* Checks the file like gn_lmdb_check_file, and passes its contents to `visitor`. Returns GN_E_CANCELLED if a callback
 * stopped the walk. */
GN_MUST_CHECK enum gn_err gn_lmdb_check_visit(const struct gn_alloc *alloc, int fd,
                                              const struct gn_lmdb_visitor *visitor);

struct gn_lmdb_commit {
    uint64_t number, last_page;
    size_t page_bytes;
};
/* Describes the last commit, and reads only the headers. Returns GN_E_CORRUPT or a file error. */
GN_MUST_CHECK enum gn_err gn_lmdb_check_commit(struct gn_lmdb_commit *out, int fd);
/* Calls `fn` for each free page of the last commit, and reads no table. Returns the errors of gn_lmdb_check_file. */
GN_MUST_CHECK enum gn_err gn_lmdb_check_free_pages(const struct gn_alloc *alloc, int fd,
                                                   void (*fn)(void *data, uint64_t page), void *data);

/* Returns false if `fd` is not an LMDB file, or lacks one of the `len` named tables. Reads only three pages, and
 * returns true if they cannot decide the question, as in an incomplete copy. The tables must fit into one page. */
bool gn_lmdb_check_may_have_tables(const struct gn_alloc *alloc, int fd, const char *const *names, size_t len);

#endif
