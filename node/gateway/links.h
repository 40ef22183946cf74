/* node/gateway/links.h - the links that senders have registered at a gateway, and the forwarding of their requests.
 *
 * A link exists for as long as its sender keeps a stream to the service GN_GATEWAY_SERVICE open. Each link has a
 * reverse proxy, whose upstream server is a port forward to the sender. All functions must be called on the event
 * loop's thread.
 */
#ifndef GN_NODE_GATEWAY_LINKS_H
#define GN_NODE_GATEWAY_LINKS_H

#include <ghostnet/http_proxy.h>

#include "node/gateway/messages.h"
#include "node/loop/loop.h"
#include "node/streams/forwards.h"
#include "node/streams/services.h"

#define GN_GATEWAY_LINKS_MAX 64U /* A further registration is refused. */
/* Maximum number of streams that have not registered a link. A further stream replaces the oldest. */
#define GN_GATEWAY_STRANGERS_MAX 32U

/* Other modules may read the fields from `registration` to `active`. */
struct gn_gateway_link {
    struct gn_list_node node;
    struct gn_gateway_registration registration;
    bool has_ticket;
    gn_time_us since;
    uint64_t requests;
    size_t active; /* Number of requests that are running, or whose response has not been confirmed. */
    struct gn_gateway_links *all;
    struct gn_bridge *stream;   /* NULL after the link has ended. */
    struct gn_forward *forward; /* Set only while the link is registered. */
    struct gn_uv_proxy *proxy;
    struct gn_list exchanges; /* The running requests. */
    bool is_proxy_closed;
    uint8_t input[GN_GATEWAY_REGISTRATION_BYTES];
    size_t input_len;
};

/* Set the fields from `group` to `origin` before calling gn_gateway_links_init. The other fields are read-only for
 * other modules. */
struct gn_gateway_links {
    struct gn_group *group;
    struct gn_bridges *bridges;
    const struct gn_service_spec *access; /* Holds the allow list. */
    const struct gn_names *names;         /* Holds the removed devices. */
    const char *origin;
    struct gn_list registered, strangers;
    size_t len, strangers_len;
    struct gn_forwards forwards;
    struct gn_alarm heartbeat;
    uint64_t requests, denied;
    uint64_t last_number; /* The number of the last request. It starts from the time, so a restart repeats none. */
};

void gn_gateway_links_init(struct gn_gateway_links *all);
/* Ends every link. The links hold the group until their requests have ended. */
void gn_gateway_links_close(struct gn_gateway_links *all);
/* Accepts a stream of the gateway's service. `links` is the struct gn_gateway_links. */
void gn_gateway_links_accept(void *links, struct gn_bridge *b);
/* Ends the links whose owners are no longer on the allow list. */
void gn_gateway_links_recheck(struct gn_gateway_links *all);
/* Forwards `x` to the sender of the link that its path names, or responds with 404. */
void gn_gateway_links_respond(struct gn_gateway_links *all, struct gn_exchange *x);

#endif
