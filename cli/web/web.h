/* cli/web/web.h - `send --web` and `receive --web`, whose other side is a browser.
 *
 * A function that returns an int returns an exit code, and has printed the error. The same holds for all of cli/web.
 */
#ifndef GN_CLI_WEB_WEB_H
#define GN_CLI_WEB_WEB_H

#include "cli/args/cli.h"
#include "cli/commands/files/exclude.h"

/* The options of both commands, for their tables of options. */
/* clang-format off */
#define GN_WEB_OPTIONS \
    {"web", 0, NULL, "use a browser as the other side, at the TCP address --listen or through the gateway --via"}, \
    {"many", 0, NULL, "with --web: admit every browser that has the link, until --timeout or Ctrl-C"}, \
    {"port", 0, "PORT", "with --web: TCP port to listen on (default: a free port)"}, \
    {"plain", 0, NULL, "with --web: use plain HTTP, which others in the network can read and change"}, \
    {"tls", 0, NULL, "with --web: use HTTPS with a new self-signed certificate (the default, except on loopback)"}, \
    {"cert", 0, "FILE", "with --web: use HTTPS with this certificate chain (PEM)"}, \
    {"key", 0, "FILE", "with --web: the private key of --cert"}
/* clang-format on */

/* Returns true if the user has given --web, or an option that requires --web. */
bool gn_web_is_requested(const struct gn_cli *cli);
int gn_web_send(struct gn_cli *cli, struct gn_cli_exclude *exclude);
int gn_web_receive(struct gn_cli *cli);

#endif
