/* overlay/folder/disk.h - the file system operations that the engine of a synced folder uses.
 *
 * A node implements this table with system calls, and the simulator implements it with a model. All operations are
 * synchronous, and are called on the engine's thread.
 *
 * A path is a NUL-terminated string of raw bytes, relative to the folder's root. The empty path is the root. Other
 * paths have at most GN_FOLDER_PATH_MAX bytes, and no component is empty, "." or "..". No operation follows a symbolic
 * link, in any component, or enters another mount.
 *
 * These errors have the same meaning in every operation:
 *   GN_E_NOT_FOUND  The path does not exist, or one of its parents is not a directory (a link to a directory is not).
 *                   The engine publishes deletions on this evidence, so no other failure may return this code.
 *   GN_E_REFUSED    One of the path's parents is another mount.
 *   GN_E_CANCELLED  The owner interrupted a long operation, because the node is stopping.
 * Other failures return the result of gn_err_from_errno.
 */
#ifndef GN_OVERLAY_FOLDER_DISK_H
#define GN_OVERLAY_FOLDER_DISK_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_FOLDER_PATH_MAX 4000U
#define GN_FOLDER_NAME_MAX 255U
#define GN_FOLDER_TARGET_MAX 4095U /* Maximum length of a symbolic link's target. */

/* The engine's own files. The engine creates all of them except the two files with ignore rules. */
#define GN_FOLDER_OWN_DIR ".ghostnet"
#define GN_FOLDER_MARKER ".ghostnet/id"
#define GN_FOLDER_TMP_DIR ".ghostnet/tmp"
#define GN_FOLDER_TRASH_DIR ".ghostnet/trash"
#define GN_FOLDER_LOCAL_IGNORE ".ghostnet/ignore"
#define GN_FOLDER_SHARED_IGNORE ".ghostnetignore"

/* The first four values are part of the record format. */
enum gn_folder_kind {
    GN_FOLDER_ABSENT = 0,
    GN_FOLDER_FILE = 1,
    GN_FOLDER_DIR = 2,
    GN_FOLDER_SYMLINK = 3,
    GN_FOLDER_SPECIAL = 4, /* A socket, FIFO or device. */
    GN_FOLDER_MOUNT = 5,   /* A file or directory that belongs to another mount than the root. */
};

/* The three permission bits that are synced. Symbolic links have none, and directories are never executable. */
#define GN_FOLDER_MODE_EXEC 1U      /* The owner may execute the file. */
#define GN_FOLDER_MODE_PROTECTED 4U /* Other users cannot read the file, or have no access to the directory. */
#define GN_FOLDER_MODE_NO_GROUP 2U  /* The same applies to the group. Only a protected path has this bit. */
#define GN_FOLDER_MODE_PRIVATE (GN_FOLDER_MODE_PROTECTED | GN_FOLDER_MODE_NO_GROUP)
/* Makes `set_attributes` open a protected path to other users. No path has this bit. */
#define GN_FOLDER_MODE_UNPROTECT 8U

/* The Merkle root of a file, as storage/blob/merkle.h defines it. The root of an empty file is all zeros. */
struct gn_folder_root {
    uint8_t b[32];
};

/* Times are nanoseconds since 1970, clamped to the range of the type. */
struct gn_folder_stat {
    enum gn_folder_kind kind;
    uint8_t mode; /* GN_FOLDER_MODE_* bits. */
    bool linked;  /* The file has several hard links. This is not part of the fingerprint, and is not stored. */
    uint64_t size;
    uint64_t inode;
    int64_t mtime_ns;
    int64_t ctime_ns;
};

/* Receives one name of a directory. The function calls no disk operation. */
typedef void (*gn_folder_name_fn)(void *data, const char *name);

struct gn_folder_disk {
    void *ctx; /* First argument of every operation. */

    /* Makes the other operations use the directory that the folder's absolute path names now, which differs from the
     * earlier one after a mount, an unmount or a rename. Sets `*granularity_ns` to the step of the file system's
     * timestamps, such as 10 ms for ext4 and 2 s for FAT. The engine calls this at least once in each step that uses
     * the disk, so an implementation can also drop cached directory descriptors here. Never creates the root. */
    enum gn_err (*attach)(void *ctx, int64_t *granularity_ns);
    /* Returns the wall-clock time, from the clock that sets the timestamps of files. */
    int64_t (*clock_ns)(void *ctx);

    /* Gets the free and the total bytes of the file system. */
    enum gn_err (*space)(void *ctx, uint64_t *free_bytes, uint64_t *total_bytes);
    /* Works like lstat. The result must be current even if a parent was renamed a moment ago. */
    enum gn_err (*stat)(void *ctx, const char *path, struct gn_folder_stat *out);
    /* Calls `fn` for each name in a directory except "." and "..". Returns GN_OK only if the listing was complete. */
    enum gn_err (*list)(void *ctx, const char *path, gn_folder_name_fn fn, void *data);
    /* Starts to report changes of the directory's entries through gn_folder_engine_dirty. The engine calls this before
     * every listing, so the directory may be watched already, under this path or an earlier one. After any error other
     * than GN_E_NOT_FOUND or GN_E_PERMISSION, the engine scans the folder every minute. Return GN_E_UNSUPPORTED on a
     * remote file system for that purpose. */
    enum gn_err (*watch)(void *ctx, const char *path);
    /* Hashes a regular file, and fills `st` from the open descriptor. Returns GN_E_CHANGED if the path is not a regular
     * file, or if its size, mtime or ctime changed during the call. If the file has grown and `st` describes a file,
     * `root` is then the hash of the first `st->size` bytes. Must not block on a FIFO. */
    enum gn_err (*hash)(void *ctx, const char *path, struct gn_folder_root *root, struct gn_folder_stat *st);
    /* Makes the next `hash` of a file read from the disk instead of the cache, if the system can do that. */
    void (*uncache)(void *ctx, const char *path);
    /* Returns the time at which a file's inode was created, or 0 if that time is unknown. */
    int64_t (*birth_ns)(void *ctx, const char *path);
    /* Returns true if a program has the regular file open for writing, and false if the system cannot detect that. */
    bool (*has_writer)(void *ctx, const char *path);
    /* Reads a whole regular file. Returns GN_E_LIMIT and the first `cap` bytes if it is longer, and GN_E_INVALID if the
     * path is not a regular file. */
    enum gn_err (*read)(void *ctx, const char *path, uint8_t *out, size_t cap, size_t *len);
    /* Reads at most `cap` bytes of a regular file, starting at `offset`. */
    enum gn_err (*read_at)(void *ctx, const char *path, uint64_t offset, uint8_t *out, size_t cap, size_t *len);
    /* Reads the target of a symbolic link as a NUL-terminated string. */
    enum gn_err (*read_link)(void *ctx, const char *path, char out[GN_FOLDER_TARGET_MAX + 1U]);

    /* Creates a file, or overwrites an existing file in place and then truncates it to the length of `bytes`. */
    enum gn_err (*write)(void *ctx, const char *path, struct gn_slice bytes);
    /* Copies the bytes of the regular file `from` to the new file `to`. The engine verifies the copy. */
    enum gn_err (*copy)(void *ctx, const char *from, const char *to);
    enum gn_err (*make_link)(void *ctx, const char *path, const char *target);
    /* Creates one directory with GN_FOLDER_MODE_* bits. Returns GN_E_EXISTS if the name is taken. */
    enum gn_err (*make_dir)(void *ctx, const char *path, uint8_t mode);
    /* Changes those permissions of a file or directory that contradict the GN_FOLDER_MODE_* bits. For a file, also sets
     * the mtime. A path that is protected but not private may be so only on this machine, and therefore stays protected
     * unless `mode` has GN_FOLDER_MODE_UNPROTECT. If the file system cannot store permissions, the result can be GN_OK,
     * GN_E_PERMISSION or GN_E_UNSUPPORTED, and the mtime is still set. */
    enum gn_err (*set_attributes)(void *ctx, const char *path, uint8_t mode, int64_t mtime_ns);
    /* Works like `set_attributes` for a file that will be moved into the tree. The file first gets the permissions, the
     * group and the ACL of the file `like`, or those of a new file in the directory `like`. */
    enum gn_err (*inherit_attributes)(void *ctx, const char *path, const char *like, uint8_t mode, int64_t mtime_ns);
    /* Renames like RENAME_NOREPLACE. Returns GN_E_EXISTS if `to` exists. */
    enum gn_err (*rename)(void *ctx, const char *from, const char *to);
    /* Swaps two paths like RENAME_EXCHANGE. Returns GN_E_UNSUPPORTED if the file system cannot do that. */
    enum gn_err (*exchange)(void *ctx, const char *a, const char *b);
    /* Renames the file `from` over the file `to`. The engine calls this only for paths inside GN_FOLDER_OWN_DIR. */
    enum gn_err (*replace)(void *ctx, const char *from, const char *to);
    /* Works like rmdir. Returns GN_E_EXISTS if the directory is not empty. */
    enum gn_err (*remove_dir)(void *ctx, const char *path);
    /* Works like unlink. The engine calls this only for paths inside GN_FOLDER_OWN_DIR. */
    enum gn_err (*remove_file)(void *ctx, const char *path);
    /* Makes the given files and directories durable, like fsync. A path that is missing, unreadable or a symbolic link
     * stands for its nearest parent that can be opened. */
    enum gn_err (*sync)(void *ctx, const char *const *paths, size_t paths_len);
};

#endif
