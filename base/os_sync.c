/* base/os_sync.c - chooses between one syncfs and an fsync for each file. */
#include "base/os_sync.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/vfs.h>
#include <unistd.h>

enum syncfs_effect {
    SYNCFS_UNKNOWN,
    SYNCFS_WRITES, /* The data reaches the drive, but only an fsync is certain to flush the drive's cache. */
    SYNCFS_FLUSHES,
};

static enum syncfs_effect effect_of_syncfs(int fd)
{
    struct statfs fs;
    switch (fstatfs(fd, &fs) == 0 ? (uint32_t)fs.f_type : 0U) {
    case 0xef53U:     /* ext2, ext3 and ext4 */
    case 0x58465342U: /* XFS */
    case 0x9123683eU: /* Btrfs */
    case 0xf2f52010U: /* F2FS */
    case 0x2fc12fc1U: /* ZFS */
    case 0xca451a4eU: /* bcachefs */
    case 0x794c7630U: /* overlayfs */
    case 0x01021994U: /* tmpfs */
        return SYNCFS_FLUSHES;
    case 0x4d44U:     /* FAT */
    case 0x2011bab0U: /* exFAT */
    case 0x7366746eU: /* ntfs3 */
        return SYNCFS_WRITES;
    default:
        return SYNCFS_UNKNOWN;
    }
}

/* Some file systems cannot sync directories, which is not treated as an error. */
static int sync_if_supported(int fd)
{
    return fsync(fd) == 0 || errno == EINVAL || errno == EOPNOTSUPP ? 0 : -1;
}

bool gn_os_sync_trusts_syncfs(int fd)
{
    return effect_of_syncfs(fd) != SYNCFS_UNKNOWN;
}

int gn_os_sync_written(int fd)
{
    return gn_os_sync_trusts_syncfs(fd) ? 0 : sync_if_supported(fd);
}

int gn_os_sync_written_dir(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno == EACCES ? 0 : -1;
    const int result = gn_os_sync_written(fd), error = errno;
    (void)close(fd);
    errno = error;
    return result;
}

int gn_os_sync_finish(int fd)
{
    if (syncfs(fd) != 0)
        return -1;
    return effect_of_syncfs(fd) == SYNCFS_FLUSHES ? 0 : sync_if_supported(fd);
}
