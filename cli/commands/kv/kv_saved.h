/* cli/commands/kv/kv_saved.h - keeps the lines of a backup, or of a file of unsent writes, from replacing newer values.
 */
#ifndef GN_CLI_COMMANDS_KV_KV_SAVED_H
#define GN_CLI_COMMANDS_KV_KV_SAVED_H

#include "cli/commands/common/cmd.h"
#include "rpc/json/kv_file.h"

/* Compares the saved items with the keys at the API path `space`, removes those whose key has a live value that is as
 * new or newer, and prints their number. The `version` of each remaining saved item becomes that of the key's live
 * value, or 0, as the condition for its write. No key may occur twice, and the items change their order. Returns an
 * exit code. */
int gn_cli_kv_skip_newer(struct gn_cli *cli, struct gn_kv_file_item *items, size_t *len,
                         const struct gn_rpc_target *space, bool is_replicated);

#endif
