/* overlay/folder/companion.h - the files of SQLite and git whose meaning depends on another file.
 *
 * Such a file is a companion, and the file on which it depends is its anchor. A companion takes its rank from its
 * anchor.
 */
#ifndef GN_OVERLAY_FOLDER_COMPANION_H
#define GN_OVERLAY_FOLDER_COMPANION_H

#include "overlay/folder/record.h"

enum gn_folder_companion_kind {
    GN_FOLDER_COMPANION_LOG,   /* The file is valid only beside the exact bytes of its database. */
    GN_FOLDER_COMPANION_INDEX, /* The file is rewritten by mere queries, so its anchor has the relevant date. */
};

/* Iterates over the paths that are related to one path. A caller initializes only `next`, to 0. */
struct gn_folder_relative {
    size_t next;
    enum gn_folder_companion_kind kind;
    char path[GN_FOLDER_PATH_MAX + 1U];
};

/* These two functions look only at names. The first one returns false if `path` is not the name of a companion. */
bool gn_folder_companion_anchor(struct gn_folder_relative *out, const char *path);
/* Advances to the next companion that `anchor` could have. Returns false at the end. */
bool gn_folder_companion_next(struct gn_folder_relative *r, const char *anchor);

/* Returns true if the file starts like a database that can have logs. */
bool gn_folder_companion_is_database(const struct gn_folder_disk *disk, const char *path);
/* Returns true if no other file affects the meaning of the file or depends on it, so that any version can be used. */
bool gn_folder_companion_is_independent(const struct gn_folder_disk *disk, const char *path);
/* Returns the rank that binds a version of a log to the content of its database. */
uint32_t gn_folder_companion_bind(const struct gn_folder_content *database);
/* Returns true for a result of gn_folder_companion_bind. Releases up to 0.4.0 bind no logs. */
bool gn_folder_companion_is_bound(uint32_t rank);

#endif
