/* node/host/observer.h - lets services observe a host's sealed datagrams, and send their own queries. host.c implements
 * these functions. */
#ifndef GN_NODE_HOST_OBSERVER_H
#define GN_NODE_HOST_OBSERVER_H

#include "base/list.h"
#include "overlay/msg/msg.h"
#include "overlay/overlay.h"
#include "transport/seal/seal.h"

struct gn_host;

/* Each callback may be NULL. The callbacks must neither call the host nor remove an observer. */
struct gn_host_observer {
    struct gn_list_node node;
    void (*on_query_sent)(void *owner, const struct gn_addr *to);
    void (*on_received)(void *owner, const struct gn_seal_event *ev); /* Receives each query and each reply. */
    void *owner;
};

/* Borrows `observer`. Remove it with gn_list_remove before the host closes. */
void gn_host_observe(struct gn_host *h, struct gn_host_observer *observer);
/* Sends a PING or a PROBE_ME once, without the overlay. `query->txid` must be random, and is the reply's cookie. */
void gn_host_send_query(struct gn_host *h, const struct gn_msg_query *query, const struct gn_contact *to);
/* Sets the value of `from_relay` for this host's replies. A reply omits the flag if its datagram is full. */
void gn_host_set_relay(struct gn_host *h, bool is_relay);
enum gn_overlay_mode gn_host_configured_mode(const struct gn_host *h);

#endif
