/* node/system/os_owner.h - gives the files that root has written in a data folder to the folder's owner.
 *
 * The functions do nothing unless the process is root and the folder belongs to another user. They change no owner
 * through a symbolic link, and skip files that have a second hard link.
 */
#ifndef GN_NODE_SYSTEM_OS_OWNER_H
#define GN_NODE_SYSTEM_OS_OWNER_H

#include <time.h>

/* Changes the owner of the node's files (layout.h) that root has modified at or after `since`. Older files are skipped,
 * because the folder's owner could have moved them there. config.ini is included only if `since` is 0. Returns false
 * if a user's symbolic link would lead a database to a path that the folder's owner cannot write. */
bool gn_os_owner_hand_over(const char *folder, time_t since);
/* Does the same for the file at `path`, which was just created, if its directory is a data folder. */
void gn_os_owner_hand_over_new(const char *path);

#endif
