/* node/backup/backup.h - saves a node's identity, settings, records and spaces in one encrypted file, and restores
 * them.
 *
 * A backup does not include shared or fetched files, or the API token. Saving and restoring block, and the key
 * derivation needs about one second and 64 MiB. Only one thread may work on a data folder at a time.
 */
#ifndef GN_NODE_BACKUP_BACKUP_H
#define GN_NODE_BACKUP_BACKUP_H

#include "base/err.h"
#include "base/slice.h"

#define GN_BACKUP_WHY_MAX 640U
/* The subfolder of the data folder that receives the database copies of a running node. */
#define GN_BACKUP_COPIES "backup"

/* Copies the databases in the data folder `folder` to its subfolder GN_BACKUP_COPIES. The databases must not be
 * written during the copy, so the node calls this on its event loop. On failure, the partial copies are removed. */
GN_MUST_CHECK enum gn_err gn_backup_copy_databases(const char *folder);
void gn_backup_remove_copies(const char *folder);

/* Writes a backup of the data folder `folder` to the new file `file`, with mode 0600. The databases are read from
 * the folder `databases`, to which no process may be writing. On failure, the new file is removed and `why`
 * describes the error. On success, `why` is empty or warns about an omitted file. */
GN_MUST_CHECK enum gn_err gn_backup_save(char why[GN_BACKUP_WHY_MAX], const char *file, const char *folder,
                                         const char *databases, struct gn_slice passphrase);
/* Restores the backup `file` into `folder`, which is created if necessary. Returns GN_E_EXISTS if the folder already
 * contains a node's identity or databases. A failed restore can be retried in the same folder. */
GN_MUST_CHECK enum gn_err gn_backup_restore(char why[GN_BACKUP_WHY_MAX], const char *folder, const char *file,
                                            struct gn_slice passphrase);

#endif
