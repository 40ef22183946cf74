/* overlay/folder/growth.c - maps the earlier contents of growing files to their latest contents. */
#include "overlay/folder/growth.h"

#include <string.h>

void gn_folder_growth_add(struct gn_folder_growth *g, const struct gn_folder_root *earlier,
                          const struct gn_folder_root *current)
{
    struct gn_folder_grown *oldest = g->entries;
    for (struct gn_folder_grown *e = g->entries; e < g->entries + GN_FOLDER_GROWTH_MAX; e++) {
        if (memcmp(&e->current, earlier, sizeof *earlier) == 0)
            e->current = *current;
        oldest = e->used_at < oldest->used_at ? e : oldest;
    }
    *oldest = (struct gn_folder_grown){.earlier = *earlier, .current = *current, .used_at = ++g->uses};
}

const struct gn_folder_root *gn_folder_growth_find(struct gn_folder_growth *g, const struct gn_folder_root *earlier)
{
    for (struct gn_folder_grown *e = g->entries; e < g->entries + GN_FOLDER_GROWTH_MAX && e->used_at > 0; e++) {
        if (memcmp(&e->earlier, earlier, sizeof *earlier) == 0) {
            e->used_at = ++g->uses;
            return &e->current;
        }
    }
    return NULL;
}
