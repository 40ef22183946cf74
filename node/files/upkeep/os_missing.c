/* node/files/upkeep/os_missing.c - compares the size of each file of a copy with its listed length. */
#include "node/files/upkeep/os_missing.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/array.h"
#include "node/files/fetch/plan.h"
#include "overlay/files/manifest_path.h"
#include "storage/blob/os_blob_folder.h"

#define FULL_PATH_MAX (GN_BLOB_PATH_MAX + GN_NAME_PATH_MAX + 2U)

bool gn_os_missing_is_away(const char *path)
{
    char nearest[GN_BLOB_PATH_MAX + 2U];
    if (strlen(path) > GN_BLOB_PATH_MAX)
        return false;
    (void)snprintf(nearest, sizeof nearest, "%.*s/", (int)gn_files_plan_anchor(path).len, path);
    return gn_blob_folder_is_away(nearest, 0);
}

/* A longer file, and one that cannot be examined, is left to the comparison with the index. */
static bool is_missing(const char *path, uint64_t length)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return errno != EACCES;
    return !S_ISREG(st.st_mode) || (uint64_t)st.st_size < length;
}

static enum gn_err add_missing(struct gn_missing *m, const struct gn_id *id, const char *path)
{
    if (GN_ARRAY_RESERVE(m->env->alloc, &m->files, &m->cap, m->len + 1U, 8U, SIZE_MAX))
        return GN_E_NO_MEMORY;
    m->files[m->len] = (struct gn_missing_file){.id = *id, .path = gn_files_text(m->env, path)};
    return m->files[m->len++].path ? GN_OK : GN_E_NO_MEMORY;
}

static enum gn_err check_stored(struct gn_missing *m, const struct gn_id *id, uint64_t length)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    const enum gn_err err = gn_files_own_path(m->env, path, id);
    return err || !is_missing(path, length) ? err : add_missing(m, id, path);
}

/* `name` is empty for a single file. */
static enum gn_err check_placed(struct gn_missing *m, const struct gn_id *id, uint64_t length, const char *name)
{
    char path[FULL_PATH_MAX];
    for (const char *root = m->paths; *root; root += strlen(root) + 1U) {
        (void)snprintf(path, sizeof path, "%s%s%s", root, *name ? "/" : "", name);
        if (!is_missing(path, length))
            return GN_OK;
    }
    (void)snprintf(path, sizeof path, "%s%s%s", m->root, *name ? "/" : "", name);
    m->is_away = m->is_away || gn_os_missing_is_away(path);
    return add_missing(m, id, path);
}

static enum gn_err check_members(struct gn_missing *m, const struct gn_manifest *manifest)
{
    char name[GN_NAME_PATH_MAX + 1U];
    struct gn_manifest_entry e;
    struct gn_id id;
    enum gn_err err = GN_OK;
    for (size_t at = 0; !err && gn_manifest_next(manifest, &e, &at);) {
        if (!gn_manifest_is_file(&e))
            continue;
        gn_files_member_id(&id, &e);
        gn_manifest_path_decode(name, e.path);
        err = m->paths ? check_placed(m, &id, e.length, name) : check_stored(m, &id, e.length);
    }
    return err;
}

/* The newest path may be a temporary copy that the user has deleted since. */
static const char *choose_root(const char *paths)
{
    struct stat st;
    for (const char *root = paths; root && *root; root += strlen(root) + 1U) {
        if (stat(root, &st) == 0 && !gn_os_missing_is_away(root))
            return root;
    }
    return paths;
}

enum gn_err gn_os_missing_find(struct gn_missing *m)
{
    struct gn_manifest manifest;
    uint8_t *bytes = NULL;
    m->root = choose_root(m->paths);
    if (!m->is_folder && m->paths)
        return check_placed(m, &m->id, m->length, "");
    enum gn_err err = check_stored(m, &m->id, m->length);
    if (!err && m->is_folder && gn_files_manifest_read(m->catalog, &bytes, &manifest, &m->id) == GN_OK)
        err = check_members(m, &manifest);
    gn_alloc_free(m->env->alloc, bytes);
    return err;
}

void gn_os_missing_fini(struct gn_missing *m)
{
    for (size_t i = 0; i < m->len; i++)
        gn_alloc_free(m->env->alloc, m->files[i].path);
    gn_alloc_free(m->env->alloc, m->files);
    gn_alloc_free(m->env->alloc, m->paths);
    *m = (struct gn_missing){0};
}
