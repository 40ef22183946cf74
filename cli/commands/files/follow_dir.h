/* cli/commands/files/follow_dir.h - the directory of `follow`, with its versions, the link `current` and its state.
 *
 * Only this module changes the state. All functions block, and a returned version is valid until the next change.
 */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_DIR_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_DIR_H

#include <limits.h>

#include "cli/commands/files/follow_state.h"

#define GN_FOLLOW_PATH_MAX (PATH_MAX + 2U * GN_FOLLOW_NAME_MAX) /* The size of the path of a version. */
/* A version gets this suffix before its first file is deleted, so that no rollback switches to its remains. */
#define GN_FOLLOW_RETIRED_SUFFIX ".old"

struct gn_follow_dir;

/* Creates, checks and locks the directory. `only` has the patterns as in struct gn_follow_state. Returns an exit code,
 * and has printed the error. The caller closes *out even after an error. */
int gn_follow_dir_open(struct gn_follow_dir **out, const char *path, const char *only);
void gn_follow_dir_close(struct gn_follow_dir *d);

/* Returns the absolute path of the directory, which has no symbolic links. */
const char *gn_follow_dir_path(const struct gn_follow_dir *d);
/* Writes the path of the entry `name`. */
void gn_follow_dir_join(const struct gn_follow_dir *d, char out[GN_FOLLOW_PATH_MAX], const char *name);
const struct gn_follow_state *gn_follow_dir_state(const struct gn_follow_dir *d);
/* Returns true if the directory's path no longer leads to the locked state file. */
bool gn_follow_dir_was_deleted(const struct gn_follow_dir *d);

/* Returns the version that both `current` and the state name, or NULL if they disagree or there is no version. */
const struct gn_follow_version *gn_follow_dir_current(const struct gn_follow_dir *d);
/* Returns the newest version that holds `release` and has been current, or NULL. */
const struct gn_follow_version *gn_follow_dir_find_used(const struct gn_follow_dir *d,
                                                        const struct gn_follow_release *release);
/* Returns true if no program can still need an older version, because the command has succeeded or has never run. */
bool gn_follow_dir_is_settled(const struct gn_follow_dir *d);
/* Returns true if the entry `name` exists, perhaps with GN_FOLLOW_RETIRED_SUFFIX, or if an error hides that fact. */
bool gn_follow_dir_has_remains(const struct gn_follow_dir *d, const char *name);
/* Returns true if the directory `name` is the current version, the previous version, or holds `wanted`. */
bool gn_follow_dir_keeps(const struct gn_follow_dir *d, const char *name, const struct gn_follow_release *wanted);

/* Fills `name` with the directory for a download of `release`. That directory is new, or has an earlier attempt. */
GN_MUST_CHECK enum gn_err gn_follow_dir_prepare(struct gn_follow_dir *d, char name[GN_FOLLOW_NAME_MAX],
                                                const struct gn_follow_release *release);
/* Points `current` at the directory `name`, which holds all of `release`, and records that the command must run. */
GN_MUST_CHECK enum gn_err gn_follow_dir_switch(struct gn_follow_dir *d, const char *name,
                                               const struct gn_follow_release *release);
/* Records the process that is about to run the command. */
GN_MUST_CHECK enum gn_err gn_follow_dir_begin_command(struct gn_follow_dir *d, const char *process);
/* Records the end of that process, or that there is no command. */
GN_MUST_CHECK enum gn_err gn_follow_dir_end_command(struct gn_follow_dir *d, bool has_succeeded);
/* Remembers the state of the key. The next change of the state, or gn_follow_dir_flush, stores that mark. */
void gn_follow_dir_set_mark(struct gn_follow_dir *d, const struct gn_follow_mark *mark);
/* Forgets the versions that were removed, and stores the state if it has changed. */
GN_MUST_CHECK enum gn_err gn_follow_dir_flush(struct gn_follow_dir *d);

#endif
