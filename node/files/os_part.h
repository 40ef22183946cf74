/* node/files/os_part.h - the slow parts of fetching a file: begin or go on, copy what is here already, put it in place.
 *
 * Life: plain calls on a struct of the caller, which closes `part`. Threads: any, one at a time per struct. Purity:
 * touches the disk.
 */
#ifndef GN_NODE_FILES_OS_PART_H
#define GN_NODE_FILES_OS_PART_H

#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_blob_part.h"

struct gn_os_part {
    struct gn_blob_dir *dir;
    struct gn_blob_state what; /* id, root, length, flags, target */
    bool folder;               /* only a folder is to be made at the target */
    bool overwrite;
    bool repair;        /* with overwrite: replace only a file not modified since known_at, and keep its bytes */
    gn_wall_s known_at; /* since when the index knows this content; 0: it does not */
    bool quick;         /* a small file of a folder: the owner syncs them all at once, at the end */
    bool resumed;       /* it was cut off: an empty file at the target is what a power cut left */
    bool single;        /* the content is fetched as a single file, but may turn out to be a manifest */
    bool maybe_file;    /* the content is fetched as a manifest, but may turn out to be a single file */
    bool other_kind;    /* the content is of the other kind, and was not moved to the target */
    bool copied;        /* it was here already and was copied: the index knows it */
    bool have_entry;    /* of the finished file: it goes to the index */
    struct gn_blob_folder_held *held; /* of this call, and of others before and after it; NULL: none */
    struct gn_blob_entry entry;       /* what is here already; then the finished file's */
    struct gn_blob_part *part;
};

/* Sets g->part, or, when the finished file is at its target already or could be copied there, leaves it NULL.
 * g->copied: g->entry is what is here already. Sets g->have_entry when the target was found to be the file and is not
 * known yet. EXISTS: another file is at the target. Errors of storage/blob/os_blob_part.h. */
GN_MUST_CHECK enum gn_err gn_os_part_open(struct gn_os_part *g);
/* Puts the complete part at its target and fills g->entry. UNSUPPORTED: g->other_kind. Errors as gn_blob_part_finish.
 */
GN_MUST_CHECK enum gn_err gn_os_part_finish(struct gn_os_part *g);
/* Makes a folder and those above it. EXISTS: something else is there. */
GN_MUST_CHECK enum gn_err gn_os_part_mkdirs(const char *path);
bool gn_os_part_is_folder(const char *path);
/* Returns true if no earlier download of the content is on disk, and nothing exists at `target`, which may be NULL. */
bool gn_os_part_is_new(struct gn_blob_dir *dir, const struct gn_id *id, const char *target);

#endif
