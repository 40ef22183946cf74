/* transport/http/server/os_port.h - finds a port number that is free for both TCP and UDP. */
#ifndef GN_TRANSPORT_HTTP_SERVER_OS_PORT_H
#define GN_TRANSPORT_HTTP_SERVER_OS_PORT_H

#include "base/addr.h"
#include "base/err.h"

/* Sets addr->port to a port that is currently free for both TCP and UDP. Returns GN_E_IN_USE if none was found. Any
 * other error means that the address cannot be bound. */
GN_MUST_CHECK enum gn_err gn_os_port_pick(struct gn_addr *addr);

#endif
