/* cli/commands/kv/kv_listing.h - reads all keys of a prefix as the replica has them at one moment.
 *
 * The pages of a listing show different moments. The changes since the first page correct them, so the result is the
 * state at the last page of changes. A node's own keys, and a node of 0.9.0, offer no changes, and their pages are used
 * as they are.
 */
#ifndef GN_CLI_COMMANDS_KV_KV_LISTING_H
#define GN_CLI_COMMANDS_KV_KV_LISTING_H

#include "cli/commands/common/cmd.h"

struct gn_kv_listing {
    struct gn_cli *cli;
    const struct gn_rpc_target *target; /* The API path of the listing, which may have a query. */
    const char *prefix;
    /* Receives each response for the state of its replica, before any entry is visited. It may be NULL. */
    void (*on_page)(void *data, const json_t *page, bool is_first);
    /* Receives each key's entry in sorted order, and may change or keep that entry. A watch that resumes at `cursor`
     * reports every later change. A result other than GN_EXIT_DONE ends the listing. */
    int (*on_entry)(void *data, json_t *entry, json_int_t cursor);
    void *data;
};

/* Returns a result of gn_cli_request or of `on_entry`, or another exit code after printing the error. If writers
 * prevent a snapshot, the keys are visited as their pages show them, and the function then fails. */
int gn_kv_listing_read(const struct gn_kv_listing *config);

#endif
