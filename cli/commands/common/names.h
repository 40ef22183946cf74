/* cli/commands/common/names.h - resolves, assigns and lists the local names of peers and spaces.
 *
 * `kind` is "peer" or "space". A function that returns an int returns an exit code, and prints the error unless stated
 * otherwise.
 */
#ifndef GN_CLI_COMMANDS_COMMON_NAMES_H
#define GN_CLI_COMMANDS_COMMON_NAMES_H

#include "cli/commands/common/cmd.h"

/* Looks up the peer or space called `name`, and writes its id to `id`. If `kind` is NULL, both peers and spaces are
 * searched. Returns GN_EXIT_NOT_FOUND without printing an error if there is no such name. */
int gn_cli_find_name(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], struct gn_slice name, const char *kind);

/* Works like gn_cli_find_name for the part of a key before its first slash, and refuses the former name of a space.
 * GN_API_DEFAULT_SPACE is copied to `id`. */
int gn_cli_find_prefix(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], struct gn_slice prefix);

/* Returns true if `text` is GN_API_DEFAULT_SPACE. */
bool gn_cli_is_default_space(const char *text);
/* Writes the id of the default space to `id`. Fails with GN_EXIT_NOT_FOUND if that space does not exist yet. */
int gn_cli_find_default_space(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1]);

/* Sets `*count` to the number of named ids that start with `prefix`, and writes one of them to `id`. */
int gn_cli_find_named_ids(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], size_t *count, struct gn_slice prefix,
                          const char *kind);

int gn_cli_set_name(struct gn_cli *cli, const char *name, const char *id, const char *kind);
int gn_cli_remove_name(struct gn_cli *cli, const char *name, const char *kind);
int gn_cli_list_names(struct gn_cli *cli, const char *kind);

/* Returns the local name in the JSON description of a space. Without one, returns GN_API_DEFAULT_SPACE for the default
 * space, and otherwise "". */
const char *gn_cli_space_name(const json_t *space);

struct gn_cli_label {
    char text[160];
};
/* Returns the text that represents `id` on `out`. In brief output (gn_cli_is_brief), that is `name`, or the first eight
 * characters of the id if `name` is empty. NULL selects the local name of the id. Any other output gets `id`, and so
 * does an id whose first eight characters are a local name. */
struct gn_cli_label gn_cli_label(struct gn_cli *cli, FILE *out, const char *id, const char *name);

/* Returns true if any object in the JSON array `items` has a name, or is the default space. Callers use this to decide
 * whether to print a name column. */
bool gn_cli_any_named(const json_t *items);

#endif
