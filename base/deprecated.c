/* base/deprecated.c - released functions that the product no longer calls. */
#include "base/id.h"

void gn_id_xor(struct gn_id *out, const struct gn_id *a, const struct gn_id *b)
{
    for (size_t i = 0; i < GN_ID_BYTES; i++) {
        out->b[i] = (uint8_t)(a->b[i] ^ b->b[i]);
    }
}
