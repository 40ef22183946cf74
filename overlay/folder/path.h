/* overlay/folder/path.h - validates and splits the paths of a synced folder, and builds conflict names. */
#ifndef GN_OVERLAY_FOLDER_PATH_H
#define GN_OVERLAY_FOLDER_PATH_H

#include "base/id.h"
#include "overlay/folder/disk.h"

#define GN_FOLDER_CONFLICT_TAG ".conflict-"
#define GN_FOLDER_RESTORED_TAG ".restored-"
#define GN_FOLDER_RULES_COPY GN_FOLDER_SHARED_IGNORE ".conflict-" /* The start of the name of a conflict copy. */

/* A 128-bit hash that identifies a path in keys and maps. */
struct gn_folder_path_id {
    uint8_t b[16];
};

/* The facts from which a conflict name is built. */
struct gn_folder_conflict {
    struct gn_id member;
    int64_t mtime_ns;
    uint64_t actor, counter;
    bool is_restored; /* The user has requested the copy, so its name has GN_FOLDER_RESTORED_TAG. */
};

/* Returns true if a record may name `path`. The path must be relative and within the length limits. It must not contain
 * a NUL byte, or a component that is empty, ".", "..", or a name that some file system treats as GN_FOLDER_OWN_DIR. */
bool gn_folder_path_ok(struct gn_slice path);
/* Returns the last component of `path`. */
const char *gn_folder_path_name(const char *path);
/* Returns the parent of `path`, which is empty for an entry of the root. */
struct gn_slice gn_folder_path_parent(const char *path);
/* Returns true if `path` equals `dir` or is below it. */
bool gn_folder_path_within(const char *path, const char *dir);
/* Returns true if `path` is within one of the consecutive strings in `dirs`. */
bool gn_folder_path_within_any(const char *path, struct gn_slice dirs);
struct gn_folder_path_id gn_folder_path_id(struct gn_slice path);

/* Returns the end of `path` that a conflict name keeps, such as ".txt". The result can be empty. */
const char *gn_folder_path_extension(const char *path);
/* Writes the path of a conflict copy of `path`, such as "report.conflict-MEMBER-DATE-STAMP.txt". An `attempt` above 0
 * adds a number. The original name is shortened to fit. Returns false if even that exceeds GN_FOLDER_PATH_MAX. */
bool gn_folder_path_conflict(char out[GN_FOLDER_PATH_MAX + 1U], const char *path, const struct gn_folder_conflict *c,
                             unsigned attempt);
bool gn_folder_path_is_conflict(const char *path);
/* Reverses gn_folder_path_conflict, except that a shortened name stays short. Returns false if `copy` does not have
 * exactly the form of a conflict name. `out` may be NULL. */
bool gn_folder_path_original(char *out, const char *copy);
/* Works like gn_folder_path_original for the name of a restored copy. */
bool gn_folder_path_restored_original(char *out, const char *copy);
/* Returns the text after the last GN_FOLDER_CONFLICT_TAG in the name of `copy`, or NULL. The member is first. */
const char *gn_folder_path_conflict_facts(const char *copy);
/* Returns true for the shared ignore rules and for their conflict copies. */
bool gn_folder_path_is_rules(const char *path);
/* Returns the largest length up to `max` at which `name` can be cut without splitting a UTF-8 character. */
size_t gn_folder_path_cut(struct gn_slice name, size_t max);

#endif
