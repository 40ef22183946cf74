/* node/backup/settle.h - adapts restored state to its new place, and names the state that this machine lacks. */
#ifndef GN_NODE_BACKUP_SETTLE_H
#define GN_NODE_BACKUP_SETTLE_H

#include "base/err.h"
#include "node/backup/notice.h"

/* Points the index of files at the locked, absolute `data_folder`, pauses the synced folders, and checks every path
 * outside the data folder that the node depends on. A database that cannot be read is only reported, because the rest
 * of the backup is still useful. Returns the other errors of the databases. */
GN_MUST_CHECK enum gn_err gn_backup_settle(const char *data_folder, const struct gn_backup_notices *notices);

#endif
