/* cli/commands/node/gateway.h - the web gateway in the output of `status`. */
#ifndef GN_CLI_COMMANDS_NODE_GATEWAY_H
#define GN_CLI_COMMANDS_NODE_GATEWAY_H

#include "cli/commands/common/cmd.h"

/* Returns the response to GET /v1/gateway, or JSON null if the node runs no gateway. The caller releases the result. */
json_t *gn_cli_gateway(struct gn_cli *cli);
/* Prints one line if the node runs a gateway. */
void gn_cli_print_gateway(struct gn_cli *cli);

#endif
