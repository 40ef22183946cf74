/* base/os_tree.c - removes a temporary folder with its contents. */
#include "base/os_tree.h"

#include <ftw.h>
#include <stdio.h>

#define OPEN_FOLDERS_MAX 8

static int remove_tree_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    (void)remove(path);
    return 0;
}

void gn_os_tree_remove(const char *path)
{
    (void)nftw(path, remove_tree_entry, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

void gn_os_tree_remove_across_devices(const char *path)
{
    (void)nftw(path, remove_tree_entry, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS);
}
