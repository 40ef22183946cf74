/* overlay/folder/apply/apply.h - plans the queued paths, finds the content that they need, and stores the intents.
 *
 * Content is taken from the first source that has it: a staging file, a file that was just moved to the trash, a copy
 * of a local file, or another member.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_APPLY_H
#define GN_OVERLAY_FOLDER_APPLY_APPLY_H

#include "overlay/folder/apply/intent.h"

/* Plans one round of paths whose priority is `lowest` or higher. The caller then commits and runs the intents. Returns
 * false if the remaining paths cannot be planned now, because of their priority or because of the open requests. No
 * directory is moved as a whole while a scan is in progress. */
bool gn_folder_apply_plan(struct gn_folder_intents *intents, enum gn_folder_priority lowest, bool is_scanning);

#endif
