/* node/web/destination.h - the folder into which a browser uploads: its free space, its part files and its new names.
 *
 * No existing file is changed. A taken name gets a number, and an uploaded folder is never merged into another one.
 * A file or folder gets its final name only when it is complete.
 */
#ifndef GN_NODE_WEB_DESTINATION_H
#define GN_NODE_WEB_DESTINATION_H

#include <limits.h>

#include "node/web/gate.h"
#include "node/web/names.h"
#include "node/web/selection.h"

#define GN_WEB_PART_NAME_MAX 96U
#define GN_WEB_TARGET_MAX (PATH_MAX + GN_WEB_PATH_MAX)

struct gn_web_destination {
    char path[PATH_MAX];               /* The canonical path, without a final slash. The root folder is "". */
    char token[GN_WEB_TOKEN_LEN + 1U]; /* Distinguishes this command's part files from those of other commands. */
    int fd;
};

/* The last step of one upload. */
struct gn_web_commit {
    int fd; /* The open part file. */
    char part[GN_WEB_PART_NAME_MAX];
    char target[GN_WEB_TARGET_MAX]; /* The absolute path. A successful commit inserts the number that it has chosen. */
    size_t root_len;                /* The length of the uploaded folder's path in `target`, or 0 for a single file. */
    const struct gn_web_file *file;
    bool is_numbered;
    uint32_t ordinal; /* The file's index in its upload. */
    bool is_damaged;  /* The commit could not verify or sync the part file. */
};

/* Returns GN_E_NO_SPACE if `bytes` in `entries` new files and folders would leave less than a reserve free. */
GN_MUST_CHECK enum gn_err gn_web_destination_check_space(const struct gn_web_destination *d, uint64_t bytes,
                                                         uint64_t entries);
void gn_web_destination_name_part(char out[GN_WEB_PART_NAME_MAX], const struct gn_web_destination *d, size_t upload,
                                  size_t file);
/* Creates an empty folder for the uploaded folder `name`, and writes its temporary name, "NAME (incomplete)". */
GN_MUST_CHECK enum gn_err gn_web_destination_begin_folder(const struct gn_web_destination *d, char out[GN_WEB_NAME_MAX],
                                                          const char *name);
/* Renames the folder `temporary` to `name`, with a number if that name is taken, and writes the new name. */
GN_MUST_CHECK enum gn_err gn_web_destination_finish_folder(const struct gn_web_destination *d,
                                                           char out[GN_WEB_NAME_MAX], const char *temporary,
                                                           const char *name);
/* Reads the relative `path`. Returns GN_E_CHANGED if the file is missing, or lacks the size and checksum of `file`. The
 * function blocks, and any thread may call it. */
GN_MUST_CHECK enum gn_err gn_web_destination_verify(const struct gn_web_destination *d, const char *path,
                                                    const struct gn_web_file *file);
/* Verifies and syncs the part file, and renames it to its target. The function blocks, and any thread may call it. */
GN_MUST_CHECK enum gn_err gn_web_destination_commit(const struct gn_web_destination *d, struct gn_web_commit *c);

#endif
