/* transport/traversal/relay_client.h - a node that others cannot dial: its reservations at relays, and the peers that
 * come through them.
 *
 * Life: gn_traversal_home_new .. gn_traversal_home_free, after the links have stopped. Threads: one owner. Purity:
 * pure.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_RELAY_CLIENT_H
#define GN_TRANSPORT_TRAVERSAL_RELAY_CLIENT_H

#include <stdbool.h>
#include <stddef.h>

#include "transport/traversal/env.h"

#define GN_TRAVERSAL_RELAYS 2U /* so many at once: one may die */

struct gn_traversal_home;

struct gn_traversal_home_config {
    const struct gn_traversal_env *env; /* borrowed; circuits that come through our relays are added there */
    void (*changed)(void *owner);       /* another set of relays; from the loop */
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_home_new(struct gn_traversal_home **out,
                                                const struct gn_traversal_home_config *config);
void gn_traversal_home_free(struct gn_traversal_home *home); /* NULL is fine */
/* Every second or so. `wanted`: others cannot dial us. */
void gn_traversal_home_tick(struct gn_traversal_home *home, bool wanted);
/* Where they see us, the latest last. Returns how many. */
size_t gn_traversal_home_seen(const struct gn_traversal_home *home, struct gn_addr out[GN_NAT_CANDIDATES_SEEN_MAX]);
/* We may be seen elsewhere by now: the relays hear from us at once. */
void gn_traversal_home_show(struct gn_traversal_home *home);
/* The relays that keep us reachable now. Returns how many. */
size_t gn_traversal_home_relays(const struct gn_traversal_home *home,
                                struct gn_contact out[GN_NAT_CANDIDATES_RELAYS_MAX]);

#endif
