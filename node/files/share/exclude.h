/* node/files/share/exclude.h - the patterns with which a user omits entries from a share.
 *
 * The patterns have gitignore's syntax (overlay/folder/scan/ignore.h). A set consists of the text of an ignore file,
 * followed by single patterns, and the last matching line decides. The set records which single patterns have matched.
 * A line of rsync that starts with "- " is translated. A pattern can name an entry by its path inside the shared
 * folder, by the path that the user has typed, or by its absolute path.
 *
 * A set is reference-counted, and only one thread at a time may use it. All functions accept NULL as an empty set.
 */
#ifndef GN_NODE_FILES_SHARE_EXCLUDE_H
#define GN_NODE_FILES_SHARE_EXCLUDE_H

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_FILES_EXCLUDE_PATTERNS 256U
#define GN_FILES_EXCLUDE_BYTES 32768U /* Maximum size of the text and all patterns together. */
#define GN_FILES_EXCLUDE_PROBLEM 240U

struct gn_files_exclude;

/* Creates a set with one reference, and copies its input. Returns GN_E_INVALID for a line or pattern that cannot do
 * what its author meant, or GN_E_LIMIT or GN_E_NO_MEMORY. After an error, `problem` has a message. *out is NULL after
 * an error or for an empty input. */
GN_MUST_CHECK enum gn_err gn_files_exclude_new(struct gn_files_exclude **out, char problem[GN_FILES_EXCLUDE_PROBLEM],
                                               const struct gn_alloc *alloc, struct gn_slice text,
                                               const struct gn_slice *patterns, size_t len);
/* Adds a reference, and returns `x`. */
struct gn_files_exclude *gn_files_exclude_hold(struct gn_files_exclude *x);
void gn_files_exclude_release(struct gn_files_exclude *x);

/* Copies the shared folder's path as the user has typed it, and its absolute path. Either may be empty. */
void gn_files_exclude_set_base(struct gn_files_exclude *x, struct gn_slice typed, const char *absolute);
/* Names the lines of the text that are from files directly in the shared folder. As in git, those lines match neither
 * that folder itself nor the typed path. `ranges` has line numbers in the form "1-20,35-", and may be empty. Returns
 * GN_E_INVALID or GN_E_NO_MEMORY, and then fills `problem`. */
GN_MUST_CHECK enum gn_err gn_files_exclude_set_own(struct gn_files_exclude *x, char problem[GN_FILES_EXCLUDE_PROBLEM],
                                                   struct gn_slice ranges);
/* Copies the shared folder's canonical path. */
void gn_files_exclude_set_root(struct gn_files_exclude *x, const char *root);

/* Returns true if `path`, which is relative to the shared folder, or one of its parents is excluded. */
bool gn_files_exclude_has(struct gn_files_exclude *x, const char *path, bool is_dir);
/* Returns true if the last component of a path that the user has named is excluded, or the last component of that
 * path's destination, or the path as a whole. The components "." and ".." are never excluded. This function
 * reads the disk. */
bool gn_files_exclude_has_named(struct gn_files_exclude *x, const char *path);
/* Returns true if the absolute `path` leads to an excluded entry, or through an excluded symbolic link. Those entries
 * are matched relative to the nearest folder that also contains the canonical `root`. This function reads the disk. */
bool gn_files_exclude_has_destination(struct gn_files_exclude *x, const char *root, const char *path, bool is_dir);

/* Returns a message if a pattern has matched whose meaning is not certain, so that the share must fail, or NULL. */
const char *gn_files_exclude_doubt(const struct gn_files_exclude *x);
/* Fills `out` with the single patterns that have matched nothing, and returns their number. The set owns their bytes,
 * which end with a NUL. */
size_t gn_files_exclude_unmatched(const struct gn_files_exclude *x, struct gn_slice out[GN_FILES_EXCLUDE_PATTERNS]);

#endif
