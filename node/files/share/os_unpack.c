/* node/files/share/os_unpack.c - writes each record of a bundle to a temporary file, and lists the records. */
#include "node/files/share/os_unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/os_io.h"
#include "base/os_sync.h"
#include "overlay/files/bundle.h"
#include "overlay/files/manifest.h"
#include "storage/blob/os_blob_sync.h"

struct gn_unpack {
    const struct gn_files_env *env;
    uint64_t number;
    struct gn_bundle_reader reader;
    struct gn_walk walk;
    int fd;      /* The file of the current record, or -1. */
    size_t kept; /* The entries before this index have no temporary file any more. */
    uint32_t lost_seen;
    struct gn_buffer patterns;
    char target[GN_MANIFEST_TARGET_MAX + 1U]; /* The received part of the target of a symbolic link. */
};

struct gn_unpack *gn_os_unpack_new(const struct gn_files_env *env, uint64_t number)
{
    struct gn_unpack *u = gn_alloc_zeroed(env->alloc, 1, sizeof *u);
    if (!u)
        return NULL;
    u->env = env;
    u->number = number;
    u->walk.alloc = env->alloc;
    u->fd = -1;
    u->lost_seen = gn_blob_sync_begin(env->dir);
    return u;
}

void gn_os_unpack_path(const struct gn_unpack *u, char out[GN_BLOB_PATH_MAX + 1U], size_t index)
{
    /* gn_blob_dir_open has checked that the folder's path leaves space for a name. */
    (void)snprintf(out, GN_BLOB_PATH_MAX + 1U, "%s/upload-%" PRIu64 "-%zu.tmp", u->env->path, u->number, index);
}

static enum gn_err open_record(struct gn_unpack *u)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    const struct gn_bundle_record *r = &u->reader.record;
    const enum gn_err err = gn_os_walk_add(&u->walk, r->path, u->reader.coded, r->folder, r->symlink ? 0 : r->size);
    if (err || r->folder || r->symlink)
        return err;
    u->walk.files[u->walk.len - 1U].flags = gn_os_walk_flags(r->permissions);
    gn_os_unpack_path(u, path, u->walk.len - 1U);
    u->fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    return u->fd >= 0 ? GN_OK : gn_err_from_errno(errno);
}

static enum gn_err collect_target(struct gn_unpack *u, struct gn_slice data)
{
    const size_t end = (size_t)(u->reader.record.size - u->reader.left);
    memcpy(u->target + end - data.len, data.data, data.len);
    u->target[end] = '\0';
    if (strlen(u->target) == end)
        return u->reader.left > 0 ? GN_OK : gn_os_walk_set_target(&u->walk, u->target);
    u->reader.problem = "expected the target of a symbolic link without NUL bytes";
    return GN_E_INVALID;
}

static enum gn_err close_record(struct gn_unpack *u)
{
    const int fd = u->fd;
    if (gn_os_sync_written(fd) != 0)
        return gn_err_from_errno(errno);
    u->fd = -1;
    return close(fd) == 0 ? GN_OK : gn_err_from_errno(errno);
}

enum gn_err gn_os_unpack_write(struct gn_unpack *u, const char **problem, struct gn_slice bytes)
{
    enum gn_err err = GN_OK;
    while (!err && bytes.len > 0) {
        struct gn_slice data = {0};
        const enum gn_bundle_event event = gn_bundle_read(&u->reader, &data, &bytes);
        if (event == GN_BUNDLE_INVALID)
            err = GN_E_INVALID;
        else if (event == GN_BUNDLE_PATTERNS)
            err = gn_buffer_append(&u->patterns, u->env->alloc, data.data, data.len) ? GN_OK : GN_E_NO_MEMORY;
        else if (event == GN_BUNDLE_RECORD)
            err = open_record(u);
        else if (event == GN_BUNDLE_DATA && u->reader.record.symlink)
            err = collect_target(u, data);
        else if (event == GN_BUNDLE_DATA)
            err = gn_os_io_write_at(u->fd, data.data, data.len, u->reader.record.size - u->reader.left - data.len);
        if (!err && u->fd >= 0 && u->reader.left == 0)
            err = close_record(u);
    }
    *problem = u->reader.problem;
    return err;
}

struct gn_slice gn_os_unpack_patterns(const struct gn_unpack *u)
{
    return gn_slice_of(u->patterns.data, u->patterns.len);
}

enum gn_err gn_os_unpack_end(struct gn_unpack *u, struct gn_walk *out)
{
    if (!gn_bundle_is_complete(&u->reader))
        return GN_E_INVALID;
    *out = u->walk;
    out->folder = out->len != 1U || out->files[0].path[0] != '\0';
    u->walk = (struct gn_walk){.alloc = u->env->alloc};
    return GN_OK;
}

enum gn_err gn_os_unpack_sync(struct gn_unpack *u)
{
    return gn_blob_sync_all(u->env->dir, &u->lost_seen);
}

enum gn_err gn_os_unpack_keep(struct gn_unpack *u, size_t index, const char *path)
{
    char temporary[GN_BLOB_PATH_MAX + 1U];
    gn_os_unpack_path(u, temporary, index);
    if (rename(temporary, path) != 0)
        return gn_err_from_errno(errno);
    u->kept = index + 1U;
    return GN_OK;
}

void gn_os_unpack_discard(struct gn_unpack *u)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    for (; u->kept < u->reader.records; u->kept++) {
        gn_os_unpack_path(u, path, u->kept);
        (void)unlink(path);
    }
}

void gn_os_unpack_free(struct gn_unpack *u)
{
    if (u->fd >= 0)
        (void)close(u->fd);
    gn_blob_sync_end(u->env->dir);
    gn_os_walk_free(&u->walk);
    gn_buffer_fini(&u->patterns, u->env->alloc);
    gn_alloc_free(u->env->alloc, u);
}
