/* cli/commands/folder/folder_id.h - finds a synced folder by its id or a path, and sends requests about it. */
#ifndef GN_CLI_COMMANDS_FOLDER_FOLDER_ID_H
#define GN_CLI_COMMANDS_FOLDER_FOLDER_ID_H

#include <stdio.h>

#include "cli/commands/common/cmd.h"

#define GN_CLI_FOLDER_HELP "FOLDER is a path inside the folder, the name of its directory, or the start of its id."
#define GN_CLI_FOLDER_SLOW GN_MINUTES(5) /* The timeout of a request that may wait for the disk. */

struct gn_cli_folder {
    char id[GN_ID_TEXT_LEN + 1];
    char root[PATH_MAX];
    bool is_reader;
    bool by_path; /* True if the user named the folder by a path and not by its id. */
};

/* Finds the folder that `text` names. A path may name the folder's root or anything below it. A word that is neither an
 * existing path nor an id may be the name of one folder. Returns an exit code, after printing any error. */
int gn_cli_folder_find(struct gn_cli *cli, struct gn_cli_folder *out, const char *text);
/* Works like gn_cli_folder_find, but succeeds with an empty id if there is no such folder. */
int gn_cli_folder_look_up(struct gn_cli *cli, struct gn_cli_folder *out, const char *text);
/* Converts `path` to a path relative to the folder's root, which is "" for the root itself. The file need not exist.
 * Returns false if the path is outside the folder. */
bool gn_cli_folder_relative(char out[PATH_MAX], const struct gn_cli_folder *folder, const char *path);

/* Returns an exit code, and prints an error if `text` cannot name an offer. */
int gn_cli_folder_check_offer(const char *text);

/* Finds the folder in the first argument, and fills `target` with its API path followed by `suffix`. */
int gn_cli_folder_target(struct gn_cli *cli, struct gn_rpc_target *target, struct gn_cli_folder *folder,
                         const char *suffix);
/* Returns the path inside the folder that the arguments FOLDER [PATH] name, or NULL if they name only the folder. A
 * single argument such as Photos/a.jpg names both. The path may point into `buffer`. */
const char *gn_cli_folder_path_from_root(const struct gn_cli *cli, char buffer[PATH_MAX],
                                         const struct gn_cli_folder *folder);
/* Stores that path in `*out`, but refuses a PATH that could also start at the subdirectory that was given as FOLDER.
 * Returns an exit code, after printing any error. */
int gn_cli_folder_path(struct gn_cli *cli, const char **out, char buffer[PATH_MAX], const struct gn_cli_folder *folder);
/* Prints a list of paths with their reasons, which is the start of `total` problems. */
void gn_cli_folder_print_problems(FILE *out, const json_t *list, double total);
/* Sends a POST request and returns an exit code. Takes ownership of `body`. The caller releases *answer. */
int gn_cli_folder_post(struct gn_cli *cli, const char *target, json_t *body, json_t **answer);

/* Gets the array at /v1/NAME, which the caller releases, and returns an exit code. */
int gn_cli_folder_get_list(struct gn_cli *cli, json_t **list, const char *name);
/* Returns the name of a folder, which is the last component of its `root`. */
const char *gn_cli_folder_name(const char *root);
/* Returns the name in the list /v1/names of the device whose id starts with `id`, or `fallback`. */
const char *gn_cli_folder_device_name(const json_t *names, const char *id, const char *fallback);
/* Returns true if `text` can be an argument in a suggested command without quotes. */
bool gn_cli_folder_is_plain(const char *text);

/* Adds `path` to the list "only" of a request body, and returns an exit code. */
int gn_cli_folder_select(json_t *body, const char *path);

#endif
