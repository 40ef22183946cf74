/* base/os_tree.h - removes a temporary folder with its contents.
 *
 * Both functions block, are thread-safe, and never follow a symbolic link. They skip an entry that cannot be removed.
 */
#ifndef GN_BASE_OS_TREE_H
#define GN_BASE_OS_TREE_H

/* Removes the file or folder `path`, except for the entries on other devices. A mounted volume therefore stays. */
void gn_os_tree_remove(const char *path);
/* Also removes the entries on other devices. The folder must not contain a mounted volume. */
void gn_os_tree_remove_across_devices(const char *path);

#endif
