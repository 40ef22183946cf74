/* node/folders/disk.h - implements the engine's file system operations (overlay/folder/disk.h) on the real disk. */
#ifndef GN_NODE_FOLDERS_DISK_H
#define GN_NODE_FOLDERS_DISK_H

#include <stdatomic.h>

#include "node/folders/hasher.h"
#include "node/folders/watch.h"
#include "overlay/folder/disk.h"
#include "storage/blob/os_blob_guard.h"
#include "storage/folder/os_access.h"
#include "storage/folder/os_tree.h"

#define GN_FOLDERS_DISK_BUFFER 262144U

struct gn_folders_disk {
    struct gn_os_tree tree;
    struct gn_folders_watch *watch;
    const atomic_bool *cancel;   /* Another thread sets this flag to interrupt hashing, copying and listing. */
    struct gn_blob_guard *guard; /* The node's secret files, which appear as special files. May be NULL. */
    mode_t umask;
    struct gn_folders_hasher hasher; /* The owner fills this struct. */
    /* The access of new files in the directory `like_dir`, which is cached until the next `attach`. */
    bool has_like_dir;
    char like_dir[GN_FOLDER_PATH_MAX + 1U];
    struct gn_os_access like;
    uint8_t buffer[GN_FOLDERS_DISK_BUFFER];
};

/* Prepares `d`, and returns its operations. Borrows all arguments. Call gn_os_tree_detach on d->tree after use. */
struct gn_folder_disk gn_folders_disk_init(struct gn_folders_disk *d, const char *root, struct gn_folders_watch *watch,
                                           const atomic_bool *cancel);

#endif
