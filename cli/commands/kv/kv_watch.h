/* cli/commands/kv/kv_watch.h - streams the changes for `kv watch`, and resumes at the cursor after a restart. */
#ifndef GN_CLI_COMMANDS_KV_KV_WATCH_H
#define GN_CLI_COMMANDS_KV_KV_WATCH_H

#include "cli/commands/common/cmd.h"

struct gn_kv_watch {
    struct gn_cli *cli;
    const struct gn_rpc_target *space; /* The API path of the space. */
    bool has_history;                  /* Only the watch of a replica can be resumed. */
    /* Prints an event, and returns an exit code. After GN_CLI_NODE_STOPPED, the event is delivered again. */
    int (*print)(void *data, const char *type, json_t *event);
    void *data;
};

/* Applies the PREFIX argument, --after, --no-renewals and --mark. Returns an exit code, which is 0 after an interrupt.
 */
int gn_kv_watch_run(const struct gn_kv_watch *config);

/* Call this after the node has ended the watch of a replica, which it does when it stops or leaves that space. Returns
 * GN_CLI_NODE_STOPPED if the watch can be resumed, and an exit code otherwise. */
int gn_kv_watch_explain_end(struct gn_cli *cli, const char *space);

#endif
