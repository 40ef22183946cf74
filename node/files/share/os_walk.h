/* node/files/share/os_walk.h - lists the files of a folder that is to be shared.
 *
 * The walk skips special files, unfinished downloads, any node's data folder, secret files, unreadable
 * folders, and names that are too long for a manifest. Skipped entries are counted, and the first few are described. A
 * file that is deleted during the walk is ignored. A name may contain any bytes (overlay/files/manifest_path.h). The
 * walk can also omit sensitive entries (node/files/sensitive.h). It blocks, so it runs on a worker thread.
 */
#ifndef GN_NODE_FILES_SHARE_OS_WALK_H
#define GN_NODE_FILES_SHARE_OS_WALK_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "node/files/fetch/os_verified.h"
#include "node/files/share/exclude.h"
#include "overlay/files/manifest.h"
#include "rpc/api/files.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob_guard.h"

#define GN_WALK_SKIPS_LISTED 16U
#define GN_WALK_MESSAGE_MAX 224U
#define GN_WALK_WARNING_MAX 2400U

struct gn_walk_file {
    char *path;     /* The path relative to the folder, or an empty string for a single file. */
    char *coded;    /* The path in the manifest's encoding, or NULL if it equals `path`. */
    char *target;   /* The target of a symbolic link, or NULL for the other types. */
    bool folder;    /* The entry is an empty folder. */
    bool is_unsafe; /* The entry is a symbolic link that may lead out of the folder. */
    /* The flags from gn_os_walk_flags, without the permissions that a subdirectory above the file withholds. */
    uint32_t flags;
    uint64_t size;
    /* The status of a regular file. Its `target` is 0 unless every later modification changes the status. */
    struct gn_verified_key status;
};

struct gn_walk {
    const struct gn_alloc *alloc;
    enum gn_api_symlinks symlinks;
    const char *never;                /* The canonical path of the data folder, which must not be shared, or NULL. */
    struct gn_blob_guard *guard;      /* The node's secret files, which must not be shared, or NULL. */
    struct gn_files_exclude *exclude; /* The entries that the user omits, or NULL. They do not count as skipped. */
    bool checks_access;               /* An unreadable file is skipped now, because the caller cannot skip it later. */
    bool omits_sensitive;             /* The sensitive entries that `older` lacks are omitted. */
    const struct gn_manifest *older;  /* The version that the folder replaces, or NULL. */
    bool is_older_unknown; /* Such a version exists but is not available, so a sensitive entry fails the walk. */

    bool folder;                      /* The root is a folder instead of a single file. */
    bool is_synced;                   /* The root is inside a synced folder, or contains one. */
    char root[GN_BLOB_PATH_MAX + 1U]; /* The absolute path of the root, without symbolic links. */
    struct gn_walk_file *files;       /* The entries, sorted in manifest order. */
    size_t len, cap;
    uint64_t total;    /* Total size of the files in bytes. */
    size_t skipped;    /* Number of skipped entries, and of listed symbolic links that receivers will omit. */
    size_t unreadable; /* The part of `skipped` that is the user's data, so that the copy is incomplete. */
    size_t dangling;   /* The part of `unreadable` that is symbolic links to omitted sensitive entries. */
    size_t omitted;    /* Number of omitted sensitive entries, which `skipped` does not include. */
    /* A message with the path and the reason for each of the first skipped entries. */
    char left_out[GN_WALK_SKIPS_LISTED][GN_WALK_MESSAGE_MAX];
    bool is_important[GN_WALK_SKIPS_LISTED]; /* No later message replaces the message with this index. */
    char warning[GN_WALK_WARNING_MAX];       /* Names the omitted and the included sensitive entries, or is empty. */
    char detail[256];                        /* A message that explains why the walk failed. */
};

/* Lists the files under `path` in `w`, which must be zeroed except for the fields before `folder`. Returns GN_E_REFUSED
 * if `path` itself is excluded, or for `is_older_unknown`. Returns GN_E_CANCELLED once *stop is true, and
 * GN_E_PERMISSION for an unreadable path, a secret file or a path in `never`. Returns GN_E_INVALID for a special file
 * or a doubtful pattern, and GN_E_LIMIT for too many files or an overlong path. Other errors are GN_E_NOT_FOUND,
 * GN_E_NO_MEMORY, GN_E_DESCRIPTORS and GN_E_IO. */
GN_MUST_CHECK enum gn_err gn_os_walk(struct gn_walk *w, const char *path, const atomic_bool *stop);
/* Appends an entry. `coded` is the path in the manifest's encoding. Returns GN_E_LIMIT or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_os_walk_add(struct gn_walk *w, const char *path, const char *coded, bool folder,
                                         uint64_t size);
/* Writes the absolute path of the entry `index`. Returns GN_E_LIMIT if that path is too long. */
GN_MUST_CHECK enum gn_err gn_os_walk_path(const struct gn_walk *w, char out[GN_BLOB_PATH_MAX + 1U], size_t index);
/* Returns GN_BLOB_EXECUTABLE and either GN_BLOB_PRIVATE or GN_BLOB_PROTECTED, as far as a file's mode has them. */
uint32_t gn_os_walk_flags(uint32_t mode);
/* Returns the mark of a regular file, which is GN_BLOB_PRIVATE, GN_BLOB_PROTECTED or 0. A umask such as 027 closes
 * every new file to the users outside its group. That mode is then no choice of the sharer, and is not marked, because
 * a web server could not read the copies. */
uint32_t gn_os_walk_access(const struct gn_walk_file *file, uint32_t umask);
/* Makes the last entry a symbolic link. Copies `target`. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_os_walk_set_target(struct gn_walk *w, const char *target);
/* Records that `path` is skipped for the reason `why`. */
void gn_os_walk_skip(struct gn_walk *w, const char *path, const char *why);
/* Works like gn_os_walk_skip, and also counts the entry as unreadable. */
void gn_os_walk_skip_unreadable(struct gn_walk *w, const char *path, const char *why);
void gn_os_walk_free(struct gn_walk *w);

#endif
