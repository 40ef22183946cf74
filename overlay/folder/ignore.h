/* overlay/folder/ignore.h - matches paths against rules in the syntax of gitignore.
 *
 * Each line is a pattern. Empty lines and lines that start with '#' are skipped, '!' negates a pattern, and the last
 * matching pattern decides. A trailing '/' restricts a pattern to directories. A pattern with any other '/' is
 * relative to the root, and a pattern without one matches a name at any depth. The wildcards are '*', '?', '[...]' and
 * the component "**". Patterns match bytes, and are case-sensitive. No pattern takes exponential time.
 */
#ifndef GN_OVERLAY_FOLDER_IGNORE_H
#define GN_OVERLAY_FOLDER_IGNORE_H

#include <stdbool.h>

#include "base/slice.h"

#define GN_FOLDER_IGNORE_MAX 65536U /* Maximum size of a file with rules. */

/* Returns true if `rules` match the relative `path` itself. The caller has already checked the path's parents. */
bool gn_folder_ignore_match_entry(struct gn_slice rules, struct gn_slice path, bool is_dir);
/* Returns true if `rules` match `path` or one of its parent directories. */
bool gn_folder_ignore_match(struct gn_slice rules, struct gn_slice path, bool is_dir);

#endif
