/* cli/commands/common/value.h - sends and prints values for `put`, `get` and the `kv` commands.
 *
 * Every function that returns an int returns an exit code, and prints the error if the code is not GN_EXIT_DONE.
 */
#ifndef GN_CLI_COMMANDS_COMMON_VALUE_H
#define GN_CLI_COMMANDS_COMMON_VALUE_H

#include "cli/commands/common/cmd.h"

/* The default timeout of a request that needs one DHT lookup. */
#define GN_CLI_LOOKUP_TIMEOUT GN_SECONDS(15)

/* Sets `*ttl_s` to the value of --ttl in seconds, if that option is given. */
int gn_cli_read_ttl(const struct gn_cli *cli, uint64_t *ttl_s);
/* Adds the value of --ttl, if given, to the query string of `target`. */
int gn_cli_add_ttl(const struct gn_cli *cli, struct gn_rpc_target *target);
/* Adds --wait to the query string of `target`. Also adds --timeout if the node may wait for members, as it does for a
 * deletion or a conditional header after a restart. The request's own timeout is then set slightly longer, so that the
 * node's response arrives first. */
int gn_cli_add_wait(const struct gn_cli *cli, struct gn_rpc_target *target, struct gn_rpc_request *request);
/* Sends `value` as the body of `request` to `target`. The caller releases *answer with json_decref. */
int gn_cli_send_value(struct gn_cli *cli, struct gn_rpc_request *request, const struct gn_rpc_target *target,
                      struct gn_slice value, json_t **answer);
/* Works like gn_cli_read_value, but first checks that a node is running if the value must be read from stdin. */
int gn_cli_load_value(struct gn_cli *cli, uint8_t **value, size_t *len, const char *value_arg, size_t max);
/* Applies --ttl and --wait, and sends `value_arg`, which may have `max` bytes. Sends stdin instead if `value_arg` is
 * NULL or "-". */
int gn_cli_put_value(struct gn_cli *cli, struct gn_rpc_request *request, struct gn_rpc_target *target,
                     const char *value_arg, size_t max, json_t **answer);
/* Prints to stderr how many nodes have stored a value and when the value expires. If the whole network can read
 * the value, also says so about `subject`, which is a phrase such as "this value". */
void gn_cli_print_stored(struct gn_cli *cli, const json_t *answer, const char *subject, bool is_in_dht);
/* Writes `bytes` to the file that --output names, or to stdout. */
int gn_cli_write_value(struct gn_cli *cli, struct gn_slice bytes);

#endif
