/* node/spaces/reserve.h - sets a space aside for another module of the node. spaces.c implements these functions.
 *
 * A reserved space is hidden from gn_spaces_all, and the functions of spaces.h refuse every call on it unless the
 * call's `asker` is the struct gn_spaces itself. Modules use a reserved space through node/spaces/attachment.h.
 */
#ifndef GN_NODE_SPACES_RESERVE_H
#define GN_NODE_SPACES_RESERVE_H

#include "node/spaces/spaces.h"

/* The name of the metadata value that holds the settings of a reserved space. */
#define GN_SPACES_NOTE_RESERVED "reserved"

/* Reserves `space`, and stores the module's `settings` with it. The settings must not be empty, and are on disk when
 * the function returns GN_OK. Returns GN_E_NOT_FOUND if this node is not a member, or an error of the store. */
GN_MUST_CHECK enum gn_err gn_spaces_reserve(struct gn_spaces *s, const struct gn_id *space, struct gn_slice settings);
/* Gets the id and the settings of the reserved space number `index`. Returns false if there are no more reserved
 * spaces. `*settings` is valid until the next call on `s`, and is empty if the settings cannot be read. */
bool gn_spaces_reserved_at(struct gn_spaces *s, struct gn_id *space, struct gn_slice *settings, size_t index);
/* Describes any space of this node. Returns false if this node is not a member. out->trouble is valid until the next
 * call on `s`. */
bool gn_spaces_describe(struct gn_spaces *s, struct gn_api_space *out, const struct gn_id *space);

#endif
