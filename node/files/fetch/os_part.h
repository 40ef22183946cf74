/* node/files/fetch/os_part.h - the blocking steps of a download: starting or resuming it, copying a local file, and
 * moving the result to its target.
 *
 * The functions may run on any thread, but only one thread at a time may use a struct. The caller must close `part`.
 */
#ifndef GN_NODE_FILES_FETCH_OS_PART_H
#define GN_NODE_FILES_FETCH_OS_PART_H

#include <stdatomic.h>

#include "node/files/fetch/os_patch.h"
#include "node/files/fetch/os_verified.h"
#include "node/files/fetch/plan.h"
#include "node/files/fetch/reuse.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_blob_part.h"

enum gn_os_part_kind {
    GN_PART_FILE,   /* A large file within a folder, or a manifest that is known to be one. */
    GN_PART_QUICK,  /* A small file within a folder. The caller syncs all such files to disk together at the end. */
    GN_PART_SINGLE, /* A single file, which may turn out to be a folder's manifest. */
    GN_PART_MAYBE_MANIFEST, /* A folder's manifest, which may turn out to be a single file. */
    GN_PART_FOLDER,         /* Nothing is downloaded, and only an empty folder is created at the target. */
};

struct gn_os_part {
    struct gn_blob_dir *dir;
    struct gn_blob_state what; /* The content's id, Merkle root, length, flags and target path. */
    enum gn_os_part_kind kind;
    /* A repair uses GN_PLACE_KEEP_COPY, because it cannot distinguish damage from an edit that preserved the file's
     * size and time. It replaces only a file that has not been modified since known_at. */
    enum gn_place_policy policy;
    bool is_pinned;           /* A repair also replaces a shorter file, whenever it was modified. */
    atomic_bool is_cancelled; /* Any thread may set this field to stop the verification of a resumed download. */
    atomic_bool skips_search; /* Any thread may set this field to stop gn_os_part_identify. */
    gn_wall_s known_at;       /* When the content was added to the index, or 0 if it is not indexed. */
    bool resumed; /* The transfer was interrupted, so an empty file at the target may be the result of a power cut. */
    bool other_kind; /* The content is not of the expected kind (file or manifest), and was not moved to the target. */
    bool guarded;    /* The download was refused to protect the files in the data folder. */
    enum gn_blob_zone zone; /* The zone of the target's folder. */
    bool copied;            /* The index has a local copy of the content, which `entry` describes. */
    bool have_entry;        /* `entry` describes the finished file, and must be put into the index. */
    bool may_search;        /* Another copy can be searched for if the indexed copy has changed. */
    bool is_stale;          /* The indexed copy has changed, and nothing was started. */
    bool needs_provider;    /* Every byte must be downloaded, although this node has the content. */
    struct gn_files_anchor anchor;
    struct gn_files_older replaced, named; /* The file at the target, and the file in the folder to reuse. */
    bool identifies_older;                 /* Those two files are hashed, because they may be restricted. */
    const struct gn_os_patch *patch;       /* The pieces that gn_os_part_open applies, or NULL. */
    enum gn_err patch_err;
    struct gn_verified *verified;
    uint64_t verified_target;        /* The download's target in that table, or 0 if the table is not used. */
    struct gn_verified_part earlier; /* The caller updates `was_probed` and `searched` before gn_os_part_save. */
    /* A cache of the most recently opened folder, which the jobs of one batch share. May be NULL. */
    struct gn_blob_folder_held *held;
    /* The index entry of the local copy at first, and later the entry of the finished file. */
    struct gn_blob_entry entry;
    struct gn_blob_part *part;
};

/* Starts or resumes the download, and sets g->part. Leaves g->part NULL if the file is already at its target or was
 * copied there. Sets g->have_entry if the file at the target must be indexed. Returns GN_E_EXISTS if a different
 * file is at the target, or an error of storage/blob/os_blob_part.h. Returns GN_E_REFUSED and sets g->guarded if the
 * target is one of the node's own files. */
GN_MUST_CHECK enum gn_err gn_os_part_open(struct gn_os_part *g);
/* Calls gn_files_reuse_leaves for both older versions. Threads may call this function concurrently. */
size_t gn_os_part_reuse(const struct gn_os_part *g, uint64_t first, const struct gn_merkle_hash *hashes,
                        const uint8_t *sums);
/* Sets older->id unless the id is known. Returns false if the examined file cannot be hashed. */
bool gn_os_part_identify(struct gn_os_part *g, struct gn_files_older *older);
/* Saves the progress of an unfinished download, which must then be closed. */
void gn_os_part_save(struct gn_os_part *g);
/* Moves the completely downloaded file to its target, and fills g->entry. Returns GN_E_UNSUPPORTED and sets
 * g->other_kind if a supposed file is a manifest, or the reverse. Other errors are those of gn_blob_part_finish. */
GN_MUST_CHECK enum gn_err gn_os_part_finish(struct gn_os_part *g);
/* Creates a folder and its parents. Returns GN_E_EXISTS if something other than a folder is in the way, and
 * GN_E_REFUSED if the path is reserved for the node. */
GN_MUST_CHECK enum gn_err gn_os_part_mkdirs(const struct gn_blob_dir *dir, const char *path);
bool gn_os_part_is_folder(const char *path);
/* Returns true if `path` leads to $HOME, or to the home folder of its owner. */
bool gn_os_part_is_home(const char *path);
/* Returns true if `path` is a device, a FIFO or a socket, or a link to one. */
bool gn_os_part_is_special(const char *path);
/* Returns true if nothing exists at `path`, or if `overwrite` lets a file replace the existing entry. */
bool gn_os_part_may_write(const char *path, bool overwrite);
/* Returns true if no earlier download of the content is on disk, and nothing exists at `target`, which may be NULL. */
bool gn_os_part_is_new(struct gn_blob_dir *dir, const struct gn_id *id, const char *target);

#endif
