/* overlay/folder/scan/dirty.h - the paths that may have changed on the disk, each with the time at which it is scanned.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_DIRTY_H
#define GN_OVERLAY_FOLDER_SCAN_DIRTY_H

#include "base/map.h"
#include "base/time.h"
#include "overlay/folder/engine.h"

#define GN_FOLDER_DIRTY_MAX 65536U /* A further path sets `everything`. */
#define GN_FOLDER_QUIET GN_MS(300) /* A path is scanned after this long without events. */

struct gn_folder_dirty_path {
    char *path;
    gn_time_us since, due;
    gn_time_us sampled_at; /* When a busy file was last published, or else `since`. */
    bool written;
    bool had_event; /* The file system has reported a change. */
    bool ignored;   /* The path is ignored, so its scan is not pending work. */
    bool suspect;   /* The file is hashed even if its fingerprint is unchanged, to look for damage. */
};

struct gn_folder_dirty {
    const struct gn_alloc *alloc;
    struct gn_map paths;
    /* The ids of the dirty paths and of their parents. The set is built on demand, and is empty while it is unknown. */
    struct gn_map within;
    gn_time_us due;  /* No path is due before this time. */
    size_t busy;     /* Number of paths that have had events for several seconds without a pause. */
    size_t ignored;  /* Number of paths that are ignored. */
    bool everything; /* The whole folder must be scanned. */
};

void gn_folder_dirty_init(struct gn_folder_dirty *d, const struct gn_alloc *alloc);
void gn_folder_dirty_fini(struct gn_folder_dirty *d);
/* Records an event, which postpones the path's scan. */
void gn_folder_dirty_event(struct gn_folder_dirty *d, const char *path, gn_time_us now, bool written);
/* Requests a scan of `path` at the time `due`, unless the path is dirty already. */
void gn_folder_dirty_add(struct gn_folder_dirty *d, const char *path, gn_time_us due);
/* Records that an ignored path was created or removed, which matters only if its directory waits to be removed. */
void gn_folder_dirty_ignored(struct gn_folder_dirty *d, const char *path, gn_time_us now);
/* Returns the number of dirty paths that are not ignored. */
size_t gn_folder_dirty_count(const struct gn_folder_dirty *d);
/* Requests a scan that reads the file, because its bytes did not match its root. */
void gn_folder_dirty_suspect(struct gn_folder_dirty *d, const char *path, gn_time_us now);
/* Returns NULL if the path is not dirty. */
const struct gn_folder_dirty_path *gn_folder_dirty_find(const struct gn_folder_dirty *d, const char *path);
/* Returns true if `dir` or a path below it may have changed. */
bool gn_folder_dirty_has_within(struct gn_folder_dirty *d, const char *dir);
/* Removes the paths that are due or almost due, and calls `fn` for each. `fn` must not change `d`. */
void gn_folder_dirty_take(struct gn_folder_dirty *d, gn_time_us now,
                          void (*fn)(void *data, const struct gn_folder_dirty_path *p), void *data);
/* Calls `fn` for each file that has been written without a pause for ten seconds since it was last sampled. `fn` must
 * not add or remove paths. */
void gn_folder_dirty_list_unsampled(const struct gn_folder_dirty *d, void (*fn)(void *data, const char *path),
                                    void *data);
void gn_folder_dirty_sampled(struct gn_folder_dirty *d, const char *path);
/* Removes one path, if it is dirty. */
void gn_folder_dirty_remove(struct gn_folder_dirty *d, const char *path);
/* Reports at most `max` busy paths, and returns their number. */
size_t gn_folder_dirty_list_busy(const struct gn_folder_dirty *d, size_t max, gn_folder_problem_fn fn, void *data);

#endif
