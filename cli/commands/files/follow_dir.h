/* cli/commands/files/follow_dir.h - the directory of `follow`, with its versions, the link `current` and its state.
 *
 * All functions block. A function that returns an int returns an exit code, and has printed the error.
 */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_DIR_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_DIR_H

#include "cli/args/cli.h"
#include "cli/commands/files/follow_state.h"

#define GN_FOLLOW_PATH_MAX (PATH_MAX + GN_ID_TEXT_LEN + 2U) /* The size of the path of a version. */

struct gn_follow_dir {
    char path[PATH_MAX]; /* An absolute path without symbolic links. */
    int fd, state_fd;
    char current[GN_ID_TEXT_LEN + 1U]; /* The version that `current` names, or an empty string. */
    struct gn_follow_state state;
};

/* Creates, checks and locks the directory, and waits for a command that an earlier `follow` has left running. Call
 * gn_follow_dir_close even after an error. */
int gn_follow_dir_open(struct gn_follow_dir *d, const struct gn_cli *cli, const char *path);
void gn_follow_dir_close(struct gn_follow_dir *d);
/* Returns true if the directory's path no longer leads to the locked state file. */
bool gn_follow_dir_was_deleted(const struct gn_follow_dir *d);
/* Writes the path of the entry `name`, which is at most as long as a content id. */
void gn_follow_dir_join(const struct gn_follow_dir *d, char out[GN_FOLLOW_PATH_MAX], const char *name);
/* Returns true if the state describes `current`. Otherwise, the next version needs a switch even if `current` already
 * names that version. */
bool gn_follow_dir_is_switched(const struct gn_follow_dir *d);
/* Returns true if no program can still need an older version, because the command has succeeded or has never run. */
bool gn_follow_dir_is_settled(const struct gn_follow_dir *d);
/* Points `current` at the complete directory of `version`, and records that the command must run. */
GN_MUST_CHECK enum gn_err gn_follow_dir_switch(struct gn_follow_dir *d, const struct gn_follow_version *version);
/* Records that the command has succeeded. */
GN_MUST_CHECK enum gn_err gn_follow_dir_mark_done(struct gn_follow_dir *d);
/* Makes gn_follow_dir_open wait until the calling process has exited. Returns false and sets errno on failure. */
bool gn_follow_dir_lock_command(const struct gn_follow_dir *d);
/* Unshares and deletes all versions except the current one, the previous one and `wanted`. */
int gn_follow_dir_prune(const struct gn_follow_dir *d, struct gn_cli *cli, const char *wanted);

#endif
