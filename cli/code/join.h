/* cli/code/join.h - writes the network settings that `pair` has received to the user's configuration file. */
#ifndef GN_CLI_CODE_JOIN_H
#define GN_CLI_CODE_JOIN_H

#include "cli/commands/common/cmd.h"
#include "node/codes/pairing.h"

/* Adds the invitation's bootstrap nodes to the configuration file, and sets *changed if the file has changed. If
 * `replace` is true, the previous network settings become comments, and the invitation's key is stored in a new file.
 * Returns an exit code. After an error, which is printed, the configuration file is unchanged. */
int gn_join_write(const struct gn_cli *cli, bool *changed, const struct gn_pairing *in, bool replace);

#endif
