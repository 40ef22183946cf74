/* cli/commands/kv/own_keys.h - explains where a key has gone, and who can read it.
 *
 * A key without a space belongs to the private default space. The user may have meant one of the node's own keys, which
 * are clear DHT records. Each function that returns an int returns an exit code, and has printed the error.
 */
#ifndef GN_CLI_COMMANDS_KV_OWN_KEYS_H
#define GN_CLI_COMMANDS_KV_OWN_KEYS_H

#include "cli/commands/common/cmd.h"

#define GN_CLI_NETWORK_READS "any node of the network can read"

/* Sets `*found` to true if a key of `space`, which is "own" or GN_API_DEFAULT_SPACE, starts with `prefix`. */
int gn_cli_find_key_prefix(struct gn_cli *cli, bool *found, const char *space, const char *prefix);
/* Sets `*has_spaces` to true if the node has another replicated space than its default space. */
int gn_cli_has_spaces(struct gn_cli *cli, bool *has_spaces);

/* Call this when no key has matched `prefix`. Without --space, it warns if own keys match. */
int gn_cli_point_to_own_keys(struct gn_cli *cli, const char *prefix);
/* Prints who can read the data if the API's `response` to a write says that the whole network can. `subject` is a
 * phrase such as "this key". */
void gn_cli_print_readers(const struct gn_cli *cli, const json_t *response, const char *subject);

#endif
