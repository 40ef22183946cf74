/* overlay/files/private.h - the link parameter that lists a folder's private files, which only their owner may read.
 *
 * A manifest has no permissions, so the link carries this list. An entry is identified by the offset of its end in
 * the manifest. "73.120-512" means the entry that ends at 73, and all entries that end from 120 to 512. "120-" means
 * all entries that end at 120 or later.
 */
#ifndef GN_OVERLAY_FILES_PRIVATE_H
#define GN_OVERLAY_FILES_PRIVATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

#define GN_PRIVATE_MAX 200U /* Maximum length of the list. It is short so that a link fits a chat message. */

/* Appends the entry that ends at `end`. `follows` is true if the entry directly follows the last entry added. When
 * the list is full, all remaining entries become private. */
void gn_private_add(char text[GN_PRIVATE_MAX + 1U], uint64_t end, bool follows);
bool gn_private_has(const char *text, uint64_t end);
/* Copies an untrusted list to `out`. If the list is invalid, all entries become private. */
void gn_private_read(char out[GN_PRIVATE_MAX + 1U], struct gn_slice word);

#endif
