/* storage/blob/os_blob_tree.h - reads and writes tree files, which hold a header followed by a stored Merkle tree.
 *
 * This header is internal to storage/blob. Several threads may read and write different parts of one tree file.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_TREE_H
#define GN_STORAGE_BLOB_OS_BLOB_TREE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "storage/blob/merkle.h"
#include "storage/blob/os_blob_sync.h"

struct gn_blob_disk {
    uint64_t dev;
    int fd;
};

struct gn_blob_dir {
    const struct gn_alloc *alloc; /* The allocator, which must be thread-safe. */
    int fd;
    char *path;
    struct gn_blob_guard *guard; /* The node's own files, or NULL. */
    enum gn_sha256_variant sha256;
    /* Bytes that downloads to the tmpfs `tmpfs_dev` still need and have not preallocated. */
    _Atomic uint64_t tmpfs_pending;
    uint64_t tmpfs_dev; /* Device number of the tmpfs that `tmpfs_pending` refers to. Protected by `disks_lock`. */
    int inotify_fd;     /* Is -1 until the first gn_blob_watch_start sets it under `disks_lock`. */
    /* The remaining fields are used by os_blob_sync.c. */
    pthread_mutex_t sync_lock; /* Serializes gn_blob_sync_all. It must be acquired before `disks_lock`. */
    pthread_mutex_t disks_lock;
    struct gn_blob_disk disks[GN_BLOB_SYNC_DISKS];
    unsigned disks_len, syncers;
    uint32_t lost;
    int lost_error;
};

#define GN_BLOB_NAME_MAX (GN_ID_TEXT_LEN + 8U)
/* Writes the file name "<id><suffix>" to `out`. An example of `suffix` is ".tree". */
void gn_blob_tree_name(char out[GN_BLOB_NAME_MAX], const struct gn_id *id, const char *suffix);

/* Reads exactly `len` bytes at `offset`. Returns GN_E_CHANGED if the file ends early. Other errors are converted from
 * errno. */
GN_MUST_CHECK enum gn_err gn_blob_tree_pread(int fd, void *buf, size_t len, uint64_t offset);

struct gn_blob_tree {
    int fd;          /* Descriptor of the tree file, or -1 if it is closed. */
    uint64_t length; /* Length in bytes of the file that the tree describes. */
    enum gn_sha256_variant sha256;
};

/* Identifies the content that a tree file must describe. The pointers are borrowed. */
struct gn_blob_tree_of {
    const struct gn_id *id;
    const struct gn_merkle_hash *root;
    uint64_t length;
};

/* Creates an empty tree file called `name` in the blob folder, and truncates any existing file with that name. */
GN_MUST_CHECK enum gn_err gn_blob_tree_create(struct gn_blob_tree *t, const struct gn_blob_dir *d, const char *name,
                                              uint64_t length);
/* Opens a tree file. If `complete` is true, the tree must be complete and is opened read-only. Otherwise it may be
 * incomplete, and is also opened for writing. Returns GN_E_NOT_FOUND if the file is missing, or GN_E_CORRUPT if it
 * does not match `of` or is not complete when required. */
GN_MUST_CHECK enum gn_err gn_blob_tree_open(struct gn_blob_tree *t, const struct gn_blob_dir *d, const char *name,
                                            const struct gn_blob_tree_of *of, bool complete);
void gn_blob_tree_close(struct gn_blob_tree *t);
/* These two functions read and write `count` hashes at index `pos` of the stored tree. Hashes that have not been
 * written are read as zeros. */
GN_MUST_CHECK enum gn_err gn_blob_tree_read(const struct gn_blob_tree *t, uint64_t pos, struct gn_merkle_hash *out,
                                            size_t count);
GN_MUST_CHECK enum gn_err gn_blob_tree_write(const struct gn_blob_tree *t, uint64_t pos,
                                             const struct gn_merkle_hash *in, size_t count);
/* Computes the hash of group `index`, which covers 256 leaves, from the stored leaf hashes. */
GN_MUST_CHECK enum gn_err gn_blob_tree_group(const struct gn_blob_tree *t, struct gn_merkle_hash *out, uint64_t index);
/* Computes and stores the upper levels of the tree, and returns the root. If `groups_ready` is true, the group
 * hashes (level 8) are already stored. */
GN_MUST_CHECK enum gn_err gn_blob_tree_build(const struct gn_blob_tree *t, struct gn_merkle_hash *root,
                                             bool groups_ready);
/* Writes the header of the tree file. The header is not durable until gn_blob_tree_sync. */
GN_MUST_CHECK enum gn_err gn_blob_tree_seal(const struct gn_blob_tree *t, const struct gn_id *id,
                                            const struct gn_merkle_hash *root, bool complete);
GN_MUST_CHECK enum gn_err gn_blob_tree_sync(const struct gn_blob_tree *t);

#endif
