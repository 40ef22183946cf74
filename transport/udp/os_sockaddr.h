/* transport/udp/os_sockaddr.h - converts between struct gn_addr and the system's socket addresses. */
#ifndef GN_UDP_OS_SOCKADDR_H
#define GN_UDP_OS_SOCKADDR_H

#include <sys/socket.h>

#include "base/addr.h"

/* Converts `a` to a socket address and returns its length. The family GN_ADDR_NONE is treated as IPv6. */
socklen_t gn_os_sockaddr_set(struct sockaddr_storage *out, const struct gn_addr *a);
/* Converts a socket address. Returns false and zeroes `out` if the address is neither IPv4 nor IPv6. */
bool gn_os_sockaddr_get(struct gn_addr *out, const struct sockaddr_storage *a);

#endif
