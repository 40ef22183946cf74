/* node/daemon/reload.h - a running node reads its settings again: `config reload` and SIGHUP.
 *
 * Life: plain calls, and gn_reload_forget at the end of the node. Threads: the loop's. Purity: reads a file.
 */
#ifndef GN_NODE_DAEMON_RELOAD_H
#define GN_NODE_DAEMON_RELOAD_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "node/config/config.h"

struct gn_node;

#define GN_RELOAD_WHY_MAX 512U

struct gn_reload_change {
    enum gn_config_key key;
    bool applied; /* else it needs a restart, and the old value stays in force */
};

/* Fills `out` with the settings that differ. Flags stay above the file. INVALID: the file has mistakes, the first is in
 * `why`; NOT_FOUND, PERMISSION, IO: it cannot be read; NO_MEMORY: nothing has changed then. */
enum gn_err gn_reload_settings(struct gn_node *n, struct gn_reload_change out[GN_CONF_KEYS], size_t *len,
                               char why[GN_RELOAD_WHY_MAX]);
void gn_reload_forget(struct gn_node *n);

#endif
