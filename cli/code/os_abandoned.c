/* cli/code/os_abandoned.c - locks and tests the marker files of temporary folders. */
#include "cli/code/os_abandoned.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARKER ".ghostnet-temporary"
#define NEW_MARKER MARKER ".new" /* The marker gets its name only when it is locked. */

void gn_os_abandoned_mark(const char *path)
{
    const int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0)
        return;
    const int fd = openat(folder, NEW_MARKER, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && (flock(fd, LOCK_EX | LOCK_NB) != 0 || renameat(folder, NEW_MARKER, folder, MARKER) != 0))
        (void)close(fd);
    (void)close(folder);
}

static bool is_abandoned(const char *path)
{
    struct stat st;
    const int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0)
        return false;
    const bool is_ours = fstat(folder, &st) == 0 && st.st_uid == geteuid() && (st.st_mode & 077U) == 0;
    const int fd = is_ours ? openat(folder, MARKER, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC) : -1;
    const bool abandoned = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0;
    if (fd >= 0)
        (void)close(fd);
    (void)close(folder);
    return abandoned;
}

void gn_os_abandoned_find(const char *base, void (*found)(const char *path))
{
    char path[PATH_MAX];
    DIR *dir = opendir(base);
    if (!dir)
        return;
    for (const struct dirent *e; (e = readdir(dir));)
        if (strncmp(e->d_name, GN_ABANDONED_PREFIX, strlen(GN_ABANDONED_PREFIX)) == 0 &&
            (size_t)snprintf(path, sizeof path, "%s/%s", base, e->d_name) < sizeof path && is_abandoned(path))
            found(path);
    (void)closedir(dir);
}
