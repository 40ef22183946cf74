/* node/files/fetch/reuse.h - takes the unchanged bytes of a download from an older version of its file.
 *
 * A manifest proves only that its author knows a file's hash. An unrestricted download is served to that author, so it
 * must not take bytes from a restricted share or a synced folder. Restricted files are recognized by their content, and
 * also by the path of their share, because they may have been edited.
 *
 * A search for moved data lets the author test a guess at any offset, and so read on from known bytes, one byte at a
 * time. A file is therefore searched only if the user has named its folder, or if it equals an unrestricted download.
 * In any other file, the author can test only a guess of a whole leaf at its own offset.
 */
#ifndef GN_NODE_FILES_FETCH_REUSE_H
#define GN_NODE_FILES_FETCH_REUSE_H

#include <sys/stat.h>

#include "storage/blob/os_blob_part.h"
#include "storage/blob/os_delta.h"

struct gn_files_catalog;

/* The location of a possible older version. */
struct gn_files_older {
    const char *path; /* A borrowed absolute path, or NULL. */
    size_t root_len;  /* Symbolic links after this prefix of `path` must not lead out of the prefix. */
    uint64_t length;
    uint64_t ino;    /* The inode of the file that was examined, or 0. A later file at the same path is not used. */
    struct gn_id id; /* The file's content id, or zeros if the file was not hashed. */
    struct timespec mtime; /* The modification time before the file was hashed. */
    bool is_searchable;
};

/* Writes the path of a download's older version under `reuse`, and sets *root_len for struct gn_files_older. `entry` is
 * the download's path in its manifest. If `entry` is empty, the older version is `reuse` itself if that is a regular
 * file, and otherwise has the name of `target`. Returns false if the path is too long. Any thread may call this
 * function. */
bool gn_files_reuse_locate(char out[GN_BLOB_PATH_MAX + 1U], size_t *root_len, const char *reuse, const char *target,
                           struct gn_slice entry);
/* Returns true if `path` overlaps a restricted share that this node has created or fetched. Call this function on the
 * event loop's thread. The other functions are for worker threads. */
bool gn_files_reuse_is_restricted(struct gn_files_catalog *catalog, const char *path);
/* Returns true if the open `folder` belongs to a synced folder. */
bool gn_files_reuse_is_synced(int folder);
/* Opens an older version for the download `what`, and sets *length. Returns -1 unless the path names a regular file
 * that the download may use. */
int gn_files_reuse_open(uint64_t *length, const struct gn_blob_dir *dir, const struct gn_files_older *older,
                        const struct gn_blob_state *what);
/* Returns true if `st` has the inode and the modification time of the examined file. */
bool gn_files_reuse_is_unchanged(const struct gn_files_older *older, const struct stat *st);
/* Sets a flag for each missing leaf of the group that starts at leaf `first`, and returns that group. */
struct gn_merkle_range gn_files_reuse_missing(bool out[GN_MERKLE_GROUP_LEAVES], const struct gn_blob_part *part,
                                              uint64_t first);
/* Copies the leaves of `older` that match the accepted `hashes` of the group at leaf `first`, and returns their number.
 * `sums` is as in gn_os_delta_copy. An error only leaves more to download. */
size_t gn_files_reuse_leaves(struct gn_blob_part *part, const struct gn_blob_dir *dir,
                             const struct gn_files_older *older, uint64_t first, const struct gn_merkle_hash *hashes,
                             const uint8_t *sums);

#endif
