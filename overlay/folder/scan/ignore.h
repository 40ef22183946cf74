/* overlay/folder/scan/ignore.h - matches paths against rules in the syntax of gitignore.
 *
 * Each line is a pattern. Empty lines and lines that start with '#' are skipped, '!' negates a pattern, and the last
 * matching pattern decides. A trailing '/' restricts a pattern to directories. A pattern with any other '/' is
 * relative to the root, and a pattern without one matches a name at any depth. The wildcards are '*', '?', '[...]' and
 * the component "**". Patterns match bytes, and are case-sensitive. No pattern takes exponential time.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_IGNORE_H
#define GN_OVERLAY_FOLDER_SCAN_IGNORE_H

#include "base/buffer.h"
#include "base/err.h"
#include "base/plain.h"
#include "base/slice.h"

#define GN_FOLDER_IGNORE_MAX 65536U /* Maximum size of a file with rules. */

/* Removes the next line from `*text`, which must not be empty, and returns the line without its ending and without a
 * byte order mark. A line ends with CR, or with LF and any CRs before it. The rules for macOS name the file "Icon" with
 * a CR, so a CR belongs to the pattern if it stands between that name and a further CR, or before a ']'. */
struct gn_slice gn_folder_ignore_next_line(struct gn_slice *text);
/* Appends `line` and an ending to `out`, so that gn_folder_ignore_next_line returns the same line. Returns false if
 * there is no memory. */
GN_MUST_CHECK bool gn_folder_ignore_append_line(struct gn_buffer *out, const struct gn_alloc *alloc,
                                                struct gn_slice line);
/* Returns true if `line` is a comment. Syncthing's "#include FILE" is none, because its patterns would be missed. */
bool gn_folder_ignore_is_comment(struct gn_slice line);

/* Returns true if `rules` match `path` or one of its parent directories. Each call parses the rules again. */
bool gn_folder_ignore_match(struct gn_slice rules, struct gn_slice path, bool is_dir);

/* ---- Parsed rules, for matching many paths. A zeroed struct has no rules. ---- */

struct gn_folder_ignore {
    uint8_t *text;
    struct gn_buffer patterns;
};

enum gn_folder_verdict { GN_FOLDER_UNMATCHED, GN_FOLDER_IGNORED, GN_FOLDER_INCLUDED };

/* The last pattern that matches a path. */
struct gn_folder_match {
    enum gn_folder_verdict verdict;
    unsigned number;      /* The line number, or 0 if no pattern matches. */
    struct gn_slice line; /* The line without a leading '!', which the rules own. */
};

/* Receives a line number, which starts at 1, and a static clause that explains the fault. */
typedef void (*gn_folder_ignore_fault_fn)(void *data, unsigned line, const char *fault);

/* Decodes a file with gn_plain_decode, and parses it into the zeroed `out`. Returns GN_E_MALFORMED and fills `e` if the
 * file is not text, or GN_E_NO_MEMORY. Call gn_folder_ignore_fini after any result. */
GN_MUST_CHECK enum gn_err gn_folder_ignore_parse(struct gn_folder_ignore *out, struct gn_plain_error *e,
                                                 const struct gn_alloc *alloc, struct gn_slice file);
void gn_folder_ignore_fini(struct gn_folder_ignore *rules, const struct gn_alloc *alloc);
/* Matches the relative `path` itself. The caller has already checked the path's parents. */
enum gn_folder_verdict gn_folder_ignore_judge(const struct gn_folder_ignore *rules, struct gn_slice path, bool is_dir);
/* Works like gn_folder_ignore_judge, but considers only the patterns that start with `prefix`. */
struct gn_folder_match gn_folder_ignore_find(const struct gn_folder_ignore *rules, struct gn_slice path, bool is_dir,
                                             const char *prefix);
/* Returns true if a pattern that depends on a path's parents may match below `dir`. */
bool gn_folder_ignore_is_anchored_in(const struct gn_folder_ignore *rules, struct gn_slice dir);
/* Reports at most `max` patterns that cannot do what their author meant, and returns their number. `fn` may be NULL. */
size_t gn_folder_ignore_faults(const struct gn_folder_ignore *rules, size_t max, gn_folder_ignore_fault_fn fn,
                               void *data);

#endif
