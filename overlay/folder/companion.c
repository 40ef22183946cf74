/* overlay/folder/companion.c - the table of the files that depend on another file. */
#include "overlay/folder/companion.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/path.h"

#define DATABASE_MAGIC "SQLite format 3"
/* A bound rank is above all dates before 2097. Its low bits are 0, because other ranks can be a bound rank plus 1. */
#define BOUND_MASK UINT32_C(0xf0000007)
#define BOUND_BITS UINT32_C(0xf0000000)

/* Both paths contain `within`, and differ only in their ends. */
static const struct pair {
    const char *within, *anchor_end, *companion_end;
    enum gn_folder_companion_kind kind;
} pairs[] = {
    {"", "", "-wal", GN_FOLDER_COMPANION_LOG},
    {"", "", "-journal", GN_FOLDER_COMPANION_LOG},
    {".git/", "/logs/HEAD", "/index", GN_FOLDER_COMPANION_INDEX},
};

static bool find_relative(struct gn_folder_relative *r, const char *path, bool is_anchor)
{
    const size_t len = strlen(path);
    while (r->next < GN_ARRAY_LEN(pairs)) {
        const struct pair *p = &pairs[r->next++];
        const char *from = is_anchor ? p->anchor_end : p->companion_end,
                   *to = is_anchor ? p->companion_end : p->anchor_end;
        const size_t stem = len > strlen(from) ? len - strlen(from) : 0;
        if (stem == 0 || strcmp(path + stem, from) != 0 || !strstr(path, p->within) ||
            stem + strlen(to) > GN_FOLDER_PATH_MAX)
            continue;
        memcpy(r->path, path, stem);
        memcpy(r->path + stem, to, strlen(to) + 1U);
        r->kind = p->kind;
        if (is_anchor ? strlen(gn_folder_path_name(r->path)) <= GN_FOLDER_NAME_MAX
                      : gn_folder_path_ok(gn_slice_str(r->path)))
            return true;
    }
    return false;
}

bool gn_folder_companion_anchor(struct gn_folder_relative *out, const char *path)
{
    out->next = 0;
    return find_relative(out, path, false);
}

bool gn_folder_companion_next(struct gn_folder_relative *r, const char *anchor)
{
    return find_relative(r, anchor, true);
}

bool gn_folder_companion_is_database(const struct gn_folder_disk *disk, const char *path)
{
    uint8_t start[sizeof DATABASE_MAGIC - 1U];
    size_t len = 0;
    return disk->read(disk->ctx, path, start, sizeof start, &len) == GN_E_LIMIT && len == sizeof start &&
           memcmp(start, DATABASE_MAGIC, len) == 0;
}

bool gn_folder_companion_is_independent(const struct gn_folder_disk *disk, const char *path)
{
    struct gn_folder_relative anchor;
    return !gn_folder_path_is_rules(path) && !gn_folder_companion_anchor(&anchor, path) &&
           !gn_folder_companion_is_database(disk, path);
}

uint32_t gn_folder_companion_bind(const struct gn_folder_content *database)
{
    return (gn_load_u32(database->root.b) & ~BOUND_MASK) | BOUND_BITS;
}

bool gn_folder_companion_is_bound(uint32_t rank)
{
    return (rank & BOUND_MASK) == BOUND_BITS;
}
