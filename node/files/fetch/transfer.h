/* node/files/fetch/transfer.h - the download of one link, from several providers.
 *
 * A transfer first requests the content's length and root, which the content id proves. For a folder, it then fetches
 * the manifest into the data folder. Finally it fetches the file, or the folder's files in batches. A partial transfer
 * fetches only the manifest, or only the files that its patterns select. It never lists or announces the folder. The
 * scheduler (overlay/files/fetch.h) chooses the requests. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_FETCH_TRANSFER_H
#define GN_NODE_FILES_FETCH_TRANSFER_H

#include "node/files/catalog/unshare.h"
#include "node/files/fetch/channel.h"
#include "node/files/fetch/demand.h"
#include "node/files/fetch/resume.h"

struct gn_files_transfer;

/* The state that all transfers share. The callbacks receive the `owner` that was passed to gn_files_transfer_new. */
struct gn_files_transfer_shared {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    const struct gn_files_unsharer *unsharer;
    struct gn_files_parts *parts;
    struct gn_files_channels *channels;
    struct gn_rng rng;
    struct gn_crypto crypto; /* Decodes provider records, whose signatures the overlay has verified already. */
    gn_time_us stuck_after;  /* If a transfer receives no data for this long, its status explains why it has stalled. */
    uint64_t fetched_bytes;  /* Bytes that all transfers have verified and written. */
    bool closing;
    bool pump_deferred; /* At least one transfer needs a call of gn_files_transfer_settle. */
    /* Called when the transfer has ended, or when the result of gn_files_transfer_save has changed. */
    void (*changed)(void *owner);
    /* Called when the transfer knows which paths it will write, and again before it reports its success. The callback
     * may end any transfer with gn_files_transfer_yield. */
    void (*planned)(void *owner, bool is_complete);
    /* Returns true if another running transfer fetches the same content. With `whole`, partial transfers are ignored.
     */
    bool (*has_sibling)(void *owner, bool whole);
    /* Returns the total size of the running transfers that were admitted to the data folder. */
    uint64_t (*reserved_bytes)(void *owner);
};

enum gn_files_transfer_origin {
    GN_FILES_TRANSFER_FETCH,
    GN_FILES_TRANSFER_REPAIR,  /* The transfer replaces damaged files, but no file that the user has modified. */
    GN_FILES_TRANSFER_RESUMED, /* The transfer was running when the node last stopped. */
};

/* Creates a transfer and copies `params`. Returns GN_E_INVALID for a bad link or path, and GN_E_LIMIT for an
 * overlong link. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_files_transfer_new(struct gn_files_transfer **out, struct gn_files_transfer_shared *shared,
                                                const struct gn_files_saved *params,
                                                enum gn_files_transfer_origin origin, void *owner);
void gn_files_transfer_start(struct gn_files_transfer *t);
/* Returns true if `other` is running with the same content, selection and target. */
bool gn_files_transfer_is_equal(const struct gn_files_transfer *t, const struct gn_files_transfer *other);
/* Adds the providers of `t` to the equal transfer `other`, so that `t` need not be started. Returns false instead if
 * `other` has other options, is stuck or has lost its folder. */
bool gn_files_transfer_join(const struct gn_files_transfer *t, struct gn_files_transfer *other);
/* Returns true if the attached transfer `t` must check its target before it takes over the equal transfer `old`. */
bool gn_files_transfer_needs_check(const struct gn_files_transfer *t, const struct gn_files_transfer *old);
/* Ends the equal transfer `old`. `t` has written no file, and continues with its id, providers and verified bytes. */
void gn_files_transfer_take_over(struct gn_files_transfer *t, struct gn_files_transfer *old);
/* Cancels `t` if it would undo the work of `newer`, and the existing files permit that work. If the entries of `t` are
 * still unknown when `newer` is complete, `t` may no longer overwrite files. */
void gn_files_transfer_yield(struct gn_files_transfer *t, const struct gn_files_transfer *newer, bool is_complete);
/* Handles the timeouts of a running transfer, and limits its requests in flight to `window` bytes. */
void gn_files_transfer_tick(struct gn_files_transfer *t, uint64_t window, gn_time_us now);
/* Runs the scheduler if that was deferred until the end of a batch of small files. */
void gn_files_transfer_settle(struct gn_files_transfer *t);
/* Gives priority to the data that a reader needs, and updates the results in `demand`. */
void gn_files_transfer_prefer(struct gn_files_transfer *t, struct gn_files_demand *demand);
/* Ends the transfer, and deletes its incomplete files. */
void gn_files_transfer_cancel(struct gn_files_transfer *t);
/* Ends the transfer with GN_E_CANCELLED, and keeps its incomplete files for a later fetch of the same link. */
void gn_files_transfer_suspend(struct gn_files_transfer *t);
/* Ends the transfer with GN_E_CLOSED, and keeps its incomplete files for the next start. */
void gn_files_transfer_close(struct gn_files_transfer *t);
/* Frees the tables of a transfer that has ended. Returns true if the transfer itself may be freed. */
bool gn_files_transfer_trim(struct gn_files_transfer *t);
void gn_files_transfer_free(struct gn_files_transfer *t);

/* Continues a transfer that awaits space in the data folder, if there is enough space now. */
void gn_files_transfer_admit(struct gn_files_transfer *t);
/* Ends the transfer with GN_E_QUOTA. */
void gn_files_transfer_refuse(struct gn_files_transfer *t);
bool gn_files_transfer_awaits_space(const struct gn_files_transfer *t);
/* Returns true if the transfer is writing its files to the data folder. */
bool gn_files_transfer_is_admitted(const struct gn_files_transfer *t);

bool gn_files_transfer_is_running(const struct gn_files_transfer *t);
/* Returns true if `other` is a different, running transfer of the same content. */
bool gn_files_transfer_is_sibling(const struct gn_files_transfer *t, const struct gn_files_transfer *other);
/* Returns true if the transfer is running, and its link has the id `root`. */
bool gn_files_transfer_fetches(const struct gn_files_transfer *t, const struct gn_id *root);
bool gn_files_transfer_is_partial(const struct gn_files_transfer *t);
uint64_t gn_files_transfer_size(const struct gn_files_transfer *t);
/* Fills `out` with the parameters for resuming the transfer. The strings are borrowed from the transfer. */
void gn_files_transfer_save(const struct gn_files_transfer *t, struct gn_files_saved *out);
void gn_files_transfer_describe(const struct gn_files_transfer *t, struct gn_api_transfer *out);
/* Fills `out` and returns true if the transfer is running and the catalog does not list its content. */
bool gn_files_transfer_describe_file(const struct gn_files_transfer *t, struct gn_api_file *out);

#endif
