/* node/host/responders.h - reports which node has responded at an address. host.c implements this function. */
#ifndef GN_NODE_HOST_RESPONDERS_H
#define GN_NODE_HOST_RESPONDERS_H

#include "base/contact.h"

struct gn_host;

typedef void (*gn_host_responder_fn)(void *owner, const struct gn_contact *from);
/* `fn` receives the authenticated sender of each DHT reply in a datagram, before the overlay does. The sender can be
 * this host itself. `fn` must not change the host. NULL removes the callback. */
void gn_host_watch_responders(struct gn_host *h, gn_host_responder_fn fn, void *owner);

#endif
