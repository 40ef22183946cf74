/* node/system/os_notify.h - reports the node's state to the service manager through $NOTIFY_SOCKET, like
 * sd_notify(3). */
#ifndef GN_NODE_SYSTEM_OS_NOTIFY_H
#define GN_NODE_SYSTEM_OS_NOTIFY_H

#include "base/err.h"
#include "base/time.h"

/* Sends newline-separated assignments such as "READY=1". Returns GN_E_NOT_FOUND if $NOTIFY_SOCKET is not set,
 * GN_E_UNSUPPORTED if it does not name a Unix socket, or the error of the system call. */
GN_MUST_CHECK enum gn_err gn_os_notify(const char *state);
/* Returns the interval within which the service manager expects "WATCHDOG=1", or 0 if the watchdog is disabled. */
gn_time_us gn_os_notify_watchdog(void);

#endif
