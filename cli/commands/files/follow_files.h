/* cli/commands/files/follow_files.h - the list of the entries that a download has written into a version of `follow`.
 *
 * The list separates a release's files from a program's. docs/reference/follow.md defines its format. All functions
 * block. `dir` is the path of the followed directory, and `name` is the name of a version.
 */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_FILES_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_FILES_H

#include <sys/stat.h>

#include "base/map.h"
#include "base/slice.h"

#define GN_FOLLOW_FILES_DIR ".ghostnet-files" /* Holds one list for each version, under that version's name. */

struct gn_follow_files {
    struct gn_map entries; /* Maps the hash of a path to its entry. */
    uint8_t *bytes;        /* The file that was loaded, or NULL. */
};

/* Stores the list of a version that no program has used yet. A directory that cannot be read is listed as empty. */
GN_MUST_CHECK enum gn_err gn_follow_files_record(const char *dir, const char *name);

/* Fills `out`, which borrows `bytes`. Returns GN_E_MALFORMED for a damaged list or another format. The caller passes
 * `out` to gn_follow_files_fini even after an error. */
GN_MUST_CHECK enum gn_err gn_follow_files_parse(struct gn_follow_files *out, struct gn_slice bytes);
/* Works like gn_follow_files_parse for a stored list. Returns GN_E_NOT_FOUND if the version has no list. */
GN_MUST_CHECK enum gn_err gn_follow_files_load(struct gn_follow_files *out, const char *dir, const char *name);
void gn_follow_files_fini(struct gn_follow_files *files);

/* The paths of the next functions are relative to the version. */
bool gn_follow_files_has(const struct gn_follow_files *files, const char *path);
/* Returns true if the file or link with the status `st` is listed, and has not been written since the download. */
bool gn_follow_files_is_unchanged(const struct gn_follow_files *files, const char *path, const struct stat *st);
/* Returns the path of a listed file or link that does not exist below the open directory `version`, or NULL. */
const char *gn_follow_files_find_missing(const struct gn_follow_files *files, int version);

#endif
