/* node/spaces/turns/places.h - the sorted set of the places of a request's keys. */
#ifndef GN_NODE_SPACES_TURNS_PLACES_H
#define GN_NODE_SPACES_TURNS_PLACES_H

#include "node/spaces/replica/store.h"
#include "overlay/turns/wire.h"

struct gn_turn_places {
    struct gn_turn_place *items;
    size_t len;
};

/* Omits the names that no replica can store. Call gn_turn_places_fini even after an error. Returns GN_E_LIMIT if
 * there are more than GN_TURN_PLACES_MAX places, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_turn_places_init(struct gn_turn_places *p, struct gn_replica *r,
                                              const struct gn_slice *names, size_t len);
void gn_turn_places_fini(struct gn_turn_places *p, const struct gn_replica *r);
/* Returns true if `p` has all places of `part`. */
bool gn_turn_places_cover(const struct gn_turn_places *p, const struct gn_turn_places *part);

#endif
