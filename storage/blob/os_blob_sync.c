/* storage/blob/os_blob_sync.c - tracks and syncs the file systems to which small files are downloaded. */
#include "storage/blob/os_blob_sync.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_sync.h"
#include "storage/blob/os_blob_tree.h"

uint32_t gn_blob_sync_begin(struct gn_blob_dir *d)
{
    (void)pthread_mutex_lock(&d->disks_lock);
    d->syncers++;
    const uint32_t lost = d->lost;
    (void)pthread_mutex_unlock(&d->disks_lock);
    return lost;
}

static bool is_known_disk(const struct gn_blob_dir *d, uint64_t dev)
{
    for (unsigned i = 0; i < d->disks_len; i++) {
        if (d->disks[i].dev == dev)
            return true;
    }
    return false;
}

enum gn_err gn_blob_sync_note(struct gn_blob_dir *d, int fd)
{
    struct stat st;
    enum gn_err e = GN_OK;
    if (fstat(fd, &st) != 0)
        return gn_err_from_errno(errno);
    (void)pthread_mutex_lock(&d->disks_lock);
    if (d->syncers > 0 && !is_known_disk(d, (uint64_t)st.st_dev)) {
        int kept = d->disks_len < GN_BLOB_SYNC_DISKS ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
        if (kept >= 0)
            d->disks[d->disks_len++] = (struct gn_blob_disk){.dev = (uint64_t)st.st_dev, .fd = kept};
        else
            e = d->disks_len < GN_BLOB_SYNC_DISKS ? gn_err_from_errno(errno) : GN_E_FULL;
    }
    (void)pthread_mutex_unlock(&d->disks_lock);
    return e;
}

static void record_loss(struct gn_blob_dir *d, int error)
{
    (void)pthread_mutex_lock(&d->disks_lock);
    d->lost++;
    d->lost_error = error;
    (void)pthread_mutex_unlock(&d->disks_lock);
}

void gn_blob_sync_written(struct gn_blob_dir *d, int fd)
{
    if (fd != d->fd && gn_os_sync_written(fd) != 0)
        record_loss(d, errno);
}

enum gn_err gn_blob_sync_all(struct gn_blob_dir *d, uint32_t *seen)
{
    int fds[GN_BLOB_SYNC_DISKS + 1U] = {d->fd};
    unsigned len = 1;
    /* The kernel reports a syncfs error to only one caller. The lock lets that caller record the error before
     * another thread syncs. */
    (void)pthread_mutex_lock(&d->sync_lock);
    (void)pthread_mutex_lock(&d->disks_lock);
    for (unsigned i = 0; i < d->disks_len; i++)
        fds[len++] = d->disks[i].fd; /* These descriptors stay open until the caller calls gn_blob_sync_end. */
    (void)pthread_mutex_unlock(&d->disks_lock);
    for (unsigned i = 0; i < len; i++) {
        if (gn_os_sync_finish(fds[i]) != 0)
            record_loss(d, errno);
    }
    (void)pthread_mutex_lock(&d->disks_lock);
    const enum gn_err e = d->lost == *seen ? GN_OK : gn_err_from_errno(d->lost_error);
    *seen = d->lost;
    (void)pthread_mutex_unlock(&d->disks_lock);
    (void)pthread_mutex_unlock(&d->sync_lock);
    return e;
}

void gn_blob_sync_end(struct gn_blob_dir *d)
{
    (void)pthread_mutex_lock(&d->disks_lock);
    if (--d->syncers == 0) {
        while (d->disks_len > 0)
            (void)close(d->disks[--d->disks_len].fd);
    }
    (void)pthread_mutex_unlock(&d->disks_lock);
}
