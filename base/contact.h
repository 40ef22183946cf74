/* base/contact.h - the information needed to contact a node: its id, address and epoch key.
 *
 * A struct gn_contact is a plain value that can be copied. All functions are thread-safe.
 */
#ifndef GN_BASE_CONTACT_H
#define GN_BASE_CONTACT_H

#include <stdint.h>

#include "base/addr.h"
#include "base/id.h"

struct gn_contact {
    struct gn_id id; /* The node's Ed25519 public key, or all zeros if it is unknown. */
    struct gn_addr addr;
    /* The last known value of the node's rotating X25519 encryption key (epoch key), or all zeros if it is unknown. */
    uint8_t epk[32];
};

/* Parses `len` characters of the form "ID@HOST:PORT", where HOST is a numeric address. Sets out->epk to zero.
 * Returns GN_E_INVALID if the text has any other form. */
GN_MUST_CHECK enum gn_err gn_contact_parse(struct gn_contact *out, const char *text, size_t len);
#define GN_CONTACT_TEXT_MAX (GN_ID_TEXT_LEN + 1U + GN_ADDR_TEXT_MAX)
/* Writes the contact to `out` as "ID@HOST:PORT", followed by a NUL. */
void gn_contact_print(char out[GN_CONTACT_TEXT_MAX], const struct gn_contact *c);

#endif
