/* cli/commands/access/rekey.h - the commands `kv space rekey` and `folder rekey`. */
#ifndef GN_CLI_COMMANDS_ACCESS_REKEY_H
#define GN_CLI_COMMANDS_ACCESS_REKEY_H

#include "cli/commands/common/cmd.h"

#define GN_CLI_REKEY_REMOVED "this replica receives no changes, because the space was rekeyed without this node"

/* clang-format off */
#define GN_CLI_JOINED_BEFORE_OPTION(prefix) \
    {"joined-before", 0, "TIME", prefix "keep the members first seen by '2026-03-01 14:30', '2h' ago or 'now'"}
/* clang-format on */

/* Adds --force and --joined-before to the body of a request, and returns an exit code. */
int gn_cli_rekey_add_options(const struct gn_cli *cli, json_t *body);
/* Prints the `members` of a report, one per line. `is_plan` says that the report is that of a dry run. */
void gn_cli_rekey_print_members(FILE *out, const json_t *members, bool is_plan);
/* Prints to stderr why each unconfirmed member got no key, and the command that includes it. `group` is "kv space" or
 * "folder". */
void gn_cli_rekey_warn_left_out(const json_t *members, const char *group, const char *space);
/* Warns if no majority of the voters of the space `id` keeps its access. `members` is from a plan or a result. */
void gn_cli_rekey_warn_lost_majority(struct gn_cli *cli, const json_t *members, const char *id);
/* Returns the rekey state without the forgotten members, or NULL if the request fails. The caller releases it. */
json_t *gn_cli_rekey_state(struct gn_cli *cli, const char *collection, const char *id);
/* Works like gn_cli_rekey_state, but stores the state in *report, and returns an exit code. */
int gn_cli_rekey_request_state(struct gn_cli *cli, json_t **report, const char *collection, const char *id);
/* Waits briefly until a member of the folder `id` accepts or refuses this node's ticket. Returns an exit code, which is
 * 0 if no member responds. */
int gn_cli_rekey_check_join(struct gn_cli *cli, const char *id);
/* Prints to stderr which members have not learned of the last rekey. `collection` is "spaces" or "folders". */
void gn_cli_rekey_print_pending(struct gn_cli *cli, const char *collection, const char *id);
/* Prints the same members to stdout, as lines of a status that start with `prefix`. */
void gn_cli_rekey_print_status(struct gn_cli *cli, const char *collection, const char *id, const char *prefix);
/* Warns that a removed device can read and write through `count` members, unless `count` is 0. */
void gn_cli_rekey_warn_pending(size_t count, bool has_folder);
/* Prepares `members` for printing if the space `id` is sealed, where readers and storage-only members look alike. */
void gn_cli_rekey_label_roles(struct gn_cli *cli, json_t *members, const char *id);
/* Warns if the field "removed" of a response says that a rekey has left this node out. */
void gn_cli_rekey_warn_removed(const json_t *response);

#endif
