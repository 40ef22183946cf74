/* node/folders/lineage.h - remembers which folder a takeover has replaced.
 *
 * The lineage is a note of the new folder's space, so that a backup includes it. The note has the format number 1 in
 * one byte, followed by the ids `previous` and `first`.
 */
#ifndef GN_NODE_FOLDERS_LINEAGE_H
#define GN_NODE_FOLDERS_LINEAGE_H

#include "node/spaces/spaces.h"
#include "rpc/api/folders.h"

/* Returns zeros if the folder has no readable lineage. */
struct gn_api_folder_lineage gn_folders_lineage_load(struct gn_spaces *spaces, const struct gn_id *folder);
GN_MUST_CHECK enum gn_err gn_folders_lineage_save(struct gn_spaces *spaces, const struct gn_id *folder,
                                                  const struct gn_api_folder_lineage *lineage);
/* Returns the id of the folder in which the history of `folder` started. */
struct gn_id gn_folders_lineage_first(struct gn_spaces *spaces, const struct gn_id *folder);
/* Returns true if `folder` continues a history and has had no revocation or rekey. Only the takeover can then have
 * left needed batches out of its space. */
bool gn_folders_lineage_explains_losses(struct gn_spaces *spaces, const struct gn_id *folder);
/* Returns true if a folder with this `lineage` replaces `folder`, directly or after further takeovers. */
bool gn_folders_lineage_replaces(struct gn_spaces *spaces, const struct gn_api_folder_lineage *lineage,
                                 const struct gn_id *folder);

#endif
