/* storage/blob/os_blob_folder.h - opens and modifies download folders without letting symbolic links redirect
 * writes.
 *
 * The files of a folder download go under a root folder that the user chose. Symbolic links in the path to the root
 * folder are followed. A symbolic link inside the root folder is followed only if it stays inside that folder.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_FOLDER_H
#define GN_STORAGE_BLOB_OS_BLOB_FOLDER_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob_guard.h"

/* Opens the parent folder of the file at the absolute `path`. The caller closes `*fd`, which is -1 after an error.
 * The first `root_len` bytes of `path` name the root folder. If `root_len` is 0, all symbolic links are followed. If
 * `make` is true, missing folders are created with mode 0777, as modified by the umask. Returns GN_E_REFUSED if a
 * symbolic link leads out of the root folder, and GN_E_EXISTS if a component is not a folder. Other errors are
 * system errors such as GN_E_NOT_FOUND or GN_E_PERMISSION. */
GN_MUST_CHECK enum gn_err gn_blob_folder_open(int *fd, const char *path, size_t root_len, bool make);
/* Returns the cause of GN_E_REFUSED from gn_blob_folder_open, as a phrase for a message. Does not block. */
const char *gn_blob_folder_link_refusal(void);
/* Opens the file at the relative `path` under the folder `root` with the open(2) `flags`. A new file gets mode 0600.
 * The last component must not be a symbolic link. Returns the errors of gn_blob_folder_open. */
GN_MUST_CHECK enum gn_err gn_blob_folder_open_file(int *fd, const char *root, const char *path, int flags);
/* Caches the most recently opened folder, because many files usually go into the same folder. A zeroed struct is an
 * empty cache. It is not thread-safe. */
struct gn_blob_folder_held {
    bool open;
    int fd;
    size_t path_len, root_len;
    uint64_t ino;           /* Inode of the root folder, or of the cached folder if `root_len` is 0. */
    enum gn_blob_zone zone; /* The caller of gn_blob_folder_hold sets this field. */
    char path[GN_BLOB_PATH_MAX + 1U];
};
/* Returns true and sets `*fd` if the parent folder of `path` is cached. The cache still owns the descriptor. Returns
 * false if `h` is NULL. */
bool gn_blob_folder_find_held(const struct gn_blob_folder_held *h, int *fd, const char *path, size_t root_len);
/* Caches `fd` as the parent folder of `path`, and takes ownership of it. Closes the previously cached folder. */
void gn_blob_folder_hold(struct gn_blob_folder_held *h, int fd, const char *path, size_t root_len, uint64_t ino);
void gn_blob_folder_release(struct gn_blob_folder_held *h);
/* Returns a pointer to the last component of `path`. */
const char *gn_blob_folder_name(const char *path);
/* Syncs the folder `fd`, which makes earlier renames in it durable. */
GN_MUST_CHECK enum gn_err gn_blob_folder_sync(int fd);
/* Copies `length` bytes from the file `from` to the empty file `to`. Preserves holes, and shares blocks if the file
 * system can. Returns GN_E_CHANGED if `from` is shorter than `length`. */
GN_MUST_CHECK enum gn_err gn_blob_folder_copy(int to, int from, uint64_t length);
/* Returns true if the disk that held the folder `path` appears to be unmounted. That is the case if the folder is
 * missing, or is empty and does not have the inode `ino`. Pass 0 for `ino` if it is unknown. */
bool gn_blob_folder_is_away(const char *path, uint64_t ino);
/* Returns true if `name` in `folder` is a device, FIFO or socket, or a symbolic link to one or into /proc. /dev/stdout
 * is such a link even if stdout is a regular file. */
bool gn_blob_folder_is_special(int folder, const char *name);

#endif
