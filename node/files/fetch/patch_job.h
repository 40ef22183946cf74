/* node/files/fetch/patch_job.h - downloads the patch that the link of a transfer names.
 *
 * A job fetches the patch's index, finds the local bases, and then fetches only their pieces. It has its own scheduler
 * and its own streams, so a provider that lacks or withholds the patch stays usable for the transfer. A job that fails
 * only lets the files continue without their pieces. All functions and callbacks run on the event loop's thread.
 *
 * For a folder with a large manifest, a job has two rounds. The first provides the pieces of the manifest, and the
 * second those of the files that the manifest lists.
 */
#ifndef GN_NODE_FILES_FETCH_PATCH_JOB_H
#define GN_NODE_FILES_FETCH_PATCH_JOB_H

#include "node/files/fetch/bases.h"
#include "node/files/fetch/providers.h"

/* The flags in the state file of a partial patch. No other download has GN_BLOB_MEMBER there. */
#define GN_FILES_PATCH_FLAGS ((uint32_t)(GN_BLOB_OWN_FILE | GN_BLOB_MEMBER))

struct gn_files_patch_job;

/* The job borrows all pointers until it is freed, but reads the selection only until it is stopped. */
struct gn_files_patch_job_config {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    struct gn_files_parts *parts;
    struct gn_files_channels *channels;
    struct gn_rng *rng;
    const struct gn_crypto *crypto;
    struct gn_files_update update;
    uint64_t total; /* The total size of the files that the transfer writes. */
    /* Called once in each round, when gn_files_patch_job_base has its final results, unless the job was stopped before.
     */
    void (*planned)(void *owner);
    /* Reports bytes that have crossed the network, or that were verified and written. */
    void (*received)(void *owner, uint64_t wire_bytes, uint64_t written);
    void *owner;
};

/* Starts a job with the providers in `known`. Returns NULL if the link has no patch that the transfer could use, or if
 * memory has run out. No callback is called before this function returns. */
struct gn_files_patch_job *gn_files_patch_job_start(const struct gn_files_patch_job_config *config,
                                                    const struct gn_files_providers *known);

/* Returns true if the job has only had its round for the manifest, and can continue. */
bool gn_files_patch_job_awaits_files(const struct gn_files_patch_job *job);
/* Begins the second round of such a job. `planned` may be called before this function returns. */
void gn_files_patch_job_plan_files(struct gn_files_patch_job *job, const struct gn_files_update *update,
                                   const struct gn_files_providers *known);

/* The following functions accept NULL for `job`. */

/* Returns the base and the pieces for a file with the content `id`, or NULL. */
struct gn_files_base *gn_files_patch_job_base(const struct gn_files_patch_job *job, const struct gn_id *id);
/* Returns true while a worker thread reads the index or hashes the old files. */
bool gn_files_patch_job_is_working(const struct gn_files_patch_job *job);
/* Returns the number of providers to which the job is connected. */
uint32_t gn_files_patch_job_connected(const struct gn_files_patch_job *job);
/* Handles the timeouts, and limits the requests in flight to `window` bytes. */
void gn_files_patch_job_tick(struct gn_files_patch_job *job, uint64_t window, gn_time_us now);
/* Adds a complete patch to the catalog, if the catalog has its version and that version has no other patch. */
void gn_files_patch_job_keep(struct gn_files_patch_job *job);
/* Ends the job. With `discard`, an incomplete patch is deleted. Otherwise a later job resumes that patch. */
void gn_files_patch_job_stop(struct gn_files_patch_job *job, bool discard);
/* Returns true if a stopped job may be freed. */
bool gn_files_patch_job_is_idle(const struct gn_files_patch_job *job);
void gn_files_patch_job_free(struct gn_files_patch_job *job);

#endif
