/* node/folders/content.h - the description of a synced folder that serve.h and pull.h share.
 *
 * Content is identified by its length and its Merkle root (storage/blob/merkle.h). All paths are relative to the
 * folder's root, and are opened on worker threads without leaving the root.
 */
#ifndef GN_NODE_FOLDERS_CONTENT_H
#define GN_NODE_FOLDERS_CONTENT_H

#include <stdint.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/id.h"
#include "base/log.h"
#include "base/time.h"
#include "storage/blob/merkle.h"

#define GN_FOLDER_COPY_PATH_MAX 4095U
#define GN_FOLDER_COPIES_MAX 4U /* Maximum number of local copies of one content that are tried. */

struct gn_budget;
struct gn_group_cache;
struct gn_links;
struct gn_workers;

/* The node's resources. The struct is copied, and the resources are borrowed. */
struct gn_folder_transfer_env {
    uv_loop_t *loop;
    struct gn_workers *workers;
    struct gn_links *links;
    struct gn_budget *budget; /* The bandwidth limits of the connections, or NULL. */
    struct gn_group_cache *group_cache;
    struct gn_id self;
    const struct gn_alloc *alloc; /* The allocator, which must be thread-safe. */
    const struct gn_log *log;
    bool no_compression;     /* File contents are neither sent nor requested in compressed form. */
    gn_time_us silent_after; /* Time after which a member counts as silent, or 0 for the default. */
};

/* The local files of one folder. The struct and `path` are copied. The callbacks run on the event loop, and must not
 * call functions of serve.h or pull.h. */
struct gn_folder_copies {
    const char *path;            /* Absolute path of the folder's root. */
    struct gn_blob_guard *guard; /* The node's secret files, which are never served. May be NULL. */
    uint8_t seal_key[32];
    void *data;
    /* Writes the path of the local file number `nth` (counted from 0) that is believed to have this content. Returns
     * false if there are no more such files. With `only_current`, the trash and files that have since grown do not
     * count. */
    bool (*locate)(void *data, char path[GN_FOLDER_COPY_PATH_MAX + 1U], const struct gn_merkle_hash *root,
                   bool only_current, unsigned nth);
    /* Reports that a file from `locate` is missing, unreadable or has other content. The owner should hash the file
     * again, whatever its fingerprint is. */
    void (*changed)(void *data, const char *path);
    /* Returns true if the peer must not be served although it has the key. */
    bool (*refuses)(void *data, const struct gn_id *peer);
};

#endif
