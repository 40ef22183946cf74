/* node/daemon/reload.h - reloads the settings of a running node, for `ghostnet config reload` and SIGHUP. */
#ifndef GN_NODE_DAEMON_RELOAD_H
#define GN_NODE_DAEMON_RELOAD_H

#include "node/config/edit.h"
#include "node/config/setting_files.h"
#include "node/node.h"

#define GN_RELOAD_WHY_MAX 512U

struct gn_reload {
    struct gn_reloaded *newest;    /* A list of all reloaded settings, whose strings services may still be using. */
    struct gn_setting_files files; /* Digests of the key and certificate files that are in use. */
};

struct gn_reload_change {
    enum gn_config_key key;
    bool applied; /* If false, the change needs a restart and the old value stays in effect. */
};

/* Records the state of the files that `settings` names. Call this before the node reads those files. */
void gn_reload_init(struct gn_reload *r, const struct gn_config *settings);
/* Frees the reloaded settings. Call this after gn_node_free. */
void gn_reload_fini(struct gn_reload *r);
/* Reads the configuration file again, applies the changes that need no restart, and lists all changes in `out`.
 * Command-line flags still override the file. On failure, no setting changes and `why` describes the first error.
 * Returns GN_E_INVALID if the file contains errors, GN_E_NO_MEMORY, or the error from reading the file. If only
 * a service or a forward cannot start, its error is returned, and all other changes are applied. */
enum gn_err gn_reload_settings(struct gn_reload *r, struct gn_node *n, struct gn_reload_change out[GN_CONF_KEYS],
                               size_t *len, char why[GN_RELOAD_WHY_MAX]);
/* Saves one limit with gn_saved_limits_write. If the change needs no restart, the value also
 * enters the node's settings, so that the next reload compares the file with it. The caller applies the value. */
GN_MUST_CHECK enum gn_err gn_reload_save(struct gn_reload *r, struct gn_node *n, char why[GN_CONF_EDIT_WHY_MAX],
                                         enum gn_config_key key, const char *value);

#endif
