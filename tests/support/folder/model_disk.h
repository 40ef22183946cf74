/* tests/support/folder/model_disk.h - a file system in memory, with the faults and quirks that a synced folder must
 * survive.
 *
 * Changes of names and attributes become durable in order, at any sync. A file's bytes become durable only when that
 * file is synced. Simulated users change the disk through the same interface as the engine.
 */
#ifndef GN_TESTS_SUPPORT_FOLDER_MODEL_DISK_H
#define GN_TESTS_SUPPORT_FOLDER_MODEL_DISK_H

#include "base/map.h"
#include "base/rng.h"
#include "base/time.h"
#include "overlay/folder/disk.h"
#include "tests/support/folder/model_db.h"

#define GN_FDISK_DATA_MAX 127U /* Maximum size of a file, or of a link's target. */

struct gn_fdisk_inode {
    struct gn_folder_stat stat;
    uint64_t parent;
    int64_t birth_ns;
    char data[GN_FDISK_DATA_MAX + 1U]; /* Text, followed by a NUL. */
    char name[GN_FOLDER_NAME_MAX + 1U];
};

struct gn_fdisk_quirks {
    int64_t granularity_ns;
    bool folds_case;
    bool lacks_exchange;   /* Like a network file system, such a disk cannot detect open files either. */
    bool lacks_attributes; /* Setting the mode or the mtime has no effect. */
    bool reuses_inodes;
    uint64_t capacity; /* The size that the disk reports, or 0 if it reports none. Writes do not fail because of it. */
    char forbidden;    /* A character that no name may contain, or 0. */
};

/* Changes that leave timestamps alone. */
enum { GN_FDISK_KEEP_MTIME = 1, GN_FDISK_KEEP_CTIME = 2 };

struct gn_fdisk {
    struct gn_fdb state;
    struct gn_buffer boundaries; /* The lengths of the state's log between operations, as size_t. */
    struct gn_fdisk_quirks quirks;
    const gn_time_us *now;
    int64_t clock_offset_ns;
    uint64_t last_inode;
    uint64_t open_inode; /* The file that a program keeps open for writing, or 0. */
    bool unmounted;
    struct gn_map watched;      /* The inode numbers of the watched directories. */
    struct gn_buffer events;    /* Consecutive strings, each 'w' (written) or 'c' (changed) followed by a path. */
    struct gn_fmodel_hook hook; /* Sees each operation under its name in struct gn_folder_disk. */
    uint64_t hashes, copies, syncs;
};

typedef void (*gn_fdisk_walk_fn)(void *data, const char *path, const struct gn_fdisk_inode *inode);

/* Creates an empty disk, which borrows the clock `now`. */
void gn_fdisk_init(struct gn_fdisk *d, const gn_time_us *now);
void gn_fdisk_fini(struct gn_fdisk *d);
struct gn_folder_disk gn_fdisk_interface(struct gn_fdisk *d);
/* Computes the root that the disk reports for a file with this text. */
struct gn_folder_root gn_fdisk_root(const char *text);

/* These functions do not call the hook. */
bool gn_fdisk_find(const struct gn_fdisk *d, const char *path, struct gn_fdisk_inode *out);
bool gn_fdisk_inode(const struct gn_fdisk *d, uint64_t number, struct gn_fdisk_inode *out);
/* Calls `fn` for everything below `dir`, parents first and in sorted order. GN_FOLDER_OWN_DIR is included only if
 * `with_own` is true. `fn` must not change the disk. */
void gn_fdisk_walk(const struct gn_fdisk *d, const char *dir, bool with_own, gn_fdisk_walk_fn fn, void *data);
/* Overwrites a file through an open descriptor, wherever the file is now. `flags` are GN_FDISK_KEEP_* bits. */
void gn_fdisk_write_inode(struct gn_fdisk *d, uint64_t number, const char *text, unsigned flags);
/* Replaces a file's first byte with '#', without an event or a change of its fingerprint. */
void gn_fdisk_damage(struct gn_fdisk *d, const char *path);
/* Changes the mode that the disk reports for a path, as other mount options do. */
void gn_fdisk_show_mode(struct gn_fdisk *d, const char *path, uint8_t mode);
/* Creates a special file or a mount point. */
enum gn_err gn_fdisk_make_other(struct gn_fdisk *d, const char *path, enum gn_folder_kind kind);
/* Works like "rm -r". */
void gn_fdisk_remove_tree(struct gn_fdisk *d, const char *path);
/* Undoes a random part of the changes that are not durable. */
void gn_fdisk_cut_power(struct gn_fdisk *d, struct gn_rng *rng);
/* Replaces all files with those of an earlier copy of `state`, or with nothing if `state` is NULL. */
void gn_fdisk_restore(struct gn_fdisk *d, const struct gn_fdb *state);

#endif
