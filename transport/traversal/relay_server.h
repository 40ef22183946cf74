/* transport/traversal/relay_server.h - the relay service: grants reservations, creates circuits and forwards
 * packets.
 *
 * The tables and their limits are in transport/nat/relay/relay.h.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_RELAY_SERVER_H
#define GN_TRANSPORT_TRAVERSAL_RELAY_SERVER_H

#include <stdint.h>

#include "transport/nat/relay/relay.h"
#include "transport/traversal/env.h"

#define GN_TRAVERSAL_RESERVATION GN_SECONDS(3600) /* A reservation expires unless it is renewed within this time. */

struct gn_traversal_relay_server;

struct gn_traversal_relay_server_config {
    const struct gn_traversal_env *env; /* The shared traversal state, which must outlive this object. */
    /* Configuration of the relay. Its fields alloc and rng_seed are ignored and taken from `env` instead. */
    struct gn_relay_config relay;
    bool (*willing)(void *owner); /* Returns true if this node currently offers to relay. */
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_relay_server_new(struct gn_traversal_relay_server **out,
                                                        const struct gn_traversal_relay_server_config *config);
void gn_traversal_relay_server_free(
    struct gn_traversal_relay_server *s); /* Frees `s`, which may be NULL. Call this function after gn_links_stop. */
/* Forwards a packet with a relay header. Returns false if its token belongs to no circuit. */
bool gn_traversal_relay_server_packet(struct gn_traversal_relay_server *s, const struct gn_udp_packet *packet);
/* Ends idle circuits and expired reservations, and all reservations if this node has not been willing for a while. Call
 * about once per second. */
void gn_traversal_relay_server_tick(struct gn_traversal_relay_server *s);
struct gn_relay *gn_traversal_relay_server_tables(const struct gn_traversal_relay_server *s);

#endif
