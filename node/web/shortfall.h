/* node/web/shortfall.h - the accepted files that have not arrived, and the folders that are still incomplete. */
#ifndef GN_NODE_WEB_SHORTFALL_H
#define GN_NODE_WEB_SHORTFALL_H

#include "base/list.h"
#include "node/web/names.h"

struct gn_web_incomplete_folder {
    struct gn_list_node node;
    char name[GN_WEB_NAME_MAX]; /* The temporary name in the destination. */
};

struct gn_web_missing_file {
    char *path;
    size_t count; /* One list may hold a path several times. */
};

/* Other modules may read the fields. */
struct gn_web_shortfall {
    struct gn_map files; /* Holds a struct gn_web_missing_file for each visitor and path. */
    size_t files_len;    /* The sum of the counts. */
    struct gn_list folders;
};

/* At most `paths_max` different paths can be missing. */
void gn_web_shortfall_init(struct gn_web_shortfall *s, uint32_t paths_max);
void gn_web_shortfall_fini(struct gn_web_shortfall *s);
/* Returns GN_E_FULL or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_web_shortfall_add_file(struct gn_web_shortfall *s, const char *visitor, const char *path);
/* Removes one missing file, if there is one. The size is irrelevant, because the visitor may have changed the file. */
void gn_web_shortfall_remove_file(struct gn_web_shortfall *s, const char *visitor, const char *path);
/* Adds a folder, whose name the caller sets. Returns NULL if memory runs out. */
struct gn_web_incomplete_folder *gn_web_shortfall_add_folder(struct gn_web_shortfall *s);
void gn_web_shortfall_remove_folder(struct gn_web_incomplete_folder *folder);

#endif
