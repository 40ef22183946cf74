/* node/web/destination.c - checks the free space of the destination, and moves finished uploads into place. */
#include "node/web/destination.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/os_io.h"
#include "base/os_rename.h"
#include "base/utf8.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_place.h"

/* An upload leaves this many bytes free, or a twentieth of a smaller disk. */
#define RESERVE_BYTES (UINT64_C(64) << 20U)
#define RESERVE_INODES 16U
#define MARKED_NAME_MAX 224U /* This length leaves space for the mark and a number. */
#define NUMBER_MAX 1000000U

enum gn_err gn_web_destination_check_space(const struct gn_web_destination *d, uint64_t bytes, uint64_t entries)
{
    struct statvfs fs;
    if (fstatvfs(d->fd, &fs) != 0 || fs.f_blocks == 0)
        return GN_OK; /* Some network file systems report no size. A write then reports a full disk. */
    const uint64_t block = fs.f_frsize, share = fs.f_blocks * block / 20U;
    const uint64_t reserve = share < RESERVE_BYTES ? share : RESERVE_BYTES;
    const bool has_inodes = fs.f_files == 0 || entries + RESERVE_INODES <= fs.f_favail;
    return has_inodes && bytes + entries * block + reserve <= fs.f_bavail * block ? GN_OK : GN_E_NO_SPACE;
}

void gn_web_destination_name_part(char out[GN_WEB_PART_NAME_MAX], const struct gn_web_destination *d, size_t upload,
                                  size_t file)
{
    (void)snprintf(out, GN_WEB_PART_NAME_MAX, ".%.12s-%zu-%zu" GN_PATH_PART_SUFFIX, d->token, upload, file);
}

static enum gn_err create_numbered_folder(const struct gn_web_destination *d, char out[GN_WEB_NAME_MAX],
                                          const char *name)
{
    for (uint32_t n = 1; n < NUMBER_MAX; n++) {
        gn_path_number(out, name, n, true);
        if (mkdirat(d->fd, out, 0777) == 0)
            return GN_OK;
        if (errno != EEXIST)
            return gn_err_from_errno(errno);
    }
    return GN_E_EXISTS;
}

enum gn_err gn_web_destination_begin_folder(const struct gn_web_destination *d, char out[GN_WEB_NAME_MAX],
                                            const char *name)
{
    char marked[GN_WEB_NAME_MAX];
    (void)snprintf(marked, sizeof marked, "%.*s (incomplete)",
                   (int)gn_utf8_cut((const uint8_t *)name, strlen(name), MARKED_NAME_MAX), name);
    return create_numbered_folder(d, out, marked);
}

enum gn_err gn_web_destination_finish_folder(const struct gn_web_destination *d, char out[GN_WEB_NAME_MAX],
                                             const char *temporary, const char *name)
{
    int error = EEXIST;
    for (uint32_t n = 1; error == EEXIST && n < NUMBER_MAX; n++) {
        gn_path_number(out, name, n, true);
        error = gn_os_rename_no_replace(d->fd, temporary, d->fd, out, GN_OS_RENAME_MAY_CLAIM);
    }
    return error ? gn_err_from_errno(error) : gn_blob_folder_sync(d->fd);
}

enum gn_err gn_web_destination_verify(const struct gn_web_destination *d, const char *path,
                                      const struct gn_web_file *file)
{
    uint8_t buffer[65536];
    uint64_t size = 0, checksum = 0;
    enum gn_err err = GN_OK;
    const int fd = openat(d->fd, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return errno == ENOENT ? GN_E_CHANGED : gn_err_from_errno(errno);
    for (size_t len = sizeof buffer; !err && len == sizeof buffer; size += len) {
        err = gn_os_io_read(fd, buffer, sizeof buffer, &len);
        checksum = gn_web_selection_checksum(checksum, gn_slice_of(buffer, err ? 0U : len));
    }
    (void)close(fd);
    return err || (size == file->size && checksum == file->checksum) ? err : GN_E_CHANGED;
}

enum gn_err gn_web_destination_commit(const struct gn_web_destination *d, struct gn_web_commit *c)
{
    const struct timespec times[2] = {
        {.tv_nsec = UTIME_OMIT},
        {.tv_sec = (time_t)(c->file->modified_ms / 1000U), .tv_nsec = (long)(c->file->modified_ms % 1000U) * 1000000L}};
    char *name = strrchr(c->target, '/') + 1;
    struct gn_place place = {.fd = c->fd,
                             .part_folder = d->fd,
                             .part = c->part,
                             .name = name,
                             .policy = GN_PLACE_NUMBER,
                             .ordinal = c->ordinal};
    enum gn_err err = gn_web_destination_verify(d, c->part, c->file);
    c->is_damaged = err == GN_E_CHANGED || err == GN_E_IO;
    if (err)
        return err;
    if (c->file->modified_ms > 0)
        (void)futimens(c->fd, times); /* Some file systems cannot set the time, which does not damage the file. */
    err = gn_blob_folder_open(&place.folder, c->target, c->root_len, c->root_len > 0);
    if (err)
        return err;
    err = gn_place_commit(&place);
    (void)close(place.folder);
    c->is_damaged = place.stage == GN_PLACE_WRITTEN;
    c->is_numbered = strcmp(name, place.numbered) != 0;
    if (!err)
        memcpy(name, place.numbered, strlen(place.numbered) + 1U);
    return err;
}
