/* cli/commands/kv/kv_bulk.h - moves many keys between a file and the node, for `kv import`, `kv export` and `kv put
 * --from`. A function that returns an exit code prints the error if the code is not GN_EXIT_DONE. */
#ifndef GN_CLI_COMMANDS_KV_KV_BULK_H
#define GN_CLI_COMMANDS_KV_KV_BULK_H

#include "cli/commands/common/cmd.h"

/* Builds the API path of `key` in the key-value space that the command line selects. If `key` is NULL, builds the
 * path of the space itself. */
typedef int (*gn_cli_kv_target_fn)(struct gn_cli *cli, struct gn_rpc_target *target, const char *key);

/* Validates the entire file at `path`, or stdin for "-", and then stores its keys on the node. Uses the options
 * --ttl, --wait, --literal, --overwrite and --values. */
int gn_cli_kv_import(struct gn_cli *cli, const char *path, gn_cli_kv_target_fn target_of);
/* Prints every key that starts with `prefix`, together with its value, in the format that --format selects. */
int gn_cli_kv_export(struct gn_cli *cli, const char *prefix, gn_cli_kv_target_fn target_of);

/* Gives the JSON line of `kv export` for an entry of a page with values, or NULL if there is no memory. */
json_t *gn_cli_kv_export_line(const json_t *entry);

#endif
