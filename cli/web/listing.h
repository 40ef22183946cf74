/* cli/web/listing.h - fills the outbox of `send --web` from the command's arguments. */
#ifndef GN_CLI_WEB_LISTING_H
#define GN_CLI_WEB_LISTING_H

#include "cli/args/cli.h"
#include "cli/commands/files/exclude.h"
#include "node/web/outbox.h"

/* Lists the paths without the excluded entries and the secret files of the user's node. Returns an exit code, and has
 * printed any error. Sets *unreadable to the number of entries that are skipped because they cannot be read. */
int gn_web_listing_load(struct gn_web_outbox *o, uint64_t *unreadable, struct gn_cli *cli,
                        struct gn_cli_exclude *exclude);

#endif
