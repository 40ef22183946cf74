/* node/files/fetch/folder_job.h - the steps of a transfer that concern a whole folder.
 *
 * A job reads the fetched manifest, checks the target directory, and hands out the selected entries. After the owner
 * has fetched these entries, the job syncs them to disk and completes the directory. Worker threads do the reading and
 * the syncing, and write only to the job. All functions and callbacks run on the event loop's thread.
 */
#ifndef GN_NODE_FILES_FETCH_FOLDER_JOB_H
#define GN_NODE_FILES_FETCH_FOLDER_JOB_H

#include "node/files/env.h"
#include "node/files/fetch/plan.h"
#include "node/files/selection.h"
#include "overlay/files/fetch.h"
#include "overlay/files/link.h"
#include "storage/blob/blob_state.h"

/* Files of a folder up to this size have no state file, so they are fetched again after a crash or a failed sync. */
#define GN_FILES_QUICK_MAX GN_FETCH_RANGE_BYTES

struct gn_files_folder_job;

/* The result of gn_files_folder_job_read. */
struct gn_files_folder_read {
    enum gn_err manifest_err; /* The manifest or the bitmap could not be read, or the patterns were rejected. */
    enum gn_err target_err;   /* The target directory cannot be updated. */
    const char *detail;       /* Explains either error. May be NULL. */
    bool has_bitmap;          /* The link's bitmap of private files is valid for the folder. */
    bool may_differ;          /* Existing files were not compared, so the download may still be refused. */
};

/* The result of gn_files_folder_job_sync. */
struct gn_files_folder_synced {
    enum gn_err err;
    const char *detail; /* Explains the error. May be NULL. */
    bool has_lost_data; /* A sync has failed, so files that were read correctly may not be on the disk. */
    bool repeats;       /* The job hands out all selected entries again, and must then be synced again. */
};

/* The job borrows all pointers. Worker threads read the link's root, bitmap and private files. */
struct gn_files_folder_job_config {
    const struct gn_files_env *env;
    const struct gn_file_link *link;
    const char *only;            /* The patterns that select a part of the folder, or NULL. */
    bool list;                   /* No entry is selected. */
    bool prunes;                 /* Unlisted entries at the target are deleted. */
    bool lacks_kind, shows_file; /* These fields and `started_ino` are described in struct gn_update. */
    uint64_t started_ino;
    bool trusts_files; /* The owner decides whether an existing file is a conflict. */
    void (*read)(void *owner, const struct gn_files_folder_read *result);
    void (*synced)(void *owner, const struct gn_files_folder_synced *result);
    void *owner;
};

/* An entry that the job has handed out. It borrows the job's manifest. */
struct gn_files_folder_entry {
    struct gn_manifest_entry listed;
    uint32_t index;
    size_t end; /* The offset in the manifest at which the entry ends. */
};

/* ---- life cycle, in the order of the calls ---- */

/* Creates an idle job, whose manifest and selection are empty. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_files_folder_job_new(struct gn_files_folder_job **out,
                                                  const struct gn_files_folder_job_config *config);
/* Sets whether later steps may replace different files at the target. The job must not be busy. */
void gn_files_folder_job_set_overwrite(struct gn_files_folder_job *job, bool overwrite);
/* Reads the manifest and the bitmap from the data folder, checks the directory `root`, and then calls `read`. Borrows
 * `root`. If `root` is NULL, the job neither checks nor completes a directory. */
void gn_files_folder_job_read(struct gn_files_folder_job *job, const char *root, struct gn_files_anchor anchor);
/* Starts to watch for lost writes. Call this function after a successful read, and before the first entry. */
void gn_files_folder_job_begin_files(struct gn_files_folder_job *job);
/* Syncs the small files, completes the directory, and then calls `synced`. All entries must have ended. */
void gn_files_folder_job_sync(struct gn_files_folder_job *job);
/* Makes a running step end early. Its callback is still called, and a sync reports GN_E_CANCELLED. */
void gn_files_folder_job_cancel(struct gn_files_folder_job *job);
/* Frees the manifest, which can take 64 MiB, and stops watching for lost writes. A busy job ignores the call, so the
 * owner must repeat the call in its callback. */
void gn_files_folder_job_release(struct gn_files_folder_job *job);
/* Frees a job that is not busy. NULL is ignored. */
void gn_files_folder_job_free(struct gn_files_folder_job *job);

/* ---- entries ---- */

/* Hands out the next selected entry. Returns false if none is left. */
bool gn_files_folder_job_next(struct gn_files_folder_job *job, struct gn_files_folder_entry *out);
/* Hands out an entry ahead of its turn. Returns false if the entry is not selected or was already handed out. */
bool gn_files_folder_job_take(struct gn_files_folder_job *job, struct gn_files_folder_entry *out,
                              const struct gn_files_position *position);
/* Sets the id, root, length and flags for the download of a file or a folder. */
void gn_files_folder_job_describe(const struct gn_files_folder_job *job, struct gn_blob_state *what,
                                  const struct gn_files_folder_entry *entry);
/* Sets the download's path under `root`, and whether an existing file must be written again. Returns GN_E_LIMIT if the
 * path is too long. */
GN_MUST_CHECK enum gn_err gn_files_folder_job_locate(const struct gn_files_folder_job *job, struct gn_blob_state *what,
                                                     const struct gn_files_folder_entry *entry, const char *root);
/* Reports a conflict at the target. Returns true if a second attempt will follow, so that the transfer can continue. */
bool gn_files_folder_job_defer_conflict(struct gn_files_folder_job *job);

/* ---- state ---- */

/* Returns true while a worker thread is reading or syncing. */
bool gn_files_folder_job_is_busy(const struct gn_files_folder_job *job);
/* Returns the manifest, which must not be accessed while the job is reading. */
const struct gn_manifest *gn_files_folder_job_manifest(const struct gn_files_folder_job *job);
/* Returns the selected entries, which must not be accessed while the job is reading. */
const struct gn_files_selection *gn_files_folder_job_selection(const struct gn_files_folder_job *job);
/* Returns the deletions and differences that the sync has reported, or an empty string. The job must not be busy. */
const char *gn_files_folder_job_summary(const struct gn_files_folder_job *job);
/* After a successful sync, returns GN_E_UNSUPPORTED if the disk cannot store the symbolic links or the patterns omit
 * the destination of one, or GN_E_PERMISSION if this user may not delete some entries. The summary names those entries.
 * The job must not be busy. */
enum gn_err gn_files_folder_job_shortfall(const struct gn_files_folder_job *job);
/* Returns true if an entry was downloaded to a temporary path because of an obstacle. The job must not be busy. */
bool gn_files_folder_job_has_staged(const struct gn_files_folder_job *job);

#endif
