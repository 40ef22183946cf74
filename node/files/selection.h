/* node/files/selection.h - selects entries of a folder's manifest by patterns, and hands each of them out once.
 *
 * The patterns have gitignore's syntax, and are separated by line feeds. A pattern matches an entry if it matches the
 * entry's path or one of its parent folders. The last matching pattern decides, and one that starts with '!' deselects
 * the entry. A pattern that is the exact name or path of an entry has no special characters, unless one of its
 * components starts with '*'.
 *
 * A selected symbolic link implies the file to which it leads and the links on the way, unless a pattern deselects
 * them. The functions do no I/O, and may be called on any thread.
 */
#ifndef GN_NODE_FILES_SELECTION_H
#define GN_NODE_FILES_SELECTION_H

#include "overlay/files/manifest.h"

#define GN_FILES_ONLY_BYTES 16384U /* Maximum size of all patterns together. */
#define GN_FILES_ONLY_PATTERNS 256U

/* The position of an entry in a manifest. */
struct gn_files_position {
    uint32_t index;
    size_t at; /* The offset from which gn_manifest_next reads the entry. */
};

enum gn_files_mark {
    GN_FILES_DESELECTED = 1U, /* A pattern with '!' has decided. */
    GN_FILES_IMPLIED = 2U,    /* The entry is selected only because a selected link leads to it or through it. */
    GN_FILES_RESOLVES = 4U,   /* The entry is a selected link whose destination exists in the whole folder. */
};

/* A zeroed struct is an empty selection. */
struct gn_files_selection {
    const struct gn_alloc *alloc;
    const struct gn_manifest *manifest;
    uint8_t *states;   /* For each entry, whether it is selected and whether it was handed out. */
    uint8_t *marks;    /* For each entry, the bits of enum gn_files_mark. NULL unless patterns select among links. */
    uint32_t *offsets; /* For each entry, the offset from which it is read. NULL if `marks` is NULL. */
    struct gn_files_position next;
    uint32_t count;    /* Number of selected entries. */
    uint64_t total;    /* Total size of the selected files. */
    char problem[200]; /* Explains why the patterns were rejected. */
};

/* Joins the patterns into one text. Returns NULL, or a message that explains why the patterns are invalid. */
const char *gn_files_selection_join(char out[GN_FILES_ONLY_BYTES + 1U], const char *const *patterns, size_t len);

/* Selects the entries that match `only`, or all entries if `only` is NULL. Borrows the manifest. Returns GN_E_NOT_FOUND
 * if a pattern matches nothing or no entry remains, and GN_E_INVALID for a bad pattern; both fill s->problem. Call
 * gn_files_selection_fini even after an error. */
GN_MUST_CHECK enum gn_err gn_files_selection_init(struct gn_files_selection *s, const struct gn_alloc *alloc,
                                                  const struct gn_manifest *manifest, const char *only);
void gn_files_selection_fini(struct gn_files_selection *s);

bool gn_files_selection_has(const struct gn_files_selection *s, const struct gn_files_position *entry);
/* Returns true if the entry with this index has the mark. */
bool gn_files_selection_is_marked(const struct gn_files_selection *s, uint32_t index, enum gn_files_mark mark);
/* Returns true if an entry has the decoded relative `path` and the mark. */
bool gn_files_selection_is_path_marked(const struct gn_files_selection *s, const char *path, enum gn_files_mark mark);
/* Hands out the next selected entry, and sets *end to the offset at which it ends. Returns false if none is left. */
bool gn_files_selection_next(struct gn_files_selection *s, struct gn_manifest_entry *out, size_t *end);
/* Hands out an entry ahead of its turn. Returns false if the entry is not selected or was already handed out. */
bool gn_files_selection_take(struct gn_files_selection *s, struct gn_manifest_entry *out, size_t *end,
                             const struct gn_files_position *entry);
/* Makes all selected entries available again. */
void gn_files_selection_rewind(struct gn_files_selection *s);

/* Finds the entry with this path. Returns false if there is none. */
bool gn_files_entry_find(struct gn_manifest_entry *out, struct gn_files_position *position,
                         const struct gn_manifest *manifest, struct gn_slice path);
/* Returns the last component of an entry's path. */
struct gn_slice gn_files_entry_name(struct gn_slice path);

#endif
