/* cli/args/service.h - chooses between the user's own node and the system service. */
#ifndef GN_CLI_ARGS_SERVICE_H
#define GN_CLI_ARGS_SERVICE_H

#include "cli/args/cli.h"

/* Sets cli->data_dir for a command without --data-dir. The result is the user's data folder, unless that folder does
 * not exist and the user may use the system service. It is empty if neither can be found. */
void gn_cli_service_choose(struct gn_cli *cli);
/* Returns a sentence about the system service for the error that no node is running, or "". */
const char *gn_cli_service_hint(const struct gn_cli *cli);
/* Returns true if the node on cli->data_dir runs as a different user than this command. */
bool gn_cli_service_is_other_user(const struct gn_cli *cli);

#endif
