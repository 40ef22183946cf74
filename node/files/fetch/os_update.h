/* node/files/fetch/os_update.h - the steps of a folder's download that concern the whole target directory.
 *
 * Before the first file is written, the directory is checked for conflicts. An obstacle is at a listed path, but a
 * rename cannot replace it with the listed entry. Its replacement is staged in a hidden directory beside it. After the
 * last file, the obstacles are replaced, symbolic links are created, and unlisted entries are deleted. Both steps can
 * be repeated after an interruption, and both block.
 */
#ifndef GN_NODE_FILES_FETCH_OS_UPDATE_H
#define GN_NODE_FILES_FETCH_OS_UPDATE_H

#include <stdatomic.h>

#include "node/files/fetch/plan.h"
#include "node/files/selection.h"
#include "overlay/files/link.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob_guard.h"

/* The caller sets the fields before `message`, whose pointers are borrowed, and leaves the other fields zero. */
struct gn_update {
    const struct gn_alloc *alloc;
    const struct gn_file_link *link;
    const char *root; /* The absolute path of the fetched folder, without a final slash. */
    const struct gn_files_selection *selection;
    struct gn_blob_guard *guard;   /* The node's own files, or NULL. */
    const struct gn_blob_dir *dir; /* The node's blob folder, or NULL outside a node. */
    uint64_t started_ino;          /* The directory to which a resumed transfer has written, or 0. */
    struct gn_files_anchor anchor; /* The root is not created while this directory is missing. */
    bool overwrite;
    bool prunes;       /* Unlisted entries are deleted. This needs `overwrite`, and a selection of all entries. */
    bool lacks_kind;   /* The link lacks kind=folder, so not even `overwrite` writes a hidden entry of a home folder. */
    bool shows_file;   /* The link also has a name, so no hidden entry is written into any existing directory. */
    bool trusts_files; /* The caller decides whether an existing file is a conflict. */
    atomic_bool stop;  /* Any thread may set this field to end a step with GN_E_CANCELLED. */
    char message[320]; /* Explains an error. After a success, reports deletions and differences from
                                            the folder. */
    bool is_checked;   /* The hidden entries were accepted. A repeated check would find the download's own files. */
    bool had_files;    /* A listed file existed before the download. */
    bool may_differ;   /* Existing files were not compared, so the download may still be refused. */
    bool falls_short;  /* All files are in place, but an entry could not be deleted, or a link is missing or dangles. */
    char **obstacles;  /* The sorted relative paths whose replacements are staged. Each entry has at most one. */
    size_t obstacles_len, obstacles_cap;
    uint8_t *bitmap; /* The valid bitmap of the private files, or NULL. */
    size_t bitmap_len;
};

void gn_os_update_fini(struct gn_update *u);
/* Copies the link's bitmap, or ignores it if it is not valid for the folder. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_os_update_set_bitmap(struct gn_update *u, const struct gn_manifest *m,
                                                  struct gn_slice bitmap);
/* Returns GN_BLOB_PRIVATE, GN_BLOB_PROTECTED or 0 for the entry `index`, which ends at the offset `end` of the
 * manifest. */
uint32_t gn_os_update_access(const struct gn_update *u, uint32_t index, size_t end);
/* Returns the same flags for the link of a single file. */
uint32_t gn_os_update_single_access(const struct gn_file_link *link);
/* Writes the path under `root` to which the entry `relative` must be downloaded. Returns false if it is too long. */
bool gn_os_update_path(const struct gn_update *u, char out[GN_BLOB_PATH_MAX + 1U], const char *root,
                       const char *relative);

/* Returns GN_E_REFUSED if unlisted entries must not be deleted under the root. Needs no selection. */
GN_MUST_CHECK enum gn_err gn_os_update_check_root(struct gn_update *u);
/* Finds the obstacles. Returns GN_E_EXISTS or GN_E_REFUSED if the download would be refused, or a system error. Changes
 * nothing, except that a success with `shows_file` may create the root and a marker file in it. */
GN_MUST_CHECK enum gn_err gn_os_update_begin(struct gn_update *u);
/* Completes a directory whose files are all in place and durable. Returns the errors of gn_os_update_begin. After
 * finishing all other work, sets `falls_short` and returns GN_E_UNSUPPORTED if the disk cannot store symbolic links or
 * the selection omits the destination of one, or GN_E_PERMISSION if a deletion was denied. */
GN_MUST_CHECK enum gn_err gn_os_update_finish(struct gn_update *u);

typedef void (*gn_update_list_fn)(void *data, const char *path);
/* Changes nothing, and calls `list` with each absolute path that the update would delete. `message` then
 * names the sensitive entries that would stay. */
GN_MUST_CHECK enum gn_err gn_os_update_preview(struct gn_update *u, gn_update_list_fn list, void *data);

#endif
