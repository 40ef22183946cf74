/* node/files/catalog/opens.h - the cache of open files, which all readers share.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_CATALOG_OPENS_H
#define GN_NODE_FILES_CATALOG_OPENS_H

#include "node/files/env.h"

/* The owner embeds this struct, sets the fields up to `max`, and initializes `list`. */
struct gn_files_opens {
    const struct gn_files_env *env;
    /* Called when a file or its Merkle tree no longer matches its index entry. Returns the error to report to the
     * requests that wait for the file. */
    enum gn_err (*lost)(void *data, const struct gn_id *id, enum gn_err err);
    void *data;
    size_t max, len;
    struct gn_list list; /* The open files, with the least recently used file first. */
};

void gn_files_opens_fini(struct gn_files_opens *p); /* Closes all files. No file may be in use. */

struct gn_files_open;
struct gn_files_waiter {
    struct gn_list_node node;
    /* Called with an error, or with an open file that must be released with gn_files_open_put. */
    void (*ready)(struct gn_files_waiter *w, struct gn_files_open *o, enum gn_err err);
};

/* Returns true if the content's file is open or is being opened. If it is open, sets *out. If it is being opened,
 * notifies `w` later. */
bool gn_files_open_find(struct gn_files_opens *p, struct gn_files_open **out, struct gn_files_waiter *w,
                        const struct gn_id *id);
/* Starts to open the entry's file, and notifies `w` later. Returns GN_E_DESCRIPTORS or GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_files_open_new(struct gn_files_opens *p, struct gn_files_waiter *w,
                                            const struct gn_blob_entry *entry);
/* Returns the open blob. Any thread may use it until gn_files_open_put. */
struct gn_blob *gn_files_open_blob(const struct gn_files_open *o);
void gn_files_open_put(struct gn_files_open *o);
void gn_files_open_cancel(struct gn_files_waiter *w); /* Stops waiting for the file, so that `ready` is not called. */
/* Invalidates the cached file, so that later requests for the content open it again. */
void gn_files_open_forget(struct gn_files_opens *p, const struct gn_id *id);
/* Closes the files that were not read recently, because an open file keeps its disk space after deletion and
 * prevents unmounting. Returns true while any file is open. */
bool gn_files_open_tick(struct gn_files_opens *p);

#endif
