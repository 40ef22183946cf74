/* overlay/folder/scan/dirty.c - the paths that may have changed on the disk, each with the time at which it is scanned.
 */
#include "overlay/folder/scan/dirty.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/path.h"

#define BUSY_AFTER GN_SECONDS(3)
#define SAMPLE_AFTER GN_SECONDS(10)
/* Paths that are due within this time are scanned together, so that both ends of a rename share one group. */
#define SLACK GN_MS(50)

void gn_folder_dirty_init(struct gn_folder_dirty *d, const struct gn_alloc *alloc)
{
    *d = (struct gn_folder_dirty){.alloc = alloc, .due = GN_TIME_NEVER, .everything = true};
    gn_map_init(&d->paths, alloc, sizeof(struct gn_folder_path_id), sizeof(struct gn_folder_dirty_path),
                GN_FOLDER_DIRTY_MAX);
    gn_map_init(&d->within, alloc, sizeof(struct gn_folder_path_id), 0, 0);
}

void gn_folder_dirty_fini(struct gn_folder_dirty *d)
{
    void *value;
    for (uint32_t at = 0; gn_map_next(&d->paths, &at, NULL, &value);)
        gn_alloc_free(d->alloc, ((struct gn_folder_dirty_path *)value)->path);
    gn_map_fini(&d->paths);
    gn_map_fini(&d->within);
}

/* Adds `path` and its parents to `within`. Empties that set and returns false if there is no memory. */
static bool add_within(struct gn_folder_dirty *d, const char *path)
{
    enum gn_err err = GN_OK;
    for (size_t len = strlen(path); err == GN_OK && len > 0; len--) {
        if (path[len] != '/' && path[len] != '\0')
            continue;
        const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_of(path, len));
        void *unused;
        err = gn_map_add(&d->within, &unused, &id);
    }
    if (err == GN_OK || err == GN_E_EXISTS)
        return true;
    gn_map_fini(&d->within);
    return false;
}

/* Returns the path's entry, which is created with the time `due` if necessary. Returns NULL if that fails. */
static struct gn_folder_dirty_path *ensure(struct gn_folder_dirty *d, const char *path, gn_time_us due)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    struct gn_folder_dirty_path *known = gn_map_get(&d->paths, &id);
    if (known)
        return known;
    const struct gn_folder_dirty_path p = {.path = path[0] ? gn_alloc_zeroed(d->alloc, strlen(path) + 1U, 1) : NULL,
                                           .since = due,
                                           .due = due,
                                           .sampled_at = due};
    if (!p.path || gn_map_set(&d->paths, &id, &p) != GN_OK) {
        gn_alloc_free(d->alloc, p.path);
        d->everything = true;
        return NULL;
    }
    memcpy(p.path, path, strlen(path));
    if (gn_map_len(&d->within) > 0)
        (void)add_within(d, path);
    d->due = gn_time_min(d->due, due);
    return gn_map_get(&d->paths, &id);
}

void gn_folder_dirty_event(struct gn_folder_dirty *d, const char *path, gn_time_us now, bool written)
{
    struct gn_folder_dirty_path *p = ensure(d, path, now + GN_FOLDER_QUIET);
    if (p) {
        p->due = gn_time_max(p->due, now + GN_FOLDER_QUIET);
        p->written = p->written || written;
        p->had_event = true;
        d->ignored -= p->ignored ? 1U : 0U;
        p->ignored = false;
    }
}

void gn_folder_dirty_add(struct gn_folder_dirty *d, const char *path, gn_time_us due)
{
    (void)ensure(d, path, due);
}

void gn_folder_dirty_ignored(struct gn_folder_dirty *d, const char *path, gn_time_us now)
{
    struct gn_folder_dirty_path *p = gn_folder_dirty_find(d, path) ? NULL : ensure(d, path, now + GN_FOLDER_QUIET);
    if (p) {
        p->ignored = true;
        d->ignored++;
    }
}

size_t gn_folder_dirty_count(const struct gn_folder_dirty *d)
{
    GN_CHECK(d->ignored + d->busy <= gn_map_len(&d->paths));
    return gn_map_len(&d->paths) - d->ignored;
}

void gn_folder_dirty_suspect(struct gn_folder_dirty *d, const char *path, gn_time_us now)
{
    struct gn_folder_dirty_path *p = ensure(d, path, now + GN_FOLDER_QUIET); /* A write event may still arrive. */
    if (p)
        p->suspect = true;
}

const struct gn_folder_dirty_path *gn_folder_dirty_find(const struct gn_folder_dirty *d, const char *path)
{
    if (gn_map_len(&d->paths) == 0)
        return NULL;
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    return gn_map_get(&d->paths, &id);
}

bool gn_folder_dirty_has_within(struct gn_folder_dirty *d, const char *dir)
{
    GN_CHECK(dir[0] != '\0');
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(dir));
    const bool is_known = gn_map_len(&d->within) > 0 || gn_map_len(&d->paths) == 0;
    void *value;
    for (uint32_t at = 0; !is_known && gn_map_next(&d->paths, &at, NULL, &value);) {
        if (!add_within(d, ((const struct gn_folder_dirty_path *)value)->path))
            return true;
    }
    return d->everything || gn_map_get(&d->within, &id) != NULL;
}

static bool is_busy(const struct gn_folder_dirty_path *p)
{
    return p->due - p->since >= BUSY_AFTER;
}

void gn_folder_dirty_take(struct gn_folder_dirty *d, gn_time_us now,
                          void (*fn)(void *data, const struct gn_folder_dirty_path *p), void *data)
{
    GN_CHECK(d->ignored <= gn_map_len(&d->paths));
    const void *key;
    void *value;
    if (now < d->due)
        return;
    d->due = GN_TIME_NEVER;
    d->busy = 0;
    gn_map_fini(&d->within);
    for (uint32_t at = 0; gn_map_next(&d->paths, &at, &key, &value);) {
        const struct gn_folder_dirty_path *p = value;
        if (p->due > now + SLACK) {
            d->due = gn_time_min(d->due, p->due);
            d->busy += is_busy(p) ? 1U : 0U;
            continue;
        }
        fn(data, p);
        d->ignored -= p->ignored ? 1U : 0U;
        gn_alloc_free(d->alloc, p->path);
        (void)gn_map_remove(&d->paths, key);
    }
    if (gn_map_len(&d->paths) == 0)
        gn_map_fini(&d->paths);
}

void gn_folder_dirty_list_unsampled(const struct gn_folder_dirty *d, void (*fn)(void *data, const char *path),
                                    void *data)
{
    void *value;
    for (uint32_t at = 0; d->busy > 0 && gn_map_next(&d->paths, &at, NULL, &value);) {
        const struct gn_folder_dirty_path *p = value;
        if (p->written && p->due - p->sampled_at >= SAMPLE_AFTER)
            fn(data, p->path);
    }
}

void gn_folder_dirty_sampled(struct gn_folder_dirty *d, const char *path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    struct gn_folder_dirty_path *p = gn_map_get(&d->paths, &id);
    if (p)
        p->sampled_at = p->due;
}

void gn_folder_dirty_remove(struct gn_folder_dirty *d, const char *path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    const struct gn_folder_dirty_path *p = gn_map_get(&d->paths, &id);
    if (!p)
        return;
    d->ignored -= p->ignored ? 1U : 0U;
    gn_alloc_free(d->alloc, p->path);
    (void)gn_map_remove(&d->paths, &id);
    gn_map_fini(&d->within);
    d->busy = 0; /* The next gn_folder_dirty_take counts them again. */
}

size_t gn_folder_dirty_list_busy(const struct gn_folder_dirty *d, size_t max, gn_folder_problem_fn fn, void *data)
{
    size_t count = 0;
    void *value;
    for (uint32_t at = 0; count < max && gn_map_next(&d->paths, &at, NULL, &value);) {
        const struct gn_folder_dirty_path *p = value;
        if (is_busy(p)) {
            fn(data, &(struct gn_folder_problem){.path = p->path, .reason = GN_FOLDER_BUSY});
            count++;
        }
    }
    return count;
}
