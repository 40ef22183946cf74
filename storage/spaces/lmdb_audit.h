/* storage/spaces/lmdb_audit.h - verifies every row of the database of spaces, without opening it with LMDB.
 *
 * Entries, metadata, auxiliary records and sums have checksums. The indexes have none, so the audit compares a
 * fingerprint of their rows with a fingerprint of the rows that the entries imply. This module is internal to
 * storage/spaces.
 */
#ifndef GN_STORAGE_SPACES_LMDB_AUDIT_H
#define GN_STORAGE_SPACES_LMDB_AUDIT_H

#include "storage/spaces/lmdb_tables.h"
#include "storage/store/lmdb_check.h"

enum gn_space_row_kind {
    GN_SPACE_ROW_DAMAGED,
    GN_SPACE_ROW_ENTRY,
    GN_SPACE_ROW_METADATA, /* A row of GN_SPACE_INFO, or its mirror. */
    GN_SPACE_ROW_RECORD,   /* An auxiliary record. */
    GN_SPACE_ROW_INDEX,
    GN_SPACE_ROW_SUM,
    GN_SPACE_ROW_SETTING, /* Any other row of GN_SPACE_SYSTEM. */
};

struct gn_space_checked_row {
    enum gn_space_row_kind kind;
    struct gn_slice data;        /* The value without its checksum. */
    struct gn_space_entry entry; /* An entry in GN_SPACE_CHANGES is decoded only as gn_space_row_peek does. */
};

/* Verifies one row by itself. The result borrows `value`. `key` must not be empty. */
struct gn_space_checked_row gn_lmdb_audit_row(enum gn_space_table table, struct gn_slice key, struct gn_slice value);

struct gn_space_audit {
    /* The header that was used. A selected header means that the last commit may be lost. */
    enum gn_lmdb_header header;
    bool has_damage[GN_SPACE_TABLES + 1U]; /* For each table, and last for the list of free pages. */
    bool is_inconsistent;                  /* An index, a sum, a counter or a mirror row is wrong. */
    /* These two differences need not be damage. Two entries can have the same name, and earlier releases maintain no
     * mirror rows. */
    bool names_differ, mirror_differs;
    bool has_mirror;            /* True if any mirror row is intact. */
    bool has_format_1;          /* True if GN_SPACE_ENTRIES holds entries. */
    uint32_t format;            /* 0 if the row "format" is damaged. */
    struct gn_wal_position log; /* The generation is 0 if there is no log. */
    uint64_t last_change;       /* The highest change number that can be trusted. */
};

/* Reads the database file `fd`. Returns GN_E_CORRUPT only if neither header leads to a list of tables, and
 * GN_E_VERSION if a newer release has written the file. May also return GN_E_IO or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_lmdb_audit_file(struct gn_space_audit *out, const struct gn_alloc *alloc, int fd);

#endif
