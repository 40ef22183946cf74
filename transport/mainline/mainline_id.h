/* transport/mainline/mainline_id.h - the ids of Mainline nodes: their distance, and their tie to an address (BEP 42).
 */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_ID_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_ID_H

#include "transport/mainline/mainline.h"

struct gn_mainline_contact {
    uint8_t id[GN_MAINLINE_ID];
    struct gn_addr addr;
};

/* Returns true if `a` is nearer to `target` than `b` is, by the XOR metric. */
bool gn_mainline_id_is_nearer(const uint8_t *a, const uint8_t *b, const uint8_t *target);
/* Makes `id` valid for `addr` by replacing its first 21 bits. The last byte selects one of eight valid prefixes. */
void gn_mainline_id_bind(uint8_t id[GN_MAINLINE_ID], const struct gn_addr *addr);
/* Returns true if the contact's id is valid for its address. Every id is valid for a private address. */
bool gn_mainline_id_is_valid(const struct gn_mainline_contact *c);
/* Returns true if packets may be sent to an address that an untrusted node has listed. */
bool gn_mainline_id_is_public(const struct gn_addr *addr);

#endif
