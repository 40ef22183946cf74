/* node/roots/directory.h - lists and creates directories for the dashboard's picker.
 *
 * The caller has checked the path with gn_roots_check. The path may be inside a synced folder, so it is opened again
 * without following any symbolic link.
 */
#ifndef GN_NODE_ROOTS_DIRECTORY_H
#define GN_NODE_ROOTS_DIRECTORY_H

#include "node/loop/loop.h"
#include "rpc/api/call.h"

/* Reads the directory on a worker thread of `group`, and finishes `call` with a struct gn_api_directory. The listing
 * omits hidden names, unprintable names, symbolic links and special files. It has the first entries in the order of
 * their names, with the directories before the files. */
void gn_directory_list(struct gn_group *group, struct gn_api_call *call, const char *path);
/* Creates a directory whose parent exists, and finishes `call`. */
void gn_directory_create(struct gn_group *group, struct gn_api_call *call, const char *path);

#endif
