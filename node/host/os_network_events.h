/* node/host/os_network_events.h - the event sources of the network monitor: netlink and a periodic timer. */
#ifndef GN_NODE_HOST_OS_NETWORK_EVENTS_H
#define GN_NODE_HOST_OS_NETWORK_EVENTS_H

#include <uv.h>

/* Opens a socket that reports changes of addresses and routes. Returns -1 and sets errno on failure. */
int gn_os_netlink_open(void);
/* Reads all pending messages and returns true if one reports a change. Sets `*overrun` if messages were lost. */
bool gn_os_netlink_read(int fd, bool *overrun);

/* A periodic timer, which also fires as soon as the machine resumes from a suspend. */
struct gn_os_ticker {
    uv_poll_t poll; /* The owner sets `poll.data`, and stops the timer with uv_close. */
    int fd;         /* The owner closes this descriptor after the handle. */
    void (*on_tick)(void *data);
};

/* Calls `on_tick` with `poll.data` every `seconds`. Returns false and sets errno on failure. */
bool gn_os_ticker_start(struct gn_os_ticker *t, uv_loop_t *loop, unsigned seconds, void (*on_tick)(void *data));

#endif
