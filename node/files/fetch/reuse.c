/* node/files/fetch/reuse.c - opens the older versions of a file, and copies their matching leaves. */
#include "node/files/fetch/reuse.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/os_compat_file.h"
#include "base/path.h"
#include "node/files/catalog/catalog.h"
#include "node/files/fetch/plan.h"
#include "overlay/folder/disk.h"
#include "storage/blob/os_blob_folder.h"

#define RUN_LEAVES 16U /* Number of leaves that are read and verified together. */

bool gn_files_reuse_is_restricted(struct gn_files_catalog *catalog, const char *path)
{
    char ours[GN_BLOB_PATH_MAX + 1U], theirs[GN_BLOB_PATH_MAX + 1U];
    const struct gn_files_item *item;
    gn_files_plan_resolve(ours, path);
    for (uint32_t cursor = 0; (item = gn_files_item_next(catalog, &cursor));) {
        const char *each = !(item->flags & GN_BLOB_UNANNOUNCED) ? NULL : item->path ? item->path : item->copy;
        for (; each && *each; each += strlen(each) + 1U) {
            gn_files_plan_resolve(theirs, each);
            if (gn_files_plan_overlaps(ours, theirs))
                return true;
        }
    }
    return false;
}

bool gn_files_reuse_is_synced(int folder)
{
    char path[GN_BLOB_PATH_MAX + 1U] = ".";
    struct stat st, below = {0};
    for (size_t len = 1; len + sizeof "/" GN_FOLDER_OWN_DIR < sizeof path; len += strlen("/..")) {
        if (fstatat(folder, path, &st, 0) != 0 || (st.st_dev == below.st_dev && st.st_ino == below.st_ino))
            return false;
        below = st;
        memcpy(path + len, "/" GN_FOLDER_OWN_DIR, sizeof "/" GN_FOLDER_OWN_DIR);
        if (fstatat(folder, path, &st, 0) == 0)
            return true;
        memcpy(path + len, "/..", sizeof "/..");
    }
    return true;
}

int gn_files_reuse_open(uint64_t *length, const struct gn_blob_dir *dir, const struct gn_files_older *older,
                        const struct gn_blob_state *what)
{
    struct stat st;
    int folder = -1, fd = -1;
    *length = 0;
    if (!older->path || gn_path_is_part(older->path) ||
        gn_blob_folder_open(&folder, older->path, older->root_len, false))
        return -1;
    const char *name = gn_blob_folder_name(older->path);
    if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode) &&
        !gn_blob_guard_is_reserved(dir, gn_blob_guard_zone(dir, folder), name) &&
        ((what->flags & GN_BLOB_RESTRICTED) || !gn_files_reuse_is_synced(folder)))
        fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW);
    (void)close(folder);
    if (fd < 0)
        return -1;
    if (fstat(fd, &st) != 0 || (older->ino != 0 && older->ino != (uint64_t)st.st_ino) ||
        gn_blob_guard_check_read(dir, older->path, &st)) {
        (void)close(fd);
        return -1;
    }
    *length = (uint64_t)st.st_size;
    return fd;
}

void gn_files_reuse_leaves(struct gn_blob_part *part, int fd, uint64_t first, uint64_t count,
                           const struct gn_merkle_hash *hashes)
{
    const uint64_t length = gn_blob_part_what(part)->length, end = first + count;
    uint8_t *buf = calloc(RUN_LEAVES, GN_MERKLE_LEAF);
    for (uint64_t at = first, run = 0; buf && gn_blob_part_missing(part, &at, &run, at, RUN_LEAVES) && at < end;
         at += run) {
        run = run < end - at ? run : end - at;
        const size_t len = (size_t)gn_merkle_range_len(length, at, run);
        if (pread(fd, buf, len, (off_t)(at * GN_MERKLE_LEAF)) <= 0)
            break;
        /* Each write verifies its data, so the rest of the buffer after a short read does no harm. */
        if (gn_blob_part_write(part, NULL, at, run, &hashes[at - first], gn_slice_of(buf, len)) != GN_E_AUTH)
            continue;
        for (uint64_t i = 0; i < run; i++)
            (void)!gn_blob_part_write(part, NULL, at + i, 1, &hashes[at + i - first],
                                      gn_slice_of(buf + i * GN_MERKLE_LEAF, gn_merkle_leaf_len(length, at + i)));
    }
    free(buf);
}
