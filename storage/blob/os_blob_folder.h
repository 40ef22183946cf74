/* storage/blob/os_blob_folder.h - the folder that a download is put into, held open: what happens in it cannot be led
 * elsewhere.
 *
 * Life: plain calls; the caller closes the descriptor. Threads: any. Purity: touches the disk.
 *
 * The files of a shared folder go below one folder that the user chose. A symbolic link on the way there is the user's;
 * one below it may lead to another place in it, never out of it.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_FOLDER_H
#define GN_STORAGE_BLOB_OS_BLOB_FOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "storage/blob/blob_entry.h"

/* Fills `fd`: the folder that the file `path` (absolute) is in. The first root_len bytes of it are a folder that no
 * link in the rest may lead out of; 0: links are followed. With `make` missing folders are made (0777, umask applies).
 * REFUSED: a link leads out. NOT_FOUND, PERMISSION, EXISTS (no folder), LIMIT, DESCRIPTORS, IO; then fd is -1. */
GN_MUST_CHECK enum gn_err gn_blob_folder_open(int *fd, const char *path, size_t root_len, bool make);
/* The folder that was opened last, for many files that go into one. All zeros: none. One thread at a time. */
struct gn_blob_folder_held {
    bool open;
    int fd;
    size_t path_len, root_len;
    uint64_t ino; /* of the folder that root_len names, or of this one */
    char path[GN_BLOB_PATH_MAX + 1U];
};
/* Is the folder of the file `path` held? Fills `fd`, which stays h's. h may be NULL: no. */
bool gn_blob_folder_find_held(const struct gn_blob_folder_held *h, int *fd, const char *path, size_t root_len);
/* Takes `fd`, the open folder of the file `path`; the one before is closed. */
void gn_blob_folder_hold(struct gn_blob_folder_held *h, int fd, const char *path, size_t root_len, uint64_t ino);
void gn_blob_folder_release(struct gn_blob_folder_held *h);
/* What `path` is called in its folder. */
const char *gn_blob_folder_name(const char *path);
/* What was renamed in it is on the disk. */
GN_MUST_CHECK enum gn_err gn_blob_folder_sync(int fd);
/* Gives the file `from` in one folder the name `to` in another, of the same file system, and never replaces one. Works
 * where renames without replacing and hard links are unknown. Returns an errno, 0: done. EEXIST: something is called
 * so. */
int gn_blob_folder_rename(int from_fd, const char *from, int to_fd, const char *to);
/* Fills the empty file `to` with the `length` bytes of `from`: shares blocks where the file system can, and holes stay
 * holes. CHANGED: `from` is shorter. */
GN_MUST_CHECK enum gn_err gn_blob_folder_copy(int to, int from, uint64_t length);
/* Is this another folder than the one of inode `ino` (0: unknown), because its disk is not mounted? Then it is missing,
 * or an empty one stands in its place. */
bool gn_blob_folder_is_away(const char *path, uint64_t ino);

#endif
