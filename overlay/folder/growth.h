/* overlay/folder/growth.h - remembers which earlier contents may be the start of a file that has grown.
 *
 * A member can then finish a download although the file has a newer version. The receiver verifies the bytes.
 */
#ifndef GN_OVERLAY_FOLDER_GROWTH_H
#define GN_OVERLAY_FOLDER_GROWTH_H

#include "overlay/folder/disk.h"

#define GN_FOLDER_GROWTH_MAX 256U /* A further content replaces the least recently used one. */

/* A zeroed struct is empty. */
struct gn_folder_growth {
    struct gn_folder_grown {
        struct gn_folder_root earlier, current;
        uint64_t used_at;
    } entries[GN_FOLDER_GROWTH_MAX];
    uint64_t uses;
};

void gn_folder_growth_add(struct gn_folder_growth *g, const struct gn_folder_root *earlier,
                          const struct gn_folder_root *current);
/* Returns the latest content of the file that had the content `earlier`, or NULL. */
const struct gn_folder_root *gn_folder_growth_find(struct gn_folder_growth *g, const struct gn_folder_root *earlier);

#endif
