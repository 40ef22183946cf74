/* node/system/os_owner.c - walks a data folder, and changes the owner of root's new files. */
#include "node/system/os_owner.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/os_owned.h"
#include "node/system/layout.h"

#define OWNED_DEPTH_MAX 4U
#define NEW_FILE_AGE_MAX_S 60

struct handover {
    struct stat folder;
    time_t since;
    bool has_unsafe_link;
};

static int open_foreign_folder(struct handover *h, const char *path)
{
    const bool is_foreign = geteuid() == 0 && stat(path, &h->folder) == 0 && h->folder.st_uid != 0;
    return is_foreign ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
}

static bool is_new_and_of_root(const struct handover *h, const struct stat *st)
{
    return st->st_uid == 0 && st->st_mtime >= h->since &&
           (S_ISDIR(st->st_mode) || (S_ISREG(st->st_mode) && st->st_nlink == 1));
}

/* The open file is checked, because the folder's owner can replace the name at any time. */
static void hand_over_entry(const struct handover *h, int dir, const char *name)
{
    struct stat st;
    const int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0)
        return;
    if (fstat(fd, &st) == 0 && is_new_and_of_root(h, &st))
        gn_os_owned_give(fd, dir, name, &h->folder);
    (void)close(fd);
}

static bool is_writable_by_owner(const struct handover *h, const struct stat *st)
{
    return st->st_uid == h->folder.st_uid || (st->st_mode & (st->st_gid == h->folder.st_gid ? S_IWGRP : S_IWOTH)) != 0;
}

/* Takes the directory `fd`, which may be -1. A directory that a link leads to is only checked for further links. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static void hand_over_entries(struct handover *h, int fd, unsigned depth, bool is_linked)
{
    DIR *dir = fd >= 0 && depth < OWNED_DEPTH_MAX ? fdopendir(fd) : NULL;
    for (const struct dirent *e; dir && (e = readdir(dir));) {
        struct stat st;
        const char *name = e->d_name;
        const struct gn_layout_entry *entry = depth == 0 ? gn_layout_find(name) : NULL;
        if (*name == '.' || (depth == 0 && !entry) || (h->since && strcmp(name, "config.ini") == 0) ||
            fstatat(fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        if (!is_linked && is_new_and_of_root(h, &st))
            hand_over_entry(h, fd, name);
        const int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
        if (S_ISDIR(st.st_mode))
            hand_over_entries(h, openat(fd, name, flags | O_NOFOLLOW), depth + 1U, is_linked);
        if (!S_ISLNK(st.st_mode) || (entry && (entry->kind == GN_LAYOUT_FILE || entry->kind == GN_LAYOUT_BLOBS)))
            continue;
        if (st.st_uid != 0 && (fstatat(fd, name, &st, 0) != 0 || !is_writable_by_owner(h, &st)))
            h->has_unsafe_link = true;
        else if (entry)
            hand_over_entries(h, openat(fd, name, flags), depth + 1U, true);
    }
    if (fd >= 0)
        (void)(dir ? closedir(dir) : close(fd));
}

bool gn_os_owner_hand_over(const char *folder, time_t since)
{
    struct handover h = {.since = since};
    hand_over_entries(&h, open_foreign_folder(&h, folder), 0, false);
    return !h.has_unsafe_link;
}

void gn_os_owner_hand_over_new(const char *path)
{
    char copy[PATH_MAX];
    const char *slash = strrchr(path, '/');
    struct handover h = {.since = time(NULL) - NEW_FILE_AGE_MAX_S};
    (void)snprintf(copy, sizeof copy, "%s", path);
    const int dir = open_foreign_folder(&h, dirname(copy));
    if (dir < 0)
        return;
    if (faccessat(dir, "lock", F_OK, 0) == 0)
        hand_over_entry(&h, dir, slash ? slash + 1 : path);
    (void)close(dir);
}
