/* node/backup/entries.h - the archive format inside a backup.
 *
 * Each file is stored as its entry number (1 byte), its length (8 bytes) and its content. Entry number 0 ends the
 * archive. In format 3, the length is followed by the modification time in nanoseconds (8 bytes), the length of the
 * path (1 byte) and the path. Formats 1 and 2 have only the five numbers that stand for fixed paths.
 *
 * Format 4 stores the databases as pieces, in any order and without their free pages. A piece has its offset in place
 * of the time. The last piece of a file is empty, and its offset is the size of the file.
 */
#ifndef GN_NODE_BACKUP_ENTRIES_H
#define GN_NODE_BACKUP_ENTRIES_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

enum gn_entry {
    GN_ENTRY_END,
    GN_ENTRY_IDENTITY,
    GN_ENTRY_CONFIG,
    GN_ENTRY_STORE,
    GN_ENTRY_SPACES,
    GN_ENTRY_LIMITS,
    GN_ENTRY_FILE,    /* A file whose path gn_layout_saved accepts, so a malicious backup cannot write elsewhere. */
    GN_ENTRY_OMITTED, /* The name of something that the backup lacks. The entry has no content. */
    GN_ENTRY_PIECE,   /* A piece of a file whose path gn_layout_saved accepts. */
    GN_ENTRY_COUNT
};
#define GN_ENTRY_HEAD 9U
#define GN_ENTRY_PATH_MAX 255U
#define GN_ENTRY_NAMED_HEAD (GN_ENTRY_HEAD + 9U) /* The size of a header of format 3, without its path. */
#define GN_ENTRY_HEAD_MAX (GN_ENTRY_NAMED_HEAD + GN_ENTRY_PATH_MAX)

void gn_entry_write_head(uint8_t out[GN_ENTRY_HEAD], enum gn_entry entry, uint64_t size);
/* Writes the header of an entry that has a path, and returns its length. A longer path is truncated. */
size_t gn_entry_write_named(uint8_t out[GN_ENTRY_HEAD_MAX], enum gn_entry entry, uint64_t size, int64_t mtime_ns,
                            const char *path);

struct gn_entries_reader {
    uint8_t head[GN_ENTRY_HEAD_MAX];
    char path[GN_ENTRY_PATH_MAX + 1U]; /* The current entry's path, relative to the data folder. */
    int64_t mtime_ns;                  /* The current entry's modification time, or 0 if the backup has none. */
    uint64_t offset;                   /* The position of the next bytes in their file. */
    size_t head_len;
    enum gn_entry entry; /* The entry whose content is being read, or GN_ENTRY_END between entries. */
    uint64_t left;       /* The bytes of the current entry that have not been read yet. */
    unsigned seen;       /* Bit n is set once entry number n has been read. */
    bool ended;
};

struct gn_entries_part {
    enum gn_entry entry;
    bool begins, ends;     /* These flags describe the entry. */
    bool completes;        /* No further part of this file follows. */
    uint64_t offset;       /* The position of `bytes` in the file. */
    struct gn_slice bytes; /* The next piece of the file's content. It points into the caller's input. */
};

/* Consumes the next part of a file from the start of `in`. If `part->entry` is GN_ENTRY_END, either more input is
 * needed or the archive has ended, which `r->ended` indicates. Returns GN_E_MALFORMED for an unknown or repeated
 * entry number, for a path that does not belong in a backup, or for bytes after the end. */
GN_MUST_CHECK enum gn_err gn_entries_next(struct gn_entries_reader *r, struct gn_entries_part *part,
                                          struct gn_slice *in);

#endif
