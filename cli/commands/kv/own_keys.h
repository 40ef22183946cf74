/* cli/commands/kv/own_keys.h - keeps a value that is meant for a space from becoming one of the node's own keys.
 *
 * Own keys are clear DHT records, so a mistyped or forgotten space would publish the value. On a terminal, the
 * functions ask the user. In a script, they print a warning and let the write proceed. `--space own` silences both.
 * Each function that returns an int returns an exit code, and has printed the error.
 */
#ifndef GN_CLI_COMMANDS_KV_OWN_KEYS_H
#define GN_CLI_COMMANDS_KV_OWN_KEYS_H

#include "cli/commands/common/cmd.h"

#define GN_CLI_NETWORK_READS "any node of the network can read"

/* Confirms a write of `key` without --space, if the key contains a slash and the node has spaces. */
int gn_cli_confirm_own_key(struct gn_cli *cli, const char *key);
/* Confirms an import of own keys, unless --space was given. */
int gn_cli_confirm_own_import(struct gn_cli *cli);
/* Prints who can read the data if the API's `response` to a write says that the whole network can. `subject` is a
 * phrase such as "this key". */
void gn_cli_print_readers(const struct gn_cli *cli, const json_t *response, const char *subject);

/* Sets `*has_spaces` to true if the node has at least one replicated space. Returns an exit code. */
int gn_cli_has_spaces(struct gn_cli *cli, bool *has_spaces);

#endif
