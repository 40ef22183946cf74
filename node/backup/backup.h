/* node/backup/backup.h - saves a node's data folder in one encrypted file, and restores it.
 *
 * node/system/layout.c lists the files that a backup includes. Saving and restoring block, and the key
 * derivation needs about one second and 64 MiB. Only one thread may work on a data folder at a time.
 */
#ifndef GN_NODE_BACKUP_BACKUP_H
#define GN_NODE_BACKUP_BACKUP_H

#include <stdbool.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/backup/notice.h"

#define GN_BACKUP_WHY_MAX 640U
/* The subfolder of the data folder that receives the database copies of a running node. */
#define GN_BACKUP_COPIES "backup"

/* Copies the databases in the data folder `folder` to its subfolder GN_BACKUP_COPIES. The databases must not be
 * written during the copy, so the node calls this on its event loop. On failure, the partial copies are removed. */
GN_MUST_CHECK enum gn_err gn_backup_copy_databases(const char *folder);
void gn_backup_remove_copies(const char *folder);

struct gn_backup_job {
    const char *folder; /* The data folder. */
    const char *file;   /* The backup. */
    struct gn_slice passphrase;
    const struct gn_backup_notices *notices; /* Receives everything that was left out. May be NULL. */
    bool new_identity;                       /* A restore creates an identity instead of using the saved one. */
    /* The other fields apply only to saving. */
    bool is_running; /* The databases are read from the copies in GN_BACKUP_COPIES. */
    /* The running node had no room for the copies. Its own databases are read, and must not change meanwhile. */
    bool lacks_copies;
    bool no_content; /* The uploads and downloads in the data folder are left out. */
};

/* Writes a backup to a new file with mode 0600. On failure, the file is removed and `why` describes the error. */
GN_MUST_CHECK enum gn_err gn_backup_save(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job);
/* Restores a backup into the data folder, which is created if necessary. Returns GN_E_EXISTS if the folder already
 * contains a node's identity or databases. A failed restore can be retried in the same folder. */
GN_MUST_CHECK enum gn_err gn_backup_restore(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job);

#endif
