/* node/host/responders.h - reports which node responds at an address. host.c implements these functions. */
#ifndef GN_NODE_HOST_RESPONDERS_H
#define GN_NODE_HOST_RESPONDERS_H

#include "base/contact.h"
#include "overlay/msg/msg.h"

struct gn_host;

/* `from` is authenticated, and can be this host itself. The callbacks may only queue commands. */
struct gn_host_responders {
    /* Receives the sender of each DHT reply in a datagram, and the address that the sender saw, before the overlay
     * does. */
    void (*on_reply)(void *owner, const struct gn_contact *from, const struct gn_addr *observed);
    /* Receives the reply to gn_host_sample, which the overlay never sees. */
    void (*on_sample)(void *owner, const struct gn_contact *from, const struct gn_msg_reply *reply);
    /* Reports that a peer has announced its departure. */
    void (*on_departure)(void *owner);
};

/* NULL removes the callbacks. */
void gn_host_watch_responders(struct gn_host *h, const struct gn_host_responders *calls, void *owner);
/* Asks any node at `addr` once for its own address and this host's neighbours, and abandons the previous sample. The
 * query leaves from a new port, because a load balancer sends all packets of one port to the same node. `txid` must be
 * random. */
void gn_host_sample(struct gn_host *h, uint64_t txid, const struct gn_addr *addr);
/* A newcomer marks its replies as such. It stops being a newcomer at the first reply without that mark. */
void gn_host_set_newcomer(struct gn_host *h, bool is_newcomer);
bool gn_host_is_newcomer(const struct gn_host *h);
/* Records that a bootstrap name has an address of this host. */
void gn_host_note_listed(struct gn_host *h);
/* Notifies the neighbours that this host is stopping, and answers no further DHT query. Commands still work. */
void gn_host_leave(struct gn_host *h);

#endif
