/* base/os_remove.h - removes a temporary folder with its contents. */
#ifndef GN_BASE_OS_REMOVE_H
#define GN_BASE_OS_REMOVE_H

/* Removes the file or folder `path`. Never follows a symbolic link, and enters no folder on another device, so a
 * mounted volume stays. Skips an entry that cannot be removed. The function blocks and is thread-safe. */
void gn_os_remove_tree(const char *path);

#endif
