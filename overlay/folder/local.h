/* overlay/folder/local.h - the modules through which the scanner and the applier reach the disk and the database. */
#ifndef GN_OVERLAY_FOLDER_LOCAL_H
#define GN_OVERLAY_FOLDER_LOCAL_H

#include "overlay/folder/publish/author.h"
#include "overlay/folder/scan/dirty.h"
#include "overlay/folder/scan/rules.h"

/* The engine owns all of these objects. */
struct gn_folder_local {
    struct gn_folder_store *store;
    struct gn_folder_index *index;
    struct gn_folder_tree *tree;
    struct gn_folder_dirty *dirty;
    struct gn_folder_rules *rules;
    struct gn_folder_author *author;
    const struct gn_folder_output *output;
};

#endif
