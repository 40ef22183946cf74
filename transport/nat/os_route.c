/* transport/nat/os_route.c - one RTM_GETROUTE request over netlink, as `ip route get` sends it. */
#include "transport/nat/os_route.h"

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REPLY_MAX 1024U

struct route_request {
    struct nlmsghdr header;
    struct rtmsg route;
    uint8_t attributes[2 * (sizeof(struct rtattr) + 16)];
};

static size_t ip_bytes(uint8_t family)
{
    return family == GN_ADDR_V4 ? 4U : 16U;
}

static void read_route_attribute(struct gn_os_route *out, unsigned type, const uint8_t *value, size_t len,
                                 uint8_t family)
{
    struct gn_addr *addr = type == RTA_PREFSRC ? &out->source : type == RTA_GATEWAY ? &out->gateway : NULL;

    if (addr && len == ip_bytes(family)) {
        addr->family = family;
        memcpy(addr->ip, value, len);
    } else if (type == RTA_OIF && len == sizeof out->interface) {
        memcpy(&out->interface, value, len);
    }
}

static bool read_route_reply(struct gn_os_route *out, const uint8_t *reply, size_t len, uint8_t family)
{
    struct nlmsghdr header;
    struct rtattr attribute;
    size_t at = sizeof header + sizeof(struct rtmsg);

    if (len < at)
        return false;
    memcpy(&header, reply, sizeof header);
    if (header.nlmsg_type != RTM_NEWROUTE)
        return false;
    while (at + sizeof attribute <= len) {
        memcpy(&attribute, reply + at, sizeof attribute);
        if (attribute.rta_len < sizeof attribute || attribute.rta_len > len - at)
            break;
        read_route_attribute(out, attribute.rta_type, reply + at + sizeof attribute,
                             attribute.rta_len - sizeof attribute, family);
        at += RTA_ALIGN(attribute.rta_len);
    }
    return true;
}

static void append_address(struct route_request *request, uint16_t type, const struct gn_addr *addr)
{
    const struct rtattr attribute = {.rta_len = (uint16_t)(sizeof attribute + ip_bytes(addr->family)),
                                     .rta_type = type};
    uint8_t *at = request->attributes + (request->header.nlmsg_len - offsetof(struct route_request, attributes));

    memcpy(at, &attribute, sizeof attribute);
    memcpy(at + sizeof attribute, addr->ip, ip_bytes(addr->family));
    request->header.nlmsg_len += attribute.rta_len;
}

/* Asks the kernel for the route to `to`, from the source address `from` unless that is NULL. */
static bool look_up_route(struct gn_os_route *out, const struct gn_addr *to, const struct gn_addr *from)
{
    const uint8_t bits = (uint8_t)(8U * ip_bytes(to->family));
    struct route_request request = {.header = {.nlmsg_len = offsetof(struct route_request, attributes),
                                               .nlmsg_type = RTM_GETROUTE,
                                               .nlmsg_flags = NLM_F_REQUEST},
                                    .route = {.rtm_family = to->family == GN_ADDR_V4 ? AF_INET : AF_INET6,
                                              .rtm_dst_len = bits,
                                              .rtm_src_len = from ? bits : 0}};
    uint8_t reply[REPLY_MAX];
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    memset(out, 0, sizeof *out);
    if (fd < 0)
        return false;
    append_address(&request, RTA_DST, to);
    if (from)
        append_address(&request, RTA_SRC, from);
    const size_t len = request.header.nlmsg_len;
    /* The kernel queues its reply before send returns. */
    const ssize_t got = send(fd, &request, len, 0) == (ssize_t)len ? recv(fd, reply, sizeof reply, MSG_DONTWAIT) : -1;

    (void)close(fd);
    return got > 0 && read_route_reply(out, reply, (size_t)got, to->family);
}

static const struct gn_addr *internet_address(uint8_t family)
{
    /* Arbitrary public addresses for looking up the route to the internet. Documentation prefixes and well-known DNS
     * servers are unsuitable, because they often have special routes. */
    static const struct gn_addr v4 = {.family = GN_ADDR_V4, .ip = {193, 37, 11, 1}};
    static const struct gn_addr v6 = {.family = GN_ADDR_V6, .ip = {0x2a, 0x0e, 0x37, 0x11, [15] = 1}};

    return family == GN_ADDR_V4 ? &v4 : &v6;
}

bool gn_os_route_to(struct gn_os_route *out, const struct gn_addr *to)
{
    return look_up_route(out, to, NULL);
}

bool gn_os_route_to_internet(struct gn_os_route *out, uint8_t family)
{
    return look_up_route(out, internet_address(family), NULL);
}

unsigned gn_os_route_interface_from(const struct gn_addr *source)
{
    struct gn_os_route route;

    return look_up_route(&route, internet_address(source->family), source) ? route.interface : 0;
}

bool gn_os_route_eq(const struct gn_os_route *a, const struct gn_os_route *b)
{
    return a->interface == b->interface && gn_addr_eq(&a->source, &b->source) && gn_addr_eq(&a->gateway, &b->gateway);
}
