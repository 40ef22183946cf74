/* node/spaces/reader.h - lets a non-member with a ticket read one key of a public sealed space from the DHT. */
#ifndef GN_NODE_SPACES_READER_H
#define GN_NODE_SPACES_READER_H

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlay/msg/record.h"

struct gn_space_reader;

/* Creates a reader for `key`. Returns GN_OK with `*out` set to NULL if the space is not encrypted. Returns
 * GN_E_INVALID and sets `*why` if the ticket is not for `space`, if it is storage-only, or if the key is empty or
 * too long. May also return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_space_reader_new(struct gn_space_reader **out, const char **why, struct gn_slice ticket,
                                              const struct gn_id *space, struct gn_slice key);
void gn_space_reader_free(struct gn_space_reader *r); /* Wipes the encryption keys and frees `r`, which may be NULL. */

/* Returns the salt of the DHT record to look up. The slice points into `r`. */
struct gn_slice gn_space_reader_salt(const struct gn_space_reader *r);
/* Decrypts `sealed`, the value of the DHT record. `*value` points into `r`. Returns GN_E_AUTH if the ticket's key
 * cannot decrypt the value. */
GN_MUST_CHECK enum gn_err gn_space_reader_open(struct gn_space_reader *r, struct gn_slice *value,
                                               struct gn_slice sealed);

#endif
