/* node/system/os_notify.h - tells the service manager how the node is: sd_notify(3), a datagram to $NOTIFY_SOCKET.
 *
 * Life: plain calls. Threads: any. Purity: reads the environment, sends a datagram.
 */
#ifndef GN_NODE_SYSTEM_OS_NOTIFY_H
#define GN_NODE_SYSTEM_OS_NOTIFY_H

#include "base/err.h"
#include "base/time.h"

/* Sends assignments like "READY=1", separated by line feeds. NOT_FOUND: no manager wants to know. UNSUPPORTED: the name
 * of its socket is none of this machine. Else the error of the system. */
GN_MUST_CHECK enum gn_err gn_os_notify(const char *state);
/* The manager ends a service that does not send "WATCHDOG=1" this often. 0: it does not ask for it. */
gn_time_us gn_os_notify_watchdog(void);

#endif
