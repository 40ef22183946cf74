/* base/os_compat_socket.h - Linux calls for sockets, and their fallbacks. base/os_compat.h explains the scheme. */
#ifndef GN_BASE_OS_COMPAT_SOCKET_H
#define GN_BASE_OS_COMPAT_SOCKET_H

#include <netinet/in.h>
#include <netinet/udp.h>
#include <sys/socket.h>

#include "base/os_compat.h"

/* Returns the id of the process at the other end of a Unix socket, or -1 if the id cannot be determined. */
pid_t gn_os_socket_peer_pid(int fd);

/* Works like CMSG_NXTHDR, whose definition in musl causes a warning. */
static inline struct cmsghdr *gn_os_next_control(struct msghdr *message, struct cmsghdr *control)
{
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsign-compare"
    return CMSG_NXTHDR(message, control);
#pragma GCC diagnostic pop
}

#if GN_LINUX

/* Older C libraries do not define these options of Linux 4.18, 5.0 and 4.20. */
#ifndef UDP_SEGMENT
#define UDP_SEGMENT 103
#endif
#ifndef UDP_GRO
#define UDP_GRO 104
#endif
#ifndef IPV6_MULTICAST_ALL
#define IPV6_MULTICAST_ALL 29
#endif

#define GN_OS_SENDMMSG(fd, messages, count, flags) sendmmsg(fd, messages, count, flags)
#define GN_OS_RECVMMSG(fd, messages, count, flags) recvmmsg(fd, messages, count, flags, NULL)

#else

/* ---- Options ---- */

#define GN_OS_NO_OPTION (-1) /* setsockopt and getsockopt reject this option, and callers continue without it. */
#undef UDP_SEGMENT
#undef UDP_GRO
#undef IP_MTU
#undef IPV6_MTU
#define UDP_SEGMENT GN_OS_NO_OPTION
#define UDP_GRO GN_OS_NO_OPTION
#define IP_MTU GN_OS_NO_OPTION
#define IPV6_MTU GN_OS_NO_OPTION
#ifndef IPV6_MULTICAST_ALL
#define IPV6_MULTICAST_ALL GN_OS_NO_OPTION
#endif

#ifdef __APPLE__
#define TCP_KEEPIDLE TCP_KEEPALIVE
#endif

#ifndef IP_MTU_DISCOVER /* BSD has a boolean option that forbids fragmentation. */
#define IP_MTU_DISCOVER IP_DONTFRAG
#define IP_PMTUDISC_PROBE 1
#define IPV6_MTU_DISCOVER IPV6_DONTFRAG
#define IPV6_PMTUDISC_PROBE 1
#endif

#ifndef IP_PKTINFO /* FreeBSD passes only the address, and IP_SENDSRCADDR has the same value as IP_RECVDSTADDR. */
#define IP_PKTINFO IP_RECVDSTADDR
struct in_pktinfo {
    union {
        struct in_addr ipi_spec_dst, ipi_addr;
    };
};
#endif

/* ---- Creating sockets. The flags are set in a second step, so a concurrent exec can inherit the socket. ---- */

#undef SOCK_CLOEXEC
#undef SOCK_NONBLOCK
#define SOCK_CLOEXEC 0x10000000
#define SOCK_NONBLOCK 0x20000000
int gn_os_compat_socket(int family, int type, int protocol);
int gn_os_compat_socketpair(int family, int type, int protocol, int pair[2]);
int gn_os_compat_accept4(int fd, struct sockaddr *from, socklen_t *len, int flags);
#define socket(family, type, protocol) gn_os_compat_socket(family, type, protocol)
#define socketpair(family, type, protocol, pair) gn_os_compat_socketpair(family, type, protocol, pair)
#define accept4(fd, from, len, flags) gn_os_compat_accept4(fd, from, len, flags)

/* ---- Batches of datagrams on a non-blocking socket, with one system call for each datagram ---- */

#ifdef __APPLE__
struct mmsghdr {
    struct msghdr msg_hdr;
    unsigned msg_len;
};
#endif
int gn_os_compat_sendmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags);
int gn_os_compat_recvmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags);
#define GN_OS_SENDMMSG gn_os_compat_sendmmsg
#define GN_OS_RECVMMSG gn_os_compat_recvmmsg

#endif

#endif
