/* overlay/folder/index/audit.h - recounts the stored counters of a folder, for builds with slow checks. */
#ifndef GN_OVERLAY_FOLDER_INDEX_AUDIT_H
#define GN_OVERLAY_FOLDER_INDEX_AUDIT_H

#include "overlay/folder/index/index.h"

/* Returns false if a counter differs from the tables, or if a base has no parent. Returns true without reading anything
 * if the folder has more than a thousand rows or files in the trash. */
bool gn_folder_audit(struct gn_folder_index *x);

#endif
