/* sim/world/system/descriptors.h - the table of virtual file descriptors: sockets, API connections and timers.
 *
 * Their numbers are higher than any real descriptor's. Regular files keep their real descriptors.
 */
#ifndef GN_SIM_WORLD_SYSTEM_DESCRIPTORS_H
#define GN_SIM_WORLD_SYSTEM_DESCRIPTORS_H

#include "base/buffer.h"
#include "sim/world/system/network.h"

enum descriptor_kind { DESCRIPTOR_UDP, DESCRIPTOR_NETLINK, DESCRIPTOR_TIMER, DESCRIPTOR_STREAM, DESCRIPTOR_TCP };

/* A connection between a client and a node's API socket or TCP socket. The client owns the struct. */
struct connection {
    struct gn_buffer to_node, to_client;
    struct event readable; /* Scheduled when the node has sent or received bytes, or closed its end. */
    bool node_closed;
    bool client_closed;      /* The client has finished sending. */
    bool node_finished;      /* The node has shut down its sending direction. */
    bool resets_on_close;    /* The client sees a reset instead of an end of file when the node closes its end. */
    gn_time_us silent_since; /* The time at which the client's machine lost power, or 0. */
    /* The node's TCP keepalive options, and the time at which the node last set one of them. */
    struct {
        bool is_on;
        int idle_s, interval_s, count;
        gn_time_us set_at;
    } keepalive;
};

struct descriptor {
    int fd;
    enum descriptor_kind kind;
    struct machine *machine;
    struct gn_list_node node; /* In the machine's list of descriptors. */
    /* UDP and NETLINK */
    struct gn_addr bound, peer; /* The port of `bound` is 0 until the socket is bound. */
    bool is_subscribed;         /* The netlink socket receives notifications. */
    struct gn_list packets;
    size_t queued_bytes;
    /* TIMER */
    gn_time_us expires_at, interval;
    /* STREAM and TCP */
    struct connection *connection; /* For a listening socket, the connection that waits to be accepted. */
    bool is_listening;
};

/* Opens a descriptor of the calling machine. */
struct descriptor *descriptor_open(enum descriptor_kind kind) __attribute__((returns_nonnull));
/* Returns NULL if `fd` is a real descriptor. */
struct descriptor *descriptor_find(int fd);
struct gn_list *descriptors_of(const struct machine *m) __attribute__((returns_nonnull));
void descriptor_close(struct descriptor *d);
/* Takes `p`, appends it to the receive queue and wakes the machine. A full queue drops the packet. */
void descriptor_enqueue(struct descriptor *d, struct packet *p);
/* Gives the first packet of the receive queue, or NULL. */
struct packet *descriptor_dequeue(struct descriptor *d);
/* Returns the time from which the descriptor is readable, or GN_TIME_NEVER if nothing is pending. */
gn_time_us descriptor_readable_at(const struct descriptor *d);

#endif
