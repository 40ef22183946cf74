/* overlay/folder/apply/databases.h - prevents the combination of a log with a database to which it does not belong.
 *
 * The new database is downloaded first. The old log then leaves, then the database changes, and then the new log
 * arrives. A path that waits for its turn is queued again when the row of its relative is saved.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_DATABASES_H
#define GN_OVERLAY_FOLDER_APPLY_DATABASES_H

#include "overlay/folder/apply/intent.h"

/* Returns true if the plan may be carried out now. May turn the replacement of a log into a removal. A log that would
 * lose its name or its database, although no user has replaced it, becomes a conflict copy together with the database.
 */
bool gn_folder_databases_admit(struct gn_folder_intents *in, const struct gn_folder_row *row,
                               struct gn_folder_plan *plan);

#endif
