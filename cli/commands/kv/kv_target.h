/* cli/commands/kv/kv_target.h - finds the space in the first argument of a `kv` command. */
#ifndef GN_CLI_COMMANDS_KV_KV_TARGET_H
#define GN_CLI_COMMANDS_KV_KV_TARGET_H

#include "cli/commands/common/cmd.h"

/* If --space is missing and the first argument has the form SPACE/REST, turns SPACE into the value of --space. SPACE is
 * an id, a local name or GN_API_DEFAULT_SPACE. If `is_prefix` is true, only a name needs the slash. A valid name
 * that the node does not know is an error, so that a key's space never depends on a typing error or on the time of a
 * join. Returns an exit code. */
int gn_cli_kv_split_space(struct gn_cli *cli, bool is_prefix);
/* Works like gn_cli_kv_split_space for a PREFIX argument. The bare name of a space also selects that space, unless it
 * is a prefix of keys in the default space. */
int gn_cli_kv_split_prefix(struct gn_cli *cli);
/* Call this after gn_cli_kv_split_space, before a write. Warns if `key` has a slash that has selected no space, as
 * after an empty variable, unless the node has only its default space. Returns an exit code. */
int gn_cli_kv_warn_of_mistyped_space(struct gn_cli *cli, const char *key);
/* Reports that `argument`, a key or a prefix, does not start with the name of a space. Returns the exit code. */
int gn_cli_kv_refuse_unknown_space(const char *argument);

#endif
