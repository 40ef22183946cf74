/* transport/http/server/os_port.c - lets the kernel choose a TCP port and checks that the same UDP port is free. */
#include "transport/http/server/os_port.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "transport/udp/os_sockaddr.h"

#define TRIES 64U

/* Binds a new socket and stores the bound address in *addr. Returns the socket, or -1 with errno set. */
static int bind_new(struct gn_addr *addr, int type)
{
    struct sockaddr_storage sys;
    socklen_t len = gn_os_sockaddr_set(&sys, addr);
    int fd = socket(sys.ss_family, type | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (bind(fd, (struct sockaddr *)&sys, len) == 0 && getsockname(fd, (struct sockaddr *)&sys, &len) == 0 &&
        gn_os_sockaddr_get(addr, &sys))
        return fd;
    int why = errno;
    (void)close(fd);
    errno = why;
    return -1;
}

enum gn_err gn_os_port_pick(struct gn_addr *addr)
{
    for (unsigned i = 0; i < TRIES; i++) {
        struct gn_addr found = *addr;
        found.port = 0;
        int tcp = bind_new(&found, SOCK_STREAM);
        if (tcp < 0)
            return gn_err_from_errno(errno);
        int udp = bind_new(&found, SOCK_DGRAM);
        (void)close(tcp);
        if (udp < 0)
            continue;
        (void)close(udp);
        *addr = found;
        return GN_OK;
    }
    return GN_E_IN_USE;
}
