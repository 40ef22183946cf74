/* node/backup/entries.h - the archive format inside a backup.
 *
 * Each file is stored as its entry number (1 byte), its length (8 bytes) and its content. Entry number 0 ends the
 * archive.
 */
#ifndef GN_NODE_BACKUP_ENTRIES_H
#define GN_NODE_BACKUP_ENTRIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

/* Files are identified by number instead of by name, so a malicious backup cannot write to other paths. */
enum gn_entry {
    GN_ENTRY_END,
    GN_ENTRY_IDENTITY,
    GN_ENTRY_CONFIG,
    GN_ENTRY_STORE,
    GN_ENTRY_SPACES,
    GN_ENTRY_LIMITS,
    GN_ENTRY_COUNT
};
#define GN_ENTRY_HEAD 9U

/* Returns the path of an entry relative to the data folder, such as "store/data.mdb". */
const char *gn_entry_path(enum gn_entry entry);
void gn_entry_write_head(uint8_t out[GN_ENTRY_HEAD], enum gn_entry entry, uint64_t size);

struct gn_entries_reader {
    uint8_t head[GN_ENTRY_HEAD];
    size_t head_len;
    enum gn_entry entry; /* The entry whose content is being read, or GN_ENTRY_END between entries. */
    uint64_t left;       /* The bytes of the current entry that have not been read yet. */
    unsigned seen;       /* Bit n is set once entry number n has been read. */
    bool ended;
};

struct gn_entries_part {
    enum gn_entry entry;
    bool begins, ends;
    struct gn_slice bytes; /* The next piece of the file's content. It points into the caller's input. */
};

/* Consumes the next part of a file from the start of `in`. If `part->entry` is GN_ENTRY_END, either more input is
 * needed or the archive has ended, which `r->ended` indicates. Returns GN_E_MALFORMED for an unknown or repeated
 * entry number, or for bytes after the end. */
GN_MUST_CHECK enum gn_err gn_entries_next(struct gn_entries_reader *r, struct gn_entries_part *part,
                                          struct gn_slice *in);

#endif
