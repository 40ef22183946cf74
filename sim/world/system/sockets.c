/* sim/world/system/sockets.c - implements UDP and netlink sockets, and dispatches the calls on connections.
 *
 * The sockets support neither GSO nor GRO. The API's listening socket is a real Unix socket, because the server
 * inspects its file, but no connection is ever made to it. */
#include "sim/world/system/sockets.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "sim/world/system/interfaces.h"
#include "sim/world/system/memory.h"
#include "sim/world/system/tcp.h"
#include "transport/udp/os_sockaddr.h"

#define FIRST_EPHEMERAL_PORT 32768U
#define EPHEMERAL_PORTS 28000U

static int fail_with(int error)
{
    errno = error;
    return -1;
}

static bool is_wildcard(const struct gn_addr *addr)
{
    static const uint8_t zero[sizeof addr->ip];
    return memcmp(addr->ip, zero, sizeof zero) == 0;
}

static struct gn_addr addr_of(const void *name, socklen_t len)
{
    struct sockaddr_storage storage = {0};
    struct gn_addr addr = {0};
    GN_CHECK(name && len <= sizeof storage);
    memcpy(&storage, name, len);
    if (storage.ss_family == AF_INET6)
        ((struct sockaddr_in6 *)&storage)->sin6_scope_id = 0; /* A machine has only one link. */
    GN_CHECK(gn_os_sockaddr_get(&addr, &storage));
    return addr;
}

static void write_name(void *name, socklen_t *len, const struct gn_addr *addr)
{
    struct sockaddr_storage storage;
    const socklen_t needed = gn_os_sockaddr_set(&storage, addr);
    memcpy(name, &storage, needed < *len ? needed : *len);
    *len = needed;
}

static struct descriptor *find_bound(const struct machine *m, const struct gn_addr *addr)
{
    GN_LIST_FOR (at, descriptors_of(m)) {
        struct descriptor *d = GN_CONTAINER_OF(at, struct descriptor, node);
        if (d->kind == DESCRIPTOR_UDP && d->bound.family == addr->family && d->bound.port == addr->port &&
            (is_wildcard(&d->bound) || gn_addr_same_ip(&d->bound, addr)))
            return d;
    }
    return NULL;
}

void sockets_deliver(struct machine *m, struct packet *p)
{
    struct descriptor *d = m->suspended ? NULL : find_bound(m, &p->to);
    if (d)
        descriptor_enqueue(d, p);
    else
        free(p);
}

/* ---- Creating sockets ---- */

WRAP(int, socket, (int domain, int type, int protocol))
{
    if (domain == AF_UNIX)
        return real_socket(domain, type, protocol);
    if (domain == AF_NETLINK)
        return descriptor_open(DESCRIPTOR_NETLINK)->fd;
    const bool is_udp = (type & ~(SOCK_CLOEXEC | SOCK_NONBLOCK)) == SOCK_DGRAM;
    struct descriptor *d = descriptor_open(is_udp ? DESCRIPTOR_UDP : DESCRIPTOR_TCP);
    d->bound.family = domain == AF_INET ? GN_ADDR_V4 : GN_ADDR_V6;
    return d->fd;
}

static void bind_ephemeral(struct descriptor *d, struct gn_addr addr)
{
    do
        addr.port = (uint16_t)(FIRST_EPHEMERAL_PORT + gn_rng_below(&d->machine->timing, EPHEMERAL_PORTS));
    while (find_bound(d->machine, &addr));
    d->bound = addr;
}

WRAP(int, bind, (int fd, const struct sockaddr *name, socklen_t len))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_bind(fd, name, len);
    if (d->kind == DESCRIPTOR_NETLINK) {
        d->is_subscribed = true;
        return 0;
    }
    const struct gn_addr addr = addr_of(name, len);
    if (addr.port == 0)
        bind_ephemeral(d, addr);
    else if (is_wildcard(&addr) && find_bound(d->machine, &addr))
        return fail_with(EADDRINUSE);
    else
        d->bound = addr;
    return 0;
}

/* Nodes connect a UDP socket only to learn the source address and the MTU of a route. */
WRAP(int, connect, (int fd, const struct sockaddr *name, socklen_t len))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_connect(fd, name, len);
    d->peer = addr_of(name, len);
    if (d->kind == DESCRIPTOR_TCP)
        return tcp_connect(d, &d->peer);
    const struct gn_addr *own = machine_addr(d->machine, d->peer.family);
    if (!own)
        return fail_with(ENETUNREACH);
    if (d->bound.port == 0)
        bind_ephemeral(d, *own);
    return 0;
}

WRAP(int, getsockname, (int fd, struct sockaddr *name, socklen_t *len))
{
    const struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_getsockname(fd, name, len);
    write_name(name, len, &d->bound);
    return 0;
}

static void set_keepalive(struct connection *c, int level, int option, const int *value)
{
    if (level == SOL_SOCKET && option == SO_KEEPALIVE)
        c->keepalive.is_on = *value != 0;
    else if (level == IPPROTO_TCP && option == TCP_KEEPIDLE)
        c->keepalive.idle_s = *value;
    else if (level == IPPROTO_TCP && option == TCP_KEEPINTVL)
        c->keepalive.interval_s = *value;
    else if (level == IPPROTO_TCP && option == TCP_KEEPCNT)
        c->keepalive.count = *value;
    c->keepalive.set_at = scheduler_now();
}

WRAP(int, setsockopt, (int fd, int level, int option, const void *value, socklen_t len))
{
    const struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_setsockopt(fd, level, option, value, len);
    if (d->connection && level == SOL_SOCKET && option == SO_LINGER)
        d->connection->resets_on_close = ((const struct linger *)value)->l_onoff != 0;
    else if (d->connection)
        set_keepalive(d->connection, level, option, value);
    return level == IPPROTO_UDP ? fail_with(ENOPROTOOPT) : 0;
}

WRAP(int, getsockopt, (int fd, int level, int option, void *value, socklen_t *len))
{
    const int mtu = NETWORK_LAN_MTU;
    if (!descriptor_find(fd))
        return real_getsockopt(fd, level, option, value, len);
    if (!(level == IPPROTO_IP && option == IP_MTU) && !(level == IPPROTO_IPV6 && option == IPV6_MTU))
        return fail_with(ENOPROTOOPT);
    memcpy(value, &mtu, sizeof mtu);
    return 0;
}

/* ---- Sending ---- */

/* `source` is the address that the sender requested, or the wildcard. */
static ssize_t send_datagram(struct descriptor *d, const struct gn_addr *source, const struct gn_addr *to,
                             struct gn_slice data, unsigned ttl)
{
    const struct gn_addr *own = machine_addr(d->machine, to->family);
    if (!own || (!is_wildcard(source) && !gn_addr_same_ip(source, own)))
        return fail_with(ENETUNREACH);
    if (data.len + (to->family == GN_ADDR_V4 ? 28U : 48U) > NETWORK_LAN_MTU)
        return fail_with(EMSGSIZE);
    if (d->bound.port == 0)
        bind_ephemeral(d, d->bound);
    struct gn_addr from = *own;
    from.port = d->bound.port;
    network_send(d->machine, &from, to, data, ttl);
    return (ssize_t)data.len;
}

static ssize_t send_message(struct descriptor *d, struct msghdr message)
{
    const struct gn_addr to = addr_of(message.msg_name, message.msg_namelen);
    struct gn_addr source = {.family = to.family};
    int ttl = 0;
    GN_CHECK(message.msg_iovlen == 1);
    for (struct cmsghdr *c = CMSG_FIRSTHDR(&message); c; c = CMSG_NXTHDR(&message, c)) {
        const bool v4 = c->cmsg_level == IPPROTO_IP;
        if (v4 && c->cmsg_type == IP_PKTINFO)
            memcpy(source.ip, CMSG_DATA(c) + offsetof(struct in_pktinfo, ipi_spec_dst), 4);
        else if (!v4 && c->cmsg_type == IPV6_PKTINFO)
            memcpy(source.ip, CMSG_DATA(c) + offsetof(struct in6_pktinfo, ipi6_addr), 16);
        else if (c->cmsg_type == (v4 ? IP_TTL : IPV6_HOPLIMIT))
            memcpy(&ttl, CMSG_DATA(c), sizeof ttl);
    }
    return send_datagram(d, &source, &to, gn_slice_of(message.msg_iov->iov_base, message.msg_iov->iov_len),
                         (unsigned)ttl);
}

WRAP(ssize_t, sendmsg, (int fd, const struct msghdr *message, int flags))
{
    struct descriptor *d = descriptor_find(fd);
    return d ? send_message(d, *message) : real_sendmsg(fd, message, flags);
}

WRAP(int, sendmmsg, (int fd, struct mmsghdr *messages, unsigned count, int flags))
{
    struct descriptor *d = descriptor_find(fd);
    unsigned sent = 0;
    if (!d)
        return real_sendmmsg(fd, messages, count, flags);
    while (sent < count && send_message(d, messages[sent].msg_hdr) >= 0)
        sent++;
    return sent > 0 ? (int)sent : -1;
}

WRAP(ssize_t, sendto, (int fd, const void *data, size_t len, int flags, const struct sockaddr *name, socklen_t size))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_sendto(fd, data, len, flags, name, size);
    const struct gn_addr to = addr_of(name, size);
    return send_datagram(d, &(struct gn_addr){.family = to.family}, &to, gn_slice_of(data, len), 0);
}

WRAP(ssize_t, send, (int fd, const void *data, size_t len, int flags))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_send(fd, data, len, flags);
    if (d->kind == DESCRIPTOR_TCP)
        return tcp_send(d, data, len);
    if (d->kind == DESCRIPTOR_NETLINK) {
        interfaces_serve_netlink(d, gn_slice_of(data, len));
        return (ssize_t)len;
    }
    GN_CHECK(d->connection && gn_buffer_append(&d->connection->to_client, &lasting_alloc, data, len));
    scheduler_add(&d->connection->readable, 0);
    return (ssize_t)len;
}

/* ---- Receiving ---- */

static ssize_t receive_datagram(struct descriptor *d, void *out, size_t cap, struct gn_addr ends[2])
{
    struct packet *p = descriptor_dequeue(d);
    if (!p)
        return fail_with(EAGAIN);
    const size_t len = p->len < cap ? p->len : cap;
    memcpy(out, p->data, len);
    ends[0] = p->from;
    ends[1] = p->to;
    free(p);
    return (ssize_t)len;
}

static void write_destination(struct msghdr *message, const struct gn_addr *to)
{
    const bool v4 = to->family == GN_ADDR_V4;
    const size_t len = v4 ? sizeof(struct in_pktinfo) : sizeof(struct in6_pktinfo);
    struct cmsghdr *c = CMSG_FIRSTHDR(message);
    GN_CHECK(c && message->msg_controllen >= CMSG_SPACE(len));
    memset(c, 0, CMSG_SPACE(len));
    c->cmsg_level = v4 ? IPPROTO_IP : IPPROTO_IPV6;
    c->cmsg_type = v4 ? IP_PKTINFO : IPV6_PKTINFO;
    c->cmsg_len = CMSG_LEN(len);
    memcpy(CMSG_DATA(c) + (v4 ? offsetof(struct in_pktinfo, ipi_addr) : 0), to->ip, v4 ? 4 : 16);
    message->msg_controllen = CMSG_SPACE(len);
}

WRAP(int, recvmmsg, (int fd, struct mmsghdr *messages, unsigned count, int flags, struct timespec *timeout))
{
    struct descriptor *d = descriptor_find(fd);
    unsigned received = 0;
    if (!d)
        return real_recvmmsg(fd, messages, count, flags, timeout);
    for (; received < count; received++) {
        struct msghdr *message = &messages[received].msg_hdr;
        struct gn_addr ends[2];
        const ssize_t len = receive_datagram(d, message->msg_iov->iov_base, message->msg_iov->iov_len, ends);
        if (len < 0)
            break;
        messages[received].msg_len = (unsigned)len;
        write_name(message->msg_name, &message->msg_namelen, &ends[0]);
        write_destination(message, &ends[1]);
    }
    return received > 0 ? (int)received : -1;
}

WRAP(ssize_t, recvfrom, (int fd, void *out, size_t cap, int flags, struct sockaddr *name, socklen_t *size))
{
    struct descriptor *d = descriptor_find(fd);
    struct gn_addr ends[2];
    if (!d)
        return real_recvfrom(fd, out, cap, flags, name, size);
    if (d->kind == DESCRIPTOR_TCP)
        return tcp_receive(d, out, cap);
    const ssize_t len = receive_datagram(d, out, cap, ends);
    if (len >= 0 && name)
        write_name(name, size, &ends[0]);
    return len;
}

WRAP(ssize_t, recv, (int fd, void *out, size_t cap, int flags))
{
    return wrap_recvfrom(fd, out, cap, flags, NULL, NULL);
}
