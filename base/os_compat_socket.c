/* base/os_compat_socket.c - identifies the peer of a Unix socket, and has POSIX fallbacks for Linux socket calls. */
#include "base/os_compat_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/un.h>
#ifdef __FreeBSD__
#include <sys/ucred.h>
#endif

pid_t gn_os_socket_peer_pid(int fd)
{
#if defined(__APPLE__)
    pid_t pid = -1;
    socklen_t len = sizeof pid;
    return getsockopt(fd, SOL_LOCAL, LOCAL_PEERPID, &pid, &len) == 0 ? pid : -1;
#elif defined(__FreeBSD__)
    struct xucred peer;
    socklen_t len = sizeof peer;
    return getsockopt(fd, SOL_LOCAL, LOCAL_PEERCRED, &peer, &len) == 0 ? peer.cr_pid : -1;
#else
    struct ucred peer;
    socklen_t len = sizeof peer;
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 ? peer.pid : -1;
#endif
}

#if !GN_LINUX

/* This file calls the system's own versions of these functions. */
#undef socket
#undef socketpair

#define SOCKET_FLAGS (SOCK_CLOEXEC | SOCK_NONBLOCK)

/* Applies the flags to a new socket and returns it. Closes the socket and returns -1 on failure. */
static int apply_flags(int fd, int flags)
{
    if (fd < 0)
        return -1;
    if (fcntl(fd, F_SETFD, flags & SOCK_CLOEXEC ? FD_CLOEXEC : 0) == 0 &&
        fcntl(fd, F_SETFL, flags & SOCK_NONBLOCK ? O_NONBLOCK : 0) == 0)
        return fd;
    const int error = errno;
    (void)close(fd);
    return gn_os_compat_fail(error);
}

int gn_os_compat_socket(int family, int type, int protocol)
{
    return apply_flags(socket(family, type & ~SOCKET_FLAGS, protocol), type);
}

int gn_os_compat_socketpair(int family, int type, int protocol, int pair[2])
{
    if (socketpair(family, type & ~SOCKET_FLAGS, protocol, pair) != 0)
        return -1;
    for (size_t i = 0; i < 2; i++) {
        if (apply_flags(pair[i], type) < 0) {
            const int error = errno;
            (void)close(pair[1U - i]);
            return gn_os_compat_fail(error);
        }
    }
    return 0;
}

int gn_os_compat_accept4(int fd, struct sockaddr *from, socklen_t *len, int flags)
{
    return apply_flags(accept(fd, from, len), flags);
}

/* Like the Linux calls, these two functions report an error only if it occurs for the first datagram. */

int gn_os_compat_sendmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags)
{
    for (unsigned i = 0; i < count; i++) {
        const ssize_t len = sendmsg(fd, &messages[i].msg_hdr, flags);
        if (len < 0)
            return i > 0 ? (int)i : -1;
        messages[i].msg_len = (unsigned)len;
    }
    return (int)count;
}

int gn_os_compat_recvmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags)
{
    for (unsigned i = 0; i < count; i++) {
        const ssize_t len = recvmsg(fd, &messages[i].msg_hdr, flags);
        if (len < 0)
            return i > 0 ? (int)i : -1;
        messages[i].msg_len = (unsigned)len;
    }
    return (int)count;
}

#endif
