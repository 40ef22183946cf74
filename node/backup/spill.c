/* node/backup/spill.c - chooses between a file and memory, and enforces the limit of each. */
#include "node/backup/spill.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_io.h"
#include "node/system/os_container.h"
#include "node/system/os_datadir.h"

#define MEMORY_MAX (UINT64_C(256) << 20U)
#define DISK_MARGIN (UINT64_C(512) << 20U) /* This exceeds the largest checkpoint, its log and the next batch. */

int gn_spill_open_unnamed(const char *folder)
{
    char path[PATH_MAX];
    errno = ENAMETOOLONG;
    const int fd = gn_datadir_join(path, folder, ".ghostnet-XXXXXX") ? -1 : mkostemp(path, O_CLOEXEC);
    if (fd >= 0)
        (void)unlink(path);
    return fd;
}

void gn_spill_init(struct gn_spill *s, const char *data_folder)
{
    const char *const folders[] = {data_folder, getenv("TMPDIR")};
    const uint64_t share = gn_container_memory_limit() / 4U;
    struct statvfs fs;
    *s = (struct gn_spill){.fd = -1, .memory_cap = share > 0 && share < MEMORY_MAX ? share : MEMORY_MAX};
    for (size_t i = 0; i < GN_ARRAY_LEN(folders) && s->fd < 0; i++)
        if (folders[i] && statvfs(folders[i], &fs) == 0 && (uint64_t)fs.f_bavail * fs.f_frsize >= 2U * DISK_MARGIN)
            s->fd = gn_spill_open_unnamed(folders[i]);
    /* Only the used part of the allocation becomes resident. A small address space gets a smaller stack. */
    while (s->memory_cap > 0 && !(s->memory = malloc((size_t)s->memory_cap)))
        s->memory_cap /= 2U;
}

void gn_spill_fini(struct gn_spill *s)
{
    if (s->fd >= 0)
        (void)close(s->fd);
    free(s->memory);
    *s = (struct gn_spill){.fd = -1};
}

enum gn_err gn_spill_yield_disk(struct gn_spill *s)
{
    struct statvfs fs;
    size_t got = 0;
    if (s->fd < 0 || fstatvfs(s->fd, &fs) != 0 || (uint64_t)fs.f_bavail * fs.f_frsize >= DISK_MARGIN)
        return GN_OK;
    if (s->len > s->memory_cap)
        return GN_E_FULL;
    if (gn_os_io_read_at(s->fd, s->memory, (size_t)s->len, &got, 0) || got < s->len)
        return GN_E_IO;
    (void)close(s->fd);
    s->fd = -1;
    return GN_OK;
}

enum gn_err gn_spill_push(struct gn_spill *s, const void *bytes, size_t len)
{
    enum gn_err err = gn_spill_yield_disk(s);
    if (err)
        return err;
    if (s->fd >= 0)
        err = gn_os_io_write_at(s->fd, bytes, len, s->len);
    else if (len <= s->memory_cap - s->len)
        memcpy(s->memory + s->len, bytes, len);
    else
        err = GN_E_FULL;
    s->len += err ? 0 : len;
    return err == GN_E_NO_SPACE ? GN_E_FULL : err;
}

enum gn_err gn_spill_pop(struct gn_spill *s, void *out, size_t len)
{
    size_t got = 0;
    GN_CHECK(len <= s->len);
    s->len -= len;
    if (s->fd >= 0)
        return gn_os_io_read_at(s->fd, out, len, &got, s->len) || got < len ? GN_E_IO : GN_OK;
    memcpy(out, s->memory + s->len, len);
    return GN_OK;
}
