/* cli/code/settings.h - the user's settings, and the settings of a temporary node that are derived from them.
 *
 * A function that returns an int returns an exit code, and has printed the error.
 */
#ifndef GN_CLI_CODE_SETTINGS_H
#define GN_CLI_CODE_SETTINGS_H

#include "cli/commands/common/cmd.h"

struct gn_user_settings {
    /* The settings of the user's running node, or else those of the configuration file. A running node without
     * bootstrap nodes is itself listed as the bootstrap node. */
    struct gn_config config;
    bool is_running;
    bool is_own_bootstrap; /* The bootstrap addresses are those of the running node. */
};

/* The caller must call gn_config_fini on out->config, even after an error. */
int gn_user_settings_load(struct gn_user_settings *out, struct gn_cli *cli);
/* Reads the user's configuration file, if there is one, into the initialized `out`. A start without options uses these
 * settings. */
int gn_user_settings_read_file(struct gn_config *out, const struct gn_cli *cli);
/* Returns true if the settings select a network other than the default network. */
bool gn_user_settings_has_network(const struct gn_config *config);
/* Fills the initialized `out` from the user's settings and the command's options. If `use_network` is false, the node
 * joins the default network instead of the user's network. */
int gn_user_settings_derive(struct gn_config *out, struct gn_cli *cli, const struct gn_config *user, bool use_network);

/* The options that gn_user_settings_derive reads, for a command's table of options. */
/* clang-format off */
#define GN_TEMP_NODE_OPTIONS \
    {"via", 0, "HOST:PORT", "a public node that both sides can reach, in place of the bootstrap nodes; can be repeated"}, \
    {"network", 0, "NAME", "name of the network in which the two sides find each other"}, \
    {"network-key", 0, "FILE", "file that contains the key of that network"}, \
    {"mainline-bootstrap", 0, "HOST:PORT", "host through which to enter the Mainline DHT, in place of the default hosts; can be repeated"}, \
    {"listen", 0, "HOST:PORT", "UDP address of the temporary node (default: a free port)"}
/* clang-format on */

#endif
