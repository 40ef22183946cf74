/* overlay/msg/places.h - the wire format of a record position: kind (1 byte), target (32) and an optional provider
 * id (32).
 *
 * This header is internal to overlay/msg.
 */
#ifndef GN_OVERLAY_MSG_PLACES_H
#define GN_OVERLAY_MSG_PLACES_H

#include "overlay/msg/msg.h"
#include "overlay/msg/pack.h"

void gn_places_put(struct gn_writer *w, const struct gn_msg_place *place);
/* Returns the number of bytes that gn_places_put writes. */
size_t gn_places_size(const struct gn_msg_place *place);
/* Parses a record position. Returns false, with `out` undefined, if the element is absent or not in its shortest
 * form. */
bool gn_places_parse(struct gn_msg_place *out, const msgpack_object_array *a, size_t index);

#endif
