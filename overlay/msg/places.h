/* overlay/msg/places.h - places in the order of records as they lie in messages: kind 1, target 32, [sub 32].
 *
 * Life: plain calls. Threads: any. Purity: pure. Used by the codecs of this folder only.
 */
#ifndef GN_OVERLAY_MSG_PLACES_H
#define GN_OVERLAY_MSG_PLACES_H

#include "overlay/msg/msg.h"
#include "overlay/msg/pack.h"

void gn_places_put(struct gn_writer *w, const struct gn_msg_place *place);
/* Bytes that gn_places_put writes. */
size_t gn_places_size(const struct gn_msg_place *place);
/* False: absent, or not a place in its shortest form; then *out is undefined. */
bool gn_places_parse(struct gn_msg_place *out, const msgpack_object_array *a, size_t index);

#endif
