/* cli/commands/node/secrets_tokens.h - the options of `secrets` that create and revoke a fleet's limited tokens. */
#ifndef GN_CLI_COMMANDS_NODE_SECRETS_TOKENS_H
#define GN_CLI_COMMANDS_NODE_SECRETS_TOKENS_H

#include "cli/args/cli.h"

/* Checks the syntax of --token, --revoke and --space. Returns an exit code, and has printed any error. */
int gn_secrets_tokens_check(const struct gn_cli *cli);
/* Applies the checked options to the folder in the first argument, starting with the revocations. Calls `report` for
 * each token file that is created or kept. Returns an exit code, and has printed any error. */
int gn_secrets_tokens_apply(const struct gn_cli *cli,
                            void (*report)(const struct gn_cli *cli, const char *path, bool is_created));

#endif
