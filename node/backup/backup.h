/* node/backup/backup.h - saves a node's data folder in one encrypted file, and restores it.
 *
 * node/system/layout.c lists the files that a backup includes. Saving and restoring block, and the key
 * derivation needs about one second and 64 MiB. Only one thread may work on a data folder at a time.
 */
#ifndef GN_NODE_BACKUP_BACKUP_H
#define GN_NODE_BACKUP_BACKUP_H

#include "base/err.h"
#include "base/slice.h"
#include "node/backup/entries.h"
#include "node/backup/notice.h"

#define GN_BACKUP_WHY_MAX 640U

/* Removes the copies of the databases that an interrupted backup of 0.8.0 or earlier has left in the data folder. */
void gn_backup_remove_copies(const char *folder);

struct gn_backup_job {
    const char *folder; /* The data folder. */
    const char *file;   /* The backup's path, or its name in messages if `has_fd` is true. */
    bool has_fd;
    int fd; /* The open backup, which may be a pipe. The caller closes this descriptor. */
    struct gn_slice passphrase;
    const struct gn_backup_notices *notices; /* Receives everything that was left out. May be NULL. */
    bool new_identity;                       /* A restore creates an identity instead of using the saved one. */
    /* The other fields apply only to saving. */
    bool is_running; /* If this is false, the caller must hold the lock of the data folder. */
    bool no_content; /* The uploads and downloads in the data folder are left out. */
};

/* Writes a backup. A new file has mode 0600, and gets its name only when it is complete. `why` describes an error. */
GN_MUST_CHECK enum gn_err gn_backup_save(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job);
/* Restores a backup into the data folder, which is created if necessary. Returns GN_E_EXISTS if the folder already
 * contains a node's identity or databases. A failed restore can be retried in the same folder. */
GN_MUST_CHECK enum gn_err gn_backup_restore(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job);

typedef enum gn_err (*gn_backup_part_fn)(void *data, const struct gn_entries_reader *reader,
                                         const struct gn_entries_part *part);
/* Passes the parts of all files in a backup to `fn`. They are complete only if the result is GN_OK. `why` describes an
 * error of the backup, and is empty after an error of `fn`. */
GN_MUST_CHECK enum gn_err gn_backup_read(char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job,
                                         gn_backup_part_fn fn, void *data);

#endif
