/* node/host/network_monitor.h - detects changes of the machine's network, a resume from suspend, and clock jumps.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_HOST_NETWORK_MONITOR_H
#define GN_NODE_HOST_NETWORK_MONITOR_H

#include <uv.h>

#include "node/host/host.h"

struct gn_network_monitor;

enum gn_network_change {
    GN_NETWORK_CHANGE_PATHS, /* An address or route changed, or the machine resumed. Paths to peers may be broken. */
    GN_NETWORK_CHANGE_INTERFACES, /* Only a bridge or a link-local address changed, which affects only LAN discovery. */
};

/* The monitor's configuration. All pointers must stay valid until gn_network_monitor_close. */
struct gn_network_monitor_config {
    uv_loop_t *loop;
    struct gn_host *host; /* The monitor reports clock jumps and unusable source addresses directly to this host. */
    const struct gn_log *log;
    void (*on_change)(void *owner, enum gn_network_change change);
    void *owner;
};

/* Starts monitoring. If netlink is unavailable, logs a warning and continues without netlink. */
GN_MUST_CHECK enum gn_err gn_network_monitor_new(struct gn_network_monitor **out,
                                                 const struct gn_network_monitor_config *config);
/* Stops monitoring. The memory is freed later by the event loop. `w` may be NULL. */
void gn_network_monitor_close(struct gn_network_monitor *w);

#endif
