/* node/node.h - a complete node: the data folder, the store, the host and the services that run on the host.
 *
 * A front end (node/daemon or node/peer) owns the node and calls, in this order, gn_node_new, gn_node_start,
 * gn_node_run and gn_node_free. To make gn_node_run return, it calls gn_node_drain and then gn_node_close from the
 * node's event loop. The node installs no signal handlers, prints nothing and changes no process-wide settings, so a
 * process can run several nodes. Only one thread may use a node at a time.
 */
#ifndef GN_NODE_NODE_H
#define GN_NODE_NODE_H

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "base/why.h"
#include "node/config/config.h"

struct gn_api_call;
struct gn_node;

/* Callbacks through which the node reaches its front end. Each callback may be NULL. */
struct gn_node_hooks {
    /* Called once, when the first attempt to join the network has ended. This may happen inside gn_node_start. */
    void (*ready)(void *owner);
    /* Called every 30 seconds, after the node has released its unused buffers. */
    void (*upkeep)(void *owner);
    /* Called when an API client requests a shutdown. If NULL, the request fails. */
    void (*stop)(void *owner);
    /* Called when an API client requests a reload of the settings. Must finish `call`. If NULL, the request fails. */
    void (*reload)(void *owner, struct gn_api_call *call);
    /* Called when an API client or a key rotation requests a restart. Must finish `call` before it returns. If NULL,
     * the request fails. */
    void (*restart)(void *owner, struct gn_api_call *call);
    /* Saves a limit, like gn_saved_limits_write. `why` has GN_CONF_EDIT_WHY_MAX bytes. */
    enum gn_err (*save_setting)(void *owner, char *why, enum gn_config_key key, const char *value);
    void *owner;
};

struct gn_node_config {
    const struct gn_config *settings; /* The node's settings, which must stay valid until gn_node_free. */
    const char *data_dir;
    struct gn_log log; /* The destination of log events. The sink may be NULL. */
    struct gn_node_hooks hooks;
    /* The UDP addresses from before a restart, or zeros. A listen address with port 0 prefers their ports. */
    struct gn_addr previous[2];
    bool is_temporary; /* The data folder is deleted afterwards, so the store is not synced to disk. */
};

/* Locks the data folder, opens the stores and binds the ports. On failure, `why` receives a message for the user.
 * Typical errors are GN_E_LOCKED, GN_E_CORRUPT, GN_E_IN_USE, GN_E_PERMISSION, GN_E_NO_SPACE and GN_E_INVALID. */
GN_MUST_CHECK enum gn_err gn_node_new(struct gn_node **out, char why[GN_WHY_MAX], const struct gn_node_config *config);
/* Starts network monitoring and NAT discovery, and contacts the bootstrap nodes. On failure, `why` receives a message
 * for the user and the caller must free the node. */
GN_MUST_CHECK enum gn_err gn_node_start(struct gn_node *n, char why[GN_WHY_MAX]);
/* Stops the use of Mainline, and starts it again if the settings allow it. gn_node_start does this, except for a
 * temporary node. Such a node passes the topic of its code, under which it waits as the host or searches as the guest.
 * Other nodes pass NULL. Returns GN_E_NO_MEMORY, or the error of the system's random number generator. */
GN_MUST_CHECK enum gn_err gn_node_apply_mainline(struct gn_node *n, const struct gn_id *code, bool is_host);
/* Runs the node's event loop until gn_node_close has closed all services. */
void gn_node_run(struct gn_node *n);
/* Sets the most verbose level that is passed to the front end's log sink. */
void gn_node_set_log_level(struct gn_node *n, enum gn_log_level level);
/* The longest time for which a node with the setting `ephemeral` delivers its data after gn_node_drain. */
#define GN_NODE_DEPARTURE_TIME GN_SECONDS(50)
/* Starts the shutdown. The node stops joining and reports that it is not ready, but its services stay open so that
 * pending API requests can finish. */
void gn_node_drain(struct gn_node *n);
/* Closes the services asynchronously. Further calls have no effect. */
void gn_node_close(struct gn_node *n);
/* Returns true if the shutdown needs more time because of a handover that has its own time limit. */
bool gn_node_is_handing_over(const struct gn_node *n);
/* Closes any open services, runs the event loop until they are closed, and frees the node. The front end must have
 * called uv_close on its own handles in that loop. `n` may be NULL. */
void gn_node_free(struct gn_node *n);

#endif
