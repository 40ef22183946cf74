/* cli/commands/folder_id.h - finds a synced folder by its id, a prefix of its id, or a path. */
#ifndef GN_CLI_COMMANDS_FOLDER_ID_H
#define GN_CLI_COMMANDS_FOLDER_ID_H

#include "cli/commands/cmd.h"

struct gn_cli_folder {
    char id[GN_ID_TEXT_LEN + 1];
    char root[PATH_MAX];
    bool by_path; /* True if the user named the folder by a path and not by its id. */
};

/* Finds the folder that `text` names. A path may name the folder's root or anything below it. Returns an exit code,
 * after printing any error. */
int gn_cli_folder_find(struct gn_cli *cli, struct gn_cli_folder *out, const char *text);
/* Converts `path` to a path relative to the folder's root, which is "" for the root itself. The file need not exist.
 * Returns false if the path is outside the folder. */
bool gn_cli_folder_relative(char out[PATH_MAX], const struct gn_cli_folder *folder, const char *path);

#endif
