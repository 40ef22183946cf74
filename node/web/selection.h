/* node/web/selection.h - decodes the list of files that a browser wants to upload. The module does no I/O.
 *
 * The list has one line for each file: the size in bytes, a space, the modification time in milliseconds since 1970 or
 * 0, a space, and the percent-encoded relative path. Every component of a path is converted with gn_name_sanitize, so
 * no path can leave the destination.
 */
#ifndef GN_NODE_WEB_SELECTION_H
#define GN_NODE_WEB_SELECTION_H

#include "base/err.h"
#include "base/slice.h"

#define GN_WEB_SELECTION_BYTES_MAX (8U << 20U)
#define GN_WEB_SELECTION_FILES_MAX 100000U
#define GN_WEB_SELECTION_DEPTH_MAX 128U
#define GN_WEB_SELECTION_TOTAL_MAX (UINT64_C(1) << 53U) /* Larger numbers are not exact in JavaScript. */

struct gn_web_incomplete_folder;
struct gn_web_upload;

/* The decoder leaves the fields from `stored` on zero, for the owner's use. */
struct gn_web_file {
    char *path;
    uint64_t size, modified_ms;
    uint32_t root; /* The index of the first component in `roots`. */
    uint64_t line; /* The checksum of the file's line in the list. */
    uint64_t stored;
    uint64_t checksum;            /* Covers the stored bytes. */
    struct gn_web_upload *upload; /* The request that is writing the file, or NULL. */
    bool has_part, is_done;
    bool is_numbered; /* The file is not stored at `path`, because that name was taken. */
    bool was_damaged; /* The file has been started again, so further damage is an error. */
    bool is_outdated; /* The browser has found that its file differs from the stored bytes. */
};

/* A file or a folder that will appear directly in the destination. */
struct gn_web_root {
    uint64_t size;
    uint32_t first, files; /* The index of its first file, and the number of its files. */
    bool is_folder;
    uint32_t folders;         /* The root's share of the selection's `folders`. */
    uint32_t counted_folders; /* The number of folders that the owner has already counted for this root. */
    uint32_t files_done;
    struct gn_web_incomplete_folder *folder; /* NULL unless the folder exists under its temporary name. */
    struct gn_web_root *origin; /* The earlier root that this root continues, until gn_web_selection_take_over. */
};

struct gn_web_selection {
    struct gn_web_file *files;
    struct gn_web_root *roots;
    size_t len, roots_len;
    size_t text_len; /* The size of the encoded list. */
    uint64_t total;
    uint64_t folders; /* An upper bound for the number of folders. */
};

/* Extends a checksum, which starts at 0. Its upper half is the CRC-32, and its lower half is an Adler-32 that starts at
 * 0. The checksum only has to reveal an edited file, and a page on plain HTTP cannot use the browser's hash functions.
 */
uint64_t gn_web_selection_checksum(uint64_t checksum, struct gn_slice bytes);
/* Fills `out`, which the caller passes to gn_web_selection_fini even after an error. Returns GN_E_MALFORMED,
 * GN_E_LIMIT or GN_E_NO_MEMORY, and then points `*why` at a sentence for the visitor. */
GN_MUST_CHECK enum gn_err gn_web_selection_decode(struct gn_web_selection *out, const char **why, struct gn_slice text);
/* Marks the files of `s` as done that `earlier` has stored with the same path, size and time and that are not outdated,
 * and returns their total size. A folder is continued only if `s` has all of its stored files. A root that continues
 * another selection stays unchanged. Without enough memory, no file is marked. */
uint64_t gn_web_selection_continue(struct gn_web_selection *s, const struct gn_web_selection *earlier);
/* Removes the continued roots from the earlier selections, which must still exist. */
void gn_web_selection_take_over(struct gn_web_selection *s);
/* Returns true if the file is done, and no later selection has taken its root over. */
bool gn_web_selection_has_finished(const struct gn_web_selection *s, const struct gn_web_file *file);
/* Frees the lists, and zeroes `s`. */
void gn_web_selection_fini(struct gn_web_selection *s);

#endif
