/* overlay/msg/places.c - encodes and decodes positions in the order of stored records. */
#include "overlay/msg/places.h"

#include <string.h>

#define SHORT_BYTES (1U + GN_ID_BYTES)
#define LONG_BYTES (1U + 2U * GN_ID_BYTES)

static size_t wire_len(const struct gn_msg_place *place)
{
    return gn_id_is_zero(&place->sub) ? SHORT_BYTES : LONG_BYTES;
}

void gn_places_put(struct gn_writer *w, const struct gn_msg_place *place)
{
    uint8_t wire[LONG_BYTES];

    wire[0] = place->kind;
    memcpy(wire + 1, place->target.b, GN_ID_BYTES);
    memcpy(wire + SHORT_BYTES, place->sub.b, GN_ID_BYTES);
    gn_pack_put_bin(w, wire, wire_len(place));
}

size_t gn_places_size(const struct gn_msg_place *place)
{
    return gn_pack_bin_size(wire_len(place));
}

bool gn_places_parse(struct gn_msg_place *out, const msgpack_object_array *a, size_t index)
{
    struct gn_slice wire;

    memset(out, 0, sizeof *out);
    if (!gn_pack_bin(&wire, a, index, SHORT_BYTES, LONG_BYTES)) {
        return false;
    }
    out->kind = wire.data[0];
    memcpy(out->target.b, wire.data + 1, GN_ID_BYTES);
    if (wire.len == LONG_BYTES) {
        memcpy(out->sub.b, wire.data + SHORT_BYTES, GN_ID_BYTES);
    }
    return wire.len == wire_len(out);
}
