/* node/host/os_network_events.c - reads netlink messages, and runs a periodic timer on a timerfd. */
#include "node/host/os_network_events.h"

#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

int gn_os_netlink_open(void)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    struct sockaddr_nl addr = {.nl_family = AF_NETLINK,
                               .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_IPV4_ROUTE |
                                            RTMGRP_IPV6_ROUTE | RTMGRP_LINK | RTMGRP_IPV4_RULE |
                                            1U << (RTNLGRP_IPV6_RULE - 1U)};
    if (fd >= 0 && bind(fd, (struct sockaddr *)&addr, sizeof addr) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool is_change(const struct nlmsghdr *m)
{
    return m->nlmsg_type == RTM_NEWADDR || m->nlmsg_type == RTM_DELADDR || m->nlmsg_type == RTM_NEWROUTE ||
           m->nlmsg_type == RTM_DELROUTE || m->nlmsg_type == RTM_NEWRULE || m->nlmsg_type == RTM_DELRULE ||
           m->nlmsg_type == RTM_NEWLINK;
}

bool gn_os_netlink_read(int fd, bool *overrun)
{
    alignas(struct nlmsghdr) char buf[8192];
    bool changed = false;
    for (;;) {
        ssize_t n = recv(fd, buf, sizeof buf, MSG_DONTWAIT);
        if (n < 0 && errno == ENOBUFS) { /* The kernel dropped messages, so assume that the network has changed. */
            changed = *overrun = true;
            continue;
        }
        if (n <= 0)
            break;
        size_t left = (size_t)n;
        for (struct nlmsghdr *m = (struct nlmsghdr *)(void *)buf; NLMSG_OK(m, left); m = NLMSG_NEXT(m, left))
            changed = changed || is_change(m);
    }
    return changed;
}

/* Creates the periodic timer on CLOCK_BOOTTIME. That clock advances during suspend, so the timer fires as soon as
 * the machine resumes. */
static int open_tick(time_t seconds)
{
    int fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    struct itimerspec every = {.it_interval.tv_sec = seconds, .it_value.tv_sec = seconds};
    if (fd >= 0 && timerfd_settime(fd, 0, &every, NULL) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static void on_expired(uv_poll_t *poll, int status, int events)
{
    const struct gn_os_ticker *t = (const struct gn_os_ticker *)(void *)poll;
    uint64_t times = 0;
    (void)status;
    (void)events;
    if (read(t->fd, &times, sizeof times) == (ssize_t)sizeof times)
        t->on_tick(t->poll.data);
}

bool gn_os_ticker_start(struct gn_os_ticker *t, uv_loop_t *loop, unsigned seconds, void (*on_tick)(void *data))
{
    t->on_tick = on_tick;
    t->fd = open_tick((time_t)seconds);
    if (t->fd < 0)
        return false;
    (void)uv_poll_init(loop, &t->poll, t->fd);
    (void)uv_poll_start(&t->poll, UV_READABLE, on_expired);
    return true;
}
