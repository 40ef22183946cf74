/* node/codes/offer.h - the list of files and folders that `send` offers to `receive`. */
#ifndef GN_NODE_CODES_OFFER_H
#define GN_NODE_CODES_OFFER_H

#include <jansson.h>

#include "overlay/files/link.h"

#define GN_OFFER_ITEMS_MAX 1000U
#define GN_OFFER_TEXT_MAX 16384U /* Maximum size of the text of `send --text`, in bytes. */

/* A zeroed offer is empty. */
struct gn_offer {
    /* Restricted links without peers. Each has a size, and a `file_name` that no other link has. */
    struct gn_file_link *links;
    size_t len;
    uint64_t total; /* The sum of the sizes. */
};

/* Adds a link, under the file name `name` unless that is NULL. A folder's name gets '_' in place of a leading dot, as
 * in any download. Returns GN_E_INVALID if the link is malformed or lacks a name or size, GN_E_EXISTS if its name is
 * taken, GN_E_LIMIT if the offer is too large, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_offer_add(struct gn_offer *offer, const char *link, const char *name);
/* Returns the offer as a message that includes an address of the sender, or NULL if memory runs out. */
json_t *gn_offer_encode(const struct gn_offer *offer, const char *address);
/* Fills an empty offer from a message with at least one link. Returns the errors of gn_offer_add. */
GN_MUST_CHECK enum gn_err gn_offer_decode(struct gn_offer *offer, const json_t *message);
void gn_offer_fini(struct gn_offer *offer);

#endif
