/* overlay/files/private.h - the link parameter that lists a folder's private files, which only their owner may read.
 *
 * A manifest has no permissions, so the link carries this list. An entry is identified by the offset of its end in
 * the manifest. "73.120-512" means the entry that ends at 73, and all entries that end from 120 to 512. "120-" means
 * all entries that end at 120 or later.
 *
 * If that list is full, the link also names a bitmap with one bit for each entry. The bitmap is transferred like a
 * file, and exempts the entries that the open range covers by mistake.
 *
 * A second list in the same format has the protected files, which their group may read too. The two lists share the
 * bitmap, so a protected file that both open ranges cover becomes private.
 */
#ifndef GN_OVERLAY_FILES_PRIVATE_H
#define GN_OVERLAY_FILES_PRIVATE_H

#include <stdint.h>

#include "base/id.h"
#include "base/slice.h"

#define GN_PRIVATE_MAX 200U /* Maximum length of the list. It is short so that a link fits a chat message. */

/* Appends the entry that ends at `end`. `follows` is true if the entry directly follows the last entry added. When
 * the list is full, all remaining entries become private. */
void gn_private_add(char text[GN_PRIVATE_MAX + 1U], uint64_t end, bool follows);
bool gn_private_has(const char *text, uint64_t end);
/* Copies an untrusted list to `out`. If the list is invalid, all entries become private. */
void gn_private_read(char out[GN_PRIVATE_MAX + 1U], struct gn_slice word);
/* Returns true if the list ends with an open range, which may cover entries that are not private. */
bool gn_private_is_full(const char *text);

/* Returns true if the list ends with an open range that covers the entry. */
bool gn_private_is_in_open_range(const char *text, uint64_t end);

/* Identifies the content of a bitmap. A length of 0 means that the folder has no bitmap. */
struct gn_private_ref {
    uint32_t length;
    struct gn_id root; /* The Merkle root. */
};

size_t gn_private_bitmap_size(size_t entries);
/* Marks the entry with this index in a bitmap, which starts zeroed. */
void gn_private_bitmap_set(uint8_t *bitmap, uint32_t index);
/* Writes the header, which binds the bitmap to its folder. */
void gn_private_bitmap_bind(uint8_t *bitmap, const struct gn_id *folder);
/* Returns true if `start` is the beginning of a bitmap. */
bool gn_private_bitmap_is_claimed(struct gn_slice start);
bool gn_private_bitmap_is_valid(struct gn_slice bitmap, const struct gn_id *folder, uint32_t entries);
/* Returns false if the bitmap shows that the entry is not private. An empty bitmap exempts no entry. */
bool gn_private_bitmap_has(struct gn_slice bitmap, uint32_t index);

#endif
