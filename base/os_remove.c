/* base/os_remove.c - removes a temporary folder with its contents. */
#include "base/os_remove.h"

#include <dirent.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define OPEN_FOLDERS_MAX 8

/* Removes the files that nftw has not reported. It skips every entry with another device number, but overlayfs can
 * give an ordinary file the number of its layer. unlink refuses a directory and a mount point. */
static void remove_skipped_files(const char *folder)
{
    char path[PATH_MAX];
    DIR *dir = opendir(folder);
    if (!dir)
        return;
    for (const struct dirent *entry; (entry = readdir(dir));)
        if (snprintf(path, sizeof path, "%s/%s", folder, entry->d_name) < PATH_MAX)
            (void)unlink(path);
    (void)closedir(dir);
}

static int remove_tree_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)position;
    if (remove(path) != 0 && type == FTW_DP) {
        remove_skipped_files(path);
        (void)rmdir(path);
    }
    return 0;
}

void gn_os_remove_tree(const char *path)
{
    (void)nftw(path, remove_tree_entry, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}
