/* node/folders/os_content.h - reads, hashes and copies ranges of a folder's files, and prepares staging files.
 *
 * All functions block and are thread-safe. They store no Merkle tree, because a folder may have a million files.
 */
#ifndef GN_NODE_FOLDERS_OS_CONTENT_H
#define GN_NODE_FOLDERS_OS_CONTENT_H

#include "storage/blob/merkle.h"

#define GN_FOLDER_CONTENT_GROUP ((uint64_t)GN_MERKLE_GROUP_LEAVES * GN_MERKLE_LEAF) /* Size of a group in bytes. */

/* A file that is hashed, and optionally copied at the same time. */
struct gn_folder_content_source {
    int fd;
    int copy_fd;     /* The file that receives the bytes at the same offsets, or -1. */
    uint64_t length; /* Length of the content, which determines the size of its last leaf. */
    enum gn_sha256_variant sha256;
    enum gn_err copy_err; /* Set if an operation has failed because `copy_fd` could not be written. */
};

/* Returns the number of groups of 256 leaves in content of `length` bytes. */
uint64_t gn_folder_content_groups(uint64_t length);
/* Returns the number of leaves in a group. */
size_t gn_folder_content_group_leaves(uint64_t length, uint64_t group);
/* Computes a group's hash from its `count` leaf hashes. If the content has only one group, this is the root. */
void gn_folder_content_group_hash(struct gn_merkle_hash *out, uint64_t length, const struct gn_merkle_hash *leaves,
                                  size_t count, enum gn_sha256_variant variant);
/* Computes the root from the hashes of all groups. */
void gn_folder_content_root(struct gn_merkle_hash *out, uint64_t length, const struct gn_merkle_hash *groups);
/* Returns true if the hashes of all groups produce `root`. */
bool gn_folder_content_has_root(const struct gn_merkle_hash *root, uint64_t length,
                                const struct gn_merkle_hash *groups);

/* Opens the regular file `path` under `root` for reading, and sets `*size`. Returns GN_E_CHANGED if there is no such
 * regular file, or a system error. `*fd` is -1 after an error. */
GN_MUST_CHECK enum gn_err gn_folder_content_open(int *fd, uint64_t *size, const char *root, const char *path);
/* Like gn_folder_content_open, but also returns GN_E_CHANGED if the file is shorter than `length`. */
GN_MUST_CHECK enum gn_err gn_folder_content_open_prefix(int *fd, uint64_t length, const char *root, const char *path);
/* Closes `fd`, which may be -1. Returns `err`, or the error of a delayed write if `err` is GN_OK. */
GN_MUST_CHECK enum gn_err gn_folder_content_close(int fd, enum gn_err err);
/* Prepares the open staging file for `length` bytes, and sets `*size` to the number of bytes that it already has.
 * Reserves the disk space if the file system can. Returns GN_E_NO_SPACE, and reserves nothing, if it does not fit. */
GN_MUST_CHECK enum gn_err gn_folder_content_reserve(int fd, uint64_t *size, uint64_t length);
/* Lets the disk write a group of a staging file while later groups are built, which shortens the final sync. */
void gn_folder_content_start_writeback(int fd, uint64_t group);

/* Hashes `count` leaves, starting at leaf `first`. Returns GN_E_CHANGED if the file ends early, or a system error. */
GN_MUST_CHECK enum gn_err gn_folder_content_hash_leaves(struct gn_folder_content_source *source,
                                                        struct gn_merkle_hash *out, uint64_t first, size_t count);
/* Hashes up to 64 MiB, starting at group `*next`, into `groups[*next]` and the following elements, and advances
 * `*next`. Returns the errors of gn_folder_content_hash_leaves. */
GN_MUST_CHECK enum gn_err gn_folder_content_hash_groups(struct gn_folder_content_source *source,
                                                        struct gn_merkle_hash *groups, uint64_t *next);

#endif
