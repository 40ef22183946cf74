/* node/files/upkeep/plain_patches.c - reads the first bytes of each stored patch, and deletes the unencrypted ones. */
#include "node/files/upkeep/plain_patches.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/map.h"
#include "base/os_io.h"
#include "node/files/fetch/patch_job.h"
#include "storage/blob/os_blob_part.h"

/* Takes `fd`, which may be -1. */
static bool is_plain_patch(int fd)
{
    uint8_t header[GN_PATCH_HEADER];
    size_t len = 0;
    if (fd < 0)
        return false;
    const enum gn_err err = gn_os_io_read_at(fd, header, sizeof header, &len, 0);
    (void)close(fd);
    return !err && gn_patch_is_plain(gn_slice_of(header, len));
}

static bool has_plain_patch(const struct gn_files_env *env, const struct gn_files_item *version)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    if (!version->patch)
        return false;
    const struct gn_id id = gn_files_patch_id(version->patch);
    return gn_files_own_path(env, path, &id) == GN_OK && is_plain_patch(open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
}

/* A removal invalidates the cursor, so the versions are collected first. */
static enum gn_err delete_complete_patches(const struct gn_files_env *env, struct gn_files_catalog *catalog)
{
    const struct gn_files_item *item;
    const void *id = NULL;
    struct gn_map versions;
    enum gn_err err = GN_OK;
    gn_map_init(&versions, env->alloc, sizeof(struct gn_id), 0, 0);
    for (uint32_t cursor = 0; !err && (item = gn_files_item_next(catalog, &cursor));)
        if (has_plain_patch(env, item))
            err = gn_map_set(&versions, &item->id, NULL);
    for (uint32_t cursor = 0; gn_map_next(&versions, &cursor, &id, NULL);) {
        /* After an error of the store, the patch is no longer served either, so the loop continues. */
        const enum gn_err removal_err = gn_files_item_remove_patch(catalog, id);
        if (removal_err)
            err = removal_err;
    }
    if (!err && gn_map_len(&versions) > 0)
        err = gn_files_items_flush(catalog);
    gn_map_fini(&versions);
    return err;
}

static bool delete_partial_patch(void *dir, const struct gn_id *id)
{
    struct gn_blob_state what;
    struct gn_blob_part *part = NULL;
    if (gn_blob_part_find(&what, dir, id) || what.flags != GN_FILES_PATCH_FLAGS || gn_blob_part_resume(&part, dir, id))
        return true;
    if (is_plain_patch(gn_blob_part_dup(part)))
        gn_blob_part_discard(part);
    gn_blob_part_close(part);
    return true;
}

void gn_files_plain_patches_delete(const struct gn_files_env *env, struct gn_files_catalog *catalog)
{
    const enum gn_err complete_err = delete_complete_patches(env, catalog);
    const enum gn_err partial_err = gn_blob_dir_list(env->dir, ".state", delete_partial_patch, env->dir);
    if (complete_err || partial_err)
        GN_LOG(env->log, GN_LOG_WARN, "files.patch.undeleted",
               GN_F_ERR("err", complete_err ? complete_err : partial_err));
}
