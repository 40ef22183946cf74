/* node/files/os_walk.h - what is in a folder that is to be shared.
 *
 * Life: gn_os_walk fills it; gn_os_walk_free. Threads: one, of the pool. Purity: reads folders.
 *
 * Symbolic links and everything that is neither a file nor a folder are left out, and so are half-fetched files of
 * ours, the folder with the node's keys, folders that we may not read, and names that are too long for a manifest. It
 * is counted, and the first ones are named. What goes away while we look was not there. A name may have any bytes
 * (overlay/files/manifest_path.h).
 */
#ifndef GN_NODE_FILES_OS_WALK_H
#define GN_NODE_FILES_OS_WALK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "storage/blob/blob_entry.h"

#define GN_WALK_SKIPS_LISTED 16U
#define GN_WALK_MESSAGE_MAX 224U

struct gn_walk_file {
    char *path;  /* relative to the folder; "" for a single file */
    char *coded; /* as a manifest has it; NULL: the same */
    bool folder; /* an empty one */
    uint64_t size;
};

struct gn_walk {
    const struct gn_alloc *alloc;
    const char *never; /* a folder without links in its path that must not be shared, or NULL: the node's own */
    bool folder;       /* it is one */
    char root[GN_BLOB_PATH_MAX + 1U]; /* absolute, without links */
    struct gn_walk_file *files;       /* in the order of a manifest */
    size_t len, cap;
    uint64_t total;                                           /* bytes */
    size_t skipped;                                           /* left out */
    char left_out[GN_WALK_SKIPS_LISTED][GN_WALK_MESSAGE_MAX]; /* the first of them, and why: for people */
    char detail[256];                                         /* after an error: for people */
};

/* Fills w (zeroed but for alloc and never). `stop` may become true at any time: CANCELLED. NOT_FOUND, PERMISSION (also
 * for `never`), INVALID (neither a file nor a folder), LIMIT (too many files, too long a path), NO_MEMORY,
 * DESCRIPTORS, IO. */
GN_MUST_CHECK enum gn_err gn_os_walk(struct gn_walk *w, const char *path, const atomic_bool *stop);
/* Notes that `path` is left out, because of `why`. */
void gn_os_walk_skip(struct gn_walk *w, const char *path, const char *why);
void gn_os_walk_free(struct gn_walk *w);

#endif
