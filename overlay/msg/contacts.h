/* overlay/msg/contacts.h - the wire format of a contact: id (32 bytes), epoch key (32) and address (6 or 18).
 *
 * This header is internal to overlay/msg.
 */
#ifndef GN_OVERLAY_MSG_CONTACTS_H
#define GN_OVERLAY_MSG_CONTACTS_H

#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_CONTACTS_WIRE_MAX 82U

/* Encodes a contact. Returns 70 for IPv4, 82 for IPv6, or 0 if the contact has no address. */
size_t gn_contacts_to_wire(uint8_t out[GN_CONTACTS_WIRE_MAX], const struct gn_contact *c);
/* Decodes a contact. Returns GN_E_MALFORMED if the length is not 70 or 82, or if the address is IPv4-mapped IPv6. */
GN_MUST_CHECK enum gn_err gn_contacts_from_wire(struct gn_contact *out, struct gn_slice wire);

#endif
