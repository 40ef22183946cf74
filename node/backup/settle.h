/* node/backup/settle.h - adapts restored state to its new place, and names the state that this machine lacks. */
#ifndef GN_NODE_BACKUP_SETTLE_H
#define GN_NODE_BACKUP_SETTLE_H

#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "node/backup/notice.h"

/* The name under which a backup has the configured network key, wherever that file was. */
#define GN_BACKUP_NETWORK_KEY "restored-network.key"

/* Points the index of files at the locked, absolute `data_folder`, pauses the synced folders, points the settings at
 * the saved network key if its file is missing, and checks every path outside the data folder that the node depends on.
 * A database that cannot be read is only reported, because the rest of the backup is still useful. `original` is the
 * backup's node id if the node gets a new identity, or else NULL. Returns the other errors of the databases. */
GN_MUST_CHECK enum gn_err gn_backup_settle(const char *data_folder, const struct gn_id *original,
                                           const struct gn_backup_notices *notices);

struct gn_store;
/* Reads the lowest version for a write of the node's mutable records, or 0 if the node was never restored. That
 * version is the time of the restore in microseconds, and exceeds the versions that the node has published since its
 * backup. Returns GN_E_VERSION for an unknown format, or an error of the store, and then sets `*out` to 0. */
GN_MUST_CHECK enum gn_err gn_backup_lowest_version(struct gn_store *store, uint64_t *out);
/* Raises that version in a restored store. gn_backup_settle includes this step. Returns the same errors. */
GN_MUST_CHECK enum gn_err gn_backup_raise_lowest_version(struct gn_store *store);

#endif
